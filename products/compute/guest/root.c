/* root.c: builds the root file system of the command. */
#include "products/compute/guest/disk/disk.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#define DISK  "/disk"
#define DATA  "/data"
#define IMAGE "/image"
#define ROOT  "/overlay"

enum { PAGE = 4096, OWN_FILES = 64, SAFE = MS_NOSUID | MS_NODEV };

static bool has_data(const struct guest *g)
{
    return g->job.flags & (DSDN_GUEST_WITH_DATA | DSDN_GUEST_SERVICE);
}

/* Saving /data relies on exact access times. */
static bool make_disk(struct guest *g)
{
    static const char *const folders[] = {"empty", "work", "data", "shm", "upper"};
    char how[96];
    (void)snprintf(how, sizeof how, "size=%" PRIu64 ",nr_inodes=%" PRIu64 ",mode=755", g->job.disk_bytes,
                   g->job.disk_bytes / PAGE + OWN_FILES);
    if (!make_directories(DISK) || mount("tmpfs", DISK, "tmpfs", SAFE | MS_STRICTATIME, how) != 0)
        return false;
    g->disk = open(DISK, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (g->disk < 0) return false;
    for (size_t i = 0; i < COUNT(folders); i++)
        if (mkdirat(g->disk, folders[i], 0755) != 0) return false;
    return chmod(DISK "/shm", 01777) == 0;
}

/* A restore may have put something else there. */
static bool make_folder(int parent, const char *name, mode_t mode)
{
    if (unlinkat(parent, name, 0) != 0 && errno != ENOENT && errno != EISDIR) return false;
    return (mkdirat(parent, name, mode) == 0 || errno == EEXIST) && fchmodat(parent, name, mode, 0) == 0;
}

/* Mount points are made in the upper layer, where they hide any symbolic link of the image. */
static bool make_upper(const struct guest *g)
{
    static const char *const kept[] = {DSDN_KEPT_FOLDER, DSDN_KEPT_FILES, DISK_WORK};
    for (size_t i = 0; g->keeps && i < COUNT(kept); i++)
        if (!make_folder(g->mounted, kept[i], 0755)) return false;
    int upper = open(g->keeps ? DATA "/" DSDN_KEPT_FILES : DISK "/upper", O_PATH | O_CLOEXEC);
    bool done = upper >= 0 && make_folder(upper, "proc", 0755) && make_folder(upper, "dev", 0755) &&
                make_folder(upper, "tmp", 01777) && (!has_data(g) || make_folder(upper, "data", 0755));
    close_fd(&upper);
    return done;
}

/* overlayfs refuses a folder that is named twice, and the higher mention hides the lower anyway. */
static bool is_repeated(const struct stat *layers, uint32_t index, uint32_t cnt)
{
    for (uint32_t i = index + 1; i < cnt; i++)
        if (layers[i].st_dev == layers[index].st_dev && layers[i].st_ino == layers[index].st_ino) return true;
    return false;
}

static bool mount_overlay(const struct guest *g, const char *where, const char *options)
{
    struct stat layers[DSDN_GUEST_LAYERS_MAX];
    char how[320], *end = stpcpy(stpcpy(how, options), "lowerdir=");
    for (uint32_t i = g->job.layer_cnt; i--;) {
        char path[32];
        (void)snprintf(path, sizeof path, DSDN_GUEST_LAYERS "/%u", i);
        if (stat(path, &layers[i]) != 0) return false;
        if (!is_repeated(layers, i, g->job.layer_cnt)) end = stpcpy(stpcpy(end, path), ":");
    }
    stpcpy(end, g->own_kernel ? DISK "/empty" : DISK "/empty,userxattr");
    return make_directories(where) && mount("overlay", where, "overlay", SAFE | MS_NOATIME, how) == 0;
}

/* Whatever the kernel's defaults are, a kept file has to be whole, and at its own path. */
static bool mount_root(const struct guest *g)
{
    static const char in_memory[] = "upperdir=" DISK "/upper,workdir=" DISK "/work,";
    static const char in_data[] = "upperdir=" DATA "/" DSDN_KEPT_FILES ",workdir=" DATA "/" DISK_WORK
                                  ",index=off,metacopy=off,redirect_dir=nofollow,xino=off,";
    disk_lock();
    if (!g->keeps) disk_be_plain();
    disk_unlock();
    return make_upper(g) && mount_overlay(g, ROOT, g->keeps ? in_data : in_memory);
}

static bool open_image(struct guest *g)
{
    if (g->job.layer_cnt && !mount_overlay(g, IMAGE, "")) return false;
    return (g->image = open(g->job.layer_cnt ? IMAGE : DISK "/empty", O_PATH | O_CLOEXEC)) >= 0;
}

static bool open_data(struct guest *g)
{
    if (!make_directories(DATA)) return false;
    if (g->job.data_mb) disk_mount(g, DATA);
    if (g->store < 0 && !bind_mount(DISK "/data", DATA, false)) return false;
    if (g->store < 0) g->data = open(DATA, O_RDONLY | O_CLOEXEC);
    g->mounted = open(DATA, O_PATH | O_CLOEXEC);
    return g->data >= 0 && g->mounted >= 0;
}

/* A program that serves or empties /data must not reach the kept files that way. */
static bool mount_data(const struct guest *g)
{
    return bind_mount(DATA, ROOT DATA, false) &&
           (!g->keeps ||
            mount("tmpfs", ROOT DATA "/" DSDN_KEPT_FOLDER, "tmpfs", SAFE | MS_RDONLY, "mode=555") == 0);
}

static bool make_devices(void)
{
    static const char *const devices[] = {"/dev/null",   "/dev/zero",    "/dev/full",
                                          "/dev/random", "/dev/urandom", "/dev/tty"};
    static const char *const links[][2] = {{"/proc/self/fd", "dev/fd"},
                                           {"/proc/self/fd/0", "dev/stdin"},
                                           {"/proc/self/fd/1", "dev/stdout"},
                                           {"/proc/self/fd/2", "dev/stderr"},
                                           {"pts/ptmx", "dev/ptmx"}};
    if (mount("tmpfs", "dev", "tmpfs", SAFE, "size=64k,nr_inodes=64,mode=755") != 0) return false;
    for (size_t i = 0; i < COUNT(devices); i++)
        if (!write_text(devices[i] + 1, "") || !bind_mount(devices[i], devices[i] + 1, false)) return false;
    for (size_t i = 0; i < COUNT(links); i++)
        if (symlink(links[i][0], links[i][1]) != 0) return false;
    return mkdir("dev/shm", 0755) == 0 && bind_mount(DISK "/shm", "dev/shm", false) &&
           mkdir("dev/pts", 0755) == 0 &&
           mount("devpts", "dev/pts", "devpts", MS_NOSUID | MS_NOEXEC, "newinstance,ptmxmode=666,max=32") ==
               0;
}

static bool add_line(const char *path, const char *unless, const char *line)
{
    static char text[1 << 16];
    bool unfinished = read_text(path, text, sizeof text) && text[strlen(text) - 1] != '\n';
    return strstr(text, unless) || ((!unfinished || write_text(path, "\n")) && write_text(path, line));
}

/* What a container runtime provides.  An image that has something else in these places may still run. */
static void add_usual_files(const struct guest *g)
{
    const char *const folders[] = {"/etc", "/run", "/var/tmp", words_get(&g->environment, "HOME")};
    for (size_t i = 0; i < COUNT(folders); i++) (void)make_directories(folders[i]);
    (void)!symlink("/run", "/var/run");
    (void)unlink("/etc/hosts");
    (void)unlink("/etc/hostname");
    (void)write_text("/etc/hosts", "127.0.0.1 localhost\n127.0.0.1 dsdn\n::1 ip6-localhost\n");
    (void)write_text("/etc/hostname", "dsdn\n");
    (void)add_line("/etc/passwd", ":x:1000:", "dsdn:x:1000:1000::/root:/bin/sh\n");
    (void)add_line("/etc/group", ":x:1000:", "dsdn:x:1000:\n");
    if (!(g->job.flags & DSDN_GUEST_SERVICE)) return;
    (void)unlink("/etc/resolv.conf");
    (void)write_text("/etc/resolv.conf", "nameserver " RESOLVER_TEXT "\n");
}

/* This follows the image's symbolic links, so it happens in the new root while that has no /proc. */
static bool fill_root(struct guest *g)
{
    int outside = open("/", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    bool done = (outside >= 0 && chroot(ROOT) == 0 && chdir("/") == 0) || guest_fail(g, "entering the root");
    if (done) add_usual_files(g);
    done = done && files_unpack(g);
    if (done && (!make_directories(g->directory) || chdir(g->directory) != 0))
        done = guest_refuse_file(g, g->directory);
    if (done && (fchdir(outside) != 0 || chroot(".") != 0)) done = guest_fail(g, "leaving the root");
    // NOLINTNEXTLINE(clang-analyzer-unix.Chroot): the working directory is the new root already
    close_fd(&outside);
    return done;
}

/* The first root of a kernel cannot be unmounted. */
static bool switch_root(bool own_kernel)
{
    if (own_kernel) return chroot(".") == 0;
    return syscall(SYS_pivot_root, ".", ".") == 0 && umount2(".", MNT_DETACH) == 0 && chdir("/") == 0;
}

bool root_prepare(struct guest *g)
{
    if (!make_disk(g)) return guest_fail(g, "mounting a file system in memory");
    if (has_data(g) && !open_data(g)) return guest_fail(g, "mounting /data");
    return !(g->job.flags & DSDN_GUEST_SERVICE) || open_image(g) ||
           guest_fail(g, "mounting the layers with overlayfs");
}

bool root_enter(struct guest *g)
{
    if (!mount_root(g)) return guest_fail(g, "mounting the layers with overlayfs");
    if (has_data(g) && !mount_data(g)) return guest_fail(g, "mounting /data");
    if (!fill_root(g)) return false;
    if (!g->own_kernel && !proc_mask(&g->job, "/masks")) return guest_fail(g, "masking /proc");
    if (chdir(ROOT) != 0 || !make_devices()) return guest_fail(g, "creating /dev");
    g->in_root = bind_mount("/proc", "proc", false) && switch_root(g->own_kernel);
    return g->in_root || guest_fail(g, "changing the root");
}

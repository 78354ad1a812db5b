/* fuse.c: mounts /data, and runs the threads that answer the kernel. */
#include "products/compute/guest/disk/private.h"

#include <errno.h>
#include <fcntl.h>
#include <malloc.h>
#include <pthread.h>
#include <sched.h>
#include <seccomp.h>
#include <semaphore.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/file.h>
#include <sys/ioctl.h>
#include <sys/mount.h>
#include <unistd.h>

#define DRIVE       "/dev/vda"
#define EXT4_RESIZE _IOW('f', 16, uint64_t)

enum {
    THREADS = 4,  /* so that an fsync holds up nothing else */
    MINOR = 31,   /* of the protocol, as in Linux 5.2 */
    HEADS = 4096, /* room for all that precedes the bytes of a write */
    ANSWER = 256, /* the largest struct of an answer */
    PAGE = 4096
};

static int device = -1;
static sem_t started, sync_due;
static pid_t last_thread;

static void report_start(void)
{
    disk_lock();
    if (gettid() > last_thread) last_thread = gettid();
    disk_unlock();
    sem_post(&started);
}

static bool greet(struct request *r)
{
    const struct fuse_init_in *in = r->in;
    /* No file has privileges, so the kernel need not ask for them before each write. */
    const uint32_t wanted = FUSE_ASYNC_READ | FUSE_BIG_WRITES | FUSE_MAX_PAGES | FUSE_HANDLE_KILLPRIV_V2;
    *(struct fuse_init_out *)r->out = (struct fuse_init_out){.major = FUSE_KERNEL_VERSION,
                                                             .minor = MINOR,
                                                             .max_readahead = in->max_readahead,
                                                             .flags = in->flags & wanted,
                                                             .max_write = DISK_TRANSFER_MAX,
                                                             .time_gran = 1,
                                                             .max_pages = DISK_TRANSFER_MAX / PAGE};
    r->out_len = sizeof(struct fuse_init_out);
    return true;
}

static void handle(const struct fuse_in_header *in, struct fuse_out_header *out)
{
    struct request r = {.head = in, .in = in + 1, .out = memset(out + 1, 0, ANSWER)};
    disk_lock();
    room_use_reserve(in->pid == 1);
    int failure = (in->opcode == FUSE_INIT ? greet(&r) : operations_do(&r)) ? 0 : errno;
    room_note(failure);
    disk_unlock();
    if (in->opcode == FUSE_FORGET || in->opcode == FUSE_BATCH_FORGET) return;
    *out =
        (struct fuse_out_header){(uint32_t)(sizeof *out + (failure ? 0 : r.out_len)), -failure, in->unique};
    (void)!write(device, out, out->len); /* it fails if nobody waits any more */
}

static void *serve(void *unused)
{
    uint8_t *in = must(malloc(HEADS + DISK_TRANSFER_MAX + 1));
    struct fuse_out_header *out = must(malloc(sizeof *out + DISK_TRANSFER_MAX));
    (void)unused;
    report_start();
    for (;;) {
        ssize_t len = read(device, in, HEADS + DISK_TRANSFER_MAX);
        if (len < 0 && (errno == EINTR || errno == ENOENT)) continue;
        if (len < 0) _exit(1);
        in[len] = 0;
        handle((const void *)in, out);
    }
}

static void *sync_store(void *guest)
{
    int store = ((const struct guest *)guest)->store;
    report_start();
    while (sem_wait(&sync_due) == 0 || errno == EINTR) {
        while (sem_trywait(&sync_due) == 0) continue;
        (void)syncfs(store); /* the program's own syncs report failures */
    }
    return NULL;
}

void disk_sync_soon(void)
{
    sem_post(&sync_due);
}

/* The kernel has applied the program's umask already. */
static void *begin(void *guest)
{
    pthread_t thread;
    if (unshare(CLONE_FILES | CLONE_FS) != 0) _exit(1);
    umask(0);
    for (int i = 0; i < THREADS; i++)
        if (pthread_create(&thread, NULL, i ? serve : sync_store, guest)) _exit(1);
    return serve(guest);
}

/* For further arenas, malloc opens files by path.  Under the lock, that would wait for a root on this disk.
 */
static void start_threads(struct guest *g)
{
    pthread_t thread;
    (void)mallopt(M_ARENA_MAX, 1);
    if (sem_init(&started, 0, 0) != 0 || sem_init(&sync_due, 0, 0) != 0 ||
        pthread_create(&thread, NULL, begin, g))
        _exit(1);
    for (int cnt = 0; cnt < THREADS + 1;) cnt += sem_wait(&started) == 0;
}

/* The kernel ignores the upper half of the argument, and libseccomp compares a half only for equality.  So
 * each rule takes an aligned block of numbers. */
static int refuse_limits(scmp_filter_ctx filter, uint32_t last)
{
    int rc = 0;
    for (uint32_t from = 1, size; !rc && from <= last; from += size) {
        for (size = from & -from; from + size - 1 > last;) size /= 2;
        rc = seccomp_rule_add(filter, SCMP_ACT_ERRNO(EPERM), SCMP_SYS(prlimit64), 1,
                              SCMP_A0(SCMP_CMP_MASKED_EQ, UINT32_MAX & ~(size - 1), from));
    }
    return rc;
}

/* A process's limits can be set through any of its threads, and the sandbox's filter knows only number 1.
 * Theirs are not known during the build.  The calls of other processors are left to that filter. */
bool disk_guard_threads(void)
{
    if (!last_thread) return true;
    scmp_filter_ctx filter = seccomp_init(SCMP_ACT_ALLOW);
    int rc = filter ? seccomp_attr_set(filter, SCMP_FLTATR_ACT_BADARCH, SCMP_ACT_ALLOW) : -ENOMEM;
    if (!rc) rc = seccomp_attr_set(filter, SCMP_FLTATR_API_SYSRAWRC, 1);
    if (!rc) rc = refuse_limits(filter, (uint32_t)last_thread);
    if (!rc) rc = seccomp_load(filter);
    seccomp_release(filter);
    errno = -rc;
    return !rc;
}

/* The host's file is sparse, and should stay so.  It grows when the limit is raised. */
static bool mount_store(void)
{
    uint64_t bytes = 0;
    int drive = open(DRIVE, O_RDONLY | O_CLOEXEC), root = -1;
    bool done = drive >= 0 && ioctl(drive, BLKGETSIZE64, &bytes) == 0 && make_directories(DSDN_GUEST_STORE) &&
                mount(DRIVE, DSDN_GUEST_STORE, "ext4", MS_NOSUID | MS_NODEV | MS_NOATIME,
                      "discard,noinit_itable,errors=remount-ro") == 0 &&
                (root = open(DSDN_GUEST_STORE, O_RDONLY | O_CLOEXEC)) >= 0;
    if (done)
        (void)ioctl(root, EXT4_RESIZE, &(uint64_t){bytes / PAGE}); /* its files still fit without that */
    close_fd(&drive);
    close_fd(&root);
    return done;
}

/* The previous guest may still be dying. */
static bool open_store(struct guest *g)
{
    g->store = open(DSDN_GUEST_STORE, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (g->store < 0 || flock(g->store, LOCK_EX) != 0) return false;
    if (mkdirat(g->store, "data", 0755) != 0 && errno != EEXIST) return false;
    g->data = openat(g->store, "data", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    changes_open(g->store);
    nodes_open(g->data);
    operations_open(g->data);
    return g->data >= 0 && room_open(g->data, &g->job);
}

static const char *try_mount(struct guest *g, const char *where)
{
    char how[128];
    errno = EACCES;
    if (g->job.flags & DSDN_GUEST_DISK)
        device = g->own_kernel ? open("/dev/fuse", O_RDWR | O_CLOEXEC) : DSDN_GUEST_FUSE_FD;
    if (device < 0) return "opening /dev/fuse";
    if ((g->own_kernel && !mount_store()) || !open_store(g)) return "reading the disk";
    (void)snprintf(how, sizeof how, "fd=%d,rootmode=40755,user_id=%u,group_id=%u,default_permissions", device,
                   DSDN_GUEST_USER, DSDN_GUEST_USER);
    if (mount("disk", where, "fuse", MS_NOSUID | MS_NODEV | MS_NOATIME, how) != 0)
        return "mounting a FUSE file system";
    if (holds_open(g->store)) return NULL;
    int cause = errno;
    (void)umount2(where, MNT_DETACH);
    errno = cause;
    return "writing to the disk";
}

void disk_mount(struct guest *g, const char *where)
{
    const char *failed = try_mount(g, where);
    if (failed) {
        (void)snprintf(g->no_store, sizeof g->no_store, "%s: %s", failed, strerror(errno));
        close_fd(&g->store);
        close_fd(&g->data);
    } else {
        start_threads(g);
    }
    if (device >= 0) close(device);
}

/* disk.c: each machine's disk is a real directory, never synced.  This file knows which process owns each descriptor,
 * and how to undo the writes that a power loss would lose. */
#include "tests/simulator/platform/private.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <ftw.h>
#include <stdarg.h>
#include <stdio.h>
#include <sys/eventfd.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

enum { FDS_MAX = 16384, SECTOR = 512, PATH_CAP = 512, WALK_FDS = 16 };
#define DISK_BYTES (UINT64_C(4) << 40)

static struct process *owners[FDS_MAX];
static struct dirty_file *borrowers[FDS_MAX];
static int highest_fd;

int REAL(open)(const char *path, int flags, ...);
int REAL(close)(int fd);
ssize_t REAL(pwrite)(int fd, const void *bytes, size_t len, off_t offset);
int REAL(ftruncate)(int fd, off_t len);

/* ---- unsynced writes ---- */

struct change {
    struct change *older;
    uint64_t at_ms;
    off_t offset, size_before;
    size_t len, old_len; /* written; and overwritten or cut off */
    uint8_t old[];
};

struct dirty_file {
    struct dirty_file *next;
    ino_t inode;
    int fd;
    bool borrowed; /* fd is the process's own, because opening another for each write is slow */
    uint64_t swept_ms;
    struct change *newest;
};

static void free_changes(struct change **link)
{
    for (struct change *c; (c = *link); free(c)) *link = c->older;
}

static void drop_written_back(struct dirty_file *f)
{
    struct change **link = &f->newest;
    while (*link && sim.now_ms - (*link)->at_ms < WRITEBACK_MS) link = &(*link)->older;
    free_changes(link);
    f->swept_ms = sim.now_ms;
}

static void drop_file(struct dirty_file **link)
{
    struct dirty_file *f = *link;
    *link = f->next;
    free_changes(&f->newest);
    if (f->borrowed)
        borrowers[f->fd] = NULL;
    else
        REAL(close)(f->fd);
    free(f);
}

static void stop_borrowing(struct dirty_file *f)
{
    char path[32];
    if (!f || !f->borrowed) return;
    (void)snprintf(path, sizeof path, "/proc/self/fd/%d", f->fd); /* a duplicate would keep the file's locks */
    borrowers[f->fd] = NULL;
    f->borrowed = false;
    f->fd = REAL(open)(path, O_RDWR | O_CLOEXEC);
    SIM_CHECK(f->fd >= 0, "cannot open a file again: %s", strerror(errno));
}

static struct dirty_file **find_dirty(struct machine *m, ino_t inode)
{
    struct dirty_file **link = &m->dirty;
    while (*link && (*link)->inode != inode) {
        if (sim.now_ms - (*link)->swept_ms > WRITEBACK_MS) drop_written_back(*link);
        if ((*link)->newest)
            link = &(*link)->next;
        else
            drop_file(link);
    }
    return link;
}

void disk_count_write(void)
{
    if (!current || !current->machine->writes_left || --current->machine->writes_left) return;
    current->machine->stopped = true;
    process_freeze(current, true);
    thread_wait(NULL, sim.now_ms);
}

bool disk_is_read_only(void)
{
    if (!current || !current->machine->read_only) return false;
    errno = EROFS;
    return true;
}

static bool has_io_error(void)
{
    if (!current || !sim_chance(current->machine->io_error_percent)) return false;
    errno = EIO;
    return true;
}

/* Before a write of len bytes, or with len 0 a truncation, at `offset`.  False: it fails. */
static bool before_change(int fd, off_t offset, size_t len)
{
    struct machine *m = current ? current->machine : NULL;
    struct stat st;
    disk_count_write();
    if (!m || (!m->track_writes && !m->disk_full && !m->read_only && !m->io_error_percent)) return true;
    if (fstat(fd, &st) || !S_ISREG(st.st_mode)) return true;
    if (disk_is_read_only() || has_io_error()) return false;
    if (m->disk_full && offset + (off_t)len > st.st_size) {
        errno = ENOSPC;
        return false;
    }
    if (!m->track_writes) return true;
    struct dirty_file **link = find_dirty(m, st.st_ino), *f = *link;
    if (!f) {
        SIM_CHECK(fd < FDS_MAX, "too many open files");
        *link = borrowers[fd] = f = sim_alloc(sizeof *f);
        *f = (struct dirty_file){.inode = st.st_ino, .fd = fd, .borrowed = true, .swept_ms = sim.now_ms};
        if (!owners[fd]) stop_borrowing(f); /* a library opened it, and may close it unseen */
    }
    if (sim.now_ms - f->swept_ms > WRITEBACK_MS) drop_written_back(f);
    size_t old_len = offset < st.st_size ? (size_t)(st.st_size - offset) : 0;
    if (len && old_len > len) old_len = len;
    struct change *c = sim_alloc(sizeof *c + old_len);
    *c = (struct change){f->newest, sim.now_ms, offset, st.st_size, len, old_len};
    if (old_len && pread(f->fd, c->old, old_len, offset) != (ssize_t)old_len) {
        stop_borrowing(f); /* it is open only for writing */
        SIM_CHECK(pread(f->fd, c->old, old_len, offset) == (ssize_t)old_len, "cannot read a file: %s", strerror(errno));
    }
    f->newest = c;
    return true;
}

/* Undoes all of a change but its first `kept` bytes. */
static void undo(int fd, const struct change *c, size_t kept)
{
    off_t end = c->offset + (off_t)kept;
    bool ok = !REAL(ftruncate)(fd, kept && end > c->size_before ? end : c->size_before);
    if (ok && c->old_len > kept) ok = REAL(pwrite)(fd, c->old + kept, c->old_len - kept, end) >= 0;
    SIM_CHECK(ok, "cannot undo a write: %s", strerror(errno));
}

static void lose_some(struct dirty_file *f)
{
    uint64_t cnt = 0;
    stop_borrowing(f);
    drop_written_back(f);
    for (const struct change *c = f->newest; c; c = c->older) cnt++;
    uint64_t lost = sim_chance(50) ? cnt : sim_between(0, cnt);
    for (const struct change *c = f->newest; lost; c = c->older, lost--) {
        size_t torn = SECTOR - (size_t)(c->offset % SECTOR) + SECTOR * sim_random(c->len / SECTOR + 1);
        undo(f->fd, c, lost == 1 && torn < c->len && sim_chance(50) ? torn : 0);
    }
}

void disk_lose_writes(struct machine *m)
{
    for (; m->dirty; drop_file(&m->dirty)) lose_some(m->dirty);
    names_lose(m);
}

void disk_forget_writes(struct machine *m)
{
    while (m->dirty) drop_file(&m->dirty);
    names_forget(m);
}

WRAP(ssize_t, pwrite, (int fd, const void *bytes, size_t len, off_t offset))
{
    return !len || before_change(fd, offset, len) ? REAL(pwrite)(fd, bytes, len, offset) : -1;
}

WRAP(ssize_t, write, (int fd, const void *bytes, size_t len))
{
    if (current && fd == STDERR_FILENO) {
        output_add(current->machine, bytes, len);
        return (ssize_t)len;
    }
    return !len || before_change(fd, lseek(fd, 0, SEEK_CUR), len) ? REAL(write)(fd, bytes, len) : -1;
}

WRAP(int, ftruncate, (int fd, off_t len))
{
    return before_change(fd, len, 0) ? REAL(ftruncate)(fd, len) : -1;
}

static bool is_failing_sync(void)
{
    if (!current || !current->machine->syncs_until_error || --current->machine->syncs_until_error) return false;
    errno = EIO;
    return true;
}

WRAP(int, fsync, (int fd))
{
    struct stat st;
    disk_count_write();
    if (current && current->machine->sync_ms) sim_run(sim_random(current->machine->sync_ms));
    if (is_failing_sync() || has_io_error()) return -1;
    names_synced(fd);
    if (!current || !current->machine->dirty || fstat(fd, &st)) return 0;
    struct dirty_file **link = find_dirty(current->machine, st.st_ino);
    if (*link) drop_file(link);
    return 0;
}

WRAP(int, fdatasync, (int fd))
{
    return fsync(fd);
}

WRAP(int, sync_file_range, (int fd, off_t offset, off_t len, unsigned flags))
{
    (void)fd, (void)offset, (void)len, (void)flags;
    return 0;
}

/* ---- free space ---- */

/* Nothing is reserved: the reserves of all nodes would take gigabytes of memory. */
WRAP(int, fallocate, (int fd, int mode, off_t offset, off_t len))
{
    (void)fd, (void)mode, (void)offset, (void)len;
    if (disk_is_read_only()) return -1;
    if (!current || !current->machine->disk_full) return 0;
    errno = ENOSPC;
    return -1;
}

WRAP(int, posix_fallocate, (int fd, off_t offset, off_t len))
{
    return __wrap_fallocate(fd, 0, offset, len) ? errno : 0;
}

static int report_space(int rc, struct statvfs *disk)
{
    if (rc || !current) return rc;
    disk->f_bsize = disk->f_frsize = 4096;
    disk->f_blocks = disk->f_files = DISK_BYTES / 4096;
    disk->f_bfree = disk->f_bavail = current->machine->disk_full ? 0 : disk->f_blocks / 2;
    disk->f_ffree = disk->f_favail = disk->f_files / 2;
    if (current->machine->read_only) disk->f_flag |= ST_RDONLY;
    return 0;
}

WRAP(int, statvfs, (const char *path, struct statvfs *disk))
{
    return report_space(REAL(statvfs)(path, disk), disk);
}

WRAP(int, fstatvfs, (int fd, struct statvfs *disk))
{
    return report_space(REAL(fstatvfs)(fd, disk), disk);
}

/* ---- descriptors ---- */

static int own(int fd)
{
    SIM_CHECK(fd < FDS_MAX && (fd >= 0 || errno != EMFILE), "too many open files");
    if (fd >= 0) owners[fd] = current;
    if (fd > highest_fd) highest_fd = fd;
    return fd;
}

static mode_t mode_of(int flags, va_list args)
{
    return flags & O_CREAT || (flags & O_TMPFILE) == O_TMPFILE ? va_arg(args, mode_t) : 0;
}

WRAP(int, open, (const char *path, int flags, ...))
{
    va_list args;
    va_start(args, flags);
    mode_t mode = mode_of(flags, args);
    va_end(args);
    if ((flags & O_ACCMODE) != O_RDONLY && disk_is_read_only()) return -1;
    names_before_open(path, flags);
    return own(REAL(open)(path, flags, mode));
}

WRAP(int, openat, (int dir, const char *path, int flags, ...))
{
    va_list args;
    va_start(args, flags);
    mode_t mode = mode_of(flags, args);
    va_end(args);
    if ((flags & O_ACCMODE) != O_RDONLY && disk_is_read_only()) return -1;
    return own(REAL(openat)(dir, path, flags, mode));
}

WRAP(int, eventfd, (unsigned count, int flags))
{
    return own(REAL(eventfd)(count, flags));
}

WRAP(int, eventfd_write, (int fd, eventfd_t value))
{
    if (current) process_notify(current);
    return REAL(eventfd_write)(fd, value);
}

static void disown(int fd)
{
    if (fd < 0 || fd >= FDS_MAX) return;
    stop_borrowing(borrowers[fd]);
    owners[fd] = NULL;
}

WRAP(int, close, (int fd))
{
    disown(fd);
    return REAL(close)(fd);
}

void disk_close_all(const struct process *p)
{
    for (int fd = 0; fd <= highest_fd; fd++)
        if (owners[fd] == p) close(fd);
}

static void release_stream(void *stream)
{
    (void)fclose(stream);
}

WRAP(FILE *, fopen, (const char *path, const char *mode))
{
    if (strpbrk(mode, "wa+") && disk_is_read_only()) return NULL;
    FILE *stream = REAL(fopen)(path, mode);
    resource_add(stream, release_stream);
    return stream;
}

WRAP(int, fclose, (FILE *stream))
{
    disown(fileno(stream)); /* after fdopen */
    resource_remove(stream);
    return REAL(fclose)(stream);
}

static void release_dir(void *dir)
{
    closedir(dir);
}

WRAP(DIR *, opendir, (const char *path))
{
    DIR *dir = REAL(opendir)(path);
    resource_add(dir, release_dir);
    return dir;
}

WRAP(int, closedir, (DIR *dir))
{
    disown(dirfd(dir)); /* after fdopendir */
    resource_remove(dir);
    return REAL(closedir)(dir);
}

/* ---- directory trees ---- */

static uint64_t walked_bytes;
static const char *walked_part, *copy_to;
static size_t copy_from_len;

static int add_size(const char *path, const struct stat *st, int type, struct FTW *walk)
{
    (void)walk;
    if (type == FTW_F && strstr(path, walked_part)) walked_bytes += (uint64_t)st->st_size;
    return 0;
}

uint64_t machine_disk_bytes(const struct machine *m, const char *part)
{
    walked_part = part;
    walked_bytes = 0;
    (void)nftw(m->name, add_size, WALK_FDS, FTW_PHYS);
    return walked_bytes;
}

static int remove_entry(const char *path, const struct stat *st, int type, struct FTW *walk)
{
    (void)st, (void)type, (void)walk;
    return remove(path);
}

void disk_remove_tree(const char *path)
{
    (void)nftw(path, remove_entry, WALK_FDS, FTW_DEPTH | FTW_PHYS);
}

void machine_remove(const struct machine *m, const char *path)
{
    char full[PATH_CAP];
    (void)snprintf(full, sizeof full, "%s/%s", m->name, path);
    disk_remove_tree(full);
    (void)mkdir(m->name, 0700);
}

static int copy_entry(const char *path, const struct stat *st, int type, struct FTW *walk)
{
    char target[PATH_CAP], buffer[65536];
    ssize_t got = -1;
    (void)walk;
    (void)snprintf(target, sizeof target, "%s%s", copy_to, path + copy_from_len);
    if (type == FTW_D) return mkdir(target, 0700) && errno != EEXIST;
    int in = open(path, O_RDONLY), out = open(target, O_WRONLY | O_CREAT | O_TRUNC, st->st_mode & 0777);
    while (in >= 0 && (got = read(in, buffer, sizeof buffer)) > 0 && REAL(write)(out, buffer, (size_t)got) == got) continue;
    close(in);
    close(out);
    return got != 0;
}

void sim_copy(const char *from, const char *to)
{
    copy_to = to;
    copy_from_len = strlen(from);
    SIM_CHECK(!nftw(from, copy_entry, WALK_FDS, FTW_PHYS), "cannot copy %s to %s: %s", from, to, strerror(errno));
}

/* memory_files.c: arrays in mapped scratch files.
 *
 * An array reserves an address range, and every growth maps one new file behind the part that it has.  The file has no
 * name, its blocks are allocated before it is mapped, and its descriptor is closed at once.  So growing seldom copies,
 * a store into the array never needs a free block, and the space returns to the file system with munmap or with the
 * end of the process, however it ends. */
#include "statemachine/state/pages/memory_files.h"

#include "statemachine/state_spill.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <linux/fs.h>
#include <linux/magic.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/vfs.h>
#include <unistd.h>

/* The kernel shortens a longer request to the device's read-ahead size, whose default this is. */
#define HINT_BYTES ((size_t)128 << 10)

static struct {
    char dir[PATH_MAX]; /* empty: files are not used */
    size_t from, page;
    uint64_t refusals; /* atomic */
    uint64_t budget;   /* not 0: files are used only beyond it */
    int64_t in_memory; /* atomic; bytes of all other arrays */
    bool outgrown;     /* atomic */
} files;

static _Thread_local bool avoiding_files;

/* ---- one file ---- */

/* The descriptor of a new file without a name, or -1 and errno. */
static int open_unnamed(const char *dir)
{
    char path[PATH_MAX + 32];
    int fd = open(dir, O_TMPFILE | O_RDWR | O_EXCL | O_CLOEXEC, 0600);
    /* The directory always looks empty, so a cleaner of temporary files may have removed it. */
    if (fd < 0 && errno == ENOENT && (mkdir(dir, 0700) == 0 || errno == EEXIST))
        fd = open(dir, O_TMPFILE | O_RDWR | O_EXCL | O_CLOEXEC, 0600);
    if (fd >= 0 || errno != EOPNOTSUPP) return fd;
    snprintf(path, sizeof path, "%s/.dsdn-state-XXXXXX", dir);
    fd = mkostemp(path, O_CLOEXEC);
    if (fd >= 0) unlink(path);
    return fd;
}

/* Whether a write to an allocated block of this empty file will need no new block.  Turns copy-on-write off on Btrfs, also
 * below an overlay, which does not report the type of its upper file system. */
static bool overwrites_in_place(int fd)
{
    enum { ZFS = 0x2fc12fc1, NILFS = 0x3434 };
    const uint32_t bcachefs = 0xca451a4e;
    struct statfs system;
    int flags = 0;
    if (fstatfs(fd, &system) != 0) return false;
    uint32_t type = (uint32_t)system.f_type;
    if (type != BTRFS_SUPER_MAGIC && type != OVERLAYFS_SUPER_MAGIC) return type != ZFS && type != NILFS && type != bcachefs;
    (void)ioctl(fd, FS_IOC_GETFLAGS, &flags);
    flags = (flags & ~FS_COMPR_FL) | FS_NOCOW_FL;
    return ioctl(fd, FS_IOC_SETFLAGS, &flags) == 0 || type == OVERLAYFS_SUPER_MAGIC;
}

/* An allocation that cannot succeed would first take every free block, and make others' writes fail meanwhile. */
static int allocate(int fd, size_t len)
{
    struct statfs system;
    int rc;
    if (fstatfs(fd, &system) == 0 && system.f_blocks && (uint64_t)system.f_bfree * (uint64_t)system.f_bsize < len) return errno = ENOSPC, -1;
    do rc = fallocate(fd, 0, 0, (off_t)len);
    while (rc != 0 && errno == EINTR);
    return rc;
}

/* Maps `len` new zero bytes at `at`, which the caller has reserved. */
static int map_file(const char *dir, uint8_t *at, size_t len, const char *what, struct dsdn_error *error)
{
    int fd = open_unnamed(dir), rc = DSDN_OK;
    if (fd >= 0 && !overwrites_in_place(fd)) {
        rc = dsdn_fail(error, DSDN_E_USAGE,
                       "the state directory %.200s is on a copy-on-write file system, which cannot reserve space", dir);
    } else if (fd < 0 || allocate(fd, len) != 0 ||
               mmap(at, len, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_FIXED, fd, 0) == MAP_FAILED) {
        rc = dsdn_fail_errno(error, errno, "cannot allocate %zu bytes for %s in the state directory %.200s", len, what, dir);
    } else {
        madvise(at, len, MADV_DONTFORK); /* a child could change the state, and would keep its space in use */
        madvise(at, len, MADV_DONTDUMP);
    }
    if (fd >= 0) close(fd);
    return rc;
}

/* Callers take NOT_FOUND or IO for a fault of the checkpoint or log that they are reading.  So whatever keeps a directory that
 * once worked from giving space is NO_SPACE, and only the message tells the cause. */
static int refuse(int rc, struct dsdn_error *error)
{
    if (rc == DSDN_E_NO_MEMORY) return rc;
    __atomic_fetch_add(&files.refusals, 1, __ATOMIC_RELAXED);
    if (error) error->code = DSDN_E_NO_SPACE;
    return DSDN_E_NO_SPACE;
}

/* ---- arrays ---- */

/* An empty array with addresses for at least `want` bytes; `start` is NULL if there are none. */
static struct dsdn_pages reserve_range(size_t want)
{
    size_t ample = want < PAGES_RANGE_FROM ? PAGES_RANGE_FROM : want * 8; /* an array that outgrows it is copied */
    if (want > SIZE_MAX / 16 || dsdn_pages_addresses_limited()) ample = want;
    for (size_t range = ample;; range = want) { /* the kernel rounds range - 1 up again */
        void *start = mmap(NULL, range, PROT_NONE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
        if (start != MAP_FAILED) return (struct dsdn_pages){.start = start, .range = range - 1};
        if (range == want) return (struct dsdn_pages){0};
    }
}

bool dsdn_pages_wants_files(const struct dsdn_pages *p, size_t want)
{
    return dsdn_pages_in_files(p) || (files.dir[0] && !files.budget && want >= files.from && !avoiding_files);
}

void dsdn_pages_avoid_files(bool avoid)
{
    avoiding_files = avoid;
}

int dsdn_pages_grow_in_files(struct dsdn_pages *p, size_t want, const char *what, struct dsdn_error *error)
{
    if (want < p->len + p->len / 4) want = p->len + p->len / 4; /* bounds the number of mappings */
    want = (want + files.page - 1) / files.page * files.page;
    bool moves = !dsdn_pages_in_files(p) || want > p->range + 1;
    struct dsdn_pages grown = moves ? reserve_range(want) : *p;
    if (!grown.start) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no address space for %zu bytes of %s", want, what);
    int rc = map_file(files.dir, (uint8_t *)grown.start + grown.len, want - grown.len, what, error);
    if (rc && moves) dsdn_pages_free(&grown);
    if (rc) return refuse(rc, error);
    if (moves && p->len) memcpy(grown.start, p->start, p->len);
    if (moves) dsdn_pages_free(p);
    grown.len = want;
    *p = grown;
    return DSDN_OK;
}

int dsdn_pages_use_files(const char *dir, size_t from, struct dsdn_error *error)
{
    char path[PATH_MAX];
    files.budget = 0;
    files.outgrown = false;
    if (!dir) {
        files.dir[0] = 0;
        return DSDN_OK;
    }
    if ((mkdir(dir, 0700) != 0 && errno != EEXIST) || !realpath(dir, path))
        return dsdn_fail_errno(error, errno, "cannot create the state directory %.200s", dir);
    files.page = (size_t)sysconf(_SC_PAGESIZE);
    files.from = from;
    struct dsdn_pages probe = reserve_range(files.page);
    int rc = probe.start ? map_file(path, probe.start, files.page, "a test", error)
                         : dsdn_fail(error, DSDN_E_NO_MEMORY, "no address space to test the state directory");
    if (probe.start) munmap(probe.start, probe.range);
    if (!rc) memcpy(files.dir, path, strlen(path) + 1);
    return rc;
}

uint64_t dsdn_pages_refusals(void)
{
    return __atomic_load_n(&files.refusals, __ATOMIC_RELAXED);
}

/* ---- beyond a budget ---- */

void dsdn_pages_spill_to(const char *dir, uint64_t budget_bytes)
{
    if (files.dir[0] || strlen(dir) >= sizeof files.dir) return;
    files.page = (size_t)sysconf(_SC_PAGESIZE);
    files.from = DSDN_PAGES_FILES_FROM;
    files.budget = budget_bytes;
    memcpy(files.dir, dir, strlen(dir) + 1);
}

bool dsdn_pages_outgrown(void)
{
    return __atomic_load_n(&files.outgrown, __ATOMIC_RELAXED);
}

void dsdn_pages_count(int64_t bytes)
{
    __atomic_fetch_add(&files.in_memory, bytes, __ATOMIC_RELAXED);
}

/* Much of a small state's room is never touched, so the kernel's figure has to agree. */
static bool passes_budget(size_t more, bool sparse)
{
    struct rusage usage;
    if (__atomic_load_n(&files.in_memory, __ATOMIC_RELAXED) + (int64_t)more <= (int64_t)files.budget) return false;
    return getrusage(RUSAGE_SELF, &usage) != 0 || (uint64_t)usage.ru_maxrss * 1024 + (sparse ? 0 : more) > files.budget;
}

bool dsdn_pages_spill(struct dsdn_pages *p, size_t want, bool sparse)
{
    if (!files.budget || want <= p->len || want < files.from || avoiding_files) return false;
    if (!dsdn_pages_outgrown() && !passes_budget(want - p->len, sparse)) return false;
    __atomic_store_n(&files.outgrown, true, __ATOMIC_RELAXED);
    return dsdn_pages_grow_in_files(p, want, "the state", NULL) == DSDN_OK;
}

/* ---- read-ahead ---- */

void dsdn_pages_expect(const struct dsdn_pages *p, bool scattered)
{
    if (dsdn_pages_in_files(p)) madvise(p->start, p->len, scattered ? MADV_RANDOM : MADV_NORMAL);
}

void dsdn_pages_read_ahead(const struct dsdn_pages *p, size_t at, size_t len)
{
    if (!dsdn_pages_in_files(p) || at >= p->len) return;
    size_t end = len < p->len - at ? at + len : p->len;
    for (at -= at % files.page; at < end; at += HINT_BYTES)
        madvise((uint8_t *)p->start + at, end - at < HINT_BYTES ? end - at : HINT_BYTES, MADV_WILLNEED);
}

uint64_t dsdn_pages_blocks_read(void)
{
    struct rusage usage;
    if (files.budget && !dsdn_pages_outgrown()) return 0;
    return files.dir[0] && getrusage(RUSAGE_THREAD, &usage) == 0 ? (uint64_t)usage.ru_inblock : 0;
}

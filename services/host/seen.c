#include "services/host/seen.h"

#include "log/small_file.h"
#include "net/lines.h"

#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <sys/file.h>
#include <unistd.h>

enum { AT_TIME = 32, AT_BATCHES = 40, LEN = 48, CRC_LEN = 4 };

static const struct dsdn_small_file seen_file = {
    .what = "the record of the newest state that was shown",
    .remedy = "it is rebuilt, and the next read may show an older state",
    .len = LEN,
    .begins_empty = true};

/* Commands of one home run side by side.  Where the file system has no locks, the bound can at worst be a
 * little low. */
static int open_locked(const char *dir, int flags, int lock, char path[PATH_MAX])
{
    if (snprintf(path, PATH_MAX, "%s/" SEEN_FILE, dir) >= PATH_MAX) return -1;
    int fd = open(path, flags | O_CLOEXEC, 0600);
    if (fd >= 0) (void)flock(fd, lock);
    return fd;
}

int seen_check(const char *dir, struct dsdn_error *error)
{
    char path[PATH_MAX];
    uint8_t bytes[LEN];
    const int fd = open_locked(dir, O_RDONLY, LOCK_SH, path);
    const int rc = dsdn_small_file_read_into(&dsdn_io_system, &seen_file, path, bytes, error);
    if (fd >= 0) close(fd);
    return rc == DSDN_E_NOT_FOUND ? DSDN_OK : rc;
}

static struct seen read_bound(const char *path, const uint8_t genesis[32])
{
    uint8_t bytes[LEN];
    if (dsdn_small_file_read_into(&dsdn_io_system, &seen_file, path, bytes, NULL) ||
        !dsdn_equal32(bytes, genesis))
        return (struct seen){0, 0};
    return (struct seen){dsdn_load64(bytes + AT_TIME), dsdn_load64(bytes + AT_BATCHES)};
}

struct seen seen_load(const char *dir, const uint8_t genesis[32])
{
    char path[PATH_MAX];
    int fd = open_locked(dir, O_RDONLY, LOCK_SH, path);
    if (fd < 0) return (struct seen){0, 0};
    const struct seen seen = read_bound(path, genesis);
    close(fd);
    return seen;
}

static bool write_bound(int fd, const char *path, const uint8_t genesis[32],
                        const struct dsdn_sys_row_head *head)
{
    uint8_t bytes[LEN];
    memcpy(bytes, genesis, 32);
    dsdn_store64(bytes + AT_TIME, head->time_ms);
    dsdn_store64(bytes + AT_BATCHES, head->sequence);
    return !dsdn_small_file_overwrite(&dsdn_io_system, &seen_file, fd, path, bytes, LEN, NULL);
}

void seen_raise(const char *dir, const uint8_t genesis[32], const struct dsdn_sys_row_head *head)
{
    char path[PATH_MAX];
    int fd = open_locked(dir, O_RDWR | O_CREAT, LOCK_EX, path);
    if (fd < 0) return;
    const struct seen seen = read_bound(path, genesis);
    bool is_same = seen.batch_cnt == head->sequence && seen.time_ms == head->time_ms;
    /* Overwriting would not mend a file that is too long. */
    if (!seen.batch_cnt && lseek(fd, 0, SEEK_END) > LEN + CRC_LEN)
        (void)dsdn_io_truncate(&dsdn_io_system, fd, 0, path, NULL);
    if (!is_same && !seen_is_newer(seen, head))
        (void)write_bound(fd, path, genesis, head); /* the earlier bound still holds */
    close(fd);
}

bool seen_holds_back(struct seen_wait *w, const struct dsdn_sys_row_head *head, const char *dir,
                     const struct dsdn_lines *lines)
{
    if (!seen_is_newer(w->seen, head)) return false;
    if (!w->was_told)
        dsdn_line(
            lines, DSDN_WARN, "log",
            "this gateway has served %llu batches, but only %llu can be read now, so it refuses requests. "
            "To do: wait, or remove %s/" SEEN_FILE " and restart to serve the older state",
            (unsigned long long)w->seen.batch_cnt, (unsigned long long)head->sequence, dir);
    w->was_told = true;
    return true;
}

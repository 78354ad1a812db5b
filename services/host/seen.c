#include "services/host/seen.h"

#include "log/hash.h"
#include "net/lines.h"

#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <sys/file.h>
#include <unistd.h>

enum { AT_TIME = 32, AT_BATCHES = 40, AT_CRC = 48, LEN = 52 };

/* Commands of one home run side by side.  Where the file system has no locks, the bound can at worst be a
 * little low. */
static int open_locked(const char *dir, int flags, int lock)
{
    char path[PATH_MAX];
    if (snprintf(path, sizeof path, "%s/" SEEN_FILE, dir) >= (int)sizeof path) return -1;
    int fd = open(path, flags | O_CLOEXEC, 0600);
    if (fd >= 0) (void)flock(fd, lock);
    return fd;
}

static struct seen read_bound(int fd, const uint8_t genesis[32])
{
    uint8_t bytes[LEN];
    bool is_valid = pread(fd, bytes, LEN, 0) == LEN &&
                    dsdn_load32(bytes + AT_CRC) == dsdn_crc32c(0, bytes, AT_CRC) &&
                    dsdn_equal32(bytes, genesis);
    return is_valid ? (struct seen){dsdn_load64(bytes + AT_TIME), dsdn_load64(bytes + AT_BATCHES)}
                    : (struct seen){0, 0};
}

struct seen seen_load(const char *dir, const uint8_t genesis[32])
{
    int fd = open_locked(dir, O_RDONLY, LOCK_SH);
    if (fd < 0) return (struct seen){0, 0};
    const struct seen seen = read_bound(fd, genesis);
    close(fd);
    return seen;
}

static bool write_bound(int fd, const uint8_t genesis[32], const struct dsdn_sys_row_head *head)
{
    uint8_t bytes[LEN];
    memcpy(bytes, genesis, 32);
    dsdn_store64(bytes + AT_TIME, head->time_ms);
    dsdn_store64(bytes + AT_BATCHES, head->sequence);
    dsdn_store32(bytes + AT_CRC, dsdn_crc32c(0, bytes, AT_CRC));
    return pwrite(fd, bytes, LEN, 0) == LEN;
}

void seen_raise(const char *dir, const uint8_t genesis[32], const struct dsdn_sys_row_head *head)
{
    int fd = open_locked(dir, O_RDWR | O_CREAT, LOCK_EX);
    if (fd < 0) return;
    const struct seen seen = read_bound(fd, genesis);
    bool is_same = seen.batch_cnt == head->sequence && seen.time_ms == head->time_ms;
    if (!is_same && !seen_is_newer(seen, head))
        (void)write_bound(fd, genesis, head); /* the earlier bound still holds */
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

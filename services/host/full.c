#include "services/host/full.h"

#include "net/clock.h"
#include "statemachine/state_dir.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/statvfs.h>
#include <unistd.h>

enum {
    AGAIN_MS = 1000,
    AGAIN_MAX_MS = 60000,
    PAUSE_SHARE = 4, /* of the time for which the disk has been full */
    FREED = 1 << 20, /* bytes that are worth another attempt */
    VAIN_MAX = 5,
    ROOM = 16 << 20 /* bytes: a disk with more is not full */
};

static uint64_t free_bytes(const char *dir)
{
    struct statvfs disk;
    return statvfs(dir, &disk) == 0 ? (uint64_t)disk.f_bavail * disk.f_frsize : 0;
}

/* Some file systems report no size at all. */
static bool has_no_room(const char *dir)
{
    struct statvfs disk;
    return statvfs(dir, &disk) == 0 && disk.f_blocks && !disk.f_bavail;
}

/* A file system that stops writing after an error does not always show that in its mount flags. */
static bool is_read_only(const char *dir)
{
    int fd = open(dir, O_TMPFILE | O_WRONLY | O_CLOEXEC, 0600);
    if (fd < 0) return errno == EROFS || errno == EIO || (errno == EPERM && access(dir, W_OK) != 0);
    close(fd);
    return false;
}

bool full_rests(const struct full *f)
{
    if (!f->on) return false;
    uint64_t rested_ms = clock_ticks() - f->failed_ms;
    if (rested_ms < AGAIN_MS) return true;
    if (f->read_only) return is_read_only(f->dir);
    return rested_ms < AGAIN_MAX_MS && rested_ms < (f->failed_ms - f->since_ms) / PAUSE_SHARE && free_bytes(f->dir) < f->free_bytes + FREED;
}

const char *full_advice(const struct full *f)
{
    return f->read_only ? "the disk has become read-only: check it with fsck, or replace it; until then stored chunks are still served"
                        : f->advice;
}

int full_bear(struct full *f, const struct dsdn_lines *lines, const char *dir, int rc,
              const struct dsdn_error *why)
{
    char text[sizeof f->trouble.message];
    f->read_only = rc == DSDN_E_IO && f->bears_read_only && is_read_only(dir);
    if (!rc && f->on && has_no_room(dir)) return DSDN_OK; /* this attempt had nothing to write yet */
    if (rc != DSDN_E_NO_SPACE && !f->read_only) {
        if (!rc && f->on) dsdn_trouble_off(lines, &f->trouble, "disk");
        if (!rc) f->on = false, f->vain = 0;
        return rc;
    }
    f->dir = dir;
    f->free_bytes = free_bytes(dir);
    bool room = f->free_bytes > ROOM && !f->read_only;
    /* The state directory may be on another disk, and may need gigabytes at once. */
    if (f->refusals != dsdn_pages_refusals()) room = false;
    f->refusals = dsdn_pages_refusals();
    f->vain = room ? f->vain + 1 : 0;
    if (f->vain > VAIN_MAX) return rc;
    f->failed_ms = clock_ticks();
    if (!f->on) f->since_ms = f->failed_ms;
    f->on = true;
    dsdn_error_format(why, text, sizeof text);
    dsdn_trouble_on(lines, &f->trouble, "disk", text, full_advice(f));
    return DSDN_OK;
}

#include "services/host/full.h"

#include "net/clock.h"
#include "statemachine/state_dir.h"

#include <sys/statvfs.h>

enum {
    AGAIN_MS = 1000,
    VAIN_MAX = 5,
    ROOM = 16 << 20 /* bytes: a disk with more is not full */
};

bool full_rests(const struct full *f)
{
    return f->on && clock_ticks() < f->again_ms;
}

int full_bear(struct full *f, const struct dsdn_lines *lines, const char *dir, int rc,
              const struct dsdn_error *why)
{
    struct statvfs disk;
    char text[sizeof f->trouble.message];
    if (rc != DSDN_E_NO_SPACE) {
        if (!rc && f->on) dsdn_trouble_off(lines, &f->trouble, "disk");
        if (!rc) f->on = false, f->vain = 0;
        return rc;
    }
    bool room = statvfs(dir, &disk) == 0 && (uint64_t)disk.f_bavail * disk.f_frsize > ROOM;
    /* The state directory may be on another disk, and may need gigabytes at once. */
    if (f->refusals != dsdn_pages_refusals()) room = false;
    f->refusals = dsdn_pages_refusals();
    f->vain = room ? f->vain + 1 : 0;
    if (f->vain > VAIN_MAX) return rc;
    f->on = true;
    f->again_ms = clock_ticks() + AGAIN_MS;
    dsdn_error_format(why, text, sizeof text);
    dsdn_trouble_on(lines, &f->trouble, "disk", text, f->advice);
    return DSDN_OK;
}

/* work.c: waiting, progress and events. */
#include "products/storage/client/folders/state.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>

enum { TURN_WORK = 1 << 20 };

/* Uploaded bytes count once the nodes have them. */
static void show(const struct folders *f)
{
    struct space_status status = {.commits = 0};
    if (!f->done && !f->total) return;
    if (f->sending) space_status(f->space, NULL, &status);
    f->host.progress(f->host.self, f->done > status.packs.unstored_bytes ? f->done - status.packs.unstored_bytes : 0, f->total);
}

int folder_wait(struct folders *f, struct dsdn_error *error)
{
    show(f);
    int rc = f->host.wait(f->host.self, error);
    f->stopped |= rc != DSDN_OK;
    return rc;
}

int folder_work(struct folders *f, uint64_t amount, struct dsdn_error *error)
{
    f->work += amount;
    return f->work < TURN_WORK ? DSDN_OK : folder_turn(f, error);
}

int folder_turn(struct folders *f, struct dsdn_error *error)
{
    f->work = 0;
    show(f);
    int rc = f->host.turn(f->host.self, error);
    f->stopped |= rc != DSDN_OK;
    return rc;
}

void folder_report(struct folders *f, enum folder_action action, const char *name, const char *detail, uint64_t size)
{
    struct folder_totals *t = &f->totals;
    bool copy = action == FOLDER_UPLOAD || action == FOLDER_DOWNLOAD;
    t->copied += copy;
    t->bytes += copy ? size : 0;
    t->updated += action == FOLDER_UPDATE;
    t->deleted += action == FOLDER_DELETE;
    t->moved += action == FOLDER_MOVE;
    t->failed += action == FOLDER_FAILED;
    if (action == FOLDER_FAILED && f->witness.failed) f->witness.failed(f->witness.self, name, detail);
    if (action == FOLDER_WARNING && f->witness.warned)
        f->witness.warned(f->witness.self, name, detail);
    else
        f->host.event(f->host.self, &(struct folder_event){action, name, detail, size});
}

void folder_warn(struct folders *f, const char *name, const char *format, ...)
{
    char text[2 * FOLDER_KEY_CAP];
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(text, sizeof text, format, arguments);
    va_end(arguments);
    folder_report(f, FOLDER_WARNING, name, text, 0);
}

int folder_excuse(struct folders *f, const char *name, int rc, struct dsdn_error *error)
{
    if (!rc || f->stopped || rc == DSDN_E_NO_SPACE || rc == DSDN_E_NO_MEMORY) return rc;
    folder_report(f, FOLDER_FAILED, name, error->message, 0);
    return DSDN_OK;
}

int folder_no_memory(struct dsdn_error *error)
{
    return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for the list of files");
}

int folder_finish(struct folders *f, struct dsdn_error *error)
{
    struct space_status status;
    int rc;
    if (f->options.dry_run) return DSDN_OK;
    FOLDER_AWAIT(rc, f, error, space_reached(f->space, NULL, space_serial(f->space), BUCKET_LOG, error));
    uint64_t last = space_serial(f->space); /* sealing may write more */
    if (!f->stopped) rc = f->host.flush(f->host.self, error); /* it pays what is missing, and reports any other failure again */
    space_status(f->space, NULL, &status);
    f->totals.conflicts = status.conflicts;
    bool last_write_lost = rc == DSDN_E_EXISTS && space_reached(f->space, NULL, last, BUCKET_LOG, NULL) == rc;
    if (last_write_lost && !f->first_move && status.conflicts && !status.dropped) rc = DSDN_OK; /* a conflict like the others */
    /* The space does not count a move that lost, because nothing of it is kept. */
    for (uint64_t serial = f->first_move; !rc && serial && serial <= space_serial(f->space); serial++)
        f->totals.conflicts += space_reached(f->space, NULL, serial, BUCKET_LOG, NULL) == DSDN_E_EXISTS;
    if (!rc && !f->totals.conflicts) folder_state_confirm(f);
    return rc;
}

static int check_mirror(const struct folders *f, struct dsdn_error *error)
{
    uint64_t cnt = f->yielded + (f->totals.conflicts > f->old_conflicts ? f->totals.conflicts - f->old_conflicts : 0);
    const bool must_mirror = f->options.backup || (f->options.deletes && (!f->options.keep_others || f->options.force));
    if (!cnt || !f->sending || !must_mirror) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_INCOMPLETE, "the bucket %s a mirror of the folder, because it keeps another writer's version of %" PRIu64 " of the files; %s",
                     f->options.dry_run ? "would not be" : "is not", cnt,
                     folder_mirrors(f) ? "run the command again" : "sync the other way to get them, or use --force to discard them, or --keep-others to accept this");
}

int folder_check_complete(const struct folders *f, struct dsdn_error *error)
{
    if (!f->totals.failed) return check_mirror(f, error);
    return dsdn_fail(error, DSDN_E_INCOMPLETE, "%" PRIu64 " of the files failed, as reported above; the others are done", f->totals.failed);
}

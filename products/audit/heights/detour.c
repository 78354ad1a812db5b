#include "products/audit/heights/detour.h"

#include "products/audit/heights/day_copy.h"
#include "products/audit/heights/trust_file.h"
#include "statemachine/checkpoint.h"

#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

/* ---- does the saved progress fit? ---- */

static bool starts_from(struct dsdn_follow *follow, uint64_t first, const char *trusted_state)
{
    struct dsdn_index *index = dsdn_store_index(dsdn_follow_store(follow));
    struct dsdn_checkpoint_row row;
    uint8_t root[32];
    const char *file;
    return first && index && dsdn_follow_read_trusted(trusted_state, root, &file) &&
           !dsdn_index_checkpoint_at_or_below(index, first - 1, &row, NULL) && dsdn_equal32(row.root, root);
}

/* Whether a run that takes no detour would rest on an earlier run's trusted state in place of its own.  With
 * --follow, the option may name a later state of the saved log. */
static bool ignores_trusted_state(const struct audit_options *o, struct dsdn_follow *follow)
{
    struct dsdn_follow_status log;
    struct dsdn_checkpoint_info given;
    uint8_t root[32];
    const char *file;
    dsdn_follow_status(follow, &log);
    if (!o->trusted_state || o->given || !log.first || starts_from(follow, log.first, o->trusted_state))
        return false;
    return !o->follow ||
           (dsdn_follow_read_trusted(o->trusted_state, root, &file) &&
            !dsdn_checkpoint_info(&dsdn_io_system, file, &given, NULL) && given.sequence == log.first);
}

static void turn(struct detour *d, enum route next, const char *why)
{
    d->next = next;
    d->why = why;
}

/* The source itself refuses this, after it has ruled out another chain. */
static bool is_source_behind(const struct input *in, const struct dsdn_follow *follow, uint64_t last)
{
    struct trust saved;
    return !in->plan.to.kind && !in->options->follow && last + 1 < dsdn_follow_want(follow) &&
           trust_file_load(in->dir, &saved, NULL) == TRUST_FILE_READ && saved.anchor.kind;
}

static void choose_route(const struct input *in, struct dsdn_follow *follow,
                         const struct evidence_file *evidence, uint64_t last)
{
    const struct audit_options *o = in->options;
    struct detour *d = in->detour;
    struct trust saved;
    struct dsdn_origin start;
    struct dsdn_follow_status log;
    const struct place from = in->plan.from, to = in->plan.to;
    dsdn_follow_status(follow, &log);
    dsdn_follow_anchor(follow, &start.height, start.hash);
    const enum trust_file_state record = trust_file_load(in->dir, &saved, NULL);
    const bool recalled = record == TRUST_FILE_READ,
               had_record = evidence->followed || record == TRUST_FILE_DAMAGED;
    const struct dsdn_origin top = saved.top;
    const bool audits_once = o->verify && !o->follow;
    const uint64_t followed = evidence->followed ? evidence->followed : top.height;
    const uint64_t anchor = d->ascent->named.header.height;
    const enum route anew = to.kind ? ROUTE_ASIDE : ROUTE_REBUILD;

    d->has_last_resort = to.kind != PLACE_HEIGHT || last + 1 >= log.want;
    if (!o->follow && to.kind == PLACE_HEIGHT && (last < followed || !d->has_last_resort))
        turn(d, ROUTE_ASIDE, "goes beyond --to");
    else if (!o->follow && from.kind == PLACE_HEIGHT && from.number > log.start && from.number <= log.want)
        turn(d, ROUTE_ASIDE, "does not record which batches precede the height of --from");
    else if (audits_once && o->trusted_state && !starts_from(follow, log.first, o->trusted_state))
        turn(d, ROUTE_ASIDE, "does not start from this --trusted-state");
    else if (!recalled && had_record)
        turn(d, anew, "has lost its record of the trusted header");
    else if (recalled && !saved.anchor.kind &&
             (anchor <= start.height || anchor < log.want || (!to.kind && last < top.height)))
        turn(d, anew, "has not reached its trusted header");
    else if (audits_once && to.kind != PLACE_HEIGHT && (last < top.height || last < followed))
        turn(d, ROUTE_ASIDE, "goes beyond the end of this source");
    else if (o->verify && evidence->quality != EVIDENCE_EXACT)
        turn(d, anew, "lacks a full record of misconduct");
    else if (o->verify && !in->kept && saved.exact_from > log.start) /* once, and not at each look */
        turn(d, anew, "has heights that this release has not checked");
    else if (audits_once && log.first && !o->trusted_state)
        turn(d, anew, "starts from a state that this command does not trust");
}

int detour_check(struct input *in, struct dsdn_follow *follow, struct evidence_file *evidence, uint64_t last,
                 struct dsdn_error *error)
{
    struct detour *d = in->detour;
    if (d && d->route == ROUTE_SAVED && !in->options->given) {
        if (is_source_behind(in, follow, last)) return DSDN_OK;
        choose_route(in, follow, evidence, last);
        if (d->why) return dsdn_fail(error, DSDN_E_USAGE, "the saved progress %s", d->why);
    }
    if (!in->options->verify) return DSDN_OK;
    if (d && ignores_trusted_state(in->options, follow))
        return dsdn_fail_at(error, DSDN_E_INCOMPLETE, in->dir, DSDN_NO_OFFSET,
                            "the saved log starts from another state than --trusted-state; use an empty "
                            "directory, or omit the option to rely on the earlier state");
    if (d && evidence->quality ==
                 EVIDENCE_INEXACT) { /* it is exact from here on, as the record of trust will say */
        d->ascent->lacks_evidence = true;
        evidence->quality = EVIDENCE_EXACT;
    }
    if (evidence->quality == EVIDENCE_EXACT) return DSDN_OK;
    return dsdn_fail_at(
        error, DSDN_E_INCOMPLETE, in->dir, DSDN_NO_OFFSET,
        "the saved record of misconduct is lost; run the command once with a source that has all "
        "heights, such as a ticket or a folder of days");
}

void detour_renew(struct input *in, const char *why)
{
    if (!in->detour || in->detour->route != ROUTE_SAVED || in->options->given) return;
    turn(in->detour, in->plan.to.kind ? ROUTE_ASIDE : ROUTE_REBUILD, why);
}

void detour_leave_empty(struct input *in)
{
    struct detour *d = in->detour;
    const uint64_t base = d->saved.vouches[VOUCHER_BASE].header.height;
    if (!d->has_saved || !base || d->saved.top.height > base || d->route != ROUTE_SAVED) return;
    detour_renew(in, "is empty and names another network");
    d->has_saved = d->has_last_resort = false;
}

/* ---- the attempts ---- */

int detour_directory(struct input *in, struct dsdn_error *error)
{
    const char *state = in->detour->route == ROUTE_ASIDE ? NULL : in->options->state;
    const bool rebuilds = state && in->detour->route == ROUTE_REBUILD;
    return log_directory(in, rebuilds ? DSDN_FILE_IN(state, "rebuild") : state, error);
}

static void end_attempt(struct input *in)
{
    input_drop_followed(in);
    if (in->temporary) temporary_remove(in->dir);
    if (in->fd >= 0) (void)close(in->fd);
    day_copy_free(in->day_copy);
    in->day_copy = NULL;
    in->pins = (struct pins){0};
    in->temporary = false;
    in->fd = -1;
}

/* Keeps other runs out of --state, as its follower would. */
static int lock_state(const char *state, int *fd, struct dsdn_error *error)
{
    const char *path = DSDN_FILE_IN(state, "lock");
    int rc = dsdn_io_open(&dsdn_io_system, path, O_RDWR | O_CREAT, 0666, fd, error);
    return rc ? rc : dsdn_io_lock(&dsdn_io_system, *fd, path, error);
}

/* DIR/rebuilt is a complete log that is being moved into DIR.  After a crash, the next run finishes that. */
static int finish_rebuild(const char *state, struct dsdn_error *error)
{
    const char *rebuilt = DSDN_FILE_IN(state, "rebuilt");
    int lock = -1;
    if (!is_directory(rebuilt)) return DSDN_OK;
    int rc = lock_state(state, &lock, error);
    if (!rc) rc = log_directory_move(rebuilt, state, error);
    if (lock >= 0) (void)close(lock);
    return rc;
}

static int rebuild(struct input *in, source_opener *open, struct dsdn_error *error)
{
    const char *state = in->options->state;
    const char *partial = DSDN_FILE_IN(state, "rebuild"), *rebuilt = DSDN_FILE_IN(state, "rebuilt");
    int lock = -1, rc = lock_state(state, &lock, error);
    if (!rc) {
        temporary_remove(partial);
        rc = open(in, in->options, error);
        if (!rc && rename(partial, rebuilt) != 0)
            rc = dsdn_fail_errno(error, errno, "cannot rename %.200s", partial);
        if (!rc) rc = dsdn_io_sync_dir(&dsdn_io_system, state, error);
        if (!rc) rc = log_directory_move(rebuilt, state, error);
        temporary_remove(partial);
    }
    if (lock >= 0) (void)close(lock);
    return rc ? rc : log_directory(in, state, error);
}

/* A pin has marked the saved log that the attempt did without, or has cleared its mark. */
static void save_conflict(struct input *in)
{
    const char *state = in->options->state;
    struct dsdn_error why = DSDN_ERROR_INIT;
    struct trust now;
    int lock = -1, rc = lock_state(state, &lock, &why);
    if (!rc && trust_file_load(state, &now, NULL) == TRUST_FILE_READ) {
        now.conflict = in->detour->saved.conflict;
        rc = trust_file_save_rest(state, &now, &why);
    }
    if (lock >= 0) (void)close(lock);
    if (rc)
        input_warn(in, "the saved log does not record what the pins have shown about it: %s", why.message);
}

static int take_detour(struct input *in, source_opener *open, struct dsdn_error *error)
{
    const struct audit_options *o = in->options;
    struct detour *d = in->detour;
    const uint64_t marked = d->saved.conflict.height;
    if (!o->quiet)
        (void)fprintf(o->err, "dsdn-replay: the saved progress %s; reading the log from its start\n", d->why);
    end_attempt(in);
    d->route = d->next;
    *error = (struct dsdn_error)DSDN_ERROR_INIT;
    int rc = d->route == ROUTE_REBUILD && o->state ? rebuild(in, open, error) : open(in, o, error);
    if (d->saved.conflict.height != marked) save_conflict(in);
    if (dsdn_error_exit(rc) != 6 || !d->has_last_resort || !o->state) return rc;
    end_attempt(in);
    input_warn(in, "continuing the saved progress, although it %s: %s", d->why, error->message);
    d->route = ROUTE_LAST_RESORT;
    *error = (struct dsdn_error)DSDN_ERROR_INIT;
    return open(in, o, error);
}

/* Opening the index reads all of it, and an audit that has watched the follower needs none.  Nor does a
 * look, whose follower may still have it open. */
static int open_log(struct input *in, struct dsdn_error *error)
{
    const bool has_watched = in->followed && !in->options->follow && !in->plan.to.kind &&
                             !in->options->trusted_state && in->da->start <= in->da->da_start;
    const struct dsdn_store_options options = {.no_index = has_watched || in->kept};
    int rc = dsdn_store_open(in->dir, &options, &in->store, NULL, error);
    if (!rc) rc = dsdn_store_source(in->store, &in->source, error);
    return rc || !in->day_copy ? rc : day_copy_complete(in->day_copy, &in->source, error);
}

int detour_open(struct input *in, source_opener *open, struct dsdn_error *error)
{
    struct detour d = {.route = ROUTE_SAVED, .has_last_resort = true};
    in->detour = &d;
    int rc = in->options->state ? finish_rebuild(in->options->state, error) : DSDN_OK;
    d.has_saved = !rc && in->options->state &&
                  trust_file_load(in->options->state, &d.saved, NULL) != TRUST_FILE_MISSING;
    if (!rc) rc = open(in, in->options, error);
    if (rc && d.why) rc = take_detour(in, open, error);
    in->detour = NULL;
    return rc ? rc : open_log(in, error);
}

/* saved.c: the directory in which a log from the network is derived. */
#include "products/audit/heights/ascent.h"

#include "products/audit/cache/directory.h"
#include "products/audit/decide/words.h"
#include "products/audit/heights/confirm.h"
#include "products/audit/heights/day_copy.h"
#include "products/audit/heights/detour.h"
#include "products/audit/heights/shared.h"
#include "products/audit/heights/trust_file.h"

#include <fcntl.h>
#include <sys/file.h>
#include <unistd.h>

enum { WORTH_SAVING = 2000 /* heights */ };

/* Other runs do not end at the head, or do not start at the genesis. */
static bool is_worth_saving(const struct input *in, const struct dsdn_genesis *genesis, uint64_t last)
{
    const struct audit_options *o = in->options;
    const bool trusts_node = o->trusted_header && !(in->plan.pins & PIN_SET(PIN_HEADER));
    return o->verify && !o->state && !in->plan.to.kind && !o->trusted_state && !o->given && !trusts_node && last >= genesis->event.da_start + WORTH_SAVING;
}

/* An audit that looks on while the follower applies the batches seldom needs them again. */
static bool needs_no_copy(const struct input *in)
{
    const struct audit_options *o = in->options;
    return o->verify && in->watcher && !in->aids.head_start && !o->state && !o->given && day_copy_is_possible(in->name, o);
}

/* The lock keeps a second audit of the same network out until the input is closed. */
static bool lock_cache_directory(struct input *in, const struct dsdn_genesis *genesis, const char *kind)
{
    char name[48];
    (void)snprintf(name, sizeof name, "audit-%.16s-%s", HEX(genesis->hash), kind);
    int fd = cache_home_make(in->dir, name) ? open(in->dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC) : -1;
    if (fd >= 0 && access(in->dir, W_OK) == 0 && flock(fd, LOCK_EX | LOCK_NB) == 0) {
        in->fd = fd;
        return true;
    }
    if (fd >= 0) (void)close(fd);
    return false;
}

static bool discard(struct input *in, const struct dsdn_genesis *genesis, const char *kind)
{
    temporary_remove(in->dir);
    (void)close(in->fd);
    in->fd = -1;
    return lock_cache_directory(in, genesis, kind);
}

/* Saved progress is used only if this run's own trusted header vouches for it. */
static bool open_cache(struct input *in, const struct dsdn_genesis *genesis, const char *kind, const struct dsdn_origin *anchor, uint64_t last)
{
    struct trust saved;
    if (!lock_cache_directory(in, genesis, kind)) return false;
    const bool is_own = trust_file_load(in->dir, &saved, NULL) == TRUST_FILE_READ && saved.exact_from == TRUST_ALL_HEIGHTS;
    const struct dsdn_origin top = saved.top;
    const bool fits = is_own && top.height <= last && (anchor->height >= top.height || header_is(anchor, &saved.anchor.header));
    if (!fits) return discard(in, genesis, kind);
    if (!in->options->quiet)
        (void)fprintf(in->options->err, "dsdn-replay: continuing an earlier run, which had read up to height %llu\n", (unsigned long long)top.height);
    return true;
}

/* A source that failed may work later, or be replaced.  A log that is false or damaged is not built upon. */
static bool can_continue(const struct input *in, const struct dsdn_genesis *genesis, int rc)
{
    struct trust saved;
    const bool lacks_answer = !in->pins.difference.code && pins_check_compared(&in->pins, in->plan.pins & PINS_OF_CHAIN, NULL);
    const int class = !rc && lacks_answer ? 6 : dsdn_error_exit(rc);
    return (class == 2 || class == 5 || class == 6) && rc != DSDN_E_NO_SPACE && trust_file_load(in->dir, &saved, NULL) == TRUST_FILE_READ &&
           saved.top.height > genesis->event.da_start;
}

/* What ranges have derived is continued as a saved log, even in a temporary directory. */
static int follow(struct input *in, const struct dsdn_genesis *genesis, struct height_source *source, const struct ascent *ascent,
                  struct dsdn_error *error)
{
    const bool temporary = in->temporary, tries_ranges = in->aids.head_start && in->detour->route != ROUTE_ASIDE;
    bool has_head_start = false;
    int rc = tries_ranges ? in->aids.head_start(in, genesis, source, &ascent->named, &has_head_start, error) : DSDN_OK;
    if (!rc && source->shared) source->shared->catch_up(source);
    in->temporary = temporary && !has_head_start;
    if (!rc) rc = heights_follow(in, genesis, source, error);
    in->temporary = temporary;
    if (rc == DSDN_E_CHAIN && ascent->has_begun && !ascent->before.kind && !has_head_start) detour_renew(in, "has not reached its trusted header");
    return rc;
}

int saved_follow(struct input *in, const struct dsdn_genesis *genesis, struct height_source *source, const char *kind,
                 struct ascent *ascent, struct dsdn_error *error)
{
    const struct dsdn_origin *anchor = &ascent->named.header;
    const struct audit_options *o = in->options;
    const enum route route = in->detour->route;
    const bool is_long = !in->kept && source->last >= genesis->event.da_start + WORTH_SAVING;
    int rc = input_check_key(in, genesis, error);
    if (!rc && o->witness.cnt) rc = witnesses_probe(o, is_long ? genesis : NULL, error);
    if (!rc && needs_no_copy(in)) rc = day_copy_new(in->name, o, genesis, &in->day_copy, error);
    if (rc) return rc;
    bool cached = !in->day_copy && is_worth_saving(in, genesis, source->last) && open_cache(in, genesis, kind, anchor, source->last);
    if (!cached) rc = detour_directory(in, error);
    if (in->detour->has_saved && (route == ROUTE_ASIDE || route == ROUTE_REBUILD)) ascent->replaced = &in->detour->saved;
    ascent->is_saved = in->detour->has_saved && !ascent->replaced;
    ascent->is_rebuild = route == ROUTE_REBUILD;
    in->detour->ascent = ascent;
    if (!rc) rc = follow(in, genesis, source, ascent, error);
    if (!cached) return rc;
    in->temporary = !can_continue(in, genesis, rc);
    if (!in->temporary) (void)fprintf(o->err, "dsdn-replay: the progress is saved in %s; run the same command to continue\n", in->dir);
    return rc;
}

#include "services/host/light/standby.h"

#include "log/store/system/remove_tree.h"
#include "services/host/light/private.h"
#include "services/host/p2p/promises.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>

enum { TURN_MS = 10, RETRY_MS = 10000, KEEP_MS = 86400000, RETURNS_MAX = 6 };

static const char *directory(struct light *l)
{
    (void)snprintf(l->standby.dir, sizeof l->standby.dir, "%s/standby", l->options.dir);
    return l->standby.dir;
}

static int open_log(struct light *l, struct dsdn_error *error)
{
    struct follower_options options = l->follower->options;
    options.dir = directory(l);
    options.kept = NULL;
    options.retention = (struct dsdn_retention){.period_ms = KEEP_MS};
    l->standby.is_removed = false;
    l->standby.log = calloc(1, sizeof *l->standby.log);
    return l->standby.log ? follower_open(l->standby.log, &options, error)
                          : dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for a follower");
}

void standby_close(struct light *l)
{
    if (!l->standby.log) return;
    follower_close(l->standby.log);
    free(l->standby.log);
    l->standby.log = NULL;
}

bool standby_is_busy(const struct light *l)
{
    return l->standby.log && !follower_away(l->standby.log) && follower_behind(l->standby.log);
}

/* ---- to the log ---- */

/* The servers may claim batches that do not exist, so the end of the log is enough too. */
static bool has_caught_up(struct light *l, const struct dsdn_lines *lines)
{
    const struct dsdn_sys_row_head *head = dsdn_head(follower_state(l->standby.log));
    const uint64_t known = servers_progress(l).applied;
    if (is_before(position_of(head), position_of(&l->root.head))) return false;
    const bool is_current = (known && head->sequence >= known) || p2p_is_current(l->p2p);
    return is_current && !seen_holds_back(&l->bound, head, l->options.dir, lines);
}

static void use_log(struct light *l, const struct dsdn_lines *lines)
{
    dsdn_genesis_free(&l->follower->genesis);
    follower_move(l->follower, l->standby.log);
    standby_close(l);
    light_step_aside(l);
    dsdn_line(lines, DSDN_INFO, "log", "following the log until the validators sign again");
}

static void catch_up(struct light *l, const struct dsdn_lines *lines)
{
    struct dsdn_error why = DSDN_ERROR_INIT;
    const char *declined = light_declined(l->follower);
    if (!l->standby.log)
        dsdn_line(lines, DSDN_WARN, "log", "%s; reading the log and the whole state",
                  declined ? declined : "too few validators sign");
    int rc = l->standby.log ? DSDN_OK : open_log(l, &why);
    if (!rc && (rc = follower_turn(l->standby.log, TURN_MS, &why)) == DSDN_E_AGAIN) rc = DSDN_OK;
    if (rc) {
        dsdn_line(lines, DSDN_WARN, "log", "cannot read the log into %s: %s", l->standby.dir, why.message);
        standby_close(l);
        l->standby.retry_ms = clock_ticks() + RETRY_MS;
    } else if (has_caught_up(l, lines)) {
        use_log(l, lines);
    }
}

/* ---- back to proofs ---- */

/* Also that of an earlier run.  The next outage begins at a newer checkpoint. */
static void remove_log(struct light *l, const struct dsdn_lines *lines)
{
    struct dsdn_error why = DSDN_ERROR_INIT;
    standby_close(l);
    promises_part.close(l->p2p);
    l->standby.is_removed = true;
    if (dsdn_remove_tree(directory(l), &why)) dsdn_line(lines, DSDN_WARN, "log", "%s", why.message);
}

static int try_proofs(struct light *l, const struct dsdn_lines *lines, struct dsdn_error *error)
{
    struct follower *f = l->follower;
    int rc = light_resume(l, error);
    if (rc || !l->current) return rc;
    const struct follower light = {.options = f->options, .genesis = f->genesis, .light = l};
    f->genesis = (struct dsdn_genesis){.bytes = NULL};
    follower_close(f);
    *f = light;
    if (l->returns < RETURNS_MAX) l->returns++;
    remove_log(l, lines);
    dsdn_line(lines, DSDN_INFO, "log", "the validators sign again; reading rows by proof");
    return DSDN_OK;
}

int standby_turn(struct light *l, const struct dsdn_lines *lines, struct dsdn_error *error)
{
    const struct follower *f = l->follower;
    assert(!f->light == l->is_aside && !(l->is_aside && l->standby.log));
    if (l->is_aside) return light_may_return(f) ? try_proofs(l, lines, error) : DSDN_OK;
    const bool needs_log = (light_declined(f) && *light_declined(f)) || light_votes_missing(f);
    if (!needs_log && !l->standby.is_removed && votes_are_steady(l)) remove_log(l, lines);
    if (l->standby.log || (needs_log && clock_ticks() >= l->standby.retry_ms)) catch_up(l, lines);
    return DSDN_OK;
}

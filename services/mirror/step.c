/* step.c: brings the tables to the end of the log.  All of it runs as a job. */
#include "services/mirror/private.h"

#include "log/reading_key.h"
#include "views/ledger_rules.h"

enum { REPORT_MS = 1000 };

/* ---- where log and tables agree ---- */

static int same(struct mirror *p, uint64_t next, const uint8_t hash[32], bool *is, struct dsdn_error *error)
{
    uint8_t of_log[32];
    struct dsdn_error why = DSDN_ERROR_INIT;
    int rc = feed_hash(&p->feed, next, of_log, &why);
    *is = !rc && dsdn_equal32(of_log, hash);
    if (!rc || rc == DSDN_E_NOT_FOUND) return DSDN_OK;
    if (error) *error = why;
    return rc;
}

/* Batches name their predecessors, so whatever stands before one that both have is the same too. */
static int fork_of(struct mirror *p, uint64_t most, uint64_t *next, struct dsdn_error *error)
{
    uint64_t low, high;
    feed_span(&p->feed, &low, &high);
    if (high > most) high = most;
    while (low < high) {
        uint64_t middle = low + (high - low) / 2;
        uint8_t hash[32];
        bool is = false;
        struct dsdn_error why = DSDN_ERROR_INIT;
        int rc = dsdn_mirror_hash(p->mirror, middle, hash, &why);
        if (!rc) rc = same(p, middle + 1, hash, &is, &why);
        if (rc && rc != DSDN_E_NOT_FOUND) {
            if (error) *error = why;
            return rc;
        }
        if (is)
            low = middle + 1;
        else
            high = middle;
    }
    *next = low;
    return DSDN_OK;
}

/* The tables get a ledger's newest schema at once: that of the follower, whose state they will share, or else of the log. */
static int find_schema(struct mirror *p, struct dsdn_error *error)
{
    struct dsdn_follow *follow = p->host.follower.follow;
    struct ledger_rules found = {0};
    const struct dsdn_catalogue *books;
    int rc = follow ? DSDN_OK : feed_open(&p->feed, p->options->log, NULL, &p->stopped, error);
    if (rc) return rc;
    if (follow) {
        p->catalogue = dsdn_engine_catalogue(dsdn_follow_engine(follow));
        books = dsdn_engine_books(dsdn_follow_engine(follow));
    } else {
        p->catalogue = catalogue_of_genesis(&p->feed.genesis);
        ledger_rules_of_source(&found, p->feed.source, ledger_rules_of_store(&found, p->feed.store, p->feed.path));
        rc = ledger_rules_catalogue(&found, false, &p->catalogue, error);
        books = p->catalogue;
        feed_close(&p->feed);
    }
    mirror_history_set_rules(&p->history, books, p->module);
    return rc ? rc : dsdn_mirror_describe(p->mirror, p->catalogue, error);
}

/* AGAIN makes the mirror begin again, and so add tables and columns. */
static int take_batch(struct mirror *p, const struct dsdn_engine *e, const struct dsdn_prepared *batch, struct dsdn_error *error)
{
    if (dsdn_engine_catalogue(e)->tables != p->catalogue->tables || !mirror_history_fits(&p->history, e))
        return dsdn_fail(error, DSDN_E_AGAIN, "the ledger has new rules");
    const bool has_history = p->history.plan != DSDN_HISTORY_END;
    if (has_history && !dsdn_engine_state(e)->movements) return dsdn_fail(error, DSDN_E_AGAIN, "the follower has restored its state");
    int rc = has_history ? log_history_batch(&p->history.rows, e, batch, error) : DSDN_OK;
    return rc ? rc : dsdn_mirror_batch(p->mirror, e, batch, error);
}

/* ---- the history ---- */

/* Whether the tables have the log's batches below `next`, and not those of another branch or too few. */
static int lead_to(struct mirror *p, uint64_t next, bool *is, struct dsdn_error *error)
{
    uint8_t hash[32];
    struct dsdn_error why = DSDN_ERROR_INIT;
    int rc = next ? dsdn_mirror_hash(p->mirror, next - 1, hash, &why) : DSDN_E_NOT_FOUND;
    *is = false;
    if (!rc) rc = same(p, next, hash, is, &why);
    if (!rc || rc == DSDN_E_NOT_FOUND) return DSDN_OK;
    if (error) *error = why;
    return rc;
}

static void tell_plan(struct mirror *p, const struct dsdn_mirror_position *at, uint64_t first)
{
    const struct mirror_history *h = &p->history;
    if (h->plan == DSDN_HISTORY_FILL && at->there)
        dsdn_line(&p->host.lines, DSDN_INFO, "mirror", "the history is filled in from the genesis; the tables stay at batch %llu until then",
                  (unsigned long long)at->next);
    if (h->plan != DSDN_HISTORY_END) return;
    if (at->history != DSDN_HISTORY_ABSENT)
        dsdn_line(&p->host.lines, DSDN_WARN, "mirror", "the history ends here, so its tables were renamed to dsdn_events_partial_* and "
                                                       "dsdn_movements_partial_*. To do: drop them, and the views that use them");
    if (h->is_wanted && !p->told_of_no_history)
        dsdn_line(&p->host.lines, DSDN_WARN, "mirror",
                  "the log begins at batch %llu, so there is no history. To do: mirror the whole log once, as with --ledger URL and "
                  "an empty --data; or give --no-history", (unsigned long long)first);
    p->told_of_no_history = true;
}

/* is_known: the tables end with the log's batch before `next`.  A history for other rules is written again only if the log allows it. */
static int plan_history(struct mirror *p, const struct dsdn_mirror_position *at, uint64_t next, bool is_known, struct dsdn_error *error)
{
    struct mirror_history *h = &p->history;
    uint64_t first, end;
    feed_span(&p->feed, &first, &end);
    bool continues = h->is_wanted && at->history >= (first ? DSDN_HISTORY_OTHER_RULES : DSDN_HISTORY_COMPLETE);
    continues &= next <= at->next;
    int rc = continues && !is_known ? lead_to(p, next, &continues, error) : DSDN_OK;
    h->plan = continues ? DSDN_HISTORY_CONTINUE : h->is_wanted && !first ? DSDN_HISTORY_FILL : DSDN_HISTORY_END;
    return rc;
}

static int begin_history(struct mirror *p, const struct dsdn_mirror_position *at, struct dsdn_error *error)
{
    struct mirror_history *h = &p->history;
    uint64_t first, end;
    feed_span(&p->feed, &first, &end);
    int rc = dsdn_mirror_history_begin(p->mirror, h->plan, &h->rows.movement_cnt, error);
    if (!rc) tell_plan(p, at, first);
    if (rc || h->plan == DSDN_HISTORY_END) return rc;
    dsdn_engine_record_movements(p->feed.engine);
    return h->plan == DSDN_HISTORY_FILL ? log_history_start(&h->rows, p->feed.engine, error) : DSDN_OK;
}

/* ---- beginning ---- */

int mirror_end_of_key(const struct mirror *p, const char *result, struct dsdn_error *error)
{
    char date[DSDN_READING_DATE];
    const struct dsdn_reading_days days = dsdn_reading_key_days(p->host.follower.genesis.reading_key);
    return dsdn_fail(error, DSDN_E_INCOMPLETE, "the reading key ends on %s; %s. To do: restart with a later --reading-key",
                     dsdn_reading_date(days.last, date), result);
}

static int begin(struct mirror *p, struct dsdn_error *error)
{
    struct dsdn_mirror_position at;
    uint64_t next, end;
    bool is = false;
    struct dsdn_store *store = p->host.follower.follow ? dsdn_follow_store(p->host.follower.follow) : NULL;
    int rc = p->catalogue->rules ? find_schema(p, error) : DSDN_OK;
    if (!rc) rc = dsdn_mirror_open(p->mirror, &at, error);
    if (!rc) rc = feed_open(&p->feed, store ? p->dir : p->options->log, store, &p->stopped, error);
    if (rc) return rc;
    p->feed.catalogue = p->catalogue;
    feed_span(&p->feed, &next, &end);
    if (p->host.follower.is_past_key && at.next > end) /* this is no rollback */
        return mirror_end_of_key(p, "the tables already have later batches, and stay as they are", error);
    bool anew = !at.there || (p->options->events && !at.events);
    if (!anew) rc = same(p, at.next, at.hash, &is, error);
    if (is) next = at.next;
    if (!rc && !anew && at.next < next) {
        dsdn_line(&p->host.lines, DSDN_WARN, "mirror",
                  "the tables are at batch %llu, and the log starts from a checkpoint at batch %llu: they are loaded again, "
                  "without the batches in between",
                  (unsigned long long)at.next, (unsigned long long)next);
    } else if (!rc && !anew && !is) {
        rc = fork_of(p, at.next, &next, error);
        dsdn_line(&p->host.lines, DSDN_WARN, "mirror",
                  "the tables are at batch %llu of another branch; rolling back to batch %llu",
                  (unsigned long long)at.next, (unsigned long long)next);
    }
    if (!rc) rc = plan_history(p, &at, next, is, error);
    const bool fills = p->history.plan == DSDN_HISTORY_FILL;
    if (!rc) rc = feed_seek(&p->feed, fills ? 0 : next, error);
    if (rc) return rc;
    p->whole = !is || at.older || fills;
    p->loads += p->whole;
    dsdn_mirror_begin(p->mirror, next, dsdn_head(dsdn_engine_state(p->feed.engine))->time_ms, p->whole);
    rc = begin_history(p, &at, error);
    p->begun = !rc;
    return rc;
}

/* ---- going on ---- */

static int commit(struct mirror *p, struct dsdn_error *error)
{
    struct dsdn_mirror_counts before = dsdn_mirror_counts(p->mirror);
    uint64_t begun = clock_ticks();
    struct dsdn_engine *engine = p->live ? dsdn_follow_engine(p->host.follower.follow) : p->feed.engine;
    int rc = dsdn_mirror_commit(p->mirror, engine, error);
    if (rc) return rc;
    struct dsdn_mirror_counts now = dsdn_mirror_counts(p->mirror);
    dsdn_line(&p->host.lines, p->whole ? DSDN_INFO : DSDN_DEBUG, "mirror",
              "the tables are at batch %llu: %llu rows in %llu ms", (unsigned long long)now.next,
              (unsigned long long)(now.rows - before.rows), (unsigned long long)(clock_ticks() - begun));
    p->checked_ms = clock_ticks();
    p->whole = false;
    if (p->history.plan == DSDN_HISTORY_FILL) p->history.plan = DSDN_HISTORY_CONTINUE;
    p->forks = 0;
    return DSDN_OK;
}

static int on_batch(void *self, const struct dsdn_engine *e, const struct dsdn_prepared *prepared,
                    const struct dsdn_record *record, struct dsdn_error *error)
{
    struct mirror *p = self;
    (void)record;
    int rc = take_batch(p, e, prepared, error);
    if (!rc && dsdn_mirror_due(p->mirror)) rc = commit(p, error);
    if (clock_ticks() - p->reported_ms > REPORT_MS) mirror_report(p, NULL);
    return rc;
}

/* One state in memory is enough: where the follower stands behind the same batch, its own is that of the
 * tables. */
static void join(struct mirror *p)
{
    if (p->live || !p->host.follower.follow) return;
    const struct dsdn_sys_row_head *here = dsdn_head(dsdn_engine_state(p->feed.engine));
    const struct dsdn_sys_row_head *there = dsdn_head(follower_state(&p->host.follower));
    if (here->sequence != there->sequence || !dsdn_equal32(here->batch_hash, there->batch_hash)) return;
    p->live_next = here->sequence;
    p->live = true;
    if (p->history.plan != DSDN_HISTORY_END) dsdn_engine_record_movements(dsdn_follow_engine(p->host.follower.follow));
    feed_close(&p->feed);
}

/* Without new batches nothing else would notice a server that is gone, or tables that were changed. */
void mirror_check(void *self)
{
    struct mirror *p = self;
    p->checked_ms = clock_ticks();
    p->failed.code = dsdn_mirror_check(p->mirror, &p->failed);
}

void mirror_advance(void *self)
{
    struct mirror *p = self;
    struct dsdn_error *error = &p->failed;
    int rc = p->begun ? DSDN_OK : begin(p, error);
    if (!rc && !p->live) rc = feed_apply(&p->feed, UINT64_MAX, on_batch, p, error);
    if (!rc && dsdn_mirror_waits(p->mirror)) rc = commit(p, error);
    if (!rc) join(p);
    error->code = rc;
}

void mirror_take_batch(void *self)
{
    struct mirror *p = self;
    p->failed.code = take_batch(p, p->engine, p->batch, &p->failed);
}

void mirror_disconnect(struct mirror *p)
{
    dsdn_mirror_close(p->mirror);
    feed_close(&p->feed);
    p->begun = p->whole = p->live = false;
    p->history.plan = DSDN_HISTORY_END;
    p->failed.code = DSDN_OK;
}

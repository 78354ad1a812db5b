#include "products/audit/derive/celestia.h"
#include "products/audit/heights/closing.h"
#include "products/audit/heights/day_copy.h"
#include "products/audit/heights/source.h"
#include "products/audit/plan/reading.h"
#include "net/clock.h"
#include "statemachine/follow/owned_height.h"

/* ---- events ---------------------------------------------------------------------------------- */

static int note(struct feed *f, const struct dsdn_follow_event *e, uint64_t height, struct dsdn_error *error)
{
    struct misconduct m;
    if (e->kind == DSDN_FOLLOW_ALARM && e->error.code != DSDN_E_EQUIVOCATION && !f->facts->alarm.code) { /* that has evidence too */
        f->facts->alarm = e->error;
        snprintf(f->facts->alarm.message, sizeof e->error.message, "%.340s (seen at height %llu)", e->error.message, (unsigned long long)height);
    }
    if (e->kind != DSDN_FOLLOW_EVIDENCE || e->evidence == DSDN_EVIDENCE_EQUIVOCATION) return DSDN_OK; /* f->headers finds all of those */
    int rc = misconduct_of_event(&m, e, height, error);
    return rc ? rc : conduct_add(f->conduct, &m, NULL, error);
}

/* A failed checkpoint and a full tree are news about this machine, not about the log. */
static bool about_the_log(int code)
{
    return is_false_or_damaged(code) && code != DSDN_E_TOO_LARGE;
}

static int take_events(struct feed *f, uint64_t height, struct dsdn_error *error)
{
    struct dsdn_follow_event e;
    int rc = DSDN_OK;
    while (dsdn_follow_event(f->follow, &e)) {
        if (e.kind == DSDN_FOLLOW_APPLIED) f->events += e.events;
        if (e.kind == DSDN_FOLLOW_APPLIED) signed_headers_applied(&f->headers, e.sequence, e.hash);
        if (!rc && e.error.code && about_the_log(e.error.code)) rc = note(f, &e, height, error);
        certified_event(&f->facts->certified, f->follow, &e);
        if (f->closing) closing_event(f->closing, &e);
        if (!rc && f->event) rc = f->event(f->listener, &e, error);
        if (!rc && e.kind == DSDN_FOLLOW_HALTED)
            rc = fail_as(e.error.code ? e.error.code : DSDN_E_UPGRADE_REQUIRED, &e.error, error);
    }
    return rc;
}

/* ---- the loop -------------------------------------------------------------------------------- */

/* Heights are read ahead of the follower, which verifies their batches together. */
struct reading {
    uint64_t resume;    /* read on when the follower wants this height */
    uint64_t failed_at; /* `get` failed for this height; that is reported when the follower wants it */
    int rc;
    struct dsdn_error why;
    struct key_end key_end; /* of that height, if the reading key does not open it */
};

/* What a slow source has given within this time is fed before more is asked for. */
enum { READ_AHEAD_MS = 100 };

/* Here the blobs of a private ledger become batches. */
static int get_opened(struct feed *f, struct reading *r, uint64_t height, struct dsdn_da_height *h, struct dsdn_error *error)
{
    int rc = f->get(f->self, height, h, error);
    if (rc) return rc;
    rc = dsdn_height_open(f->genesis, h, &f->opened, h, error);
    if (rc != DSDN_E_INCOMPLETE || !f->genesis->reading_key) return rc;
    r->key_end = (struct key_end){h->height, h->time_ms, dsdn_reading_key_days(f->genesis->reading_key).last};
    return reading_key_falls_short(f->options, &r->key_end, error);
}

/* Only a listener reads the proof of a waiting height. */
static bool let_wait(struct feed *f, struct dsdn_da_height *h)
{
    if (f->height) return dsdn_follow_ahead(f->follow, h);
    const bool can_take = h->blob_cnt && f->source && f->source->ops->take_blobs;
    h->proof = h->step = (struct dsdn_view){NULL, 0};
    return dsdn_follow_ahead_owned(f->follow, h, can_take ? f->source->ops->take_blobs(f->source, h) : NULL);
}

static void read_ahead(struct feed *f, struct reading *r, uint64_t want)
{
    uint64_t next, end = want, until = clock_ticks() + READ_AHEAD_MS;
    bool slow = false;
    while (!slow && (next = dsdn_follow_want_ahead(f->follow)) != DSDN_HEIGHT_NONE && next <= f->to) {
        struct dsdn_da_height h;
        r->failed_at = next;
        if ((r->rc = get_opened(f, r, next, &h, &r->why))) return;
        slow = !let_wait(f, &h) || clock_ticks() >= until;
        end = next + 1;
    }
    r->resume = slow ? end : want + (end - want) / 8;
}

static int next_height(struct feed *f, struct reading *r, uint64_t want, struct dsdn_da_height *h, struct dsdn_error *error)
{
    if (!r->rc && want >= r->resume) read_ahead(f, r, want);
    const struct dsdn_da_height *waiting = dsdn_follow_next_ahead(f->follow);
    if (waiting) return *h = *waiting, DSDN_OK;
    if (!r->rc || want != r->failed_at) return get_opened(f, r, want, h, error);
    return fail_as(r->rc, &r->why, error);
}

static int feed_height(struct feed *f, const struct dsdn_da_height *h, struct dsdn_error *error)
{
    if (f->day_copy) day_copy_feeding(f->day_copy, h);
    const int rc = dsdn_follow_height(f->follow, h, error);
    if (f->day_copy) day_copy_feeding(f->day_copy, NULL);
    return rc;
}

static int end_with_key(struct feed *f, const struct key_end *end, struct dsdn_error *error)
{
    f->facts->key_end = *end;
    if (error) *error = (struct dsdn_error)DSDN_ERROR_INIT;
    return DSDN_OK;
}

static int feed_heights(struct feed *f, struct dsdn_error *error)
{
    struct reading r = {.why = DSDN_ERROR_INIT};
    for (;;) {
        struct dsdn_da_height h;
        uint64_t want = dsdn_follow_want(f->follow);
        if (f->closing && closing_is_done(f->closing)) return DSDN_OK;
        if (want == DSDN_HEIGHT_NONE) {
            struct dsdn_follow_status status;
            dsdn_follow_status(f->follow, &status);
            return dsdn_fail(error, DSDN_E_INCOMPLETE, "the follower is stalled at height %llu",
                             (unsigned long long)status.complete);
        }
        if (want > f->to) return DSDN_OK;
        if (r.rc != DSDN_E_INTERRUPTED && options_stopped(f->options)) /* else what was read until then is fed first */
            return dsdn_fail(error, DSDN_E_INTERRUPTED, "interrupted at height %llu", (unsigned long long)want);
        int rc = next_height(f, &r, want, &h, error);
        if (rc && f->may_end_with_key && r.key_end.height && want == r.key_end.height)
            return end_with_key(f, &r.key_end, error);
        if (rc) return rc;
        if (f->height) rc = f->height(f->listener, &h, error);
        if (!rc) rc = feed_height(f, &h, error);
        if (!rc) rc = signed_headers_read(&f->headers, f->follow, &h, f->conduct, error);
        if (!rc) certified_height(&f->facts->certified, f->follow, &h);
        int told = take_events(f, want, rc ? NULL : error);
        f->torn = rc || told;
        if (rc || told) return rc ? rc : told;
        const struct dsdn_origin header = header_make(h.height, h.time_ms, h.hash);
        trust_grow(&f->facts->trust, &header);
        signed_headers_settle(&f->headers, dsdn_follow_settled(f->follow));
        if (f->closing) closing_height(f->closing, f->follow, f->facts);
        if (f->fed && (rc = f->fed(f->self, error))) return rc;
        f->facts->heights++;
        if (f->progress && (h.blob_cnt || want + 1 >= r.resume)) progress_at(f->progress, want + 1 - f->first, f->events);
    }
}

static int fill_facts(struct feed *f, struct dsdn_error *error)
{
    struct dsdn_follow_status status;
    struct dsdn_roots roots = {0};
    int rc = dsdn_follow_sync(f->follow, error);
    if (!rc && !f->without_root) rc = dsdn_engine_root(dsdn_follow_engine(f->follow), 1, &roots, error);
    if (rc) return rc;
    dsdn_follow_status(f->follow, &status);
    struct da_facts *facts = f->facts;
    facts->start = status.start;
    facts->complete = status.complete;
    facts->time_ms = status.newest.time_ms;
    if (!facts->time_ms) /* a follower that was restored and has read nothing since */
        facts->time_ms = dsdn_head(dsdn_engine_state(dsdn_follow_engine(f->follow)))->origin_time;
    memcpy(facts->hash, status.newest.hash, 32);
    if (status.complete != DSDN_HEIGHT_NONE && !dsdn_zero32(status.newest.hash)) trust_grow(&facts->trust, &status.newest);
    facts->next = status.next;
    facts->included = status.included;
    facts->settled = status.settled;
    facts->rollbacks = status.rollbacks;
    facts->refused = status.refused;
    memcpy(facts->root, roots.state, 32);
    return DSDN_OK;
}

int feed_run(struct feed *f, struct dsdn_error *error)
{
    struct dsdn_error late = DSDN_ERROR_INIT;
    if (f->headers.watcher) dsdn_follow_use_copy(f->follow, f->headers.watcher->copy);
    if (f->day_copy) dsdn_follow_use_copy(f->follow, day_copy_for_follower(f->day_copy));
    certified_begin(&f->facts->certified, f->follow, f->facts->da_start);
    int rc = feed_heights(f, error);
    dsdn_follow_forget_ahead(f->follow);
    dsdn_buffer_free(&f->opened);
    if (f->progress) progress_hide(f->progress);
    if (rc == DSDN_E_NOT_FOUND) rc = DSDN_OK; /* the giver's last height was before `to` */
    int kept = fill_facts(f, rc ? &late : error);
    return rc ? rc : kept;
}

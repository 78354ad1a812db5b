#include "services/coordinator/coordinator.h"

#include "net/clock.h"

enum {
    HEIGHTS_A_TURN = 64,
    WORD_BYTES = 4096 /* more than a word in a key ceremony has */
};

uint64_t coordinator_now(void)
{
    return clock_time();
}

uint64_t coordinator_ticks(void)
{
    return clock_ticks();
}

/* Trouble with reading that may pass by itself. */
static void tell_reading(struct coordinator *c, enum dsdn_da_answer answer, const struct dsdn_error *error)
{
    char text[1024];
    const char *advice =
        answer == DSDN_DA_PRUNED
            ? "use an archival node, or begin behind a newer state: --trusted-state ROOT:FILE, or another coordinator's with --coordinator URL"
        : error->code == DSDN_E_UNVERIFIED
            ? "name a header of the last seven days: --trusted-header HEIGHT:HASH"
            : NULL;
    dsdn_error_format(error, text, sizeof text);
    dsdn_trouble_on(c->lines, &c->reading, "node", text, advice);
}

static void tell_posting(struct coordinator *c)
{
    const struct dsdn_submitter_trouble *t = dsdn_submitter_trouble(c->submitter);
    char text[512];
    if (!t->cnt) {
        dsdn_trouble_off(c->lines, &c->posting, "posting");
    } else if (t->cnt != c->posting.times || !c->posting.on) {
        snprintf(text, sizeof text, "%s (%s)", t->error.message,
                 dsdn_submit_outcome_name(t->meaning.outcome));
        dsdn_trouble_on(c->lines, &c->posting, "posting", text, t->meaning.advice);
    }
}

/* ---- reading ---- */

static uint64_t lag_max(const struct coordinator *c)
{
    return (uint64_t)DSDN_SETTING(dsdn_engine_state(dsdn_follow_engine(c->follow)), origin_lag_max);
}

static void tell_events(struct coordinator *c)
{
    struct dsdn_follow_event e;
    char text[1024];
    while (dsdn_follow_event(c->follow, &e)) {
        c->unsynced = true;
        rival_look(c, &e);
        if (e.kind == DSDN_FOLLOW_APPLIED) {
            c->events_applied += e.events;
            dsdn_line(c->lines, DSDN_DEBUG, "log", "applied %llu: %u events%s",
                      (unsigned long long)e.sequence, e.events, e.known ? ", known" : "");
        } else if (e.kind == DSDN_FOLLOW_ROLLED_BACK)
            dsdn_line(c->lines, DSDN_WARN, "log", "rolled back from batch %llu to %llu",
                      (unsigned long long)e.from, (unsigned long long)e.sequence);
        else if (e.kind == DSDN_FOLLOW_SETTLED)
            dsdn_line(c->lines, DSDN_DEBUG, "log", "settled below %llu", (unsigned long long)e.sequence);
        else if (e.kind == DSDN_FOLLOW_EVIDENCE || e.kind == DSDN_FOLLOW_ALARM ||
                 e.kind == DSDN_FOLLOW_HALTED) {
            c->evidence += e.kind == DSDN_FOLLOW_EVIDENCE;
            dsdn_error_format(&e.error, text, sizeof text);
            dsdn_line(c->lines, DSDN_ERROR_LINE, "log", "%s: %s", dsdn_follow_event_name(e.kind), text);
        }
    }
}

static int feed(struct coordinator *c, const struct dsdn_da_height *height, struct dsdn_error *error)
{
    uint64_t lag = lag_max(c);
    if (!c->first_head) c->first_head = dsdn_da_head(c->da).height;
    int rc = dsdn_follow_height(c->follow, height, error);
    if (rc) return rc;
    for (uint32_t i = 0; i < height->blob_cnt; i++)
        if (height->blobs[i].bytes)
            dsdn_signer_saw(c->signer, c->follow, height->blobs[i].bytes, height->blobs[i].len, height->height,
                            height->time_ms, lag);
    dsdn_trouble_off(c->lines, &c->reading, "node");
    c->unsynced = true;
    if (height->height > c->saw_height) { /* heights that are read again are no news to it */
        c->saw_height = height->height;
        dsdn_submitter_saw(c->submitter, height);
        backfill_saw(&c->backfill, height);
    }
    drills_saw(c, height);
    recovery_look(c);
    tell_events(c);
    return DSDN_OK;
}

/* What a failure to read means: the kinds that may pass, and those that need somebody. */
static bool may_pass(int code)
{
    return code == DSDN_E_AGAIN || code == DSDN_E_INCOMPLETE || dsdn_error_exit(code) == 3 ||
           code == DSDN_E_MALFORMED || code == DSDN_E_IO;
}

static int read_primary(struct coordinator *c, uint32_t wait_ms, bool *more, struct dsdn_error *error)
{
    struct dsdn_da_height height;
    enum dsdn_da_answer answer;
    struct dsdn_error why = DSDN_ERROR_INIT;
    *more = false;
    for (int i = 0; i < HEIGHTS_A_TURN; i++) {
        uint64_t want = dsdn_follow_want(c->follow);
        if (want == DSDN_HEIGHT_NONE) return DSDN_OK;
        int rc = want == dsdn_da_wanted(c->da) ? DSDN_OK : dsdn_da_seek(c->da, want, NULL, error);
        if (rc) return rc;
        rc = dsdn_da_next(c->da, wait_ms, &height, &answer, &why);
        if (rc) {
            if (joining_takes_over(c, answer, &why)) return DSDN_OK;
            if (!may_pass(rc)) {
                if (error) *error = why;
                return rc;
            }
            if (answer != DSDN_DA_FUTURE) tell_reading(c, answer, &why);
            return DSDN_OK;
        }
        join_reset(&c->joining.join);
        wait_ms = 0;
        rc = feed(c, &height, error);
        if (rc) return rc;
    }
    *more = true;
    return DSDN_OK;
}

/* ---- publishing ---- */

static struct dsdn_publisher_view view_of(const struct coordinator *c)
{
    struct dsdn_publisher_view view =
        dsdn_publisher_look(c->follow, dsdn_da_head(c->da).height, coordinator_now(), outage_routes(&c->outage));
    view.leads = committee_leads(c->committee);
    view.saves = outage_saves(c);
    return view;
}

/* What a member of the next committee has to say goes along. */
static uint32_t post_word(struct coordinator *c, struct dsdn_view *blob)
{
    struct dsdn_follow_status log;
    dsdn_follow_status(c->follow, &log);
    *blob = committee_word(c->committee, log.newest.height);
    if (blob->len) committee_said(c->committee, log.newest.height);
    return blob->len != 0;
}

static int post(struct coordinator *c, struct dsdn_error *error)
{
    struct dsdn_view blobs[DSDN_SUBMIT_BLOBS_MAX];
    const struct dsdn_submit *submit = dsdn_submitter_state(c->submitter);
    struct dsdn_publisher_status status;
    struct dsdn_publisher_view view = view_of(c);
    dsdn_publisher_status(c->publisher, &status);
    if (c->outage.rules.posting && (submit->phase == DSDN_SUBMIT_DONE || submit->phase == DSDN_SUBMIT_FAILED)) {
        outage_posted(c, submit->phase == DSDN_SUBMIT_DONE ? submit->height : 0);
    } else if (status.posting && submit->phase == DSDN_SUBMIT_DONE) {
        dsdn_publisher_posted(c->publisher, submit->height);
        dsdn_line(c->lines, DSDN_DEBUG, "posting", "included %u batches in height %llu", submit->blob_cnt,
                  (unsigned long long)submit->height);
    } else if (status.posting && submit->phase == DSDN_SUBMIT_FAILED) {
        dsdn_publisher_posted(c->publisher, 0); /* what still counts is posted again, by and by */
    }
    int rc = DSDN_OK;
    if (dsdn_submitter_free_to_post(c->submitter)) {
        uint32_t cnt = committee_brings(c->committee) && !backfill_busy(&c->backfill) ? outage_post(c, blobs, error) : 0;
        uint32_t certified = cnt;
        if (!cnt && outage_publishes(c)) {
            cnt = dsdn_publisher_post(c->publisher, &view, blobs, DSDN_SUBMIT_BLOBS_MAX - 1, DSDN_SUBMIT_BYTES_MAX - WORD_BYTES);
            cnt += post_word(c, &blobs[cnt]);
        }
        if (cnt) rc = dsdn_submitter_post(c->submitter, blobs, cnt, error);
        if (!rc && certified) rc = backfill_post(c, certified, error);
    }
    if (!rc) rc = dsdn_submitter_run(c->submitter, view.head_height, 0, error);
    if (!rc) rc = backfill_run(c, view.head_height, error);
    tell_posting(c);
    return rc;
}

static int publish(struct coordinator *c, struct dsdn_error *error)
{
    struct dsdn_publisher_status status;
    committee_look(c);
    const struct dsdn_publisher_view view = view_of(c);
    int rc = dsdn_publisher_follow(c->publisher, c->follow, &c->once, view, error);
    if (rc) return rc;
    dsdn_publisher_status(c->publisher, &status);
    /* The publisher can do without the last heights; who was shown them before a restart cannot. */
    if (status.state != DSDN_PUBLISHER_CATCHING_UP && (view.certified || view.newest.height >= c->first_head))
        c->caught_up = true;
    drills_turn(c);
    rc = outage_offer(c, error);
    return rc ? rc : post(c, error);
}

int coordinator_turn(struct coordinator *c, uint32_t wait_ms, struct dsdn_error *error)
{
    bool more;
    int rc = read_primary(c, wait_ms, &more, error);
    if (!rc) rc = joining_turn(c, error);
    if (c->joining.restart) return rc;
    if (!rc) rc = outage_turn(c, error);
    recovery_turn(c);
    if (!rc) rc = markers_turn(c, error);
    tell_events(c);
    rival_turn(c);
    prober_turn(c);
    if (!rc && !c->outage.fallback.resuming) rc = publish(c, error);
    if (!rc && !more && c->unsynced) {
        rc = dsdn_follow_sync(c->follow, error);
        c->unsynced = rc != 0;
        tell_events(c);
    }
    return rc;
}

bool coordinator_behind(const struct coordinator *c)
{
    uint64_t head = dsdn_da_head(c->da).height;
    return !head || dsdn_follow_want(c->follow) <= head;
}

bool coordinator_done(const struct coordinator *c)
{
    struct dsdn_publisher_status status;
    struct dsdn_pool_stats pool;
    dsdn_publisher_status(c->publisher, &status);
    dsdn_pool_stats(c->pool, &pool);
    return c->caught_up && !pool.waiting && !status.flight && !status.posting;
}

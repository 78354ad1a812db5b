#include "services/host/tracker.h"

#include "log/hash.h"
#include "roles/events.h"
#include "roles/tables.h"
#include "services/host/light.h"
#include "services/host/rejections.h"
#include "statemachine/nonces.h"
#include "statemachine/references.h"
#include "statemachine/system.h"
#include "views/words/reasons.h"

#include <stdio.h>
#include <stdlib.h>

enum {
    RETRY_MS = 1000,
    FIRST_RESUBMIT_MS = 10000, /* a coordinator may accept a bundle and then fail, or be cut off from its committee */
    RESUBMIT_MS = 30000        /* after a second acceptance it is more likely that the log stands still */
};

struct tracked {
    struct tracked *next;
    struct tracker_result result;
    struct dsdn_bundle bundle;    /* points into `bytes` */
    struct dsdn_bundle without_offer;
    struct submission submission; /* not open: the next attempt is at again_ms */
    uint64_t again_ms, deadline_ms;
    bool accepted;
    bool began_light;
    bool is_held; /* it repeats a rejected one, so the state decides whether it is sent */
    bool offers; /* it begins with FeeOffered, which is left out of the result */
    const uint8_t *reference; /* the hash in its last event, which is left out too; NULL: it has none */
    size_t len;
    uint8_t bytes[];
};

/* The kind is left out: the same transaction may reach the log through a coordinator or by forced inclusion. */
static void hash_of(const struct dsdn_bundle *b, uint8_t hash[32])
{
    dsdn_sha256(b->author, (size_t)(b->events + b->events_len - b->author), hash);
}

static void release(struct tracked **link)
{
    struct tracked *s = *link;
    *link = s->next;
    submission_end(&s->submission);
    free(s);
}

void tracker_abandon(struct tracker *t)
{
    while (t->pending) release(&t->pending);
}

void tracker_clear(struct tracker *t)
{
    tracker_abandon(t);
    rejections_clear(&t->rejections);
}

static void find_offer(struct tracked *s)
{
    const uint8_t *end = s->bundle.events + s->bundle.events_len;
    struct dsdn_frame first;
    const uint8_t *second = s->bundle.events;
    s->offers = s->bundle.event_count > 1 && !dsdn_frame_next(s->bytes, &second, end, &first, NULL) &&
                first.type == dsdn_event_table.events[dsdn_EVENT_fee_offered].type;
    s->without_offer = s->bundle;
    if (!s->offers) return;
    s->without_offer.events = second;
    s->without_offer.events_len = (uint32_t)(end - second);
}

static int send_bundle(struct tracker *t, struct tracked *s, struct dsdn_error *error)
{
    return submission_start(&s->submission, t->coordinators, (struct dsdn_view){s->bytes, s->len}, error);
}

static int start(struct tracker *t, struct tracked *s, struct dsdn_error *error)
{
    int rc = light_expect(t->follower, &s->bundle, s->deadline_ms, error);
    return rc ? rc : send_bundle(t, s, error);
}

int tracker_submit(struct tracker *t, struct dsdn_view bundle, uint64_t deadline_ms, struct tracker_result *result, struct dsdn_error *error)
{
    struct tracked **last = &t->pending;
    uint32_t unconfirmed = 0;
    for (; *last; last = &(*last)->next) unconfirmed += !(*last)->accepted;
    if (unconfirmed >= TRACKER_UNCONFIRMED_MAX)
        return dsdn_fail(error, DSDN_E_AGAIN, "%u transactions are waiting for the coordinator's response", unconfirmed);
    struct tracked *s = malloc(sizeof *s + bundle.len);
    if (!s) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for a transaction");
    *s = (struct tracked){.result.error = DSDN_ERROR_INIT, .deadline_ms = deadline_ms, .len = bundle.len};
    s->began_light = t->follower && t->follower->light;
    memcpy(s->bytes, bundle.bytes, bundle.len);
    const uint8_t *at = s->bytes, *end = at + s->len;
    int rc = dsdn_bundle_next(s->bytes, &at, end, &s->bundle, error);
    if (!rc && at != end) rc = dsdn_fail(error, DSDN_E_MALFORMED, "unexpected bytes after the transaction");
    if (!rc) find_offer(s);
    if (!rc && s->bundle.event_count > 1u + s->offers) s->reference = dsdn_reference_find(&s->bundle);
    s->is_held = !rc && rejections_have(t->rejections, &s->without_offer);
    if (!rc && !s->is_held) rc = start(t, s, error);
    if (rc) {
        free(s);
        return rc;
    }
    hash_of(&s->bundle, s->result.hash);
    s->result.nonce = s->bundle.nonce;
    s->result.event_cnt = (uint32_t)(s->bundle.event_count - s->offers - (s->reference != NULL));
    *result = s->result;
    *last = s;
    return DSDN_OK;
}

/* ---- ends ---- */

static void report_ended(struct tracker *t)
{
    for (struct tracked **link = &t->pending; *link;) {
        if (!(*link)->result.end) {
            link = &(*link)->next;
            continue;
        }
        const struct tracker_result *result = &(*link)->result;
        if (result->end == TRACKER_APPLIED) rejections_clear(&t->rejections); /* it may have mended their cause */
        if (result->end == TRACKER_REJECTED && result->rejected_cnt) rejections_add(&t->rejections, &(*link)->without_offer, result);
        t->ended(t->self, result);
        release(link);
    }
}

static void set_overtaken(struct tracker_result *r)
{
    r->end = TRACKER_OVERTAKEN;
    dsdn_fail(&r->error, DSDN_E_INCOMPLETE,
              "another transaction of this key used nonce %llu first, perhaps from an interrupted command; this one was not applied",
              (unsigned long long)r->nonce);
}

static void set_forestalled(struct tracker_result *r, uint64_t sequence)
{
    r->end = TRACKER_OVERTAKEN;
    dsdn_fail(&r->error, DSDN_E_INCOMPLETE, "a transaction of this key has used the reference in batch %llu; no later one is applied",
              (unsigned long long)sequence);
}

static bool is_turned_away(dsdn_outcome outcome)
{
    return DSDN_OUTCOME_CODE(outcome) == DSDN_CODE_OF_REPETITION || DSDN_OUTCOME_CODE(outcome) == DSDN_CODE_OF_OTHER_EVENTS;
}

static void set_rejected(struct tracker_result *r)
{
    struct reason why = reason_of(r->outcome);
    char what[64] = "it";
    if (r->event_cnt > 1) (void)snprintf(what, sizeof what, "%u of %u events", r->rejected_cnt, r->event_cnt);
    r->end = TRACKER_REJECTED;
    dsdn_fail(&r->error, DSDN_E_AUTHORITY, "the log rejected %s: %s: %s%s%s", what, why.code, why.meaning, why.advice ? "; " : "",
              why.advice ? why.advice : "");
}

void tracker_take_outcomes(struct tracker_result *r, const dsdn_outcome *outcomes, uint32_t cnt)
{
    for (uint32_t i = 0; i < cnt; i++)
        if (outcomes[i] != DSDN_OUTCOME_OK && !r->rejected_cnt++) r->outcome = outcomes[i];
    if (!r->rejected_cnt)
        r->end = TRACKER_APPLIED;
    else if (r->outcome == DSDN_OUTCOME_DUPLICATE && r->rejected_cnt == cnt)
        set_overtaken(r);
    else
        set_rejected(r);
}

void tracker_applied(struct tracker *t, const struct dsdn_prepared *batch)
{
    for (struct tracked *s = t->pending; s; s = s->next)
        for (const struct dsdn_prepared_bundle *b = batch->bundles; b && b < batch->bundles + batch->bundle_cnt && !s->result.end; b++) {
            uint8_t hash[32];
            if (b->bundle.nonce != s->bundle.nonce || !dsdn_equal32(b->bundle.author, s->bundle.author)) continue;
            hash_of(&b->bundle, hash);
            if (s->reference && is_turned_away(batch->outcomes[b->first_op + b->op_cnt - 1])) continue; /* the state then ends it */
            if (dsdn_equal32(hash, s->result.hash)) tracker_take_outcomes(&s->result, batch->outcomes + b->first_op + s->offers, s->result.event_cnt);
        }
    report_ended(t);
}

bool tracker_nonce_spent(const struct dsdn_state *state, const struct dsdn_bundle *b)
{
    return dsdn_nonce_is_spent(dsdn_nonces_of(state, b->author), b->nonce);
}

/* ---- sending ---- */

/* A coordinator may read the batch that opens an account later than its owner does. */
static bool is_coordinator_behind(const struct tracked *s, const struct dsdn_state *state)
{
    return strstr(s->submission.error.message, ": AUTHOR_UNKNOWN: ") && dsdn_account_find(state, s->bundle.author) != DSDN_NO_ROW;
}

static void take_response(struct tracker *t, struct tracked *s, enum submission_result response, uint64_t now_ms)
{
    bool retry = response == SUBMISSION_UNAVAILABLE || response == SUBMISSION_BUSY;
    bool refused = response == SUBMISSION_REFUSED || response == SUBMISSION_FOREIGN;
    if (response != SUBMISSION_FOREIGN && t->waits) t->waits(t->self, retry ? s->submission.error.message : NULL);
    if (refused && !s->accepted) {
        s->result.end = TRACKER_REJECTED;
        s->result.error = s->submission.error;
    }
    submission_end(&s->submission);
    s->again_ms = refused ? UINT64_MAX : now_ms + (s->accepted ? RESUBMIT_MS : retry ? RETRY_MS : FIRST_RESUBMIT_MS);
    s->accepted |= !retry && !refused;
}

/* A light follower does not see a batch that the validators have not signed. */
static const char *timeout_reason(const struct tracker *t, const struct tracked *s)
{
    if (t->follower && t->follower->light)
        return s->accepted ? "the transaction was accepted, but is in no batch that the validators have "
                             "signed; --full reads the log"
                           : "no coordinator has confirmed the transaction, and it is in no batch that the "
                             "validators have signed";
    return s->accepted ? "the coordinator accepted the transaction, but it is not in the log yet"
                       : "no coordinator has confirmed the transaction, and it is not in the log";
}

/* A full follower that replaces a light one may start after the transaction's batch. */
static bool may_have_missed(const struct tracker *t, const struct tracked *s)
{
    return (s->began_light && t->follower && !t->follower->light) || light_missed(t->follower, &s->bundle);
}

static int judge_held(struct tracker *t, struct tracked *s, const struct dsdn_state *state, uint64_t now_ms, struct dsdn_error *error)
{
    const struct tracker_result *earlier = rejections_forbid(t->rejections, &s->without_offer, state, now_ms);
    s->is_held = false;
    if (!earlier) return start(t, s, error);
    s->result.end = TRACKER_REJECTED;
    s->result.outcome = earlier->outcome;
    s->result.error = earlier->error;
    return DSDN_OK;
}

static int advance(struct tracker *t, struct tracked *s, const struct dsdn_state *state, uint64_t now_ms, struct dsdn_error *error)
{
    enum submission_result response = submission_is_open(&s->submission) ? submission_poll(&s->submission) : SUBMISSION_PENDING;
    if (response == SUBMISSION_REFUSED && is_coordinator_behind(s, state)) {
        response = SUBMISSION_BUSY;
        dsdn_fail(&s->submission.error, DSDN_E_AGAIN, "the coordinator has not yet read the batch that opened this account");
    }
    if (response != SUBMISSION_PENDING) take_response(t, s, response, now_ms);
    if (s->result.end) return DSDN_OK;
    struct dsdn_reference_use use;
    const bool is_used = s->reference && dsdn_reference_use_of(state, s->bundle.author, s->reference, &use);
    const bool spent = tracker_nonce_spent(state, &s->bundle) && light_is_consistent(t->follower);
    if (is_used && light_is_consistent(t->follower)) {
        set_forestalled(&s->result, use.sequence);
    } else if (spent && may_have_missed(t, s)) {
        s->result.end = TRACKER_TIMED_OUT;
        dsdn_fail(&s->result.error, DSDN_E_INCOMPLETE, "the log has used the transaction's nonce, but no peer proves its outcome; it may have been applied");
    } else if (spent) {
        set_overtaken(&s->result);
    } else if (now_ms > s->deadline_ms) {
        s->result.end = TRACKER_TIMED_OUT;
        dsdn_fail(&s->result.error, DSDN_E_INCOMPLETE, "%s", timeout_reason(t, s));
    } else if (!submission_is_open(&s->submission) && now_ms >= s->again_ms && (!s->accepted || !s->next || s == t->pending)) {
        return send_bundle(t, s, error);
    }
    return DSDN_OK;
}

int tracker_turn(struct tracker *t, const struct dsdn_state *state, uint64_t now_ms, struct dsdn_error *error)
{
    int rc = DSDN_OK;
    if (t->rejections && light_is_consistent(t->follower)) rejections_look(t->rejections, state, now_ms);
    for (struct tracked *s = t->pending; s && !rc; s = s->next) rc = (s->is_held ? judge_held : advance)(t, s, state, now_ms, error);
    report_ended(t);
    return rc;
}

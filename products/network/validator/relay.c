#include "products/network/validator/relay.h"

#include "log/hash.h"
#include "roles/dsdn.h"
#include "roles/system/queries.h"
#include "sinks/publish/direct_blob.h"
#include "statemachine/direct.h"
#include "statemachine/gas.h"
#include "statemachine/nonces.h"

#include <stdlib.h>

enum {
    OFFER_AGAIN_MS = 20000,
    VALID_MAX_MS = 4 * 3600000, /* a node's transactions are valid for 160 minutes at most */
    FREE_STEPS = 32,            /* units of the free allowance that can be saved up (docs/rules/README.md) */
    BYTES_MAX = 64 << 20        /* of the queue; beyond it only single units are taken */
};

struct relayed {
    struct relayed *next;
    struct expense expense;
    uint8_t hash[32];
    uint64_t nonce, valid_until;
    uint64_t due_ms, offer_ms; /* when it is posted, and when it is next submitted to the sequencer */
    struct submission submission;
    bool charged;
    struct dsdn_buffer blob; /* empty once it is on Celestia */
};

static struct dsdn_view bundle_of(const struct relayed *t)
{
    return (struct dsdn_view){t->blob.bytes + DSDN_DIRECT_PREFIX, t->blob.len - DSDN_DIRECT_PREFIX};
}

static void drop_blob(struct relay *r, struct relayed *t)
{
    submission_end(&t->submission);
    r->bytes -= t->blob.len;
    dsdn_buffer_free(&t->blob);
}

static void forget(struct relay *r, struct relayed **link)
{
    struct relayed *t = *link;
    *link = t->next;
    drop_blob(r, t);
    free(t);
}

void relay_open(struct relay *r, const uint8_t genesis[32], struct coordinators *coordinators, uint64_t daily)
{
    *r = (struct relay){.genesis = genesis, .coordinators = coordinators, .budget = {.daily = daily, .share = daily / RELAY_SHARES}};
}

void relay_close(struct relay *r)
{
    while (r->queue) forget(r, &r->queue);
    budget_free(&r->budget);
}

/* ---- requests ---- */

static struct dsdn_sys_row_nonce nonce_of(const struct dsdn_state *s, const uint8_t author[32])
{
    uint32_t row = dsdn_sys_nonce_find(s, author);
    return row == DSDN_NO_ROW ? (struct dsdn_sys_row_nonce){.highest = 0} : *dsdn_sys_nonce_at(s, row);
}

/* The forced copy of a validator's report also has an offer (sinks/validator/outbox.h). */
static bool has_only_duties(const struct dsdn_state *s, const struct dsdn_bundle *b)
{
    const uint8_t *at = b->events, *end = at + b->events_len;
    struct dsdn_frame frame;
    while (at < end) {
        int event = dsdn_frame_next(b->events, &at, end, &frame, NULL) ? -1 : dsdn_event_find(dsdn_catalogue.events, frame.type);
        if (event == dsdn_EVENT_fee_offered && at < end && dsdn_sys_validator_find(s, b->author) != DSDN_NO_ROW) continue;
        if (event < 0 || dsdn_catalogue.reducers[event].duty == DSDN_GAS_DUTY_NONE) return false;
    }
    return true;
}

/* Whether the protocol would include it for free now.  AGAIN: that may change. */
static int check_free(const struct dsdn_state *s, const struct dsdn_bundle *b, uint32_t units, uint64_t time_ms, struct dsdn_error *why)
{
    struct dsdn_sys_row_nonce nonce = nonce_of(s, b->author);
    uint64_t step_ms = (uint64_t)DSDN_SETTING(s, direct_free_ms), used_ms = nonce.free_ms > time_ms ? nonce.free_ms - time_ms : 0;
    if (!dsdn_system_answers(s, b->author)) return dsdn_fail(why, DSDN_E_AGAIN, "the author has no free forced inclusion");
    if (!has_only_duties(s, b)) return dsdn_fail(why, DSDN_E_AUTHORITY, "only duties are relayed");
    /* Duties can arrive out of order, and after a gap: a challenge has a nonce of its own, and is not relayed. */
    const struct dsdn_nonces used = dsdn_nonces_of(s, b->author);
    if (!b->nonce || dsdn_nonce_is_spent(used, b->nonce) || dsdn_nonce_is_far(used, b->nonce))
        return dsdn_fail(why, b->nonce > nonce.highest ? DSDN_E_AGAIN : DSDN_E_AUTHORITY, "the author's next nonce is %llu",
                         (unsigned long long)nonce.highest + 1);
    if (b->valid_until <= time_ms + RELAY_WAIT_MS || b->valid_until > time_ms + VALID_MAX_MS)
        return dsdn_fail(why, DSDN_E_TIME, "the transaction must expire in more than a minute and at most four hours");
    if (step_ms && used_ms + units * step_ms > FREE_STEPS * step_ms)
        return dsdn_fail(why, DSDN_E_AGAIN, "the author's free allowance does not cover %u units yet", units);
    return DSDN_OK;
}

/* Builds the blob, and verifies its events and signature as a follower would. */
static int make_blob(const struct relay *r, const struct dsdn_state *s, struct dsdn_view bundle, struct dsdn_buffer *blob,
                     struct dsdn_error *why)
{
    struct dsdn_direct_queue q = {.cnt = 0};
    int rc = dsdn_direct_blob(blob, r->genesis, bundle, why);
    if (rc) return rc;
    rc = dsdn_direct_queue_add(&q, &dsdn_catalogue, r->genesis, 1, 0, blob->bytes, blob->len, false, NULL, why);
    if (!rc && q.entries->since > dsdn_head(s)->version)
        rc = dsdn_fail(why, DSDN_E_TYPE_DISABLED, "the transaction needs a later protocol version");
    dsdn_direct_queue_free(&q);
    blob->bytes[DSDN_DIRECT_PREFIX] = DSDN_BUNDLE_POOL; /* the sequencer gets it first */
    return rc;
}

static int enqueue(struct relay *r, const struct dsdn_state *s, struct dsdn_view bundle, uint64_t time_ms, uint64_t now_ms,
                   struct dsdn_error *why)
{
    const uint8_t *at = bundle.bytes, *end = at + bundle.len;
    struct dsdn_bundle b;
    if (!r->budget.daily) return dsdn_fail(why, DSDN_E_AUTHORITY, "this validator does not relay");
    if (DSDN_DIRECT_PREFIX + bundle.len > (uint64_t)DSDN_SETTING(s, direct_max))
        return dsdn_fail(why, DSDN_E_TOO_LARGE, "the transaction exceeds direct_max");
    int rc = dsdn_bundle_next(bundle.bytes, &at, end, &b, why);
    if (rc) return rc;
    struct relayed t = {.expense = expense_of(s, &b), .nonce = b.nonce, .valid_until = b.valid_until, .due_ms = now_ms + RELAY_WAIT_MS};
    if ((rc = check_free(s, &b, t.expense.units, time_ms, why))) return rc;
    dsdn_sha256(bundle.bytes + 1, bundle.len - 1, t.hash); /* without the kind, which is not signed */
    struct relayed **link = &r->queue;
    while (*link && !dsdn_equal32((*link)->expense.author, b.author)) link = &(*link)->next;
    if (*link)
        return dsdn_equal32((*link)->hash, t.hash) ? DSDN_OK
                                                   : dsdn_fail(why, DSDN_E_AGAIN, "another transaction of this author is being relayed");
    if (!budget_allows(&r->budget, &t.expense, now_ms))
        return dsdn_fail(why, DSDN_E_AGAIN, "this validator's budget, or the author's share of it, is used up");
    if (t.expense.units > 1 && r->bytes + bundle.len > BYTES_MAX) return dsdn_fail(why, DSDN_E_AGAIN, "too many transactions are waiting");
    rc = make_blob(r, s, bundle, &t.blob, why);
    if (!rc && (*link = malloc(sizeof t))) {
        **link = t;
        r->bytes += t.blob.len;
        r->taken++;
        return DSDN_OK;
    }
    dsdn_buffer_free(&t.blob);
    return rc ? rc : dsdn_fail(why, DSDN_E_NO_MEMORY, "out of memory for a transaction");
}

enum dsdn_witness_answer relay_take(struct relay *r, const struct dsdn_state *s, struct dsdn_view bundle, uint64_t time_ms,
                                    uint64_t now_ms, struct dsdn_error *why)
{
    int rc = enqueue(r, s, bundle, time_ms, now_ms, why);
    r->refused += rc != DSDN_OK;
    return !rc ? DSDN_ANSWER_KEPT : rc == DSDN_E_AGAIN || rc == DSDN_E_NO_MEMORY ? DSDN_ANSWER_WAITS : DSDN_ANSWER_REFUSED;
}

/* ---- the queue ---- */

void relay_saw(struct relay *r, const struct dsdn_da_height *height)
{
    for (struct relayed *t = r->queue; t; t = t->next) {
        if (!t->blob.len || !post_is_in(height, r->genesis, bundle_of(t))) continue;
        r->posted += t->charged;
        drop_blob(r, t);
    }
}

/* The response does not matter: only the log shows whether the sequencer includes it. */
static void offer(struct relay *r, struct relayed *t, uint64_t now_ms)
{
    if (submission_is_open(&t->submission) && submission_poll(&t->submission) != SUBMISSION_PENDING) submission_end(&t->submission);
    if (submission_is_open(&t->submission) || now_ms < t->offer_ms || !coordinators_have_route(r->coordinators)) return;
    if (!t->offer_ms) t->due_ms = now_ms + RELAY_WAIT_MS;
    t->offer_ms = now_ms + OFFER_AGAIN_MS;
    (void)submission_start(&t->submission, r->coordinators, bundle_of(t), NULL);
}

void relay_turn(struct relay *r, const struct dsdn_state *s, uint64_t now_ms)
{
    for (struct relayed **link = &r->queue; *link;) {
        struct relayed *t = *link;
        if (dsdn_nonce_is_spent(dsdn_nonces_of(s, t->expense.author), t->nonce) || dsdn_head(s)->time_ms > t->valid_until) {
            forget(r, link);
            continue;
        }
        if (t->blob.len && !t->charged) offer(r, t, now_ms);
        link = &t->next;
    }
}

uint32_t relay_due(struct relay *r, uint64_t time_ms, uint64_t now_ms, struct dsdn_view blobs[RELAY_BLOBS_MAX])
{
    uint32_t cnt = 0;
    for (int protects = 1; protects >= 0; protects--)
        for (struct relayed **link = &r->queue; *link && cnt < RELAY_BLOBS_MAX;) {
            struct relayed *t = *link;
            bool due = t->blob.len && t->expense.protects == protects && now_ms >= t->due_ms && time_ms < t->valid_until;
            if (due && !t->charged && !(t->charged = budget_spend(&r->budget, &t->expense, now_ms))) {
                forget(r, link); /* others used the budget while it waited; its author will ask again */
                continue;
            }
            link = &t->next;
            if (!due) continue;
            submission_end(&t->submission);
            t->blob.bytes[DSDN_DIRECT_PREFIX] = DSDN_BUNDLE_DIRECT;
            blobs[cnt++] = (struct dsdn_view){t->blob.bytes, t->blob.len};
        }
    return cnt;
}

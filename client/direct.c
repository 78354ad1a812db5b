/* direct.c: submits a transaction by forced inclusion, and waits for its outcome. */
#include "client/events.h"

#include "services/host/direct.h"

#include <inttypes.h>

enum { TURN_MS = 200 };

struct watch {
    struct dsdn_bundle bundle;
    struct tracker_result *result;
};

static void on_applied(void *self, const struct dsdn_prepared *batch)
{
    const struct watch *w = self;
    for (uint32_t i = 0; i < batch->bundle_cnt && w->result->end == TRACKER_PENDING; i++) {
        const struct dsdn_prepared_bundle *b = &batch->bundles[i];
        if (dsdn_equal32(b->bundle.author, w->bundle.author) &&
            memcmp(b->bundle.signature, w->bundle.signature, 64) == 0)
            tracker_take_outcomes(w->result, batch->outcomes + b->first_op, b->op_cnt);
    }
}

static int await_outcome(struct dsdn *a, uint64_t height, struct dsdn_error *error)
{
    for (uint64_t end_ms = clock_ticks() + a->timeout_ms; a->sent.end == TRACKER_PENDING;) {
        if (dsdn_head(follower_state(&a->follower))->cursor_height > height)
            return dsdn_fail(error, DSDN_E_AUTHORITY,
                             "the log has passed over the transaction at height %" PRIu64
                             ": its nonce was used, or its author cannot pay direct_fee",
                             height);
        if (clock_ticks() > end_ms)
            return dsdn_fail(error, DSDN_E_INCOMPLETE,
                             "the transaction is at height %" PRIu64 ", but not in the log yet. The sequencer "
                             "must include it within origin_lag_max heights, or fall silent",
                             height);
        int rc = agent_turn(a, TURN_MS, error);
        if (rc) return rc;
    }
    return a->sent.end == TRACKER_APPLIED ? DSDN_OK : client_fail(error, &a->sent.error);
}

int client_send_direct_signed(struct dsdn *a, struct dsdn_view bundle, struct dsdn_error *error)
{
    struct watch watch = {.result = &a->sent};
    const uint8_t *at = bundle.bytes;
    uint64_t height = 0;
    if (!a->options.da)
        return dsdn_fail(error, DSDN_E_USAGE,
                         "--direct needs a Celestia node with funds: give --da, and its write token with --token-file");
    int rc = dsdn_bundle_next(bundle.bytes, &at, at + bundle.len, &watch.bundle, error);
    if (!rc) rc = agent_check_bundle(a, bundle, error);
    if (!rc) rc = direct_post_bundle(&a->follower, bundle, &height, error);
    if (rc) return rc;
    a->applied = on_applied;
    a->self = &watch;
    rc = await_outcome(a, height, error);
    a->applied = NULL;
    a->self = NULL;
    return rc;
}

int client_send_direct(struct dsdn *a, const struct dsdn_draft *draft, struct dsdn_error *error)
{
    struct dsdn_view bundle;
    a->sent = (struct tracker_result){.nonce = draft->nonce, .event_cnt = draft->event_cnt};
    struct dsdn_batch_builder *builder = dsdn_batch_builder_new();
    if (!builder) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for a transaction");
    int rc = dsdn_draft_seal(draft, &a->key, builder, &bundle, error);
    if (!rc) rc = client_send_direct_signed(a, bundle, error);
    dsdn_batch_builder_free(builder);
    return rc;
}

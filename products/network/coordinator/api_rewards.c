/* api_rewards.c: what nodes earned, receipts, and who stands how (docs/reference/http.md, "Rewards"). */
#include "products/network/coordinator/api.h"
#include "views/network/chain_calls.h"
#include "views/reports/rewards.h"

/* Rent runs on while the log is silent. */
static uint64_t now(const struct api *a)
{
    uint64_t log_ms = dsdn_head(api_state(a))->time_ms, now_ms = clock_time();
    return now_ms > log_ms ? now_ms : log_ms;
}

void api_rewards(void *self, struct dsdn_request *r)
{
    struct api *a = api_of(self);
    const struct dsdn_state *s = api_state(a);
    struct dsdn_text t;
    uint32_t row;
    if (!api_node(a, r, r->values[0].text, &row)) return;
    const uint8_t *id = dsdn_node_at(s, row)->id;
    struct dsdn_reward_sum sum = rewards_sum(s, id, now(a));
    api_begin(a, &t);
    api_put_hex(&t, "id", id);
    rewards_write_sum(&t, &sum);
    api_details(&t);
    rewards_write_list(&t, s, id, now(a), &sum);
    api_behind_row(a, id);
    api_end(a, r, 200, &t);
}

void api_receipt(void *self, struct dsdn_request *r)
{
    struct api *a = api_of(self);
    const struct dsdn_state *s = api_state(a);
    struct dsdn_text t;
    uint32_t row = dsdn_receipt_find(s, r->values[0].id);
    if (row == DSDN_NO_ROW) {
        api_refuse(r, API_RECEIPT_UNKNOWN, NULL);
        return;
    }
    struct dsdn_reward reward = dsdn_reward_of(s, row, now(a));
    api_begin(a, &t);
    api_put_text(&t, "stage", reward_stage_name(reward.stage));
    api_details(&t);
    rewards_write_receipt(&t, s, row, now(a));
    api_behind_row(a, dsdn_receipt_at(s, row)->node);
    api_end(a, r, 200, &t);
}

void api_lease(void *self, struct dsdn_request *r)
{
    struct api *a = api_of(self);
    struct dsdn_text t;
    const uint8_t *owner = r->values[0].id;
    if (dsdn_lease_find(api_state(a), owner) == DSDN_NO_ROW) {
        api_refuse(r, API_LEASE_UNKNOWN, NULL);
        return;
    }
    api_begin(a, &t);
    api_details(&t);
    rewards_write_lease(&t, api_state(a), owner, now(a));
    api_behind_row(a, owner);
    api_end(a, r, 200, &t);
}

void api_chain(void *self, struct dsdn_request *r)
{
    struct api *a = api_of(self);
    struct dsdn_text t;
    api_begin(a, &t);
    if (!chain_call(&t, r->values[0].text, api_state(a), r->values[1].id, now(a))) {
        dsdn_text_free(&t);
        api_refuse(r, API_MALFORMED, "get_stake, get_node_role, get_node_class or check_slashing_status");
        return;
    }
    api_details(&t);
    api_put_hex(&t, "address", r->values[1].id);
    api_behind_row(a, r->values[1].id);
    api_end(a, r, 200, &t);
}

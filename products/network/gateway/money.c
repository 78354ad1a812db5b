/* money.c: what nodes earned, receipts, and who stands how, from the log that the gateway follows: the same answers as the
 * coordinator's (docs/reference/http.md, "Rewards"). */
#include "views/network/chain_calls.h"
#include "views/reports/rewards.h"
#include "products/network/gateway/private.h"

uint64_t money_now(const struct gateway *p)
{
    uint64_t log_ms = dsdn_head(host_state(&p->host))->time_ms, now_ms = clock_time();
    return now_ms > log_ms ? now_ms : log_ms;
}

static void open_member(struct dsdn_text *t, const char *name)
{
    dsdn_text_key(t, name);
    dsdn_text_open(t, '{');
}

static void begin(struct dsdn_text *t)
{
    dsdn_text_init(t, 16 << 20, 0);
    dsdn_text_open(t, '{');
    open_member(t, "summary");
}

static void details(struct dsdn_text *t)
{
    dsdn_text_close(t, '}');
    open_member(t, "details");
}

static void end(const struct gateway *p, struct dsdn_request *r, struct dsdn_text *t)
{
    struct dsdn_follow_status log;
    follower_status(&p->host.follower, &log);
    dsdn_text_close(t, '}');
    open_member(t, "audit");
    dsdn_text_member_hex(t, "genesis", p->host.follower.genesis.hash, 32);
    dsdn_text_member_u64(t, "next", log.next);
    dsdn_text_member_u64(t, "settled", log.settled);
    dsdn_text_close(t, '}');
    dsdn_text_close(t, '}');
    dsdn_text_line(t);
    dsdn_answer_text(r, 200, "application/json", t);
}

/* Whether a question is answered; if not, it is told why. */
static bool there(const struct gateway *p, struct dsdn_request *r, bool known, const char *code, const char *message)
{
    if (!gateway_admit(p, r)) return false;
    if (!known) dsdn_answer_error(r, 404, code, message);
    return known;
}

void money_rewards(void *self, struct dsdn_request *r)
{
    const struct gateway *p = self;
    const struct dsdn_state *s = host_state(&p->host);
    const uint8_t *id = r->values[0].id;
    struct dsdn_text t;
    if (!there(p, r, dsdn_node_find(s, id) != DSDN_NO_ROW, "NODE_UNKNOWN", "no such node is registered")) return;
    if (!gateway_has_table(p, r, dsdn_TABLE_holding) || !gateway_has_table(p, r, dsdn_TABLE_receipt)) return;
    struct dsdn_reward_sum sum = rewards_sum(s, id, money_now(p));
    begin(&t);
    dsdn_text_member_hex(&t, "id", id, 32);
    rewards_write_sum(&t, &sum);
    details(&t);
    rewards_write_list(&t, s, id, money_now(p), &sum);
    end(p, r, &t);
}

void money_one_receipt(void *self, struct dsdn_request *r)
{
    const struct gateway *p = self;
    const struct dsdn_state *s = host_state(&p->host);
    uint32_t row = dsdn_receipt_find(s, r->values[0].id);
    struct dsdn_text t;
    if (!there(p, r, row != DSDN_NO_ROW, "RECEIPT_UNKNOWN", "there is no such receipt, or it has been removed")) return;
    struct dsdn_reward reward = dsdn_reward_of(s, row, money_now(p));
    begin(&t);
    dsdn_text_member_string(&t, "stage", reward_stage_name(reward.stage));
    details(&t);
    rewards_write_receipt(&t, s, row, money_now(p));
    end(p, r, &t);
}

void money_lease(void *self, struct dsdn_request *r)
{
    const struct gateway *p = self;
    const struct dsdn_state *s = host_state(&p->host);
    const uint8_t *owner = r->values[0].id;
    struct dsdn_text t;
    if (!there(p, r, dsdn_lease_find(s, owner) != DSDN_NO_ROW, "LEASE_UNKNOWN", "no rent has been paid for this owner")) return;
    begin(&t);
    details(&t);
    rewards_write_lease(&t, s, owner, money_now(p));
    end(p, r, &t);
}

void money_chain(void *self, struct dsdn_request *r)
{
    const struct gateway *p = self;
    struct dsdn_text t;
    if (!there(p, r, true, NULL, NULL)) return;
    begin(&t);
    if (!chain_call(&t, r->values[0].text, host_state(&p->host), r->values[1].id, money_now(p))) {
        dsdn_text_free(&t);
        dsdn_answer_error(r, 404, "NOT_FOUND", "get_stake, get_node_role, get_node_class or check_slashing_status");
        return;
    }
    details(&t);
    dsdn_text_member_hex(&t, "address", r->values[1].id, 32);
    end(p, r, &t);
}

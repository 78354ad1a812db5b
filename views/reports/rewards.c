#include "views/reports/rewards.h"

#include "views/words/money_story.h"
#include "roles/rent/queries.h"

enum { SHOWN = 1000 };

const char *reward_stage_name(enum dsdn_reward_stage stage)
{
    static const char *const names[DSDN_REWARD_STAGES] = {[DSDN_REWARD_UNCOLLECTED] = "uncollected",
                                                          [DSDN_REWARD_UNSIGNED] = "unsigned",
                                                          [DSDN_REWARD_UNDRAWN] = "undrawn",
                                                          [DSDN_REWARD_UNCLAIMED] = "unclaimed",
                                                          [DSDN_REWARD_CLAIMED] = "claimed",
                                                          [DSDN_REWARD_PAID] = "paid"};
    return names[stage];
}

static void put_part(struct dsdn_text *t, const char *name, const struct dsdn_reward_part *part)
{
    dsdn_text_key(t, name);
    dsdn_text_open(t, '{');
    dsdn_text_member_decimal(t, "units", part->units);
    dsdn_text_member_u64(t, "count", part->cnt);
    dsdn_text_close(t, '}');
}

struct dsdn_reward_sum rewards_sum(const struct dsdn_state *s, const uint8_t node[32], uint64_t time_ms)
{
    return dsdn_rewards_owed(s, node, time_ms, REWARDS_ADDED);
}

void rewards_write_sum(struct dsdn_text *t, const struct dsdn_reward_sum *sum)
{
    dsdn_text_member_decimal(t, "earned", sum->earned);
    dsdn_text_member_u64(t, "receipts_paid", sum->paid_cnt);
    dsdn_text_member_decimal(t, "last_paid_ms", sum->paid_ms);
    for (int i = 0; i < DSDN_REWARD_PAID; i++) put_part(t, reward_stage_name((enum dsdn_reward_stage)i), &sum->stage[i]);
    put_part(t, "refused", &sum->refused);
    dsdn_text_key(t, "partial");
    dsdn_text_bool(t, sum->partial);
    if (!sum->due_ms) return;
    dsdn_text_member_decimal(t, "next_receipt_ms", sum->due_ms);
    dsdn_text_member_decimal(t, "forfeited", sum->forfeited);
    dsdn_text_member_decimal(t, "fine", sum->fine);
}

static void write_one(struct dsdn_text *t, const struct dsdn_reward *r)
{
    const struct {
        const char *name;
        uint64_t ms;
    } times[] = {{"since_ms", r->since_ms}, {"made_ms", r->made_ms}, {"ends_ms", r->end_ms}, {"paid_ms", r->paid_ms}};
    if (r->receipt) dsdn_text_member_hex(t, "receipt", r->receipt, 32);
    dsdn_text_member_string(t, "stage", reward_stage_name(r->stage));
    dsdn_text_member_string(t, "kind", r->kind == DSDN_RECEIPT_STORAGE ? "storage" : "computing");
    dsdn_text_member_decimal(t, "units", r->units);
    dsdn_text_member_hex(t, "payer", r->payer, 32);
    for (size_t i = 0; i < sizeof times / sizeof *times; i++)
        if (times[i].ms) dsdn_text_member_decimal(t, times[i].name, times[i].ms);
    if (!r->refusal) return;
    struct reason why = reason_of(r->refusal);
    dsdn_text_member_string(t, "refused", why.code);
    dsdn_text_member_string(t, "why", why.meaning);
    dsdn_text_member_string(t, "why_id", why.meaning_id);
    if (!why.advice) return;
    dsdn_text_member_string(t, "advice", why.advice);
    dsdn_text_member_string(t, "advice_id", why.advice_id);
}

void rewards_write_list(struct dsdn_text *t, const struct dsdn_state *s, const uint8_t node[32], uint64_t time_ms,
                        const struct dsdn_reward_sum *sum)
{
    struct dsdn_reward_walk w;
    struct dsdn_reward reward;
    uint32_t shown = 0;
    bool more;
    dsdn_rewards(&w, s, node, time_ms);
    dsdn_text_key(t, "rewards");
    dsdn_text_open(t, '[');
    while ((more = dsdn_rewards_next(&w, &reward)) && shown++ < SHOWN) {
        dsdn_text_open(t, '{');
        write_one(t, &reward);
        dsdn_text_close(t, '}');
    }
    dsdn_text_close(t, ']');
    dsdn_text_key(t, "more");
    dsdn_text_bool(t, more);
    struct money_story story = {.cnt = 0};
    if (dsdn_rent_known(s)) money_story_sum(&story, sum);
    money_story_json(&story, t);
}

void rewards_write_receipt(struct dsdn_text *t, const struct dsdn_state *s, uint32_t row, uint64_t time_ms)
{
    struct dsdn_reward reward = dsdn_reward_of(s, row, time_ms);
    struct money_story story = {.cnt = 0};
    dsdn_text_member_hex(t, "node", dsdn_receipt_at(s, row)->node, 32);
    write_one(t, &reward);
    money_story_receipt(&story, s, row, NULL);
    money_story_next(&story, s, row, time_ms);
    money_story_json(&story, t);
}

bool rewards_write_lease(struct dsdn_text *t, const struct dsdn_state *s, const uint8_t owner[32], uint64_t time_ms)
{
    struct dsdn_lease_now lease;
    struct money_story story = {.cnt = 0};
    if (!dsdn_rent_lease(s, owner, time_ms, &lease)) return false;
    dsdn_text_member_hex(t, "owner", owner, 32);
    dsdn_text_member_decimal(t, "funds", lease.funds);
    dsdn_text_member_decimal(t, "left", lease.left);
    dsdn_text_member_decimal(t, "spare", lease.spare);
    dsdn_text_member_decimal(t, "bytes", lease.bytes);
    dsdn_text_member_decimal(t, "price", lease.price);
    dsdn_text_member_decimal(t, "until_ms", lease.until_ms);
    if (dsdn_rent_deposits(s)) {
        dsdn_text_member_decimal(t, "declared", lease.declared);
        dsdn_text_member_decimal(t, "debt", lease.debt);
        dsdn_text_member_decimal(t, "arrears_ms", lease.arrears_ms);
        dsdn_text_member_decimal(t, "deletion_ms", lease.deletion_ms);
    }
    dsdn_text_key(t, "over");
    dsdn_text_bool(t, lease.over);
    money_story_lease(&story, s, owner, time_ms);
    money_story_json(&story, t);
    return true;
}

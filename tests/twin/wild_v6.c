/* wild_v6.c: the course of a wild log under protocol 6.0.0: its theme, its parameters, and those who act in
 * every batch. */
#include "tests/twin/wild_v6.h"

bool at_6(struct wild *w)
{
    return head_number(w, "version") >= DSDN_PROTOCOL(6, 0, 0);
}

static void plan_locks(struct wild *w)
{
    w->theme = WILD_LOCKS;
    w->paid = true;
    w->first_version = one_in(w, 2) ? 6 : 1 + (uint16_t)(w->seed % 5);
    w->course = w->first_version == 1 ? WILD_MOVES : WILD_BEGINS_AT_2;
    w->gas = one_in(w, 4);
    w->upgrade_at = 40 + (uint32_t)below(w, 100);
    w->unit = 100000000000;
    w->validator_cnt = 3;
}

static void plan_weighted_stripes(struct wild *w)
{
    w->theme = WILD_STRIPES;
    w->reaches_5 = w->paid = w->gas = false;
    w->first_version = 6;
    w->course = WILD_BEGINS_AT_2;
    w->unit = 100000000000;
    w->validator_cnt = 3;
}

void wild_plan_v6(struct wild *w)
{
    uint64_t kind = w->seed % 11; /* coprime with the cycles of the earlier themes */
    w->reaches_5 = kind >= 8;
    if (kind == 7 && w->seed % 3) {
        plan_weighted_stripes(w);
        return;
    }
    if (kind < 4) {
        plan_locks(w);
        return;
    }
    if (w->reaches_5)
        wild_plan_v5(w);
    else
        wild_plan_v4(w);
    if (w->first_version >= 4 && (w->theme == WILD_SUBSIDY || !one_in(w, 4))) w->first_version = 6;
}

bool is_on_strike(struct wild *w, uint32_t validator)
{
    return w->reaches_6 && w->theme == WILD_REPORTS && validator != 0 && head_number(w, "sequence") / 12 % 2;
}

/* ---- parameters ---- */

/* Those that 6.0.0 brought. */
static const struct choice {
    const char *name;
    int64_t values[4];
} choices[] = {
    {"row_deposit", {0, 7, 1000000, 1000000000}},
    {"subsidy_cap_bps", {1, 2800, 2800, 10000}},
    {"validator_absence_ms", {0, 1, 3000, 6000}},
    {"gpu_mflops_min", {1, 1, 2, 3000000}},
    {"stake_weight_cap", {0, 2, 4, 16}},
};
enum { CHOICES = sizeof choices / sizeof *choices };

uint32_t wild_genesis_v6(struct wild *w, struct wild_setting *settings, uint32_t cnt)
{
    const struct wild_setting locks[] = {{"rent_review_ms", 60000},
                                         {"claim_ms", 60000},
                                         {"answer_ms", 5000},
                                         {"duty_ms", one_in(w, 6) ? 3000 : 0},
                                         {"attest_every", 1},
                                         {"ring_wait_ms", 0},
                                         {"block_ms", 100000},
                                         {"governance_start", 1 + one_in(w, 3)},
                                         {"proof_rest_ms", one_in(w, 3) ? 100000 : 0},
                                         {"storage_price", one_in(w, 8) ? 0 : 1000000000}};
    for (size_t i = 0; i < sizeof locks / sizeof *locks && w->theme == WILD_LOCKS; i++)
        if (dsdn_parameter_find(locks[i].name, strlen(locks[i].name))->since <=
            DSDN_PROTOCOL(w->first_version, 0, 0))
            cnt = wild_put(settings, cnt, locks[i].name, locks[i].value);
    for (size_t i = 0; i < CHOICES && w->first_version >= 6;
         i++) /* the owners of other themes are not rich */
        cnt = wild_put(settings, cnt, choices[i].name,
                       choices[i].values[below(w, i == 0 && w->theme != WILD_LOCKS ? 3 : 4)]);
    if (w->theme != WILD_STRIPES || w->first_version < 6) return cnt;
    cnt = wild_put(settings, cnt, "stake_min_reguler", 1000);
    cnt = wild_put(settings, cnt, "ring_wait_ms", 0);
    return wild_put(settings, cnt, "stake_weight_cap", one_in(w, 2) ? 4 : 16);
}

static void make_change_v6(struct wild *w, struct draft *d)
{
    const struct choice *c = &choices[below(w, CHOICES)];
    if (one_in(w, 3))
        wild_tune(w, d, "storage_price", (int64_t)(parameter(w, "storage_price") / 4 * (3 + below(w, 3))));
    else
        wild_tune(w, d, c->name, c->values[below(w, 4)]);
}

/* ---- those who act in every batch ---- */

/* An event that comes with a chance of one in `odds` in logs about locks.  In others, only the new ones come,
 * and seldom. */
static const struct habit {
    int event;
    maker *make;
    unsigned odds;
    bool is_new;
} habits[] = {
#define HABIT(name, odds, is_new)                                                                            \
    {                                                                                                        \
        dsdn_EVENT_##name, make_##name, odds, is_new                                                         \
    }
    {dsdn_EVENT_object_declared, make_file, 3, false},
    {dsdn_EVENT_param_changed, make_change_v6, 6, true},
    {dsdn_EVENT_replica_removed, make_decline, 6, true},
    {dsdn_EVENT_transfer, make_payer_broke, 24, false},
    {dsdn_EVENT_rent_paid, make_gift, 6, true},
    {dsdn_EVENT_transfer, make_theft, 1, true},
    HABIT(object_locked, 1, true),
    HABIT(payer_set, 3, true),
    HABIT(funds_drawn, 3, true),
    HABIT(row_erased, 2, true),
    HABIT(delete_requested, 6, false),
    HABIT(replica_removed, 2, false),
    HABIT(replica_missing_reported, 4, false),
    HABIT(rent_withdrawn, 4, false),
    HABIT(node_status_set, 12, false),
    HABIT(reward_collected, 4, true),
    HABIT(checkpoint_declared, 4, false),
    HABIT(pointer_blocked, 12, true),
#undef HABIT
};

static void follow_habit(struct wild *w, const struct habit *h)
{
    struct draft d;
    if (h->is_new ? !at_6(w) : w->theme != WILD_LOCKS || !at_2(w)) return;
    if (!one_in(w, w->theme == WILD_LOCKS ? h->odds : 8 * h->odds)) return;
    w->room_used = 0;
    wild_empty(w, &d, h->event);
    h->make(w, &d);
    if (one_in(w, 12)) wild_bend(w, &d);
    if (one_in(w, 32)) d.author = (int)a_wallet(w);
    wild_say(w, &d);
}

static void raise_stake(struct wild *w)
{
    const struct fact *node = some_with(w, "node", "on_ring", 1);
    struct draft d;
    if (!node) return;
    w->room_used = 0;
    wild_empty(w, &d, dsdn_EVENT_stake_deposited);
    struct dsdn_ev_stake_deposited *e = EVENT_OF(&d, stake_deposited);
    d.author = who(get_bytes(node, "operator"));
    e->staker = row_id(w, get_bytes(node, "operator"));
    e->beneficiary = row_id(w, node->key.bytes);
    e->role = 1;
    e->amount.units = below(w, 4000);
    wild_say(w, &d);
}

void wild_keep(struct wild *w)
{
    for (int i = 0; i < 3 && w->theme == WILD_STRIPES && at_6(w); i++) raise_stake(w);
    if (w->event_target == UINT32_MAX) return; /* the script is still running */
    for (size_t i = 0; i < sizeof habits / sizeof *habits; i++) follow_habit(w, &habits[i]);
    if (w->theme != WILD_LOCKS) return;
    play_each(w, "object", scene_fill, 60);
    play_each(w, "chunk", scene_refill, 50);
    play_each(w, "replica", scene_prove, 80);
    play_each(w, "receipt", scene_sign, 50);
    play_each(w, "head", scene_run_dry, 30);
    if (one_in(w, 12)) w->sleep_ms = one_in(w, 5) ? 30 * 86400000ull : 61000;
}

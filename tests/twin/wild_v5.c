/* wild_v5.c: the course of a wild log under protocol 5.0.0: its theme, its parameters, and those who act in every batch. */
#include "tests/twin/wild_v5.h"

bool at_5(struct wild *w)
{
    return head_number(w, "version") >= DSDN_PROTOCOL(5, 0, 0);
}

bool is_careless(const struct wild *w)
{
    return w->theme == WILD_MATRIX && w->seed % 2;
}

void wild_plan_v5(struct wild *w)
{
    static const enum wild_theme themes[] = {WILD_AUCTIONS, WILD_BOOK,      WILD_MATRIX,  WILD_SCORES,
                                             WILD_AUCTIONS, WILD_BLOCKLIST, WILD_BENCHES};
    w->theme = themes[w->seed % 7];
    w->paid = w->theme != WILD_BLOCKLIST;
    w->first_version = one_in(w, 5) ? 3 + (uint16_t)below(w, 2) : 5;
    w->course = WILD_BEGINS_AT_2;
    w->gas = one_in(w, 4);
    w->upgrade_at = (uint32_t)below(w, 100);
    w->unit = 1000000000;
    w->validator_cnt = 3 + (uint32_t)below(w, 2);
}

/* ---- parameters ---- */

/* Those that 5.0.0 brought. */
static const struct choice {
    const char *name;
    int64_t values[4];
} choices[] = {
    {"bid_ms", {2000, 3000, 3000, 5000}},
    {"task_vote_ms", {1000, 4000, 4000, 8000}},
    {"slash_vote_bps", {0, 500, 500, 10000}},
    {"slash_matrix_bps", {0, 50, 500, 500}},
    {"draw_wait_ms", {1, 1, 1, 2000}},
    {"bench_side", {2, 9, 17, 33}},
    {"bench_ms", {2000, 4000, 10000, 30000}},
    {"bench_every_ms", {1000, 10000, 10000, 1000000}},
    {"bench_retry_ms", {1000, 5000, 5000, 20000}},
    {"block_ms", {1000, 10000, 10000, 100000}},
    {"downgrade_ms", {0, 10000, 10000, 1000000}},
    {"schedule_candidates", {1, 2, 3, 8}},
    {"schedule_class", {0, 500, 500, 100000}},
    {"schedule_cpu", {0, 250, 250, 100000}},
    {"schedule_gpu", {0, 500, 500, 100000}},
    {"schedule_io", {0, 1000, 1000, 100000}},
    {"schedule_latency", {0, 1000, 1000, 100000}},
    {"schedule_memory", {0, 50, 50, 100000}},
    {"schedule_stake", {0, 1000, 1000, 100000}},
    {"contract_hour_ms", {4000, 10001, 10001, 16000}},
};
enum { CHOICES = sizeof choices / sizeof *choices };

uint32_t wild_genesis_v5(struct wild *w, struct wild_setting *settings, uint32_t cnt)
{
    bool benches = w->theme == WILD_BENCHES, mines = benches && w->first_version >= 4;
    const struct {
        bool wanted;
        struct wild_setting setting;
    } fixed[] = {
        {true, {"max_validators", 100}},
        {true, {"claim_ms", 60000}},
        {true, {"challenge_ms", one_in(w, 3) ? 1000 : 6000}},
        {true, {"challenge_max_ms", 8000}},
        {true, {"answer_ms", is_careless(w) ? 40000 : 5000}},
        {is_careless(w), {"fault_window_ms", 1000000}},
        {w->theme == WILD_AUCTIONS && w->seed % 2, {"validator_epoch_ms", 86400000}}, /* powers stay equal */
        {true, {"affinity_transfer_min", 1000}},
        {w->theme == WILD_MATRIX, {"stake_min_reguler", 1000}},
        {w->theme == WILD_MATRIX, {"slash_cooldown_ms", 1}},
        {w->first_version >= 4, {"price_emergency", 50000000}},
        {w->first_version >= 4, {"governance_start", w->theme == WILD_BLOCKLIST ? 1 + (int64_t)below(w, 3) : 1}},
        {w->first_version >= 4 && !mines && w->theme != WILD_BLOCKLIST && !one_in(w, 4), {"duty_ms", 0}},
        {mines, {"miner_bps", 3000}},
        {mines, {"issue_model", 1}},
        {w->first_version >= 5, {"market_listed", one_in(w, 12)}},
        {w->first_version >= 5 && benches, {"worker_score_min", 10 * (int64_t)below(w, 9)}},
        {w->first_version >= 5 && benches, {"worker_vram_mb_min", 1024 * (int64_t)below(w, 2)}},
        {w->first_version >= 5 && benches, {"worker_mflops_min", one_in(w, 8)}},
    };
    for (size_t i = 0; i < sizeof fixed / sizeof *fixed; i++)
        if (fixed[i].wanted) cnt = wild_put(settings, cnt, fixed[i].setting.name, fixed[i].setting.value);
    for (size_t i = 0; i < CHOICES && w->first_version >= 5; i++) cnt = wild_put(settings, cnt, choices[i].name, choices[i].values[below(w, 4)]);
    return cnt;
}

/* After an upgrade, the founders set the new parameters. */
static void founders_tune(struct wild *w)
{
    struct draft d;
    for (uint32_t n = 0; n < 7 && w->first_version < 5 && w->tuned_v5 < CHOICES; n++, w->tuned_v5++) {
        w->room_used = 0;
        wild_tune(w, &d, choices[w->tuned_v5].name, choices[w->tuned_v5].values[below(w, 4)]);
        wild_say(w, &d);
    }
}

/* ---- those who act in every batch ---- */

#define THEME(theme) (1u << ((theme) - WILD_AUCTIONS))
enum {
    AUCTIONS = THEME(WILD_AUCTIONS),
    BOOK = THEME(WILD_BOOK),
    MATRIX = THEME(WILD_MATRIX),
    SCORES = THEME(WILD_SCORES),
    BLOCKLIST = THEME(WILD_BLOCKLIST),
    BENCHES = THEME(WILD_BENCHES),
    WORK = AUCTIONS | BOOK | MATRIX | SCORES | BENCHES
};

/* An event that comes with a chance of one in `odds` in logs of its themes, and seldom in others or while its table is empty. */
static const struct habit {
    int event;
    maker *make;
    unsigned themes, odds;
    const char *about;
} habits[] = {
#define HABIT(name, themes, odds, about) {dsdn_EVENT_##name, make_##name, themes, odds, about}
    {dsdn_EVENT_workload_submitted, make_task, WORK, 2, "head"},
    {dsdn_EVENT_workload_submitted, make_task, SCORES, 1, "head"},
    HABIT(bid_placed, WORK, 1, "auction"),
    HABIT(bid_placed, AUCTIONS | MATRIX, 1, "auction"),
    HABIT(model_published, AUCTIONS, 8, "head"),
    HABIT(task_challenged, AUCTIONS, 2, "execution"),
    HABIT(dispute_vote_cast, AUCTIONS, 1, "task_dispute"),
    HABIT(challenge_opened, AUCTIONS | BOOK, 6, "execution"),
    HABIT(bisection_move, WORK, 1, "game"),
    HABIT(bisection_step_proof, WORK, 2, "game"),
    HABIT(workload_failed, WORK, 8, "workload"),
    HABIT(workload_failed, SCORES, 1, "workload"),
    HABIT(workload_cancelled, WORK, 16, "workload"),
    HABIT(delete_requested, AUCTIONS | MATRIX, 30, "auction"),
    HABIT(offer_posted, BOOK, 2, "head"),
    HABIT(order_posted, BOOK, 2, "head"),
    HABIT(quote_cancelled, BOOK, 8, "quote"),
    HABIT(contract_collected, BOOK, 2, "contract"),
    HABIT(contract_cancelled, BOOK, 6, "contract"),
    HABIT(worker_declared, BOOK, 8, "seller"),
    HABIT(result_held, WORK, 1, "matrix_task"),
    HABIT(entry_refuted, MATRIX, 2, "execution"),
    HABIT(attestation_submitted, BENCHES | SCORES, 3, "head"),
    HABIT(whitelist_updated, BENCHES, 5, "head"),
    HABIT(bench_challenge_issued, BENCHES | SCORES, 1, "device"),
    HABIT(bench_result_submitted, BENCHES | SCORES, 1, "device"),
    HABIT(bench_opened, BENCHES | SCORES, 1, "device"),
    HABIT(miner_weight_submitted, BENCHES, 1, "device"),
    HABIT(manifest_declared, BLOCKLIST, 1, "head"),
    HABIT(pointer_blocked, BLOCKLIST, 3, "head"),
    HABIT(pointer_unblocked, BLOCKLIST, 6, "head"),
#undef HABIT
};

static void follow_habit(struct wild *w, const struct habit *h)
{
    struct draft d;
    const bool is_themed = w->theme >= WILD_AUCTIONS && (h->themes & THEME(w->theme));
    if (!one_in(w, is_themed && some(w, h->about) ? h->odds : 200)) return;
    w->room_used = 0;
    wild_empty(w, &d, h->event);
    h->make(w, &d);
    if (one_in(w, 12)) wild_bend(w, &d);
    if (one_in(w, 32)) d.author = (int)a_wallet(w);
    wild_say(w, &d);
}

void play_each(struct wild *w, const char *table, scene *play, unsigned percent)
{
    struct draft d;
    for (uint32_t i = 0; i < facts_table(twin_facts(w->twin), table)->cnt; i++) {
        w->room_used = 0;
        if (below(w, 100) < percent && play(w, &d, i)) wild_say(w, &d);
    }
}

static bool scene_beat(struct wild *w, struct draft *d, uint32_t i)
{
    const uint8_t *id = facts_table(twin_facts(w->twin), "seller")->rows[i]->key.bytes;
    wild_empty(w, d, dsdn_EVENT_node_heartbeat);
    EVENT_OF(d, node_heartbeat)->node_id = id;
    d->author = who(id);
    return true;
}

static bool scene_hire_planned(struct wild *w, struct draft *d, uint32_t i)
{
    const struct fact *workload = facts_table(twin_facts(w->twin), "workload")->rows[i];
    uint8_t node[32];
    if (get(workload, "state") != 0 || get(workload, "deadline") <= w->now || !twin_worker(w->twin, w->now, workload, node)) return false;
    scene_hire(w, d, i);
    if (get(workload, "pricing") && one_in(w, 2)) EVENT_OF(d, workload_assigned)->deadline = w->now + near(w, parameter(w, "answer_ms") / 30);
    return true;
}

static bool scene_first_use(struct wild *w, struct draft *d, uint32_t i)
{
    const struct fact *workload = facts_table(twin_facts(w->twin), "workload")->rows[i];
    return !get_len(workload, "receipt") && get(workload, "escrow") && scene_use(w, d, i);
}

static bool scene_due_claim(struct wild *w, struct draft *d, uint32_t i)
{
    return get(facts_table(twin_facts(w->twin), "receipt")->rows[i], "state") == 2 && scene_claim(w, d, i);
}

void wild_trade(struct wild *w)
{
    founders_tune(w);
    for (size_t i = 0; i < sizeof habits / sizeof *habits; i++) {
        uint64_t times = 1;
        if (is_careless(w) && habits[i].make == make_result_held) times = one_in(w, 8);
        if (is_careless(w) && habits[i].make == make_entry_refuted) times = one_in(w, 12) ? 24 : 0;
        if (is_careless(w) && habits[i].make == make_delete_requested) times = 0;
        while (times--) follow_habit(w, &habits[i]);
    }
    play_each(w, "seller", scene_beat, 90);
    play_each(w, "workload", scene_hire_planned, 90);
    play_each(w, "workload", scene_commit, 60);
    play_each(w, "workload", scene_first_use, 60);
    play_each(w, "receipt", scene_sign, 80);
    play_each(w, "receipt", scene_due_claim, 60);
    if (one_in(w, 150) && !is_careless(w)) w->sleep_ms = 30 * 86400000ull * (1 + below(w, 2)); /* reputations age */
}

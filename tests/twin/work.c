/* work.c: docs/rules/work.md, "Work": what is to be computed, by whom, and what it used. */
#include "tests/twin/rules_v5.h"

#include "tests/twin/rules_v7.h"

static const uint8_t nobody[32];
enum { TRIES = 3 };
static const uint64_t most_steps = 1ull << 35;

static struct fact *workload_said(struct twin *t)
{
    return facts_by_id(&t->facts, "workload", bytes(t, "workload"));
}

static bool object_there(struct twin *t, const char *field)
{
    const struct fact *object = object_of(t, bytes(t, field));
    return object && !is_gone(t, object);
}

static bool zero_or_there(struct twin *t, const char *field)
{
    return same(bytes(t, field), nobody) || object_there(t, field);
}

static bool shape_fits(struct twin *t)
{
    uint64_t kind = number(t, "kind"), steps = number(t, "steps_max");
    bool program = !same(bytes(t, "program"), nobody);
    if (kind == KIND_WASM ? steps < 1 || steps > most_steps || !program : program && kind != KIND_IMAGE)
        return false;
    if (number(t, "cpu") == 0 || number(t, "memory_mb") == 0) return false;
    if (kind == KIND_IMAGE && number(t, "pricing") == BY_AUCTION) return false;
    if (kind == KIND_IMAGE && program && (steps == 0 || number(t, "cpu") != 1)) return false;
    return (number(t, "gpu") != 0) == (kind == KIND_GPU);
}

/* The money that is left goes back to who put it there. */
void escrow_goes_back(struct twin *t, struct fact *workload)
{
    more(account_of(t, get_bytes(workload, "submitter")), "balance", get(workload, "escrow"));
    set(workload, "escrow", 0);
}

uint64_t least_reward(struct twin *t)
{
    return larger(setting(t, "receipt_min"), v3(t) ? setting(t, "work_min") : 0);
}

/* A refusal is free, and a disagreement about a fast run is charged by use. */
static bool is_lenient(struct twin *t, const struct fact *workload)
{
    return v7(t) && get(workload, "kind") == KIND_IMAGE && get(workload, "pricing") == BY_TARIFF;
}

/* The highest stated time that more than half of the stated times reach. */
static uint64_t time_used(const struct fact *workload, const struct fact *execution)
{
    uint64_t stated[3] = {get(execution, "instructions")}, used = 0;
    uint32_t cnt = 1;
    if (get(workload, "second_cpu_ns")) stated[cnt++] = get(workload, "second_cpu_ns");
    if (get(workload, "third_cpu_ns")) stated[cnt++] = get(workload, "third_cpu_ns");
    for (uint32_t i = 0; i < cnt; i++) {
        uint32_t reaching = 0;
        for (uint32_t k = 0; k < cnt; k++) reaching += stated[k] >= stated[i];
        if (2 * reaching > cnt) used = larger(used, stated[i]);
    }
    return used;
}

/* What all its nodes cost for this time, and `before` too, but at most `worth`. */
static uint64_t cost_of_time(struct twin *t, const struct fact *workload, uint64_t time, uint64_t before, wide worth)
{
    wide each = (wide)larger(time, 1) * price_in_force(t, "cycle_price") / 1000000000;
    if (each < least_reward(t)) each = least_reward(t);
    wide all = before + each * get(workload, "replicas");
    return (uint64_t)(all < worth ? all : worth);
}

/* It ends without a result. */
void in_vain(struct twin *t, struct fact *workload, uint64_t state)
{
    wide cycles = (wide)get(workload, "steps_max") * get(workload, "cpu");
    if (cycles == 0 || cycles > UINT64_MAX) cycles = UINT64_MAX;
    wide worth = cycles * price_in_force(t, "cycle_price") / 1000000000;
    if (worth < least_reward(t)) worth = least_reward(t);
    worth *= get(workload, "replicas") > 1 ? get(workload, "replicas") : 1;
    if (worth > get(workload, "escrow")) worth = get(workload, "escrow");
    auction_ends(t, workload);
    uint64_t lost = get(workload, "kind") == KIND_WASM || get(workload, "kind") == KIND_MATRIX ? 0 : (uint64_t)(worth * get(workload, "tries") / TRIES);
    const struct fact *differing = get(workload, "kind") == KIND_IMAGE ? facts_by_id(&t->facts, "execution", workload->key.bytes) : NULL;
    if (differing) {
        const uint64_t claimed = cost_of_time(t, workload, get(differing, "instructions"), lost, worth);
        lost = cost_of_time(t, workload, time_used(workload, differing), lost, worth);
        if (lost != claimed) saw(t, TIME_OUTVOTED);
    }
    less(workload, "escrow", lost);
    more(supply(t), "treasury", lost);
    set(workload, "state", state);
    escrow_goes_back(t, workload);
}

static void lasts_anew(struct twin *t, struct fact *workload)
{
    set(workload, "end_ms", later(t->now, setting(t, "claim_ms")));
    deadline_set(t, CLOCK_TIME, get(workload, "end_ms"), WORKLOAD_END, workload->key.bytes, 32);
}

static bool pricing_fits(struct twin *t)
{
    uint64_t pricing = number(t, "pricing");
    if (given(t, "contract") != (pricing == BY_CONTRACT) || (pricing == BY_CONTRACT && given(t, "model"))) return false;
    if (pricing == BY_AUCTION && number(t, "replicas") > 1) return false;
    return number(t, "kind") == KIND_MATRIX || (number(t, "rows") | number(t, "inner") | number(t, "columns")) == 0;
}

/* The checks of a workload outside a contract. */
static verdict fee_suffices(struct twin *t)
{
    const struct fact *model = given(t, "model") ? facts_by_id(&t->facts, "model", bytes(t, "model")) : NULL;
    uint64_t fee = minus(number(t, "max_fee"), get(or_zeros(model), "royalty"));
    if (number(t, "max_fee") == 0) return unmet("AMOUNT_ZERO");
    if (given(t, "model") && (!model || !same(get_bytes(model, "module"), bytes(t, "module")))) return unmet("MODEL_UNKNOWN");
    if (fee == 0 || fee / larger(number(t, "replicas"), 1) < least_reward(t)) return unmet("REWARD_TOO_SMALL");
    if (number(t, "pricing") == BY_AUCTION) return is_admitted(t, t->author) ? OK : unmet("MARKET_UNLISTED");
    return price_is_missing(t) ? unmet("STALE_PRICE") : OK;
}

verdict workload_submitted(struct twin *t)
{
    static const char *const hashes[] = {"module",  "input",      "store",
                                         "program", "input_hash", "state_root_before", "contract", "model"};
    static const char *const numbers[] = {"kind",     "gpu",       "cpu",      "memory_mb", "disk_gb",
                                          "deadline", "steps_max", "replicas", "consensus", "pricing",   "task_template"};
    uint64_t kind = number(t, "kind"), deadline = number(t, "deadline"), fee = number(t, "max_fee");
    struct key name = key_pair(t->author, bytes(t, "workload")), k = {.len = 32};
    dsdn_tagged("dsdn/workload/2", name.bytes, name.len, k.bytes);
    if (facts_find(&t->facts, "workload", &k)) return CONFLICT;
    if (kind < KIND_WASM || kind > (v6(t) ? KIND_IMAGE : v5(t) ? KIND_MATRIX : KIND_GPU)) return unmet("WORKLOAD_KIND");
    if (!object_there(t, "module") || !zero_or_there(t, "input") || !zero_or_there(t, "store"))
        return unmet("OBJECT_UNKNOWN");
    if (!shape_fits(t) || !pricing_fits(t)) return unmet("WORKLOAD_SHAPE");
    bool auctioned = number(t, "pricing") == BY_AUCTION;
    if (deadline <= t->now + (auctioned ? setting(t, "bid_ms") : 0) || deadline > later(t->now, setting(t, "claim_ms")))
        return unmet("WORKLOAD_DEADLINE");
    verdict v = kind == KIND_MATRIX ? factors_fit(t) : OK;
    if (v) return v;
    if (asset(t, "max_fee") != 0) return unmet("ASSET_UNKNOWN");
    if ((v = number(t, "pricing") == BY_CONTRACT ? contract_covers(t) : fee_suffices(t))) return v;
    uint64_t price = price_of(t, 1);
    if (later(fee, price) > twin_spendable(t, t->now, t->author)) return unmet("BALANCE_TOO_LOW");
    pay_fee(t, t->author, price);
    less(account_of(t, t->author), "balance", fee);
    struct fact *workload = facts_make(&t->facts, "workload", &k);
    put_bytes(workload, "submitter", t->author, 32);
    for (size_t i = 0; i < sizeof hashes / sizeof *hashes; i++)
        put_bytes(workload, hashes[i], bytes(t, hashes[i]), 32);
    for (size_t i = 0; i < sizeof numbers / sizeof *numbers; i++)
        set(workload, numbers[i], number(t, numbers[i]));
    set(workload, "escrow", fee);
    if (has_crew(t, workload) || auctioned) set(workload, "submitted_ms", t->now);
    if (auctioned) round_begins(t, workload);
    if (kind == KIND_MATRIX) matrix_submitted(t, workload);
    lasts_anew(t, workload);
    return OK;
}

/* ---- who computes it ---- */

bool are_apart(struct twin *t, const struct fact *a, const struct fact *b)
{
    const uint8_t *one = get_bytes(a, "operator"), *other = get_bytes(b, "operator");
    return !same(one, other) && affinity_of(t, one, other) == 0;
}

bool is_fit(struct twin *t, const struct fact *node, const struct fact *workload)
{
    const struct fact *worker = facts_by_id(&t->facts, "worker", node->key.bytes);
    if (class_needed(get(workload, "kind")) > get(worker, "programs")) return false;
    if (get(workload, "cpu") > get(worker, "cpu") || get(workload, "gpu") > get(worker, "gpu") ||
        get(workload, "memory_mb") > get(worker, "memory_mb") || get(workload, "disk_gb") > get(node, "capacity_gb"))
        return false;
    return get(node, "tls_not_after") > t->now && get(node, "binding_expiry") > t->now;
}

bool can_compute(struct twin *t, const struct fact *node, const struct fact *workload)
{
    const uint8_t *operator= get_bytes(node, "operator"), *submitter = get_bytes(workload, "submitter");
    const struct fact *second = node_of(t, get_bytes(workload, "second")), *third = node_of(t, get_bytes(workload, "third"));
    if ((second && !are_apart(t, node, second)) || (third && !are_apart(t, node, third))) return false;
    return is_fit(t, node, workload) && !same(node->key.bytes, get_bytes(workload, "node")) && !same(operator, submitter) &&
           affinity_of(t, operator, submitter) == 0;
}

static bool is_exact(const struct fact *workload)
{
    return get(workload, "kind") == KIND_IMAGE && !same(get_bytes(workload, "program"), nobody);
}

verdict worker_declared(struct twin *t)
{
    static const char *const said[] = {"slots", "cpu", "memory_mb", "gpu"};
    struct fact *node = node_of(t, bytes(t, "node_id")), *worker = facts_by_id(&t->facts, "worker", bytes(t, "node_id"));
    bool news = false;
    if (!same(t->author, bytes(t, "node_id"))) return NOT_AUTHORISED;
    if (!node) return unmet("NODE_UNKNOWN");
    if (get(node, "role") != 1) return unmet("NODE_ROLE");
    if (!worker && number(t, "slots") == 0) return NO_EFFECT;
    if (!declaration_covers(t)) return unmet("SLOTS_COMMITTED");
    if (!worker) worker = facts_make(&t->facts, "worker", &node->key);
    if (v3(t) && get(worker, "slots") == 0 && number(t, "slots")) set(worker, "joined_ms", t->now);
    for (size_t i = 0; i < sizeof said / sizeof *said; i++) {
        news |= get(worker, said[i]) != number(t, said[i]);
        set(worker, said[i], number(t, said[i]));
    }
    news |= get(worker, "programs") != class_named(t);
    set(worker, "programs", class_named(t));
    return news ? OK : NO_EFFECT;
}

void settle_workers(struct twin *t)
{
    const struct fact_table *workers = facts_table(&t->facts, "worker"), *workloads = facts_table(&t->facts, "workload");
    for (uint32_t i = 0; i < workers->cnt; i++) {
        struct fact *worker = workers->rows[i];
        const struct fact *node = node_of(t, worker->key.bytes);
        uint64_t busy = 0;
        for (uint32_t k = 0; k < workloads->cnt; k++)
            busy += get(workloads->rows[k], "state") == WORK_ASSIGNED &&
                    (same(get_bytes(workloads->rows[k], "node"), worker->key.bytes) || is_awaited(workloads->rows[k], worker->key.bytes));
        set(worker, "pledges", pledges_of(t, worker->key.bytes));
        set(worker, "busy", busy);
        set(worker, "games", games_of(t, worker->key.bytes));
        set(worker, "on_ring", get(worker, "slots") && get(node, "status") == ACTIVE && get(node, "role") == 1 && !get(node, "retiring") &&
                                   !get(node, "barred_until"));
    }
}

static bool is_heavy(const struct fact *workload)
{
    uint64_t steps = get(workload, "steps_max");
    if (get(workload, "kind") == KIND_WASM) return steps > 1ull << 32;
    return get(workload, "kind") == KIND_GPU || get(workload, "memory_mb") > 512 || steps == 0 ||
           (wide)steps * get(workload, "cpu") > 60000000000;
}

/* Its failures can lead to a downgrade. */
static bool is_watched(struct twin *t, const struct fact *workload)
{
    return v5(t) && get(workload, "pricing") == BY_TARIFF && !has_crew(t, workload) && is_heavy(workload);
}

static unsigned rank_wanted;
/* The workers of that rank that the walk has met. */
static const struct fact *candidates[8];
static uint32_t candidate_cnt;

static bool has_rank(struct twin *t, const struct fact *node, const struct fact *workload)
{
    const struct fact *worker = facts_by_id(&t->facts, "worker", node->key.bytes);
    unsigned rank = 0;
    if (get(worker, "behind_ms") > t->now) rank += 4;
    if (open_busy(t, worker) >= open_slots(t, worker)) rank += 2;
    if (is_heavy(workload) && (get(node, "node_class") != 1 || is_downgraded(t, node->key.bytes))) rank += 1;
    return rank == rank_wanted && open_busy(t, worker) < 4 * open_slots(t, worker) && can_compute(t, node, workload) &&
           is_attested_for(t, node->key.bytes, workload);
}

/* Notes a candidate, and ends the walk when there are enough. */
static bool is_last_candidate(struct twin *t, const struct fact *node, const struct fact *workload)
{
    for (uint32_t i = 0; i < candidate_cnt; i++)
        if (candidates[i] == node) return false;
    if (has_rank(t, node, workload)) candidates[candidate_cnt++] = node;
    return candidate_cnt == (v5(t) ? setting(t, "schedule_candidates") : 1);
}

static const struct fact *planned(struct twin *t, const struct fact *workload)
{
    const struct fact *node = NULL, *crew[3];
    uint8_t text[33], hash[32];
    if (get(workload, "pricing") != BY_TARIFF) return contract_plans(t, workload);
    if (has_crew(t, workload)) return crew_of(t, workload, crew) ? crew[0] : NULL;
    memcpy(text, workload->key.bytes, 32);
    text[32] = (uint8_t)get(workload, "tries");
    if (is_lenient(t, workload)) text[32] += (uint8_t)(get_len(workload, "demoted") / 32);
    dsdn_tagged("dsdn/schedule/2", text, sizeof text, hash);
    candidate_cnt = 0;
    for (rank_wanted = 0; rank_wanted < 8; rank_wanted++) {
        first_worker(t, dsdn_load64_be(hash), is_last_candidate, workload);
        if (candidate_cnt) break;
    }
    for (uint32_t i = 0; i < candidate_cnt; i++)
        if (!node || score_of(t, candidates[i]) > score_of(t, node)) node = candidates[i];
    if (node && node != candidates[0]) saw(t, SCORE_DECIDED);
    return node;
}

bool twin_worker(struct twin *t, uint64_t now, const struct fact *workload, uint8_t node[32])
{
    t->now = now;
    const struct fact *row = planned(t, workload);
    if (row) memcpy(node, row->key.bytes, 32);
    return row != NULL;
}

verdict workload_assigned(struct twin *t)
{
    struct fact *workload = workload_said(t);
    const uint8_t *node = bytes(t, "node");
    uint64_t deadline = number(t, "deadline");
    if (!workload) return unmet("WORKLOAD_UNKNOWN");
    if (get(workload, "state") == WORK_ASSIGNED && same(get_bytes(workload, "node"), node) &&
        get(workload, "due_ms") == deadline)
        return NO_EFFECT;
    if (get(workload, "state") != WORK_QUEUED) return unmet("WORKLOAD_STATE");
    if (deadline <= t->now || deadline > get(workload, "deadline")) return unmet("DEADLINE_PAST");
    const struct fact *next = planned(t, workload);
    if (!next || !same(next->key.bytes, node)) return unmet("NOT_PLANNED");
    if (rank_wanted & 2) saw(t, WORKER_FULL);
    if (is_heavy(workload) && !(rank_wanted & 1)) saw(t, HEAVY_WORK);
    attempt_begins(t, workload, node, deadline);
    return OK;
}

void attempt_begins(struct twin *t, struct fact *workload, const uint8_t *node, uint64_t due_ms)
{
    set(workload, "state", WORK_ASSIGNED);
    put_bytes(workload, "node", node, 32);
    set(workload, "assigned_ms", t->now);
    set(workload, "due_ms", due_ms);
    if (!v3(t)) {
        deadline_set(t, CLOCK_TIME, due_ms, WORK_DUE, workload->key.bytes, 32);
        return;
    }
    set(workload, "begun_ms", clock_now(t));
    deadline_set(t, CLOCK_OBJECTION, attempt_due(workload), WORK_DUE, workload->key.bytes, 32);
    if (has_crew(t, workload)) crew_assigned(t, workload);
}

static void not_due(struct twin *t, struct fact *workload)
{
    if (has_crew(t, workload)) crew_released(t, workload);
    if (v3(t))
        deadline_drop(t, CLOCK_OBJECTION, attempt_due(workload), WORK_DUE, workload->key.bytes, 32);
    else
        deadline_drop(t, CLOCK_TIME, get(workload, "due_ms"), WORK_DUE, workload->key.bytes, 32);
}

/* Its node failed: another one may try, unless it is too late or was tried too often. */
void try_again(struct twin *t, struct fact *workload)
{
    not_due(t, workload);
    if (get(workload, "pricing") == BY_AUCTION) {
        winner_defaults(t, workload);
        return;
    }
    if (has_crew(t, workload)) seals_forgotten(workload);
    if (is_watched(t, workload)) demote(t, workload, get_bytes(workload, "node"));
    more(workload, "tries", 1);
    set(workload, "state", WORK_QUEUED);
    if (get(workload, "tries") < TRIES && get(workload, "deadline") > t->now) return;
    if (get(workload, "tries") == TRIES) saw(t, THIRD_FAILURE);
    if (get(workload, "tries") == TRIES) contract_unserved(t, workload);
    in_vain(t, workload, WORK_FAILED);
}

static void image_refused(struct twin *t, struct fact *workload)
{
    saw(t, IMAGE_REFUSED);
    not_due(t, workload);
    seals_forgotten(workload);
    set(workload, "state", WORK_QUEUED);
    if (get_len(workload, "demoted") == 6 * 32 || get(workload, "deadline") <= t->now) in_vain(t, workload, WORK_FAILED);
}

verdict workload_failed(struct twin *t)
{
    struct fact *workload = workload_said(t);
    if (!workload) return unmet("WORKLOAD_UNKNOWN");
    if (!t->from_authority && !same(t->author, get_bytes(workload, "node")) && !is_awaited(workload, t->author))
        return NOT_AUTHORISED;
    bool stranded = get(workload, "pricing") == BY_CONTRACT && !running_contract(t, workload);
    if (get(workload, "state") == WORK_QUEUED && (get(workload, "deadline") <= t->now || stranded)) {
        in_vain(t, workload, WORK_FAILED);
        return OK;
    }
    if (get(workload, "state") != WORK_ASSIGNED) return unmet("WORKLOAD_STATE");
    if (!t->from_authority && !input_is_gone(t, workload)) submitter_fined(t, workload);
    bool refuses = !t->from_authority && number(t, "code") == 2 && is_lenient(t, workload);
    if (has_crew(t, workload) && !t->from_authority && !crew_member_declines(t, workload)) return OK;
    if (refuses && !has_crew(t, workload)) demote(t, workload, t->author);
    if (refuses)
        image_refused(t, workload);
    else
        try_again(t, workload);
    return OK;
}

verdict workload_cancelled(struct twin *t)
{
    struct fact *workload = workload_said(t);
    if (!workload) return unmet("WORKLOAD_UNKNOWN");
    if (!same(t->author, get_bytes(workload, "submitter"))) return NOT_AUTHORISED;
    if (get(workload, "state") != WORK_QUEUED || get(row_of(t, "auction", workload->key.bytes), "bids")) return unmet("WORKLOAD_STATE");
    in_vain(t, workload, WORK_CANCELLED);
    return OK;
}

/* ---- what came out ---- */

static bool result_fits(struct twin *t, const struct fact *workload)
{
    uint64_t steps = number(t, "instructions");
    bool trace = !same(bytes(t, "trace_root"), nobody);
    if (same(bytes(t, "output_hash"), nobody)) return false;
    const struct fact *task = facts_by_id(&t->facts, "matrix_task", workload->key.bytes);
    if (task && number(t, "output_bytes") != 4 * get(task, "m") * get(task, "n")) return false;
    if (is_exact(workload))
        return same(bytes(t, "trace_root"), get_bytes(workload, "program")) && same(bytes(t, "input_hash"), get_bytes(workload, "input_hash")) &&
               same(bytes(t, "state_root_before"), get_bytes(workload, "state_root_before")) && number(t, "instructions") <= get(workload, "steps_max");
    if (get(workload, "kind") != KIND_WASM) return !trace;
    return same(bytes(t, "input_hash"), get_bytes(workload, "input_hash")) &&
           same(bytes(t, "state_root_before"), get_bytes(workload, "state_root_before")) && steps >= 2 &&
           steps <= get(workload, "steps_max") + 1 && trace;
}

/* What others say to the result of this event; `seal` is what its author would have said as one of them. */
static enum consent consent_said(struct twin *t, const struct fact *workload, uint8_t seal[32])
{
    static const char *const hashes[] = {"output_hash", "state_root_after", "trace_root"};
    struct key nowhere = key_of("", 1);
    struct fact *said = facts_make(&t->facts, "execution", &nowhere);
    for (unsigned i = 0; i < 3; i++) put_bytes(said, hashes[i], bytes(t, hashes[i]), 32);
    set(said, "output_bytes", number(t, "output_bytes"));
    set(said, "instructions", number(t, "instructions"));
    enum consent consent = consent_to(workload, said);
    sealed(t->author, workload->key.bytes, said, seal);
    facts_drop(&t->facts, "execution", said);
    return consent;
}

/* For how long somebody may say that it is false. */
static void open_result(struct twin *t, const struct fact *workload, struct fact *execution)
{
    wide window = (wide)setting(t, "challenge_ms") + get(execution, "instructions") / 4000 +
                  (((wide)get(execution, "output_bytes") * setting(t, "challenge_mb_ms")) >> 20);
    if (window > setting(t, "challenge_max_ms")) window = setting(t, "challenge_max_ms");
    uint64_t until = later(clock_now(t), is_put_to_vote(workload) ? setting(t, "challenge_ms") : (uint64_t)window);
    set(execution, "until_ms", until);
    deadline_set(t, CLOCK_OBJECTION, until, RESULT_FINAL, workload->key.bytes, 32);
    for (unsigned seat = 0; seat < 3; seat++)
        if (liable(execution) >> seat & 1) answers_until(t, seat_node(workload, seat), seat_operator(workload, execution, seat), until);
}

void result_final(struct twin *t, const uint8_t *subject)
{
    struct fact *execution = facts_by_id(&t->facts, "execution", subject);
    struct fact *workload = facts_by_id(&t->facts, "workload", subject);
    if (!execution) return;
    set(execution, "until_ms", 0);
    if (get(workload, "pricing") != BY_AUCTION) return;
    auction_ends(t, workload);
    surplus_returns(t, workload);
}

static void receipt_void(struct twin *t, struct fact *row, const char *column)
{
    struct fact *receipt = facts_by_id(&t->facts, "receipt", get_bytes(row, column));
    if (receipt) receipt_refuted(t, receipt);
    put_zero(row, column);
}

void result_void(struct twin *t, const uint8_t *key)
{
    struct fact *workload = facts_by_id(&t->facts, "workload", key);
    struct fact *execution = facts_by_id(&t->facts, "execution", key);
    if (get(workload, "pricing") == BY_AUCTION) {
        auction_voided(t, workload);
        return;
    }
    receipt_void(t, workload, "receipt");
    receipt_void(t, execution, "receipt2");
    receipt_void(t, execution, "receipt3");
    set(workload, "state", WORK_FAILED);
    escrow_goes_back(t, workload);
}

void result_refuted(struct twin *t, const uint8_t *key)
{
    struct fact *execution = facts_by_id(&t->facts, "execution", key);
    result_void(t, key);
    deadline_drop(t, CLOCK_OBJECTION, get(execution, "until_ms"), RESULT_FINAL, key, 32);
    facts_drop(&t->facts, "execution", execution);
}

verdict execution_committed(struct twin *t)
{
    struct fact *workload = workload_said(t);
    uint8_t commitment[32];
    if (!workload) return unmet("WORKLOAD_UNKNOWN");
    if (!same(t->author, get_bytes(workload, "node"))) return NOT_AUTHORISED;
    dsdn_tagged("dsdn/commitment/2", t->payload, t->len, commitment);
    struct fact *execution = facts_by_id(&t->facts, "execution", workload->key.bytes);
    if (execution) return same(get_bytes(execution, "commitment"), commitment) ? NO_EFFECT : CONFLICT;
    if (get(workload, "state") != WORK_ASSIGNED) return unmet("WORKLOAD_STATE");
    if (!result_fits(t, workload)) return unmet("COMMITMENT_SHAPE");
    const struct fact *node = node_of(t, t->author);
    uint64_t stake = stake_of(t, node->key.bytes, owner_of(node), get(node, "role"));
    if (stake < minimum(t, node)) return unmet(stake == 0 ? "STAKE_MISSING" : "STAKE_BELOW_MINIMUM");
    bool has_judge = get(workload, "kind") == KIND_WASM;
    uint8_t seal[32];
    enum consent consent = consent_said(t, workload, seal);
    if (consent == AGREES) saw(t, v3(t) ? CREW_AGREED : NODES_AGREED);
    uint8_t nodes[2][32];
    bool differs = has_crew(t, workload) && consent != AGREES, ends = differs && is_lenient(t, workload) && !is_exact(workload);
    if (differs && awaited(workload, nodes)) return unmet("RESULTS_MISSING");
    if (differs && !ends) {
        saw(t, CREW_DIFFERED);
        for (unsigned seat = 0; seat < 3; seat++)
            if (!is_zero(seat_node(workload, seat))) demote(t, workload, seat_node(workload, seat));
        try_again(t, workload);
        return OK;
    }
    if (!ends && !has_judge && consent == ALONE) return unmet("RESULTS_MISSING");
    if (!ends && !has_judge && consent == DIFFERS) {
        bool stays = get(workload, "replicas") == 2 && same(get_bytes(workload, "third"), nobody);
        put_bytes(workload, "third", stays ? t->author : nobody, 32);
        put_bytes(workload, "third_result", stays ? seal : nobody, 32);
        if (!stays) put_bytes(workload, "second", nobody, 32);
        if (!stays) put_bytes(workload, "second_result", nobody, 32);
        saw(t, NODES_DIFFERED);
        try_again(t, workload);
        return OK;
    }
    execution = facts_make(&t->facts, "execution", &workload->key);
    put_bytes(execution, "commitment", commitment, 32);
    put_bytes(execution, "operator", get_bytes(node_of(t, t->author), "operator"), 32);
    put_bytes(execution, "output_hash", bytes(t, "output_hash"), 32);
    put_bytes(execution, "state_root_after", bytes(t, "state_root_after"), 32);
    put_bytes(execution, "trace_root", bytes(t, "trace_root"), 32);
    set(execution, "output_bytes", number(t, "output_bytes"));
    set(execution, "instructions", number(t, "instructions"));
    if (ends) {
        saw(t, FAST_RUN_DIFFERED);
        not_due(t, workload);
        in_vain(t, workload, WORK_FAILED);
        return OK;
    }
    if (has_crew(t, workload))
        set(execution, "agreeing", 2u * has_same_result(workload, execution, false) + 4u * has_same_result(workload, execution, true));
    if ((has_judge && (v3(t) || consent != AGREES)) || is_put_to_vote(workload)) open_result(t, workload, execution);
    if (get(workload, "kind") == KIND_MATRIX) matrix_committed(t, workload, execution);
    if (get(workload, "pricing") == BY_AUCTION) auction_delivered(t, workload);
    if (is_watched(t, workload)) heavy_work_done(t, workload);
    set(workload, "state", WORK_DONE);
    set(workload, "done_ms", t->now);
    not_due(t, workload);
    deadline_drop(t, CLOCK_TIME, get(workload, "end_ms"), WORKLOAD_END, workload->key.bytes, 32);
    lasts_anew(t, workload);
    return OK;
}

/* ---- what it used ---- */

struct use {
    const char *field, *price;
    wide most;
    uint64_t unit; /* of which there is a price */
};

verdict usage_proof_submitted(struct twin *t)
{
    struct fact *workload = workload_said(t);
    uint64_t start = number(t, "period_start"), end = number(t, "period_end");
    if (!workload) return unmet("WORKLOAD_UNKNOWN");
    if (!same(t->author, get_bytes(workload, "node"))) return NOT_AUTHORISED;
    if (get(workload, "state") != WORK_DONE) return unmet("WORKLOAD_STATE");
    if (!same(get_bytes(workload, "receipt"), nobody)) return unmet("USAGE_KNOWN");
    if (start < get(workload, "assigned_ms") || end <= start || end > get(workload, "done_ms"))
        return unmet("USAGE_PERIOD");
    struct fact *execution = facts_by_id(&t->facts, "execution", workload->key.bytes);
    wide ms = end - start, sum = 0;
    wide ns = ms * 10000000, asked = get(workload, "steps_max"), output = get(execution, "output_bytes");
    const struct use uses[] = {
        {"cycles", "cycle_price", (asked && asked < ns ? asked : ns) * get(workload, "cpu"), 1000000000},
        {"memory_byte_s", "memory_price", (ms + 999) / 1000 * get(workload, "memory_mb") << 20,
         (1ull << 30) * 3600},
        {"network_out", "network_price", output < 1 << 24 ? output : 1 << 24, 1ull << 30},
        {"gpu_cycles", "gpu_price", ms * get(workload, "gpu") * 100000000, 1000000000},
    };
    for (unsigned i = 0; i < 4; i++) {
        bool counted = i == 0 && (get(workload, "kind") == KIND_WASM || is_exact(workload));
        uint64_t used = number(t, uses[i].field);
        if (counted ? used != get(execution, "instructions") : used > uses[i].most)
            return unmet("USAGE_RANGE");
        sum += (wide)used * price_in_force(t, uses[i].price) / uses[i].unit;
    }
    uint64_t each = minus(get(workload, "escrow"), royalty_of(t, workload)) / (get(workload, "replicas") > 1 ? get(workload, "replicas") : 1);
    if (sum < least_reward(t)) sum = least_reward(t);
    bool auctioned = get(workload, "pricing") == BY_AUCTION;
    if (auctioned) sum = get(workload, "price");
    uint64_t reward = sum > each ? each : (uint64_t)sum;
    bool agrees = consent_to(workload, execution) == AGREES;
    const uint8_t *const nodes[] = {t->author, get_bytes(workload, "second"), get_bytes(workload, "third")};
    struct fact *receipts[3] = {NULL};
    if (reward == 0 || (!v3(t) && reward < setting(t, "receipt_min"))) return unmet("REWARD_TOO_SMALL");
    for (int check = 1; check >= 0; check--)
        for (int i = 0; i < 3; i++) {
            struct debt debt = {.kind = 2,
                                .reward = reward,
                                .since_ms = start,
                                .workload = workload->key.bytes,
                                .node = nodes[i],
                                .payer = get_bytes(workload, "submitter")};
            if (i > 0 && !(agrees && has_same_result(workload, execution, i == 2))) continue;
            if (check && receipt_known(t, &debt)) return LIMIT;
            if (check) continue;
            less(workload, "escrow", reward);
            receipts[i] = receipt_new(t, &debt);
            put_bytes(receipts[i], "commitment", get_bytes(execution, "commitment"), 32);
            set(receipts[i], "agreed", agrees);
            set(receipts[i], "market", auctioned);
        }
    put_bytes(workload, "receipt", receipts[0]->key.bytes, 32);
    for (int i = 1; i < 3 && get(execution, "agreeing"); i++)
        if (receipts[i]) put_bytes(execution, i == 2 && receipts[1] ? "receipt3" : "receipt2", receipts[i]->key.bytes, 32);
    if (!auctioned || get(execution, "until_ms") == 0) surplus_returns(t, workload);
    return OK;
}

/* ---- deadlines ---- */

void work_due(struct twin *t, const uint8_t *subject)
{
    struct fact *workload = facts_by_id(&t->facts, "workload", subject);
    if (!workload || get(workload, "state") != WORK_ASSIGNED) return;
    if ((v3(t) ? attempt_due(workload) : get(workload, "due_ms")) > clock_now(t)) return;
    if (v3(t)) {
        mark_silent(t, workload);
        contract_missed(t, workload);
    } else if (get(workload, "due_ms") >= get(workload, "assigned_ms") + setting(t, "answer_ms") / 30 &&
        get(head(t), "resumed_ms") <= get(workload, "assigned_ms")) {
        set(facts_by_id(&t->facts, "worker", get_bytes(workload, "node")), "behind_ms", later(t->now, setting(t, "answer_ms")));
        saw(t, WORKER_SILENT);
    }
    try_again(t, workload);
}

void workload_end(struct twin *t, const uint8_t *subject)
{
    struct fact *workload = facts_by_id(&t->facts, "workload", subject);
    struct fact *execution = facts_by_id(&t->facts, "execution", subject);
    if (!workload) return;
    bool awarded = get(workload, "pricing") == BY_AUCTION && get(workload, "state") == WORK_ASSIGNED;
    if ((execution && get(execution, "until_ms")) || game_about(t, subject) || awarded) {
        lasts_anew(t, workload);
        return;
    }
    not_due(t, workload);
    if (get(workload, "state") != WORK_DONE) in_vain(t, workload, WORK_FAILED);
    escrow_goes_back(t, workload);
    matrix_forgotten(t, subject);
    facts_drop(&t->facts, "workload", workload);
    if (execution) facts_drop(&t->facts, "execution", execution);
}

/* game.c: docs/rules/game.md: results that somebody doubts, and workloads that several nodes compute. */
#include "tests/twin/rules_v6.h"

#include <stdlib.h>

static const uint8_t nobody[32];
enum { WEB_ASSEMBLY = 1 };
enum { MOVES_GAS = 3800000 }; /* what a challenger who loses pays for under 3.0.0 */
enum { PAGE = 4096, LEVELS = 20, EXTENT = 8 + 32 };

/* ---- wasm.md, as far as a game needs it ---- */

/* The node of a tree over pages: zero when there is nothing below it but zeros. */
static void tree_node(const uint8_t *all, uint64_t len, unsigned level, uint64_t number, uint8_t out[32])
{
    uint64_t first = (number << level) * PAGE;
    uint8_t text[1 + PAGE] = {(uint8_t)level};
    uint32_t size = level ? 64 : PAGE;
    memset(out, 0, 32);
    if (first >= len) return;
    if (level) {
        tree_node(all, len, level - 1, 2 * number, text + 1);
        tree_node(all, len, level - 1, 2 * number + 1, text + 33);
    } else
        memcpy(text + 1, all + first, len - first < PAGE ? len - first : PAGE);
    for (uint32_t i = 0; i < size; i++)
        if (text[1 + i]) {
            dsdn_sha256(text, 1 + size, out);
            return;
        }
}

void trace_hash(const uint8_t *roots, uint32_t cnt, uint8_t out[32])
{
    uint8_t text[EXTENT];
    dsdn_store64(text, 32ull * cnt);
    tree_node(roots, 32ull * cnt, LEVELS, 0, text + 8);
    dsdn_tagged("dsdn/wasm/trace/1", text, sizeof text, out);
}

/* The state before the first step. */
static void start(const uint8_t *program, uint64_t steps_max, const uint8_t *input, const uint8_t *store,
                  uint8_t out[32])
{
    uint8_t text[32 + 8 + 32 + 32];
    memcpy(text, program, 32);
    dsdn_store64(text + 32, steps_max);
    memcpy(text + 40, input, 32);
    memcpy(text + 72, store, 32);
    dsdn_tagged("dsdn/wasm/start/1", text, sizeof text, out);
}

void first_state(const uint8_t *witness, uint8_t before[32], uint8_t after[32])
{
    const uint8_t *program = witness + 1, *input = program + 4 * EXTENT + 8, *store = input + EXTENT;
    uint8_t hashes[3][32], text[8 + 8 + 4 + 4 + 32 + 8 * EXTENT] = {1}, *areas = text + 56;
    dsdn_tagged("dsdn/wasm/program/1", program, 4 * EXTENT, hashes[0]);
    dsdn_tagged("dsdn/wasm/bytes/1", input, EXTENT, hashes[1]);
    dsdn_tagged("dsdn/wasm/bytes/1", store, EXTENT, hashes[2]);
    start(hashes[0], dsdn_load64(input - 8), hashes[1], hashes[2], before);
    memcpy(text + 8, input - 8, 8); /* step 1 done, steps_max */
    text[16] = 1;                   /* at cell 1, the frame at slot 0 */
    memcpy(text + 24, hashes[2], 32);
    memcpy(areas, program, EXTENT);                           /* CODE */
    memcpy(areas + EXTENT, program + EXTENT, EXTENT);         /* CONST */
    memcpy(areas + 2 * EXTENT, input, EXTENT);                /* INPUT; STACK is empty */
    memcpy(areas + 4 * EXTENT, program + 2 * EXTENT, EXTENT); /* VARS */
    memcpy(areas + 5 * EXTENT, program + 3 * EXTENT, EXTENT); /* MEMORY; OUTPUT is empty */
    memcpy(areas + 7 * EXTENT, store, EXTENT);                /* STORE */
    dsdn_tagged("dsdn/wasm/run/1", text, sizeof text, after);
}

void twin_borrow_judge(struct twin *t, step_judge *borrowed)
{
    t->judge = borrowed;
}

static bool judged_step(struct twin *t, const uint8_t *before, const uint8_t *witness, uint32_t len, uint8_t after[32])
{
    uint8_t said[32];
    if (t->judge && len && witness[0] != 0) return t->judge(v6(t), before, witness, len, after);
    if (len != FIRST_WITNESS || witness[0] != 0) return false;
    first_state(witness, said, after);
    return same(said, before);
}

/* ---- stages ---- */

enum stage { LIST, PICK, STEP, MOOT };

static enum stage stage_of(struct twin *t, const struct fact *game)
{
    const struct fact *execution = facts_by_id(&t->facts, "execution", get_bytes(game, "workload"));
    if (!execution || !(liable(execution) >> get(game, "seat") & 1)) return MOOT;
    if (!same(get_bytes(game, "list"), nobody)) return PICK;
    return get(game, "moves") && get(game, "hi") - get(game, "lo") == 1 ? STEP : LIST;
}

uint64_t game_part(const struct fact *game)
{
    uint64_t steps = get(game, "hi") - get(game, "lo"), part = 1ull << 16;
    if (get(game, "moves") < 2) return 1ull << 24;
    while (part > 1 && part >= steps) part >>= 8;
    return part;
}

uint64_t game_parts(const struct fact *game)
{
    return (get(game, "hi") - get(game, "lo") + game_part(game) - 1) / game_part(game);
}

uint64_t games_of(struct twin *t, const uint8_t *node)
{
    const struct fact_table *games = facts_table(&t->facts, "game");
    uint64_t cnt = 0;
    for (uint32_t i = 0; i < games->cnt; i++) cnt += same(get_bytes(games->rows[i], "node"), node);
    return cnt;
}

static void turn(struct twin *t, struct fact *game)
{
    if (get(game, "due_ms"))
        deadline_drop(t, CLOCK_OBJECTION, get(game, "due_ms"), TURN_END, game->key.bytes, 32);
    set(game, "moved_ms", clock_now(t));
    set(game, "late", 0);
    uint64_t times = same(get_bytes(game, "list"), nobody) ? games_of(t, get_bytes(game, "node")) : 1;
    set(game, "due_ms", later(clock_now(t), times * (setting(t, "turn_ms") + get(game, "hi") / 4000)));
    deadline_set(t, CLOCK_OBJECTION, get(game, "due_ms"), TURN_END, game->key.bytes, 32);
}

/* The lowest liable seat defends the whole run.  Before 3.0.0 that is always the assigned node. */
static void defence_begins(struct twin *t, struct fact *game)
{
    const struct fact *workload = facts_by_id(&t->facts, "workload", get_bytes(game, "workload"));
    const struct fact *execution = facts_by_id(&t->facts, "execution", get_bytes(game, "workload"));
    uint8_t ends[2][32], text[8 + 8 + 32 + 32];
    unsigned seat = 0;
    while (!(liable(execution) >> seat & 1)) seat++;
    start(get_bytes(workload, "program"), get(workload, "steps_max"), get_bytes(workload, "input_hash"),
          get_bytes(workload, "state_root_before"), ends[0]);
    dsdn_store64(text, get(execution, "instructions"));
    dsdn_store64(text + 8, get(execution, "output_bytes"));
    memcpy(text + 16, get_bytes(execution, "output_hash"), 32);
    memcpy(text + 48, get_bytes(execution, "state_root_after"), 32);
    dsdn_tagged("dsdn/wasm/end/1", text, sizeof text, ends[1]);
    set(game, "seat", seat);
    set(game, "pending", liable(execution) & ~(1ull << seat));
    put_bytes(game, "node", seat_node(workload, seat), 32);
    put_bytes(game, "operator", seat_operator(workload, execution, seat), 32);
    set(game, "lo", 0);
    set(game, "hi", get(execution, "instructions"));
    put_bytes(game, "root_lo", ends[0], 32);
    put_bytes(game, "root_hi", ends[1], 32);
    put_zero(game, "list");
    set(game, "list_ordinal", 0);
    set(game, "moves", 0);
    turn(t, game);
}

static bool defends(struct twin *t, const struct fact *game)
{
    const uint8_t *operator= get_bytes(game, "operator");
    const struct fact *node = node_of(t, get_bytes(game, "node"));
    return same(t->author, operator) ||
           (same(t->author, get_bytes(game, "node")) && node && same(get_bytes(node, "operator"), operator));
}

bool game_about(struct twin *t, const uint8_t *workload)
{
    const struct fact_table *games = facts_table(&t->facts, "game");
    for (uint32_t i = 0; i < games->cnt; i++)
        if (same(get_bytes(games->rows[i], "workload"), workload)) return true;
    return false;
}

bool game_against(struct twin *t, const uint8_t *node, const uint8_t *operator)
{
    const struct fact_table *games = facts_table(&t->facts, "game");
    for (uint32_t i = 0; i < games->cnt; i++)
        if (same(get_bytes(games->rows[i], "node"), node) &&
            same(get_bytes(games->rows[i], "operator"), operator))
            return true;
    return false;
}

/* ---- verdicts ---- */

static void gets(struct twin *t, const uint8_t *who, uint64_t units)
{
    if (facts_by_id(&t->facts, "account", who))
        more(account_of(t, who), "balance", units);
    else
        more(supply(t), "treasury", units);
}

static void over(struct twin *t, struct fact *game)
{
    deadline_drop(t, CLOCK_OBJECTION, get(game, "due_ms"), TURN_END, game->key.bytes, 32);
    gets(t, get_bytes(game, "challenger"), get(game, "bond"));
    facts_drop(&t->facts, "game", game);
}

static uint64_t costs(struct twin *t, const struct fact *game)
{
    return (uint64_t)((wide)get(game, "bond") * setting(t, "slash_accusation_bps") / 10000);
}

static void challenger_loses(struct twin *t, struct fact *game)
{
    uint64_t owed = costs(t, game);
    saw(t, ACCUSED_WRONGLY);
    uint64_t fee = smaller(owed, MOVES_GAS * setting(t, "gas_price_min"));
    if (fee) divide_fee(t, fee);
    if (fee) saw(t, MOVES_PAID);
    gets(t, get_bytes(game, "operator"), owed - fee);
    less(game, "bond", owed);
    over(t, game);
}

static void defence_ends(struct twin *t, struct fact *game)
{
    if (!facts_by_id(&t->facts, "execution", get_bytes(game, "workload"))) {
        over(t, game);
        return;
    }
    saw(t, NEXT_DEFENDER);
    defence_begins(t, game);
}

static void seat_has_lost(struct twin *t, struct fact *game)
{
    struct fact *execution = facts_by_id(&t->facts, "execution", get_bytes(game, "workload"));
    set(execution, "lost", get(execution, "lost") | 1ull << get(game, "seat"));
    (liable(execution) ? result_void : result_refuted)(t, get_bytes(game, "workload"));
    defence_ends(t, game);
}

static void slash_for_silence(struct twin *t, const struct fact *game)
{
    const uint8_t *id = get_bytes(game, "node"), *operator= get_bytes(game, "operator");
    struct fact *worker = facts_by_id(&t->facts, "worker", id), *node = node_of(t, id);
    uint64_t assigned = get(facts_by_id(&t->facts, "workload", get_bytes(game, "workload")), "assigned_ms");
    if (get(worker, "silenced_ms") >= assigned) return;
    set(worker, "silenced_ms", t->now);
    saw(t, SILENCE_SLASHED);
    if (get(node, "fault1_ms") < assigned) {
        worker_slashed(t, id, operator, setting(t, "slash_fraud_bps"));
        return;
    }
    stake_slashed(t, id, operator, minus(setting(t, "slash_fraud_bps"), setting(t, "slash_liveness_bps")));
    judge(t, node);
}

/* Under 3.0.0 a party loses only when an overdue turn ends too. */
static void turn_missed(struct twin *t, struct fact *game, enum stage stage)
{
    if (!get(game, "late")) {
        saw(t, TURN_LATE);
        if (stage != PICK) result_void(t, get_bytes(game, "workload"));
        set(game, "late", 1);
        set(game, "due_ms", clock_after(t, "liveness_timeout_ms"));
        deadline_set(t, CLOCK_OBJECTION, get(game, "due_ms"), TURN_END, game->key.bytes, 32);
    } else if (stage == PICK) {
        challenger_loses(t, game);
    } else {
        slash_for_silence(t, game);
        seat_has_lost(t, game);
    }
}

static void defender_loses(struct twin *t, struct fact *game)
{
    uint64_t owed = costs(t, game);
    uint64_t taken = worker_slashed(t, get_bytes(game, "node"), get_bytes(game, "operator"),
                                      setting(t, "slash_fraud_bps"));
    if (owed > taken) owed = taken;
    if (taken) saw(t, FRAUD_SLASHED);
    if (facts_by_id(&t->facts, "account", get_bytes(game, "challenger"))) {
        less(supply(t), "treasury", owed);
        gets(t, get_bytes(game, "challenger"), owed);
    }
    seat_has_lost(t, game);
}

void turn_end(struct twin *t, const uint8_t *subject)
{
    struct fact *game = facts_by_id(&t->facts, "game", subject);
    if (!game) return;
    enum stage stage = stage_of(t, game);
    if (stage == MOOT) {
        saw(t, GAME_MOOT);
        defence_ends(t, game);
    } else if (v3(t)) {
        turn_missed(t, game, stage);
    } else if (get(head(t), "resumed_ms") > get(game, "moved_ms")) {
        saw(t, TURN_SPARED);
        turn(t, game);
    } else if (stage == PICK)
        challenger_loses(t, game);
    else
        defender_loses(t, game);
}

/* ---- events ---- */

verdict challenge_opened(struct twin *t)
{
    struct key name = key_pair(t->author, bytes(t, "challenge")), k = {.len = 32};
    dsdn_tagged("dsdn/game/2", name.bytes, name.len, k.bytes);
    struct fact *game = facts_find(&t->facts, "game", &k);
    if (game) return same(get_bytes(game, "workload"), bytes(t, "workload")) ? NO_EFFECT : CONFLICT;
    const struct fact *execution = facts_by_id(&t->facts, "execution", bytes(t, "workload"));
    uint64_t bond = number(t, "bond");
    if (!execution || get(execution, "until_ms") == 0) return unmet("RESULT_FINAL");
    struct fact *workload = facts_by_id(&t->facts, "workload", bytes(t, "workload"));
    if (get(workload, "kind") != WEB_ASSEMBLY) return unmet("WORKLOAD_KIND");
    if (asset(t, "bond") != 0) return unmet("ASSET_UNKNOWN");
    if (bond != setting(t, "challenge_bond")) return unmet("GAME_BOND");
    if (bond > twin_spendable(t, t->now, t->author)) return unmet("BALANCE_TOO_LOW");
    game = facts_make(&t->facts, "game", &k);
    put_bytes(game, "workload", bytes(t, "workload"), 32);
    put_bytes(game, "challenger", t->author, 32);
    set(game, "bond", bond);
    if (get(workload, "pricing") == BY_AUCTION) set(workload, "challenged", 1);
    less(account_of(t, t->author), "balance", bond);
    defence_begins(t, game);
    return OK;
}

static bool list_belongs(struct twin *t, const struct fact *game)
{
    const uint8_t *roots = bytes(t, "roots");
    uint32_t cnt = count(t, "roots");
    uint8_t trace[32];
    if (cnt != game_parts(game) + 1 || !same(roots, get_bytes(game, "root_lo")) ||
        !same(roots + 32 * (cnt - 1), get_bytes(game, "root_hi")))
        return false;
    if (get(game, "moves")) return true;
    trace_hash(roots, cnt, trace);
    return same(trace,
                get_bytes(facts_by_id(&t->facts, "execution", get_bytes(game, "workload")), "trace_root"));
}

verdict bisection_move(struct twin *t)
{
    struct fact *game = facts_by_id(&t->facts, "game", bytes(t, "game"));
    uint64_t pick = number(t, "pick");
    const uint8_t *roots = bytes(t, "roots");
    uint8_t list[32];
    if (!game) return unmet("GAME_UNKNOWN");
    bool his_turn = pick ? stage_of(t, game) == PICK && same(t->author, get_bytes(game, "challenger"))
                         : stage_of(t, game) == LIST
    &&defends(t, game);
    if (!his_turn || number(t, "lo") != get(game, "lo")) return unmet("GAME_TURN");
    dsdn_tagged("dsdn/wasm/list/1", roots, 32 * count(t, "roots"), list);
    if (pick == 0) {
        if (!list_belongs(t, game)) return unmet("GAME_LIST");
        put_bytes(game, "list", list, 32);
        set(game, "list_ordinal", t->ordinal);
    } else {
        if (pick >= count(t, "roots") || !same(list, get_bytes(game, "list"))) return unmet("GAME_LIST");
        uint64_t lo = get(game, "lo"), hi = get(game, "hi"), part = game_part(game);
        set(game, "lo", lo + (pick - 1) * part);
        set(game, "hi", lo + pick * part < hi ? lo + pick * part : hi);
        put_bytes(game, "root_lo", roots + 32 * (pick - 1), 32);
        put_bytes(game, "root_hi", roots + 32 * pick, 32);
        put_bytes(game, "list", nobody, 32);
    }
    more(game, "moves", 1);
    turn(t, game);
    return OK;
}

verdict bisection_step_proof(struct twin *t)
{
    struct fact *game = facts_by_id(&t->facts, "game", bytes(t, "game"));
    uint8_t after[32];
    if (!game) return unmet("GAME_UNKNOWN");
    if (stage_of(t, game) != STEP || number(t, "lo") != get(game, "lo")) return unmet("GAME_TURN");
    if (!judged_step(t, get_bytes(game, "root_lo"), bytes(t, "witness"), length(t, "witness"), after))
        return unmet("WITNESS");
    if (same(after, get_bytes(game, "root_hi"))) {
        saw(t, STEP_WAS_TRUE);
        challenger_loses(t, game);
    } else {
        saw(t, STEP_WAS_FALSE);
        defender_loses(t, game);
    }
    return OK;
}

/* ---- several nodes ---- */

void sealed(const uint8_t *node, const uint8_t *workload, const struct fact *execution,
                   uint8_t out[32])
{
    uint8_t text[5 * 32 + 2 * 8];
    memcpy(text, node, 32);
    memcpy(text + 32, workload, 32);
    memcpy(text + 64, get_bytes(execution, "output_hash"), 32);
    memcpy(text + 96, get_bytes(execution, "state_root_after"), 32);
    memcpy(text + 128, get_bytes(execution, "trace_root"), 32);
    dsdn_store64(text + 160, get(execution, "output_bytes"));
    dsdn_store64(text + 168, same(text + 128, nobody) ? 0 : get(execution, "instructions"));
    dsdn_tagged("dsdn/result/2", text, sizeof text, out);
}

bool has_same_result(const struct fact *workload, const struct fact *execution, bool third)
{
    const uint8_t *node = get_bytes(workload, third ? "third" : "second");
    uint8_t result[32];
    sealed(node, workload->key.bytes, execution, result);
    return !same(node, nobody) && same(result, get_bytes(workload, third ? "third_result" : "second_result"));
}

enum consent consent_to(const struct fact *workload, const struct fact *execution)
{
    uint64_t replicas = get(workload, "replicas"), needed = get(workload, "consensus") ? replicas : 2;
    uint64_t said = 1, as_well = 1;
    if (replicas < 2) return NOT_ASKED;
    for (int third = 0; third < 2; third++) {
        said += !same(get_bytes(workload, third ? "third" : "second"), nobody);
        as_well += has_same_result(workload, execution, third);
    }
    return as_well >= needed ? AGREES : said < needed ? ALONE : DIFFERS;
}

/* Those that were found before the one that is looked for. */
static const uint8_t *found[2];
static uint32_t found_cnt;
static bool also_behind;

static bool is_further(struct twin *t, const struct fact *node, const struct fact *workload)
{
    const struct fact *first = node_of(t, get_bytes(workload, "node"));
    if ((get(facts_by_id(&t->facts, "worker", node->key.bytes), "behind_ms") > get(workload, "assigned_ms")) && !also_behind) return false;
    if (!can_compute(t, node, workload) || (first && !are_apart(t, node, first))) return false;
    for (uint32_t i = 0; i < found_cnt; i++)
        if (!are_apart(t, node, node_of(t, found[i]))) return false;
    return true;
}

uint32_t twin_further(struct twin *t, uint64_t now, const struct fact *workload, uint8_t nodes[2][32])
{
    uint64_t replicas = get(workload, "replicas");
    uint32_t missing = replicas < 2 ? 0
                                    : (uint32_t)replicas - 1 - !same(get_bytes(workload, "second"), nobody) -
                                          !same(get_bytes(workload, "third"), nobody);
    uint8_t text[33], hash[32];
    if (v3(t)) return awaited(workload, nodes);
    t->now = now;
    memcpy(text, workload->key.bytes, 32);
    text[32] = (uint8_t)(128 + get(workload, "tries"));
    dsdn_tagged("dsdn/schedule/2", text, sizeof text, hash);
    for (found_cnt = 0; found_cnt < missing; found_cnt++) {
        const struct fact *node = NULL;
        for (int pass = 0; pass < 2 && !node; pass++) {
            also_behind = pass;
            node = first_worker(t, dsdn_load64_be(hash), is_further, workload);
        }
        if (!node) break;
        memcpy(nodes[found_cnt], node->key.bytes, 32);
        found[found_cnt] = nodes[found_cnt];
    }
    return found_cnt;
}

verdict redundant_result_posted(struct twin *t)
{
    struct fact *workload = facts_by_id(&t->facts, "workload", bytes(t, "workload"));
    uint8_t nodes[2][32];
    if (v3(t)) return redundant_result_posted_v3(t);
    if (!workload) return unmet("WORKLOAD_UNKNOWN");
    for (int third = 0; third < 2; third++)
        if (same(t->author, get_bytes(workload, third ? "third" : "second")))
            return same(bytes(t, "result"), get_bytes(workload, third ? "third_result" : "second_result"))
                       ? NO_EFFECT
                       : CONFLICT;
    if (get(workload, "state") != 1) return unmet("WORKLOAD_STATE");
    uint32_t cnt = twin_further(t, t->now, workload, nodes);
    bool planned = (cnt > 0 && same(t->author, nodes[0])) || (cnt > 1 && same(t->author, nodes[1]));
    if (!planned) return unmet("NOT_PLANNED");
    bool third = !same(get_bytes(workload, "second"), nobody);
    put_bytes(workload, third ? "third" : "second", t->author, 32);
    put_bytes(workload, third ? "third_result" : "second_result", bytes(t, "result"), 32);
    return OK;
}

/* wild_game.c: results that follow from their workloads, so that nodes can agree on them, and games about
 * them.
 *
 * The run of a wild workload is made up: its states are names of their numbers.  Only the first step is real,
 * because a witness of it needs no program (wasm.md).  So games that go to the first step end by a proof, all
 * others by silence. */
#include "tests/twin/wild_pieces.h"

enum { EXTENT = 40, PROGRAM = 4 * EXTENT };
enum { ASSIGNED = 1, DONE = 2, WEB_ASSEMBLY = 1 };

/* ---- runs ---- */

/* Length and root of an area. */
static void extent(uint64_t number, uint8_t *out)
{
    memset(out, 0, EXTENT);
    out[0] = out[8] = (uint8_t)(1 + number);
}

const uint8_t *wild_program(struct wild *w)
{
    uint8_t text[PROGRAM], *hash = room(w, 32);
    for (uint32_t i = 0; i < 4; i++) extent(i, text + EXTENT * i);
    dsdn_tagged("dsdn/wasm/program/1", text, sizeof text, hash);
    return hash;
}

const uint8_t *wild_bytes(struct wild *w, uint64_t number)
{
    uint8_t text[EXTENT], *hash = room(w, 32);
    extent(number, text);
    dsdn_tagged("dsdn/wasm/bytes/1", text, sizeof text, hash);
    return hash;
}

/* The witness of a workload's first step. */
static void witness_of(struct wild *w, const struct fact *workload, uint8_t out[FIRST_WITNESS])
{
    static const char *const hashes[] = {"input_hash", "state_root_before"};
    uint8_t *at = out + 1;
    out[0] = 0;
    for (uint32_t i = 0; i < 4; i++, at += EXTENT) extent(i, at);
    dsdn_store64(at, get(workload, "steps_max"));
    at += 8;
    for (uint32_t i = 0; i < 2; i++, at += EXTENT) {
        uint64_t number = 0;
        while (number < 4 && !same(wild_bytes(w, number), get_bytes(workload, hashes[i]))) number++;
        extent(number, at);
    }
}

struct run {
    uint64_t lo, hi, part;
    const uint8_t *root_lo, *root_hi, *first; /* first: what it says of the state after one step */
};

static struct dsdn_list roots_of(struct wild *w, const struct run *r)
{
    uint32_t parts = (uint32_t)((r->hi - r->lo + r->part - 1) / r->part);
    uint8_t *roots = room(w, 32 * (parts + 1)), le[8];
    for (uint32_t i = 0; i <= parts; i++) {
        uint64_t step = r->lo + i * r->part;
        dsdn_store64(le, step);
        dsdn_tagged("state", le, 8, roots + 32 * i);
        if (step == 1) memcpy(roots + 32 * i, r->first, 32);
    }
    memcpy(roots, r->root_lo, 32);
    memcpy(roots + 32 * parts, r->root_hi, 32);
    return (struct dsdn_list){roots, parts + 1, 32 * (parts + 1)};
}

/* The trace of what an event says about a workload. */
static void commit_trace(struct wild *w, const struct fact *workload, struct dsdn_ev_execution_committed *e)
{
    uint8_t witness[FIRST_WITNESS], ends[2][32], text[80], *trace = room(w, 32);
    if (e->instructions < 1 || e->instructions > 1ull << 36) return;
    witness_of(w, workload, witness);
    first_state(witness, ends[0], trace);
    dsdn_store64(text, e->instructions);
    dsdn_store64(text + 8, e->output_bytes);
    memcpy(text + 16, e->output_hash, 32);
    memcpy(text + 48, e->state_root_after, 32);
    dsdn_tagged("dsdn/wasm/end/1", text, sizeof text, ends[1]);
    struct run r = {0, e->instructions, 1ull << 24, ends[0], ends[1], trace};
    struct dsdn_list roots = roots_of(w, &r);
    trace_hash(roots.items, roots.count, trace);
    e->trace_root = trace;
}

/* All nodes find this, more or less. */
void wild_result(struct wild *w, const struct fact *workload, struct dsdn_ev_execution_committed *e)
{
    const uint8_t *key = workload->key.bytes;
    bool alone = get(workload, "replicas") < 2, wasm = get(workload, "kind") == WEB_ASSEMBLY;
    e->workload = row_id(w, key);
    e->input_hash = row_id(w, get_bytes(workload, "input_hash"));
    e->state_root_before = row_id(w, get_bytes(workload, "state_root_before"));
    e->output_hash = thing(w, "output", 0);
    e->state_root_after = thing(w, "store", key[0] % 3);
    e->output_bytes = key[1] * 5000ull;
    if (one_in(w, alone ? 4 : wasm ? 12 : 3)) e->state_root_after = thing(w, "store", below(w, 3));
    if (one_in(w, alone ? 12 : 48)) e->output_hash = thing(w, "output", 11); /* 11: zero */
    if (get(workload, "kind") == 5) {
        e->trace_root = row_id(w, get_bytes(workload, "program"));
        e->instructions = one_in(w, 4) ? near(w, get(workload, "steps_max")) : 10;
    }
    if (!wasm) return;
    uint64_t most = get(workload, "steps_max") + 1;
    e->instructions = most < 2 + key[2] % 2u ? most : 2 + key[2] % 2u;
    if (one_in(w, alone ? 4 : 24)) e->instructions = near(w, one_in(w, 2) ? 2 : most);
    commit_trace(w, workload, e);
}

/* ---- several nodes ---- */

static bool fill_post(struct wild *w, struct draft *d, const struct fact *workload, uint32_t number)
{
    struct dsdn_ev_redundant_result_posted *e = EVENT_OF(d, redundant_result_posted);
    struct dsdn_ev_execution_committed result = {.trace_root = memset(room(w, 32), 0, 32)};
    uint8_t nodes[2][32], text[176], *sealed = room(w, 32);
    uint32_t cnt = twin_further(w->twin, w->now, workload, nodes);
    wild_result(w, workload, &result);
    const uint8_t *node = cnt ? nodes[number % cnt] : some_node(w);
    if (get_len(workload, "second") && one_in(w, 4)) node = get_bytes(workload, "second"); /* once more */
    const uint8_t *const parts[] = {node, result.workload, result.output_hash, result.state_root_after,
                                    result.trace_root};
    for (uint32_t i = 0; i < 5; i++) memcpy(text + 32 * i, parts[i], 32);
    dsdn_store64(text + 160, result.output_bytes);
    dsdn_store64(text + 168, result.instructions);
    dsdn_tagged("dsdn/result/2", text, sizeof text, sealed);
    d->author = who(node);
    e->workload = result.workload;
    e->result = sealed;
    return cnt != 0;
}

void make_redundant_result_posted(struct wild *w, struct draft *d)
{
    const struct fact *workload = some_with(w, "workload", "state", ASSIGNED);
    for (uint32_t i = 0; i < 4 && workload && get(workload, "replicas") < 2; i++)
        workload = some_with(w, "workload", "state", ASSIGNED);
    d->author = who(some_node(w));
    EVENT_OF(d, redundant_result_posted)->workload = random_hash(w);
    if (workload && !one_in(w, 24)) fill_post(w, d, workload, (uint32_t)below(w, 2));
}

/* ---- games ---- */

static void fill_challenge(struct wild *w, struct draft *d, const struct fact *execution)
{
    struct dsdn_ev_challenge_opened *e = EVENT_OF(d, challenge_opened);
    d->author = (int)a_wallet(w);
    e->challenge = thing(w, "challenge", below(w, 6));
    e->workload = execution ? row_id(w, execution->key.bytes) : random_hash(w);
    e->kind = (uint8_t)below(w, 4);
    e->bond.units = parameter(w, "challenge_bond");
    if (one_in(w, 12)) e->bond.units++;
    if (one_in(w, 24)) e->bond.asset = 1;
}

void make_challenge_opened(struct wild *w, struct draft *d)
{
    const struct fact *execution = some(w, "execution");
    for (uint32_t i = 0; i < 4 && execution && !get(execution, "until_ms"); i++)
        execution = some(w, "execution");
    fill_challenge(w, d, execution);
}

/* The list of a defender.  Half of them say a false first state. */
static struct dsdn_list list_of(struct wild *w, const struct fact *game)
{
    const struct fact *workload = facts_by_id(twin_facts(w->twin), "workload", get_bytes(game, "workload"));
    uint8_t witness[FIRST_WITNESS], before[32], *first = room(w, 32);
    witness_of(w, workload, witness);
    first_state(witness, before, first);
    /* What was committed to stands; the lie comes where only steps are left. */
    if (game->key.bytes[0] & 1 && get(game, "moves") >= 2) memset(first, 9, 32);
    struct run r = {get(game, "lo"),
                    get(game, "hi"),
                    game_part(game),
                    get_bytes(game, "root_lo"),
                    get_bytes(game, "root_hi"),
                    first};
    return roots_of(w, &r);
}

static void fill_move(struct wild *w, struct draft *d, const struct fact *game)
{
    struct dsdn_ev_bisection_move *e = EVENT_OF(d, bisection_move);
    bool picks = get_len(game, "list") && !same(get_bytes(game, "list"), thing(w, "", 11));
    e->game = row_id(w, game->key.bytes);
    e->lo = get(game, "lo");
    e->roots = list_of(w, game);
    if (picks) e->pick = (uint16_t)(one_in(w, 6) ? 1 + below(w, e->roots.count) : 1);
    d->author = who(get_bytes(game, picks ? "challenger" : one_in(w, 2) ? "node" : "operator"));
    if (one_in(w, 24)) e->roots.count--, e->roots.len -= 32;
    if (one_in(w, 24)) e->lo++;
}

void make_bisection_move(struct wild *w, struct draft *d)
{
    const struct fact *game = one_in(w, 24) ? NULL : some(w, "game");
    d->author = (int)a_wallet(w);
    EVENT_OF(d, bisection_move)->game = random_hash(w);
    if (game) fill_move(w, d, game);
}

static void fill_step(struct wild *w, struct draft *d, const struct fact *game)
{
    struct dsdn_ev_bisection_step_proof *e = EVENT_OF(d, bisection_step_proof);
    const struct fact *workload = facts_by_id(twin_facts(w->twin), "workload", get_bytes(game, "workload"));
    uint8_t *witness = room(w, FIRST_WITNESS);
    witness_of(w, workload, witness);
    if (one_in(w, 6)) witness[below(w, FIRST_WITNESS)] ^= 1;
    e->game = row_id(w, game->key.bytes);
    e->lo = get(game, "lo");
    e->witness = (struct dsdn_view){witness, FIRST_WITNESS - one_in(w, 24)};
    d->author = who(get_bytes(game, one_in(w, 2) ? "node" : "challenger"));
}

void make_bisection_step_proof(struct wild *w, struct draft *d)
{
    const struct fact *game = one_in(w, 24) ? NULL : some(w, "game");
    d->author = (int)a_wallet(w);
    EVENT_OF(d, bisection_step_proof)->game = random_hash(w);
    if (game) fill_step(w, d, game);
}

/* ---- scenes ---- */

static const struct fact *row_at(struct wild *w, const char *table, uint32_t i)
{
    const struct fact_table *rows = facts_table(twin_facts(w->twin), table);
    return i < rows->cnt ? rows->rows[i] : NULL;
}

bool scene_post(struct wild *w, struct draft *d, uint32_t i)
{
    const struct fact *workload = row_at(w, "workload", i / 2);
    wild_empty(w, d, dsdn_EVENT_redundant_result_posted);
    return workload && get(workload, "state") == ASSIGNED && fill_post(w, d, workload, i % 2);
}

bool scene_doubt(struct wild *w, struct draft *d, uint32_t i)
{
    const struct fact *execution = row_at(w, "execution", i / 2);
    wild_empty(w, d, dsdn_EVENT_challenge_opened);
    if (!execution || !get(execution, "until_ms")) return false;
    fill_challenge(w, d, execution);
    return true;
}

/* Who answers for a result wants his stake back. */
bool scene_flee(struct wild *w, struct draft *d, uint32_t i)
{
    const struct fact *game = row_at(w, "game", i);
    wild_empty(w, d, dsdn_EVENT_stake_withdraw_requested);
    if (!game) return false;
    EVENT_OF(d, stake_withdraw_requested)->beneficiary = row_id(w, get_bytes(game, "node"));
    EVENT_OF(d, stake_withdraw_requested)->amount.units = 1 + below(w, 900);
    d->author = who(get_bytes(game, "operator"));
    return true;
}

/* Whatever comes next in a game. */
bool scene_argue(struct wild *w, struct draft *d, uint32_t i)
{
    const struct fact *game = row_at(w, "game", i);
    if (!game) return false;
    bool one = get(game, "moves") && get(game, "hi") - get(game, "lo") == 1;
    wild_empty(w, d, one ? dsdn_EVENT_bisection_step_proof : dsdn_EVENT_bisection_move);
    (one ? fill_step : fill_move)(w, d, game);
    return true;
}

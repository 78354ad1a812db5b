/* stories.c: now and then somebody doubts a result, mostly without cause.
 *
 * Programs of generated workloads are made up: only their first step is real, because a witness of it needs
 * no program.  So challengers always doubt the first part of a run. */
#include "roles/game/queries.h"

#include "log/hash.h"
#include "roles/chain/queries.h"
#include "roles/generator/model.h"
#include "roles/wasm/judge.h"
#include "roles/wasm/machine.h"

/* ---- runs ---- */

/* A program of one page, no input, an empty store. */
static void areas_of(struct dsdn_wasm_extent areas[DSDN_WASM_AREAS])
{
    memset(areas, 0, DSDN_WASM_AREAS * sizeof *areas);
    areas[DSDN_WASM_CODE] = (struct dsdn_wasm_extent){64, {1}};
}

void story_program(struct story_program *out)
{
    struct dsdn_wasm_extent areas[DSDN_WASM_AREAS];
    areas_of(areas);
    dsdn_wasm_program_hash(areas, out->program);
    dsdn_wasm_bytes_hash(&areas[DSDN_WASM_INPUT], out->input_hash);
    dsdn_wasm_bytes_hash(&areas[DSDN_WASM_STORE], out->store_hash);
}

/* What proves the first step of a workload, and the state after it. */
struct first_step {
    uint8_t witness[1 + 160 + 8 + 80], after[32];
};

static uint8_t *put_extent(uint8_t *at, const struct dsdn_wasm_extent *area)
{
    dsdn_store64(at, area->len);
    memcpy(at + 8, area->root, 32);
    return at + 40;
}

static void step_make(const struct dsdn_row_workload *w, struct first_step *out)
{
    static const uint8_t program[] = {DSDN_WASM_CODE, DSDN_WASM_CONST, DSDN_WASM_VARS, DSDN_WASM_MEMORY};
    struct dsdn_wasm_extent areas[DSDN_WASM_AREAS];
    uint8_t before[32], *at = out->witness;
    areas_of(areas);
    *at++ = DSDN_WASM_OF_START;
    for (uint32_t i = 0; i < sizeof program; i++) at = put_extent(at, &areas[program[i]]);
    dsdn_store64(at, w->steps_max);
    put_extent(put_extent(at + 8, &areas[DSDN_WASM_INPUT]), &areas[DSDN_WASM_STORE]);
    dsdn_wasm_start_hash(w->program, w->steps_max, w->input_hash, w->state_root_before, before);
    memset(out->after, 0, 32);
    dsdn_wasm_judge(before, out->witness, sizeof out->witness, out->after);
}

void story_trace(const struct dsdn_row_workload *w, struct dsdn_ev_execution_committed *e, uint8_t trace[32])
{
    uint8_t ends[2][32];
    struct dsdn_wasm_extent roots = {.len = sizeof ends}; /* less than one interval */
    dsdn_wasm_start_hash(w->program, w->steps_max, w->input_hash, w->state_root_before, ends[0]);
    dsdn_wasm_end_hash(e->instructions, e->output_bytes, e->output_hash, e->state_root_after, ends[1]);
    dsdn_wasm_area_root(ends[0], sizeof ends, roots.root);
    dsdn_wasm_trace_hash(&roots, trace);
    e->trace_root = trace;
}

/* ---- games ---- */

enum { ROOTS_MOST = 257 };

/* The defender's list, the same each time.  Of one game in four he lies about the first step. */
static struct dsdn_list list_make(const struct generator *g, const struct dsdn_row_game *game,
                                  const struct first_step *first, uint8_t out[ROOTS_MOST][32])
{
    uint32_t parts = dsdn_game_parts(game);
    uint64_t part = dsdn_game_part(game);
    for (uint32_t i = 1; i < parts; i++)
        content_hash("dsdn/generate/state/1", g->options.seed, game->lo + i * part, out[i]);
    if (part == 1 && !game->lo && game->game[0] & 3) memcpy(out[1], first->after, 32);
    memcpy(out[0], game->root_lo, 32);
    memcpy(out[parts], game->root_hi, 32);
    return (struct dsdn_list){out[0], parts + 1, 32 * (parts + 1)};
}

/* The next word in a game; false: the log is complete. */
static bool go_on(struct generator *g, const struct dsdn_row_game *game)
{
    uint8_t roots[ROOTS_MOST][32];
    struct first_step first;
    struct author *node = &g->nodes[dsdn_node_find(world(g), game->node)].author, *challenger = NULL;
    enum dsdn_game_stage stage = dsdn_game_stage(world(g), game);
    for (uint32_t i = 0; i < OWNER_CNT; i++)
        if (dsdn_equal32(g->owners[i].key.public_key, game->challenger)) challenger = &g->owners[i];
    if (stage == DSDN_GAME_MOOT || !challenger || below(g, 32) == 0) return true; /* silence costs the game */
    if (stage != DSDN_GAME_PICK && !dsdn_game_defends(world(g), game, node->key.public_key)) return true;
    step_make(dsdn_workload_at(world(g), dsdn_workload_find(world(g), game->workload)), &first);
    if (stage == DSDN_GAME_STEP) {
        struct dsdn_ev_bisection_step_proof e = {game->game, game->lo, {first.witness, sizeof first.witness}};
        return put(g, node, dsdn_EVENT_bisection_step_proof, &e);
    }
    struct dsdn_ev_bisection_move e = {.game = game->game,
                                       .lo = game->lo,
                                       .pick = stage == DSDN_GAME_PICK,
                                       .roots = list_make(g, game, &first, roots)};
    return put(g, stage == DSDN_GAME_PICK ? challenger : node, dsdn_EVENT_bisection_move, &e);
}

static bool doubt(struct generator *g, const uint8_t workload[32])
{
    struct author *a = &g->owners[below(g, OWNER_CNT)];
    uint64_t bond = (uint64_t)DSDN_SETTING(world(g), challenge_bond);
    uint8_t name[32], key[32];
    content_hash("dsdn/generate/challenge/1", g->options.seed, g->fact_cnt++, name);
    memcpy(key, workload, 32);
    struct dsdn_ev_challenge_opened e = {.challenge = name, .workload = key, .kind = 1, .bond = {0, bond}};
    return !can_pay(g, a, bond, 0) || put(g, a, dsdn_EVENT_challenge_opened, &e);
}

/* Games are told to their end, or until somebody is silent. */
void story_games(struct generator *g)
{
    enum { TURNS = 9 };
    const struct dsdn_table *results = &world(g)->tables[dsdn_TABLE_execution],
                            *games = &world(g)->tables[dsdn_TABLE_game];
    for (uint32_t row = 0, end = results->row_end; row < end && games->live_cnt < 4; row++)
        if (dsdn_table_live(results, row) && dsdn_execution_at(world(g), row)->until_ms &&
            !dsdn_zero32(dsdn_execution_at(world(g), row)->trace_root) && below(g, 4) == 0 &&
            !doubt(g, dsdn_execution_at(world(g), row)->workload))
            return;
    world(g);
    for (uint32_t row = 0, end = games->row_end; row < end; row++)
        for (uint32_t turn = 0; turn < TURNS && dsdn_table_live(games, row); turn++) {
            struct dsdn_row_game game = *dsdn_game_at(world(g), row);
            if (!go_on(g, &game)) return;
            world(g);
        }
}

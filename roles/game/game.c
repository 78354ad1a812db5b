/* game.c: who doubts a result challenges it, and the two sides narrow it down to one step
 * (docs/formats/games.md).
 *
 * The state holds only the two ends of what is argued about and the hash of the newest list: whoever says
 * something about a list brings it along.  Nothing here looks at a run; only the judge carries out a step. */
#include "log/hash.h"
#include "roles/amount.h"
#include "roles/chain/effects.h"
#include "roles/chain/queries.h"
#include "roles/game/queries.h"
#include "roles/reducers.h"
#include "roles/wasm/judge.h"
#include "roles/wasm/machine.h"
#include "roles/work/effects.h"
#include "roles/work/queries.h"

/* ---- turns ---- */

/* Whose turn it is runs the workload again up to hi.  Anybody can open games, and a node does one after the other: it has as long
 * for each that there is, or enough of them would take the stake of any node. */
static void turn_begins(struct dsdn_context *c, struct dsdn_row_game *g)
{
    uint64_t ms = dsdn_whole(DSDN_SETTING(c->state, turn_ms)) + g->hi / DSDN_WORK_STEPS_A_MS;
    if (dsdn_zero32(g->list)) ms = dsdn_capped_mul(ms, dsdn_worker_games(c->state, g->node, 0));
    g->moved_ms = c->time_ms;
    g->due_ms = dsdn_capped_add(c->time_ms, ms);
    dsdn_deadline_set(c, DSDN_CLOCK_OBJECTION, g->due_ms, DSDN_DEADLINE_turn_end, g->game, 32);
}

static void turn_ends(struct dsdn_context *c, const struct dsdn_row_game *g)
{
    dsdn_deadline_clear(c, DSDN_CLOCK_OBJECTION, g->due_ms, DSDN_DEADLINE_turn_end, g->game, 32);
}

/* ---- verdicts: the row goes, and with it all that it promised ---- */

static void game_ends(struct dsdn_context *c, uint32_t row)
{
    struct dsdn_row_game *g = dsdn_game_edit(c->state, row);
    dsdn_units_free(c->state, &g->bond, g->challenger, g->bond);
    dsdn_worker_games(c->state, g->node, -1);
    dsdn_game_erase(c->state, row);
}

/* What the loser owes the winner, whoever it is: a game costs both sides lists. */
static uint64_t costs_of(const struct dsdn_context *c, const struct dsdn_row_game *g)
{
    return dsdn_bps_of(g->bond, dsdn_whole(DSDN_SETTING(c->state, slash_accusation_bps)));
}

static void challenger_loses(struct dsdn_context *c, uint32_t row)
{
    struct dsdn_row_game *g = dsdn_game_edit(c->state, row);
    dsdn_units_free(c->state, &g->bond, g->operator, costs_of(c, g));
    game_ends(c, row);
}

static void defender_loses(struct dsdn_context *c, uint32_t row)
{
    const struct dsdn_row_game *g = dsdn_game_at(c->state, row);
    uint64_t costs = costs_of(c, g);
    uint64_t taken =
        dsdn_operator_slash(c, g->node, g->operator, dsdn_whole(DSDN_SETTING(c->state, slash_fraud_bps)));
    dsdn_units_award(c->state, g->challenger, costs < taken ? costs : taken);
    dsdn_work_refuted(c, g->workload);
    game_ends(c, row);
}

void dsdn_fire_turn_end(struct dsdn_context *c, const uint8_t subject[72])
{
    uint32_t row = dsdn_game_find(c->state, subject);
    if (row == DSDN_NO_ROW) return;
    const struct dsdn_row_game *g = dsdn_game_at(c->state, row);
    enum dsdn_game_stage stage = dsdn_game_stage(c->state, g);
    if (stage == DSDN_GAME_MOOT)
        game_ends(c, row);
    else if (dsdn_head(c->state)->resumed_ms > g->moved_ms) /* the log was not there to hear him */
        turn_begins(c, dsdn_game_edit(c->state, row));
    else if (stage == DSDN_GAME_PICK)
        challenger_loses(c, row);
    else
        defender_loses(c, row);
}

/* ---- opening ---- */

/* Both ends of the run follow from the log alone. */
static void ends_of_run(struct dsdn_row_game *g, const struct dsdn_row_workload *w,
                        const struct dsdn_row_execution *x)
{
    g->hi = x->instructions;
    dsdn_wasm_start_hash(w->program, w->steps_max, w->input_hash, w->state_root_before, g->root_lo);
    dsdn_wasm_end_hash(x->instructions, x->output_bytes, x->output_hash, x->state_root_after, g->root_hi);
}

dsdn_outcome dsdn_reduce_challenge_opened(struct dsdn_context *c, const struct dsdn_ev_challenge_opened *e)
{
    struct dsdn_state *s = c->state;
    uint8_t key[32];
    dsdn_game_key(c->author, e->challenge, key);
    uint32_t row = dsdn_game_find(s, key);
    if (row != DSDN_NO_ROW)
        return dsdn_equal32(dsdn_game_at(s, row)->workload, e->workload) ? DSDN_RESULT(NO_EFFECT)
                                                                         : DSDN_RESULT(CONFLICT);
    uint32_t execution = dsdn_execution_find_hashed(s, e->workload, c->hash[0]),
             work = dsdn_workload_find(s, e->workload);
    if (execution == DSDN_NO_ROW || work == DSDN_NO_ROW || !dsdn_execution_at(s, execution)->until_ms)
        return DSDN_UNMET(RESULT_FINAL);
    if (e->bond.asset) return DSDN_UNMET(ASSET_UNKNOWN);
    if (e->bond.units != dsdn_whole(DSDN_SETTING(s, challenge_bond))) return DSDN_UNMET(GAME_BOND);
    if (e->bond.units > dsdn_chain_spendable(s, c->author, c->time_ms)) return DSDN_UNMET(BALANCE_TOO_LOW);

    const struct dsdn_row_workload *w = dsdn_workload_at(s, work);
    const struct dsdn_row_execution *x = dsdn_execution_at(s, execution);
    struct dsdn_row_game *g = dsdn_game_edit_indexed(s, dsdn_game_insert(s, key));
    memcpy(g->workload, e->workload, 32);
    memcpy(g->node, w->node, 32);
    memcpy(g->operator, x->operator, 32);
    memcpy(g->challenger, c->author, 32);
    ends_of_run(g, w, x);
    dsdn_units_hold(s, c->author, &g->bond, e->bond.units);
    dsdn_worker_games(s, g->node, 1);
    turn_begins(c, g);
    return DSDN_RESULT(OK);
}

/* ---- lists and picks ---- */

static const uint8_t *root_at(const struct dsdn_list *roots, uint32_t i)
{
    return roots->items + 32 * (size_t)i;
}

static bool list_fits(const struct dsdn_state *s, const struct dsdn_row_game *g,
                      const struct dsdn_list *roots)
{
    uint32_t parts = dsdn_game_parts(g);
    return roots->count == parts + 1ull && dsdn_equal32(root_at(roots, 0), g->root_lo) &&
           dsdn_equal32(root_at(roots, parts), g->root_hi) && (g->moves || dsdn_game_committed(s, g, roots));
}

static void pick_part(struct dsdn_row_game *g, const struct dsdn_list *roots, uint32_t pick)
{
    uint64_t part = dsdn_game_part(g), end = g->lo + part * pick;
    g->lo += part * (pick - 1);
    if (end < g->hi) g->hi = end;
    memcpy(g->root_lo, root_at(roots, pick - 1), 32);
    memcpy(g->root_hi, root_at(roots, pick), 32);
    memset(g->list, 0, 32);
}

dsdn_outcome dsdn_reduce_bisection_move(struct dsdn_context *c, const struct dsdn_ev_bisection_move *e)
{
    struct dsdn_state *s = c->state;
    uint8_t list[32];
    uint32_t row = dsdn_game_find_hashed(s, e->game, c->hash[0]);
    if (row == DSDN_NO_ROW) return DSDN_UNMET(GAME_UNKNOWN);
    const struct dsdn_row_game *known = dsdn_game_at(s, row);
    bool lists = !e->pick;
    if (dsdn_game_stage(s, known) != (lists ? DSDN_GAME_LIST : DSDN_GAME_PICK) || e->lo != known->lo ||
        !(lists ? dsdn_game_defends(s, known, c->author) : dsdn_equal32(c->author, known->challenger)))
        return DSDN_UNMET(GAME_TURN);
    if (lists ? !list_fits(s, known, &e->roots) : e->pick >= e->roots.count) return DSDN_UNMET(GAME_LIST);
    dsdn_tagged("dsdn/wasm/list/1", e->roots.items, e->roots.len, list);
    if (!lists && !dsdn_equal32(list, known->list)) return DSDN_UNMET(GAME_LIST);

    struct dsdn_row_game *g = dsdn_game_edit(s, row);
    turn_ends(c, g);
    if (lists) {
        memcpy(g->list, list, 32);
        g->list_ordinal = c->ordinal;
    } else {
        pick_part(g, &e->roots, e->pick);
    }
    g->moves++;
    turn_begins(c, g);
    return DSDN_RESULT(OK);
}

/* ---- the one step ---- */

dsdn_outcome dsdn_reduce_bisection_step_proof(struct dsdn_context *c,
                                              const struct dsdn_ev_bisection_step_proof *e)
{
    struct dsdn_state *s = c->state;
    uint8_t after[32];
    uint32_t row = dsdn_game_find_hashed(s, e->game, c->hash[0]);
    if (row == DSDN_NO_ROW) return DSDN_UNMET(GAME_UNKNOWN);
    const struct dsdn_row_game *g = dsdn_game_at(s, row);
    if (dsdn_game_stage(s, g) != DSDN_GAME_STEP || e->lo != g->lo) return DSDN_UNMET(GAME_TURN);
    if (!dsdn_wasm_judge(g->root_lo, e->witness.bytes, e->witness.len, after)) return DSDN_UNMET(WITNESS);

    turn_ends(c, g);
    if (dsdn_equal32(after, g->root_hi))
        challenger_loses(c, row);
    else
        defender_loses(c, row);
    return DSDN_RESULT(OK);
}

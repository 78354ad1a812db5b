/* game.c: who doubts a result challenges it, and the two sides narrow it down to one step
 * (docs/rules/game.md).
 *
 * The state holds only the two ends of what is argued about and the hash of the newest list: whoever says
 * something about a list brings it along.  Nothing here looks at a run; only the judge carries out a step. */
#include "log/hash.h"
#include "roles/amount.h"
#include "roles/blame.h"
#include "roles/chain/effects.h"
#include "roles/chain/queries.h"
#include "roles/game/queries.h"
#include "roles/gas/effects.h"
#include "roles/reducers.h"
#include "roles/registry/effects.h"
#include "roles/rules.h"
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
    g->late = 0;
    g->moved_ms = dsdn_clock(c);
    g->due_ms = dsdn_capped_add(g->moved_ms, ms);
    dsdn_deadline_set(c, DSDN_CLOCK_OBJECTION, g->due_ms, DSDN_DEADLINE_turn_end, g->game, 32);
}

static void turn_ends(struct dsdn_context *c, const struct dsdn_row_game *g)
{
    dsdn_deadline_clear(c, DSDN_CLOCK_OBJECTION, g->due_ms, DSDN_DEADLINE_turn_end, g->game, 32);
}

/* ---- defenders ---- */

/* Records which nodes must defend next, so that their stake cannot leave meanwhile. */
static void pending_set(struct dsdn_state *s, struct dsdn_row_game *g, uint8_t pending)
{
    uint32_t work = g->pending == pending ? DSDN_NO_ROW : dsdn_workload_find(s, g->workload);
    for (uint32_t seat = 1; work != DSDN_NO_ROW && seat < DSDN_WORK_SEATS; seat++) {
        int more = (pending >> seat & 1) - (g->pending >> seat & 1);
        if (more) dsdn_worker_pledges(s, dsdn_work_seat_node(dsdn_workload_at(s, work), seat), more);
    }
    g->pending = pending;
}

/* Starts the bisection against the first node that is liable for the result.  Both ends of the run follow from the log alone. */
static void defence_begins(struct dsdn_context *c, struct dsdn_row_game *g, const struct dsdn_row_workload *w,
                           const struct dsdn_row_execution *x)
{
    uint8_t liable = dsdn_work_liable(x);
    g->seat = liable & 1 ? 0 : liable & 2 ? 1 : 2;
    memcpy(g->node, dsdn_work_seat_node(w, g->seat), 32);
    memcpy(g->operator, dsdn_work_seat_operator(w, x, g->seat), 32);
    pending_set(c->state, g, (uint8_t)(liable & (liable - 1)));
    g->lo = g->list_ordinal = 0;
    g->hi = x->instructions;
    g->moves = 0;
    memset(g->list, 0, 32);
    dsdn_wasm_start_hash(w->program, w->steps_max, w->input_hash, w->state_root_before, g->root_lo);
    dsdn_wasm_end_hash(x->instructions, x->output_bytes, x->output_hash, x->state_root_after, g->root_hi);
    dsdn_worker_games(c->state, g->node, 1);
    turn_begins(c, g);
}

/* ---- verdicts: the row goes, and with it all that it promised ---- */

static void game_ends(struct dsdn_context *c, uint32_t row)
{
    struct dsdn_row_game *g = dsdn_game_edit(c->state, row);
    dsdn_units_free(c->state, &g->bond, g->challenger, g->bond, DSDN_MOVE_refund);
    dsdn_worker_games(c->state, g->node, -1);
    pending_set(c->state, g, 0);
    dsdn_game_erase(c->state, row);
}

/* The defender is out.  The game goes on against the next liable node, or ends. */
static void defence_ends(struct dsdn_context *c, uint32_t row)
{
    struct dsdn_state *s = c->state;
    const uint8_t *workload = dsdn_game_at(s, row)->workload;
    uint32_t work = dsdn_workload_find(s, workload), execution = dsdn_execution_find(s, workload);
    if (work == DSDN_NO_ROW || execution == DSDN_NO_ROW || !dsdn_work_liable(dsdn_execution_at(s, execution))) {
        game_ends(c, row);
        return;
    }
    struct dsdn_row_game *g = dsdn_game_edit_indexed(s, row);
    dsdn_worker_games(s, g->node, -1);
    defence_begins(c, g, dsdn_workload_at(s, work), dsdn_execution_at(s, execution));
}

/* What the loser owes the winner, whoever it is: a game costs both sides lists. */
static uint64_t costs_of(const struct dsdn_context *c, const struct dsdn_row_game *g)
{
    return dsdn_bps_of(g->bond, dsdn_whole(DSDN_SETTING(c->state, slash_accusation_bps)));
}

/* Moves are free duties, so the costs pay for their gas first.  Otherwise an operator who challenges its own results could fill the
 * log for nothing. */
static void challenger_loses(struct dsdn_context *c, uint32_t row)
{
    enum { GAME_GAS = 3800000 }; /* of the longest game */
    struct dsdn_row_game *g = dsdn_game_edit(c->state, row);
    uint64_t costs = costs_of(c, g);
    costs -= dsdn_fee_deduct(c, &g->bond, GAME_GAS, costs);
    dsdn_units_free(c->state, &g->bond, g->operator, costs, DSDN_MOVE_award);
    game_ends(c, row);
}

static void defender_loses(struct dsdn_context *c, uint32_t row)
{
    const struct dsdn_row_game *g = dsdn_game_at(c->state, row);
    uint64_t costs = costs_of(c, g);
    uint64_t taken =
        dsdn_worker_slash(c, g->node, g->operator, dsdn_whole(DSDN_SETTING(c->state, slash_fraud_bps)));
    dsdn_units_award(c->state, g->challenger, costs < taken ? costs : taken, DSDN_MOVE_award);
    dsdn_work_lost(c, g->workload, g->seat);
    defence_ends(c, row);
}

/* One absence is one fault.  If the node already has a fault since the assignment, which is normally the liveness slash for the
 * same absence, only the difference is taken. */
static void slash_for_silence(struct dsdn_context *c, const struct dsdn_row_game *g, uint64_t assigned_ms)
{
    const struct dsdn_state *s = c->state;
    uint64_t bps = dsdn_whole(DSDN_SETTING(s, slash_fraud_bps));
    uint32_t node = dsdn_node_find(s, g->node);
    if (!dsdn_worker_silenced(c, g->node, assigned_ms)) return;
    if (node == DSDN_NO_ROW || dsdn_node_at(s, node)->fault1_ms < assigned_ms) {
        dsdn_worker_slash(c, g->node, g->operator, bps);
        return;
    }
    dsdn_operator_charge(c, g->node, g->operator, dsdn_capped_sub(bps, dsdn_whole(DSDN_SETTING(s, slash_liveness_bps))));
    dsdn_node_judge(c, node);
}

/* The challenger has proven nothing and gets no reward, so it does not pay to challenge nodes that are offline. */
static void defender_stays_silent(struct dsdn_context *c, uint32_t row)
{
    const struct dsdn_row_game *g = dsdn_game_at(c->state, row);
    uint32_t work = dsdn_workload_find(c->state, g->workload);
    if (work != DSDN_NO_ROW) slash_for_silence(c, g, dsdn_workload_at(c->state, work)->assigned_ms);
    dsdn_work_lost(c, g->workload, g->seat);
    defence_ends(c, row);
}

/* A missed turn costs neither stake nor bond yet.  The submitter does not have to wait for a defender that is late. */
static void turn_is_late(struct dsdn_context *c, struct dsdn_row_game *g, enum dsdn_game_stage stage)
{
    if (stage != DSDN_GAME_PICK) dsdn_work_void(c, g->workload);
    g->late = 1;
    g->due_ms = dsdn_time_after(dsdn_clock(c), DSDN_SETTING(c->state, liveness_timeout_ms));
    dsdn_deadline_set(c, DSDN_CLOCK_OBJECTION, g->due_ms, DSDN_DEADLINE_turn_end, g->game, 32);
}

void dsdn_fire_turn_end(struct dsdn_context *c, const uint8_t subject[72])
{
    uint32_t row = dsdn_game_find(c->state, subject);
    if (row == DSDN_NO_ROW) return;
    const struct dsdn_row_game *g = dsdn_game_at(c->state, row);
    enum dsdn_game_stage stage = dsdn_game_stage(c->state, g);
    if (stage == DSDN_GAME_MOOT)
        defence_ends(c, row);
    else if (dsdn_v3(c) && !g->late)
        turn_is_late(c, dsdn_game_edit(c->state, row), stage);
    else if (!dsdn_v3(c) && dsdn_head(c->state)->resumed_ms > g->moved_ms) /* the log was not there to hear him */
        turn_begins(c, dsdn_game_edit(c->state, row));
    else if (stage == DSDN_GAME_PICK)
        challenger_loses(c, row);
    else if (dsdn_v3(c))
        defender_stays_silent(c, row);
    else
        defender_loses(c, row);
}

/* ---- opening ---- */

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
    if (dsdn_workload_at(s, work)->kind != DSDN_WORK_WASM)
        return DSDN_UNMET_BY(s, WORKLOAD_KIND, dsdn_workload_at(s, work)->kind);
    if (e->bond.asset) return DSDN_UNMET(ASSET_UNKNOWN);
    uint64_t bond = dsdn_whole(DSDN_SETTING(s, challenge_bond));
    if (e->bond.units != bond) return dsdn_blame_amounts(s, DSDN_UNMET(GAME_BOND), NULL, "the bond is", e->bond.units, "but challenge_bond is", bond);
    if (e->bond.units > dsdn_chain_spendable(s, c->author, c->time_ms)) return dsdn_author_short_of(c, e->bond.units);

    struct dsdn_row_game *g = dsdn_game_edit_indexed(s, dsdn_game_insert(s, key));
    memcpy(g->workload, e->workload, 32);
    memcpy(g->challenger, c->author, 32);
    dsdn_units_hold(s, c->author, &g->bond, e->bond.units, DSDN_MOVE_bond);
    if (dsdn_workload_at(s, work)->pricing == DSDN_PRICING_AUCTION) dsdn_workload_edit(s, work)->challenged = 1;
    defence_begins(c, g, dsdn_workload_at(s, work), dsdn_execution_at(s, execution));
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
    bool proven = dsdn_rule(c, modules_are_large) ? dsdn_wasm_judge(g->root_lo, e->witness.bytes, e->witness.len, after)
                                                  : dsdn_wasm_judge_small(g->root_lo, e->witness.bytes, e->witness.len, after);
    if (!proven) return DSDN_UNMET(WITNESS);

    turn_ends(c, g);
    if (dsdn_equal32(after, g->root_hi))
        challenger_loses(c, row);
    else
        defender_loses(c, row);
    return DSDN_RESULT(OK);
}

/* play.c: games about results (docs/rules/game.md): this node defends its own, runs a sample of those of
 * others again, and challenges what is false.  Whoever says something in a game has to know states of the
 * run: the caller gets them (DSDN_NODE_REPLAY). */
#include "sinks/node/private.h"

#include "roles/amount.h"
#include "roles/chain/queries.h"
#include "roles/dsdn.h"
#include "roles/duties/game.h"
#include "roles/game/queries.h"
#include "roles/wasm/machine.h"
#include "roles/work/queries.h"
#include "sinks/node/bond.h"
#include "sinks/node/checks.h"

#include <stdlib.h>

/* ---- games ---- */

static bool our_turn(const struct dsdn_node *n, const struct dsdn_state *s, const struct dsdn_row_game *g)
{
    const uint8_t *me = n->options.key->public_key;
    enum dsdn_game_stage stage = dsdn_game_stage(s, g);
    bool defends = dsdn_game_defends(s, g, me), accuses = dsdn_equal32(g->challenger, me);
    return (stage == DSDN_GAME_LIST && defends) || (stage == DSDN_GAME_PICK && accuses) ||
           (stage == DSDN_GAME_STEP && (defends || accuses));
}

static void look_at_game(struct dsdn_node *n, const struct dsdn_node_view *v, const struct dsdn_row_game *g,
                         bool heard)
{
    struct errand *e = node_errand(n, ERRAND_PLAY, g->game);
    if (!e && !(e = node_errand_add(n, ERRAND_PLAY, g->game))) return;
    bool same = e->question.lo == g->lo && e->question.hi == g->hi && e->moves == g->moves;
    e->due = true;
    e->due_ms = g->due_ms;
    if (e->step == STEP_WORK) return; /* what comes is compared with the row */
    if (!same) {
        node_errand_forget(e);
        e->step = STEP_REST;
        e->next_ms = e->tries = 0;
        e->moves = g->moves;
        memcpy(e->workload, g->workload, 32);
        e->question = (struct dsdn_node_question){.lo = g->lo, .hi = g->hi, .part = dsdn_game_part(g)};
    } else if (heard && e->step == STEP_SAID) {
        e->step = STEP_READY;
        e->next_ms = v->now_ms + ERRAND_REFUSED_MS;
    }
}

/* Games in which it is our turn, by when they are due. */
struct urgent {
    const struct dsdn_row_game *games[GAMES_AT_ONCE + 1];
    uint32_t cnt;
};

static void urgent_add(struct urgent *u, const struct dsdn_node *n, const struct dsdn_state *s, struct dsdn_walk *walk)
{
    for (uint32_t row; (row = dsdn_walk_next(walk)) != DSDN_NO_ROW;) {
        const struct dsdn_row_game *g = dsdn_game_at(s, row);
        uint32_t at = u->cnt;
        if (!our_turn(n, s, g)) continue;
        for (; at && u->games[at - 1]->due_ms > g->due_ms; at--) u->games[at] = u->games[at - 1];
        u->games[at] = g;
        u->cnt += u->cnt < GAMES_AT_ONCE;
    }
}

void node_play_look(struct dsdn_node *n, const struct dsdn_node_view *v, bool heard)
{
    struct urgent urgent = {.cnt = 0};
    struct dsdn_walk walk;
    dsdn_games_of_node(&walk, v->state, n->options.key->public_key);
    urgent_add(&urgent, n, v->state, &walk);
    dsdn_games_of_challenger(&walk, v->state, n->options.key->public_key);
    urgent_add(&urgent, n, v->state, &walk);
    for (uint32_t i = 0; i < urgent.cnt; i++) look_at_game(n, v, urgent.games[i], heard);
}

/* ---- results of others ---- */

/* Unasked, a challenge leaves the tokens that the operator has provided for bids. */
uint64_t dsdn_node_watch_needs(const struct dsdn_node *n, const struct dsdn_state *s)
{
    return dsdn_capped_add(dsdn_watch_least(s), n->options.watch_unasked && n->options.bid.percent ? n->options.bid.bonds : 0);
}

bool dsdn_node_doubts(const struct dsdn_node_computed *r, const struct dsdn_row_execution *x)
{
    if (r->failed) return false;
    return !dsdn_equal32(r->output_hash, x->output_hash) || r->output_bytes != x->output_bytes ||
           r->steps != x->instructions || !dsdn_equal32(r->store_after, x->state_root_after) ||
           !dsdn_equal32(r->trace_root, x->trace_root);
}

static void look_at_result(struct dsdn_node *n, const struct dsdn_node_view *v, const struct dsdn_row_execution *x)
{
    const struct dsdn_state *s = v->state;
    const uint8_t *me = n->options.key->public_key;
    uint32_t row = dsdn_workload_find(s, x->workload);
    uint8_t game[32];
    if (row == DSDN_NO_ROW || dsdn_equal32(dsdn_workload_at(s, row)->node, me)) return;
    if (dsdn_workload_at(s, row)->kind == DSDN_WORK_MATRIX) return; /* matrix.c checks those */
    const struct dsdn_row_workload *w = dsdn_workload_at(s, row);
    if (w->kind != DSDN_WORK_WASM) return; /* there are games only about WebAssembly */
    uint32_t seat = dsdn_equal32(w->second, me) ? 1 : dsdn_equal32(w->third, me) ? 2 : 0;
    if (seat && x->agreeing >> seat & 1) return;
    bool outvoted = seat && x->agreeing; /* it has run the workload, and found something else */
    if (!outvoted && (!n->options.watches || n->compute.poor)) return;
    if (!outvoted && n->options.watch_unasked && w->memory_mb > n->options.compute_mb) return;
    uint64_t mark = node_mark(n, x->commitment, 0); /* so no liar knows who will look */
    if ((!outvoted && mark % n->options.watches) || n->compute.passed[row].watched == mark) return;
    dsdn_game_key(me, x->workload, game);
    /* A second challenge would be lost like the first.  But a rollback can remove the first, and a new workload can repeat a result. */
    uint64_t occasion = mark + v->rollbacks + w->assigned_ms;
    if (dsdn_game_find(s, game) != DSDN_NO_ROW) n->compute.passed[row].challenged = occasion;
    if (n->compute.passed[row].challenged == occasion) return;
    struct errand *e = node_check_errand(n, ERRAND_WATCH, x, CHECK_NOT_AWAITED);
    if (!e) return;
    if (e->step == STEP_READY && !dsdn_node_doubts(&e->result, x)) {
        n->compute.passed[row].watched = mark;
        e->due = false;
        n->counts.watched += !e->result.failed;
    }
}

void node_watch_look(struct dsdn_node *n, const struct dsdn_node_view *v)
{
    const struct dsdn_state *s = v->state;
    const uint8_t *me = n->options.key->public_key;
    const struct dsdn_table *results = &s->tables[dsdn_TABLE_execution];
    uint64_t funds = dsdn_chain_spendable(s, me, dsdn_head(s)->time_ms);
    bool has_bond = funds >= dsdn_watch_least(s);
    n->compute.poor = n->options.watches && funds < dsdn_node_watch_needs(n, s);
    /* Who cannot challenge, or could not go on with the game, has no use for knowing. */
    if (!has_bond || !n->options.recall) return;
    for (uint32_t row = 0; row < results->row_end; row++)
        if (dsdn_table_live(results, row) && dsdn_execution_at(s, row)->until_ms > dsdn_clock_latest(s))
            look_at_result(n, v, dsdn_execution_at(s, row));
}

/* ---- states of a run ---- */

void dsdn_node_replayed(struct dsdn_node *n, const struct dsdn_node_states *states, uint64_t now_ms)
{
    for (uint32_t i = 0; i < n->compute.cnt; i++) {
        struct errand *e = &n->compute.errands[i];
        const struct dsdn_node_question *q = &states->question;
        if (e->purpose != ERRAND_PLAY || e->step != STEP_WORK ||
            !dsdn_equal32(e->workload, states->workload) || e->question.lo != q->lo ||
            e->question.hi != q->hi || e->question.part != q->part)
            continue;
        size_t roots = 32 * (size_t)states->root_cnt;
        e->states = malloc(sizeof *e->states + roots + states->witness.len);
        if (!e->states) {
            e->step = STEP_REST;
            e->next_ms = now_ms + ERRAND_REFUSED_MS;
            return;
        }
        e->states->root_cnt = states->root_cnt;
        e->states->witness_len = (uint32_t)states->witness.len;
        memcpy(e->states->bytes, states->roots, roots);
        if (states->witness.len) memcpy(e->states->bytes + roots, states->witness.bytes, states->witness.len);
        e->step = STEP_READY;
        e->next_ms = now_ms;
        return;
    }
}

static bool root_at(void *self, uint64_t step, uint8_t root[32])
{
    const struct errand *e = self;
    const struct dsdn_node_question *q = &e->question;
    uint64_t i = step == q->hi ? e->states->root_cnt - 1 : (step - q->lo) / q->part;
    if (step < q->lo || step > q->hi || i >= e->states->root_cnt ||
        (step != q->hi && (step - q->lo) % q->part))
        return false;
    memcpy(root, e->states->bytes + 32 * i, 32);
    return true;
}

static uint32_t witness_of(void *self, uint64_t step, uint8_t out[DSDN_WASM_WITNESS_MAX])
{
    const struct errand *e = self;
    if (step != e->question.lo || e->states->witness_len > DSDN_WASM_WITNESS_MAX) return 0;
    memcpy(out, e->states->bytes + 32 * (size_t)e->states->root_cnt, e->states->witness_len);
    return e->states->witness_len;
}

/* ---- events ---- */

/* The defender's newest list, as the log has it.  `list` points into the payload. */
static bool recall(const struct dsdn_node *n, const struct dsdn_row_game *g, uint8_t *payload, size_t cap,
                   struct dsdn_list *list)
{
    const struct dsdn_event_desc *desc = &dsdn_event_table.events[dsdn_EVENT_bisection_move];
    struct dsdn_ev_bisection_move move;
    uint32_t len;
    if (!n->options.recall || !n->options.recall(n->options.self, g->list_ordinal, payload, cap, &len))
        return false;
    if (dsdn_event_decode(desc, 1, payload, len, &move, NULL)) return false;
    *list = move.roots;
    return true;
}

struct talk {
    struct dsdn_game_word word;
    uint8_t heard[32 * DSDN_GAME_ROOTS_MAX + 64];
};

static bool put_move(const struct dsdn_node *n, struct errand *e, const struct dsdn_state *s, struct talk *t,
                     struct saying *saying)
{
    uint32_t row = dsdn_game_find(s, e->key);
    const uint8_t *me = n->options.key->public_key;
    const struct dsdn_game_run run = {.self = e, .root = root_at, .witness = witness_of};
    struct dsdn_list list = {.items = t->heard};
    if (row == DSDN_NO_ROW) return false;
    const struct dsdn_row_game *g = dsdn_game_at(s, row);
    bool accuses = dsdn_equal32(g->challenger, me),
         picks = accuses && dsdn_game_stage(s, g) == DSDN_GAME_PICK;
    if (picks && !recall(n, g, t->heard, sizeof t->heard, &list)) return false;
    enum dsdn_game_duty duty = accuses ? dsdn_game_accuse(s, row, &list, &run, &t->word)
                                       : dsdn_game_defend(s, row, me, &run, &t->word);
    if (duty != DSDN_GAME_SAYS) return false;
    node_put_bytes(saying, t->word.event, 1, t->word.payload, t->word.len);
    return true;
}

bool node_play_put(const struct dsdn_node *n, struct errand *e, const struct dsdn_node_view *v,
                   struct saying *saying)
{
    const struct dsdn_state *s = v->state;
    if (e->purpose == ERRAND_PLAY) {
        struct talk *t = malloc(sizeof *t);
        bool says = t && put_move(n, e, s, t, saying);
        free(t);
        if (!says) e->next_ms = v->now_ms + ERRAND_REFUSED_MS; /* nothing that helps; perhaps later */
        return says;
    }
    uint32_t x = dsdn_execution_find(s, e->workload);
    if (x == DSDN_NO_ROW || !dsdn_node_doubts(&e->result, dsdn_execution_at(s, x))) return false;
    const struct dsdn_row_execution *r = dsdn_execution_at(s, x);
    const struct dsdn_ev_challenge_opened opened = {
        .challenge = e->workload, /* so that it is the same one, however often it is said */
        .workload = e->workload,
        .kind = !dsdn_equal32(e->result.output_hash, r->output_hash)        ? 1
                : !dsdn_equal32(e->result.store_after, r->state_root_after) ? 2
                                                                            : 3,
        .bond = {0, (uint64_t)DSDN_SETTING(s, challenge_bond)}};
    node_put(saying, dsdn_EVENT_challenge_opened, &opened);
    return true;
}

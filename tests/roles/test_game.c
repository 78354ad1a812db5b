/* Games about results (docs/rules/game.md): real runs of a small program by hand, liars of every kind, and
 * the real judge.  Both sides say what roles/duties/game.h tells them; the books are added up after every
 * event. */
#include "tests/support/game_util.h"

#include "log/kind.h"
#include "roles/duties/game.h"
#include "roles/game/queries.h"
#include "roles/registry/effects.h"
#include "roles/work/queries.h"
#include "views/reports/account.h"

/* ---- playing ---- */

static struct dsdn_game_word word;

static uint32_t challenge(int by, uint8_t number)
{
    uint8_t id[32] = {number}, row[32];
    struct dsdn_ev_challenge_opened e = {
        .challenge = id, .workload = key, .kind = 1, .bond = {0, BOND * TOKEN}};
    gives(OK, chain_event(&chain, by, dsdn_EVENT_challenge_opened, &e));
    dsdn_game_key(key_bytes(&chain, by), id, row);
    return dsdn_game_find(chain_state(&chain), row);
}

static void post(int by)
{
    union dsdn_decoded e;
    assert_int_equal(
        dsdn_event_decode(&dsdn_event_table.events[word.event], 1, word.payload, word.len, &e, NULL), 0);
    gives(OK, chain_event(&chain, by, word.event, &e));
}

/* Each side says what its duty is, until it falls silent, at its turn number `silent`.  Returns the turns
 * that were taken. */
static int play(uint32_t row, int node, struct run *defender, int challenger, struct run *accuser, int silent)
{
    static uint8_t roots[DSDN_GAME_ROOTS_MAX][32];
    struct dsdn_list list = {roots[0], 0, 0};
    const struct dsdn_game_run runs[] = {{defender, run_root, run_witness}, {accuser, run_root, run_witness}};
    struct dsdn_state *s = chain_state(&chain);
    int turns = 0;
    while (dsdn_table_live(&s->tables[dsdn_TABLE_game], row)) {
        assert_true(turns <= TURNS);
        if (turns < silent &&
            dsdn_game_defend(s, row, key_bytes(&chain, node), &runs[0], &word) == DSDN_GAME_SAYS) {
            if (word.event == dsdn_EVENT_bisection_move) {
                struct dsdn_ev_bisection_move e;
                assert_int_equal(dsdn_event_decode(&dsdn_event_table.events[word.event], 1, word.payload,
                                                   word.len, &e, NULL),
                                 0);
                memcpy(roots, e.roots.items, e.roots.len);
                list = (struct dsdn_list){roots[0], e.roots.count, e.roots.len};
            }
            post(node);
        } else if (turns < silent && dsdn_game_accuse(s, row, &list, &runs[1], &word) == DSDN_GAME_SAYS) {
            post(challenger);
        } else { /* whose turn it is has nothing to say */
            uint64_t due = dsdn_game_at(s, row)->due_ms;
            chain_at(&chain, due - 1);
            assert_true(dsdn_table_live(&s->tables[dsdn_TABLE_game], row));
            chain_at(&chain, due);
            assert_false(dsdn_table_live(&s->tables[dsdn_TABLE_game], row));
            break;
        }
        turns++;
    }
    return turns;
}

static void stake(int node, uint64_t tokens)
{
    gives(OK, chain_deposit(&chain, ALICE, key_bytes(&chain, node), 1, tokens * TOKEN));
}

/* ---- liars ---- */

enum field { OUTPUT, BYTES, STORE, STEPS, FEWER, TRACE, FIELDS };

static void lie_about(struct said *s, enum field field)
{
    switch (field) {
    case OUTPUT: s->output[0] ^= 1; break;
    case BYTES: s->e.output_bytes++; break;
    case STORE: s->e.state_root_after = s->output; break;
    case STEPS: s->e.instructions += 5; break;
    case FEWER: s->e.instructions -= 5; break;
    default: break;
    }
}

/* One game about one lie; returns the turns. */
static int lie(uint32_t rounds, enum field field, uint64_t from, int silent)
{
    struct run defender = run_new(rounds), accuser = run_new(rounds);
    struct said s;
    open_game();
    int node = order_by(&defender, DSDN_WORK_WASM, 0);
    stake(node, 500);
    said_true(&s, &defender);
    assert_int_equal(s.e.instructions, BEFORE + EACH * rounds + BEHIND);
    lie_about(&s, field);
    said_finish(&s, &defender);
    defender.lie = from;
    if (field == TRACE) s.trace[0] ^= 1;
    gives(OK, chain_event(&chain, node, dsdn_EVENT_execution_committed, &s.e));
    uint32_t game = challenge(DAVE, 1);
    assert_int_equal(account_totals(chain_state(&chain), key_bytes(&chain, DAVE), chain.time_ms).bonds, BOND * TOKEN);
    int turns = play(game, node, &defender, DAVE, &accuser, silent);
    assert_null(execution());
    assert_int_equal(work()->state, DSDN_WORK_FAILED);
    assert_int_equal(chain_balance(&chain, CAROL), 1000 * TOKEN);
    assert_int_equal(chain_balance(&chain, DAVE), 1005 * TOKEN); /* a twentieth of the bond, from the stake */
    assert_int_equal(dsdn_stake_of(chain_state(&chain), key_bytes(&chain, node), key_bytes(&chain, ALICE), 1),
                     450 * TOKEN);
    assert_int_equal(chain_node_at(&chain, key_bytes(&chain, node))->status, DSDN_NODE_QUARANTINED);
    chain_close(&chain);
    machine_free(defender.m), machine_free(accuser.m);
    return turns;
}

static void every_field_is_looked_at(void **unused)
{
    (void)unused;
    for (enum field f = 0; f < FIELDS; f++) lie(40, f, UINT64_MAX, NEVER);
}

static void wrong_from_any_step_on(void **unused)
{
    (void)unused;
    uint64_t random = 7, steps = BEFORE + EACH * 60 + BEHIND;
    lie(60, OUTPUT, 1, NEVER);
    lie(60, OUTPUT, steps, NEVER);
    for (int i = 0; i < 6; i++) lie(60, OUTPUT, 1 + test_random(&random) % steps, NEVER);
    /* Four lists, four picks, one step. */
    assert_int_equal(lie(15000, OUTPUT, 40001, NEVER), TURNS);
}

static void a_silent_defender_loses(void **unused)
{
    (void)unused;
    for (int turn = 0; turn < 6; turn += 2) lie(60, OUTPUT, 100, turn);
}

/* The node changed hands between the result and the challenge. */
static void who_operated_it_then_answers(void **unused)
{
    (void)unused;
    struct run r = run_new(10);
    struct said s;
    open_game();
    struct dsdn_state *state = chain_state(&chain);
    int node = order_by(&r, DSDN_WORK_WASM, 0);
    const uint8_t *id = key_bytes(&chain, node);
    stake(node, 500);
    said_true(&s, &r);
    lie_about(&s, OUTPUT);
    said_finish(&s, &r);
    gives(OK, chain_event(&chain, node, dsdn_EVENT_execution_committed, &s.e));
    gives(OK, chain_deposit(&chain, BOB, id, 1, 500 * TOKEN));
    memcpy(dsdn_node_edit(state, dsdn_node_find(state, id))->operator, key_bytes(&chain, BOB), 32);
    uint32_t row = challenge(DAVE, 1);
    const struct dsdn_row_game *g = dsdn_game_at(state, row);
    assert_true(dsdn_game_defends(state, g, key_bytes(&chain, ALICE)));
    assert_false(dsdn_game_defends(state, g, key_bytes(&chain, BOB)) || dsdn_game_defends(state, g, id));
    chain_at(&chain, g->due_ms);
    assert_int_equal(dsdn_stake_of(state, id, key_bytes(&chain, ALICE), 1), 450 * TOKEN);
    assert_int_equal(dsdn_stake_of(state, id, key_bytes(&chain, BOB), 1), 500 * TOKEN);
    chain_close(&chain);
    machine_free(r.m);
}

/* ---- false accusations ---- */

/* Somebody doubts a true result from a step on, and may fall silent. */
static void accuse(uint32_t rounds, uint64_t from, int silent)
{
    struct run defender = run_new(rounds), accuser = run_new(rounds);
    struct said s;
    open_game();
    int node = order_by(&defender, DSDN_WORK_WASM, 0);
    stake(node, 500);
    said_true(&s, &defender);
    said_finish(&s, &defender);
    accuser.lie = from;
    gives(OK, chain_event(&chain, node, dsdn_EVENT_execution_committed, &s.e));
    play(challenge(DAVE, 1), node, &defender, DAVE, &accuser, silent);
    assert_non_null(execution());
    assert_int_equal(chain_balance(&chain, DAVE), 995 * TOKEN);
    assert_int_equal(chain_balance(&chain, ALICE), 505 * TOKEN);
    assert_int_equal(chain_node_at(&chain, key_bytes(&chain, node))->status, DSDN_NODE_ACTIVE);
    chain_close(&chain);
    machine_free(defender.m), machine_free(accuser.m);
}

static void who_accuses_wrongly_pays(void **unused)
{
    (void)unused;
    accuse(60, 1, NEVER);
    accuse(60, 150, NEVER);
    accuse(15000, 70000, NEVER);
    for (int turn = 1; turn < 6; turn += 2) accuse(60, 150, turn);
}

/* ---- money and time ---- */

/* Nine friends of a liar challenge him first, and lose on purpose: it does not help him. */
static void friends_shield_nobody(void **unused)
{
    (void)unused;
    struct run defender = run_new(60), accuser = run_new(60), friends = run_new(60);
    struct said s;
    open_game();
    int node = order_by(&defender, DSDN_WORK_WASM, 0);
    stake(node, 500);
    said_true(&s, &defender);
    s.output[0] ^= 1;
    said_finish(&s, &defender);
    defender.lie = 200, friends.lie = 100;
    gives(OK, chain_event(&chain, node, dsdn_EVENT_execution_committed, &s.e));
    uint32_t receipt = use(node);
    gives(OK, receipt_claim(&chain, node, receipt, NULL));
    for (uint8_t i = 0; i < 9; i++)
        play(challenge(BOB, i), node, &defender, BOB, &friends, i == 8 ? 1 : NEVER);
    assert_int_equal(chain_balance(&chain, BOB), (1000 - 9 * 5) * TOKEN);
    assert_int_equal(dsdn_receipt_at(chain_state(&chain), receipt)->state, DSDN_RECEIPT_CLAIMED);
    play(challenge(DAVE, 0), node, &defender, DAVE, &accuser, NEVER);
    assert_null(execution());
    assert_false(dsdn_table_live(&chain_state(&chain)->tables[dsdn_TABLE_receipt], receipt));
    assert_int_equal(chain_balance(&chain, DAVE), 1005 * TOKEN);
    chain_close(&chain);
    machine_free(defender.m), machine_free(accuser.m), machine_free(friends.m);
}

static void payment_and_stake_wait(void **unused)
{
    (void)unused;
    struct run defender = run_new(60), accuser = run_new(60);
    struct said s;
    open_game();
    int node = order_by(&defender, DSDN_WORK_WASM, 0);
    stake(node, 500);
    said_true(&s, &defender);
    said_finish(&s, &defender);
    gives(OK, chain_event(&chain, node, dsdn_EVENT_execution_committed, &s.e));
    uint64_t until = execution()->until_ms, alice = chain_balance(&chain, ALICE);
    uint32_t receipt = use(node);
    gives(OK, receipt_claim(&chain, node, receipt, NULL));
    gives(OK, chain_withdraw(&chain, ALICE, key_bytes(&chain, node), 100 * TOKEN));
    chain_at(&chain, until - 1); /* the withdrawal would have been due long ago */
    assert_int_equal(chain_balance(&chain, ALICE), alice);
    uint32_t row = challenge(DAVE, 1);
    chain_at(&chain, until + TURN_MS - 2); /* the window is closed, the game is not */
    assert_int_equal(chain_balance(&chain, ALICE), alice);
    assert_int_equal(execution()->until_ms, 0);
    struct dsdn_ev_challenge_opened late = {.challenge = key, .workload = key, .bond = {0, BOND * TOKEN}};
    gives(NO(RESULT_FINAL), chain_event(&chain, DAVE, dsdn_EVENT_challenge_opened, &late));
    play(row, node, &defender, DAVE, &accuser,
         1); /* the list comes in the last moment; DAVE has nothing to say */
    assert_int_equal(dsdn_receipt_at(chain_state(&chain), receipt)->state, DSDN_RECEIPT_CLAIMED);
    chain_at(&chain, chain.time_ms + TURN_MS);
    assert_int_equal(dsdn_receipt_at(chain_state(&chain), receipt)->state, DSDN_RECEIPT_PAID);
    uint64_t paid = dsdn_receipt_at(chain_state(&chain), receipt)->paid;
    assert_int_equal(chain_balance(&chain, ALICE), alice + 105 * TOKEN + paid * 7 / 10);
    chain_close(&chain);
    machine_free(defender.m), machine_free(accuser.m);
}

/* A result of a short run that is committed to, by a node with a stake of so many tokens.  Returns the
 * node. */
static int committed(uint64_t tokens)
{
    struct run r = run_new(10);
    struct said s;
    open_game();
    int node = order_by(&r, DSDN_WORK_WASM, 0);
    stake(node, tokens);
    said_true(&s, &r);
    said_finish(&s, &r);
    gives(OK, chain_event(&chain, node, dsdn_EVENT_execution_committed, &s.e));
    machine_free(r.m);
    return node;
}

/* DAVE challenges, and the node says nothing. */
static void refute(void)
{
    uint32_t row = challenge(DAVE, 1);
    chain_at(&chain, dsdn_game_at(chain_state(&chain), row)->due_ms);
    assert_null(execution());
}

/* A claim waits for challenge_ms, also when the window closes before that. */
static void a_late_claim_waits_its_own_time(void **unused)
{
    (void)unused;
    int node = committed(500);
    uint32_t receipt = use(node);
    chain_at(&chain, execution()->until_ms - 1000);
    gives(OK, receipt_claim(&chain, node, receipt, NULL));
    const uint64_t due = chain.time_ms + 3600000;
    chain_at(&chain, due - 1);
    assert_int_equal(dsdn_receipt_at(chain_state(&chain), receipt)->state, DSDN_RECEIPT_CLAIMED);
    chain_at(&chain, due);
    assert_int_equal(dsdn_receipt_at(chain_state(&chain), receipt)->state, DSDN_RECEIPT_PAID);
    chain_close(&chain);
}

/* Otherwise a liar would wait with his claim until the game is over. */
static void a_refuted_result_loses_a_receipt_that_is_not_claimed(void **unused)
{
    (void)unused;
    for (int is_signed = 0; is_signed <= 1; is_signed++) {
        int node = committed(500);
        struct dsdn_ev_usage_proof_submitted u = {.workload = key,
                                                  .period_start = work()->assigned_ms,
                                                  .period_end = work()->done_ms,
                                                  .cycles = execution()->instructions};
        gives(OK, chain_event(&chain, node, dsdn_EVENT_usage_proof_submitted, &u));
        if (is_signed) receipt_sign(&chain, receipt_of(&chain, node, DSDN_RECEIPT_OPEN));
        assert_true(chain_balance(&chain, CAROL) < 1000 * TOKEN);
        refute();
        assert_int_equal(chain_state(&chain)->tables[dsdn_TABLE_receipt].live_cnt, 0);
        assert_int_equal(chain_balance(&chain, CAROL), 1000 * TOKEN);
        chain_close(&chain);
    }
}

/* The costs are 5 tokens, and a tenth of this stake is 2: friends cannot empty the treasury by games. */
static void a_winner_gets_no_more_than_was_taken(void **unused)
{
    (void)unused;
    committed(20);
    struct dsdn_state *s = chain_state(&chain);
    dsdn_account_edit(s, dsdn_account_find(s, key_bytes(&chain, BOB)))->balance -= 10 * TOKEN;
    dsdn_supply_edit(s, 0)->balances -= 10 * TOKEN;
    dsdn_supply_edit(s, 0)->treasury += 10 * TOKEN; /* it could pay them all */
    const uint64_t treasury = chain_supply(&chain)->treasury;
    refute();
    assert_int_equal(chain_balance(&chain, DAVE), 1002 * TOKEN);
    assert_int_equal(chain_supply(&chain)->treasury, treasury);
    chain_close(&chain);
}

/* Of ten games one is won by the challenger, which ends the others: all get their bonds back. */
static void the_first_winner_is_enough(void **unused)
{
    (void)unused;
    struct run defender = run_new(60), accuser = run_new(60);
    struct said s;
    open_game();
    int node = order_by(&defender, DSDN_WORK_WASM, 0);
    stake(node, 500);
    said_true(&s, &defender);
    s.output[0] ^= 1;
    said_finish(&s, &defender);
    gives(OK, chain_event(&chain, node, dsdn_EVENT_execution_committed, &s.e));
    uint32_t receipt = use(node);
    gives(OK, receipt_claim(&chain, node, receipt, NULL));
    for (uint8_t i = 0; i < 9; i++) challenge(BOB, i);
    play(challenge(DAVE, 0), node, &defender, DAVE, &accuser, NEVER);
    assert_null(execution());
    assert_false(dsdn_table_live(&chain_state(&chain)->tables[dsdn_TABLE_receipt], receipt));
    assert_int_equal(chain_balance(&chain, CAROL), 1000 * TOKEN);
    assert_int_equal(chain_balance(&chain, DAVE), 1005 * TOKEN);
    assert_int_equal(chain_balance(&chain, BOB), 100 * TOKEN);
    chain_at(&chain, chain.time_ms + 9 * (uint64_t)TURN_MS);
    assert_int_equal(chain_balance(&chain, BOB), 1000 * TOKEN);
    assert_int_equal(chain_supply(&chain)->held, 0);
    chain_close(&chain);
    machine_free(defender.m), machine_free(accuser.m);
}

/* A node plays one game after the other, and runs the workload for each: no number of them outruns it. */
static void a_turn_grows_with_what_there_is_to_do(void **unused)
{
    (void)unused;
    const uint64_t turn_ms = TURN_MS + STEPS_MAX / 4000;
    struct run r = run_new(10);
    struct said s;
    open_game();
    int node = order_by(&r, DSDN_WORK_WASM, 0);
    said_true(&s, &r);
    s.e.instructions = STEPS_MAX;
    said_finish(&s, &r);
    gives(OK, chain_event(&chain, node, dsdn_EVENT_execution_committed, &s.e));
    struct dsdn_state *state = chain_state(&chain);
    uint32_t row = 0;
    for (uint8_t games = 1; games <= 3; games++) {
        row = challenge(BOB, games);
        assert_int_equal(dsdn_game_at(state, row)->due_ms, chain.time_ms + games * turn_ms);
    }
    uint8_t roots[2][32], game[32];
    memcpy(game, dsdn_game_at(state, row)->game, 32);
    memcpy(roots[0], dsdn_game_at(state, row)->root_lo, 32);
    memcpy(roots[1], dsdn_game_at(state, row)->root_hi, 32);
    struct dsdn_ev_bisection_move list = {.game = game, .roots = {roots[0], 2, sizeof roots}};
    gives(OK, chain_event(&chain, node, dsdn_EVENT_bisection_move, &list));
    assert_int_equal(dsdn_game_at(state, row)->due_ms, chain.time_ms + turn_ms); /* the challenger's */
    chain_at(&chain, chain.time_ms + 3 * turn_ms);
    assert_int_equal(state->tables[dsdn_TABLE_game].live_cnt, 0);
    assert_int_equal(dsdn_worker_at(state, dsdn_worker_find(state, key_bytes(&chain, node)))->games, 0);
    chain_close(&chain);
    machine_free(r.m);
}

static void the_window_grows_with_the_output(void **unused)
{
    (void)unused;
    static const struct {
        uint64_t mb, seconds;
    } cases[] = {{0, 3600}, {6, 7200}, {15, 12600}, {16, 13200}, {18, 14400}, {1ull << 40, 14400}};
    for (uint32_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct run r = run_new(3);
        struct said s;
        open_game();
        int node = order_by(&r, DSDN_WORK_WASM, 0);
        said_true(&s, &r);
        said_finish(&s, &r);
        s.e.output_bytes = cases[i].mb << 20;
        gives(OK, chain_event(&chain, node, dsdn_EVENT_execution_committed, &s.e));
        assert_int_equal(execution()->until_ms, chain.time_ms + 1000 * cases[i].seconds);
        chain_close(&chain);
        machine_free(r.m);
    }
}

/* ---- every reason ---- */

static void reasons_in_their_order(void **unused)
{
    (void)unused;
    struct run defender = run_new(60), accuser = run_new(60);
    struct said s;
    uint8_t id[32] = {5}, game[32], witness[100] = {1};
    open_game();
    int node = order_by(&defender, DSDN_WORK_WASM, 0);
    struct dsdn_ev_challenge_opened o = {.challenge = id, .workload = key, .bond = {1, 1}};
#define OPEN() chain_event(&chain, DAVE, dsdn_EVENT_challenge_opened, &o)
    gives(NO(RESULT_FINAL), OPEN());
    said_true(&s, &defender);
    said_finish(&s, &defender);
    chain_set(&chain, "stake_min_reguler", 1);
    gives(NO(STAKE_MISSING), chain_event(&chain, node, dsdn_EVENT_execution_committed, &s.e));
    chain_set(&chain, "stake_min_reguler", 0);
    gives(OK, chain_event(&chain, node, dsdn_EVENT_execution_committed, &s.e));
    gives(NO(ASSET_UNKNOWN), OPEN());
    o.bond.asset = 0;
    gives(NO(GAME_BOND), OPEN());
    chain_set(&chain, "challenge_bond", 1001 * TOKEN);
    o.bond.units = 1001 * TOKEN;
    gives(NO(BALANCE_TOO_LOW), OPEN());
    chain_set(&chain, "challenge_bond", 1000 * TOKEN);
    o.bond.units = 1000 * TOKEN;
    gives(OK, OPEN());
    gives(DSDN_RESULT(NO_EFFECT), OPEN());
    o.workload = zero;
    gives(DSDN_RESULT(CONFLICT), OPEN());

    dsdn_game_key(key_bytes(&chain, DAVE), id, game);
    uint32_t row = dsdn_game_find(chain_state(&chain), game);
    const struct dsdn_game_run run = {&defender, run_root, run_witness};
    struct dsdn_ev_bisection_move m = {.game = zero};
#define MOVE(by) chain_event(&chain, (by), dsdn_EVENT_bisection_move, &m)
    gives(NO(GAME_UNKNOWN), MOVE(node));
    assert_int_equal(dsdn_game_defend(chain_state(&chain), row, key_bytes(&chain, node), &run, &word),
                     DSDN_GAME_SAYS);
    assert_int_equal(
        dsdn_event_decode(&dsdn_event_table.events[word.event], 1, word.payload, word.len, &m, NULL), 0);
    gives(NO(GAME_TURN), MOVE(DAVE));
    m.lo = 1;
    gives(NO(GAME_TURN), MOVE(node));
    m.lo = 0, m.pick = 1;
    gives(NO(GAME_TURN), MOVE(DAVE));
    m.pick = 0, m.roots.count--, m.roots.len -= 32;
    gives(NO(GAME_LIST), MOVE(node));
    m.roots.count++, m.roots.len += 32;
    struct dsdn_ev_bisection_step_proof p = {zero, 0, {witness, sizeof witness}};
#define PROVE() chain_event(&chain, BOB, dsdn_EVENT_bisection_step_proof, &p)
    gives(NO(GAME_UNKNOWN), PROVE());
    p.game = game;
    gives(NO(GAME_TURN), PROVE());
    gives(OK, MOVE(ALICE)); /* who answers for the node may speak for it */
    gives(NO(GAME_TURN), MOVE(node));
    m.pick = 2;
    gives(NO(GAME_LIST), MOVE(DAVE));
    m.pick = 1;
    gives(OK, MOVE(DAVE));
    dsdn_game_defend(chain_state(&chain), row, key_bytes(&chain, node), &run, &word);
    post(node);
    assert_int_equal(
        dsdn_event_decode(&dsdn_event_table.events[word.event], 1, word.payload, word.len, &m, NULL), 0);
    m.pick = 2;
    gives(OK, MOVE(DAVE)); /* less than 256 steps: the list was about single ones, or parts of 256 */
    while (dsdn_game_stage(chain_state(&chain), dsdn_game_at(chain_state(&chain), row)) != DSDN_GAME_STEP) {
        dsdn_game_defend(chain_state(&chain), row, key_bytes(&chain, node), &run, &word);
        post(node);
        assert_int_equal(
            dsdn_event_decode(&dsdn_event_table.events[word.event], 1, word.payload, word.len, &m, NULL), 0);
        m.pick = 1;
        gives(OK, MOVE(DAVE));
    }
    p.lo = dsdn_game_at(chain_state(&chain), row)->lo;
    gives(NO(WITNESS), PROVE());
    /* The node passes on: its new operator does not speak for the old one. */
    dsdn_node_edit(chain_state(&chain), dsdn_node_find(chain_state(&chain), key_bytes(&chain, node)))
        ->
        operator[0] ^= 1;
    assert_int_equal(dsdn_game_defend(chain_state(&chain), row, key_bytes(&chain, node), &run, &word),
                     DSDN_GAME_WAITS);
    assert_int_equal(dsdn_game_defend(chain_state(&chain), row, key_bytes(&chain, ALICE), &run, &word),
                     DSDN_GAME_SAYS);
    post(BOB); /* anybody may show it */
    assert_false(dsdn_table_live(&chain_state(&chain)->tables[dsdn_TABLE_game], row));
    chain_close(&chain);
    machine_free(defender.m), machine_free(accuser.m);
}

/* A true result of `node`, and DAVE's game about it. */
static uint32_t doubted(struct run *r, int *node)
{
    struct said s;
    open_game();
    *node = order_by(r, DSDN_WORK_WASM, 0);
    stake(*node, 500);
    said_true(&s, r);
    said_finish(&s, r);
    gives(OK, chain_event(&chain, *node, dsdn_EVENT_execution_committed, &s.e));
    return challenge(DAVE, 1);
}

/* Nobody loses because the log was not there to hear him. */
static void a_silence_of_the_log_begins_the_turn_anew(void **unused)
{
    (void)unused;
    for (uint64_t later = 0; later <= 1; later++) {
        struct run r = run_new(10);
        int node;
        uint32_t row = doubted(&r, &node);
        struct dsdn_state *s = chain_state(&chain);
        dsdn_sys_head_edit(s, 0)->resumed_ms = chain.time_ms + later;
        chain_at(&chain, chain.time_ms + TURN_MS);
        if (later) {
            assert_non_null(execution());
            assert_int_equal(dsdn_game_at(s, row)->due_ms, chain.time_ms + TURN_MS);
            chain_at(&chain, chain.time_ms + TURN_MS);
        }
        assert_null(execution());
        chain_close(&chain);
        machine_free(r.m);
    }
}

/* Neither side can put other states in the place of those that were agreed on. */
static void lists_are_held_to_what_was_said(void **unused)
{
    (void)unused;
    static uint8_t roots[DSDN_GAME_ROOTS_MAX][32];
    struct run r = run_new(60);
    const struct dsdn_game_run run = {&r, run_root, run_witness};
    struct dsdn_ev_bisection_move m;
    int node;
    uint32_t row = doubted(&r, &node);
    struct dsdn_state *s = chain_state(&chain);
    const uint64_t steps = execution()->instructions;
    assert_int_equal(dsdn_game_at(s, row)->hi, steps);
    while (dsdn_game_stage(s, dsdn_game_at(s, row)) == DSDN_GAME_LIST) {
        assert_int_equal(dsdn_game_defend(s, row, key_bytes(&chain, node), &run, &word), DSDN_GAME_SAYS);
        assert_int_equal(
            dsdn_event_decode(&dsdn_event_table.events[word.event], 1, word.payload, word.len, &m, NULL), 0);
        memcpy(roots, m.roots.items, m.roots.len);
        m.roots.items = roots[0];
        const uint32_t ends[] = {0, m.roots.count - 1};
        for (int i = 0; i < 2; i++) {
            roots[ends[i]][0] ^= 1;
            gives(NO(GAME_LIST), MOVE(node));
            roots[ends[i]][0] ^= 1;
        }
        if (!dsdn_game_at(s, row)->moves) {
            struct dsdn_row_execution *x = dsdn_execution_edit(s, dsdn_execution_find(s, key));
            x->trace_root[0] ^= 1;
            gives(NO(GAME_LIST), MOVE(node));
            dsdn_execution_edit(s, dsdn_execution_find(s, key))->trace_root[0] ^= 1;
        }
        gives(OK, MOVE(node));
        m.pick = (uint16_t)ends[1];
        roots[m.pick][0] ^= 1;
        gives(NO(GAME_LIST), MOVE(DAVE));
        roots[m.pick][0] ^= 1;
        gives(OK, MOVE(DAVE));
        assert_int_equal(dsdn_game_at(s, row)->hi, steps); /* the last part is shorter */
    }
    assert_int_equal(dsdn_game_at(s, row)->lo, steps - 1);

    /* The proof ends its turn, too: a new game with this key must not meet that deadline. */
    const uint64_t due_ms = dsdn_game_at(s, row)->due_ms;
    struct dsdn_ev_bisection_step_proof p;
    assert_int_equal(dsdn_game_defend(s, row, key_bytes(&chain, node), &run, &word), DSDN_GAME_SAYS);
    assert_int_equal(
        dsdn_event_decode(&dsdn_event_table.events[word.event], 1, word.payload, word.len, &p, NULL), 0);
    p.lo--;
    gives(NO(GAME_TURN), PROVE());
    post(node);
    chain.time_ms++;
    (void)challenge(DAVE, 1);
    chain_at(&chain, due_ms);
    assert_non_null(execution());
    chain_close(&chain);
    machine_free(r.m);
}

/* It is looked at again after each turn_ms, and not paid before. */
static void a_claim_is_put_off_turn_by_turn(void **unused)
{
    (void)unused;
    struct run r = run_new(10);
    int node;
    (void)doubted(&r, &node);
    chain_set(&chain, "challenge_ms", 1000);
    dsdn_execution_edit(chain_state(&chain), dsdn_execution_find(chain_state(&chain), key))->until_ms =
        chain.time_ms + 2000;
    uint32_t receipt = use(node);
    gives(OK, receipt_claim(&chain, node, receipt, NULL));
    assert_int_equal(dsdn_receipt_at(chain_state(&chain), receipt)->due_ms, chain.time_ms + 2000);
    chain_at(&chain, chain.time_ms + 2000);
    assert_int_equal(dsdn_receipt_at(chain_state(&chain), receipt)->due_ms, chain.time_ms + TURN_MS);
    chain_close(&chain);
    machine_free(r.m);
}

/* Each node gets as much, so none more than its part; and the stake answers as long as the window is open. */
static void a_fee_is_shared_and_a_stake_is_bound(void **unused)
{
    (void)unused;
    struct run r = run_new(10);
    uint64_t reward;
    int node;
    (void)doubted(&r, &node);
    struct dsdn_state *s = chain_state(&chain);
    assert_int_equal(dsdn_chain_stake(s, key_bytes(&chain, node), key_bytes(&chain, ALICE))->answers_ms,
                     execution()->until_ms);
    const struct dsdn_ev_usage_proof_submitted u = {key, work()->assigned_ms, work()->done_ms,
                                                    .cycles = execution()->instructions};
    chain_set(&chain, "cycle_price", INT64_MAX);
    for (uint8_t replicas = 0; replicas <= 3; replicas++) {
        work()->replicas = replicas;
        gives(OK, dsdn_work_reward(s, key_bytes(&chain, node), &u, &reward));
        assert_int_equal(reward, 9 * TOKEN / (replicas ? replicas : 1));
    }
    chain_close(&chain);
    machine_free(r.m);
}

/* ---- the page, and states that nobody verified ---- */

static void check_values(void **unused)
{
    (void)unused;
    uint8_t parts[5][32], got[32];
    char hex[65];
    for (int i = 0; i < 5; i++) memset(parts[i], 0x11 * (i + 1), 32);
    dsdn_game_key(parts[0], parts[1], got);
    dsdn_hex_encode(got, 32, hex);
    assert_string_equal(hex, "755b9a0d3d6e39f269a5013f625490620981f9235998388f2f2d8322e090cc03");
    dsdn_work_seal(parts[0], parts[1], &(struct dsdn_work_found){parts[2], parts[3], parts[4], 6, 7}, got);
    dsdn_hex_encode(got, 32, hex);
    assert_string_equal(hex, "1f533674711f20a1b8f7c2d2e82bd9ed4c4208e6430430bbf7a5ca806a04d2cd");
}

/* A checkpoint may say anything about a game: nothing breaks (the sanitizers look on), and nothing takes
 * long. */
static void spoiled_games_do_no_harm(void **unused)
{
    (void)unused;
    static uint8_t roots[8][32];
    uint64_t random = 3;
    struct run r = run_new(60);
    struct said s;
    open_game();
    int node = order_by(&r, DSDN_WORK_WASM, 0);
    said_true(&s, &r);
    said_finish(&s, &r);
    gives(OK, chain_event(&chain, node, dsdn_EVENT_execution_committed, &s.e));
    dsdn_engine_observe(chain.log.engine, NULL, NULL);
    const struct dsdn_game_run run = {&r, run_root, run_witness};
    for (uint32_t i = 0; i < 2000; i++) {
        uint32_t row =
            chain_state(&chain)->tables[dsdn_TABLE_game].live_cnt ? 0 : challenge(DAVE, (uint8_t)i);
        struct dsdn_row_game *g = dsdn_game_edit(chain_state(&chain), row);
        uint64_t numbers[] = {0, 1, 2, 256, UINT64_MAX, test_random(&random) >> test_random(&random) % 64};
        g->lo = numbers[test_random(&random) % 6], g->hi = numbers[test_random(&random) % 6];
        g->moves = (uint8_t)(test_random(&random) % 4);
        struct dsdn_list list = {roots[0], (uint32_t)(test_random(&random) % 8), 0};
        list.len = 32 * list.count;
        memset(g->list, 0, 32);
        if (i % 2) dsdn_tagged("dsdn/wasm/list/1", list.items, list.len, g->list);
        memcpy(g->root_lo, roots[0], 32), memcpy(g->root_hi, roots[0], 32);
        struct dsdn_ev_bisection_move m = {g->game, g->lo,
                                           i % 2 ? (uint16_t)(1 + test_random(&random) % 9) : 0, list};
        if (g->hi - g->lo < 1000)
            dsdn_game_defend(chain_state(&chain), row, key_bytes(&chain, node), &run, &word);
        dsdn_game_accuse(chain_state(&chain), row, &list, &run, &word);
        chain_event(&chain, i % 2 ? DAVE : node, dsdn_EVENT_bisection_move, &m);
    }
    chain_close(&chain);
    machine_free(r.m);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_field_is_looked_at),
        cmocka_unit_test(wrong_from_any_step_on),
        cmocka_unit_test(a_silent_defender_loses),
        cmocka_unit_test(who_operated_it_then_answers),
        cmocka_unit_test(who_accuses_wrongly_pays),
        cmocka_unit_test(friends_shield_nobody),
        cmocka_unit_test(payment_and_stake_wait),
        cmocka_unit_test(a_late_claim_waits_its_own_time),
        cmocka_unit_test(a_refuted_result_loses_a_receipt_that_is_not_claimed),
        cmocka_unit_test(a_winner_gets_no_more_than_was_taken),
        cmocka_unit_test(the_first_winner_is_enough),
        cmocka_unit_test(a_turn_grows_with_what_there_is_to_do),
        cmocka_unit_test(the_window_grows_with_the_output),
        cmocka_unit_test(reasons_in_their_order),
        cmocka_unit_test(a_silence_of_the_log_begins_the_turn_anew),
        cmocka_unit_test(lists_are_held_to_what_was_said),
        cmocka_unit_test(a_claim_is_put_off_turn_by_turn),
        cmocka_unit_test(a_fee_is_shared_and_a_stake_is_bound),
        cmocka_unit_test(check_values),
        cmocka_unit_test(spoiled_games_do_no_harm),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

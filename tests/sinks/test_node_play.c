/* A node in games, step by step: as who defends a result, and as who watches those of others. */
#include "tests/support/node_hosts.h"

/* A workload of *h with its result and its receipt. */
static void result_stands(struct host *h, uint8_t key[32])
{
    (void)order(key, 0);
    host_computes(h, key, 0);
    speaks(h, 0);
    speaks(h, 0);
    stays_idle(h, 0);
}

static void challenge(const uint8_t key[32], uint32_t number, uint8_t game[32])
{
    uint8_t name[32];
    made_key(number, name);
    struct dsdn_ev_challenge_opened e = {.challenge = name, .workload = key, .bond = {0, TOKEN}};
    gives(OK, chain_event(&chain, CAROL, dsdn_EVENT_challenge_opened, &e));
    dsdn_game_key(key_bytes(&chain, CAROL), name, game);
}

/* NULL: it is over. */
static const struct dsdn_row_game *game_row(const uint8_t game[32])
{
    uint32_t row = dsdn_game_find(chain_state(&chain), game);
    return row == DSDN_NO_ROW ? NULL : dsdn_game_at(chain_state(&chain), row);
}

static enum dsdn_game_stage stage_of(const uint8_t game[32])
{
    assert_non_null(game_row(game));
    return dsdn_game_stage(chain_state(&chain), game_row(game));
}

static void moves(struct host *h)
{
    const struct asked a = step(h, 0);
    assert_int_equal(a.replays, 1);
    assert_int_equal(counts_of(h).playing, 1);
    waits_for_its_run(h);
    replays(h, &a);
    speaks(h, 0);
}

/* CAROL picks the first or the last part of the newest list. */
static void carol_picks(const uint8_t game[32], bool last)
{
    struct dsdn_ev_bisection_move e;
    assert_int_equal(dsdn_event_decode(&dsdn_event_table.events[dsdn_EVENT_bisection_move], 1,
                                       heard[heard_cnt - 1].bytes, heard[heard_cnt - 1].len, &e, &error),
                     0);
    assert_memory_equal(e.game, game, 32);
    e.pick = (uint16_t)(last ? e.roots.count - 1 : 1);
    gives(OK, chain_event(&chain, CAROL, dsdn_EVENT_bisection_move, &e));
}

/* Silence at the last step would cost it its stake.  It need not see the turns of the other side. */
static void an_honest_node_proves_its_step(void **unused)
{
    (void)unused;
    for (int last = 0; last <= 1; last++) {
        struct host h;
        uint8_t key[32], game[32];
        begin_alone(&h, 1);
        result_stands(&h, key);
        challenge(key, 0, game);
        while (stage_of(game) == DSDN_GAME_LIST) {
            moves(&h);
            if (last) stays_idle(&h, 0);
            carol_picks(game, last);
        }
        moves(&h);
        assert_int_equal(said(dsdn_EVENT_bisection_step_proof, NULL), 1);
        assert_null(game_row(game));
        assert_int_equal(work(key)->state, DSDN_WORK_DONE);
        finish(&h);
    }
}

/* Runs for games have two places of their own, and one workload is run once at a time. */
static void games_are_run_beside_work(void **unused)
{
    (void)unused;
    struct host h;
    uint8_t keys[4][32], games[4][32];
    begin_alone(&h, 1);
    for (int i = 0; i < 3; i++) result_stands(&h, keys[i]);
    challenge(keys[0], 0, games[0]);
    challenge(keys[0], 1, games[1]);
    const struct asked first = step(&h, 0);
    assert_int_equal(first.replays, 1);
    challenge(keys[1], 2, games[2]);
    challenge(keys[2], 3, games[3]);
    const struct asked second = step(&h, 0);
    assert_int_equal(second.replays, 1);
    assert_memory_equal(second.workload, keys[1], 32);
    (void)order(keys[3], 0);
    assert_int_equal(step(&h, 0).runs, 1);
    assert_true(counts_of(&h).computing == 3 && counts_of(&h).playing == 4);
    replays(&h, &second);
    const struct asked third = step(&h, 0);
    assert_int_equal(third.replays, 1);
    assert_memory_equal(third.workload, keys[2], 32);
    batch(&h, 1);
    for (int i = 0; i < 4; i++) assert_int_equal(game_row(games[i])->moves, i == 2);
    finish(&h);
}

/* Not the game that the node saw first: a turn is shorter when there are fewer games. */
static void the_game_that_is_due_first_is_first(void **unused)
{
    (void)unused;
    struct host h;
    uint8_t keys[3][32], games[3][32];
    begin_alone(&h, 1);
    for (int i = 0; i < 3; i++) result_stands(&h, keys[i]);
    challenge(keys[0], 0, games[0]);
    assert_int_equal(step(&h, 0).replays, 1);
    dsdn_node_not_computed(h.node, keys[0], DSDN_NODE_BROKEN, 0);
    chain_set(&chain, "turn_ms", 100000);
    for (uint32_t i = 1; i < 3; i++) challenge(keys[i], i, games[i]);
    assert_true(game_row(games[2])->due_ms < game_row(games[0])->due_ms);
    struct asked a = step(&h, 10000);
    assert_int_equal(a.replays, 2);
    assert_memory_equal(a.workload, keys[2], 32);
    replays(&h, &a);
    assert_int_equal(step(&h, 10000).replays, 1);
    memcpy(a.workload, keys[0], 32);
    replays(&h, &a);
    memcpy(a.workload, keys[1], 32);
    replays(&h, &a);
    batch(&h, 1);
    for (int i = 1; i >= 0; i--) { /* one move for each bundle */
        assert_int_equal(game_row(games[i])->moves, 0);
        speaks(&h, 10000);
        assert_int_equal(game_row(games[i])->moves, 1);
    }
    finish(&h);
}

/* To give a game up is to lose it.  What comes of another run is no answer. */
static void a_game_is_never_given_up(void **unused)
{
    (void)unused;
    struct host h;
    uint8_t key[32], game[32];
    uint64_t now_ms = 0;
    begin_alone(&h, 1);
    result_stands(&h, key);
    challenge(key, 0, game);
    for (int tries = 1; tries <= 10; tries++) {
        assert_int_equal(step(&h, now_ms).replays, 1);
        dsdn_node_not_computed(h.node, key, DSDN_NODE_BROKEN, now_ms);
        now_ms += (uint64_t)2000 << (tries < 8 ? tries : 8);
        stays_idle(&h, now_ms - 1);
    }
    const struct asked a = step(&h, now_ms);
    for (int field = 0; field < 4; field++) {
        struct dsdn_node_states other = {.question = a.question, .roots = zero, .root_cnt = 1};
        memcpy(other.workload, field == 0 ? zero : key, 32);
        other.question.lo += field == 1;
        other.question.hi += field == 2;
        other.question.part += field == 3;
        dsdn_node_replayed(h.node, &other, now_ms);
    }
    run_ends(&h, key, now_ms);
    assert_int_equal(counts_of(&h).computing, 1);
    replays(&h, &a);
    is_refused_once(&h, dsdn_EVENT_bisection_move);
    finish(&h);
}

/* Another program with its key spoke for it meanwhile: the states that come are those of another turn. */
static void a_game_goes_on_during_a_run(void **unused)
{
    (void)unused;
    struct host h, twin;
    uint8_t key[32], game[32];
    begin_alone(&h, 1);
    result_stands(&h, key);
    challenge(key, 0, game);
    const struct asked old = step(&h, 0);
    host_open(&twin, NODE_0, 1, false, true, false);
    twin.options = h.options;
    restart(&twin);
    moves(&twin);
    carol_picks(game, false);
    stays_idle(&h, 0);
    replays(&h, &old);
    moves(&h);
    assert_int_equal(game_row(game)->moves, 3);
    host_close(&twin);
    finish(&h);
}

static bool recall_works;

static bool recall_perhaps(void *self, uint64_t ordinal, uint8_t *payload, size_t cap, uint32_t *len)
{
    return recall_works && recall(self, ordinal, payload, cap, len);
}

/* It does not wait for the liar's time to run out; nor does it give up when it cannot read a list. */
static void a_watcher_proves_the_false_step(void **unused)
{
    (void)unused;
    struct host liar, watcher;
    uint8_t key[32], game[32];
    begin_alone(&liar, 1);
    liar.lies = true;
    result_stands(&liar, key);
    host_open(&watcher, NODE_0 + 1, 1, false, false, true);
    watcher.options.recall = recall_perhaps;
    restart(&watcher);
    host_computes(&watcher, key, 0);
    is_refused_once(&watcher, dsdn_EVENT_challenge_opened);
    assert_true(counts_of(&watcher).doubted && !counts_of(&watcher).watched);
    dsdn_game_key(key_bytes(&chain, watcher.person), key, game);
    while (stage_of(game) == DSDN_GAME_LIST) {
        stays_idle(&watcher, 0);
        moves(&liar);
        const struct asked a = step(&watcher, 0);
        replays(&watcher, &a);
        recall_works = false;
        stays_idle(&watcher, 0);
        recall_works = true;
        stays_idle(&watcher, REFUSED_MS - 1);
        speaks(&watcher, REFUSED_MS);
    }
    moves(&watcher);
    assert_int_equal(work(key)->state, DSDN_WORK_FAILED);
    host_close(&watcher);
    finish(&liar);
}

/* The sequencer holds back a transaction with duties, and then omits the challenge for two hours. */
static void a_challenge_and_duties_do_not_wait_for_each_other(void **unused)
{
    enum { PACE_MS = 120000, LAG_MS = 7200000 };
    struct host liar, w;
    uint8_t key[32], game[32], held[2][1024];
    size_t len[2];
    (void)unused;
    begin_alone(&liar, 1);
    liar.lies = true;
    result_stands(&liar, key);
    host_open(&w, NODE_0 + 1, 1, false, false, true);
    const struct dsdn_node_computed r = result_of(&w, key);
    dsdn_node_evidence(w.node, zero, zero, sizeof zero);
    for (int i = 0; i < 2; i++) {
        assert_int_equal(step(&w, 0).bundles, 1);
        assert_true(w.len <= sizeof held[i]);
        memcpy(held[i], w.bundle, len[i] = w.len);
        if (!i) dsdn_node_computed(w.node, &r, 0);
    }
    const uint64_t nonce = w.nonce;
    assert_int_equal(dsdn_load64(held[0] + DSDN_BUNDLE_AT_NONCE), nonce - 1);

    /* It includes all duties at once, to make the nonce of the challenge stale. */
    assert_int_equal(dsdn_batch_builder_bundle(chain.log.builder, held[0], len[0], &error), 0);
    chain_apply(&chain);
    for (uint64_t now_ms = PACE_MS / 2; now_ms <= LAG_MS; now_ms += PACE_MS / 2) {
        (void)step(&w, now_ms - 1);
        dsdn_node_evidence(w.node, zero, zero, sizeof zero);
        (void)step(&w, now_ms);
        assert_int_equal(w.nonce, now_ms % PACE_MS ? nonce : nonce + now_ms / PACE_MS);
        if (w.nonce == nonce) continue;
        assert_int_equal(dsdn_batch_builder_bundle(chain.log.builder, w.bundle, w.len, &error), 0);
        chain_apply(&chain);
        assert_int_equal(said(dsdn_EVENT_challenge_opened, NULL), 0);
    }
    chain.time_ms += LAG_MS;
    assert_int_equal(dsdn_batch_builder_bundle(chain.log.builder, held[1], len[1], &error), 0);
    chain_apply(&chain);
    assert_int_equal(chain.log.prepared.op_cnt, 1);
    dsdn_game_key(key_bytes(&chain, w.person), key, game);
    assert_non_null(game_row(game));
    host_close(&w);
    finish(&liar);
}

/* The first that differs of output, store and the rest. */
static void a_challenge_says_what_is_false(void **unused)
{
    (void)unused;
    for (int kind = 1; kind <= 3; kind++) {
        struct host h, watcher;
        struct dsdn_ev_challenge_opened e = {.kind = 0};
        uint8_t key[32];
        begin_alone(&h, 1);
        host_open(&watcher, NODE_0 + 1, 1, false, false, true);
        result_stands(&h, key);
        struct dsdn_node_computed r = result_of(&h, key);
        r.output_hash[0] ^= kind <= 1;
        r.store_after[0] ^= kind <= 2;
        r.trace_root[0] ^= 1;
        assert_int_equal(step(&watcher, 0).runs, 1);
        dsdn_node_computed(watcher.node, &r, 0);
        speaks(&watcher, 0);
        assert_int_equal(said(dsdn_EVENT_challenge_opened, &e), 1);
        assert_int_equal(e.kind, kind);
        assert_int_equal(counts_of(&watcher).doubted, 1);
        host_close(&watcher);
        finish(&h);
    }
}

/* Not its own, none that is final, and none while it could not pay the bond. */
static void a_watcher_runs_only_what_it_could_challenge(void **unused)
{
    (void)unused;
    struct host h, watcher;
    uint8_t key[32];
    begin_alone(&h, 1);
    h.options.watches = 1;
    restart(&h);
    result_stands(&h, key);
    assert_int_equal(counts_of(&h).computing, 0);
    host_open(&watcher, NODE_0 + 1, 1, false, false, true);
    chain_set(&chain, "challenge_bond", (int64_t)chain_balance(&chain, watcher.person) + 1);
    stays_idle(&watcher, 0);
    assert_true(counts_of(&watcher).poor);
    h.options.watches = 0;
    restart(&h);
    chain_set(&chain, "challenge_bond", 1000 * TOKEN);
    stays_idle(&h, 0);
    assert_false(counts_of(&h).poor); /* it needs none */
    chain_set(&chain, "challenge_bond", (int64_t)chain_balance(&chain, watcher.person));
    const uint64_t until_ms = dsdn_work_until(chain_state(&chain), key);
    chain_at(&chain, until_ms - 1);
    assert_int_equal(step(&watcher, 0).runs, 1);
    assert_false(counts_of(&watcher).poor);
    stays_idle(&watcher, 0);
    assert_int_equal(counts_of(&watcher).watched, 0);
    chain_at(&chain, until_ms);
    assert_int_equal(step(&watcher, 0).ceased, 1);
    host_close(&watcher);
    finish(&h);
}

/* A bit for each result that it runs again. */
static uint64_t sample_of(int person, struct dsdn_node_computed r)
{
    struct host h;
    uint64_t sample = 0;
    host_open(&h, person, 1, false, false, true);
    h.options.watches = 4;
    restart(&h);
    for (struct asked a; (a = step(&h, 0)).runs;) {
        assert_int_equal(a.runs, 1);
        sample |= 1ull << dsdn_workload_find(chain_state(&chain), a.workload) % 64;
        memcpy(r.workload, a.workload, 32);
        dsdn_node_computed(h.node, &r, 0);
    }
    assert_int_equal(counts_of(&h).watched, __builtin_popcountll(sample));
    host_close(&h);
    return sample;
}

/* It would lose every game by its silence. */
static void who_cannot_recall_challenges_nobody(void **unused)
{
    (void)unused;
    struct host liar, w;
    uint8_t key[32];
    begin_alone(&liar, 1);
    liar.lies = true;
    result_stands(&liar, key);
    host_open(&w, NODE_0 + 1, 1, false, false, true);
    w.options.recall = NULL;
    restart(&w);
    for (int i = 0; i < 10; i++) {
        host_turn(&w, 0);
        batch(&w, 1);
    }
    assert_int_equal(chain_state(&chain)->tables[dsdn_TABLE_game].live_cnt, 0);
    host_close(&w);
    finish(&liar);
}

/* It follows from its secret key: a restart changes nothing, and no liar knows it from his own. */
static void each_watcher_has_a_sample_of_its_own(void **unused)
{
    (void)unused;
    struct host h;
    struct dsdn_node_computed r = {.failed = 0};
    begin_alone(&h, 1);
    chain.unchecked = true;
    chain.nonces[NODE_0] = h.nonce;
    run_whole(&h, &r);
    for (int i = 0; i < 64; i++) {
        (void)order(r.workload, 0);
        struct dsdn_ev_execution_committed e = {r.workload,     r.input_hash,           r.output_hash,
                                                r.store_before, r.store_after,          r.trace_root,
                                                r.output_bytes, .instructions = r.steps};
        gives(OK, chain_event(&chain, NODE_0, dsdn_EVENT_execution_committed, &e));
    }
    const uint64_t sample = sample_of(NODE_0 + 1, r);
    assert_in_range(__builtin_popcountll(sample), 6, 28);
    assert_int_equal(sample_of(NODE_0 + 1, r), sample);
    assert_int_not_equal(sample_of(NODE_0 + 2, r), sample);
    finish(&h);
}

/* The node may see its own move and the reply in one look. */
static void each_move_starts_with_the_shortest_pause(void **unused)
{
    (void)unused;
    struct host h;
    uint8_t key[32], game[32];
    uint64_t now_ms = 0;
    begin_alone(&h, 1);
    result_stands(&h, key);
    challenge(key, 0, game);
    for (int move = 0; move < 2; move++) {
        if (move) carol_picks(game, false);
        assert_int_equal(step(&h, now_ms).replays, 1);
        dsdn_node_not_computed(h.node, key, DSDN_NODE_BROKEN, now_ms);
        now_ms += 4000;
        const struct asked a = step(&h, now_ms);
        assert_int_equal(a.replays, 1);
        replays(&h, &a);
        speaks(&h, now_ms);
    }
    finish(&h);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(an_honest_node_proves_its_step),
        cmocka_unit_test(games_are_run_beside_work),
        cmocka_unit_test(the_game_that_is_due_first_is_first),
        cmocka_unit_test(a_game_is_never_given_up),
        cmocka_unit_test(a_game_goes_on_during_a_run),
        cmocka_unit_test(a_watcher_proves_the_false_step),
        cmocka_unit_test(a_challenge_says_what_is_false),
        cmocka_unit_test(a_challenge_and_duties_do_not_wait_for_each_other),
        cmocka_unit_test(a_watcher_runs_only_what_it_could_challenge),
        cmocka_unit_test(who_cannot_recall_challenges_nobody),
        cmocka_unit_test(each_watcher_has_a_sample_of_its_own),
        cmocka_unit_test(each_move_starts_with_the_shortest_pause),
    };
    return cmocka_run_group_tests(tests, read_module, free_module);
}

/* Workloads at storage nodes, from the assignment to the end of a game: three of them, of which some lie, run
 * a real module, and each is killed again and again.  What they say is in the log once; a lie is challenged
 * by a node that watches, and loses.
 *
 *     WORK_SEEDS=1000 test_node_work    more runs */
#include "tests/support/node_hosts.h"

/* All nodes compute, and one of those that did not get it watches (two games could end each other in one
 * batch); the one that did may lie. */
static void play(uint64_t seed, bool lies)
{
    struct host hosts[NODES];
    uint8_t key[32];
    begin();
    int worker = order(key, 0);
    int watcher = worker == NODE_0 ? NODE_0 + 1 : NODE_0;
    for (int i = 0; i < NODES; i++)
        host_open(&hosts[i], NODE_0 + i, seed + (uint64_t)i, lies && NODE_0 + i == worker, true,
                  NODE_0 + i == watcher);
    bool over = false;
    for (int second = 0; !over && second < SECONDS_MAX; second++) {
        for (int i = 0; i < NODES; i++) host_turn(&hosts[i], 20);
        batch(hosts, NODES);
        over = lies ? work(key)->state == DSDN_WORK_FAILED : !dsdn_zero32(work(key)->receipt);
    }
    assert_true(over);
    for (int second = 0; second < 30; second++) {
        for (int i = 0; i < NODES; i++) host_turn(&hosts[i], 0);
        batch(hosts, NODES);
    }
    struct dsdn_node_counts counts;
    for (int i = 0; i < NODES; i++) {
        dsdn_node_counts(hosts[i].node, &counts);
        assert_int_equal(counts.computing, 0);
        assert_int_equal(counts.playing, 0);
        if (!lies) assert_int_equal(counts.doubted, 0);
        host_close(&hosts[i]);
    }
    assert_int_equal(dsdn_execution_find(chain_state(&chain), key) == DSDN_NO_ROW, lies);
    end();
}

static void honest_work_is_paid(void **unused)
{
    (void)unused;
    const char *seeds = getenv("WORK_SEEDS");
    for (uint64_t seed = 1; seed <= (seeds ? strtoull(seeds, NULL, 10) : 20); seed++) play(seed, false);
}

static void a_lie_loses(void **unused)
{
    (void)unused;
    const char *seeds = getenv("WORK_SEEDS");
    for (uint64_t seed = 1; seed <= (seeds ? strtoull(seeds, NULL, 10) : 20); seed++) play(seed, true);
}

/* Their results are the same: nobody has to wait for challenges, and each is paid. */
static void several_nodes_agree(void **unused)
{
    (void)unused;
    static const int operators[NODES] = {ALICE, BOB, DAVE};
    for (uint64_t seed = 1; seed <= 20; seed++) {
        struct host hosts[NODES];
        uint8_t key[32], replicas = (uint8_t)(2 + seed % 2);
        begin();
        for (int i = 0; i < NODES; i++)
            memcpy(dsdn_node_edit(chain_state(&chain),
                                  dsdn_node_find(chain_state(&chain), key_bytes(&chain, NODE_0 + i)))
                       ->
                       operator,
                   key_bytes(&chain, operators[i]), 32);
        (void)order(key, replicas);
        for (int i = 0; i < NODES; i++)
            host_open(&hosts[i], NODE_0 + i, seed + (uint64_t)i, false, true, false);
        for (int second = 0; dsdn_zero32(work(key)->receipt) && second < SECONDS_MAX; second++) {
            for (int i = 0; i < NODES; i++) host_turn(&hosts[i], 20);
            batch(hosts, NODES);
        }
        assert_false(dsdn_zero32(work(key)->receipt));
        assert_int_equal(dsdn_work_until(chain_state(&chain), key), 0);
        uint32_t receipts = 0;
        const struct dsdn_table *t = &chain_state(&chain)->tables[dsdn_TABLE_receipt];
        for (uint32_t row = 0; row < t->row_end; row++)
            receipts += dsdn_table_live(t, row) &&
                        dsdn_equal32(dsdn_receipt_at(chain_state(&chain), row)->workload, key);
        assert_int_equal(receipts, replicas);
        for (int i = 0; i < NODES; i++) host_close(&hosts[i]);
        end();
    }
}

/* Nobody waits for a further node, so it does not try for as long as the workload is there. */
static void who_cannot_compute_too_does_not_go_on(void **unused)
{
    (void)unused;
    static const int operators[NODES] = {ALICE, BOB, DAVE};
    struct host h;
    struct dsdn_node_out out;
    uint8_t key[32];
    uint32_t nodes[2], runs = 0;
    begin();
    struct dsdn_state *s = chain_state(&chain);
    for (int i = 0; i < NODES; i++)
        memcpy(dsdn_node_edit(s, dsdn_node_find(s, key_bytes(&chain, NODE_0 + i)))->operator,
               key_bytes(&chain, operators[i]), 32);
    (void)order(key, 3);
    assert_int_not_equal(dsdn_work_further(s, dsdn_workload_find(s, key), chain.time_ms, nodes), 0);
    host_open(&h, person_of_node(&chain, nodes[0]), 1, false, true, false);
    for (int second = 0; second < 40; second++) {
        if (second == 20) { /* it is assigned anew: another try needs it, and it may have its parts now */
            assert_int_equal(runs, 1);
            dsdn_workload_edit(s, dsdn_workload_find(s, key))->assigned_ms = chain.time_ms;
        }
        struct dsdn_node_view view = {
            .state = s, .settled = UINT64_MAX, .time_ms = chain.time_ms, .now_ms = chain.time_ms};
        assert_int_equal(dsdn_node_look(h.node, &view, &error), 0);
        while (dsdn_node_next(h.node, &view, &out)) {
            if (out.what != DSDN_NODE_COMPUTE) continue;
            struct dsdn_node_computed r = {.failed = DSDN_NODE_BROKEN};
            memcpy(r.workload, out.workload, 32);
            dsdn_node_computed(h.node, &r, view.now_ms);
            runs++;
        }
        chain_at(&chain, chain.time_ms + 1000);
    }
    assert_int_equal(runs, 2);
    host_close(&h);
    end();
}

/* Another one gets it at once, and nothing is run. */
static void who_computes_nothing_says_so(void **unused)
{
    (void)unused;
    struct host h;
    uint8_t key[32];
    begin();
    host_open(&h, order(key, 0), 1, false, false, false);
    host_turn(&h, 0);
    batch(&h, 1);
    assert_int_equal(work(key)->state, DSDN_WORK_QUEUED);
    assert_int_equal(work(key)->tries, 1);
    host_close(&h);
    end();
}

/* A fee that is less than the steps are worth buys none of them. */
static void nobody_works_for_less_than_it_is_worth(void **unused)
{
    (void)unused;
    for (uint64_t less = 0; less <= 1; less++) {
        struct host h;
        uint8_t key[32];
        begin();
        host_open(&h, order_for(key, 0, STEPS_MAX - less), 1, false, true, false);
        for (int i = 0; i < 3; i++) host_turn(&h, 0), batch(&h, 1);
        assert_int_equal(work(key)->state, less ? DSDN_WORK_QUEUED : DSDN_WORK_DONE);
        host_close(&h);
        end();
    }
}

/* It answers, and for nothing else it has any time: what it should run it leaves running. */
static void play_only(struct host *h)
{
    struct dsdn_node_view view = {
        .state = chain_state(&chain), .settled = UINT64_MAX, .time_ms = chain.time_ms, .now_ms = chain.time_ms};
    struct dsdn_node_out out;
    assert_int_equal(dsdn_node_look(h->node, &view, &error), 0);
    while (dsdn_node_next(h->node, &view, &out)) {
        if (out.what == DSDN_NODE_SAY) post(h, out.bundle);
        if (out.what == DSDN_NODE_REPLAY) run_states(h, &out);
    }
}

/* Strangers give a node all the work that it can have, and then challenge it more often than it has places for: it answers each
 * game, those first that are due first. */
static void no_load_keeps_a_node_from_its_games(void **unused)
{
    (void)unused;
    enum { GAMES = 50 };
    static const int operators[NODES] = {ALICE, BOB, DAVE};
    struct host h;
    uint8_t key[32], other[32];
    begin();
    chain.unchecked = true;
    struct dsdn_state *s = chain_state(&chain);
    for (int i = 0; i < NODES; i++)
        memcpy(dsdn_node_edit(s, dsdn_node_find(s, key_bytes(&chain, NODE_0 + i)))->operator,
               key_bytes(&chain, operators[i]), 32);
    host_open(&h, order(key, 0), 1, false, true, false);
    for (int i = 0; i < 3; i++) host_turn(&h, 0), batch(&h, 1);
    assert_int_not_equal(dsdn_work_until(s, key), 0);
    for (int i = 0; i < 120; i++) (void)order(other, 3);
    play_only(&h);
    uint32_t games[GAMES];
    for (uint32_t i = 0; i < GAMES; i++) {
        made_key(i, other);
        struct dsdn_ev_challenge_opened e = {.challenge = other, .workload = key, .bond = {0, TOKEN}};
        gives(OK, chain_event(&chain, CAROL, dsdn_EVENT_challenge_opened, &e));
        dsdn_game_key(key_bytes(&chain, CAROL), other, other);
        games[i] = dsdn_game_find(s, other);
    }
    for (uint32_t i = 0; i < GAMES; i++) {
        play_only(&h);
        batch(&h, 1);
        assert_int_equal(dsdn_game_at(s, games[i])->moves, 1);
    }
    host_close(&h);
    end();
}

/* However many results are open, each is run again once; one that cannot be run is not tried for ever. */
static void a_watcher_gets_through_all(void **unused)
{
    (void)unused;
    enum { RESULTS = 400 };
    struct host h;
    struct dsdn_node_out out;
    struct dsdn_node_computed r = {.failed = 0};
    struct dsdn_node_counts counts;
    uint32_t tries = 0, runs = 0;
    begin();
    chain.unchecked = true;
    host_open(&h, NODE_0, 1, false, false, true);
    host_turn(&h, 0), batch(&h, 1); /* it computes nothing itself */
    run_whole(&h, &r);
    for (uint32_t i = 0; i < RESULTS; i++) {
        int node = order(r.workload, 0);
        struct dsdn_ev_execution_committed e = {r.workload,    r.input_hash, r.output_hash,  r.store_before,
                                                r.store_after, r.trace_root, r.output_bytes, .instructions = r.steps};
        gives(OK, chain_event(&chain, node, dsdn_EVENT_execution_committed, &e));
    }
    for (uint64_t second = 0; second < 300; second++) {
        struct dsdn_node_view view = {.state = chain_state(&chain), .time_ms = chain.time_ms, .now_ms = 1000 * second};
        assert_int_equal(dsdn_node_look(h.node, &view, &error), 0);
        while (dsdn_node_next(h.node, &view, &out)) {
            if (out.what != DSDN_NODE_COMPUTE) continue;
            memcpy(r.workload, out.workload, 32);
            if (dsdn_workload_find(view.state, r.workload) < 40)
                tries++, dsdn_node_not_computed(h.node, r.workload, DSDN_NODE_UNREADABLE, view.now_ms);
            else
                runs++, dsdn_node_computed(h.node, &r, view.now_ms);
        }
    }
    dsdn_node_counts(h.node, &counts);
    assert_int_equal(tries, 3 * 40);
    assert_true(runs == RESULTS - 40 && counts.watched == runs && !counts.doubted);
    host_close(&h);
    end();
}

/* Also what is paid by, and what the length of an answer follows from. */
static void a_watcher_doubts_every_field(void **unused)
{
    (void)unused;
    const struct dsdn_row_execution same = {.until_ms = 0};
    const struct dsdn_row_execution others[] = {{.output_hash = {1}},
                                                {.output_bytes = 1},
                                                {.instructions = 1},
                                                {.state_root_after = {1}},
                                                {.trace_root = {1}}};
    const struct dsdn_node_computed found = {.failed = 0}, nothing = {.failed = DSDN_NODE_UNREADABLE};
    assert_false(dsdn_node_doubts(&found, &same));
    for (size_t i = 0; i < sizeof others / sizeof *others; i++) {
        assert_true(dsdn_node_doubts(&found, &others[i]));
        assert_false(dsdn_node_doubts(&nothing, &others[i]));
    }
}

/* Once, and again when its operator changed his mind. */
static void the_log_knows_what_a_node_takes(void **unused)
{
    (void)unused;
    struct host h;
    begin();
    for (int computes = 1; computes >= 0; computes--) {
        host_open(&h, NODE_0, 1, false, computes, false);
        for (int i = 0; i < 3; i++) {
            host_turn(&h, 0);
            assert_int_equal(h.len != 0, i == 0);
            batch(&h, 1);
        }
        assert_int_equal(worker_row(NODE_0)->on_ring, computes);
        assert_int_equal(worker_row(NODE_0)->memory_mb, computes ? 64 : 0);
        assert_int_equal(worker_row(NODE_0)->programs, 0);
        host_close(&h);
    }
    end();
}

/* A run that does not end is given up a minute before it is due, whatever this machine's clock says and though
 * no batch comes meanwhile: the node is not taken for a dead one. */
static void who_will_not_be_done_says_so_in_time(void **unused)
{
    (void)unused;
    struct host h;
    struct dsdn_node_out out;
    uint8_t key[32];
    uint32_t begun = 0, ceased = 0;
    begin();
    host_open(&h, order(key, 0), 1, false, true, false);
    const uint64_t due_ms = work(key)->due_ms, ticks = 77777;
    const uint64_t times[] = {chain.time_ms, due_ms - 60001, due_ms - 60000, due_ms - 59000};
    struct dsdn_node_view view = {.state = chain_state(&chain), .settled = UINT64_MAX, .time_ms = 2 * due_ms};
    for (size_t i = 0; i < sizeof times / sizeof *times; i++) {
        view.now_ms = times[i] + ticks;
        assert_int_equal(dsdn_node_look(h.node, &view, &error), 0);
        while (dsdn_node_next(h.node, &view, &out)) {
            begun += out.what == DSDN_NODE_COMPUTE;
            ceased += out.what == DSDN_NODE_CEASE;
            if (out.what == DSDN_NODE_SAY) post(&h, out.bundle);
        }
        assert_int_equal(h.len != 0, i == 0 || i == 2); /* what it takes; that it gives up */
        chain.time_ms = times[i] - 1000;
        if (h.len) batch(&h, 1);
        assert_int_equal(work(key)->state, i < 2 ? DSDN_WORK_ASSIGNED : DSDN_WORK_QUEUED);
    }
    assert_true(begun == 1 && ceased == 1);
    chain_at(&chain, due_ms);
    assert_int_equal(worker_row(h.person)->behind_ms, 0);
    host_close(&h);
    end();
}

/* The log was away and this machine's clock is behind: the bundle that gave the workload up is too old for
 * the next batch. */
static void giving_up_is_said_again(void **unused)
{
    (void)unused;
    struct host h;
    struct dsdn_node_out out;
    uint8_t key[32];
    begin();
    host_open(&h, order(key, 0), 1, false, true, false);
    play_only(&h), batch(&h, 1); /* it runs, and does not end */
    struct dsdn_node_view view = {.state = chain_state(&chain),
                                  .settled = UINT64_MAX,
                                  .time_ms = chain.time_ms,
                                  .now_ms = work(key)->due_ms - 50000};
    assert_int_equal(dsdn_node_look(h.node, &view, &error), 0);
    assert_true(dsdn_node_next(h.node, &view, &out) && out.what == DSDN_NODE_SAY);
    chain_at(&chain, view.now_ms);
    play_only(&h), batch(&h, 1);
    assert_int_equal(work(key)->state, DSDN_WORK_QUEUED);
    host_close(&h);
    end();
}

/* The log was away, and a bundle of the node was under way all the time. */
static void a_result_is_not_given_up(void **unused)
{
    (void)unused;
    struct host h;
    uint8_t key[32];
    begin();
    host_open(&h, order(key, 0), 1, false, true, false);
    host_turn(&h, 0);
    h.len = 0;
    chain.time_ms = work(key)->due_ms - 30000;
    for (int i = 0; i < 3; i++) batch(&h, 1), host_turn(&h, 0);
    assert_int_equal(work(key)->state, DSDN_WORK_DONE);
    host_close(&h);
    end();
}

static void who_has_no_room_takes_nothing(void **unused)
{
    (void)unused;
    struct host h;
    begin();
    host_open(&h, NODE_0, 1, false, true, false);
    for (int rests = 1; rests >= 0; rests--) {
        dsdn_node_rests(h.node, rests);
        assert_true(dsdn_node_stale(h.node));
        host_turn(&h, 0), batch(&h, 1);
        assert_int_equal(worker_row(NODE_0)->on_ring, !rests);
        assert_int_equal(worker_row(NODE_0)->cpu, DSDN_NODE_PROCESSES_MAX);
        assert_int_equal(worker_row(NODE_0)->memory_mb, h.options.compute_mb);
    }
    host_close(&h);
    end();
}

/* Of three nodes one is dead: the other two are enough, after half a minute.  Of two that run a Linux program the first says nothing
 * that the log would refuse, and gives it up in time. */
static void a_dead_further_node(void **unused)
{
    (void)unused;
    static const int operators[NODES] = {ALICE, BOB, DAVE};
    for (uint8_t replicas = 3; replicas >= 2; replicas--) {
        struct host hosts[2];
        uint8_t key[32];
        uint32_t further[2], seconds = 0;
        begin();
        struct dsdn_state *s = chain_state(&chain);
        for (int i = 0; i < NODES; i++)
            memcpy(dsdn_node_edit(s, dsdn_node_find(s, key_bytes(&chain, NODE_0 + i)))->operator,
                   key_bytes(&chain, operators[i]), 32);
        host_open(&hosts[0], order(key, replicas), 1, false, true, false);
        uint32_t row = dsdn_workload_find(s, key);
        assert_int_equal(dsdn_work_further(s, row, chain.time_ms, further), replicas - 1);
        host_open(&hosts[1], person_of_node(&chain, further[0]), 2, false, true, false);
        if (replicas == 2) {
            dsdn_workload_edit(s, row)->kind = DSDN_WORK_VM;
            dsdn_node_free(hosts[0].node);
            hosts[0].options.programs = true;
            hosts[0].node = dsdn_node_new(&hosts[0].options);
        }
        for (uint32_t pause_s = replicas == 2 ? 25 : 1; work(key)->state == DSDN_WORK_ASSIGNED; seconds += pause_s) {
            for (int i = 0; i < replicas - 1; i++) host_turn(&hosts[i], 0);
            chain.time_ms += 1000 * (uint64_t)(pause_s - 1);
            batch(hosts, 2);
        }
        assert_int_equal(work(key)->state, replicas == 3 ? DSDN_WORK_DONE : DSDN_WORK_QUEUED);
        assert_true(replicas == 3 ? seconds >= 30 && seconds < 40 : !worker_row(hosts[0].person)->behind_ms);
        for (int i = 0; i < 2; i++) host_close(&hosts[i]);
        end();
    }
}

/* What a node hands over is what it committed to, or it is found out. */
static void answers_are_checked(void **unused)
{
    (void)unused;
    static uint8_t bytes[DSDN_ANSWER_HEAD + 5];
    const struct dsdn_view output = {(const uint8_t *)"12345", 5}, log = {(const uint8_t *)"1 hello\n", 8};
    const struct dsdn_answer said = {
        .status = DSDN_WASM_RETURNED, .code = 7, .store_len = 3, .log = log, .output = output};
    struct dsdn_wasm_extent extent = {.len = output.len};
    struct dsdn_answer read;
    uint8_t hash[32], store[32], key[32];
    dsdn_answer_head(&said, bytes);
    memcpy(bytes + DSDN_ANSWER_HEAD, output.bytes, output.len);
    dsdn_wasm_area_root(output.bytes, output.len, extent.root);
    dsdn_wasm_output_hash(said.status, said.code, &extent, hash);
    assert_int_equal(dsdn_answer_read(bytes, sizeof bytes, hash, &read, &error), 0);
    assert_int_equal(read.code, 7);
    assert_int_equal(read.store_len, 3);
    assert_memory_equal(read.log.bytes, log.bytes, read.log.len);
    assert_memory_equal(read.output.bytes, output.bytes, read.output.len);
    static const size_t places[] = {0, 4, 7, DSDN_ANSWER_HEAD, DSDN_ANSWER_HEAD + 4};
    for (size_t i = 0; i < sizeof places / sizeof *places; i++) {
        bytes[places[i]] ^= 1;
        assert_int_equal(dsdn_answer_read(bytes, sizeof bytes, hash, &read, &error), DSDN_E_PROOF);
        bytes[places[i]] ^= 1;
    }
    assert_int_equal(dsdn_answer_read(bytes, sizeof bytes - 1, hash, &read, &error), DSDN_E_PROOF);
    assert_int_equal(dsdn_answer_read(bytes, DSDN_ANSWER_HEAD - 1, hash, &read, &error), DSDN_E_MALFORMED);
    dsdn_store32(bytes + 12, DSDN_ANSWER_LOG + 1);
    assert_int_equal(dsdn_answer_read(bytes, sizeof bytes, hash, &read, &error), DSDN_E_MALFORMED);

    dsdn_wasm_area_root(output.bytes, output.len, extent.root);
    dsdn_wasm_bytes_hash(&extent, store);
    assert_true(dsdn_answer_store(output.bytes, output.len, store));
    assert_false(dsdn_answer_store(output.bytes, output.len - 1, store));
    dsdn_answer_store_key(hash, key);
    assert_memory_not_equal(key, hash, 32);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(honest_work_is_paid),
        cmocka_unit_test(a_lie_loses),
        cmocka_unit_test(several_nodes_agree),
        cmocka_unit_test(who_cannot_compute_too_does_not_go_on),
        cmocka_unit_test(who_computes_nothing_says_so),
        cmocka_unit_test(nobody_works_for_less_than_it_is_worth),
        cmocka_unit_test(no_load_keeps_a_node_from_its_games),
        cmocka_unit_test(a_watcher_gets_through_all),
        cmocka_unit_test(a_watcher_doubts_every_field),
        cmocka_unit_test(a_result_is_not_given_up),
        cmocka_unit_test(giving_up_is_said_again),
        cmocka_unit_test(who_has_no_room_takes_nothing),
        cmocka_unit_test(a_dead_further_node),
        cmocka_unit_test(the_log_knows_what_a_node_takes),
        cmocka_unit_test(who_will_not_be_done_says_so_in_time),
        cmocka_unit_test(answers_are_checked),
    };
    return cmocka_run_group_tests(tests, read_module, free_module);
}

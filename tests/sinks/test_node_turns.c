/* link: --wrap=dsdn_game_stage --wrap=dsdn_game_defend --wrap=dsdn_game_accuse
   --wrap=dsdn_chain_spendable */
/* Which turns of games a node takes and in which order, and how they share its slots and transactions with
 * other runs. */
#include "tests/support/placement_world.h"

#include "log/hash.h"
#include "roles/attestation/queries.h"
#include "roles/chain/queries.h"
#include "roles/duties/game.h"
#include "roles/game/queries.h"
#include "roles/protocol.h"
#include "roles/work/queries.h"
#include "sinks/node/bond.h"
#include "sinks/node/private.h"
#include "tests/support/sink_rows.h"

static struct dsdn_state s;
static struct dsdn_sys_row_head *head;
static struct dsdn_sign_key key;
static struct dsdn_node *n;
static struct dsdn_node_view view;
static struct dsdn_node_out out;
static struct {
    enum dsdn_game_stage stage;
    enum dsdn_game_duty duty;
    struct dsdn_game_run run;
} t;

static enum dsdn_game_duty respond(const struct dsdn_game_run *run, struct dsdn_game_word *word)
{
    t.run = *run;
    word->event = dsdn_EVENT_bisection_move, word->len = 0;
    return t.duty;
}

ANSWER(enum dsdn_game_stage, dsdn_game_stage, t.stage, STATE, const struct dsdn_row_game *g)
ANSWER(enum dsdn_game_duty, dsdn_game_defend, respond(run, word), STATE, uint32_t game, const uint8_t id[32],
       const struct dsdn_game_run *run, struct dsdn_game_word *word)
ANSWER(enum dsdn_game_duty, dsdn_game_accuse, respond(run, word), STATE, uint32_t game,
       const struct dsdn_list *list, const struct dsdn_game_run *run, struct dsdn_game_word *word)
ANSWER(uint64_t, dsdn_chain_spendable, UINT64_MAX, STATE, const uint8_t id[32], uint64_t ms)

static bool recalls_garbage(void *self, uint64_t ordinal, uint8_t *payload, size_t cap, uint32_t *len)
{
    *len = *payload = 1;
    return true;
}

static int set_up(void **state)
{
    t.stage = DSDN_GAME_STEP, t.duty = DSDN_GAME_SAYS;
    dsdn_sign_key_from_seed(&key, ID(7));
    world_begin(&s, 5);
    room(&s, dsdn_sys_TABLE_head);
    head = dsdn_sys_head_edit(&s, dsdn_sys_head_insert(&s, "\0"));
    head->version = DSDN_PROTOCOL_NEWEST, head->time_ms = NOW;
    head->feature_level = 2;
    view = (struct dsdn_node_view){.state = &s, .time_ms = NOW, .now_ms = NOW};
    n = dsdn_node_new(
        &(struct dsdn_node_options){.genesis = ID(7), .key = &key, .computes = 2, .recall = recalls_garbage});
    return 0;
}

static int tear_down(void **state)
{
    dsdn_node_free(n);
    dsdn_state_free(&s);
    return 0;
}

static uint32_t errands(void)
{
    dsdn_state_settle(&s);
    node_compute_look(n, &view, false);
    return n->compute.cnt;
}

/* The workload that starts next; 0: none. */
static uint8_t starts(void)
{
    return node_compute_next(n, &view, &out) ? out.workload[0] : 0;
}

/* It is about the steps 100, 356, 612 and 700, and due at `id`. */
static struct dsdn_row_game *game(uint8_t id, bool accuses)
{
    struct dsdn_row_game *g = ROW(game, ID(id));
    memcpy(accuses ? g->challenger : g->node, ME, 32);
    memcpy(g->operator, g->node, 32);
    g->workload[0] = id, g->due_ms = id, g->lo = 100, g->hi = 700, g->moves = 2;
    return g;
}

static void replay(void)
{
    static const uint8_t roots[4][32] = {{1}, {2}, {3}, {4}};
    uint8_t workload = starts();
    dsdn_node_replayed(n, &(struct dsdn_node_states){{workload}, out.question, roots[0], 4, {ID(9), 3}}, NOW);
}

/* The number of events in a new transaction. */
static uint32_t says(void)
{
    struct dsdn_bundle b;
    free(n->bundle);
    n->bundle = NULL;
    if (!node_say(n, &view, &out)) return 0;
    const uint8_t *at = out.bundle.bytes;
    assert_int_equal(dsdn_bundle_next(at, &at, at + out.bundle.len, &b, NULL), DSDN_OK);
    return b.event_count;
}

static void each_side_has_its_stages(void **state)
{
    static const struct {
        enum dsdn_game_stage stage;
        bool defends, accuses;
    } cases[] = {{DSDN_GAME_LIST, true, false},
                 {DSDN_GAME_PICK, false, true},
                 {DSDN_GAME_STEP, true, true},
                 {DSDN_GAME_MOOT, false, false}};
    game(1, false), game(2, true);
    game(3, false)->operator[0] ^= 1; /* a former operator answers for it */
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        t.stage = cases[i].stage;
        assert_int_equal(errands(), cases[i].defends + cases[i].accuses);
        assert_int_equal(node_errand(n, ERRAND_PLAY, ID(1)) != NULL, cases[i].defends);
    }
}

static void the_sixteen_most_urgent_games_are_played(void **state)
{
    for (uint8_t id = 1; id <= 18; id++) game(id, false)->due_ms = id * 7u % 18;
    assert_int_equal(errands(), 16);
    for (uint32_t i = 0; i < 16; i++) assert_int_equal(n->compute.errands[i].due_ms, i);
}

static void the_most_urgent_move_goes_first_in_a_small_lasting_transaction(void **state)
{
    struct errand *e = n->compute.errands;
    for (uint8_t id = 1; id <= 3; id++) game(id, id == 3), errands(), replay();
    e[1].due_ms = 0;
    n->tasks = calloc(40, sizeof *n->tasks), n->task_cnt = n->ready = 40;
    for (uint32_t i = 0; i < 40; i++) n->tasks[i] = (struct task){.aim = AIM_REMOVE, .step = STEP_READY};
    static const size_t order[] = {1, 0, 2};
    for (size_t i = 0; i < 3; i++)
        assert_true(says() == 8 && e[order[i]].step == STEP_SAID && n->valid_until == NOW + 160 * 60000);
    assert_true(says() == 19 && n->valid_until == NOW + 10 * 60000);
}

static void a_run_answers_only_for_the_steps_of_its_question(void **state)
{
    static const uint64_t roots[][2] = {{100, 1}, {356, 2}, {612, 3}, {700, 4},
                                        {99, 0},  {101, 0}, {512, 0}, {868, 0}};
    static uint8_t bytes[DSDN_WASM_WITNESS_MAX];
    struct dsdn_row_game *g = game(1, false);
    errands(), replay();
    assert_int_equal(says(), 1);
    for (size_t i = 0; i < sizeof roots / sizeof *roots; i++)
        assert_int_equal(t.run.root(t.run.self, roots[i][0], bytes) ? *bytes : 0, roots[i][1]);
    for (uint64_t step = 99; step <= 101; step++)
        assert_int_equal(t.run.witness(t.run.self, step, bytes), step == 100 ? 3 : 0);
    assert_int_equal(*bytes, 9);
    n->compute.errands[0].states->root_cnt = 2;
    assert_false(t.run.root(t.run.self, 612, bytes));
    g->lo--; /* a rollback */
    assert_true(errands() && !n->compute.errands[0].states && starts() && out.question.lo == 99);
}

static void a_pick_without_the_list_is_tried_again_later(void **state)
{
    t.stage = DSDN_GAME_PICK;
    game(1, true), errands(), replay();
    for (int i = 0; i < 2; i++, n->options.recall = NULL) {
        assert_false(says());
        assert_int_equal(node_say_due(n), view.now_ms += 20000);
    }
}

static void an_unasked_watch_uses_only_what_is_spare(void **state)
{
    struct dsdn_row_workload *w = ROW(workload, ID(1));
    ROW(execution, ID(1))->until_ms = NOW + 1;
    w->kind = DSDN_WORK_WASM, w->memory_mb = 65;
    n->options.computes = 1, n->options.watches = 1, n->options.compute_mb = 64, n->options.watch_unasked = true;
    assert_false(errands());
    w->memory_mb = 64;
    n->options.bid = (struct dsdn_node_bid_policy){.percent = 100, .bonds = 7};
    assert_int_equal(dsdn_node_watch_needs(n, &s), dsdn_watch_least(&s) + 7);
    assert_true(errands() && starts() == 1 && out.what == DSDN_NODE_COMPUTE && !starts());

    struct errand *own = node_errand_add(n, ERRAND_OWN, ID(2));
    own->due = true;
    n->options.watch_unasked = false;
    assert_int_equal(dsdn_node_watch_needs(n, &s), dsdn_watch_least(&s));
    assert_false(starts()); /* whoever asks for checks gets them whole */
    n->options.watch_unasked = true;
    assert_true(starts() == 1 && out.what == DSDN_NODE_CEASE);
    assert_true(starts() == 2 && out.what == DSDN_NODE_COMPUTE && !starts());
    dsdn_node_computed(n, &(struct dsdn_node_computed){.workload = {2}}, NOW);
    assert_true(starts() == 1 && out.what == DSDN_NODE_COMPUTE);
}

static void only_an_outvoted_node_watches_beyond_its_sample(void **state)
{
    struct dsdn_row_workload *w = ROW(workload, ID(1));
    struct dsdn_row_execution *x = ROW(execution, ID(1));
    uint8_t id[32];
    w->kind = DSDN_WORK_WASM, x->until_ms = NOW + 1;
    n->options.watches = UINT64_MAX;
    for (int seat = 0; seat <= 2; seat++) {
        memcpy(w->second, seat == 1 ? ME : ID(2), 32);
        memcpy(w->third, seat == 2 ? ME : ID(3), 32);
        for (x->agreeing = 3; x->agreeing <= 5; x->agreeing += 2)
            assert_int_equal(errands(), seat == (x->agreeing == 3 ? 2 : 1));
    }
    x->agreeing = 3;
    dsdn_game_key(ME, ID(1), id);
    ROW(game, id)->moves = 0;
    assert_false(errands());
    dsdn_game_erase(&s, 0); /* lost */
    UNLESS(!errands(), view.rollbacks, 1);
    UNLESS(!errands(), w->assigned_ms, 1);
    view.rollbacks = 1;
    assert_true(errands() && starts());
    dsdn_node_computed(n, &(struct dsdn_node_computed){.workload = {1}}, NOW);
    assert_true(node_say_due(n) == NOW && node_compute_since(n) == UINT64_MAX);
    assert_true(!says() && node_say_due(n) == NOW + 20000); /* it agrees after all */
    assert_false(n->counts.doubted || n->challenges.nonce);
    assert_true(!errands() && n->counts.watched == 1);
}

static void the_sample_depends_on_the_secret_key(void **state)
{
    uint8_t text[72] = {[32] = 5, [64] = 6}, hash[32];
    memcpy(text, key.secret, 32);
    dsdn_tagged("dsdn/watch/2", text, sizeof text, hash);
    assert_int_equal(node_mark(n, ID(5), 6), dsdn_load64(hash));
}

static struct errand *errand(enum purpose purpose, uint8_t id)
{
    struct errand *e = node_errand_add(n, purpose, ID(id));
    e->due = true;
    return e;
}

static void runs_for_others_take_slots_but_games_do_not(void **state)
{
    errand(ERRAND_PLAY, 1), errand(ERRAND_WATCH, 2);
    assert_true(starts() == 1 && starts() == 2 && !node_errand(n, ERRAND_OWN, ID(2)));
    errand(ERRAND_FURTHER, 3)->drawn = true;
    errand(ERRAND_OWN, 4)->reserved = true;
    assert_true(starts() == 3 && !starts());
}

static void a_seal_covers_the_whole_result(void **state)
{
    struct errand *e = errand(ERRAND_FURTHER, 1);
    uint8_t seal[32];
    e->result = (struct dsdn_node_computed){
        .output_hash = {2}, .store_after = {3}, .trace_root = {4}, .output_bytes = 5, .steps = 6};
    e->step = STEP_READY;
    dsdn_work_seal(ME, ID(1), &(struct dsdn_work_found){ID(2), ID(3), ID(4), 5, 6}, seal);
    assert_true(says() == 1 && memmem(out.bundle.bytes, out.bundle.len, seal, 32));
    e->until_ms = NOW;
    assert_false(says()); /* what was sent is not given up */
    e->step = STEP_READY, e->alone = true;
    assert_true(says() == 1 && !memmem(out.bundle.bytes, out.bundle.len, seal, 32));

    struct dsdn_row_workload *w = ROW(workload, ID(1));
    w->state = DSDN_WORK_ASSIGNED, w->replicas = 2;
    memcpy(w->second, ME, 32);
    memcpy(w->second_result, seal, 32);
    assert_true(!node_further_awaited(e, &view, 0) && e->enough_ms);
}

static void an_opening_leaves_room_for_few_tasks(void **state)
{
    struct errand *e = errand(ERRAND_BENCH, 0);
    head->version = DSDN_PROTOCOL_NEWEST;
    e->step = STEP_READY, e->proof = (uint8_t *)strdup("opening"), e->proof_len = 7;
    errand(ERRAND_CHECK, 5)->step = STEP_READY; /* the log has neither of them */
    assert_false(says() || e[0].put || e[1].put);
    ROW(device, ME)->stage = DSDN_BENCH_DRAWN;
    e->step = STEP_READY, e->next_ms = 0, n->compute.attest.weighs = true;
    n->tasks = calloc(9, sizeof *n->tasks), n->task_cnt = n->ready = 9;
    for (uint32_t i = 0; i < 9; i++) n->tasks[i] = (struct task){.aim = AIM_REMOVE, .step = STEP_READY};
    assert_true(says() == 8 && memmem(out.bundle.bytes, out.bundle.len, "opening", 7));
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(each_side_has_its_stages),
        TEST(the_sixteen_most_urgent_games_are_played),
        TEST(the_most_urgent_move_goes_first_in_a_small_lasting_transaction),
        TEST(a_run_answers_only_for_the_steps_of_its_question),
        TEST(a_pick_without_the_list_is_tried_again_later),
        TEST(only_an_outvoted_node_watches_beyond_its_sample),
        TEST(an_unasked_watch_uses_only_what_is_spare),
        TEST(the_sample_depends_on_the_secret_key),
        TEST(runs_for_others_take_slots_but_games_do_not),
        TEST(a_seal_covers_the_whole_result),
        TEST(an_opening_leaves_room_for_few_tasks),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

/* A light client's view against a server whose state moves on, over a generated log. */
#include "roles/dsdn.h"
#include "roles/generator/generator.h"
#include "roles/registry/tenure.h"
#include "roles/storage/owned.h"
#include "roles/storage/placement.h"
#include "roles/storage/queries.h"
#include "sinks/rows/evidence.h"
#include "sinks/rows/server.h"
#include "sinks/rows/view.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>

#include <cmocka.h>

enum { BATCHES_MAX = 200, LAG = 5 };

static struct dsdn_genesis genesis;
static struct dsdn_buffer batches[BATCHES_MAX];
static uint32_t batch_cnt;

static struct world {
    struct dsdn_engine *ahead, *then; /* the server's state, and the one that the client should see */
    struct dsdn_prepared batch;       /* the last of `then` */
    struct rows_server server;
    struct rows_source source;
    struct rows_view view;
    void (*lie)(uint8_t question, struct dsdn_buffer *answer); /* of a server that is asked first */
    uint32_t lies, caught, questions;
    bool down, may_refuse;
} w;

static int emit(void *self, const struct dsdn_generated_batch *batch, struct dsdn_error *error)
{
    (void)self;
    return batch_cnt < BATCHES_MAX ? dsdn_buffer_add(&batches[batch_cnt++], batch->bytes, batch->len, error)
                                   : DSDN_OK;
}

static bool read_batch(void *self, uint64_t sequence, struct dsdn_buffer *buffer, struct dsdn_record *record)
{
    (void)self, (void)buffer;
    *record = (struct dsdn_record){.batch = batches[sequence].bytes, .len = batches[sequence].len};
    return true;
}

static int ask(void *self, struct dsdn_view question, rows_check *check, void *user, struct dsdn_error *error)
{
    int rc = DSDN_E_PROOF;
    (void)self;
    w.questions++;
    if (w.down) return dsdn_fail(error, DSDN_E_AGAIN, "down");
    for (int honest = !w.lie; rc == DSDN_E_PROOF; honest++) {
        struct rows_out answer = {.failed = false};
        assert_true(honest < 2);
        rc = rows_server_answer(&w.server, dsdn_engine_state(w.ahead), question, &answer, error);
        if (rc == DSDN_E_TOO_LARGE && w.may_refuse) break;
        assert_int_equal(rc, 0);
        if (!honest && answer.buffer.len) w.lie(*question.bytes, &answer.buffer);
        rc = check(user, rows_written(&answer), error);
        w.caught += rc == DSDN_E_PROOF;
        rows_free(&answer);
    }
    return rc;
}

static void apply_next(struct dsdn_engine *e)
{
    const struct dsdn_buffer *next = &batches[dsdn_head(dsdn_engine_state(e))->sequence];
    assert_int_equal(
        dsdn_prepare(&w.batch, &dsdn_catalogue, dsdn_engine_seed(e), next->bytes, next->len, NULL), 0);
    assert_int_equal(dsdn_engine_apply(e, &w.batch, NULL), 0);
    if (e == w.ahead) assert_int_equal(rows_server_advance(&w.server, e, &w.batch, NULL), 0);
}

/* Moves both on by some batches.  False: the log is over. */
static bool advance(uint32_t cnt)
{
    struct dsdn_roots roots;
    if (dsdn_head(dsdn_engine_state(w.ahead))->sequence + cnt > batch_cnt) return false;
    while (cnt--) apply_next(w.ahead), apply_next(w.then);
    assert_int_equal(dsdn_engine_root(w.then, 1, &roots, NULL), 0);
    struct rows_facts *facts = rows_facts_new(&w.source, &roots);
    assert_int_equal(rows_view_prepare(&w.view, facts, NULL), 0);
    assert_int_equal(rows_view_switch(&w.view, facts, NULL), 0);
    return true;
}

static int open_world(void **state)
{
    (void)state;
    memset(&w, 0, sizeof w);
    w.server.read_batch = read_batch;
    w.source.ask = ask;
    if (dsdn_engine_new(&dsdn_catalogue, NULL, &w.ahead, NULL) ||
        dsdn_engine_genesis(w.ahead, genesis.bytes, genesis.len, NULL) ||
        dsdn_engine_new(&dsdn_catalogue, NULL, &w.then, NULL) ||
        dsdn_engine_genesis(w.then, genesis.bytes, genesis.len, NULL) ||
        rows_server_advance(&w.server, w.ahead, NULL, NULL))
        return -1;
    for (int i = 0; i < LAG; i++) apply_next(w.ahead);
    return 0;
}

static int close_world(void **state)
{
    (void)state;
    dsdn_engine_free(w.ahead);
    dsdn_engine_free(w.then);
    dsdn_prepared_free(&w.batch);
    rows_server_clear(&w.server);
    rows_view_free(&w.view);
    rows_source_free(&w.source);
    return 0;
}

static void hash_row(const struct dsdn_state *s, uint32_t table, const uint8_t *key, uint8_t hash[32])
{
    const struct dsdn_table *t = &s->tables[table];
    uint32_t row = dsdn_table_find(t, key, t->desc->key_len, t->row_size,
                                   dsdn_key_hash(&s->hash_key, key, t->desc->key_len));
    memset(hash, 0, 32);
    if (row != DSDN_NO_ROW) dsdn_state_value_hash(s, table, row, hash);
}

static void expect_keys_of(const struct dsdn_engine *e)
{
    uint8_t seen[32], wanted[32];
    for (uint32_t table = 0; table < dsdn_TABLE_END; table++) {
        const struct dsdn_table *t = &dsdn_engine_state(e)->tables[table];
        for (uint32_t row = 0; row < t->row_end; row++) {
            hash_row(&w.view.partial.state, table, dsdn_row_at(t, row, t->row_size), seen);
            hash_row(dsdn_engine_state(w.then), table, dsdn_row_at(t, row, t->row_size), wanted);
            assert_memory_equal(seen, wanted, 32);
        }
    }
    assert_int_equal(w.view.lost.code, 0);
}

static uint32_t count_owned(const struct dsdn_state *s, const uint8_t owner[32])
{
    const struct dsdn_table *objects = dsdn_objects_with(s, owner), *chunks = dsdn_chunks_with(s, owner);
    uint32_t cnt = 0;
    for (uint32_t row = 0, end = chunks->row_end; row < end; row++) {
        const struct dsdn_row_chunk *k = dsdn_chunk_at(s, row);
        cnt += dsdn_table_live(chunks, row) && dsdn_equal32(dsdn_object_at(s, k->object)->owner, owner) &&
               dsdn_query_chunk(s, k->object, k->index) == row;
    }
    for (uint32_t row = 0; row < objects->row_end; row++)
        cnt += dsdn_table_live(objects, row) && dsdn_equal32(dsdn_object_at(s, row)->owner, owner);
    return cnt;
}

static void expect_lists(void)
{
    const struct dsdn_state *s = dsdn_engine_state(w.then), *seen = &w.view.partial.state;
    for (uint32_t row = 0; row < s->tables[dsdn_TABLE_lease].row_end; row++)
        assert_int_equal(count_owned(seen, dsdn_lease_at(s, row)->owner),
                         count_owned(s, dsdn_lease_at(s, row)->owner));
    assert_int_equal(dsdn_table_whole(seen, dsdn_TABLE_node)->live_cnt, s->tables[dsdn_TABLE_node].live_cnt);
    assert_int_equal(dsdn_table_whole(seen, dsdn_sys_TABLE_deadline)->live_cnt,
                     s->tables[dsdn_sys_TABLE_deadline].live_cnt);
    assert_memory_equal(seen->parameters, s->parameters, sizeof s->parameters);
}

static void test_rows_and_lists_are_those_of_the_root(void **state)
{
    (void)state;
    for (int round = 0; advance(LAG); round++) {
        if (round % 2) expect_lists();
        expect_keys_of(w.then);
        expect_keys_of(w.ahead);
    }
    assert_true(dsdn_engine_state(w.then)->tables[dsdn_TABLE_replica].live_cnt > 50);
}

static void test_the_first_answer_has_small_tables_and_few_objects(void **state)
{
    const struct dsdn_state *s = dsdn_engine_state(w.then), *seen = &w.view.partial.state;
    uint32_t spared = 0;
    (void)state;
    assert_true(advance(batch_cnt - LAG));
    for (uint32_t row = 0; row < s->tables[dsdn_TABLE_lease].row_end; row++) {
        const struct dsdn_row_lease *lease = dsdn_lease_at(s, row);
        rows_view_free(&w.view);
        for (uint32_t table = dsdn_sys_TABLE_head + 1; table < dsdn_TABLE_END; table++)
            memset(w.source.copies[table].table_root, 0, 32);
        rows_view_foresee(&w.view, dsdn_TABLE_lease, lease->owner);
        w.questions = 0;
        assert_true(advance(0));
        assert_int_equal(dsdn_table_whole(seen, dsdn_TABLE_economy)->live_cnt, s->tables[dsdn_TABLE_economy].live_cnt);
        assert_int_equal(w.questions, 1);
        assert_int_equal(dsdn_objects_with(seen, lease->owner)->live_cnt, lease->objects);
        spared += lease->objects && w.questions == 1;
    }
    assert_true(spared > 0);
}

static void test_rows_keep_their_numbers_and_addresses(void **state)
{
    const struct dsdn_state *seen = &w.view.partial.state, *s = dsdn_engine_state(w.then);
    (void)state;
    assert_true(advance(batch_cnt / 2));
    const uint32_t row = dsdn_node_find(seen, dsdn_node_at(s, 3)->id);
    const struct dsdn_row_node *held = dsdn_node_at(seen, row);
    assert_true(advance(1));
    expect_lists();
    assert_memory_equal(held->id, dsdn_node_at(s, 3)->id, 32);
    assert_int_equal(dsdn_node_find(seen, held->id), row);
}

static void flip_a_bit(uint8_t question, struct dsdn_buffer *answer)
{
    (void)question;
    w.lies++;
    answer->bytes[(size_t)w.lies * 7919 % answer->len] ^= (uint8_t)(1u << w.lies % 8);
}

static void leave_one_out(uint8_t question, struct dsdn_buffer *answer)
{
    if (question != ROWS_OWNED && question != ROWS_CHUNKS) return;
    if (w.lies++ % 2 && answer->len > 32)
        memcpy(answer->bytes, answer->bytes + 32, 32);
    else
        answer->len -= 32;
}

static void test_false_and_partial_answers_are_refused(void **state)
{
    (void)state;
    w.lie = leave_one_out;
    assert_true(advance(batch_cnt - 2 * LAG));
    expect_lists();
    assert_true(w.lies > 1 && w.caught == w.lies);
    w.lie = flip_a_bit;
    assert_true(advance(1));
    expect_keys_of(w.ahead);
    expect_lists();
    assert_true(w.caught > 100);
}

static void cut_the_list(uint8_t question, struct dsdn_buffer *answer)
{
    answer->len -= question == ROWS_PAID;
}

static void hide_a_node_of_the_ring(uint8_t question, struct dsdn_buffer *answer)
{
    const struct dsdn_state *s = dsdn_engine_state(w.ahead);
    if (question != ROWS_NODES) return;
    do answer->len -= 32;
    while (!dsdn_node_at(s, dsdn_node_find(s, answer->bytes + answer->len))->on_ring);
}

static void add_unstaked_nodes(uint32_t total)
{
    struct dsdn_state *s = dsdn_engine_state_for_restore(w.ahead);
    struct dsdn_table *nodes = &s->tables[dsdn_TABLE_node];
    struct dsdn_roots roots;
    assert_int_equal(dsdn_table_reserve(nodes, total, NULL), 0);
    for (uint8_t key[32] = {0}; nodes->live_cnt < total; dsdn_state_settle(s)) {
        dsdn_store32(key, nodes->live_cnt);
        struct dsdn_row_node *n = dsdn_node_edit_indexed(s, dsdn_node_insert(s, key));
        n->role = *key % 2 ? DSDN_NODE_ROLE_STORAGE : 4;
        n->unplaced = DSDN_UNPLACED_NEW;
    }
    assert_false(rows_server_advance(&w.server, w.ahead, NULL, NULL) || dsdn_engine_root(w.ahead, 1, &roots, NULL));
    struct rows_facts *facts = rows_facts_new(&w.source, &roots);
    rows_view_free(&w.view);
    assert_false(rows_view_prepare(&w.view, facts, NULL) || rows_view_switch(&w.view, facts, NULL));
}

static void test_a_payers_leases_are_listed(void **state)
{
    (void)state;
    assert_true(advance(batch_cnt - LAG));
    struct dsdn_state *s = dsdn_engine_state_for_restore(w.ahead), *seen = &w.view.partial.state;
    assert_true(s->tables[dsdn_TABLE_lease].live_cnt > 2);
    for (uint32_t row = 0; row < 2; row++) memcpy(dsdn_lease_edit(s, row)->payer, genesis.hash, 32);
    add_unstaked_nodes(0); /* for the new root */
    w.lie = cut_the_list;
    assert_true(rows_view_try_paid(&w.view, genesis.hash));
    assert_int_equal(w.caught, 1);
    assert_int_equal(seen->tables[dsdn_TABLE_lease].live_cnt, 2);
    assert_memory_equal(dsdn_lease_at(seen, 1)->payer, genesis.hash, 32);
    w.down = true;
    assert_false(rows_view_try_paid(&w.view, dsdn_lease_at(s, 0)->owner) || w.view.lost.code);
}

static void test_nodes_without_stake_are_not_fetched(void **state)
{
    (void)state;
    assert_true(advance(batch_cnt - LAG));
    const struct dsdn_state *s = dsdn_engine_state(w.ahead), *seen = &w.view.partial.state;
    const uint32_t real_cnt = s->tables[dsdn_TABLE_node].live_cnt, totals[] = {2000, ROWS_TABLE_MAX + 1};
    w.may_refuse = true;
    w.lie = hide_a_node_of_the_ring;
    for (uint32_t round = 0; round < 2; round++) {
        uint32_t planned = 0;
        add_unstaked_nodes(totals[round]);
        assert_in_range(dsdn_table_whole(seen, dsdn_TABLE_node)->live_cnt, 1, real_cnt);
        assert_int_equal(w.caught, round + 1);
        for (uint32_t row = 0; row < s->tables[dsdn_TABLE_chunk].row_end; row++) {
            struct dsdn_placement full = {.cnt = 0}, light = full;
            if (!dsdn_table_live(&s->tables[dsdn_TABLE_chunk], row)) continue;
            dsdn_placement_plan(s, dsdn_head(s)->time_ms, row, 2, &full);
            dsdn_placement_plan(seen, dsdn_head(s)->time_ms, dsdn_chunk_find(seen, dsdn_chunk_at(s, row)->chunk), 2, &light);
            assert_int_equal(light.cnt, full.cnt);
            for (uint32_t i = 0; i < full.cnt; i++, planned++)
                assert_memory_equal(dsdn_node_at(seen, light.node[i])->id, dsdn_node_at(s, full.node[i])->id, 32);
        }
        assert_true(planned > 10 && !w.view.lost.code);
        assert_int_not_equal(dsdn_node_find(seen, dsdn_node_at(s, real_cnt)->id), DSDN_NO_ROW);
    }
}

/* Each of these has the right root. */
static void test_a_row_cannot_be_hidden_in_a_hash(void **state)
{
    const struct dsdn_table *head = &dsdn_engine_state(w.ahead)->tables[dsdn_sys_TABLE_head];
    struct rows_leaf own = rows_leaf_of(head->number, (struct rows_entry){.key = (const uint8_t[]){0}});
    struct rows_leaf other = rows_leaf_of(head->number, (struct rows_entry){.key = (const uint8_t[]){1}});
    uint8_t root[32];
    (void)state;
    dsdn_tree_root(head->tree, 1, root);
    for (size_t cnt = 0; cnt < 2; cnt++) {
        struct rows_out proof = {.failed = false};
        rows_proof_make(head, (struct rows_leaves){NULL, 0}, (struct rows_leaves){&other, cnt}, &proof);
        struct bytes_in in = rows_in(rows_written(&proof)), again = in;
        assert_true(rows_proof_check(&in, root, (struct rows_leaves){&other, cnt}));
        assert_false(rows_proof_check(&again, root, (struct rows_leaves){&own, 1}));
        rows_free(&proof);
    }
}

static void test_a_failed_lookup_loses_the_view(void **state)
{
    (void)state;
    assert_true(advance(batch_cnt / 2));
    w.down = true;
    (void)dsdn_node_find(&w.view.partial.state, dsdn_node_at(dsdn_engine_state(w.then), 0)->id);
    assert_int_equal(w.view.lost.code, DSDN_E_AGAIN);
}

static void compare_outcomes(void *failures, const struct dsdn_prepared *batch)
{
    if (batch->batch.header.sequence != w.batch.batch.header.sequence) return;
    assert_memory_equal(batch->outcomes, w.batch.outcomes, w.batch.op_cnt * sizeof *batch->outcomes);
    for (uint32_t i = 0; i < batch->op_cnt; i++)
        *(uint32_t *)failures += batch->outcomes[i] != DSDN_OUTCOME_OK;
}

static int check_outcomes(void *failures, struct dsdn_view answer, struct dsdn_error *error)
{
    return rows_outcomes_each(dsdn_head(&w.view.partial.state), answer, compare_outcomes, failures, error);
}

static void change_the_last_outcome(uint8_t question, struct dsdn_buffer *answer)
{
    if (question == ROWS_OUTCOMES) answer->bytes[answer->len - 1] ^= 1, w.lies++;
}

static void test_outcomes_are_proven(void **state)
{
    uint8_t details[8 + 4 + 32] = {[8] = 32};
    uint32_t failures = 0;
    (void)state;
    w.lie = change_the_last_outcome;
    while (advance(3)) {
        dsdn_store64(details, w.batch.batch.header.sequence - 2);
        memcpy(details + 12, w.batch.bundles->bundle.author, 32);
        assert_int_equal(rows_facts_ask(w.view.facts, ROWS_OUTCOMES,
                                        (struct dsdn_view){details, sizeof details}, check_outcomes,
                                        &failures, NULL),
                         0);
    }
    assert_true(failures > 0 && w.caught == w.lies);
}

static int by_public_key(const void *a, const void *b)
{
    return memcmp(((const struct dsdn_sign_key *)a)->public_key,
                  ((const struct dsdn_sign_key *)b)->public_key, 32);
}

static void test_a_root_needs_more_than_two_thirds(void **state)
{
    static const uint64_t settled[3] = {1000, 7, 0};
    struct dsdn_sign_key keys[3];
    struct dsdn_weighted_key validators[3];
    struct dsdn_signers signers = {.validators = validators, .cnt = 3};
    const struct rows_root *root = w.server.roots + 1;
    struct rows_out answer = {.failed = false};
    struct rows_signed checked;
    (void)state;
    memcpy(signers.genesis, genesis.hash, 32);
    for (uint8_t i = 0; i < 3; i++) dsdn_sign_key_from_seed(&keys[i], (const uint8_t[32]){i});
    qsort(keys, 3, sizeof *keys, by_public_key);
    for (int i = 0; i < 3; i++) memcpy(validators[i].key, keys[i].public_key, 32), validators[i].weight = 10;
    rows_put(&answer, root->summary.buffer.bytes, root->summary.buffer.len);
    for (int i = 0; i < 3; i++) {
        const struct rows_vote vote =
            rows_vote_make(&root->tally.statement, (struct rows_finality){.settled = settled[i]}, &keys[i]);
        assert_int_equal(rows_signed_check(&w.source, &signers, rows_written(&answer), &checked, NULL),
                         DSDN_E_UNVERIFIED);
        rows_put(&answer, &vote, sizeof vote);
        if (!i) rows_put(&answer, &vote, sizeof vote);
    }
    assert_int_equal(rows_signed_check(&w.source, &signers, rows_written(&answer), &checked, NULL), 0);
    assert_int_equal(checked.finality.settled, 7);
    const size_t changed[] = {50, root->summary.buffer.len - 1,
                              answer.buffer.len - 75}; /* a table's root, the head, a vote's finality */
    for (int i = 0; i < 3; i++) {
        answer.buffer.bytes[changed[i]] ^= 1;
        assert_int_equal(rows_signed_check(&w.source, &signers, rows_written(&answer), &checked, NULL),
                         DSDN_E_PROOF);
        answer.buffer.bytes[changed[i]] ^= 1;
    }
    rows_free(&answer);
}

static void test_a_rollback_drops_the_roots(void **state)
{
    struct rows_out answer = {.failed = false};
    uint8_t question[1 + 32] = {ROWS_KEYS};
    (void)state;
    assert_true(advance(1));
    memcpy(question + 1, w.server.roots[LAG].tally.statement.root, 32);
    assert_int_equal(rows_server_answer(&w.server, dsdn_engine_state(w.then),
                                        (struct dsdn_view){question, sizeof question}, &answer, NULL),
                     DSDN_E_NOT_FOUND);
    assert_int_equal(rows_server_advance(&w.server, w.then, &w.batch, NULL), 0);
    assert_null(rows_server_find(&w.server, question + 1));
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, open_world, close_world)

int main(void)
{
    const struct dsdn_generator_options options = {.seed = 6,
                                                   .events = 3000,
                                                   .signed_percent = 10,
                                                   .families = DSDN_GENERATE_ALL | DSDN_GENERATE_PAID,
                                                   .events_per_batch = 50,
                                                   .emit = emit,
                                                   .protocol = DSDN_PROTOCOL(6, 0, 0)};
    const struct CMUnitTest tests[] = {
        TEST(test_rows_and_lists_are_those_of_the_root),  TEST(test_rows_keep_their_numbers_and_addresses),
        TEST(test_false_and_partial_answers_are_refused), TEST(test_a_row_cannot_be_hidden_in_a_hash),
        TEST(test_a_failed_lookup_loses_the_view),        TEST(test_outcomes_are_proven),
        TEST(test_a_root_needs_more_than_two_thirds),     TEST(test_a_rollback_drops_the_roots),
        TEST(test_a_payers_leases_are_listed),
        TEST(test_nodes_without_stake_are_not_fetched),   TEST(test_the_first_answer_has_small_tables_and_few_objects)};
    if (dsdn_generator_genesis_of(&options, &genesis, NULL) || dsdn_generate(&options, NULL)) return 1;
    return cmocka_run_group_tests(tests, NULL, NULL);
}

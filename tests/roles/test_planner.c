/* The planner on generated states, some too large for one scan, over hours and days.  Probes are answered
 * from a table, and the real reducers must accept every event. */
#include "tests/support/scratch.h"

#include "roles/authority/authority.h"
#include "roles/authority/repair.h"
#include "roles/dsdn.h"
#include "roles/generator/bulk.h"
#include "roles/storage/copies.h"
#include "roles/storage/queries.h"
#include "statemachine/engine.h"
#include "statemachine/journal.h"

#define SECOND   UINT64_C(1000)
#define MINUTE   (60 * SECOND)
#define HOUR     (60 * MINUTE)
#define DAY      (24 * HOUR)
#define MIB      (UINT32_C(1) << 20)
#define OK(call) assert_int_equal(call, DSDN_OK)
#define SEEN(e)  (net.events[dsdn_EVENT_##e])

enum { NODES = 16, MANY = 12000 /* chunks: three looks' worth of the background scan */ };

static struct dsdn_state *s;
static struct net {
    struct dsdn_engine *engine;
    struct dsdn_prepared prepared;
    struct dsdn_authority *authority;
    struct dsdn_liveness liveness;
    bool off[NODES], fetching[NODES];
    uint32_t events[dsdn_EVENT_CNT], declared;
    size_t bytes; /* of the batches that have events */
} net;

static uint64_t now(void)
{
    return dsdn_head(s)->time_ms;
}

static void restart(void)
{
    struct dsdn_buffer file = {NULL, 0, 0};
    OK(dsdn_downtime_save(&net.liveness, &file, NULL));
    dsdn_authority_free(net.authority);
    dsdn_liveness_free(&net.liveness);
    net.liveness = (struct dsdn_liveness){.random = 1};
    assert_int_equal(dsdn_downtime_load(&net.liveness, file.bytes, file.len - 1, NULL), DSDN_E_FORMAT);
    OK(dsdn_downtime_load(&net.liveness, file.bytes, file.len, NULL));
    dsdn_buffer_free(&file);
    net.authority =
        dsdn_authority_new(&(struct dsdn_authority_options){.liveness = &net.liveness, .heals_node = 200});
}

static void load_state(struct dsdn_bulk bulk)
{
    bulk.nodes = NODES;
    bulk.owners = 1;
    if (!bulk.files) bulk.files = 1;
    dsdn_engine_free(net.engine);
    OK(dsdn_engine_new(&dsdn_catalogue, NULL, &net.engine, NULL));
    s = dsdn_engine_state_for_restore(net.engine);
    OK(dsdn_bulk_fill(s, &bulk, NULL));
    s->parameters[DSDN_PARAMETER_leave_ms] = DAY;
    s->parameters[DSDN_PARAMETER_stake_min_reguler] = 0;
    if (!net.authority) restart();
}

static int end(void **unused)
{
    (void)unused;
    dsdn_authority_free(net.authority);
    dsdn_liveness_free(&net.liveness);
    dsdn_prepared_free(&net.prepared);
    dsdn_engine_free(net.engine);
    net = (struct net){.engine = NULL};
    return 0;
}

static void apply(struct dsdn_batch_builder *builder, uint64_t time_ms)
{
    struct dsdn_header header = {.sequence = dsdn_head(s)->sequence, .time_ms = time_ms};
    struct dsdn_view batch;
    OK(dsdn_batch_builder_finish(builder, &header, NULL, &batch, NULL));
    OK(dsdn_prepare(&net.prepared, &dsdn_catalogue, dsdn_engine_seed(net.engine), batch.bytes, batch.len,
                    NULL));
    OK(dsdn_engine_apply(net.engine, &net.prepared, NULL));
    for (uint32_t i = 0; i < net.prepared.op_cnt; i++) {
        assert_int_equal(net.prepared.outcomes[i], DSDN_RESULT(OK));
        net.events[net.prepared.ops[i].event]++;
    }
    if (net.prepared.op_cnt) net.bytes += batch.len;
    dsdn_batch_builder_free(builder);
}

/* Every node is probed before each batch. */
static void batch_after(uint64_t ms)
{
    struct dsdn_liveness *l = &net.liveness;
    struct dsdn_batch_builder *builder = dsdn_batch_builder_new();
    uint64_t time_ms = now() + ms;
    struct dsdn_probe probe;
    uint8_t key[64];
    uint32_t events;
    OK(dsdn_liveness_step(l, s, (struct dsdn_liveness_clock){l->now.ticks_ms + MINUTE, time_ms, time_ms},
                          NULL));
    while (dsdn_liveness_next(l, s, &probe))
        dsdn_liveness_done(
            l, &probe, net.off[dsdn_node_find(s, probe.node)] ? DSDN_PROBE_UNREACHABLE : DSDN_PROBE_PASSED);
    while (dsdn_transfers_next(&l->transfers, time_ms, key))
        dsdn_transfers_done(&l->transfers, key,
                            net.fetching[dsdn_node_find(s, key + 32)] ? (uint32_t)dsdn_head(s)->sequence : 0,
                            time_ms);
    OK(dsdn_authority_look(net.authority, s, time_ms, &events, NULL));
    OK(dsdn_authority_say(net.authority, builder, NULL));
    apply(builder, time_ms);
}

static void run(uint64_t ms)
{
    for (uint64_t until = now() + ms; now() < until;) batch_after(MINUTE);
}

/* Applying a batch checks no signatures. */
static void submit_as(const uint8_t *author, uint16_t event, const void *fields)
{
    struct dsdn_sign_key key = {.public_key = {0}};
    const struct dsdn_event_desc *desc = &dsdn_event_table.events[event];
    struct dsdn_batch_builder *builder = dsdn_batch_builder_new();
    uint8_t payload[128];
    uint32_t len;
    OK(dsdn_event_encode(desc, 1, fields, payload, sizeof payload, &len, NULL));
    memcpy(key.public_key, author, 32);
    OK(dsdn_batch_builder_begin(builder, DSDN_BUNDLE_POOL, author, dsdn_head(s)->sequence, 0, NULL));
    OK(dsdn_batch_builder_event(builder, desc->type, 1, payload, len, NULL));
    OK(dsdn_batch_builder_end(builder, dsdn_head(s)->genesis, &key, NULL));
    apply(builder, now());
}

static const struct dsdn_row_chunk *chunk(uint32_t row)
{
    return dsdn_chunk_at(s, row);
}
static uint32_t last_holder(uint32_t row)
{
    return chunk(row)->holders[chunk(row)->holders_cnt - 1];
}
static bool active(uint32_t node)
{
    return dsdn_node_at(s, node)->status == DSDN_NODE_ACTIVE;
}

static void lose_replica(uint32_t row)
{
    struct dsdn_row_chunk *k = dsdn_chunk_edit(s, row);
    dsdn_replica_edit(s, dsdn_query_replica(s, row, last_holder(row)))->state = DSDN_REPLICA_SUSPECT;
    k->suspects[k->suspects_cnt++] = k->holders[--k->holders_cnt];
    k->live_cnt--;
}

/* A further chunk of the first file. */
static uint32_t declare(uint32_t size)
{
    uint8_t key[32];
    dsdn_bulk_key("upload", net.declared++, key);
    OK(dsdn_table_reserve(&s->tables[dsdn_TABLE_chunk], 1, NULL));
    uint32_t row = dsdn_chunk_insert(s, key);
    struct dsdn_row_chunk *k = dsdn_chunk_edit(s, row);
    k->index = dsdn_object_edit(s, 0)->chunk_rows++;
    k->size = size;
    k->open_ms = now();
    memcpy(k->content, key, 32);
    return row;
}

/* ---- work lists ---- */

/* One look's scan cannot find all of them. */
static void expect_repair_at_once(uint32_t first, uint32_t other_changes)
{
    for (uint32_t row = first; row < MANY; row += 1000) lose_replica(row);
    while (other_changes--) dsdn_chunk_edit(s, other_changes % 2);
    batch_after(SECOND);
    for (uint32_t row = first; row < MANY; row += 1000) assert_int_equal(chunk(row)->holders_cnt, 3);
}

static void changes_are_found_at_once_after_restarts_rollbacks_and_turns(void **unused)
{
    const struct dsdn_bulk bulk = {.chunks = MANY, .chunk_size = MIB};
    (void)unused;
    load_state(bulk);
    run(2 * MINUTE);
    assert_int_equal(net.bytes, 0);
    assert_int_equal(net.liveness.totals.available, 3 * MANY);
    expect_repair_at_once(2, 0);
    assert_int_equal(net.liveness.totals.available, 3 * MANY); /* in the middle of a survey */
    expect_repair_at_once(3, DSDN_JOURNAL_ROWS);

    struct dsdn_authority *first_member = net.authority;
    net.authority = NULL;
    restart();
    expect_repair_at_once(4, 0);
    dsdn_authority_free(net.authority);
    net.authority = first_member;
    expect_repair_at_once(5, 0);

    declare(MIB);
    batch_after(SECOND);
    load_state(bulk); /* it lacks that row */
    expect_repair_at_once(6, 0);
    assert_int_equal(SEEN(heal_assigned), 5 * MANY / 1000);
}

static void a_full_batch_has_the_status_changes_and_half_repairs(void **unused)
{
    (void)unused;
    load_state((struct dsdn_bulk){.chunks = 2000, .chunk_size = MIB});
    net.off[0] = true;
    run(10 * MINUTE);
    net.off[0] = false;
    batch_after(SECOND);
    for (uint32_t row = 0; row < 2000; row++) lose_replica(row);
    for (uint32_t i = 0; i < 1000; i++) declare(1);
    assert_false(active(0));
    batch_after(SECOND);
    assert_true(active(0));
    assert_in_range(SEEN(heal_assigned), 499, 502);
    assert_int_equal(net.prepared.op_cnt, 1000);
    for (int i = 0; i < 10; i++) batch_after(SECOND);
    assert_int_equal(SEEN(heal_assigned), 2000);
    assert_int_equal(SEEN(replica_assigned), 3000);
}

static void chunks_that_no_node_has_room_for_hide_no_others(void **unused)
{
    (void)unused;
    load_state((struct dsdn_bulk){.chunks = MANY, .chunk_size = 1});
    for (uint32_t node = 0; node < NODES; node++) dsdn_node_edit(s, node)->capacity_gb = 1;
    batch_after(SECOND);
    for (uint32_t row = 0; row < 2000; row++) {
        lose_replica(row);
        if (row < 1999) dsdn_chunk_edit(s, row)->size = 2048 * MIB;
    }
    for (int i = 0; i < 3; i++) batch_after(SECOND);
    assert_int_equal(SEEN(heal_assigned), 1);

    dsdn_node_edit(s, last_holder(MANY - 1))->retiring = 1; /* no chunk's row changes */
    for (int i = 0; i < 30 && chunk(MANY - 1)->holders_cnt == 3; i++) batch_after(SECOND);
    assert_int_equal(chunk(MANY - 1)->holders_cnt, 4);
}

/* ---- absent nodes ---- */

static void a_night_offline_takes_two_events(void **unused)
{
    (void)unused;
    load_state((struct dsdn_bulk){.chunks = 100, .chunk_size = DSDN_CHUNK_LARGE_MAX});
    net.off[0] = true;
    run(8 * HOUR);
    net.off[0] = false;
    run(HOUR);
    assert_true(active(0));
    assert_int_equal(SEEN(node_status_set), 2);
    assert_in_range(net.bytes, 1, 1000);
}

static void the_last_reachable_copy_is_copied_after_an_hour(void **unused)
{
    (void)unused;
    load_state((struct dsdn_bulk){.chunks = 1, .chunk_size = DSDN_CHUNK_LARGE_MAX});
    for (int i = 0; i < 3; i++) net.off[chunk(0)->holders[i]] = true;
    run(2 * HOUR);
    assert_int_equal(SEEN(replica_missing_reported), 0); /* there is no source */
    net.off[last_holder(0)] = false;
    run(HOUR);
    assert_true(SEEN(replica_missing_reported) == 2 && !SEEN(heal_assigned));
    run(3 * MINUTE);
    assert_int_equal(SEEN(heal_assigned), 2);
}

static void a_repair_does_not_name_an_absent_source(void **unused)
{
    (void)unused;
    load_state((struct dsdn_bulk){.chunks = 40, .chunk_size = MIB});
    net.off[0] = net.off[1] = true;
    run(10 * MINUTE);
    for (uint32_t row = 0; row < 40; row++) lose_replica(row);
    batch_after(SECOND);
    assert_true(SEEN(replica_assigned) && SEEN(replica_assigned) + SEEN(heal_assigned) == 40);
}

static void a_stripe_is_rebuilt_early_from_k_plus_one_pieces(void **unused)
{
    (void)unused;
    load_state((struct dsdn_bulk){.chunks = 12, .chunk_size = 512 * MIB, .ec_k = 8, .ec_n = 12});
    net.off[last_holder(0)] = net.off[last_holder(1)] = true;
    run(2 * HOUR);
    assert_int_equal(SEEN(replica_missing_reported), 0);
    net.off[last_holder(2)] = true;
    run(72 * MINUTE);
    assert_true(SEEN(replica_missing_reported) == 3 && SEEN(replica_assigned) == 3);
    assert_true(dsdn_replica_at(s, dsdn_query_replica(s, 0, last_holder(0)))->deadline_ms >
                now() + 18 * HOUR);
}

static bool is_readmitted_after(uint32_t node, uint64_t ms)
{
    net.off[node] = true;
    run(ms);
    restart();
    net.off[node] = false;
    run(5 * MINUTE);
    return active(node);
}

static void minutes_a_day_do_not_keep_replicas(void **unused)
{
    (void)unused;
    load_state((struct dsdn_bulk){.chunks = 1, .chunk_size = MIB});
    uint32_t node = last_holder(0);
    assert_true(is_readmitted_after(node, 23 * HOUR));
    batch_after(30 * DAY); /* that one is forgotten */
    for (int day = 0; day < 3; day++) assert_true(is_readmitted_after(node, 23 * HOUR));
    assert_true(is_readmitted_after(node, 3 * HOUR));
    assert_true(is_readmitted_after(node, 55 * MINUTE)); /* a restart */
    assert_false(is_readmitted_after(node, 2 * HOUR));
    run(22 * HOUR);
    assert_true(!active(node) && chunk(0)->live_cnt == 3);
    run(10 * MINUTE);
    assert_true(active(node) && chunk(0)->live_cnt == 2 && SEEN(heal_assigned));
}

/* ---- large chunks ---- */

static void a_long_assignment_lasts_while_it_makes_progress(void **unused)
{
    (void)unused;
    load_state((struct dsdn_bulk){.chunks = 1, .chunk_size = DSDN_CHUNK_LARGE_MAX});
    lose_replica(0);
    batch_after(SECOND);
    net.fetching[last_holder(0)] = true;
    run(17 * HOUR);
    net.fetching[last_holder(0)] = false;
    run(9 * MINUTE);
    assert_true(SEEN(heal_assigned) == 1 && !SEEN(replica_removed) && !SEEN(node_status_set));
    run(2 * MINUTE);
    assert_true(SEEN(heal_assigned) == 2 && SEEN(replica_removed) == 1);

    net.off[last_holder(0)] = true;
    run(3 * MINUTE);
    assert_int_equal(SEEN(replica_removed), 1);
    run(3 * MINUTE);
    assert_true(SEEN(heal_assigned) == 3 && SEEN(replica_removed) == 2);

    net.off[chunk(0)->holders[0]] = net.off[chunk(0)->holders[1]] = true; /* the sources */
    run(50 * MINUTE);
    assert_int_equal(SEEN(replica_removed), 2);
}

static void a_node_fetches_two_large_chunks_at_a_time(void **unused)
{
    uint32_t fetches[NODES] = {0}, most = 0;
    (void)unused;
    load_state((struct dsdn_bulk){.chunks = 200, .chunk_size = DSDN_CHUNK_LARGE_MAX});
    for (uint32_t row = 0; row < 200; row++) lose_replica(row);
    run(3 * MINUTE);
    for (uint32_t row = 0; row < 200; row++)
        if (chunk(row)->holders_cnt == 3 && ++fetches[last_holder(row)] > most) most++;
    assert_int_equal(most, 2);
}

static void a_batch_does_not_overfill_a_node(void **unused)
{
    (void)unused;
    load_state((struct dsdn_bulk){.chunks = 40, .chunk_size = DSDN_CHUNK_LARGE_MAX});
    for (uint32_t node = 0; node < NODES; node++)
        dsdn_node_edit(s, node)->capacity_gb = 4 * dsdn_node_at(s, node)->replica_cnt + 5;
    for (uint32_t row = 0; row < 40; row++) lose_replica(row);
    run(8 * MINUTE);
    assert_int_equal(SEEN(heal_assigned), NODES);
}

static void an_owner_reserves_two_large_chunks_beside_small_ones(void **unused)
{
    (void)unused;
    load_state((struct dsdn_bulk){.chunks = 1, .chunk_size = 1});
    for (int i = 0; i < 3; i++) declare(DSDN_CHUNK_LARGE_MAX);
    run(58 * MINUTE);
    assert_int_equal(SEEN(replica_assigned), 6);
    uint32_t small = declare(64 * MIB);
    batch_after(SECOND);
    assert_true(chunk(small)->holders_cnt == 3 && !chunk(3)->holders_cnt);
    run(6 * MINUTE); /* nobody has sent the first two */
    assert_true(SEEN(replica_removed) == 6 && chunk(3)->holders_cnt == 3);
}

static void a_chunk_that_every_node_declines_is_offered_less_often(void **unused)
{
    (void)unused;
    load_state((struct dsdn_bulk){.chunks = 1, .chunk_size = MIB});
    lose_replica(0);
    for (uint64_t until = now() + DAY; now() < until;) {
        batch_after(MINUTE);
        const struct dsdn_ev_replica_removed e = {chunk(0)->chunk, dsdn_node_at(s, last_holder(0))->id,
                                                  DSDN_REMOVED_FAILED};
        if (chunk(0)->holders_cnt == 3) submit_as(e.node, dsdn_EVENT_replica_removed, &e);
    }
    assert_int_equal(SEEN(heal_assigned), 2 * (NODES - 2) + 15); /* first each free node has two turns */
    lose_replica(0);
    batch_after(SECOND);
    assert_int_equal(chunk(0)->holders_cnt, 3);
}

/* ---- erasing ---- */

static void delete_file(uint32_t object)
{
    uint8_t key[33] = {0};
    memcpy(key + 1, dsdn_object_at(s, object)->object, 32);
    OK(dsdn_table_reserve(&s->tables[dsdn_TABLE_delete_request], 1, NULL));
    dsdn_delete_request_edit(s, dsdn_delete_request_insert(s, key))->requested_ms = now();
    dsdn_object_edit(s, object)->deleted = 1;
}

static void nodes_have_at_least_a_minute_to_remove_deleted_replicas(void **unused)
{
    (void)unused;
    load_state((struct dsdn_bulk){.files = 1, .chunks = 1, .chunk_size = MIB});
    s->parameters[DSDN_PARAMETER_leave_ms] = 10 * SECOND;
    delete_file(0);
    for (int i = 0; i < 59; i++) batch_after(SECOND);
    assert_int_equal(SEEN(replica_removed), 0);
    run(2 * MINUTE);
    assert_int_equal(SEEN(replica_removed), 3);
}

static void rows_are_erased_a_week_after_they_are_gone(void **unused)
{
    enum { DELETED, HEAD, KEPT };
    (void)unused;
    load_state((struct dsdn_bulk){.files = 3, .chunks = 1, .chunk_size = MIB});
    declare(MIB); /* it is never assigned */
    dsdn_object_edit(s, HEAD)->chunk_count = 0;
    delete_file(DELETED);
    delete_file(HEAD);
    run(HOUR);
    assert_int_equal(SEEN(replica_removed), 6);
    batch_after(7 * DAY - HOUR - 1);
    assert_int_equal(SEEN(row_erased), 0);
    restart();
    run(3 * MINUTE);
    assert_true(s->tables[dsdn_TABLE_chunk].live_cnt == 1 && dsdn_lease_at(s, 0)->objects == 2);

    dsdn_lease_edit(s, 0)->generation++;
    dsdn_lease_edit(s, 0)->ended_ms = now();
    batch_after(7 * DAY - HOUR);
    run(50 * MINUTE);
    assert_int_equal(SEEN(row_erased), 2);
    run(20 * MINUTE);
    assert_true(!s->tables[dsdn_TABLE_object].live_cnt && !s->tables[dsdn_TABLE_delete_request].live_cnt);
}

static void an_erased_row_returns_the_deposit_that_it_took(void **unused)
{
    (void)unused;
    load_state((struct dsdn_bulk){.files = 2, .chunks = 1, .chunk_size = MIB});
    dsdn_object_edit(s, 0)->deposit = 1;
    dsdn_chunk_edit(s, 0)->deposit = 5;
    dsdn_lease_edit(s, 0)->deposits = 106;
    s->parameters[DSDN_PARAMETER_row_deposit] = 10; /* it has risen since */
    delete_file(0);
    batch_after(8 * DAY);
    run(3 * MINUTE);
    assert_int_equal(dsdn_lease_at(s, 0)->deposits, 100);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_teardown(name, end)
    const struct CMUnitTest tests[] = {
        TEST(changes_are_found_at_once_after_restarts_rollbacks_and_turns),
        TEST(a_full_batch_has_the_status_changes_and_half_repairs),
        TEST(chunks_that_no_node_has_room_for_hide_no_others),
        TEST(a_night_offline_takes_two_events),
        TEST(the_last_reachable_copy_is_copied_after_an_hour),
        TEST(a_repair_does_not_name_an_absent_source),
        TEST(a_stripe_is_rebuilt_early_from_k_plus_one_pieces),
        TEST(minutes_a_day_do_not_keep_replicas),
        TEST(a_long_assignment_lasts_while_it_makes_progress),
        TEST(a_node_fetches_two_large_chunks_at_a_time),
        TEST(a_batch_does_not_overfill_a_node),
        TEST(an_owner_reserves_two_large_chunks_beside_small_ones),
        TEST(a_chunk_that_every_node_declines_is_offered_less_often),
        TEST(nodes_have_at_least_a_minute_to_remove_deleted_replicas),
        TEST(rows_are_erased_a_week_after_they_are_gone),
        TEST(an_erased_row_returns_the_deposit_that_it_took),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

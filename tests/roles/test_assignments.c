/* link: --wrap=dsdn_batch_builder_event */
/* The order, pace and deadlines of the authority's events, on rows written by hand. */
#include "tests/support/view_files.h"

#include "roles/authority/authority.h"
#include "roles/authority/liveness.h"
#include "roles/receipts/queries.h"
#include "roles/registry/effects.h"
#include "roles/storage/spread.h"
#include "roles/work/queries.h"
#include "tests/support/fail_call.h"

#define MINUTE UINT64_C(60000)
#define MIB    (UINT32_C(1) << 20)

enum { K, L, M, N, O }; /* rows of nodes; O is not on the ring */

static struct dsdn_authority *authority;
static struct dsdn_liveness liveness;
static struct {
    char text[256]; /* for each event a letter for its type, and the first byte of its subject */
    uint8_t last[256];
    uint64_t allowed_ms; /* by the last event, if it has a deadline */
} events;

INSTEAD(int, dsdn_batch_builder_event,
        (struct dsdn_batch_builder * b, uint16_t type, uint8_t version, const uint8_t *payload, uint32_t len,
         ERROR))
{
    static const int letters[dsdn_EVENT_CNT] = {
        [dsdn_EVENT_replica_assigned] = 'a', [dsdn_EVENT_heal_assigned] = 'h',
        [dsdn_EVENT_replica_removed] = 'x',  [dsdn_EVENT_replica_released] = 'r',
        [dsdn_EVENT_receipt_signed] = 's',   [dsdn_EVENT_workload_failed] = 'f'};
    int event = dsdn_event_find(&dsdn_event_table, type), letter = event < 0 ? 0 : letters[event];
    size_t at = strlen(events.text);
    (void)snprintf(events.text + at, sizeof events.text - at, "%s%c%c", at ? " " : "", letter ? letter : '?',
                   payload[0]);
    memcpy(events.last, payload, len < sizeof events.last ? len : sizeof events.last);
    if (len >= 8) events.allowed_ms = dsdn_load64(payload + len - 8) - T(0);
    return __real_dsdn_batch_builder_event(b, type, version, payload, len, why);
}

static const char *look_at(uint64_t time_ms)
{
    struct dsdn_batch_builder *builder = dsdn_batch_builder_new();
    uint32_t cnt;
    memset(&events, 0, sizeof events);
    succeeds(dsdn_authority_look(authority, rig.s, time_ms, &cnt, &rig.error));
    succeeds(dsdn_authority_say(authority, builder, &rig.error));
    assert_int_equal((strlen(events.text) + 2) / 3, cnt);
    dsdn_batch_builder_free(builder);
    return events.text;
}

static const char *look_with(struct dsdn_authority_options options)
{
    dsdn_authority_free(authority);
    authority = dsdn_authority_new(&options);
    look_at(T(0));
    dsdn_authority_anew(authority); /* the second look must not count what the first has planned */
    return look_at(T(0));
}

#define SAYS(text, ...) assert_string_equal(look_with((struct dsdn_authority_options){__VA_ARGS__}), text)
#define DEFAULTS        .events_max = 0

static int begin(void **unused)
{
    rig_begin(unused);
    rig_head()->batch_hash[0] = 1;
    setting("rotation", 0);
    setting("bring_ms", MINUTE);
    setting("leave_ms", MINUTE);
    for (uint8_t id = 'K'; id <= 'O'; id++) {
        uint32_t row = rig_node(id, id);
        if (row != O) dsdn_node_ring(rig.s, row);
        dsdn_state_settle(rig.s);
    }
    return 0;
}

static int end(void **unused)
{
    dsdn_authority_free(authority);
    authority = NULL;
    dsdn_liveness_free(&liveness);
    return rig_end(unused);
}

/* A file of one chunk with live replicas on these nodes.  Without any, it has just been declared. */
static struct dsdn_row_chunk *file(uint8_t id, uint8_t rf, const char *live)
{
    rig_file(id, rf, 1);
    struct dsdn_row_chunk *k = dsdn_chunk_edit(rig.s, rig_chunk(id, id, 0));
    k->content[0] = id;
    k->open_ms = *live ? 0 : T(0);
    for (uint64_t rank = 1; *live; live++)
        rig_replica(id, (uint8_t)*live, DSDN_REPLICA_LIVE)->seniority = rank++;
    return k;
}

static void copy_under_way(uint8_t id, uint32_t from, uint32_t to, uint32_t size)
{
    file(id, 2, (char[]){(char)('K' + from), 0})->size = size;
    rig_replica(id, (uint8_t)('K' + to), DSDN_REPLICA_ASSIGNED)->heal_from = from;
}

static void uploads_come_first_and_then_the_chunks_with_the_fewest_replicas(void **unused)
{
    (void)unused;
    file('A', 3, "")->open_ms = T(-60);
    file('B', 1, "")->place = 1;
    file('C', 1, "N");
    EDIT(node, 'N')->retiring = 1;
    file('D', 3, "KL");
    file('E', 2, "K");
    file('F', 1, "")->open_ms = T(-60) + 1;
    file('G', 1, "")->open_ms = 0; /* lost */
    file('H', 2, "")->open_ms = T(-60);
    rig_replica('H', 'K', DSDN_REPLICA_ASSIGNED);
    SAYS("aF hE hD hC aB aA", .heals_node = 9);
    assert_int_equal(events.allowed_ms, MINUTE);
    SAYS("aF hE", .events_max = 2);
}

static void a_look_is_repeated_after_a_second_or_a_batch(void **unused)
{
    (void)unused;
    SAYS("", DEFAULTS);
    assert_int_equal(dsdn_authority_bytes(authority), 0);
    file('A', 1, "");
    assert_string_equal(look_at(T(1) - 1), "");
    assert_string_equal(look_at(T(1)), "aA");
    file('B', 1, "");
    rig_head()->batch_hash[31]++;
    assert_string_equal(look_at(T(1)), "aA aB");
    file('C', 1, "");
    dsdn_authority_anew(authority);
    assert_string_equal(look_at(T(1)), "aA aB aC");
}

static void a_deadline_grows_by_a_second_for_each_64_kib_up_to_an_hour(void **unused)
{
    (void)unused;
    copy_under_way('A', O, N, MIB);
    file('B', 4, "KLM")->size = 2 * MIB;
    file('C', 4, "KLM")->size = 4 * MIB;
    SAYS("hB hC", .heals_node = 3);
    assert_int_equal(events.allowed_ms, 3 * MINUTE + 112000);
    EDIT(chunk, 'A')->size = 256 * MIB;
    SAYS("hB", DEFAULTS);
    assert_int_equal(events.allowed_ms, 60 * MINUTE);
}

static void a_large_copy_counts_as_several_at_its_source_and_its_target(void **unused)
{
    (void)unused;
    copy_under_way('A', O, N, 3000);
    file('B', 2, "O");
    file('C', 4, "KLM");
    rig_replica('B', 'N', DSDN_REPLICA_SUSPECT);
    SAYS("hB hC", .heal_bytes = 3000);
    SAYS("", .heal_bytes = 2999);
    SAYS("", .heal_bytes = 1, .heals_node = 1000);
    EDIT(object, 'B')->rf = 4;
    SAYS("hB hB hC", .heals_node = 3);
}

static void move_to_another_zone(uint32_t node)
{
    uint32_t zone = PUT(zone, .name = "other", .node_cnt = 1);
    dsdn_node_edit_indexed(rig.s, node)->zone = zone;
    dsdn_state_settle(rig.s);
}

static void no_repair_is_assigned_that_the_reducer_would_refuse(void **unused)
{
    struct dsdn_placement plan;
    (void)unused;
    file('C', 3, "K");
    assert_int_equal(dsdn_placement_plan(rig.s, T(0), 0, 2, &plan), 2);
    copy_under_way('A', O, plan.node[0], 2000);
    for (uint32_t zones = 1; zones <= 2; zones++) {
        for (uint32_t major = 2; major <= 3; major++) {
            rig_head()->version = DSDN_PROTOCOL(major, 0, 0);
            SAYS("hC hC", .heals_node = 2);
            SAYS(zones == 1 ? "hC" : "", .heals_node = 1);
        }
        assert_int_equal(dsdn_spread_check(rig.s, T(0), 0, plan.node[1]),
                         zones == 1 ? DSDN_RESULT(OK) : DSDN_UNMET(ZONE_TAKEN));
        move_to_another_zone(plan.node[0]);
    }
}

static void an_upload_waits_for_probes_and_skips_only_an_equal_node(void **unused)
{
    struct dsdn_placement plan;
    (void)unused;
    file('C', 3, "");
    rig_replica('C', 'K', DSDN_REPLICA_ASSIGNED);
    assert_int_equal(dsdn_placement_plan(rig.s, T(0), 0, 2, &plan), 2);
    succeeds(dsdn_liveness_step(&liveness, rig.s, (struct dsdn_liveness_clock){.ticks_ms = 1}, &rig.error));
    liveness.up = 4;
    liveness.nodes[plan.node[1]].probes = 1;
    SAYS("", .liveness = &liveness);
    liveness.nodes[plan.node[0]].strikes = 1;
    for (uint32_t zones = 1; zones <= 2; zones++) {
        for (uint32_t major = 2; major <= 3; major++) {
            rig_head()->version = DSDN_PROTOCOL(major, 0, 0);
            SAYS(zones == 1 ? "aC" : "", .liveness = &liveness);
        }
        move_to_another_zone(plan.node[0]);
    }
}

/* Four pieces with consecutive ids.  Any two suffice, and only N has none. */
static void damaged_stripe(uint8_t first)
{
    rig_file(first, 1, 4);
    for (uint8_t i = 0; i < 4; i++) {
        struct dsdn_row_chunk *k = dsdn_chunk_edit(rig.s, rig_chunk(first + i, first, i));
        k->content[0] = k->ec_k = 2;
        k->ec_n = 4;
        k->ec_row = i;
        k->size = MIB;
        if (i) rig_replica(first + i, 'J' + i, DSDN_REPLICA_LIVE);
    }
}

static void a_rebuild_counts_with_all_the_pieces_that_it_fetches(void **unused)
{
    (void)unused;
    damaged_stripe('A');
    damaged_stripe('E');
    for (int under_way = 0; under_way < 2; under_way++) {
        SAYS(under_way ? "" : "aA", .heal_bytes = MIB);
        SAYS(under_way ? "aE" : "aA aE", .heal_bytes = 2 * MIB);
        assert_int_equal(events.allowed_ms, 3 * MINUTE + 64000);
        rig_replica('A', 'N', DSDN_REPLICA_ASSIGNED);
    }
}

static void before_protocol_3_the_oldest_of_five_suspects_is_removed(void **unused)
{
    (void)unused;
    rig_head()->version = DSDN_PROTOCOL(2, 0, 0);
    file('C', 1, "K");
    for (uint8_t id = 1; id <= 5; id++) {
        SAYS("", DEFAULTS);
        rig_node(id, id);
        rig_replica('C', id, DSDN_REPLICA_SUSPECT)->state_ordinal = id ^ 3u;
    }
    SAYS("xC", .events_max = 2);
    assert_true(events.last[32] == 3 && events.last[64] == 1);
    SAYS("", .events_max = 1);
    EDIT(object, 'C')->rf = 2;
    SAYS("hC", DEFAULTS);
    EDIT(object, 'C')->rf = 1;
    rig_head()->version = DSDN_PROTOCOL(3, 0, 0);
    SAYS("", DEFAULTS);
}

static void the_suspect_of_a_retiring_node_is_removed_after_the_repair(void **unused)
{
    (void)unused;
    file('C', 2, "K");
    rig_replica('C', 'O', DSDN_REPLICA_SUSPECT);
    EDIT(node, 'O')->retiring = 1;
    SAYS("hC", DEFAULTS);
    rig_replica('C', 'L', DSDN_REPLICA_LIVE);
    SAYS("xC", .events_max = 2);
    assert_true(events.last[32] == 'O' && events.last[64] == 1);
    SAYS("", .events_max = 1);
    EDIT(chunk, 'C')->deleted = 1;
    SAYS("", DEFAULTS);
}

static bool sign_unless_b(void *signer, struct dsdn_ev_receipt_signed *e)
{
    static const uint8_t signature[64];
    (void)signer;
    e->signature = signature;
    return e->receipt[0] != 'B';
}

static void paid_work_leaves_a_part_of_each_batch_to_repairs(void **unused)
{
    (void)unused;
    for (uint8_t id = 'A'; id <= 'F'; id++) {
        PUT(receipt, .receipt = ID(id), .state = DSDN_RECEIPT_OPEN, .kind = DSDN_RECEIPT_STORAGE,
            .node = ID('K'), .reward = 1);
        PUT(workload, .workload = ID(id), .state = DSDN_WORK_QUEUED);
        file(id, 1, "K")->deleted = 1;
        PUT(delete_request, .kind = {1}, .target = ID(id), .requested_ms = T(-60) + (id == 'A'));
    }
    file('G', 2, "K");
    SAYS("sA sC fA fB fC xB xC hG", .events_max = 8, .sign = sign_unless_b);
    rig_head()->feature_level = 1;
    EDIT(node, 'O')->status = DSDN_NODE_PENDING;
    SAYS("hG", .sign = sign_unless_b, .admit = true, .upgrade = true);
}

static void a_look_releases_four_copies_unless_sixteen_moves_wait(void **unused)
{
    (void)unused;
    setting("storage_price", 0);
    memset(EDIT(node, 'L')->operator, 'K', 32);
    for (uint8_t id = 'A'; id <= 'G'; id++) file(id, 2, "KL");
    EDIT(chunk, 'A')->deleted = 1;
    SAYS("rF rG rB rC", DEFAULTS);
    assert_int_equal(events.last[32], 'L');
    EDIT(node, 'O')->retiring = 1;
    for (uint8_t id = 1; id <= 16; id++) {
        file(id, 1, "O");
        assert_int_equal(strchr(look_with((struct dsdn_authority_options){DEFAULTS}), 'r') != NULL, id < 16);
    }
}

static void the_bytes_of_a_handoff_are_counted_once(void **unused)
{
    (void)unused;
    PUT_SYS(committee, .epoch = BE64(1), .state = 0, .method = 2);
    SAYS("?", DEFAULTS);
    size_t bytes = dsdn_authority_bytes(authority);
    look_at(T(0));
    assert_true(bytes > DSDN_BUNDLE_LEN + 32 && dsdn_authority_bytes(authority) == bytes);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, begin, end)
    const struct CMUnitTest tests[] = {
        TEST(uploads_come_first_and_then_the_chunks_with_the_fewest_replicas),
        TEST(a_look_is_repeated_after_a_second_or_a_batch),
        TEST(a_deadline_grows_by_a_second_for_each_64_kib_up_to_an_hour),
        TEST(a_large_copy_counts_as_several_at_its_source_and_its_target),
        TEST(no_repair_is_assigned_that_the_reducer_would_refuse),
        TEST(an_upload_waits_for_probes_and_skips_only_an_equal_node),
        TEST(a_rebuild_counts_with_all_the_pieces_that_it_fetches),
        TEST(before_protocol_3_the_oldest_of_five_suspects_is_removed),
        TEST(the_suspect_of_a_retiring_node_is_removed_after_the_repair),
        TEST(paid_work_leaves_a_part_of_each_batch_to_repairs),
        TEST(a_look_releases_four_copies_unless_sixteen_moves_wait),
        TEST(the_bytes_of_a_handoff_are_counted_once),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

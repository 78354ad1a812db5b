/* link: --wrap=dsdn_batch_builder_event */
/* The order, pace and deadlines of the authority's events, on rows written by hand. */
#include "tests/support/view_files.h"

#include "roles/authority/authority.h"
#include "roles/authority/liveness.h"
#include "roles/book/queries.h"
#include "roles/committee/rotation.h"
#include "roles/duties/retire.h"
#include "roles/protocol.h"
#include "roles/receipts/pot.h"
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
    uint8_t last[256], assignment[256]; /* the last event, and the last ReplicaAssigned */
    uint8_t version;
    uint64_t allowed_ms; /* by the last event, if it has a deadline */
} events;

INSTEAD(int, dsdn_batch_builder_event,
        (struct dsdn_batch_builder * b, uint16_t type, uint8_t version, const uint8_t *payload, uint32_t len,
         ERROR))
{
    static const int letters[dsdn_EVENT_CNT] = {
        [dsdn_EVENT_replica_assigned] = 'a',  [dsdn_EVENT_heal_assigned] = 'h',
        [dsdn_EVENT_replica_removed] = 'x',   [dsdn_EVENT_replica_released] = 'r',
        [dsdn_EVENT_receipt_signed] = 's',    [dsdn_EVENT_workload_failed] = 'f',
        [dsdn_EVENT_workload_assigned] = 'w', [dsdn_EVENT_bench_challenge_issued] = 'b',
        [dsdn_EVENT_node_status_set] = 'n',   [dsdn_EVENT_replica_healed] = 'v'};
    int event = dsdn_event_find(&dsdn_event_table, type), letter = event < 0 ? 0 : letters[event];
    size_t at = strlen(events.text);
    (void)snprintf(events.text + at, sizeof events.text - at, "%s%c%c", at ? " " : "", letter ? letter : '?',
                   payload[0]);
    memcpy(events.last, payload, len < sizeof events.last ? len : sizeof events.last);
    if (letter == 'a') memcpy(events.assignment, payload, len);
    events.version = version;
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
    assert_true(dsdn_authority_bytes(authority) >= dsdn_batch_builder_size(builder));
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
    rig_head()->version = DSDN_PROTOCOL_NEWEST;
    liveness = (struct dsdn_liveness){.random = 0};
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
    size_t bytes = dsdn_authority_bytes(authority);
    look_at(T(2));
    assert_int_equal(dsdn_authority_bytes(authority), bytes);
}

static void a_deadline_grows_by_a_second_for_each_64_kib_up_to_an_hour(void **unused)
{
    (void)unused;
    copy_under_way('A', O, N, MIB);
    file('B', 4, "KLM")->size = 2 * MIB;
    file('C', 4, "KLM")->size = 4 * MIB;
    SAYS("hB hC", .heals_node = 3);
    assert_int_equal(events.allowed_ms, 3 * MINUTE + 112000);
    EDIT(chunk, 'A')->size = 256 * MIB; /* a long copy does not count against the short ones */
    SAYS("hB hC", DEFAULTS);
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
    SAYS("sA sC fA fB fC xB xC hG", .events_max = 9, .sign = sign_unless_b);
    rig_head()->feature_level = 1;
    rig_head()->version = DSDN_PROTOCOL_NEWEST;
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
    setting("storage_price", 1);
    PUT(pot, .node = ID('L'), .stage = DSDN_POT_PROVING);
    SAYS("", DEFAULTS);
    setting("storage_price", 0);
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

static void each_kind_of_event_stops_at_the_limit_of_a_look(void **unused)
{
    (void)unused;
    for (uint8_t id = 'A'; id <= 'C'; id++) file(id, 2, "K");
    SAYS("hA hB", .events_max = 2, .heals_node = 9);
    file('D', 3, "KLM")->deleted = 1;
    PUT(delete_request, .kind = {1}, .target = ID('D'), .requested_ms = T(-60));
    SAYS("xD xD", .events_max = 2);
    rig_head()->feature_level = 0;
    EDIT(node, 'N')->status = EDIT(node, 'O')->status = DSDN_NODE_PENDING;
    SAYS("nN", .events_max = 1, .admit = true);
}

static void an_upgrade_is_adopted_once_and_only_on_request(void **unused)
{
    (void)unused;
    rig_head()->version = DSDN_PROTOCOL(4, 0, 0);
    SAYS("", DEFAULTS);
    SAYS("?\10", .upgrade = true); /* the major version, in octal */
    assert_int_equal(events.version, dsdn_event_table.events[dsdn_EVENT_upgrade_adopted].version);
    PUT_SYS(upgrade, .version = BE64(DSDN_PROTOCOL(5, 0, 0)));
    SAYS("", .upgrade = true);
}

static void due_benchmarks_take_a_third_of_a_look(void **unused)
{
    (void)unused;
    for (uint8_t id = 'A'; id <= 'G'; id++) {
        PUT(device, .node = ID(id), .next_ms = T(0) + (id == 'A'));
        if (id != 'B') PUT(worker, .node = ID(id), .on_ring = id != 'C');
    }
    ERASE(device, 'D');
    SAYS("bE bF bG", .events_max = 6);
    SAYS("bE bF", .events_max = 5);
}

static void a_receipt_that_contradicts_the_state_is_not_signed(void **unused)
{
    (void)unused;
    PUT(receipt, .receipt = ID('A'), .state = DSDN_RECEIPT_OPEN, .kind = DSDN_RECEIPT_STORAGE,
        .node = ID('K'));
    SAYS("", .sign = sign_unless_b);
}

static void a_leaving_replica_waits_while_its_own_node_collects(void **unused)
{
    (void)unused;
    file('C', 2, "KL");
    EDIT(node, 'L')->retiring = 1;
    PUT(pot, .node = ID('K'), .stage = DSDN_POT_PROVING);
    SAYS("hC", DEFAULTS);
    PUT(pot, .node = ID('L'), .stage = DSDN_POT_PROVING);
    SAYS("", DEFAULTS);
}

/* ---- workloads ---- */

static struct dsdn_row_workload *queued(uint8_t id)
{
    PUT(workload, .workload = ID(id), .submitter = ID('P'), .state = DSDN_WORK_QUEUED, .kind = DSDN_WORK_WASM,
        .steps_max = 1, .submitted_ms = T(0), .deadline = T(3000), .contract = ID('Z'));
    return EDIT(workload, id);
}

static void auctions_and_erased_workloads_are_not_assigned(void **unused)
{
    (void)unused;
    PUT(worker, .node = ID('K'), .on_ring = 1, .slots = 1);
    for (uint8_t id = 'A'; id <= 'C'; id++) queued(id);
    EDIT(workload, 'A')->pricing = DSDN_PRICING_AUCTION;
    ERASE(workload, 'B');
    SAYS("wC", DEFAULTS);
    queued('D');
    assert_int_equal(strlen(look_with((struct dsdn_authority_options){.events_max = 1})), 2);
}

static void a_contract_gets_one_workload_for_each_free_slot(void **unused)
{
    static const char *const assigned[] = {"wA wB", "wA", ""};
    (void)unused;
    PUT(worker, .node = ID('K'), .on_ring = 1, .slots = 4);
    for (uint8_t id = 'A'; id <= 'C'; id++) queued(id)->pricing = DSDN_PRICING_CONTRACT;
    for (uint8_t busy = 0; busy <= 2; busy++) {
        PUT(contract, .contract = ID('Z'), .node = ID('K'), .state = DSDN_CONTRACT_RUNNING, .slots = 2,
            .busy = busy);
        SAYS(assigned[busy], DEFAULTS);
        assert_int_equal(events.allowed_ms, busy < 2 ? 3 * MINUTE : 0);
    }
    EDIT(contract, 'Z')->busy = 0;
    EDIT(worker, 'K')->slots = 1;
    queued('D');
    SAYS("wA wB wD", DEFAULTS);
    assert_int_equal(events.allowed_ms, 3 * MINUTE); /* the contract's work does not queue before it */
    EDIT(contract, 'Z')->state = DSDN_CONTRACT_FULFILLED;
    SAYS("wD fA fB fC", DEFAULTS);
}

static void redundant_work_waits_for_its_busiest_node_for_half_of_its_time(void **unused)
{
    (void)unused;
    for (uint8_t busiest = 'K'; busiest <= 'L'; busiest++) {
        for (uint8_t id = 'K'; id <= 'L'; id++)
            PUT(worker, .node = ID(id), .on_ring = 1, .slots = 2, .busy = id == busiest ? 7 : 0);
        queued('A')->replicas = 2;
        queued('B')->replicas = 2;
        EDIT(workload, 'B')->submitted_ms = T(-3000) + 2;
        SAYS("wA", DEFAULTS);
        assert_int_equal(events.allowed_ms, 3 * MINUTE * 2 * 4);
        EDIT(workload, 'B')->submitted_ms = T(-3000);
        SAYS("wA wB", DEFAULTS);
        assert_int_equal(events.allowed_ms, 3 * MINUTE * 2 * 5);
    }
}

/* ---- rotation ---- */

static int rotation_at(uint64_t time_ms)
{
    struct dsdn_rotation next;
    return dsdn_rotation_plan(rig.s, time_ms, &next) ? next.event : -1;
}

static void a_ceremony_starts_when_the_epoch_ends_and_forms_one_committee(void **unused)
{
    (void)unused;
    setting("rotation", 1);
    setting("committee_epoch_ms", 5000);
    PUT_SYS(committee, .handoff_start = T(-5));
    assert_int_equal(rotation_at(T(0) - 1), -1);
    assert_int_equal(rotation_at(T(0)), dsdn_EVENT_dkg_started);
    PUT(ceremony, .epoch = 1, .state = DSDN_CEREMONY_DONE, .group_public = ID('G'));
    for (uint8_t key = 'G'; key <= 'H'; key++) {
        PUT_SYS(committee, .epoch = BE64(1), .group_public = ID(key), .handoff_end = T(9));
        assert_int_equal(rotation_at(T(0)), key == 'G' ? -1 : dsdn_EVENT_committee_formed);
    }
}

/* ---- sources and stripes ---- */

static void probe_all(void)
{
    succeeds(dsdn_liveness_step(&liveness, rig.s, (struct dsdn_liveness_clock){.ticks_ms = 1}, &rig.error));
    for (uint32_t i = 0; i < liveness.cnt; i++) liveness.nodes[i].probes = 1;
    liveness.up = 4;
}

static void copies_wait_for_a_probe_but_a_last_assignment_does_not(void **unused)
{
    (void)unused;
    damaged_stripe('A');
    file('X', 2, "K");
    file('Y', 1, "")->open_ms = T(-60);
    SAYS("aY", .liveness = &liveness);
    probe_all();
    SAYS("aA hX aY", .liveness = &liveness);
}

static void a_suspect_replica_is_the_last_source(void **unused)
{
    (void)unused;
    for (uint8_t id = 'A'; id <= 'C'; id++) {
        file(id, 1, "O");
        rig_replica(id, 'O', DSDN_REPLICA_SUSPECT);
    }
    EDIT(chunk, 'C')->content[0] = 0; /* of protocol 1.0.0 */
    probe_all();
    SAYS("", .liveness = &liveness);
    EDIT(node, 'O')->status = DSDN_NODE_QUARANTINED;
    SAYS("aA aB", .liveness = &liveness);
    rig_replica('A', 'K', DSDN_REPLICA_ASSIGNED);
    SAYS("aB", .liveness = &liveness);
    SAYS("", DEFAULTS);
    EDIT(node, 'N')->status = DSDN_NODE_CLOSED, EDIT(node, 'N')->status_ms = T(0), EDIT(node, 'N')->unplaced = 1;
    file('D', 1, "")->open_ms = 0; /* only N may still have it, and it is asked for the others too */
    SAYS("aB aD aC", DEFAULTS);
}

static void the_pieces_of_one_look_get_different_nodes(void **unused)
{
    (void)unused;
    rig_file('S', 1, 5);
    for (uint8_t i = 0; i < 5; i++) {
        struct dsdn_row_chunk *k = dsdn_chunk_edit(rig.s, rig_chunk('A' + i, 'S', i));
        k->content[0] = k->ec_k = 2, k->ec_n = 5, k->ec_row = i, k->open_ms = T(0);
    }
    SAYS("aA aB aC aD", DEFAULTS);
    SAYS("aA", .events_max = 1);
    probe_all();
    liveness.nodes[events.last[32] - 'K'].probes = 0;
    SAYS("", .liveness = &liveness); /* the others wait for the first */
    EDIT(node, 'O')->retiring = 1;
    for (uint8_t id = 'A'; id <= 'E'; id++)
        rig_replica(id, 'O', DSDN_REPLICA_LIVE), EDIT(chunk, id)->open_ms = 0;
    SAYS("hA hB hC hD", .heals_node = 9);
}

static void a_stripe_is_urgent_if_it_can_afford_one_more_loss(void **unused)
{
    (void)unused;
    file('X', 3, "KL");
    damaged_stripe('A');
    SAYS("aA hX", DEFAULTS);
    for (uint8_t id = 'A'; id <= 'D'; id++) EDIT(chunk, id)->ec_k = 1;
    SAYS("hX aA", DEFAULTS);
}

static void a_chunk_without_a_free_node_keeps_no_other_waiting(void **unused)
{
    (void)unused;
    damaged_stripe('A');
    rig_replica('B', 'N', DSDN_REPLICA_SUSPECT);
    file('X', 4, "K");
    for (uint8_t id = 'L'; id <= 'N'; id++) rig_replica('X', id, DSDN_REPLICA_SUSPECT);
    file('Y', 2, "K");
    SAYS("hY", .events_max = 1);
}

/* One owner may book 4 GiB, and a sixteenth of that again. */
static void an_upload_that_lapsed_has_a_smaller_allowance(void **unused)
{
    (void)unused;
    file('A', 1, "")->size = 100 * MIB;
    rig_replica('A', 'K', DSDN_REPLICA_ASSIGNED);
    file('B', 2, "")->size = 100 * MIB;
    SAYS("aB aB", DEFAULTS);
    EDIT(chunk, 'B')->place = 1;
    SAYS("", DEFAULTS);
    EDIT(chunk, 'B')->open_ms = T(-60);
    SAYS("aB", DEFAULTS);
}

/* ---- the time for a workload ---- */

static void a_workload_has_time_to_fetch_and_to_run(void **unused)
{
    (void)unused;
    static const struct {
        uint8_t kind, tries;
        uint64_t steps, allowed_ms;
    } cases[] = {{DSDN_WORK_WASM, 0, 100000000, 181007},
                 {DSDN_WORK_VM, 0, 100000000, 180107},
                 {DSDN_WORK_WASM, 1, 1, 360014},
                 {DSDN_WORK_WASM, 2, 1, 3000000},
                 {DSDN_WORK_WASM, 0, 0, 3000000}};
    PUT(worker, .node = ID('K'), .on_ring = 1, .slots = 1, .programs = 1);
    for (uint8_t id = 1; id <= 3; id++) PUT(object, .object = {id}, .size = 32u << id);
    struct dsdn_row_workload *w = queued('A');
    w->module[0] = 1, w->input[0] = 2, w->store[0] = 3, w->replicas = 1;
    for (size_t i = 0; i < COUNT_OF(cases); i++) {
        w->kind = cases[i].kind, w->tries = cases[i].tries, w->steps_max = cases[i].steps;
        SAYS("wA", DEFAULTS);
        assert_int_equal(events.allowed_ms, cases[i].allowed_ms);
    }
    w->deadline = T(0);
    SAYS("fA", DEFAULTS);
}

static void workloads_that_have_waited_ten_minutes_come_first(void **unused)
{
    (void)unused;
    PUT(worker, .node = ID('K'), .on_ring = 1, .slots = 2);
    setting("claim_ms", 60 * MINUTE);
    queued('A')->end_ms = T(3000) + 1;
    queued('B')->end_ms = T(3000);
    queued('C')->assigned_ms = T(-600) + 1, EDIT(workload, 'C')->tries = 1;
    SAYS("wB wA wC", DEFAULTS);
    assert_int_equal(strlen(look_with((struct dsdn_authority_options){.events_max = 3})), strlen("wB wA"));
}

static void a_call_lapses_after_a_minute_and_a_handoff_is_completed_once(void **unused)
{
    (void)unused;
    struct dsdn_rotation next;
    setting("rotation", 1);
    setting("committee_epoch_ms", 5000);
    setting("ceremony_ms", 1000);
    rig_head()->authority_epoch = 6;
    PUT_SYS(committee, .epoch = BE64(6), .method = 2);
    assert_true(dsdn_rotation_plan(rig.s, T(0), &next) && dsdn_load64(next.payload) == 6);
    assert_int_equal(next.event, dsdn_EVENT_committee_handoff_completed);
    PUT_SYS(committee, .epoch = BE64(6), .method = 2, .completed = 1);
    PUT(ceremony, .epoch = 6, .state = DSDN_CEREMONY_DONE);
    assert_true(dsdn_rotation_plan(rig.s, T(0), &next) && dsdn_load64(next.payload) == 7 &&
                dsdn_rotation_draws(rig.s, T(0)));
    PUT(ceremony, .epoch = 7, .state = DSDN_CEREMONY_CALLED, .due_ms = T(-118));
    assert_true(dsdn_rotation_draws(rig.s, T(1)) && !dsdn_rotation_plan(rig.s, T(1) + 1, &next) && !next.len);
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
        TEST(the_suspect_of_a_retiring_node_is_removed_after_the_repair),
        TEST(paid_work_leaves_a_part_of_each_batch_to_repairs),
        TEST(a_look_releases_four_copies_unless_sixteen_moves_wait),
        TEST(the_bytes_of_a_handoff_are_counted_once),
        TEST(each_kind_of_event_stops_at_the_limit_of_a_look),
        TEST(an_upgrade_is_adopted_once_and_only_on_request),
        TEST(due_benchmarks_take_a_third_of_a_look),
        TEST(a_receipt_that_contradicts_the_state_is_not_signed),
        TEST(a_leaving_replica_waits_while_its_own_node_collects),
        TEST(auctions_and_erased_workloads_are_not_assigned),
        TEST(a_contract_gets_one_workload_for_each_free_slot),
        TEST(redundant_work_waits_for_its_busiest_node_for_half_of_its_time),
        TEST(a_ceremony_starts_when_the_epoch_ends_and_forms_one_committee),
        TEST(copies_wait_for_a_probe_but_a_last_assignment_does_not),
        TEST(a_suspect_replica_is_the_last_source),
        TEST(the_pieces_of_one_look_get_different_nodes),
        TEST(a_stripe_is_urgent_if_it_can_afford_one_more_loss),
        TEST(a_chunk_without_a_free_node_keeps_no_other_waiting),
        TEST(an_upload_that_lapsed_has_a_smaller_allowance),
        TEST(a_workload_has_time_to_fetch_and_to_run),
        TEST(workloads_that_have_waited_ten_minutes_come_first),
        TEST(a_call_lapses_after_a_minute_and_a_handoff_is_completed_once),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

/* The writer and the reader of a tail, with real stores as their nodes. */
#include "tests/support/fake_tails.h"

#include "sinks/tails/cipher.h"
#include "sinks/tails/file.h"

#include <dirent.h>
#include <sys/param.h>

enum { RECORDS_MAX = 4096, TURN_MS = 100, MINUTE_TURNS = 620 };

static const uint8_t owner[32] = {9};
static const uint8_t secret[32] = {5};
static struct fake_tails *net;
static struct tail_network *network;
static struct tail_writer *writer;
static struct tail_place place;
static uint64_t ends[RECORDS_MAX];
static uint32_t lens[RECORDS_MAX], record_cnt;
static uint8_t tails_made, needed_id;
static uint8_t body[TAIL_RECORD_MAX];
static struct dsdn_error error;

static void begin(uint32_t node_cnt)
{
    net = fake_tails_new(node_cnt);
    network = fake_tails_join(net, owner);
    tails_made = needed_id = 0;
}

static int end([[maybe_unused]] void **state)
{
    tail_writer_close(writer);
    writer = NULL;
    if (net) fake_tails_free(net);
    net = NULL;
    return 0;
}

static void turns(uint32_t cnt)
{
    for (uint32_t i = 0; i < cnt; i++) {
        tail_writer_step(writer, net->now_ms += TURN_MS);
        (void)fake_tails_serve(net);
        tail_writer_step(writer, net->now_ms);
    }
    if (tail_writer_place(writer)) place = *tail_writer_place(writer);
}

static bool is_needed([[maybe_unused]] void *self, const uint8_t id[TAIL_ID_BYTES])
{
    return id[0] == needed_id;
}

static void open_writer(void)
{
    struct tail_writer_options options = {.network = network, .id = {++tails_made}, .is_needed = is_needed};
    memcpy(options.secret, secret, sizeof secret);
    tail_writer_close(writer);
    writer = tail_writer_open(&options);
    record_cnt = 0;
    turns(3);
}

/* A record is its number, and a part of `body` that depends on it. */
static uint64_t append(uint32_t len)
{
    const uint32_t number = record_cnt++;
    assert_true(number < RECORDS_MAX);
    lens[number] = len;
    assert_true(tail_append(writer, (struct dsdn_view){(const uint8_t *)&number, 4},
                            (struct dsdn_view){body + (number % 4), len}, &ends[number]));
    return ends[number];
}

static struct tail_status status(void)
{
    struct tail_status s;
    tail_writer_status(writer, &s);
    return s;
}

struct found {
    int code;
    uint32_t first, end; /* numbers of records */
};

/* False: it has to be called again. */
static bool read_on(struct tail_reader *reader, struct found *found)
{
    struct dsdn_view record;
    while (!(found->code = tail_read(reader, net->now_ms, &record, &error)) && record.bytes) {
        const uint32_t number = dsdn_load32(record.bytes);
        if (number > found->end) found->first = found->end = number; /* those before must be trimmed */
        assert_int_equal(number, found->end++);
        assert_int_equal(record.len, 4 + lens[number]);
        assert_true(memcmp(record.bytes + 4, body + (number % 4), lens[number]) == 0);
    }
    return found->code != DSDN_E_AGAIN;
}

static struct found take_over_with(bool accepts_loss)
{
    struct tail_reader *reader = tail_reader_open(fake_tails_join(net, owner), secret, &place);
    struct found found = {};
    if (accepts_loss) tail_reader_accept_loss(reader);
    for (; !read_on(reader, &found); net->now_ms += TURN_MS) (void)fake_tails_serve(net);
    tail_reader_close(reader);
    return found;
}

static void expect_records(uint32_t first, uint32_t end_number)
{
    const struct found found = take_over_with(false);
    assert_int_equal(found.code, 0);
    assert_int_equal(found.first, first);
    assert_int_equal(found.end, end_number);
}

static struct tail_store_counts counts(uint32_t node)
{
    return tail_store_counts(net->nodes[node].store);
}

static struct path file_of(uint32_t node)
{
    char name[97];
    dsdn_hex_encode(owner, 32, name);
    dsdn_hex_encode(place.id, TAIL_ID_BYTES, name + 64);
    return sub(&net->nodes[node].dir, name);
}

static void damage(uint32_t node, uint64_t position)
{
    size_t len;
    uint8_t *bytes = slurp(file_of(node).text, &len);
    bytes[TAIL_HEADER_BYTES + position] ^= 0x40;
    spew(file_of(node).text, bytes, len);
    free(bytes);
}

/* ---- writing ---- */

static void records_of_any_size_come_back_and_are_not_readable_on_the_nodes(void **)
{
    size_t len;
    begin(3);
    open_writer();
    append(64);
    append(0);
    append(TAIL_PART_MAX);
    const uint64_t last = append(TAIL_RECORD_MAX - 4);
    assert_int_equal(status().unsynced_bytes, last);
    turns(6);
    assert_true(tail_synced(writer) == last && status().health == TAIL_WHOLE && !status().trouble.code);
    uint8_t *file = slurp(file_of(0).text, &len);
    assert_null(memmem(file, len, body, 32));
    free(file);
    expect_records(0, 4);
}

static void one_node_confirms_nothing_and_a_third_catches_up(void **)
{
    begin(3);
    open_writer();
    net->nodes[1].is_down = net->nodes[2].is_silent = true;
    const uint64_t last = append(1000);
    turns(30);
    assert_true(!tail_synced(writer) && status().health == TAIL_STALLED && status().working_nodes == 1);
    assert_string_equal(status().trouble.message,
                        "node 02000000: connection refused; node 03000000: it does not respond");
    net->nodes[2].is_silent = false;
    turns(1);
    assert_true(tail_synced(writer) == last && status().health == TAIL_DEGRADED &&
                !status().wants_replacement);
    turns(MINUTE_TURNS);
    assert_true(status().wants_replacement);
    net->nodes[1].is_down = false;
    turns(30);
    assert_true(status().health == TAIL_WHOLE && !status().wants_replacement &&
                counts(1).appended_bytes == last);
}

static void records_that_wait_together_share_a_sync(void **)
{
    begin(3);
    open_writer();
    for (int i = 0; i < 100; i++) {
        append(100);
        tail_writer_step(writer, net->now_ms);
    }
    turns(2);
    assert_true(tail_synced(writer) == ends[99] && counts(0).syncs == 2);
    turns(MINUTE_TURNS);
    assert_int_equal(counts(0).syncs, 2);
}

static void a_node_that_is_beyond_the_backlog_rejoins_after_a_trim(void **)
{
    begin(3);
    open_writer();
    for (int i = 0; i <= TAIL_BACKLOG_MAX / TAIL_RECORD_MAX; i++) append(TAIL_RECORD_MAX - 4);
    const uint64_t settled = ends[record_cnt - 1];
    const uint64_t last = append(10);
    turns(3);
    assert_true(!tail_synced(writer) && status().health == TAIL_STALLED &&
                strstr(status().trouble.message, "too far behind"));
    tail_trim(writer, settled);
    turns(2);
    assert_true(tail_synced(writer) == last && status().health == TAIL_WHOLE &&
                status().kept_bytes == last - settled);
    expect_records(record_cnt - 1, record_cnt);
}

static void a_full_tail_goes_on_after_a_trim(void **)
{
    begin(3);
    net->owner_bytes = TAIL_HEADER_BYTES + (3 * TAIL_BLOCK_BYTES);
    for (uint32_t i = 0; i < 3; i++) fake_tails_restart(net, i, false);
    open_writer();
    for (int i = 0; i < 4; i++) append(TAIL_BLOCK_BYTES - 4 - TAIL_RECORD_OVERHEAD);
    turns(MINUTE_TURNS);
    assert_true(tail_synced(writer) == ends[2] && status().health == TAIL_STALLED &&
                !status().wants_replacement);
    assert_int_equal(counts(0).bytes, net->owner_bytes);
    tail_trim(writer, ends[0]);
    turns(50);
    assert_true(tail_synced(writer) == ends[3] && status().health == TAIL_WHOLE);
    expect_records(1, 4);
}

/* ---- choosing nodes ---- */

static void nodes_are_of_different_operators_and_the_others_keep_nothing(void **)
{
    begin(6);
    net->nodes[1].about.operator[0] = net->nodes[2].about.operator[0] = 1;
    net->nodes[3].is_silent = true;
    open_writer();
    assert_true(place.node_cnt == 3 && place.nodes[0][0] == 1 && place.nodes[1][0] == 5 &&
                place.nodes[2][0] == 6);
    assert_true(!counts(1).tails && !counts(2).tails);
    net->nodes[3].is_silent = false;
    turns(2);
    assert_true(!counts(3).tails && !status().wants_replacement);
}

static void two_nodes_of_one_operator_confirm_only_if_there_is_no_other(void **)
{
    begin(3);
    net->nodes[1].about.operator[0] = 1;
    open_writer();
    net->nodes[2].is_down = true;
    append(10);
    turns(5);
    assert_true(!tail_synced(writer) && status().health == TAIL_STALLED);
    open_writer();
    assert_true(!tail_writer_place(writer) && status().health == TAIL_STALLED);
    assert_non_null(strstr(status().trouble.message,
                           "different operators that keep new writes: node 03000000: connection refused"));

    net->nodes[2].about.operator[0] = 1;
    const uint64_t last = append(10);
    turns(10);
    assert_true(place.node_cnt == 2 && tail_synced(writer) == last && status().health == TAIL_WHOLE);
}

static void a_tail_of_two_nodes_is_read_from_one_and_looks_for_a_third(void **)
{
    begin(3);
    net->nodes[2].is_down = true;
    open_writer();
    append(10);
    turns(2 * MINUTE_TURNS);
    assert_true(place.node_cnt == 2 && !status().wants_replacement);
    net->nodes[2].is_down = false;
    turns(MINUTE_TURNS);
    assert_true(status().wants_replacement && !counts(2).tails);
    fake_tails_restart(net, 0, true);
    expect_records(0, 1);
}

static void an_owner_without_a_lease_gets_a_tail_once_it_has_one(void **)
{
    begin(3);
    net->has_lease = false;
    open_writer();
    assert_true(status().health == TAIL_STALLED && strstr(status().trouble.message, "no lease"));
    net->has_lease = true;
    turns(5);
    assert_int_equal(status().health, TAIL_WHOLE);
}

static void old_tails_that_nobody_needs_are_discarded(void **)
{
    begin(3);
    for (int i = 0; i < 3; i++) open_writer();
    assert_int_equal(counts(0).tails, 3);
    needed_id = 2;
    net->now_ms += 3600000;
    open_writer();
    assert_int_equal(counts(0).tails, 2);
    tail_discard(network, &place);
    turns(110);
    assert_true(counts(0).tails == 1 && status().health == TAIL_STALLED && status().wants_replacement);
    place.id[0] = needed_id;
    expect_records(0, 0);
}

/* ---- taking over ---- */

static void a_fence_on_two_nodes_outlasts_their_restarts(void **)
{
    begin(3);
    open_writer();
    const uint64_t confirmed = append(10);
    turns(1);
    net->nodes[2].is_down = true;
    expect_records(0, 1);
    net->nodes[2].is_down = false;
    fake_tails_restart(net, 0, false);
    fake_tails_restart(net, 1, false);
    append(10);
    turns(30);
    assert_true(tail_synced(writer) == confirmed && status().health == TAIL_FENCED);
}

static void an_idle_writer_learns_of_a_fence(void **)
{
    begin(3);
    open_writer();
    expect_records(0, 0);
    turns(110);
    assert_int_equal(status().health, TAIL_FENCED);
}

static void a_node_that_lost_its_disk_counts_for_neither_side(void **)
{
    begin(3);
    open_writer();
    net->nodes[2].is_down = true;
    const uint64_t confirmed = append(10);
    turns(1);
    net->nodes[2].is_down = false;
    net->nodes[1].is_down = true;
    fake_tails_restart(net, 0, true);
    assert_int_equal(take_over_with(false).code, DSDN_E_IO);
    assert_string_equal(
        error.message, "the newest writes need 2 of these 3 nodes: node 01000000: it does not have the tail; "
                       "node 02000000: connection refused; node 03000000: it has responded");
    net->nodes[1].is_down = false;
    ((struct fake_tail_owner *)network)->cut_off = 1 << 2;
    append(10);
    turns(50);
    assert_true(tail_synced(writer) == confirmed && status().wants_replacement);
    expect_records(0, 2);

    fake_tails_restart(net, 1, true);
    assert_int_equal(take_over_with(false).code, DSDN_E_NOT_FOUND);
    assert_int_equal(take_over_with(true).code, 0);
}

static void a_node_that_went_back_to_an_old_disk_is_not_trusted_again(void **)
{
    size_t len;
    begin(3);
    open_writer();
    uint8_t *old = slurp(file_of(0).text, &len);
    net->nodes[2].is_down = true;
    const uint64_t confirmed = append(10);
    turns(1);
    spew(file_of(0).text, old, len);
    free(old);
    append(10);
    turns(30);
    assert_true(tail_synced(writer) == confirmed && status().wants_replacement);
    net->nodes[2].is_down = false;
    expect_records(0, 2);
}

static void copies_that_are_damaged_in_different_places_give_the_whole(void **)
{
    begin(3);
    open_writer();
    for (int i = 0; i < 4; i++) append(100);
    turns(1);
    damage(0, ends[0] + 2); /* in a length, which then reaches beyond the end */
    damage(1, ends[1] + 50);
    damage(2, ends[1] + 50);
    damage(0, ends[3] - 1);
    expect_records(0, 4);
    damage(1, ends[0] + 2);
    damage(2, ends[0] + 2);
    const struct found found = take_over_with(false);
    assert_true(found.code == DSDN_E_NOT_FOUND && found.end == 1 &&
                strstr(error.message, "its copy is damaged"));
}

static void a_node_cannot_hide_records_behind_a_trim(void **)
{
    begin(3);
    open_writer();
    const uint64_t last = append(100);
    turns(1);
    struct tail_ask forged = {.action = TAIL_APPEND, .start.position = last, .position = last};
    memcpy(forged.id, place.id, TAIL_ID_BYTES);
    network->tell(network->self, place.nodes[0], &forged);
    expect_records(0, 1);
}

static void another_key_reaches_nothing_of_a_tail(void **)
{
    begin(3);
    open_writer();
    const struct tail_network *stranger = fake_tails_join(net, (const uint8_t[32]){8});
    struct tail_reader *reader = tail_reader_open(stranger, secret, &place);
    struct found found = {};
    while (!read_on(reader, &found)) (void)fake_tails_serve(net);
    tail_reader_close(reader);
    tail_discard(stranger, &place);
    const uint64_t last = append(10);
    turns(2);
    assert_true(found.code == DSDN_E_NOT_FOUND && tail_synced(writer) == last &&
                status().health == TAIL_WHOLE);
}

/* One step of a writer under load, on a network that reorders and loses messages.  Returns what is trimmed.
 */
static uint64_t stir(uint64_t *seed, uint64_t trimmed)
{
    const uint64_t choice = test_random(seed) % 100;
    const uint32_t node = (uint32_t)(test_random(seed) % 3);
    if (choice < 12) append((uint32_t)(test_random(seed) % (choice ? 3000 : 600000)));
    if (choice == 12 && record_cnt) {
        const uint64_t settled = ends[test_random(seed) % record_cnt];
        tail_trim(writer, settled);
        trimmed = MAX(trimmed, settled);
    }
    if (choice == 13) fake_tails_restart(net, node, false);
    if (choice == 14 || choice == 15)
        ((struct fake_tail_owner *)network)->cut_off = (uint8_t)(choice == 14 ? 1 << node : 0);
    for (int i = 0; i < 3; i++) fake_tails_step(net, seed);
    tail_writer_step(writer, net->now_ms += 10);
    return trimmed;
}

/* The old writer goes on during and after the takeover, which is worse than its death. */
static void run_seed(uint64_t seed)
{
    uint64_t trimmed = 0;
    struct found found = {};
    begin(3);
    open_writer();
    for (uint64_t steps = test_random(&seed) % 300; steps; steps--) trimmed = stir(&seed, trimmed);
    const uint32_t victim = (uint32_t)(test_random(&seed) % 3);
    const uint64_t fate = test_random(&seed) % 3;
    struct tail_network *successor = fake_tails_join(net, owner);
    if (fate < 2) fake_tails_restart(net, victim, true);
    if (fate > 0) ((struct fake_tail_owner *)successor)->cut_off = (uint8_t)(1 << victim);
    struct tail_reader *reader = tail_reader_open(successor, secret, &place);
    while (!read_on(reader, &found) || found.code == DSDN_E_IO) trimmed = stir(&seed, trimmed);
    tail_reader_close(reader);
    assert_int_equal(found.code, 0);

    const uint64_t trimmed_before = trimmed;
    if (fate == 2) fake_tails_restart(net, (victim + 1) % 3, true); /* it forgets its fence */
    for (int steps = 0; steps < 100; steps++) (void)stir(&seed, 0);
    for (uint32_t i = 0; i < record_cnt && ends[i] <= tail_synced(writer); i++)
        assert_true(ends[i] <= trimmed_before || (i >= found.first && i < found.end));
    end(NULL);
}

static void whatever_an_old_writer_ever_confirms_is_found_without_any_one_node(void **)
{
    for (uint64_t seed = 1; seed <= 200; seed++) run_seed(seed * 0x9e3779b97f4a7c15);
}

#define TEST(name) cmocka_unit_test_teardown(name, end)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(records_of_any_size_come_back_and_are_not_readable_on_the_nodes),
        TEST(one_node_confirms_nothing_and_a_third_catches_up),
        TEST(records_that_wait_together_share_a_sync),
        TEST(a_node_that_is_beyond_the_backlog_rejoins_after_a_trim),
        TEST(a_full_tail_goes_on_after_a_trim),
        TEST(nodes_are_of_different_operators_and_the_others_keep_nothing),
        TEST(two_nodes_of_one_operator_confirm_only_if_there_is_no_other),
        TEST(a_tail_of_two_nodes_is_read_from_one_and_looks_for_a_third),
        TEST(an_owner_without_a_lease_gets_a_tail_once_it_has_one),
        TEST(old_tails_that_nobody_needs_are_discarded),
        TEST(a_fence_on_two_nodes_outlasts_their_restarts),
        TEST(an_idle_writer_learns_of_a_fence),
        TEST(a_node_that_lost_its_disk_counts_for_neither_side),
        TEST(a_node_that_went_back_to_an_old_disk_is_not_trusted_again),
        TEST(copies_that_are_damaged_in_different_places_give_the_whole),
        TEST(a_node_cannot_hide_records_behind_a_trim),
        TEST(another_key_reaches_nothing_of_a_tail),
        TEST(whatever_an_old_writer_ever_confirms_is_found_without_any_one_node),
    };
    uint64_t seed = 1;
    for (size_t i = 0; i < sizeof body; i += 8) dsdn_store64(body + i, test_random(&seed));
    return cmocka_run_group_tests(tests, NULL, NULL);
}

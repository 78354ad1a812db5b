/* link: --wrap=clock_ticks --wrap=clock_time --wrap=follower_state --wrap=dsdn_follow_status
   --wrap=submission_start --wrap=submission_poll --wrap=submission_end */
/* Volumes and seals on a real ledger, with real transfers. */
#include "tests/storage/remote/volume_rig.h"

#include "sinks/transfer/exposure.h"
#include "tests/support/scratch.h"

#include <sodium.h>

enum { ID = 0x1234, SIZE = 6 * LEAF - 1000, LONG_SIZE = 18 * LEAF + 7, TICKS_MAX = 5000 };

static const struct volume_code stripe_code = {3, 2, 1};
static uint8_t content[LONG_SIZE], got[LONG_SIZE + 1];
static struct path dir, source;
static struct volume_writer *writer;

static int begin(void **unused)
{
    (void)set_up(unused);
    open_nodes();
    return 0;
}

static int finish(void **unused)
{
    (void)unused;
    volume_writer_close(writer);
    writer = NULL;
    close_nodes();
    return 0;
}

static void open_writer(struct volume_code code, uint32_t size)
{
    const struct volume_options options = {.io = &dsdn_io_system,
                                           .remote = calls,
                                           .bucket = bucket,
                                           .id = ID,
                                           .code = code,
                                           .enc = DSDN_FILE_AES};
    assert_int_equal(volume_writer_open(&options, &writer, NULL), 0);
    assert_int_equal(
        volume_writer_add(writer, &(struct volume_source){source.text, 0, size}, &(uint64_t){0}, NULL), 0);
    volume_writer_finish(writer);
}

/* Returns how long it took. */
static uint64_t write_until(enum volume_stage stage)
{
    uint64_t begun_ms = ticks_ms;
    struct remote_change change;
    for (int i = 0; volume_writer_stage(writer, &error) < stage; i++) {
        if (i == TICKS_MAX) fail_msg("%s", error.message);
        (void)volume_writer_step(writer, ticks_ms);
        if (volume_writer_propose(writer, &change)) write_changes(change);
        tick();
        place_chunks();
    }
    return ticks_ms - begun_ms;
}

static void store(struct volume_code code, uint32_t size)
{
    open_writer(code, size);
    write_until(VOLUME_STORED);
}

static int await(const int *code)
{
    for (int i = 0; *code == DSDN_E_AGAIN && i < TICKS_MAX; i++) tick();
    return *code;
}

static int read_range(uint64_t offset, uint32_t len)
{
    struct remote_fetch fetch = {
        .bucket = bucket, .volume = ID, .offset = offset, .len = len, .bytes = memset(got, 0x55, len + 1)};
    served_leaves = 0;
    calls->fetch(calls->self, &fetch);
    if (!await(&fetch.code)) assert_true(!memcmp(got, content + offset, len) && got[len] == 0x55);
    return fetch.code;
}

static int check_volume(void)
{
    struct remote_check check = {.bucket = bucket, .volume = ID};
    calls->check(calls->self, &check);
    (void)await(&check.code);
    error = check.error;
    return check.code;
}

static struct remote_volume row_now(void)
{
    struct remote_volume volume;
    assert_true(calls->volume(calls->self, &bucket, ID, &volume));
    return volume;
}

static uint32_t row_of_chunk(uint32_t index)
{
    uint8_t name[32];
    bucket_volume_name(&bucket, ID, name);
    return dsdn_query_chunk(chain_state(&chain), dsdn_query_object(chain_state(&chain), bucket.owner, name),
                            index);
}

static struct test_node *holder_of(uint32_t index)
{
    uint32_t nodes[DSDN_REPLICAS_MAX];
    assert_true(dsdn_query_replicas(chain_state(&chain), row_of_chunk(index), nodes));
    return node_with(dsdn_node_at(chain_state(&chain), nodes[0])->id);
}

/* ---- reading ---- */

static void a_stripe_is_read_from_any_k_pieces(void **unused)
{
    static const uint32_t ranges[][2] = {{LEAF - 3, 7}, {2 * LEAF + 9, LEAF + 50}, {SIZE - 1, 1}};
    (void)unused;
    store(stripe_code, SIZE);
    const struct remote_volume volume = row_now();
    assert_true(volume.code.k == 3 && volume.code.m == 2 && volume.live == 5 &&
                volume.size == 6 * (uint64_t)LEAF);
    assert_memory_equal(holder_of(1)->copies->bytes + LEAF, content + 4 * (size_t)LEAF, 100);
    for (unsigned dead = 0; dead < 32; dead++) {
        if (dead && __builtin_popcount(dead) != 2) continue;
        for (uint32_t i = 0; i < 5; i++) holder_of(i)->dead = dead >> i & 1;
        ticks_ms += 100000;
        assert_int_equal(read_range(5, 3 * LEAF), 0);
        for (size_t i = 0; i < sizeof ranges / sizeof *ranges; i++)
            assert_int_equal(read_range(ranges[i][0], ranges[i][1]), 0);
    }
    assert_int_equal(read_range(volume.size - 1, 2), DSDN_E_IO);
    assert_int_equal(read_range(UINT64_MAX, 2), DSDN_E_IO);
    holder_of(0)->dead = true;
    assert_int_equal(read_range(0, 1), DSDN_E_IO);
    assert_int_equal(read_range(LEAF, 1), 0);
}

static void a_degraded_read_fetches_no_more_than_a_healthy_one(void **unused)
{
    (void)unused;
    store(stripe_code, SIZE);
    assert_true(!read_range(0, SIZE) && served_leaves == 6);
    erase_disk(holder_of(0));
    holder_of(2)->dead = true;
    assert_int_equal(read_range(0, SIZE), 0);
    assert_true(!read_range(0, SIZE) && served_leaves == 6);
}

static void slow_nodes_delay_only_the_first_read(void **unused)
{
    (void)unused;
    store(stripe_code, SIZE);
    holder_of(1)->leaf_ms = holder_of(3)->leaf_ms = 2500;
    uint64_t begun_ms = ticks_ms;
    assert_int_equal(read_range(0, SIZE), 0);
    assert_in_range(ticks_ms - begun_ms, 2000, 2400);
    begun_ms = ticks_ms;
    assert_true(!read_range(0, SIZE) && ticks_ms - begun_ms == TICK_MS);
}

/* ---- writing ---- */

static void copies_do_not_wait_for_a_dead_first_node(void **unused)
{
    (void)unused;
    open_writer((struct volume_code){.copies = 3}, SIZE);
    write_until(VOLUME_DECLARED);
    holder_of(0)->dead = true;
    write_until(VOLUME_MOSTLY_STORED);
    assert_int_equal(read_range(LEAF + 1, SIZE - LEAF - 1), 0);
    assert_int_equal(check_volume(), DSDN_E_IO);
    assert_has(error.message, "2 of its 3 copies");
    holder_of(0)->dead = false;
    write_until(VOLUME_STORED);
    assert_int_equal(check_volume(), 0);
}

static void a_crawling_first_node_gives_way(void **unused)
{
    (void)unused;
    open_writer((struct volume_code){.copies = 2}, LONG_SIZE);
    write_until(VOLUME_DECLARED);
    for (uint64_t i = 0; i < 1300 && !row_now().live; i++) {
        holder_of(0)->leaf_ms = 4000 + 100 * i; /* never silent for long enough to time out */
        (void)volume_writer_step(writer, ticks_ms);
        tick();
        place_chunks();
    }
    assert_true(row_now().live && holder_of(0)->copies->have.place == DSDN_HAVE_STAGED);
}

/* The time until the first of two holders has a long volume.  other_ms UINT64_MAX: the second is dead. */
static uint64_t send_beside(uint64_t first_ms, uint64_t other_ms)
{
    assert_int_equal(truncate(source.text, (off_t)COPY_LEAVES * LEAF), 0);
    open_writer((struct volume_code){.copies = 2}, COPY_LEAVES * LEAF);
    write_until(VOLUME_DECLARED);
    for (struct test_node *n = hosts; n < hosts + HOSTS; n++) {
        n->leaf_ms = n == holder_of(0) ? first_ms : other_ms;
        n->dead = n->leaf_ms == UINT64_MAX;
    }
    uint64_t begun_ms = ticks_ms;
    for (int i = 0; i < TICKS_MAX && !row_now().live; i++, tick(), place_chunks()) (void)volume_writer_step(writer, ticks_ms);
    return ticks_ms - begun_ms;
}

static void a_faster_holder_takes_over_within_seconds(void **unused)
{
    (void)unused;
    assert_in_range(send_beside(2000, 100), 4000, 5500);
}

static void a_slower_holder_is_left_again(void **unused)
{
    (void)unused;
    assert_in_range(send_beside(1000, 2400), 40000, 50000);
}

static void a_dead_second_holder_costs_little(void **unused)
{
    (void)unused;
    assert_in_range(send_beside(1000, UINT64_MAX), 40000, 45000);
}

static void a_locked_stripe_is_found_on_former_holders(void **unused)
{
    struct dsdn_state *s = chain_state(&chain);
    (void)unused;
    store(stripe_code, SIZE);
    struct copy *first = hosts[0].copies;
    for (int i = 0; i < HOSTS; i++) hosts[i].copies = i + 1 < HOSTS ? hosts[i + 1].copies : first;
    assert_int_equal(read_range(0, SIZE), DSDN_E_IO);
    dsdn_object_edit(s, dsdn_chunk_at(s, row_of_chunk(0))->object)->locked_ms = UINT64_MAX;
    assert_int_equal(read_range(0, SIZE), 0);
    for (int i = 0; i < HOSTS; i++) erase_disk(&hosts[i]);
    assert_int_equal(read_range(0, SIZE), DSDN_E_IO);
    dsdn_object_edit(s, dsdn_chunk_at(s, row_of_chunk(0))->object)->locked_ms = 0;
}

static void four_pieces_are_sent_at_a_time(void **unused)
{
    (void)unused;
    for (int i = 0; i < HOSTS; i++) hosts[i].leaf_ms = 2000;
    open_writer(stripe_code, 1000);
    assert_in_range(write_until(VOLUME_STORED), 4000, 5000);
}

static void a_slow_line_finishes_one_piece_after_the_other(void **unused)
{
    (void)unused;
    line_leaf_ms = 2000;
    assert_int_equal(truncate(source.text, (off_t)COPY_LEAVES * LEAF), 0);
    open_writer((struct volume_code){1, 3, 1}, COPY_LEAVES * LEAF);
    write_until(VOLUME_DECLARED);
    uint64_t begun_ms = ticks_ms, all_ms = line_leaf_ms * 4 * COPY_LEAVES;
    for (; !row_now().live; tick(), place_chunks()) {
        (void)volume_writer_step(writer, ticks_ms);
        assert_true(ticks_ms - begun_ms < all_ms * 4 / 5);
    }
    write_until(VOLUME_STORED);
    assert_in_range(ticks_ms - begun_ms, all_ms, all_ms * 11 / 10);
}

static void a_piece_that_the_log_erased_is_declared_again(void **unused)
{
    struct remote_change change;
    (void)unused;
    open_writer(stripe_code, 1000);
    write_until(VOLUME_DECLARED);
    struct test_node *lazy = holder_of(0);
    lazy->refusal = DSDN_E_NO_SPACE;
    write_until(VOLUME_MOSTLY_STORED);
    chain_at(&chain, unix_ms += (uint64_t)DSDN_SETTING(chain_state(&chain), bring_ms) + 200000);
    assert_true(!row_now().declared && row_now().live == 4);
    assert_int_equal(read_range(0, 1000), 0);
    assert_true(volume_writer_propose(writer, &change));
    assert_int_equal(submit_changes(change), 0);
    assert_int_equal(count_in(read_sent(-1, NULL), "Declared"), 1);
    assert_int_equal(include(), 0);
    lazy->refusal = 0;
    write_until(VOLUME_STORED);
}

static void count_volume(void *cnt, const struct remote_volume *volume)
{
    *(unsigned *)cnt += volume->declared;
}

static unsigned listed_volumes(const struct bucket_id *id)
{
    unsigned cnt = 0;
    calls->volumes(calls->self, id, count_volume, &cnt);
    return cnt;
}

static void a_transaction_takes_as_many_stripes_as_fit(void **unused)
{
    struct volume_chunk chunks[VOLUME_PIECES_MAX];
    struct remote_change changes[REMOTE_CHANGES_MAX];
    struct bucket_id other;
    (void)unused;
    memset(chunks, 1, sizeof chunks);
    for (uint32_t i = 0; i < REMOTE_CHANGES_MAX; i++)
        changes[i] = (struct remote_change){.action = REMOTE_DECLARE_VOLUME,
                                            .bucket = bucket,
                                            .volume = i + 1,
                                            .size = LEAF,
                                            .code = {12, 4, 1},
                                            .chunks = chunks};
    assert_int_equal(calls->submit(calls->self, changes, REMOTE_CHANGES_MAX, &error) || include(), 0);
    bucket_id_of(&chain.keys[SPACE], "videos", &other);
    assert_true(listed_volumes(&bucket) == 3 && !listed_volumes(&other));
    changes[0].action = REMOTE_DELETE_VOLUME;
    write_changes(changes[0]);
    assert_false(calls->volume(calls->self, &bucket, 1, &(struct remote_volume){.id = 0}));
}

static void limits_follow_the_nodes(void **unused)
{
    struct remote_limits limits;
    (void)unused;
    for (uint32_t row = 0; row < HOSTS; row++) {
        dsdn_node_edit(chain_state(&chain), row)->capacity_gb = 4;
        dsdn_node_edit(chain_state(&chain), row)->operator[0] =(uint8_t)(row / 2);
    }
    calls->limits(calls->self, 3, &limits);
    assert_true(limits.chunk_max == 256 * MIB && limits.volume_min == 64 * MIB);
    assert_int_equal(calls->operators(calls->self), 4);
}

/* ---- checks ---- */

static void a_holder_without_its_piece_is_replaced(void **unused)
{
    (void)unused;
    assert_int_equal(check_volume(), DSDN_E_NOT_FOUND);
    store(stripe_code, 1000);
    assert_true(!check_volume() && !spare_offers);
    erase_disk(holder_of(4));
    assert_int_equal(check_volume(), DSDN_E_IO);
    assert_has(error.message, "did not prove");
    assert_sent(""); /* it has only just given a proof */
    chain_at(&chain, unix_ms += (uint64_t)DSDN_SETTING(chain_state(&chain), proof_rest_ms) + 1000);
    assert_int_equal(check_volume(), DSDN_E_IO);
    assert_sent("ReplicaMissingReported");
    assert_true(!submitted() && !include() && check_volume() && !sent_len);
    for (int i = 0; i < TICKS_MAX && row_now().live == 5; i++) chain_at(&chain, unix_ms += 60000);
    assert_int_equal(row_now().live, 4);
    write_until(VOLUME_STORED);
    assert_int_equal(check_volume(), 0);
}

/* Stores one copy while the node that is first in its natural order is quarantined, and returns that node. */
static struct test_node *store_steered(uint32_t size)
{
    struct dsdn_state *s = chain_state(&chain);
    struct remote_change change;
    struct dsdn_placement plan;
    open_writer((struct volume_code){.copies = 1}, size);
    while (!volume_writer_propose(writer, &change)) assert_true(volume_writer_step(writer, ticks_ms));
    write_changes(change);
    assert_int_equal(dsdn_placement_plan(s, chain.time_ms, row_of_chunk(0), 1, &plan), 1);
    struct dsdn_row_node *node = dsdn_node_edit_indexed(s, plan.node[0]);
    node->status = DSDN_NODE_QUARANTINED;
    node->registered_ms = UINT64_MAX; /* so only the census knows it */
    dsdn_node_ring(s, plan.node[0]);
    dsdn_state_settle(s);
    struct test_node *passed_over = node_with(node->id);
    write_until(VOLUME_STORED);
    return passed_over;
}

static void a_node_that_was_passed_over_gets_a_spare_copy(void **unused)
{
    (void)unused;
    const struct test_node *node = store_steered(LONG_SIZE);
    assert_true(!check_volume() && spare_offers == 1);
    assert_true(node->copies->have.place == DSDN_HAVE_STORED &&
                !memcmp(node->copies->bytes, content, LONG_SIZE));
}

static void only_a_dead_or_full_node_is_excused(void **unused)
{
    (void)unused;
    struct test_node *node = store_steered(1000);
    node->dead = true;
    assert_true(!check_volume() && !spare_offers);
    node->dead = false;
    node->refusal = DSDN_E_AUTHORITY;
    dsdn_node_edit(chain_state(&chain), dsdn_node_find(chain_state(&chain), key_bytes(&chain, node->person)))
        ->registered_ms = 0;
    assert_int_equal(check_volume(), DSDN_E_IO);
    assert_has(error.message, "spare copy");
    node->refusal = DSDN_E_NO_SPACE;
    assert_int_equal(check_volume(), 0);
}

/* ---- locks and seals ---- */

static void a_locked_volume_is_deleted_only_after_its_date(void **unused)
{
    struct remote_change lock = {
        .action = REMOTE_LOCK, .bucket = bucket, .volume = ID, .until_ms = unix_ms + 5000};
    const struct remote_change deletion = {.action = REMOTE_DELETE_VOLUME, .bucket = bucket, .volume = ID};
    (void)unused;
    store(stripe_code, 1000);
    write_changes(lock);
    assert_true(!submit_changes(lock) && !sent_len);
    lock.until_ms += 5000;
    write_changes(lock);
    assert_int_equal(row_now().locked_ms, lock.until_ms);
    assert_true(!submit_changes(deletion) && include() && !row_now().deleted);
    (void)remote_turn(remote, ticks_ms);
    chain_at(&chain, unix_ms += 20000);
    assert_int_equal(submit_changes(deletion), 0);
    (void)remote_turn(remote, ticks_ms); /* it finds that the row has changed since the rejection */
    assert_int_equal(include(), 0);
    assert_true(row_now().deleted && !row_now().live);
    assert_int_equal(read_range(0, 1), DSDN_E_NOT_FOUND);
}

static void keep_seal(void *kept, const struct remote_seal *seal)
{
    assert_int_equal(((struct remote_seal *)kept)->slots, 0);
    *(struct remote_seal *)kept = *seal;
}

static void a_seal_is_a_container_with_a_root(void **unused)
{
    struct remote_change change = pack_of(BUCKET_SLOTS, 1000, 2);
    struct remote_push push = {
        .bucket = bucket, .pack = change.pack, .bytes = {content, 1000}, .hashes = change.leaf_root};
    struct remote_check check = {.bucket = bucket, .pack = change.pack};
    struct remote_seal seal, listed = {.slots = 0};
    struct remote_pack pack;
    (void)unused;
    change.seal_slots = 1;
    change.root[0] = 7;
    dsdn_sha256(content, 1000, change.content);
    dsdn_leaf_hash(content, 1000, change.leaf_root);
    write_changes(change, pack_of(1, 100, 1));
    assert_false(calls->seal(calls->self, &bucket, 1, &seal));
    assert_true(calls->seal(calls->self, &bucket, change.pack, &seal));
    calls->push(calls->self, &push);
    assert_int_equal(await(&push.code), 0);
    place_chunks();
    calls->check(calls->self, &check);
    assert_int_equal(await(&check.code), 0);
    write_changes({.action = REMOTE_LOCK, .bucket = bucket, .pack = change.pack, .until_ms = unix_ms + 5000});
    calls->seals(calls->self, &bucket, keep_seal, &listed);
    assert_true(listed.slots == 1 && listed.first_pack == change.pack && listed.root[0] == 7 &&
                listed.locked_ms == unix_ms + 5000);
    assert_true(calls->pack(calls->self, &bucket, change.pack, &pack) && pack.in_seal &&
                pack.locked_ms == listed.locked_ms);
}

static void add_id(void *sum, uint64_t first_pack)
{
    *(uint64_t *)sum += first_pack;
}

static void an_empty_container_is_found_and_deleted(void **unused)
{
    struct remote_change deletion = deletion_of(BUCKET_SLOTS + 3);
    uint64_t before = 0, after = 0;
    (void)unused;
    deletion.keep_container = true;
    write_changes(pack_of(deletion.pack, 100, 1), pack_of(5000, 100, 1));
    write_changes(deletion);
    calls->empty_containers(calls->self, &bucket, add_id, &before);
    write_changes(deletion_of(before));
    calls->empty_containers(calls->self, &bucket, add_id, &after);
    assert_true(before == BUCKET_SLOTS && !after);
}

/* ---- prices ---- */

/* Compares the quote with what the ledger takes for the volumes and their commit. */
static void expect_true_quote(struct volume_code code)
{
    enum { VOLUMES = 3, VOLUME_SIZE = 96 * MIB };
    const struct bucket_settings settings = {
        .copies = 3, .features = {.erasure = {code.k, code.m}, .volume_size = VOLUME_SIZE}};
    const struct remote_quote quote = remote_quote(remote, (uint64_t)VOLUMES * VOLUME_SIZE, &settings);
    struct volume_chunk chunks[VOLUME_PIECES_MAX];
    struct dsdn_lease_now lease;
    memset(chunks, 1, sizeof chunks);
    set_balance(quote.rent + quote.fees);
    for (uint64_t id = 1; id <= VOLUMES; id++)
        write_changes({.action = REMOTE_DECLARE_VOLUME,
                       .bucket = bucket,
                       .volume = id,
                       .size = (uint32_t)volume_chunk_size(code, VOLUME_SIZE),
                       .code = code,
                       .chunks = chunks});
    write_changes(pack_of(1, 100, 3), move_to(1));
    assert_true(dsdn_rent_lease(chain_state(&chain), bucket.owner, unix_ms, &lease));
    uint64_t fees = quote.rent + quote.fees - chain_balance(&chain, SPACE) - lease.left;
    assert_int_equal(quote.chunks, VOLUMES * volume_chunk_cnt(code) + 1);
    assert_in_range(quote.bytes, lease.declared, lease.declared * 101 / 100);
    assert_in_range(quote.rent, lease.left, lease.left * 102 / 100);
    assert_in_range(quote.fees - quote.reserve, fees * 9 / 10, fees * 11 / 10);
}

static void a_quote_pays_for_volumes_with_copies(void **unused)
{
    (void)unused;
    expect_true_quote((struct volume_code){.copies = 3});
}

static void a_quote_pays_for_every_piece_of_a_code(void **unused)
{
    (void)unused;
    expect_true_quote(stripe_code);
}

static void tokens_for_accepted_locks_pay_for_no_new_data_or_lock(void **unused)
{
    const struct bucket_settings settings = {.copies = 3};
    (void)unused;
    assert_int_equal(calls->afford(calls->self, 1, &settings, &error), 0);
    calls->reserve(calls->self, RICH - 1);
    assert_int_equal(calls->afford_lock(calls->self, 1, &error), 0);
    assert_int_equal(calls->afford_lock(calls->self, 2, &error), DSDN_E_INCOMPLETE);
    assert_int_equal(calls->afford(calls->self, 1, &settings, &error), DSDN_E_INCOMPLETE);
    assert_int_equal(calls->afford(calls->self, 0, &settings, &error), 0); /* a deletion */
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_stripe_is_read_from_any_k_pieces, begin, finish),
        cmocka_unit_test_setup_teardown(a_degraded_read_fetches_no_more_than_a_healthy_one, begin, finish),
        cmocka_unit_test_setup_teardown(slow_nodes_delay_only_the_first_read, begin, finish),
        cmocka_unit_test_setup_teardown(copies_do_not_wait_for_a_dead_first_node, begin, finish),
        cmocka_unit_test_setup_teardown(a_piece_that_the_log_erased_is_declared_again, begin, finish),
        cmocka_unit_test_setup_teardown(a_transaction_takes_as_many_stripes_as_fit, begin, finish),
        cmocka_unit_test_setup_teardown(a_crawling_first_node_gives_way, begin, finish),
        cmocka_unit_test_setup_teardown(a_faster_holder_takes_over_within_seconds, begin, finish),
        cmocka_unit_test_setup_teardown(a_slower_holder_is_left_again, begin, finish),
        cmocka_unit_test_setup_teardown(a_dead_second_holder_costs_little, begin, finish),
        cmocka_unit_test_setup_teardown(a_locked_stripe_is_found_on_former_holders, begin, finish),
        cmocka_unit_test_setup_teardown(four_pieces_are_sent_at_a_time, begin, finish),
        cmocka_unit_test_setup_teardown(a_slow_line_finishes_one_piece_after_the_other, begin, finish),
        cmocka_unit_test_setup_teardown(limits_follow_the_nodes, begin, finish),
        cmocka_unit_test_setup_teardown(a_holder_without_its_piece_is_replaced, begin, finish),
        cmocka_unit_test_setup_teardown(a_node_that_was_passed_over_gets_a_spare_copy, begin, finish),
        cmocka_unit_test_setup_teardown(only_a_dead_or_full_node_is_excused, begin, finish),
        cmocka_unit_test_setup_teardown(a_locked_volume_is_deleted_only_after_its_date, begin, finish),
        cmocka_unit_test_setup_teardown(a_seal_is_a_container_with_a_root, begin, finish),
        cmocka_unit_test_setup_teardown(an_empty_container_is_found_and_deleted, begin, finish),
        cmocka_unit_test_setup_teardown(a_quote_pays_for_volumes_with_copies, begin, finish),
        cmocka_unit_test_setup_teardown(a_quote_pays_for_every_piece_of_a_code, begin, finish),
        cmocka_unit_test_setup_teardown(tokens_for_accepted_locks_pay_for_no_new_data_or_lock, begin, finish),
    };
    randombytes_buf_deterministic(content, sizeof content, (const uint8_t[32]){1});
    dir = scratch_make();
    source = sub(&dir, "pack");
    spew(source.text, content, sizeof content);
    int failed = cmocka_run_group_tests(tests, NULL, NULL);
    scratch_remove(&dir);
    return failed;
}

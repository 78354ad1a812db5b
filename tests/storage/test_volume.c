/* link: --wrap=ec_encode_data */
/* The layout of volumes and their writer (products/storage/buckets/volume.h), on a network in memory. */
#include "tests/support/fake_remote.h"
#include "tests/support/scratch.h"

#include <sodium.h>

enum { ID = 42, LEAF = DSDN_LEAF_BYTES, MIB = 1 << 20, LARGE = 8 * MIB, TURNS_MAX = 1000 };

static const struct bucket_id bucket = {{1}, "DSDNHEAD-photos"};
static uint8_t content[LARGE];
static struct path dir, source;
static struct fake_net *net;
static struct volume_options options;
static struct volume_writer *writer;
static struct dsdn_error error;

static bool coder_is_faulty;

typedef void coder(int len, int k, int rows, uint8_t *tables, uint8_t **data, uint8_t **out);
coder __real_ec_encode_data, __wrap_ec_encode_data;

/* Calls take turns to encode and to decode.  Only the parity gets a fault. */
void __wrap_ec_encode_data(int len, int k, int rows, uint8_t *tables, uint8_t **data, uint8_t **out)
{
    static _Thread_local unsigned calls;
    __real_ec_encode_data(len, k, rows, tables, data, out);
    if (calls++ % 2 == 0 && coder_is_faulty) out[0][len - 1] ^= 1;
}

static int begin(void **unused)
{
    (void)unused;
    net = fake_new();
    options = (struct volume_options){.io = &dsdn_io_system,
                                      .remote = &fake_join(net, bucket.owner)->remote,
                                      .bucket = bucket,
                                      .id = ID,
                                      .code = {2, 3, 1}};
    return 0;
}

static int finish(void **unused)
{
    (void)unused;
    volume_writer_close(writer);
    writer = NULL;
    workers_free(options.jobs);
    fake_free(net);
    return 0;
}

static uint64_t add(uint64_t from, uint32_t size)
{
    uint64_t offset;
    if (!writer) assert_int_equal(volume_writer_open(&options, &writer, NULL), 0);
    assert_int_equal(
        volume_writer_add(writer, &(struct volume_source){source.text, from, size}, &offset, NULL), 0);
    return offset;
}

static void restart_with(uint64_t from, uint32_t size)
{
    volume_writer_close(writer);
    writer = NULL;
    add(from, size);
    volume_writer_finish(writer);
}

static enum volume_stage turns(int cnt)
{
    struct remote_change change;
    while (cnt--) {
        if (options.jobs) workers_done(options.jobs);
        (void)volume_writer_step(writer, net->time_ms);
        if (volume_writer_propose(writer, &change))
            assert_int_equal(options.remote->submit(options.remote->self, &change, 1, NULL), 0);
        fake_turn(net);
    }
    return volume_writer_stage(writer, &error);
}

static void reach(enum volume_stage stage)
{
    for (int i = 0; turns(1) != stage; i++)
        if (i == TURNS_MAX) fail_msg("%s", error.message);
}

static const uint8_t *stored(void)
{
    return fake_find(net, FAKE_VOLUME, &bucket, ID)->blob->bytes;
}

static void packs_are_hashed_as_they_come_and_large_ones_are_aligned(void **unused)
{
    (void)unused;
    options.code = (struct volume_code){.copies = 3};
    assert_int_equal(add(3, LEAF + 5), 0);
    assert_true(turns(3) == VOLUME_HASHING && volume_writer_progress(writer).hashed == LEAF);
    assert_int_equal(add(100, 10), LEAF + 5);
    assert_int_equal(add(0, LARGE), 2 * LEAF);
    uint64_t last = add(7, 1);
    volume_writer_finish(writer);
    reach(VOLUME_STORED);
    assert_true(!error.code && net->count.pushed_bytes == last + 1 && stored()[last] == content[7]);
    assert_true(!memcmp(stored(), content + 3, LEAF + 5) && !memcmp(stored() + LEAF + 5, content + 100, 10));
    assert_true(sodium_is_zero(stored() + LEAF + 15, LEAF - 15) &&
                !memcmp(stored() + last - LARGE, content, LARGE));
}

/* The check values of docs/formats/volume.md. */
static void the_format_has_not_changed(void **unused)
{
    const struct path hello = sub(&dir, "hello");
    uint8_t name[32];
    (void)unused;
    spew_private(hello.text, "hello");
    options.code = (struct volume_code){2, 1, 1};
    assert_int_equal(volume_writer_open(&options, &writer, NULL), 0);
    assert_int_equal(
        volume_writer_add(writer, &(struct volume_source){hello.text, 0, 5}, &(uint64_t){0}, NULL), 0);
    volume_writer_finish(writer);
    reach(VOLUME_STORED);
    assert_memory_equal(stored() + 2 * (size_t)LEAF, "\x34\xbc\x36\x36\xb9", 6);
    assert_true(sodium_is_zero(stored() + 5, 2 * LEAF - 5));
    bucket_volume_name(&bucket, ID, name);
    assert_memory_equal(name, "DSDNVOLM\x2a\0\0\0\0\0\0\0-photos", 24);
}

static void the_largest_stripe_is_addressed_without_overflow(void **unused)
{
    const uint64_t size = UINT64_C(15) * DSDN_CHUNK_LARGE_MAX;
    (void)unused;
    assert_int_equal(volume_chunk_share(15, 14, size - 1), DSDN_CHUNK_LARGE_MAX - 1);
    assert_int_equal(volume_offset_of(15, 14, DSDN_CHUNK_LARGE_MAX - 1), size - 1);
    add(0, DSDN_CHUNK_LARGE_MAX);
    add(0, DSDN_CHUNK_LARGE_MAX);
    assert_int_equal(
        volume_writer_add(writer, &(struct volume_source){source.text, 0, 1}, &(uint64_t){0}, NULL),
        DSDN_E_USAGE);
}

static void sizes_and_codes_follow_the_network_and_the_spool(void **unused)
{
    const struct volume_code wide = {8, 4, 3};
    uint64_t rent, fees;
    (void)unused;
    struct volume_policy policy = volume_policy_of(options.remote, wide, 0, 0);
    assert_true(policy.full == DSDN_CHUNK_LARGE_MAX && policy.small.copies == 5 && !policy.small.k &&
                policy.large.k == 8);
    volume_prices(options.remote, policy.large, LARGE, &rent, &fees);
    assert_true(rent == 48 && fees == 1440);
    assert_int_equal(volume_policy_of(options.remote, wide, 0, 300u << 20).full, 100 * MIB);
    assert_int_equal(volume_policy_of(options.remote, wide, 0, MIB).full, VOLUME_MIN);
    net->limits.chunk_max = 128 * MIB;
    net->operators = 12;
    assert_int_equal(volume_policy_of(options.remote, wide, UINT64_MAX, 0).full, 1024 * MIB);
    net->operators = 11;
    policy = volume_policy_of(options.remote, wide, 0, 0);
    assert_true(policy.full == 128u << 20 && !policy.large.k && policy.large.copies == 5);
}

static void false_parity_is_never_declared(void **unused)
{
    (void)unused;
    coder_is_faulty = true;
    restart_with(0, 1000);
    assert_true(turns(5) == VOLUME_HASHING && strstr(error.message, "parity does not decode"));
    assert_int_equal(net->count.submits, 0);
    coder_is_faulty = false;
    reach(VOLUME_STORED);
}

static void a_single_parity_piece_is_checked_too(void **unused)
{
    options.code = (struct volume_code){2, 1, 1};
    false_parity_is_never_declared(unused);
}

static void a_head_needs_half_of_the_parity(void **unused)
{
    (void)unused;
    net->pieces_refused = 3;
    restart_with(0, 2 * LEAF);
    assert_int_equal(turns(10), VOLUME_DECLARED);
    assert_non_null(strstr(error.message, "(3 of 5 pieces): no node takes"));
    assert_int_equal(volume_writer_progress(writer).sent, 2 * LEAF * 3 / 5);
    assert_in_range(net->count.pushes, 7, 11);
    net->pieces_refused = 1;
    reach(VOLUME_MOSTLY_STORED);
    net->pieces_refused = 0;
    reach(VOLUME_STORED);
}

static void rejections_losses_and_rollbacks_are_made_good(void **unused)
{
    (void)unused;
    options.check = net->checks_fail = net->nodes_forget = true;
    net->settle_lag = TURNS_MAX;
    net->pieces_rejected = 6;
    restart_with(0, 1000);
    assert_int_equal(turns(5), VOLUME_UNDECLARED);
    net->pieces_rejected = 0;
    net->nodes_forget = false;
    reach(VOLUME_STORED);
    assert_true(turns(5) == VOLUME_STORED && strstr(error.message, "failed its challenge"));
    net->checks_fail = false;
    reach(VOLUME_CHECKED);
    fake_lose_pieces(net, &bucket, ID, 1);
    reach(VOLUME_STORED);
    reach(VOLUME_CHECKED);
    fake_rollback(net, TURNS_MAX);
    assert_int_equal(turns(0), VOLUME_UNDECLARED);
    reach(VOLUME_CHECKED);
    assert_memory_equal(stored(), content, 1000);
}

static void a_restart_continues_only_with_the_same_bytes(void **unused)
{
    (void)unused;
    net->pieces_refused = 16;
    restart_with(0, 1000);
    reach(VOLUME_MOSTLY_STORED);
    restart_with(1, 1000);
    assert_true(turns(3) == VOLUME_FAILED && error.code == DSDN_E_INCOMPLETE);
    restart_with(LARGE, 1000);
    assert_true(turns(3) == VOLUME_FAILED && error.code == DSDN_E_TRUNCATED);
    net->count.pushes = net->pieces_refused = 0;
    restart_with(0, 1000);
    reach(VOLUME_STORED);
    assert_true(net->count.pushes == 1 && net->count.submits == 1);
    restart_with(LARGE, 1000); /* nothing is read now */
    assert_int_equal(turns(3), VOLUME_STORED);
    restart_with(0, MIB);
    assert_int_equal(turns(0), VOLUME_FAILED);
}

static void no_wake(void *self)
{
    (void)self;
}

static void a_writer_can_be_closed_while_its_jobs_run(void **unused)
{
    (void)unused;
    options.code = (struct volume_code){1, 1, 1};
    assert_int_equal(workers_new(2, no_wake, NULL, &options.jobs, NULL), 0);
    for (enum volume_stage stage = VOLUME_HASHING; stage <= VOLUME_STORED; stage += 2) {
        restart_with(0, 14 * LEAF);
        for (enum volume_stage now; (now = turns(1)) < stage; usleep(500))
            assert_int_not_equal(now, VOLUME_FAILED);
        turns(1);
    }
    assert_true(!memcmp(stored(), content, 14 * (size_t)LEAF));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(packs_are_hashed_as_they_come_and_large_ones_are_aligned, begin,
                                        finish),
        cmocka_unit_test_setup_teardown(the_format_has_not_changed, begin, finish),
        cmocka_unit_test_setup_teardown(the_largest_stripe_is_addressed_without_overflow, begin, finish),
        cmocka_unit_test_setup_teardown(sizes_and_codes_follow_the_network_and_the_spool, begin, finish),
        cmocka_unit_test_setup_teardown(false_parity_is_never_declared, begin, finish),
        cmocka_unit_test_setup_teardown(a_single_parity_piece_is_checked_too, begin, finish),
        cmocka_unit_test_setup_teardown(a_head_needs_half_of_the_parity, begin, finish),
        cmocka_unit_test_setup_teardown(rejections_losses_and_rollbacks_are_made_good, begin, finish),
        cmocka_unit_test_setup_teardown(a_restart_continues_only_with_the_same_bytes, begin, finish),
        cmocka_unit_test_setup_teardown(a_writer_can_be_closed_while_its_jobs_run, begin, finish),
    };
    randombytes_buf_deterministic(content, sizeof content, (const uint8_t[32]){1});
    dir = scratch_make();
    source = sub(&dir, "packs");
    spew(source.text, content, sizeof content);
    int failed = cmocka_run_group_tests(tests, NULL, NULL);
    scratch_remove(&dir);
    return failed;
}

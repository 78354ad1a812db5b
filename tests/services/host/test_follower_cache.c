/* link: --wrap=dsdn_reader_next --wrap=dsdn_reader_seek --wrap=dsdn_reader_wanted --wrap=dsdn_reader_head
   --wrap=dsdn_reader_release --wrap=dsdn_engine_apply */
/* A follower that restarts from its height cache makes the same choices as one that downloads every height: with rival
 * batches, direct bundles and rollbacks.  Only the DA node is the test's own. */
#include "tests/support/follow_one.h"

#include "adapters/celestia/reader.h"
#include "services/host/follower.h"

static struct follower follower;
static struct path dir;
static uint64_t wanted, downloads, rollbacks, released;
static enum dsdn_da_answer trouble; /* what the node gives instead of a height; DSDN_DA_FUTURE: nothing */

__typeof__(dsdn_reader_next) __wrap_dsdn_reader_next;
int __wrap_dsdn_reader_next(struct dsdn_reader *reader, uint32_t timeout_ms, struct dsdn_da_height *height,
                            enum dsdn_da_answer *answer, struct dsdn_error *why)
{
    static struct dsdn_da_blob blobs[BLOBS_MAX];
    (void)reader, (void)timeout_ms;
    *answer = trouble;
    if (trouble == DSDN_DA_BAD_HEADER) return dsdn_fail(why, DSDN_E_CHAIN, "another chain");
    if (trouble == DSDN_DA_TIMEOUT || wanted > net.now) return dsdn_fail(why, DSDN_E_AGAIN, "no progress");
    net_height(&net, wanted++, height, blobs);
    downloads++;
    return DSDN_OK;
}

__typeof__(dsdn_reader_seek) __wrap_dsdn_reader_seek;
int __wrap_dsdn_reader_seek(struct dsdn_reader *reader, uint64_t height, struct dsdn_error *why)
{
    (void)reader, (void)why;
    wanted = height;
    return DSDN_OK;
}

__typeof__(dsdn_reader_wanted) __wrap_dsdn_reader_wanted;
uint64_t __wrap_dsdn_reader_wanted(const struct dsdn_reader *reader)
{
    (void)reader;
    return wanted;
}

__typeof__(dsdn_reader_head) __wrap_dsdn_reader_head;
struct dsdn_reader_head __wrap_dsdn_reader_head(const struct dsdn_reader *reader)
{
    (void)reader;
    return (struct dsdn_reader_head){net.now, net.now * BLOCK_MS};
}

__typeof__(dsdn_reader_release) __wrap_dsdn_reader_release;
int __wrap_dsdn_reader_release(struct dsdn_reader *reader, uint64_t height, struct dsdn_error *why)
{
    (void)reader, (void)why;
    released = height;
    return DSDN_OK;
}

static const uint8_t *no_room_for; /* the hash of a batch, or NULL */

__typeof__(dsdn_engine_apply) __wrap_dsdn_engine_apply, __real_dsdn_engine_apply;
int __wrap_dsdn_engine_apply(struct dsdn_engine *e, struct dsdn_prepared *p, struct dsdn_error *why)
{
    if (no_room_for && dsdn_equal32(p->batch.hash, no_room_for)) return dsdn_fail(why, DSDN_E_NO_SPACE, "no room");
    return __real_dsdn_engine_apply(e, p, why);
}

static void on_event(void *self, const struct dsdn_follow_event *event)
{
    (void)self;
    rollbacks += event->kind == DSDN_FOLLOW_ROLLED_BACK;
}

static void set_namespace(struct dsdn_ev_genesis_declared *g)
{
    static const uint8_t name[DSDN_NAMESPACE_LEN] = {[19] = 'c', 'a', 'c', 'h', 'e'};
    g->da_namespace = name;
}

static int open_network(void **unused)
{
    struct dsdn_text text;
    (void)unused;
    net_amend = set_namespace;
    net_open(&net, true, NULL);
    dir = scratch_make();
    dsdn_text_init(&text, 1 << 20, 0);
    need(dsdn_genesis_write(&net.genesis, &text, &error));
    need(dsdn_io_write_file(&dsdn_io_system, sub(&dir, "genesis.json").text, text.bytes, text.len, &error));
    dsdn_text_free(&text);
    downloads = released = 0;
    trouble = DSDN_DA_FUTURE;
    return 0;
}

static int close_network(void **unused)
{
    (void)unused;
    net_close(&net);
    scratch_remove(&dir);
    return 0;
}

static void start(void)
{
    static struct path genesis, data;
    genesis = sub(&dir, "genesis.json");
    data = sub(&dir, "data");
    const struct follower_options options = {
        .dir = data.text, .genesis = genesis.text, .url = "http://127.0.0.1:1", .without_token = true, .event = on_event};
    wanted = rollbacks = 0;
    need(follower_open(&follower, &options, &error));
}

/* One run of a program: it reads to the head, where its state must be that after batch `tip`. */
static void run_to(int tip)
{
    struct dsdn_roots got, expected;
    start();
    assert_true(dsdn_follow_want(follower.follow) >= released); /* no restart needs a released header */
    need(follower_catch_up(&follower, UINT32_MAX, &error));
    assert_memory_equal(dsdn_head(follower_state(&follower))->batch_hash, net.nodes[tip].hash, 32);
    need(dsdn_engine_root(dsdn_follow_engine(follower.follow), 1, &got, &error));
    need(dsdn_engine_root(net_state(&net, tip), 1, &expected, &error));
    assert_memory_equal(got.state, expected.state, 32);
    follower_close(&follower);
}

static void expect_each_height_downloaded_once(void)
{
    assert_int_equal(downloads, net.now - START + 1);
}

static void a_rival_that_lost_can_still_win(void **unused)
{
    (void)unused;
    int parent = chain_of(GENESIS, 101, 110);
    int first = MAKE(.parent = parent, .origin = 110, .pool = 1);
    int rival = MAKE(.parent = parent, .origin = 110, .pool = 2);
    post_at(111, first, false);
    post_at(111, rival, false); /* only its index makes it the later one */
    int tip = publish(first, 112);
    run_to(tip);
    run_to(tip);
    post_at(113, rival, true);
    run_to(rival);
    assert_int_equal(rollbacks, 1);
    run_to(rival); /* the rollback comes from the cache now */
    post_at(114, first, true);
    run_to(rival);
    tip = chain_of(rival, 115, 130);
    run_to(tip);
    expect_each_height_downloaded_once();
}

static void a_waiting_direct_bundle_is_still_required(void **unused)
{
    (void)unused;
    int parent = chain_of(GENESIS, 101, 110);
    net_blob(&net, NULL, 0);
    net_direct(&net, 0, 101, 2);
    net_direct(&net, 1, 101, 1);
    run_to(parent);
    post_at(111, MAKE(.parent = parent, .origin = 110, .leave_out = 2, .invalid = true), false);
    run_to(parent);
    int tip = publish(parent, 112);
    run_to(tip);
    run_to(tip);
    expect_each_height_downloaded_once();
}

static void a_rollback_queues_a_direct_bundle_again(void **unused)
{
    (void)unused;
    int parent = chain_of(GENESIS, 101, 110);
    int rival = MAKE(.parent = parent, .origin = 110, .pool = 2);
    net_block(&net, 111);
    net_direct(&net, 0, 101, 2);
    run_to(publish(parent, 112));
    post_at(113, rival, true);
    run_to(rival);
    assert_int_equal(rollbacks, 1);
    post_at(114, MAKE(.parent = rival, .origin = 113, .leave_out = 1, .invalid = true), false);
    run_to(rival);
    run_to(publish(rival, 115));
    expect_each_height_downloaded_once();
}

/* Across a file of the cache, and its removal. */
static void a_restart_at_every_height(void **unused)
{
    (void)unused;
    int tip = chain_of(GENESIS, HEIGHT_CACHE_SPAN - 10, HEIGHT_CACHE_SPAN - 9);
    for (uint64_t height = net.now + 1; height < HEIGHT_CACHE_SPAN + 2 * WINDOW; height++) {
        tip = publish(tip, height);
        net_direct(&net, (int)(height % USERS), height, 1);
        run_to(tip);
    }
    assert_true(released >= HEIGHT_CACHE_SPAN - 10);
    expect_each_height_downloaded_once();
}

/* The reader reports the wrong header first, and later that it makes no progress. */
static void a_reset_chain_is_not_an_outage(void **unused)
{
    (void)unused;
    run_to(chain_of(GENESIS, 101, 110));
    net_block(&net, 120);
    start();
    trouble = DSDN_DA_BAD_HEADER;
    assert_int_equal(follower_turn(&follower, 0, &error), DSDN_E_AGAIN);
    assert_int_equal(dsdn_follow_want(follower.follow), 111);
    trouble = DSDN_DA_TIMEOUT;
    assert_int_equal(follower_turn(&follower, 0, &error), DSDN_E_AGAIN);
    says(&error, DSDN_E_CHAIN, "another chain");
    follower_close(&follower);
}

/* A daemon keeps serving while its disk is full, so it must hear that the state has been replaced. */
static void a_rollback_is_reported_before_the_disk_has_room(void **unused)
{
    (void)unused;
    int parent = chain_of(GENESIS, 101, 110);
    int rival = MAKE(.parent = parent, .origin = 110, .pool = 2);
    run_to(publish(parent, 111));
    post_at(112, rival, true);
    start();
    no_room_for = net.nodes[rival].hash;
    assert_int_equal(follower_catch_up(&follower, UINT32_MAX, &error), DSDN_E_NO_SPACE);
    assert_int_equal(rollbacks, 1);
    no_room_for = NULL;
    need(follower_catch_up(&follower, UINT32_MAX, &error));
    assert_memory_equal(dsdn_head(follower_state(&follower))->batch_hash, net.nodes[rival].hash, 32);
    assert_int_equal(rollbacks, 1);
    follower_close(&follower);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, open_network, close_network)
    const struct CMUnitTest tests[] = {TEST(a_rival_that_lost_can_still_win),
                                       TEST(a_waiting_direct_bundle_is_still_required),
                                       TEST(a_rollback_queues_a_direct_bundle_again),
                                       TEST(a_restart_at_every_height), TEST(a_reset_chain_is_not_an_outage),
                                       TEST(a_rollback_is_reported_before_the_disk_has_room)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}

/* link: --wrap=statvfs */
/* How a light node searches for a checkpoint of shard 1.  The test plays the peers and the hub's log. */
#include "log/machine.h"
#include "tests/support/scratch.h"

#include "net/clock.h"
#include "products/phantom/node/node.h"
#include "products/phantom/node/offer.h"
#include "tests/phantom/linked.h"
#include "tests/support/fail_call.h"
#include "tests/support/logged_lines.h"
#include <sys/statvfs.h>

enum { BATCHES = 2000, MEMORY = 4 << 20 };

static struct phantom_node node;
static struct phantom_node_options options;
static struct phantom_replica hub;
static struct linked *net;
static struct path dir;
static struct checkpoint_task *task;
static struct listed_checkpoint honest;
static uint64_t now_ms = 1, memory_limit, scanned_from;

INSTEAD(uint64_t, clock_ticks, (void))
{
    return now_ms;
}

INSTEAD(uint64_t, dsdn_machine_memory_bytes, (void))
{
    return memory_limit;
}

INSTEAD(void, checkpoint_start, (struct checkpoint_exchange * x, struct checkpoint_task *next))
{
    assert_true(x == &node.exchange && (!next || !next->done));
    task = next;
}

FAILS(dsdn_io_sync, (const struct dsdn_io *io, int fd, const char *path, ERROR), (io, fd, path, why))

/* Each part of the log has the same root in a link of shard 1 after 11 batches, and of shard 2 after 12. */
INSTEAD(int, phantom_replica_scan,
        (struct phantom_replica * r, uint64_t *next, size_t most,
         int (*found)(void *, const struct dsdn_prepared *, uint32_t, struct dsdn_error *), void *self,
         ERROR))
{
    scanned_from = *next;
    *next = *next + most < r->log.durable ? *next + most : r->log.durable;
    for (uint8_t shard = 1; shard <= 2; shard++) {
        const struct phantom_ev_shard_linked e = {.state_root = honest.root,
                                                  .data_root = honest.root,
                                                  .genesis = honest.root,
                                                  .shard = shard,
                                                  .sequence = 10u + shard};
        uint8_t payload[256];
        struct dsdn_op op = {.event = phantom_EVENT_shard_linked, .version = 1, .payload = payload};
        CHAIN_MUST(
            phantom_event_encode(PHANTOM_TYPE_shard_linked, &e, payload, sizeof payload, &op.len, why));
        CHAIN_MUST(found(self, &(struct dsdn_prepared){.ops = &op, .op_cnt = 1}, 0, why));
    }
    return DSDN_OK;
}

static struct dsdn_state *hub_state(void)
{
    return dsdn_engine_state_for_restore(net->shards[PHANTOM_HUB]->engine);
}

static int begin(void **state)
{
    (void)state;
    dir = scratch_make();
    net = linked_new(2, 1, 1);
    phantom_shard_edit(hub_state(), 1)->sequence = BATCHES;
    options = (struct phantom_node_options){
        .dir = dir.text, .checkpoint_every = BATCHES / 2, .lines = logged_lines()};
    hub = (struct phantom_replica){.log.engine = net->shards[PHANTOM_HUB]->engine};
    honest = (struct listed_checkpoint){.sequence = phantom_offer_name(1, 11), .bytes = MEMORY / 4};
    memory_limit = MEMORY;
    node.options = &options;
    node.replicas[PHANTOM_HUB] = &hub;
    node.downloads = phantom_downloads_new(&node);
    return phantom_home_mkdir(sub(&dir, "shards").text, NULL);
}

static int end(void **state)
{
    (void)state;
    task = NULL;
    phantom_downloads_free(node.downloads);
    linked_free(net);
    scratch_remove(&dir);
    return 0;
}

/* These return the kind of the task that runs afterwards, or 0. */
static uint8_t tick_after(uint64_t ms)
{
    now_ms += ms;
    CHAIN_MUST(phantom_downloads_tick(node.downloads, &chain_error));
    return task ? task->kind : 0;
}

static uint8_t task_ends(int code)
{
    task->error.code = code;
    task->done = true;
    task = NULL;
    return tick_after(0);
}

static uint8_t offer_after(uint64_t ms, struct listed_checkpoint offer)
{
    assert_int_equal(tick_after(ms), KIND_CHECKPOINTS);
    task->survey->cnt = 1;
    task->survey->sources[0] =
        (struct checkpoint_source){.answered = true, .list = {.cnt = 2, .items = {[1] = offer}}};
    return task_ends(DSDN_OK);
}

static bool awaits(void)
{
    return phantom_downloads_await(node.downloads, 1);
}

static void a_search_lasts_30_seconds_and_a_millisecond_for_each_batch(void **state)
{
    (void)state;
    options.checkpoint_every++;
    assert_false(awaits() || tick_after(0));
    options.checkpoint_every--;
    assert_true(awaits());
    now_ms += 30000 + BATCHES - 1;
    assert_true(awaits());
    assert_true(tick_after(1) && awaits()); /* an attempt is not interrupted */
    assert_false(task_ends(DSDN_OK) || awaits() || tick_after(1000));
    assert_true(logged("fetching its whole log"));
}

static void the_recent_log_of_the_hub_is_read_before_peers_are_asked(void **state)
{
    (void)state;
    hub.log.durable = dsdn_sys_head_edit(hub_state(), 0)->sequence = 5000;
    assert_true(awaits());
    for (uint64_t from = 5000 - 4 * 16 - 1024; from < 5000; from += 64) {
        assert_int_equal(tick_after(0), from + 64 < 5000 ? 0 : KIND_CHECKPOINTS);
        assert_int_equal(scanned_from, from);
    }
}

static void an_offer_must_match_a_link_and_fit_into_a_quarter_of_the_memory(void **state)
{
    struct listed_checkpoint offers[] = {honest, honest, honest, honest, honest};
    (void)state;
    offers[0].root[31] = 1;
    offers[1].sequence = phantom_offer_name(1, 12);
    offers[2].sequence = phantom_offer_name(2, 11);
    offers[3].bytes++;
    assert_true(awaits());
    for (size_t i = 0; i < 5; i++) {
        memory_limit = i < 4 ? MEMORY : MEMORY - 1;
        assert_int_equal(offer_after(1, offers[i]), 0);
        assert_int_equal(tick_after(199), 0);
    }
    memory_limit = MEMORY;
    assert_int_equal(offer_after(1, honest), KIND_MANIFEST);
    assert_int_equal(task->bytes_max, 64);
}

static void is_avoided_for(uint64_t ms)
{
    assert_true(logged("trying another peer") && !phantom_home_has(dir.text, "shards/1/download"));
    assert_int_equal(offer_after(ms - 200, honest), 0);
    assert_int_equal(offer_after(200, honest), KIND_MANIFEST);
}

static void a_peer_that_fails_is_slow_or_lies_is_avoided(void **state)
{
    static const uint8_t part[1000];
    (void)state;
    assert_true(awaits() && offer_after(0, honest));
    assert_int_equal(task_ends(DSDN_E_NOT_FOUND), 0);
    is_avoided_for(10000);
    for (int i = 0; i < 2; i++) {
        assert_int_equal(task_ends(DSDN_OK), KIND_PART);
        CHAIN_MUST(task->write(task->self, 0, (struct dsdn_view){part, sizeof part}, &chain_error));
        assert_int_equal(tick_after(20010), KIND_PART);
        assert_true(!tick_after(1) && !task);
        is_avoided_for(10000 + 200110);
    }
    assert_int_equal(task_ends(DSDN_OK), KIND_PART);
    assert_int_equal(task_ends(DSDN_OK), 0);
    is_avoided_for(600000);
}

static void a_checkpoint_is_synced_before_it_becomes_a_log(void **state)
{
    const struct chain *shard = net->shards[1];
    const struct path file = sub(&dir, "checkpoint"), log = sub(&dir, "shards/1");
    struct dsdn_checkpoint_info info;
    size_t len;
    (void)state;
    CHAIN_MUST(dsdn_checkpoint_write(shard->engine,
                                     (struct dsdn_view){shard->genesis.bytes, shard->genesis.len}, 1,
                                     &dsdn_io_system, file.text, &info, &chain_error));
    memcpy(honest.root, info.roots.state, 32);
    assert_true(awaits() && offer_after(0, honest) && task_ends(DSDN_OK));
    uint8_t *bytes = slurp(file.text, &len);
    CHAIN_MUST(task->write(task->self, 100, (struct dsdn_view){bytes + 100, len - 100}, &chain_error));
    CHAIN_MUST(task->write(task->self, 0, (struct dsdn_view){bytes, 100}, &chain_error));
    free(bytes);
    task->done = true;
    fail_named("dsdn_io_sync", DSDN_E_IO);
    assert_int_equal(phantom_downloads_tick(node.downloads, &chain_error), DSDN_E_IO);
    assert_false(phantom_home_has(log.text, "checkpoints"));
    assert_false(task_ends(DSDN_OK) || tick_after(1000));
    assert_true(phantom_log_exists(log.text));
}

static fsblkcnt_t free_blocks = MEMORY;

INSTEAD(int, statvfs, (const char *path, struct statvfs *disk))
{
    assert_string_equal(path, dir.text);
    *disk = (struct statvfs){.f_bavail = free_blocks, .f_frsize = 512};
    return 0;
}

static void an_offer_must_fit_into_half_of_the_free_disk_space(void **state)
{
    (void)state;
    free_blocks = 2 * honest.bytes / 512 - 1;
    assert_true(awaits() && !offer_after(0, honest));
    free_blocks++;
    assert_int_equal(offer_after(200, honest), KIND_MANIFEST);
    assert_int_equal(tick_after(30000), KIND_MANIFEST); /* only parts can be too slow */
}

static void shards_take_turns_and_an_attempt_prolongs_only_its_own_search(void **state)
{
    (void)state;
    linked_free(net);
    net = linked_new(3, 1, 1);
    hub.log.engine = net->shards[PHANTOM_HUB]->engine;
    for (uint32_t shard = 1; shard <= 2; shard++) {
        phantom_shard_edit(hub_state(), shard)->sequence = BATCHES;
        assert_true(phantom_downloads_await(node.downloads, shard));
    }
    for (int turn = 0; turn < 4; turn++) {
        honest.sequence = phantom_offer_name(2, turn == 1 ? 11 : 12);
        assert_int_equal(offer_after(200, honest), turn == 3 ? KIND_MANIFEST : 0);
    }
    now_ms += 30000 + BATCHES;
    assert_true(!awaits() && phantom_downloads_await(node.downloads, 2));
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, begin, end)
    const struct CMUnitTest tests[] = {
        TEST(a_search_lasts_30_seconds_and_a_millisecond_for_each_batch),
        TEST(the_recent_log_of_the_hub_is_read_before_peers_are_asked),
        TEST(an_offer_must_match_a_link_and_fit_into_a_quarter_of_the_memory),
        TEST(a_peer_that_fails_is_slow_or_lies_is_avoided),
        TEST(a_checkpoint_is_synced_before_it_becomes_a_log),
        TEST(an_offer_must_fit_into_half_of_the_free_disk_space),
        TEST(shards_take_turns_and_an_attempt_prolongs_only_its_own_search),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

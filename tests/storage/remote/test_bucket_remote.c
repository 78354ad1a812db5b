/* link: --wrap=follower_state --wrap=dsdn_follow_status --wrap=dsdn_rent_expired */
/* What the real remote answers from the state (products/storage/remote/bucket_remote.h).  Upkeep deletes packs by these
 * answers. */
#include "products/storage/remote/bucket_remote.h"

#include "roles/rent/queries.h"
#include "roles/storage/chunk.h"
#include "statemachine/system.h"
#include "tests/support/fail_call.h"
#include "tests/support/placement_world.h"

static const struct bucket_id ours = {{1}, "DSDNHEAD-photos"}, sibling = {{1}, "DSDNHEAD-videos"}, theirs = {{2}, "DSDNHEAD-photos"};
static struct dsdn_state state;
static struct remote *remote;
static const struct bucket_remote *calls;
static uint64_t settled_cnt;
static bool live;

const struct dsdn_state *__wrap_follower_state(const struct follower *f);
void __wrap_dsdn_follow_status(const struct dsdn_follow *f, struct dsdn_follow_status *status);

const struct dsdn_state *__wrap_follower_state(const struct follower *f)
{
    (void)f;
    return &state;
}

void __wrap_dsdn_follow_status(const struct dsdn_follow *f, struct dsdn_follow_status *status)
{
    (void)f;
    *status = (struct dsdn_follow_status){.settled = settled_cnt};
}

static bool is_live(void *self)
{
    (void)self;
    return live;
}

static int set_up(void **unused)
{
    static const struct follower follower;
    (void)unused;
    world_begin(&state, 1);
    room(&state, dsdn_sys_TABLE_head);
    dsdn_sys_head_insert(&state, "\0");
    dsdn_state_settle(&state);
    settled_cnt = 0;
    live = true;
    if (remote_open(&(struct remote_options){.follower = &follower, .live = is_live}, &remote, NULL)) return 1;
    calls = remote_calls(remote);
    return 0;
}

static int tear_down(void **unused)
{
    (void)unused;
    remote_close(remote);
    dsdn_state_free(&state);
    return 0;
}

static struct remote_log read_log(void)
{
    struct remote_log log;
    calls->log(calls->self, &log);
    return log;
}

/* The state and the follower count batches, and the remote names the newest one. */
static void a_batch_is_not_settled_before_its_time(void **unused)
{
    (void)unused;
    assert_true(read_log().sequence == 0 && read_log().settled == 0);
    dsdn_sys_head_edit(&state, 0)->sequence = 10;
    for (settled_cnt = 1; settled_cnt <= 10; settled_cnt++) {
        assert_int_equal(read_log().sequence, 9);
        assert_int_equal(read_log().settled, settled_cnt - 1);
    }
}

static void the_stamp_changes_with_every_answer(void **unused)
{
    (void)unused;
    uint64_t stamps[4] = {read_log().stamp};
    dsdn_sys_head_edit(&state, 0)->batch_hash[3] = 1; /* a rollback, and another batch with the same number */
    stamps[1] = read_log().stamp;
    settled_cnt++;
    stamps[2] = read_log().stamp;
    assert_true(read_log().live);
    live = false;
    stamps[3] = read_log().stamp;
    assert_false(read_log().live);
    for (int i = 1; i < 4; i++)
        for (int j = 0; j < i; j++) assert_int_not_equal(stamps[i], stamps[j]);
}

/* Adds a chunk to the owner's object of that name, and returns its row. */
static uint32_t declare(const uint8_t owner[32], const uint8_t name[32])
{
    static uint8_t chunk[32];
    uint8_t key[32];
    chunk[0]++;
    dsdn_object_key(owner, name, key);
    uint32_t row = world_chunk(&state, key, chunk, 3);
    struct dsdn_row_object *o = dsdn_object_edit_indexed(&state, dsdn_object_find(&state, key));
    memcpy(o->owner, owner, 32);
    memcpy(o->root, name, 32);
    o->has_manifest = 1;
    o->manifest[0] = owner[0];
    dsdn_state_settle(&state);
    return row;
}

static uint32_t declare_pack(const struct bucket_id *bucket, uint64_t container)
{
    uint8_t name[32];
    bucket_container_name(bucket, container * BUCKET_SLOTS, name);
    return declare(bucket->owner, name);
}

static void count_our_head(void *cnt, const struct bucket_id *bucket)
{
    assert_memory_equal(bucket, &ours, sizeof ours);
    ++*(int *)cnt;
}

static void add_pack_id(void *sum, const struct remote_pack *pack)
{
    *(uint64_t *)sum += pack->id;
}

static void heads_and_packs_belong_to_one_owner_and_one_bucket(void **unused)
{
    struct remote_head head;
    struct remote_pack pack;
    uint64_t sum = 0;
    int cnt = 0;
    (void)unused;
    declare(theirs.owner, theirs.head);
    assert_false(calls->head(calls->self, &ours, &head));
    declare(ours.owner, ours.head);
    declare_pack(&theirs, 5);
    declare_pack(&theirs, 6);
    declare_pack(&sibling, 7);
    declare_pack(&ours, 5);
    uint32_t second = declare_pack(&ours, 5);
    assert_true(calls->head(calls->self, &ours, &head) && head.root[0] == ours.owner[0]);
    calls->heads(calls->self, ours.owner, count_our_head, &cnt);
    assert_int_equal(cnt, 1);
    calls->packs(calls->self, &ours, add_pack_id, &sum);
    assert_int_equal(sum, 2 * 5 * BUCKET_SLOTS + 1);
    assert_false(calls->pack(calls->self, &ours, 6 * BUCKET_SLOTS, &pack) || calls->pack(calls->self, &ours, 7 * BUCKET_SLOTS, &pack));

    dsdn_chunk_edit(&state, second)->deleted = 1;
    assert_true(calls->pack(calls->self, &ours, 5 * BUCKET_SLOTS, &pack) && !pack.deleted);
    assert_true(calls->pack(calls->self, &ours, 5 * BUCKET_SLOTS + 1, &pack) && pack.deleted);
}

/* A pack that seems older than it is would be deleted while its writer is about to name it. */
static void a_pack_has_its_copies_and_its_age(void **unused)
{
    static const uint8_t states[] = {DSDN_REPLICA_LIVE, DSDN_REPLICA_ASSIGNED, DSDN_REPLICA_SUSPECT};
    struct remote_pack pack;
    (void)unused;
    dsdn_sys_head_edit(&state, 0)->time_ms = NOW;
    uint32_t chunk = declare_pack(&ours, 5);
    assert_true(calls->pack(calls->self, &ours, 5 * BUCKET_SLOTS, &pack));
    assert_int_equal(pack.declared_ms, NOW);
    for (uint32_t i = 0; i < 3; i++) {
        const struct spot spot = spot_of(i, i);
        uint32_t replica = world_replica(&state, chunk, world_node(&state, &spot), states[i]);
        dsdn_replica_edit(&state, replica)->since_ms = i == 1 ? 500 : 700;
    }
    assert_true(calls->pack(calls->self, &ours, 5 * BUCKET_SLOTS, &pack));
    assert_true(pack.copies == 3 && pack.live == 1 && pack.held == 3);
    assert_int_equal(pack.declared_ms, 500);
    dsdn_chunk_edit(&state, chunk)->open_ms = 400;
    assert_true(calls->pack(calls->self, &ours, 5 * BUCKET_SLOTS, &pack));
    assert_int_equal(pack.declared_ms, 400);
}

static bool expired;

INSTEAD(bool, dsdn_rent_expired, (const struct dsdn_state *s, const struct dsdn_row_object *o))
{
    return expired || __real_dsdn_rent_expired(s, o);
}

static void a_head_needs_a_root_and_rent(void **unused)
{
    struct remote_head head;
    int cnt = 0;
    (void)unused;
    declare(ours.owner, ours.head);
    for (int i = 0; i < 3; i++) {
        dsdn_object_edit(&state, 0)->has_manifest = i != 0;
        expired = i == 1;
        if (i == 2) dsdn_object_erase(&state, 0);
        calls->heads(calls->self, ours.owner, count_our_head, &cnt);
        assert_false(calls->head(calls->self, &ours, &head) || cnt);
    }
}

static void only_the_chunk_in_its_slot_is_a_pack(void **unused)
{
    uint64_t sum = 0;
    (void)unused;
    for (int i = 0; i < 4; i++) dsdn_chunk_edit(&state, declare_pack(&ours, 5))->index = 1;
    dsdn_chunk_erase(&state, 3);
    calls->packs(calls->self, &ours, add_pack_id, &sum);
    assert_int_equal(sum, 5 * BUCKET_SLOTS + 1);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
    const struct CMUnitTest tests[] = {
        TEST(a_batch_is_not_settled_before_its_time),
        TEST(the_stamp_changes_with_every_answer),
        TEST(heads_and_packs_belong_to_one_owner_and_one_bucket),
        TEST(a_pack_has_its_copies_and_its_age),
        TEST(a_head_needs_a_root_and_rent),
        TEST(only_the_chunk_in_its_slot_is_a_pack),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

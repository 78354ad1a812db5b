/* link: --wrap=dsdn_offer_owned --wrap=dsdn_placement_of --wrap=dsdn_spare_candidate
   --wrap=dsdn_isolation_allowed --wrap=dsdn_chunks_drop --wrap=dsdn_chunks_expect
   --wrap=dsdn_chunks_reserve --wrap=dsdn_chunks_claim --wrap=dsdn_chunks_pin --wrap=dsdn_chunks_usage */
/* What becomes of uploads that come before their assignment, and who may hold a leaf back.  There is no
 * store. */
#include "tests/support/placement_world.h"

#include "roles/authority/isolation.h"
#include "roles/protocol.h"
#include "roles/storage/placement.h"
#include "sinks/transfer/exposure.h"
#include "sinks/node/holdback.h"
#include "tests/support/door_util.h"
#include "tests/support/sink_rows.h"

static struct dsdn_state s;
static struct dsdn_sys_row_head *head;
static struct dsdn_sign_key key;
static struct dsdn_door *door;
static struct drops drops;
static struct dsdn_door_visit visit;
static struct {
    char calls[64]; /* Expect, Reserve, Trash or Purge, each with the content */
    int store_code, usage_code;
    struct dsdn_chunks_usage usage;
} t;

static int note(char call, const uint8_t content[32], uint64_t time_ms)
{
    assert_int_equal(time_ms, head->time_ms);
    snprintf(t.calls + strlen(t.calls), 6, "%c%u ", call, *content);
    return t.store_code;
}

ANSWER(bool, dsdn_offer_owned, true, const uint8_t peer[32], const uint8_t chunk[32],
       const struct dsdn_offer *o, const uint8_t root[32])
ANSWER(uint32_t, dsdn_placement_of, (plan->node[0] = 0, plan->cnt = 1), STATE, uint64_t ms,
       const uint8_t hash[32], uint32_t rf, struct dsdn_placement *plan)
ANSWER(bool, dsdn_spare_candidate, true, struct dsdn_natural *n, STATE, uint32_t chunk, uint32_t node)
ANSWER(bool, dsdn_isolation_allowed, *id != 0, STATE, const uint8_t id[32])
ANSWER(int, dsdn_chunks_drop, note(how == DSDN_DROP_PURGE ? 'P' : 'T', id, ms), struct dsdn_chunks *c,
       const uint8_t id[32], enum dsdn_chunk_drop how, uint64_t ms, ERROR)
ANSWER(int, dsdn_chunks_expect, note('E', id, ms), struct dsdn_chunks *c, const uint8_t id[32], uint32_t size,
       const uint8_t root[32], uint64_t ms, enum dsdn_chunk_place *place, ERROR)
ANSWER(int, dsdn_chunks_reserve, note('R', id, ms), struct dsdn_chunks *c, const uint8_t id[32],
       uint32_t size, const uint8_t root[32], uint64_t ms, enum dsdn_chunk_place *place, ERROR)
ANSWER(int, dsdn_chunks_claim, note('R', id, ms), struct dsdn_chunks *c, const uint8_t id[32],
       uint32_t size, const uint8_t root[32], uint64_t ms, enum dsdn_chunk_place *place, ERROR)
ANSWER(int, dsdn_chunks_pin, DSDN_OK, struct dsdn_chunks *c, const uint8_t id[32], uint32_t size, ERROR)
ANSWER(int, dsdn_chunks_usage, (*usage = t.usage, t.usage_code), struct dsdn_chunks *c,
       struct dsdn_chunks_usage *usage, ERROR)

static int set_up(void **state)
{
    struct spot spot = spot_of(0, 0);
    memset(&t, 0, sizeof t);
    t.store_code = DSDN_E_IO;
    dsdn_sign_key_from_seed(&key, ID(7));
    world_begin(&s, 5);
    room(&s, dsdn_sys_TABLE_head);
    head = dsdn_sys_head_edit(&s, dsdn_sys_head_insert(&s, "\0"));
    head->version = DSDN_PROTOCOL_NEWEST, head->time_ms = NOW;
    memcpy(spot.id, ME, 32);
    world_node(&s, &spot);
    door = dsdn_door_new(&(struct dsdn_door_options){.node = ME, .drops = &drops});
    return 0;
}

static int tear_down(void **state)
{
    dsdn_door_free(door);
    dsdn_state_free(&s);
    return 0;
}

/* The store's answer, or the refusal. */
static int offer(uint8_t chunk, uint8_t content, uint32_t index)
{
    const struct dsdn_ask ask = {
        .kind = DSDN_ASK_OFFER,
        .chunk = ID(chunk),
        .offer = {.object = ID(1), .content = ID(content), .index = index, .size = 10000, .hashes = ID(0)}};
    *t.calls = 0;
    dsdn_door_enter(door, &s, ID(0), &ask, &visit);
    return visit.store.offer(&visit, ID(0), ask.chunk, &ask.offer, ID(0), NULL);
}

static bool is_known(uint8_t chunk)
{
    dsdn_door_enter(door, &s, ID(0), &(struct dsdn_ask){.kind = DSDN_ASK_PUT, .chunk = ID(chunk)}, &visit);
    return !visit.refusal;
}

static void upload(uint8_t chunk, bool commits)
{
    assert_true(is_known(chunk));
    visit.received = !commits, visit.stored = commits;
    dsdn_door_leave(door, &visit);
}

/* It is stored on another node. */
static struct dsdn_row_chunk *declare(uint8_t chunk, uint8_t content)
{
    struct dsdn_row_chunk *k = dsdn_chunk_edit(&s, world_chunk(&s, ID(1), ID(chunk), 1));
    k->content[0] = content, k->live_cnt = 1;
    return k;
}

static const char *tidy(void)
{
    *t.calls = 0;
    dsdn_door_tidy(door, &s);
    carry_out_drops(&drops, NULL);
    return t.calls;
}

static void a_promise_lasts_while_leaves_come_and_for_a_day_once_whole(void **state)
{
    for (uint8_t i = 1; i <= 3; i++) offer(i, i, 0);
    offer(1, 1, 0);
    assert_string_equal(tidy(), "");
    upload(2, false), upload(3, true), upload(3, false);
    assert_string_equal(tidy(), "T1 ");
    assert_string_equal(tidy(), "T2 ");
    head->time_ms += DSDN_PROMISED_MS - 1;
    assert_string_equal(tidy(), "");
    head->time_ms++;
    assert_string_equal(tidy(), "T3 ");
    assert_false(is_known(3));
    assert_int_equal(visit.store.put(&visit, ID(0), ID(3), 0, ID(0), 1), DSDN_E_NOT_FOUND);
    assert_int_equal(visit.store.commit(&visit, ID(0), ID(3)), DSDN_E_NOT_FOUND);
    assert_int_equal(visit.store.have(&visit, ID(3), NULL), DSDN_OK);
}

static void a_promise_ends_with_its_assignment_or_its_row(void **state)
{
    for (uint8_t i = 1; i <= 2; i++) offer(i, i, 0), upload(i, true), declare(i, i);
    uint32_t replica = world_replica(&s, 0, 0, DSDN_REPLICA_ASSIGNED);
    assert_true(!*tidy() && !*tidy());
    dsdn_replica_erase(&s, replica);
    dsdn_chunk_erase(&s, 0), dsdn_chunk_erase(&s, 1);
    dsdn_state_settle(&s);
    assert_string_equal(tidy(), "P2 ");
}

static void only_contents_that_no_other_chunk_has_are_purged(void **state)
{
    static const uint8_t contents[] = {2, 3, 2, 1, 2};
    declare(9, 2);
    for (uint8_t i = 0; i < 5; i++) {
        offer(i, contents[i], 0);
        declare(i, contents[i])->deleted = true;
    }
    dsdn_door_tidy(door, &s);
    assert_true(offer(7, 4, 0) == DSDN_E_IO && offer(8, 3, 0) == DSDN_E_AGAIN);
    carry_out_drops(&drops, NULL);
    assert_string_equal(t.calls, "P1 T2 T2 T2 P3 ");
}

static void only_replicas_and_spare_copies_get_a_reservation(void **state)
{
    assert_int_equal(offer(1, 1, DSDN_OFFER_SPARE), DSDN_E_AUTHORITY);
    struct dsdn_row_chunk *k = declare(1, 1);
    assert_true(offer(1, 1, DSDN_OFFER_SPARE) == DSDN_E_IO && *t.calls == 'R');
    assert_true(!*tidy() && !*tidy()); /* a spare copy is not a promise */
    world_replica(&s, 0, 0, DSDN_REPLICA_ASSIGNED);
    assert_true(offer(1, 1, 0) == DSDN_E_IO && *t.calls == 'R' && !visit.from_trash);
    k->leaf_root[31] = 1;
    assert_int_equal(offer(1, 1, 0), DSDN_E_PROOF);
    assert_true(offer(2, 2, 0) == DSDN_E_IO && *t.calls == 'E');
}

static void pinned_trash_is_not_room_for_a_spare_copy(void **state)
{
    declare(1, 1);
    t.store_code = DSDN_E_NO_SPACE;
    t.usage = (struct dsdn_chunks_usage){.trash_bytes = DSDN_CHUNK_MAX + 5, .pinned_bytes = 5};
    UNLESS(offer(1, 1, DSDN_OFFER_SPARE) != DSDN_E_NO_SPACE, t.usage.pinned_bytes, 6);
    UNLESS(offer(1, 1, DSDN_OFFER_SPARE) != DSDN_E_NO_SPACE, t.usage.trash_bytes, 4);
    UNLESS(offer(1, 1, DSDN_OFFER_SPARE) != DSDN_E_IO, t.usage_code, DSDN_E_IO);
}

static struct dsdn_holdback holdback;

static bool holds(uint8_t peer, uint32_t leaf, uint32_t hold_ms, uint64_t now_ms)
{
    struct dsdn_job job = {.ask = {.kind = DSDN_ASK_HOLD, .leaf = leaf, .hold_ms = hold_ms},
                           .peer.id = {peer}};
    dsdn_holdback_judge(&holdback, &s, ME, &visit, now_ms, &job);
    return job.held;
}

static void a_hold_is_released_only_by_its_author_and_never_extended(void **state)
{
    visit = (struct dsdn_door_visit){.entry.size = 3 * DSDN_LEAF_BYTES};
    assert_false(holds(1, 1, 10, 0));
    visit.entry.given = true, visit.refusal = DSDN_E_NOT_FOUND;
    assert_false(holds(1, 1, 10, 0));
    visit.refusal = DSDN_OK;
    assert_true(holds(1, 1, 10, 0));
    assert_false(holds(2, 1, 0, 1) || holds(1, 0, 0, 1) || holds(1, 2, 0, 1));
    assert_true(holds(1, 1, 0, 20));
    assert_true(!holds(1, 1, 10, 45009) && holds(1, 1, 10, 45010));
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_promise_lasts_while_leaves_come_and_for_a_day_once_whole),
        TEST(a_promise_ends_with_its_assignment_or_its_row),
        TEST(only_contents_that_no_other_chunk_has_are_purged),
        TEST(only_replicas_and_spare_copies_get_a_reservation),
        TEST(pinned_trash_is_not_room_for_a_spare_copy),
        TEST(a_hold_is_released_only_by_its_author_and_never_extended),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

/* What the lists of a large bucket cost a remote that reads rows by proof, from a real server.
 * usage: test_bucket_rows [VOLUMES] */
#include "roles/generator/generator.h"
#include "roles/storage/chunk.h"
#include "roles/storage/queries.h"
#include "roles/protocol.h"
#include "products/storage/remote/bucket_remote.h"
#include "services/host/light/private.h"
#include "products/storage/buckets/volume_brief.h"
#include "sinks/transfer/find.h"
#include "sinks/rows/related.h"
#include "sinks/rows/server.h"
#include "tests/support/placement_world.h"
#include "tests/support/rows_extras.h"

#include <inttypes.h>

enum { SEALS = 100, NODES = 14 };

static const struct bucket_id bucket = {{1}, "DSDNHEAD-photos"};
static uint64_t volume_cnt;
static struct {
    struct dsdn_engine *engine;
    struct rows_server server;
    struct light light;
    uint64_t requests, bytes;
    bool sends_no_extras, lies_first;
    uint32_t caught;
} w;

static void expect_refusal(struct dsdn_view answer, rows_check *check, void *user)
{
    assert_int_equal(check(user, answer, NULL), DSDN_E_PROOF);
    w.caught++;
}

/* Extras that are damaged, truncated, too many, of no table, and of a table that nobody wants. */
static void lie(struct dsdn_buffer *answer, size_t extras, rows_check *check, void *user)
{
    const uint16_t nodes = rows_desc(dsdn_TABLE_node)->id;
    const uint16_t groups[][2] = {{nodes, ROWS_RELATED_MAX + 1}, {UINT16_MAX, 1}, {nodes, 0}};
    static const uint8_t keys[32 * (ROWS_RELATED_MAX + 1)];
    answer->bytes[answer->len - 1] ^= 1;
    expect_refusal((struct dsdn_view){answer->bytes, answer->len}, check, user);
    answer->bytes[answer->len - 1] ^= 1;
    for (size_t len = extras + 1; len < extras + 8; len++) expect_refusal((struct dsdn_view){answer->bytes, len}, check, user);
    for (size_t i = 0; i < sizeof groups / sizeof *groups; i++) {
        struct rows_out forged = {.failed = false};
        rows_put(&forged, answer->bytes, extras);
        rows_put(&forged, groups[i], sizeof groups[i]);
        rows_put(&forged, keys, sizeof keys);
        expect_refusal(rows_written(&forged), check, user);
        rows_free(&forged);
    }
}

static int ask(void *self, struct dsdn_view question, rows_check *check, void *user, struct dsdn_error *error)
{
    struct rows_out answer = {.failed = false};
    (void)self;
    assert_int_equal(rows_server_answer(&w.server, dsdn_engine_state(w.engine), question, &answer, NULL), 0);
    const size_t extras = extras_offset(&w.server, dsdn_engine_state(w.engine), question);
    if (extras < answer.buffer.len && w.lies_first) lie(&answer.buffer, extras, check, user);
    if (extras < answer.buffer.len && w.sends_no_extras) answer.buffer.len = extras;
    w.requests++;
    w.bytes += answer.buffer.len;
    int rc = check(user, rows_written(&answer), error);
    rows_free(&answer);
    return rc;
}

/* Each chunk has one live copy. */
static struct dsdn_row_object *add_object(struct dsdn_state *s, const uint8_t name[32], uint32_t chunks)
{
    static uint64_t serial;
    uint8_t key[32], chunk[32];
    dsdn_object_key(bucket.owner, name, key);
    for (uint32_t i = 0; i < chunks; i++) {
        id_of(++serial, chunk);
        world_replica(s, world_chunk(s, key, chunk, 1), (uint32_t)(serial % NODES), DSDN_REPLICA_LIVE);
    }
    dsdn_lease_edit(s, dsdn_lease_find(s, bucket.owner))->objects++;
    struct dsdn_row_object *o = dsdn_object_edit_indexed(s, dsdn_object_find(s, key));
    memcpy(o->owner, bucket.owner, 32);
    memcpy(o->root, name, 32);
    o->chunk_rows = chunks;
    o->declared_ms = dsdn_load32(key);
    return o;
}

static void fill_state(struct dsdn_state *s, uint64_t volumes, uint32_t pieces)
{
    uint8_t name[32];
    for (unsigned i = 0; i < NODES; i++) {
        const struct spot spot = spot_of(i, i);
        world_node(s, &spot);
    }
    room(s, dsdn_TABLE_lease);
    dsdn_lease_insert(s, bucket.owner);
    dsdn_state_settle(s);
    for (uint64_t id = 1; id <= volumes; id++) {
        bucket_volume_name(&bucket, id, name);
        add_object(s, name, pieces);
        dsdn_state_settle(s);
    }
    for (uint64_t i = 1; i <= SEALS; i++) {
        bucket_container_name(&bucket, i * BUCKET_SLOTS, name);
        add_object(s, name, 1)->locked_ms = INT64_MAX;
        dsdn_state_settle(s);
    }
}

static void open_world(uint64_t volumes, uint32_t pieces)
{
    memset(&w, 0, sizeof w);
    struct dsdn_genesis genesis;
    assert_int_equal(dsdn_generator_genesis_at(1, DSDN_PROTOCOL_NEWEST, &genesis, NULL), 0);
    assert_int_equal(dsdn_engine_new(&dsdn_catalogue, NULL, &w.engine, NULL), 0);
    assert_int_equal(dsdn_engine_genesis(w.engine, genesis.bytes, genesis.len, NULL), 0);
    dsdn_genesis_free(&genesis);
    fill_state(dsdn_engine_state_for_restore(w.engine), volumes, pieces);
    assert_int_equal(rows_server_advance(&w.server, w.engine, NULL, NULL), 0);
    w.light.source.ask = ask;
    w.light.current = true;
}

static void close_world(void)
{
    dsdn_engine_free(w.engine);
    rows_server_clear(&w.server);
    rows_view_free(&w.light.view);
    rows_source_free(&w.light.source);
}

/* As after each batch, the client forgets its rows. */
static void begin_root(void)
{
    struct dsdn_roots roots;
    assert_int_equal(dsdn_engine_root(w.engine, 1, &roots, NULL), 0);
    struct rows_facts *facts = rows_facts_new(&w.light.source, &roots);
    assert_int_equal(rows_view_prepare(&w.light.view, facts, NULL), 0);
    assert_int_equal(rows_view_switch(&w.light.view, facts, NULL), 0);
    w.requests = w.bytes = 0;
}

static void expect_cost(const char *what, uint64_t rows, uint64_t requests)
{
    print_message("%s: %u rows, %" PRIu64 " requests, %" PRIu64 " kB\n", what, w.light.view.facts->by_key.cnt,
                  w.requests, w.bytes / 1000);
    assert_int_equal(w.light.view.lost.code, 0);
    assert_in_range(w.light.view.facts->by_key.cnt, 1, rows);
    assert_in_range(w.requests, 1, requests);
}

static void count_volume(void *cnt, const struct remote_volume *volume)
{
    assert_int_equal(volume->id, ++*(uint64_t *)cnt);
    assert_true(volume->declared && !volume->deleted);
    assert_int_equal(volume->live, volume_is_brief(volume) ? 0 : volume->wanted);
}

static void count_pack(void *cnt, const struct remote_pack *pack)
{
    *(uint64_t *)cnt += pack->live;
}

static void survey(uint64_t volumes, uint32_t pieces)
{
    const struct follower follower = {.light = &w.light};
    struct remote *remote;
    struct remote_volume volume;
    uint64_t listed = 0, packs = 0;
    open_world(volumes, pieces);
    begin_root();
    assert_int_equal(remote_open(&(struct remote_options){.follower = &follower}, &remote, NULL), 0);
    const struct bucket_remote *calls = remote_calls(remote);
    calls->packs(calls->self, &bucket, count_pack, &packs);
    calls->volumes(calls->self, &bucket, count_volume, &listed);
    expect_cost("the lists", volumes + 3 * SEALS + 2300, volumes / ROWS_KEYS_MAX + 16);
    assert_true(listed == volumes && packs == SEALS);

    begin_root();
    for (uint64_t id = 1; id <= volumes; id++) {
        const uint64_t before = w.requests;
        assert_true(calls->volume(calls->self, &bucket, id, &volume));
        assert_true(!volume_is_brief(&volume) && volume.live == pieces);
        assert_in_range(w.requests - before, 0, 6);
    }
    assert_false(calls->volume(calls->self, &bucket, volumes + 1, &volume));
    expect_cost("each volume", volumes * (1 + 2 * pieces) + 600,
                3 * volumes * pieces / VOLUME_CHUNKS_AHEAD + 25);
    remote_close(remote);
    close_world();
}

static void volumes_with_copies(void **state)
{
    (void)state;
    survey(volume_cnt ? volume_cnt : 2500, 1);
}

static void stripes(void **state)
{
    (void)state;
    survey(volume_cnt ? volume_cnt : 400, 12);
}

static void a_pack_without_copies_costs_its_download(void **state)
{
    (void)state;
    struct remote *remote;
    const struct follower follower = {.light = &w.light};
    open_world(0, 0);
    begin_root();
    assert_int_equal(remote_open(&(struct remote_options){.follower = &follower}, &remote, NULL), 0);
    assert_int_equal(remote_calls(remote)->read_price(remote, 1 << 24), 0);
    w.light.view.partial.state.parameters[DSDN_PARAMETER_network_price] = 64000000;
    assert_int_equal(remote_calls(remote)->read_price(remote, 1 << 24), 1000000);
    remote_close(remote);
    close_world();
}

static uint32_t count_holders(const uint8_t name[32], uint32_t index)
{
    const struct dsdn_state *s = &w.light.view.partial.state;
    uint8_t nodes[DSDN_CLIENT_HOLDERS][32];
    return dsdn_find_holders(s, dsdn_query_chunk(s, dsdn_query_object(s, bucket.owner, name), index), NULL, nodes);
}

/* Returns the requests from a bucket's head to the holders of its last packs and of a stripe. */
static uint64_t read_cold(bool sends_no_extras, bool lies_first)
{
    enum { PIECES = 12, PACKS = 6, FIRST_PACK = (SEALS + 1) * BUCKET_SLOTS };
    uint8_t container[32], volume[32];
    open_world(1, PIECES);
    struct dsdn_state *s = dsdn_engine_state_for_restore(w.engine);
    bucket_container_name(&bucket, FIRST_PACK, container);
    bucket_volume_name(&bucket, 1, volume);
    rows_server_clear(&w.server);
    add_object(s, container, PACKS);
    dsdn_state_settle(s);
    struct dsdn_row_object *head = add_object(s, bucket.head, 1);
    head->has_manifest = true;
    dsdn_store64(head->manifest, FIRST_PACK + PACKS - 1);
    dsdn_state_settle(s);
    assert_int_equal(rows_server_advance(&w.server, w.engine, NULL, NULL), 0);
    w.sends_no_extras = sends_no_extras;
    w.lies_first = lies_first;
    light_foresee(&(struct follower){.light = &w.light}, bucket.owner);
    begin_root();
    assert_int_not_equal(dsdn_lease_find(&w.light.view.partial.state, bucket.owner), DSDN_NO_ROW);
    assert_int_not_equal(dsdn_query_object(&w.light.view.partial.state, bucket.owner, bucket.head), DSDN_NO_ROW);
    for (uint32_t back = 1; back <= 4; back++) assert_int_equal(count_holders(container, PACKS - back), 1);
    for (uint32_t piece = 0; piece < PIECES; piece++) assert_int_equal(count_holders(volume, piece), 1);
    assert_int_equal(w.light.view.lost.code, 0);
    close_world();
    return w.requests;
}

static void a_head_and_a_volume_take_one_request_each(void **state)
{
    (void)state;
    assert_int_equal(read_cold(false, false), 2);
    assert_in_range(read_cold(true, false), 10, 50);
    assert_int_equal(read_cold(false, true), 2);
    assert_true(w.caught > 20);
}

int main(int argc, char **argv)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(volumes_with_copies), cmocka_unit_test(stripes),
                                       cmocka_unit_test(a_head_and_a_volume_take_one_request_each),
                                       cmocka_unit_test(a_pack_without_copies_costs_its_download)};
    if (argc > 1) volume_cnt = strtoull(argv[1], NULL, 10);
    return cmocka_run_group_tests(tests, NULL, NULL);
}

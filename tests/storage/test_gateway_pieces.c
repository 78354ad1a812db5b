/* link: --wrap=dsdn_client_fetch --wrap=dsdn_client_stop --wrap=dsdn_hash_blocked --wrap=dsdn_stake_minimum
 * --wrap=dsdn_stake_of --wrap=dsdn_chain_affinity */
/* What the gateway fetches and when, with the test in place of the transfer client; and which object a name
 * means. */
#include "tests/support/placement_world.h"

#include "roles/storage/queries.h"
#include "products/storage/gateway/label.h"
#include "products/storage/gateway/private.h"
#include "tests/support/fail_call.h"
#include "roles/blocklist/queries.h"
#include "roles/chain/queries.h"

enum { MIB = 1 << 20, LEAF = DSDN_LEAF_BYTES, SIZE = 6 * MIB, FETCHES = 32 };

static const uint8_t object[32] = {1};
static struct dsdn_state state;
static uint8_t leaf_bytes[LEAF], name[32];

static struct {
    struct dsdn_gateway *gateway;
    struct dsdn_get *get;
    uint64_t now_ms;
    struct dsdn_fetch fetches[FETCHES]; /* the first is that of the manifest */
    uint8_t have;                       /* the first eight leaves of the last one */
    unsigned cnt, stopped, woken;
    uint32_t node;
} t;

INSTEAD(int, dsdn_client_fetch,
        (struct dsdn_client * c, const struct dsdn_fetch *f, uint64_t now_ms, dsdn_transfer_id *id, ERROR))
{
    (void)c, (void)now_ms;
    if (call_fails("fetch", why)) return DSDN_E_AGAIN;
    assert_true(t.cnt < FETCHES);
    t.fetches[t.cnt++] = *f;
    t.have = f->have ? *f->have : 0;
    *id = t.cnt;
    return DSDN_OK;
}

INSTEAD(void, dsdn_client_stop, (struct dsdn_client * c, dsdn_transfer_id id))
{
    (void)c;
    t.stopped |= 1u << (id - 1);
}

static const struct dsdn_state *state_of(void *self)
{
    return self;
}

static void on_more(void *self, void *user)
{
    (void)self, (void)user;
    t.woken++;
}

static struct dsdn_row_object *edit_object(void)
{
    return dsdn_object_edit_indexed(&state, 0);
}

/* A public file with a manifest and one chunk.  Each of its leaves is a copy of the manifest, padded with
 * zeros. */
static int begin(void **unused)
{
    const struct dsdn_file file = {.size = SIZE, .chunk_bytes = 8 * MIB, .name = "a"};
    const struct spot spot = spot_of(0, 0);
    uint8_t head[DSDN_FILE_HEAD_MAX];
    (void)unused;
    memset(&t, 0, sizeof t);
    t.now_ms = 100000;
    uint32_t len = dsdn_file_manifest(&file, head, dsdn_file_head(DSDN_FILE_PLAIN, NULL, NULL, NULL, 0, head),
                                      NULL, NULL, leaf_bytes);
    dsdn_sha256(leaf_bytes, len, name);
    world_begin(&state, 5);
    t.node = world_node(&state, &spot);
    for (uint8_t i = 0; i < 2; i++) {
        uint32_t row = world_chunk(&state, object, (uint8_t[32]){i, 7}, 3);
        dsdn_chunk_edit(&state, row)->size = i ? SIZE : len;
        memcpy(dsdn_chunk_edit(&state, row)->content, name, 32);
        world_replica(&state, row, t.node, DSDN_REPLICA_LIVE);
    }
    edit_object()->visibility = 1;
    memcpy(edit_object()->root, name, 32);
    dsdn_state_settle(&state);
    t.gateway = dsdn_gateway_new(
        &(struct dsdn_gateway_options){.rate = 100, .state = state_of, .more = on_more, .self = &state});
    return 0;
}

static int end(void **unused)
{
    (void)unused;
    dsdn_get_free(t.get);
    assert_true(!t.gateway->memory && !t.gateway->promised && !t.gateway->gets);
    dsdn_gateway_free(t.gateway);
    dsdn_state_free(&state);
    return 0;
}

static void deliver(unsigned fetch, uint32_t leaf)
{
    const struct dsdn_client_out out = {.what = DSDN_CLIENT_LEAF,
                                        .user = t.fetches[fetch].user,
                                        .leaf = leaf,
                                        .offset = leaf * LEAF,
                                        .bytes = {leaf_bytes, dsdn_leaf_size(t.fetches[fetch].size, leaf)}};
    dsdn_gateway_take(t.gateway, &out, t.now_ms);
}

static void finish(unsigned fetch, int code, bool decoded)
{
    const struct dsdn_client_out out = {
        .what = DSDN_CLIENT_DONE, .user = t.fetches[fetch].user, .code = code, .decoded = decoded};
    dsdn_gateway_take(t.gateway, &out, t.now_ms);
}

static void request(const char *range)
{
    dsdn_get_free(t.get);
    heads_free(t.gateway);
    t.cnt = t.woken = t.stopped = 0;
    t.get = dsdn_gateway_get(t.gateway, &(struct dsdn_gateway_ask){.name = {1}, .range = range, .save = true},
                             t.now_ms);
    if (!t.cnt) return;
    deliver(0, 0);
    finish(0, DSDN_OK, false);
}

static ssize_t read_body(void)
{
    static uint8_t out[SIZE];
    return dsdn_get_read(t.get, out, sizeof out, t.now_ms);
}

static void pass(uint64_t ms)
{
    dsdn_gateway_step(t.gateway, t.now_ms += ms);
}

static struct dsdn_gateway_counts counts(void)
{
    struct dsdn_gateway_counts c;
    dsdn_gateway_counts(t.gateway, &c);
    return c;
}

static const char *header(const char *wanted)
{
    const struct dsdn_gateway_answer *a = dsdn_get_answer(t.get);
    for (size_t i = 0; a->headers[i].name; i++)
        if (!strcmp(a->headers[i].name, wanted)) return a->headers[i].value;
    return "";
}

static void four_pieces_are_read_ahead_and_handed_out_in_order(void **unused)
{
    (void)unused;
    request(NULL);
    assert_true(t.cnt == 5 && counts().memory == 4 * MIB + t.fetches[0].len);
    deliver(1, 1);
    assert_true(!dsdn_get_answer(t.get) && !t.woken);
    deliver(1, 0);
    deliver(2, 4);
    assert_int_equal(t.woken, 1);
    assert_string_equal(header("Content-Disposition"), "attachment; filename=\"a\"; filename*=UTF-8''a");
    assert_int_equal(read_body(), 2 * LEAF);
    deliver(1, 3);
    assert_int_equal(read_body(), DSDN_GET_WAIT);
    deliver(1, 2);
    finish(1, DSDN_OK, false);
    pass(60000); /* a slow reader is not the holders' fault */
    assert_int_equal(read_body(), 2 * LEAF);
    assert_true(t.cnt == 6 && t.fetches[5].offset == 4 * MIB && t.fetches[5].len == MIB);
    pass(19999);
    assert_true(counts().requests == 1 && counts().bytes == MIB && counts().open == 1 && !counts().broken);
    dsdn_get_free(t.get);
    t.get = NULL;
    assert_int_equal(t.stopped, 0x3c);
}

static void reading_ahead_uses_at_most_half_of_the_memory(void **unused)
{
    static const struct {
        uint32_t memory;
        const char *range;
        uint32_t pieces, last_len;
    } cases[] = {{4 * MIB, NULL, 2, MIB},
                 {4 * MIB - 1, NULL, 1, MIB},
                 {2 * MIB - 1, NULL, 1, LEAF},
                 {MIB, "bytes=5-", 1, LEAF - 5},
                 {8 * MIB, "bytes=5-1048576", 2, 1}};
    (void)unused;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        t.gateway->o.memory_max = cases[i].memory;
        request(cases[i].range);
        assert_int_equal(t.cnt - 1, cases[i].pieces);
        assert_int_equal(t.fetches[t.cnt - 1].len, cases[i].last_len);
    }
}

static void missing_leaves_are_asked_for_every_half_second(void **unused)
{
    (void)unused;
    request("bytes=1048576-2097151");
    deliver(1, 4);
    deliver(1, 6);
    finish(1, DSDN_E_IO, false);
    pass(499);
    fail_call(1, DSDN_E_AGAIN);
    pass(1);
    pass(499);
    assert_true(call_failed() && t.cnt == 2);
    pass(1);
    assert_true(t.cnt == 3 && t.have == 0x50);
    deliver(2, 5);
    pass(19999);
    assert_true(t.cnt == 3 && read_body() == (ssize_t)3 * LEAF);
    assert_int_equal(read_body(), DSDN_GET_WAIT);
    t.woken = 0;
    pass(1);
    finish(2, DSDN_E_PROOF, false);
    assert_true(read_body() == DSDN_GET_BREAK && t.woken == 1 && counts().broken == 1);
}

static void a_failed_fetch_ends_a_body_only_if_a_retry_cannot_help(void **unused)
{
    static const struct {
        unsigned fetch;
        int code;
        bool decoded;
        const char *refusal; /* before the first byte */
        int first_read, second_read;
    } cases[] = {{1, DSDN_E_AGAIN, false, "SLOW", LEAF, DSDN_GET_WAIT},
                 {1, DSDN_E_PROOF, false, "NO_HOLDER", LEAF, DSDN_GET_BREAK},
                 {2, DSDN_E_PROOF, false, "NO_HOLDER", LEAF, DSDN_GET_WAIT},
                 {1, DSDN_E_PROOF, true, "NO_FILE", DSDN_GET_BREAK, DSDN_GET_BREAK}};
    (void)unused;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        request("bytes=0-2097151");
        finish(cases[i].fetch, cases[i].code, cases[i].decoded);
        assert_string_equal(dsdn_get_answer(t.get)->code, cases[i].refusal);
        assert_true(t.woken == 1 && !strstr(dsdn_get_answer(t.get)->message, "zones") == cases[i].decoded);
        request("bytes=0-2097151");
        deliver(1, 0);
        finish(cases[i].fetch, cases[i].code, cases[i].decoded);
        assert_int_equal(read_body(), cases[i].first_read);
        assert_int_equal(read_body(), cases[i].second_read);
    }
}

static void nothing_more_is_fetched_of_an_object_that_has_changed(void **unused)
{
    (void)unused;
    request("bytes=0-1048575");
    deliver(1, 0);
    finish(1, DSDN_E_IO, false);
    for (uint32_t change = 0; change < 4; change++) {
        edit_object()->deleted = change == 0;
        t.get->life = edit_object()->life + (change == 1);
        dsdn_chunk_edit(&state, 1)->size = change == 2 ? MIB - 1 : MIB;
        pass(500);
        assert_int_equal(t.cnt, change < 3 ? 2 : 3);
    }
}

static void refusals_wake_the_caller_only_after_its_call(void **unused)
{
    (void)unused;
    request("bytes=6291456-");
    assert_true(dsdn_get_answer(t.get)->status == 416 && t.woken == 1 && !counts().refused);
    for (uint32_t large = 0; large < 2; large++) {
        dsdn_chunk_edit(&state, 0)->size = large * (DSDN_FILE_MANIFEST_MAX + 1);
        request(NULL);
        assert_string_equal(dsdn_get_answer(t.get)->code, "NO_FILE");
        assert_false(t.woken || t.cnt || *header("Retry-After"));
    }
    t.gateway->o.memory_max = 2 * LEAF - 1;
    for (int i = 3; i < 100; i++) request(NULL);
    assert_string_equal(header("Retry-After"), "5");
    pass(17000);
    request(NULL);
    assert_string_equal(header("Retry-After"), "43");
    assert_string_equal(header("Cache-Control"), "no-store");
    assert_int_equal(counts().refused, 98);
}

static void a_public_object_is_a_file_or_a_site(void **unused)
{
    static const struct {
        const char *root;
        uint8_t visibility, enc;
        enum dsdn_found found;
        bool is_site;
    } cases[] = {{"ordinary", 1, 0, DSDN_FOUND_FILE, false},    {"ordinary", 0, 0, DSDN_FOUND_PRIVATE, false},
                 {"ordinary", 1, 1, DSDN_FOUND_PRIVATE, false}, {"DSDNPACK", 1, 0, DSDN_FOUND_NOTHING, false},
                 {"DSDNHEAD", 0, 0, DSDN_FOUND_NOTHING, false}, {"DSDNHEAD", 1, 1, DSDN_FOUND_NOTHING, false},
                 {"DSDNHEAD", 1, 0, DSDN_FOUND_NOTHING, true}};
    struct bucket_id bucket = {.owner = {0}};
    uint32_t row;
    (void)unused;
    assert_int_equal(dsdn_find_file(&state, name, (uint8_t[32]){9}, &row), DSDN_FOUND_NOTHING);
    edit_object()->owner[31] = 5;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        memcpy(edit_object()->root, cases[i].root, 8);
        edit_object()->visibility = cases[i].visibility;
        edit_object()->enc = cases[i].enc;
        assert_int_equal(dsdn_find_file(&state, object, NULL, &row), cases[i].found);
        assert_int_equal(dsdn_find_site(&state, object, &bucket), cases[i].is_site);
    }
    assert_true(bucket.owner[31] == 5 && dsdn_equal32(bucket.head, edit_object()->root));
    assert_false(dsdn_find_site(&state, name, &bucket));
}

static void the_first_64_objects_of_a_name_are_searched(void **unused)
{
    uint32_t row;
    (void)unused;
    edit_object()->declared_ms = 1000;
    for (uint8_t earlier = 1; earlier <= 64; earlier++) {
        room(&state, dsdn_TABLE_object);
        struct dsdn_row_object *o =
            dsdn_object_edit_indexed(&state, dsdn_object_insert(&state, (uint8_t[32]){2, earlier}));
        memcpy(o->root, name, 31);
        o->root[31] = name[31] ^ 1;
        dsdn_state_settle(&state);
        assert_int_equal(dsdn_find_file(&state, name, NULL, &row),
                         earlier < 64 ? DSDN_FOUND_FILE : DSDN_FOUND_NOTHING);
    }
}

static void each_zone_is_named_once(void **unused)
{
    char zones[64];
    (void)unused;
    for (uint32_t i = 1; i < 3; i++) {
        const struct spot spot = spot_of(i, 1);
        world_replica(&state, 0, world_node(&state, &spot), DSDN_REPLICA_LIVE);
    }
    dsdn_find_zones(&state, 0, zones, sizeof zones);
    assert_int_equal(strlen(zones), strlen("zone-0, zone-1"));
    dsdn_find_zones(&state, 0, zones, 40);
    assert_int_equal(strlen(zones), strlen("zone-0"));
}

static void unusual_headers_are_read_as_the_rfcs_say(void **unused)
{
    static const char *const ignored[] = {"bytes=-", "bytes=1", "bytes=1+2", "bytes=1-2x", "bytes:1-2"};
    char text[DSDN_HTTP_SAVE_MAX], host[256] = "";
    uint64_t from, len;
    (void)unused;
    for (size_t i = 0; i < sizeof ignored / sizeof *ignored; i++)
        assert_int_equal(dsdn_http_range(ignored[i], 9, &from, &len), DSDN_RANGE_WHOLE);
    assert_int_equal(dsdn_http_range("Bytes= \t1-2 \t", 9, &from, &len), DSDN_RANGE_PART);
    assert_int_equal(dsdn_http_range("bytes=18446744073709551617-", 9, &from, &len), DSDN_RANGE_BEHIND);
    assert_true(dsdn_http_has_tag("\t* ", "\"a\"", false) &&
                dsdn_http_has_tag("W/\"a\",\t\"a\"", "\"a\"", false));
    assert_false(dsdn_http_has_tag("*x", "\"a\"", true) || dsdn_http_has_tag("\"ab\", \"a", "\"a\"", true));
    dsdn_http_save("%\\\x1f\x7f~-", false, text);
    assert_string_equal(text, "inline; filename=\"____~-\"; filename*=UTF-8''%25%5C%1F%7F~-");
    assert_string_equal(dsdn_http_type_of_name("a.tar.gz"), "application/gzip");
    assert_true(site_host_parse("a_b-c", text) && site_host_parse(memset(host, 'a', 253), text));
    assert_false(site_host_parse(memset(host, 'a', 254), text));
}

static uint32_t add_namesake(uint8_t id, uint64_t declared_ms, bool live)
{
    uint32_t chunk = world_chunk(&state, (uint8_t[32]){id}, (uint8_t[32]){id, 9}, 3);
    uint32_t row = dsdn_chunk_at(&state, chunk)->object;
    struct dsdn_row_object *o = dsdn_object_edit_indexed(&state, row);
    memcpy(dsdn_chunk_edit(&state, chunk)->content, name, 32);
    memcpy(o->root, name, 32);
    o->visibility = 1;
    o->declared_ms = declared_ms;
    dsdn_state_settle(&state);
    if (live) world_replica(&state, chunk, t.node, DSDN_REPLICA_LIVE);
    return row;
}

static void among_namesakes_a_stored_one_wins_and_then_the_oldest(void **unused)
{
    (void)unused;
    static const struct {
        uint8_t id;
        uint64_t declared_ms;
        bool live, wins;
    } cases[] = {{9, 2000, false, false}, {8, 1, false, false}, {7, 900, true, true},
                 {3, 901, true, false},   {6, 900, true, true}, {10, 900, true, false}};
    uint32_t best = 0, row;
    edit_object()->declared_ms = 1000;
    dsdn_state_settle(&state);
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        uint32_t added = add_namesake(cases[i].id, cases[i].declared_ms, cases[i].live);
        if (cases[i].wins) best = added;
        assert_int_equal(dsdn_find_file(&state, name, NULL, &row), DSDN_FOUND_FILE);
        assert_int_equal(row, best);
    }
}

static const uint8_t *blocked, *rich, *related;
static uint64_t rich_stake;

INSTEAD(bool, dsdn_hash_blocked, (const struct dsdn_state *s, const uint8_t hash[32]))
{
    return (void)s, blocked && dsdn_equal32(hash, blocked);
}

INSTEAD(uint64_t, dsdn_stake_minimum, (const struct dsdn_state *s, uint8_t role, uint8_t node_class))
{
    return rich ? 100 : __real_dsdn_stake_minimum(s, role, node_class);
}

INSTEAD(uint64_t, dsdn_stake_of,
        (const struct dsdn_state *s, const uint8_t id[32], const uint8_t by[32], uint8_t role))
{
    return rich && dsdn_equal32(id, rich) ? rich_stake : __real_dsdn_stake_of(s, id, by, role);
}

INSTEAD(uint8_t, dsdn_chain_affinity, (const struct dsdn_state *s, const uint8_t a[32], const uint8_t b[32]))
{
    return (void)s, (void)a, related && dsdn_equal32(b, related);
}

static void a_file_is_blocked_under_each_of_its_names(void **unused)
{
    (void)unused;
    static const uint8_t root[32] = {4};
    const uint8_t *const cases[][2] = {{name, object}, {object, name}, {object, root}}; /* asked, blocked */
    for (int i = 0; i < 3; i++) {
        struct dsdn_gateway_ask ask = {.head = true};
        if (i) memcpy(edit_object()->root, root, 32);
        dsdn_state_settle(&state);
        memcpy(ask.name, cases[i][0], 32);
        blocked = cases[i][1];
        dsdn_get_free(t.get);
        t.get = dsdn_gateway_get(t.gateway, &ask, t.now_ms);
        assert_true(!t.cnt && dsdn_get_answer(t.get)->status == 451);
    }
    blocked = NULL;
}

/* Of the chunks after the file's own two. */
static unsigned firsts_of_the_rich(uint64_t stake)
{
    uint8_t nodes[DSDN_CLIENT_HOLDERS][32];
    unsigned cnt = 0;
    rich_stake = stake;
    for (uint32_t chunk = 2; chunk < state.tables[dsdn_TABLE_chunk].row_end; chunk++)
        cnt += dsdn_find_holders(&state, chunk, NULL, nodes) == 2 && dsdn_equal32(nodes[0], rich);
    return cnt;
}

static void stake_counts_for_seven_doublings_and_not_for_the_owners_nodes(void **unused)
{
    (void)unused;
    const struct spot spot = spot_of(1, 0);
    const uint32_t other = world_node(&state, &spot);
    for (uint32_t i = 0; i < 600; i++) {
        uint32_t chunk = world_chunk(&state, object, (uint8_t[32]){(uint8_t)i, (uint8_t)(i >> 8), 1}, 3);
        world_replica(&state, chunk, t.node, DSDN_REPLICA_LIVE);
        world_replica(&state, chunk, other, DSDN_REPLICA_LIVE);
    }
    rich = dsdn_node_at(&state, other)->id;
    assert_in_range(firsts_of_the_rich(199), 260, 340);
    assert_in_range(firsts_of_the_rich(200), 360, 440);
    assert_true(firsts_of_the_rich(12799) < firsts_of_the_rich(12800));
    assert_int_equal(firsts_of_the_rich(12800), firsts_of_the_rich(UINT64_MAX));
    memset(dsdn_node_edit(&state, other)->operator, 0x55, 32);
    for (int i = 0; i < 2; i++) {
        related = i ? rich : dsdn_node_at(&state, other)->operator;
        assert_int_equal(firsts_of_the_rich(200), 0);
    }
    rich = related = NULL;
}

static void the_largest_manifest_is_fetched_within_the_given_patience(void **unused)
{
    (void)unused;
    dsdn_gateway_free(t.gateway);
    t.gateway = dsdn_gateway_new(&(struct dsdn_gateway_options){
        .patience_ms = 70, .state = state_of, .more = on_more, .self = &state});
    dsdn_chunk_edit(&state, 0)->size = DSDN_FILE_MANIFEST_MAX;
    t.get = dsdn_gateway_get(t.gateway, &(struct dsdn_gateway_ask){.name = {1}}, t.now_ms);
    assert_true(t.fetches[0].len == DSDN_FILE_MANIFEST_MAX && t.gateway->promised == DSDN_FILE_MANIFEST_MAX);
    pass(69);
    assert_true(!dsdn_get_answer(t.get) && read_body() == DSDN_GET_WAIT);
    dsdn_object_erase(&state, 0);
    dsdn_state_settle(&state);
    pass(1);
    assert_string_equal(dsdn_get_answer(t.get)->message,
                        "the nodes that store the file did not respond in time");
}

static void a_piece_that_cannot_be_asked_for_fails_only_before_the_status(void **unused)
{
    (void)unused;
    fail_call(2, DSDN_E_AGAIN);
    request(NULL);
    assert_true(dsdn_get_answer(t.get)->status == 502 && t.woken == 1 && t.cnt == 1);
    request(NULL);
    for (uint32_t leaf = 0; leaf < 4; leaf++) deliver(1, leaf);
    fail_call(1, DSDN_E_AGAIN);
    assert_true(read_body() == MIB && call_failed() && read_body() == DSDN_GET_WAIT);
    pass(499);
    assert_int_equal(t.cnt, 5);
    pass(1);
    assert_int_equal(t.fetches[5].offset, 4 * MIB);
}

static void extensions_have_their_registered_types_in_any_case(void **unused)
{
    (void)unused;
    static const char *const cases[][2] = {{"a.HTM", "text/html; charset=utf-8"},
                                           {"a.csv", "text/csv; charset=utf-8"},
                                           {"a.vtt", "text/vtt; charset=utf-8"},
                                           {"a.mjs", "text/javascript; charset=utf-8"},
                                           {"a.webmanifest", "application/manifest+json"},
                                           {"a.atom", "application/atom+xml"},
                                           {"a.rss", "application/rss+xml"},
                                           {"a.otf", "font/otf"},
                                           {"a.ttf", "font/ttf"},
                                           {"a.woff", "font/woff"},
                                           {"a.woff2", "font/woff2"},
                                           {"a.epub", "application/epub+zip"},
                                           {"a.Gif", "image/gif"},
                                           {"a.webp", "image/webp"},
                                           {"a.avif", "image/avif"},
                                           {"a.ico", "image/x-icon"},
                                           {"a.webm", "video/webm"},
                                           {"a.mkv", "video/x-matroska"},
                                           {"a.mov", "video/quicktime"},
                                           {"a.mp3", "audio/mpeg"},
                                           {"a.ogg", "audio/ogg"},
                                           {"a.opus", "audio/ogg"},
                                           {"a.flac", "audio/flac"},
                                           {"a.m4a", "audio/mp4"},
                                           {"a.wav", "audio/wav"},
                                           {"a.zip", "application/zip"},
                                           {"a.7z", "application/x-7z-compressed"}};
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++)
        assert_string_equal(dsdn_http_type_of_name(cases[i][0]), cases[i][1]);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, begin, end)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(four_pieces_are_read_ahead_and_handed_out_in_order),
        TEST(reading_ahead_uses_at_most_half_of_the_memory),
        TEST(missing_leaves_are_asked_for_every_half_second),
        TEST(a_failed_fetch_ends_a_body_only_if_a_retry_cannot_help),
        TEST(nothing_more_is_fetched_of_an_object_that_has_changed),
        TEST(refusals_wake_the_caller_only_after_its_call),
        TEST(a_public_object_is_a_file_or_a_site),
        TEST(the_first_64_objects_of_a_name_are_searched),
        TEST(each_zone_is_named_once),
        TEST(unusual_headers_are_read_as_the_rfcs_say),
        TEST(among_namesakes_a_stored_one_wins_and_then_the_oldest),
        TEST(a_file_is_blocked_under_each_of_its_names),
        TEST(stake_counts_for_seven_doublings_and_not_for_the_owners_nodes),
        TEST(the_largest_manifest_is_fetched_within_the_given_patience),
        TEST(a_piece_that_cannot_be_asked_for_fails_only_before_the_status),
        TEST(extensions_have_their_registered_types_in_any_case),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

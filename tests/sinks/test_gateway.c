/* The gateway's rules, row by row: a state with files of every kind, nodes that serve them, and what each
 * request is answered.  Client and servers are the real ones; frames go from one to the other in memory. */
#include "tests/support/placement_world.h"

#include "roles/blocklist/queries.h"
#include "roles/chain/queries.h"
#include "roles/storage/chunk.h"
#include "roles/storage/queries.h"
#include "sinks/gateway/find.h"
#include "sinks/gateway/gateway.h"
#include "sinks/gateway/http.h"
#include "sinks/transfer/server.h"

#include <time.h>

enum { NODES = 3, BIG = (5 << 19) + 77, CHUNK_BYTES = 1 << 20, CHUNKS = 64 };

static const uint8_t genesis[32] = {1};

/* ---- what is stored ---- */

struct stored {
    uint8_t key[32], content[32], root[32], hashes[DSDN_LEAVES_MAX][32];
    uint8_t *bytes;
    uint32_t size;
};

enum kind { HONEST, DEAD, SILENT, WRONG_LEAVES };

struct node {
    struct dsdn_sign_key key;
    struct dsdn_serve *serve;
    struct dsdn_transfer_store store;
    enum kind kind;
    uint32_t wrong_from; /* WRONG_LEAVES: the first leaf of a chunk that is wrong */
    uint32_t gets;
};

static struct stored chunks[CHUNKS];
static uint32_t chunk_cnt;
static struct node nodes[NODES];
static uint32_t node_rows[NODES];
static struct dsdn_state state;
static uint8_t *big;

static const struct stored *chunk_find(const uint8_t key[32])
{
    for (uint32_t i = 0; i < chunk_cnt; i++)
        if (dsdn_equal32(chunks[i].key, key)) return &chunks[i];
    return NULL;
}

static int store_leaves(void *self, const uint8_t key[32], uint8_t (*hashes)[32], uint32_t *cnt)
{
    const struct stored *c = chunk_find(key);
    (void)self;
    if (!c) return DSDN_E_NOT_FOUND;
    *cnt = dsdn_leaves(c->size);
    memcpy(hashes, c->hashes, (size_t)*cnt * 32);
    return 0;
}

static int store_read(void *self, const uint8_t key[32], uint32_t leaf, uint8_t *bytes, uint32_t *len,
                      uint8_t hash[32])
{
    const struct stored *c = chunk_find(key);
    struct node *n = self;
    if (!c) return DSDN_E_NOT_FOUND;
    n->gets++;
    *len = dsdn_leaf_size(c->size, leaf);
    memcpy(bytes, c->bytes + (size_t)leaf * DSDN_LEAF_BYTES, *len);
    memcpy(hash, c->hashes[leaf], 32);
    if (n->kind == WRONG_LEAVES && leaf >= n->wrong_from) bytes[*len / 2] ^= 1;
    return 0;
}

/* ---- files ---- */

struct file {
    const char *name, *type;
    uint32_t size;
    uint8_t visibility, enc, deleted;
    bool stray;       /* its chunks have no holders */
    bool other;       /* its first chunk is no manifest */
    bool false_hash;  /* the manifest has another hash than the file */
    uint8_t hash[32]; /* its name in the network */
};

enum { SMALL, LARGE, EMPTY, PAGE, GONE, SECRET, STRAY, OTHER, LIE, DENIED, LAWLESS, UNKNOWN, FILES };

static struct file files[FILES] = {
    [SMALL] = {"na\"me \xc3\xa9.txt", "", 11, 1, 0, 0, false, false, false, {0}},
    [LARGE] = {"film.mp4", "video/mp4", BIG, 1, 0, 0, false, false, false, {0}},
    [EMPTY] = {"empty", "", 0, 1, 0, 0, false, false, false, {0}},
    [PAGE] = {"page", "text/html", 20, 1, 0, 0, false, false, false, {0}},
    [GONE] = {"gone", "", 12, 1, 0, 1, false, false, false, {0}},
    [SECRET] = {"secret", "", 13, 0, 1, 0, false, false, false, {0}},
    [STRAY] = {"stray", "", 14, 1, 0, 0, true, false, false, {0}},
    [OTHER] = {"other", "", 15, 1, 0, 0, false, true, false, {0}},
    [LIE] = {"lie", "", BIG - 1, 1, 0, 0, false, false, true, {0}},
    [DENIED] = {"denied", "", 16, 1, 0, 0, false, false, false, {0}},
    [LAWLESS] = {"lawless", "", 17, 1, 0, 0, false, false, false, {0}},
};

static void chunk_add(struct file *f, const uint8_t object[32], uint8_t *bytes, uint32_t size)
{
    struct stored *c = &chunks[chunk_cnt];
    uint32_t leaves = dsdn_leaves(size);
    *c = (struct stored){.bytes = bytes, .size = size, .key = {(uint8_t)(++chunk_cnt), 7}};
    dsdn_sha256(bytes, size, c->content);
    for (uint32_t i = 0; i < leaves; i++)
        dsdn_leaf_hash(bytes + (size_t)i * DSDN_LEAF_BYTES, dsdn_leaf_size(size, i), c->hashes[i]);
    dsdn_leaves_root(c->hashes[0], leaves, c->root);
    uint32_t row = world_chunk(&state, object, c->key, 3);
    struct dsdn_row_chunk *k = dsdn_chunk_edit(&state, row);
    k->size = size;
    k->leaf_size = DSDN_LEAF_BYTES;
    memcpy(k->leaf_root, c->root, 32);
    memcpy(k->content, c->content, 32);
    for (uint32_t i = 0; i < NODES && !f->stray; i++)
        world_replica(&state, row, node_rows[i], DSDN_REPLICA_LIVE);
}

static void file_add(struct file *f, uint8_t number)
{
    uint8_t head[DSDN_FILE_HEAD_MAX], object[32] = {number, 9}, *manifest = malloc(DSDN_FILE_MANIFEST_MAX);
    struct dsdn_file file = {.size = f->size, .chunk_bytes = f->size > DSDN_FILE_INSIDE ? CHUNK_BYTES : 0};
    assert_non_null(manifest);
    snprintf(file.name, sizeof file.name, "%s", f->name);
    snprintf(file.type, sizeof file.type, "%s", f->type);
    dsdn_sha256(big, f->size, file.hash);
    file.hash[0] ^= f->false_hash;
    uint32_t head_len = dsdn_file_head(DSDN_FILE_PLAIN, NULL, NULL, NULL, 0, head);
    uint32_t len = dsdn_file_manifest(&file, head, head_len, big, NULL, manifest);
    manifest[0] ^= f->other;
    dsdn_sha256(manifest, len, f->hash);
    chunk_add(f, object, manifest, len);
    for (uint32_t i = 1; i < dsdn_file_chunks(&file); i++) {
        struct dsdn_file_part part = dsdn_file_part(&file, i);
        chunk_add(f, object, big + part.offset, part.stored);
    }
    struct dsdn_row_object *o = dsdn_object_edit(&state, dsdn_object_find(&state, object));
    o->size = f->size;
    o->visibility = f->visibility;
    o->enc = f->enc;
    o->deleted = f->deleted;
    o->declared_ms = number;
    memcpy(o->root, f->hash, 32);
}

/* ---- the gateway and its line to the nodes ---- */

static struct dsdn_client *client;
static struct dsdn_gateway *gateway;
static uint64_t now = 1000;
static uint32_t more_cnt;

struct reply {
    struct reply *next;
    uint64_t tag;
    uint32_t len;
    uint8_t bytes[];
};

static struct reply *replies;

static const struct dsdn_state *state_of(void *self)
{
    (void)self;
    return &state;
}

static void on_more(void *self, void *user)
{
    (void)self, (void)user;
    more_cnt++;
}

static void send_out(const struct dsdn_client_out *out)
{
    uint8_t *frame = malloc(out->head.len + out->bytes.len + 1);
    struct node *n = nodes;
    struct dsdn_job job;
    while (!dsdn_equal32(n->key.public_key, out->node)) n++;
    if (n->kind == DEAD) dsdn_client_lost(client, out->tag, "it is dead", now);
    if (n->kind != DEAD && n->kind != SILENT) {
        memcpy(frame, out->head.bytes, out->head.len);
        if (out->bytes.len) memcpy(frame + out->head.len, out->bytes.bytes, out->bytes.len);
        struct reply *r = malloc(sizeof *r + DSDN_FRAME_MAX), **last = &replies;
        assert_non_null(r);
        r->tag = out->tag;
        r->next = NULL;
        dsdn_serve_take(n->serve, frame, out->head.len + out->bytes.len, 0, now, &job);
        r->len = dsdn_serve_run(n->serve, &job, now, r->bytes);
        dsdn_serve_done(n->serve, &job);
        while (*last) last = &(*last)->next;
        *last = r;
    }
    free(frame);
}

static void drain(void)
{
    struct dsdn_client_out out;
    while (dsdn_client_next(client, now, &out))
        if (out.what == DSDN_CLIENT_SEND)
            send_out(&out);
        else if (out.what != DSDN_CLIENT_CANCEL)
            dsdn_gateway_take(gateway, &out, now);
}

/* Everything that can happen now, and then 10 ms go by. */
static void turn(void)
{
    drain();
    while (replies) {
        struct reply *r = replies;
        replies = r->next;
        dsdn_client_answer(client, r->tag, r->bytes, r->len, now);
        drain();
        free(r);
    }
    now += 10;
    dsdn_gateway_step(gateway, now);
}

static const struct dsdn_gateway_answer *answer_of(const struct dsdn_get *get)
{
    for (int i = 0; i < 10000 && !dsdn_get_answer(get); i++) turn();
    const struct dsdn_gateway_answer *a = dsdn_get_answer(get);
    assert_non_null(a);
    return a;
}

static const char *header_of(const struct dsdn_gateway_answer *a, const char *name)
{
    for (uint32_t i = 0; a->headers[i].name; i++)
        if (strcmp(a->headers[i].name, name) == 0) return a->headers[i].value;
    return "";
}

/* Reads a body; returns how many bytes came before its end, or before it broke. */
static uint64_t body_of(struct dsdn_get *get, uint64_t len, const uint8_t *expected)
{
    static uint8_t room[100000];
    uint64_t at = 0;
    for (int i = 0; i < 100000 && at < len; i++) {
        ssize_t got = dsdn_get_read(get, room, sizeof room, now);
        if (got == DSDN_GET_BREAK) return at;
        if (got == DSDN_GET_WAIT) turn();
        if (got > 0) assert_memory_equal(room, expected + at, (size_t)got);
        at += got > 0 ? (uint64_t)got : 0;
    }
    return at;
}

static struct dsdn_get *ask_for(int file, const struct dsdn_gateway_ask *like)
{
    struct dsdn_gateway_ask ask = *like;
    memcpy(ask.name, files[file].hash, 32);
    struct dsdn_get *get = dsdn_gateway_get(gateway, &ask, now);
    assert_non_null(get);
    return get;
}

static void gateway_open(uint32_t rate, size_t memory)
{
    static struct dsdn_sign_key key;
    static const uint8_t seed[32] = {42};
    dsdn_sign_key_from_seed(&key, seed);
    client = dsdn_client_new(
        &(struct dsdn_client_options){.genesis = genesis, .key = &key, .seed = seed, .tries = 2});
    gateway = dsdn_gateway_new(&(struct dsdn_gateway_options){.client = client,
                                                              .zone = "zone-1",
                                                              .rate = rate,
                                                              .memory_max = memory,
                                                              .state = state_of,
                                                              .more = on_more});
    assert_true(client && gateway);
    for (uint32_t i = 0; i < NODES; i++) {
        nodes[i].kind = HONEST;
        nodes[i].gets = 0;
        nodes[i].serve = dsdn_serve_new(&(struct dsdn_serve_options){
            .genesis = genesis, .key = &nodes[i].key, .seed = seed, .store = &nodes[i].store});
        assert_non_null(nodes[i].serve);
    }
}

static void gateway_close(void)
{
    struct dsdn_gateway_counts counts;
    dsdn_gateway_counts(gateway, &counts);
    assert_int_equal(counts.open, 0);
    while (replies) {
        struct reply *r = replies;
        replies = r->next;
        free(r);
    }
    dsdn_gateway_free(gateway);
    dsdn_client_free(client);
    for (uint32_t i = 0; i < NODES; i++) dsdn_serve_free(nodes[i].serve);
}

static void nodes_are(enum kind kind)
{
    for (uint32_t i = 0; i < NODES; i++) nodes[i].kind = kind;
}

static uint32_t gets(void)
{
    uint32_t sum = 0;
    for (uint32_t i = 0; i < NODES; i++) sum += nodes[i].gets;
    return sum;
}

/* ---- the table ---- */

#define TAG       "\"TAG\"" /* stands for that of the file */
#define OTHER_TAG "\"0000000000000000000000000000000000000000000000000000000000000000\""

static const struct rule {
    const char *what;
    int file;
    bool head;
    const char *range, *if_range, *if_match, *if_none_match;
    int status;
    const char *code; /* of an error */
    uint64_t from, len;
    const char *header, *value; /* that has to be there; value: part of it */
} rules[] = {
    {"a small file", SMALL, false, 0, 0, 0, 0, 200, 0, 0, 11, "Accept-Ranges", "bytes"},
    {"its name cannot break out", SMALL, false, 0, 0, 0, 0, 200, 0, 0, 11, "Content-Disposition",
     "inline; filename=\"na_me _.txt\"; filename*=UTF-8''na%22me%20%C3%A9.txt"},
    {"a large file", LARGE, false, 0, 0, 0, 0, 200, 0, 0, BIG, "Cache-Control", "max-age=3600"},
    {"an empty file", EMPTY, false, 0, 0, 0, 0, 200, 0, 0, 0, "X-Content-Type-Options", "nosniff"},
    {"a page gets an origin of its own", PAGE, false, 0, 0, 0, 0, 200, 0, 0, 20, "Content-Security-Policy",
     "sandbox"},
    {"HEAD", LARGE, true, 0, 0, 0, 0, 200, 0, 0, BIG, "ETag", TAG},
    {"HEAD knows no ranges", LARGE, true, "bytes=5-", 0, 0, 0, 200, 0, 0, BIG, 0, 0},
    {"first bytes", LARGE, false, "bytes=0-0", 0, 0, 0, 206, 0, 0, 1, "Content-Range", "bytes 0-0/2621517"},
    {"over chunks", LARGE, false, "bytes=1048570-2097160", 0, 0, 0, 206, 0, 1048570, 1048591, "ETag", TAG},
    {"to the end", LARGE, false, "bytes=2000000-", 0, 0, 0, 206, 0, 2000000, BIG - 2000000, 0, 0},
    {"behind the end is cut", SMALL, false, "bytes=4-99999999999999999999999", 0, 0, 0, 206, 0, 4, 7, 0, 0},
    {"ends at the last byte", SMALL, false, "bytes=0-10", 0, 0, 0, 206, 0, 0, 11, "Content-Range", "bytes 0-10/11"},
    {"ends at the size", SMALL, false, "bytes=0-11", 0, 0, 0, 206, 0, 0, 11, "Content-Range", "bytes 0-10/11"},
    {"ends past the size", SMALL, false, "bytes=0-12", 0, 0, 0, 206, 0, 0, 11, "Content-Range", "bytes 0-10/11"},
    {"one byte before a chunk", LARGE, false, "bytes=1048575-1048575", 0, 0, 0, 206, 0, 1048575, 1, 0, 0},
    {"first byte of a chunk", LARGE, false, "bytes=1048576-1048576", 0, 0, 0, 206, 0, 1048576, 1, 0, 0},
    {"exactly one chunk", LARGE, false, "bytes=1048576-2097151", 0, 0, 0, 206, 0, 1048576, 1048576, 0, 0},
    {"across two leaves", LARGE, false, "bytes=262143-262144", 0, 0, 0, 206, 0, 262143, 2, 0, 0},
    {"a cache keeps no 416", SMALL, false, "bytes=12-", 0, 0, 0, 416, "RANGE", 0, 0, "Cache-Control", "no-store"},
    {"a cache keeps no 412", SMALL, false, 0, 0, OTHER_TAG, 0, 412, "CHANGED", 0, 0, "Cache-Control", "no-store"},
    {"last bytes", LARGE, false, "bytes=-5", 0, 0, 0, 206, 0, BIG - 5, 5, 0, 0},
    {"more last bytes than there are", SMALL, false, "bytes=-50", 0, 0, 0, 206, 0, 0, 11, 0, 0},
    {"several ranges", SMALL, false, "bytes=0-1,3-4", 0, 0, 0, 200, 0, 0, 11, 0, 0},
    {"no range", SMALL, false, "bytes=5-4", 0, 0, 0, 200, 0, 0, 11, 0, 0},
    {"another unit", SMALL, false, "lines=5-", 0, 0, 0, 200, 0, 0, 11, 0, 0},
    {"a range that is not there", SMALL, false, "bytes=11-", 0, 0, 0, 416, "RANGE", 0, 0, "Content-Range",
     "bytes */11"},
    {"If-Range, the same file", SMALL, false, "bytes=4-", TAG, 0, 0, 206, 0, 4, 7, 0, 0},
    {"If-Range, another file", SMALL, false, "bytes=4-", OTHER_TAG, 0, 0, 200, 0, 0, 11, 0, 0},
    {"If-Range, weak", SMALL, false, "bytes=4-", "W/" TAG, 0, 0, 200, 0, 0, 11, 0, 0},
    {"If-Match", SMALL, false, 0, 0, OTHER_TAG ", " TAG, 0, 200, 0, 0, 11, 0, 0},
    {"If-Match, another file", SMALL, false, 0, 0, OTHER_TAG, 0, 412, "CHANGED", 0, 0, 0, 0},
    {"If-Match, weak", SMALL, false, 0, 0, "W/" TAG, 0, 412, "CHANGED", 0, 0, 0, 0},
    {"If-None-Match", LARGE, false, 0, 0, 0, OTHER_TAG ",W/" TAG, 304, 0, 0, 0, "ETag", TAG},
    {"If-None-Match before a range", LARGE, false, "bytes=1-", 0, 0, "*", 304, 0, 0, 0, 0, 0},
    {"If-None-Match, another file", SMALL, false, 0, 0, 0, OTHER_TAG, 200, 0, 0, 11, 0, 0},
    {"If-None-Match without quotes", SMALL, false, 0, 0, 0, "TAG", 200, 0, 0, 11, 0, 0},
    {"unknown", UNKNOWN, false, 0, 0, 0, 0, 404, "NOT_FOUND", 0, 0, "Cache-Control", "max-age=5"},
    {"deleted", GONE, false, 0, 0, 0, 0, 410, "DELETED", 0, 0, "Cache-Control", "max-age=5"},
    {"private", SECRET, false, 0, 0, 0, 0, 403, "PRIVATE_OBJECT", 0, 0, 0, 0},
    {"denied", DENIED, false, 0, 0, 0, 0, 410, "DENIED", 0, 0, 0, 0},
    {"by law", LAWLESS, true, 0, 0, 0, 0, 451, "UNLAWFUL", 0, 0, 0, 0},
    {"nobody has it", STRAY, false, 0, 0, 0, 0, 502, "NO_HOLDER", 0, 0, "Retry-After", "10"},
    {"no file", OTHER, false, 0, 0, 0, 0, 502, "NO_FILE", 0, 0, "Cache-Control", "no-store"}};

/* `text` with the tag of a file where TAG stands; memory of this function, which has room for four. */
static const char *with_tag(const char *text, int file)
{
    static char rooms[4][400];
    static int turn_of;
    const char *at = text ? strstr(text, TAG) : NULL;
    char *out = rooms[turn_of++ % 4], hex[65];
    if (!at) return text;
    dsdn_hex_encode(files[file].hash, 32, hex);
    snprintf(out, sizeof rooms[0], "%.*s\"%s\"%s", (int)(at - text), text, hex, at + strlen(TAG));
    return out;
}

static void one_rule(const struct rule *r)
{
    uint32_t before = gets();
    struct dsdn_gateway_ask ask = {.head = r->head,
                                   .range = r->range,
                                   .if_range = with_tag(r->if_range, r->file),
                                   .if_match = with_tag(r->if_match, r->file),
                                   .if_none_match = with_tag(r->if_none_match, r->file)};
    struct dsdn_get *get = ask_for(r->file, &ask);
    const struct dsdn_gateway_answer *a = answer_of(get);
    const char *value = with_tag(r->value, r->file);
    if (a->status != r->status || (r->code ? !a->code || strcmp(a->code, r->code) != 0 : a->code != NULL))
        fail_msg("%s: %u %s, not %d", r->what, a->status, a->code ? a->code : "", r->status);
    if (r->header && !strstr(header_of(a, r->header), value))
        fail_msg("%s: %s is \"%s\", not \"%s\"", r->what, r->header, header_of(a, r->header), value);
    if (a->len != r->len) fail_msg("%s: %llu bytes", r->what, (unsigned long long)a->len);
    if (r->code) assert_true(*a->message);
    if (!r->head && !r->code) assert_int_equal(body_of(get, r->len, big + r->from), r->len);
    if (r->status == 304) assert_int_equal(gets(), before); /* no node was asked */
    dsdn_get_free(get);
}

static void every_rule(void **unused)
{
    (void)unused;
    static struct dsdn_gateway_denied denied[2];
    gateway_open(0, 0);
    for (int i = 0; i < 2; i++) {
        memcpy(denied[i].name, files[DENIED + i].hash, 32);
        denied[i].law = i == 1;
    }
    if (memcmp(denied[0].name, denied[1].name, 32) > 0) {
        struct dsdn_gateway_denied first = denied[1];
        denied[1] = denied[0];
        denied[0] = first;
    }
    dsdn_gateway_deny(gateway, denied, 2);
    for (int again = 0; again < 2; again++) /* the second time the first chunks are remembered */
        for (size_t i = 0; i < sizeof rules / sizeof *rules; i++) one_rule(&rules[i]);
    gateway_close();
}

static int status_of_name(const uint8_t name[32])
{
    struct dsdn_gateway_ask ask = {.head = true};
    memcpy(ask.name, name, 32);
    struct dsdn_get *get = dsdn_gateway_get(gateway, &ask, now);
    int status = answer_of(get)->status;
    dsdn_get_free(get);
    return status;
}

/* An uploader chooses the root, so it need not be the hash of the first chunk.  The last name is that of no file. */
static void a_block_of_one_name_hides_the_file_under_all(void **unused)
{
    (void)unused;
    static const uint8_t object[32] = {PAGE + 2, 9}, root[32] = {77}, unknown[32] = {78};
    const uint8_t *names[] = {object, root, files[PAGE].hash, unknown};
    uint8_t entry[32];
    memcpy(dsdn_object_edit_indexed(&state, dsdn_object_find(&state, object))->root, root, 32);
    gateway_open(0, 0);
    for (int i = 0; i < 4; i++)
        for (uint8_t simulated = 0; simulated < 2; simulated++) {
            dsdn_block_entry_of_hash(names[i], entry);
            assert_int_equal(dsdn_table_reserve(&state.tables[dsdn_TABLE_block], 1, NULL), 0);
            dsdn_block_edit(&state, dsdn_block_insert(&state, entry))->simulated = simulated;
            dsdn_state_settle(&state);
            assert_int_equal(status_of_name(object), i < 3 && !simulated ? 451 : 200);
            assert_int_equal(status_of_name(names[i]) == 451, !simulated);
            assert_int_equal(status_of_name(files[SMALL].hash), 200);
            dsdn_block_erase(&state, dsdn_block_find(&state, entry));
        }
    gateway_close();
    memcpy(dsdn_object_edit_indexed(&state, dsdn_object_find(&state, object))->root, files[PAGE].hash, 32);
    dsdn_state_settle(&state);
}

static void denying_one_name_hides_the_file_under_all(void **unused)
{
    (void)unused;
    static const uint8_t object[32] = {PAGE + 2, 9}, root[32] = {77};
    const uint8_t *names[] = {object, root, files[PAGE].hash};
    struct dsdn_gateway_denied denied = {.law = true};
    memcpy(dsdn_object_edit_indexed(&state, dsdn_object_find(&state, object))->root, root, 32);
    dsdn_state_settle(&state);
    gateway_open(0, 0);
    for (int i = 0; i < 3; i++) {
        memcpy(denied.name, names[i], 32);
        dsdn_gateway_deny(gateway, &denied, 1);
        assert_int_equal(status_of_name(object), 451);
        assert_int_equal(status_of_name(files[SMALL].hash), 200);
    }
    gateway_close();
    memcpy(dsdn_object_edit_indexed(&state, dsdn_object_find(&state, object))->root, files[PAGE].hash, 32);
    dsdn_state_settle(&state);
}

static void a_denied_file_reserves_no_memory(void **unused)
{
    (void)unused;
    static const uint8_t object[32] = {LARGE + 2, 9};
    struct dsdn_gateway_denied denied = {.law = false};
    memcpy(denied.name, files[LARGE].hash, 32);
    gateway_open(0, 0);
    dsdn_gateway_deny(gateway, &denied, 1);
    assert_int_equal(status_of_name(object), 410);
    assert_int_equal(status_of_name(files[SMALL].hash), 200);
    gateway_close();
}

static void head_reads_the_first_chunk_alone(void **unused)
{
    (void)unused;
    gateway_open(0, 0);
    struct dsdn_get *get = ask_for(LARGE, &(struct dsdn_gateway_ask){.head = true});
    assert_int_equal(answer_of(get)->status, 200);
    for (int i = 0; i < 10; i++) turn();
    assert_int_equal(gets(), 1);
    dsdn_get_free(get);
    gateway_close();
}

static void not_modified_has_the_size_once_it_is_known(void **unused)
{
    (void)unused;
    gateway_open(0, 0);
    for (int i = 0; i < 3; i++) {
        struct dsdn_get *get = ask_for(LARGE, &(struct dsdn_gateway_ask){.head = true, .if_none_match = i == 1 ? NULL : "*"});
        const struct dsdn_gateway_answer *a = answer_of(get);
        if (i != 1) assert_int_equal(a->size, i ? BIG : DSDN_GET_SIZE_UNKNOWN);
        dsdn_get_free(get);
    }
    gateway_close();
}

static void assert_range(const char *header, uint64_t size, enum dsdn_http_range kind, uint64_t from, uint64_t end)
{
    uint64_t got_from = 0, got_len = 0;
    enum dsdn_http_range got = dsdn_http_range(header, size, &got_from, &got_len);
    if (got != kind || (kind == DSDN_RANGE_PART && (got_from != from || got_len != end - from)))
        fail_msg("%s of %d bytes: kind %d, %d bytes from %d", header, (int)size, got, (int)got_len, (int)got_from);
}

/* Every range of every form around the ends of small files. */
static void range_boundaries(void **unused)
{
    (void)unused;
    char header[40];
    for (unsigned size = 0; size < 5; size++)
        for (unsigned a = 0; a < size + 3; a++) {
            enum dsdn_http_range kind = a < size ? DSDN_RANGE_PART : DSDN_RANGE_BEHIND;
            snprintf(header, sizeof header, "bytes=%u-", a);
            assert_range(header, size, kind, a, size);
            for (unsigned b = 0; b < size + 3; b++) {
                snprintf(header, sizeof header, "bytes=%u-%u", a, b);
                assert_range(header, size, b < a ? DSDN_RANGE_WHOLE : kind, a, b < size ? b + 1 : size);
            }
            snprintf(header, sizeof header, "bytes=-%u", a);
            kind = !a ? DSDN_RANGE_BEHIND : size ? DSDN_RANGE_PART : DSDN_RANGE_WHOLE;
            assert_range(header, size, kind, a < size ? size - a : 0, size);
        }
}

/* ---- the order of choice ---- */

/* Adds a public object that is called `name`, with its first chunk on one node. */
static uint32_t namesake(struct dsdn_state *s, const uint8_t name[32], uint8_t key, uint64_t declared_ms,
                         uint32_t node, uint8_t replica_state)
{
    const uint8_t object[32] = {key, 1}, chunk_key[32] = {key, 2};
    uint32_t chunk = world_chunk(s, object, chunk_key, 3), row = dsdn_object_find(s, object);
    memcpy(dsdn_chunk_edit(s, chunk)->content, name, 32);
    world_replica(s, chunk, node, replica_state);
    struct dsdn_row_object *o = dsdn_object_edit_indexed(s, row);
    o->visibility = 1;
    o->declared_ms = declared_ms;
    memcpy(o->root, name, 32);
    dsdn_state_settle(s);
    return row;
}

/* Two objects of one name that differ in one respect, with everything that counts for less against the winner. */
static void the_first_live_namesake_is_served(void **unused)
{
    (void)unused;
    enum { LIVE = DSDN_REPLICA_LIVE, LOST = DSDN_REPLICA_SUSPECT };
    static const struct {
        uint8_t key, declared_ms, replica, deleted, enc;
    } pairs[][2] = {{{2, 10, LIVE, 0, 0}, {1, 11, LIVE, 0, 0}}, /* the older one */
                    {{1, 10, LIVE, 0, 0}, {2, 11, LIVE, 0, 0}},
                    {{1, 11, LIVE, 0, 0}, {2, 10, LOST, 0, 0}},
                    {{1, 11, LOST, 0, 0}, {2, 10, LIVE, 1, 0}},
                    {{2, 10, LOST, 0, 0}, {1, 11, LOST, 0, 0}},  /* also when neither has a replica */
                    {{1, 10, LIVE, 0, 0}, {2, 10, LIVE, 0, 0}},  /* of one age, the lower key */
                    {{2, 11, LIVE, 0, 0}, {1, 10, LOST, 0, 0}},  /* one that can be read */
                    {{2, 11, LOST, 0, 0}, {1, 10, LIVE, 1, 0}},  /* one that is not deleted */
                    {{2, 11, LOST, 0, 0}, {1, 10, LIVE, 0, 1}}}; /* one that is public */
    const uint8_t name[32] = {77};
    for (size_t i = 0; i < 2 * (sizeof pairs / sizeof *pairs); i++) {
        static struct dsdn_state s;
        struct spot spot = spot_of(1, 1);
        uint32_t rows[2], found;
        world_begin(&s, 5);
        uint32_t node = world_node(&s, &spot);
        for (size_t turn_no = 0; turn_no < 2; turn_no++) { /* each pair in both orders of insertion */
            size_t k = turn_no ^ (i & 1);
            rows[k] = namesake(&s, name, pairs[i / 2][k].key, pairs[i / 2][k].declared_ms, node, pairs[i / 2][k].replica);
            dsdn_object_edit(&s, rows[k])->deleted = pairs[i / 2][k].deleted;
            dsdn_object_edit(&s, rows[k])->enc = pairs[i / 2][k].enc;
        }
        assert_int_equal(dsdn_find_file(&s, name, NULL, &found), DSDN_FOUND_FILE);
        if (found != rows[0]) fail_msg("pair %zu: the other object is served", i / 2);
        dsdn_state_free(&s);
    }
}

/* The gateway's own zone, then a zone with a longer common beginning, then any other; a lost replica last. */
static void holders_in_order(void **unused)
{
    (void)unused;
    static const char *const zones[] = {"eu-1", "eu-10", "eu-2", "us-1", "eu-1"};
    enum { CNT = sizeof zones / sizeof *zones };
    static struct dsdn_state s;
    struct spot spots[CNT];
    uint32_t rows[CNT];
    world_begin(&s, 5);
    for (uint32_t i = 0; i < CNT; i++) {
        spots[i] = spot_of(i, 0);
        snprintf(spots[i].zone, sizeof spots[i].zone, "%s", zones[i]);
        rows[i] = world_node(&s, &spots[i]);
    }
    for (uint8_t round = 0; round < 20; round++) { /* ties are broken by the chunk's key */
        uint8_t key[32], holders[DSDN_CLIENT_HOLDERS][32];
        id_of(100u + round, key);
        uint32_t chunk = world_chunk(&s, key, key, CNT);
        for (uint32_t i = 0; i < CNT; i++) {
            uint32_t k = (i + round) % CNT;
            world_replica(&s, chunk, rows[k], k == CNT - 1 ? DSDN_REPLICA_SUSPECT : DSDN_REPLICA_LIVE);
        }
        assert_int_equal(dsdn_find_holders(&s, chunk, "eu-1", holders), CNT);
        for (uint32_t i = 0; i < CNT; i++) assert_memory_equal(holders[i], spots[i].id, 32);
    }
    dsdn_state_free(&s);
}

enum { CHOICES = 800, CHOSEN = 4 };

/* Nodes 0 and 1 share a zone.  Node 1 has four times the minimum stake, and node 2 is a data center.  reversed: the rows are numbered
 * the other way round, as they may be after a start from a checkpoint. */
static void choose_in_world(bool reversed, const char *zone, bool own_node, uint8_t order[CHOICES][CHOSEN])
{
    static struct dsdn_state s;
    uint32_t rows[CHOSEN];
    world_begin(&s, 5);
    for (uint32_t n = 0; n < CHOSEN; n++) {
        uint32_t i = reversed ? CHOSEN - 1 - n : n;
        const struct spot spot = spot_of(i, i ? i : 1);
        uint8_t key[64] = {[32] = (uint8_t)(i + 1)};
        struct dsdn_row_node *node = dsdn_node_edit_indexed(&s, rows[i] = world_node(&s, &spot));
        node->node_class = i == 2;
        node->operator[0] = key[32];
        memcpy(key, spot.id, 32);
        room(&s, dsdn_TABLE_stake);
        struct dsdn_row_stake *stake = dsdn_stake_edit(&s, dsdn_stake_insert(&s, key));
        stake->role = DSDN_NODE_ROLE_STORAGE;
        stake->amount = dsdn_stake_minimum(&s, DSDN_NODE_ROLE_STORAGE, i == 2) * (i == 1 ? 4 : 1);
        assert_int_not_equal(stake->amount, 0);
        dsdn_state_settle(&s);
    }
    for (uint32_t c = 0; c < CHOICES; c++) {
        uint8_t key[32], holders[DSDN_CLIENT_HOLDERS][32];
        id_of(100u + c, key);
        uint32_t chunk = world_chunk(&s, key, key, CHOSEN);
        dsdn_object_edit_indexed(&s, dsdn_chunk_at(&s, chunk)->object)->owner[0] = own_node ? 3 : 99;
        for (uint32_t n = 0; n < CHOSEN; n++) world_replica(&s, chunk, rows[reversed ? CHOSEN - 1 - n : n], DSDN_REPLICA_LIVE);
        assert_int_equal(dsdn_find_holders(&s, chunk, zone, holders), CHOSEN);
        for (uint32_t at = 0; at < CHOSEN; at++)
            for (uint8_t i = 0; i < CHOSEN; i++)
                if (dsdn_equal32(holders[at], dsdn_node_at(&s, rows[i])->id)) order[c][at] = i;
    }
    dsdn_state_free(&s);
}

static void two_gateways_choose_alike(void **unused)
{
    (void)unused;
    static uint8_t one[CHOICES][CHOSEN], other[CHOICES][CHOSEN];
    static const uint32_t weights[CHOSEN] = {1, 3, 2, 1};
    uint32_t first[CHOSEN] = {0};
    choose_in_world(false, NULL, false, one);
    choose_in_world(true, NULL, false, other);
    assert_memory_equal(one, other, sizeof one);
    for (uint32_t c = 0; c < CHOICES; c++) {
        first[one[c][0]]++;
        assert_in_range(one[c][3], 0, 1); /* each zone comes once before one comes again */
    }
    for (uint32_t i = 0; i < CHOSEN; i++) assert_in_range(first[i], CHOICES * weights[i] / 7 - 35, CHOICES * weights[i] / 7 + 35);

    /* The nearest node comes first, unless it belongs to the file's owner. */
    choose_in_world(false, "zone-2", false, one);
    choose_in_world(false, "zone-2", true, other);
    for (uint32_t c = 0; c < CHOICES; c++) assert_true(one[c][0] == 2 && other[c][3] == 2);
}

/* ---- nodes that fail ---- */

static void one_node_is_enough(void **unused)
{
    (void)unused;
    static const enum kind kinds[] = {DEAD, SILENT, WRONG_LEAVES};
    for (size_t k = 0; k < 3; k++)
        for (uint32_t good = 0; good < NODES; good++) {
            gateway_open(0, 0);
            nodes_are(kinds[k]);
            nodes[good].kind = HONEST;
            struct dsdn_get *get = ask_for(LARGE, &(struct dsdn_gateway_ask){.head = false});
            assert_int_equal(answer_of(get)->status, 200);
            assert_int_equal(body_of(get, BIG, big), BIG);
            dsdn_get_free(get);
            gateway_close();
        }
}

/* Before the first byte there is an answer that says what is wrong. */
static void nobody_gives_it(void **unused)
{
    (void)unused;
    static const struct {
        enum kind kind;
        int status;
    } cases[] = {{DEAD, 502}, {SILENT, 504}, {WRONG_LEAVES, 502}};
    for (size_t i = 0; i < 3; i++) {
        gateway_open(0, 0);
        nodes_are(cases[i].kind);
        struct dsdn_get *get = ask_for(SMALL, &(struct dsdn_gateway_ask){.head = false});
        const struct dsdn_gateway_answer *a = answer_of(get);
        assert_int_equal(a->status, cases[i].status);
        assert_string_equal(header_of(a, "Retry-After"), "10");
        assert_non_null(strstr(a->message, "zone-0, "));
        assert_non_null(strstr(a->message, "zone-2"));
        dsdn_get_free(get);
        gateway_close();
    }
}

/* Nobody has to wait until he knows that. */
static void dead_ones_are_told_soon(void **unused)
{
    (void)unused;
    gateway_open(0, 0);
    nodes_are(DEAD);
    for (int i = 0; i < 10; i++) {
        uint64_t since = now;
        struct dsdn_get *get = ask_for(SMALL, &(struct dsdn_gateway_ask){.head = false});
        assert_int_equal(answer_of(get)->status, 502);
        assert_true(now - since < 2000);
        dsdn_get_free(get);
    }
    nodes[1].kind = SILENT; /* it may only be slow */
    struct dsdn_get *get = ask_for(SMALL, &(struct dsdn_gateway_ask){.head = false});
    assert_int_equal(answer_of(get)->status, 504);
    dsdn_get_free(get);
    gateway_close();
}

/* After it the body ends early, with nothing in it that is not the file's. */
static void lost_on_the_way(void **unused)
{
    (void)unused;
    static const enum kind kinds[] = {DEAD, SILENT, WRONG_LEAVES};
    for (size_t i = 0; i < 3; i++) {
        gateway_open(0, 2 << 20); /* little is read ahead */
        struct dsdn_get *get = ask_for(LARGE, &(struct dsdn_gateway_ask){.range = "bytes=300000-"});
        assert_int_equal(answer_of(get)->status, 206);
        nodes_are(kinds[i]);
        uint64_t got = body_of(get, BIG - 300000, big + 300000);
        assert_true(got > 0 && got < BIG - 300000);
        dsdn_get_free(get);
        gateway_close();
    }
}

static void back_in_time(void **unused)
{
    (void)unused;
    gateway_open(0, 0);
    struct dsdn_get *get = ask_for(LARGE, &(struct dsdn_gateway_ask){.head = false});
    assert_int_equal(answer_of(get)->status, 200);
    nodes_are(DEAD);
    for (int i = 0; i < 1500; i++) turn();
    nodes_are(HONEST);
    assert_int_equal(body_of(get, BIG, big), BIG);
    dsdn_get_free(get);
    gateway_close();
}

/* A file that is not what its first chunk says does not end. */
static void whole_files_have_their_hash(void **unused)
{
    (void)unused;
    gateway_open(0, 0);
    struct dsdn_get *get = ask_for(LIE, &(struct dsdn_gateway_ask){.head = false});
    assert_int_equal(answer_of(get)->status, 200);
    assert_true(body_of(get, BIG - 1, big) < BIG - 1);
    dsdn_get_free(get);
    gateway_close();
}

/* What was proven once is not hashed again; other chunks in its place are. */
static void other_chunks_are_found_out(void **unused)
{
    (void)unused;
    gateway_open(0, 0);
    for (int i = 0; i < 2; i++) {
        struct dsdn_get *get = ask_for(LARGE, &(struct dsdn_gateway_ask){.head = false});
        assert_int_equal(answer_of(get)->status, 200);
        assert_int_equal(body_of(get, BIG, big), BIG);
        dsdn_get_free(get);
    }
    /* The last chunk of the file becomes one with a byte more in front, as an owner could declare it. */
    const uint8_t object[32] = {LARGE + 2, 9};
    uint32_t row = dsdn_query_chunk(&state, dsdn_object_find(&state, object), 3);
    struct dsdn_row_chunk *k = dsdn_chunk_edit(&state, row);
    struct stored *c = chunks;
    while (!dsdn_equal32(c->key, k->chunk)) c++;
    const struct stored before = *c;
    uint8_t *other = malloc(c->size);
    assert_non_null(other);
    memcpy(other, c->bytes, c->size);
    other[0] ^= 1;
    c->bytes = other;
    for (uint32_t i = 0; i < dsdn_leaves(c->size); i++)
        dsdn_leaf_hash(other + (size_t)i * DSDN_LEAF_BYTES, dsdn_leaf_size(c->size, i), c->hashes[i]);
    dsdn_leaves_root(c->hashes[0], dsdn_leaves(c->size), c->root);
    memcpy(k->leaf_root, c->root, 32);
    struct dsdn_get *get = ask_for(LARGE, &(struct dsdn_gateway_ask){.head = false});
    assert_int_equal(answer_of(get)->status, 200);
    static uint8_t room[100000];
    uint64_t at = 0;
    ssize_t got;
    while (at < BIG && (got = dsdn_get_read(get, room, sizeof room, now)) != DSDN_GET_BREAK) {
        if (got == DSDN_GET_WAIT) turn();
        at += (uint64_t)got;
    }
    assert_true(at < BIG);
    dsdn_get_free(get);
    *c = before;
    memcpy(k->leaf_root, c->root, 32);
    free(other);
    gateway_close();
}

/* The nearest node serves, here the one of our own zone. */
static void near_ones_first(void **unused)
{
    (void)unused;
    gateway_open(0, 0);
    struct dsdn_get *get = ask_for(SMALL, &(struct dsdn_gateway_ask){.head = false});
    answer_of(get);
    assert_int_equal(nodes[1].gets, 1);
    assert_int_equal(gets(), 1);
    dsdn_get_free(get);
    gateway_close();
}

/* ---- limits ---- */

/* Rows that a search reads: those whose first chunk is there are given none, so that the search would find
 * them. */
static void namesakes_cost_a_bounded_search(void **unused)
{
    (void)unused;
    enum { MANY = 200000, ROUNDS = 2000 };
    struct dsdn_state *s = &state;
    struct dsdn_error error;
    uint32_t row, first = s->tables[dsdn_TABLE_object].row_end;
    uint64_t seed = 3;
    assert_int_equal(dsdn_find_file(s, files[LARGE].hash, NULL, &row), DSDN_FOUND_FILE);
    assert_int_equal(dsdn_table_reserve(&s->tables[dsdn_TABLE_object], MANY, &error), 0);
    for (uint32_t i = 0; i < MANY; i++) { /* half are called so, half begin alike */
        uint8_t key[32] = {0};
        for (int at = 0; at < 32; at += 8) dsdn_store64(key + at, test_random(&seed));
        struct dsdn_row_object *o = dsdn_object_edit_indexed(s, dsdn_object_insert(s, key));
        memcpy(o->root, files[LARGE].hash, 32);
        o->root[31] ^= i & 1;
        o->visibility = 1;
        o->declared_ms = 1000 + i;
    }
    dsdn_state_settle(s);
    clock_t begun = clock();
    for (int i = 0; i < ROUNDS; i++) {
        assert_int_equal(dsdn_find_file(s, files[LARGE].hash, NULL, &row), DSDN_FOUND_FILE);
        assert_true(row < first);
    }
    /* All rows would take minutes: no machine is so slow, or so fast. */
    assert_true(clock() - begun < 10 * CLOCKS_PER_SEC);
}

static int status_from(const uint8_t address[16])
{
    struct dsdn_gateway_ask ask = {.head = true};
    memcpy(ask.address, address, 16);
    struct dsdn_get *get = ask_for(SMALL, &ask);
    const struct dsdn_gateway_answer *a = answer_of(get);
    int status = a->status;
    if (status == 429) assert_in_range(strtoul(header_of(a, "Retry-After"), NULL, 10), 1, 60);
    dsdn_get_free(get);
    return status;
}

static void a_hundred_in_a_minute(void **unused)
{
    (void)unused;
    static const uint8_t v4[16] = {[10] = 255, 255, 192, 0, 2, 1}, next[16] = {[10] = 255, 255, 192, 0, 2, 2};
    uint8_t v6[16] = {0x20, 1, 0xd, 0xb8};
    gateway_open(100, 0);
    for (int i = 0; i < 100; i++) assert_int_equal(status_from(v4), 200);
    assert_int_equal(status_from(v4), 429);
    assert_int_equal(status_from(next), 200);
    now += 60000;
    assert_int_equal(status_from(v4), 200);
    for (int i = 0; i < 101; i++) { /* one customer has all of a /64 */
        v6[15] = (uint8_t)i;
        assert_int_equal(status_from(v6), i < 100 ? 200 : 429);
    }
    gateway_close();
}

static void a_minute_ends_to_the_millisecond(void **unused)
{
    (void)unused;
    static const uint8_t address[16] = {[10] = 255, 255, 192, 0, 2, 1};
    uint32_t wait_s;
    gateway_open(1, 0);
    assert_true(dsdn_gateway_admit(gateway, address, 1000, &wait_s));
    assert_false(dsdn_gateway_admit(gateway, address, 1000, &wait_s));
    assert_int_equal(wait_s, 60);
    assert_false(dsdn_gateway_admit(gateway, address, 60999, &wait_s));
    assert_int_equal(wait_s, 1);
    assert_true(dsdn_gateway_admit(gateway, address, 61000, &wait_s));
    gateway_close();
}

/* Many readers share the memory; who does not fit is told so, and all others get their file. */
static void memory(void **unused)
{
    (void)unused;
    struct dsdn_get *open[8];
    struct dsdn_gateway_counts counts;
    gateway_open(0, 3 << 20);
    for (int i = 0; i < 8; i++) open[i] = ask_for(LARGE, &(struct dsdn_gateway_ask){.head = false});
    for (int i = 0; i < 8; i++) assert_int_equal(answer_of(open[i])->status, i < 6 ? 200 : 503);
    for (int i = 0; i < 50; i++) turn();
    dsdn_gateway_counts(gateway, &counts);
    assert_true(counts.memory <= 3 << 20);
    for (int i = 0; i < 6; i++) assert_int_equal(body_of(open[i], BIG, big), BIG);
    for (int i = 0; i < 8; i++) dsdn_get_free(open[i]);
    gateway_close();
}

/* The log does not compare an object's size or erasure code with what its chunks hold. */
static void a_wrong_declaration_does_not_avoid_the_memory_limit(void **unused)
{
    (void)unused;
    uint32_t object = dsdn_object_find(&state, (uint8_t[32]){LARGE + 2, 9}),
             first = dsdn_query_chunk(&state, object, 0);
    for (uint8_t coded = 0; coded < 2; coded++) {
        struct dsdn_get *open[8];
        uint32_t refused = 0;
        gateway_open(0, 3 << 20);
        if (coded) assert_int_equal(status_of_name(files[LARGE].hash), 200);
        dsdn_object_edit(&state, object)->size = 1;
        dsdn_chunk_edit(&state, first)->ec_k = coded;
        dsdn_chunk_edit(&state, first)->ec_n = (uint8_t)(coded * dsdn_object_at(&state, object)->chunk_count);
        for (int i = 0; i < 8; i++) open[i] = ask_for(LARGE, &(struct dsdn_gateway_ask){.head = false});
        dsdn_object_edit(&state, object)->size = BIG;
        dsdn_chunk_edit(&state, first)->ec_k = 0;
        dsdn_chunk_edit(&state, first)->ec_n = 0;
        for (int i = 0; i < 8; i++) refused += answer_of(open[i])->status == 503;
        for (int i = 0; i < 8; i++) dsdn_get_free(open[i]);
        gateway_close();
        assert_int_equal(refused, 2);
    }
}

/* All requests begin before the manifest shows that the file has more chunks. */
static void a_burst_with_a_wrong_erasure_code_keeps_to_the_memory_limit(void **unused)
{
    static const struct {
        uint32_t rate, served;
    } cases[] = {{0, 6}, {100, 3}};
    uint32_t object = dsdn_object_find(&state, (uint8_t[32]){LARGE + 2, 9}),
             first = dsdn_query_chunk(&state, object, 0);
    (void)unused;
    for (size_t c = 0; c < sizeof cases / sizeof *cases; c++) {
        struct dsdn_get *open[8];
        uint32_t served = 0;
        gateway_open(cases[c].rate, (3 << 20) + 8192);
        dsdn_chunk_edit(&state, first)->ec_k = 1;
        dsdn_chunk_edit(&state, first)->ec_n = (uint8_t)dsdn_object_at(&state, object)->chunk_count;
        for (int i = 0; i < 8; i++) open[i] = ask_for(LARGE, &(struct dsdn_gateway_ask){.head = false});
        dsdn_chunk_edit(&state, first)->ec_k = 0;
        dsdn_chunk_edit(&state, first)->ec_n = 0;
        for (int i = 0; i < 8; i++) served += answer_of(open[i])->status != 503;
        for (int i = 0; i < 8; i++) dsdn_get_free(open[i]);
        gateway_close();
        assert_int_equal(served, cases[c].served);
    }
}

/* A request keeps a cached manifest in memory, whatever size the log gives it. */
static void a_cached_file_is_charged_its_real_size(void **unused)
{
    uint32_t first = dsdn_query_chunk(&state, dsdn_object_find(&state, (uint8_t[32]){SMALL + 2, 9}), 0);
    uint32_t size = dsdn_chunk_at(&state, first)->size, served = 0;
    struct dsdn_get *open[4];
    (void)unused;
    gateway_open(0, (size_t)6 * size);
    assert_int_equal(status_of_name(files[SMALL].hash), 200);
    dsdn_chunk_edit(&state, first)->size = 1;
    for (int i = 0; i < 4; i++) open[i] = ask_for(SMALL, &(struct dsdn_gateway_ask){.head = false});
    dsdn_chunk_edit(&state, first)->size = size;
    for (int i = 0; i < 4; i++) served += answer_of(open[i])->status == 200;
    for (int i = 0; i < 4; i++) dsdn_get_free(open[i]);
    gateway_close();
    assert_int_equal(served, 3);
}

/* Who opens many files and does not read them leaves as much to all others as he has. */
static void a_greedy_address(void **unused)
{
    (void)unused;
    struct dsdn_get *open[9];
    gateway_open(100, 4 << 20);
    for (int i = 0; i < 9; i++) {
        struct dsdn_gateway_ask ask = {.address = {[10] = 255, 255, 192, 0, 2, i < 7 ? 1 : 2}};
        open[i] = ask_for(LARGE, &ask);
        assert_int_equal(answer_of(open[i])->status, i < 4 || i >= 7 ? 200 : 503);
    }
    assert_int_equal(body_of(open[7], BIG, big), BIG);
    for (int i = 0; i < 9; i++) dsdn_get_free(open[i]);
    gateway_close();
}

static void types(void **unused)
{
    (void)unused;
    static const struct {
        const char *name, *type, *expected;
        bool acts;
    } rows[] = {{"a.PNG", "", "image/png", false},
                {"a.svg", "", "image/svg+xml", true},
                {"a.png", "IMAGE/SVG+XML", "IMAGE/SVG+XML", true},
                {"a", "", "application/octet-stream", false},
                {"a.png", "text/plainer", "text/plainer", true},
                {"a.png", "text/plain;charset=x", "text/plain;charset=x", false},
                {"a.xhtml", "application/xhtml+xml", "application/xhtml+xml", true},
                {"a", "image/x+xml", "image/x+xml", true},
                {"a", "video/mp4+xml", "video/mp4+xml", true},
                {"a", "font/unheard-of", "font/unheard-of", true},
                {"a", "image/png;a=b,text/html", "image/png", false},
                {"a", "text/plain ; a=\"b\", text/html", "text/plain", false},
                {"a", "text/html;a=b,image/png", "text/html", true},
                {"a", "image/png,text/html", "application/octet-stream", false},
                {"a", "Multipart/X-Mixed-Replace; boundary=b", "application/octet-stream", false},
                {"a", "Video/MP4; codecs=avc1", "Video/MP4; codecs=avc1", false},
                {"a.txt", "no type", "text/plain; charset=utf-8", false},
                {"a.txt", "text/", "text/plain; charset=utf-8", false}};
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        struct dsdn_file f = {.size = 0};
        char out[DSDN_HTTP_TYPE_MAX];
        strcpy(f.name, rows[i].name);
        strcpy(f.type, rows[i].type);
        assert_int_equal(dsdn_http_type(&f, out), rows[i].acts);
        assert_string_equal(out, rows[i].expected);
    }
}

static int setup(void **unused)
{
    (void)unused;
    uint64_t seed = 1;
    assert_int_equal(dsdn_sign_self_test(NULL), 0);
    big = malloc(BIG + 8);
    assert_non_null(big);
    for (size_t i = 0; i < BIG; i += 8) dsdn_store64(big + i, test_random(&seed));
    world_begin(&state, 5);
    for (uint32_t i = 0; i < NODES; i++) {
        const uint8_t secret[32] = {(uint8_t)(i + 1)};
        struct spot spot = spot_of(i, i);
        dsdn_sign_key_from_seed(&nodes[i].key, secret);
        memcpy(spot.id, nodes[i].key.public_key, 32);
        node_rows[i] = world_node(&state, &spot);
        nodes[i].store =
            (struct dsdn_transfer_store){.self = &nodes[i], .leaves = store_leaves, .read = store_read};
    }
    for (int i = 0; i < UNKNOWN; i++) file_add(&files[i], (uint8_t)(i + 2));
    /* Somebody calls other bytes as the large file is called, and did so before. */
    struct file impostor = files[SMALL];
    file_add(&impostor, 1);
    memcpy(dsdn_object_edit(&state, dsdn_object_find(&state, (uint8_t[32]){1, 9}))->root, files[LARGE].hash,
           32);
    return 0;
}

static void chunks_that_change_during_a_response_prove_nothing(void **unused)
{
    (void)unused;
    uint8_t *root =
        dsdn_chunk_edit(&state,
                        dsdn_query_chunk(&state, dsdn_object_find(&state, (uint8_t[32]){LARGE + 2, 9}), 1))
            ->leaf_root;
    gateway_open(0, 0);
    for (int round = 0; round < 4;
         round++) { /* only the third proves the file, so only the fourth is not hashed */
        struct dsdn_get *get = ask_for(LARGE, &(struct dsdn_gateway_ask){.head = false});
        assert_int_equal(answer_of(get)->status, 200);
        uint64_t at = body_of(get, CHUNK_BYTES, big);
        *root ^= round != 2;
        assert_int_equal(at + body_of(get, BIG - at, big + at) == BIG, round < 3);
        *root ^= round != 2;
        dsdn_get_free(get);
    }
    gateway_close();
}

static void requests_end_in_any_order(void **unused)
{
    (void)unused;
    struct dsdn_get *get[3];
    gateway_open(0, 0);
    nodes_are(SILENT);
    for (int i = 0; i < 3; i++) get[i] = ask_for(SMALL, &(struct dsdn_gateway_ask){.head = false});
    dsdn_get_free(get[1]);
    dsdn_get_free(get[0]);
    assert_true(answer_of(get[2])->status >= 502);
    dsdn_get_free(get[2]);
    gateway_close();
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_rule),
        cmocka_unit_test(a_block_of_one_name_hides_the_file_under_all),
        cmocka_unit_test(denying_one_name_hides_the_file_under_all),
        cmocka_unit_test(a_denied_file_reserves_no_memory),
        cmocka_unit_test(head_reads_the_first_chunk_alone),
        cmocka_unit_test(not_modified_has_the_size_once_it_is_known),
        cmocka_unit_test(range_boundaries),
        cmocka_unit_test(the_first_live_namesake_is_served),
        cmocka_unit_test(holders_in_order),
        cmocka_unit_test(a_minute_ends_to_the_millisecond),
        cmocka_unit_test(one_node_is_enough),
        cmocka_unit_test(nobody_gives_it),
        cmocka_unit_test(dead_ones_are_told_soon),
        cmocka_unit_test(lost_on_the_way),
        cmocka_unit_test(back_in_time),
        cmocka_unit_test(whole_files_have_their_hash),
        cmocka_unit_test(other_chunks_are_found_out),
        cmocka_unit_test(near_ones_first),
        cmocka_unit_test(two_gateways_choose_alike),
        cmocka_unit_test(a_hundred_in_a_minute),
        cmocka_unit_test(memory),
        cmocka_unit_test(a_greedy_address),
        cmocka_unit_test(a_wrong_declaration_does_not_avoid_the_memory_limit),
        cmocka_unit_test(types),
        cmocka_unit_test(namesakes_cost_a_bounded_search),
        cmocka_unit_test(a_burst_with_a_wrong_erasure_code_keeps_to_the_memory_limit),
        cmocka_unit_test(a_cached_file_is_charged_its_real_size),
        cmocka_unit_test(chunks_that_change_during_a_response_prove_nothing),
        cmocka_unit_test(requests_end_in_any_order)};
    return cmocka_run_group_tests(tests, setup, NULL);
}

/* gateway_rig.h: a gateway on a state with files of every kind, and nodes that serve them.  Client and
 * servers are the real ones; frames go from one to the other in memory. */
#ifndef DSDN_TESTS_STORAGE_GATEWAY_RIG_H
#define DSDN_TESTS_STORAGE_GATEWAY_RIG_H

#include "tests/support/placement_world.h"

#include "products/storage/files/format/format.h"
#include "roles/blocklist/queries.h"
#include "roles/chain/queries.h"
#include "roles/storage/chunk.h"
#include "roles/storage/queries.h"
#include "sinks/transfer/find.h"
#include "products/storage/gateway/gateway.h"
#include "net/server/file_headers.h"
#include "sinks/transfer/server.h"

#include <time.h>

enum { NODES = 3, BIG = (5 << 19) + 77, CHUNK_BYTES = 1 << 20, CHUNKS = 64 };
static const uint8_t genesis[32] = {1};

struct stored {
    uint8_t key[32], content[32], root[32], hashes[DSDN_LEAVES_MAX][32];
    uint8_t *bytes;
    uint32_t size;
    bool is_lost; /* not even a former holder has it */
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

static inline const struct stored *chunk_find(const uint8_t key[32])
{
    for (uint32_t i = 0; i < chunk_cnt; i++)
        if (!chunks[i].is_lost && dsdn_equal32(chunks[i].key, key)) return &chunks[i];
    return NULL;
}

static inline int store_leaves(void *self, const uint8_t key[32], uint8_t (*hashes)[32], uint32_t *cnt)
{
    const struct stored *c = chunk_find(key);
    (void)self;
    if (!c) return DSDN_E_NOT_FOUND;
    *cnt = dsdn_leaves(c->size);
    memcpy(hashes, c->hashes, (size_t)*cnt * 32);
    return 0;
}

static inline int store_read(void *self, const uint8_t key[32], uint32_t leaf, uint8_t *bytes, uint32_t *len,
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

static inline void chunk_add(struct file *f, const uint8_t object[32], uint8_t *bytes, uint32_t size)
{
    struct stored *c = &chunks[chunk_cnt];
    uint32_t leaves = dsdn_leaves(size);
    *c = (struct stored){
        .bytes = bytes, .size = size, .key = {(uint8_t)(++chunk_cnt), 7}, .is_lost = f->stray};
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

static inline void file_add(struct file *f, uint8_t number)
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

static inline const struct dsdn_state *state_of(void *self)
{
    (void)self;
    return &state;
}

static inline void on_more(void *self, void *user)
{
    (void)self, (void)user;
    more_cnt++;
}

static inline void send_out(const struct dsdn_client_out *out)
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

static inline void drain(void)
{
    struct dsdn_client_out out;
    while (dsdn_client_next(client, now, &out))
        if (out.what == DSDN_CLIENT_SEND)
            send_out(&out);
        else if (out.what != DSDN_CLIENT_CANCEL)
            dsdn_gateway_take(gateway, &out, now);
}

/* Everything that can happen now, and then 10 ms go by. */
static inline void turn(void)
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

static inline const struct dsdn_gateway_answer *answer_of(const struct dsdn_get *get)
{
    for (int i = 0; i < 10000 && !dsdn_get_answer(get); i++) turn();
    const struct dsdn_gateway_answer *a = dsdn_get_answer(get);
    assert_non_null(a);
    return a;
}

static inline const char *header_of(const struct dsdn_gateway_answer *a, const char *name)
{
    for (uint32_t i = 0; a->headers[i].name; i++)
        if (strcmp(a->headers[i].name, name) == 0) return a->headers[i].value;
    return "";
}

/* Reads a body; returns how many bytes came before its end, or before it broke. */
static inline uint64_t body_of(struct dsdn_get *get, uint64_t len, const uint8_t *expected)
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

static inline struct dsdn_get *ask_for(int file, const struct dsdn_gateway_ask *like)
{
    struct dsdn_gateway_ask ask = *like;
    memcpy(ask.name, files[file].hash, 32);
    struct dsdn_get *get = dsdn_gateway_get(gateway, &ask, now);
    assert_non_null(get);
    return get;
}

static inline void gateway_open(uint32_t rate, size_t memory)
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

static inline void gateway_close(void)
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

static inline uint32_t gets(void)
{
    uint32_t sum = 0;
    for (uint32_t i = 0; i < NODES; i++) sum += nodes[i].gets;
    return sum;
}

static inline int status_of_name(const uint8_t name[32])
{
    struct dsdn_gateway_ask ask = {.head = true};
    memcpy(ask.name, name, 32);
    struct dsdn_get *get = dsdn_gateway_get(gateway, &ask, now);
    int status = answer_of(get)->status;
    dsdn_get_free(get);
    return status;
}

static inline int setup(void **unused)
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

#endif

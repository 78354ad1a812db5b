/* files_util.h: a network that stores files, in memory: the real reducers and placement (roles_util.h), nodes
 * that keep bytes and prove them, and the tables of functions by which uploads and downloads reach it.  What
 * they start ends when the test says so.  Static functions only. */
#ifndef DSDN_TESTS_FILES_UTIL_H
#define DSDN_TESTS_FILES_UTIL_H

#include "tests/support/io_fault.h"
#undef must /* roles_util.h has its own */

#include "tests/support/roles_util.h"

#include "log/chunk_tree.h"
#include "products/storage/files/download.h"
#include "products/storage/files/seen.h"
#include "products/storage/files/upload.h"

enum { HELD = 512, FLIGHT = 16, BUNDLES = 64 };

struct net {
    struct world *w;
    int nodes;    /* Active */
    struct held { /* bytes that a node confirmed; the others copy them */
        uint8_t object[32], *bytes, *hashes;
        struct dsdn_file_chunk chunk;
        uint32_t leaf_cnt;
    } held[HELD];
    uint32_t held_cnt;
    struct { /* bundles on their way */
        uint8_t *bytes;
        size_t len;
    } bundle[BUNDLES];
    uint32_t bundle_cnt, bundles_lost; /* so many are still to be lost */
    uint64_t nonce;
    struct dsdn_upload_parcel parcel[FLIGHT];
    struct dsdn_download_want want[FLIGHT];
    const struct person *silent; /* a node that answers nobody; NULL: none */
    uint32_t in_vain;            /* parcels for it */
    uint32_t parcel_cnt, want_cnt, sent, failures, fetched; /* failures: so many sends are still to fail ... */
    int failure; /* ... with this code; 0: IO */
    uint8_t rf, uploading[32], object[32];                  /* the object that is read */
    uint32_t object_row;
    /* The source file. */
    uint8_t *file;
    uint64_t size, now_ms, reads, change_at, seed;
    /* What a lying holder does to fetched leaves; returns the code of the fetch. */
    int (*lie)(struct net *n, const struct dsdn_download_want *w);
    uint8_t *got; /* what was downloaded */
    uint64_t got_len;
    uint32_t again, liar; /* writes to put off; the chunk that is lied about */
};

static inline struct net *net_new(int nodes, uint64_t size, uint64_t seed)
{
    static const char *const zones[] = {"a", "b", "c", "d"};
    struct net *n = calloc(1, sizeof *n);
    n->w = world_with((struct world_options){.version = 2});
    n->nodes = nodes;
    for (int i = 0; i < nodes; i++) active_node(n->w, i, zones[i % 4]);
    n->size = size;
    n->seed = seed + 1;
    n->file = malloc(size + 1);
    for (uint64_t i = 0; i < size; i++) n->file[i] = (uint8_t)(test_random(&n->seed) >> 32);
    n->got = malloc(size + 1);
    n->rf = 3;
    return n;
}

static inline void net_free(struct net *n)
{
    for (uint32_t i = 0; i < n->held_cnt; i++) free(n->held[i].bytes), free(n->held[i].hashes);
    for (uint32_t i = 0; i < n->bundle_cnt; i++) free(n->bundle[i].bytes);
    world_free(n->w);
    free(n->file);
    free(n->got);
    free(n);
}

static inline const struct held *held_of(const struct net *n, const uint8_t content[32])
{
    for (uint32_t i = 0; i < n->held_cnt; i++)
        if (dsdn_equal32(n->held[i].chunk.content, content)) return &n->held[i];
    return NULL;
}

/* ---- the log goes on ---- */

static inline void net_event(struct net *n, struct person *author, int event, const void *e)
{
    uint8_t payload[4096];
    uint32_t len;
    const struct dsdn_event_desc *desc = &dsdn_event_table.events[event];
    must(dsdn_event_encode(desc, event_version(n->w, desc), e, payload, sizeof payload, &len, &error));
    if (author) author->nonce++;
    bundle_add(n->w, author, event, payload, len);
}

static inline void net_apply(struct net *n)
{
    n->w->time_ms += 1000;
    batch_apply(n->w, false);
    for (uint32_t i = 0; i < n->w->prepared.op_cnt; i++) {
        dsdn_outcome o = n->w->prepared.outcomes[i];
        if (DSDN_OUTCOME_NUMBER(o) != DSDN_OUTCOME_OK && DSDN_OUTCOME_NUMBER(o) != DSDN_OUTCOME_NO_EFFECT)
            expect_result(o, OK);
    }
}

/* The authority assigns what the plan says. */
static inline void net_assign(struct net *n)
{
    struct dsdn_state *s = state(n->w);
    const struct dsdn_table *t = &s->tables[dsdn_TABLE_chunk];
    for (uint32_t row = 0; row < t->row_end; row++) {
        struct dsdn_placement plan;
        if (!dsdn_table_live(t, row) || dsdn_chunk_to_go(s, row)) continue;
        uint32_t want = dsdn_placement_want(s, row),
                 cnt = want ? dsdn_placement_plan(s, n->w->time_ms, row, want, &plan) : 0;
        for (uint32_t i = 0; i < cnt; i++) {
            const struct dsdn_row_node *node = dsdn_node_at(s, plan.node[i]);
            const struct dsdn_ev_replica_assigned e = {dsdn_chunk_at(s, row)->chunk, node->id,
                                                       text((const char *)dsdn_zone_at(s, node->zone)->name),
                                                       n->w->time_ms + 1000000000};
            net_event(n, NULL, dsdn_EVENT_replica_assigned, &e);
        }
    }
}

/* Nodes prove what they have, or could copy from one that has it. */
static inline void net_prove(struct net *n)
{
    struct dsdn_state *s = state(n->w);
    const struct dsdn_table *t = &s->tables[dsdn_TABLE_replica];
    for (uint32_t row = 0; row < t->row_end; row++) {
        if (!dsdn_table_live(t, row)) continue;
        const struct dsdn_row_replica *r = dsdn_replica_at(s, row);
        const struct dsdn_row_chunk *k = dsdn_chunk_at(s, dsdn_chunk_find(s, r->chunk));
        const struct held *h = held_of(n, dsdn_chunk_content(k));
        if (r->state != DSDN_REPLICA_ASSIGNED || !h) continue;
        uint8_t path[DSDN_TREE_PATH][32];
        uint32_t leaf = dsdn_possession_due(k, r).leaf,
                 cnt = dsdn_leaf_path(h->hashes, h->leaf_cnt, leaf, path);
        const struct dsdn_ev_replica_added e = {
            r->chunk, r->node, k->leaf_root, leaf, {path[0], cnt, 32 * cnt}, {NULL, 0}};
        for (int i = 0; i < n->nodes; i++)
            if (dsdn_equal32(n->w->node[i].key.public_key, r->node))
                net_event(n, &n->w->node[i], dsdn_EVENT_replica_added, &e);
    }
}

/* A few batches: what was submitted, then assignments, then proofs. */
static inline void net_batches(struct net *n)
{
    for (uint32_t i = 0; i < n->bundle_cnt; i++) {
        must(dsdn_batch_builder_bundle(n->w->builder, n->bundle[i].bytes, n->bundle[i].len, &error));
        free(n->bundle[i].bytes);
    }
    n->bundle_cnt = 0;
    net_apply(n);
    net_assign(n);
    net_apply(n);
    net_prove(n);
    net_apply(n);
}

/* ---- for uploads ---- */

static inline int net_size(void *self, uint64_t *size, struct dsdn_error *e)
{
    (void)e;
    *size = ((struct net *)self)->size;
    return 0;
}

static inline int net_read(void *self, uint64_t offset, void *bytes, size_t len, struct dsdn_error *e)
{
    struct net *n = self;
    if (++n->reads == n->change_at) n->file[test_random(&n->seed) % n->size] ^= 1;
    if (offset + len > n->size) return dsdn_fail(e, DSDN_E_TRUNCATED, "the file is shorter");
    memcpy(bytes, n->file + offset, len);
    return 0;
}

static inline int net_look(void *self, const uint8_t object[32], const struct dsdn_file_chunk *chunk,
                           struct dsdn_upload_seen *seen, struct dsdn_error *e)
{
    struct net *n = self;
    (void)e;
    memcpy(n->uploading, object, 32);
    dsdn_seen_upload(state(n->w), n->w->time_ms, n->w->owner[0].key.public_key, object, n->rf, chunk, seen);
    return 0;
}

static inline int net_nonce(void *self, uint64_t *nonce, struct dsdn_error *e)
{
    struct net *n = self;
    if (n->bundle_cnt == BUNDLES) return dsdn_fail(e, DSDN_E_AGAIN, "full");
    *nonce = ++n->nonce;
    return 0;
}

static inline int net_submit(void *self, const uint8_t *bundle, size_t len, struct dsdn_error *e)
{
    struct net *n = self;
    (void)e;
    if (n->bundles_lost && n->bundles_lost--) return 0;
    uint8_t *copy = malloc(len);
    memcpy(copy, bundle, len);
    n->bundle[n->bundle_cnt].bytes = copy;
    n->bundle[n->bundle_cnt++].len = len;
    return 0;
}

static inline int net_send(void *self, const struct dsdn_upload_parcel *parcel, struct dsdn_error *e)
{
    struct net *n = self;
    (void)e;
    assert_true(n->parcel_cnt < FLIGHT);
    n->parcel[n->parcel_cnt++] = *parcel;
    return 0;
}

static inline struct dsdn_upload_world upload_world(struct net *n)
{
    return (struct dsdn_upload_world){.self = n,
                                      .size = net_size,
                                      .read = net_read,
                                      .look = net_look,
                                      .nonce = net_nonce,
                                      .submit = net_submit,
                                      .send = net_send};
}

/* A node takes a parcel, and checks it as nodes do.  What was once sent as a chunk of an object is never sent
 * as anything else: then one nonce would have met two texts. */
static inline void net_take(struct net *n, const struct dsdn_upload_parcel *p)
{
    uint8_t hash[32], *copy = malloc(p->chunk.size), *hashes = malloc(p->leaf_cnt * 32u);
    dsdn_sha256(p->bytes, p->chunk.size, hash);
    assert_memory_equal(hash, p->chunk.content, 32);
    dsdn_leaves_root(p->hashes, p->leaf_cnt, hash);
    assert_memory_equal(hash, p->chunk.leaf_root, 32);
    for (uint32_t i = 0; i < n->held_cnt; i++)
        if (dsdn_equal32(n->held[i].object, n->uploading) && n->held[i].chunk.index == p->chunk.index)
            assert_memory_equal(n->held[i].chunk.content, p->chunk.content, 32);
    memcpy(copy, p->bytes, p->chunk.size);
    memcpy(hashes, p->hashes, p->leaf_cnt * 32u);
    assert_true(n->held_cnt < HELD);
    struct held *h = &n->held[n->held_cnt++];
    *h = (struct held){.bytes = copy, .hashes = hashes, .chunk = p->chunk, .leaf_cnt = p->leaf_cnt};
    memcpy(h->object, n->uploading, 32);
    n->sent++;
}

/* Time goes by: parcels end, in any order, and the log goes on. */
static inline void net_pass(struct net *n, struct dsdn_upload *u)
{
    while (n->parcel_cnt) {
        uint32_t i = (uint32_t)(test_random(&n->seed) % n->parcel_cnt);
        struct dsdn_upload_parcel p = n->parcel[i];
        n->parcel[i] = n->parcel[--n->parcel_cnt];
        bool silent = n->silent && dsdn_equal32(n->silent->key.public_key, p.node);
        bool failed = silent || (n->failures && n->failures--);
        n->in_vain += silent;
        if (!failed) net_take(n, &p);
        dsdn_upload_sent(u, p.chunk.index, silent ? DSDN_E_AGAIN : failed ? (n->failure ? n->failure : DSDN_E_IO) : 0);
    }
    net_batches(n);
    n->now_ms += 1000;
}

/* ---- for downloads ---- */

static inline int net_object(void *self, uint32_t *chunk_cnt, struct dsdn_error *e)
{
    struct net *n = self;
    n->object_row = dsdn_seen_object(state(n->w), n->w->owner[0].key.public_key, n->object, chunk_cnt);
    return n->object_row == DSDN_NO_ROW ? dsdn_fail(e, DSDN_E_NOT_FOUND, "no such object") : 0;
}

static inline int net_chunk(void *self, uint32_t index, struct dsdn_file_chunk *chunk, uint8_t key[32],
                            struct dsdn_error *e)
{
    struct net *n = self;
    bool there = dsdn_seen_chunk(state(n->w), n->object_row, index, chunk, key);
    return there ? 0 : dsdn_fail(e, DSDN_E_NOT_FOUND, "chunk %u is not declared", index);
}

static inline int net_fetch(void *self, const struct dsdn_download_want *want, struct dsdn_error *e)
{
    struct net *n = self;
    (void)e;
    assert_true(n->want_cnt < FLIGHT);
    n->want[n->want_cnt++] = *want;
    return 0;
}

static inline int net_write(void *self, const uint8_t *bytes, size_t len, struct dsdn_error *e)
{
    struct net *n = self;
    if (n->again && n->again--) return dsdn_fail(e, DSDN_E_AGAIN, "not now");
    assert_true(n->got_len + len <= n->size);
    memcpy(n->got + n->got_len, bytes, len);
    n->got_len += len;
    return 0;
}

static inline struct dsdn_download_world download_world(struct net *n)
{
    return (struct dsdn_download_world){
        .self = n, .object = net_object, .chunk = net_chunk, .fetch = net_fetch, .write = net_write};
}

static inline void net_serve(struct net *n, struct dsdn_download *d)
{
    while (n->want_cnt) {
        uint32_t i = (uint32_t)(test_random(&n->seed) % n->want_cnt);
        struct dsdn_download_want w = n->want[i];
        n->want[i] = n->want[--n->want_cnt];
        const struct held *h = held_of(n, w.chunk.content);
        assert_non_null(h);
        uint32_t from = w.first * DSDN_LEAF_BYTES, len = w.leaf_cnt * DSDN_LEAF_BYTES;
        if (len > h->chunk.size - from) len = h->chunk.size - from;
        memcpy(w.bytes, h->bytes + from, len);
        if (w.hashes) memcpy(w.hashes, h->hashes, h->leaf_cnt * 32u);
        n->fetched += w.leaf_cnt;
        dsdn_download_got(d, w.id, n->lie ? n->lie(n, &w) : 0);
    }
}

/* ---- both, to their end ---- */

static inline struct dsdn_upload_options upload_options(const struct net *n, const struct dsdn_io *io,
                                                        const char *journal, uint8_t enc)
{
    return (struct dsdn_upload_options){.io = io,
                                        .journal = journal,
                                        .genesis = n->w->genesis.hash,
                                        .key = &n->w->owner[0].key,
                                        .name = "holiday.jpg",
                                        .type = "image/jpeg",
                                        .enc = enc,
                                        .rf = n->rf,
                                        .chunk_bytes = DSDN_LEAF_BYTES};
}

/* Steps an upload until it is stored, fails, or waited `patience` times. */
static inline int upload_drive(struct net *n, struct dsdn_upload *u, uint32_t patience,
                               enum dsdn_upload_next *next)
{
    int rc;
    while (!(rc = dsdn_upload_step(u, n->now_ms, next, &error)) && *next != DSDN_UPLOAD_DONE)
        if (*next == DSDN_UPLOAD_WAIT) {
            if (!patience--) break;
            net_pass(n, u);
        }
    return rc;
}

static inline int download_drive(struct net *n, struct dsdn_download *d)
{
    enum dsdn_download_next next;
    int rc;
    while (!(rc = dsdn_download_step(d, &next, &error)) && next != DSDN_DOWNLOAD_DONE)
        if (next == DSDN_DOWNLOAD_WAIT) net_serve(n, d);
    return rc;
}

/* Uploads the file, with the journal in `folder`; n->object is then what can be read. */
static inline void upload_all(struct net *n, const char *folder, uint8_t enc)
{
    char journal[PATH_MAX + 16];
    struct dsdn_upload *u;
    struct dsdn_upload_status status;
    enum dsdn_upload_next next;
    snprintf(journal, sizeof journal, "%s/journal", folder);
    struct dsdn_upload_options o = upload_options(n, &dsdn_io_system, journal, enc);
    const struct dsdn_upload_world world = upload_world(n);
    must(dsdn_upload_open(&o, &world, &u, &error));
    must(upload_drive(n, u, 1000, &next));
    assert_int_equal(next, DSDN_UPLOAD_DONE);
    assert_int_not_equal(access(journal, F_OK), 0);
    dsdn_upload_status(u, &status);
    memcpy(n->object, status.object, 32);
    dsdn_upload_free(u);
}

/* Reads [offset, offset + len) into n->got. */
static inline int download_range(struct net *n, const struct dsdn_sign_key *reader, uint64_t offset,
                                 uint64_t len)
{
    struct dsdn_download_options o = {.io = &dsdn_io_system, .reader = reader, .offset = offset, .len = len};
    struct dsdn_download *d;
    memcpy(o.object, n->object, 32);
    n->got_len = 0;
    const struct dsdn_download_world world = download_world(n);
    must(dsdn_download_open(&o, &world, &d, &error));
    int rc = download_drive(n, d);
    dsdn_download_free(d);
    return rc;
}

static inline void check_whole(struct net *n)
{
    must(download_range(n, &n->w->owner[0].key, 0, UINT64_MAX));
    assert_int_equal(n->got_len, n->size);
    assert_memory_equal(n->got, n->file, n->size);
}

#endif

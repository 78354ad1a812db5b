#include "products/network/coordinator/mock.h"

#include "log/array.h"
#include "products/network/coordinator/words.h"
#include "log/chunk_tree.h"
#include "log/hash.h"
#include "roles/duties/duties.h"
#include "roles/storage/queries.h"

#include <stdlib.h>

enum { PROOFS_MAX = 256, EVENTS_TEXT = 8 << 20, PATIENCE_MS = 5000, NONCES_TRIED = 64 };

struct player {
    struct dsdn_sign_key key;
    uint64_t nonce, said_ms; /* of what it said last */
    struct dsdn_text events;
    uint32_t event_cnt;
    uint8_t (*missed)[32]; /* the objects that it was told to report as missing */
    uint32_t missed_cnt, missed_cap;
};

/* A chunk whose bytes repeat 32 bytes that follow from its object. */
struct bytes {
    uint8_t leaf[DSDN_LEAF_BYTES];
    uint8_t hashes[DSDN_LEAVES_MAX][32], root[32];
    uint32_t size, leaves;
};

struct mock {
    struct coordinator *c;
    struct dsdn_sign_key user;
    struct dsdn_batch_builder *builder;
    struct player **players; /* by row of node; NULL: somebody else's */
    uint32_t player_cnt, player_cap;
    uint8_t looked_at[32]; /* batch hash */
    uint64_t looked_ms;
    struct bytes bytes;
};

static const struct dsdn_state *state_of(const struct mock *m)
{
    return dsdn_engine_state(dsdn_follow_engine(m->c->seq.follow));
}

void mock_node_key(const char *label, struct dsdn_sign_key *key)
{
    uint8_t seed[32];
    dsdn_tagged("dsdn/mock/node/1", label, strlen(label), seed);
    dsdn_sign_key_from_seed(key, seed);
}

void mock_object(const char *label, uint8_t object[32])
{
    dsdn_tagged("dsdn/mock/object/1", label, strlen(label), object);
}

const struct dsdn_sign_key *mock_user(const struct mock *m)
{
    return &m->user;
}

struct mock *mock_new(struct coordinator *c)
{
    uint8_t seed[32];
    struct mock *m = calloc(1, sizeof *m);
    if (!m) return NULL;
    m->c = c;
    m->builder = dsdn_batch_builder_new();
    dsdn_tagged("dsdn/mock/user/1", NULL, 0, seed);
    dsdn_sign_key_from_seed(&m->user, seed);
    if (m->builder) return m;
    free(m);
    return NULL;
}

void mock_free(struct mock *m)
{
    if (!m) return;
    for (uint32_t i = 0; i < m->player_cnt; i++) {
        if (!m->players[i]) continue;
        dsdn_text_free(&m->players[i]->events);
        free(m->players[i]->missed);
        free(m->players[i]);
    }
    free(m->players);
    dsdn_batch_builder_free(m->builder);
    free(m);
}

/* ---- speaking ---- */

static uint64_t nonce_used(const struct dsdn_state *s, const uint8_t author[32])
{
    uint32_t row = dsdn_sys_nonce_find(s, author);
    return row == DSDN_NO_ROW ? 0 : dsdn_sys_nonce_at(s, row)->highest;
}

int mock_say(struct mock *m, const struct dsdn_sign_key *key, const struct dsdn_sign_key *also,
             const struct dsdn_text *events, uint64_t *nonce, uint8_t message[32], struct dsdn_error *error)
{
    const struct dsdn_state *s = state_of(m);
    struct words_author author = {.genesis = m->c->seq.genesis.hash,
                                  .protocol = dsdn_head(s)->version,
                                  .nonce = nonce_used(s, key->public_key),
                                  .key = key,
                                  .also = also};
    enum dsdn_pool_answer answer = DSDN_POOL_NONCE_TAKEN;
    struct dsdn_view bundle;
    size_t used;
    /* What was said before may still wait in the pool, also since before a restart. */
    for (int i = 0; i < NONCES_TRIED && answer == DSDN_POOL_NONCE_TAKEN; i++) {
        author.nonce++;
        int rc = words_sign(&author, events, m->builder, &bundle, error);
        if (rc) return rc;
        answer = dsdn_pool_offer(m->c->seq.pool, dsdn_follow_engine(m->c->seq.follow), clock_time(),
                                 bundle.bytes, bundle.len, &used, message, error);
    }
    *nonce = author.nonce;
    if (answer == DSDN_POOL_NONCE_TAKEN) return DSDN_E_AGAIN;
    if (answer != DSDN_POOL_ACCEPTED && answer != DSDN_POOL_KNOWN) return DSDN_E_AUTHORITY;
    for (uint32_t i = 0; i < m->player_cnt; i++) {
        struct player *p = m->players[i];
        if (!p || !dsdn_equal32(p->key.public_key, key->public_key)) continue;
        p->nonce = author.nonce;
        p->said_ms = clock_ticks();
    }
    return dsdn_pool_sync(m->c->seq.pool, error);
}

/* The log may never take what is wrong: nobody waits for it for ever. */
static bool waits(const struct mock *m, const struct player *p)
{
    return p->nonce > nonce_used(state_of(m), p->key.public_key) && clock_ticks() - p->said_ms < PATIENCE_MS;
}

bool mock_heard(const struct mock *m, uint32_t node)
{
    const struct player *p = node < m->player_cnt ? m->players[node] : NULL;
    return !p || !waits(m, p);
}

/* ---- bytes ---- */

static void make_bytes(struct mock *m, const uint8_t object[32], uint32_t size)
{
    struct bytes *b = &m->bytes;
    uint8_t unit[32], whole[32];
    dsdn_tagged("dsdn/mock/bytes/1", object, 32, unit);
    for (size_t i = 0; i < sizeof b->leaf; i += 32) memcpy(b->leaf + i, unit, 32);
    b->size = size;
    b->leaves = dsdn_leaf_count(size, DSDN_LEAF_BYTES);
    if (size >= DSDN_LEAF_BYTES) dsdn_leaf_hash(b->leaf, DSDN_LEAF_BYTES, whole);
    for (uint32_t i = 0; i < b->leaves; i++) memcpy(b->hashes[i], whole, 32);
    if (size % DSDN_LEAF_BYTES) dsdn_leaf_hash(b->leaf, size % DSDN_LEAF_BYTES, b->hashes[b->leaves - 1]);
    dsdn_leaves_root(b->hashes[0], b->leaves, b->root);
}

static void content_of(const struct bytes *b, uint8_t content[32])
{
    struct dsdn_sha256 sum;
    dsdn_sha256_init(&sum);
    for (uint32_t left = b->size; left;) {
        uint32_t len = left < DSDN_LEAF_BYTES ? left : DSDN_LEAF_BYTES;
        dsdn_sha256_update(&sum, b->leaf, len);
        left -= len;
    }
    dsdn_sha256_final(&sum, content);
}

static void put_hex(struct dsdn_text *t, const char *key, const uint8_t *bytes, size_t len)
{
    dsdn_text_key(t, key);
    dsdn_text_hex(t, bytes, len);
}

static void begin(struct dsdn_text *t, const char *type)
{
    dsdn_text_open(t, '{');
    dsdn_text_key(t, "type");
    dsdn_text_string(t, type);
    dsdn_text_key(t, "payload");
    dsdn_text_open(t, '{');
}

void mock_chunks(struct mock *m, const uint8_t object[32], uint64_t size, struct dsdn_text *t)
{
    uint8_t content[32];
    uint64_t at = 0;
    m->bytes.size = 0;
    for (uint32_t i = 0; at < size; i++) {
        uint32_t len = size - at < DSDN_CHUNK_MAX ? (uint32_t)(size - at) : DSDN_CHUNK_MAX;
        if (len != m->bytes.size) { /* all but the last one are the same */
            make_bytes(m, object, len);
            content_of(&m->bytes, content);
        }
        begin(t, "ChunkDeclared");
        put_hex(t, "chunk", content, 32);
        put_hex(t, "object", object, 32);
        dsdn_text_key(t, "index");
        dsdn_text_u64(t, i);
        dsdn_text_key(t, "size");
        dsdn_text_decimal(t, len, false);
        dsdn_text_key(t, "leaf_size");
        dsdn_text_u64(t, DSDN_LEAF_BYTES);
        put_hex(t, "leaf_root", m->bytes.root, 32);
        dsdn_text_close(t, '}');
        dsdn_text_close(t, '}');
        at += len;
    }
}

void mock_proof(struct mock *m, uint32_t replica, struct dsdn_text *t)
{
    const struct dsdn_state *s = state_of(m);
    const struct dsdn_row_replica *r = dsdn_replica_at(s, replica);
    const struct dsdn_row_chunk *k = dsdn_chunk_at(s, dsdn_chunk_find(s, r->chunk));
    struct dsdn_possession due = dsdn_possession_due(k, r);
    uint8_t path[DSDN_TREE_PATH][32];
    uint32_t cnt, len = 0, blocks = DSDN_LEAF_BYTES / DSDN_TREE_BLOCK;
    bool foreign = k->size > DSDN_CHUNK_MAX; /* the mock declares no such chunk, so no proof of its bytes can be right */
    if (!foreign) make_bytes(m, dsdn_object_at(s, k->object)->root, k->size);
    if (foreign) {
        cnt = 0;
    } else if (due.bytes) {
        uint32_t leaf = due.leaf / blocks, begins = due.leaf * DSDN_TREE_BLOCK;
        uint32_t leaf_len = leaf + 1 < m->bytes.leaves ? DSDN_LEAF_BYTES : k->size - leaf * DSDN_LEAF_BYTES;
        len = k->size - begins < DSDN_TREE_BLOCK ? k->size - begins : DSDN_TREE_BLOCK;
        cnt = dsdn_block_path(m->bytes.leaf, leaf_len, due.leaf, m->bytes.hashes[0], m->bytes.leaves, path);
    } else
        cnt = dsdn_leaf_path(m->bytes.hashes[0], m->bytes.leaves, due.leaf, path);
    begin(t, "ReplicaAdded");
    put_hex(t, "chunk", r->chunk, 32);
    put_hex(t, "node", r->node, 32);
    put_hex(t, "leaf_root", m->bytes.root, 32);
    dsdn_text_key(t, "proof_leaf");
    dsdn_text_u64(t, due.leaf);
    dsdn_text_key(t, "proof_path");
    dsdn_text_open(t, '[');
    for (uint32_t i = 0; i < cnt; i++) dsdn_text_hex(t, path[i], 32);
    dsdn_text_close(t, ']');
    put_hex(t, "block", m->bytes.leaf, len);
    dsdn_text_close(t, '}');
    dsdn_text_close(t, '}');
}

/* ---- playing ---- */

bool mock_missed(const struct mock *m, uint32_t node, const uint8_t object[32])
{
    const struct player *p = node < m->player_cnt ? m->players[node] : NULL;
    for (uint32_t i = 0; p && i < p->missed_cnt; i++)
        if (dsdn_equal32(p->missed[i], object)) return true;
    return false;
}

bool mock_misses(struct mock *m, uint32_t node, const uint8_t object[32])
{
    struct player *p = node < m->player_cnt ? m->players[node] : NULL;
    if (!p || mock_missed(m, node, object)) return true;
    if (!ARRAY_ROOM(p->missed, p->missed_cnt, p->missed_cap)) return false;
    memcpy(p->missed[p->missed_cnt++], object, 32);
    return true;
}

/* A node is ours when its key is the one that its label stands for. */
static int meet_nodes(struct mock *m, const struct dsdn_state *s, struct dsdn_error *error)
{
    uint32_t end = s->tables[dsdn_TABLE_node].row_end;
    if (!ARRAY_RESERVE(m->players, m->player_cap, end)) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for %u nodes", end);
    for (; m->player_cnt < end; m->player_cnt++) {
        const struct dsdn_row_node *n = dsdn_node_at(s, m->player_cnt);
        struct dsdn_sign_key key;
        char label[65] = "";
        m->players[m->player_cnt] = NULL;
        memcpy(label, n->label, n->label_len);
        mock_node_key(label, &key);
        if (!dsdn_equal32(key.public_key, n->id)) continue;
        struct player *p = calloc(1, sizeof *p);
        if (!p) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for a node");
        p->key = key;
        dsdn_text_init(&p->events, EVENTS_TEXT, 0);
        m->players[m->player_cnt] = p;
    }
    return DSDN_OK;
}

/* The reason of ReplicaRemoved that belongs to one of a duty. */
static unsigned removal_of(uint8_t reason)
{
    enum { DELETED, SURPLUS };
    return reason == DSDN_DUTY_REASON_SURPLUS ? SURPLUS : DELETED;
}

/* A node says by itself what a real one would.  Only what it lost it neither gets back nor lets go of before
 * `mark-healed`: nobody would see otherwise that it was gone. */
static void consider(struct mock *m, const struct dsdn_state *s, const struct dsdn_duty *d)
{
    const struct dsdn_row_replica *r = dsdn_replica_at(s, d->replica);
    const struct dsdn_row_object *o = dsdn_object_at(s, dsdn_chunk_at(s, d->chunk)->object);
    struct player *p = d->node < m->player_cnt ? m->players[d->node] : NULL;
    if (!p || (d->duty != DSDN_DUTY_PROVE && d->duty != DSDN_DUTY_DROP)) return;
    if (r->state == DSDN_REPLICA_SUSPECT &&
        (d->duty == DSDN_DUTY_PROVE || d->reason == DSDN_DUTY_REASON_SURPLUS))
        return;
    /* Of other people's objects it has no bytes. */
    if (d->duty == DSDN_DUTY_PROVE && !dsdn_equal32(o->owner, m->user.public_key)) return;
    if (p->event_cnt == PROOFS_MAX) return;
    if (!p->event_cnt && waits(m, p)) return;
    if (!p->event_cnt++) {
        dsdn_text_clear(&p->events);
        dsdn_text_open(&p->events, '[');
    }
    if (d->duty == DSDN_DUTY_PROVE)
        mock_proof(m, d->replica, &p->events);
    else
        words_replica_removed(&p->events, r->chunk, r->node, removal_of(d->reason));
}

int mock_turn(struct mock *m, struct dsdn_error *error)
{
    const struct dsdn_state *s = state_of(m);
    uint64_t now = clock_ticks();
    struct dsdn_follower duties;
    struct dsdn_duty duty;
    uint8_t message[32];
    if (dsdn_equal32(m->looked_at, dsdn_head(s)->batch_hash) && now - m->looked_ms < PATIENCE_MS)
        return DSDN_OK;
    memcpy(m->looked_at, dsdn_head(s)->batch_hash, 32);
    m->looked_ms = now;
    int rc = meet_nodes(m, s, error);
    if (!rc) dsdn_follow(&duties, s, DSDN_NO_ROW);
    while (!rc && dsdn_follow_next(&duties, &duty)) consider(m, s, &duty);
    for (uint32_t i = 0; i < m->player_cnt && !rc; i++) {
        struct player *p = m->players[i];
        if (!p || !p->event_cnt) continue;
        dsdn_text_close(&p->events, ']');
        struct dsdn_error why = DSDN_ERROR_INIT;
        if (mock_say(m, &p->key, NULL, &p->events, &p->nonce, message, &why))
            dsdn_line(m->c->seq.lines, DSDN_WARN, "mock", "a mock node could not submit its events: %s", why.message);
        p->event_cnt = 0;
    }
    return rc;
}

/* checkpoint_serve.c: the responses about checkpoints.  A manifest is computed when it is first asked for, a little at each tick. */
#include "adapters/p2p/checkpoint_exchange.h"
#include "log/hash.h"

#include <stdlib.h>
#include <zstd.h>

enum { PARTS_A_TICK = 32, HASHING_MS = 100, BUSY_MS = 1000 };
enum { HEAD_LEN = 256 }; /* of a checkpoint file; it has the state root and the hash of the last batch */

struct manifest {
    struct manifest *next;
    uint64_t sequence, bytes;
    uint8_t head[HEAD_LEN];
    uint64_t cnt; /* of the hashes so far */
    uint8_t hashes[][32];
};

static void refuse(struct swarm_peer *peer, const struct swarm_message *m, enum swarm_status status)
{
    swarm_respond(peer, m->kind, m->request, status, (struct dsdn_view){NULL, 0});
}

/* ---- manifests ---- */

static bool is_complete(const struct manifest *m)
{
    return m->cnt == checkpoint_part_cnt(m->bytes);
}

static bool read_part(const struct checkpoint_exchange *x, const struct manifest *m, uint64_t index, uint8_t *out, uint8_t hash[32])
{
    size_t len = checkpoint_part_len(m->bytes, index);
    if (x->read(x->self, m->sequence, false, index * CHECKPOINT_PART, out, len) != m->bytes) return false;
    dsdn_sha256(out, len, hash);
    return true;
}

static void forget(struct manifest **at)
{
    struct manifest *m = *at;
    *at = m->next;
    free(m);
}

void checkpoint_hash_some(struct checkpoint_exchange *x)
{
    uint8_t *part = x->hashing ? malloc(CHECKPOINT_PART) : NULL;
    struct manifest **at = &x->manifests;
    for (int left = PARTS_A_TICK; part && *at && left;) {
        struct manifest *m = *at;
        if (is_complete(m))
            at = &m->next;
        else if (left--, read_part(x, m, m->cnt, part, m->hashes[m->cnt]))
            m->cnt++;
        else
            forget(at);
    }
    x->hashing &= *at != NULL;
    free(part);
}

static struct manifest *find(const struct checkpoint_exchange *x, uint64_t sequence)
{
    struct manifest *m = x->manifests;
    while (m && m->sequence != sequence) m = m->next;
    return m;
}

/* A checkpoint can be deleted, and after a rollback another can take its sequence. */
static bool is_current(const struct checkpoint_exchange *x, const struct manifest *m)
{
    uint8_t head[HEAD_LEN] = {0};
    return x->read(x->self, m->sequence, false, 0, head, sizeof head) == m->bytes &&
           memcmp(head, m->head, sizeof head) == 0;
}

static void forget_stale(struct checkpoint_exchange *x)
{
    for (struct manifest **at = &x->manifests; *at;)
        if (is_current(x, *at))
            at = &(*at)->next;
        else
            forget(at);
}

static void start_manifest(struct checkpoint_exchange *x, uint64_t sequence)
{
    struct manifest m = {.sequence = sequence}, **end = &x->manifests;
    m.bytes = x->read(x->self, sequence, false, 0, m.head, sizeof m.head);
    if (m.bytes || find(x, sequence)) forget_stale(x);
    if (!m.bytes) return;
    while (*end) end = &(*end)->next;
    if ((*end = malloc(sizeof m + 32 * checkpoint_part_cnt(m.bytes)))) **end = m;
    x->hashing = true;
    checkpoint_hash_some(x);
}

/* NULL: the request has been answered. */
static const struct manifest *manifest_for(struct checkpoint_exchange *x, struct swarm_peer *peer, const struct swarm_message *request)
{
    uint64_t sequence = dsdn_load64(request->body.bytes);
    struct manifest *m = find(x, sequence);
    if (!m || !is_current(x, m)) {
        start_manifest(x, sequence);
        m = find(x, sequence);
    }
    if (m && is_complete(m)) return m;
    if (m)
        swarm_respond_busy(peer, request->kind, request->request, HASHING_MS);
    else
        refuse(peer, request, SWARM_NOT_FOUND);
    return NULL;
}

void checkpoint_exchange_free(struct checkpoint_exchange *x)
{
    while (x->manifests) forget(&x->manifests);
}

/* ---- responses ---- */

static void serve_list(const struct checkpoint_exchange *x, struct swarm_peer *peer, const struct swarm_message *m, uint8_t *out)
{
    struct checkpoint_list list = {.cnt = 0};
    uint8_t *at = out + 2;
    if (!x->list(x->self, &list)) {
        refuse(peer, m, SWARM_NOT_FOUND);
        return;
    }
    dsdn_store16(out, (uint16_t)list.cnt);
    for (const struct listed_checkpoint *c = list.items; c < list.items + list.cnt; c++, at += CHECKPOINT_ITEM_LEN) {
        dsdn_store64(at, c->sequence);
        memcpy(at + 8, c->root, 32);
        dsdn_store64(at + 40, c->bytes);
        dsdn_store64(at + 48, c->height);
        dsdn_store64(at + 56, c->time_ms);
    }
    memcpy(at, list.batch, sizeof list.batch);
    swarm_respond(peer, m->kind, m->request, SWARM_OK, (struct dsdn_view){out, (size_t)(at - out) + (list.has_batch ? sizeof list.batch : 0)});
}

static void serve_piece(struct checkpoint_exchange *x, struct swarm_peer *peer, const struct swarm_message *m, uint8_t *out)
{
    const struct manifest *manifest = NULL;
    uint32_t offset = dsdn_load32(m->body.bytes + 8);
    if (m->kind == KIND_MANIFEST && !(manifest = manifest_for(x, peer, m))) return;
    uint64_t total = manifest ? 32 * manifest->cnt : x->read(x->self, dsdn_load64(m->body.bytes), true, offset, out + 4, CHECKPOINT_PART);
    if (offset >= total || total > UINT32_MAX) {
        refuse(peer, m, SWARM_NOT_FOUND);
        return;
    }
    size_t len = checkpoint_part_len(total - offset, 0);
    dsdn_store32(out, (uint32_t)total);
    if (manifest) memcpy(out + 4, (const uint8_t *)manifest->hashes + offset, len);
    swarm_respond(peer, m->kind, m->request, SWARM_OK, (struct dsdn_view){out, 4 + len});
}

/* The request names the hash, so whoever sends other bytes has lied, even if the manifest came from somebody else. */
static void serve_part(struct checkpoint_exchange *x, struct swarm_peer *peer, const struct swarm_message *m, uint8_t *out)
{
    const struct manifest *manifest = manifest_for(x, peer, m);
    if (!manifest) return;
    uint32_t index = dsdn_load32(m->body.bytes + 8);
    uint8_t hash[32], *part = out + CHECKPOINT_PACKED_MAX;
    if (index >= manifest->cnt || !dsdn_equal32(manifest->hashes[index], m->body.bytes + 12) || !read_part(x, manifest, index, part, hash) ||
        !dsdn_equal32(manifest->hashes[index], hash)) {
        refuse(peer, m, SWARM_NOT_FOUND);
        return;
    }
    size_t len = ZSTD_compress(out, CHECKPOINT_PACKED_MAX, part, checkpoint_part_len(manifest->bytes, index), 1);
    if (ZSTD_isError(len))
        swarm_respond_busy(peer, m->kind, m->request, BUSY_MS);
    else
        swarm_respond(peer, m->kind, m->request, SWARM_OK, (struct dsdn_view){out, len});
}

void checkpoint_serve(void *self, struct swarm_peer *peer, const struct swarm_message *m)
{
    size_t len = m->kind == KIND_CHECKPOINTS ? 0 : m->kind == KIND_PART ? CHECKPOINT_PART_REQUEST : CHECKPOINT_PIECE_REQUEST;
    uint8_t *out = malloc(m->kind == KIND_CHECKPOINTS ? CHECKPOINT_LIST_LEN : CHECKPOINT_PACKED_MAX + CHECKPOINT_PART);
    if (m->body.len != len)
        refuse(peer, m, SWARM_REFUSED);
    else if (!out)
        swarm_respond_busy(peer, m->kind, m->request, BUSY_MS);
    else if (m->kind == KIND_CHECKPOINTS)
        serve_list(self, peer, m, out);
    else if (m->kind == KIND_PART)
        serve_part(self, peer, m, out);
    else
        serve_piece(self, peer, m, out);
    free(out);
}

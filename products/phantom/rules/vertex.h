/* vertex.h: the signed vertex of a shard's DAG (docs/formats/phantom-dag.md).
 *
 * The header, little-endian:
 *     0 genesis[32]   32 epoch u64   40 seat key[32]   72 number u64   80 root[32]   112 event_count u16
 *   114 coins u8     115 parent_count u8   116 parents[parent_count][32], the self-parent first; then signature[64]
 * The payload follows it: event_count event frames (log/batch.h).  The id is the BLAKE3 hash, tagged "phantom/vertex/1", of
 * the header before its signature.  The seat signs the id with Ed25519.  The root is the RFC 6962 tree hash of the frames. */
#ifndef PHANTOM_RULES_VERTEX_H
#define PHANTOM_RULES_VERTEX_H

#include "log/batch.h"

#define PHANTOM_VERTEX_PARENTS_MAX 4u
#define PHANTOM_VERTEX_EVENTS_MAX  256u
#define PHANTOM_VERTEX_PAYLOAD_MAX 262144u
#define PHANTOM_VERTEX_FIXED_LEN   116u
#define PHANTOM_VERTEX_HEADER_MAX  (PHANTOM_VERTEX_FIXED_LEN + 32u * PHANTOM_VERTEX_PARENTS_MAX + 64u)
#define PHANTOM_VERTEX_PATH_MAX    8u /* hashes in the path from an event to the root */

struct phantom_vertex {
    uint8_t genesis[32]; /* of the shard */
    uint64_t epoch;      /* the id of the quorum set that is the committee */
    uint8_t seat[32];
    uint64_t number;
    uint8_t root[32];
    uint16_t event_cnt;
    uint8_t coins; /* bit j is the coin of step j */
    uint8_t parent_cnt;
    uint8_t parents[PHANTOM_VERTEX_PARENTS_MAX][32];
    uint8_t signature[64];
    uint8_t id[32]; /* computed, not encoded */
};

static inline size_t phantom_vertex_header_len(const struct phantom_vertex *v)
{
    return PHANTOM_VERTEX_FIXED_LEN + 32u * v->parent_cnt + 64u;
}

/* Reads a header from the front of bytes and computes its id.  It does not verify the signature, and ignores what follows. */
int phantom_vertex_decode(const uint8_t *bytes, size_t len, struct phantom_vertex *v, struct dsdn_error *error);
/* Writes the header with its signature and returns its length. */
size_t phantom_vertex_encode(const struct phantom_vertex *v, uint8_t out[PHANTOM_VERTEX_HEADER_MAX]);
/* Computes v->id from the other fields. */
void phantom_vertex_identify(struct phantom_vertex *v);
/* Sets seat, id and signature. */
void phantom_vertex_sign(struct phantom_vertex *v, const struct dsdn_sign_key *key);
/* Whether the seat signed this vertex.  cache may be NULL. */
bool phantom_vertex_verify(const struct phantom_vertex *v, struct dsdn_key_cache *cache);

/* A payload, split into its events.  The views point into the payload and include the frame's type, version and length. */
struct phantom_payload {
    uint32_t cnt;
    struct dsdn_view frames[PHANTOM_VERTEX_EVENTS_MAX];
    uint8_t leaves[PHANTOM_VERTEX_EVENTS_MAX][32];
};

/* Splits and hashes a payload.  Fails if it is not a sequence of frames within the limits above. */
int phantom_payload_decode(const uint8_t *bytes, size_t len, struct phantom_payload *payload, struct dsdn_error *error);
/* SHA-256(0x00 || frame). */
void phantom_payload_leaf(const uint8_t *frame, size_t len, uint8_t leaf[32]);
/* The root of a payload without events is 32 zero bytes. */
void phantom_payload_root(const struct phantom_payload *payload, uint8_t root[32]);
/* Writes the RFC 6962 audit path of event `index` and returns the number of its hashes. */
uint32_t phantom_payload_path(const struct phantom_payload *payload, uint32_t index, uint8_t path[PHANTOM_VERTEX_PATH_MAX * 32]);
/* Whether the path of path_cnt hashes proves that `frame` is event `index` of the vertex. */
bool phantom_vertex_holds(const struct phantom_vertex *v, uint32_t index, const uint8_t *frame, size_t len, const uint8_t *path,
                          uint32_t path_cnt);

#endif

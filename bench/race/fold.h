/* fold.h: the state and the rules of the race.  All other engines share them, so only their sources differ.
 *
 * The rules are inline, so that each engine's loop is compiled together with them. */
#ifndef DSDN_BENCH_RACE_FOLD_H
#define DSDN_BENCH_RACE_FOLD_H

#include "bench/race/race.h"

struct node {
    uint8_t id[ID_LEN];
    uint64_t capacity;
    int64_t stake;
    uint64_t sequence;
    uint32_t zone;
    uint16_t address_len;
    uint8_t address[ADDRESS_MAX];
};

struct chunk {
    uint8_t id[ID_LEN], uploader[ID_LEN];
    uint64_t size, sequence;
    uint8_t copies, policy, deleted, holder_cnt;
    uint32_t holders[REPLICAS_MAX]; /* row numbers of nodes */
};
_Static_assert(sizeof(struct chunk) == 128, "two cache lines");

/* Open addressing.  A slot has the key's hash in its upper half, and the row's number plus one in the lower.
 * Rows begin with their key, start as zeros and never move. */
struct map {
    uint64_t *slots, mask;
    uint8_t *rows;
    size_t row_len, row_cnt;
};

struct fold {
    struct map nodes, chunks;
};

/* A well-formed event, from a record or from a batch.  Both have the same fields in front of the text. */
struct event {
    const uint8_t *body, *address; /* only NODE_REGISTERED has an address */
    uint64_t sequence;
    uint32_t hash, holder_hash; /* of the key and of any holder; ahead.h sets them */
    uint8_t type, address_len;
};

/* The numbers of docs/reference/outcomes.md, with a precondition's code in the second byte. */
enum outcome {
    APPLIED = 0,
    DUPLICATE = 1,
    STALE = 2,
    EXPIRED = 3,
    LIMIT = 8,
    NO_EFFECT = 10,
    UNKNOWN = 0x107,
    NOT_LIVE = 0x207,
    FULL = 0x307,
    BELOW_ZERO = 0x407
};

/* Zeros, in huge pages if they are many.  Only what is touched takes memory. */
void *reserve(size_t len);
struct map new_map(size_t row_len);
void fold_init(struct fold *fold);
void fold_digest(const struct fold *fold, uint8_t digest[32]);
/* Writes the IDs of the chunk's holders in ascending order. */
void sort_holders(const struct fold *fold, const struct chunk *chunk, const uint8_t *ids[REPLICAS_MAX]);
void map_grow(struct map *map);

/* ---- maps ---- */

static inline uint32_t id_hash(const uint8_t *id)
{
    __uint128_t a =
        (__uint128_t)(load(id, 8) ^ 0x9E3779B97F4A7C15u) * (load(id + 8, 8) ^ 0xD6E8FEB86659FD93u);
    __uint128_t b =
        (__uint128_t)(load(id + 16, 8) ^ 0xA0761D6478BD642Fu) * (load(id + 24, 8) ^ 0xE7037ED1A0B428DBu);
    return (uint32_t)(a ^ a >> 64 ^ b ^ b >> 64);
}

static inline uint8_t *map_row(const struct map *map, size_t number)
{
    return map->rows + number * map->row_len;
}

static inline void *map_find(const struct map *map, const uint8_t *id, uint32_t hash)
{
    for (uint64_t i = hash & map->mask; map->slots[i]; i = (i + 1) & map->mask) {
        if (map->slots[i] >> 32 != hash) continue;
        uint8_t *row = map_row(map, (uint32_t)map->slots[i] - 1);
        if (memcmp(row, id, ID_LEN) == 0) return row;
    }
    return NULL;
}

static inline void map_place(struct map *map, uint64_t slot)
{
    uint64_t i = slot >> 32 & map->mask;
    while (map->slots[i]) i = (i + 1) & map->mask;
    map->slots[i] = slot;
}

/* The key must be absent. */
static inline void *map_insert(struct map *map, const uint8_t *id, uint32_t hash)
{
    if (2 * ++map->row_cnt > map->mask) map_grow(map);
    map_place(map, (uint64_t)hash << 32 | map->row_cnt);
    return memcpy(map_row(map, map->row_cnt - 1), id, ID_LEN);
}

/* ---- rules ---- */

static inline enum outcome register_node(struct fold *fold, const struct event *e)
{
    struct node *node = map_find(&fold->nodes, e->body, e->hash);
    if (!node) node = map_insert(&fold->nodes, e->body, e->hash);
    node->capacity = load(e->body + 32, 8);
    node->zone = (uint32_t)load(e->body + 40, 4);
    node->address_len = e->address_len;
    memcpy(node->address, e->address, e->address_len);
    node->sequence = e->sequence;
    return APPLIED;
}

static inline enum outcome declare_chunk(struct fold *fold, const struct event *e)
{
    struct chunk *chunk = map_find(&fold->chunks, e->body, e->hash);
    if (chunk && !chunk->deleted) return NO_EFFECT;
    if (!chunk) chunk = map_insert(&fold->chunks, e->body, e->hash);
    memcpy(chunk->uploader, e->body + 32, ID_LEN);
    chunk->size = load(e->body + 64, 8);
    chunk->copies = e->body[72];
    chunk->policy = e->body[73];
    chunk->deleted = 0;
    chunk->sequence = e->sequence;
    return APPLIED;
}

static inline enum outcome add_replica(struct fold *fold, const struct event *e)
{
    struct chunk *chunk = map_find(&fold->chunks, e->body, e->hash);
    if (!chunk) return UNKNOWN;
    if (chunk->deleted) return NOT_LIVE;
    if (chunk->holder_cnt == REPLICAS_MAX) return FULL;
    const struct node *node = map_find(&fold->nodes, e->body + 32, e->holder_hash),
                      *first = (void *)fold->nodes.rows;
    if (!node) return UNKNOWN;
    uint32_t number = (uint32_t)(node - first), held = 0;
    for (uint32_t i = 0; i < chunk->holder_cnt; i++) held |= chunk->holders[i] == number;
    if (held) return NO_EFFECT;
    chunk->holders[chunk->holder_cnt++] = number;
    return APPLIED;
}

static inline enum outcome remove_replica(struct fold *fold, const struct event *e)
{
    struct chunk *chunk = map_find(&fold->chunks, e->body, e->hash);
    if (!chunk) return UNKNOWN;
    if (chunk->deleted) return NOT_LIVE;
    const struct node *node = map_find(&fold->nodes, e->body + 32, e->holder_hash),
                      *first = (void *)fold->nodes.rows;
    if (!node) return UNKNOWN;
    for (uint32_t i = 0; i < chunk->holder_cnt; i++) {
        if (chunk->holders[i] != node - first) continue;
        chunk->holders[i] = chunk->holders[--chunk->holder_cnt];
        return APPLIED;
    }
    return NO_EFFECT;
}

static inline enum outcome delete_chunk(struct fold *fold, const struct event *e)
{
    struct chunk *chunk = map_find(&fold->chunks, e->body, e->hash);
    if (!chunk) return UNKNOWN;
    if (chunk->deleted) return NO_EFFECT;
    chunk->deleted = 1;
    chunk->holder_cnt = 0;
    return APPLIED;
}

static inline enum outcome update_stake(struct fold *fold, const struct event *e)
{
    struct node *node = map_find(&fold->nodes, e->body, e->hash);
    int64_t stake;
    if (!node) return UNKNOWN;
    if (__builtin_add_overflow(node->stake, (int64_t)load(e->body + 32, 8), &stake) || stake < 0)
        return BELOW_ZERO;
    node->stake = stake;
    return APPLIED;
}

static inline enum outcome fold_apply(struct fold *fold, const struct event *e)
{
    switch (e->type) {
    case NODE_REGISTERED: return register_node(fold, e);
    case CHUNK_DECLARED: return declare_chunk(fold, e);
    case REPLICA_ADDED: return add_replica(fold, e);
    case REPLICA_REMOVED: return remove_replica(fold, e);
    case DELETE_REQUESTED: return delete_chunk(fold, e);
    default: return update_stake(fold, e);
    }
}

#endif

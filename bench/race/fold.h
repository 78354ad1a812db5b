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
    _Alignas(64) struct map nodes; /* two threads must not share a cache line */
    struct map chunks;
};

void fold_init(struct fold *fold);
/* Adds the chunks of a fold that has the same nodes. */
void fold_join(struct fold *fold, const struct fold *other);
void fold_digest(const struct fold *fold, uint8_t digest[32]);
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

static inline void register_node(struct fold *fold, const uint8_t *body, uint32_t hash, uint64_t sequence)
{
    struct node *node = map_find(&fold->nodes, body, hash);
    if (!node) node = map_insert(&fold->nodes, body, hash);
    node->capacity = load(body + 32, 8);
    node->zone = (uint32_t)load(body + 40, 4);
    node->address_len = (uint16_t)load(body + 44, 2);
    memcpy(node->address, body + 46, node->address_len);
    node->sequence = sequence;
}

static inline void declare_chunk(struct fold *fold, const uint8_t *body, uint32_t hash, uint64_t sequence)
{
    struct chunk *chunk = map_find(&fold->chunks, body, hash);
    if (chunk && !chunk->deleted) return;
    if (!chunk) chunk = map_insert(&fold->chunks, body, hash);
    memcpy(chunk->uploader, body + 32, ID_LEN);
    chunk->size = load(body + 64, 8);
    chunk->copies = body[72];
    chunk->policy = body[73];
    chunk->deleted = 0;
    chunk->sequence = sequence;
}

static inline void add_replica(struct fold *fold, const uint8_t *body, uint32_t hash)
{
    struct chunk *chunk = map_find(&fold->chunks, body, hash);
    if (!chunk || chunk->deleted || chunk->holder_cnt == REPLICAS_MAX) return;
    const struct node *node = map_find(&fold->nodes, body + 32, id_hash(body + 32)),
                      *first = (void *)fold->nodes.rows;
    if (!node) return;
    uint32_t number = (uint32_t)(node - first), held = 0;
    for (uint32_t i = 0; i < chunk->holder_cnt; i++) held |= chunk->holders[i] == number;
    if (!held) chunk->holders[chunk->holder_cnt++] = number;
}

static inline void remove_replica(struct fold *fold, const uint8_t *body, uint32_t hash)
{
    struct chunk *chunk = map_find(&fold->chunks, body, hash);
    if (!chunk || chunk->deleted) return;
    const struct node *node = map_find(&fold->nodes, body + 32, id_hash(body + 32)),
                      *first = (void *)fold->nodes.rows;
    for (uint32_t i = 0; node && i < chunk->holder_cnt; i++) {
        if (chunk->holders[i] != node - first) continue;
        chunk->holders[i] = chunk->holders[--chunk->holder_cnt];
        return;
    }
}

static inline void delete_chunk(struct fold *fold, const uint8_t *body, uint32_t hash)
{
    struct chunk *chunk = map_find(&fold->chunks, body, hash);
    if (!chunk) return;
    chunk->deleted = 1;
    chunk->holder_cnt = 0;
}

static inline void update_stake(struct fold *fold, const uint8_t *body, uint32_t hash)
{
    struct node *node = map_find(&fold->nodes, body, hash);
    int64_t change = (int64_t)load(body + 32, 8);
    if (node && node->stake + change >= 0) node->stake += change;
}

/* The hash of the key with which every body begins.  No body is shorter than 46 bytes. */
static inline uint32_t event_hash(const uint8_t *event, size_t len)
{
    require(len >= EVENT_HEADER_LEN + 46 && event[1] == 1,
            "an event is too short, or has an unknown version");
    return id_hash(event + EVENT_HEADER_LEN);
}

static inline void fold_apply(struct fold *fold, const uint8_t *event, size_t len, uint32_t hash)
{
    static const char wrong_length[] = "an event has the wrong length";
    const uint8_t *body = event + EVENT_HEADER_LEN;
    len -= EVENT_HEADER_LEN;
    switch (event[0]) {
    case NODE_REGISTERED:
        require(len <= 46 + ADDRESS_MAX && len == 46 + load(body + 44, 2), wrong_length);
        register_node(fold, body, hash, load(event + 4, 8));
        break;
    case CHUNK_DECLARED:
        require(len >= 76 && len == 76 + load(body + 74, 2), wrong_length);
        declare_chunk(fold, body, hash, load(event + 4, 8));
        break;
    case REPLICA_ADDED:
        require(len == 100, wrong_length);
        add_replica(fold, body, hash);
        break;
    case REPLICA_REMOVED:
        require(len == 100, wrong_length);
        remove_replica(fold, body, hash);
        break;
    case DELETE_REQUESTED:
        require(len == 100, wrong_length);
        delete_chunk(fold, body, hash);
        break;
    case STAKE_UPDATED:
        require(len == 72, wrong_length);
        update_stake(fold, body, hash);
        break;
    default: give_up("an event has an unknown type");
    }
}

#endif

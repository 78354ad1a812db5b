/* generate.c: writes the event file.  The same seed gives the same bytes, so the order of the random draws is
 * fixed.
 *
 * A model of the chunks lets it choose events that have an effect.  Two in a hundred are careless, and ignore
 * the model. */
#include "bench/race/race.h"

#include <stdio.h>
#include <stdlib.h>

enum { USERS = 5000, CARELESS_PERCENT = 2, PICKS_MAX = 6 };
enum id_kind { NODE_ID = 0xA11CE, CHUNK_ID = 0xC4A11, USER_ID = 0xB0B };

struct model_chunk {
    bool deleted;
    uint32_t holder_cnt, holders[REPLICAS_MAX];
};

struct generator {
    struct file_header header;
    uint64_t random[4], time_ms;
    struct model_chunk *chunks;
    uint32_t *deleted, deleted_cnt, node_cnt, chunk_cnt;
    bool careless;
    uint8_t record[256], *at;
};

/* ---- random numbers ---- */

static uint64_t splitmix64(uint64_t x)
{
    x += 0x9E3779B97F4A7C15u;
    x = (x ^ x >> 30) * 0xBF58476D1CE4E5B9u;
    x = (x ^ x >> 27) * 0x94D049BB133111EBu;
    return x ^ x >> 31;
}

static uint64_t rotate(uint64_t x, int bits)
{
    return x << bits | x >> (64 - bits);
}

/* Blackman and Vigna's xoshiro256**. */
static uint64_t draw(struct generator *g)
{
    uint64_t *s = g->random, result = rotate(s[1] * 5, 7) * 9, shifted = s[1] << 17;
    s[2] ^= s[0];
    s[3] ^= s[1];
    s[1] ^= s[2];
    s[0] ^= s[3];
    s[2] ^= shifted;
    s[3] = rotate(s[3], 45);
    return result;
}

/* `end` times a power of a uniform fraction: the higher the power, the more popular the low numbers. */
static uint32_t skewed(struct generator *g, uint32_t end, int power)
{
    uint64_t uniform = draw(g) >> 32, fraction = uniform;
    while (--power) fraction = fraction * uniform >> 32;
    return (uint32_t)(fraction * end >> 32);
}

static uint32_t below(struct generator *g, uint32_t end)
{
    return skewed(g, end, 1);
}

/* ---- fields ---- */

static void put(struct generator *g, uint64_t value, size_t len)
{
    memcpy(g->at, &value, len);
    g->at += len;
}

static void put_id(struct generator *g, enum id_kind kind, uint64_t number)
{
    for (uint64_t i = 0; i < 4; i++)
        put(g, splitmix64(splitmix64(g->header.seed ^ kind) + 4 * number + i), 8);
}

static void put_noise(struct generator *g)
{
    for (int i = 0; i < 4; i++) put(g, draw(g), 8);
}

static void put_text(struct generator *g, uint32_t len)
{
    static const uint8_t letters[] = "abcdefghijklmnopqrstuvwxyz012345";
    put(g, len, 2);
    while (len--) put(g, letters[draw(g) & 31], 1);
}

/* ---- events ---- */

/* Half by popularity and half by recency.  It prefers a live chunk with so many holders. */
static uint32_t pick_chunk(struct generator *g, uint32_t holders_min, uint32_t holders_max)
{
    for (int picks = 1;; picks++) {
        uint32_t rank = skewed(g, g->chunk_cnt, 3), number = draw(g) & 1 ? rank : g->chunk_cnt - 1 - rank;
        const struct model_chunk *chunk = &g->chunks[number];
        bool suits = !chunk->deleted && chunk->holder_cnt >= holders_min && chunk->holder_cnt <= holders_max;
        if (suits || g->careless || picks == PICKS_MAX) return number;
    }
}

static uint32_t *find_holder(struct model_chunk *chunk, uint32_t node)
{
    for (uint32_t i = 0; i < chunk->holder_cnt; i++)
        if (chunk->holders[i] == node) return &chunk->holders[i];
    return NULL;
}

static void node_registered(struct generator *g)
{
    put_id(g, NODE_ID, g->node_cnt < g->header.node_max ? g->node_cnt++ : skewed(g, g->node_cnt, 2));
    uint32_t address_len = 16 + below(g, 33);
    put(g, (uint64_t)(1 + below(g, 4096)) << 30, 8);
    put(g, below(g, 64), 4);
    put_text(g, address_len);
}

static void chunk_declared(struct generator *g)
{
    bool all_exist = g->chunk_cnt == g->header.chunk_max;
    bool revives = g->deleted_cnt && (g->careless || below(g, 5) == 0 || all_exist);
    uint32_t number = revives     ? g->deleted[--g->deleted_cnt]
                      : all_exist ? skewed(g, g->chunk_cnt, 3)
                                  : g->chunk_cnt++;
    uint32_t note_len = 16 + below(g, 33);
    g->chunks[number].deleted = false;
    put_id(g, CHUNK_ID, number);
    put_id(g, USER_ID, below(g, USERS));
    put(g, 1 + (draw(g) >> 40), 8);
    put(g, 2 + below(g, 4), 1);
    put(g, below(g, 3), 1);
    put_text(g, note_len);
}

static void replica_added(struct generator *g)
{
    uint32_t number = pick_chunk(g, 0, REPLICAS_MAX - 1), node = skewed(g, g->node_cnt, 2);
    struct model_chunk *chunk = &g->chunks[number];
    if (g->careless && draw(g) & 1)
        number = g->header.chunk_max + below(g, 1000); /* unknown */
    else if (!chunk->deleted && chunk->holder_cnt < REPLICAS_MAX && !find_holder(chunk, node))
        chunk->holders[chunk->holder_cnt++] = node;
    put_id(g, CHUNK_ID, number);
    put_id(g, NODE_ID, node);
    put(g, below(g, REPLICAS_MAX), 4);
    put_noise(g);
}

static void replica_removed(struct generator *g)
{
    uint32_t number = pick_chunk(g, 1, REPLICAS_MAX);
    struct model_chunk *chunk = &g->chunks[number];
    uint32_t node = chunk->holder_cnt && !g->careless ? chunk->holders[below(g, chunk->holder_cnt)]
                                                      : skewed(g, g->node_cnt, 2);
    uint32_t *holder = find_holder(chunk, node);
    if (holder) *holder = chunk->holders[--chunk->holder_cnt];
    put_id(g, CHUNK_ID, number);
    put_id(g, NODE_ID, node);
    put(g, below(g, 8), 4);
    put_noise(g);
}

static void delete_requested(struct generator *g)
{
    uint32_t number = pick_chunk(g, 0, REPLICAS_MAX);
    if (!g->chunks[number].deleted) g->deleted[g->deleted_cnt++] = number;
    g->chunks[number] = (struct model_chunk){.deleted = true};
    put_id(g, CHUNK_ID, number);
    put_id(g, USER_ID, below(g, USERS));
    put(g, below(g, 8), 4);
    put_noise(g);
}

static void stake_updated(struct generator *g)
{
    put_id(g, NODE_ID, skewed(g, g->node_cnt, 2));
    put(g, (uint64_t)below(g, 1000000) - 200000, 8);
    put_noise(g);
}

static const struct {
    uint32_t per_mille;
    void (*put_body)(struct generator *g);
} types[] = {
    [NODE_REGISTERED] = {50, node_registered},   [CHUNK_DECLARED] = {250, chunk_declared},
    [REPLICA_ADDED] = {450, replica_added},      [REPLICA_REMOVED] = {150, replica_removed},
    [DELETE_REQUESTED] = {50, delete_requested}, [STAKE_UPDATED] = {50, stake_updated},
};

static unsigned pick_type(struct generator *g)
{
    unsigned type = NODE_REGISTERED;
    for (uint32_t lot = below(g, 1000); lot >= types[type].per_mille; type++) lot -= types[type].per_mille;
    if (!g->node_cnt) return NODE_REGISTERED;
    return g->chunk_cnt || is_about_node(type) ? type : CHUNK_DECLARED;
}

/* Returns the record's length. */
static size_t make_record(struct generator *g, uint64_t sequence)
{
    unsigned type = pick_type(g);
    g->careless = below(g, 100) < CARELESS_PERCENT;
    g->at = g->record + LENGTH_LEN + EVENT_HEADER_LEN;
    types[type].put_body(g);
    size_t len = (size_t)(g->at - g->record);
    g->time_ms += below(g, 50);
    g->at = g->record;
    put(g, len - LENGTH_LEN, LENGTH_LEN);
    put(g, type, 1);
    put(g, 1, 1); /* version */
    put(g, 0, 2); /* flags */
    put(g, sequence, 8);
    put(g, g->time_ms, 8);
    return len;
}

void generate(const char *path, uint64_t events, uint64_t seed)
{
    require(events >= 1000 && events <= 500000000, "the number of events must be from 1000 to 500000000");
    struct generator g = {.header = {RACE_MAGIC,
                                     1,
                                     sizeof g.header,
                                     events,
                                     seed,
                                     0,
                                     (uint32_t)(events / 100),
                                     (uint32_t)(events / 5),
                                     {0}},
                          .time_ms = 1700000000000};
    for (uint64_t i = 0; i < 4; i++) g.random[i] = splitmix64(seed + i * 0x1234567);
    g.chunks = calloc(g.header.chunk_max, sizeof *g.chunks);
    g.deleted = calloc(g.header.chunk_max, sizeof *g.deleted);
    require(g.chunks && g.deleted, "no memory");
    FILE *file = fopen(path, "wb");
    require(file && fseek(file, sizeof g.header, SEEK_SET) == 0, "cannot create the event file");
    for (uint64_t sequence = 0; sequence < events; sequence++)
        g.header.body_len += fwrite(g.record, 1, make_record(&g, sequence), file);
    bool written =
        !ferror(file) && fseek(file, 0, SEEK_SET) == 0 && fwrite(&g.header, sizeof g.header, 1, file) == 1;
    require(fclose(file) == 0 && written, "cannot write the event file");
    free(g.chunks);
    free(g.deleted);
}

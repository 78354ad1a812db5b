#include "tests/simulator/players/disks.h"

#include "roles/storage/queries.h"
#include "sinks/chunks/chunks.h"
#include "sinks/transfer/exchange.h"
#include "tests/simulator/platform/private.h"

enum { TRIES = 5, PAUSE_MS = 4000 }; /* together longer than any hold */

static struct disk *disks;

void disk_add(struct disk *d)
{
    d->next = disks;
    disks = d;
}

void disks_end(void)
{
    disks = NULL;
}

static struct disk *own_disk(void)
{
    struct disk *d = disks;
    while (d && (!current || d->node->machine != current->machine)) d = d->next;
    return d && daemon_state(d->node) ? d : NULL;
}

/* The chunk with this content of which the node has a live replica, or NULL. */
static const struct dsdn_row_chunk *live_chunk(const struct daemon *node, const uint8_t content[32])
{
    const struct dsdn_state *s = daemon_state(node);
    const struct dsdn_table *chunks = &s->tables[dsdn_TABLE_chunk];
    uint32_t me = dsdn_node_find(s, node->key.public_key);
    for (uint32_t row = 0; me != DSDN_NO_ROW && row < chunks->row_end; row++) {
        if (!dsdn_table_live(chunks, row) || !dsdn_equal32(dsdn_chunk_content(dsdn_chunk_at(s, row)), content)) continue;
        uint32_t replica = dsdn_query_replica(s, row, me);
        if (replica != DSDN_NO_ROW && dsdn_replica_at(s, replica)->state == DSDN_REPLICA_LIVE) return dsdn_chunk_at(s, row);
    }
    return NULL;
}

/* ---- fetching on demand ---- */

struct errand {
    const struct daemon *node;
    struct dsdn_row_chunk chunk;
    uint8_t holders[DSDN_CLIENT_HOLDERS][32];
    uint32_t holder_cnt, leaf;
    uint8_t *bytes;
    size_t len;
    bool done;
    int code;
};

static bool address_of(void *errand, const uint8_t node[32], char *out, size_t cap)
{
    return follower_address(&daemon_host(((struct errand *)errand)->node)->follower, node, out, cap);
}

static void take(void *errand, const struct dsdn_client_out *out)
{
    struct errand *e = errand;
    if (out->what == DSDN_CLIENT_LEAF) memcpy(e->bytes, out->bytes.bytes, e->len = out->bytes.len);
    if (out->what != DSDN_CLIENT_DONE) return;
    e->done = true;
    e->code = out->code;
}

/* One attempt, under a throwaway key, on the worker thread that wanted to read.  AGAIN: the holders are busy. */
static int fetch_once(struct errand *e)
{
    uint8_t seed[32] = {0};
    struct dsdn_sign_key key;
    struct dsdn_carry_in in;
    dsdn_transfer_id id;
    dsdn_store64(seed, sim_random(UINT64_MAX));
    dsdn_sign_key_from_seed(&key, seed);
    const struct dsdn_client_options client = {.genesis = network.genesis, .key = &key, .seed = seed, .busy_ms = 1, .tries = 1};
    const struct dsdn_fetch fetch = {.chunk = e->chunk.chunk,
                                     .leaf_root = e->chunk.leaf_root,
                                     .size = e->chunk.size,
                                     .offset = e->leaf * DSDN_LEAF_BYTES,
                                     .len = dsdn_leaf_size(e->chunk.size, e->leaf),
                                     .nodes = e->holders[0],
                                     .node_cnt = e->holder_cnt};
    struct dsdn_exchange x = {.client = dsdn_client_new(&client), .address = address_of, .take = take, .self = e};
    SIM_CHECK(x.client && !dsdn_carry_new(&(struct dsdn_carry_options){.refusals = true}, &x.carrier, NULL), "out of memory");
    SIM_CHECK(!dsdn_client_fetch(x.client, &fetch, sim.now_ms, &id, NULL), "cannot begin to fetch");
    for (e->done = false; dsdn_exchange_step(&x, sim.now_ms), !e->done; dsdn_carry_wait(x.carrier, 50))
        while (dsdn_carry_next(x.carrier, &in)) {
            dsdn_exchange_take(&x, &in, sim.now_ms);
            dsdn_carry_release(x.carrier, &in);
        }
    dsdn_client_free(x.client);
    dsdn_carry_free(x.carrier);
    return e->code;
}

/* Players do not ask each other: two that keep nothing would wait for one another. */
static bool keeps_all(const uint8_t node[32])
{
    for (const struct disk *d = disks; d; d = d->next)
        if (d->dropped_percent && dsdn_equal32(d->node->key.public_key, node)) return false;
    return true;
}

static int fetch_leaf(struct disk *d, const struct dsdn_row_chunk *k, uint32_t leaf, uint8_t *bytes, size_t *len)
{
    struct errand e = {.node = d->node, .chunk = *k, .leaf = leaf};
    e.bytes = bytes;
    for (uint32_t i = 0; i < k->holders_cnt; i++) {
        const uint8_t *id = dsdn_node_at(daemon_state(d->node), k->holders[i])->id;
        if (keeps_all(id)) memcpy(e.holders[e.holder_cnt++], id, 32);
    }
    if (!e.holder_cnt || leaf >= dsdn_leaves(k->size)) return DSDN_E_IO;
    int rc = fetch_once(&e);
    d->held_back += rc == DSDN_E_AGAIN;
    for (int i = 1; rc == DSDN_E_AGAIN && i < TRIES; i++) {
        sim_run(PAUSE_MS);
        rc = fetch_once(&e);
    }
    d->fetched += !rc;
    *len = e.len;
    return rc ? DSDN_E_IO : DSDN_OK;
}

/* ---- the store ---- */

WRAP(int, dsdn_chunks_read, (struct dsdn_chunks *store, const uint8_t content[32], uint32_t leaf, uint8_t *bytes, size_t *len,
                             struct dsdn_error *error))
{
    struct disk *d = own_disk();
    if (d) d->store = store;
    const struct dsdn_row_chunk *k = d ? live_chunk(d->node, content) : NULL;
    if (k && d->sulks_percent && sim_chance(d->sulks_percent)) return dsdn_fail(error, DSDN_E_IO, "the player does not answer");
    if (k && d->shared && d->shared->store && daemon_state(d->shared->node) && live_chunk(d->shared->node, content)) {
        d->borrowed++;
        store = d->shared->store;
    }
    if (!k || dsdn_load32(content) % 100 >= d->dropped_percent) return REAL(dsdn_chunks_read)(store, content, leaf, bytes, len, error);
    if (d->fetches && !fetch_leaf(d, k, leaf, bytes, len)) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_IO, "the player does not have the leaf");
}

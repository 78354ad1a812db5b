/* proof_chain.h: a Celestia chain with real headers, commits and proofs, and peers on peer_net.h that read and relay it.
 *
 *     struct proof_chain *chain = proof_chain_new(net, &config, 100);     // the first 100 blocks are in the past
 *     proof_chain_grow(chain, 120, 10, 2000);                            // every tenth has a blob of 2,000 bytes
 *     struct chain_peer *maker = chain_peer_new(host_a, NULL), *joined = chain_peer_new(host_b, NULL);
 *     chain_peer_read_node(maker, chain, 1);
 *     chain_peer_read_peers(joined, chain, 1, 1);
 *     ... peer_net_run(net, 10); chain_peer_turn(maker); chain_peer_turn(joined); ...
 *
 * A block can be read from the node once the network's clock has reached its time.  Failures abort. */
#ifndef DSDN_TESTS_SUPPORT_PROOF_CHAIN_H
#define DSDN_TESTS_SUPPORT_PROOF_CHAIN_H

#include "adapters/celestia/verify/commitment.h"
#include "adapters/celestia/verify/step.h"
#include "adapters/devnet/shelf.h"
#include "adapters/p2p/heights.h"
#include "tests/support/peer_net.h"

#include <stdio.h>

#define PROOF_CHAIN_MUST(condition) ((condition) ? (void)0 : (fprintf(stderr, "proof_chain.h:%d: %s\n", __LINE__, #condition), abort()))

struct proved_height {
    struct dsdn_buffer proof, step;
    struct dsdn_height_blobs blobs; /* its height has everything */
};

struct proof_chain {
    const struct peer_net *net; /* NULL: every block can be read */
    struct dsdn_devnet_chain *chain;
    struct dsdn_devnet_shelf shelf;
    uint8_t ns[DSDN_NAMESPACE_LEN];
    struct proved_height *heights; /* of height i + 1 */
    struct dsdn_celestia_time now; /* of the next block, if chain->config.step_ms is 0 */
};

/* Four validators and blocks of 6 s. */
static inline struct dsdn_devnet_config proof_chain_config(void)
{
    struct dsdn_devnet_config config;
    dsdn_devnet_config_default(&config);
    config.step_ms = 6000;
    return config;
}

/* The first `past` blocks have times up to the network's present. */
static inline struct proof_chain *proof_chain_new(const struct peer_net *net, const struct dsdn_devnet_config *config, uint64_t past)
{
    struct proof_chain *c = calloc(1, sizeof *c);
    struct dsdn_devnet_config timed = *config;
    c->net = net;
    timed.genesis_time = dsdn_celestia_time_of((net ? net->epoch_ms + net->now_ms : PEER_NET_EPOCH_MS) - past * config->step_ms);
    memcpy(c->ns + DSDN_NAMESPACE_LEN - 10, "proofchain", 10);
    PROOF_CHAIN_MUST(!dsdn_devnet_chain_new(&timed, &c->chain, NULL));
    dsdn_devnet_shelf_init(&c->shelf, c->chain);
    return c;
}

static inline void proof_chain_free(struct proof_chain *c)
{
    if (!c) return;
    for (uint64_t i = 0; i < c->chain->head; i++) {
        dsdn_buffer_free(&c->heights[i].proof);
        dsdn_buffer_free(&c->heights[i].step);
        dsdn_height_blobs_free(&c->heights[i].blobs);
    }
    dsdn_devnet_shelf_free(&c->shelf);
    dsdn_devnet_chain_free(c->chain);
    free(c->heights);
    free(c);
}

static inline const struct dsdn_da_height *proof_chain_at(const struct proof_chain *c, uint64_t height)
{
    PROOF_CHAIN_MUST(height && height <= c->chain->head);
    return &c->heights[height - 1].blobs.height;
}

static inline struct dsdn_origin proof_chain_origin(const struct proof_chain *c, uint64_t height)
{
    struct dsdn_origin origin = {.height = height, .time_ms = proof_chain_at(c, height)->time_ms};
    memcpy(origin.hash, proof_chain_at(c, height)->hash, 32);
    return origin;
}

/* Submits a blob for the next block. */
static inline void proof_chain_submit(struct proof_chain *c, struct dsdn_view data)
{
    struct dsdn_json_blob blob = {.data = data};
    struct dsdn_devnet_tx tx = {.fee = 1};
    memcpy(blob.ns, c->ns, DSDN_NAMESPACE_LEN);
    PROOF_CHAIN_MUST(!dsdn_devnet_pay(&c->chain->account, c->chain->head, 1, 1, &blob, 1, false, &tx.bytes, &tx.len, NULL));
    PROOF_CHAIN_MUST(!dsdn_devnet_chain_submit(c->chain, &tx, NULL));
}

static inline void proof_chain_produce(struct proof_chain *c)
{
    static struct dsdn_devnet_described described;
    const struct dsdn_devnet_data *data;
    struct dsdn_devnet_rows rows;
    PROOF_CHAIN_MUST(!dsdn_devnet_chain_produce(c->chain, c->now, NULL));
    uint64_t height = c->chain->head;
    if (!(height & (height - 1))) c->heights = realloc(c->heights, 2 * height * sizeof *c->heights);
    struct proved_height *h = memset(&c->heights[height - 1], 0, sizeof *h);
    PROOF_CHAIN_MUST(!dsdn_devnet_chain_describe(c->chain, height, &described, NULL));
    PROOF_CHAIN_MUST(!dsdn_devnet_shelf_open(&c->shelf, height, &data, NULL) && !dsdn_devnet_rows_make(&c->shelf, data, c->ns, &rows, NULL));
    PROOF_CHAIN_MUST(!dsdn_celestia_proof_make(c->ns, (struct dsdn_view){NULL, 0}, 0, &described.block, rows.rows, rows.row_cnt, &h->proof, NULL));
    PROOF_CHAIN_MUST(!dsdn_light_block_encode(&described.block, &h->step, NULL));
    PROOF_CHAIN_MUST(!dsdn_celestia_proof_verify((struct dsdn_view){h->proof.bytes, h->proof.len}, c->ns,
                                                 dsdn_devnet_chain_block(c->chain, height)->hash, &h->blobs, NULL));
    h->blobs.height.step = (struct dsdn_view){h->step.bytes, h->step.len};
    dsdn_devnet_rows_free(&rows);
}

/* Adds blocks up to `last`.  Those whose height is a multiple of blob_every (0: none) get a blob. */
static inline void proof_chain_grow(struct proof_chain *c, uint64_t last, uint64_t blob_every, size_t blob_len)
{
    uint8_t *bytes = malloc(blob_len + 1);
    for (uint64_t height = c->chain->head + 1; height <= last; height++) {
        if (blob_every && height % blob_every == 0) {
            for (size_t i = 0; i < blob_len; i++) bytes[i] = (uint8_t)(height + i + (i >> 9));
            proof_chain_submit(c, (struct dsdn_view){bytes, blob_len});
        }
        proof_chain_produce(c);
    }
    free(bytes);
}

/* The newest block whose time has come. */
static inline uint64_t proof_chain_head(const struct proof_chain *c)
{
    uint64_t head = c->chain->head;
    while (head && c->net && proof_chain_at(c, head)->time_ms > c->net->epoch_ms + c->net->now_ms) head--;
    return head;
}

/* ---- its Celestia node: reading only ---- */

struct chain_node {
    struct dsdn_da base;
    const struct proof_chain *chain;
    uint64_t wanted;

    /* Settings. */
    uint64_t first, last;           /* heights that it has; 0: no limit */
    const struct proof_chain *fork; /* gives the heights from fork_at on */
    uint64_t fork_at;
};

static inline struct dsdn_da_head chain_node_head(const struct dsdn_da *da)
{
    const struct chain_node *n = (const struct chain_node *)da;
    uint64_t head = proof_chain_head(n->chain);
    return (struct dsdn_da_head){n->last && n->last < head ? n->last : head, 0};
}

static inline int chain_node_next(struct dsdn_da *da, uint32_t wait_ms, struct dsdn_da_height *height, enum dsdn_da_answer *answer,
                                  struct dsdn_error *error)
{
    struct chain_node *n = (struct chain_node *)da;
    (void)wait_ms;
    *answer = n->wanted < n->first ? DSDN_DA_PRUNED : DSDN_DA_FUTURE;
    if (n->wanted < n->first) return dsdn_fail(error, DSDN_E_INCOMPLETE, "pruned");
    if (n->wanted > chain_node_head(da).height) return dsdn_fail(error, DSDN_E_AGAIN, "above the head");
    *height = *proof_chain_at(n->fork && n->wanted >= n->fork_at ? n->fork : n->chain, n->wanted);
    *answer = height->blob_cnt ? DSDN_DA_PRESENT : DSDN_DA_ABSENT;
    n->wanted++;
    return DSDN_OK;
}

static inline int chain_node_seek(struct dsdn_da *da, uint64_t height, const struct dsdn_origin *trusted, struct dsdn_error *error)
{
    (void)trusted, (void)error;
    ((struct chain_node *)da)->wanted = height;
    return DSDN_OK;
}

static inline uint64_t chain_node_wanted(const struct dsdn_da *da)
{
    return ((const struct chain_node *)da)->wanted;
}

static inline void chain_node_close(struct dsdn_da *da)
{
    free(da);
}

/* ---- a peer ---- */

struct chain_peer {
    struct peer_host *host;
    struct heights *heights;
    struct proof_store *own_store, *spare;
    struct dsdn_da *da;
    struct chain_node *node;         /* NULL: it reads from peers */
    const struct proof_chain *chain; /* that what it reads is compared with; may be NULL */
    int rc;                          /* of the last read */
    enum dsdn_da_answer answer;
    struct dsdn_error why;
    uint64_t read_ms; /* when it last got a height */

    /* Settings. */
    bool log_is_complete;
    const char *state_dir;
};

static inline bool chain_peer_log_is_complete(void *self)
{
    return ((const struct chain_peer *)self)->log_is_complete;
}

/* store: NULL gives it one in memory; another stays the caller's. */
static inline struct chain_peer *chain_peer_new(struct peer_host *host, struct proof_store *store)
{
    struct chain_peer *p = calloc(1, sizeof *p);
    p->host = host;
    if (!store) store = p->own_store = proof_memory_new(8192, (size_t)64 << 20);
    p->spare = proof_memory_new(64, (size_t)4 << 20);
    const struct heights_options options = {.store = store, .spare = p->spare, .is_log_complete = chain_peer_log_is_complete, .self = p};
    PROOF_CHAIN_MUST(!heights_new(host->swarm, &options, &p->heights, NULL));
    return p;
}

/* Before its host stops. */
static inline void chain_peer_free(struct chain_peer *p)
{
    if (!p) return;
    dsdn_da_close(p->da);
    heights_free(p->heights);
    proof_store_close(p->own_store);
    proof_store_close(p->spare);
    free(p);
}

static inline void chain_peer_read_node(struct chain_peer *p, const struct proof_chain *chain, uint64_t from)
{
    static const struct dsdn_da_ops ops = {
        .next = chain_node_next, .seek = chain_node_seek, .wanted = chain_node_wanted, .head = chain_node_head, .close = chain_node_close};
    p->node = malloc(sizeof *p->node);
    *p->node = (struct chain_node){.base = {.ops = &ops, .name = "node"}, .chain = chain, .wanted = from};
    struct dsdn_primary_options options = {.from = from};
    memcpy(options.ns, chain->ns, DSDN_NAMESPACE_LEN);
    PROOF_CHAIN_MUST(!heights_open_node_da(p->heights, &options, &p->node->base, &p->da, NULL));
}

static inline void chain_peer_read_peers(struct chain_peer *p, const struct proof_chain *chain, uint64_t from, uint64_t trusted)
{
    struct dsdn_primary_options options = {
        .chain_id = chain->chain->config.chain_id, .from = from, .trusted = proof_chain_origin(chain, trusted), .state_dir = p->state_dir};
    memcpy(options.ns, chain->ns, DSDN_NAMESPACE_LEN);
    p->chain = chain;
    PROOF_CHAIN_MUST(!heights_open_peers_da(p->heights, &options, &p->da, NULL));
}

/* Reads what there is.  Every height from peers must be the chain's. */
static inline void chain_peer_turn(struct chain_peer *p)
{
    struct dsdn_da_height got;
    for (uint64_t wanted; p->da && (wanted = dsdn_da_wanted(p->da), !(p->rc = dsdn_da_next(p->da, 0, &got, &p->answer, &p->why)));) {
        p->read_ms = p->host->net->now_ms;
        PROOF_CHAIN_MUST(got.height == wanted);
        if (!p->chain) continue;
        const struct dsdn_da_height *real = proof_chain_at(p->chain, wanted);
        PROOF_CHAIN_MUST(dsdn_equal32(got.hash, real->hash) && got.time_ms == real->time_ms && got.blob_cnt == real->blob_cnt);
        for (uint32_t i = 0; i < got.blob_cnt; i++)
            PROOF_CHAIN_MUST(got.blobs[i].len == real->blobs[i].len && !memcmp(got.blobs[i].bytes, real->blobs[i].bytes, got.blobs[i].len));
    }
}

#endif

/* transfer.h: hosts of the simulator that speak about chunks: a storage node whose store is plain memory, and
 * a user with a client.  Static functions only.
 *
 * A message is a tag of 8 bytes and a frame; the answer repeats the tag, as the carrier over TCP does.  Every
 * host has a clock of its own, hours apart from the others. */
#ifndef DSDN_TESTS_SIM_TRANSFER_H
#define DSDN_TESTS_SIM_TRANSFER_H

#include "log/hash.h"
#include "sinks/transfer/client.h"
#include "sinks/transfer/server.h"
#include "tests/support/sim/sim.h"

static const uint8_t sim_genesis[32] = {0x73, 0x69, 0x6d};

/* A chunk as the log declares it. */
struct sim_chunk {
    uint8_t key[32], root[32], content[32], object[32];
    uint8_t hashes[DSDN_LEAVES_MAX][32];
    const uint8_t *bytes;
    uint32_t size;
};

enum sim_node_kind {
    SIM_HONEST,
    SIM_WRONG_LEAVES, /* serves and signs other bytes */
    SIM_WRONG_HASHES, /* invents leaf hashes */
    SIM_EMPTY,        /* does not have the chunk */
    SIM_RUBBISH       /* answers anything with noise */
};

struct sim_job {
    struct dsdn_job job;
    uint8_t *frame; /* owned */
    size_t len;
    uint64_t tag, ready_ms;
    uint32_t from;
};

enum { SIM_JOBS = 512 };

/* Set the first group, zero the rest, and give it to sim_host with sim_node_ops. */
struct sim_node {
    struct dsdn_sign_key key;
    const struct sim_chunk *chunk;
    enum sim_node_kind kind;
    uint32_t peers_max;               /* sessions; 0: 8 */
    uint32_t work_ms, peer_bytes_max; /* how long the disk takes, at most; limit of the server, 0: its own */
    uint64_t clock_ms;                /* ahead of the simulator's */

    bool stored, offered;
    uint8_t *disk, there[DSDN_LEAVES_MAX / 8]; /* disk: what was put; owned */
    struct dsdn_transfer_store store;
    struct dsdn_serve *serve;
    struct sim_job jobs[SIM_JOBS];
    uint32_t job_cnt, gets, puts, commits;
    struct dsdn_serve_counts counts;
};

static inline int sim_store_have(void *self, const uint8_t chunk[32], struct dsdn_have *have)
{
    struct sim_node *n = self;
    if (!dsdn_equal32(chunk, n->chunk->key) || (!n->stored && !n->offered)) return 0;
    have->place = n->stored ? DSDN_HAVE_STORED : DSDN_HAVE_STAGED;
    have->size = n->chunk->size;
    memcpy(have->there, n->there, sizeof have->there);
    return 0;
}

static inline int sim_store_leaves(void *self, const uint8_t chunk[32], uint8_t (*hashes)[32], uint32_t *cnt)
{
    struct sim_node *n = self;
    if (!dsdn_equal32(chunk, n->chunk->key) || !n->stored) return DSDN_E_NOT_FOUND;
    *cnt = dsdn_leaves(n->chunk->size);
    memcpy(hashes, n->chunk->hashes, (size_t)*cnt * 32);
    if (n->kind == SIM_WRONG_HASHES) hashes[*cnt / 2][0] ^= 1;
    return 0;
}

static inline int sim_store_read(void *self, const uint8_t chunk[32], uint32_t leaf, uint8_t *bytes,
                                 uint32_t *len, uint8_t hash[32])
{
    struct sim_node *n = self;
    if (!dsdn_equal32(chunk, n->chunk->key) || !n->stored || leaf >= dsdn_leaves(n->chunk->size))
        return DSDN_E_NOT_FOUND;
    n->gets++;
    *len = dsdn_leaf_size(n->chunk->size, leaf);
    memcpy(bytes, n->chunk->bytes + (size_t)leaf * DSDN_LEAF_BYTES, *len);
    memcpy(hash, n->chunk->hashes[leaf], 32);
    if (n->kind == SIM_WRONG_LEAVES) {
        bytes[*len / 2] ^= 0x40;
        dsdn_leaf_hash(bytes, *len, hash);
    }
    return 0;
}

static inline int sim_store_offer(void *self, const uint8_t peer[32], const uint8_t chunk[32],
                                  const struct dsdn_offer *offer, const uint8_t leaf_root[32],
                                  struct dsdn_have *have)
{
    struct sim_node *n = self;
    if (!dsdn_offer_owned(peer, chunk, offer, leaf_root)) return DSDN_E_AUTHORITY;
    if (!n->disk) n->disk = sim_alloc(NULL, offer->size);
    n->offered = true;
    return sim_store_have(self, chunk, have);
}

static inline int sim_store_put(void *self, const uint8_t peer[32], const uint8_t chunk[32], uint32_t leaf,
                                const uint8_t *bytes, uint32_t len)
{
    struct sim_node *n = self;
    uint8_t hash[32];
    (void)peer;
    if (!n->offered || !dsdn_equal32(chunk, n->chunk->key)) return DSDN_E_NOT_FOUND;
    if (leaf >= dsdn_leaves(n->chunk->size) || len != dsdn_leaf_size(n->chunk->size, leaf))
        return DSDN_E_USAGE;
    dsdn_leaf_hash(bytes, len, hash);
    if (!dsdn_equal32(hash, n->chunk->hashes[leaf])) return DSDN_E_CHECKSUM;
    memcpy(n->disk + (size_t)leaf * DSDN_LEAF_BYTES, bytes, len);
    n->there[leaf / 8] = (uint8_t)(n->there[leaf / 8] | 1 << (leaf % 8));
    n->puts++;
    return 0;
}

static inline int sim_store_commit(void *self, const uint8_t peer[32], const uint8_t chunk[32])
{
    struct sim_node *n = self;
    (void)peer;
    if (!n->offered || !dsdn_equal32(chunk, n->chunk->key)) return DSDN_E_NOT_FOUND;
    for (uint32_t i = 0; i < dsdn_leaves(n->chunk->size); i++)
        if (!(n->there[i / 8] >> (i % 8) & 1)) return DSDN_E_INCOMPLETE;
    n->commits++;
    n->stored = true;
    return 0;
}

static inline void sim_node_start(void *self, struct sim *s, uint32_t host)
{
    struct sim_node *n = self;
    uint8_t seed[32];
    (void)host;
    sim_bytes(s, seed, sizeof seed);
    n->store = (struct dsdn_transfer_store){n,
                                            sim_store_have,
                                            sim_store_leaves,
                                            sim_store_read,
                                            sim_store_offer,
                                            sim_store_put,
                                            sim_store_commit,
                                            NULL,
                                            NULL,
                                            NULL};
    n->serve = dsdn_serve_new(&(struct dsdn_serve_options){.genesis = sim_genesis,
                                                           .key = &n->key,
                                                           .seed = seed,
                                                           .store = &n->store,
                                                           .peer_bytes_max = n->peer_bytes_max,
                                                           .peers_max = n->peers_max ? n->peers_max : 8});
    if (!n->serve) abort();
}

/* What was put and not committed may be lost in parts. */
static inline void sim_node_stop(void *self, struct sim *s, uint32_t host)
{
    struct sim_node *n = self;
    (void)host;
    dsdn_serve_counts(n->serve, &n->counts);
    for (uint32_t i = 0; i < n->job_cnt; i++) free(n->jobs[i].frame);
    n->job_cnt = 0;
    for (uint32_t i = 0; !n->stored && i < sizeof n->there; i++) n->there[i] &= (uint8_t)sim_below(s, 256);
    dsdn_serve_free(n->serve);
    n->serve = NULL;
}

static inline void sim_node_wake(void *self, struct sim *s, uint32_t host)
{
    struct sim_node *n = self;
    static uint8_t out[8 + DSDN_FRAME_MAX];
    uint64_t next = UINT64_MAX;
    for (uint32_t i = 0; i < n->job_cnt; i++) {
        struct sim_job *j = &n->jobs[i];
        if (j->ready_ms > s->now_ms) {
            if (j->ready_ms < next) next = j->ready_ms;
            continue;
        }
        dsdn_store64(out, j->tag);
        uint32_t len = dsdn_serve_run(n->serve, &j->job, s->now_ms + n->clock_ms, out + 8);
        if (n->kind == SIM_RUBBISH) sim_bytes(s, out + 8, len = sim_below(s, 400));
        sim_send(s, host, j->from, out, len + 8);
        dsdn_serve_done(n->serve, &j->job);
        free(j->frame);
        *j = n->jobs[--n->job_cnt];
        i--;
    }
    sim_wake(s, host, next);
}

static inline void sim_node_message(void *self, struct sim *s, uint32_t host, uint32_t from,
                                    const uint8_t *bytes, size_t len)
{
    struct sim_node *n = self;
    if (len < 8 || n->job_cnt == SIM_JOBS) return;
    struct sim_job *j = &n->jobs[n->job_cnt++];
    *j = (struct sim_job){.frame = sim_alloc(NULL, len - 8),
                          .len = len - 8,
                          .tag = dsdn_load64(bytes),
                          .ready_ms = s->now_ms,
                          .from = from};
    if (j->len) memcpy(j->frame, bytes + 8, j->len);
    if (dsdn_serve_take(n->serve, j->frame, j->len, from, s->now_ms + n->clock_ms, &j->job))
        j->ready_ms += sim_below(s, n->work_ms + 1);
    sim_node_wake(self, s, host);
}

static const struct sim_host_ops sim_node_ops = {sim_node_start, sim_node_stop, sim_node_message,
                                                 sim_node_wake};

static inline void sim_node_free(struct sim_node *n)
{
    free(n->disk);
}

/* ---- a user ---- */

/* A transfer of the user, for his `user` pointer. */
struct sim_task {
    const struct sim_chunk *chunk;
    uint8_t *bytes; /* where leaves go; NULL: nowhere */
    bool done;
    int code;
    struct dsdn_error error;
    dsdn_transfer_id stop; /* with the first leaf; 0: no */
    uint8_t there[DSDN_LEAVES_MAX / 8];
    uint32_t leaves, hashes, twice, evidence, receipt_len;
    uint8_t accused[32], proof[132 + DSDN_TREE_PATH * 32]; /* of the last evidence */
    uint32_t proof_len;
};

struct sim_user {
    struct dsdn_sign_key key;
    struct dsdn_client_options options;  /* genesis, key and seed are filled in */
    const struct sim_node *const *nodes; /* by host number, NULL where there is none */
    uint64_t clock_ms;

    struct dsdn_client *client;
    struct {
        uint64_t tag;
        uint32_t to;
    } asked[4096];            /* requests without an answer, as a carrier has them */
    uint32_t asked_cnt, most; /* most: that there ever were to one node */
};

static inline void sim_task_take(struct sim_user *u, const struct dsdn_client_out *out)
{
    struct sim_task *t = out->user;
    if (out->what == DSDN_CLIENT_LEAVES) {
        t->hashes = (uint32_t)out->bytes.len / 32;
    } else if (out->what == DSDN_CLIENT_LEAF) {
        uint8_t bit = (uint8_t)(1 << (out->leaf % 8));
        t->twice += (t->there[out->leaf / 8] & bit) != 0;
        t->there[out->leaf / 8] |= bit;
        t->leaves++;
        if (t->bytes) memcpy(t->bytes + out->offset, out->bytes.bytes, out->bytes.len);
        if (t->stop) dsdn_client_stop(u->client, t->stop);
    } else if (out->what == DSDN_CLIENT_EVIDENCE) {
        t->evidence++;
        memcpy(t->accused, out->node, 32);
        memcpy(t->proof, out->bytes.bytes, out->bytes.len);
        t->proof_len = (uint32_t)out->bytes.len;
    } else if (out->what == DSDN_CLIENT_DONE) {
        t->done = true;
        t->code = out->code;
        t->error = *out->error;
        t->receipt_len = (uint32_t)out->bytes.len;
    }
}

static inline void sim_user_ask(struct sim_user *u, uint64_t tag, uint32_t to)
{
    uint32_t same = 1;
    if (u->asked_cnt == sizeof u->asked / sizeof *u->asked) abort();
    for (uint32_t i = 0; i < u->asked_cnt; i++) same += u->asked[i].to == to;
    if (same > u->most) u->most = same;
    u->asked[u->asked_cnt].tag = tag;
    u->asked[u->asked_cnt++].to = to;
}

static inline void sim_user_over(struct sim_user *u, uint64_t tag)
{
    for (uint32_t i = 0; i < u->asked_cnt; i++)
        if (u->asked[i].tag == tag) u->asked[i--] = u->asked[--u->asked_cnt];
}

static inline void sim_user_wake(void *self, struct sim *s, uint32_t host)
{
    static uint8_t message[8 + DSDN_FRAME_MAX];
    struct sim_user *u = self;
    struct dsdn_client_out out;
    while (dsdn_client_next(u->client, s->now_ms + u->clock_ms, &out)) {
        if (out.what == DSDN_CLIENT_SEND) {
            dsdn_store64(message, out.tag);
            memcpy(message + 8, out.head.bytes, out.head.len);
            if (out.bytes.len) memcpy(message + 8 + out.head.len, out.bytes.bytes, out.bytes.len);
            for (uint32_t i = 0; i < s->host_cnt; i++) {
                if (!u->nodes[i] || !dsdn_equal32(u->nodes[i]->key.public_key, out.node)) continue;
                sim_user_ask(u, out.tag, i);
                sim_send(s, host, i, message, 8 + out.head.len + out.bytes.len);
            }
        } else if (out.what == DSDN_CLIENT_CANCEL) {
            sim_user_over(u, out.tag);
        } else {
            sim_task_take(u, &out);
        }
    }
    uint64_t due = dsdn_client_due(u->client);
    sim_wake(s, host, due == UINT64_MAX ? due : due - u->clock_ms);
}

static inline void sim_user_message(void *self, struct sim *s, uint32_t host, uint32_t from,
                                    const uint8_t *bytes, size_t len)
{
    struct sim_user *u = self;
    (void)from;
    if (len < 8) return;
    sim_user_over(u, dsdn_load64(bytes));
    dsdn_client_answer(u->client, dsdn_load64(bytes), bytes + 8, len - 8, s->now_ms + u->clock_ms);
    sim_user_wake(self, s, host);
}

static inline void sim_user_start(void *self, struct sim *s, uint32_t host)
{
    struct sim_user *u = self;
    uint8_t seed[32];
    (void)host;
    sim_bytes(s, seed, sizeof seed);
    u->options.genesis = sim_genesis;
    u->options.key = &u->key;
    u->options.seed = seed;
    u->client = dsdn_client_new(&u->options);
    if (!u->client) abort();
}

static inline void sim_user_stop(void *self, struct sim *s, uint32_t host)
{
    struct sim_user *u = self;
    (void)s, (void)host;
    dsdn_client_free(u->client);
    u->client = NULL;
    u->asked_cnt = 0;
}

static const struct sim_host_ops sim_user_ops = {sim_user_start, sim_user_stop, sim_user_message,
                                                 sim_user_wake};

#endif

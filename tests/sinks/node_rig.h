/* node_rig.h: storage nodes in a simulated network: six nodes in three zones, an authority that turns the
 * state into batches, and lines that lose and repeat messages.
 *
 * The store is a model: the program has functions of chunks.h of its own, and the linker takes those. */
#ifndef DSDN_TESTS_SINKS_NODE_RIG_H
#define DSDN_TESTS_SINKS_NODE_RIG_H

#include "roles/protocol.h"
#include "tests/support/roles_util.h"

#include "roles/authority/authority.h"
#include "roles/duties/retire.h"
#include "tests/support/sim/chunks.h"
#include "tests/support/sim/sim.h"
#include "tests/support/door_util.h"
#include "sinks/node/node.h"
#include "roles/storage/chunk.h"
#include "tests/support/scale.h"

enum {
    HOSTS = 6,
    FETCHES = 2,
    RF = 3,
    BASE_MS = 2000000, /* of the log's time */
    TICK_MS = 1000,
    IDLE_MS = 10000,
    UNSETTLED = 3, /* batches */
    PATIENCE_MS = 3 * 3600 * 1000
};

struct chunk {
    uint8_t content[32], root[32], *bytes;
    uint32_t size, object, index;
    bool brought, deleted;
};

struct fetch {
    bool used;
    uint8_t chunk[32], sources[DSDN_NODE_SOURCES][32];
    uint32_t cnt, at;
    uint64_t until_ms;
};

struct host {
    struct net *net;
    int number;
    uint32_t host;
    struct dsdn_node *node;
    struct dsdn_chunks disk;
    struct fetch fetches[FETCHES];
    uint32_t life;
    uint64_t fetched; /* of earlier lives, too */
};

struct net {
    struct sim *sim;
    struct world *w;
    struct dsdn_authority *authority;
    struct host hosts[HOSTS];
    uint32_t log; /* host of the authority */
    struct chunk chunks[CHUNKS_MAX];
    uint32_t chunk_cnt, object_cnt;
    uint8_t rf;
    uint32_t leaving; /* a bit for each host that retires or was deregistered */
    struct {
        uint8_t *bytes;
        size_t len;
    } said[256];
    uint32_t said_cnt;
    uint64_t batch_ms;
    uint64_t refused; /* events of nodes */
    bool hurt;        /* a node lost chunks: the others may have had to stand in, whatever their zones */
};

static const uint8_t no_root[32];

static inline struct dsdn_node_view view_of(const struct net *net)
{
    uint64_t sequence = net->w->sequence;
    return (struct dsdn_node_view){.state = state(net->w),
                                   .settled = sequence > UNSETTLED ? sequence - UNSETTLED : 0,
                                   .time_ms = BASE_MS + net->sim->now_ms,
                                   .root = no_root,
                                   .now_ms = net->sim->now_ms};
}

static inline const uint8_t *content_of(const struct net *net, const uint8_t chunk[32])
{
    uint32_t row = dsdn_chunk_find(state(net->w), chunk);
    return row == DSDN_NO_ROW ? chunk : dsdn_chunk_content(dsdn_chunk_at(state(net->w), row));
}

static inline struct host *host_named(struct net *net, const uint8_t id[32])
{
    for (int i = 0; i < HOSTS; i++)
        if (dsdn_equal32(net->w->node[i].key.public_key, id)) return &net->hosts[i];
    fail_msg("a node that is none");
    return NULL;
}

/* A job comes back after a while, unless its process is gone by then. */
struct back {
    struct host *host;
    struct dsdn_node_job *job;
    uint32_t life;
};

static inline void drive(struct host *h);
static inline void look(struct host *h);

static inline void job_back(void *self)
{
    struct back *b = self;
    struct host *h = b->host;
    if (h->node && h->life == b->life) {
        dsdn_node_done(h->node, b->job, h->net->sim->now_ms);
        drive(h);
    } else {
        free(b->job);
    }
    free(b);
}

static inline void work(struct host *h, struct dsdn_node_job *job)
{
    struct sim *s = h->net->sim;
    dsdn_node_work(&h->disk, job);
    if (sim_chance(s, 5000)) {
        dsdn_node_done(h->node, job, s->now_ms);
        return;
    }
    struct back *b = malloc(sizeof *b);
    *b = (struct back){h, job, h->life};
    sim_at(s, s->now_ms + sim_below(s, 30), (sim_action){job_back, b});
}

static inline void ask(struct host *h, struct fetch *f)
{
    uint8_t message[33] = "G";
    struct sim *s = h->net->sim;
    while (f->used) {
        if (f->at == f->cnt) {
            struct dsdn_error e = DSDN_ERROR_INIT;
            f->used = false;
            dsdn_fail(&e, DSDN_E_AGAIN, "none of %u nodes has it", f->cnt);
            dsdn_node_fetched(h->node, f->chunk, e.code, &e, s->now_ms);
            return;
        }
        memcpy(message + 1, f->chunk, 32);
        f->until_ms = s->now_ms + 1500;
        sim_send(s, h->host, host_named(h->net, f->sources[f->at])->host, message, sizeof message);
        return;
    }
}

static inline void fetch(struct host *h, const struct dsdn_node_out *out)
{
    int i = 0;
    while (h->fetches[i].used) assert_in_range(++i, 0, FETCHES - 1);
    struct fetch *f = &h->fetches[i];
    *f = (struct fetch){.used = true, .cnt = out->source_cnt};
    memcpy(f->chunk, out->chunk, 32);
    memcpy(f->sources, out->sources, sizeof f->sources);
    ask(h, f);
}

static inline struct fetch *fetch_of(struct host *h, const uint8_t chunk[32])
{
    for (int i = 0; i < FETCHES; i++)
        if (h->fetches[i].used && dsdn_equal32(h->fetches[i].chunk, chunk)) return &h->fetches[i];
    return NULL;
}

/* Evidence in a bundle, and how often one had it. */
static const uint8_t false_leaf[164] = "signed by a node that served other bytes";

static uint32_t accused;

static inline void drive(struct host *h)
{
    struct sim *s = h->net->sim;
    struct dsdn_node_view v = view_of(h->net);
    static struct dsdn_node_out out;
    uint32_t steps = 0;
    while (dsdn_node_next(h->node, &v, &out)) {
        assert_in_range(++steps, 0, 1000);
        struct fetch *f = out.what == DSDN_NODE_STOP ? fetch_of(h, out.chunk) : NULL;
        if (f) f->used = false;
        if (out.what == DSDN_NODE_FETCH) fetch(h, &out);
        if (out.what == DSDN_NODE_WORK) work(h, out.job);
        if (out.what == DSDN_NODE_SAY) {
            accused += memmem(out.bundle.bytes, out.bundle.len, false_leaf, sizeof false_leaf) != NULL;
            uint8_t *message = malloc(out.bundle.len + 1);
            message[0] = 'S';
            memcpy(message + 1, out.bundle.bytes, out.bundle.len);
            sim_send(s, h->host, h->net->log, message, out.bundle.len + 1);
            free(message);
        }
    }
    uint64_t due = dsdn_node_due(h->node);
    assert_true(due > s->now_ms);
    for (int i = 0; i < FETCHES; i++)
        if (h->fetches[i].used && h->fetches[i].until_ms < due) due = h->fetches[i].until_ms;
    if (dsdn_node_stale(h->node)) due = s->now_ms + 1;
    sim_wake(s, h->host, due);
}

static inline void lost(struct dsdn_chunks *store, const uint8_t content[32])
{
    const struct host *h = store->owner;
    if (h->node) dsdn_node_lost(h->node, content);
}

static inline void look(struct host *h)
{
    struct dsdn_node_view v = view_of(h->net);
    for (int i = 0; i < CHUNKS_MAX; i++) { /* a scrub */
        struct file *f = &h->disk.files[i];
        uint8_t content[32];
        if (!f->stored || !sim_chance(h->net->sim, 500) || file_whole(f)) continue;
        memcpy(content, f->content, 32);
        file_remove(f);
        lost(&h->disk, content);
    }
    must(dsdn_node_look(h->node, &v, &error));
    drive(h);
}

static inline void node_start(void *self, struct sim *s, uint32_t host)
{
    struct host *h = self;
    struct dsdn_node_options o = {.genesis = h->net->w->genesis.hash, .key = &h->net->w->node[h->number].key};
    (void)s, (void)host;
    h->node = dsdn_node_new(&o);
    h->life++;
    assert_non_null(h->node);
    look(h);
}

static inline void node_stop(void *self, struct sim *s, uint32_t host)
{
    struct host *h = self;
    struct dsdn_node_counts counts;
    (void)s, (void)host;
    dsdn_node_counts(h->node, &counts);
    assert_false(counts.twice); /* it takes no life before for another program */
    h->fetched += counts.fetched;
    dsdn_node_free(h->node);
    h->node = NULL;
    memset(h->fetches, 0, sizeof h->fetches);
}

static inline void on_get(struct host *h, uint32_t from, const uint8_t *chunk)
{
    static uint8_t answer[33 + DSDN_LEAF_BYTES];
    size_t len = 0;
    answer[0] = 'A';
    memcpy(answer + 1, chunk, 32);
    (void)dsdn_chunks_read(&h->disk, content_of(h->net, chunk), 0, answer + 33, &len, NULL);
    sim_send(h->net->sim, h->host, from, answer, 33 + len);
}

static inline void on_answer(struct host *h, const uint8_t *bytes, size_t len)
{
    struct fetch *f = fetch_of(h, bytes);
    uint32_t row = dsdn_chunk_find(state(h->net->w), bytes);
    uint8_t hash[32];
    if (!f) return;
    if (len > 32) dsdn_leaf_hash(bytes + 32, len - 32, hash);
    if (len == 32 || row == DSDN_NO_ROW ||
        !dsdn_equal32(hash, dsdn_chunk_at(state(h->net->w), row)->leaf_root)) {
        f->at++;
        ask(h, f);
        return;
    }
    f->used = false;
    dsdn_node_leaves(h->node, bytes, hash, 1);
    struct dsdn_node_job *job = dsdn_node_leaf(h->node, bytes, 0, bytes + 32, (uint32_t)len - 32);
    if (job) work(h, job);
    dsdn_node_fetched(h->node, bytes, 0, NULL, h->net->sim->now_ms);
}

static inline void node_message(void *self, struct sim *s, uint32_t host, uint32_t from, const uint8_t *bytes,
                                size_t len)
{
    struct host *h = self;
    (void)s, (void)host;
    if (len == 1 && *bytes == 'B') {
        look(h);
        return;
    }
    if (len < 33) return; /* cut short */
    if (*bytes == 'G') on_get(h, from, bytes + 1);
    if (*bytes == 'A') on_answer(h, bytes + 1, len - 1);
    drive(h);
}

static inline void node_wake(void *self, struct sim *s, uint32_t host)
{
    struct host *h = self;
    (void)host;
    for (int i = 0; i < FETCHES; i++)
        if (h->fetches[i].used && h->fetches[i].until_ms <= s->now_ms) {
            h->fetches[i].at++;
            ask(h, &h->fetches[i]);
        }
    if (dsdn_node_stale(h->node))
        look(h);
    else
        drive(h);
}

static const struct sim_host_ops node_ops = {node_start, node_stop, node_message, node_wake};

/* The authority: a batch when there is something to say. */
static inline void log_wake(void *self, struct sim *s, uint32_t host)
{
    struct net *net = self;
    struct world *w = net->w;
    uint32_t events;
    w->time_ms = BASE_MS + s->now_ms;
    must(dsdn_authority_look(net->authority, state(w), w->time_ms, &events, &error));
    must(dsdn_authority_say(net->authority, w->builder, &error));
    for (uint32_t i = 0; i < net->said_cnt; i++) {
        must(dsdn_batch_builder_bundle(w->builder, net->said[i].bytes, net->said[i].len, &error));
        free(net->said[i].bytes);
    }
    if (dsdn_batch_builder_size(w->builder) || s->now_ms >= net->batch_ms + IDLE_MS) {
        batch_apply(w, false);
        for (uint32_t i = 0; i < w->prepared.bundle_cnt; i++) {
            const struct dsdn_prepared_bundle *b = &w->prepared.bundles[i];
            for (uint32_t op = b->first_op; op < b->first_op + b->op_cnt; op++) {
                uint8_t outcome = DSDN_OUTCOME_NUMBER(w->prepared.outcomes[op]);
                if (outcome == DSDN_OUTCOME_OK || outcome == DSDN_OUTCOME_DUPLICATE) continue;
                net->refused++;
                if (s->print)
                    fprintf(stderr, "refused: %s %s %s\n",
                            dsdn_catalogue.events->events[w->prepared.ops[op].event].name,
                            dsdn_outcome_name(outcome),
                            DSDN_OUTCOME_CODE(w->prepared.outcomes[op])
                                ? dsdn_code_name(&dsdn_catalogue, DSDN_OUTCOME_CODE(w->prepared.outcomes[op]))
                                : "");
            }
        }
        net->batch_ms = s->now_ms;
        for (int i = 0; i < HOSTS; i++) sim_send(s, host, net->hosts[i].host, "B", 1);
    }
    net->said_cnt = 0;
    sim_wake(s, host, s->now_ms + TICK_MS);
}

static inline void log_message(void *self, struct sim *s, uint32_t host, uint32_t from, const uint8_t *bytes,
                               size_t len)
{
    struct net *net = self;
    (void)s, (void)host, (void)from;
    const uint8_t *p = bytes + 1;
    struct dsdn_bundle b;
    if (len < 2 || dsdn_bundle_next(bytes + 1, &p, bytes + len, &b, NULL) || p != bytes + len) return;
    if (net->said_cnt == 256) return;
    net->said[net->said_cnt].bytes = malloc(len - 1);
    memcpy(net->said[net->said_cnt].bytes, bytes + 1, len - 1);
    net->said[net->said_cnt++].len = len - 1;
}

static inline void log_start(void *self, struct sim *s, uint32_t host)
{
    (void)self;
    sim_wake(s, host, s->now_ms + 1);
}

static const struct sim_host_ops log_ops = {log_start, NULL, log_message, log_wake};

static uint8_t net_major = DSDN_PROTOCOL_NEWEST >> 32;

static inline struct net *net_new(uint64_t seed)
{
    struct net *net = calloc(1, sizeof *net);
    net->sim = sim_new(seed);
    net->rf = RF;
    net->w = world_with((struct world_options){
        .version = net_major, .parameter = {"proof_rest_ms", 0}}); /* anybody may ask at any time */
    net->authority = dsdn_authority_new(&(struct dsdn_authority_options){.assignment_ms = 600000});
    for (int i = 0; i < HOSTS; i++) {
        static const char *const zones[] = {"a", "b", "c"};
        struct dsdn_ev_node_registered e = registration(net->w, i, zones[i % 3]);
        struct dsdn_ev_node_status_set in = {.node_id = e.node_id, .status = DSDN_NODE_ACTIVE};
        expect_result(enter(net->w, i, &e), OK);
        ahead(net->w, NULL, dsdn_EVENT_node_status_set, &in);
        batch_apply(net->w, false);
        net->w->ahead = false;
    }
    sim_links(
        net->sim,
        (struct sim_link){.delay_ms = 5, .jitter_ms = 40, .drop_bps = 100, .repeat_bps = 100, .cut_bps = 20});
    net->log = sim_host(net->sim, &log_ops, net);
    for (int i = 0; i < HOSTS; i++) {
        struct host *h = &net->hosts[i];
        h->net = net;
        h->number = i;
        h->disk.owner = h;
        h->host = net->sim->host_cnt;
        sim_host(net->sim, &node_ops, h);
    }
    return net;
}

static inline void act_free(struct net *net)
{
    for (size_t i = 0; i < net->sim->event_cnt; i++) { /* jobs that are still out */
        struct sim_event *e = &net->sim->events[i];
        if (e->what != SIM_ACT || e->action.act != job_back) continue;
        free(((struct back *)e->action.self)->job);
        free(e->action.self);
    }
}

static inline void net_free(struct net *net)
{
    act_free(net);
    sim_free(net->sim);
    for (int i = 0; i < HOSTS; i++)
        for (int f = 0; f < CHUNKS_MAX; f++) free(net->hosts[i].disk.files[f].bytes);
    for (uint32_t i = 0; i < net->chunk_cnt; i++) free(net->chunks[i].bytes);
    for (uint32_t i = 0; i < net->said_cnt; i++) free(net->said[i].bytes);
    dsdn_authority_free(net->authority);
    world_free(net->w);
    free(net);
}

static inline void object_name(uint32_t object, uint8_t name[32])
{
    memset(name, 0, 32);
    name[0] = 0xB0;
    name[1] = (uint8_t)object;
}

/* equal: all chunks have the same bytes. */
static inline void upload(struct net *net, uint32_t cnt, bool equal)
{
    uint8_t object[32];
    struct world *w = net->w;
    object_name(++net->object_cnt, object);
    struct dsdn_ev_object_declared o = {
        .object = object, .owner = w->owner[0].key.public_key, .size = 1, .chunk_count = cnt, .rf = net->rf};
    ahead(w, &w->owner[0], dsdn_EVENT_object_declared, &o);
    for (uint32_t i = 0; i < cnt; i++) {
        struct chunk *k = &net->chunks[net->chunk_cnt++];
        k->object = net->object_cnt;
        k->index = i;
        k->size = equal && i ? k[-1].size : 1 + sim_below(net->sim, 5000);
        k->bytes = malloc(k->size);
        if (equal && i)
            memcpy(k->bytes, k[-1].bytes, k->size);
        else
            sim_bytes(net->sim, k->bytes, k->size);
        dsdn_sha256(k->bytes, k->size, k->content);
        dsdn_leaf_hash(k->bytes, k->size, k->root);
        struct dsdn_ev_chunk_declared e = {.chunk = k->content,
                                           .object = object,
                                           .index = i,
                                           .size = k->size,
                                           .leaf_size = 1024u << sim_below(net->sim, 12),
                                           .leaf_root = k->root};
        ahead(w, &w->owner[0], dsdn_EVENT_chunk_declared, &e);
    }
}

static inline uint32_t row_of(struct net *net, const struct chunk *k)
{
    uint8_t object[32];
    object_name(k->object, object);
    const struct dsdn_table *t = &state(net->w)->tables[dsdn_TABLE_chunk];
    for (uint32_t row = 0; row < t->row_end; row++)
        if (dsdn_table_live(t, row) && dsdn_chunk_at(state(net->w), row)->index == k->index &&
            dsdn_equal32(dsdn_chunk_content(dsdn_chunk_at(state(net->w), row)), k->content))
            return row;
    return DSDN_NO_ROW;
}

/* The owner brings each chunk to the first node that the log gives it to. */
static inline void bring(struct net *net)
{
    for (uint32_t i = 0; i < net->chunk_cnt; i++) {
        struct chunk *k = &net->chunks[i];
        uint32_t row = k->brought ? DSDN_NO_ROW : row_of(net, k);
        if (row == DSDN_NO_ROW || !dsdn_chunk_at(state(net->w), row)->holders_cnt) continue;
        const struct dsdn_row_chunk *c = dsdn_chunk_at(state(net->w), row);
        struct host *h = host_named(net, dsdn_node_at(state(net->w), c->holders[0])->id);
        enum dsdn_chunk_place place;
        if (!h->node || dsdn_chunks_reserve(&h->disk, k->content, k->size, k->root, 0, &place, NULL))
            continue;
        if (place != DSDN_CHUNK_STORED)
            must(dsdn_chunks_put(&h->disk, k->content, 0, k->bytes, k->size, NULL, &error));
        must(dsdn_chunks_commit(&h->disk, k->content, 1, 0, NULL, &error));
        dsdn_node_stored(h->node, c->chunk);
        drive(h);
        k->brought = true;
    }
}

/* Every chunk is on three nodes in three zones, and nobody has anything left to do. */
static inline bool whole(void *self)
{
    struct net *net = self;
    struct dsdn_state *s = state(net->w);
    if (net->sim->now_ms % 7) return false; /* seldom is enough */
    bring(net);
    for (uint32_t i = 0; i < net->chunk_cnt; i++) {
        const struct chunk *k = &net->chunks[i];
        uint32_t row = row_of(net, k), zones = 0;
        if (k->deleted) {
            if (row == DSDN_NO_ROW) continue;
            if (dsdn_chunk_at(s, row)->holders_cnt || dsdn_chunk_at(s, row)->suspects_cnt) return false;
            continue;
        }
        if (row == DSDN_NO_ROW) return false;
        const struct dsdn_row_chunk *c = dsdn_chunk_at(s, row);
        if (c->live_cnt != net->rf || c->holders_cnt != net->rf || c->suspects_cnt) return false;
        for (uint32_t h = 0; h < c->holders_cnt; h++) {
            struct host *at = host_named(net, dsdn_node_at(s, c->holders[h])->id);
            struct file *f = file_of(&at->disk, k->content);
            if (dsdn_replica_at(s, dsdn_query_replica(s, row, c->holders[h]))->deadline_ms) return false;
            if (!f || !f->stored || f->trash || !file_whole(f)) return false;
            zones |= 1u << at->number % 3;
        }
        assert_true(net->object_cnt > 1 || net->hurt || zones == 7);
    }
    return true;
}

static inline void until_whole(struct net *net, const char *after)
{
    uint64_t begin = net->sim->now_ms;
    if (!sim_run(net->sim, begin + PATIENCE_MS, whole, net))
        fail_msg("seed %" PRIu64 ": not whole %d s after %s", net->sim->seed, PATIENCE_MS / 1000, after);
    if (net->sim->print) fprintf(stderr, "whole %" PRIu64 " ms after %s\n", net->sim->now_ms - begin, after);
}

static inline void run_for(struct net *net, uint64_t ms)
{
    sim_run(net->sim, net->sim->now_ms + ms, NULL, NULL);
}

static inline uint64_t copies(struct net *net)
{
    uint64_t sum = 0;
    for (int i = 0; i < HOSTS; i++) {
        struct dsdn_node_counts counts = {.fetched = 0};
        if (net->hosts[i].node) dsdn_node_counts(net->hosts[i].node, &counts);
        sum += net->hosts[i].fetched + counts.fetched;
    }
    return sum;
}

static inline void wipe(struct host *h)
{
    for (int i = 0; i < CHUNKS_MAX; i++) file_remove(&h->disk.files[i]);
}

#endif

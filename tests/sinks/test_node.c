/* Storage nodes in a simulated network: six nodes in three zones, an authority that turns the state into
 * batches, lines that lose and repeat messages, and disks that are damaged, wiped and full.  Whatever
 * happens, in the end every chunk has its replicas again, and what its owner deleted is nowhere.
 *
 * The store is a model: this program has functions of chunks.h of its own, and the linker takes those.
 *
 *     NODE_SEEDS=20000 test_node          more runs
 *     NODE_SEED=17 SIM_TRACE=1 test_node  one run, message by message */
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

/* ---- the network ---- */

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

static struct dsdn_node_view view_of(const struct net *net)
{
    uint64_t sequence = net->w->sequence;
    return (struct dsdn_node_view){.state = state(net->w),
                                   .settled = sequence > UNSETTLED ? sequence - UNSETTLED : 0,
                                   .time_ms = BASE_MS + net->sim->now_ms,
                                   .root = no_root,
                                   .now_ms = net->sim->now_ms};
}

static const uint8_t *content_of(const struct net *net, const uint8_t chunk[32])
{
    uint32_t row = dsdn_chunk_find(state(net->w), chunk);
    return row == DSDN_NO_ROW ? chunk : dsdn_chunk_content(dsdn_chunk_at(state(net->w), row));
}

static struct host *host_named(struct net *net, const uint8_t id[32])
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

static void drive(struct host *h);
static void look(struct host *h);

static void job_back(void *self)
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

static void work(struct host *h, struct dsdn_node_job *job)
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

static void ask(struct host *h, struct fetch *f)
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

static void fetch(struct host *h, const struct dsdn_node_out *out)
{
    int i = 0;
    while (h->fetches[i].used) assert_in_range(++i, 0, FETCHES - 1);
    struct fetch *f = &h->fetches[i];
    *f = (struct fetch){.used = true, .cnt = out->source_cnt};
    memcpy(f->chunk, out->chunk, 32);
    memcpy(f->sources, out->sources, sizeof f->sources);
    ask(h, f);
}

static struct fetch *fetch_of(struct host *h, const uint8_t chunk[32])
{
    for (int i = 0; i < FETCHES; i++)
        if (h->fetches[i].used && dsdn_equal32(h->fetches[i].chunk, chunk)) return &h->fetches[i];
    return NULL;
}

/* Evidence in a bundle, and how often one had it. */
static const uint8_t false_leaf[164] = "signed by a node that served other bytes";
static uint32_t accused;

static void drive(struct host *h)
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

static void lost(struct dsdn_chunks *store, const uint8_t content[32])
{
    const struct host *h = store->owner;
    if (h->node) dsdn_node_lost(h->node, content);
}

static void look(struct host *h)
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

/* ---- hosts ---- */

static void node_start(void *self, struct sim *s, uint32_t host)
{
    struct host *h = self;
    struct dsdn_node_options o = {.genesis = h->net->w->genesis.hash, .key = &h->net->w->node[h->number].key};
    (void)s, (void)host;
    h->node = dsdn_node_new(&o);
    h->life++;
    assert_non_null(h->node);
    look(h);
}

static void node_stop(void *self, struct sim *s, uint32_t host)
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

static void on_get(struct host *h, uint32_t from, const uint8_t *chunk)
{
    static uint8_t answer[33 + DSDN_LEAF_BYTES];
    size_t len = 0;
    answer[0] = 'A';
    memcpy(answer + 1, chunk, 32);
    (void)dsdn_chunks_read(&h->disk, content_of(h->net, chunk), 0, answer + 33, &len, NULL);
    sim_send(h->net->sim, h->host, from, answer, 33 + len);
}

static void on_answer(struct host *h, const uint8_t *bytes, size_t len)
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

static void node_message(void *self, struct sim *s, uint32_t host, uint32_t from, const uint8_t *bytes,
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

static void node_wake(void *self, struct sim *s, uint32_t host)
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
static void log_wake(void *self, struct sim *s, uint32_t host)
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

static void log_message(void *self, struct sim *s, uint32_t host, uint32_t from, const uint8_t *bytes,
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

static void log_start(void *self, struct sim *s, uint32_t host)
{
    (void)self;
    sim_wake(s, host, s->now_ms + 1);
}

static const struct sim_host_ops log_ops = {log_start, NULL, log_message, log_wake};

static struct net *net_new(uint64_t seed)
{
    struct net *net = calloc(1, sizeof *net);
    net->sim = sim_new(seed);
    net->rf = RF;
    struct world_options options = {.version = (uint8_t)(1 + seed % 2)};
    if (options.version == 2) options.parameter.name = "proof_rest_ms"; /* 0: anybody may ask at any time */
    net->w = world_with(options);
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

static void act_free(struct net *net)
{
    for (size_t i = 0; i < net->sim->event_cnt; i++) { /* jobs that are still out */
        struct sim_event *e = &net->sim->events[i];
        if (e->what != SIM_ACT || e->action.act != job_back) continue;
        free(((struct back *)e->action.self)->job);
        free(e->action.self);
    }
}

static void net_free(struct net *net)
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

/* ---- what users do ---- */

static void object_name(uint32_t object, uint8_t name[32])
{
    memset(name, 0, 32);
    name[0] = 0xB0;
    name[1] = (uint8_t)object;
}

/* equal: all chunks have the same bytes. */
static void upload(struct net *net, uint32_t cnt, bool equal)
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
                                           .leaf_size = dsdn_head(state(w))->version < DSDN_PROTOCOL(2, 0, 0)
                                                            ? DSDN_LEAF_BYTES
                                                            : 1024u << sim_below(net->sim, 12),
                                           .leaf_root = k->root};
        ahead(w, &w->owner[0], dsdn_EVENT_chunk_declared, &e);
    }
}

static uint32_t row_of(struct net *net, const struct chunk *k)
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
static void bring(struct net *net)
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
        if (place != DSDN_CHUNK_STORED) must(dsdn_chunks_put(&h->disk, k->content, 0, k->bytes, k->size, NULL, &error));
        must(dsdn_chunks_commit(&h->disk, k->content, 1, 0, NULL, &error));
        dsdn_node_stored(h->node, c->chunk);
        drive(h);
        k->brought = true;
    }
}

/* Every chunk is on three nodes in three zones, and nobody has anything left to do. */
static bool whole(void *self)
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

static void until_whole(struct net *net, const char *after)
{
    uint64_t begin = net->sim->now_ms;
    if (!sim_run(net->sim, begin + PATIENCE_MS, whole, net))
        fail_msg("seed %" PRIu64 ": not whole %d s after %s", net->sim->seed, PATIENCE_MS / 1000, after);
    if (net->sim->print) fprintf(stderr, "whole %" PRIu64 " ms after %s\n", net->sim->now_ms - begin, after);
}

static void run_for(struct net *net, uint64_t ms)
{
    sim_run(net->sim, net->sim->now_ms + ms, NULL, NULL);
}

static uint64_t copies(struct net *net)
{
    uint64_t sum = 0;
    for (int i = 0; i < HOSTS; i++) {
        struct dsdn_node_counts counts = {.fetched = 0};
        if (net->hosts[i].node) dsdn_node_counts(net->hosts[i].node, &counts);
        sum += net->hosts[i].fetched + counts.fetched;
    }
    return sum;
}

/* Since the nodes were started. */
static uint64_t proofs(struct net *net)
{
    uint64_t sum = 0;
    for (int i = 0; i < HOSTS; i++) {
        struct dsdn_node_counts counts;
        dsdn_node_counts(net->hosts[i].node, &counts);
        sum += counts.proofs;
    }
    return sum;
}

static void wipe(struct host *h)
{
    for (int i = 0; i < CHUNKS_MAX; i++) file_remove(&h->disk.files[i]);
}

static void flip(struct host *h)
{
    for (int i = 0; i < CHUNKS_MAX; i++)
        if (h->disk.files[i].stored) {
            h->disk.files[i].bytes[0] ^= 1;
            return;
        }
}

/* The owner wants to see whether his chunks are there.  Who has them answers, and nobody copies anything. */
static void question(struct net *net)
{
    for (uint32_t i = 0; i < net->chunk_cnt; i++) {
        uint32_t row = row_of(net, &net->chunks[i]);
        const struct dsdn_row_chunk *c = dsdn_chunk_at(state(net->w), row);
        const uint8_t *node = dsdn_node_at(state(net->w), c->holders[sim_below(net->sim, RF)])->id;
        struct dsdn_ev_replica_missing_reported e = {.chunk = c->chunk, .node = node};
        ahead(net->w, &net->w->owner[0], dsdn_EVENT_replica_missing_reported, &e);
    }
    run_for(net, 2 * TICK_MS); /* the log has it */
}

static void delete_object(struct net *net, uint32_t object)
{
    uint8_t name[32];
    object_name(object, name);
    struct dsdn_ev_delete_requested e = {.target = name};
    ahead(net->w, &net->w->owner[0], dsdn_EVENT_delete_requested, &e);
    for (uint32_t i = 0; i < net->chunk_cnt; i++) net->chunks[i].deleted |= net->chunks[i].object == object;
}

/* ---- stories ---- */

static void story(uint64_t seed)
{
    struct net *net = net_new(seed);
    struct sim *s = net->sim;
    upload(net, 1 + sim_below(s, 6), false);
    until_whole(net, "an upload");
    assert_true(copies(net) <= 2 * net->chunk_cnt); /* the owner's line carried each once */

    /* A zone is away for ten minutes and comes back: nothing was lost, so nothing is copied. */
    uint64_t before = copies(net);
    uint32_t zone = sim_below(s, 3);
    for (uint32_t i = zone; i < HOSTS; i += 3) sim_partition(s, net->hosts[i].host, 1);
    run_for(net, 600000);
    for (uint32_t i = zone; i < HOSTS; i += 3) sim_partition(s, net->hosts[i].host, 0);
    until_whole(net, "a zone's return");
    assert_int_equal(copies(net), before);

    uint64_t answers = proofs(net);
    if (seed % 2) question(net);
    until_whole(net, "questions");
    assert_int_equal(proofs(net) - answers, seed % 2 ? net->chunk_cnt : 0);
    assert_int_equal(copies(net), before);

    for (uint32_t rounds = 1 + sim_below(s, 3); rounds; rounds--) {
        net->hurt = true;
        struct host *a = &net->hosts[sim_below(s, HOSTS)], *b = &net->hosts[sim_below(s, HOSTS)];
        a->disk.full = sim_chance(s, 3000);
        if (sim_chance(s, 5000)) sim_kill(s, a->host);
        if (sim_chance(s, 5000)) sim_kill(s, b->host);
        run_for(net, sim_below(s, 20000));
        if (sim_chance(s, 6000))
            wipe(a);
        else
            flip(a);
        if (net->chunk_cnt < 12 && sim_chance(s, 3000)) upload(net, 1 + sim_below(s, 3), false);
        run_for(net, sim_below(s, 100000));
        if (!a->node) sim_start(s, a->host);
        if (!b->node) sim_start(s, b->host);
        if (sim_chance(s, 5000)) flip(b);
        run_for(net, sim_below(s, 100000));
        a->disk.full = false;
        run_for(net, 3700000); /* the next round of looking for files */
        until_whole(net, "wiped and damaged disks");
    }
    delete_object(net, 1);
    until_whole(net, "a deletion");
    run_for(net, 60000);
    for (int i = 0; i < HOSTS; i++)
        for (uint32_t k = 0; k < net->chunk_cnt; k++)
            if (net->chunks[k].deleted && file_of(&net->hosts[i].disk, net->chunks[k].content) &&
                (!file_of(&net->hosts[i].disk, net->chunks[k].content)->trash || net->hosts[i].life == 1))
                fail_msg("seed %" PRIu64 ": node %d keeps what was deleted", seed, i);
    if (s->print) fprintf(stderr, "refused %" PRIu64 "\n", net->refused);
    net_free(net);
}

static void stories(void **unused)
{
    const char *one = getenv("NODE_SEED"), *cnt = getenv("NODE_SEEDS");
    (void)unused;
    if (one) {
        story(strtoull(one, NULL, 10));
        return;
    }
    for (uint64_t seed = 0, end = cnt ? strtoull(cnt, NULL, 10) : 300; seed < end; seed += test_stride())
        story(seed);
}

/* Chunks of one content, as a sparse file has them, do not stand in each other's way. */
static void equal_chunks(void **unused)
{
    (void)unused;
    for (uint64_t seed = 0; seed < 10; seed++) {
        struct net *net = net_new(2 * seed + 1);
        upload(net, 10, true);
        until_whole(net, "equal chunks");
        assert_true(net->sim->now_ms < 45000); /* nothing failed, which would have cost a minute */
        net_free(net);
    }
}

/* A node serves a file only under its true size and root.  A replica with others would fail every spot check. */
static void a_stored_file_is_not_proved_under_another_size(void **unused)
{
    (void)unused;
    struct net *net = net_new(1);
    struct world *w = net->w;
    uint8_t object[32];
    net->rf = HOSTS;
    net->hurt = true;
    upload(net, 1, false);
    until_whole(net, "the upload");
    const struct chunk *k = &net->chunks[0];
    object_name(2, object);
    ahead(w, &w->owner[0], dsdn_EVENT_object_declared,
          &(struct dsdn_ev_object_declared){
              .object = object, .owner = w->owner[0].key.public_key, .size = 1, .chunk_count = 1, .rf = RF});
    ahead(w, &w->owner[0], dsdn_EVENT_chunk_declared,
          &(struct dsdn_ev_chunk_declared){
              .chunk = k->content, .object = object, .size = k->size + 1, .leaf_size = DSDN_LEAF_BYTES, .leaf_root = k->root});
    run_for(net, 120000);
    const struct dsdn_state *s = state(w);
    const struct dsdn_row_chunk *declared =
        dsdn_chunk_at(s, dsdn_query_chunk(s, dsdn_query_object(s, w->owner[0].key.public_key, object), 0));
    assert_int_equal(declared->holders_cnt, RF);
    assert_int_equal(declared->live_cnt, 0);
    until_whole(net, "the false declaration");
    net_free(net);
}

/* ---- leaving ---- */

/* A network with stored chunks, in which the holders of the first chunk are to leave. */
static struct net *net_leaving(uint64_t seed, uint8_t rf)
{
    struct net *net = net_new(seed);
    net->rf = rf;
    net->hurt = true;
    upload(net, 8, false);
    until_whole(net, "an upload");
    const struct dsdn_row_chunk *k = dsdn_chunk_at(state(net->w), row_of(net, &net->chunks[0]));
    for (uint32_t i = 0; i < rf; i++)
        net->leaving |= 1u << host_named(net, dsdn_node_at(state(net->w), k->holders[i])->id)->number;
    return net;
}

/* The operator moves the leaving nodes to a zone, or deregisters them (NULL). */
static void operate(struct net *net, const char *zone)
{
    struct world *w = net->w;
    for (int i = 0; i < HOSTS; i++) {
        const uint8_t *id = w->node[i].key.public_key;
        if (!(net->leaving >> i & 1)) continue;
        if (zone)
            ahead(w, &w->operator[0], dsdn_EVENT_node_updated,
                  &(struct dsdn_ev_node_updated){id, text(zone), text("h:1"), 1});
        else
            ahead(w, &w->operator[0], dsdn_EVENT_node_deregistered, &(struct dsdn_ev_node_deregistered){id});
    }
    run_for(net, 2 * TICK_MS);
}

static void restart_some(struct net *net)
{
    for (int i = 0; i < HOSTS; i++) {
        run_for(net, sim_below(net->sim, 3000));
        if (!sim_chance(net->sim, 5000)) continue;
        sim_kill(net->sim, net->hosts[i].host);
        sim_start(net->sim, net->hosts[i].host);
    }
}

static struct dsdn_retire_progress progress_of(struct net *net, int host)
{
    return dsdn_retire_progress(state(net->w), dsdn_node_find(state(net->w), net->w->node[host].key.public_key));
}

static bool drained(void *self)
{
    struct net *net = self;
    for (int i = 0; i < HOSTS; i++)
        if (net->leaving >> i & 1 && (progress_of(net, i).chunks || progress_of(net, i).placeable)) return false;
    return true;
}

/* The moment that they may be switched off, they are, and their disks are wiped. */
static void all_holders_retire_together(void **unused)
{
    (void)unused;
    for (uint64_t seed = 0; seed < 24; seed += test_stride()) {
        struct net *net = net_leaving(seed, (uint8_t)(1 + seed / 2 % 3));
        operate(net, DSDN_ZONE_RETIRING);
        restart_some(net);
        if (!sim_run(net->sim, net->sim->now_ms + 1800000, drained, net)) fail_msg("seed %" PRIu64 ": not drained", seed);
        for (int i = 0; i < HOSTS; i++) {
            if (!(net->leaving >> i & 1)) continue;
            sim_kill(net->sim, net->hosts[i].host);
            wipe(&net->hosts[i]);
        }
        uint64_t before = copies(net);
        operate(net, NULL);
        until_whole(net, "a retirement");
        assert_int_equal(copies(net), before); /* nothing was left to repair */
        net_free(net);
    }
}

/* Two nodes stay for three replicas.  No chunk falls below three live ones for good, and the retirement can be cancelled. */
static void retirement_waits_for_a_target(void **unused)
{
    (void)unused;
    struct net *net = net_leaving(1, RF);
    net->leaving |= net->leaving + 1; /* a fourth */
    operate(net, DSDN_ZONE_RETIRING);
    run_for(net, 1800000);
    uint32_t stuck = 0;
    for (int i = 0; i < HOSTS; i++) {
        if (!(net->leaving >> i & 1)) continue;
        const struct dsdn_retire_progress p = progress_of(net, i);
        assert_int_equal(p.stuck, p.chunks);
        assert_int_equal(p.last_copies + p.placeable, 0);
        stuck += p.stuck;
    }
    assert_true(stuck >= net->chunk_cnt);
    for (uint32_t i = 0; i < net->chunk_cnt; i++)
        assert_true(dsdn_chunk_at(state(net->w), row_of(net, &net->chunks[i]))->live_cnt >= RF);
    operate(net, "back");
    until_whole(net, "a cancelled retirement");
    run_for(net, 120000);
    for (int i = 0; i < HOSTS; i++) assert_true(progress_of(net, i).placeable);
    net_free(net);
}

static uint32_t contents_of(struct net *net, int host)
{
    uint32_t cnt;
    free(dsdn_node_contents(state(net->w), net->w->node[host].key.public_key, &cnt));
    return cnt;
}

static void deregistered_holders_hand_over(void **unused)
{
    (void)unused;
    for (uint64_t seed = 1; seed < 13; seed += 2) {
        struct net *net = net_leaving(seed, (uint8_t)(1 + seed / 2 % 3));
        int first = __builtin_ctz(net->leaving);
        for (int i = 0; i < HOSTS; i++) sim_partition(net->sim, net->hosts[i].host, !(net->leaving >> i & 1));
        operate(net, NULL);
        restart_some(net);
        run_for(net, 900000);
        assert_true(contents_of(net, first) > 0); /* these files are no orphans yet */
        assert_false(file_of(&net->hosts[first].disk, net->chunks[0].content)->trash);
        for (int i = 0; i < HOSTS; i++) sim_partition(net->sim, net->hosts[i].host, 0);
        until_whole(net, "a deregistration");
        assert_int_equal(contents_of(net, first), 0);
        net_free(net);
    }
}

/* ---- the door ---- */

/* What the owner brings before the log has it: chunk `index` of his object, all bytes alike. */
struct parcel {
    uint8_t leaves[DSDN_LEAVES_MAX][32];
    uint8_t content[32], root[32], key[32], bytes[2000];
    struct dsdn_offer offer;
};

static void parcel_make(struct parcel *p, const uint8_t owner[32], uint32_t index, uint32_t size)
{
    uint8_t object[32];
    memset(p->bytes, (int)index, sizeof p->bytes);
    dsdn_sha256(p->bytes, sizeof p->bytes, p->content);
    for (uint32_t i = 0; i < dsdn_leaves(size); i++) dsdn_leaf_hash(p->bytes, sizeof p->bytes, p->leaves[i]);
    dsdn_leaves_root(p->leaves[0], dsdn_leaves(size), p->root);
    dsdn_object_key(owner, object_id, object);
    struct dsdn_ev_chunk_declared e = {.chunk = p->content,
                                       .index = index,
                                       .size = size,
                                       .leaf_size = DSDN_LEAF_BYTES,
                                       .leaf_root = p->root};
    dsdn_chunk_key(object, 0, &e, p->key);
    p->offer = (struct dsdn_offer){
        .object = object_id, .content = p->content, .index = index, .size = size, .hashes = p->leaves[0]};
}

static void count_stored(void *self, const uint8_t chunk[32])
{
    (void)chunk;
    ++*(int *)self;
}

static uint32_t files_of(const struct dsdn_chunks *disk)
{
    uint32_t cnt = 0;
    for (int i = 0; i < CHUNKS_MAX; i++) cnt += disk->files[i].bytes != NULL;
    return cnt;
}

/* An owner brings chunks while their declaration is on its way; only the nodes of the plan take them. */
static void door(void **unused)
{
    (void)unused;
    struct world *w = world_with((struct world_options){.version = 2});
    static const char *const zones[] = {"a", "b", "c"};
    static struct dsdn_chunks disks[HOSTS];
    struct porter doors[HOSTS];
    const uint8_t *owner = w->owner[0].key.public_key, *stranger = w->owner[1].key.public_key;
    struct parcel p;
    struct dsdn_have have = {0};
    int stored = 0, open = -1, shut = -1;
    for (int i = 0; i < HOSTS; i++) active_node(w, i, zones[i % 3]);
    struct dsdn_ev_object_declared o = object_event(w, RF);
    o.chunk_count = 100;
    expect_result(play(w, &w->owner[0], dsdn_EVENT_object_declared, &o), OK);
    parcel_make(&p, owner, 7, sizeof p.bytes);
    for (int i = 0; i < HOSTS; i++) {
        struct dsdn_door_options options = {
            .node = w->node[i].key.public_key, .store = &disks[i], .stored = count_stored, .self = &stored};
        porter_open(&doors[i], &options, state(w));
        const struct dsdn_transfer_store *store = &doors[i].store;
        assert_int_equal(store->offer(store->self, stranger, p.key, &p.offer, p.root, &have),
                         DSDN_E_AUTHORITY);
        int rc = store->offer(store->self, owner, p.key, &p.offer, p.root, &have);
        assert_true(rc == 0 || rc == DSDN_E_AUTHORITY);
        *(rc ? &shut : &open) = i;
    }
    assert_true(open >= 0 && shut >= 0);
    const struct dsdn_transfer_store *store = &doors[open].store;
    uint8_t leaf[DSDN_LEAF_BYTES], hash[32];
    uint32_t len;
    assert_int_equal(have.place, DSDN_HAVE_STAGED);
    assert_int_equal(store->read(store->self, p.key, 0, leaf, &len, hash), DSDN_E_NOT_FOUND);
    assert_int_equal(store->put(store->self, owner, p.key, 0, p.bytes, sizeof p.bytes), 0);
    assert_int_equal(store->commit(store->self, owner, p.key), 0);
    assert_int_equal(stored, 1);
    assert_int_equal(store->read(store->self, p.key, 0, leaf, &len, hash), 0);
    assert_memory_equal(hash, p.root, 32);
    store = &doors[shut].store;
    assert_int_equal(store->put(store->self, owner, p.key, 0, p.bytes, sizeof p.bytes), DSDN_E_NOT_FOUND);

    /* He cannot fill a disk with what he never declares: 1 GiB. */
    store = &doors[open].store;
    uint32_t taken = 0, busy = 0;
    for (uint32_t i = 100; i < 200; i++) {
        parcel_make(&p, owner, i, DSDN_CHUNK_MAX);
        int rc = store->offer(store->self, owner, p.key, &p.offer, p.root, &have);
        taken += !rc;
        if (rc == DSDN_E_AGAIN) busy = i;
    }
    assert_int_equal(taken, 15);
    assert_true(busy > 0);

    /* What is only offered ends soon, though the time of the log stands still. */
    uint32_t files = files_of(&disks[open]);
    porter_tidy(&doors[open]);
    assert_int_equal(files_of(&disks[open]), files);
    porter_tidy(&doors[open]);
    assert_int_equal(files_of(&disks[open]), 1);
    parcel_make(&p, owner, busy, DSDN_CHUNK_MAX);
    assert_int_equal(store->offer(store->self, owner, p.key, &p.offer, p.root, &have), 0);

    /* A whole chunk that the log never gave to the node is kept for a day, and is nobody's orphan then. */
    parcel_make(&p, owner, 7, sizeof p.bytes);
    assert_false(file_of(&disks[open], p.content)->trash);
    pass(w, DAY_MS);
    porter_tidy(&doors[open]);
    assert_true(file_of(&disks[open], p.content)->trash);

    /* What its owner deletes before the log gave it to the node is gone with the next tidy. */
    uint32_t index = 61;
    for (;; index++) {
        parcel_make(&p, owner, index, sizeof p.bytes);
        if (!store->offer(store->self, owner, p.key, &p.offer, p.root, &have)) break;
    }
    assert_int_equal(store->put(store->self, owner, p.key, 0, p.bytes, sizeof p.bytes), 0);
    assert_int_equal(store->commit(store->self, owner, p.key), 0);
    struct dsdn_ev_chunk_declared k = {.chunk = p.content,
                                       .object = object_id,
                                       .index = index,
                                       .size = sizeof p.bytes,
                                       .leaf_size = DSDN_LEAF_BYTES,
                                       .leaf_root = p.root};
    struct dsdn_ev_delete_requested d = {.target = p.key, .kind = 1};
    expect_result(play(w, &w->owner[0], dsdn_EVENT_chunk_declared, &k), OK);
    porter_tidy(&doors[open]);
    assert_non_null(file_of(&disks[open], p.content));
    expect_result(play(w, &w->owner[0], dsdn_EVENT_delete_requested, &d), OK);
    porter_tidy(&doors[open]);
    assert_null(file_of(&disks[open], p.content));
    for (int i = 0; i < HOSTS; i++) {
        dsdn_door_free(doors[i].door);
        for (int f = 0; f < CHUNKS_MAX; f++) file_remove(&disks[i].files[f]);
    }
    world_free(w);
}

/* A wrong leaf is reported, until the log has judged it and not longer. */
static void evidence(void **unused)
{
    (void)unused;
    struct net *net = net_new(3);
    upload(net, 2, false);
    until_whole(net, "an upload");
    accused = 0;
    dsdn_node_evidence(net->hosts[0].node, net->w->node[1].key.public_key, false_leaf, sizeof false_leaf);
    run_for(net, 300000);
    uint32_t times = accused;
    assert_true(times > 0);
    run_for(net, 3600000);
    assert_int_equal(accused, times);
    net_free(net);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(door), cmocka_unit_test(evidence),
                                       cmocka_unit_test(stories), cmocka_unit_test(equal_chunks),
                                       cmocka_unit_test(a_stored_file_is_not_proved_under_another_size),
                                       cmocka_unit_test(all_holders_retire_together),
                                       cmocka_unit_test(retirement_waits_for_a_target),
                                       cmocka_unit_test(deregistered_holders_hand_over)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}

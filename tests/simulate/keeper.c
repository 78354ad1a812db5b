/* A storage node beside its follower (apps/node/): it does what the log asks of it, and says so.  How chunks
 * travel is simulated elsewhere (tests/sinks/test_transfer.c): a node that can be reached hands over what it has.
 */
#include "tests/simulate/world.h"

#include "roles/dsdn.h"
#include "roles/storage/queries.h"
#include "sinks/node/node.h"
#include "sinks/publish/registration.h"
#include "tests/support/sim/chunks.h"

enum {
    STEPS = 1000,
    SILENT_MS = 60000 /* of the authority; then the primary is told */,
    ENROL_MS = 10000,
    BRING_MS = 4000,
    RF = 2
};

struct keeper {
    struct dsdn_node *node;
    struct dsdn_chunks store;
    uint64_t next, settled, rollbacks; /* of the log, at the look before */
    uint64_t silent_ms;                /* since when the authority is; 0: it answers */
    uint8_t said[32];                  /* the newest bundle that the primary was told */
};

static void lost(struct dsdn_chunks *store, const uint8_t content[32])
{
    const struct keeper *k = store->owner;
    if (k->node) dsdn_node_lost(k->node, content);
}

static const struct dsdn_state *state_of(const struct station *st)
{
    return dsdn_engine_state(dsdn_follow_engine(st->follow));
}

static struct dsdn_node_view view_of(const struct station *st)
{
    struct dsdn_follow_status log;
    dsdn_follow_status(st->follow, &log);
    return (struct dsdn_node_view){.state = state_of(st),
                                   .settled = log.settled,
                                   .rollbacks = log.rollbacks,
                                   .time_ms = clock_time(),
                                   .now_ms = clock_ticks()};
}

/* ---- its life ---- */

void keeper_start(struct station *st)
{
    struct dsdn_node_options options = {
        .genesis = world->genesis.hash, .key = st->key, .pause_ms = 4000, .pause_max_ms = 60000};
    if (!st->keeper) st->keeper = calloc(1, sizeof *st->keeper);
    struct keeper *k = st->keeper;
    k->store.owner = k;
    k->next = UINT64_MAX;
    k->silent_ms = 0;
    k->node = dsdn_node_new(&options);
}

void keeper_stop(struct station *st)
{
    if (!st->keeper) return;
    dsdn_node_free(st->keeper->node);
    st->keeper->node = NULL;
}

void keeper_free(struct station *st)
{
    for (int i = 0; st->keeper && i < CHUNKS_MAX; i++) free(st->keeper->store.files[i].bytes);
    free(st->keeper);
}

/* ---- what it does ---- */

static struct station *station_named(const uint8_t id[32])
{
    for (uint32_t i = OTHERS; i < world->station_cnt; i++)
        if (world->stations[i].key && dsdn_equal32(world->stations[i].key->public_key, id))
            return &world->stations[i];
    return NULL;
}

static const struct dsdn_row_chunk *chunk_of(const struct dsdn_state *s, const uint8_t chunk[32])
{
    uint32_t row = dsdn_chunk_find(s, chunk);
    return row == DSDN_NO_ROW ? NULL : dsdn_chunk_at(s, row);
}

static void work(const struct keeper *k, struct dsdn_node_job *job)
{
    dsdn_node_work((struct dsdn_chunks *)(uintptr_t)&k->store, job);
    dsdn_node_done(k->node, job, clock_ticks());
}

static void fetch(const struct station *st, const struct dsdn_node_out *out)
{
    const struct keeper *k = st->keeper;
    const struct dsdn_row_chunk *c = chunk_of(state_of(st), out->chunk);
    uint8_t chunk[32], hash[32];
    struct dsdn_error why = DSDN_ERROR_INIT;
    memcpy(chunk, out->chunk, 32);
    for (uint32_t i = 0; c && i < out->source_cnt; i++) {
        const struct station *from = station_named(out->sources[i]);
        struct file *f = from && from->follow ? file_of(&from->keeper->store, dsdn_chunk_content(c)) : NULL;
        if (!f || !f->stored) continue;
        dsdn_leaf_hash(f->bytes, f->size, hash);
        dsdn_node_leaves(k->node, chunk, hash, 1);
        struct dsdn_node_job *job = dsdn_node_leaf(k->node, chunk, 0, f->bytes, f->size);
        if (job) work(k, job);
        dsdn_node_fetched(k->node, chunk, 0, NULL, clock_ticks());
        return;
    }
    dsdn_fail(&why, DSDN_E_AGAIN, "nobody has it");
    dsdn_node_fetched(k->node, chunk, why.code, &why, clock_ticks());
}

/* The authority gets a bundle; one that is silent for a minute cannot keep it out of the log
 * (services/host/post.c). */
static void say(struct station *st, struct dsdn_view bundle)
{
    struct keeper *k = st->keeper;
    if (!world->deaf && users_offer(bundle)) {
        k->silent_ms = 0;
        return;
    }
    uint8_t hash[32];
    if (!k->silent_ms) k->silent_ms = clock_ticks();
    dsdn_sha256(bundle.bytes, bundle.len, hash);
    if (clock_ticks() - k->silent_ms < SILENT_MS || !primary_reached(st) || dsdn_equal32(k->said, hash))
        return;
    memcpy(k->said, hash, 32);
    users_post_bundle(bundle);
}

void keeper_turn(struct station *st)
{
    struct keeper *k = st->keeper;
    struct dsdn_node_view v = view_of(st);
    static struct dsdn_node_out out;
    struct dsdn_follow_status log;
    dsdn_follow_status(st->follow, &log);
    if (dsdn_node_stale(k->node) || log.next != k->next || log.settled != k->settled ||
        log.rollbacks != k->rollbacks)
        need(dsdn_node_look(k->node, &v, &error));
    k->next = log.next, k->settled = log.settled, k->rollbacks = log.rollbacks;
    for (int steps = 0; dsdn_node_next(k->node, &v, &out); steps++) {
        if (steps == STEPS) fail("a node never comes to rest");
        if (out.what == DSDN_NODE_FETCH) fetch(st, &out);
        if (out.what == DSDN_NODE_WORK) work(k, out.job);
        if (out.what == DSDN_NODE_SAY) say(st, out.bundle);
    }
    uint64_t due = dsdn_node_due(k->node);
    station_soon(st, dsdn_node_stale(k->node) ? world->sim->now_ms + 1 : due);
}

/* ---- nodes enter, and owners bring chunks ---- */

static void enrol(void *self)
{
    sim_at(world->sim, world->sim->now_ms + ENROL_MS, (sim_action){enrol, self});
    const struct station *seat = &world->stations[world->seat];
    for (uint32_t i = OTHERS; seat->pool && i < world->station_cnt; i++) {
        const struct station *st = &world->stations[i];
        if (!st->key || dsdn_node_find(state_of(seat), st->key->public_key) != DSDN_NO_ROW) continue;
        struct dsdn_registration r = {
            .node = st->key, .zone = i % 2 ? "a" : "b", .address = "h:1", .capacity_gb = 1};
        struct dsdn_draft draft = {.catalogue = &dsdn_catalogue, .nonce = i};
        struct dsdn_view bundle;
        memcpy(draft.genesis, world->genesis.hash, 32);
        memcpy(draft.author, world->keeper.public_key, 32);
        need(dsdn_registration_write(&r, dsdn_head(state_of(seat))->version,
                                     START * BLOCK_MS + world->sim->now_ms, &draft, &error));
        need(dsdn_draft_seal(&draft, &world->keeper, world->builder, &bundle, &error));
        (void)users_offer(bundle);
        dsdn_draft_free(&draft);
    }
}

static const struct dsdn_row_chunk *uploaded(const struct dsdn_state *s, const struct upload *u)
{
    const struct dsdn_table *t = &s->tables[dsdn_TABLE_chunk];
    for (uint32_t row = 0; row < t->row_end; row++)
        if (dsdn_table_live(t, row) && dsdn_equal32(dsdn_chunk_content(dsdn_chunk_at(s, row)), u->content))
            return dsdn_chunk_at(s, row);
    return NULL;
}

/* The owner brings a chunk that nobody has to whom the log gives it. */
static void bring(void *self)
{
    sim_at(world->sim, world->sim->now_ms + BRING_MS, (sim_action){bring, self});
    for (uint32_t i = 0; i < world->upload_cnt; i++) {
        struct upload *u = &world->uploads[i];
        for (uint32_t n = OTHERS; n < world->station_cnt; n++) {
            struct station *st = &world->stations[n];
            const struct dsdn_row_chunk *c = st->key && st->follow ? uploaded(state_of(st), u) : NULL;
            if (!c || c->live_cnt || file_of(&st->keeper->store, u->content)) continue;
            bool holds = false;
            for (uint32_t h = 0; h < c->holders_cnt; h++)
                holds |= dsdn_equal32(dsdn_node_at(state_of(st), c->holders[h])->id, st->key->public_key);
            enum dsdn_chunk_place place;
            if (!holds ||
                dsdn_chunks_reserve(&st->keeper->store, u->content, sizeof u->bytes, u->root, 0, &place,
                                    NULL) ||
                dsdn_chunks_put(&st->keeper->store, u->content, 0, u->bytes, sizeof u->bytes, NULL, &error) ||
                dsdn_chunks_commit(&st->keeper->store, u->content, 1, 0, NULL, &error))
                continue;
            world->at_work = st;
            dsdn_node_stored(st->keeper->node, c->chunk);
            station_soon(st, world->sim->now_ms + 1);
        }
    }
}

void keeper_begin(void)
{
    if (!world->plan->nodes) return;
    enrol(NULL);
    bring(NULL);
}

bool keeper_whole(const struct upload *u)
{
    const struct station *seat = &world->stations[world->seat];
    const struct dsdn_row_chunk *c = uploaded(state_of(seat), u);
    if (!c) return world->stations[u->by].absent; /* lost with the authority that had accepted it */
    uint32_t whole = 0;
    for (uint32_t h = 0; h < c->holders_cnt; h++) {
        const struct station *st = station_named(dsdn_node_at(state_of(seat), c->holders[h])->id);
        struct file *f = st && st->keeper ? file_of(&st->keeper->store, u->content) : NULL;
        whole += f && f->stored && !f->trash && file_whole(f);
    }
    uint32_t wanted = world->plan->nodes < RF ? world->plan->nodes : RF;
    return c->live_cnt >= wanted && whole >= wanted;
}

const char *keeper_trouble(const struct upload *u)
{
    static char text[400];
    const struct station *seat = &world->stations[world->seat];
    const struct dsdn_row_chunk *c = uploaded(state_of(seat), u);
    int len = snprintf(text, sizeof text, c ? "%u holders, %u live, %u suspect" : "no such chunk in the log",
                       c ? c->holders_cnt : 0, c ? c->live_cnt : 0, c ? c->suspects_cnt : 0);
    for (uint32_t i = OTHERS; i < world->station_cnt; i++) {
        const struct keeper *k = world->stations[i].keeper;
        struct dsdn_node_trouble trouble;
        uint32_t at = 0,
                 row = k ? dsdn_node_find(state_of(seat), world->stations[i].key->public_key) : DSDN_NO_ROW;
        if (!k || len >= (int)sizeof text) continue;
        len += snprintf(text + len, sizeof text - (size_t)len, "; node %u status %d", i,
                        row == DSDN_NO_ROW ? -1 : dsdn_node_at(state_of(seat), row)->status);
        if (k->node && dsdn_node_trouble(k->node, &at, &trouble) && len < (int)sizeof text)
            len += snprintf(text + len, sizeof text - (size_t)len, ": %s", trouble.why);
    }
    return text;
}

/* ---- a question ---- */

static const struct dsdn_row_replica *replica_of(const struct dsdn_state *s, const struct crime *c)
{
    uint8_t key[64];
    memcpy(key, c->hash, 32);
    memcpy(key + 32, c->node, 32);
    uint32_t row = dsdn_replica_find(s, key);
    return row == DSDN_NO_ROW ? NULL : dsdn_replica_at(s, row);
}

/* An owner asks a node for a proof of his chunk. */
static bool question(struct crime *c, const struct dsdn_state *s)
{
    const struct dsdn_event_desc *desc = &dsdn_event_table.events[dsdn_EVENT_replica_missing_reported];
    const struct upload *u = &world->uploads[0];
    uint8_t payload[256];
    uint32_t len;
    if (!world->upload_cnt || world->halted || dsdn_head(s)->version < DSDN_PROTOCOL(2, 0, 0) ||
        DSDN_SETTING(s, answer_ms) > 600000 || !keeper_whole(u))
        return false;
    const struct dsdn_row_chunk *k = uploaded(s, u);
    if (!k) return false;
    memcpy(c->hash, k->chunk, 32);
    memcpy(c->node, dsdn_node_at(s, k->holders[0])->id, 32);
    struct dsdn_ev_replica_missing_reported e = {.chunk = c->hash, .node = c->node};
    const struct dsdn_sign_key *owner = &world->user[u->user];
    dsdn_batch_builder_reset(world->builder);
    need(dsdn_batch_builder_begin(world->builder, DSDN_BUNDLE_DIRECT, owner->public_key,
                                  ++world->nonce[u->user], 0, &error));
    need(dsdn_event_encode(desc, desc->version, &e, payload, sizeof payload, &len, &error));
    need(dsdn_batch_builder_event(world->builder, desc->type, desc->version, payload, len, &error));
    need(dsdn_batch_builder_end(world->builder, world->genesis.hash, owner, &error));
    users_post();
    return true;
}

/* The authority takes no answer, and then is silent until the time for it is over: what the node posted to
 * the primary counts. */
bool crime_challenge(struct crime *c)
{
    struct station *seat = &world->stations[world->seat];
    const struct dsdn_state *s = seat->follow ? state_of(seat) : NULL;
    uint64_t now = START * BLOCK_MS + world->sim->now_ms;
    if (!s) return false;
    if (!c->sequence) {
        world->deaf = question(c, s);
        c->sequence = world->deaf;
        return false;
    }
    const struct dsdn_row_replica *r = replica_of(s, c);
    if (c->sequence == 1) {
        if (!r || !r->deadline_ms) return false;
        c->ms = r->deadline_ms;
        c->sequence = 2;
        station_kill(seat, 0, false, (c->ms > now ? c->ms - now : 0) + 2 * BLOCK_MS);
        return false;
    }
    if (dsdn_head(s)->origin_time <= c->ms) return false;
    world->deaf = false;
    bool live = r && r->state == DSDN_REPLICA_LIVE;
    if (!live && world->plan->fault_cnt == 1)
        fail("a node answered in time, and counts as having lost its chunk");
    seen->cases[CASE_silent_authority] += live;
    return true;
}

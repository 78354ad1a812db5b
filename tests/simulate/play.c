#include "tests/simulate/world.h"

#include "roles/dsdn.h"

enum {
    STEP_MS = 2000,
    CALM_MS = 30000,
    REST_MS = 120000, /* until the last batch is settled */
    HOUR_MS = 3600000,
    PACE_MS = 8000 /* for a batch, when bundles come every few seconds and nothing goes wrong */
};

struct world *world;

/* ---- the network ---- */

static void key_make(struct dsdn_sign_key *key, uint8_t number)
{
    uint8_t seed[32] = {number, 0xf0};
    dsdn_sign_key_from_seed(key, seed);
}

/* Parameters that differ from their defaults, by name. */
static const struct {
    const char *name;
    int64_t value;
    uint32_t version; /* that knows it */
} parameters[] = {{"answer_ms", 180000, 2}, {"authority_timeout_ms", 60000, 1},
                  {"deadline_budget", 250, 1}, /* every engine makes room for so many rows */
                  {"direct_fee", 0, 1},     {"fork_window", WINDOW, 1},
                  {"handoff_ms", 60000, 1}, {"origin_lag_max", LAG, 1},
                  {"proof_rest_ms", 0, 2}};

static void make_genesis(void)
{
    static const uint8_t zero[32];
    uint8_t members[MEMBERS][32], params[256], *at = params;
    key_make(&world->authority, 1);
    key_make(&world->heir, 2);
    key_make(&world->store, 3);
    key_make(&world->founder, 4);
    key_make(&world->stranger, 5);
    key_make(&world->keeper, 6);
    for (uint8_t i = 0; i < PLAN_NODES; i++) key_make(&world->node[i], (uint8_t)(30 + i));
    for (uint8_t i = 0; i < USERS; i++) key_make(&world->user[i], (uint8_t)(10 + i));
    for (uint8_t i = 0; i < MEMBERS; i++) {
        key_make(&world->member[i], (uint8_t)(20 + i)); /* ascending, as sets are */
        memcpy(members[i], world->member[i].public_key, 32);
    }
    struct dsdn_ev_genesis_declared g = {
        .network_id = {(const uint8_t *)"test", 4},
        .da_chain_id = {(const uint8_t *)"mock", 4},
        .da_namespace = zero,
        .da_start = START,
        .da_start_hash = primary_block(START)->header.hash,
        .version_major = (uint16_t)world->plan->version,
        .quorum_members = {members[0], MEMBERS, sizeof members},
        .quorum_threshold_pct = 67,
        .emergency_members = {world->store.public_key, 1, 32},
        .founder_keys = {world->founder.public_key, 1, 32},
        .founder_m = 1,
        .chain_profile = DSDN_PROFILE_DEVNET,
        .genesis_time = 1000,
        .coordinator = world->authority.public_key,
        .tss_transcript = zero,
    };
    for (size_t i = 0; i < sizeof parameters / sizeof *parameters; i++) {
        if (parameters[i].version > world->plan->version) continue;
        size_t len = strlen(parameters[i].name);
        *at++ = (uint8_t)len;
        memcpy(at, parameters[i].name, len);
        memcpy(at + len, &parameters[i].value, 8);
        at += len + 8;
        g.params.count++;
    }
    g.params.items = params;
    g.params.len = (uint32_t)(at - params);
    need(dsdn_genesis_encode(&world->genesis, &g, &error));
}

static void open_world(const struct plan *p)
{
    world = calloc(1, sizeof *world);
    world->plan = p;
    world->sim = sim_new(p->seed);
    world->builder = dsdn_batch_builder_new();
    world->station_cnt = OTHERS + p->followers + p->nodes;
    primary_begin();
    make_genesis();
    fault_begin();
    for (uint32_t i = 0; i < world->station_cnt; i++) {
        struct station *st = &world->stations[i];
        st->number = i;
        st->key = i == AUTHORITY || i == TWIN  ? &world->authority
                  : i == HEIR                  ? &world->heir
                  : i < STORE                  ? &world->member[i - VALIDATORS]
                  : i == STORE                 ? &world->store
                  : i >= OTHERS + p->followers ? &world->node[i - OTHERS - p->followers]
                                               : NULL;
        st->absent = i == TWIN || i == HEIR;
        st->layers = i < OTHERS || i >= OTHERS + p->followers || (i - OTHERS) % 2;
        st->disk = disk_new();
        st->chain = calloc(BATCHES, sizeof *st->chain);
        sim_host(world->sim, &station_ops, st);
    }
    users_begin();
    keeper_begin();
}

static void close_world(void)
{
    sim_free(world->sim); /* kills all */
    for (uint32_t i = 0; i < world->station_cnt; i++) {
        disk_free(world->stations[i].disk);
        disk_free(world->stations[i].backup);
        dsdn_buffer_free(&world->stations[i].answer);
        dsdn_buffer_free(&world->stations[i].takeover);
        submission_end(&world->stations[i].submission);
        free(world->stations[i].chain);
        keeper_free(&world->stations[i]);
    }
    for (uint32_t i = 0; i < PLAN_FAULTS; i++) dsdn_buffer_free(&world->crimes[i].batch);
    primary_end();
    dsdn_batch_builder_free(world->builder);
    dsdn_genesis_free(&world->genesis);
    free(world);
    world = NULL;
}

/* ---- its life ---- */

static uint64_t next_of(const struct station *st, struct dsdn_follow_status *log)
{
    dsdn_follow_status(st->follow, log);
    return log->next;
}

/* Nothing is under way any more: all have the same, and the primary lacks nothing. */
static bool at_rest(void)
{
    struct dsdn_follow_status log, first;
    struct dsdn_publisher_status publisher;
    struct dsdn_pool_stats pool;
    const struct station *authority = &world->stations[world->seat];
    if (!authority->publisher) return false;
    dsdn_publisher_status(authority->publisher, &publisher);
    dsdn_pool_stats(authority->pool, &pool);
    next_of(authority, &first);
    world->closed |= first.next >= world->plan->batches;
    /* Who is restarted in the quiet has bundles that the log took long ago, and makes no batch that would show it. */
    bool waits = pool.waiting && !world->quiet;
    if (!world->closed || authority->submission.open || publisher.flight || waits || first.included < first.next)
        return false;
    if (!world->quiet && first.next < world->plan->batches) return world->closed = false; /* they lost to fewer */
    const struct dsdn_state *s = dsdn_engine_state(dsdn_follow_engine(authority->follow));
    for (uint32_t i = 0; i < world->accepted_cnt; i++)
        if (world->accepted[i].by == STATIONS &&
            !users_find(s, world->accepted[i].user, world->accepted[i].nonce))
            return false;
    for (uint32_t i = 0; i < world->upload_cnt; i++)
        if (!keeper_whole(&world->uploads[i])) return false;
    world->quiet = true;
    for (uint32_t i = 0; i < world->station_cnt; i++) {
        const struct station *st = &world->stations[i];
        if (!st->absent && (!st->follow || next_of(st, &log) != first.next || log.included < log.next))
            return false;
    }
    return true;
}

/* Why its batch is not certified. */
static void tell_members(const struct fallback *f)
{
    for (uint32_t i = DSDN_DA_QUORUM; i <= f->cnt; i++)
        for (uint32_t k = 0; k < layer_members(dsdn_fallback_members(f->router->layers[i])); k++) {
            const struct dsdn_certify_member *m = dsdn_fallback_member(f->router->layers[i], k);
            if (m->trouble.code)
                fprintf(stderr, "    %s member %u: %s\n", dsdn_da_kind_name(i), k, m->trouble.message);
        }
}

static void tell_stations(void)
{
    struct dsdn_follow_status log;
    const struct station *authority = &world->stations[world->seat];
    if (authority->publisher) {
        struct dsdn_publisher_status publisher;
        struct dsdn_pool_stats pool;
        dsdn_publisher_status(authority->publisher, &publisher);
        dsdn_pool_stats(authority->pool, &pool);
        fprintf(stderr, "authority %u: %s, %u in flight, %u bundles wait, %s\n", world->seat,
                dsdn_publisher_state_name(publisher.state), publisher.flight, pool.waiting,
                authority->submission.open ? "posting" : "nothing is posted");
        const struct dsdn_state *s = dsdn_engine_state(dsdn_follow_engine(authority->follow));
        for (uint32_t i = 0; i < world->accepted_cnt; i++)
            if (world->accepted[i].by == STATIONS && !users_find(s, world->accepted[i].user, world->accepted[i].nonce))
                fprintf(stderr, "bundle %" PRIu64 " of user %u is in no batch\n", world->accepted[i].nonce, world->accepted[i].user);
    }
    for (uint32_t i = 0; i < world->upload_cnt; i++)
        if (!keeper_whole(&world->uploads[i]))
            fprintf(stderr, "upload %u lacks copies: %s\n", i, keeper_trouble(&world->uploads[i]));
    for (uint32_t i = 0; i < world->station_cnt; i++) {
        if (!world->stations[i].follow) continue;
        next_of(&world->stations[i], &log);
        fprintf(stderr,
                "station %u: next %" PRIu64 ", included %" PRIu64 ", settled %" PRIu64 ", read to %" PRIu64
                " of %" PRIu64 "\n",
                i, log.next, log.included, log.settled, log.complete, primary_head());
        if (i == world->seat) tell_members(&world->stations[i].fallback);
    }
}

uint64_t play(const struct plan *p)
{
    uint64_t until = CALM_MS;
    open_world(p);
    for (uint32_t i = 0; i < p->fault_cnt; i++)
        if (p->faults[i].to_ms + CALM_MS > until) until = p->faults[i].to_ms + CALM_MS;
    sim_run(world->sim, until, NULL, NULL);
    fault_mend();
    while (!at_rest()) {
        if (world->sim->now_ms > until + HOUR_MS) {
            tell_stations();
            world->at_work = NULL;
            fail("an hour later it has not come to rest");
        }
        sim_run(world->sim, world->sim->now_ms + STEP_MS, NULL, NULL);
    }
    if (!p->fault_cnt && p->batches >= BATCHES_LEAST && world->sim->now_ms > CALM_MS + REST_MS + (uint64_t)p->batches * PACE_MS)
        fail("nothing went wrong, and it took so long");
    uint64_t trace = world->sim->trace ^ check_end();
    close_world();
    return trace;
}

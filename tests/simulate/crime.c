/* What is done with keys that are in the wrong hands, and what strangers try. */
#include "tests/simulate/world.h"

#include "roles/dsdn.h"
#include "statemachine/checkpoint.h"

enum {
    CHAIN = DSDN_SEQUENCER_AHEAD + 8,
    FLOODERS = 16,
    FLOOD_BUNDLES = 4,
    FLOOD_EVENTS = 8,
    EVIDENCE = 65000
};

static bool post(struct crime *c, const struct forged *how, int section)
{
    if (world->halted || !forge(how, c)) return false;
    primary_post(c->batch.bytes, c->batch.len);
    if (section >= 0) seen->cases[section]++;
    return true;
}

static uint64_t settled(const struct station *st)
{
    struct dsdn_follow_status log;
    dsdn_follow_status(st->follow, &log);
    return log.settled;
}

/* ---- batches ---- */

bool crime_rival(struct crime *c)
{
    return post(c, &(struct forged){.origin = FORGED_NEWEST}, -1);
}

bool crime_censor(struct crime *c)
{
    return post(c, &(struct forged){.leaves_out = true}, -1);
}

bool crime_frozen(struct crime *c)
{
    return post(c, &(struct forged){.origin = FORGED_FROZEN}, CASE_frozen_origin);
}

bool crime_ahead(struct crime *c)
{
    return post(c, &(struct forged){.origin = FORGED_AHEAD}, CASE_future_origin);
}

bool crime_back(struct crime *c)
{
    return post(c, &(struct forged){.origin = FORGED_BACK}, CASE_stepping_origin);
}

/* Who verifies refuses it; without signatures nothing is wrong with it. */
bool crime_bad_bundle(struct crime *c)
{
    struct dsdn_prepared p = {.bundle_cnt = 0}, *prepared = &p;
    struct dsdn_error why;
    if (!post(c, &(struct forged){.bad_bundle = true}, CASE_bad_bundle)) return false;
    const struct dsdn_engine *engine = dsdn_follow_engine(forge_observer()->follow);
    need(dsdn_prepare(&p, &dsdn_catalogue, dsdn_engine_seed(engine), c->batch.bytes, c->batch.len, &error));
    int rc = dsdn_engine_judge(engine, &p, NULL, &why);
    if (rc && !(rc == DSDN_E_UPGRADE_REQUIRED && forge_observer()->old)) fail("more than a signature is wrong with it");
    rc = dsdn_prepare_hashes(&prepared, 1, DSDN_CHECK_BODY | DSDN_CHECK_SIGNATURES, &why);
    if (!rc) rc = dsdn_prepare_signatures(&p, true, 0, UINT32_MAX, NULL, &why);
    if (rc != DSDN_E_SIGNATURE) fail("a bad bundle signature is not found");
    dsdn_prepared_free(&p);
    return true;
}

/* What the primary gets first when it is back is a batch of a far future. */
bool crime_far(struct crime *c)
{
    struct dsdn_header h;
    struct dsdn_view batch;
    if (world->stations[world->seat].outage.monitor.status != DSDN_PRIMARY_RECOVERING ||
        !forge(&(struct forged){0}, c))
        return false;
    need(dsdn_header_decode(c->batch.bytes, c->batch.len, &h, &error));
    h.sequence += 5000;
    bool taken = dsdn_equal32(h.publisher, world->heir.public_key);
    need(dsdn_batch_builder_finish(world->builder, &h, taken ? &world->heir : &world->authority, &batch,
                                   &error));
    primary_post(batch.bytes, batch.len);
    seen->cases[CASE_far_rival]++;
    return true;
}

/* The same header under another good signature, as a FROST group may make it, is the same batch. */
bool crime_signed_twice(struct crime *c)
{
    const struct station *st = forge_observer();
    const struct block *b = primary_block(primary_head());
    for (uint32_t i = 0; st && !world->halted && i < b->cnt; i++) {
        const struct dsdn_da_blob *blob = &b->blobs[i];
        struct dsdn_batch batch;
        if (!blob->bytes || dsdn_batch_decode(blob->bytes, blob->len, &batch, NULL) ||
            batch.header.sequence >= BATCHES || !dsdn_equal32(st->chain[batch.header.sequence], batch.hash))
            continue;
        c->batch.len = 0;
        need(dsdn_buffer_add(&c->batch, blob->bytes, blob->len, &error));
        sign_again(c->batch.bytes + DSDN_HEADER_LEN);
        primary_post(c->batch.bytes, c->batch.len);
        seen->cases[CASE_signed_twice]++;
        return true;
    }
    return false;
}

/* More batches than anybody holds ahead, and the first of them comes last.  Nobody else makes any meanwhile.
 */
bool crime_overflow(struct crime *c)
{
    struct dsdn_header h;
    struct dsdn_view batch;
    if (c->batch.len) { /* the gap is closed */
        if (world->halted) return false;
        primary_post(c->batch.bytes, c->batch.len);
        seen->cases[CASE_overflow]++;
        return true;
    }
    struct station *authority = &world->stations[world->seat];
    if (world->halted || !authority->follow || authority->submission.open || !forge(&(struct forged){0}, c))
        return false;
    station_kill(authority, 0, false, 20 * BLOCK_MS);
    need(dsdn_header_decode(c->batch.bytes, c->batch.len, &h, &error));
    bool taken = dsdn_equal32(h.publisher, world->heir.public_key);
    memcpy(h.prev, c->hash, 32);
    for (uint32_t i = 0; i < CHAIN; i++) {
        h.sequence++;
        dsdn_batch_builder_reset(world->builder);
        need(dsdn_batch_builder_finish(world->builder, &h, taken ? &world->heir : &world->authority, &batch,
                                       &error));
        primary_post(batch.bytes, batch.len);
        dsdn_batch_hash(batch.bytes, h.prev);
    }
    return false;
}

/* ---- certificates ---- */

static void hand_to(uint32_t member, const struct crime *c)
{
    static struct dsdn_buffer blob;
    uint8_t head[DSDN_WITNESS_ASK_LEN];
    struct dsdn_asked asked = {.ask = DSDN_ASK_KEEP};
    memcpy(asked.genesis, world->genesis.hash, 32);
    dsdn_asked_encode(&asked, head);
    forge_certify(c, &blob);
    letter_send(forge_observer(), VALIDATORS + member, (struct letter){0},
                (struct dsdn_view){head, sizeof head}, (struct dsdn_view){blob.bytes, blob.len});
}

/* A certificate for a rival that comes when the matter is closed. */
bool crime_late_certificate(struct crime *c)
{
    static struct dsdn_buffer blob;
    const struct station *st = forge_observer();
    if (!c->batch.len) (void)forge(&(struct forged){0}, c);
    if (!c->batch.len || !st || settled(st) <= c->sequence) return false;
    forge_certify(c, &blob);
    primary_post(blob.bytes, blob.len);
    seen->cases[CASE_late_certificate]++;
    return true;
}

/* Members have a certified batch, and the primary gets another one without a certificate: it counts. */
bool crime_loser(struct crime *c)
{
    const struct station *authority = &world->stations[world->seat];
    if (!authority->submission.open || authority->outage.posting || !forge(&(struct forged){0}, c))
        return false;
    for (uint32_t i = 0; i < MEMBERS; i++) hand_to(i, c);
    c->attested = true;
    return true;
}

/* Of two that are certified off the primary nobody can choose one.  Later somebody brings one there, as
 * anybody may who has it: then it counts. */
bool crime_two_certificates(struct crime *c)
{
    static struct dsdn_buffer blob;
    struct crime other = {.sequence = 0};
    if (c->batch.len) {
        if (world->halted || world->sim->now_ms < c->ms + 10 * BLOCK_MS) return false;
        forge_certify(c, &blob);
        primary_post(blob.bytes, blob.len);
        return true;
    }
    c->ms = world->sim->now_ms;
    if (!forge(&(struct forged){0}, c) || !forge(&(struct forged){0}, &other)) return false;
    for (uint32_t i = 0; i < MEMBERS; i++) {
        hand_to(i, c);
        hand_to(i, &other);
    }
    dsdn_buffer_free(&other.batch);
    return false;
}

/* ---- others ---- */

/* 64 direct bundles of half a MiB at one height: batches of more than half a minute. */
bool crime_flood(struct crime *c)
{
    const struct dsdn_event_desc *desc = &dsdn_event_table.events[dsdn_EVENT_slash_evidence_submitted];
    static uint8_t evidence[EVIDENCE], payload[EVIDENCE + 256];
    (void)c;
    if (world->halted) return false;
    for (uint8_t i = 0; i < FLOODERS; i++) {
        struct dsdn_sign_key key;
        uint8_t seed[32] = {i, 0xf1};
        dsdn_sign_key_from_seed(&key, seed);
        for (uint64_t nonce = 1; nonce <= FLOOD_BUNDLES; nonce++) {
            struct dsdn_ev_slash_evidence_submitted e = {
                .target = key.public_key, .kind = 5, .evidence = {evidence, sizeof evidence}};
            uint32_t len;
            dsdn_batch_builder_reset(world->builder);
            need(dsdn_batch_builder_begin(world->builder, DSDN_BUNDLE_DIRECT, key.public_key, nonce, 0,
                                          &error));
            for (int k = 0; k < FLOOD_EVENTS; k++) {
                evidence[0] = (uint8_t)k;
                need(dsdn_event_encode(desc, desc->version, &e, payload, sizeof payload, &len, &error));
                need(dsdn_batch_builder_event(world->builder, desc->type, desc->version, payload, len,
                                              &error));
            }
            need(dsdn_batch_builder_end(world->builder, world->genesis.hash, &key, &error));
            users_post();
        }
    }
    seen->cases[CASE_flood]++;
    return true;
}

/* Somebody begins behind the state of this engine, of whose root he was told. */
static int newcomer(struct dsdn_engine *engine, const uint8_t root[32])
{
    struct disk *disk = disk_new();
    char state[64], log[64];
    snprintf(state, sizeof state, "%s/state", disk_root(disk));
    snprintf(log, sizeof log, "%s/log", disk_root(disk));
    struct dsdn_follow_options options = {.catalogue = &dsdn_catalogue,
                                          .dir = log,
                                          .genesis = {world->genesis.bytes, world->genesis.len},
                                          .io = disk_io(disk),
                                          .no_index = true,
                                          .trusted = state,
                                          .trusted_root = root};
    struct dsdn_follow *f = NULL;
    struct dsdn_error why;
    need(dsdn_checkpoint_write(engine, options.genesis, 1, options.io, state, NULL, &error));
    int rc = dsdn_follow_open(&options, &f, NULL, &why);
    dsdn_follow_close(f);
    disk_free(disk);
    return rc;
}

/* A state for newcomers in which the direct bundles of a height count as taken. */
bool crime_checkpoint(struct crime *c)
{
    const struct station *st = forge_observer();
    struct dsdn_engine *engine = st ? dsdn_follow_engine(st->follow) : NULL;
    struct dsdn_roots roots;
    (void)c;
    if (!st || !dsdn_head(dsdn_engine_state(engine))->sequence) return false;
    struct dsdn_sys_row_head *head = dsdn_sys_head_edit(dsdn_engine_state_for_restore(engine), 0);
    need(dsdn_engine_root(engine, 1, &roots, &error));
    if (newcomer(engine, roots.state)) fail("nobody can begin behind this state");
    head->cursor_height++; /* as if it were a copy: nobody looks meanwhile */
    int rc = newcomer(engine, roots.state);
    head->cursor_height--;
    if (rc != DSDN_E_ROOT) fail("a state with another da_cursor is taken for the one with this root");
    seen->cases[CASE_altered_checkpoint]++;
    return true;
}

static void declare_hand_off(void)
{
    const struct station *st = forge_observer();
    const struct dsdn_sys_row_head *head = dsdn_head(dsdn_engine_state(dsdn_follow_engine(st->follow)));
    uint8_t member[98] = {1}, payload[512];
    uint32_t len;
    member[96] = 1;
    struct dsdn_ev_committee_formed formed = {.epoch = head->authority_epoch + 1,
                                              .members = {member, 1, sizeof member},
                                              .threshold = 1,
                                              .group_public = world->stranger.public_key,
                                              .duration_s = 60,
                                              .method = 1,
                                              .seed = member};
    uint64_t start =
        (head->time_ms > START * BLOCK_MS + world->sim->now_ms ? head->time_ms
                                                               : START * BLOCK_MS + world->sim->now_ms) +
        BLOCK_MS;
    struct dsdn_ev_committee_handoff_started started = {
        .from_epoch = head->authority_epoch, .to_epoch = formed.epoch, .start = start, .end = start + 60000};
    const struct {
        uint32_t event;
        const void *fields;
    } events[] = {{dsdn_EVENT_committee_formed, &formed}, {dsdn_EVENT_committee_handoff_started, &started}};
    need(dsdn_batch_builder_begin(world->builder, DSDN_BUNDLE_AUTHORITY, NULL, 0, 0, &error));
    for (size_t i = 0; i < 2; i++) {
        const struct dsdn_event_desc *desc = &dsdn_event_table.events[events[i].event];
        need(dsdn_event_encode(desc, desc->version, events[i].fields, payload, sizeof payload, &len, &error));
        need(dsdn_batch_builder_event(world->builder, desc->type, desc->version, payload, len, &error));
    }
    need(dsdn_batch_builder_end(world->builder, world->genesis.hash, NULL, &error));
}

/* Committees are formed by hand; this one never speaks, and the old authority goes on. */
bool crime_hand_off(struct crime *c)
{
    struct station *authority = &world->stations[world->seat];
    if (c->batch.len) { /* is it in the log, and has its window passed? */
        const struct station *st = forge_observer();
        const struct dsdn_sys_row_head *head =
            st ? dsdn_head(dsdn_engine_state(dsdn_follow_engine(st->follow))) : NULL;
        if (!head || dsdn_zero32(head->next_authority) || head->time_ms < head->next_from + 60000)
            return false;
        seen->cases[CASE_empty_hand_off]++;
        return true;
    }
    if (world->halted || !authority->follow || authority->submission.open ||
        !forge(&(struct forged){.fill = declare_hand_off}, c))
        return false;
    station_kill(authority, 0, false, 5 * BLOCK_MS);
    primary_post(c->batch.bytes, c->batch.len);
    return false;
}

/* The founder decides on protocol version 2; half of the stations run a program that does not know it. */
bool crime_upgrade(struct crime *c)
{
    const struct dsdn_event_desc *desc = &dsdn_event_table.events[dsdn_EVENT_upgrade_scheduled];
    static const uint8_t migration[32] = {1};
    struct dsdn_ev_upgrade_scheduled e = {.major = 2, .height = primary_head() + 15, .migration = migration};
    uint8_t payload[256];
    uint32_t len;
    (void)c;
    if (world->halted) return false;
    for (uint32_t i = 0; i < world->station_cnt; i++) {
        struct station *st = &world->stations[i];
        if (!sim_below(world->sim, 2) || !st->follow) continue;
        st->old = true;
        station_kill(st, 0, false, 1);
    }
    dsdn_batch_builder_reset(world->builder);
    need(dsdn_batch_builder_begin(world->builder, DSDN_BUNDLE_DIRECT, world->founder.public_key, 1, 0,
                                  &error));
    need(dsdn_event_encode(desc, desc->version, &e, payload, sizeof payload, &len, &error));
    need(dsdn_batch_builder_event(world->builder, desc->type, desc->version, payload, len, &error));
    need(dsdn_batch_builder_end(world->builder, world->genesis.hash, &world->founder, &error));
    users_post();
    return true;
}

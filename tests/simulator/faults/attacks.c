/* attacks.c: what can be done with stolen keys, and what strangers can post. */
#include "tests/simulator/faults/world.h"

#include "log/fallback_message.h"
#include "net/rpc/carrier.h"
#include "roles/dsdn.h"
#include "roles/storage/queries.h"
#include "products/network/coordinator/coordinator.h"
#include "statemachine/checkpoint.h"
#include "tests/simulator/platform/chain.h"

enum { CHAIN = DSDN_SEQUENCER_AHEAD + 8, FLOODERS = 16, FLOOD_EVENTS = 8, EVIDENCE = 65000 };

static const struct forgery valid = {.origin = ORIGIN_NEWEST};

static void post(const struct attempt *a)
{
    celestia_post(network.ns, (struct dsdn_view){a->batch.bytes, a->batch.len});
}

static bool forge_and_post(struct attempt *a, const struct forgery *how)
{
    if (celestia.halted || !forge_batch(how, a)) return false;
    post(a);
    return true;
}

static const struct coordinator *sequencer(void)
{
    return (const struct coordinator *)daemon_host(world->sequencer);
}

static bool sequencer_posts(bool posts)
{
    struct dsdn_publisher_status status;
    if (!sequencer() || !sequencer()->seq.publisher) return false;
    dsdn_publisher_status(sequencer()->seq.publisher, &status);
    return status.posting == posts;
}

/* ---- batches ---- */

bool attack_rival(struct attempt *a)
{
    return forge_and_post(a, &valid);
}

bool attack_censor(struct attempt *a)
{
    return forge_and_post(a, &(struct forgery){.censors = true});
}

bool attack_frozen(struct attempt *a)
{
    return forge_and_post(a, &(struct forgery){.origin = ORIGIN_FROZEN});
}

bool attack_ahead(struct attempt *a)
{
    return forge_and_post(a, &(struct forgery){.origin = ORIGIN_AHEAD});
}

bool attack_back(struct attempt *a)
{
    return forge_and_post(a, &(struct forgery){.origin = ORIGIN_BACK});
}

bool attack_bad_bundle(struct attempt *a)
{
    return forge_and_post(a, &(struct forgery){.bad_signature = true});
}

/* During reconciliation Celestia receives a batch from the far future. */
bool attack_far(struct attempt *a)
{
    struct dsdn_header h;
    if (!sequencer() || sequencer()->seq.outage.rules.monitor.status != DSDN_PRIMARY_RECOVERING || !forge_batch(&valid, a)) return false;
    MUST(dsdn_header_decode(a->batch.bytes, a->batch.len, &h, &failure));
    h.sequence += 5000;
    forge_sign(&h, a);
    a->invalid = true;
    post(a);
    return true;
}

/* A committee can sign one header twice.  That is the same batch, and not evidence. */
bool attack_signed_twice(struct attempt *a)
{
    struct dsdn_batch batch;
    for (const struct transaction *t = chain_transactions(celestia.height); t && !celestia.halted; t = t->next) {
        if (dsdn_batch_decode(t->blobs[0].bytes, t->blobs[0].len, &batch, NULL)) continue;
        MUST(dsdn_buffer_add(&a->batch, batch.bytes, batch.len, &failure));
        sim_sign_again(a->batch.bytes + DSDN_HEADER_LEN);
        post(a);
        return true;
    }
    return false;
}

/* More batches than a follower holds ahead; the first of them comes last. */
bool attack_overflow(struct attempt *a)
{
    struct attempt next = {.sequence = 0};
    struct dsdn_header h;
    if (celestia.halted) return false;
    if (a->batch.len) {
        if (celestia.height > a->height) post(a);
        return celestia.height > a->height;
    }
    if (!sequencer_posts(false) || !forge_batch(&valid, a)) return false;
    world_kill(world->sequencer, 20 * CELESTIA_BLOCK_MS);
    a->height = celestia.height;
    MUST(dsdn_header_decode(a->batch.bytes, a->batch.len, &h, &failure));
    memcpy(next.hash, a->hash, 32);
    for (uint32_t i = 0; i < CHAIN; i++) {
        h.sequence++;
        memcpy(h.prev, next.hash, 32);
        dsdn_batch_builder_reset(builder);
        forge_sign(&h, &next);
        post(&next);
    }
    dsdn_buffer_free(&next.batch);
    return false;
}

/* ---- certificates ---- */

static int send_to_validators(void *request, struct dsdn_error *error)
{
    struct dsdn_buffer *frame = request;
    struct dsdn_carry *carrier;
    int rc = dsdn_carry_new(&(struct dsdn_carry_options){.refusals = true}, &carrier, error);
    for (uint32_t i = 0; !rc && i < MEMBERS; i++)
        rc = dsdn_carry_ask(carrier, network.validators[i]->address, i, (struct dsdn_view){frame->bytes, frame->len}, (struct dsdn_view){0},
                            error);
    sim_run(SECOND);
    dsdn_carry_free(carrier);
    return rc;
}

/* Gives the validators the batch with a certificate. */
static void hand_out(const struct attempt *a)
{
    uint8_t head[DSDN_WITNESS_ASK_LEN];
    struct dsdn_asked asked = {.ask = DSDN_ASK_KEEP};
    struct dsdn_buffer frame = {NULL, 0, 0};
    struct dsdn_view blob = forge_certified(a);
    memcpy(asked.genesis, network.genesis, 32);
    dsdn_asked_encode(&asked, head);
    MUST(dsdn_buffer_add(&frame, head, sizeof head, &failure));
    MUST(dsdn_buffer_add(&frame, blob.bytes, blob.len, &failure));
    MUST(process_run(network.users[USER_FORGER]->machine, send_to_validators, &frame, &failure));
    dsdn_buffer_free(&frame);
}

/* A certificate for a competing batch arrives after the other one has become final. */
bool attack_late_certificate(struct attempt *a)
{
    if (!a->batch.len) (void)forge_batch(&valid, a);
    if (!a->batch.len || observer_log().settled <= a->sequence) return false;
    celestia_post(network.ns, forge_certified(a));
    return true;
}

/* The validators have a certified batch, while Celestia includes another one without a certificate, which wins. */
bool attack_loser(struct attempt *a)
{
    if (!sequencer_posts(true) || !forge_batch(&valid, a)) return false;
    hand_out(a);
    return true;
}

/* Nobody can choose between two certified batches until one of them is posted to Celestia. */
bool attack_two_certificates(struct attempt *a)
{
    struct attempt other = {.sequence = 0};
    if (a->batch.len) {
        if (celestia.halted || sim.now_ms < a->ms + 10 * CELESTIA_BLOCK_MS) return false;
        celestia_post(network.ns, forge_certified(a));
        return true;
    }
    a->ms = sim.now_ms;
    if (!forge_batch(&valid, a) || !forge_batch(&valid, &other)) return false;
    hand_out(a);
    hand_out(&other);
    dsdn_buffer_free(&other.batch);
    return false;
}

/* ---- events ---- */

static void fund(const struct dsdn_sign_key keys[FLOODERS])
{
    const struct dsdn_sign_key *payer = &network.users[USER_FORGER]->key;
    dsdn_batch_builder_reset(builder);
    MUST(dsdn_batch_builder_begin(builder, DSDN_BUNDLE_DIRECT, payer->public_key, ++world->nonces[USER_FORGER], 0, &failure));
    for (uint32_t i = 0; i < FLOODERS; i++)
        forge_event(dsdn_EVENT_transfer,
                    &(struct dsdn_ev_transfer){.to = keys[i].public_key, .amount = {0, 10 * TOKEN}, .max_fee = {0, TOKEN}});
    MUST(dsdn_batch_builder_end(builder, network.genesis, payer, &failure));
    forge_post_direct();
}

static void post_half_mib(const struct dsdn_sign_key *key, uint64_t nonce)
{
    static uint8_t evidence[EVIDENCE];
    const struct dsdn_ev_slash_evidence_submitted e = {.target = key->public_key, .kind = 5, .evidence = {evidence, sizeof evidence}};
    dsdn_batch_builder_reset(builder);
    MUST(dsdn_batch_builder_begin(builder, DSDN_BUNDLE_DIRECT, key->public_key, nonce, 0, &failure));
    for (evidence[0] = 0; evidence[0] < FLOOD_EVENTS; evidence[0]++) forge_event(dsdn_EVENT_slash_evidence_submitted, &e);
    MUST(dsdn_batch_builder_end(builder, network.genesis, key, &failure));
    forge_post_direct();
}

/* 32 MiB of forced-inclusion transactions at one height.  It ends when the log has taken them all. */
bool attack_flood(struct attempt *a)
{
    struct dsdn_sign_key keys[FLOODERS];
    const struct dsdn_state *s = observer_state();
    for (uint8_t i = 0; i < FLOODERS; i++) dsdn_sign_key_from_seed(&keys[i], (uint8_t[32]){i, 0xf1});
    const uint8_t *last = keys[FLOODERS - 1].public_key;
    if (a->stage == 0) {
        fund(keys);
        a->stage++;
    } else if (a->stage == 1 && dsdn_account_find(s, last) != DSDN_NO_ROW) {
        for (uint32_t i = 0; i < FLOODERS * DSDN_DIRECT_PER_HEIGHT; i++) post_half_mib(&keys[i % FLOODERS], 1 + i / FLOODERS);
        a->stage++;
    }
    uint32_t row = dsdn_sys_nonce_find(s, last);
    return row != DSDN_NO_ROW && dsdn_sys_nonce_at(s, row)->highest == DSDN_DIRECT_PER_HEIGHT;
}

/* Starts a new follower from a checkpoint of the observer's state. */
static int start_from_checkpoint(const uint8_t root[32])
{
    struct dsdn_genesis genesis;
    struct dsdn_follow *follow = NULL;
    MUST(dsdn_genesis_load(&genesis, &dsdn_io_system, GENESIS_FILE, &failure));
    const struct dsdn_follow_options o = {.catalogue = &dsdn_catalogue,
                                          .dir = "newcomer",
                                          .genesis = {genesis.bytes, genesis.len},
                                          .no_index = true,
                                          .trusted = "checkpoint",
                                          .trusted_root = root};
    MUST(dsdn_checkpoint_write(dsdn_follow_engine(observer_read()), o.genesis, 1, &dsdn_io_system, o.trusted, NULL, &failure));
    int rc = dsdn_follow_open(&o, &follow, NULL, &failure);
    dsdn_follow_close(follow);
    dsdn_genesis_free(&genesis);
    disk_remove_tree(o.dir);
    disk_remove_tree(o.trusted);
    return rc;
}

/* A checkpoint in which the forced-inclusion transactions of one more height count as taken. */
bool attack_checkpoint(struct attempt *a)
{
    struct dsdn_engine *engine = dsdn_follow_engine(observer_read());
    struct dsdn_roots roots;
    (void)a;
    MUST(dsdn_engine_root(engine, 1, &roots, &failure));
    MUST(start_from_checkpoint(roots.state));
    dsdn_sys_head_edit(dsdn_engine_state_for_restore(engine), 0)->cursor_height++;
    int rc = start_from_checkpoint(roots.state);
    dsdn_sys_head_edit(dsdn_engine_state_for_restore(engine), 0)->cursor_height--;
    SIM_CHECK(rc == DSDN_E_ROOT, "a checkpoint with another da_cursor passes for the trusted one");
    return true;
}

static void declare_hand_off(void)
{
    const struct dsdn_sys_row_head *head = dsdn_head(observer_state());
    const uint8_t member[98] = {1, [96] = 1};
    uint64_t now_ms = SIM_EPOCH_MS + sim.now_ms, start = (head->time_ms > now_ms ? head->time_ms : now_ms) + CELESTIA_BLOCK_MS;
    const struct dsdn_ev_committee_formed formed = {.epoch = head->authority_epoch + 1,
                                                    .members = {member, 1, sizeof member},
                                                    .threshold = 1,
                                                    .group_public = network.users[USER_FORGER]->key.public_key,
                                                    .duration_s = 60,
                                                    .method = 1,
                                                    .seed = member};
    const struct dsdn_ev_committee_handoff_started started = {
        .from_epoch = head->authority_epoch, .to_epoch = formed.epoch, .start = start, .end = start + MINUTE};
    MUST(dsdn_batch_builder_begin(builder, DSDN_BUNDLE_AUTHORITY, NULL, 0, 0, &failure));
    forge_event(dsdn_EVENT_committee_formed, &formed);
    forge_event(dsdn_EVENT_committee_handoff_started, &started);
    MUST(dsdn_batch_builder_end(builder, network.genesis, NULL, &failure));
}

/* A hand-off to a committee that never appears: the old sequencer continues. */
bool attack_hand_off(struct attempt *a)
{
    const struct dsdn_sys_row_head *head = dsdn_head(observer_state());
    if (a->batch.len) return !dsdn_zero32(head->next_authority) && head->time_ms >= head->next_from + MINUTE;
    if (sequencer_posts(false) && forge_and_post(a, &(struct forgery){.fill = declare_hand_off}))
        world_kill(world->sequencer, 5 * CELESTIA_BLOCK_MS);
    return false;
}

static void outdate_validators(void)
{
    for (uint32_t i = 0; i < network.daemon_cnt; i++) {
        struct daemon *d = network.daemons[i];
        if (d->kind != DAEMON_VALIDATOR || !daemon_running(d) || sim_chance(50)) continue;
        subject_of(d->machine)->outdated = true;
        world_kill(d, 0);
    }
}

/* The founder schedules the newest protocol, which half of the validators do not know yet.  It tries again
 * if the transaction comes too late for its height. */
bool attack_upgrade(struct attempt *a)
{
    enum { NOTICE = 15 }; /* blocks */
    const struct dsdn_sys_row_head *head = dsdn_head(observer_state());
    if (head->version == dsdn_catalogue.version) return true;
    world->upgrades = true;
    if (!a->stage) outdate_validators();
    a->stage = 1;
    if (celestia.halted || head->origin_height < a->height) return false;
    a->height = celestia.height + NOTICE;
    network_schedule_upgrade(observer_state(), dsdn_catalogue.version, a->height);
    return false;
}

static bool challenge(struct attempt *a)
{
    const struct dsdn_state *s = observer_state();
    const struct dsdn_sign_key *owner = &network.users[USER_FILES]->key;
    const struct upload *u = &world->uploads[0];
    bool uploaded = u->process && !process_status(u->process)->running;
    uint32_t object = uploaded ? dsdn_query_object(s, owner->public_key, u->file.object) : DSDN_NO_ROW;
    uint32_t row = object == DSDN_NO_ROW ? DSDN_NO_ROW : dsdn_query_chunk(s, object, 0);
    if (celestia.halted || row == DSDN_NO_ROW || dsdn_chunk_at(s, row)->live_cnt < 3) return false;
    memcpy(a->hash, dsdn_chunk_at(s, row)->chunk, 32);
    memcpy(a->node, dsdn_node_at(s, dsdn_chunk_at(s, row)->holders[0])->id, 32);
    dsdn_batch_builder_reset(builder);
    forge_transaction(owner, DSDN_BUNDLE_DIRECT, dsdn_sys_nonce_at(s, dsdn_sys_nonce_find(s, owner->public_key))->highest + 30,
                      dsdn_EVENT_replica_missing_reported, &(struct dsdn_ev_replica_missing_reported){.chunk = a->hash, .node = a->node});
    forge_post_direct();
    return true;
}

/* An owner challenges a node, and the sequencer is silent until the deadline: the proof that the node posts to Celestia counts. */
bool attack_challenge(struct attempt *a)
{
    const struct dsdn_state *s = observer_state();
    uint8_t key[64];
    memcpy(key, a->hash, 32);
    memcpy(key + 32, a->node, 32);
    uint32_t row = dsdn_replica_find(s, key);
    const struct dsdn_row_replica *r = row == DSDN_NO_ROW ? NULL : dsdn_replica_at(s, row);
    if (a->stage == 0) {
        a->stage += challenge(a);
    } else if (a->stage == 1 && r && r->deadline_ms) {
        uint64_t now_ms = SIM_EPOCH_MS + sim.now_ms;
        a->ms = r->deadline_ms;
        a->stage++;
        world_kill(world->sequencer, (a->ms > now_ms ? a->ms - now_ms : 0) + 2 * CELESTIA_BLOCK_MS);
    } else if (a->stage == 2 && dsdn_head(s)->origin_time > a->ms) {
        SIM_CHECK(world->plan.fault_cnt > 1 || (r && r->state == DSDN_REPLICA_LIVE), "a node that responded in time has lost its replica");
        return true;
    }
    return false;
}

/* Posts random bytes, or a copy of an earlier blob that may be truncated or have a bit flipped. */
void attack_junk(void)
{
    uint8_t random[400];
    const struct transaction *t = chain_transactions(celestia.height - sim_random(celestia.height < 30 ? celestia.height : 30));
    const struct dsdn_da_blob *old = t && sim_chance(70) ? &t->blobs[sim_random(t->cnt)] : NULL;
    for (size_t i = 0; i < sizeof random; i++) random[i] = (uint8_t)sim_random(256);
    memcpy(random, sim_chance(50) ? "DSDB" : "DSDC", 4);
    size_t len = old ? old->len : sim_between(1, sizeof random);
    uint8_t *copy = sim_duplicate(old ? old->bytes : random, len);
    if (sim_chance(33))
        len = sim_between(1, len);
    else if (sim_chance(50))
        copy[sim_random(len)] ^= (uint8_t)(1u << sim_random(8));
    celestia_post(network.ns, (struct dsdn_view){copy, len});
    free(copy);
}

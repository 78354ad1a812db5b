/* shape.c: the users, nodes and sequencer of a generated storage network.
 *
 * Like the real programs, they decide what to send from the state after the newest batch.  An engine applies each batch before it
 * is emitted, and a rejected event is an error. */
#include "roles/authority/rotation.h"
#include "roles/committee/queries.h"
#include "roles/committee/rotation.h"
#include "roles/duties/dealer.h"
#include "roles/duty/queries.h"
#include "roles/gas/queries.h"
#include "roles/generator/shape_model.h"
#include "roles/rent/queries.h"
#include "roles/storage/placement.h"
#include "roles/storage/copies.h"
#include "statemachine/clock.h"
#include "statemachine/gas.h"

#include <stdio.h>
#include <stdlib.h>

#define HOUR_MS 3600000ull

enum {
    FILE_BYTES = 16583, /* 16 KiB, encrypted */
    FILE_BLOCKS = (FILE_BYTES + DSDN_BLOCK - 1) / DSDN_BLOCK,
    DELETE_EVERY = 5,
    LEASE_S = 30 * 86400,
    STEP_MS = 3900,  /* between batches, while there is something to publish */
    IDLE_MS = 60000, /* and while there is not */
    BEAT_MS = 3 * HOUR_MS,
    PAYLOAD_MAX = DSDN_ROTATION_PAYLOAD,
    BUNDLE_EVENTS_MAX = SHAPE_USERS_MAX * REPLICAS
};

/* What an upload waits for. */
enum stage { VISIT, PAYMENT, DECLARATION, ASSIGNMENT, PROOFS, DELETION, REMOVALS };

struct user {
    struct author author;
    enum stage stage;
    uint32_t files_left; /* of this visit */
    uint64_t visit_ms;   /* when the next one starts */
    /* The current file. */
    uint64_t number;
    uint8_t object[32], chunk[32], root[32], bytes[FILE_BYTES], hashes[FILE_BLOCKS][32];
    uint32_t holders; /* a bit for each node that has yet to prove or remove its replica */
};

/* The events of the bundle that is being written, except its FeeOffered. */
struct draft {
    struct {
        const struct dsdn_event_desc *desc;
        uint32_t len;
        uint8_t payload[PAYLOAD_MAX];
    } events[BUNDLE_EVENTS_MAX];
    uint32_t cnt;
    uint64_t gas;
};

struct network {
    const struct dsdn_shape_options *options;
    const struct shape *shape;
    struct dsdn_error *error;
    int rc; /* the first failure; nothing is written after it */
    struct dsdn_random random;
    struct dsdn_genesis genesis;
    struct dsdn_engine *engine;
    const struct dsdn_state *state;
    struct dsdn_prepared prepared;

    struct dsdn_batch_builder *builder;
    struct draft draft;
    struct dsdn_header header; /* of the next batch */
    uint64_t clock_ms;         /* of the users' visits; the primary decides whether batches keep up with it */
    uint64_t events, files;
    uint64_t root_sequence; /* of the newest root that was computed */
    uint8_t root[32];
    bool has_root, root_due;

    struct dsdn_sign_key sequencer;
    struct author validators[SHAPE_VALIDATORS_MAX], operators[SHAPE_NODES_MAX], nodes[SHAPE_NODES_MAX]; /* nodes by row */
    uint32_t registered;
    uint64_t open_ms; /* when the newest node joins the ring */
    struct user users[SHAPE_USERS_MAX];

    struct author coordinators[SHAPE_VALIDATORS_MAX];
    uint32_t seated;                                  /* those that are registered */
    struct dsdn_frost_secret_share group, next_group; /* id 0: `sequencer` still signs */
    struct dsdn_buffer signed_batch;
};

static bool chance(struct network *n, uint32_t percent)
{
    return dsdn_random_below(&n->random, 100) < percent;
}

/* ---- bundles ---- */

static uint8_t version(const struct network *n, const struct dsdn_event_desc *desc)
{
    return dsdn_event_newest(desc, shape_protocol(n->options));
}

static void draft_add(struct network *n, int event, const void *fields)
{
    struct draft *d = &n->draft;
    const struct dsdn_event_desc *desc = &dsdn_event_table.events[event];
    if (!n->rc) n->rc = dsdn_event_encode(desc, version(n, desc), fields, d->events[d->cnt].payload, PAYLOAD_MAX, &d->events[d->cnt].len, n->error);
    if (n->rc) return;
    d->gas += dsdn_frame_gas(&dsdn_catalogue.reducers[event], d->events[d->cnt].len);
    d->events[d->cnt++].desc = desc;
}

static void draft_add_encoded(struct network *n, int event, const uint8_t *payload, uint32_t len)
{
    struct draft *d = &n->draft;
    memcpy(d->events[d->cnt].payload, payload, len);
    d->events[d->cnt].len = len;
    d->gas += dsdn_frame_gas(&dsdn_catalogue.reducers[event], len);
    d->events[d->cnt++].desc = &dsdn_event_table.events[event];
}

/* Events past the end of the log are dropped. */
static void write_event(struct network *n, uint32_t i)
{
    const struct dsdn_event_desc *desc = n->draft.events[i].desc;
    if (n->rc || n->events == n->options->events) return;
    n->rc = dsdn_batch_builder_event(n->builder, desc->type, version(n, desc), n->draft.events[i].payload, n->draft.events[i].len, n->error);
    n->events++;
}

/* Moves the draft into the batch.  author NULL: the sequencer.  Duties pay no fee. */
static void send_draft(struct network *n, struct author *author, bool pays)
{
    enum { OFFER_LEN = 16 };
    struct draft *d = &n->draft;
    uint32_t cnt = d->cnt;
    if (cnt && !n->rc && n->events < n->options->events) {
        n->rc = dsdn_batch_builder_begin(n->builder, author ? DSDN_BUNDLE_POOL : DSDN_BUNDLE_AUTHORITY,
                                         author ? author->key.public_key : NULL, author ? ++author->nonce : 0, 0, n->error);
        if (pays) {
            uint64_t gas = DSDN_GAS_BUNDLE + DSDN_GAS_BYTE * DSDN_BUNDLE_LEN + d->gas +
                           dsdn_frame_gas(&dsdn_catalogue.reducers[dsdn_EVENT_fee_offered], OFFER_LEN);
            draft_add(n, dsdn_EVENT_fee_offered, &(struct dsdn_ev_fee_offered){.limit = gas, .price = dsdn_gas_price(n->state)});
            write_event(n, cnt);
        }
        for (uint32_t i = 0; i < cnt; i++) write_event(n, i);
        if (!n->rc) n->rc = dsdn_batch_builder_end(n->builder, n->genesis.hash, author ? &author->key : NULL, n->error);
    }
    d->cnt = 0;
    d->gas = 0;
}

/* ---- operators and validators ---- */

static void register_node(struct network *n, uint8_t role, uint32_t i)
{
    const struct dsdn_event_desc *desc = &dsdn_event_table.events[dsdn_EVENT_node_registered];
    const bool stores = role == DSDN_NODE_ROLE_STORAGE;
    struct author *owner = stores ? &n->operators[i] : &n->validators[i];
    const struct dsdn_sign_key *key = stores ? &n->nodes[i].key : &n->coordinators[i].key;
    const uint8_t *id = key->public_key;
    uint64_t expiry = n->header.time_ms + 100 * 365 * 24 * HOUR_MS;
    uint8_t fingerprint[32], signature[64] = {0}, payload[PAYLOAD_MAX], digest[32];
    uint32_t len;
    char address[32];
    const struct dsdn_ev_stake_deposited stake = {.staker = owner->key.public_key,
                                                  .beneficiary = id,
                                                  .role = DSDN_NODE_ROLE_STORAGE,
                                                  .amount = {0, 2 * (uint64_t)DSDN_SETTING(n->state, stake_min_datacenter)}};
    if (stores) draft_add(n, dsdn_EVENT_stake_deposited, &stake);
    send_draft(n, owner, true);

    dsdn_random_fill(&n->random, fingerprint, sizeof fingerprint);
    /* Daemons can follow a log on a DA layer, and then dial its nodes.  The others are only replayed, and their roots are released. */
    int address_len = snprintf(address, sizeof address, n->options->primary ? "127.0.2.%u:1" : "192.0.2.%u:45840", i + 1);
    const struct dsdn_ev_node_registered e = {.node_id = id,
                                              .operator= owner->key.public_key,
                                              .role = role,
                                              .node_class = stores ? 1 : -1,
                                              .zone = zone_name(i),
                                              .address = {(const uint8_t *)address, (size_t)address_len},
                                              .capacity_gb = stores ? 1u << 20 : 0,
                                              .tls_fingerprint = fingerprint,
                                              .tls_not_after = expiry,
                                              .binding_expiry = expiry,
                                              .node_sig = signature};
    if (!n->rc) n->rc = dsdn_event_encode(desc, version(n, desc), &e, payload, sizeof payload, &len, n->error);
    if (!n->rc)
        n->rc = dsdn_embedded_message(desc, version(n, desc), "node_sig", n->genesis.hash, owner->key.public_key, owner->nonce + 1,
                                      payload, len, digest, n->error);
    if (n->rc) return;
    dsdn_sign(key, digest, signature);
    draft_add(n, dsdn_EVENT_node_registered, &e);
    send_draft(n, owner, true);
}

static void declare_root(struct network *n)
{
    const struct dsdn_ev_checkpoint_declared e = {n->root_sequence, n->root};
    for (uint32_t i = 0; i <= shape_validators(n->options); i++) {
        if (i && !dsdn_validator_active(n->state, n->validators[i - 1].key.public_key)) continue; /* jailed: they send no reports */
        draft_add(n, dsdn_EVENT_checkpoint_declared, &e);
        send_draft(n, i ? &n->validators[i - 1] : NULL, false);
    }
    n->root_due = false;
}

static void report(struct network *n, struct author *validator)
{
    const struct dsdn_row_standing *standing = dsdn_standing_of(n->state, validator->key.public_key);
    const struct dsdn_ev_validator_reported e = {.window_end = dsdn_window_end(n->state, dsdn_clock_at(n->state, n->header.time_ms)),
                                                 .sequence = n->root_sequence,
                                                 .root = n->root,
                                                 .version = shape_protocol(n->options)};
    if (!dsdn_validator_active(n->state, validator->key.public_key) || (standing && standing->window_end > dsdn_clock_latest(n->state))) return;
    draft_add(n, dsdn_EVENT_validator_reported, &e);
    send_draft(n, validator, false);
}

/* ---- the committee ---- */

static uint8_t ceremony_state(const struct network *n)
{
    const struct dsdn_row_ceremony *ceremony = dsdn_committee_ceremony(n->state);
    return ceremony ? ceremony->state : 0;
}

static void deal(struct network *n, struct author *member)
{
    struct dsdn_dealing dealing;
    uint8_t secret[32];
    if (ceremony_state(n) != DSDN_CEREMONY_PACKAGES && ceremony_state(n) != DSDN_CEREMONY_SHARES) return;
    shape_dealer_secret(n->options->seed, member->key.public_key, secret);
    if (dsdn_dealing_look(n->state, &member->key, secret, &dealing) != DSDN_DEALING_SAYS) return;
    draft_add_encoded(n, dealing.event, dealing.payload, dealing.len);
    send_draft(n, member, false);
}

/* A real sequencer abandons a call after a minute without a block.  This one does not, so that slow chains rotate too. */
static void rotate(struct network *n)
{
    struct dsdn_rotation plan;
    const struct dsdn_sys_row_head *head = dsdn_head(n->state);
    if (!dsdn_zero32(head->next_authority) && n->header.time_ms >= head->next_from) {
        n->group = n->next_group;
        n->header.committee_epoch = head->next_epoch;
        memcpy(n->header.publisher, head->next_authority, 32);
    } else if (ceremony_state(n) == DSDN_CEREMONY_CALLED) {
        draft_add(n, dsdn_EVENT_dkg_started, &(struct dsdn_ev_dkg_started){.epoch = head->authority_epoch + 1});
    } else if (dsdn_rotation_plan(n->state, n->header.time_ms, &plan)) {
        draft_add_encoded(n, plan.event, plan.payload, plan.len);
        if (plan.event == dsdn_EVENT_committee_formed && !shape_group_secret(n->options->seed, n->state, &n->next_group))
            n->rc = dsdn_fail(n->error, DSDN_E_SIGNATURE, "the generated ceremony made an unknown key");
    }
    send_draft(n, NULL, false);
}

static void committee_turn(struct network *n)
{
    if (n->seated < SHAPE_VALIDATORS_MAX) {
        while (n->seated < SHAPE_VALIDATORS_MAX) register_node(n, DSDN_NODE_ROLE_COORDINATOR, n->seated++);
        return;
    }
    rotate(n);
    for (uint32_t i = 0; i < SHAPE_VALIDATORS_MAX; i++) {
        deal(n, &n->coordinators[i]);
        report(n, &n->validators[i]);
    }
}

/* ---- storage nodes ---- */

static uint32_t block_len(uint32_t block)
{
    return block + 1 < FILE_BLOCKS ? DSDN_BLOCK : FILE_BYTES - block * DSDN_BLOCK;
}

static void prove(struct network *n, const struct user *u, const uint8_t node[32])
{
    uint8_t key[64], path[DSDN_TREE_PATH][32];
    memcpy(key, u->chunk, 32);
    memcpy(key + 32, node, 32);
    uint32_t chunk = dsdn_chunk_find(n->state, u->chunk), replica = dsdn_replica_find(n->state, key);
    if (chunk == DSDN_NO_ROW || replica == DSDN_NO_ROW) return; /* the primary was so slow that the assignment lapsed */
    uint32_t block = dsdn_possession_due(dsdn_chunk_at(n->state, chunk), dsdn_replica_at(n->state, replica)).leaf;
    uint32_t cnt = dsdn_leaf_path(u->hashes[0], FILE_BLOCKS, block, path);
    const struct dsdn_ev_replica_added e = {.chunk = u->chunk,
                                            .node = node,
                                            .leaf_root = u->root,
                                            .proof_leaf = block,
                                            .proof_path = {path[0], cnt, 32 * cnt},
                                            .block = {u->bytes + (size_t)block * DSDN_BLOCK, block_len(block)}};
    draft_add(n, dsdn_EVENT_replica_added, &e);
}

static void node_turn(struct network *n, uint32_t i)
{
    const uint8_t *id = n->nodes[i].key.public_key;
    uint64_t seen_ms = dsdn_node_at(n->state, i)->last_seen_ms;
    bool had_time = n->options->committee && n->header.time_ms - dsdn_head(n->state)->time_ms > 2 * IDLE_MS; /* on a slow chain */
    if (!had_time && !chance(n, n->shape->node_odds)) return;
    if (n->has_root && (!n->nodes[i].nonce || n->header.time_ms - seen_ms >= BEAT_MS))
        draft_add(n, dsdn_EVENT_node_heartbeat, &(struct dsdn_ev_node_heartbeat){id, n->root_sequence, n->root});
    for (struct user *u = n->users; u < n->users + n->shape->users; u++) {
        if (!(u->holders & 1u << i)) continue;
        u->holders &= ~(1u << i);
        if (u->stage == PROOFS)
            prove(n, u, id);
        else
            draft_add(n, dsdn_EVENT_replica_removed, &(struct dsdn_ev_replica_removed){u->chunk, id, DSDN_REMOVED_DELETED});
    }
    send_draft(n, &n->nodes[i], false);
}

/* ---- the sequencer ---- */

static void assign(struct network *n, struct user *u)
{
    struct dsdn_placement plan;
    uint32_t object = dsdn_query_object(n->state, u->author.key.public_key, u->object);
    uint32_t chunk = object == DSDN_NO_ROW ? DSDN_NO_ROW : dsdn_query_chunk(n->state, object, 0);
    if (chunk == DSDN_NO_ROW || dsdn_placement_plan(n->state, n->header.time_ms, chunk, REPLICAS, &plan) < REPLICAS) return;
    memcpy(u->chunk, dsdn_chunk_at(n->state, chunk)->chunk, 32);
    for (uint32_t i = 0; i < REPLICAS; i++) {
        uint32_t node = plan.node[i];
        const struct dsdn_ev_replica_assigned e = {u->chunk, n->nodes[node].key.public_key, zone_name(node), n->header.time_ms + HOUR_MS};
        draft_add(n, dsdn_EVENT_replica_assigned, &e);
        u->holders |= 1u << node;
    }
    u->stage = PROOFS;
}

/* ---- users ---- */

static void pay_rent(struct network *n, struct user *u)
{
    const uint8_t *owner = u->author.key.public_key;
    uint64_t units = dsdn_rent_lacks(n->state, owner, REPLICAS * dsdn_rent_size(FILE_BYTES, 1), LEASE_S, n->header.time_ms);
    if (units) draft_add(n, dsdn_EVENT_rent_paid, &(struct dsdn_ev_rent_paid){owner, {0, units}});
}

static void declare_file(struct network *n, struct user *u)
{
    static const uint8_t leaf_prefix;
    struct dsdn_sha256_job jobs[FILE_BLOCKS];
    uint8_t content[32];
    u->number = ++n->files;
    dsdn_random_fill(&n->random, u->object, sizeof u->object);
    dsdn_random_fill(&n->random, u->bytes, sizeof u->bytes);
    dsdn_sha256(u->bytes, sizeof u->bytes, content);
    for (uint32_t i = 0; i < FILE_BLOCKS; i++)
        jobs[i] = (struct dsdn_sha256_job){&leaf_prefix, u->bytes + (size_t)i * DSDN_BLOCK, 1, block_len(i), u->hashes[i]};
    dsdn_sha256_many(jobs, FILE_BLOCKS);
    dsdn_leaves_root(u->hashes[0], FILE_BLOCKS, u->root);
    const struct dsdn_ev_object_declared object = {
        .object = u->object, .owner = u->author.key.public_key, .size = FILE_BYTES, .chunk_count = 1, .rf = REPLICAS, .enc = 1};
    const struct dsdn_ev_chunk_declared chunk = {
        .chunk = content, .object = u->object, .size = FILE_BYTES, .leaf_size = DSDN_LEAF_BYTES, .leaf_root = u->root};
    draft_add(n, dsdn_EVENT_object_declared, &object);
    draft_add(n, dsdn_EVENT_chunk_declared, &chunk);
}

static void delete_file(struct network *n, struct user *u)
{
    uint32_t row = dsdn_chunk_find(n->state, u->chunk);
    if (row == DSDN_NO_ROW) return;
    const struct dsdn_row_chunk *chunk = dsdn_chunk_at(n->state, row);
    for (uint32_t i = 0; i < chunk->holders_cnt; i++) u->holders |= 1u << chunk->holders[i];
    draft_add(n, dsdn_EVENT_delete_requested, &(struct dsdn_ev_delete_requested){.target = u->object});
}

/* The steps that send nothing. */
static void user_look(struct network *n, struct user *u)
{
    if (u->stage == PROOFS && !u->holders && u->number % DELETE_EVERY == 0) u->stage = DELETION;
    if ((u->stage == PROOFS || u->stage == REMOVALS) && !u->holders) u->stage = --u->files_left ? PAYMENT : VISIT;
    if (u->stage != VISIT || n->clock_ms < u->visit_ms) return;
    u->visit_ms = n->clock_ms + n->shape->visit_ms;
    u->files_left = n->shape->files;
    u->stage = PAYMENT;
}

static void user_turn(struct network *n, struct user *u)
{
    if (!chance(n, n->shape->user_odds)) return;
    if (u->stage == PAYMENT)
        pay_rent(n, u);
    else if (u->stage == DECLARATION)
        declare_file(n, u);
    else if (u->stage == DELETION)
        delete_file(n, u);
    else
        return;
    u->stage++;
    send_draft(n, &u->author, true);
}

/* ---- batches ---- */

static void start_batch(struct network *n)
{
    const struct dsdn_shape_primary *primary = n->options->primary;
    struct dsdn_header *h = &n->header;
    dsdn_batch_builder_reset(n->builder);
    if (!primary) {
        h->time_ms = n->clock_ms;
        return;
    }
    n->rc = primary->origin(n->options->self, n->clock_ms, &h->origin, n->error);
    h->cursor = (struct dsdn_cursor){h->origin.height, DSDN_CURSOR_END};
    if (h->time_ms < h->origin.time_ms) h->time_ms = h->origin.time_ms;
}

/* Users come when all nodes have joined the ring, so that no plan changes under the sequencer's hands. */
static bool is_open(const struct network *n)
{
    return n->registered == n->shape->nodes && dsdn_head(n->state)->time_ms > n->open_ms;
}

/* Each party acts before the one that it waits for, so nobody reacts to an event of the same batch. */
static void fill_batch(struct network *n)
{
    const struct shape *shape = n->shape;
    if (n->registered < shape->nodes) {
        register_node(n, DSDN_NODE_ROLE_STORAGE, n->registered++);
        n->open_ms = n->header.time_ms + (uint64_t)DSDN_SETTING(n->state, ring_wait_ms);
    }
    if (n->options->committee && n->registered == shape->nodes) committee_turn(n);
    if (!is_open(n)) return;
    for (uint32_t i = 0; i < shape->users; i++) user_look(n, &n->users[i]);
    for (uint32_t i = 0; i < shape->nodes; i++) node_turn(n, i);
    for (uint32_t i = 0; i < shape->users; i++)
        if (n->users[i].stage == ASSIGNMENT) assign(n, &n->users[i]);
    send_draft(n, NULL, false);
    for (uint32_t i = 0; i < shape->users; i++) user_turn(n, &n->users[i]);
    if (n->root_due) declare_root(n);
}

static int apply_batch(struct network *n, struct dsdn_view bytes)
{
    struct dsdn_prepared *p = &n->prepared;
    struct dsdn_roots roots;
    uint64_t sequence = n->header.sequence;
    int rc = dsdn_prepare(p, &dsdn_catalogue, dsdn_engine_seed(n->engine), bytes.bytes, bytes.len, n->error);
    if (!rc) rc = dsdn_engine_judge(n->engine, p, NULL, n->error);
    if (!rc) rc = dsdn_engine_apply(n->engine, p, n->error);
    for (uint32_t i = 0; !rc && i < p->op_cnt; i++)
        if (p->outcomes[i])
            rc = dsdn_fail(n->error, DSDN_E_MALFORMED, "the generated %s in batch %llu was rejected with %s",
                           dsdn_event_table.events[p->ops[i].event].name, (unsigned long long)sequence, dsdn_outcome_name(DSDN_OUTCOME_NUMBER(p->outcomes[i])));
    if (rc || sequence % (uint64_t)DSDN_SETTING(n->state, attest_every)) return rc;
    rc = dsdn_engine_root(n->engine, 1, &roots, n->error);
    if (rc) return rc;
    memcpy(n->root, roots.state, 32);
    n->root_sequence = sequence;
    n->has_root = n->root_due = true;
    return DSDN_OK;
}

static int sign_batch(struct network *n, struct dsdn_view *bytes)
{
    int rc = dsdn_batch_builder_finish(n->builder, &n->header, n->group.id ? NULL : &n->sequencer, bytes, n->error);
    if (rc || !n->group.id) return rc;
    n->signed_batch.len = 0;
    rc = dsdn_buffer_add(&n->signed_batch, bytes->bytes, bytes->len, n->error);
    bytes->bytes = n->signed_batch.bytes;
    if (rc || shape_group_sign(&n->group, n->signed_batch.bytes)) return rc;
    return dsdn_fail(n->error, DSDN_E_SIGNATURE, "the generated committee cannot sign");
}

static int publish_batch(struct network *n)
{
    struct dsdn_view bytes;
    int rc = sign_batch(n, &bytes);
    if (!rc) rc = apply_batch(n, bytes);
    if (rc) return rc;
    const struct dsdn_generated_batch batch = {bytes.bytes, bytes.len, n->header.sequence++, n->prepared.op_cnt};
    dsdn_batch_hash(bytes.bytes, n->header.prev);
    return n->options->emit(n->options->self, &batch, n->error);
}

static bool is_idle(const struct network *n)
{
    for (uint32_t i = 0; i < n->shape->users; i++)
        if (n->users[i].stage != VISIT) return false;
    return n->registered == n->shape->nodes && ceremony_state(n) != DSDN_CEREMONY_CALLED;
}

static int run(struct network *n)
{
    while (!n->rc && n->events < n->options->events) {
        uint64_t before = n->events;
        bool idle = is_idle(n);
        n->clock_ms += idle ? IDLE_MS : STEP_MS;
        start_batch(n);
        if (!n->rc) fill_batch(n);
        if (!n->rc && (idle || n->events != before)) n->rc = publish_batch(n);
    }
    return n->rc;
}

static int network_init(struct network *n)
{
    const struct dsdn_shape_options *o = n->options;
    int rc = shape_find(o->shape, &n->shape, n->error);
    if (!rc) rc = dsdn_shape_genesis(o, &n->genesis, n->error);
    if (!rc) rc = dsdn_engine_new(&dsdn_catalogue, NULL, &n->engine, n->error);
    if (!rc) rc = dsdn_engine_genesis(n->engine, n->genesis.bytes, n->genesis.len, n->error);
    if (rc) return rc;
    n->state = dsdn_engine_state(n->engine);
    n->builder = dsdn_batch_builder_new();
    if (!n->builder) return dsdn_fail(n->error, DSDN_E_NO_MEMORY, "no memory for a generator");
    dsdn_random_seed(&n->random, o->seed);
    dsdn_shape_sequencer(o->seed, &n->sequencer);
    for (uint32_t i = 0; i < SHAPE_VALIDATORS_MAX; i++) {
        generator_key(o->seed, KEY_VALIDATOR, i, &n->validators[i].key);
        generator_key(o->seed, KEY_SEAT, i, &n->coordinators[i].key);
    }
    for (uint32_t i = 0; i < n->shape->users; i++) generator_key(o->seed, KEY_OWNER, i, &n->users[i].author.key);
    for (uint32_t i = 0; i < n->shape->nodes; i++) {
        generator_key(o->seed, KEY_OPERATOR, i, &n->operators[i].key);
        generator_key(o->seed, KEY_NODE, i, &n->nodes[i].key);
    }
    n->clock_ms = n->header.time_ms = n->genesis.event.genesis_time;
    memcpy(n->header.genesis, n->genesis.hash, 32);
    memcpy(n->header.prev, n->genesis.hash, 32);
    memcpy(n->header.publisher, n->sequencer.public_key, 32);
    return DSDN_OK;
}

int dsdn_shape_generate(const struct dsdn_shape_options *options, struct dsdn_error *error)
{
    struct network *n = calloc(1, sizeof *n);
    if (!n) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for a generator");
    n->options = options;
    n->error = error;
    int rc = network_init(n);
    if (!rc) rc = run(n);
    dsdn_batch_builder_free(n->builder);
    dsdn_buffer_free(&n->signed_batch);
    dsdn_prepared_free(&n->prepared);
    dsdn_engine_free(n->engine);
    dsdn_genesis_free(&n->genesis);
    free(n);
    return rc;
}

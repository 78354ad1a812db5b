/* slash.c: proven faults.  Evidence is checked against the state and against signatures, never against the
 * word of whoever brings it; a fault is named by what happened, not by the bytes that prove it, and is
 * punished once. */
#include "roles/chain/ledger.h"

#include "log/batch.h"
#include "log/hash.h"
#include "roles/blame.h"
#include "roles/chain/effects.h"
#include "roles/chain/evidence.h"
#include "roles/chain/queries.h"
#include "roles/delegation/effects.h"
#include "roles/duty/effects.h"
#include "roles/duty/queries.h"
#include "roles/registry/effects.h"
#include "roles/storage/queries.h"
#include "roles/registry/queries.h"
#include "statemachine/clock.h"

enum { LIVENESS = 1, CORRUPTION = 2, REPEATED = 3, DOUBLE_SIGN = 5, KINDS = 6 };

/* What is to be proven. */
struct fault {
    uint8_t named[36]; /* tells this fault from others of the same kind and target */
    uint32_t named_len;
    uint64_t bps; /* of the stake */
};

struct claim {
    const struct dsdn_context *c;
    const uint8_t *target;
    struct dsdn_view evidence;
    uint32_t node;  /* row of the target, or DSDN_NO_ROW */
    uint32_t stake; /* row that answers for it, or DSDN_NO_ROW */
};

/* Of each kind: `look` checks the form of the evidence, and that what it names exists, and names the fault; `prove` does what
 * costs more. */

/* 1: nobody heard of an Active node for too long, while the log was there to hear. */
static dsdn_outcome look_liveness(const struct claim *claim, struct fault *fault)
{
    const struct dsdn_state *s = claim->c->state;
    if (claim->evidence.len) return DSDN_UNMET(EVIDENCE_SHAPE);
    if (claim->node == DSDN_NO_ROW) return DSDN_UNMET(NODE_UNKNOWN);
    if (dsdn_node_at(s, claim->node)->status != DSDN_NODE_ACTIVE)
        return DSDN_UNMET_BY(s, NODE_STATUS, dsdn_node_at(s, claim->node)->status);
    dsdn_store64(fault->named, dsdn_node_heard(s, dsdn_node_at(s, claim->node)));
    fault->named_len = 8;
    fault->bps = dsdn_whole(DSDN_SETTING(s, slash_liveness_bps));
    return DSDN_RESULT(OK);
}

static dsdn_outcome prove_liveness(const struct claim *claim)
{
    const struct dsdn_state *s = claim->c->state;
    uint64_t heard = dsdn_node_heard(s, dsdn_node_at(s, claim->node)), now = dsdn_clock(claim->c);
    return heard > now || now - heard < dsdn_whole(DSDN_SETTING(s, liveness_timeout_ms))
               ? DSDN_UNMET(EVIDENCE_NOT_PROVEN)
               : DSDN_RESULT(OK);
}

/* 2: the node signed that it served a leaf, and the chunk's tree has another one in that place. */
enum { AT_LEAF = 32, AT_SERVED = 36, AT_SERVED_SIG = 68, AT_PATH = 132, PATH_MAX_LEN = 64 };

static dsdn_outcome look_corruption(const struct claim *claim, struct fault *fault)
{
    const struct dsdn_state *s = claim->c->state;
    size_t len = claim->evidence.len, hashes = len < AT_PATH ? 0 : (len - AT_PATH) / 32;
    if (!hashes || hashes > PATH_MAX_LEN || len != AT_PATH + hashes * 32) return DSDN_UNMET(EVIDENCE_SHAPE);
    if (claim->node == DSDN_NO_ROW) return DSDN_UNMET(NODE_UNKNOWN);
    uint32_t chunk = dsdn_chunk_find(s, claim->evidence.bytes);
    if (chunk == DSDN_NO_ROW) return DSDN_UNMET(CHUNK_UNKNOWN);
    if (dsdn_v3(claim->c)) { /* only by a proof has the node agreed that the declared tree is that of its file */
        uint32_t replica = dsdn_query_replica(s, chunk, claim->node);
        if (replica == DSDN_NO_ROW) return DSDN_UNMET(REPLICA_UNKNOWN);
        if (dsdn_replica_at(s, replica)->state == DSDN_REPLICA_ASSIGNED)
            return DSDN_UNMET_BY(s, REPLICA_STATE, dsdn_replica_at(s, replica)->state);
    }
    memcpy(fault->named, claim->evidence.bytes, AT_SERVED);
    fault->named_len = AT_SERVED;
    fault->bps = dsdn_whole(DSDN_SETTING(s, slash_corruption_bps));
    return DSDN_RESULT(OK);
}

static void served_digest(const uint8_t genesis[32], const uint8_t *evidence, uint8_t digest[32])
{
    struct dsdn_sha256 sum;
    dsdn_tag_init(&sum, "dsdn/served/1");
    dsdn_sha256_update(&sum, genesis, 32);
    dsdn_sha256_update(&sum, evidence, AT_SERVED_SIG);
    dsdn_sha256_final(&sum, digest);
}

static dsdn_outcome prove_corruption(const struct claim *claim)
{
    const struct dsdn_state *s = claim->c->state;
    const uint8_t *p = claim->evidence.bytes;
    uint32_t hashes = (uint32_t)(claim->evidence.len - AT_PATH) / 32;
    uint8_t digest[32];
    served_digest(claim->c->genesis, p, digest);
    if (!dsdn_signature_valid(claim->c, claim->target, digest, p + AT_SERVED_SIG)) return DSDN_RESULT(BAD_SIGNATURE);
    const struct dsdn_row_chunk *chunk = dsdn_chunk_at(s, dsdn_chunk_find(s, p));
    const struct dsdn_list path = {p + AT_PATH, hashes, hashes * 32};
    /* Nodes serve leaves of DSDN_LEAF_BYTES.  A tree over blocks contains these, whatever leaf size was declared. */
    uint32_t leaf_size = dsdn_v3(claim->c) ? DSDN_LEAF_BYTES : chunk->leaf_size;
    if (dsdn_equal32(path.items, p + AT_SERVED) || (dsdn_zero32(chunk->content) && chunk->leaf_size != leaf_size) ||
        !dsdn_leaf_path_valid(&path, dsdn_load32(p + AT_LEAF), dsdn_leaf_count(chunk->size, leaf_size), chunk->leaf_root))
        return DSDN_UNMET(EVIDENCE_NOT_PROVEN);
    return DSDN_RESULT(OK);
}

/* 3: the node's third fault in a row was proven within the window. */
static dsdn_outcome look_repeated(const struct claim *claim, struct fault *fault)
{
    const struct dsdn_state *s = claim->c->state;
    if (claim->evidence.len) return DSDN_UNMET(EVIDENCE_SHAPE);
    if (claim->node == DSDN_NO_ROW) return DSDN_UNMET(NODE_UNKNOWN);
    const struct dsdn_row_node *node = dsdn_node_at(s, claim->node);
    if (node->status == DSDN_NODE_BANNED) return DSDN_RESULT_BY(s, NO_EFFECT, node->status);
    dsdn_store64(fault->named, node->fault1_ms);
    fault->named_len = 8;
    return DSDN_RESULT(OK);
}

static dsdn_outcome prove_repeated(const struct claim *claim)
{
    const struct dsdn_state *s = claim->c->state;
    const struct dsdn_row_node *node = dsdn_node_at(s, claim->node);
    return !node->fault3_ms ||
                   dsdn_capped_sub(claim->c->time_ms, node->fault3_ms) > dsdn_whole(DSDN_SETTING(s, fault_window_ms))
               ? DSDN_UNMET(EVIDENCE_NOT_PROVEN)
               : DSDN_RESULT(OK);
}

/* 5: two certificates of one set and sequence, signed by one key: the hashes of the two batches with their signatures, from
 * version 2 on the headers themselves.  Those show whether a batch was a takeover: a validator may sign one beside another
 * batch, but not two. */
enum { AT_SET = 0, AT_SEQUENCE = 4, AT_HASHES = 12, HASH_AND_SIG = 96, HASHES_LEN = AT_HASHES + 2 * HASH_AND_SIG };
enum { AT_HEADERS = 4, HEADER_AND_SIG = DSDN_HEADER_LEN + 64, HEADERS_LEN = AT_HEADERS + 2 * HEADER_AND_SIG };

struct signed_twice {
    uint32_t set;
    uint64_t sequence;
    uint8_t hash[2][32];
    const uint8_t *signature[2];
    bool takeover[2];
};

static bool read_hashes(struct dsdn_view v, struct signed_twice *out)
{
    if (v.len != HASHES_LEN) return false;
    out->sequence = dsdn_load64(v.bytes + AT_SEQUENCE);
    for (int i = 0; i < 2; i++) {
        const uint8_t *at = v.bytes + AT_HASHES + i * HASH_AND_SIG;
        memcpy(out->hash[i], at, 32);
        out->signature[i] = at + 32;
    }
    return true;
}

/* Of a header only these count here (log/batch.h). */
enum { OF_GENESIS = 5, OF_SEQUENCE = 37, OF_PUBLISHER = 153 };

static bool read_headers(const uint8_t genesis[32], struct dsdn_view v, struct signed_twice *out)
{
    if (v.len != HEADERS_LEN) return false;
    for (int i = 0; i < 2; i++) {
        const uint8_t *at = v.bytes + AT_HEADERS + i * HEADER_AND_SIG;
        uint64_t sequence = dsdn_load64(at + OF_SEQUENCE);
        if (memcmp(at, "DSDB\1", OF_GENESIS) != 0 || !dsdn_equal32(at + OF_GENESIS, genesis)) return false;
        if (i && sequence != out->sequence) return false;
        out->sequence = sequence;
        dsdn_batch_hash(at, out->hash[i]);
        out->signature[i] = at + DSDN_HEADER_LEN;
        out->takeover[i] = dsdn_zero32(at + OF_PUBLISHER);
    }
    return true;
}

static bool read_form(const uint8_t genesis[32], bool headers, struct dsdn_view v, struct signed_twice *out)
{
    *out = (struct signed_twice){.set = 0};
    if (!(headers ? read_headers(genesis, v, out) : read_hashes(v, out))) return false;
    out->set = dsdn_load32(v.bytes + AT_SET);
    return memcmp(out->hash[0], out->hash[1], 32) < 0;
}

static bool read_signed(const struct claim *claim, struct signed_twice *out)
{
    return read_form(claim->c->genesis, dsdn_v2(claim->c), claim->evidence, out);
}

static dsdn_outcome look_double_sign(const struct claim *claim, struct fault *fault)
{
    const struct dsdn_state *s = claim->c->state;
    struct signed_twice both;
    if (!read_signed(claim, &both)) return DSDN_UNMET(EVIDENCE_SHAPE);
    bool staked =
        claim->stake != DSDN_NO_ROW && dsdn_stake_at(s, claim->stake)->role == DSDN_NODE_ROLE_VALIDATOR;
    if (!staked && dsdn_sys_validator_find(s, claim->target) == DSDN_NO_ROW)
        return DSDN_UNMET(VALIDATOR_UNKNOWN);
    dsdn_store32(fault->named, both.set);
    dsdn_store64(fault->named + AT_SEQUENCE, both.sequence);
    fault->named_len = AT_HASHES;
    fault->bps = dsdn_whole(DSDN_SETTING(s, slash_double_sign_bps));
    return DSDN_RESULT(OK);
}

static dsdn_outcome prove_double_sign(const struct claim *claim)
{
    struct signed_twice both;
    if (!read_signed(claim, &both)) return DSDN_UNMET(EVIDENCE_SHAPE);
    if (both.takeover[0] != both.takeover[1]) return DSDN_UNMET(EVIDENCE_NOT_PROVEN);
    for (int i = 0; i < 2; i++) {
        uint8_t message[32];
        dsdn_certificate_message(claim->c->genesis, both.set, both.sequence, both.hash[i], message);
        if (!dsdn_signature_valid(claim->c, claim->target, message, both.signature[i])) return DSDN_RESULT(BAD_SIGNATURE);
    }
    return DSDN_RESULT(OK);
}

/* The protocol version is not known here, so the length tells the form of a double signature. */
uint32_t dsdn_chain_evidence(const uint8_t genesis[32], const struct dsdn_op *op, struct dsdn_listed_signature out[DSDN_EVIDENCE_SIGNATURES])
{
    struct dsdn_ev_slash_evidence_submitted e;
    struct signed_twice both;
    if (op->event != dsdn_EVENT_slash_evidence_submitted ||
        !dsdn_decode_slash_evidence_submitted(op->payload, op->payload + op->len, op->version, &e))
        return 0;
    if (e.kind == CORRUPTION && e.evidence.len > AT_PATH) {
        out[0] = (struct dsdn_listed_signature){.key = e.target, .signature = e.evidence.bytes + AT_SERVED_SIG};
        served_digest(genesis, e.evidence.bytes, out[0].digest);
        return 1;
    }
    if (e.kind != DOUBLE_SIGN || !read_form(genesis, e.evidence.len == HEADERS_LEN, e.evidence, &both)) return 0;
    for (int i = 0; i < 2; i++) {
        out[i] = (struct dsdn_listed_signature){.key = e.target, .signature = both.signature[i]};
        dsdn_certificate_message(genesis, both.set, both.sequence, both.hash[i], out[i].digest);
    }
    return 2;
}

static const struct {
    dsdn_outcome (*look)(const struct claim *, struct fault *);
    dsdn_outcome (*prove)(const struct claim *);
} kinds[KINDS] = {
    [LIVENESS] = {look_liveness, prove_liveness},
    [CORRUPTION] = {look_corruption, prove_corruption},
    [REPEATED] = {look_repeated, prove_repeated},
    [DOUBLE_SIGN] = {look_double_sign, prove_double_sign},
};

static void fault_id(const uint8_t target[32], uint8_t kind, const struct fault *fault, uint8_t out[32])
{
    struct dsdn_sha256 sum;
    dsdn_tag_init(&sum, "dsdn/evidence/1");
    dsdn_sha256_update(&sum, target, 32);
    dsdn_sha256_update(&sum, &kind, 1);
    dsdn_sha256_update(&sum, fault->named, fault->named_len);
    dsdn_sha256_final(&sum, out);
}

/* Takes the share from one purse; returns what it was. */
static uint64_t slash_purse(struct dsdn_state *s, struct dsdn_purse purse, uint64_t bps)
{
    uint64_t units = dsdn_bps_of(*purse.units, bps);
    dsdn_units_move(s, purse, dsdn_purse_treasury(), units, DSDN_MOVE_slash);
    return units;
}

/* Withdrawals under way answer like the stake itself: leaving after a fault does not help. */
static uint64_t slash_stake(struct dsdn_state *s, uint32_t stake, uint64_t bps)
{
    uint64_t units = slash_purse(s, dsdn_purse_stake(s, stake), bps);
    struct dsdn_walk w;
    dsdn_walk_begin(&w, &s->tables[dsdn_TABLE_unbonding], 0, dsdn_stake_at(s, stake)->beneficiary,
                    dsdn_KEY_LEN_stake);
    for (uint32_t row; (row = dsdn_walk_next(&w)) != DSDN_NO_ROW;)
        units = dsdn_capped_add(units, slash_purse(s, dsdn_purse_unbonding(s, row, stake), bps));
    return units;
}

/* Delegators must not pay for a fault that costs its author nothing.  The holder of a closed key can sign any number of
 * conflicting batches, and so can a former validator whose stake has been paid out. */
static bool delegators_answer(const struct dsdn_state *s, const uint8_t validator[32], uint64_t own, uint64_t own_bps)
{
    return !dsdn_validator_closed(s, validator) && own >= dsdn_bps_of(dsdn_whole(DSDN_SETTING(s, stake_min_validator)), own_bps) / 2;
}

/* Completes the slash of a validator that took `own` units of its stake, and returns the total. */
static uint64_t slash_delegators(struct dsdn_context *c, const uint8_t validator[32], uint64_t own, uint64_t own_bps, uint64_t bps)
{
    struct dsdn_state *s = c->state;
    if (!dsdn_v4(c)) return own;
    uint64_t delegated = bps && delegators_answer(s, validator, own, own_bps) ? dsdn_delegators_slash(c, validator, bps) : 0;
    if (delegated && dsdn_sys_validator_find(s, validator) != DSDN_NO_ROW) dsdn_epoch_due(c);
    uint64_t units = dsdn_capped_add(own, delegated);
    dsdn_penalty_burn(s, units);
    return units;
}

/* Slashes a stake for evidence.  Delegators pay only for a double signature, which closes the key and so cannot be repeated. */
static uint64_t slash_backers(struct dsdn_context *c, uint32_t stake, uint8_t kind, uint64_t bps)
{
    const struct dsdn_row_stake *row = dsdn_stake_at(c->state, stake);
    uint64_t units = slash_stake(c->state, stake, bps);
    if (row->role != DSDN_NODE_ROLE_VALIDATOR) return units;
    return slash_delegators(c, row->beneficiary, units, bps, kind == DOUBLE_SIGN ? bps : 0);
}

uint64_t dsdn_validator_slash(struct dsdn_context *c, const uint8_t validator[32], uint64_t own_bps, uint64_t delegated_bps)
{
    uint32_t stake = dsdn_stake_row(c->state, validator, validator);
    uint64_t own = 0;
    if (stake != DSDN_NO_ROW) {
        own = slash_stake(c->state, stake, own_bps);
        dsdn_epoch_due_for(c, stake);
        dsdn_node_judge(c, dsdn_node_find(c->state, validator));
    }
    return slash_delegators(c, validator, own, own_bps, delegated_bps);
}

uint64_t dsdn_stake_slash(struct dsdn_context *c, const uint8_t validator[32], uint64_t bps)
{
    return dsdn_validator_slash(c, validator, bps, bps);
}

uint64_t dsdn_operator_charge(struct dsdn_context *c, const uint8_t node[32], const uint8_t operator[32], uint64_t bps)
{
    uint32_t stake = dsdn_stake_row(c->state, node, operator);
    if (stake == DSDN_NO_ROW) return 0;
    uint64_t taken = slash_stake(c->state, stake, bps);
    dsdn_epoch_due_for(c, stake);
    return taken;
}

static uint64_t slash_operator(struct dsdn_context *c, const uint8_t node[32], const uint8_t operator[32], uint64_t bps,
                               void (*fault)(struct dsdn_context *, uint32_t))
{
    uint64_t taken = dsdn_operator_charge(c, node, operator, bps);
    uint32_t row = dsdn_node_find(c->state, node);
    if (row != DSDN_NO_ROW && dsdn_equal32(dsdn_node_at(c->state, row)->operator, operator)) fault(c, row);
    return taken;
}

uint64_t dsdn_operator_slash(struct dsdn_context *c, const uint8_t node[32], const uint8_t operator[32], uint64_t bps)
{
    return slash_operator(c, node, operator, bps, dsdn_node_fault);
}

uint64_t dsdn_worker_slash(struct dsdn_context *c, const uint8_t node[32], const uint8_t operator[32], uint64_t bps)
{
    return slash_operator(c, node, operator, bps, dsdn_node_compute_fault);
}

/* What slash_stake would take. */
static uint64_t slash_share(const struct dsdn_state *s, uint32_t stake, uint64_t bps)
{
    uint64_t units = dsdn_bps_of(dsdn_stake_at(s, stake)->amount, bps);
    struct dsdn_walk w;
    dsdn_walk_begin(&w, &s->tables[dsdn_TABLE_unbonding], 0, dsdn_stake_at(s, stake)->beneficiary,
                    dsdn_KEY_LEN_stake);
    for (uint32_t row; (row = dsdn_walk_next(&w)) != DSDN_NO_ROW;)
        units = dsdn_capped_add(units, dsdn_bps_of(dsdn_unbonding_at(s, row)->amount, bps));
    return units;
}

/* Nobody pays for a fault but who stands behind the node when it is proven; a validator stands for itself. */
static uint32_t accountable(const struct dsdn_state *s, const uint8_t target[32], uint8_t kind, uint32_t node)
{
    bool itself = kind == DOUBLE_SIGN || node == DSDN_NO_ROW;
    return dsdn_stake_row(s, target, itself ? target : dsdn_node_owner(dsdn_node_at(s, node)));
}

/* A fault that takes less than the price of its row is paid for by whoever brings it. */
static dsdn_outcome pay_for_row(struct dsdn_context *c, const struct claim *claim, uint8_t kind, uint64_t bps)
{
    uint64_t price = dsdn_price_of(c, 1);
    if (!price || (kind != REPEATED && slash_share(c->state, claim->stake, bps) >= price)) return DSDN_RESULT(OK);
    return dsdn_price(c, 1);
}

dsdn_outcome dsdn_reduce_slash_evidence_submitted(struct dsdn_context *c,
                                                  const struct dsdn_ev_slash_evidence_submitted *e)
{
    struct dsdn_state *s = c->state;
    uint32_t node = dsdn_node_find_hashed(s, e->target, c->hash[0]);
    const struct claim claim = {
        .c = c,
        .target = e->target,
        .evidence = e->evidence,
        .node = node,
        .stake = accountable(s, e->target, e->kind, node),
    };
    struct fault fault = {.bps = 0};
    uint8_t id[32];
    if (e->kind >= KINDS || !kinds[e->kind].look) return DSDN_UNMET(EVIDENCE_KIND);
    dsdn_outcome outcome = kinds[e->kind].look(&claim, &fault);
    /* From version 2 on what was punished already costs nobody a signature check. */
    bool prove_first = !dsdn_v2(c);
    if (!outcome && prove_first) outcome = kinds[e->kind].prove(&claim);
    if (outcome) return outcome;
    fault_id(e->target, e->kind, &fault, id);
    if (dsdn_evidence_find(s, id) != DSDN_NO_ROW) return DSDN_UNMET(EVIDENCE_USED);
    if (e->kind != REPEATED && !dsdn_stake_held(s, claim.stake)) return DSDN_UNMET(STAKE_UNKNOWN);
    if (!prove_first) outcome = kinds[e->kind].prove(&claim);
    if (!outcome) outcome = pay_for_row(c, &claim, e->kind, fault.bps);
    if (outcome) return outcome;

    struct dsdn_row_evidence *row = dsdn_evidence_edit(s, dsdn_evidence_insert(s, id));
    memcpy(row->target, e->target, 32);
    row->kind = e->kind;
    row->time_ms = c->time_ms;
    row->ordinal = c->ordinal;
    if (e->kind == REPEATED) {
        dsdn_node_repeated(c, claim.node);
        if (claim.stake != DSDN_NO_ROW && dsdn_stake_at(s, claim.stake)->amount)
            dsdn_stake_unbond(c, claim.stake, dsdn_stake_at(s, claim.stake)->amount);
    } else {
        row->slashed = slash_backers(c, claim.stake, e->kind, fault.bps);
        if (e->kind == DOUBLE_SIGN) dsdn_validator_close(c, e->target);
        if (claim.node != DSDN_NO_ROW) dsdn_node_fault(c, claim.node);
    }
    if (claim.stake != DSDN_NO_ROW) dsdn_epoch_due_for(c, claim.stake);
    return DSDN_RESULT(OK);
}

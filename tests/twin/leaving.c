/* leaving.c: nodes that join and leave, and replicas that are handed over or lost, under protocol 3.0.0. */
#include "tests/twin/rules_v6.h"
#include "tests/twin/rules_v7.h"

/* ---- nodes ---- */

static void salt(struct twin *t, struct fact *node)
{
    struct key text = key_pair(t->origin.hash, node->key.bytes);
    uint8_t hash[32];
    dsdn_tagged("dsdn/salt/1", text.bytes, text.len, hash);
    put_bytes(node, "salt", hash, 32);
    set(node, "unplaced", 0);
}

void ring_salt(struct twin *t, const uint8_t *subject)
{
    salt(t, node_of(t, subject));
}

void status_changed(struct twin *t, struct fact *node)
{
    bool closed = get(node, "status") == CLOSED;
    if (get(node, "status") == ACTIVE) {
        if (get(node, "unplaced") != 1) return;
        if (setting(t, "ring_wait_ms") == 0) {
            salt(t, node);
            return;
        }
        set(node, "unplaced", 2);
        deadline_set(t, CLOCK_OBJECTION, clock_after(t, "ring_wait_ms"), RING_SALT, node->key.bytes, 32);
    } else if (holds_replicas(t, node)) {
        struct key k = node->key;
        key_number(&k, t->now, 8);
        deadline_set(t, CLOCK_OBJECTION, clock_after(t, closed ? "retire_ms" : "leave_ms"), closed ? RETIRE_END : LEAVE_END,
                     k.bytes, k.len);
    }
}

verdict node_retiring(struct twin *t)
{
    struct fact *node = node_of(t, bytes(t, "node_id"));
    uint64_t retiring = number(t, "retiring");
    if (!node) return unmet("NODE_UNKNOWN");
    if (!same(t->author, get_bytes(node, "operator"))) return NOT_AUTHORISED;
    if (get(node, "status") == CLOSED) return unmet("NODE_CLOSED");
    if (get(node, "role") != 1) return unmet("NODE_ROLE");
    if (get(node, "retiring") == retiring) return NO_EFFECT;
    if (!retiring && get(node, "resumed_ms") && later(get(node, "resumed_ms"), setting(t, "retire_ms")) > t->now) {
        saw(t, RESUMED_TOO_OFTEN);
        return LIMIT;
    }
    if (!retiring) set(node, "resumed_ms", t->now);
    set(node, "retiring", retiring);
    set(node, "retiring_ms", retiring ? t->now : 0);
    return OK;
}

/* ---- the reserve ---- */

bool is_liable(const struct fact *replica)
{
    return get(replica, "state") == LIVE || (get(replica, "state") == SUSPECT && get(replica, "deadline_ms"));
}

uint64_t reserve_of(struct twin *t, const struct fact *node)
{
    return basis_points(minimum(t, node), setting(t, "slash_abandon_bps"));
}

uint64_t slashable(struct twin *t, const struct fact *node)
{
    const struct fact *stake = facts_by_pair(&t->facts, "stake", node->key.bytes, get_bytes(node, "operator"));
    return stake ? get(stake, "amount") + get(stake, "unbonding") : 0;
}

bool is_backed(struct twin *t, const struct fact *node)
{
    return get(node, "liable_cnt") || !judged(t) || slashable(t, node) >= reserve_of(t, node);
}

bool is_pledged(struct twin *t, const struct fact *node)
{
    return get(node, "status") == ACTIVE || get(node, "forfeit_ms") || !judged(t) || slashable(t, node) >= reserve_of(t, node);
}

/* ---- proofs ---- */

static uint32_t suspects_of(struct twin *t, const uint8_t *chunk)
{
    uint64_t live;
    uint32_t suspects;
    holder_cnt(t, chunk, &live, &suspects);
    return suspects;
}

static void close_unprotected_suspects(struct twin *t, const struct fact *chunk)
{
    const struct fact_table *replicas = facts_table(&t->facts, "replica");
    for (uint32_t i = replicas->cnt; i--;) {
        struct fact *replica = replicas->rows[i];
        if (!same(replica->key.bytes, chunk->key.bytes) || get(replica, "state") != SUSPECT) continue;
        if (is_protected(t, replica))
            saw(t, SUSPECT_PROTECTED);
        else
            close_replica(t, replica);
    }
}

static void trim_one(struct twin *t, const struct fact *chunk)
{
    struct fact *replica = first_surplus(t, chunk, LIVE_REPLICAS);
    saw(t, TRIMMED);
    if (!is_leaving(t, replica)) saw(t, is_doubled(t, replica) ? DOUBLE_TRIMMED : JUNIOR_TRIMMED);
    if (v7(t) && !is_leaving(t, replica) && get(replica, "deadline_ms") == 0) {
        if (get(replica, "earns")) saw(t, RENT_KEPT);
        t->displacing = true;
        earning_ends(t, replica, false);
        t->displacing = false;
    }
    if (!is_protected(t, replica) || get(replica, "leaving") == STAYS) {
        close_replica(t, replica);
        return;
    }
    if (suspects_of(t, chunk->key.bytes) == SUSPECTS) close_unprotected_suspects(t, chunk);
    earning_ends(t, replica, false);
    new_state(t, replica, SUSPECT);
    set(replica, "earns_ms", 0);
    set(replica, "leaving", STAYS);
    saw(t, TRIMMED_TO_SUSPECT);
}

void trim(struct twin *t, const struct fact *chunk)
{
    const struct fact_table *replicas = facts_table(&t->facts, "replica");
    while (live_of(t, chunk) > rf_of(t, chunk)) trim_one(t, chunk);
    if (staying(t, chunk, false) >= rf_of(t, chunk)) close_unprotected_suspects(t, chunk);
    for (uint32_t i = 0; i < replicas->cnt; i++)
        if (same(replicas->rows[i]->key.bytes, chunk->key.bytes) && get(replicas->rows[i], "state") == SUSPECT)
            no_deadline(t, replicas->rows[i]);
}

void replica_proved(struct twin *t, const struct found *f)
{
    struct key k = f->replica->key;
    uint64_t state = get(f->replica, "state"), earned_ms = get(f->replica, "earns_ms"), since_ms = get(f->replica, "since_ms");
    bool unwanted = get(f->node, "status") != ACTIVE ||
                    (!is_protected(t, f->replica) && staying(t, f->chunk, true) >= rf_of(t, f->chunk));
    bool displaces = state == SUSPECT && is_protected(t, f->replica) && live_of(t, f->chunk) >= rf_of(t, f->chunk);
    if (get(f->replica, "leaving") == LOST_BUT_LIVE || (state == SUSPECT && unwanted)) set(f->replica, "leaving", REPLACED);
    no_deadline(t, f->replica);
    set(f->replica, "since_ms", t->now);
    if (state == LIVE) {
        draws_answered(t, f->replica);
    } else {
        if (state == ASSIGNED) reporters_forgotten(t, k.bytes);
        set(f->replica, "state", LIVE);
        set(f->replica, "state_ordinal", t->ordinal);
        if (!get(f->replica, "seniority") && get(f->replica, "leaving") == STAYS) set(f->replica, "seniority", t->ordinal);
        set(f->chunk, "open_ms", 0);
        trim(t, f->chunk);
        if (staying(t, f->chunk, false) >= rf_of(t, f->chunk)) {
            put_bytes(f->chunk, "declined", (const uint8_t[32]){0}, 32);
            set(f->chunk, "refusals", 0);
            set(f->chunk, "turn", 0);
        }
    }
    struct fact *replica = facts_find(&t->facts, "replica", &k);
    if (replica && displaces) saw(t, SENIOR_RETURNED);
    if (replica) earning_begins(t, replica);
    if (replica && state == SUSPECT && earned_ms) weight_restored(t, replica, earned_ms, since_ms);
}

/* ---- losses ---- */

void lose(struct twin *t, struct fact *replica, bool own_report)
{
    if (own_report) set(replica, "seniority", 0);
    if (suspects_of(t, replica->key.bytes) >= SUSPECTS) {
        earning_ends(t, replica, true);
        no_deadline(t, replica);
        set(replica, "leaving", LOST_BUT_LIVE);
        saw(t, NINTH_LOSS);
        return;
    }
    const struct fact *pot = facts_by_id(&t->facts, "pot", replica->key.bytes + 32);
    uint64_t earned_ms = get(replica, "earns") ? larger(get(replica, "earns_ms"), get(pot, "collected_ms")) : 0;
    new_state(t, replica, SUSPECT);
    set(replica, "earns_ms", earned_ms);
    set(replica, "leaving", STAYS);
    if (!judged(t) || !is_unreadable(t, chunk_of(t, replica->key.bytes))) return;
    struct fact *node = node_of(t, replica->key.bytes + 32);
    uint64_t first = clock_after(t, "abandon_ms"), slot = setting(t, "direct_free_ms") / 4, last = first;
    for (struct fact *other = NULL; !own_report && (other = next_replica(t, node->key.bytes, other ? other->key.bytes : NULL));)
        if (other != replica) last = later(last, slot);
    uint64_t queued = larger(first, later(get(node, "prove_until"), slot));
    set(replica, "deadline_ms", queued < last ? queued : last);
    set(node, "prove_until", larger(get(node, "prove_until"), get(replica, "deadline_ms")));
    deadline_set(t, CLOCK_OBJECTION, get(replica, "deadline_ms"), ABANDON_END, replica->key.bytes, 64);
    struct fact *allowance = facts_by_id(&t->facts, "allowance", node->key.bytes);
    if (own_report || !allowance || setting(t, "gas_price_min") == 0) return;
    more(allowance, "requested", 1);
    saw(t, LAST_PROOF_REQUESTED);
}

void abandon_end(struct twin *t, const uint8_t *subject)
{
    struct fact *replica = facts_by_pair(&t->facts, "replica", subject, subject + 32), *node = node_of(t, subject + 32);
    set(replica, "deadline_ms", 0);
    const struct fact *chunk = chunk_of(t, subject);
    if (!is_unreadable(t, chunk) || get(replica, "since_ms") <= get(node, "forfeit_ms")) return;
    if (get(node, "status") != ACTIVE && get(node, "status_ms") <= get(node, "forfeit_ms")) return;
    if (rf_of(t, chunk) == 1 && !is_piece(t, chunk)) {
        saw(t, ONLY_COPY_EXCUSED);
        return;
    }
    if (v6(t) && is_blocked(t, object_of(t, get_bytes(chunk, "object")))) {
        saw(t, REFUSAL_EXCUSED);
        return;
    }
    uint64_t wait = minus(later(get(node, "forfeit_ms"), setting(t, "retire_ms")), t->now);
    if (get(node, "forfeit_ms") && wait) {
        set(replica, "deadline_ms", later(clock_now(t), wait));
        deadline_set(t, CLOCK_OBJECTION, get(replica, "deadline_ms"), ABANDON_END, replica->key.bytes, 64);
        saw(t, SLASH_POSTPONED);
        return;
    }
    uint64_t reserve = reserve_of(t, node), stake = slashable(t, node), usual = setting(t, "slash_abandon_bps");
    uint64_t bps = reserve >= stake ? 10000 : larger(usual, (uint64_t)((wide)10000 * reserve / stake));
    set(node, "forfeit_ms", t->now);
    if (operator_slashed(t, node->key.bytes, get_bytes(node, "operator"), bps))
        saw(t, bps > usual ? RESERVE_SLASHED : ABANDON_SLASHED);
}

static bool is_spare(struct twin *t, const struct fact *replica)
{
    const struct fact *chunk = chunk_of(t, replica->key.bytes);
    uint64_t state = get(replica, "state");
    if (is_protected(t, replica)) return false;
    if (state == SUSPECT) return staying(t, chunk, false) >= rf_of(t, chunk);
    return state == LIVE && is_leaving(t, replica) && live_of(t, chunk) == HOLDERS;
}

static uint64_t absent_from(struct twin *t, const struct fact *node)
{
    return later(heard_of(t, node), setting(t, "retire_ms"));
}

static bool is_absent(struct twin *t, const struct fact *node)
{
    return absent_from(t, node) <= clock_now(t);
}

struct fact *next_replica(struct twin *t, const uint8_t *node, const uint8_t *after)
{
    const struct fact_table *replicas = facts_table(&t->facts, "replica");
    for (uint32_t i = 0; i < replicas->cnt; i++) {
        const uint8_t *key = replicas->rows[i]->key.bytes;
        if (same(key + 32, node) && (!after || memcmp(key, after, 32) > 0)) return replicas->rows[i];
    }
    return NULL;
}

void sweep(struct twin *t, const uint8_t *node, const uint8_t *after)
{
    struct key last = {.len = 0};
    struct fact *replica;
    bool stop = false;
    for (uint32_t dealt = 0; (replica = next_replica(t, node, after)); dealt++) {
        if (stop || dealt == SWEPT) {
            deadline_set(t, CLOCK_TIME, t->now, REPLICA_SWEEP, last.bytes, last.len);
            saw(t, SWEEP_CONTINUED);
            return;
        }
        last = key_pair(node, replica->key.bytes);
        after = last.bytes + 32;
        if (is_zero(after) && get(replica, "state") != ASSIGNED) saw(t, ZERO_KEY_SWEPT);
        if (is_absent(t, node_of(t, node))) {
            if (is_protected(t, replica)) saw(t, PROTECTION_EXPIRED);
            set(replica, "seniority", 0);
        }
        if (get(replica, "state") == ASSIGNED) {
            close_replica(t, replica);
        } else if (get(replica, "state") == LIVE) {
            lose(t, replica, false);
            stop = get(replica, "deadline_ms") != 0;
        } else if (is_spare(t, replica)) {
            close_replica(t, replica);
            saw(t, SPARE_SWEPT);
        }
    }
}

static void watch(struct twin *t, const struct fact *node)
{
    struct key subject = node->key;
    key_number(&subject, get(node, "status_ms"), 8);
    if (holds_replicas(t, node) && !is_absent(t, node))
        deadline_set(t, CLOCK_OBJECTION, absent_from(t, node), ABSENCE_END, subject.bytes, subject.len);
}

bool is_still_out(struct twin *t, const uint8_t *subject)
{
    const struct fact *node = node_of(t, subject);
    return node && get(node, "status") != ACTIVE && get(node, "status") != CLOSED &&
           get(node, "status_ms") == dsdn_load64_be(subject + 32);
}

void outage_outlasted(struct twin *t, struct fact *node)
{
    uint64_t period = setting(t, "unbonding_ms"), forgiven = get(node, "forgiven_ms");
    if (holds_replicas(t, node)) {
        if (forgiven > t->now) saw(t, OUTAGE_REPEATED);
        set(node, "absent_ms", t->now);
        set(node, "forgiven_ms", smaller(later(larger(forgiven, t->now), period), later(t->now, capped((wide)10 * period))));
    }
    watch(t, node);
    sweep(t, node->key.bytes, NULL);
}

void absence_end(struct twin *t, const uint8_t *subject)
{
    const struct fact *node = node_of(t, subject);
    if (!is_still_out(t, subject)) return;
    if (is_absent(t, node)) {
        sweep(t, subject, NULL);
        return;
    }
    watch(t, node);
    saw(t, WATCHED_AGAIN);
}

void retire_end(struct twin *t, const uint8_t *subject)
{
    const struct fact *node = node_of(t, subject);
    if (get(node, "status") == CLOSED && get(node, "status_ms") == dsdn_load64_be(subject + 32)) sweep(t, subject, NULL);
}

/* ---- handover and removal ---- */

verdict replica_released(struct twin *t)
{
    struct found f;
    if (!t->from_authority && !same(t->author, bytes(t, "node"))) return NOT_AUTHORISED;
    verdict v = find_replica(t, &f);
    if (v) return v;
    if (get(f.replica, "state") != LIVE) return unmet("REPLICA_STATE");
    if (is_leaving(t, f.replica)) return NO_EFFECT;
    if (is_to_go(t, f.chunk)) return unmet("DELETE_REQUESTED");
    if (t->from_authority && (!is_doubled(t, f.replica) || !is_crowded(t, f.chunk, f.node))) return unmet("OPERATORS_SPREAD");
    if (t->from_authority) saw(t, REBALANCED);
    v = t->from_authority ? OK : giving_up_paid(t, f.node);
    if (v) return v;
    set(f.replica, "leaving", REPLACED);
    set(f.replica, "seniority", 0);
    return OK;
}

verdict replica_removed_v3(struct twin *t)
{
    const struct fact *chunk = chunk_of(t, bytes(t, "chunk"));
    bool by_owner = chunk && same(t->author, get_bytes(object_of(t, get_bytes(chunk, "object")), "owner"));
    struct found f;
    if (!t->from_authority && !same(t->author, bytes(t, "node")) && !by_owner) return NOT_AUTHORISED;
    verdict v = find_replica(t, &f);
    if (v) return v;
    uint64_t state = get(f.replica, "state");
    bool by_node_or_sequencer = t->from_authority || same(t->author, f.node->key.bytes);
    if (v6(t) && by_node_or_sequencer && state == ASSIGNED && number(t, "reason") == 2) {
        struct key k = f.replica->key;
        if (!t->from_authority) put_bytes(f.chunk, "declined", t->author, 32);
        if (t->from_authority && t->now - get(f.replica, "since_ms") < 60000)
            close_replica(t, f.replica);
        else
            assignment_ends(t, k.bytes, !t->from_authority);
        saw(t, ASSIGNMENT_ENDED);
        return OK;
    }
    if (get(object_of(t, get_bytes(f.chunk, "object")), "locked_ms")) by_owner = false;
    if (!by_node_or_sequencer && !by_owner) return unmet("OBJECT_LOCKED");
    switch (number(t, "reason")) {
    case 0:
        if (!is_to_go(t, f.chunk)) return unmet("DELETE_NOT_REQUESTED");
        break;
    case 1:
        if (state == ASSIGNED) return unmet("REPLICA_STATE");
        if (!is_spare(t, f.replica)) return unmet("REPLICA_NOT_SURPLUS");
        break;
    case 2:
        if (state != SUSPECT) return unmet("REPLICA_NOT_SUSPECT");
        if (t->from_authority && !is_spare(t, f.replica)) return unmet("REPLICA_NOT_SURPLUS");
        if (!t->from_authority && get(f.replica, "deadline_ms") && !by_owner) return unmet("LAST_REPLICA");
        break;
    default:
        if (get(f.node, "status") != CLOSED) return unmet("NODE_NOT_CLOSED");
        if (state != ASSIGNED && !is_spare(t, f.replica)) return unmet("REPLICA_NOT_SURPLUS");
    }
    close_replica(t, f.replica);
    return OK;
}

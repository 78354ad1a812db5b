/* replica.c: docs/rules/storage.md, "Replicas": their life, and the sweep of a node that is not Active. */
#include "tests/twin/rules_v6.h"
#include "tests/twin/rules_v7.h"

static const uint8_t nobody[32];
enum { BLOCK = 1024, ASK_MS = 500 };

static bool is_asked(const struct fact *replica)
{
    return get(replica, "state") == LIVE && get(replica, "deadline_ms") != 0;
}

/* Its proof shows bytes.  (Nobody is asked under version 1, and no suspect one proves itself there.) */
static bool shows_bytes(const struct fact *replica, const struct fact *chunk)
{
    return (get(replica, "state") != ASSIGNED || get(replica, "shows_bytes")) && !same(get_bytes(chunk, "content"), nobody);
}

static uint64_t leaves_to_draw(const struct fact *replica, const struct fact *chunk)
{
    return shows_bytes(replica, chunk) ? (get(chunk, "size") + BLOCK - 1) / BLOCK : leaves_of(chunk);
}

uint64_t twin_drawn(const struct fact *replica, const struct fact *chunk)
{
    uint8_t text[96], hash[32];
    memcpy(text, get_bytes(replica, "origin_hash"), 32);
    memcpy(text + 32, replica->key.bytes, 64);
    dsdn_tagged("dsdn/leaf/1", text, sizeof text, hash);
    return dsdn_load64(hash) % leaves_to_draw(replica, chunk);
}

static verdict in_plan(struct twin *t, const struct fact *chunk, const struct fact *node)
{
    uint64_t live;
    uint32_t suspects;
    if (holder_cnt(t, chunk->key.bytes, &live, &suspects) >=
        get(object_of(t, get_bytes(chunk, "object")), "rf"))
        return unmet("REPLICAS_ENOUGH");
    uint8_t chosen[HOLDERS][32];
    uint32_t cnt = plan(t, chunk->key.bytes, wanted(t, chunk), chosen);
    bool held = holder_in(t, chunk->key.bytes, get_bytes(node, "zone")), planned = false, elsewhere = false;
    for (uint32_t i = 0; i < cnt; i++) {
        planned |= same(chosen[i], node->key.bytes);
        elsewhere |= !holder_in(t, chunk->key.bytes, get_bytes(node_of(t, chosen[i]), "zone"));
    }
    if (!planned || (held && elsewhere)) return unmet(held ? "ZONE_TAKEN" : "NOT_PLANNED");
    return OK;
}

static unsigned assignment_clock(struct twin *t)
{
    return v3(t) ? CLOCK_OBJECTION : CLOCK_TIME;
}

static verdict assign(struct twin *t, struct fact *chunk, struct fact *node, const uint8_t *source)
{
    uint64_t deadline = number(t, "deadline"), due = reading(t, deadline);
    struct fact *replica = facts_by_pair(&t->facts, "replica", chunk->key.bytes, node->key.bytes);
    if (replica) {
        bool source_same = get_len(replica, "heal_from") == (source ? 32u : 0u) &&
                           (!source || same(get_bytes(replica, "heal_from"), source));
        return get(replica, "state") == ASSIGNED && get(replica, "deadline_ms") == due && source_same
                   ? NO_EFFECT
                   : CONFLICT;
    }
    if (is_to_go(t, chunk)) return unmet("DELETE_REQUESTED");
    if (deadline <= t->now) return unmet("DEADLINE_PAST");
    if (get(node, "status") == CLOSED) return unmet("NODE_CLOSED");
    if (get(node, "role") != 1) return unmet("NODE_ROLE");
    if (get(node, "status") != ACTIVE) return unmet("NODE_STATUS");
    if (get(node, "tls_not_after") <= t->now) return unmet("TLS_EXPIRED");
    if (get(node, "binding_expiry") <= t->now) return unmet("BINDING_EXPIRED");
    if (get(node, "used_bytes") + get(chunk, "size") > get(node, "capacity_gb") << 30)
        return unmet("CAPACITY_FULL");
    verdict v = v3(t) ? placement_check(t, chunk, node) : in_plan(t, chunk, node);
    if (v) return v;
    turn_taken(t, chunk);
    struct key k = key_pair(chunk->key.bytes, node->key.bytes);
    replica = facts_make(&t->facts, "replica", &k);
    if (source) put_bytes(replica, "heal_from", source, 32);
    set(replica, "since_ms", t->now);
    set(replica, "assigned_ordinal", t->ordinal);
    set(replica, "state_ordinal", t->ordinal);
    set(replica, "deadline_ms", due);
    set(replica, "shows_bytes", v3(t));
    put_bytes(replica, "origin_hash", t->origin.hash, 32);
    deadline_set(t, assignment_clock(t), due, ASSIGNMENT_END, k.bytes, 64);
    return OK;
}

verdict replica_assigned(struct twin *t)
{
    struct fact *chunk = chunk_of(t, bytes(t, "chunk")), *node = node_of(t, bytes(t, "node"));
    struct key zone = {.len = 0};
    if (!chunk) return unmet("CHUNK_UNKNOWN");
    if (!node) return unmet("NODE_UNKNOWN");
    key_text(&zone, bytes(t, "zone"), length(t, "zone"), 32);
    if (!same(get_bytes(node, "zone"), zone.bytes)) return unmet("ZONE_MISMATCH");
    return assign(t, chunk, node, NULL);
}

verdict heal_assigned(struct twin *t)
{
    struct fact *chunk = chunk_of(t, bytes(t, "chunk")), *node = node_of(t, bytes(t, "to"));
    uint8_t source[32];
    if (!chunk) return unmet("CHUNK_UNKNOWN");
    if (!node) return unmet("NODE_UNKNOWN");
    const struct fact *from = facts_by_pair(&t->facts, "replica", chunk->key.bytes, bytes(t, "from"));
    if (!from || get(from, "state") != LIVE) return unmet("SOURCE_NOT_LIVE");
    if (!heal_source(t, chunk->key.bytes, source) || !same(source, bytes(t, "from")))
        return unmet("SOURCE_NOT_PLANNED");
    return assign(t, chunk, node, source);
}

verdict find_replica(struct twin *t, struct found *f)
{
    f->chunk = chunk_of(t, bytes(t, "chunk"));
    if (!f->chunk) return unmet("CHUNK_UNKNOWN");
    f->node = node_of(t, bytes(t, "node"));
    if (!f->node) return unmet("NODE_UNKNOWN");
    f->replica = facts_by_pair(&t->facts, "replica", bytes(t, "chunk"), bytes(t, "node"));
    return f->replica ? OK : unmet("REPLICA_UNKNOWN");
}

/* An assigned or asked one loses its deadline. */
void no_deadline(struct twin *t, struct fact *replica)
{
    uint64_t due = get(replica, "deadline_ms");
    if (get(replica, "state") == ASSIGNED)
        deadline_drop(t, assignment_clock(t), due, ASSIGNMENT_END, replica->key.bytes, 64);
    if (get(replica, "state") == SUSPECT) deadline_drop(t, CLOCK_OBJECTION, due, ABANDON_END, replica->key.bytes, 64);
    if (is_asked(replica)) deadline_drop(t, CLOCK_OBJECTION, due, ANSWER_END, replica->key.bytes, 64);
    set(replica, "deadline_ms", 0);
}

void close_replica(struct twin *t, struct fact *replica)
{
    struct fact *chunk = chunk_of(t, replica->key.bytes);
    earning_ends(t, replica, false);
    no_deadline(t, replica);
    facts_drop(&t->facts, "replica", replica);
    if (v2(t) && is_to_go(t, chunk) && !is_held(t, chunk)) chunk_goes(t, chunk);
}

void new_state(struct twin *t, struct fact *replica, uint64_t state)
{
    if (state == SUSPECT && !is_protected(t, replica)) set(replica, "seniority", 0);
    if (state == SUSPECT) earning_ends(t, replica, true);
    no_deadline(t, replica);
    set(replica, "state", state);
    set(replica, "since_ms", t->now);
    set(replica, "state_ordinal", t->ordinal);
    if (v2(t) && state == SUSPECT) put_bytes(replica, "origin_hash", t->origin.hash, 32);
    if (v2(t) && state == LIVE) set(chunk_of(t, replica->key.bytes), "open_ms", 0);
    if (state == LIVE) earning_begins(t, replica);
}

/* suspect when there are fewer than 8 suspects, else close. */
static void doubt(struct twin *t, struct fact *replica)
{
    uint64_t live;
    uint32_t suspects;
    holder_cnt(t, replica->key.bytes, &live, &suspects);
    if (suspects < SUSPECTS)
        new_state(t, replica, SUSPECT);
    else {
        earning_ends(t, replica, true);
        close_replica(t, replica);
    }
}

/* The proof of an event ReplicaAdded. */
static verdict proof(struct twin *t, const struct found *f)
{
    const uint8_t *path = bytes(t, "proof_path");
    uint64_t leaf = number(t, "proof_leaf");
    if (leaf != twin_drawn(f->replica, f->chunk)) return unmet("PROOF_LEAF");
    if (shows_bytes(f->replica, f->chunk)) {
        uint8_t text[1 + BLOCK] = {0}, hash[32];
        uint32_t len = length(t, "block");
        if (v3(t) && len != smaller(BLOCK, get(f->chunk, "size") - BLOCK * leaf)) return unmet("PROOF_PATH");
        if (len) memcpy(text + 1, bytes(t, "block"), len);
        dsdn_sha256(text, 1 + len, hash);
        if (count(t, "proof_path") == 0 || !same(path, hash)) return unmet("PROOF_PATH");
    }
    return path_leads(path, count(t, "proof_path"), leaf, leaves_to_draw(f->replica, f->chunk),
                      get_bytes(f->chunk, "leaf_root"))
               ? OK
               : unmet("PROOF_PATH");
}

/* The checks for a protected suspect whose proof would displace another replica. */
static verdict may_displace(struct twin *t, const struct found *f)
{
    const struct fact_table *replicas = facts_table(&t->facts, "replica");
    if (get(f->node, "status") != ACTIVE) {
        saw(t, RETURN_TOO_EARLY);
        return unmet("NODE_STATUS");
    }
    for (uint32_t i = 0; i < replicas->cnt; i++)
        if (same(replicas->rows[i]->key.bytes, f->chunk->key.bytes) && is_asked(replicas->rows[i])) {
            saw(t, RETURN_POSTPONED);
            return LIMIT;
        }
    return OK;
}

verdict replica_added(struct twin *t)
{
    struct found f;
    if (!same(t->author, bytes(t, "node"))) return NOT_AUTHORISED;
    verdict v = find_replica(t, &f);
    if (v) return v;
    if (!same(bytes(t, "leaf_root"), get_bytes(f.chunk, "leaf_root"))) return CONFLICT;
    uint64_t state = get(f.replica, "state"), live;
    uint32_t suspects;
    if (state == LIVE && !is_asked(f.replica)) return NO_EFFECT;
    if (!v2(t) && state == SUSPECT) return unmet("REPLICA_STATE");
    if (get(f.node, "status") != ACTIVE && (v3(t) ? state == ASSIGNED : state != LIVE)) return unmet("NODE_STATUS");
    if (v3(t) && state == SUSPECT && get(f.node, "status") != ACTIVE && !is_backed(t, f.node)) {
        saw(t, PROOF_UNBACKED);
        return unmet("NODE_STATUS");
    }
    if (is_to_go(t, f.chunk)) return unmet("DELETE_REQUESTED");
    bool senior = state == SUSPECT && is_protected(t, f.replica);
    if (senior && live_of(t, f.chunk) >= rf_of(t, f.chunk)) v = may_displace(t, &f);
    if (!v) v = proof(t, &f);
    if (v) return v;
    if (state == SUSPECT && holder_cnt(t, f.chunk->key.bytes, &live, &suspects) >= HOLDERS) {
        if (!v3(t) || (live && !senior)) return LIMIT;
        if (senior) saw(t, ROOM_MADE);
        close_replica(t, first_surplus(t, f.chunk, UNPROTECTED_HOLDERS));
    }
    if (state != ASSIGNED)
        saw(t, !shows_bytes(f.replica, f.chunk) ? PROVEN_BY_HASHES : state == LIVE ? ANSWERED : FOUND_AGAIN);
    if (v3(t)) {
        replica_proved(t, &f);
    } else if (state == LIVE) {
        no_deadline(t, f.replica);
        set(f.replica, "since_ms", t->now);
        earning_begins(t, f.replica);
    } else
        new_state(t, f.replica, LIVE);
    return OK;
}

/* Whoever pays for a replica may end it, for some reasons. */
static bool by_payer(struct twin *t)
{
    const struct fact *chunk = chunk_of(t, bytes(t, "chunk"));
    return work_is_paid(t) && number(t, "reason") <= 1 && chunk &&
           same(t->author, get_bytes(object_of(t, get_bytes(chunk, "object")), "owner"));
}

verdict replica_removed(struct twin *t)
{
    struct found f;
    uint64_t live;
    uint32_t suspects;
    if (v3(t)) return replica_removed_v3(t);
    if (!t->from_authority && !same(t->author, bytes(t, "node")) && !by_payer(t)) return NOT_AUTHORISED;
    verdict v = find_replica(t, &f);
    if (v) return v;
    uint64_t state = get(f.replica, "state");
    switch (number(t, "reason")) {
    case 0:
        if (!is_to_go(t, f.chunk)) return unmet("DELETE_NOT_REQUESTED");
        break;
    case 1:
        if (state == ASSIGNED) return unmet("REPLICA_STATE");
        holder_cnt(t, f.chunk->key.bytes, &live, &suspects);
        if (live - (state == LIVE) < get(object_of(t, get_bytes(f.chunk, "object")), "rf"))
            return unmet("REPLICA_NOT_SURPLUS");
        break;
    case 2:
        if (state != SUSPECT) return unmet("REPLICA_NOT_SUSPECT");
        break;
    default:
        if (get(f.node, "status") != CLOSED) return unmet("NODE_NOT_CLOSED");
    }
    if (!t->from_authority && !same(t->author, f.node->key.bytes)) saw(t, LET_GO_BY_PAYER);
    close_replica(t, f.replica);
    return OK;
}

void challenge(struct twin *t, struct fact *replica, const uint8_t *seed)
{
    no_deadline(t, replica);
    put_bytes(replica, "origin_hash", seed, 32);
    set(replica, "deadline_ms", clock_after(t, "answer_ms"));
    deadline_set(t, CLOCK_OBJECTION, get(replica, "deadline_ms"), ANSWER_END, replica->key.bytes, 64);
}

/* Version 2: the node itself is believed, everybody else asks. */
static verdict missing_or_asked(struct twin *t)
{
    struct found f;
    uint64_t live;
    uint32_t suspects;
    const struct fact *author = node_of(t, t->author);
    verdict v = find_replica(t, &f);
    if (v) return v;
    bool itself = !t->from_authority && same(t->author, f.node->key.bytes);
    bool active =
        author && get(author, "status") == ACTIVE && (get(author, "role") == 1 || get(author, "role") == 2);
    bool owner = same(t->author, get_bytes(object_of(t, get_bytes(f.chunk, "object")), "owner"));
    if (!t->from_authority && !itself && !active && !owner) return NOT_AUTHORISED;
    if (get(f.replica, "state") == SUSPECT) return NO_EFFECT;
    if (get(f.replica, "state") != LIVE) return unmet("REPLICA_STATE");
    if (is_to_go(t, f.chunk)) return unmet("DELETE_REQUESTED");
    if (itself) {
        holder_cnt(t, f.chunk->key.bytes, &live, &suspects);
        if (suspects >= SUSPECTS && !v3(t)) return LIMIT;
        if (suspects >= SUSPECTS && get(f.replica, "leaving") == LOST_BUT_LIVE) return NO_EFFECT;
        v = giving_up_paid(t, f.node);
        if (v) return v;
        if (v3(t))
            lose(t, f.replica, true);
        else
            new_state(t, f.replica, SUSPECT);
        return OK;
    }
    if (is_asked(f.replica)) return NO_EFFECT;
    bool urgent = v6(t) && t->from_authority && get(f.node, "status") != ACTIVE && get(f.replica, "since_ms") < get(f.node, "status_ms");
    if (!urgent && later(get(f.replica, "since_ms"), setting(t, "proof_rest_ms")) > t->now) return LIMIT;
    uint64_t asked_until = later(larger(get(f.node, "asked_until"), clock_now(t)), ASK_MS);
    if (v3(t) && asked_until > clock_after(t, "answer_ms")) return LIMIT;
    v = pay(t, 10);
    if (v) return v;
    if (v3(t)) set(f.node, "asked_until", asked_until);
    challenge(t, f.replica, t->origin.hash);
    saw(t, ASKED);
    return OK;
}

verdict replica_missing_reported(struct twin *t)
{
    struct found f;
    uint64_t live;
    uint32_t suspects;
    if (v2(t)) return missing_or_asked(t);
    const struct fact *author = node_of(t, t->author);
    if (!t->from_authority && (!author || get(author, "status") != ACTIVE)) return NOT_AUTHORISED;
    verdict v = find_replica(t, &f);
    if (v) return v;
    if (get(f.replica, "state") == SUSPECT) return NO_EFFECT;
    if (get(f.replica, "state") != LIVE) return unmet("REPLICA_STATE");
    holder_cnt(t, f.chunk->key.bytes, &live, &suspects);
    if (suspects >= SUSPECTS) return LIMIT;
    new_state(t, f.replica, SUSPECT);
    return OK;
}

verdict replica_healed(struct twin *t)
{
    struct found f;
    uint64_t live;
    uint32_t suspects;
    if (!t->from_authority && !same(t->author, bytes(t, "node"))) return NOT_AUTHORISED;
    verdict v = find_replica(t, &f);
    if (v) return v;
    uint64_t state = get(f.replica, "state");
    if (state == LIVE) return NO_EFFECT;
    if (v3(t) || ((state == ASSIGNED || v2(t)) && !t->from_authority)) return unmet("PROOF_NEEDED");
    if (get(f.node, "status") != ACTIVE) return unmet("NODE_STATUS");
    if (is_to_go(t, f.chunk)) return unmet("DELETE_REQUESTED");
    if (state == SUSPECT && holder_cnt(t, f.chunk->key.bytes, &live, &suspects) >= HOLDERS) return LIMIT;
    new_state(t, f.replica, LIVE);
    return OK;
}

/* ---- deadlines ---- */

void assignment_end(struct twin *t, const uint8_t *subject)
{
    assignment_ends(t, subject, false);
}

void assignment_ends(struct twin *t, const uint8_t *subject, bool declined)
{
    struct fact *replica = facts_by_pair(&t->facts, "replica", subject, subject + 32), *chunk;
    if (!replica || get(replica, "state") != ASSIGNED) return;
    if (v7(t)) refusal_noted(t, replica, declined);
    close_replica(t, replica);
    if (!v2(t) || !(chunk = chunk_of(t, subject)) || is_to_go(t, chunk)) return;
    uint64_t open = get(chunk, "open_ms");
    if (!is_held(t, chunk) && open != 0 && later(open, setting(t, "bring_ms")) <= t->now) {
        saw(t, CHUNK_EXPIRED);
        chunk_goes(t, chunk);
        return;
    }
    uint8_t text[40], hash[32];
    memcpy(text, subject, 32);
    dsdn_store64(text + 32, place_of_chunk(chunk));
    dsdn_tagged("dsdn/place/2", text, sizeof text, hash);
    set(chunk, "place", dsdn_load64_be(hash));
    saw(t, PLACE_MOVED);
}

void answer_end(struct twin *t, const uint8_t *subject)
{
    struct fact *replica = facts_by_pair(&t->facts, "replica", subject, subject + 32);
    if (!replica || !is_asked(replica)) return;
    if (v3(t))
        lose(t, replica, false);
    else
        doubt(t, replica);
}

void leave_end(struct twin *t, const uint8_t *subject)
{
    struct key first = {.len = 0};
    key_text(&first, subject, 32, 72);
    if (!is_still_out(t, subject)) return;
    if (v3(t))
        outage_outlasted(t, node_of(t, subject));
    else
        replica_sweep(t, first.bytes);
}

void replica_sweep(struct twin *t, const uint8_t *subject)
{
    const struct fact *node = node_of(t, subject);
    const uint8_t *after = subject + 32;
    if (!node || get(node, "status") == ACTIVE) return;
    if (v3(t)) {
        sweep(t, subject, is_zero(after) ? NULL : after);
        return;
    }
    struct key last = key_of(subject, 32);
    uint32_t dealt = 0;
    for (;;) { /* the first replica of the node behind `after`, looked for anew each time */
        const struct fact_table *replicas = facts_table(&t->facts, "replica");
        struct fact *next = NULL;
        for (uint32_t i = 0; i < replicas->cnt && !next; i++) {
            const uint8_t *key = replicas->rows[i]->key.bytes;
            bool behind = memcmp(key, after, 32) > 0 || (dealt == 0 && same(after, nobody));
            if (same(key + 32, subject) && behind) next = replicas->rows[i];
        }
        if (!next) return;
        if (dealt == SWEPT) {
            deadline_set(t, CLOCK_TIME, t->now, REPLICA_SWEEP, last.bytes, last.len);
            return;
        }
        last = key_pair(subject, next->key.bytes);
        after = last.bytes + 32;
        dealt++;
        if (get(next, "state") == ASSIGNED || get(node, "status") == CLOSED)
            close_replica(t, next);
        else if (get(next, "state") == LIVE)
            doubt(t, next);
    }
}

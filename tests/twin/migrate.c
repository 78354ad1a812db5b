/* migrate.c: the migrations to protocol 3.0.0. */
#include "tests/twin/rules_v3.h"

enum { QUEUED, ASSIGNED_TO_NODE };

/* ---- rent ---- */

static void migrate_leases(struct twin *t)
{
    const struct fact_table *leases = facts_table(&t->facts, "lease"), *objects = facts_table(&t->facts, "object");
    for (uint32_t i = 0; i < leases->cnt; i++) {
        struct fact *lease = leases->rows[i];
        lease_settled(t, lease);
        deadline_drop(t, CLOCK_TIME, get(lease, "look_ms"), LEASE_LOOK, lease->key.bytes, 32);
        set(lease, "look_ms", 0);
        set(lease, "generation", get(lease, "ended_ms") != 0);
        if (get(lease, "bytes")) saw(t, LEASE_MIGRATED);
    }
    for (uint32_t i = 0; i < objects->cnt; i++) {
        struct fact *object = objects->rows[i];
        struct key owner = key_of(get_bytes(object, "owner"), 32);
        struct fact *lease = lease_of(t, owner.bytes);
        if (get(object, "deleted") || (lease && get(lease, "ended_ms") > get(object, "declared_ms"))) continue;
        lease = facts_make(&t->facts, "lease", &owner);
        lease_settled(t, lease);
        set(lease, "over", 0);
        set(object, "generation", get(lease, "generation"));
    }
}

static uint64_t earners_of(struct twin *t, const struct fact *chunk)
{
    const struct fact_table *replicas = facts_table(&t->facts, "replica");
    uint64_t n = 0;
    for (uint32_t i = 0; i < replicas->cnt; i++)
        n += same(replicas->rows[i]->key.bytes, chunk->key.bytes) && get(replicas->rows[i], "earns");
    return n;
}

static void adopt_replicas(struct twin *t)
{
    const struct fact_table *replicas = facts_table(&t->facts, "replica");
    for (uint32_t i = 0; i < replicas->cnt; i++) {
        struct fact *replica = replicas->rows[i];
        const struct fact *chunk = chunk_of(t, replica->key.bytes), *node = node_of(t, replica->key.bytes + 32);
        if (is_to_go(t, chunk) || get(replica, "state") != LIVE || get(replica, "earns")) continue;
        if (same(get_bytes(node, "operator"), payer_of(t, replica)) || earners_of(t, chunk) >= rf_of(t, chunk)) continue;
        holding_joined(t, replica);
        set(lease_of(t, payer_of(t, replica)), "notice_ms", later(clock_after(t, "rent_review_ms"), setting(t, "rent_grace_ms")));
        saw(t, REPLICA_ADOPTED);
    }
}

static void migrate_rent(struct twin *t)
{
    const struct fact_table *leases = facts_table(&t->facts, "lease");
    migrate_leases(t);
    adopt_replicas(t);
    for (uint32_t i = 0; i < leases->cnt; i++) wake_v3(t, leases->rows[i]);
}

static void migrate_parameters(struct twin *t)
{
    const struct fact_table *pending = facts_table(&t->facts, "pending_param");
    for (uint32_t i = 0; i < pending->cnt;) {
        struct fact *row = pending->rows[i];
        char name[49], earlier[49];
        pending_name(row, name);
        bool stays = notice_check(t, name, (int64_t)get(row, "value"), dsdn_load64_be(row->key.bytes)) == OK;
        for (uint32_t k = 0; k < i && twin_guard(name); k++) {
            pending_name(pending->rows[k], earlier);
            stays &= strcmp(name, earlier) != 0;
        }
        if (twin_guard(name)) saw(t, stays ? CHANGE_MIGRATED : CHANGE_ERASED);
        if (stays)
            i++;
        else
            facts_drop(&t->facts, "pending_param", row);
    }
}

/* ---- receipts ---- */

static void migrate_pots(struct twin *t)
{
    const struct fact_table *holdings = facts_table(&t->facts, "holding");
    for (uint32_t i = 0; i < holdings->cnt; i++) {
        const uint8_t *node = holdings->rows[i]->key.bytes + 32;
        uint64_t earliest = t->now;
        for (uint32_t k = 0; k < holdings->cnt; k++)
            if (same(holdings->rows[k]->key.bytes + 32, node)) earliest = smaller(earliest, get(holdings->rows[k], "paid_ms"));
        pot_made(t, node, earliest);
    }
}

/* ---- durability ---- */

static void migrate_nodes(struct twin *t)
{
    static const uint8_t retiring[32] = "retiring";
    const struct fact_table *nodes = facts_table(&t->facts, "node");
    for (uint32_t i = 0; i < nodes->cnt; i++) {
        struct fact *node = nodes->rows[i];
        if (get(node, "status") != ACTIVE && !holds_replicas(t, node)) set(node, "unplaced", 1);
        if (get(node, "role") != 1 || get(node, "status") == CLOSED || !same(get_bytes(node, "zone"), retiring)) continue;
        set(node, "retiring", 1);
        set(node, "retiring_ms", t->now);
        saw(t, RETIREMENT_MIGRATED);
    }
}

static void migrate_replicas(struct twin *t)
{
    const struct fact_table *replicas = facts_table(&t->facts, "replica"), *chunks = facts_table(&t->facts, "chunk");
    for (uint32_t i = 0; i < replicas->cnt; i++) {
        struct fact *replica = replicas->rows[i];
        if (get(replica, "state") == LIVE) {
            set(replica, "seniority", get(replica, "state_ordinal"));
            saw(t, SENIORITY_MIGRATED);
        }
        if (get(replica, "state") != ASSIGNED) continue;
        deadline_drop(t, CLOCK_TIME, get(replica, "deadline_ms"), ASSIGNMENT_END, replica->key.bytes, 64);
        deadline_set(t, CLOCK_OBJECTION, get(replica, "deadline_ms"), ASSIGNMENT_END, replica->key.bytes, 64);
        saw(t, ASSIGNMENT_MIGRATED);
    }
    for (uint32_t i = 0; i < chunks->cnt; i++)
        if (!is_to_go(t, chunks->rows[i])) trim(t, chunks->rows[i]);
    for (uint32_t i = 0; i < replicas->cnt; i++) {
        struct fact *replica = replicas->rows[i];
        if (get(replica, "state") == LIVE && !is_to_go(t, chunk_of(t, replica->key.bytes))) earning_begins(t, replica);
    }
}

/* ---- compute ---- */

static void migrate_workloads(struct twin *t)
{
    const struct fact_table *workloads = facts_table(&t->facts, "workload");
    for (uint32_t i = 0; i < workloads->cnt; i++) {
        struct fact *workload = workloads->rows[i];
        bool assigned = get(workload, "state") == ASSIGNED_TO_NODE;
        if (assigned) deadline_drop(t, CLOCK_TIME, get(workload, "due_ms"), WORK_DUE, workload->key.bytes, 32);
        if (has_crew(t, workload) && (assigned || get(workload, "state") == QUEUED)) {
            set(workload, "state", QUEUED);
            seals_forgotten(workload);
            set(workload, "submitted_ms", t->now);
            if (assigned) saw(t, WORKLOAD_REQUEUED);
        } else if (assigned) {
            set(workload, "begun_ms", get(workload, "assigned_ms"));
            deadline_set(t, CLOCK_OBJECTION, get(workload, "due_ms"), WORK_DUE, workload->key.bytes, 32);
        }
    }
}

void migrate(struct twin *t)
{
    if (facts_table(&t->facts, "receipt")->cnt) saw(t, RECEIPT_MIGRATED);
    if (facts_table(&t->facts, "game")->cnt) saw(t, GAME_MIGRATED);
    if (work_is_paid(t)) migrate_rent(t);
    migrate_parameters(t);
    migrate_pots(t);
    migrate_nodes(t);
    migrate_replicas(t);
    migrate_workloads(t);
}

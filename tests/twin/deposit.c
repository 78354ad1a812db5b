/* deposit.c: docs/rules/storage.md: the deposits and counts of the rows of objects and chunks. */
#include "tests/twin/rules_v6.h"

uint64_t row_deposit(struct twin *t)
{
    return v6(t) && work_is_paid(t) ? setting(t, "row_deposit") : 0;
}

void deposit_taken(struct twin *t, struct fact *row, uint64_t units)
{
    if (units == 0) return;
    less(account_of(t, t->author), "balance", units);
    set(row, "deposit", units);
}

void deposit_returns(struct twin *t, const struct fact *row, const struct fact *object)
{
    if (get(row, "deposit") == 0) return;
    more(account_of(t, get_bytes(object, "owner")), "balance", get(row, "deposit"));
    saw(t, row == object ? OBJECT_REFUNDED : CHUNK_REFUNDED);
}

void settle_rows(struct twin *t)
{
    const struct fact_table *leases = facts_table(&t->facts, "lease"),
                            *objects = facts_table(&t->facts, "object");
    const struct fact_table *chunks = facts_table(&t->facts, "chunk");
    if (!work_is_paid(t)) return;
    for (uint32_t i = 0; i < leases->cnt; i++) {
        set(leases->rows[i], "objects", 0);
        set(leases->rows[i], "deposits", 0);
        set(leases->rows[i], "locked", 0);
    }
    for (uint32_t i = 0; i < objects->cnt; i++) {
        struct fact *object = objects->rows[i], *lease = lease_of(t, get_bytes(object, "owner"));
        set(object, "chunk_rows", 0);
        more(lease, "objects", 1);
        if (get(object, "locked_ms")) more(lease, "locked", get(object, "declared_bytes"));
        more(lease, "deposits", get(object, "deposit"));
    }
    for (uint32_t i = 0; i < chunks->cnt; i++) {
        struct fact *object = object_of(t, get_bytes(chunks->rows[i], "object"));
        more(object, "chunk_rows", 1);
        more(lease_of(t, get_bytes(object, "owner")), "deposits", get(chunks->rows[i], "deposit"));
    }
}

void migrate_v6(struct twin *t)
{
    claims_become_due(t);
    const struct fact_table *objects = facts_table(&t->facts, "object");
    for (uint32_t i = 0; i < objects->cnt && work_is_paid(t); i++) {
        const uint8_t *owner = get_bytes(objects->rows[i], "owner");
        saw(t, lease_of(t, owner) ? ROWS_COUNTED : LEASE_INSERTED);
        row_made(t, "lease", owner);
    }
}

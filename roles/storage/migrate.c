/* migrate.c: nodes and replicas at the activation of protocol 3.0.0 (docs/formats/v3-durability.md).  Each row is converted
 * independently of the others of its table, so the order does not matter. */
#include "roles/registry/effects.h"
#include "roles/storage/copies.h"
#include "roles/storage/queries.h"

void dsdn_storage_migrate(struct dsdn_context *c)
{
    struct dsdn_state *s = c->state;
    const struct dsdn_table *nodes = &s->tables[dsdn_TABLE_node], *replicas = &s->tables[dsdn_TABLE_replica],
                            *chunks = &s->tables[dsdn_TABLE_chunk];
    for (uint32_t row = 0; row < nodes->row_end; row++)
        if (dsdn_table_live(nodes, row)) dsdn_tenure_migrate(c, row);
    for (uint32_t row = 0; row < replicas->row_end; row++) {
        const struct dsdn_row_replica *r = dsdn_replica_at(s, row);
        if (dsdn_table_live(replicas, row) && r->state == DSDN_REPLICA_ASSIGNED &&
            dsdn_deadline_clear(c, DSDN_CLOCK_TIME, r->deadline_ms, DSDN_DEADLINE_assignment_end, r, dsdn_KEY_LEN_replica))
            dsdn_replica_deadline(c, row, r->deadline_ms);
    }
    for (uint32_t row = 0; row < chunks->row_end; row++)
        if (dsdn_table_live(chunks, row) && !dsdn_chunk_to_go(s, row)) dsdn_copies_trim(c, row);
}

/* Each deadline replaces one, but the ordered index needs room for them at their new place. */
void dsdn_storage_migrate_rows(const struct dsdn_state *s, uint32_t *rows)
{
    rows[dsdn_sys_TABLE_deadline] += s->tables[dsdn_sys_TABLE_deadline].live_cnt;
}

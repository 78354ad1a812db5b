/* migrate.c: nodes and replicas at the activation of protocol 3.0.0 (docs/rules/earlier.md).  Each row is converted
 * independently of the others of its table, so the order does not matter. */
#include "roles/registry/effects.h"
#include "roles/rent/effects.h"
#include "roles/storage/copies.h"
#include "roles/storage/queries.h"

/* Trimming may have closed a replica that earned and kept one that did not. */
static void pay_remaining(struct dsdn_context *c, uint32_t chunk)
{
    const struct dsdn_row_chunk *k = dsdn_chunk_at(c->state, chunk);
    for (uint32_t i = 0; i < k->holders_cnt; i++) {
        const struct dsdn_replica_rows at = {chunk, k->holders[i], dsdn_query_replica(c->state, chunk, k->holders[i])};
        if (at.replica != DSDN_NO_ROW && dsdn_replica_at(c->state, at.replica)->state == DSDN_REPLICA_LIVE) dsdn_rent_begin(c, &at);
    }
}

void dsdn_storage_migrate(struct dsdn_context *c)
{
    struct dsdn_state *s = c->state;
    const struct dsdn_table *nodes = &s->tables[dsdn_TABLE_node], *replicas = &s->tables[dsdn_TABLE_replica],
                            *chunks = &s->tables[dsdn_TABLE_chunk];
    for (uint32_t row = 0; row < nodes->row_end; row++)
        if (dsdn_table_live(nodes, row)) dsdn_tenure_migrate(c, row);
    for (uint32_t row = 0; row < replicas->row_end; row++) {
        const struct dsdn_row_replica *r = dsdn_replica_at(s, row);
        if (!dsdn_table_live(replicas, row)) continue;
        if (r->state == DSDN_REPLICA_LIVE) dsdn_replica_edit(s, row)->seniority = r->state_ordinal;
        if (r->state == DSDN_REPLICA_ASSIGNED &&
            dsdn_deadline_clear(c, DSDN_CLOCK_TIME, r->deadline_ms, DSDN_DEADLINE_assignment_end, r, dsdn_KEY_LEN_replica))
            dsdn_replica_deadline(c, row, r->deadline_ms);
        uint32_t node = r->state == DSDN_REPLICA_LIVE ? dsdn_node_find(s, r->node) : DSDN_NO_ROW;
        if (node != DSDN_NO_ROW) dsdn_node_edit(s, node)->liable_cnt++;
    }
    for (uint32_t row = 0; row < chunks->row_end; row++)
        if (dsdn_table_live(chunks, row) && !dsdn_chunk_to_go(s, row)) dsdn_copies_trim(c, row);
    /* Only after all trimming: a lease that had more bytes in between would be reviewed at a time that depends on the order. */
    for (uint32_t row = 0; row < chunks->row_end; row++)
        if (dsdn_table_live(chunks, row) && !dsdn_chunk_to_go(s, row)) pay_remaining(c, row);
}

/* Each deadline replaces one, but the ordered index needs room for them at their new place. */
void dsdn_storage_migrate_rows(const struct dsdn_state *s, uint32_t *rows)
{
    rows[dsdn_sys_TABLE_deadline] += s->tables[dsdn_sys_TABLE_deadline].live_cnt;
}

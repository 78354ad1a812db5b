/* migrate.c: converts leases for protocol 3.0.0 (docs/rules/earlier.md, "Migration").
 *
 * Each step gives the same rows in whatever order it visits them. */
#include "roles/rent/effects.h"
#include "roles/rent/rent.h"
#include "roles/storage/queries.h"

typedef void visitor(struct dsdn_context *c, uint32_t row);

static void each_row(struct dsdn_context *c, uint32_t table, visitor *visit)
{
    const struct dsdn_table *t = &c->state->tables[table];
    for (uint32_t row = 0; row < t->row_end; row++)
        if (dsdn_table_live(t, row)) visit(c, row);
}

void dsdn_rent_migration_rows(const struct dsdn_state *s, uint32_t *rows)
{
    const struct dsdn_table *objects = &s->tables[dsdn_TABLE_object], *replicas = &s->tables[dsdn_TABLE_replica];
    uint32_t leases = 0;
    if (!dsdn_rent_known(s)) return;
    for (uint32_t row = 0; row < objects->row_end; row++)
        leases += dsdn_table_live(objects, row) && dsdn_lease_find(s, dsdn_object_at(s, row)->owner) == DSDN_NO_ROW;
    for (uint32_t row = 0; row < replicas->row_end; row++)
        rows[dsdn_TABLE_holding] += dsdn_table_live(replicas, row) && !dsdn_replica_at(s, row)->earns;
    rows[dsdn_TABLE_lease] += leases;
    rows[dsdn_sys_TABLE_deadline] += leases + s->tables[dsdn_TABLE_lease].live_cnt;
}

static void convert_lease(struct dsdn_context *c, uint32_t row)
{
    struct dsdn_row_lease *lease = dsdn_lease_edit(c->state, row);
    dsdn_lease_settle(c->state, lease, c->time_ms);
    if (lease->look_ms) dsdn_deadline_clear(c, DSDN_CLOCK_TIME, lease->look_ms, DSDN_DEADLINE_lease_look, lease->owner, 32);
    lease->look_ms = 0;
    lease->generation = lease->ended_ms != 0;
}

/* An object that is not gone under the old rule gets a running lease and its generation. */
static void convert_object(struct dsdn_context *c, uint32_t object)
{
    struct dsdn_state *s = c->state;
    const struct dsdn_row_object *o = dsdn_object_at(s, object);
    if (o->deleted || dsdn_rent_ended(s, o->owner) > o->declared_ms) return;
    uint32_t row = dsdn_lease_find(s, o->owner);
    if (row == DSDN_NO_ROW) row = dsdn_lease_insert(s, o->owner);
    struct dsdn_row_lease *lease = dsdn_lease_edit(s, row);
    dsdn_lease_settle(s, lease, c->time_ms);
    lease->over = 0;
    if (lease->generation) dsdn_object_edit(s, object)->generation = lease->generation;
}

/* A live replica that nobody paid for begins to earn, and its owner gets time to notice. */
static void adopt(struct dsdn_context *c, struct dsdn_row_lease *lease, uint32_t replica, uint64_t size)
{
    struct dsdn_state *s = c->state;
    uint8_t key[dsdn_KEY_LEN_holding];
    memcpy(key, lease->owner, 32);
    memcpy(key + 32, dsdn_replica_at(s, replica)->node, 32);
    uint32_t row = dsdn_holding_find(s, key);
    if (row == DSDN_NO_ROW) {
        row = dsdn_holding_insert(s, key);
        dsdn_holding_edit(s, row)->paid_ms = c->time_ms;
        lease->holdings++;
    }
    struct dsdn_row_holding *holding = dsdn_holding_edit_indexed(s, row);
    dsdn_holding_settle(holding, lease);
    holding->bytes = dsdn_capped_add(holding->bytes, size);
    holding->end_ms = 0;
    lease->bytes = dsdn_capped_add(lease->bytes, size);
    lease->notice_ms = dsdn_time_after(dsdn_clock(c), DSDN_SETTING(s, rent_review_ms) + DSDN_SETTING(s, rent_grace_ms));
    dsdn_replica_edit(s, replica)->earns = 1;
}

static void convert_chunk(struct dsdn_context *c, uint32_t chunk)
{
    struct dsdn_state *s = c->state;
    if (dsdn_chunk_to_go(s, chunk)) return;
    struct dsdn_row_object *o = dsdn_object_edit(s, dsdn_chunk_at(s, chunk)->object);
    uint32_t row = dsdn_lease_find(s, o->owner), nodes[DSDN_REPLICAS_MAX], unpaid[DSDN_REPLICAS_MAX], unpaid_cnt = 0, earning = 0;
    if (row == DSDN_NO_ROW) return; /* only in a checkpoint that nobody verified */
    struct dsdn_row_lease *lease = dsdn_lease_edit(s, row);
    o->declared_bytes = dsdn_capped_add(o->declared_bytes, dsdn_rent_declared_size(s, chunk));
    lease->declared = dsdn_capped_add(lease->declared, dsdn_rent_declared_size(s, chunk));

    for (uint32_t i = 0, cnt = dsdn_query_replicas(s, chunk, nodes); i < cnt; i++) {
        uint32_t replica = dsdn_query_replica(s, chunk, nodes[i]);
        if (replica == DSDN_NO_ROW || dsdn_replica_at(s, replica)->state != DSDN_REPLICA_LIVE) continue;
        if (dsdn_replica_at(s, replica)->earns)
            earning++;
        else if (!dsdn_equal32(dsdn_node_at(s, nodes[i])->operator, o->owner))
            unpaid[unpaid_cnt++] = replica;
    }
    for (uint32_t i = 0; i < unpaid_cnt && earning + i < o->rf; i++)
        adopt(c, lease, unpaid[i], dsdn_rent_size(dsdn_chunk_at(s, chunk)->size, 1));
}

void dsdn_rent_migrate(struct dsdn_context *c)
{
    if (!dsdn_rent_known(c->state)) return;
    each_row(c, dsdn_TABLE_lease, convert_lease);
    each_row(c, dsdn_TABLE_object, convert_object);
    each_row(c, dsdn_TABLE_chunk, convert_chunk);
    each_row(c, dsdn_TABLE_lease, dsdn_lease_schedule);
}

#include "sinks/node/duty_read.h"

#include "roles/book/queries.h"
#include "roles/storage/queries.h"
#include "roles/storage/stripe.h"
#include "roles/work/queries.h"
#include "statemachine/system.h"

bool dsdn_read_is_repair(const struct dsdn_state *s, uint32_t node, uint32_t chunk)
{
    struct dsdn_stripe stripe;
    uint32_t nodes[DSDN_STRIPE_NODES],
        cnt = dsdn_stripe_of(s, chunk, &stripe) ? dsdn_stripe_nodes(s, &stripe, nodes) : 0;
    for (uint32_t i = 0; i < cnt; i++)
        if (nodes[i] == node) return true;
    return dsdn_query_replica(s, chunk, node) != DSDN_NO_ROW;
}

static bool is_input(const struct dsdn_state *s, uint32_t chunk)
{
    const struct dsdn_table *workloads = &s->tables[dsdn_TABLE_workload];
    const uint8_t *object = dsdn_object_at(s, dsdn_chunk_at(s, chunk)->object)->object;
    for (uint32_t row = 0; row < workloads->row_end; row++) {
        if (!dsdn_table_live(workloads, row)) continue;
        const struct dsdn_row_workload *w = dsdn_workload_at(s, row);
        if (dsdn_equal32(w->module, object) || dsdn_equal32(w->input, object) ||
            dsdn_equal32(w->store, object))
            return true;
    }
    return false;
}

bool dsdn_read_is_duty(const struct dsdn_state *s, const uint8_t reader[32], uint32_t chunk)
{
    uint32_t node = dsdn_node_find(s, reader);
    if (node == DSDN_NO_ROW) return dsdn_sys_validator_find(s, reader) != DSDN_NO_ROW && is_input(s, chunk);
    return dsdn_read_is_repair(s, node, chunk) || is_input(s, chunk);
}

static bool has_contract(const struct dsdn_state *s, const uint8_t node[32], const uint8_t buyer[32])
{
    const struct dsdn_table *contracts = &s->tables[dsdn_TABLE_contract];
    for (uint32_t row = 0; row < contracts->row_end; row++) {
        if (!dsdn_table_live(contracts, row)) continue;
        const struct dsdn_row_contract *c = dsdn_contract_at(s, row);
        if (c->state == DSDN_CONTRACT_RUNNING && dsdn_equal32(c->node, node) && dsdn_equal32(c->buyer, buyer))
            return true;
    }
    return false;
}

static bool runs(const struct dsdn_row_workload *w, const uint8_t node[32])
{
    return w->kind == DSDN_WORK_IMAGE && w->state == DSDN_WORK_ASSIGNED &&
           (dsdn_equal32(w->node, node) || dsdn_equal32(w->awaited1, node) || dsdn_equal32(w->awaited2, node));
}

bool dsdn_read_is_for_run(const struct dsdn_state *s, const uint8_t reader[32], const uint8_t submitter[32])
{
    const struct dsdn_table *workloads = &s->tables[dsdn_TABLE_workload];
    if (dsdn_worker_find(s, reader) == DSDN_NO_ROW) return false;
    for (uint32_t row = 0; row < workloads->row_end; row++) {
        const struct dsdn_row_workload *w = dsdn_workload_at(s, row);
        if (dsdn_table_live(workloads, row) && runs(w, reader) && dsdn_equal32(w->submitter, submitter)) return true;
    }
    return false;
}

const uint8_t *dsdn_read_customer(const struct dsdn_state *s, const uint8_t reader[32], uint32_t chunk)
{
    const struct dsdn_table *workloads = &s->tables[dsdn_TABLE_workload];
    const uint8_t *owner = dsdn_object_at(s, dsdn_chunk_at(s, chunk)->object)->owner;
    if (dsdn_worker_find(s, reader) == DSDN_NO_ROW) return NULL;
    for (uint32_t row = 0; row < workloads->row_end; row++) {
        if (!dsdn_table_live(workloads, row) || !runs(dsdn_workload_at(s, row), reader)) continue;
        const struct dsdn_row_workload *w = dsdn_workload_at(s, row);
        uint32_t manifest = dsdn_object_find(s, w->module);
        if (manifest != DSDN_NO_ROW && dsdn_equal32(dsdn_object_at(s, manifest)->owner, owner))
            return w->submitter;
    }
    return has_contract(s, reader, owner) ? owner : NULL;
}

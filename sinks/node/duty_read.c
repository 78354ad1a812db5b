#include "sinks/node/duty_read.h"

#include "roles/storage/queries.h"
#include "roles/storage/stripe.h"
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

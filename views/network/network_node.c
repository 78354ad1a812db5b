#include "views/network/network_node.h"

#include "roles/amount.h"
#include "roles/reducers.h"

uint64_t network_node_capacity(const struct dsdn_row_node *n)
{
    return n->role == DSDN_NODE_ROLE_STORAGE && n->status == DSDN_NODE_ACTIVE ? (uint64_t)n->capacity_gb << 30 : 0;
}

uint64_t network_node_free(const struct dsdn_row_node *n)
{
    return n->on_ring ? dsdn_capped_sub(network_node_capacity(n), n->used_bytes) : 0;
}

const struct dsdn_row_node *network_node_at(const struct dsdn_state *s, const char *address)
{
    const struct dsdn_table *nodes = &s->tables[dsdn_TABLE_node];
    size_t len = strlen(address);
    for (uint32_t row = 0; len && row < nodes->row_end; row++) {
        const struct dsdn_row_node *n = dsdn_table_live(nodes, row) ? dsdn_node_at(s, row) : NULL;
        if (n && n->status != DSDN_NODE_CLOSED && n->address_len == len && memcmp(n->address, address, len) == 0) return n;
    }
    return NULL;
}

#include "products/compute/client/deploy/each/nodes.h"

#include "products/storage/client/files/probe.h"

#include <sys/param.h>

enum { PROBE_EVERY_MS = 5000, PATIENCE_MS = 60000 };

static void note(struct each_node *node, const struct dsdn *a, bool is_down)
{
    char hex[17];
    if (is_down == (node->down_ms != 0)) return;
    node->down_ms = is_down ? clock_ticks() : 0;
    dsdn_hex_encode(node->id, 8, hex);
    if (is_down)
        agent_warn(a, TR(a, "warning: node %s does not answer, and gets no jobs until it does"), hex);
}

struct each_node *each_nodes_find(struct each_nodes *nodes, const uint8_t id[32])
{
    for (uint32_t i = 0; i < nodes->cnt; i++)
        if (dsdn_equal32(nodes->list[i].id, id)) return &nodes->list[i];
    return NULL;
}

struct each_node *each_nodes_add(struct each_nodes *nodes, const struct dsdn *a, const uint8_t id[32])
{
    struct each_node *node = each_nodes_find(nodes, id);
    if (node) return node;
    if (nodes->cnt < EACH_NODES_MAX) node = &nodes->list[nodes->cnt++];
    for (uint32_t i = 0; !node && i < nodes->cnt; i++)
        if (!nodes->list[i].down_ms && !nodes->list[i].depth) node = &nodes->list[i];
    if (!node) return NULL;
    *node = (struct each_node){0};
    memcpy(node->id, id, 32);
    note(node, a, client_probe_refuses(a, id));
    return node;
}

int each_nodes_probe(struct each_nodes *nodes, const struct dsdn *a, struct dsdn_error *error)
{
    struct probe probes[EACH_NODES_MAX] = {0};
    if (!nodes->cnt || clock_ticks() - nodes->probed_ms < PROBE_EVERY_MS) return DSDN_OK;
    for (uint32_t i = 0; i < nodes->cnt; i++) memcpy(probes[i].node, nodes->list[i].id, 32);
    const int rc = client_probe_nodes(a, probes, nodes->cnt, 0, error);
    for (uint32_t i = 0; !rc && i < nodes->cnt; i++)
        note(&nodes->list[i], a, probes[i].result == PROBE_UNREACHABLE);
    nodes->probed_ms = clock_ticks();
    return rc;
}

bool each_nodes_is_gone(struct each_nodes *nodes, const struct dsdn *a, const uint8_t id[32])
{
    const struct each_node *node = each_nodes_find(nodes, id);
    return node && node->down_ms && clock_ticks() - node->down_ms >= MIN(PATIENCE_MS, a->timeout_ms / 2);
}

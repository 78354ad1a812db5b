#include "sinks/tails/network.h"

#include <stdio.h>

void tail_explain(char *text, size_t cap, const uint8_t node[32], const char *why)
{
    const size_t len = strlen(text);
    char name[9];
    dsdn_hex_encode(node, 4, name);
    (void)snprintf(text + len, cap - len, "%snode %s: %s", len ? "; " : "", name, why);
}

void tail_discard_at(const struct tail_network *network, const uint8_t node[32],
                     const uint8_t id[TAIL_ID_BYTES])
{
    struct tail_ask ask = {.action = TAIL_DISCARD};
    memcpy(ask.id, id, TAIL_ID_BYTES);
    network->tell(network->self, node, &ask);
}

void tail_discard(const struct tail_network *network, const struct tail_place *place)
{
    for (uint32_t i = 0; i < place->node_cnt; i++) tail_discard_at(network, place->nodes[i], place->id);
}

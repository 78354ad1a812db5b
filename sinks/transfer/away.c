#include "sinks/transfer/away.h"

#include "log/error.h"

enum { AWAY_MS = 60000 };

/* AWAY_NODES: it is not listed. */
static uint32_t find(const struct away_list *list, uint64_t node)
{
    uint32_t i = 0;
    while (i < AWAY_NODES && (list->nodes[i].node != node || !list->nodes[i].until_ms)) i++;
    return i;
}

void away_note(struct away_list *list, uint64_t node, int code, uint64_t now_ms)
{
    bool silent = code == DSDN_E_AGAIN || code == DSDN_E_IO;
    uint32_t at = find(list, node);
    if (!silent && (code || at == AWAY_NODES)) return;
    if (at == AWAY_NODES) at = list->cnt++ % AWAY_NODES;
    list->nodes[at] = (struct away){node, silent ? now_ms + AWAY_MS : 0};
}

bool away_listed(const struct away_list *list, uint64_t node)
{
    return find(list, node) < AWAY_NODES;
}

bool away_avoided(const struct away_list *list, uint64_t node, uint64_t now_ms)
{
    uint32_t at = find(list, node);
    return at < AWAY_NODES && list->nodes[at].until_ms > now_ms;
}

#include "sinks/transfer/search.h"

#include "log/base.h"
#include "net/rpc/resolve.h"
#include "roles/storage/queries.h"

#include <stdio.h>
#include <sys/param.h>

enum { ID_DIGITS = 64 };

static struct named_node {
    uint8_t id[32];
    char address[264];
} named[SEARCH_NAMED_MAX];
static uint32_t named_cnt;

/* named_cnt: it is not named. */
static uint32_t place_of(const uint8_t node[32])
{
    uint32_t at = 0;
    while (at < named_cnt && !dsdn_equal32(named[at].id, node)) at++;
    return at;
}

bool search_name_node(const char *text)
{
    struct named_node node;
    char host[256], port[8];
    if (strlen(text) <= ID_DIGITS || text[ID_DIGITS] != '@' || !dsdn_hex_decode(text, 32, node.id))
        return false;
    const char *address = text + ID_DIGITS + 1;
    uint32_t at = place_of(node.id);
    if (at == SEARCH_NAMED_MAX || strlen(address) >= sizeof node.address ||
        !dsdn_resolve_split(address, host, port))
        return false;
    memcpy(node.address, address, strlen(address) + 1);
    named[at] = node;
    named_cnt += at == named_cnt;
    return true;
}

void search_forget_names(void)
{
    named_cnt = 0;
}

bool search_has_names(void)
{
    return named_cnt != 0;
}

bool search_is_named(const uint8_t node[32])
{
    return place_of(node) < named_cnt;
}

bool search_copy_address(const uint8_t node[32], char *out, size_t cap)
{
    return search_is_named(node) && (size_t)snprintf(out, cap, "%s", named[place_of(node)].address) < cap;
}

static bool is_listed(const struct dsdn_state *s, uint32_t chunk, const uint8_t node[32])
{
    uint32_t row = dsdn_node_find(s, node);
    return row != DSDN_NO_ROW && dsdn_query_replica(s, chunk, row) != DSDN_NO_ROW;
}

uint32_t search_page(const struct dsdn_state *s, uint32_t chunk, uint32_t page, uint32_t room,
                     uint8_t nodes[][32])
{
    const uint8_t *all[SEARCH_NODES_MAX];
    uint32_t rows[DSDN_FORMER_MAX], all_cnt = 0, cnt = 0, end = (page + 1) * room;
    for (uint32_t i = 0; i < named_cnt; i++)
        if (!is_listed(s, chunk, named[i].id)) all[all_cnt++] = named[i].id;
    uint32_t former_cnt = dsdn_former_holders(s, chunk, rows, MIN(end, DSDN_FORMER_MAX));
    for (uint32_t i = 0; i < former_cnt; i++) {
        const uint8_t *id = dsdn_node_at(s, rows[i])->id;
        if (!search_is_named(id)) all[all_cnt++] = id;
    }
    for (uint32_t i = page * room; i < MIN(end, all_cnt); i++) memcpy(nodes[cnt++], all[i], 32);
    return cnt;
}

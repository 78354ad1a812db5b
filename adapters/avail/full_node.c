#include "adapters/avail/full_node.h"

#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>

#define REQUEST(method, params) "{\"jsonrpc\":\"2.0\",\"id\":1,\"method\":\"" method "\",\"params\":[" params "]}"

int avail_full_node_configure(struct avail_full_node *n, struct dsdn_error *error)
{
    const char *url = getenv(AVAIL_RPC_VARIABLE);
    if (!url || !*url) return DSDN_OK;
    if (snprintf(n->url, sizeof n->url, "%s", url) >= (int)sizeof n->url || dsdn_http_check(url, NULL))
        return dsdn_fail(error, DSDN_E_USAGE, AVAIL_RPC_VARIABLE " must be an http:// or https:// URL of at most %u characters",
                         DSDN_PRIMARY_URL_MAX);
    n->configured = true;
    return DSDN_OK;
}

static size_t without_last_segment(const uint8_t *text, size_t len)
{
    while (len && text[len - 1] != '/') len--;
    return len ? len - 1 : 0;
}

/* A node serves WebSocket and HTTP on the same port. */
void avail_full_node_discover(struct avail_full_node *n, struct dsdn_view network)
{
    char url[sizeof n->url];
    size_t len = without_last_segment(network.bytes, without_last_segment(network.bytes, network.len));
    if (n->configured || len < 2 || memcmp(network.bytes, "ws", 2) != 0) return;
    if (snprintf(url, sizeof url, "http%.*s", (int)len - 2, (const char *)network.bytes + 2) >= (int)sizeof url) return;
    if (strcmp(url, n->url) == 0 || dsdn_http_check(url, NULL)) return;
    memcpy(n->url, url, strlen(url) + 1);
    n->finalized = 0;
}

/* Above its finalized head, a node may name a block that will be replaced. */
void avail_full_node_begin(struct avail_full_node *n, uint64_t block)
{
    n->wanted = block;
    n->has_hash = false;
    if (block > n->finalized)
        (void)snprintf(n->request, sizeof n->request, REQUEST("chain_getFinalizedHead", ""));
    else
        (void)snprintf(n->request, sizeof n->request, REQUEST("chain_getBlockHash", "%llu"), (unsigned long long)block);
}

static int take_hash(struct avail_full_node *n, struct dsdn_view body, struct dsdn_error *error)
{
    char hex[2 * sizeof n->hash + 1];
    int rc = avail_read_rpc_hash(body, n->hash, error);
    if (rc) return rc;
    n->has_hash = true;
    sodium_bin2hex(hex, sizeof hex, n->hash, sizeof n->hash);
    (void)snprintf(n->request, sizeof n->request, REQUEST("chain_getHeader", "\"0x%s\""), hex);
    return DSDN_OK;
}

int avail_full_node_take(struct avail_full_node *n, struct dsdn_view body, uint64_t app_id, struct avail_header *header,
                         struct dsdn_error *error)
{
    if (!n->has_hash) return take_hash(n, body, error);
    int rc = avail_read_rpc_header(body, app_id, header, error);
    if (rc) return rc;
    if (!dsdn_equal32(header->hash, n->hash)) return dsdn_fail(error, DSDN_E_MALFORMED, "the header does not match its hash");
    *n->request = 0;
    if (n->wanted <= n->finalized) return DSDN_OK;
    n->finalized = header->number;
    if (n->wanted > n->finalized)
        return dsdn_fail(error, DSDN_E_AGAIN, "its newest finalized block is %llu", (unsigned long long)n->finalized);
    avail_full_node_begin(n, n->wanted);
    return DSDN_OK;
}

#include "products/network/coordinator/mock.h"

#include "adapters/devnet/server.h"

#include <stdio.h>
#include <stdlib.h>

enum { BLOCK_MS = 1000 }; /* and one as soon as something is submitted */

struct mock_primary {
    struct work_item item; /* one long job: the server has a loop of its own, and starts before the host */
    struct workers *pool;
    struct dsdn_devnet_node *node;
    struct dsdn_devnet_server *server;
    atomic_int stop;
    char url[64];
    uint64_t height;
    uint8_t hash[32];
};

static void serve(struct work_item *item)
{
    struct mock_primary *p = (struct mock_primary *)item;
    struct dsdn_error error = DSDN_ERROR_INIT;
    char text[1024];
    if (!dsdn_devnet_server_run(p->server, &error)) return;
    dsdn_error_format(&error, text, sizeof text);
    fprintf(stderr, "dsdn-coordinator: the mock DA layer stopped: %s\n", text);
}

static void on_done(struct work_item *item)
{
    (void)item;
}

static void on_wake(void *self)
{
    (void)self;
}

static int open_node(struct mock_primary *p, const char *dir, struct dsdn_error *error)
{
    struct dsdn_devnet_config config;
    uint64_t now_ms = clock_time();
    struct dsdn_celestia_time now = {(int64_t)(now_ms / 1000), (int32_t)(now_ms % 1000 * 1000000)};
    bool found;
    dsdn_devnet_config_default(&config);
    config.genesis_time.seconds = now.seconds;
    int rc = dsdn_devnet_store_config(&dsdn_io_system, dir, &config, &found, error);
    if (!rc) rc = dsdn_devnet_node_new(&config, &dsdn_io_system, dir, &p->node, error);
    if (rc) return rc;
    p->node->skip_auth = p->node->produce_on_submit = true;
    p->node->now = now;
    rc = dsdn_devnet_node_produce(p->node, 1, error);
    if (rc) return rc;
    p->height = p->node->chain->head;
    memcpy(p->hash, dsdn_devnet_chain_block(p->node->chain, p->height)->hash, 32);
    return DSDN_OK;
}

int mock_primary_start(const char *dir, struct mock_primary **out, struct dsdn_error *error)
{
    struct mock_primary *p = *out = calloc(1, sizeof *p);
    if (!p) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory");
    struct dsdn_devnet_server_options options = {
        .host = "127.0.0.1", .block_every_ms = BLOCK_MS, .stop = &p->stop};
    int rc = open_node(p, dir, error);
    if (!rc) rc = dsdn_devnet_server_new(p->node, &options, &p->server, error);
    if (rc) return rc;
    snprintf(p->url, sizeof p->url, "http://127.0.0.1:%u", dsdn_devnet_server_port(p->server));
    p->item = (struct work_item){.run = serve, .done = on_done};
    rc = workers_new(2, on_wake, NULL, &p->pool, error);
    if (!rc) workers_add(p->pool, WORK_USER, &p->item);
    return rc;
}

void mock_primary_stop(struct mock_primary *p)
{
    if (!p) return;
    p->stop = 1;
    if (p->pool) dsdn_devnet_server_wake(p->server);
    workers_free(p->pool);
    dsdn_devnet_server_free(p->server);
    if (p->node) dsdn_devnet_node_free(p->node);
    free(p);
}

const char *mock_primary_url(const struct mock_primary *p, uint64_t *height, uint8_t hash[32])
{
    *height = p->height;
    memcpy(hash, p->hash, 32);
    return p->url;
}

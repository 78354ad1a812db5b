#include "services/coordinator/mock.h"

#include "adapters/devnet/server.h"

#include <errno.h>
#include <pthread.h>
#include <stdlib.h>
#include <time.h>

enum { BLOCK_MS = 1000 }; /* and one as soon as something is submitted */

struct mock_primary {
    struct dsdn_devnet_node *node;
    struct dsdn_devnet_server *server;
    pthread_t thread;
    bool running;
    volatile sig_atomic_t stop;
    char url[64];
    uint64_t height;
    uint8_t hash[32];
};

static void *serve(void *self)
{
    struct mock_primary *p = self;
    struct dsdn_error error = DSDN_ERROR_INIT;
    char text[1024];
    if (!dsdn_devnet_server_run(p->server, &error)) return NULL;
    dsdn_error_format(&error, text, sizeof text);
    fprintf(stderr, "dsdn-coordinator: the mock primary ended: %s\n", text);
    return NULL;
}

static int open_node(struct mock_primary *p, const char *dir, struct dsdn_error *error)
{
    struct dsdn_devnet_config config;
    struct timespec now;
    bool found;
    dsdn_devnet_config_default(&config);
    clock_gettime(CLOCK_REALTIME, &now);
    config.genesis_time.seconds = now.tv_sec;
    int rc = dsdn_devnet_store_config(&dsdn_io_system, dir, &config, &found, error);
    if (!rc) rc = dsdn_devnet_node_new(&config, &dsdn_io_system, dir, &p->node, error);
    if (rc) return rc;
    p->node->skip_auth = p->node->produce_on_submit = true;
    p->node->now = (struct dsdn_celestia_time){now.tv_sec, (int32_t)now.tv_nsec};
    rc = dsdn_devnet_node_produce(p->node, 1, error);
    if (rc) return rc;
    p->height = p->node->chain->head;
    memcpy(p->hash, dsdn_devnet_chain_block(p->node->chain, p->height)->hash, 32);
    return DSDN_OK;
}

/* Signals are the main thread's. */
static int start_thread(struct mock_primary *p, struct dsdn_error *error)
{
    sigset_t all, before;
    sigfillset(&all);
    pthread_sigmask(SIG_SETMASK, &all, &before);
    int rc = pthread_create(&p->thread, NULL, serve, p);
    pthread_sigmask(SIG_SETMASK, &before, NULL);
    p->running = !rc;
    return rc ? dsdn_fail_errno(error, rc, "a thread for the mock primary") : DSDN_OK;
}

int mock_primary_start(const char *dir, struct mock_primary **out, struct dsdn_error *error)
{
    struct mock_primary *p = *out = calloc(1, sizeof *p);
    if (!p) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for a mock primary");
    struct dsdn_devnet_server_options options = {
        .host = "127.0.0.1", .block_every_ms = BLOCK_MS, .stop = &p->stop};
    int rc = open_node(p, dir, error);
    if (!rc) rc = dsdn_devnet_server_new(p->node, &options, &p->server, error);
    if (rc) return rc;
    snprintf(p->url, sizeof p->url, "http://127.0.0.1:%u", dsdn_devnet_server_port(p->server));
    return start_thread(p, error);
}

void mock_primary_stop(struct mock_primary *p)
{
    if (!p) return;
    p->stop = 1;
    if (p->running) {
        dsdn_devnet_server_wake(p->server);
        pthread_join(p->thread, NULL);
    }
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

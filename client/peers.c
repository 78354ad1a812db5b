/* peers.c: a client in the peer network.  It only dials, with a random key, so that peers cannot tell whose client it is. */
#include "client/agent.h"

#include "log/json_value.h"

enum { GENESIS_MS = 20000 };

/* The peer network logs lines; the library must not print, so it passes the warnings on. */
static void on_line(void *self, const char *line, size_t len)
{
    struct dsdn_json_document document = {NULL, NULL};
    (void)dsdn_json_load(&document, line, len, NULL);
    const char *level = json_string_value(json_object_get(document.root, "level"));
    const char *message = json_string_value(json_object_get(document.root, "message"));
    if (level && message && strcmp(level, "warn") == 0) client_notice(self, DSDN_NOTICE_INFO, "peers: %s", message);
    dsdn_json_unload(&document);
}

int client_peers_resolve(struct client_peers *p, struct dsdn_options *o, struct dsdn_error *error)
{
    p->lines = (struct dsdn_lines){.fd = -1, .also = on_line, .self = o};
    return peering_resolve(&p->peering, &(struct peering_options){.join = o->join}, PEERING_CLIENT, o->home, error);
}

int client_peers_find_genesis(struct client_peers *p, const struct dsdn_options *o, struct dsdn_error *error)
{
    uint32_t timeout_ms = o->timeout_s && o->timeout_s < GENESIS_MS / 1000 ? 1000 * o->timeout_s : GENESIS_MS;
    const struct peering_fetch fetch = {.lines = &p->lines, .timeout_ms = timeout_ms, .cancelled = o->cancelled, .self = o->self};
    return p->peering.joined ? peering_genesis(&p->peering, o->genesis_file, &fetch, error) : DSDN_OK;
}

int client_peers_open(struct client_peers *p, struct follower_options *follower, struct dsdn_error *error)
{
    if (!p->peering.joined) return DSDN_OK;
    struct p2p_options options = peering_p2p_options(&p->peering, NULL);
    int rc = p->p2p ? DSDN_OK : p2p_open(&options, &p->lines, &p->p2p, error);
    follower->p2p = p->p2p;
    peering_trust(&p->peering, follower);
    return rc;
}

void client_peers_close(struct client_peers *p)
{
    p2p_close(p->p2p);
    p->p2p = NULL;
}

void client_peers_sleep(const struct client_peers *p, uint32_t wait_ms)
{
    if (!p->p2p) {
        clock_sleep(wait_ms);
        return;
    }
    (void)p2p_turn(p->p2p, wait_ms);
}

/* http.c: the coordinator's server, and those of its basic routes that the sequencer lacks. */
#include "products/network/coordinator/api.h"
#include "products/network/coordinator/coordinator.h"
#include "products/network/coordinator/node_health.h"
#include "views/explorer/http.h"

#include <string.h>

/* POST /bundles is the only basic route that needs a state; the routes of api.h have an error format of their
 * own. */
bool serve_refuse(struct dsdn_request *r)
{
    if (r->route->answer == serve_bundles) return false;
    api_refuse(r, API_CATCHING_UP, NULL);
    return true;
}

void serve_peers(void *self, struct dsdn_request *r)
{
    struct dsdn_text t;
    dsdn_text_init(&t, 1 << 20, 0);
    peers_write(self, &t);
    serve_json(r, 200, &t);
}

/* Where the API is served, a node can also be named by its label. */
void serve_node_health(void *self, struct dsdn_request *r)
{
    struct coordinator *c = self;
    const char *name = r->values[0].text;
    uint8_t id[32];
    uint32_t row;
    if (strlen(name) == 2 * sizeof id && dsdn_hex_decode(name, sizeof id, id))
        node_health_answer(c, id, r);
    else if (!c->api)
        dsdn_answer_error(r, 400, "PARAMETER", "id must be 64 hex digits");
    else if (!c->seq.host.has_state)
        api_refuse(r, API_CATCHING_UP, NULL);
    else if (api_node(c->api, r, name, &row))
        node_health_answer(c, dsdn_node_at(host_state(&c->seq.host), row)->id, r);
}

void serve_delegator(void *self, struct dsdn_request *r)
{
    explorer_serve_delegator(r, host_state(self));
}

int coordinator_listen(struct coordinator *c, struct dsdn_error *error)
{
    const struct coordinator_options *o = c->seq.options;
    const struct dsdn_route *routes =
        serve_routes(&c->seq.serve.openapi, c->api != nullptr, c->api && o->api->mock);
    const char *option = o->validator ? "--http" : c->api && o->api->has_port ? "--port" : "--listen";
    int rc = serve_open(&c->seq, option, routes, error);
    if (rc == DSDN_E_IO && c->api && error)
        rc = error->code = DSDN_E_USAGE; /* `serve` exits with 1 if its port is in use */
    return rc ? rc : peers_set_url(c, dsdn_server_port(c->seq.host.server), error);
}

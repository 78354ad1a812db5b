/* private.h: the parts of the gateway service.  Its rules are in products/storage/gateway/. */
#ifndef DSDN_NETWORK_GATEWAY_PRIVATE_H
#define DSDN_NETWORK_GATEWAY_PRIVATE_H

#include "products/network/gateway/denied.h"
#include "products/network/gateway/gateway.h"
#include "products/network/gateway/site_hosts.h"
#include "products/storage/remote/bucket_remote.h"
#include "services/host/host.h"
#include "services/host/openapi.h"
#include "products/storage/gateway/label.h"
#include "products/storage/gateway/serve.h"
#include "products/compute/gateway/service_proxy.h"
#include "products/compute/handler/handlers.h"
#include "sinks/transfer/exchange.h"

struct gateway {
    struct host host;
    const struct gateway_options *options;
    struct dsdn_sign_key key; /* new at each start: reading public files needs no identity */
    struct dsdn_exchange exchange;
    struct dsdn_sign_key account; /* DATA/reads.key, which pays nodes ... */
    struct read_payer *reads;     /* ... once reads have a price; until then NULL */
    bool reads_tried;
    struct dsdn_gateway *gateway;
    struct remote *remote;
    struct sites *sites;
    struct handlers *handlers; /* NULL without --apps */
    struct service_proxy *services; /* the same */
    char site_domain[SITE_HOST_CAP];
    struct site_hosts hosts;
    struct denied denied;
    uint64_t denied_ms; /* when the deny list and the hosts were last read */
    struct dsdn_trouble denying, naming, submitting;
    struct gateway_index *index; /* NULL without --explorer */
    struct openapi openapi;
};

/* fetch.c: transfers from storage nodes. */
int gateway_fetch_open(struct gateway *p, struct dsdn_error *error);
void gateway_fetch_close(struct gateway *p);
int gateway_fetch_step(void *self, struct dsdn_error *error);

/* reads.c: payments to storage nodes. */
void gateway_reads_step(struct gateway *p);
void gateway_reads_applied(void *self, const struct dsdn_engine *engine, const struct dsdn_prepared *batch);

/* sites.c.  gateway_sites_check reads the options, before anything is opened. */
int gateway_sites_check(struct gateway *p, struct dsdn_error *error);
int gateway_sites_open(struct gateway *p, uint64_t seed, struct dsdn_error *error);
void gateway_sites_close(struct gateway *p);
/* False: the request's Host is not that of a site. */
bool gateway_site_of(const struct gateway *p, const struct dsdn_request *r, uint8_t key[32]);
/* Is that site, or the request's Host, on the blocklist? */
bool gateway_site_blocked(const struct gateway *p, const struct dsdn_request *r, const uint8_t key[32]);

/* answer.c: the route table, files and status. */
int gateway_listen(struct gateway *p, struct dsdn_error *error);
uint32_t gateway_figures(const void *self, struct figure *out);
/* gateway_admit counts a request against the rate limit.  False: it has been answered with 429. */
bool gateway_admit(const struct gateway *p, struct dsdn_request *r);
/* gateway_has_table makes a table whole in a light gateway, or refuses the request. */
bool gateway_has_table(const struct gateway *p, struct dsdn_request *r, uint32_t table);

/* explorer.c */
int gateway_explorer_open(struct gateway *p, struct dsdn_error *error);
void gateway_explorer_close(struct gateway *p);
void gateway_explorer(void *self, struct dsdn_request *r);
void gateway_delegator(void *self, struct dsdn_request *r);

/* money.c and claims.c: route handlers. */
void money_rewards(void *self, struct dsdn_request *r);
void money_one_receipt(void *self, struct dsdn_request *r);
void money_lease(void *self, struct dsdn_request *r);
void money_chain(void *self, struct dsdn_request *r);
void claims_answer(void *self, struct dsdn_request *r);
/* money_now is the time as of which balances and claims are evaluated. */
uint64_t money_now(const struct gateway *p);

#endif

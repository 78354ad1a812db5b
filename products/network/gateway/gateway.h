/* gateway.h: the gateway service (dsdn-ingress): serves the network's public files over HTTP. */
#ifndef DSDN_NETWORK_GATEWAY_GATEWAY_H
#define DSDN_NETWORK_GATEWAY_GATEWAY_H

#include "log/error.h"
#include "services/host/options.h"

struct gateway_options {
    struct host_options host;
    const char *listen; /* HOST:PORT */
    const char *zone;   /* nodes in similar zones are preferred; may be NULL */
    const char *denied; /* file with the deny list; may be NULL */
    const char *site_domain; /* sites are at LABEL.DOMAIN; NULL: localhost */
    const char *sites;  /* file with host names of sites; may be NULL */
    uint64_t rate;      /* requests per minute and client address; 0: unlimited */
    uint64_t memory_mib;
    uint64_t read_budget; /* as in products/storage/remote/read_payer.h */
    bool proxy; /* dsdn_server_options.proxy */
    bool apps;  /* it runs the handlers of sites, and passes requests to services */
    bool explorer; /* it keeps the explorer's index */
};

/* gateway_run returns when the gateway is stopped or fails. */
int gateway_run(const struct gateway_options *options, struct dsdn_error *error);

#endif

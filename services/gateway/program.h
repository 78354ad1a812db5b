/* program.h: what dsdn-ingress joins: the log, the gateway's rules (sinks/gateway/), transfers and HTTP.
 * One thread. */
#ifndef DSDN_SERVICES_GATEWAY_PROGRAM_H
#define DSDN_SERVICES_GATEWAY_PROGRAM_H

#include "net/clock.h"
#include "services/host/follower.h"
#include "services/host/full.h"
#include "services/host/health.h"
#include "net/loop.h"
#include "services/host/submission.h"
#include "services/gateway/denied.h"
#include "services/gateway/options.h"
#include "net/server.h"
#include "sinks/gateway/gateway.h"
#include "sinks/transfer/exchange.h"

struct program {
    const struct options *options;
    struct dsdn_lines lines;
    struct loop loop;
    uint64_t watchdog_ms, watched_ms, denied_ms;

    struct follower follower;
    struct dsdn_trouble reading, denying, submitting;
    struct health health;
    struct full full;
    bool caught_up; /* the state was that of the head once */

    struct dsdn_sign_key key; /* a new one at each start: who reads public files need not be anybody */
    struct dsdn_exchange exchange;
    struct denied denied;
    struct dsdn_gateway *gateway;
    struct coordinators coordinators; /* cnt 0: started without --coordinator */
    struct dsdn_server *server;
};

/* fetch.c: transfers, and the gateway that needs them. */
int fetch_open(struct program *p, struct dsdn_error *error);
void fetch_close(struct program *p);
void fetch_step(struct program *p);

/* answer.c: HTTP. */
int answer_open(struct program *p, struct dsdn_error *error);
/* answer_admit counts a request like one for a file.  False: its address made too many, and is told so. */
bool answer_admit(const struct program *p, struct dsdn_request *r);
/* money.c: answers of routes. */
void money_rewards(void *self, struct dsdn_request *r);
void money_receipt(void *self, struct dsdn_request *r);
void money_lease(void *self, struct dsdn_request *r);
void money_chain(void *self, struct dsdn_request *r);
/* money_now is the time at which money is looked at; money_ready refuses while the log is being read. */
uint64_t money_now(const struct program *p);
bool money_ready(const struct program *p, struct dsdn_request *r);

/* claims.c: claims, on their way to the coordinator. */
int claims_open(struct program *p, struct dsdn_error *error);
void claims_close(struct program *p);
void claims_step(struct program *p);
void claims_answer(void *self, struct dsdn_request *r);

/* answer_more: for dsdn_gateway_options.more. */
void answer_more(void *self, void *user);

#endif

/* private.h: the parts of the validator service.  Its rules are in sinks/fallback/witness.h. */
#ifndef DSDN_NETWORK_VALIDATOR_PRIVATE_H
#define DSDN_NETWORK_VALIDATOR_PRIVATE_H

#include "net/rpc/carrier.h"
#include "services/host/host.h"
#include "services/host/openapi.h"
#include "services/host/relays.h"
#include "products/network/validator/disputes.h"
#include "products/network/validator/evidence.h"
#include "products/network/validator/prices.h"
#include "products/network/validator/relay.h"
#include "products/network/validator/stall.h"
#include "products/network/validator/succession.h"
#include "products/network/validator/validator.h"
#include "sinks/audit/mirror.h"
#include "sinks/fallback/witness.h"
#include "sinks/validator/outbox.h"

struct validator_audit_log {
    struct dsdn_audit_writer *writer; /* NULL: it is off */
    struct dsdn_audit_mirror mirror;
    struct dsdn_trouble trouble;
    uint64_t retry_ms, pause_ms;
};

struct validator {
    struct host own;   /* unused in a companion */
    struct host *host; /* `own`, or the coordinator's */
    struct openapi openapi;
    const struct validator_options *options;
    struct validator_options resolved; /* what `options` points to in validator_run: with the default addresses */
    struct dsdn_sign_key key;
    uint8_t genesis[32]; /* hash */
    struct dsdn_shelf *shelf;
    struct dsdn_signer_file *signer;
    struct dsdn_witness *witness;
    struct relay relay;   /* posts for others */
    struct relays relays; /* others post for this validator */
    struct dsdn_outbox *outbox;
    struct post urgent; /* to coordinators only; the copy goes through host.post, and routine duties through host.aside */
    struct validator_audit_log audit;
    uint64_t duties_next, duties_ms; /* the next batch and the time at the last turn of the outbox */
    struct prices prices;
    struct stall stall;
    struct disputes disputes;
    struct succession succession;
    struct evidence evidence;
    char command_data[4096]; /* of a one-time command beside a running validator */
    struct {
        uint64_t priced_window, wait_until_ms; /* the window for which the sources were asked, and how long its report waits */
        uint64_t made;
        uint64_t agreed_release; /* see dsdn_release_due */
        struct dsdn_trouble missing, other_roots;
    } reports;

    struct dsdn_carry *carrier;
    uint16_t port;
    struct dsdn_buffer answer;
    struct loan *loans;       /* HTTP responses that clients have not received yet ... */
    size_t lent;              /* ... and their bytes */
    struct dsdn_error failed; /* why the witness cannot sign any more; code 0: it can */
};

/* A command finds the members at the addresses of --others, or else at those that its --coordinator uses. */
static inline bool can_find_quorum(const struct validator_options *o)
{
    return o->host.fallback || o->host.coordinator;
}

/* validator_begin reads the log to its end for a one-time command.  *p is zeroed; call host_end afterwards in any case. */
int validator_begin(struct validator *p, const struct validator_options *options, struct dsdn_error *error);

/* duties.c: submits what the state shows to be due. */
void validator_do_duties(struct validator *p, uint64_t now_ms);
/* For duties that one validator can do for all: its place among the *cnt active ones.  False: it is not active. */
bool validator_rank(const struct validator *p, const struct dsdn_state *s, uint32_t *rank, uint32_t *cnt);

/* execute.c: a duty; submits the events of passed proposals. */
void validator_execute(struct validator *p, const struct dsdn_state *s);

/* reports.c: two duties, and what is checked after each batch. */
void validator_report(struct validator *p, const struct dsdn_state *s);
void validator_unjail(struct validator *p, const struct dsdn_state *s);
/* Writes the answer to a request of sinks/validator/release.h into p->answer. */
int validator_answer_release(struct validator *p, struct dsdn_view request, struct dsdn_error *error);
void validator_watch_reports(struct validator *p, const struct dsdn_state *s);
/* True: it has given a reason for not being ready. */
bool validator_jail_health(const struct validator *p, struct health *h);
/* Writes the member "warnings" into an open object, if there are any. */
void validator_write_warnings(const struct validator *p, struct dsdn_text *t);
/* audit.c: a step of writing the audit log, its duty, the oldest batch that it needs, and its metrics. */
void validator_write_audit(struct validator *p, uint64_t now_ms);
void validator_mirror_audit(struct validator *p, const struct dsdn_state *s);
uint64_t validator_audit_needs(const void *self);
uint32_t validator_audit_figures(const struct validator *p, struct figure *out);

/* members.c: asks the quorum to sign an event until enough members have, for up to a minute. */
int validator_gather(struct validator *p, struct agreement *a, uint32_t event, void *fields, struct dsdn_error *error);

/* agreed.c: whether the operator approved exactly these members; and which sequencer, if any.  self: the options. */
bool members_agreed(void *self, const struct dsdn_list *members);
bool heir_agreed(void *self, uint8_t key[32]);
/* Whether the operator has approved any members. */
bool members_chosen(const struct validator_options *o);
/* members_sort sorts the members of the options.  USAGE: one is named twice. */
int members_sort(struct validator_options *o, struct dsdn_error *error);

/* home.c: INCOMPLETE if the data directory is a copy. */
int home_check(const struct validator_options *o, struct dsdn_error *error);

/* answer.c: writes the response to a frame into p->answer; fails as dsdn_witness_answer does. */
int validator_answer(struct validator *p, uint64_t from, struct dsdn_view frame, struct dsdn_error *error);
/* answer.c: HTTP. */
int validator_listen(struct validator *p, struct dsdn_error *error);
/* Writes a companion's part of /status. */
void validator_write_status(const void *self, struct dsdn_text *t);
uint32_t validator_figures(const void *self, struct figure *out);

#endif

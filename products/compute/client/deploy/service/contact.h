/* contact.h: the owner's links to the nodes of a service.  A contact is also a call that only reads. */
#ifndef DSDN_COMPUTE_CLIENT_DEPLOY_SERVICE_CONTACT_H
#define DSDN_COMPUTE_CLIENT_DEPLOY_SERVICE_CONTACT_H

#include "products/compute/client/deploy/service/owned.h"
#include "net/mux/call.h"
#include "net/proxy/destinations.h"

enum { CONTACT_ANSWER_MS = 10000, CONTACT_POLL_MS = 250 };

struct contact {
    struct owned *service;
    uv_loop_t loop;
    uv_timer_t beat;
    bool begun, has_loop, beat_due;
    struct identity *identity;
    struct {
        uint8_t node[32];
        struct mux_link *link;
    } links[OWNED_NODES_MAX];
    uint32_t link_cnt;
};

/* contact_close is due after a failure too, and returns rc. */
int contact_open(struct contact *c, struct owned *s, struct dsdn_error *error);
int contact_close(struct contact *c, int rc);
/* contact_turn waits for an event, or for a moment.  INTERRUPTED. */
int contact_turn(struct contact *c, struct dsdn_error *error);
/* contact_step does not wait. */
int contact_step(struct contact *c, struct dsdn_error *error);
int contact_pause(struct contact *c, uint32_t ms, struct dsdn_error *error);

/* `flag` adds the byte 1 to the head. */
int contact_stream(struct contact *c, const uint8_t node[32], enum service_request kind, bool flag,
                   struct mux_stream **stream, struct dsdn_error *error);

struct contact_answer {
    uint8_t node[32]; /* set by the caller */
    enum mux_code code;
    char reason[MUX_REASON_MAX + 1];
    struct service_status status; /* or only its probe; zeros unless the code is MUX_OK */
    struct mux_call *call;
};

/* contact_ask sends a request whose response is a probe or a status to several nodes at once.  It fails only
 * for reasons of its own. */
int contact_ask(struct contact *c, enum service_request kind, struct dsdn_view body,
                struct contact_answer *answers, uint32_t cnt, struct dsdn_error *error);

struct contact_calls {
    enum slot_calls verdict; /* never SLOT_CALLS_UNASKED */
    char missing[DESTINATION_HOST_CAP]; /* the first host that it refuses */
    struct mux_call *call;
};
/* contact_ask_calls asks a node whether it allows the version's `outbound`.  It fails like contact_ask. */
int contact_ask_calls(struct contact *c, const uint8_t node[32], struct contact_calls *calls,
                      struct dsdn_error *error);
/* contact_check_node asks that too, if the version needs it, and warns of what the node lacks.  *verdict stays
 * SLOT_CALLS_UNASKED without `outbound`. */
int contact_check_node(struct contact *c, const uint8_t node[32], enum slot_calls *verdict,
                       struct dsdn_error *error);

/* contact_survey asks the listed nodes for their status.  *active is an index, or -1. */
int contact_survey(struct contact *c, struct contact_answer answers[SERVICE_NODES_MAX], int *active,
                   struct dsdn_error *error);
/* contact_find_active waits out a move.  IO: no node runs the service.  Also as contact_settle_outdated. */
int contact_find_active(struct contact *c, struct contact_answer *active, struct dsdn_error *error);

static inline bool contact_reached(const struct contact_answer *answer)
{
    return answer->code == MUX_OK || answer->code == MUX_ELSEWHERE;
}

/* ---- take_over.c ---- */

/* NULL unless the service waits for its owner.  Otherwise the node with the newest copy. */
const struct contact_answer *contact_find_outdated(const struct contact_answer *answers, uint32_t cnt);
int owned_fail_outdated(const struct owned *s, const struct service_status *status, struct dsdn_error *error);
/* If it waits, this has that node start with the owner's consent, and is INCOMPLETE for other commands. */
int contact_settle_outdated(struct contact *c, const struct contact_answer *answers, uint32_t cnt,
                            struct dsdn_error *error);

/* logs.c: passes the last lines of a node's log on as warnings. */
void contact_show_log(struct contact *c, const uint8_t node[32]);

/* contact_find_in_log gives the rest of the newest generation's first line with a mark, or "". */
void contact_find_in_log(struct contact *c, const uint8_t node[32], const char *mark, char *rest, size_t cap);
/* contact_search_log does so for all of the log, and fails if that cannot be read. */
int contact_search_log(struct contact *c, const uint8_t node[32], const char *mark, char *rest, size_t cap,
                       struct dsdn_error *error);

/* exec.c: runs a command on the active node.  NOT_FOUND: no guest runs now.  IO: it has not ended in time. */
int contact_run(struct owned *s, const struct services_command *command, uint32_t limit_ms, int *status,
                struct dsdn_error *error);

/* ---- start.c ---- */

/* contact_announce signs a new generation for the deployment's places, and gives it to all nodes with a
 * contract.  AGAIN: a place did not take it, and is now marked as silent. */
int contact_announce(struct contact *c, struct dsdn_error *error);
/* contact_await_server waits until that generation answers an HTTP request.  AGAIN: a node is at fault, and
 * is marked. */
int contact_await_server(struct contact *c, struct dsdn_error *error);
/* contact_await_end waits until the nodes with a contract have saved /data and stopped. */
int contact_await_end(struct contact *c, struct dsdn_error *error);

#endif

/* agent.h: what the commands need of a network: the state that its log makes, a coordinator that takes
 * bundles, and nodes that take and give chunks.  One thread; everything moves on in agent_turn. */
#ifndef DSDN_CLIENT_AGENT_H
#define DSDN_CLIENT_AGENT_H

#include "client/log_copy.h"
#include "apps/dsdn/options.h"
#include "client/outage.h"
#include "net/clock.h"
#include "services/host/follower.h"
#include "services/host/submission.h"
#include "sinks/publish/draft.h"
#include "net/rpc/carrier.h"
#include "sinks/transfer/client.h"

enum { AGENT_POSTS = 16 };

/* What a command does with the network.  Those that write wait for each other, because each of their bundles has the next
 * nonce of one key; the others do not wait for them. */
enum agent_use { AGENT_READS, AGENT_WRITES };

/* Something that is waited for.  People hear of it after a second, once, and when it is over. */
struct agent_wait {
    const char *whom;  /* "the coordinator" */
    uint64_t since_ms; /* 0: it is there */
    bool told;
};

struct agent {
    const struct options *options;
    struct follower follower;
    enum agent_use use;
    struct log_copy copy; /* the follower's directory */
    struct outage outage;
    uint64_t progress, progress_ms; /* while catching up: heights and batches so far, and when they last grew */
    struct agent_wait da, coordinator;
    uint64_t followed_ms; /* when the log was read last */
    bool opened;          /* agent_open succeeded */
    int lock; /* descriptor; -1: not taken */
    struct dsdn_sign_key key;
    struct coordinators coordinators;
    struct agent_post {
        struct submission submission; /* call NULL: the next attempt is at again_ms */
        struct dsdn_view bundle;      /* ours; bytes NULL: the slot is free */
        uint64_t again_ms;
        bool accepted; /* kept because it is the newest bundle: it is submitted again if the log does not get it */
    } posts[AGENT_POSTS];
    struct dsdn_carry *carry;
    struct dsdn_client *client;
    uint64_t nonce;            /* the highest that was given out */
    struct dsdn_error refused; /* code 0: no bundle was refused for good */
    uint32_t unmet_cnt;        /* events of bundle `nonce` that the log has and refused ... */
    dsdn_outcome unmet;        /* ... and why the first of them */
    struct {
        uint8_t author[32], signature[64];
        uint64_t nonce;
        bool overtaken; /* the log has another bundle with its nonce */
    } sent;             /* the bundle that was submitted last */
    /* What transfers come to; set by the command. */
    void (*out)(void *self, const struct dsdn_client_out *out);
    void *self;
};

/* agent_open follows the log to its end.  Close the agent after a failure too.  Commands that run at the same time have a
 * copy of the log each (log_copy.h); more than eight wait for their turn.  During an outage of the primary the log may end
 * earlier (outage.h). */
int agent_open(struct agent *a, const struct options *o, enum agent_use use, struct dsdn_error *error);
void agent_close(struct agent *a);

/* agent_turn moves log, bundles and transfers on, waiting at most wait_ms for something to happen.  INTERRUPTED after SIGINT,
 * SIGTERM or SIGHUP. */
int agent_turn(struct agent *a, uint32_t wait_ms, struct dsdn_error *error);

/* agent_nonce is the next one that neither the log nor a bundle from here has used. */
uint64_t agent_nonce(struct agent *a);

/* agent_submit hands a signed bundle to the coordinator.  AGAIN when too many are under way.  What is lost
 * shows by not becoming state; what is refused for good is in a->refused.  When no coordinator is available they are tried
 * again each second. */
int agent_submit(struct agent *a, const uint8_t *bundle, size_t len, struct dsdn_error *error);

/* agent_next is the next nonce of anybody, as far as the log knows. */
uint64_t agent_next(const struct agent *a, const uint8_t author[32]);

/* agent_say signs one event of ours and submits it. */
int agent_say(struct agent *a, uint32_t event, const void *fields, struct dsdn_error *error);

/* agent_send seals a draft of ours whose nonce is agent_nonce's, submits it, and settles.  INCOMPLETE when another bundle got
 * the nonce. */
int agent_send(struct agent *a, const struct dsdn_draft *draft, struct dsdn_error *error);

/* agent_do says one event, and settles; it fails unless the log has taken that very one. */
int agent_do(struct agent *a, uint32_t event, const void *fields, struct dsdn_error *error);

/* agent_in_vain fails with why what was settled last has changed nothing. */
int agent_in_vain(const struct agent *a, struct dsdn_error *error);

/* agent_settle turns until the log has a nonce of ours, whatever became of its events: the state shows that.  The refusal of
 * the coordinator; INCOMPLETE after --patience. */
int agent_settle(struct agent *a, uint64_t nonce, struct dsdn_error *error);
/* agent_settle_of is the same for a bundle of somebody else. */
int agent_settle_of(struct agent *a, const uint8_t author[32], uint64_t nonce, struct dsdn_error *error);

/* agent_object resolves a command's argument: an object's 64 hex digits, or a file name (names.h).  A name gives its current
 * version, or else its newest unfinished or expired one.  It may read manifests from nodes.  NOT_FOUND; INCOMPLETE when the current
 * version cannot be determined. */
int agent_object(struct agent *a, const char *text, uint8_t object[32], struct dsdn_error *error);

/* agent_find is agent_object, and the row that the log has of it now, deleted or not.  NOT_FOUND. */
int agent_find(struct agent *a, const char *text, uint8_t object[32], uint32_t *row, struct dsdn_error *error);

/* agent_refuses: a probe of the node fails within a second, so it need not be waited for (probe.c). */
bool agent_refuses(const struct agent *a, const uint8_t node[32]);

/* agent_owner: whose objects are meant: --owner, or we. */
int agent_owner(const struct agent *a, uint8_t owner[32], struct dsdn_error *error);

#endif

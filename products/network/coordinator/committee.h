/* committee.h: a coordinator of a log whose authority is a committee: it joins seats, leader and publisher
 * (sinks/committee/) with sockets.  It may have a seat from the beginning, with a share of the group's key
 * (--share), be drawn for one, and be without one for a while.  Bundles that users hand to it go to the
 * members, so whoever's turn it is can publish them. */
#ifndef DSDN_NETWORK_COORDINATOR_COMMITTEE_H
#define DSDN_NETWORK_COORDINATOR_COMMITTEE_H

#include "products/network/coordinator/service.h"
#include "log/json.h"
#include "log/sign.h"
#include "sinks/committee/share.h"
#include "statemachine/state.h"

#define COMMITTEE_REQUESTS 64u /* of others, in hand at once: each may hold a batch */
#define COMMITTEE_HALVES   (64u << 20) /* bytes of those that have not come whole: anybody may send them */

struct coordinator;
struct committee;
struct dsdn_ev_receipt_signed;
struct dsdn_request;
struct health;
struct loop;

/* What opens the share: the text of --passphrase-file, else the member's key. */
struct committee_lock {
    struct dsdn_share_lock with;
    uint8_t *text;
    size_t len;
};
int committee_lock(const char *passphrase_file, const struct dsdn_sign_key *key, struct committee_lock *lock,
                   struct dsdn_error *error);
void committee_unlock(struct committee_lock *lock); /* wipes the text */

/* committee_load reads share and roster.  *group: its public half is the group's, and there is no secret one.
 * *out is NULL without --share and --seat: the authority is one key. */
int committee_load(const struct coordinator_options *o, struct dsdn_sign_key *group, struct committee **out,
                   struct dsdn_error *error);
/* committee_open takes the seats that it has, once the coordinator's log and lock are open; committee_listen
 * hears the others. */
int committee_open(struct coordinator *c, struct dsdn_error *error);
int committee_listen(struct coordinator *c, struct dsdn_error *error);
/* A member whose seat is at its peer port expects the same of the others in --committee, and makes them its static peers. */
int committee_add_peers(struct coordinator *c, struct dsdn_error *error);
void committee_close(struct committee *m);

/* committee_turn hears the others, and has signed what is due; to be called whenever the loop goes round. */
int committee_turn(struct coordinator *c, struct dsdn_error *error);

/* courier_turn hands on what comes in where the authority was one key, and is a committee now (courier.c). */
int courier_turn(struct coordinator *c, struct dsdn_error *error);

/* committee_sign has the members sign a receipt, as dsdn_authority_options.sign. */
bool committee_sign(struct committee *m, struct dsdn_ev_receipt_signed *e);

/* The member's own key, which is not the group's. */
const struct dsdn_sign_key *committee_member_key(const struct committee *m);

/* All of these take NULL: the authority is one key. */

/* committee_look finds out by the log which committee makes the next batch, and whether this member does: it
 * is called before the publisher is stepped. */
void committee_look(struct coordinator *c);
/* Is it this member's turn to make the next batch? */
bool committee_leads(const struct committee *m);
/* Does a bundle that comes in here get to members who publish it, though this coordinator has no seat? */
bool committee_forwards(const struct committee *m);
/* Are the members that it cannot reach enough to make batches?  Then the log may go on without what is accepted here.  If they are
 * fewer, no batch is made without a member that gets those transactions. */
bool committee_is_cut_off(const struct committee *m);
/* A bundle came in here. */
void committee_share(struct committee *m, const uint8_t *bundle, size_t len);
/* The log was rolled back, so the members may lack bundles that it had. */
void committee_rolled_back(struct committee *m);
/* A batch was applied: what there is of a key ceremony in it is taken. */
void committee_applied(struct committee *m, const struct dsdn_state *s);
/* What this coordinator has to tell the log itself, as a blob for the primary; empty: nothing.  Then: it was
 * handed on. */
struct dsdn_view committee_word(struct committee *m, uint64_t height);
void committee_said(struct committee *m, uint64_t height);
/* Says why nothing can be signed, if that is so. */
void committee_health(const struct committee *m, struct health *h);
/* GET /committee; self is the coordinator. */
void committee_serve(void *self, struct dsdn_request *r);
void committee_status(const struct committee *m, struct dsdn_text *t);
void committee_metrics(const struct committee *m, struct dsdn_text *t);

#endif

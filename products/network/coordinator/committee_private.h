/* committee_private.h: what a coordinator of a committee knows, shared by committee.c, which opens and signs,
 * committee_talk.c, which speaks with the others, committee_forward.c, which passes transactions on, and
 * committee_tell.c, which tells people. */
#ifndef DSDN_NETWORK_COORDINATOR_COMMITTEE_PRIVATE_H
#define DSDN_NETWORK_COORDINATOR_COMMITTEE_PRIVATE_H

#include "products/network/coordinator/committee.h"
#include "products/network/coordinator/coordinator.h"
#include "products/network/coordinator/roster.h"
#include "products/network/coordinator/vacancy.h"
#include "sinks/committee/applicant.h"
#include "sinks/committee/keyring.h"
#include "sinks/committee/record.h"
#include "sinks/committee/seats.h"
#include "sinks/publish/forwarder.h"
#include "net/rpc/carrier.h"

#define COMMITTEE_ASKS 1024u /* questions to others that are not answered yet */
#define BUNDLES_TAG    (UINT64_C(1) << 63) /* tags without this bit are the leader's */

struct committee {
    struct coordinator *c;
    struct dsdn_sign_key key; /* the member's own */
    struct committee_lock lock;
    bool has_share; /* --share */
    struct dsdn_frost_secret_share share;
    struct roster roster;             /* empty without --committee */
    char address[ROSTER_ADDRESS + 1]; /* where the others reach it */

    struct dsdn_keyring *keyring;
    struct dsdn_seats *seats;
    struct dsdn_applicant *applicant;
    struct dsdn_member_record *record;
    struct vacancy vacancy;
    bool lacks_share; /* the log gives it a seat, but it cannot sign */
    int failed; /* the keyring could not keep a secret */
    struct dsdn_error failure;

    struct dsdn_carry *carrier;
    struct ask {
        uint64_t tag, late_ms; /* late_ms 0: free */
        uint8_t key[32];       /* whom */
    } asks[COMMITTEE_ASKS];
    struct heard {
        uint8_t key[32];
        uint64_t ms;      /* when it said something last; 0: it does not answer */
        uint64_t answered_ms; /* when it last answered a message from here; 0: the latest one failed */
        bool fails, told; /* it does not sign when it is asked; people know */
        uint64_t since_ms;
    } heard[DSDN_FROST_MEMBERS_MAX];
    struct peer peers[DSDN_FROST_MEMBERS_MAX];
    uint64_t peers_due_ms;
    struct dsdn_buffer answer, message;
    struct forwarder forwarder;
    struct dsdn_buffer deferred; /* for the answer that is being made: authors whose bundles were not taken */
    bool defers_all;
    struct dsdn_batch_builder *builder;
    uint32_t tells; /* messages with bundles so far */
    uint64_t beat_ms, repeat_ms;

    uint64_t signatures, receipts, failures, lies, sign_ms; /* sign_ms: of the newest batch */
    struct dsdn_trouble lying, poor;
};

/* ---- committee_talk.c ---- */

/* Where a coordinator is reached: as --committee says, else as the log does; NULL: nobody knows.  The result
 * may point into `buffer`. */
const char *committee_address(const struct committee *m, const uint8_t key[32], char buffer[ROSTER_ADDRESS + 1]);
/* Sends one question; false: it cannot be asked now, and is lost, as when nobody answers. */
bool committee_ask(struct committee *m, const uint8_t key[32], uint64_t tag, struct dsdn_view head,
                   struct dsdn_view body);
void committee_give_up_late(struct committee *m, uint64_t now);
/* Takes all that came; false in *any: nothing. */
int committee_hear(struct committee *m, bool *any, struct dsdn_error *error);
/* Names members who do not sign, and those who do again. */
void committee_name(struct committee *m, uint64_t now);
/* How many members of the committee that is the authority are here. */
uint32_t committee_present(const struct committee *m, const struct dsdn_members *members);
bool committee_is_present(const struct committee *m, const uint8_t key[32]);

/* ---- committee_forward.c ---- */

/* Bundles for the members, who make the next batches; without any a sign of life, now and then. */
void committee_tell(struct committee *m, uint64_t now);
/* The answer to such a message; empty: none came. */
void committee_told(struct committee *m, const struct ask *ask, struct dsdn_view answer, uint64_t now);
/* For dsdn_seats_options.bundles; self is the committee. */
void committee_take_bundles(void *self, struct dsdn_view bundles);
/* Adds to the seat's answer what committee_take_bundles could not take. */
int committee_add_deferrals(struct committee *m, struct dsdn_error *error);

#endif

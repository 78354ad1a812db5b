/* seats.h: all seats of one coordinator: one on each committee whose key it has a share of.  That is the
 * committee which is the authority, the one that follows it, and the one before, which signs receipts until
 * its epoch is over.
 *
 * No socket, no clock, one thread.  It answers what members ask (seat.h), and has signed what this
 * coordinator is to publish (lead.h), batches and receipts:
 *
 *     dsdn_seats_look(s, time)                     whenever the log may have changed
 *     dsdn_seats_hear(s, message, ...)             a question came: the answer goes back
 *     dsdn_seats_work(s, proposal, ...)            begins what is due
 *     dsdn_lead_next, _hear, _lost(dsdn_seats_lead(s), ...)   questions to others, and what came of them
 *     dsdn_seats_ended(s, ...)                     a batch is signed, or will not be in this turn
 *
 * Who makes batches during a hand-off.  From its start on both keys may sign, and a batch of the next
 * committee ends the right of the present one.  So that they do not get in each other's way they take turns
 * of `8 slots`, the next one first: where it does not come about the log goes on.  What one of them has begun
 * for a place it ends, whoever's turn it is. */
#ifndef DSDN_SINKS_COMMITTEE_SEATS_H
#define DSDN_SINKS_COMMITTEE_SEATS_H

#include "sinks/committee/lead.h"
#include "sinks/committee/notary.h"
#include "sinks/publish/signer.h"
#include "statemachine/follow.h"

struct dsdn_seats_options {
    const uint8_t *genesis; /* hash; everything named here outlives the seats */
    const struct dsdn_sign_key *key;
    struct dsdn_follow *follow;
    struct dsdn_signer_file *signer;
    struct dsdn_member_record *record; /* lead.h */
    uint32_t slot_ms;                  /* of dsdn_members_turn */
    const uint8_t *first; /* the single key that was the authority at genesis: heard too; NULL: none was */
    void (*bundles)(void *self, struct dsdn_view bundles); /* of another coordinator */
    void (*lied)(void *self, uint16_t id, struct dsdn_view sign, struct dsdn_view partial); /* lead.h */
    void *self;
};

struct dsdn_seats;

struct dsdn_seats *dsdn_seats_new(const struct dsdn_seats_options *options); /* NULL: no memory */
void dsdn_seats_free(struct dsdn_seats *s);                                  /* wipes shares and nonces */

/* dsdn_seats_take adds a share of a group's key; one that is there already is fine. */
int dsdn_seats_take(struct dsdn_seats *s, const struct dsdn_frost_secret_share *share,
                    struct dsdn_error *error);

/* dsdn_seats_begin is called before a new share is made durable: whatever will be signed with it stands in
 * the signer's file, also when that is new.  So it signs from its first batch on (signer.h: fresh). */
int dsdn_seats_begin(struct dsdn_seats *s, struct dsdn_error *error);

void dsdn_seats_look(struct dsdn_seats *s, uint64_t time_ms);

/* Where this coordinator stands, as of the newest look. */
struct dsdn_seats_view {
    const struct dsdn_members
        *members;   /* of the committee for which it makes batches, now or next; NULL: it has no seat */
    uint32_t place; /* its own in their list */
    struct dsdn_turn turn;
    bool leads; /* the next batch is its to make */
};
struct dsdn_seats_view dsdn_seats_view(const struct dsdn_seats *s);

/* It has a share of the authority's key, and may use it. */
bool dsdn_seats_can_sign(const struct dsdn_seats *s);
/* This member cannot post, so a batch that was signed for it is left to the next leader. */
void dsdn_seats_stop_waiting(struct dsdn_seats *s, const uint8_t member[32]);

/* dsdn_seats_hear answers one message, as dsdn_seat_hear does.  A coordinator without a seat may bring
 * bundles: it says BUNDLES as member 0, and its key stands before them. */
int dsdn_seats_hear(struct dsdn_seats *s, struct dsdn_view message, uint64_t time_ms,
                    struct dsdn_buffer *answer, struct dsdn_error *error);

/* dsdn_seats_work has the publisher's proposal signed when it is this member's turn, and the receipts that
 * the authority wants to say.  now_ms: a clock that nobody sets, as in lead.h. */
int dsdn_seats_work(struct dsdn_seats *s, struct dsdn_view proposal, uint64_t time_ms, uint64_t now_ms,
                    struct dsdn_error *error);
struct dsdn_lead *dsdn_seats_lead(struct dsdn_seats *s);
struct dsdn_notary *dsdn_seats_notary(struct dsdn_seats *s);

/* dsdn_seats_ended hands out a session about a batch that is over.  *receipts grows by how many were signed
 * meanwhile.
 */
bool dsdn_seats_ended(struct dsdn_seats *s, uint64_t now_ms, struct dsdn_lead_end *end, uint32_t *receipts);

#endif

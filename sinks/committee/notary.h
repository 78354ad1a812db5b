/* notary.h: how a committee signs receipts (docs/rules/receipts.md).
 *
 * The state knows what a receipt owes, so each member signs what its own state says
 * (roles/authority/receipts.h), and nothing else.  Nothing has to be durable before: to sign a receipt twice
 * is the same as to sign it once.
 *
 * A signature covers who makes it.  So whoever leads names the signers first, and asks these alone
 * (dsdn_lead_few); when one of them does not sign, he asks others.
 *
 *     authority:   dsdn_notary_sign      what it wants to say is signed already, or will be by and by
 *     leader:      dsdn_notary_begin     has signed what is wanted;  dsdn_notary_ended   takes the signature
 *     a member:    dsdn_notary_subject   of its seat
 *
 * Body of COMMIT: the receipt's key[32], then who signs: a bit for each seat, as in ReceiptSigned. `sequence`
 * is the leader's next batch: who lacks one before it waits. */
#ifndef DSDN_SINKS_COMMITTEE_NOTARY_H
#define DSDN_SINKS_COMMITTEE_NOTARY_H

#include "sinks/committee/lead.h"
#include "sinks/committee/seat.h"
#include "statemachine/follow.h"

struct dsdn_ev_receipt_signed;
struct dsdn_notary;

struct dsdn_notary_options {
    const uint8_t *genesis; /* hash; all of these outlive the notary */
    struct dsdn_follow *follow;
    struct dsdn_lead *lead;
};

struct dsdn_notary *dsdn_notary_new(const struct dsdn_notary_options *options); /* NULL: no memory */
void dsdn_notary_free(struct dsdn_notary *n);

/* dsdn_notary_subject is DSDN_SUBJECT_RECEIPT of every seat that this coordinator has. */
struct dsdn_seat_subject dsdn_notary_subject(struct dsdn_notary *n);

/* dsdn_notary_sign is dsdn_authority_options.sign.  A signature that the committee before made in time is as
 * good. */
bool dsdn_notary_sign(void *notary, struct dsdn_ev_receipt_signed *e);

/* dsdn_notary_begin has these members sign what is wanted, some at once.  time_ms: Unix time; now_ms: the
 * lead's clock.  members NULL: another one leads, and only the time goes on, by which dsdn_notary_sign dates
 * what is wanted. */
int dsdn_notary_begin(struct dsdn_notary *n, const struct dsdn_members *members, uint64_t time_ms,
                      uint64_t now_ms, struct dsdn_error *error);
/* dsdn_notary_ended takes an end of subject RECEIPT; true: there is a signature more. */
bool dsdn_notary_ended(struct dsdn_notary *n, const struct dsdn_lead_end *end, uint64_t now_ms);

#endif

/* listed.h: finds the approvals and the evidence in a batch, so that workers verify them before the reducers
 * ask.
 *
 * The list is a memo.  A reducer gets a verdict from it only for the same key, digest and signature, and
 * verifies anything else itself. So what is listed changes the speed, and never an outcome.
 *
 * An approval pays 1,536 gas, far less than an unknown key costs, and a reducer rejects a stranger's
 * approvals unread.  Therefore only those among founders and quorum members are listed.  Workers cannot read
 * the state, so they get a copy of these keys, which may be out of date. */
#ifndef DSDN_STATEMACHINE_LISTED_H
#define DSDN_STATEMACHINE_LISTED_H

#include "statemachine/prepare.h"

/* The founders and the quorum members of one log.  It starts zeroed. */
struct dsdn_approvers {
    uint32_t cnt, quorum_set;
    uint64_t prefixes[64 + DSDN_QUORUM_MEMBER_MAX]; /* the first eight bytes of each key, ascending */
};

/* Brings the copy up to date.  This costs little unless the founders or the quorum set have changed. */
void dsdn_approvers_read(struct dsdn_approvers *approvers, const struct dsdn_state *s);

/* Fills p->listed for a batch that was prepared without an error; dsdn_prepare_verify then verifies these
 * too.  It runs on any thread, and lists less if memory is short. */
void dsdn_prepare_list(struct dsdn_prepared *p, const struct dsdn_approvers *approvers);

/* The verdict of the workers on a signature in the batch being applied. */
enum dsdn_embedded_verdict dsdn_listed_verdict(const struct dsdn_context *c, const uint8_t key[32],
                                               const uint8_t digest[32], const uint8_t signature[64]);

#endif

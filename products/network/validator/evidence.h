/* evidence.h: a validator reports two kinds of fault that nobody else would (docs/rules/chain.md): members of
 * the quorum set that certified two batches for one sequence number, and nodes with a third fault.
 *
 * Each certificate on the DA layer is compared with the recent ones, and with the one in this validator's
 * log.  Nothing is stored: the other validators see the same.  Only the first report counts, so they
 * take turns, and none goes on for ever with evidence that the log rejects. */
#ifndef DSDN_NETWORK_VALIDATOR_EVIDENCE_H
#define DSDN_NETWORK_VALIDATOR_EVIDENCE_H

#include "adapters/da.h"
#include "log/batch.h"
#include "statemachine/follow.h"

enum { EVIDENCE_PENDING_MAX = 32, EVIDENCE_RECENT = 64, EVIDENCE_PAIR_LEN = 4 + 2 * (DSDN_HEADER_LEN + 64) };

/* Zeroed: there is none. */
struct evidence {
    struct accusation {
        uint8_t target[32], kind;
        uint8_t pair[EVIDENCE_PAIR_LEN]; /* of a double signature */
        uint64_t seen_ms;
        uint32_t tries; /* transactions signed */
    } pending[EVIDENCE_PENDING_MAX];
    uint32_t cnt, recent_cnt;
    struct dsdn_buffer recent[EVIDENCE_RECENT]; /* a ring; each has a header and its certificate */
    uint64_t scanned; /* the minute of the log in which the nodes were last looked at */
};

struct validator;

void evidence_saw(struct validator *p, const struct dsdn_da_height *height);
void evidence_on_event(struct validator *p, const struct dsdn_follow_event *e);
void evidence_free(struct evidence *e);
/* A duty (duties.c). */
void evidence_submit(struct validator *p, const struct dsdn_state *s);

#endif

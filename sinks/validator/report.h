/* report.h: when a validator reports and when it leaves jail (docs/rules/duty.md).  No I/O and no clock. */
#ifndef DSDN_SINKS_VALIDATOR_REPORT_H
#define DSDN_SINKS_VALIDATOR_REPORT_H

#include "sinks/join/signers.h"
#include "sinks/validator/outbox.h"

/* A window that lacks the validator's report. */
struct dsdn_report_due {
    uint64_t window_end;        /* reading of the fair clock */
    uint64_t passed_ms, left_ms; /* of the window */
    struct dsdn_duty duty;
};

/* dsdn_report_due also goes by block_ms, the time of Celestia's newest block.  The log alone is not enough: it is late when idle,
 * and a sequencer could withhold batches until the window is over.  The local clock plays no part.  False: no report is due. */
bool dsdn_report_due(const struct dsdn_state *s, const uint8_t validator[32], uint64_t block_ms, struct dsdn_report_due *due);

/* dsdn_next_offence_closes: the validator has two offences that still count. */
bool dsdn_next_offence_closes(const struct dsdn_state *s, const uint8_t validator[32]);

/* dsdn_report_contradicts: the validator's latest report names the batch of `own`, but another root. */
bool dsdn_report_contradicts(const struct dsdn_state *s, const uint8_t validator[32], const struct dsdn_declared *own);

#endif

/* pace.h: whether an upload should go on at its holder, or at another.  Pure functions.
 *
 * No fixed rate tells a slow holder from a slow line, so holders are compared.  An upload that has long to go
 * tries a second one for a few seconds, and keeps the one that would finish first.  The better pace then
 * stands for the line's, and for some minutes only an upload at less than half of it makes another trial. */
#ifndef DSDN_SINKS_TRANSFER_PACE_H
#define DSDN_SINKS_TRANSFER_PACE_H

#include <stdbool.h>
#include <stdint.h>

/* Shared by all uploads.  Starts zeroed. */
struct line_pace {
    uint64_t leaf_us, until_ms;
};

/* Of one upload.  Starts zeroed. */
struct pace {
    uint64_t since_ms; /* of the current measurement; 0, which each new transfer sets: there is none */
    uint32_t since_leaves;
    bool in_trial;
    uint64_t left_leaf_us, left_rest_us; /* of the holder before the trial */
    uint64_t next_trial_ms;
};

enum pace_advice { PACE_STAY, PACE_TRY_ANOTHER, PACE_GO_BACK };

/* The holder has `there` of the leaves. */
enum pace_advice pace_advise(struct pace *p, struct line_pace *line, uint32_t there, uint32_t leaves,
                             uint64_t now_ms);
/* No other holder takes the upload. */
void pace_cancel_trial(struct pace *p, struct line_pace *line, uint64_t now_ms);

#endif

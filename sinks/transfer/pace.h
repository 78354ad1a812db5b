/* pace.h: whether an upload should go on at its holder, or at another.  Pure functions.
 *
 * No fixed rate tells a slow holder from a slow line, so holders are compared.  An upload that has long to go
 * tries a second one for a few seconds, and keeps the one that would finish first.  The better pace then
 * stands for the line's, and for some minutes only an upload at less than half of it makes another trial.
 *
 * A measurement takes seconds, in which a slow holder leaves the line idle.  So a holder that is silent for
 * much longer than a leaf should take is left at once, at most once a minute.  That says nothing about its
 * pace or the line's, which later measurements find as usual. */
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
    uint64_t leaf_us; /* by the last measurement at any holder; 0: there was none */
    bool in_trial;
    uint64_t left_leaf_us,
        left_rest_us;     /* of the holder before the trial; 0: it was left for its silence ... */
    uint32_t left_leaves; /* ... and had so many */
    uint64_t next_trial_ms, next_silence_ms;
};

enum pace_advice { PACE_STAY, PACE_TRY_ANOTHER, PACE_GO_BACK };

/* The holder has `there` of the leaves. */
enum pace_advice pace_advise(struct pace *p, struct line_pace *line, uint32_t there, uint32_t leaves,
                             uint64_t now_ms);
/* The same for a holder that has taken no leaf for `silent_ms`, which its round trip does not explain. */
enum pace_advice pace_advise_on_silence(struct pace *p, struct line_pace *line, uint32_t there,
                                        uint32_t leaves, uint64_t silent_ms, uint64_t now_ms);
/* No other holder takes the upload. */
void pace_cancel_trial(struct pace *p, struct line_pace *line, uint64_t now_ms);

#endif

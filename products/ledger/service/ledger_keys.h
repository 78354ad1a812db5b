/* ledger_keys.h: which key signs a ledger's batches (docs/guide/run-a-ledger.md).
 *
 *     follower --(SequencerChanged names its key)--> standby --(its first batch)--> sequencer
 *
 * The log accepts a batch of the standby at any time, so this program signs one only once it has decided to
 * take over that very epoch (ledger_takeover.h).  A busy sequencer would win every race for the next batch.
 * It therefore pauses when it sees that the standby has tried. */
#ifndef DSDN_LEDGER_SERVICE_LEDGER_KEYS_H
#define DSDN_LEDGER_SERVICE_LEDGER_KEYS_H

#include "log/da.h"
#include "statemachine/engine.h"

struct ledger;

enum ledger_role { LEDGER_ROLE_UNKNOWN, LEDGER_FOLLOWER, LEDGER_STANDBY, LEDGER_SEQUENCER };

struct ledger_keys {
    enum ledger_role role; /* in the last turn */
    uint8_t standby[32];   /* likewise */
    bool was_sequencer;    /* in some state since the start */
    uint64_t tried_ms;     /* time of the standby's newest batch that was seen */
    uint64_t pause_end_ms; /* by clock_ticks */
};

/* Call it with every state of the log. */
void ledger_keys_note(struct ledger *l, const struct dsdn_state *s);
void ledger_keys_saw(struct ledger *l, const struct dsdn_da_height *height);
/* Fails if this process must end: its key was replaced and will not be the standby, or it cannot do what its
 * options ask. */
int ledger_keys_turn(struct ledger *l, struct dsdn_error *error);

/* Fails if this process lacks the module or the reading key that a takeover needs. */
int ledger_keys_check_module(const struct ledger *l, struct dsdn_error *error);
bool ledger_keys_may_sign(const void *self);
/* The key for a SequencerChanged in the batch after this state; NULL: none is due. */
const uint8_t *ledger_keys_due(const struct ledger *l, const struct dsdn_state *s);

#endif

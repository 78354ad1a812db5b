/* drill.h: a fallback layer that is needed once a year is tried in quiet times: one batch travels as in an
 * outage, certified and applied first, then brought to the primary, and the bytes that arrive there are
 * compared with those that were certified.
 *
 *     RESTS ──▶ CERTIFIES ──▶ BRINGS ──▶ RESTS        the caller makes the primary count as away in CERTIFIES
 *
 * A plain state machine: no clock, no socket.  What becomes of a drill hurts nobody: a batch that no layer
 * certifies goes to the primary as usual.  Where no layer answers when one is due it failed, and it begins as
 * soon as one does. */
#ifndef DSDN_SINKS_FALLBACK_DRILL_H
#define DSDN_SINKS_FALLBACK_DRILL_H

#include <stdbool.h>
#include <stdint.h>

#define DSDN_DRILL_NO_BATCH UINT64_MAX

enum dsdn_drill_phase { DSDN_DRILL_RESTS = 0, DSDN_DRILL_CERTIFIES, DSDN_DRILL_BRINGS };

struct dsdn_drill {
    uint64_t every_ms; /* between drills; 0: none */
    enum dsdn_drill_phase phase;
    uint64_t next_ms; /* not before */
    uint64_t begun_ms, sequence, certified_ms; /* of the one that runs; all of `told` is about those that have ended */
    bool differs;
    struct {
        uint64_t done, failed;           /* drills */
        uint64_t ended_ms;               /* the newest one: when (clock of the caller); 0: none yet */
        uint64_t sequence;               /* its batch; DSDN_DRILL_NO_BATCH: no layer answered */
        uint64_t certified_ms, total_ms; /* how long it took to be certified; and until the primary had it */
        const char *trouble;             /* NULL: it went well */
    } told;
};

struct dsdn_drill_facts {
    uint64_t now_ms;
    bool quiet;  /* the primary works, nothing waits, and one batch is ready that was not posted */
    bool layer;  /* a fallback layer answers */
    bool silent; /* the primary: this is no drill any more */
    uint64_t next, included; /* of the log: the next batch; the primary has those below */
    bool over;               /* everything goes to the primary again */
};

/* dsdn_drill_look: true when the phase is another one than before. */
bool dsdn_drill_look(struct dsdn_drill *d, const struct dsdn_drill_facts *facts);

/* dsdn_drill_saw tells that the primary has the drill's batch, and whether its bytes are those that were
 * certified. */
void dsdn_drill_saw(struct dsdn_drill *d, bool same);

#endif

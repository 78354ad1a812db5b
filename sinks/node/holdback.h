/* holdback.h: leaves that a node holds back for a few seconds, while the sequencer probes another holder of the same bytes
 * (docs/formats/transfer.md, "Holding a leaf back").
 *
 * GET and CHALLENGE for such a leaf are answered with BUSY, so clients wait and ask again; only the sequencer is served.  The limits
 * below keep it from using this to censor a file.
 * Chunks are matched by content, because anybody can declare the same content under another key. */
#ifndef DSDN_SINKS_NODE_HOLDBACK_H
#define DSDN_SINKS_NODE_HOLDBACK_H

#include "sinks/node/door.h"

#define DSDN_HOLDBACK_AT_ONCE  4u
#define DSDN_HOLDBACK_PAUSE_MS 45000u /* after a hold, no leaf of the same content is held back for this long */
#define DSDN_HOLDBACK_SLOTS    16u    /* holds that are running or in their pause */

/* Zeroed before the first use.  It belongs to the loop thread. */
struct dsdn_holdback {
    struct dsdn_held_leaf {
        uint8_t content[32], peer[32];
        uint32_t leaf;
        uint64_t end_ms, free_ms; /* of the hold, and of the pause after it */
    } slots[DSDN_HOLDBACK_SLOTS];
};

/* dsdn_holdback_judge follows dsdn_door_enter.  It carries out or refuses a HOLD, and sets the status of a request for a held leaf
 * to BUSY.  Other jobs are left alone.  node: this node's id.  now_ms: any clock that never steps back. */
void dsdn_holdback_judge(struct dsdn_holdback *h, const struct dsdn_state *s, const uint8_t node[32],
                         const struct dsdn_door_visit *visit, uint64_t now_ms, struct dsdn_job *job);

#endif

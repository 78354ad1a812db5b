/* message.h: what an owner and a node say about a tail, in the transfer protocol's TAIL frames
 * (docs/formats/tails.md).
 *
 * To a node a tail is a run of bytes, of which it keeps those from `start` to `end`.  Every answer gives
 * both, and every request can be repeated, so neither side needs to know what became of an earlier one. */
#ifndef DSDN_SINKS_TAILS_MESSAGE_H
#define DSDN_SINKS_TAILS_MESSAGE_H

#include "sinks/tails/tail.h"
#include "sinks/transfer/frame.h"

enum {
    TAIL_MARK_BYTES = 16,
    TAIL_PART_MAX = DSDN_LEAF_BYTES, /* bytes behind one request or answer */
    TAIL_ORPHAN_MS = 3600000, /* an answer to CREATE lists the ids of tails that were idle for so long */
};
#define TAIL_POSITION_MAX (UINT64_C(1) << 62)

enum tail_action {
    TAIL_CREATE = 1,
    TAIL_APPEND, /* first trims; without bytes it does nothing else */
    TAIL_FENCE,
    TAIL_READ,
    TAIL_DISCARD,
};

enum tail_result {
    TAIL_DONE,
    TAIL_ABSENT, /* it was never created, or is discarded, lost or damaged */
    TAIL_WAS_FENCED,
    TAIL_GAP, /* the position is outside what the node has */
    TAIL_NO_LEASE,
    TAIL_OWNER_FULL,
    TAIL_NODE_FULL,
    TAIL_DISK_FAILED,
    TAIL_RESULTS,
};

/* Where a tail begins.  Only its owner can make the mark, so a node cannot hide records by claiming a trim.
 */
struct tail_start {
    uint64_t position;
    uint8_t mark[TAIL_MARK_BYTES];
};

struct tail_ask {
    enum tail_action action;
    uint8_t id[TAIL_ID_BYTES];
    struct tail_start start; /* APPEND */
    uint64_t position;       /* APPEND, READ */
};

struct tail_answer {
    enum tail_result result;
    struct tail_start start;
    uint64_t end; /* all before it is synced */
};

void tail_ask_encode(const struct tail_ask *ask, uint8_t out[DSDN_TAIL_ASK_BYTES]);
void tail_answer_encode(const struct tail_answer *answer, uint8_t out[DSDN_TAIL_ANSWER_BYTES]);
/* False: it is malformed.  `len` is the number of bytes behind the request. */
bool tail_ask_decode(const uint8_t in[DSDN_TAIL_ASK_BYTES], size_t len, struct tail_ask *ask);
bool tail_answer_decode(const uint8_t in[DSDN_TAIL_ANSWER_BYTES], struct tail_answer *answer);

/* About a node: "it does not have the tail". */
const char *tail_result_text(enum tail_result result);

#endif

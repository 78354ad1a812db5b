/* away.h: the nodes that did not answer recently, each known by the first 8 bytes of its id.  For a minute a sender prefers others. */
#ifndef DSDN_SINKS_TRANSFER_AWAY_H
#define DSDN_SINKS_TRANSFER_AWAY_H

#include <stdbool.h>
#include <stdint.h>

enum { AWAY_NODES = 16 };

/* Starts zeroed. */
struct away_list {
    struct away {
        uint64_t node, until_ms;
    } nodes[AWAY_NODES]; /* the oldest is replaced */
    uint32_t cnt;
};

/* away_note records how a transfer to a node has ended: AGAIN and IO mean no answer, and success clears that. */
void away_note(struct away_list *list, uint64_t node, int code, uint64_t now_ms);
/* away_listed: it has not answered since, however long ago that was. */
bool away_listed(const struct away_list *list, uint64_t node);
bool away_avoided(const struct away_list *list, uint64_t node, uint64_t now_ms);

#endif

/* choice.h: which of the checkpoints that peers offer a node fetches, and for how long.  Nothing proves an offer's size in advance. */
#ifndef PHANTOM_NODE_CHOICE_H
#define PHANTOM_NODE_CHOICE_H

#include "adapters/p2p/checkpoint_exchange.h"

enum { PHANTOM_AVOIDED_MAX = 256 };

/* Peers whose offers are ignored for a time.  Zeroed, it is empty. */
struct phantom_avoided {
    struct phantom_avoided_peer {
        uint8_t key[32];
        uint64_t until_ms;
    } peers[PHANTOM_AVOIDED_MAX];
};

/* Notes an attempt that failed after spent_ms.  `wrong`: the peer sent a whole file, and it was not what the peer had offered. */
void phantom_choice_avoid(struct phantom_avoided *avoided, const uint8_t key[32], bool wrong, uint64_t spent_ms, uint64_t now_ms);

/* Chooses among the offers of at most `room` bytes, and sets task->source and task->checkpoint.  False: there is none. */
bool phantom_choice_make(const struct phantom_avoided *avoided, const struct checkpoint_survey *survey, uint64_t room, uint64_t now_ms,
                         struct checkpoint_task *task);

/* Whether a transfer that has brought so many bytes in spent_ms should end.  `batches` is the length of the shard's log. */
bool phantom_choice_is_too_slow(uint64_t bytes, uint64_t spent_ms, uint64_t batches);

#endif

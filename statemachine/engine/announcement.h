/* announcement.h: the built-in events that stop readers of older releases.  Only a sequencer may do that, so
 * in a user's transaction these events are as unknown as they are to them. */
#ifndef DSDN_STATEMACHINE_ENGINE_ANNOUNCEMENT_H
#define DSDN_STATEMACHINE_ENGINE_ANNOUNCEMENT_H

#include "statemachine/ledger.h"

static inline bool dsdn_is_announcement(const struct dsdn_catalogue *catalogue, uint16_t type)
{
    return (type == DSDN_TYPE_STRICT_ANNOUNCED || type == DSDN_TYPE_REFERENCES_ADOPTED ||
            type == DSDN_TYPE_APPROVERS_ADOPTED) &&
           dsdn_is_ledger(catalogue);
}

#endif

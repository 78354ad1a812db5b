/* announcement.h: the built-in event that stops readers of release 0.3.0.  Only a sequencer may do that, so
 * in a user's transaction the event is as unknown as it is to them. */
#ifndef DSDN_STATEMACHINE_ENGINE_ANNOUNCEMENT_H
#define DSDN_STATEMACHINE_ENGINE_ANNOUNCEMENT_H

#include "statemachine/ledger.h"

static inline bool dsdn_is_announcement(const struct dsdn_catalogue *catalogue, uint16_t type)
{
    return type == DSDN_TYPE_STRICT_ANNOUNCED && dsdn_is_ledger(catalogue);
}

#endif

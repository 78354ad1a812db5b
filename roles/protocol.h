/* protocol.h: the protocol versions on which daemons and commands work.
 *
 * The reducers keep the rules of every version, so any stored log replays.  Everything else is written for
 * DSDN_PROTOCOL_OLDEST_FULL and later versions.  A network below that is outdated: it serves reads, keeps its
 * stored data alive, and can upgrade. */
#ifndef DSDN_ROLES_PROTOCOL_H
#define DSDN_ROLES_PROTOCOL_H

#include "log/error.h"
#include "log/event.h"

#define DSDN_PROTOCOL_NEWEST      DSDN_PROTOCOL(8, 0, 0)
#define DSDN_PROTOCOL_OLDEST_FULL DSDN_PROTOCOL(7, 0, 0)

static inline bool dsdn_protocol_is_outdated(uint64_t version)
{
    return version < DSDN_PROTOCOL_OLDEST_FULL;
}

/* Refuses a write that an outdated network does not take.  No other place words this refusal. */
static inline int dsdn_protocol_require_full(uint64_t version, struct dsdn_error *error)
{
    if (!dsdn_protocol_is_outdated(version)) return DSDN_OK;
    return dsdn_fail(
        error, DSDN_E_USAGE,
        "this network runs protocol %u.%u.%u, and must upgrade to %u.0.0 or later first; until then you can read, pay rent, "
        "answer challenges and disputes, and vote on the upgrade (docs/guide/upgrade.md)",
        (unsigned)(version >> 32), (unsigned)(version >> 16 & 0xffff), (unsigned)(version & 0xffff),
        (unsigned)(DSDN_PROTOCOL_OLDEST_FULL >> 32));
}

/* Does a network of this version accept transactions with this event, which is a dsdn_EVENT_* number?  This
 * is the only list of what an outdated network takes.  It is no rule of the log, so forced inclusion does not
 * ask it. */
bool dsdn_protocol_takes(uint64_t version, uint32_t event);

static inline int dsdn_protocol_require_event(uint64_t version, uint32_t event, struct dsdn_error *error)
{
    return dsdn_protocol_takes(version, event) ? DSDN_OK : dsdn_protocol_require_full(version, error);
}

#endif

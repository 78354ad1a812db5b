/* upgrades.c: a program stops at a version that it does not know, and then no cancellation reaches the log.
 */
#include "sinks/safety/private.h"

#include "roles/amount.h"
#include "roles/dsdn.h"

#include <sys/param.h>

enum { NOTICE_MS = 86400000 };

static bool read_upgrade(struct dsdn_proposed event, struct dsdn_ev_upgrade_scheduled *e)
{
    const struct dsdn_event_desc *desc = &dsdn_event_table.events[dsdn_EVENT_upgrade_scheduled];
    return event.type == desc->type &&
           !dsdn_event_decode(desc, event.version, event.payload.bytes, (uint32_t)event.payload.len, e, NULL);
}

/* For how long a proposal that has passed has announced this upgrade. */
static uint64_t announced_ms(const struct dsdn_state *s, const struct dsdn_ev_upgrade_scheduled *e)
{
    const struct dsdn_table *t = &s->tables[dsdn_TABLE_proposal];
    uint64_t age = 0;
    for (uint32_t row = 0; row < t->row_end; row++) {
        struct dsdn_ev_upgrade_scheduled proposed;
        const struct dsdn_row_proposal *p = dsdn_table_live(t, row) ? dsdn_proposal_at(s, row) : NULL;
        if (p && p->status == DSDN_PROPOSAL_PASSED && read_upgrade(dsdn_proposal_action(p), &proposed) &&
            proposed.major == e->major && proposed.minor == e->minor && proposed.patch == e->patch &&
            proposed.height == e->height)
            age = MAX(age, dsdn_capped_sub(dsdn_head(s)->time_ms, p->created_ms));
    }
    return age;
}

int safety_check_upgrade(const struct safety *check, struct dsdn_proposed event, bool needs_vote,
                         struct dsdn_error *error)
{
    const struct dsdn_state *s = check->state;
    struct dsdn_ev_upgrade_scheduled e;
    if (!read_upgrade(event, &e)) return DSDN_OK;
    if (dsdn_catalogue_version(&dsdn_catalogue, DSDN_PROTOCOL(e.major, e.minor, e.patch), NULL))
        return dsdn_fail(
            error, DSDN_E_USAGE,
            "version %u.%u.%u is unsafe: this program does not know it, and the log stops for good "
            "if no release does. Check the number, or use the release that has it",
            e.major, e.minor, e.patch);
    if (!s)
        return dsdn_fail(error, DSDN_E_INCOMPLETE,
                         "only the log shows whether this upgrade has a day's notice; `dsdn send` checks it");
    uint64_t vote_ms = needs_vote ? dsdn_whole(DSDN_SETTING(s, vote_ms)) + dsdn_action_lock_ms(s, event) : 0;
    if (vote_ms >= NOTICE_MS ||
        dsdn_capped_add(announced_ms(s, &e), safety_time_until(check, e.height)) >= NOTICE_MS)
        return DSDN_OK;
    return dsdn_fail(
        error, DSDN_E_USAGE,
        "an upgrade is unsafe at less than a day's notice: every program that is not upgraded by then "
        "stops, and with the sequencer the log. Use --delay 7d");
}

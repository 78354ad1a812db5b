#include "roles/authority/rotation.h"

#include "roles/committee/committee.h"
#include "roles/committee/rotation.h"
#include "statemachine/clock.h"

enum { STATE_PENDING = 0, STATE_HANDOFF = 2, METHOD_ROTATION = 2, MEMBER_LEN = 98 };
/* Without a new header by then the primary stands still: the call lapses, and comes again with its deadline. */
enum { CALL_MS = 60000 };
enum { TOLERANT_SEATS = 4 }; /* the smallest drawn committee that signs without one member */

static bool say(struct dsdn_rotation *out, int event, const void *fields)
{
    out->event = (uint16_t)event;
    return !dsdn_event_encode(&dsdn_event_table.events[event], 1, fields, out->payload, sizeof out->payload,
                              &out->len, NULL);
}

static const struct dsdn_sys_row_committee *committee_of(const struct dsdn_state *s, uint64_t epoch)
{
    uint32_t row = dsdn_committee_find(s, epoch);
    return row == DSDN_NO_ROW ? NULL : dsdn_sys_committee_at(s, row);
}

/* Its members have a quarter of the window to learn of it. */
static bool say_started(const struct dsdn_state *s, uint64_t time_ms, struct dsdn_rotation *out)
{
    uint64_t from = dsdn_head(s)->authority_epoch,
             start = dsdn_time_after(time_ms, DSDN_SETTING(s, handoff_ms) / 4);
    struct dsdn_ev_committee_handoff_started e = {.from_epoch = from,
                                                  .to_epoch = from + 1,
                                                  .start = start,
                                                  .end = dsdn_time_after(start, DSDN_SETTING(s, handoff_ms))};
    return say(out, dsdn_EVENT_committee_handoff_started, &e);
}

static bool say_formed(const struct dsdn_state *s, const struct dsdn_row_ceremony *ceremony, uint64_t time_ms,
                       struct dsdn_rotation *out)
{
    uint8_t members[DSDN_SEATS_MOST * MEMBER_LEN], *at = members;
    struct dsdn_dealers m;
    dsdn_committee_dealers(s, &m);
    for (uint32_t i = 0; i < m.cnt; i++, at += MEMBER_LEN) {
        const struct dsdn_row_dealer *d = dsdn_dealer_at(s, m.row[i]);
        memcpy(at, d->coordinator_id, 32);
        memcpy(at + 32, d->validator_id, 32);
        memcpy(at + 64, d->share_public, 32);
        dsdn_store16(at + 96, m.id[i]);
    }
    struct dsdn_ev_committee_formed e = {.epoch = ceremony->epoch,
                                         .members = {members, m.cnt, m.cnt * MEMBER_LEN},
                                         .threshold = m.threshold,
                                         .group_public = ceremony->group_public,
                                         .epoch_start = time_ms,
                                         .duration_s = (uint32_t)(DSDN_SETTING(s, committee_epoch_ms) / 1000),
                                         .method = METHOD_ROTATION,
                                         .seed = ceremony->seed};
    return say(out, dsdn_EVENT_committee_formed, &e);
}

/* A committee of three stops with any one member.  While there is a fourth candidate, such a result is left to expire and the draw
 * is repeated: always if that candidate registered too late, and for a limited time if it was drawn and did not take part. */
static bool awaits_fourth_member(const struct dsdn_state *s, const struct dsdn_row_ceremony *ceremony, uint64_t time_ms)
{
    struct dsdn_drawn candidates[DSDN_DEALERS_MOST];
    struct dsdn_dealers members;
    dsdn_committee_dealers(s, &members);
    if (members.cnt >= TOLERANT_SEATS || DSDN_SETTING(s, committee_seats) < TOLERANT_SEATS ||
        dsdn_committee_draw(s, ceremony->seed, time_ms, candidates) < TOLERANT_SEATS)
        return false;
    static const uint8_t fourth_place[2] = {0, TOLERANT_SEATS - 1};
    int64_t epoch_ms = DSDN_SETTING(s, committee_epoch_ms), overdue_ms = DSDN_SETTING(s, authority_timeout_ms);
    return dsdn_dealer_find(s, fourth_place) == DSDN_NO_ROW ||
           time_ms < dsdn_time_after(dsdn_committee_epoch_end(s), (epoch_ms < overdue_ms ? epoch_ms : overdue_ms) / 2);
}

static bool lapsed(const struct dsdn_state *s, const struct dsdn_row_ceremony *ceremony, uint64_t time_ms)
{
    if (!ceremony || ceremony->state != DSDN_CEREMONY_CALLED) return false;
    uint64_t called_ms = ceremony->due_ms - (uint64_t)DSDN_SETTING(s, ceremony_ms);
    return time_ms <= dsdn_head(s)->time_ms || dsdn_clock_at(s, time_ms) - called_ms > CALL_MS;
}

bool dsdn_rotation_plan(const struct dsdn_state *s, uint64_t time_ms, struct dsdn_rotation *out)
{
    uint64_t epoch = dsdn_head(s)->authority_epoch;
    const struct dsdn_sys_row_committee *present = committee_of(s, epoch), *next = committee_of(s, epoch + 1);
    const struct dsdn_row_ceremony *ceremony = dsdn_committee_ceremony(s);
    out->len = 0;
    if (present && present->method == METHOD_ROTATION && !present->completed) {
        struct dsdn_ev_committee_handoff_completed e = {.to_epoch = epoch};
        return say(out, dsdn_EVENT_committee_handoff_completed, &e);
    }
    if (next && next->method == METHOD_ROTATION && next->state == STATE_PENDING)
        return say_started(s, time_ms, out);
    if (!DSDN_SETTING(s, rotation) || (next && next->state == STATE_HANDOFF && next->handoff_end > time_ms))
        return false;
    if (ceremony && ceremony->epoch == epoch + 1 && ceremony->state != DSDN_CEREMONY_CALLED)
        return ceremony->state == DSDN_CEREMONY_DONE &&
               !(next && dsdn_equal32(next->group_public, ceremony->group_public)) &&
               !awaits_fourth_member(s, ceremony, time_ms) && say_formed(s, ceremony, time_ms, out);
    struct dsdn_ev_dkg_started e = {.epoch = epoch + 1};
    bool early = ceremony && ceremony->epoch == epoch + 1 && ceremony->early;
    return (early || time_ms >= dsdn_committee_epoch_end(s)) && !lapsed(s, ceremony, time_ms) &&
           say(out, dsdn_EVENT_dkg_started, &e);
}

bool dsdn_rotation_draws(const struct dsdn_state *s, uint64_t time_ms)
{
    struct dsdn_rotation next;
    return DSDN_SETTING(s, rotation) && dsdn_rotation_plan(s, time_ms, &next) &&
           next.event == dsdn_EVENT_dkg_started;
}

#include "roles/committee/early.h"

#include "roles/blame.h"
#include "roles/committee/committee.h"
#include "roles/committee/queries.h"
#include "roles/rules.h"

enum { STATE_PENDING = 0 };

void dsdn_current_seats(struct dsdn_walk *w, const struct dsdn_state *s)
{
    uint8_t prefix[8];
    dsdn_store64_be(prefix, dsdn_head(s)->authority_epoch);
    dsdn_walk_begin(w, &s->tables[dsdn_sys_TABLE_committee_member], 0, prefix, sizeof prefix);
}

static uint32_t seat_of(const struct dsdn_state *s, const uint8_t coordinator[32])
{
    struct dsdn_walk w;
    dsdn_current_seats(&w, s);
    for (uint32_t row; (row = dsdn_walk_next(&w)) != DSDN_NO_ROW;)
        if (dsdn_equal32(dsdn_sys_committee_member_at(s, row)->coordinator_id, coordinator)) return row;
    return DSDN_NO_ROW;
}

/* A request counts for as long as calls must be apart, so none counts for two calls. */
static bool is_recent(const struct dsdn_state *s, uint64_t then_ms, uint64_t time_ms)
{
    return then_ms && time_ms < dsdn_time_after(then_ms, DSDN_SETTING(s, ceremony_ms) / 2);
}

/* A regular ceremony is never replaced, or a member could fall silent to undo its draw. */
static bool is_open(const struct dsdn_row_ceremony *ceremony, uint64_t epoch)
{
    if (!ceremony || ceremony->epoch != epoch) return false;
    return !ceremony->early ||
           (ceremony->state > DSDN_CEREMONY_CALLED && ceremony->state < DSDN_CEREMONY_DONE);
}

dsdn_outcome dsdn_early_refusal(const struct dsdn_state *s, const uint8_t coordinator[32], uint64_t time_ms)
{
    uint64_t epoch = dsdn_head(s)->authority_epoch;
    uint32_t seat = seat_of(s, coordinator), current = dsdn_committee_find(s, epoch);
    if (!dsdn_state_rule(s, ceremonies_can_be_early)) return DSDN_UNMET(EPOCH_LASTS);
    if (!DSDN_SETTING(s, rotation)) return DSDN_UNMET(ROTATION_OFF);
    if (seat == DSDN_NO_ROW || current == DSDN_NO_ROW) return DSDN_RESULT(NOT_AUTHORISED);
    if (is_open(dsdn_committee_ceremony(s), epoch + 1)) return DSDN_UNMET(CEREMONY_OPEN);
    uint32_t row = dsdn_committee_find(s, epoch + 1);
    const struct dsdn_sys_row_committee *next = row == DSDN_NO_ROW ? NULL : dsdn_sys_committee_at(s, row);
    if (next && (next->state == STATE_PENDING || next->handoff_end > time_ms))
        return DSDN_UNMET(HANDOFF_OPEN);
    /* Otherwise each early ceremony could follow the last, and the regular draw would never come. */
    if (time_ms >= dsdn_committee_epoch_end(s)) return DSDN_RESULT(LIMIT);
    if (is_recent(s, dsdn_sys_committee_at(s, current)->called_ms, time_ms))
        return DSDN_RESULT_BY(s, LIMIT, dsdn_sys_committee_at(s, current)->called_ms);
    if (is_recent(s, dsdn_sys_committee_member_at(s, seat)->requested_ms, time_ms))
        return DSDN_RESULT(NO_EFFECT);
    return DSDN_RESULT(OK);
}

dsdn_outcome dsdn_reduce_ceremony_requested(struct dsdn_context *c,
                                            const struct dsdn_ev_ceremony_requested *e)
{
    struct dsdn_state *s = c->state;
    if (e->epoch != dsdn_head(s)->authority_epoch + 1) return DSDN_UNMET(COMMITTEE_EPOCH);
    dsdn_outcome refused = dsdn_early_refusal(s, c->author, c->time_ms);
    if (refused) return refused;

    struct dsdn_walk w;
    uint32_t requests = 0, current = dsdn_committee_find(s, e->epoch - 1);
    dsdn_sys_committee_member_edit(s, seat_of(s, c->author))->requested_ms = c->time_ms;
    dsdn_current_seats(&w, s);
    for (uint32_t row; (row = dsdn_walk_next(&w)) != DSDN_NO_ROW;)
        requests += is_recent(s, dsdn_sys_committee_member_at(s, row)->requested_ms, c->time_ms);
    if (requests >= dsdn_sys_committee_at(s, current)->threshold) {
        dsdn_sys_committee_edit(s, current)->called_ms = c->time_ms;
        dsdn_early_call(c);
    }
    return DSDN_RESULT(OK);
}

bool dsdn_early_useful(const struct dsdn_state *s, const uint8_t coordinator[32], uint64_t time_ms,
                       dsdn_responds_fn *responds, void *self)
{
    struct dsdn_drawn drawn[DSDN_DEALERS_MOST];
    struct dsdn_committee_key current = {0};
    const struct dsdn_sys_row_head *head = dsdn_head(s);
    if (dsdn_early_refusal(s, coordinator, time_ms)) return false;
    uint32_t cnt =
        dsdn_early_draw(s, head->authority, head->has_primary ? head->origin_time : time_ms, drawn);
    uint32_t members = 0, newcomers = 0, seated = 0;
    for (uint32_t i = 0; i < cnt; i++) {
        bool sits = seat_of(s, drawn[i].coordinator) != DSDN_NO_ROW;
        seated += sits;
        if (members == dsdn_early_seats(s) || !responds(self, drawn[i].coordinator)) continue;
        members++;
        newcomers += !sits;
    }
    dsdn_committee_signs(s, head->authority_epoch, time_ms, &current);
    if (members >= DSDN_TOLERANT_SEATS) return newcomers || seated < current.seats;
    return newcomers && members >= DSDN_SEATS_LEAST && members == dsdn_early_seats(s);
}

/* bail.c: seats whose members can be brought to account, and the stake that answers for them
 * (docs/rules/disputes.md, "Who answers"). */
#include "roles/committee/committee.h"
#include "roles/committee/queries.h"
#include "statemachine/clock.h"
#include "roles/chain/queries.h"

enum { METHOD_GENESIS = 0, METHOD_ROTATION = 2, METHOD_TAKEOVER = 3, STATE_REPLACED = 3 };

/* Did its validators agree to stand behind it?  Those of a genesis and those who were drawn did; whom an
 * authority or a quorum names was not asked. */
static bool backed(const struct dsdn_state *s, uint32_t committee)
{
    uint8_t method = dsdn_sys_committee_at(s, committee)->method;
    return method == METHOD_GENESIS || method == METHOD_ROTATION;
}

bool dsdn_committee_seat(const struct dsdn_state *s, uint64_t epoch, uint16_t share_index,
                         struct dsdn_committee_seat *out)
{
    uint32_t committee = dsdn_committee_find(s, epoch);
    struct dsdn_walk w;
    uint8_t prefix[8];
    if (committee == DSDN_NO_ROW) return false;
    dsdn_committee_signs(s, epoch, 0, &out->committee);
    dsdn_store64_be(prefix, epoch);
    dsdn_walk_begin(&w, &s->tables[dsdn_sys_TABLE_committee_member], 0, prefix, sizeof prefix);
    for (uint32_t row; (row = dsdn_walk_next(&w)) != DSDN_NO_ROW;) {
        const struct dsdn_sys_row_committee_member *seat = dsdn_sys_committee_member_at(s, row);
        if (seat->share_index != share_index) continue;
        out->coordinator = seat->coordinator_id;
        out->share = seat->share_public;
        out->validator = backed(s, committee) ? seat->validator_id : NULL;
        return true;
    }
    return false;
}

bool dsdn_committee_bound(const struct dsdn_state *s, const uint8_t validator[32])
{
    const struct dsdn_table *t = &s->tables[dsdn_sys_TABLE_committee_member];
    for (uint32_t row = 0; dsdn_committee_judged(s) && row < t->row_end; row++) {
        if (!dsdn_table_live(t, row)) continue;
        const struct dsdn_sys_row_committee_member *seat = dsdn_sys_committee_member_at(s, row);
        if (!dsdn_equal32(seat->validator_id, validator)) continue;
        uint32_t committee = dsdn_committee_find(s, dsdn_load64_be(seat->epoch));
        if (committee != DSDN_NO_ROW && backed(s, committee)) return true;
    }
    return false;
}

uint32_t dsdn_committee_resigned(const struct dsdn_state *s)
{
    uint64_t epoch = dsdn_head(s)->authority_epoch, least = (uint64_t)DSDN_SETTING(s, stake_min_validator);
    uint32_t committee = dsdn_committee_find(s, epoch), cnt = 0;
    if (!dsdn_state_v3(s) || !dsdn_committee_judged(s) || committee == DSDN_NO_ROW || !backed(s, committee)) return 0;
    struct dsdn_walk w;
    uint8_t prefix[8];
    dsdn_store64_be(prefix, epoch);
    dsdn_walk_begin(&w, &s->tables[dsdn_sys_TABLE_committee_member], 0, prefix, sizeof prefix);
    for (uint32_t row; (row = dsdn_walk_next(&w)) != DSDN_NO_ROW;) {
        const uint8_t *validator = dsdn_sys_committee_member_at(s, row)->validator_id;
        cnt += dsdn_stake_of(s, validator, validator, DSDN_NODE_ROLE_VALIDATOR) < least;
    }
    return cnt;
}

static void end_at(struct dsdn_context *c, uint64_t epoch, uint64_t end_ms)
{
    struct dsdn_state *s = c->state;
    uint32_t row = dsdn_committee_find(s, epoch);
    uint8_t subject[8];
    if (row == DSDN_NO_ROW) return;
    bool answers = dsdn_committee_judged(s) && backed(s, row);
    dsdn_store64_be(subject, epoch);
    dsdn_deadline_set(c, answers ? DSDN_CLOCK_OBJECTION : DSDN_CLOCK_TIME,
                      answers ? dsdn_time_after(dsdn_clock_at(s, end_ms), DSDN_SETTING(s, unbonding_ms)) : end_ms,
                      DSDN_DEADLINE_committee_end, subject, sizeof subject);
}

/* A committee that took over and did not say so has left the one before without an end.  Nobody else gives it
 * one, and its validators would never have their stake back. */
static void end_before(struct dsdn_context *c, uint64_t epoch, uint64_t end_ms)
{
    const struct dsdn_state *s = c->state;
    uint32_t row = dsdn_committee_find(s, epoch);
    if (row == DSDN_NO_ROW || !dsdn_committee_judged(s)) return;
    const struct dsdn_sys_row_committee *committee = dsdn_sys_committee_at(s, row);
    if (!committee->completed && committee->method != METHOD_TAKEOVER) end_at(c, epoch - 1, end_ms);
}

void dsdn_committee_retire(struct dsdn_context *c, uint64_t epoch, uint64_t end_ms)
{
    end_before(c, epoch, end_ms);
    end_at(c, epoch, end_ms);
}

void dsdn_committee_depose(struct dsdn_context *c, uint64_t epoch)
{
    struct dsdn_state *s = c->state;
    uint32_t row = dsdn_committee_find(s, epoch);
    end_before(c, epoch, c->time_ms);
    if (row == DSDN_NO_ROW || !dsdn_committee_judged(s) || !backed(s, row)) {
        dsdn_committee_erase(s, epoch);
        return;
    }
    dsdn_sys_committee_edit(s, row)->state = STATE_REPLACED;
    end_at(c, epoch, c->time_ms);
}

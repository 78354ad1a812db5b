/* upgrade.c: scheduled protocol versions (docs/reference/events.md, family upgrade).  The engine activates
 * due rows at the start of a batch: by da_origin.height, on a network without a primary by batch sequence. */
#include "roles/amount.h"
#include "roles/duty/queries.h"
#include "roles/governance/effects.h"
#include "roles/governance/queries.h"
#include "roles/system/notice.h"
#include "roles/system/queries.h"

/* Versions that wait at once; more are refused with LIMIT. */
enum { SCHEDULED_MAX = 16 };

static void upgrade_key(uint8_t key[16], uint64_t height, uint64_t version)
{
    dsdn_store64_be(key, height);
    dsdn_store64_be(key + 8, version);
}

/* Later heights bring higher versions: no activation lowers the version, and each version waits once. */
static bool in_order(const struct dsdn_state *s, uint64_t height, uint64_t version)
{
    struct dsdn_walk w;
    dsdn_walk_begin(&w, &s->tables[dsdn_sys_TABLE_upgrade], 0, NULL, 0);
    for (uint32_t row; (row = dsdn_walk_next(&w)) != DSDN_NO_ROW;) {
        const struct dsdn_sys_row_upgrade *u = dsdn_sys_upgrade_at(s, row);
        uint64_t other_height = dsdn_load64_be(u->height), other_version = dsdn_load64_be(u->version);
        bool above = height > other_height && version > other_version;
        bool below = height < other_height && version < other_version;
        if (!above && !below) return false;
    }
    return true;
}

/* Checks the event as if it named the height `active`. */
static dsdn_outcome schedule_refusal(const struct dsdn_state *s, const struct dsdn_ev_upgrade_scheduled *e, uint64_t active,
                                     uint64_t height)
{
    uint64_t version = DSDN_PROTOCOL(e->major, e->minor, e->patch);
    if (version <= dsdn_head(s)->version) return DSDN_UNMET(VERSION_NOT_NEWER);
    if (active <= height) return DSDN_UNMET(HEIGHT_PAST);
    uint8_t key[16];
    upgrade_key(key, active, version);
    uint32_t row = dsdn_sys_upgrade_find(s, key);
    if (row != DSDN_NO_ROW)
        return dsdn_equal32(dsdn_sys_upgrade_at(s, row)->migration, e->migration) ? DSDN_RESULT(NO_EFFECT)
                                                                                  : DSDN_RESULT(CONFLICT);
    if (!in_order(s, active, version)) return DSDN_UNMET(UPGRADE_ORDER);
    return s->tables[dsdn_sys_TABLE_upgrade].live_cnt >= SCHEDULED_MAX ? DSDN_RESULT(LIMIT) : DSDN_RESULT(OK);
}

/* Nobody knows when a proposal will be executed, so a height that has passed by then means the next one. */
static uint64_t postponed(const struct dsdn_ev_upgrade_scheduled *e, uint64_t height)
{
    return e->height > height ? e->height : dsdn_capped_add(height, 1);
}

dsdn_outcome dsdn_upgrade_refusal(const struct dsdn_state *s, const struct dsdn_ev_upgrade_scheduled *e, uint64_t height)
{
    return schedule_refusal(s, e, postponed(e, height), height);
}

dsdn_outcome dsdn_reduce_upgrade_scheduled(struct dsdn_context *c, const struct dsdn_ev_upgrade_scheduled *e)
{
    struct dsdn_state *s = c->state;
    uint32_t proposal;
    dsdn_outcome outcome = dsdn_governed(c, &e->approvals, &proposal);
    if (outcome) return outcome;
    uint64_t version = DSDN_PROTOCOL(e->major, e->minor, e->patch), height = dsdn_parameter_height(c);
    uint64_t active = proposal == DSDN_NO_ROW ? e->height : postponed(e, height);
    outcome = schedule_refusal(s, e, active, height);
    if (outcome) return outcome;
    if (dsdn_governance_mode(s) != DSDN_MODE_BOOTSTRAP && !dsdn_version_known(s, version)) return DSDN_UNMET(UPGRADE_NOT_KNOWN);

    uint8_t key[16];
    upgrade_key(key, active, version);
    memcpy(dsdn_sys_upgrade_edit(s, dsdn_sys_upgrade_insert(s, key))->migration, e->migration, 32);
    return dsdn_governed_end(c, proposal, DSDN_RESULT(OK));
}

dsdn_outcome dsdn_reduce_upgrade_cancelled(struct dsdn_context *c, const struct dsdn_ev_upgrade_cancelled *e)
{
    uint32_t proposal;
    dsdn_outcome allowed = dsdn_governed(c, &e->approvals, &proposal);
    if (allowed) return allowed;
    uint8_t key[16];
    upgrade_key(key, e->height, DSDN_PROTOCOL(e->major, e->minor, e->patch));
    uint32_t row = dsdn_sys_upgrade_find(c->state, key);
    if (row == DSDN_NO_ROW) return DSDN_UNMET(UPGRADE_UNKNOWN);
    dsdn_sys_upgrade_erase(c->state, row);
    return dsdn_governed_end(c, proposal, DSDN_RESULT(OK));
}

/* Without founders nobody can schedule a version before 4.0.0, so the sequencer may.  Each version of the event names one protocol
 * version: a program that does not know that protocol does not know the event, and cannot give it a different outcome. */
dsdn_outcome dsdn_reduce_upgrade_adopted(struct dsdn_context *c, const struct dsdn_ev_upgrade_adopted *e)
{
    struct dsdn_state *s = c->state;
    uint64_t version = DSDN_PROTOCOL(e->major, 0, 0);
    if (dsdn_head(s)->founder_m) return DSDN_RESULT(NOT_AUTHORISED);
    if (e->major != c->event_version + 2) return DSDN_UNMET(UPGRADE_UNKNOWN);
    if (c->version >= version || s->tables[dsdn_sys_TABLE_upgrade].live_cnt) return DSDN_RESULT(NO_EFFECT);

    uint8_t key[16];
    upgrade_key(key, dsdn_parameter_height(c) + 1, version);
    dsdn_sys_upgrade_insert(s, key);
    return DSDN_RESULT(OK);
}

#include "apps/dsdn/drift_report.h"

#include "roles/amount.h"
#include "roles/governance/queries.h"
#include "roles/system/notice.h"
#include "services/host/block_time.h"
#include "sinks/safety/drift.h"
#include "statemachine/clock.h"
#include "statemachine/partial.h"

#include <inttypes.h>

enum { HOUR_MS = 3600000, TEXT_CAP = 256 };

struct advice {
    const struct report *r;
    struct safety check;
    const char *verb; /* of dsdn-validator */
    char reason[TEXT_CAP], command[TEXT_CAP];
    bool given;
};

static void give(struct advice *a)
{
    a->given = true;
    fprintf(a->r->out, "%s:\n    %s\n", a->reason,
            *a->command ? a->command : "It cannot be moved. Tell those whom it affects.");
    dsdn_text_open(a->r->json, '{');
    dsdn_text_member_string(a->r->json, "reason", a->reason);
    if (*a->command) dsdn_text_member_string(a->r->json, "command", a->command);
    dsdn_text_close(a->r->json, '}');
    *a->command = 0;
}

static void advise_early(struct advice *a, const struct planned_change *plan)
{
    const struct dsdn_state *s = a->check.state;
    const struct dsdn_table *changes = dsdn_table_whole(s, dsdn_sys_TABLE_pending_param),
                            *upgrades = dsdn_table_whole(s, dsdn_sys_TABLE_upgrade);
    char early[REPORT_DURATION_LEN], version[24];
    uint64_t hours = dsdn_capped_sub(plan->time_ms, a->r->now_ms) / HOUR_MS + 1;
    (void)report_duration(NULL, plan->time_ms - drift_arrival_ms(&a->check, plan->height), early);
    for (uint32_t row = 0; row < changes->row_end; row++) {
        if (!dsdn_table_live(changes, row)) continue;
        const struct dsdn_sys_row_pending_param *p = dsdn_sys_pending_param_at(s, row);
        const struct dsdn_parameter_desc *rule = dsdn_parameter_find(p->name, p->name_len);
        if (dsdn_load64_be(p->effective) != plan->height) continue;
        (void)snprintf(a->reason, TEXT_CAP, "The change of %s would arrive %s early",
                       rule ? rule->name : "a parameter", early);
        if (rule && dsdn_parameter_guarded(rule)) { /* its notice begins again */
            uint64_t least =
                dsdn_mul_div_up(dsdn_parameter_wait(s, rule, p->value), a->check.block_ms, HOUR_MS) + 1;
            (void)snprintf(a->command, TEXT_CAP,
                           "dsdn-validator %s parameter %s %" PRId64 " --delay %" PRIu64 "h", a->verb,
                           rule->name, p->value, hours > least ? hours : least);
        }
        give(a);
    }
    for (uint32_t row = 0; row < upgrades->row_end; row++) {
        if (!dsdn_table_live(upgrades, row) ||
            dsdn_load64_be(dsdn_sys_upgrade_at(s, row)->height) != plan->height)
            continue;
        uint64_t v = dsdn_load64_be(dsdn_sys_upgrade_at(s, row)->version);
        (void)snprintf(version, sizeof version, "%u.%u.%u", (uint16_t)(v >> 32), (uint16_t)(v >> 16),
                       (uint16_t)v);
        (void)snprintf(a->reason, TEXT_CAP, "Protocol %s would arrive %s early", version, early);
        (void)snprintf(a->command, TEXT_CAP, "dsdn-validator %s cancel-upgrade %s", a->verb, version);
        give(a);
        (void)snprintf(a->reason, TEXT_CAP, "Once it is cancelled, schedule it again");
        (void)snprintf(a->command, TEXT_CAP, "dsdn-validator %s upgrade %s --delay %" PRIu64 "h", a->verb,
                       version, hours);
        give(a);
    }
}

static void advise_period(struct advice *a, const struct drift *d)
{
    char lasts[REPORT_DURATION_LEN], meant[REPORT_DURATION_LEN];
    const char *name = dsdn_parameters[d->parameter].name;
    (void)snprintf(a->reason, TEXT_CAP, "%s lasts %s instead of %s", name,
                   report_duration(NULL, d->lasts_ms, lasts), report_duration(NULL, d->meant_ms, meant));
    (void)snprintf(a->command, TEXT_CAP, "dsdn-validator %s parameter %s %" PRIu64, a->verb, name,
                   d->heights);
    give(a);
}

bool drift_report(const struct report *r, const struct follower *f, const struct network_view *v)
{
    struct advice a = {.r = r,
                       .check = {&f->genesis.event, r->state, .block_ms = follower_block_time(f)},
                       .verb = dsdn_governance_mode(r->state) == DSDN_MODE_BOOTSTRAP ? "decide" : "propose"};
    struct drift periods[DRIFT_PERIODS];
    if (!a.check.block_ms) return false;
    fprintf(r->out, "\nblock time    %" PRIu64 " ms\n", a.check.block_ms);
    dsdn_text_member_u64(r->json, "block_ms", a.check.block_ms);
    report_open_list(r, "drift");
    for (const struct planned_change *p = v->plans; p < v->plans + v->plan_cnt; p++)
        if (drift_is_early(&a.check, p->height, p->time_ms)) advise_early(&a, p);
    for (uint32_t i = 0, cnt = drift_periods(&a.check, periods); i < cnt; i++) advise_period(&a, &periods[i]);
    dsdn_text_close(r->json, ']');
    return a.given;
}

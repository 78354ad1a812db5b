#include "views/tiers/account.h"

#include "roles/amount.h"

#include <sys/param.h>

#define GIB_MONTH_MS (UINT64_C(2592000000) << 30) /* what storage_price pays for */

enum { WHOLE_BPS = 10000 };

void tier_account_settle(struct tier_account *a, const struct tier_clock *clock)
{
    const struct tier_totals before = a->settled, now = clock->totals;
    uint64_t elapsed_ms = now.elapsed_ms - before.elapsed_ms;
    a->settled = now;
    if (!a->stock.bytes) return;
    a->level.covered_ms += elapsed_ms;
    a->byte_price_ms += (now.price_ms - before.price_ms) * a->stock.bytes;
    if (a->stock.unreadable)
        a->incident.unreadable_ms += elapsed_ms;
    else
        a->level.unseen_ms += now.unseen_ms - before.unseen_ms;
}

/* ---- incidents ---- */

void tier_account_note_recovery(struct tier_account *a, const struct tier_clock *clock, uint64_t since_ms)
{
    uint64_t earliest_ms = dsdn_capped_sub(clock->start_ms, TIER_LOOKBACK_MS);
    if (clock->now_ms < clock->start_ms) return;
    a->level.lacks_history |= since_ms == clock->first_ms && since_ms > earliest_ms;
    a->incident.recovery_ms = MAX(a->incident.recovery_ms, clock->now_ms - MAX(since_ms, earliest_ms));
}

void tier_account_note_event(struct tier_account *a, const struct tier_clock *clock,
                             struct incident_event event)
{
    struct incident *i = &a->incident;
    if (clock->now_ms < clock->start_ms) return;
    if (i->event_cnt && i->events[MIN(i->event_cnt, INCIDENT_EVENTS_LISTED) - 1].ordinal == event.ordinal)
        return;
    i->events[MIN(i->event_cnt, INCIDENT_EVENTS_LISTED - 1)] = event;
    i->event_cnt++;
}

static bool is_milder(const struct incident *a, const struct incident *b)
{
    return a->unreadable_ms != b->unreadable_ms ? a->unreadable_ms < b->unreadable_ms
                                                : a->recovery_ms < b->recovery_ms;
}

static void add_incident(struct tier_level *l, const struct incident *incident)
{
    l->incident_cnt++;
    l->unreadable_ms += incident->unreadable_ms;
    l->recovery_ms = MAX(l->recovery_ms, incident->recovery_ms);
    if (l->listed_cnt == INCIDENTS_LISTED) {
        uint32_t mildest = 0;
        for (uint32_t i = 1; i < l->listed_cnt; i++)
            if (is_milder(&l->incidents[i], &l->incidents[mildest])) mildest = i;
        if (!is_milder(&l->incidents[mildest], incident)) return;
        memmove(l->incidents + mildest, l->incidents + mildest + 1,
                (--l->listed_cnt - mildest) * sizeof *incident);
    }
    l->incidents[l->listed_cnt++] = *incident;
}

void tier_account_review(struct tier_account *a, const struct tier_clock *clock)
{
    if (a->in_incident == (a->stock.failing != 0)) return;
    a->in_incident = !a->in_incident;
    if (a->in_incident) {
        a->incident.start_ms = MAX(clock->now_ms, clock->start_ms);
        return;
    }
    a->incident.end_ms = clock->now_ms;
    if (clock->now_ms >= clock->start_ms) add_incident(&a->level, &a->incident);
    a->incident = (struct incident){0};
}

/* ---- the period ---- */

/* A period that goes on is breached only if the rest of it cannot make up for that. */
static enum tier_verdict judge(const struct tier_level *l, const struct tier_terms *terms,
                               const struct tier_clock *clock)
{
    uint64_t rest_ms = clock->end_ms - clock->now_ms,
             missed_ms = dsdn_capped_sub(clock->first_ms, clock->start_ms);
    uint64_t allowed_ms =
        dsdn_bps_of(l->covered_ms + rest_ms + missed_ms, WHOLE_BPS - (uint64_t)terms->availability_bps);
    if (l->unreadable_ms > allowed_ms || l->recovery_ms > terms->rto_ms) return LEVEL_BREACHED;
    if (rest_ms) return LEVEL_OPEN;
    return l->lacks_history || !l->covered_ms || l->unreadable_ms + l->unseen_ms > allowed_ms ? LEVEL_UNKNOWN
                                                                                              : LEVEL_MET;
}

void tier_account_conclude(struct tier_account *a, const struct tier_clock *clock)
{
    struct tier_level *l = &a->level;
    tier_account_settle(a, clock);
    if (a->in_incident) add_incident(l, &a->incident);
    l->lacks_history |= clock->first_ms > clock->start_ms;
    l->uncovered_bytes = a->stock.uncovered_bytes;
    l->rent = (uint64_t)MIN(a->byte_price_ms / GIB_MONTH_MS, UINT64_MAX);
    l->verdict = judge(l, &tier_terms[a->tier], clock);
    l->credit = l->verdict == LEVEL_BREACHED ? dsdn_bps_of(l->rent, tier_terms[a->tier].credit_bps) : 0;
}

void tier_account_restart(struct tier_account *a, const struct tier_clock *clock)
{
    *a = (struct tier_account){.tier = a->tier, .stock = a->stock, .settled = clock->totals};
    tier_account_review(a, clock);
}

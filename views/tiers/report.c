/* report.c: service levels as text and JSON. */
#include "views/tiers/level.h"

#include "roles/amount.h"
#include "roles/events.h"
#include "views/amounts.h"
#include "views/tokens.h"

enum { WHOLE_PPM = 1000000, PPM_PLACES = 4, BPS_PLACES = 2 }; /* places of a percentage */

const char *tier_terms_text(report_words *words, uint8_t tier, char out[TIER_TERMS_LEN])
{
    const struct tier_terms *terms = &tier_terms[tier];
    const struct report r = {.words = words};
    char percent[AMOUNT_TEXT_LEN], rpo[REPORT_DURATION_LEN], rto[REPORT_DURATION_LEN];
    (void)snprintf(out, TIER_TERMS_LEN, TR(&r, "%s (%s %% available, RPO %s, RTO %s)"), terms->name,
                   decimal_text(terms->availability_bps, BPS_PLACES, 0, percent),
                   terms->rpo_ms ? report_duration(words, terms->rpo_ms, rpo) : "0",
                   report_duration(words, terms->rto_ms, rto));
    return out;
}

static bool had_data(const struct tier_level *l)
{
    return l->covered_ms || l->uncovered_bytes;
}

static bool any_had_data(const struct tier_level levels[TIER_END])
{
    return had_data(&levels[TIER_GOLD]) || had_data(&levels[TIER_SILVER]) || had_data(&levels[TIER_BRONZE]);
}

/* Rounded down. */
static uint64_t availability_ppm(const struct tier_level *l)
{
    return l->covered_ms ? dsdn_mul_div(l->covered_ms - l->unreadable_ms, WHOLE_PPM, l->covered_ms) : 0;
}

/* ---- JSON ---- */

static void write_incident(struct dsdn_text *t, const struct incident *incident)
{
    dsdn_text_open(t, '{');
    dsdn_text_member_u64(t, "start_ms", incident->start_ms);
    if (incident->end_ms) dsdn_text_member_u64(t, "end_ms", incident->end_ms);
    dsdn_text_member_u64(t, "unreadable_ms", incident->unreadable_ms);
    dsdn_text_member_u64(t, "recovery_ms", incident->recovery_ms);
    dsdn_text_member_u64(t, "event_count", incident->event_cnt);
    dsdn_text_key(t, "events");
    dsdn_text_open(t, '[');
    for (uint32_t i = 0; i < incident->event_cnt && i < INCIDENT_EVENTS_LISTED; i++) {
        dsdn_text_open(t, '{');
        dsdn_text_member_u64(t, "sequence", incident->events[i].sequence);
        dsdn_text_member_u64(t, "ordinal", incident->events[i].ordinal);
        dsdn_text_member_string(t, "type", dsdn_event_table.events[incident->events[i].event].name);
        dsdn_text_close(t, '}');
    }
    dsdn_text_close(t, ']');
    dsdn_text_close(t, '}');
}

static void write_level(struct dsdn_text *t, const struct tier_terms *terms, const struct tier_level *l)
{
    static const char *const verdicts[] = {"met", "breached", "open", "unknown"};
    dsdn_text_open(t, '{');
    dsdn_text_member_string(t, "tier", terms->name);
    dsdn_text_member_string(t, "verdict", verdicts[l->verdict]);
    dsdn_text_member_u64(t, "target_bps", terms->availability_bps);
    dsdn_text_member_u64(t, "rpo_ms", terms->rpo_ms);
    dsdn_text_member_u64(t, "rto_ms", terms->rto_ms);
    dsdn_text_member_u64(t, "availability_ppm", availability_ppm(l));
    dsdn_text_member_u64(t, "covered_ms", l->covered_ms);
    dsdn_text_member_u64(t, "unreadable_ms", l->unreadable_ms);
    dsdn_text_member_u64(t, "unseen_ms", l->unseen_ms);
    dsdn_text_member_u64(t, "recovery_ms", l->recovery_ms);
    dsdn_text_member_u64(t, "uncovered_bytes", l->uncovered_bytes);
    dsdn_text_member_decimal(t, "rent", l->rent);
    dsdn_text_member_decimal(t, "credit", l->credit);
    dsdn_text_member_u64(t, "incident_count", l->incident_cnt);
    dsdn_text_key(t, "incidents");
    dsdn_text_open(t, '[');
    for (uint32_t i = 0; i < l->listed_cnt; i++) write_incident(t, &l->incidents[i]);
    dsdn_text_close(t, ']');
    dsdn_text_close(t, '}');
}

void tier_levels_write(struct dsdn_text *t, const struct tier_level levels[TIER_END])
{
    if (!any_had_data(levels)) return;
    dsdn_text_key(t, "tiers");
    dsdn_text_open(t, '[');
    for (int tier = TIER_GOLD; tier; tier--)
        if (had_data(&levels[tier])) write_level(t, &tier_terms[tier], &levels[tier]);
    dsdn_text_close(t, ']');
}

/* ---- text ---- */

static void tell_incident(const struct report *r, const struct incident *incident)
{
    char start[REPORT_DATE_LEN], end[REPORT_DATE_LEN], time[REPORT_DURATION_LEN];
    report_line(r, TR(r, "  incident          %s to %s; unreadable for %s"),
                report_date(r->words, incident->start_ms, start),
                incident->end_ms ? report_date(r->words, incident->end_ms, end)
                                 : TR(r, "the end of this report"),
                report_duration(r->words, incident->unreadable_ms, time));
    for (uint32_t i = 0; i < incident->event_cnt && i < INCIDENT_EVENTS_LISTED; i++) {
        const struct incident_event *e = &incident->events[i];
        if (i == INCIDENT_EVENTS_LISTED - 1 && incident->event_cnt > INCIDENT_EVENTS_LISTED)
            report_line(r, "%20s...", "");
        report_line(r, TR(r, "                    %s, event %llu in batch %llu"),
                    dsdn_event_table.events[e->event].name, (unsigned long long)e->ordinal,
                    (unsigned long long)e->sequence);
    }
}

static const char *verdict_text(const struct report *r, const struct tier_level *l)
{
    if (l->verdict == LEVEL_MET) return TR(r, "met");
    if (l->verdict == LEVEL_BREACHED) return TR(r, "breached");
    if (l->verdict == LEVEL_OPEN) return TR(r, "open, because the period is not over");
    if (!l->covered_ms) return TR(r, "unknown, because no data was covered");
    if (l->lacks_history) return TR(r, "unknown, because this copy of the log begins too late");
    return TR(r, "unknown, because the log stood still for too long");
}

static void tell_level(const struct report *r, uint8_t tier, const struct tier_level *l)
{
    char terms[TIER_TERMS_LEN], percent[AMOUNT_TEXT_LEN], times[2][REPORT_DURATION_LEN],
        tokens[2][CLI_TOKENS_LEN];
    report_line(r, "%s", "");
    report_line(r, TR(r, "Storage tier %s: %s"), tier_terms_text(r->words, tier, terms), verdict_text(r, l));
    report_line(r, TR(r, "  available         %s %% of %s; unreadable for %s"),
                decimal_text(availability_ppm(l), PPM_PLACES, 0, percent),
                report_duration(r->words, l->covered_ms, times[0]),
                report_duration(r->words, l->unreadable_ms, times[1]));
    if (l->unseen_ms)
        report_line(r, TR(r, "  not observed      %s, while the log stood still"),
                    report_duration(r->words, l->unseen_ms, times[0]));
    if (l->uncovered_bytes)
        report_line(r, TR(r, "  not covered       %llu paid bytes with too little redundancy"),
                    (unsigned long long)l->uncovered_bytes);
    report_line(r, TR(r, "  longest recovery  %s"), report_duration(r->words, l->recovery_ms, times[0]));
    report_line(r, TR(r, "  credit            %s tokens, of %s for rent"),
                cli_tokens_text(l->credit, tokens[0]), cli_tokens_text(l->rent, tokens[1]));
    for (uint32_t i = 0; i < l->listed_cnt; i++) tell_incident(r, &l->incidents[i]);
    if (l->incident_cnt > l->listed_cnt)
        report_line(r, TR(r, "  These are the worst of %llu incidents."),
                    (unsigned long long)l->incident_cnt);
}

void report_tier_levels(const struct report *r, const struct tier_level levels[TIER_END])
{
    if (!any_had_data(levels)) return;
    for (uint8_t tier = TIER_GOLD; tier; tier--)
        if (had_data(&levels[tier])) tell_level(r, tier, &levels[tier]);
    report_line(r, "%s", "");
    report_line(
        r, "%s",
        TR(r,
           "Only an operator that sold you the tier owes a credit.  The network pays none, and the total does not include it."));
    report_line(
        r, "%s",
        TR(r,
           "The log sees a failed node only once it is quarantined.  It sees neither slow reads nor gateways, and so not the RPO."));
}

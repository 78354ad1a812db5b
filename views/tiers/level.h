/* level.h: how well the storage of an owner kept its tiers in a period, from the log alone
 * (docs/reference/buckets.md#tiers).  The invoice and the explorer both use it.
 *
 * Whoever replays the log with dsdn_engine_track calls tier_meter_batch after each batch.  The meter looks
 * only at changed rows, and keeps only objects that have a tier.  What it reports does not depend on where
 * the replay began, as long as that was TIER_LOOKBACK_MS before the period. */
#ifndef DSDN_VIEWS_TIERS_LEVEL_H
#define DSDN_VIEWS_TIERS_LEVEL_H

#include "roles/duties/tier.h"
#include "statemachine/engine.h"
#include "views/reports/report.h"

#define TIER_LOOKBACK_MS (tier_terms[TIER_BRONZE].rto_ms) /* the longest RTO */

enum { INCIDENT_EVENTS_LISTED = 8, INCIDENTS_LISTED = 50 };

/* A time in which some chunk or stripe lacked the tier's margin. */
struct incident {
    uint64_t start_ms, end_ms; /* within the period; end_ms 0: it goes on */
    uint64_t unreadable_ms;
    uint64_t recovery_ms; /* the longest of one chunk or stripe, which may have begun before the period */
    uint64_t event_cnt;
    struct incident_event {
        uint64_t sequence, ordinal;
        uint32_t event;
    } events[INCIDENT_EVENTS_LISTED]; /* the first ones, and the last */
};

enum tier_verdict { LEVEL_MET, LEVEL_BREACHED, LEVEL_OPEN, LEVEL_UNKNOWN };

/* One tier of one owner in one period. */
struct tier_level {
    uint64_t covered_ms; /* for which there was data that the tier covers, and of that time ... */
    uint64_t unreadable_ms, unseen_ms; /* ... while some was unreadable, or else while the log stood still */
    uint64_t recovery_ms;              /* the longest */
    uint64_t uncovered_bytes;          /* with too little redundancy, at the end; each copy counted */
    uint64_t rent, credit;             /* base units */
    enum tier_verdict verdict;
    bool lacks_history; /* an incident began before the replay */
    uint64_t incident_cnt;
    uint32_t listed_cnt;
    struct incident incidents[INCIDENTS_LISTED]; /* the worst ones, by time */
};

/* ---- meter.c ---- */

struct tier_meter;

/* owner NULL: all owners.  NULL: no memory. */
struct tier_meter *tier_meter_new(const uint8_t *owner, uint64_t start_ms, uint64_t end_ms);
void tier_meter_free(struct tier_meter *m);

/* tier_meter_advance is due before each batch, with its time.  It goes no further than the end of the
 * period. */
void tier_meter_advance(struct tier_meter *m, const struct dsdn_state *s, uint64_t time_ms);
/* batch NULL: the state that the replay begins with, in which all rows count as changed.  False: out of
 * memory. */
bool tier_meter_batch(struct tier_meter *m, const struct dsdn_state *s, const struct dsdn_prepared *batch);
/* tier_meter_renew begins the next period, once this one is over.  False: out of memory. */
bool tier_meter_renew(struct tier_meter *m, uint64_t end_ms);

/* Has the owner ever had a tier? */
bool tier_meter_knows(const struct tier_meter *m, const uint8_t owner[32]);
/* previous: the period before the last tier_meter_renew. */
void tier_meter_read(const struct tier_meter *m, const uint8_t owner[32], bool previous,
                     struct tier_level levels[TIER_END]);

/* ---- report.c ---- */

/* Such as "gold (99.9 % available, RPO 0 seconds, RTO 2 days)". */
enum { TIER_TERMS_LEN = 256 };
const char *tier_terms_text(report_words *words, uint8_t tier, char out[TIER_TERMS_LEN]);

/* Both leave out the tiers that had no data.  The first adds the member `tiers`, unless that would
 * be empty. */
void tier_levels_write(struct dsdn_text *t, const struct tier_level levels[TIER_END]);
void report_tier_levels(const struct report *r, const struct tier_level levels[TIER_END]);

#endif

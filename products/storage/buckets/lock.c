/* lock.c: the attributes of a lock, and what it forbids. */
#include "products/storage/buckets/lock.h"

#include "log/text/number.h"
#include "roles/amount.h"
#include "products/storage/buckets/seal_private.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/param.h>
#include <time.h>

#define ATTRIBUTE_MODE  ":lock-mode"
#define ATTRIBUTE_UNTIL ":lock-until"
#define ATTRIBUTE_SINCE ":lock-since"
#define ATTRIBUTE_HOLD  ":legal-hold"

enum {
    CLOCK_LEAD_MS = 600000, /* the time of an idle log stands still, so a clock may be this far ahead of it */
    LEAP_YEARS = 4,
};

/* ---- attributes ---- */

const char *lock_mode_name(uint8_t mode)
{
    return mode == BUCKET_LOCK_COMPLIANCE ? "COMPLIANCE" : mode == BUCKET_LOCK_GOVERNANCE ? "GOVERNANCE" : "";
}

struct version_lock lock_of(const struct bucket_entry *e)
{
    const char *mode = bucket_entry_attribute(e, ATTRIBUTE_MODE),
               *hold = bucket_entry_attribute(e, ATTRIBUTE_HOLD);
    const char *until = mode ? bucket_entry_attribute(e, ATTRIBUTE_UNTIL) : NULL;
    struct version_lock lock = {.hold = hold && !strcmp(hold, "ON")};
    if (until && text_number(until, &lock.until_ms))
        lock.mode = strcmp(mode, "COMPLIANCE") == 0 ? BUCKET_LOCK_COMPLIANCE : BUCKET_LOCK_GOVERNANCE;
    return lock;
}

bool lock_owns_attribute(const char *name)
{
    return !strncmp(name, ":lock-", strlen(":lock-")) || !strcmp(name, ATTRIBUTE_HOLD);
}

uint32_t lock_attributes(const struct version_lock *lock, struct lock_text *text,
                         struct bucket_attribute out[LOCK_ATTRIBUTES_MAX])
{
    uint32_t cnt = 0;
    if (lock->hold) out[cnt++] = (struct bucket_attribute){ATTRIBUTE_HOLD, "ON"};
    if (!lock->mode) return cnt;
    (void)snprintf(text->until, sizeof text->until, "%" PRIu64, lock->until_ms);
    out[cnt++] = (struct bucket_attribute){ATTRIBUTE_MODE, lock_mode_name(lock->mode)};
    out[cnt++] = (struct bucket_attribute){ATTRIBUTE_UNTIL, text->until};
    return cnt;
}

/* It repeats the date and the time of the write, so it is void in a copy and after an extension. */
static const char *since_text(const struct bucket_entry *e, uint64_t generation, struct lock_text *text)
{
    (void)snprintf(text->since, sizeof text->since, "%" PRIu64 " %" PRIu64 " %" PRIu64, generation,
                   lock_of(e).until_ms, e->time_ms);
    return text->since;
}

uint64_t lock_generation(const struct bucket_entry *e)
{
    struct lock_text text;
    const char *since = bucket_entry_attribute(e, ATTRIBUTE_SINCE);
    uint64_t generation = since ? strtoull(since, NULL, 10) : 0;
    if (e->version.generation && generation > e->version.generation) generation = 0; /* it was rolled back */
    return generation && !strcmp(since, since_text(e, generation, &text)) ? generation
                                                                          : e->version.generation;
}

bool lock_carry(const struct bucket_entry *old, struct lock_text *text, struct bucket_attribute *out)
{
    uint64_t generation = lock_of(old).mode == BUCKET_LOCK_COMPLIANCE ? lock_generation(old) : 0;
    if (generation) *out = (struct bucket_attribute){ATTRIBUTE_SINCE, since_text(old, generation, text)};
    return generation != 0;
}

/* ---- time ---- */

uint64_t lock_now(const struct bucket *b)
{
    uint64_t log_ms = space_log(b->space).time_ms;
    return MIN(MAX(b->space->time_ms, log_ms), log_ms + CLOCK_LEAD_MS);
}

uint64_t lock_start(const struct bucket *b)
{
    uint64_t log_ms = space_log(b->space).time_ms;
    return MIN(MAX(b->space->time_ms, log_ms), log_ms + LOCK_DAY_MS);
}

const char *lock_date(uint64_t time_ms, char text[LOCK_DATE_CAP])
{
    const time_t seconds = (time_t)(time_ms / 1000 + (time_ms % 1000 != 0));
    struct tm utc;
    return gmtime_r(&seconds, &utc) && strftime(text, LOCK_DATE_CAP, "%Y-%m-%dT%H:%M:%SZ", &utc)
               ? text
               : "an unknown time";
}

static uint64_t term_of(const struct bucket_lock_rule *rule)
{
    uint64_t years = rule->years;
    return (rule->days + years * BUCKET_YEAR_DAYS + years / LEAP_YEARS) * LOCK_DAY_MS;
}

bool lock_apply_default(const struct bucket *b, struct version_lock *lock)
{
    const struct bucket_lock_rule *rule = &b->settings.features.lock;
    if (lock->mode || !rule->mode) return false;
    lock->mode = rule->mode;
    lock->until_ms = lock_start(b) + term_of(rule);
    return true;
}

uint32_t lock_group(const struct version_lock *lock)
{
    return lock->mode == BUCKET_LOCK_COMPLIANCE ? (uint32_t)MIN(lock->until_ms / LOCK_DAY_MS, PACKS_GROUP_MAX)
                                                : 0;
}

/* ---- rules ---- */

bool lock_is_active(const struct version_lock *lock, uint64_t now_ms)
{
    return lock->hold || lock->until_ms > now_ms;
}

static int check_retention(const struct version_lock *lock, uint64_t now_ms, bool privileged,
                           struct dsdn_error *error)
{
    char date[LOCK_DATE_CAP];
    if (lock->until_ms <= now_ms || (privileged && lock->mode == BUCKET_LOCK_GOVERNANCE)) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_LOCKED, "the version is locked in %s mode until %s",
                     lock_mode_name(lock->mode), lock_date(lock->until_ms, date));
}

int lock_check_remove(const struct version_lock *lock, uint64_t now_ms, bool privileged,
                      struct dsdn_error *error)
{
    if (lock->hold) return dsdn_fail(error, DSDN_E_LOCKED, "the version is under a legal hold");
    return check_retention(lock, now_ms, privileged, error);
}

int lock_check_change(const struct version_lock *old, const struct version_lock *wanted, uint64_t now_ms,
                      bool privileged, struct dsdn_error *error)
{
    if (wanted->mode == old->mode && wanted->until_ms >= old->until_ms) return DSDN_OK;
    return check_retention(old, now_ms, privileged, error);
}

/* ---- new locks ---- */

static int check_term(const struct space *s, uint64_t term_ms, struct dsdn_error *error)
{
    uint64_t max_ms = s->options.lock_max_ms ? s->options.lock_max_ms : LOCK_MAX_DEFAULT_MS;
    if (term_ms > LOCK_MAX_LOG_MS)
        return dsdn_fail(error, DSDN_E_TOO_LARGE, "a lock in COMPLIANCE mode lasts at most ten years");
    if (term_ms <= max_ms) return DSDN_OK;
    return dsdn_fail(
        error, DSDN_E_TOO_LARGE,
        "a lock in COMPLIANCE mode is paid in advance and limited to %.4g days; `dsdn-s3 --lock-max` raises the limit",
        (double)max_ms / (double)LOCK_DAY_MS);
}

int lock_check_rule(const struct space *s, const struct bucket_lock_rule *rule, struct dsdn_error *error)
{
    return rule->mode == BUCKET_LOCK_COMPLIANCE ? check_term(s, term_of(rule), error) : DSDN_OK;
}

static bool needs_seal(const struct version_lock *old, const struct version_lock *wanted)
{
    return wanted->mode == BUCKET_LOCK_COMPLIANCE &&
           (!old || old->mode != wanted->mode || old->until_ms < wanted->until_ms);
}

static uint64_t price_of(const struct bucket *b, const struct version_lock *old,
                         const struct version_lock *wanted, uint64_t size)
{
    bool extends = old && old->mode == BUCKET_LOCK_COMPLIANCE && old->until_ms > lock_now(b);
    return seal_price(b, seal_bytes(size, 1), extends ? old->until_ms : 0, wanted->until_ms);
}

int lock_check_new(struct bucket *b, const struct version_lock *old, const struct version_lock *wanted,
                   uint64_t size, struct dsdn_error *error)
{
    if ((wanted->mode || wanted->hold) && !b->settings.features.lock.enabled)
        return dsdn_fail(error, DSDN_E_USAGE, "object lock is not enabled for bucket %s", b->settings.name);
    if (!needs_seal(old, wanted)) return DSDN_OK;
    int rc = check_term(b->space, dsdn_capped_sub(wanted->until_ms, lock_start(b)), error);
    return rc ? rc : seal_afford(b, price_of(b, old, wanted, size), wanted->until_ms, error);
}

void lock_accept(struct bucket *b, const struct version_lock *old, const struct version_lock *wanted,
                 uint64_t size)
{
    if (wanted->mode || wanted->hold) b->sealing.accepted++;
    if (needs_seal(old, wanted)) seal_schedule(b, wanted->until_ms, price_of(b, old, wanted, size));
}

/* ---- whole buckets ---- */

static int refuse_deletion(const struct bucket *b, const struct bucket_entry *e, struct dsdn_error *error)
{
    char date[LOCK_DATE_CAP];
    const struct version_lock lock = lock_of(e);
    if (lock.hold)
        return dsdn_fail(error, DSDN_E_LOCKED, "bucket %s has a version under a legal hold",
                         b->settings.name);
    return dsdn_fail(error, DSDN_E_LOCKED, "bucket %s has a %s that is locked until %s", b->settings.name,
                     key_is_internal(e->key, BUCKET_SNAPSHOTS) ? "snapshot" : "version",
                     lock_date(lock.until_ms, date));
}

static int find_lock(struct bucket *b, struct bucket_cursor *cursor, struct dsdn_error *error)
{
    uint64_t now_ms = lock_now(b);
    for (uint32_t i = 0; i < SEAL_STEP_ENTRIES; i++) {
        struct bucket_entry *e;
        int rc = bucket_cursor_next(cursor, &e, error);
        if (rc) return rc == DSDN_E_NOT_FOUND ? DSDN_OK : rc;
        const struct version_lock lock = lock_of(e);
        bool end = !b->settings.features.lock.enabled && !key_is_internal(e->key, BUCKET_SNAPSHOTS);
        if (lock_is_active(&lock, now_ms) && !key_is_internal(e->key, BUCKET_UPLOADS))
            rc = refuse_deletion(b, e, error);
        free(e);
        if (rc || end) return rc;
    }
    return space_yield(b->space, "looking for locked versions", error);
}

int lock_check_unlocked(struct bucket *b, struct dsdn_error *error)
{
    static const uint8_t snapshots[] = {BUCKET_INTERNAL, BUCKET_SNAPSHOTS};
    struct sealing *s = &b->sealing;
    if (!s->search || s->search_stamp != s->accepted + b->view) {
        if (!s->search && !(s->search = bucket_cursor_new(b))) return seal_fail_memory(error);
        s->search_stamp = s->accepted + b->view;
        bucket_cursor_seek(
            s->search,
            (struct dsdn_view){snapshots, b->settings.features.lock.enabled ? 0 : sizeof snapshots});
    }
    int rc = find_lock(b, s->search, error);
    if (rc == DSDN_E_AGAIN) return rc;
    bucket_cursor_free(s->search);
    s->search = NULL;
    return rc;
}

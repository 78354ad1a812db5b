/* lifecycle.h: a bucket's lifecycle rules, and the deletions that follow from them
 * (docs/reference/s3-versions.md#lifecycle-rules).  AGAIN is as in space.h. */
#ifndef DSDN_STORAGE_BUCKETS_LIFECYCLE_H
#define DSDN_STORAGE_BUCKETS_LIFECYCLE_H

#include "log/json.h"
#include "log/json_value.h"
#include "products/storage/buckets/space.h"

#define LIFECYCLE_SETTING "lifecycle" /* the configuration entry whose :value is a JSON array of rules */
#define LIFECYCLE_NEVER   UINT64_MAX
#define LIFECYCLE_DAY_MS  UINT64_C(86400000)

enum { LIFECYCLE_RULES_MAX = 1000, LIFECYCLE_TEXT_MAX = 1 << 20, LIFECYCLE_UNSET = -1 };

/* How the filter was written, so that it is returned in the same way. */
enum lifecycle_form { LIFECYCLE_BARE_PREFIX, LIFECYCLE_FILTER, LIFECYCLE_FILTER_AND };

/* What a rule does not have is NULL or LIFECYCLE_UNSET. */
struct lifecycle_rule {
    const char *id;
    int64_t enabled; /* 0 or 1 */

    int64_t form;
    const char *prefix;
    const char *tags; /* encoded like the attribute :tags, in any order */
    int64_t larger_than, smaller_than;

    int64_t days, date_ms; /* of current versions */
    int64_t lone_markers;  /* 0 or 1 */
    int64_t noncurrent_days, noncurrent_kept;
    int64_t upload_days;
};

struct lifecycle {
    struct lifecycle_rule *rules;
    uint32_t cnt;
    uint64_t edition; /* of a bucket's: rises whenever `rules` is replaced; 0: not read yet */
    struct dsdn_json_document document;
};

/* ---- lifecycle_rules.c: pure functions ---- */

struct lifecycle_rule lifecycle_empty_rule(void);
/* Appends one element of the array. */
void lifecycle_write_rule(struct dsdn_text *out, const struct lifecycle_rule *rule);
/* MALFORMED, TOO_LARGE.  After a failure there are no rules. */
int lifecycle_parse(const char *text, struct lifecycle *lifecycle, struct dsdn_error *error);
void lifecycle_clear(struct lifecycle *lifecycle);

enum lifecycle_kind { LIFECYCLE_CURRENT, LIFECYCLE_NONCURRENT, LIFECYCLE_LONE_MARKER, LIFECYCLE_UPLOAD };

struct lifecycle_subject {
    enum lifecycle_kind kind;
    struct dsdn_view key;
    const struct bucket_entry *entry; /* for its size and tags */
    uint64_t since_ms;                /* when it was written, or a noncurrent version was replaced */
    uint64_t newer;                   /* of a noncurrent version: how many newer ones are noncurrent */
};

/* When the rule deletes the subject, or LIFECYCLE_NEVER.  Real days are rounded up to midnight UTC. */
uint64_t lifecycle_due_ms(const struct lifecycle_rule *rule, const struct lifecycle_subject *subject,
                          uint64_t day_ms);
/* The rule that deletes it first, in real days; or NULL. */
const struct lifecycle_rule *lifecycle_first_due(const struct lifecycle *lifecycle,
                                                 const struct lifecycle_subject *subject, uint64_t *due_ms);

/* ---- lifecycle.c ---- */

/* *lifecycle is valid until the next call.  After an error it has the rules that were read last, if any.
 * Stored rules that cannot be parsed count as none. */
int bucket_lifecycle(struct bucket *bucket, const struct lifecycle **lifecycle, struct dsdn_error *error);
/* The most days for which one of the rules that were read last keeps an open upload, or 0. */
uint64_t bucket_lifecycle_upload_days(const struct bucket *bucket);
void bucket_lifecycle_forget(struct bucket *bucket);

/* ---- lifecycle_expiry.c ---- */

/* expiry_step does a bounded part of one pass over the bucket, and adds what it has deleted to *expired.  It
 * returns 0 once all its deletions are in the spool.  *expiry starts as NULL, and is freed whatever the
 * result. */
struct expiry;
int expiry_step(struct bucket *bucket, struct expiry **expiry, uint64_t *expired, struct dsdn_error *error);
/* These two take NULL. */
bool expiry_has_rules(const struct expiry *expiry);
void expiry_free(struct expiry *expiry);

/* For trying rules out: passes over all buckets with a shorter day, and by the time of day, since an idle log
 * has no time.  It starts zeroed but for day_ms.  `pass` is freed before the space is closed. */
struct expiry_trial {
    uint64_t day_ms, next_ms;
    char bucket[BUCKET_NAME_MAX + 1]; /* whose turn it is or was last */
    struct expiry *pass;
};
/* Call it before space_step. */
void expiry_trial_step(struct space *space, struct expiry_trial *trial);

#endif

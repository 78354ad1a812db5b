/* lifecycle_expiry.c: one pass of a bucket's lifecycle rules over its versions, and then over its open
 * uploads.
 *
 * Each deletion is a transaction of its own, on the condition that the version has not changed.  It is judged
 * by the rules of that moment, so removing a rule stops a pass that is under way. */
#include "products/storage/buckets/lifecycle.h"

#include "products/storage/buckets/private.h"
#include "products/storage/buckets/read.h"
#include "products/storage/buckets/versions.h"

#include <stdlib.h>

enum {
    STEP_WORK = 1 << 16, /* in rules that are compared with an entry */
    ENTRY_WORK = 64,
    UNPUBLISHED_MAX = 50000, /* changes, at which the pass waits for a commit */
    TRIAL_PASSES_A_DAY = 8,
    UPLOAD_PREFIX_LEN = 3,
    UPLOAD_ID_LEN = 32,
};
#define UPLOAD_KEYS "\377uk"
#define PART_KEYS   "\377up"

/* The enabled rules whose prefixes a range of keys has. */
struct selection {
    uint64_t edition;         /* of the rules; 0: there is no selection */
    struct dsdn_view longest; /* of those prefixes */
    struct dsdn_view next;    /* the least prefix that comes later; empty: none */
    uint32_t cnt;
    const struct lifecycle_rule *rules[LIFECYCLE_RULES_MAX];
};

enum phase { PHASE_VERSIONS, PHASE_UPLOADS, PHASE_PARTS, PHASE_DONE };

struct expiry {
    struct bucket *bucket;
    const struct lifecycle *lifecycle;
    uint64_t day_ms, now_ms, expired;
    enum phase phase;
    bool has_rules;
    struct selection selection;
    struct bucket_entry *entry; /* has been listed, and not yet dealt with */

    struct version_cursor *versions;
    struct bucket_entry *marker; /* the key's latest version, while none of the others has stayed */
    uint64_t newer;              /* noncurrent versions of the key so far */

    struct bucket_cursor *uploads, *parts;
    uint8_t part_keys[UPLOAD_PREFIX_LEN + UPLOAD_ID_LEN]; /* of the upload that has been deleted */
};

static void drop(struct bucket_entry **entry)
{
    free(*entry);
    *entry = NULL;
}

/* ---- judging ---- */

/* Keys come in order, so the selection changes only where a prefix begins or ends. */
static void select_rules(struct expiry *x, struct dsdn_view key)
{
    struct selection *s = &x->selection;
    if (s->edition == x->lifecycle->edition && index_has_prefix(key, s->longest) &&
        (!s->next.len || bucket_key_compare(key, s->next) < 0))
        return;
    s->edition = x->lifecycle->edition;
    s->longest.len = s->next.len = s->cnt = 0;
    for (uint32_t i = 0; i < x->lifecycle->cnt; i++) {
        const struct lifecycle_rule *rule = &x->lifecycle->rules[i];
        const struct dsdn_view prefix = bucket_key_of(rule->prefix ? rule->prefix : "");
        if (!rule->enabled) continue;
        if (index_has_prefix(key, prefix)) {
            s->rules[s->cnt++] = rule;
            if (prefix.len > s->longest.len) s->longest = prefix;
        } else if (bucket_key_compare(prefix, key) > 0 &&
                   (!s->next.len || bucket_key_compare(prefix, s->next) < 0)) {
            s->next = prefix;
        }
    }
}

static bool is_due(struct expiry *x, enum lifecycle_kind kind, struct dsdn_view key,
                   const struct bucket_entry *entry)
{
    uint64_t since_ms = kind == LIFECYCLE_NONCURRENT ? version_replaced_ms(entry) : entry->time_ms;
    const struct lifecycle_subject subject = {kind, key, entry, since_ms, x->newer};
    select_rules(x, key);
    for (uint32_t i = 0; i < x->selection.cnt; i++)
        if (lifecycle_due_ms(x->selection.rules[i], &subject, x->day_ms) <= x->now_ms) return true;
    return false;
}

/* ---- deleting ---- */

/* The bucket's users keep room for their own writes. */
static int check_room(struct bucket *b, struct dsdn_error *error)
{
    struct space *s = b->space;
    if (b->unpublished_cnt < UNPUBLISHED_MAX && s->pending_memory < SPACE_PENDING_MAX / 4 * 3) return DSDN_OK;
    int rc = space_reached(s, b, s->serial, BUCKET_LOG, error);
    return rc && rc != DSDN_E_EXISTS ? rc : dsdn_fail(error, DSDN_E_AGAIN, "waiting for room in the spool");
}

/* The pass may have waited since it listed the entry, and a write leaves that check to its caller. */
static int check_unchanged(struct bucket *b, const struct bucket_entry *listed, bool *unchanged,
                           struct dsdn_error *error)
{
    struct bucket_entry *now = NULL;
    int rc = bucket_get(b, listed->key, &now, error);
    *unchanged =
        !rc && now->version.origin == listed->version.origin && now->version.serial == listed->version.serial;
    free(now);
    return rc == DSDN_E_NOT_FOUND ? DSDN_OK : rc;
}

/* *gone is false if the entry is locked or has changed. */
static int delete_entry(struct expiry *x, enum version_action action, const struct bucket_entry *entry,
                        bool *gone, struct dsdn_error *error)
{
    const struct bucket_entry tombstone = {.key = entry->key, .kind = BUCKET_DELETED};
    struct version_edit edit = {
        .action = action,
        .id = version_id_of(entry),
        .change = {.entry = &tombstone, .conditional = true, .expected = entry->version}};
    bool unchanged = true;
    int rc = check_room(x->bucket, error);
    if (!rc && action == VERSION_WRITE) rc = check_unchanged(x->bucket, entry, &unchanged, error);
    if (!rc && unchanged) rc = versions_edit(x->bucket, &edit, 1, BUCKET_NO_RESCUE, NULL, error);
    *gone = !rc && unchanged && !edit.refused;
    return rc;
}

static int expire(struct expiry *x, enum lifecycle_kind kind, const struct bucket_entry *entry, bool *gone,
                  struct dsdn_error *error)
{
    /* The key of an upload has a zero byte behind that of its object. */
    const struct dsdn_view key = kind == LIFECYCLE_UPLOAD
                                     ? bucket_key_of((const char *)entry->key.bytes + UPLOAD_PREFIX_LEN)
                                     : entry->key;
    bool removes = kind == LIFECYCLE_NONCURRENT || kind == LIFECYCLE_LONE_MARKER;
    *gone = false;
    if (!is_due(x, kind, key, entry)) return DSDN_OK;
    int rc = delete_entry(x, removes ? VERSION_REMOVE : VERSION_WRITE, entry, gone, error);
    x->expired += *gone;
    return rc;
}

/* ---- versions ---- */

static int finish_key(struct expiry *x, struct dsdn_error *error)
{
    bool gone;
    int rc = x->marker ? expire(x, LIFECYCLE_LONE_MARKER, x->marker, &gone, error) : DSDN_OK;
    if (!rc) drop(&x->marker);
    x->newer = 0;
    return rc;
}

static void begin_uploads(struct expiry *x)
{
    x->phase = PHASE_UPLOADS;
    x->selection.edition = 0;
    bucket_cursor_seek(x->uploads, bucket_key_of(UPLOAD_KEYS));
}

static int visit_latest(struct expiry *x, struct dsdn_error *error)
{
    bool gone;
    select_rules(x, x->entry->key);
    if (x->selection.cnt && !version_is_marker(x->entry))
        return expire(x, LIFECYCLE_CURRENT, x->entry, &gone, error);
    if (x->selection.cnt) {
        x->marker = x->entry;
        x->entry = NULL;
    } else if (x->selection.next.len) {
        version_cursor_seek(x->versions, x->selection.next, NULL);
    } else {
        begin_uploads(x);
    }
    return DSDN_OK;
}

static int visit_noncurrent(struct expiry *x, struct dsdn_error *error)
{
    bool gone;
    int rc = expire(x, LIFECYCLE_NONCURRENT, x->entry, &gone, error);
    if (rc) return rc;
    if (!gone) drop(&x->marker);
    x->newer++;
    return DSDN_OK;
}

static int next_version(struct expiry *x, struct dsdn_error *error)
{
    int rc = x->entry ? DSDN_OK : version_cursor_next(x->versions, &x->entry, error);
    if (rc && rc != DSDN_E_NOT_FOUND) return rc;
    if (x->entry && version_replaced_ms(x->entry)) return visit_noncurrent(x, error);
    if ((rc = finish_key(x, error))) return rc;
    if (x->entry) return visit_latest(x, error);
    begin_uploads(x);
    return DSDN_OK;
}

/* ---- uploads.  Parts that a crash leaves behind expire with those of abandoned uploads ---- */

/* x->entry is NULL after the last key with this prefix. */
static int list_next(struct expiry *x, struct bucket_cursor *cursor, struct dsdn_view prefix,
                     struct dsdn_error *error)
{
    int rc = x->entry ? DSDN_OK : bucket_cursor_next(cursor, &x->entry, error);
    if (!rc && !index_has_prefix(x->entry->key, prefix)) drop(&x->entry);
    return rc == DSDN_E_NOT_FOUND ? DSDN_OK : rc;
}

static int next_upload(struct expiry *x, struct dsdn_error *error)
{
    bool gone;
    int rc = list_next(x, x->uploads, bucket_key_of(UPLOAD_KEYS), error);
    if (!rc && !x->entry) x->phase = PHASE_DONE;
    if (!x->entry || x->entry->key.len < sizeof x->part_keys) return rc;
    if ((rc = expire(x, LIFECYCLE_UPLOAD, x->entry, &gone, error)) || !gone) return rc;
    memcpy(x->part_keys + UPLOAD_PREFIX_LEN, x->entry->key.bytes + x->entry->key.len - UPLOAD_ID_LEN,
           UPLOAD_ID_LEN);
    bucket_cursor_seek(x->parts, (struct dsdn_view){x->part_keys, sizeof x->part_keys});
    x->phase = PHASE_PARTS;
    return DSDN_OK;
}

static int next_part(struct expiry *x, struct dsdn_error *error)
{
    bool gone;
    int rc = list_next(x, x->parts, (struct dsdn_view){x->part_keys, sizeof x->part_keys}, error);
    if (!rc && !x->entry) x->phase = PHASE_UPLOADS;
    return x->entry ? delete_entry(x, VERSION_WRITE, x->entry, &gone, error) : rc;
}

/* ---- the pass ---- */

static struct expiry *expiry_new(struct bucket *b, uint64_t day_ms)
{
    struct expiry *x = malloc(sizeof *x);
    if (!x) return NULL;
    *x = (struct expiry){.bucket = b, .day_ms = day_ms, .part_keys = PART_KEYS};
    x->versions = version_cursor_new(b, bucket_key_of(""));
    x->uploads = bucket_cursor_new(b);
    x->parts = bucket_cursor_new(b);
    if (x->versions && x->uploads && x->parts) return x;
    expiry_free(x);
    return NULL;
}

void expiry_free(struct expiry *x)
{
    if (!x) return;
    if (x->versions) version_cursor_free(x->versions);
    bucket_cursor_free(x->uploads);
    bucket_cursor_free(x->parts);
    free(x->entry);
    free(x->marker);
    free(x);
}

bool expiry_has_rules(const struct expiry *x)
{
    return x && x->has_rules;
}

/* A gateway leaves a bucket without a writer to the commands, which its first deletion would shut out. */
static bool is_our_duty(const struct bucket *b)
{
    const struct space_options *o = &b->space->options;
    return !o->claims || !memcmp(b->settings.writer.id, o->writer.id, sizeof o->writer.id);
}

static int advance(struct expiry *x, uint64_t now_ms, struct dsdn_error *error)
{
    static int (*const steps[])(struct expiry *, struct dsdn_error *) = {
        [PHASE_VERSIONS] = next_version, [PHASE_UPLOADS] = next_upload, [PHASE_PARTS] = next_part};
    int rc = bucket_lifecycle(x->bucket, &x->lifecycle, error);
    x->has_rules = x->lifecycle->cnt;
    x->now_ms = now_ms;
    if (rc || !x->has_rules || !is_our_duty(x->bucket)) return rc;
    for (size_t work = 0; x->phase != PHASE_DONE; work += ENTRY_WORK + x->selection.cnt) {
        if (work >= STEP_WORK) return space_yield(x->bucket->space, "applying lifecycle rules", error);
        if ((rc = steps[x->phase](x, error))) return rc;
        drop(&x->entry);
        x->bucket->space->upkeep_work++;
    }
    return DSDN_OK;
}

int expiry_step(struct bucket *b, struct expiry **expiry, uint64_t *expired, struct dsdn_error *error)
{
    if (!*expiry && !(*expiry = expiry_new(b, LIFECYCLE_DAY_MS)))
        return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for applying lifecycle rules");
    uint64_t before = (*expiry)->expired;
    int rc = advance(*expiry, space_log(b->space).time_ms, error);
    *expired += (*expiry)->expired - before;
    return rc;
}

/* ---- trials ---- */

struct turn {
    const char *after;
    struct bucket *bucket;
};

static void find_turn(void *self, struct bucket *b)
{
    struct turn *turn = self;
    if (!turn->bucket && strcmp(b->settings.name, turn->after) > 0) turn->bucket = b;
}

static void begin_next_pass(struct space *s, struct expiry_trial *trial)
{
    struct turn turn = {.after = trial->bucket};
    (void)space_list(s, find_turn, &turn, NULL); /* a bucket that cannot be read yet gets its turn later */
    if (turn.bucket) {
        memcpy(trial->bucket, turn.bucket->settings.name, sizeof trial->bucket);
        trial->pass = expiry_new(turn.bucket, trial->day_ms);
    } else {
        *trial->bucket = 0;
        trial->next_ms = s->now_ms + trial->day_ms / TRIAL_PASSES_A_DAY;
    }
}

/* The next round of upkeep reports what makes a pass fail. */
void expiry_trial_step(struct space *s, struct expiry_trial *trial)
{
    struct dsdn_error why = DSDN_ERROR_INIT;
    if (!trial->day_ms || s->now_ms < trial->next_ms) return;
    if (!trial->pass) begin_next_pass(s, trial);
    if (!trial->pass || advance(trial->pass, s->time_ms, &why) == DSDN_E_AGAIN) return;
    expiry_free(trial->pass);
    trial->pass = NULL;
    s->changed = true;
}

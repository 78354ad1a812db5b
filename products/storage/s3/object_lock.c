/* object_lock.c: a bucket's lock configuration, and the retention and legal hold of versions.  What a lock
 * forbids is in products/storage/buckets/lock.h. */
#include "products/storage/s3/call.h"

#include <strings.h>

#define ROOT         "ObjectLockConfiguration"
#define MODE_HEADER  "x-amz-object-lock-mode"
#define UNTIL_HEADER "x-amz-object-lock-retain-until-date"
#define HOLD_HEADER  "x-amz-object-lock-legal-hold"

/* BUCKET_LOCK_NONE: the text is NULL, or no mode. */
static uint8_t mode_of(const char *text)
{
    for (uint8_t mode = BUCKET_LOCK_GOVERNANCE; text && mode <= BUCKET_LOCK_COMPLIANCE; mode++)
        if (!strcmp(text, lock_mode_name(mode))) return mode;
    return BUCKET_LOCK_NONE;
}

/* ---- the bucket's configuration ---- */

int op_get_lock_rule(struct task *t)
{
    struct call *c = call_of(t);
    const struct bucket_lock_rule *rule = &bucket_settings(c->bucket)->features.lock;
    if (!rule->enabled) return call_refuse(c, S3_NO_SUCH_OBJECT_LOCK);
    s3_xml_begin(&c->out, ROOT);
    s3_xml_string(&c->out, "ObjectLockEnabled", "Enabled");
    if (rule->mode) {
        s3_xml_open(&c->out, "Rule");
        s3_xml_open(&c->out, "DefaultRetention");
        s3_xml_string(&c->out, "Mode", lock_mode_name(rule->mode));
        s3_xml_number(&c->out, rule->years ? "Years" : "Days", rule->years ? rule->years : rule->days);
        s3_xml_close(&c->out, "DefaultRetention");
        s3_xml_close(&c->out, "Rule");
    }
    return call_send_xml(c, ROOT);
}

static int read_default(struct call *c, const struct s3_xml *retention, struct bucket_lock_rule *rule)
{
    const char *days = s3_xml_child_text(retention, "Days"), *years = s3_xml_child_text(retention, "Years");
    const char *period = days ? days : years;
    uint64_t cnt, max = days ? BUCKET_LOCK_YEARS_MAX * BUCKET_YEAR_DAYS : BUCKET_LOCK_YEARS_MAX;
    rule->mode = mode_of(s3_xml_child_text(retention, "Mode"));
    if (!rule->mode || !period || (days && years) || !parse_number(period + (*period == '-'), &cnt))
        return CALL_REFUSE(
            c, S3_MALFORMED_XML,
            "DefaultRetention needs the Mode GOVERNANCE or COMPLIANCE, and either Days or Years.");
    if (*period == '-' || !cnt || cnt > max)
        return CALL_REFUSE(c, S3_INVALID_RETENTION_PERIOD,
                           "A default retention lasts from one day to %d years.", BUCKET_LOCK_YEARS_MAX);
    *(days ? &rule->days : &rule->years) = (uint16_t)cnt;
    return DSDN_OK;
}

int op_put_lock_rule(struct task *t)
{
    struct call *c = call_of(t);
    struct bucket_features features = bucket_settings(c->bucket)->features;
    int rc = call_need_admin(c, "Changing the object lock configuration");
    if (rc || (rc = call_parse(c, ROOT))) return rc;
    const char *enabled = s3_xml_child_text(c->document, "ObjectLockEnabled");
    const struct s3_xml *rule = s3_xml_child(c->document, "Rule");
    if (!enabled || strcmp(enabled, "Enabled") != 0)
        return CALL_REFUSE(c, S3_MALFORMED_XML, "ObjectLockEnabled must be Enabled.");
    features.lock = (struct bucket_lock_rule){.enabled = true};
    if (rule && (rc = read_default(c, s3_xml_child(rule, "DefaultRetention"), &features.lock))) return rc;
    if (features.versioning != BUCKET_VERSIONING_ON)
        return CALL_REFUSE(c, S3_INVALID_BUCKET_STATE, "Enable versioning before object lock.");
    return call_configure(c, BUCKET_SET_LOCK, &features);
}

/* ---- the lock that a request asks for ---- */

bool call_bypasses(const struct call *c)
{
    const char *asked = s3_header(c->request, "x-amz-bypass-governance-retention");
    return asked && !strcasecmp(asked, "true") && c->caller.key.scope.admin;
}

int call_refuse_locked(struct call *c, const struct bucket_entry *entry)
{
    bool can_bypass = lock_of(entry).mode == BUCKET_LOCK_GOVERNANCE && !call_bypasses(c);
    return CALL_REFUSE(c, S3_ACCESS_DENIED, "Access Denied: %s.%s", c->task.error.message,
                       can_bypass ? " " BYPASSING : "");
}

static int need_object_lock(struct call *c)
{
    if (bucket_settings(c->bucket)->features.lock.enabled) return DSDN_OK;
    return CALL_REFUSE(c, S3_INVALID_REQUEST,
                       "Bucket is missing Object Lock Configuration"); /* clients match this text */
}

/* Both NULL: no retention.  `malformed` is the code for a wrong value. */
static int read_retention(struct call *c, const char *mode, const char *until, enum s3_code malformed,
                          struct version_lock *lock)
{
    lock->mode = mode_of(mode);
    lock->until_ms = 0;
    if (!mode && !until) return DSDN_OK;
    if (!lock->mode || !until || !s3_date_parse_iso(until, &lock->until_ms))
        return CALL_REFUSE(
            c, malformed,
            "A retention needs the mode GOVERNANCE or COMPLIANCE, and a date such as 2030-01-31T12:00:00Z.");
    if (lock->until_ms <= call_time_ms(c))
        return CALL_REFUSE(c, S3_INVALID_ARGUMENT, "The retain-until date must be in the future.");
    return DSDN_OK;
}

static int read_hold(struct call *c, const char *status, enum s3_code malformed, struct version_lock *lock)
{
    if (!status || !name_listed("ON OFF", status))
        return CALL_REFUSE(c, malformed, "A legal hold must be ON or OFF.");
    lock->hold = !strcmp(status, "ON");
    return DSDN_OK;
}

static int check_lock(struct call *c, const struct version_lock *old, const struct version_lock *wanted,
                      uint64_t size)
{
    int rc = lock_check_new(c->bucket, old, wanted, size, &c->task.error);
    return rc == DSDN_E_TOO_LARGE ? CALL_REFUSE(c, S3_INVALID_RETENTION_PERIOD, "%s", c->task.error.message)
                                  : rc;
}

static void set_lock(struct call *c, const struct version_lock *lock, bool (*is_replaced)(const char *name))
{
    struct attributes *a = &c->attributes;
    struct bucket_attribute added[LOCK_ATTRIBUTES_MAX];
    uint32_t kept = 0, cnt = lock_attributes(lock, &c->version.lock, added);
    for (uint32_t i = 0; i < a->cnt; i++)
        if (!is_replaced(a->items[i].name)) a->items[kept++] = a->items[i];
    a->cnt = kept;
    for (uint32_t i = 0; i < cnt; i++) attributes_set(a, added[i].name, added[i].value);
}

int call_plan_lock(struct call *c, struct version_lock lock, uint64_t size)
{
    (void)lock_apply_default(c->bucket, &lock);
    c->task.group = lock_group(&lock);
    return check_lock(c, NULL, &lock, size == S3_SIZE_UNKNOWN ? 0 : size);
}

/* NULL: it is missing or empty, or cannot be obeyed and is tolerated. */
static const char *lock_header(struct call *c, const char *name)
{
    const char *value = s3_header(c->request, name);
    bool possible = bucket_settings(c->bucket)->features.lock.enabled;
    if (!value || !*value) return NULL;
    if (possible || !name_listed_any_case(c->task.tasks->options.tolerated, name)) return value;
    call_ignore(c, name);
    return NULL;
}

int call_take_lock(struct call *c, uint64_t size)
{
    const char *mode = lock_header(c, MODE_HEADER), *until = lock_header(c, UNTIL_HEADER),
               *hold = lock_header(c, HOLD_HEADER);
    struct version_lock lock = {0};
    int rc = mode || until || hold ? need_object_lock(c) : DSDN_OK;
    if (!rc) rc = read_retention(c, mode, until, S3_INVALID_ARGUMENT, &lock);
    if (!rc && hold) rc = read_hold(c, hold, S3_INVALID_ARGUMENT, &lock);
    if (rc) return rc;
    set_lock(c, &lock, version_owns_attribute);
    return call_plan_lock(c, lock, size);
}

/* ---- headers of answers ---- */

int call_await_seal(struct call *c, const struct bucket_entry *entry)
{
    bool may_be_sealed = lock_of(entry).mode == BUCKET_LOCK_COMPLIANCE && lock_generation(entry);
    return may_be_sealed ? lock_follow(c->bucket, &c->task.error) : DSDN_OK;
}

void call_give_sealed(struct call *c, const struct bucket_entry *entry)
{
    const struct version_lock lock = lock_of(entry);
    if (lock.mode || lock.hold)
        call_header(c, "x-dsdn-sealed", lock_is_sealed(c->bucket, entry) ? "true" : "false");
}

void call_give_lock(struct call *c, const struct bucket_entry *entry)
{
    const struct version_lock lock = lock_of(entry);
    char date[S3_DATE_CAP];
    call_give_sealed(c, entry);
    if (lock.hold) call_header(c, HOLD_HEADER, "ON");
    if (!lock.mode) return;
    s3_date_iso_exact(lock.until_ms, date);
    call_header(c, MODE_HEADER, lock_mode_name(lock.mode));
    call_header(c, UNTIL_HEADER, date);
}

/* ---- the retention and the legal hold of a version ---- */

static int find_lock(struct call *c, struct version_lock *lock)
{
    int rc = need_object_lock(c);
    if (!rc) rc = call_find_object(c);
    if (!rc) *lock = lock_of(c->entry);
    return rc;
}

static int change_lock(struct call *c, const struct version_lock *wanted)
{
    const struct version_lock old = lock_of(c->entry);
    int rc = check_lock(c, &old, wanted, c->entry->size);
    if (rc) return rc;
    attributes_copy(&c->attributes, c->entry);
    set_lock(c, wanted, lock_owns_attribute);
    return call_update_object(c, answer_200);
}

int op_get_retention(struct task *t)
{
    struct call *c = call_of(t);
    struct version_lock lock;
    char date[S3_DATE_CAP];
    int rc = find_lock(c, &lock);
    if (rc || (rc = call_await_seal(c, c->entry))) return rc;
    if (!lock.mode) return call_refuse(c, S3_NO_SUCH_RETENTION);
    call_give_sealed(c, c->entry);
    s3_date_iso_exact(lock.until_ms, date);
    s3_xml_begin(&c->out, "Retention");
    s3_xml_string(&c->out, "Mode", lock_mode_name(lock.mode));
    s3_xml_string(&c->out, "RetainUntilDate", date);
    return call_send_xml(c, "Retention");
}

int op_put_retention(struct task *t)
{
    struct call *c = call_of(t);
    struct version_lock lock;
    int rc = find_lock(c, &lock);
    if (rc || (rc = call_parse(c, "Retention"))) return rc;
    rc = read_retention(c, s3_xml_child_text(c->document, "Mode"),
                        s3_xml_child_text(c->document, "RetainUntilDate"), S3_MALFORMED_XML, &lock);
    return rc ? rc : change_lock(c, &lock);
}

int op_get_hold(struct task *t)
{
    struct call *c = call_of(t);
    struct version_lock lock;
    int rc = find_lock(c, &lock);
    if (rc) return rc;
    s3_xml_begin(&c->out, "LegalHold");
    s3_xml_string(&c->out, "Status", lock.hold ? "ON" : "OFF");
    return call_send_xml(c, "LegalHold");
}

int op_put_hold(struct task *t)
{
    struct call *c = call_of(t);
    struct version_lock lock;
    int rc = find_lock(c, &lock);
    if (rc || (rc = call_parse(c, "LegalHold"))) return rc;
    rc = read_hold(c, s3_xml_child_text(c->document, "Status"), S3_MALFORMED_XML, &lock);
    if (!rc && !lock.hold && lock_of(c->entry).hold) rc = call_need_admin(c, "Lifting a legal hold");
    return rc ? rc : change_lock(c, &lock);
}

/* lifecycle.c: translates a bucket's lifecycle rules from and to XML, and announces their dates in headers.
 */
#include "products/storage/buckets/lifecycle.h"

#include "products/storage/s3/call.h"

#include <inttypes.h>
#include <sodium.h>
#include <stdlib.h>

#define ROOT       "LifecycleConfiguration"
#define NONCURRENT "NoncurrentVersionExpiration"
#define UPLOADS    "AbortIncompleteMultipartUpload"
#define CHANGING   "Changing lifecycle rules"

enum { RULE_ID_MAX = 255, RANDOM_ID_LEN = 16, NONCURRENT_KEPT_MAX = 100, HEADER_MAX = 4096 };

static bool is_set(int64_t number)
{
    return number != LIFECYCLE_UNSET;
}

/* ---- reading rules ---- */

/* Leaves *number as it is if there is no such child. */
static int read_number(struct call *c, const struct s3_xml *parent, const char *name, int64_t min,
                       int64_t max, int64_t *number)
{
    const char *text = s3_xml_child_text(parent, name);
    uint64_t magnitude;
    if (!text) return DSDN_OK;
    if (is_set(*number) || !parse_number(text + (*text == '-'), &magnitude))
        return CALL_REFUSE(c, S3_MALFORMED_XML, "%s must be one integer.", name);
    *number = *text == '-' ? -(int64_t)magnitude : (int64_t)magnitude;
    if (*number >= min && *number <= max) return DSDN_OK;
    return CALL_REFUSE(c, S3_INVALID_ARGUMENT, "%s must be from %" PRId64 " to %" PRId64 ".", name, min, max);
}

static int add_prefix(struct call *c, const char *prefix, struct lifecycle_rule *rule)
{
    if (!prefix || (rule->prefix && key_begins(bucket_key_of(rule->prefix), bucket_key_of(prefix))))
        return DSDN_OK;
    if (strlen(prefix) > BUCKET_KEY_MAX)
        return CALL_REFUSE(c, S3_INVALID_ARGUMENT, "A prefix has at most %d bytes.", BUCKET_KEY_MAX);
    if (rule->prefix && !key_begins(bucket_key_of(prefix), bucket_key_of(rule->prefix)))
        return CALL_REFUSE(c, S3_MALFORMED_XML, "A filter has two prefixes that exclude each other.");
    rule->prefix = prefix;
    return DSDN_OK;
}

/* The tags of a rule are collected in c->tags, in the client's order. */
static int add_tags(struct call *c, const struct s3_xml *parent)
{
    unsigned cnt = 0;
    for (const struct s3_xml *tag = s3_xml_child(parent, "Tag"); tag; tag = s3_xml_next(tag)) {
        const char *key = s3_xml_child_text(tag, "Key"), *value = s3_xml_child_text(tag, "Value");
        if (!key || ++cnt > OBJECT_TAGS_MAX)
            return CALL_REFUSE(c, S3_MALFORMED_XML, "A filter has at most %d tags, each with a Key.",
                               OBJECT_TAGS_MAX);
        for (const struct s3_xml *earlier = s3_xml_child(parent, "Tag"); earlier != tag;
             earlier = s3_xml_next(earlier))
            if (!strcmp(key, s3_xml_child_text(earlier, "Key")))
                return CALL_REFUSE(c, S3_INVALID_REQUEST, "Two tags of a filter have the same key.");
        if (call_append_tag(c, key, value ? value : "")) return TASK_REFUSED;
    }
    return c->tags.failed ? call_no_memory(c) : DSDN_OK;
}

static int add_conditions(struct call *c, const struct s3_xml *parent, struct lifecycle_rule *rule)
{
    int rc = add_prefix(c, s3_xml_child_text(parent, "Prefix"), rule);
    if (!rc) rc = read_number(c, parent, "ObjectSizeGreaterThan", 0, INT64_MAX, &rule->larger_than);
    if (!rc) rc = read_number(c, parent, "ObjectSizeLessThan", 1, INT64_MAX, &rule->smaller_than);
    return rc ? rc : add_tags(c, parent);
}

static bool has_text(const struct s3_xml *x)
{
    return x && x->text[strspn(x->text, " \t\r\n")];
}

/* S3 wants And around several conditions.  Clients of other stores leave it out, and mean the same. */
static int read_filter(struct call *c, const struct s3_xml *x, struct lifecycle_rule *rule)
{
    const struct s3_xml *filter = s3_xml_child(x, "Filter"), *all = s3_xml_child(filter, "And");
    if (!filter == !s3_xml_child(x, "Prefix"))
        return CALL_REFUSE(c, S3_MALFORMED_XML,
                           "A rule needs either Filter or Prefix. An empty one selects all objects.");
    if (has_text(filter) || has_text(all)) /* it would select every object */
        return CALL_REFUSE(c, S3_MALFORMED_XML, "Filter and And take Prefix, Tag and the limits of size.");
    rule->form = filter ? LIFECYCLE_FILTER : LIFECYCLE_BARE_PREFIX;
    if (all || (filter && filter->child && filter->child->next)) rule->form = LIFECYCLE_FILTER_AND;
    dsdn_text_clear(&c->tags);
    int rc = add_conditions(c, filter ? filter : x, rule);
    if (rc || (rc = add_conditions(c, all, rule))) return rc;
    rule->tags = c->tags.len ? c->tags.bytes : NULL;
    if (is_set(rule->smaller_than) && rule->smaller_than <= rule->larger_than)
        return CALL_REFUSE(c, S3_INVALID_ARGUMENT,
                           "ObjectSizeGreaterThan must be less than ObjectSizeLessThan.");
    return DSDN_OK;
}

static int read_expiration(struct call *c, const struct s3_xml *x, struct lifecycle_rule *rule)
{
    const char *date = s3_xml_child_text(x, "Date"),
               *markers = s3_xml_child_text(x, "ExpiredObjectDeleteMarker");
    uint64_t ms = 0;
    int rc = read_number(c, x, "Days", 1, INT32_MAX, &rule->days);
    if (rc) return rc;
    if (date && (!s3_date_parse_iso(date, &ms) || ms % LIFECYCLE_DAY_MS))
        return CALL_REFUSE(c, S3_INVALID_ARGUMENT,
                           "Date must be at midnight UTC, such as 2030-01-31T00:00:00Z.");
    if (markers && !name_listed("true false", markers))
        return CALL_REFUSE(c, S3_MALFORMED_XML, "ExpiredObjectDeleteMarker must be true or false.");
    if (date) rule->date_ms = (int64_t)ms;
    if (markers) rule->lone_markers = !strcmp(markers, "true");
    int cnt = is_set(rule->days) + is_set(rule->date_ms) + (rule->lone_markers == 1);
    if (cnt == 1 || (!cnt && markers)) return DSDN_OK;
    return CALL_REFUSE(c, S3_MALFORMED_XML,
                       "Expiration needs one of Days, Date and ExpiredObjectDeleteMarker.");
}

static int read_days(struct call *c, const struct s3_xml *action, const char *name, int64_t *days)
{
    if (action && !s3_xml_child(action, name))
        return CALL_REFUSE(c, S3_MALFORMED_XML, "%s needs %s.", action->name, name);
    return read_number(c, action, name, 1, INT32_MAX, days);
}

static int read_actions(struct call *c, const struct s3_xml *x, struct lifecycle_rule *rule)
{
    const struct s3_xml *current = s3_xml_child(x, "Expiration"), *noncurrent = s3_xml_child(x, NONCURRENT),
                        *uploads = s3_xml_child(x, UPLOADS);
    if (!current && !noncurrent && !uploads)
        return CALL_REFUSE(c, S3_INVALID_REQUEST, "A rule needs at least one action.");
    int rc = current ? read_expiration(c, current, rule) : DSDN_OK;
    if (!rc) rc = read_days(c, noncurrent, "NoncurrentDays", &rule->noncurrent_days);
    if (!rc)
        rc = read_number(c, noncurrent, "NewerNoncurrentVersions", 1, NONCURRENT_KEPT_MAX,
                         &rule->noncurrent_kept);
    if (!rc) rc = read_days(c, uploads, "DaysAfterInitiation", &rule->upload_days);
    bool by_content = rule->tags || is_set(rule->larger_than) || is_set(rule->smaller_than);
    if (rc || !by_content || (!uploads && rule->lone_markers != 1)) return rc;
    return CALL_REFUSE(c, S3_INVALID_REQUEST, "%s cannot have a filter by tags or size.",
                       uploads ? UPLOADS : "ExpiredObjectDeleteMarker");
}

/* Appends the rule to c->out.  `ids` has those of the `cnt` rules before it, and gets its own. */
static int translate_rule(struct call *c, const struct s3_xml *x, const char **ids, size_t cnt)
{
    struct lifecycle_rule rule = lifecycle_empty_rule();
    const char *status = s3_xml_child_text(x, "Status"), *id = s3_xml_child_text(x, "ID");
    uint8_t random[RANDOM_ID_LEN];
    char random_id[2 * RANDOM_ID_LEN + 1];
    randombytes_buf(random, sizeof random);
    dsdn_hex_encode(random, sizeof random, random_id);
    ids[cnt] = id ? id : "";
    rule.id = *ids[cnt] ? ids[cnt] : random_id;
    if (!text_fits(rule.id, RULE_ID_MAX))
        return CALL_REFUSE(c, S3_INVALID_ARGUMENT, "The ID of a rule has at most %d characters.",
                           RULE_ID_MAX);
    for (size_t i = 0; i < cnt; i++)
        if (!strcmp(ids[i], rule.id))
            return CALL_REFUSE(c, S3_INVALID_ARGUMENT, "Two rules have the same ID.");
    if (!status || !name_listed("Enabled Disabled", status))
        return CALL_REFUSE(c, S3_MALFORMED_XML, "Status must be Enabled or Disabled.");
    rule.enabled = !strcmp(status, "Enabled");
    int rc = read_filter(c, x, &rule);
    if (!rc) rc = read_actions(c, x, &rule);
    if (!rc) lifecycle_write_rule(&c->out, &rule);
    return rc;
}

/* Transitions are valid S3, so they do not get the code of other unknown elements. */
static int parse_rules(struct call *c)
{
    int rc = call_parse(c, ROOT);
    for (const struct s3_xml *x = s3_xml_child(c->document, "Rule"); rc && x; x = s3_xml_next(x))
        if (s3_xml_child(x, "Transition") || s3_xml_child(x, "NoncurrentVersionTransition"))
            return CALL_REFUSE(c, S3_NOT_IMPLEMENTED,
                               "Transitions are not implemented: the only storage class is STANDARD.");
    return rc;
}

/* The setting concerns only transitions.  Terraform waits until it reads S3's default back. */
static void give_transition_default(struct call *c)
{
    call_header(c, "x-amz-transition-default-minimum-object-size", "all_storage_classes_128K");
}

static int answer_stored(struct task *t)
{
    give_transition_default(call_of(t));
    return answer_200(t);
}

int op_put_lifecycle(struct task *t)
{
    struct call *c = call_of(t);
    const char *ids[LIFECYCLE_RULES_MAX];
    size_t cnt = 0;
    int rc = call_need_admin(c, CHANGING);
    if (rc || (rc = parse_rules(c))) return rc;
    const struct s3_xml *x = s3_xml_child(c->document, "Rule");
    dsdn_text_clear(&c->out);
    dsdn_text_open(&c->out, '[');
    for (; x && cnt < LIFECYCLE_RULES_MAX; x = s3_xml_next(x))
        if ((rc = translate_rule(c, x, ids, cnt++))) return rc;
    dsdn_text_close(&c->out, ']');
    if (x || !cnt)
        return CALL_REFUSE(c, S3_MALFORMED_XML, "There must be 1 to %d rules.", LIFECYCLE_RULES_MAX);
    if (c->out.failed) return call_no_memory(c);
    if (c->out.len > LIFECYCLE_TEXT_MAX)
        return CALL_REFUSE(c, S3_MESSAGE_TOO_LONG, "The rules take more than 1 MiB.");
    return call_put_setting(c, LIFECYCLE_SETTING, c->out.bytes, answer_stored);
}

int op_delete_lifecycle(struct task *t)
{
    int rc = call_need_admin(call_of(t), CHANGING);
    return rc ? rc : call_put_setting(call_of(t), LIFECYCLE_SETTING, NULL, answer_204);
}

int call_check_retagging(struct call *c, const char *tags)
{
    const struct bucket_entry *e = c->entry;
    const struct bucket_entry retagged = {.size = e->size,
                                          .attribute_cnt = tags != NULL,
                                          .attributes = &(struct bucket_attribute){ATTRIBUTE_TAGS, tags}};
    struct lifecycle_subject subject = {LIFECYCLE_NONCURRENT, e->key, e, version_replaced_ms(e),
                                        NONCURRENT_KEPT_MAX};
    const struct lifecycle *lifecycle;
    if (!subject.since_ms) return DSDN_OK;
    int rc = bucket_lifecycle(c->bucket, &lifecycle, &c->task.error);
    for (uint32_t i = 0; !rc && i < lifecycle->cnt; i++) {
        subject.entry = e;
        uint64_t before_ms = lifecycle_due_ms(&lifecycle->rules[i], &subject, LIFECYCLE_DAY_MS);
        subject.entry = &retagged;
        if (lifecycle_due_ms(&lifecycle->rules[i], &subject, LIFECYCLE_DAY_MS) < before_ms)
            rc = call_need_admin(c, "Tagging a noncurrent version so that a lifecycle rule removes it");
    }
    return rc;
}

/* ---- writing rules ---- */

static void write_number(struct dsdn_text *out, const char *name, int64_t number)
{
    if (is_set(number)) s3_xml_number(out, name, (uint64_t)number);
}

static int write_filter(struct call *c, const struct lifecycle_rule *rule)
{
    if (rule->form != LIFECYCLE_BARE_PREFIX) s3_xml_open(&c->out, "Filter");
    if (rule->form == LIFECYCLE_FILTER_AND) s3_xml_open(&c->out, "And");
    s3_xml_string(&c->out, "Prefix", rule->prefix);
    int rc = call_xml_tags(c, rule->tags);
    write_number(&c->out, "ObjectSizeGreaterThan", rule->larger_than);
    write_number(&c->out, "ObjectSizeLessThan", rule->smaller_than);
    if (rule->form == LIFECYCLE_FILTER_AND) s3_xml_close(&c->out, "And");
    if (rule->form != LIFECYCLE_BARE_PREFIX) s3_xml_close(&c->out, "Filter");
    return rc;
}

static void write_actions(struct dsdn_text *out, const struct lifecycle_rule *rule)
{
    if (is_set(rule->days) || is_set(rule->date_ms) || is_set(rule->lone_markers)) {
        s3_xml_open(out, "Expiration");
        write_number(out, "Days", rule->days);
        if (is_set(rule->date_ms)) s3_xml_date(out, "Date", (uint64_t)rule->date_ms);
        if (is_set(rule->lone_markers)) s3_xml_bool(out, "ExpiredObjectDeleteMarker", rule->lone_markers);
        s3_xml_close(out, "Expiration");
    }
    if (is_set(rule->noncurrent_days)) {
        s3_xml_open(out, NONCURRENT);
        write_number(out, "NoncurrentDays", rule->noncurrent_days);
        write_number(out, "NewerNoncurrentVersions", rule->noncurrent_kept);
        s3_xml_close(out, NONCURRENT);
    }
    if (is_set(rule->upload_days)) {
        s3_xml_open(out, UPLOADS);
        write_number(out, "DaysAfterInitiation", rule->upload_days);
        s3_xml_close(out, UPLOADS);
    }
}

int op_get_lifecycle(struct task *t)
{
    struct call *c = call_of(t);
    const struct lifecycle *lifecycle;
    int rc = bucket_lifecycle(c->bucket, &lifecycle, &t->error);
    if (rc || !lifecycle->cnt) return rc ? rc : call_refuse(c, S3_NO_SUCH_LIFECYCLE);
    s3_xml_begin(&c->out, ROOT);
    for (const struct lifecycle_rule *rule = lifecycle->rules; rule < lifecycle->rules + lifecycle->cnt;
         rule++) {
        s3_xml_open(&c->out, "Rule");
        s3_xml_string(&c->out, "ID", rule->id);
        if ((rc = write_filter(c, rule))) return rc;
        s3_xml_string(&c->out, "Status", rule->enabled ? "Enabled" : "Disabled");
        write_actions(&c->out, rule);
        s3_xml_close(&c->out, "Rule");
    }
    give_transition_default(c);
    return call_send_xml(c, ROOT);
}

/* ---- headers ---- */

int call_await_lifecycle(struct call *c)
{
    const struct lifecycle *lifecycle;
    int rc = bucket_lifecycle(c->bucket, &lifecycle, &c->task.error);
    return rc == DSDN_E_AGAIN && !lifecycle->edition ? rc : DSDN_OK;
}

static const struct lifecycle_rule *find_due(struct call *c, enum lifecycle_kind kind,
                                             const struct bucket_entry *entry, char date[S3_DATE_CAP])
{
    const struct lifecycle_subject subject = {kind, bucket_key_of(c->request->key), entry, entry->time_ms, 0};
    const struct lifecycle *lifecycle;
    uint64_t due_ms;
    (void)bucket_lifecycle(c->bucket, &lifecycle, &c->task.error); /* the rules that were read last will do */
    const struct lifecycle_rule *rule = lifecycle_first_due(lifecycle, &subject, &due_ms);
    if (rule) s3_date_http(due_ms, date);
    return rule;
}

void call_give_expiration(struct call *c, const struct bucket_entry *current)
{
    char date[S3_DATE_CAP];
    struct dsdn_text text;
    const struct lifecycle_rule *rule = find_due(c, LIFECYCLE_CURRENT, current, date);
    if (!rule) return;
    dsdn_text_init(&text, HEADER_MAX, 0);
    dsdn_text_format(&text, "expiry-date=\"%s\", rule-id=\"", date);
    s3_url_encode(&text, rule->id, strlen(rule->id), true);
    dsdn_text_put(&text, "\"", 1);
    if (!text.failed) call_header(c, "x-amz-expiration", text.bytes);
    dsdn_text_free(&text);
}

void call_give_abort_date(struct call *c, uint64_t initiated_ms)
{
    char date[S3_DATE_CAP];
    const struct lifecycle_rule *rule =
        find_due(c, LIFECYCLE_UPLOAD, &(struct bucket_entry){.time_ms = initiated_ms}, date);
    if (!rule || strlen(rule->id) > HEADER_MAX) return;
    call_header(c, "x-amz-abort-date", date);
    call_header(c, "x-amz-abort-rule-id", rule->id);
}

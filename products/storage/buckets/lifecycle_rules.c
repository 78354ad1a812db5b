/* lifecycle_rules.c: the stored form of lifecycle rules (docs/formats/s3-entries.md), and when one is due. */
#include "products/storage/buckets/lifecycle.h"

#include <stdlib.h>

/* ---- the stored form ---- */

#define MEMBER(name) #name, offsetof(struct lifecycle_rule, name)
static const struct member {
    const char *name;
    size_t at;
    int64_t min, max; /* max 0: a string */
} members[] = {
    {MEMBER(id), 0, 0},
    {MEMBER(enabled), 0, 1},
    {MEMBER(form), 0, LIFECYCLE_FILTER_AND},
    {MEMBER(prefix), 0, 0},
    {MEMBER(tags), 0, 0},
    {MEMBER(larger_than), 0, INT64_MAX},
    {MEMBER(smaller_than), 0, INT64_MAX},
    {MEMBER(days), 1, INT32_MAX},
    {MEMBER(date_ms), 0, INT64_MAX},
    {MEMBER(lone_markers), 0, 1},
    {MEMBER(noncurrent_days), 1, INT32_MAX},
    {MEMBER(noncurrent_kept), 0, INT32_MAX},
    {MEMBER(upload_days), 1, INT32_MAX},
    {NULL, 0, 0, 0},
};

static void *field(struct lifecycle_rule *rule, const struct member *m)
{
    return (char *)rule + m->at;
}

struct lifecycle_rule lifecycle_empty_rule(void)
{
    struct lifecycle_rule rule = {0};
    for (const struct member *m = members; m->name; m++)
        if (m->max) *(int64_t *)field(&rule, m) = LIFECYCLE_UNSET;
    return rule;
}

void lifecycle_write_rule(struct dsdn_text *out, const struct lifecycle_rule *given)
{
    struct lifecycle_rule rule = *given;
    dsdn_text_open(out, '{');
    for (const struct member *m = members; m->name; m++) {
        const int64_t *number = field(&rule, m);
        const char **text = field(&rule, m);
        if (m->max && *number != LIFECYCLE_UNSET) dsdn_text_member_u64(out, m->name, (uint64_t)*number);
        if (!m->max && *text) dsdn_text_member_string(out, m->name, *text);
    }
    dsdn_text_close(out, '}');
}

/* An unknown member may be a condition, without which the rule would delete too much. */
static bool read_rule(const json_t *object, struct lifecycle_rule *rule)
{
    size_t known = 0;
    *rule = lifecycle_empty_rule();
    for (const struct member *m = members; m->name; m++) {
        const json_t *value = json_object_get(object, m->name);
        if (!m->max) *(const char **)field(rule, m) = json_string_value(value);
        known += m->max ? dsdn_json_integer(value, m->min, m->max, field(rule, m)) : json_is_string(value);
    }
    return known == json_object_size(object) && rule->id && rule->enabled != LIFECYCLE_UNSET &&
           (!rule->prefix || strlen(rule->prefix) <= BUCKET_KEY_MAX);
}

static int read_rules(struct lifecycle *l, struct dsdn_error *error)
{
    size_t cnt = json_array_size(l->document.root);
    if (!cnt || cnt > LIFECYCLE_RULES_MAX)
        return dsdn_fail(error, DSDN_E_MALFORMED, "there must be 1 to %d lifecycle rules",
                         LIFECYCLE_RULES_MAX);
    if (!(l->rules = calloc(cnt, sizeof *l->rules)))
        return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for lifecycle rules");
    for (; l->cnt < cnt; l->cnt++)
        if (!read_rule(json_array_get(l->document.root, l->cnt), &l->rules[l->cnt]))
            return dsdn_fail(error, DSDN_E_MALFORMED, "lifecycle rule %u is not valid", l->cnt + 1);
    return DSDN_OK;
}

int lifecycle_parse(const char *text, struct lifecycle *l, struct dsdn_error *error)
{
    struct dsdn_json_document document;
    size_t len = strlen(text);
    *l = (struct lifecycle){0};
    if (len > LIFECYCLE_TEXT_MAX)
        return dsdn_fail(error, DSDN_E_TOO_LARGE, "the lifecycle rules are too long");
    int rc = dsdn_json_load(&document, text, len, error);
    if (rc) return rc;
    l->document = document;
    if ((rc = read_rules(l, error))) lifecycle_clear(l);
    return rc;
}

void lifecycle_clear(struct lifecycle *l)
{
    if (l->document.root) dsdn_json_unload(&l->document);
    free(l->rules);
    *l = (struct lifecycle){0};
}

/* ---- what a rule does ---- */

static bool has_tag(const char *tags, const char *tag, size_t tag_len)
{
    for (size_t len; tags && *tags; tags += len + (tags[len] == '&')) {
        len = strcspn(tags, "&");
        if (len == tag_len && !memcmp(tags, tag, len)) return true;
    }
    return false;
}

static bool has_tags(const struct bucket_entry *entry, const char *wanted)
{
    for (size_t len; wanted && *wanted; wanted += len + (wanted[len] == '&')) {
        len = strcspn(wanted, "&");
        if (!has_tag(bucket_entry_attribute(entry, ":tags"), wanted, len)) return false;
    }
    return true;
}

static bool selects(const struct lifecycle_rule *rule, const struct lifecycle_subject *s)
{
    size_t len = rule->prefix ? strlen(rule->prefix) : 0;
    if (!rule->enabled || len > s->key.len || (len && memcmp(s->key.bytes, rule->prefix, len) != 0))
        return false;
    if (rule->larger_than != LIFECYCLE_UNSET && s->entry->size <= (uint64_t)rule->larger_than) return false;
    if (rule->smaller_than != LIFECYCLE_UNSET && s->entry->size >= (uint64_t)rule->smaller_than) return false;
    return has_tags(s->entry, rule->tags);
}

static uint64_t after_days(uint64_t since_ms, int64_t days, uint64_t day_ms)
{
    if (days == LIFECYCLE_UNSET || since_ms > INT64_MAX) return LIFECYCLE_NEVER;
    uint64_t due_ms = since_ms + (uint64_t)days * day_ms;
    return day_ms == LIFECYCLE_DAY_MS ? (due_ms / day_ms + 1) * day_ms : due_ms;
}

uint64_t lifecycle_due_ms(const struct lifecycle_rule *rule, const struct lifecycle_subject *s,
                          uint64_t day_ms)
{
    if (!selects(rule, s)) return LIFECYCLE_NEVER;
    if (s->kind == LIFECYCLE_UPLOAD) return after_days(s->since_ms, rule->upload_days, day_ms);
    if (s->kind == LIFECYCLE_NONCURRENT)
        return (int64_t)s->newer < rule->noncurrent_kept
                   ? LIFECYCLE_NEVER
                   : after_days(s->since_ms, rule->noncurrent_days, day_ms);
    if (s->kind == LIFECYCLE_LONE_MARKER && rule->lone_markers == 1) return 0;
    return rule->date_ms != LIFECYCLE_UNSET ? (uint64_t)rule->date_ms
                                            : after_days(s->since_ms, rule->days, day_ms);
}

const struct lifecycle_rule *lifecycle_first_due(const struct lifecycle *l,
                                                 const struct lifecycle_subject *subject, uint64_t *due_ms)
{
    const struct lifecycle_rule *first = NULL;
    *due_ms = LIFECYCLE_NEVER;
    for (uint32_t i = 0; i < l->cnt; i++) {
        uint64_t ms = lifecycle_due_ms(&l->rules[i], subject, LIFECYCLE_DAY_MS);
        if (ms >= *due_ms) continue;
        *due_ms = ms;
        first = &l->rules[i];
    }
    return first;
}

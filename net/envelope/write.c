/* write.c: the three parts, from a plain response. */
#include "net/envelope.h"
#include "net/span.h"

#include <string.h>

enum {
    FACTS_MAX = 8,       /* values that a summary repeats, and lists that it counts */
    FACT_LEN_MAX = 80,   /* bytes of such a value */
    KEY_LEN_MAX = 78, /* of its key, without the quotes */
    MERGED_MAX = 64,     /* members of an object that is merged into another, which takes quadratic time */
    ADDED_MAX = 1 << 16, /* bytes that the envelope adds */
    ESCAPED_LEN = 6,     /* of one byte in a string, at most */
};

#define TEXT(literal) ((struct dsdn_view){(const uint8_t *)(literal), sizeof(literal) - 1})

/* A walk, and the member at which it stands. */
struct member {
    struct dsdn_span_walk walk;
    struct dsdn_view key, value;
};

struct parts {
    struct dsdn_text summary, details, audit; /* each is a complete object between two steps */
};

static struct member members_of(struct dsdn_view container)
{
    struct member m = {0};
    dsdn_span_walk_start(&m.walk, container);
    return m;
}

static bool next(struct member *m)
{
    return dsdn_span_walk_next(&m->walk, &m->key, &m->value);
}

/* ---- objects that grow ---- */

static void begin_object(struct dsdn_text *t, size_t max)
{
    dsdn_text_init(t, max, 0);
    dsdn_text_open(t, '{');
}

static struct dsdn_view span_of(const struct dsdn_text *t)
{
    return (struct dsdn_view){(const uint8_t *)t->bytes, t->failed ? 0 : t->len};
}

/* False: the object has that key already, or there is no value. */
static bool add(struct dsdn_text *object, struct dsdn_view key, struct dsdn_view value)
{
    struct member first = members_of(span_of(object));
    if (object->failed || !value.len || dsdn_span_find(span_of(object), key).len) return false;
    bool has_members = next(&first);
    object->len--;
    if (has_members) dsdn_text_put(object, ",", 1);
    dsdn_text_put(object, "\"", 1);
    dsdn_text_put(object, key.bytes, key.len);
    dsdn_text_put(object, "\":", 2);
    dsdn_text_put(object, value.bytes, value.len);
    dsdn_text_put(object, "}", 1);
    return true;
}

/* Frees `value`. */
static void add_text(struct dsdn_text *object, struct dsdn_view key, struct dsdn_text *value)
{
    if (value->failed) object->failed = value->failed;
    add(object, key, span_of(value));
    dsdn_text_free(value);
}

static void add_number(struct dsdn_text *object, struct dsdn_view key, uint64_t number)
{
    struct dsdn_text t;
    dsdn_text_init(&t, FACT_LEN_MAX, 0);
    dsdn_text_u64(&t, number);
    add_text(object, key, &t);
}

static struct dsdn_text empty_object(size_t max)
{
    struct dsdn_text t;
    begin_object(&t, max);
    dsdn_text_close(&t, '}');
    return t;
}

static size_t count(struct dsdn_view container)
{
    size_t cnt = 0;
    for (struct member m = members_of(container); next(&m);) cnt++;
    return cnt;
}

/* ---- the summary ---- */

/* A readiness check has its cause in `reason`, and a submission in the first item of `refused`. */
static struct dsdn_view cause_of(struct dsdn_view plain)
{
    struct member first = members_of(dsdn_span_find(plain, TEXT("refused")));
    const struct dsdn_view reason = dsdn_span_find(plain, TEXT("reason"));
    if (dsdn_span_find(plain, TEXT("code")).len) return plain;
    if (reason.len) return reason;
    return next(&first) ? first.value : plain;
}

/* The error always has a code and a message. */
static void add_error(struct dsdn_text *summary, struct dsdn_view plain)
{
    const struct dsdn_view keys[] = {TEXT("code"), TEXT("message"), TEXT("message_en"),
                                     TEXT("message_id")};
    const struct dsdn_view cause = cause_of(plain);
    struct dsdn_text error = empty_object(summary->max);
    for (size_t i = 0; i < sizeof keys / sizeof *keys; i++)
        add(&error, keys[i], dsdn_span_find(cause, keys[i]));
    add(&error, TEXT("message"), dsdn_span_find(cause, TEXT("message_en")));
    add(&error, TEXT("code"), TEXT("\"FAILED\""));
    add(&error, TEXT("message"), dsdn_span_kind(cause) == '"' ? cause : TEXT("\"see details\""));
    add_text(summary, TEXT("error"), &error);
}

static bool add_fact(struct dsdn_text *summary, struct dsdn_view key, struct dsdn_view value)
{
    bool is_simple = dsdn_span_kind(value) != '{' && dsdn_span_kind(value) != '[';
    return is_simple && key.len <= KEY_LEN_MAX && value.len <= FACT_LEN_MAX && add(summary, key, value);
}

/* Adds an object's verdict, its first short values and the lengths of its lists.  False: it has none
 * of them. */
static bool add_facts(struct dsdn_text *summary, struct dsdn_view object)
{
    const struct dsdn_view verdicts[] = {TEXT("ready"), TEXT("state"), TEXT("status")};
    struct dsdn_text counts = empty_object(ADDED_MAX);
    size_t fact_cnt = 0, list_cnt = 0;
    for (size_t i = 0; i < sizeof verdicts / sizeof *verdicts; i++)
        fact_cnt += add_fact(summary, verdicts[i], dsdn_span_find(object, verdicts[i]));
    for (struct member m = members_of(object); next(&m);) {
        if (fact_cnt < FACTS_MAX) fact_cnt += add_fact(summary, m.key, m.value);
        if (dsdn_span_kind(m.value) == '[' && m.key.len <= KEY_LEN_MAX && list_cnt++ < FACTS_MAX)
            add_number(&counts, m.key, count(m.value));
    }
    if (list_cnt)
        add_text(summary, TEXT("counts"), &counts);
    else
        dsdn_text_free(&counts);
    return fact_cnt || list_cnt;
}

/* Of a response that consists of objects, the last one is the subject; the others are context. */
static void summarize(struct dsdn_text *summary, struct dsdn_view details)
{
    struct dsdn_view last = {NULL, 0};
    if (add_facts(summary, details)) return;
    for (struct member m = members_of(details); next(&m);)
        if (dsdn_span_kind(m.value) == '{') last = m.value;
    add_facts(summary, last);
}

/* ---- the parts ---- */

static bool is_failure(const struct dsdn_envelope *e)
{
    return e->status >= 400;
}

static struct parts begin_parts(const struct dsdn_envelope *e, size_t max)
{
    struct parts p;
    begin_object(&p.summary, max);
    dsdn_text_key(&p.summary, "ok");
    dsdn_text_bool(&p.summary, !is_failure(e));
    dsdn_text_member_u64(&p.summary, "http_status", e->status);
    if (e->level >= DSDN_LEVEL_TIMING) dsdn_text_member_u64(&p.summary, "elapsed_ms", e->elapsed_ms);
    if (!is_failure(e)) {
        dsdn_text_key(&p.summary, "error");
        dsdn_text_null(&p.summary);
    }
    dsdn_text_close(&p.summary, '}');
    dsdn_text_init(&p.details, max, 0);
    begin_object(&p.audit, max);
    if (e->level >= DSDN_LEVEL_REFERENCES && e->audit) e->audit(e->self, e, &p.audit);
    dsdn_text_close(&p.audit, '}');
    return p;
}

static bool can_merge(struct dsdn_view value)
{
    return dsdn_span_kind(value) == '{' && count(value) <= MERGED_MAX;
}

/* For a response that has the three parts already.  Its further members go to the details, or to the summary
 * if their name is taken.  False: it is of another kind. */
static bool merge_parts(const struct dsdn_envelope *e, struct dsdn_view plain, struct parts *p)
{
    const struct dsdn_view summary = dsdn_span_find(plain, TEXT("summary"));
    if (!can_merge(summary) || !can_merge(plain)) return false;
    const struct dsdn_view details = dsdn_span_find(plain, TEXT("details")),
                           audit = dsdn_span_find(plain, TEXT("audit"));
    if (dsdn_span_kind(details) != '{' || !can_merge(audit)) return false;
    dsdn_text_put(&p->details, details.bytes, details.len);
    for (struct member m = members_of(summary); next(&m);) add(&p->summary, m.key, m.value);
    for (struct member m = members_of(audit); e->level >= DSDN_LEVEL_REFERENCES && next(&m);)
        add(&p->audit, m.key, m.value);
    for (struct member m = members_of(plain); next(&m);) {
        if (m.value.bytes == summary.bytes || m.value.bytes == details.bytes || m.value.bytes == audit.bytes) continue;
        if (!add(&p->details, m.key, m.value)) add(&p->summary, m.key, m.value);
    }
    return true;
}

/* A response that another server made may be no JSON at all. */
static void write_details(struct dsdn_text *t, struct dsdn_view value, const char *plain, size_t len)
{
    if (dsdn_span_kind(value) == '{') {
        dsdn_text_put(t, value.bytes, value.len);
    } else if (dsdn_span_kind(value) == '[') {
        dsdn_text_format(t, "{}");
        add(t, TEXT("items"), value);
    } else {
        dsdn_text_open(t, '{');
        dsdn_text_key(t, "text");
        dsdn_text_bytes(t, (const uint8_t *)(len ? plain : ""), len);
        dsdn_text_close(t, '}');
    }
}

/* Frees `part`. */
static void put_part(struct dsdn_text *out, const char *before, struct dsdn_text *part)
{
    dsdn_text_put(out, before, strlen(before));
    if (part->failed) out->failed = part->failed;
    if (part->len) dsdn_text_put(out, part->bytes, part->len);
    dsdn_text_free(part);
}

void dsdn_envelope_write(const struct dsdn_envelope *e, const char *plain, size_t len, struct dsdn_text *out)
{
    const struct dsdn_view value = dsdn_span_of(plain, len);
    dsdn_text_init(out, ESCAPED_LEN * len + ADDED_MAX, 0);
    struct parts p = begin_parts(e, out->max);
    if (is_failure(e)) add_error(&p.summary, value);
    if (!merge_parts(e, value, &p)) {
        write_details(&p.details, value, plain, len);
        if (!is_failure(e) || !dsdn_span_find(value, TEXT("code")).len)
            summarize(&p.summary, span_of(&p.details));
    }
    put_part(out, "{\"summary\":", &p.summary);
    put_part(out, ",\"details\":", &p.details);
    put_part(out, ",\"audit\":", &p.audit);
    dsdn_text_format(out, "}\n");
}

void dsdn_envelope_open(const struct dsdn_envelope *e, uint64_t len, struct dsdn_text *out)
{
    struct parts p = begin_parts(e, ADDED_MAX);
    dsdn_text_init(out, ADDED_MAX, 0);
    add_number(&p.summary, TEXT("bytes"), len);
    put_part(out, "{\"summary\":", &p.summary);
    put_part(out, ",\"audit\":", &p.audit);
    put_part(out, ",\"details\":", &p.details);
}

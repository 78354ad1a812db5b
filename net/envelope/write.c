/* write.c: the three parts, from a plain response. */
#include "net/envelope.h"
#include "net/envelope/members.h"

#include <string.h>

enum {
    FACTS_MAX = 8,       /* values that a summary repeats, and lists that it counts */
    FACT_LEN_MAX = 80,   /* bytes of such a value, and of its key */
    MERGED_MAX = 64,     /* members of an object that is merged into another, which takes quadratic time */
    ADDED_MAX = 1 << 16, /* bytes that the envelope adds */
    ESCAPED_LEN = 6,     /* of one byte in a string, at most */
};

struct parts {
    struct dsdn_text summary, details, audit; /* each is a complete object between two steps */
};

/* ---- objects that grow ---- */

static void begin_object(struct dsdn_text *t, size_t max)
{
    dsdn_text_init(t, max, 0);
    dsdn_text_open(t, '{');
}

static struct json_span span_of(const struct dsdn_text *t)
{
    return (struct json_span){t->bytes, t->failed ? 0 : t->len};
}

/* False: the object has that key already, or there is no value. */
static bool add(struct dsdn_text *object, struct json_span key, struct json_span value)
{
    struct json_member first = {0};
    if (object->failed || !value.len || json_span_find(span_of(object), key).len) return false;
    bool has_members = json_span_next(span_of(object), &first);
    object->len--;
    if (has_members) dsdn_text_put(object, ",", 1);
    dsdn_text_put(object, key.at, key.len);
    dsdn_text_put(object, ":", 1);
    dsdn_text_put(object, value.at, value.len);
    dsdn_text_put(object, "}", 1);
    return true;
}

/* Frees `value`. */
static void add_text(struct dsdn_text *object, struct json_span key, struct dsdn_text *value)
{
    if (value->failed) object->failed = value->failed;
    add(object, key, span_of(value));
    dsdn_text_free(value);
}

static void add_number(struct dsdn_text *object, struct json_span key, uint64_t number)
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

static size_t count(struct json_span container)
{
    size_t cnt = 0;
    for (struct json_member m = {0}; json_span_next(container, &m);) cnt++;
    return cnt;
}

/* ---- the summary ---- */

/* A readiness check has its cause in `reason`, and a submission in the first item of `refused`. */
static struct json_span cause_of(struct json_span plain)
{
    struct json_member first = {0};
    const struct json_span reason = json_span_find(plain, JSON_KEY("reason"));
    if (json_span_find(plain, JSON_KEY("code")).len) return plain;
    if (reason.len) return reason;
    return json_span_next(json_span_find(plain, JSON_KEY("refused")), &first) ? first.value : plain;
}

/* The error always has a code and a message. */
static void add_error(struct dsdn_text *summary, struct json_span plain)
{
    const struct json_span keys[] = {JSON_KEY("code"), JSON_KEY("message"), JSON_KEY("message_en"),
                                     JSON_KEY("message_id")};
    const struct json_span cause = cause_of(plain);
    struct dsdn_text error = empty_object(summary->max);
    for (size_t i = 0; i < sizeof keys / sizeof *keys; i++)
        add(&error, keys[i], json_span_find(cause, keys[i]));
    add(&error, JSON_KEY("message"), json_span_find(cause, JSON_KEY("message_en")));
    add(&error, JSON_KEY("code"), JSON_KEY("FAILED"));
    add(&error, JSON_KEY("message"), json_span_is(cause, '"') ? cause : JSON_KEY("see details"));
    add_text(summary, JSON_KEY("error"), &error);
}

static bool add_fact(struct dsdn_text *summary, struct json_member m)
{
    bool is_simple = !json_span_is(m.value, '{') && !json_span_is(m.value, '[');
    return is_simple && m.key.len <= FACT_LEN_MAX && m.value.len <= FACT_LEN_MAX &&
           add(summary, m.key, m.value);
}

/* Adds an object's verdict, its first short values and the lengths of its lists.  False: it has none
 * of them. */
static bool add_facts(struct dsdn_text *summary, struct json_span object)
{
    const struct json_span verdicts[] = {JSON_KEY("ready"), JSON_KEY("state"), JSON_KEY("status")};
    struct dsdn_text counts = empty_object(ADDED_MAX);
    size_t fact_cnt = 0, list_cnt = 0;
    for (size_t i = 0; i < sizeof verdicts / sizeof *verdicts; i++)
        fact_cnt += add_fact(summary, (struct json_member){verdicts[i], json_span_find(object, verdicts[i])});
    for (struct json_member m = {0}; json_span_next(object, &m);) {
        if (fact_cnt < FACTS_MAX) fact_cnt += add_fact(summary, m);
        if (json_span_is(m.value, '[') && m.key.len <= FACT_LEN_MAX && list_cnt++ < FACTS_MAX)
            add_number(&counts, m.key, count(m.value));
    }
    if (list_cnt)
        add_text(summary, JSON_KEY("counts"), &counts);
    else
        dsdn_text_free(&counts);
    return fact_cnt || list_cnt;
}

/* Of a response that consists of objects, the last one is the subject; the others are context. */
static void summarize(struct dsdn_text *summary, struct json_span details)
{
    struct json_span last = {NULL, 0};
    if (add_facts(summary, details)) return;
    for (struct json_member m = {0}; json_span_next(details, &m);)
        if (json_span_is(m.value, '{')) last = m.value;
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

static bool can_merge(struct json_span value)
{
    return json_span_is(value, '{') && count(value) <= MERGED_MAX;
}

/* For a response that has the three parts already.  Its further members go to the details, or to the summary
 * if their name is taken.  False: it is of another kind. */
static bool merge_parts(const struct dsdn_envelope *e, struct json_span plain, struct parts *p)
{
    const struct json_span summary = json_span_find(plain, JSON_KEY("summary"));
    if (!can_merge(summary) || !can_merge(plain)) return false;
    const struct json_span details = json_span_find(plain, JSON_KEY("details")),
                           audit = json_span_find(plain, JSON_KEY("audit"));
    if (!json_span_is(details, '{') || !can_merge(audit)) return false;
    dsdn_text_put(&p->details, details.at, details.len);
    for (struct json_member m = {0}; json_span_next(summary, &m);) add(&p->summary, m.key, m.value);
    for (struct json_member m = {0}; e->level >= DSDN_LEVEL_REFERENCES && json_span_next(audit, &m);)
        add(&p->audit, m.key, m.value);
    for (struct json_member m = {0}; json_span_next(plain, &m);) {
        if (m.value.at == summary.at || m.value.at == details.at || m.value.at == audit.at) continue;
        if (!add(&p->details, m.key, m.value)) add(&p->summary, m.key, m.value);
    }
    return true;
}

/* A response that another server made may be no JSON at all. */
static void write_details(struct dsdn_text *t, struct json_span value, const char *plain, size_t len)
{
    if (json_span_is(value, '{')) {
        dsdn_text_put(t, value.at, value.len);
    } else if (json_span_is(value, '[')) {
        dsdn_text_format(t, "{}");
        add(t, JSON_KEY("items"), value);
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
    const struct json_span value = json_span_of(plain, len);
    dsdn_text_init(out, ESCAPED_LEN * len + ADDED_MAX, 0);
    struct parts p = begin_parts(e, out->max);
    if (is_failure(e)) add_error(&p.summary, value);
    if (!merge_parts(e, value, &p)) {
        write_details(&p.details, value, plain, len);
        if (!is_failure(e) || !json_span_find(value, JSON_KEY("code")).len)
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
    add_number(&p.summary, JSON_KEY("bytes"), len);
    put_part(out, "{\"summary\":", &p.summary);
    put_part(out, ",\"audit\":", &p.audit);
    put_part(out, ",\"details\":", &p.details);
}

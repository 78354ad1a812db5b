/* policy_condition.c: the Condition of a statement, which is {operator: {key: values}}. */
#include "products/storage/formats/s3/policy_private.h"

#include "log/text/date.h"
#include "log/text/number.h"
#include "net/networks.h"

#include <ctype.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <strings.h>

enum { NUMBER_CAP = 24, TAG_CAP = 5 << 10 /* a pair of the longest key and value, percent-encoded */ };
/* S3 counts a network with a shorter prefix as public. */
enum { FIXED_BITS_IPV4 = 8, FIXED_BITS_IPV6 = 32 };

static const char *next_character(const char *text)
{
    do text++;
    while ((*text & 0xc0) == 0x80);
    return text;
}

bool policy_matches(const char *pattern, const char *text, bool any_case)
{
    const char *after_star = NULL, *resume = text;
    while (*text) {
        if (*pattern == '*') {
            after_star = ++pattern;
            resume = text;
        } else if (*pattern == '?') {
            pattern++;
            text = next_character(text);
        } else if (any_case ? tolower((uint8_t)*pattern) == tolower((uint8_t)*text) : *pattern == *text) {
            pattern++;
            text++;
        } else if (after_star) {
            pattern = after_star;
            text = resume = next_character(resume);
        } else {
            return false;
        }
    }
    return !pattern[strspn(pattern, "*")];
}

/* ---- operators ---- */

enum type { TEXT, TEXT_ANY_CASE, PATTERN, NUMBER, DATE, BOOLEAN, ADDRESS, ABSENCE };
enum { LESS = 1, EQUAL = 2, GREATER = 4 };

static const struct comparison {
    const char *name;
    enum type type;
    unsigned orders; /* that match, for numbers and dates */
    bool negated;
} comparisons[] = {
    {"StringEquals", TEXT, 0, false},
    {"StringNotEquals", TEXT, 0, true},
    {"StringEqualsIgnoreCase", TEXT_ANY_CASE, 0, false},
    {"StringNotEqualsIgnoreCase", TEXT_ANY_CASE, 0, true},
    {"StringLike", PATTERN, 0, false},
    {"StringNotLike", PATTERN, 0, true},
    {"NumericEquals", NUMBER, EQUAL, false},
    {"NumericNotEquals", NUMBER, EQUAL, true},
    {"NumericLessThan", NUMBER, LESS, false},
    {"NumericLessThanEquals", NUMBER, LESS | EQUAL, false},
    {"NumericGreaterThan", NUMBER, GREATER, false},
    {"NumericGreaterThanEquals", NUMBER, GREATER | EQUAL, false},
    {"DateEquals", DATE, EQUAL, false},
    {"DateNotEquals", DATE, EQUAL, true},
    {"DateLessThan", DATE, LESS, false},
    {"DateLessThanEquals", DATE, LESS | EQUAL, false},
    {"DateGreaterThan", DATE, GREATER, false},
    {"DateGreaterThanEquals", DATE, GREATER | EQUAL, false},
    {"Bool", BOOLEAN, 0, false},
    {"IpAddress", ADDRESS, 0, false},
    {"NotIpAddress", ADDRESS, 0, true},
    {"Null", ABSENCE, 0, false},
};

/* ---- keys ---- */

enum source {
    HEADER,
    OBJECT_HEADER, /* it describes a new object */
    PARAMETER,
    SOURCE_IP,
    SECURE,
    TIME,
    USER_NAME,
    PREFIX,
    VERSION,
    COPY_SOURCE,
    AUTH_TYPE,
    SIGNATURE_VERSION,
    CREATES,
    EXISTING_TAG,
    REQUEST_TAG,
};

static const struct key {
    const char *pattern;
    enum source source;
    enum type type;
    const char *field; /* the header or parameter */
} keys[] = {
    {"aws:SourceIp", SOURCE_IP, ADDRESS, NULL},
    {"aws:SecureTransport", SECURE, BOOLEAN, NULL},
    {"aws:CurrentTime", TIME, DATE, NULL},
    {"aws:EpochTime", TIME, NUMBER, NULL},
    {"aws:username", USER_NAME, TEXT, NULL},
    {"aws:Referer", HEADER, TEXT, "referer"},
    {"aws:UserAgent", HEADER, TEXT, "user-agent"},
    {"s3:prefix", PREFIX, TEXT, NULL},
    {"s3:delimiter", PARAMETER, TEXT, "delimiter"},
    {"s3:max-keys", PARAMETER, NUMBER, "max-keys"},
    {"s3:VersionId", VERSION, TEXT, NULL},
    {"s3:authType", AUTH_TYPE, TEXT, NULL},
    {"s3:signatureversion", SIGNATURE_VERSION, TEXT, NULL},
    {"s3:ObjectCreationOperation", CREATES, BOOLEAN, NULL},
    {"s3:ExistingObjectTag/?*", EXISTING_TAG, TEXT, NULL},
    {"s3:RequestObjectTag/?*", REQUEST_TAG, TEXT, NULL},
    {"s3:x-amz-copy-source", COPY_SOURCE, TEXT, NULL},
#define NAMED_AFTER(source, header)                                                                          \
    {                                                                                                        \
        "s3:" header, source, TEXT, header                                                                   \
    }
    NAMED_AFTER(HEADER, "if-match"),
    NAMED_AFTER(HEADER, "if-none-match"),
    NAMED_AFTER(HEADER, "x-amz-content-sha256"),
    NAMED_AFTER(HEADER, "x-amz-metadata-directive"),
    NAMED_AFTER(OBJECT_HEADER, "x-amz-acl"),
    NAMED_AFTER(OBJECT_HEADER, "x-amz-grant-read"),
    NAMED_AFTER(OBJECT_HEADER, "x-amz-grant-full-control"),
    NAMED_AFTER(OBJECT_HEADER, "x-amz-server-side-encryption"),
    NAMED_AFTER(OBJECT_HEADER, "x-amz-server-side-encryption-customer-algorithm"),
    NAMED_AFTER(OBJECT_HEADER, "x-amz-storage-class"),
    NAMED_AFTER(OBJECT_HEADER, "x-amz-website-redirect-location"),
};

/* One key under one operator. */
struct test {
    const struct comparison *comparison; /* NULL: unknown */
    bool if_exists;
    const struct key *key; /* likewise */
    const char *key_name;
    json_t *values;
};

static struct test read_test(const char *operator_name, void *member)
{
    struct test t = {.key_name = json_object_iter_key(member), .values = json_object_iter_value(member)};
    for (size_t i = 0; !t.comparison && i < sizeof comparisons / sizeof *comparisons; i++) {
        size_t len = strlen(comparisons[i].name);
        if (strncmp(operator_name, comparisons[i].name, len) != 0) continue;
        t.if_exists = comparisons[i].type != ABSENCE && !strcmp(operator_name + len, "IfExists");
        if (t.if_exists || !operator_name[len]) t.comparison = &comparisons[i];
    }
    for (size_t i = 0; !t.key && i < sizeof keys / sizeof *keys; i++)
        if (policy_matches(keys[i].pattern, t.key_name, true)) t.key = &keys[i];
    return t;
}

static const char *bool_text(bool value)
{
    return value ? "true" : "false";
}

/* NULL: it is no string, integer or boolean. */
static const char *value_text(const json_t *value, char buffer[NUMBER_CAP])
{
    if (json_is_boolean(value)) return bool_text(json_is_true(value));
    if (!json_is_integer(value)) return json_string_value(value);
    (void)snprintf(buffer, NUMBER_CAP, "%" JSON_INTEGER_FORMAT, json_integer_value(value));
    return buffer;
}

/* A date counts in seconds. */
static bool read_number(const char *text, enum type type, uint64_t *number)
{
    struct text_date date;
    if (text_number(text, number)) return true;
    if (type != DATE || !text_date(text, &date) || date.loose) return false;
    *number = date.ms < 0 ? 0 : (uint64_t)date.ms / 1000;
    return true;
}

/* ---- checking ---- */

static bool suits(enum type type, const struct key *key)
{
    switch (type) {
    case ABSENCE: return true;
    case DATE: return key->source == TIME;
    case NUMBER:
    case BOOLEAN:
    case ADDRESS: return key->type == type;
    default: return key->type != ADDRESS && key->type != DATE;
    }
}

static bool is_valid(const char *text, enum type type)
{
    uint64_t number;
    switch (type) {
    case NUMBER:
    case DATE: return read_number(text, type, &number);
    case BOOLEAN:
    case ABSENCE: return !strcasecmp(text, "true") || !strcasecmp(text, "false");
    case ADDRESS: return !strchr(text, ',') && networks_valid(text);
    default: return !strstr(text, "${");
    }
}

static bool is_fixed(const struct test *t, const char *value)
{
    const char *slash = strchr(value, '/');
    if (t->comparison->negated || t->if_exists || t->comparison->type == ABSENCE) return false;
    if (t->key->source != SOURCE_IP) return t->key->source == USER_NAME;
    if (!slash) return true;
    /* An IPv6 network can contain all of IPv4. */
    static const uint8_t first_ipv4[16] = {[10] = 0xff, 0xff};
    return strtoul(slash + 1, NULL, 10) >= (strchr(value, ':') ? FIXED_BITS_IPV6 : FIXED_BITS_IPV4) &&
           !networks_contain(value, first_ipv4);
}

static int check_test(const char *operator_name, void *member, struct condition_traits *traits,
                      struct s3_failure *failure)
{
    const struct test t = read_test(operator_name, member);
    bool fixed = true;
    if (!t.comparison)
        return POLICY_REFUSE(failure, "The condition operator %.100s is not supported.", operator_name);
    if (!t.key) return POLICY_REFUSE(failure, "The condition key %.100s is not supported.", t.key_name);
    if (!suits(t.comparison->type, t.key))
        return POLICY_REFUSE(failure, "%s cannot compare %.100s.", operator_name, t.key_name);
    if (!policy_item_cnt(t.values))
        return POLICY_REFUSE(failure, "The condition on %.100s has no value.", t.key_name);
    for (size_t i = 0; i < policy_item_cnt(t.values); i++) {
        char buffer[NUMBER_CAP];
        const char *value = value_text(policy_item(t.values, i), buffer);
        if (!value || !is_valid(value, t.comparison->type))
            return POLICY_REFUSE(failure, "A value of %.100s does not suit %s, or has a policy variable.",
                                 t.key_name, operator_name);
        fixed &= is_fixed(&t, value);
    }
    traits->restricts |= fixed;
    traits->reads_tags |= t.key->source == EXISTING_TAG;
    return S3_OK;
}

int policy_conditions_check(json_t *conditions, struct condition_traits *traits, struct s3_failure *failure)
{
    if (conditions && !json_is_object(conditions))
        return POLICY_REFUSE(failure, "Condition must be an object.");
    for (void *at = json_object_iter(conditions); at; at = json_object_iter_next(conditions, at)) {
        json_t *tests = json_object_iter_value(at);
        if (!json_object_size(tests))
            return POLICY_REFUSE(failure, "%.100s needs an object with condition keys.",
                                 json_object_iter_key(at));
        for (void *member = json_object_iter(tests); member; member = json_object_iter_next(tests, member))
            if (check_test(json_object_iter_key(at), member, traits, failure)) return (int)failure->code;
    }
    return S3_OK;
}

/* ---- judging ---- */

static const char *find_tag(const char *form, const char *key_name, char buffer[TAG_CAP])
{
    const char *name = key_name + strcspn(key_name, "/") + 1;
    for (size_t len; form && *form; form += len + (form[len] == '&')) {
        struct dsdn_pair tag;
        size_t cnt;
        len = strcspn(form, "&");
        (void)snprintf(buffer, TAG_CAP, "%.*s", (int)len, form);
        if (s3_form_parse(buffer, &tag, 1, &cnt) && cnt && !strcmp(tag.name, name)) return tag.value;
    }
    return NULL;
}

/* The gateway takes an empty header for a missing one, so a policy must too. */
static const char *find_header(const struct s3_request *http, const char *name)
{
    const char *value = s3_header(http, name);
    return value && *value ? value : NULL;
}

/* NULL: the request has none. */
static const char *actual_value(const struct test *t, const struct s3_policy_request *r, char buffer[TAG_CAP])
{
    switch (t->key->source) {
    case HEADER:
    case OBJECT_HEADER: return find_header(r->http, t->key->field);
    case PARAMETER: return s3_param(r->http, t->key->field);
    case SOURCE_IP: return ""; /* r->address is compared */
    case SECURE: return bool_text(r->secure);
    case TIME: (void)snprintf(buffer, TAG_CAP, "%" PRIu64, r->time_ms / 1000); return buffer;
    case USER_NAME: return r->user && !r->temporary ? r->user->name : NULL;
    case PREFIX: return r->prefix;
    case VERSION: return r->version;
    case COPY_SOURCE: return r->copy_source;
    case AUTH_TYPE: return r->auth_type;
    case SIGNATURE_VERSION: return r->signature_version;
    case CREATES: return bool_text(!r->prepares_upload && !strcmp(r->action, "s3:PutObject"));
    case EXISTING_TAG: return find_tag(r->existing_tags, t->key_name, buffer);
    case REQUEST_TAG: return find_tag(r->request_tags, t->key_name, buffer);
    }
    return NULL;
}

static bool compare(const struct comparison *how, const char *actual, const char *wanted,
                    const struct s3_policy_request *r)
{
    uint64_t left, right;
    switch (how->type) {
    case TEXT: return !strcmp(actual, wanted);
    case PATTERN: return policy_matches(wanted, actual, false);
    case ADDRESS: return networks_contain(wanted, r->address);
    case NUMBER:
    case DATE:
        if (!text_number(actual, &left) || !read_number(wanted, how->type, &right)) return false;
        return how->orders & (left < right ? LESS : left > right ? GREATER : EQUAL);
    default: return !strcasecmp(actual, wanted);
    }
}

static bool test_holds(struct test t, const struct s3_policy_request *r, bool allows)
{
    char buffer[TAG_CAP], number[NUMBER_CAP];
    if (!t.key || !t.comparison) return !allows;
    if (r->continues_upload && (t.key->source == OBJECT_HEADER || t.key->source == REQUEST_TAG))
        return allows;
    const char *actual = actual_value(&t, r, buffer);
    if (t.comparison->type == ABSENCE) actual = bool_text(!actual);
    if (!actual) return t.if_exists || t.comparison->negated;
    for (size_t i = 0; i < policy_item_cnt(t.values); i++)
        if (compare(t.comparison, actual, value_text(policy_item(t.values, i), number), r))
            return !t.comparison->negated;
    return t.comparison->negated;
}

bool policy_conditions_hold(json_t *conditions, const struct s3_policy_request *request, bool allows)
{
    for (void *at = json_object_iter(conditions); at; at = json_object_iter_next(conditions, at)) {
        json_t *tests = json_object_iter_value(at);
        for (void *member = json_object_iter(tests); member; member = json_object_iter_next(tests, member))
            if (!test_holds(read_test(json_object_iter_key(at), member), request, allows)) return false;
    }
    return true;
}

/* form_policy.c: the signed document that says what a POST form may upload. */
#include "products/storage/formats/s3/form.h"

#include "log/json_value.h"
#include "products/storage/formats/s3/dates.h"

#include <sodium.h>
#include <strings.h>

struct check {
    struct s3_form *form;
    const char *bucket;
    bool covers_bucket, covers[S3_FORM_FIELDS_MAX];
    const char *unmet; /* the first field that fails its condition */
    struct s3_failure *failure;
};

static int malformed(const struct check *c, const char *why)
{
    return s3_fail_with(c->failure, S3_INVALID_POLICY_DOCUMENT, "Invalid Policy: %s", why);
}

static bool begins(const char *text, const char *prefix)
{
    return !strncmp(text, prefix, strlen(prefix));
}

/* A browser obeys the last type of a list. */
static bool all_types_begin(const char *list, const char *prefix)
{
    for (const char *comma = strchr(list, ','); comma; comma = strchr(comma + 1, ','))
        if (!begins(comma + 1 + strspn(comma + 1, " \t"), prefix)) return false;
    return begins(list, prefix);
}

/* A missing field counts as an empty one. */
static const char *cover(struct check *c, const char *name)
{
    if (!strcasecmp(name, "bucket")) {
        c->covers_bucket = true;
        return c->bucket;
    }
    for (size_t i = 0; i < c->form->field_cnt; i++) {
        if (strcasecmp(name, c->form->fields[i].name) != 0) continue;
        c->covers[i] = true;
        return c->form->fields[i].value;
    }
    return "";
}

static int check_field(struct check *c, const char *name, const char *wanted, bool exact)
{
    if (!wanted) return malformed(c, "The value of a condition must be a string.");
    const char *value = cover(c, name);
    bool holds = exact                               ? !strcmp(value, wanted)
                 : !strcasecmp(name, "content-type") ? all_types_begin(value, wanted)
                                                     : begins(value, wanted);
    if (!holds && !c->unmet) c->unmet = name;
    return S3_OK;
}

static bool read_size(const json_t *value, uint64_t *size)
{
    int64_t number;
    if (!dsdn_json_integer(value, 0, INT64_MAX, &number)) return dsdn_json_decimal(value, false, size);
    *size = (uint64_t)number;
    return true;
}

static int check_range(struct check *c, const json_t *condition)
{
    uint64_t min, max;
    if (!read_size(json_array_get(condition, 1), &min) || !read_size(json_array_get(condition, 2), &max))
        return malformed(c, "content-length-range takes two integers that are not negative.");
    if (min > c->form->size_min) c->form->size_min = min;
    if (max < c->form->size_max) c->form->size_max = max;
    return S3_OK;
}

static int check_condition(struct check *c, json_t *condition)
{
    if (json_object_size(condition) == 1) {
        void *member = json_object_iter(condition);
        return check_field(c, json_object_iter_key(member), json_string_value(json_object_iter_value(member)),
                           true);
    }
    const char *how = json_string_value(json_array_get(condition, 0)),
               *name = json_string_value(json_array_get(condition, 1));
    if (!how || json_array_size(condition) != 3)
        return malformed(c, "A condition is an object with one member, or a list of three items.");
    if (!strcasecmp(how, "content-length-range")) return check_range(c, condition);
    bool exact = !strcasecmp(how, "eq");
    if (!exact && strcasecmp(how, "starts-with") != 0)
        return malformed(c, "The operators are eq, starts-with and content-length-range.");
    if (!name || *name != '$') return malformed(c, "The field in a condition must begin with $.");
    return check_field(c, name + 1, json_string_value(json_array_get(condition, 2)), exact);
}

/* The signer cannot know a checksum, and it only makes an upload stricter. */
static bool needs_condition(const char *name)
{
    static const char *const exempt[] = {"awsaccesskeyid", "bucket", "policy", "signature",
                                         "x-amz-signature"};
    for (size_t i = 0; i < sizeof exempt / sizeof *exempt; i++)
        if (!strcmp(name, exempt[i])) return false;
    return !begins(name, "x-ignore-") && !begins(name, "x-amz-checksum-");
}

static int deny(const struct check *c, const char *why, const char *name)
{
    return s3_fail_with(c->failure, S3_ACCESS_DENIED, "Invalid according to Policy: %s%.100s", why, name);
}

static int check_document(struct check *c, const json_t *root, uint64_t now_ms)
{
    const char *expiration = json_string_value(json_object_get(root, "expiration")),
               *bucket = s3_form_field(c->form, "bucket");
    const json_t *conditions = json_object_get(root, "conditions");
    uint64_t until_ms;
    if (!expiration || !json_is_array(conditions) || json_object_size(root) != 2)
        return malformed(c, "It must have exactly the members expiration and conditions.");
    if (!s3_date_parse_iso(expiration, &until_ms))
        return malformed(c, "expiration must have the form 2030-01-31T12:00:00Z.");
    for (size_t i = 0; i < json_array_size(conditions); i++)
        if (check_condition(c, json_array_get(conditions, i))) return (int)c->failure->code;
    if (now_ms >= until_ms) return deny(c, "Policy expired.", "");
    if (!c->covers_bucket || (bucket && strcmp(bucket, c->bucket) != 0)) c->unmet = "bucket";
    if (c->unmet) return deny(c, "Policy Condition failed: ", c->unmet);
    for (size_t i = 0; i < c->form->field_cnt; i++)
        if (!c->covers[i] && needs_condition(c->form->fields[i].name))
            return deny(c, "Extra input fields: ", c->form->fields[i].name);
    return S3_OK;
}

/* S3 adds the escapes \$ and \v to JSON.  Only the first has a use. */
static size_t unescape_dollars(uint8_t *text, size_t len)
{
    size_t out = 0;
    for (size_t at = 0; at < len; at++) {
        if (text[at] == '\\' && at + 1 < len) {
            at++;
            if (text[at] != '$') text[out++] = '\\';
        }
        text[out++] = text[at];
    }
    return out;
}

int s3_form_check_policy(struct s3_form *form, const char *bucket, uint64_t now_ms,
                         struct s3_failure *failure)
{
    struct check c = {.form = form, .bucket = bucket, .failure = failure};
    const char *encoded = s3_form_field(form, "policy");
    struct dsdn_json_document document;
    struct dsdn_error error = DSDN_ERROR_INIT;
    uint8_t text[S3_FORM_HEAD_MAX];
    size_t len;
    if (!encoded || sodium_base642bin(text, sizeof text, encoded, strlen(encoded), " \r\n", &len, NULL,
                                      sodium_base64_VARIANT_ORIGINAL) != 0)
        return malformed(&c, "It is not valid base64.");
    if (dsdn_json_load(&document, text, unescape_dollars(text, len), &error))
        return malformed(&c, error.message);
    int rc = check_document(&c, document.root, now_ms);
    dsdn_json_unload(&document);
    return rc;
}

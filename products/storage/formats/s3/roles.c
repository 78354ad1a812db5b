#include "products/storage/formats/s3/roles.h"

#include "products/storage/buckets/names.h"

#include <stdio.h>

enum { NAME_MAX_BYTES = 64 };

static const char *member(const json_t *object, const char *name)
{
    return json_string_value(json_object_get(object, name));
}

static bool is_listed(const char *word, const char *const *words)
{
    while (*words && strcmp(*words, word) != 0) words++;
    return *words;
}

/* A single value counts as a list of one. */
static size_t item_cnt(const json_t *value)
{
    return json_is_array(value) ? json_array_size(value) : value != NULL;
}

static const json_t *item(const json_t *value, size_t i)
{
    return json_is_array(value) ? json_array_get(value, i) : value;
}

/* ---- scopes ---- */

static bool join_buckets(const json_t *list, char out[S3_BUCKETS_CAP])
{
    size_t len = 0, cnt = item_cnt(list);
    for (size_t i = 0; i < cnt; i++) {
        const char *name = json_string_value(item(list, i));
        if (!name || (!(cnt == 1 && !strcmp(name, "*")) && bucket_name_check(name, NULL))) return false;
        len += (size_t)snprintf(out + len, S3_BUCKETS_CAP - len, "%s%s", i ? "," : "", name);
        if (len >= S3_BUCKETS_CAP) return false;
    }
    return cnt > 0;
}

/* An address that the user merely typed in at the issuer is no identity. */
static const json_t *claim(const json_t *claims, const char *name)
{
    const char *verified = member(claims, "email_verified");
    if (!strcmp(name, "email") && !json_is_true(json_object_get(claims, "email_verified")) && !(verified && !strcmp(verified, "true"))) return NULL;
    return json_object_get(claims, name);
}

/* Replaces each ${CLAIM}.  It is followed by a slash and its value has none, so one user's prefix never begins another's.
 * With claims NULL it only checks the form. */
static bool expand_prefix(const char *pattern, const json_t *claims, char out[S3_KEY_MAX + 1])
{
    size_t len = 0;
    while (pattern) {
        const char *open = strstr(pattern, "${"), *close = open ? strchr(open, '}') : NULL, *value = "";
        char name[256];
        if (open) {
            if (!close || close[1] != '/' || close == open + 2 || (size_t)(close - open) > sizeof name) return false;
            (void)snprintf(name, sizeof name, "%.*s", (int)(close - open - 2), open + 2);
            value = claims ? json_string_value(claim(claims, name)) : "x";
            if (!value || !*value || strchr(value, '/') || !strcmp(value, ".") || !strcmp(value, "..")) return false;
        }
        len += (size_t)snprintf(out + len, S3_KEY_MAX + 1 - len, "%.*s%s", (int)(open ? (size_t)(open - pattern) : strlen(pattern)), pattern, value);
        if (len > S3_KEY_MAX) return false;
        if (open && len == strlen(".dsdn") && !strcmp(out, ".dsdn")) return false; /* it has everybody's conflicting writes */
        pattern = open ? close + 1 : NULL;
    }
    return true;
}

/* ---- parsing ---- */

/* The claims of the list are the same for all users of a client, so they select nobody. */
static const char *check_conditions(json_t *conditions)
{
    static const char *const common[] = {"iss", "aud", "azp", "client_id", "typ", "token_use", "scope", "acr", "amr", "email_verified", NULL};
    const char *name;
    json_t *wanted;
    bool selects = false;
    json_object_foreach(conditions, name, wanted) {
        if (!item_cnt(wanted)) return "a list in \"claims\" is empty";
        for (size_t i = 0; i < item_cnt(wanted); i++)
            if (!json_string_length(item(wanted, i)) && !json_is_boolean(item(wanted, i)) && !json_is_integer(item(wanted, i)))
                return "\"claims\" takes strings that are not empty, integers, booleans, and lists of those";
        selects |= !json_is_boolean(item(wanted, 0)) && !is_listed(name, common);
    }
    return selects ? NULL : "\"claims\" must select users, for example by sub, email or groups";
}

/* Returns what is wrong, or NULL. */
static const char *check_role(json_t *role)
{
    static const char *const known[] = {"name", "audience", "claims", "buckets", "prefix", "write", "admin", "max_seconds", NULL};
    const json_t *prefix = json_object_get(role, "prefix"), *write = json_object_get(role, "write"), *seconds = json_object_get(role, "max_seconds");
    const json_t *admin = json_object_get(role, "admin");
    const char *name = member(role, "name");
    struct s3_scope scope;
    int64_t number;
    for (void *at = json_object_iter(role); at; at = json_object_iter_next(role, at))
        if (!is_listed(json_object_iter_key(at), known)) return "its members are name, audience, claims, buckets, prefix, write, admin and max_seconds";
    if (!name || !*name || strlen(name) > NAME_MAX_BYTES || name[strspn(name, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-._")])
        return "\"name\" needs 1 to 64 letters, digits, '-', '.' or '_'";
    if (!json_string_length(json_object_get(role, "audience"))) return "\"audience\" must be the client ID that tokens are issued for";
    if (!join_buckets(json_object_get(role, "buckets"), scope.buckets)) return "\"buckets\" must be \"*\" or a list of bucket names, of at most 1023 bytes";
    if (prefix && (!json_is_string(prefix) || !expand_prefix(json_string_value(prefix), NULL, scope.prefix)))
        return "\"prefix\" must be a string of at most 1024 bytes, in which a slash follows each ${CLAIM}";
    if (write && !json_is_boolean(write)) return "\"write\" must be true or false";
    if (admin && !json_is_boolean(admin)) return "\"admin\" must be true or false";
    if (json_is_true(admin) && !json_is_true(write)) return "\"admin\" needs \"write\"";
    if (seconds && !dsdn_json_integer(seconds, S3_ROLE_SECONDS_MIN, S3_ROLE_SECONDS_MAX, &number)) return "\"max_seconds\" must be a whole number from 900 to 43200";
    return check_conditions(json_object_get(role, "claims"));
}

int s3_roles_parse(struct dsdn_view text, struct s3_roles *roles, struct dsdn_error *error)
{
    struct dsdn_json_document document;
    if (text.len > S3_ROLES_MAX) return dsdn_fail(error, DSDN_E_MALFORMED, "the roles have more than %d bytes", S3_ROLES_MAX);
    int rc = dsdn_json_load(&document, text.bytes, text.len, error);
    if (rc) return rc;
    if (!json_is_array(document.root)) rc = dsdn_fail(error, DSDN_E_MALFORMED, "the roles must be a JSON array");
    for (size_t i = 0; !rc && i < json_array_size(document.root); i++) {
        const char *wrong = check_role(json_array_get(document.root, i));
        if (wrong) rc = dsdn_fail(error, DSDN_E_MALFORMED, "role %zu: %s", i + 1, wrong);
    }
    if (rc)
        dsdn_json_unload(&document);
    else
        roles->document = document;
    return rc;
}

void s3_roles_free(struct s3_roles *roles)
{
    if (roles->document.root) dsdn_json_unload(&roles->document);
    roles->document.root = NULL;
}

/* ---- matching ---- */

static bool overlap(const json_t *wanted, const json_t *present)
{
    for (size_t i = 0; i < item_cnt(wanted); i++)
        for (size_t j = 0; j < item_cnt(present); j++)
            if (json_equal(item(wanted, i), item(present, j))) return true;
    return false;
}

static bool matches(const json_t *role, const json_t *claims)
{
    const char *name;
    json_t *wanted;
    json_object_foreach(json_object_get(role, "claims"), name, wanted) {
        if (!overlap(wanted, claim(claims, name))) return false;
    }
    return overlap(json_object_get(role, "audience"), json_object_get(claims, "aud"));
}

bool s3_roles_match(const struct s3_roles *roles, const char *name, const json_t *claims, struct s3_grant *grant)
{
    for (size_t i = 0; i < json_array_size(roles->document.root); i++) {
        const json_t *role = json_array_get(roles->document.root, i), *seconds = json_object_get(role, "max_seconds");
        if ((name && strcmp(name, member(role, "name")) != 0) || !matches(role, claims)) continue;
        *grant = (struct s3_grant){.role = member(role, "name"),
                                   .audience = member(role, "audience"),
                                   .scope.write = json_is_true(json_object_get(role, "write")),
                                   .scope.admin = json_is_true(json_object_get(role, "admin")),
                                   .seconds = seconds ? (uint32_t)json_integer_value(seconds) : S3_ROLE_SECONDS};
        if (join_buckets(json_object_get(role, "buckets"), grant->scope.buckets) && expand_prefix(member(role, "prefix"), claims, grant->scope.prefix))
            return true;
    }
    memset(grant, 0, sizeof *grant);
    return false;
}

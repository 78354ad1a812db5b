#include "products/compute/client/deploy/record.h"

#include "log/json_value.h"
#include "log/typed.h"
#include "roles/duties/tier.h"

#include <sodium.h>
#include <stdio.h>

enum { FORMAT = 1, OUTCOMES = 3, SECONDS_MAX = 1800 };
static const char *const outcomes[OUTCOMES] = {[DEPLOY_NOT_RUN] = "not_run", [DEPLOY_SUCCEEDED] = "succeeded", [DEPLOY_FAILED] = "failed"};
static const char *const marks[DEPLOY_MARKS] = {"path", "folder", "package", "remote", "clone"};

/* ---- writing ---- */

static void member_bool(struct dsdn_text *t, const char *key, bool value)
{
    dsdn_text_key(t, key);
    dsdn_text_bool(t, value);
}

static void write_members(const struct deployment *d, struct dsdn_text *t)
{
    const unsigned values[INTENT_KEYS] = {d->intent.type, d->intent.priority, d->intent.visibility};
    dsdn_text_key(t, "intent");
    dsdn_text_open(t, '{');
    for (enum intent_key key = 0; key < INTENT_KEYS; key++) dsdn_text_member_string(t, intent_key_name(key), intent_value_name(key, values[key]));
    if (d->tier) dsdn_text_member_string(t, "tier", tier_terms[d->tier].name);
    if (d->max_cost) dsdn_text_member_decimal(t, "max_cost", d->max_cost);
    dsdn_text_close(t, '}');
    dsdn_text_key(t, "spec");
    dsdn_text_open(t, '{');
    member_bool(t, "encrypted", d->spec.encrypted);
    member_bool(t, "site", d->spec.site);
    dsdn_text_member_string(t, "runs", intent_runs_name(d->spec.runs));
    dsdn_text_member_u64(t, "copies", d->spec.copies);
    dsdn_text_member_u64(t, "nodes", d->spec.nodes);
    dsdn_text_member_u64(t, "steps", d->spec.steps);
    member_bool(t, "heavy", d->spec.heavy);
    member_bool(t, "patient", d->spec.patient);
    if (d->size.seconds) dsdn_text_member_u64(t, "seconds", d->size.seconds);
    if (d->size.seconds) dsdn_text_member_u64(t, "memory_mb", d->size.memory_mb);
    dsdn_text_close(t, '}');
    dsdn_text_member_u64(t, "time_ms", d->time_ms);
    dsdn_text_member_u64(t, "files", d->files);
    dsdn_text_member_u64(t, "bytes", d->bytes);
    if (!dsdn_zero32(d->program)) dsdn_text_member_hex(t, "program", d->program, 32);
    if (!dsdn_zero32(d->workload)) dsdn_text_member_hex(t, "workload", d->workload, 32);
    if (d->is_image) member_bool(t, "image", true);
    if (d->intent.type == INTENT_SERVICE) service_listing_write(&d->service, t);
    if (!d->spec.site) dsdn_text_member_string(t, "outcome", outcomes[d->outcome]);
    if (*d->ending) dsdn_text_member_string(t, "ending", d->ending);
}

static void write_origin(const struct deployment *d, struct dsdn_text *t)
{
    if (sodium_is_zero((const uint8_t *)d->origin, sizeof d->origin)) return;
    dsdn_text_key(t, "origin");
    dsdn_text_open(t, '{');
    for (int i = 0; i < DEPLOY_MARKS; i++)
        if (!sodium_is_zero(d->origin[i], DEPLOY_MARK_LEN)) dsdn_text_member_hex(t, marks[i], d->origin[i], DEPLOY_MARK_LEN);
    dsdn_text_close(t, '}');
}

void record_write(const struct deployment *d, struct dsdn_text *t)
{
    dsdn_text_open(t, '{');
    dsdn_text_member_u64(t, "format", FORMAT);
    write_members(d, t);
    write_origin(d, t);
    dsdn_text_close(t, '}');
    dsdn_text_line(t);
}

void deploy_describe(const struct deployment *d, struct dsdn_text *t)
{
    dsdn_text_member_string(t, "name", d->name);
    dsdn_text_member_hex(t, "id", d->id, 32);
    if (*d->url) dsdn_text_member_string(t, "url", d->url);
    write_members(d, t);
}

/* ---- reading ---- */

static const char *text_of(const json_t *object, const char *key)
{
    const char *text = json_string_value(json_object_get(object, key));
    return text ? text : "";
}

static bool read_number(const json_t *object, const char *key, int64_t max, uint64_t *number)
{
    int64_t value = 0;
    bool good = dsdn_json_integer(json_object_get(object, key), 0, max, &value);
    *number = (uint64_t)value;
    return good;
}

static bool read_hash(const json_t *object, const char *key, uint8_t *hash, size_t len)
{
    return !json_object_get(object, key) || dsdn_json_hex(json_object_get(object, key), hash, len);
}

static bool read_optional(const json_t *intent, const json_t *spec, struct deployment *d)
{
    const json_t *max_cost = json_object_get(intent, "max_cost");
    uint64_t seconds = 0, memory_mb = 0;
    if (json_object_get(intent, "tier") && tier_parse(text_of(intent, "tier"), &d->tier, NULL)) return false;
    if (max_cost && !dsdn_json_decimal(max_cost, false, &d->max_cost)) return false;
    if (json_object_get(spec, "seconds") && !(read_number(spec, "seconds", SECONDS_MAX, &seconds) && read_number(spec, "memory_mb", UINT32_MAX, &memory_mb)))
        return false;
    d->size = (struct deploy_size){(uint32_t)seconds, (uint32_t)memory_mb};
    return true;
}

/* Of the spec, only what depended on the network or was measured is read.  The rest follows from the intent. */
static bool read_members(const json_t *root, struct deployment *d)
{
    const json_t *spec = json_object_get(root, "spec");
    unsigned values[INTENT_KEYS];
    uint64_t copies, nodes;
    for (enum intent_key key = 0; key < INTENT_KEYS; key++)
        if (!(values[key] = intent_value_of(key, text_of(json_object_get(root, "intent"), intent_key_name(key))))) return false;
    d->intent = (struct intent){values[INTENT_TYPE], values[INTENT_PRIORITY], values[INTENT_VISIBILITY]};
    d->spec = intent_compile(d->intent);
    if (!read_number(spec, "copies", 16, &copies) || !read_number(spec, "nodes", 3, &nodes)) return false;
    if (!read_optional(json_object_get(root, "intent"), spec, d)) return false;
    d->is_image = json_is_true(json_object_get(root, "image"));
    d->spec.copies = (uint8_t)copies;
    d->spec.nodes = (uint8_t)nodes;
    for (int i = 0; i < DEPLOY_MARKS; i++)
        if (!read_hash(json_object_get(root, "origin"), marks[i], d->origin[i], DEPLOY_MARK_LEN)) return false;
    for (unsigned i = 0; i < OUTCOMES; i++)
        if (strcmp(text_of(root, "outcome"), outcomes[i]) == 0) d->outcome = i;
    (void)snprintf(d->ending, sizeof d->ending, "%s", text_of(root, "ending"));
    d->ending[dsdn_shown(d->ending, strlen(d->ending))] = 0;
    return read_number(root, "time_ms", INT64_MAX / 2, &d->time_ms) && read_number(root, "files", INT64_MAX, &d->files) &&
           read_number(root, "bytes", INT64_MAX, &d->bytes) && read_hash(root, "program", d->program, 32) && read_hash(root, "workload", d->workload, 32);
}

int record_read(const uint8_t *text, size_t len, struct deployment *d, struct dsdn_error *error)
{
    struct dsdn_json_document document;
    uint64_t format;
    *d = (struct deployment){.time_ms = 0};
    int rc = dsdn_json_load(&document, text, len, error);
    if (rc) return rc;
    bool has_format = read_number(document.root, "format", INT64_MAX, &format);
    if (has_format && format > FORMAT)
        rc = dsdn_fail(error, DSDN_E_FORMAT, "the deployment was made by a newer release");
    else if (!has_format || !read_members(document.root, d))
        rc = dsdn_fail(error, DSDN_E_MALFORMED, "a member of the deployment's record is missing or invalid");
    else if (d->intent.type == INTENT_SERVICE && service_listing_read(text, len, &d->service, NULL))
        rc = dsdn_fail(error, DSDN_E_MALFORMED, "the deployment's record has an invalid list of nodes");
    dsdn_json_unload(&document);
    return rc;
}

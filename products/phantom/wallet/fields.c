#include "products/phantom/wallet/fields.h"

#include "log/typed.h"

#include <stdio.h>

void phantom_field_fail(struct phantom_fields *f, const char *name, const char *problem)
{
    if (!f->rc) f->rc = dsdn_fail(f->error, DSDN_E_MALFORMED, "%s: \"%s\" %s", f->what, name, problem);
}

static bool listed(const char *names, const char *name)
{
    for (size_t len; *names; names += len + (names[len] == ' ')) {
        len = strcspn(names, " ");
        if (len == strlen(name) && memcmp(names, name, len) == 0) return true;
    }
    return false;
}

void phantom_fields_only(struct phantom_fields *f, const json_t *object, const char *name, const char *names)
{
    if (!json_is_object(object)) phantom_field_fail(f, name, "is missing or has the wrong type");
    json_t *members = (json_t *)(uintptr_t)object; /* libjansson has no iterator over a const object */
    for (void *at = json_object_iter(members); at && !f->rc; at = json_object_iter_next(members, at)) {
        if (listed(names, json_object_iter_key(at))) continue;
        char shown[41];
        snprintf(shown, sizeof shown, "%s", json_object_iter_key(at));
        shown[dsdn_shown(shown, strlen(shown))] = 0;
        phantom_field_fail(f, shown, "is not a known member");
    }
}

void phantom_field_hex(struct phantom_fields *f, const json_t *object, const char *name, uint8_t *out, size_t len)
{
    if (dsdn_json_hex(json_object_get(object, name), out, len)) return;
    char problem[64];
    snprintf(problem, sizeof problem, "must be %zu hexadecimal digits", 2 * len);
    phantom_field_fail(f, name, problem);
    memset(out, 0, len);
}

uint32_t phantom_field_number(struct phantom_fields *f, const json_t *object, const char *name, uint32_t max)
{
    int64_t number;
    if (dsdn_json_integer(json_object_get(object, name), 0, max, &number)) return (uint32_t)number;
    char problem[64];
    snprintf(problem, sizeof problem, "must be a number from 0 to %u", max);
    phantom_field_fail(f, name, problem);
    return 0;
}

uint64_t phantom_field_decimal(struct phantom_fields *f, const json_t *object, const char *name, uint64_t max)
{
    uint64_t number = 0;
    bool read = dsdn_json_decimal(json_object_get(object, name), false, &number);
    if (read && number <= max) return number;
    phantom_field_fail(f, name, read ? "is too large" : "must be a string of decimal digits");
    return 0;
}

const char *phantom_field_string(struct phantom_fields *f, const json_t *object, const char *name)
{
    const char *string = json_string_value(json_object_get(object, name));
    if (!string) phantom_field_fail(f, name, "must be a string");
    return string ? string : "";
}

const json_t *phantom_field_list(struct phantom_fields *f, const json_t *object, const char *name, size_t max)
{
    const json_t *list = json_object_get(object, name);
    if (list && !json_is_array(list)) phantom_field_fail(f, name, "must be an array");
    if (json_array_size(list) > max) phantom_field_fail(f, name, "has too many entries");
    return f->rc ? NULL : list;
}

void phantom_field_datum(struct phantom_fields *f, const json_t *object, struct phantom_datum *datum)
{
    *datum = (struct phantom_datum){0};
    if (!json_object_get(object, "datum")) return;
    size_t len = strlen(phantom_field_string(f, object, "datum")) / 2;
    datum->len = (uint8_t)(len < PHANTOM_DATUM_MAX ? len : PHANTOM_DATUM_MAX);
    phantom_field_hex(f, object, "datum", datum->bytes, datum->len);
}

void phantom_field_coin(struct phantom_fields *f, const json_t *object, struct phantom_coin *coin)
{
    phantom_field_hex(f, object, "id", coin->id, 32);
    coin->index = phantom_field_number(f, object, "index", UINT32_MAX);
    coin->value = phantom_field_decimal(f, object, "value", PHANTOM_CAP_MAX);
    coin->kind = (uint8_t)phantom_field_number(f, object, "kind", PHANTOM_LOCK_PREDICATE);
    phantom_field_hex(f, object, "lock", coin->lock, 32);
    phantom_field_datum(f, object, &coin->datum);
}

void phantom_coin_members(const struct phantom_coin *coin, struct dsdn_text *text)
{
    dsdn_text_member_hex(text, "id", coin->id, 32);
    dsdn_text_member_u64(text, "index", coin->index);
    dsdn_text_member_decimal(text, "value", coin->value);
    dsdn_text_member_u64(text, "kind", coin->kind);
    dsdn_text_member_hex(text, "lock", coin->lock, 32);
    if (coin->datum.len) dsdn_text_member_hex(text, "datum", coin->datum.bytes, coin->datum.len);
}

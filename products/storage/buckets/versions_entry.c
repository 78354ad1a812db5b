/* versions_entry.c: the IDs of versions, their attributes and their keys.  Pure functions. */
#include "products/storage/buckets/versions_private.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#define ATTRIBUTE_ID       ":version"
#define ATTRIBUTE_NULL     ":null"
#define ATTRIBUTE_MARKER   ":marker"
#define ATTRIBUTE_REPLACED ":replaced"

/* ---- IDs ---- */

bool version_id_is_null(struct version_id id)
{
    return !version_id_compare(id, (struct version_id){{0}});
}

void version_id_text(struct version_id id, char text[VERSION_TEXT_CAP])
{
    if (version_id_is_null(id))
        memcpy(text, "null", sizeof "null");
    else
        dsdn_hex_encode(id.bytes, VERSION_ID_LEN, text);
}

static bool decode_id(const char *text, struct version_id *id)
{
    return strlen(text) == VERSION_TEXT_CAP - 1 && dsdn_hex_decode(text, VERSION_ID_LEN, id->bytes);
}

int version_id_parse(const char *text, struct version_id *id, struct dsdn_error *error)
{
    *id = (struct version_id){{0}};
    if (!strcmp(text, "null") || (decode_id(text, id) && !version_id_is_null(*id))) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_USAGE, "the ID of a version is 32 hex digits, or \"null\"");
}

/* ---- attributes ---- */

bool version_has_id(const struct bucket_entry *e)
{
    return bucket_entry_attribute(e, ATTRIBUTE_ID) != NULL;
}

bool version_is_marker(const struct bucket_entry *e)
{
    return bucket_entry_attribute(e, ATTRIBUTE_MARKER) != NULL;
}

uint64_t version_replaced_ms(const struct bucket_entry *e)
{
    const char *text = bucket_entry_attribute(e, ATTRIBUTE_REPLACED);
    return text ? strtoull(text, NULL, 10) : 0;
}

struct version_state version_state_of(const struct bucket_entry *e)
{
    const char *text = bucket_entry_attribute(e, ATTRIBUTE_ID);
    struct version_state s;
    if (!text || !decode_id(text, &s.id)) return (struct version_state){.is_null = true};
    s.is_null = bucket_entry_attribute(e, ATTRIBUTE_NULL) != NULL;
    s.is_marker = version_is_marker(e);
    s.replaced_ms = version_replaced_ms(e);
    return s;
}

struct version_id version_id_of(const struct bucket_entry *e)
{
    const struct version_state s = version_state_of(e);
    return s.is_null ? (struct version_id){{0}} : s.id;
}

static bool is_state(const char *name)
{
    return *name == ':' && (!strcmp(name, ATTRIBUTE_ID) || !strcmp(name, ATTRIBUTE_NULL) ||
                            !strcmp(name, ATTRIBUTE_MARKER) || !strcmp(name, ATTRIBUTE_REPLACED));
}

bool version_owns_attribute(const char *name)
{
    return *name == ':' && (is_state(name) || lock_owns_attribute(name));
}

static void add(struct version_copy *copy, const char *name, const char *value)
{
    copy->attributes[copy->entry.attribute_cnt++] = (struct bucket_attribute){name, value};
}

/* An entry with too many attributes still has too many. */
static void copy_without(const struct bucket_entry *e, bool (*unwanted)(const char *name),
                         struct version_copy *copy)
{
    copy->entry = *e;
    copy->entry.attributes = copy->attributes;
    copy->entry.attribute_cnt = 0;
    for (uint32_t i = 0; i < e->attribute_cnt && copy->entry.attribute_cnt <= BUCKET_ATTRIBUTES_MAX; i++)
        if (!unwanted(e->attributes[i].name)) add(copy, e->attributes[i].name, e->attributes[i].value);
}

void version_as_new(const struct bucket_entry *e, const struct version_lock *lock, struct version_copy *copy)
{
    copy_without(e, version_owns_attribute, copy);
    copy->entry.attribute_cnt +=
        lock_attributes(lock, &copy->lock, copy->attributes + copy->entry.attribute_cnt);
}

static void carry_lock(const struct bucket_entry *stored, struct version_copy *copy)
{
    struct bucket_attribute carried;
    uint32_t at = 0;
    if (!lock_carry(stored, &copy->lock, &carried)) return;
    while (at < copy->entry.attribute_cnt && strcmp(copy->attributes[at].name, carried.name) != 0) at++;
    copy->attributes[at] = carried;
    copy->entry.attribute_cnt += at == copy->entry.attribute_cnt;
}

void version_with_state(const struct bucket_entry *e, const struct version_state *s,
                        const struct bucket_entry *stored, struct version_copy *copy)
{
    copy_without(e, is_state, copy);
    if (stored) carry_lock(stored, copy);
    dsdn_hex_encode(s->id.bytes, VERSION_ID_LEN, copy->id);
    add(copy, ATTRIBUTE_ID, copy->id);
    if (s->is_null) add(copy, ATTRIBUTE_NULL, "");
    if (s->is_marker) add(copy, ATTRIBUTE_MARKER, "");
    if (!s->replaced_ms) return;
    (void)snprintf(copy->replaced, sizeof copy->replaced, "%" PRIu64, s->replaced_ms);
    add(copy, ATTRIBUTE_REPLACED, copy->replaced);
}

/* ---- keys ---- */

struct dsdn_view version_key(enum bucket_internal table, struct dsdn_view key, const struct version_id *id,
                             uint8_t out[BUCKET_RAW_KEY_MAX])
{
    size_t len = key.len <= BUCKET_KEY_MAX ? key.len : BUCKET_KEY_MAX + 1; /* which sorts as the whole does */
    out[0] = BUCKET_INTERNAL;
    out[1] = (uint8_t)table;
    if (len) memcpy(out + 2, key.bytes, len);
    len += 2;
    out[len++] = 0;
    for (size_t i = 0; id && i < VERSION_ID_LEN; i++) out[len++] = (uint8_t)~id->bytes[i];
    return (struct dsdn_view){out, len};
}

struct dsdn_view version_key_parse(enum bucket_internal table, struct dsdn_view index_key,
                                   struct version_id *id)
{
    const uint8_t *bytes = index_key.bytes;
    if (index_key.len < 3 || bytes[0] != BUCKET_INTERNAL || bytes[1] != table)
        return (struct dsdn_view){NULL, 0};
    size_t len = strnlen((const char *)bytes + 2, index_key.len - 2);
    for (size_t i = 0; id && i < VERSION_ID_LEN; i++)
        id->bytes[i] = 3 + len + i < index_key.len ? (uint8_t)~bytes[3 + len + i] : 0;
    return (struct dsdn_view){bytes + 2, len};
}

struct dsdn_view version_user_key(struct dsdn_view index_key)
{
    bool is_plain = index_key.len && index_key.bytes[0] != BUCKET_INTERNAL;
    return is_plain ? index_key : version_key_parse(BUCKET_VERSIONS, index_key, NULL);
}

struct dsdn_view version_index_key(const struct bucket_entry *e, uint8_t out[BUCKET_RAW_KEY_MAX])
{
    const struct version_state s = version_state_of(e);
    if (s.replaced_ms || s.is_marker)
        return version_key(BUCKET_VERSIONS, e->key, s.replaced_ms ? &s.id : NULL, out);
    return (struct dsdn_view){memcpy(out, e->key.bytes, e->key.len), e->key.len};
}

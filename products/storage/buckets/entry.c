#include "products/storage/buckets/entry.h"

#include "products/storage/buckets/bytes.h"
#include "products/storage/buckets/hole.h"
#include "products/storage/files/format/format.h"

#include <stdio.h>
#include <stdlib.h>

enum { OBJECT_FIXED = BUCKET_VALUE_MIN + 30, EXTENT_FIXED = 16 };
#define EXTENT_SIZE_MAX (UINT64_C(1) << 48) /* more than the spans of one value can hold; keeps sums from overflowing */

static bool is_text(struct dsdn_view key)
{
    return !memchr(key.bytes, 0, key.len) && dsdn_utf8_valid(key.bytes, key.len);
}

int bucket_key_check(struct dsdn_view key, struct dsdn_error *error)
{
    if (!key.len) return dsdn_fail(error, DSDN_E_USAGE, "the key is empty");
    if (key.len > BUCKET_KEY_MAX) return dsdn_fail(error, DSDN_E_TOO_LARGE, "the key has %zu bytes; the limit is %d", key.len, BUCKET_KEY_MAX);
    return is_text(key) ? 0 : dsdn_fail(error, DSDN_E_USAGE, "the key is not UTF-8, or has a zero byte");
}

static int extent_len(const struct bucket_extent *extent, uint64_t *len, struct dsdn_error *error)
{
    if (extent->enc > DSDN_FILE_AES) return dsdn_fail(error, DSDN_E_USAGE, "an extent has the unknown cipher %u", extent->enc);
    if (extent->note.len > BUCKET_NOTE_MAX || extent->size > EXTENT_SIZE_MAX)
        return dsdn_fail(error, DSDN_E_TOO_LARGE, "an extent or its note is too large");
    uint64_t stored = 0, tags = extent->enc ? (extent->size + DSDN_FILE_TEXT - 1) / DSDN_FILE_TEXT * DSDN_FILE_TAG : 0;
    for (uint32_t i = 0; i < extent->span_cnt; i++) {
        if (!bucket_span_valid(extent->spans[i])) return dsdn_fail(error, DSDN_E_USAGE, "a span is empty or does not fit in a pack");
        stored += extent->spans[i].len;
    }
    if (stored != extent->size + tags && !bucket_is_hole(extent)) return dsdn_fail(error, DSDN_E_USAGE, "the spans of an extent do not add up to its size");
    *len += EXTENT_FIXED + (extent->enc ? 32u : 0) + extent->note.len + (uint64_t)extent->span_cnt * BUCKET_SPAN_BYTES;
    return 0;
}

int bucket_entry_len(const struct bucket_entry *entry, size_t *len, struct dsdn_error *error)
{
    struct dsdn_view key = entry->key;
    if (key.len > BUCKET_RAW_KEY_MAX) return dsdn_fail(error, DSDN_E_TOO_LARGE, "the key has %zu bytes; the limit is %d", key.len, BUCKET_RAW_KEY_MAX);
    if (!key.len || (key.bytes[0] != BUCKET_INTERNAL && !is_text(key)))
        return dsdn_fail(error, DSDN_E_USAGE, "the key is empty, is not UTF-8, or has a zero byte");
    *len = BUCKET_VALUE_MIN;
    if (entry->kind == BUCKET_DELETED) return 0;
    if (entry->kind != BUCKET_OBJECT) return dsdn_fail(error, DSDN_E_USAGE, "the entry has the unknown kind %u", (unsigned)entry->kind);
    if (entry->attribute_cnt > BUCKET_ATTRIBUTES_MAX || entry->extent_cnt > BUCKET_EXTENTS_MAX)
        return dsdn_fail(error, DSDN_E_TOO_LARGE, "the entry has more than %d attributes or %d extents", BUCKET_ATTRIBUTES_MAX, BUCKET_EXTENTS_MAX);

    uint64_t total = OBJECT_FIXED, size = 0;
    for (uint32_t i = 0; i < entry->attribute_cnt; i++) {
        if (!entry->attributes[i].name[0]) return dsdn_fail(error, DSDN_E_USAGE, "an attribute has no name");
        total += strlen(entry->attributes[i].name) + strlen(entry->attributes[i].value) + 2;
    }
    for (uint32_t i = 0; i < entry->extent_cnt; i++) {
        int rc = extent_len(&entry->extents[i], &total, error);
        if (rc) return rc;
        size += entry->extents[i].size;
    }
    if (size != entry->size) return dsdn_fail(error, DSDN_E_USAGE, "the extents of the entry do not add up to its size");
    if (total > BUCKET_ENTRY_MAX) return dsdn_fail(error, DSDN_E_TOO_LARGE, "the entry takes more than %d bytes", BUCKET_ENTRY_MAX);
    *len = (size_t)total;
    return 0;
}

static void put_extent(uint8_t **out, const struct bucket_extent *extent)
{
    bytes_put_number(out, extent->size, 8);
    bytes_put_number(out, extent->enc, 1);
    if (extent->enc) bytes_put(out, extent->key, 32);
    bytes_put_number(out, extent->part, 2);
    bytes_put_number(out, extent->note.len, 1);
    bytes_put(out, extent->note.bytes, extent->note.len);
    bytes_put_number(out, extent->span_cnt, 4);
    for (uint32_t i = 0; i < extent->span_cnt; i++) bytes_put_span(out, extent->spans[i]);
}

void bucket_entry_encode(const struct bucket_entry *entry, uint8_t *value)
{
    uint8_t **out = &value;
    bytes_put_number(out, entry->kind, 1);
    bytes_put_number(out, entry->version.origin, 8);
    bytes_put_number(out, entry->version.serial, 8);
    bytes_put_number(out, entry->version.generation, 8);
    if (entry->kind == BUCKET_DELETED) return;
    bytes_put_number(out, entry->time_ms, 8);
    bytes_put(out, entry->md5, 16);
    bytes_put_number(out, entry->parts, 2);
    bytes_put_number(out, entry->attribute_cnt, 2);
    bytes_put_number(out, entry->extent_cnt, 2);
    for (uint32_t i = 0; i < entry->attribute_cnt; i++) {
        bytes_put(out, entry->attributes[i].name, strlen(entry->attributes[i].name) + 1);
        bytes_put(out, entry->attributes[i].value, strlen(entry->attributes[i].value) + 1);
    }
    for (uint32_t i = 0; i < entry->extent_cnt; i++) put_extent(out, &entry->extents[i]);
}

static const char *take_string(struct bytes_in *in)
{
    return (const char *)bytes_take(in, strnlen((const char *)in->at, (size_t)(in->end - in->at)) + 1);
}

/* `spans` has room for as many as the rest of the input can hold. */
static void get_extent(struct bytes_in *in, struct bucket_extent *extent, struct bucket_span *spans)
{
    *extent = (struct bucket_extent){.size = bytes_get_number(in, 8), .spans = spans};
    extent->enc = (uint8_t)bytes_get_number(in, 1);
    if (extent->enc) bytes_get(in, extent->key, 32);
    extent->part = (uint16_t)bytes_get_number(in, 2);
    extent->note.len = (size_t)bytes_get_number(in, 1);
    extent->note.bytes = bytes_take(in, extent->note.len);
    uint64_t cnt = bytes_get_number(in, 4);
    if (cnt > (size_t)(in->end - in->at) / BUCKET_SPAN_BYTES) in->failed = true;
    while (!in->failed && extent->span_cnt < cnt) spans[extent->span_cnt++] = bytes_get_span(in);
}

static int malformed(struct dsdn_error *error, const char *why)
{
    return dsdn_fail(error, DSDN_E_MALFORMED, "an entry of the bucket is not valid: %s", why);
}

int bucket_entry_decode(struct dsdn_view key, struct dsdn_view value, struct bucket_entry **entry, struct dsdn_error *error)
{
    *entry = NULL;
    if (!key.len || key.len > BUCKET_RAW_KEY_MAX || value.len < BUCKET_VALUE_MIN || value.len > BUCKET_ENTRY_MAX)
        return malformed(error, "its key or value has a wrong length");
    struct bucket_entry fixed = {.kind = (enum bucket_kind)value.bytes[0], .version = bucket_value_version(value.bytes)};
    struct bytes_in in = {value.bytes + BUCKET_VALUE_MIN, value.bytes + value.len, false};
    if (fixed.kind == BUCKET_OBJECT) {
        fixed.time_ms = bytes_get_number(&in, 8);
        bytes_get(&in, fixed.md5, 16);
        fixed.parts = (uint16_t)bytes_get_number(&in, 2);
        fixed.attribute_cnt = (uint32_t)bytes_get_number(&in, 2);
        fixed.extent_cnt = (uint32_t)bytes_get_number(&in, 2);
    }
    size_t rest = (size_t)(in.end - in.at), span_max = rest / BUCKET_SPAN_BYTES;
    if (in.failed || fixed.attribute_cnt > BUCKET_ATTRIBUTES_MAX || fixed.extent_cnt > rest / EXTENT_FIXED)
        return malformed(error, "it is truncated, or has too many attributes");

    struct bucket_entry *made = malloc(sizeof *made + fixed.attribute_cnt * sizeof(struct bucket_attribute) +
                                       fixed.extent_cnt * sizeof(struct bucket_extent) + span_max * sizeof(struct bucket_span) + key.len + 1 + rest);
    if (!made) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for an entry of %zu bytes", value.len);
    struct bucket_attribute *attributes = (struct bucket_attribute *)(made + 1);
    struct bucket_extent *extents = (struct bucket_extent *)(attributes + fixed.attribute_cnt);
    struct bucket_span *spans = (struct bucket_span *)(extents + fixed.extent_cnt);
    uint8_t *copy = (uint8_t *)(spans + span_max);
    *made = fixed;
    made->attributes = attributes;
    made->extents = extents;
    made->key = (struct dsdn_view){copy, key.len};
    bytes_put(&copy, key.bytes, key.len);
    *copy++ = 0;
    memcpy(copy, in.at, rest);

    in = (struct bytes_in){copy, copy + rest, false};
    for (uint32_t i = 0; i < fixed.attribute_cnt; i++) {
        attributes[i].name = take_string(&in);
        attributes[i].value = take_string(&in);
    }
    for (uint32_t i = 0; i < fixed.extent_cnt; i++) {
        get_extent(&in, &extents[i], spans);
        spans += extents[i].span_cnt;
        made->size += extents[i].size;
    }
    size_t len;
    bool whole = !in.failed && in.at == in.end;
    if (whole && !bucket_entry_len(made, &len, NULL)) {
        *entry = made;
        return 0;
    }
    struct dsdn_error why = DSDN_ERROR_INIT;
    if (whole) (void)bucket_entry_len(made, &len, &why);
    free(made);
    return malformed(error, whole ? why.message : "its length does not match its fields");
}

const char *bucket_entry_attribute(const struct bucket_entry *entry, const char *name)
{
    for (uint32_t i = 0; i < entry->attribute_cnt; i++)
        if (!strcmp(entry->attributes[i].name, name)) return entry->attributes[i].value;
    return NULL;
}

void bucket_entry_etag(const struct bucket_entry *entry, char out[BUCKET_ETAG_CAP])
{
    dsdn_hex_encode(entry->md5, 16, out);
    if (entry->parts) snprintf(out + 32, BUCKET_ETAG_CAP - 32, "-%u", entry->parts);
}

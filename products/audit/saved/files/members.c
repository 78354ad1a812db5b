#include "products/audit/saved/files/members.h"

#include "log/source.h"

#include <stdio.h>
#include <stdlib.h>

bool member_number(const json_t *object, const char *key, uint64_t *number)
{
    return dsdn_json_decimal(json_object_get(object, key), false, number);
}

bool member_hash(const json_t *object, const char *key, uint8_t hash[32])
{
    return dsdn_json_hex(json_object_get(object, key), hash, 32);
}

/* The last or the first bytes of *number, whichever hold a value of this size on this machine. */
static void *low_bytes(uint64_t *number, size_t size)
{
    return (uint8_t *)number + (__BYTE_ORDER__ == __ORDER_BIG_ENDIAN__ ? sizeof *number - size : 0);
}

/* ---- writing ---- */

static bool is_empty(const struct member *m, const uint8_t *field)
{
    if (m->kind == MEMBER_BYTES) return !((const struct dsdn_buffer *)(const void *)field)->len;
    return !field[0] && memcmp(field, field + 1, m->size - 1) == 0;
}

static void write_member(struct dsdn_text *t, const struct member *m, const void *field)
{
    const struct dsdn_buffer *buffer = field;
    uint64_t number = 0;
    switch (m->kind) {
    case MEMBER_NUMBER:
        memcpy(low_bytes(&number, m->size), field, m->size);
        dsdn_text_member_decimal(t, m->key, number);
        break;
    case MEMBER_FLAG:
        dsdn_text_key(t, m->key);
        dsdn_text_bool(t, *(const bool *)field);
        break;
    case MEMBER_HASH: dsdn_text_member_hex(t, m->key, field, 32); break;
    case MEMBER_TEXT: dsdn_text_member_string(t, m->key, field); break;
    case MEMBER_STRING: dsdn_text_member_string(t, m->key, *(const char *const *)field); break;
    case MEMBER_BYTES: dsdn_text_member_hex(t, m->key, buffer->len ? buffer->bytes : field, buffer->len);
    }
}

void members_write(struct dsdn_text *t, const struct member *table, const void *from)
{
    for (const struct member *m = table; m->key; m++) {
        const uint8_t *field = (const uint8_t *)from + m->offset;
        if (!m->optional || !is_empty(m, field)) write_member(t, m, field);
    }
}

static size_t size_of_struct(const struct member *table)
{
    while (table->key) table++;
    return table->size;
}

void members_write_list(struct dsdn_text *t, const char *key, const struct member *table, const void *list,
                        size_t cnt)
{
    dsdn_text_key(t, key);
    dsdn_text_open(t, '[');
    for (size_t i = 0; i < cnt; i++) {
        dsdn_text_open(t, '{');
        members_write(t, table, (const uint8_t *)list + i * size_of_struct(table));
        dsdn_text_close(t, '}');
    }
    dsdn_text_close(t, ']');
}

/* ---- reading ---- */

static bool read_member(const json_t *value, const struct member *m, void *field)
{
    const char *string = json_string_value(value);
    struct dsdn_buffer *buffer = field;
    uint64_t number = 0;
    switch (m->kind) {
    case MEMBER_NUMBER:
        if (!dsdn_json_decimal(value, false, &number) || number >> (8 * m->size - 1) > 1) return false;
        return memcpy(field, low_bytes(&number, m->size), m->size);
    case MEMBER_FLAG: *(bool *)field = json_is_true(value); return json_is_boolean(value);
    case MEMBER_HASH: return dsdn_json_hex(value, field, 32);
    case MEMBER_TEXT: return string && (size_t)snprintf(field, m->size, "%s", string) < m->size;
    case MEMBER_STRING: *(const char **)field = string; return string;
    case MEMBER_BYTES: break;
    }
    if (!string || dsdn_buffer_reserve(buffer, json_string_length(value) / 2 + 1, NULL)) return false;
    buffer->len = json_string_length(value) / 2;
    return dsdn_json_hex(value, buffer->bytes, buffer->len);
}

bool members_read(const json_t *object, const struct member *table, void *to)
{
    for (const struct member *m = table; m->key; m++) {
        const json_t *value = json_object_get(object, m->key);
        if ((value || !m->optional) && !read_member(value, m, (uint8_t *)to + m->offset)) return false;
    }
    return true;
}

void *members_read_list(const json_t *object, const char *key, const struct member *table, size_t *cnt)
{
    const json_t *array = json_object_get(object, key);
    const size_t size = size_of_struct(table);
    uint8_t *list = json_is_array(array) ? calloc(json_array_size(array) + 1, size) : NULL;
    for (*cnt = 0; list && *cnt < json_array_size(array); ++*cnt)
        if (!members_read(json_array_get(array, *cnt), table, list + *cnt * size)) return free(list), NULL;
    return list;
}

/* view_rig.h: a state whose rows a test writes by hand, and checks of the text and JSON that views make of it.
 *
 * A key is named by a letter and consists of 32 such bytes.  In an expected text, #A is that key in hex, #A/16 its first 16 digits, and
 * @A its address.  Expected JSON is written with apostrophes and lists only the members that matter; 'ABSENT' matches a missing one. */
#ifndef DSDN_TESTS_VIEW_RIG_H
#define DSDN_TESTS_VIEW_RIG_H

#include "tests/support/chain_util.h"

#include "views/address.h"
#include "views/reports/report.h"

#include <ctype.h>
#include <jansson.h>
#include <time.h>

/* T(0) is the present, 2027-01-15 08:00:00 UTC.  The fair clock is a minute behind, so its reading T(5) is due at 08:01:05. */
#define T(seconds) ((uint64_t)(INT64_C(1800000000000) + INT64_C(1000) * (seconds)))
enum { RIG_OUTAGE_MS = 60000, RIG_TEXT_MAX = 1 << 16 };

#define RIG_8(c)          c, c, c, c, c, c, c, c
#define ID(c)             {RIG_8(c), RIG_8(c), RIG_8(c), RIG_8(c)}
#define KEY_OF(c)         ((const uint8_t[32])ID(c))
#define RIG_BYTE(n, i)    (uint8_t)((uint64_t)(n) >> 8 * (i))
#define BE32(n)           {RIG_BYTE(n, 3), RIG_BYTE(n, 2), RIG_BYTE(n, 1), RIG_BYTE(n, 0)}
#define BE64(n)           {RIG_BYTE(n, 7), RIG_BYTE(n, 6), RIG_BYTE(n, 5), RIG_BYTE(n, 4), RIG_BYTE(n, 3), RIG_BYTE(n, 2), RIG_BYTE(n, 1), RIG_BYTE(n, 0)}
#define TEXT(column, s)   .column = s, .column##_len = sizeof(s) - 1
#define VIEW_OF(literal)  {(const uint8_t *)(literal), sizeof(literal) - 1}
#define COUNT_OF(array)   (sizeof(array) / sizeof *(array))
#define VIEW_TEST(name)   cmocka_unit_test_setup_teardown(name, rig_begin, rig_end)

static struct {
    struct chain chain;
    struct dsdn_state *s;
    struct report report;
    struct dsdn_text json;
    char *text;
    size_t text_len;
    struct dsdn_error error;
} rig;

/* ---- the state ---- */

static inline uint32_t rig_put(uint32_t table, const void *row)
{
    struct dsdn_table *t = &rig.s->tables[table];
    uint64_t hash = dsdn_key_hash(&rig.s->hash_key, row, t->desc->key_len);
    assert_int_equal(dsdn_table_reserve(t, 1, NULL), 0);
    uint32_t at = dsdn_table_find(t, row, t->desc->key_len, t->desc->row_size, hash);
    if (at == DSDN_NO_ROW) at = dsdn_table_insert(t, row, hash);
    memcpy(t->indexed ? dsdn_table_edit_indexed(t, at) : dsdn_table_edit(t, at, t->desc->row_size), row, t->desc->row_size);
    dsdn_state_settle(rig.s);
    return at;
}

/* PUT inserts or replaces a row and returns its number.  EDIT is for columns that no index has. */
#define PUT(table, ...)     rig_put(dsdn_TABLE_##table, &(struct dsdn_row_##table){__VA_ARGS__})
#define PUT_SYS(table, ...) rig_put(dsdn_sys_TABLE_##table, &(struct dsdn_sys_row_##table){__VA_ARGS__})
#define EDIT(table, c)      dsdn_##table##_edit(rig.s, dsdn_##table##_find(rig.s, KEY_OF(c)))
#define ERASE(table, c)     (dsdn_##table##_erase(rig.s, dsdn_##table##_find(rig.s, KEY_OF(c))), dsdn_state_settle(rig.s))

static inline struct dsdn_sys_row_head *rig_head(void)
{
    return dsdn_sys_head_edit(rig.s, 0);
}

static inline void setting(const char *name, int64_t value)
{
    chain_set(&rig.chain, name, value);
}

/* Makes a token worth five cents. */
static inline void rig_price(void)
{
    PUT(tariff, .price = 50000000, .price_at = T(-60));
}

/* An active storage node in the zone "zone". */
static inline uint32_t rig_node(uint8_t id, uint8_t operator)
{
    uint32_t row = chain_node(&rig.chain, KEY_OF(id), DSDN_NODE_ROLE_STORAGE, 0, DSDN_NODE_ACTIVE);
    memset(dsdn_node_edit(rig.s, row)->operator, operator, 32);
    return row;
}

/* ---- output ---- */

static inline void rig_forget(void)
{
    if (rig.report.out) assert_int_equal(fclose(rig.report.out), 0);
    free(rig.text);
    rig.report.out = NULL;
    rig.text = NULL;
    dsdn_text_clear(&rig.json);
}

/* Starts a new report for the user U. */
static inline struct report *report(void)
{
    static const uint8_t user[32] = ID('U');
    rig_forget();
    rig.report = (struct report){
        .out = open_memstream(&rig.text, &rig.text_len), .state = rig.s, .now_ms = T(0), .user = user, .dir = "home", .json = &rig.json};
    dsdn_text_open(&rig.json, '{');
    return &rig.report;
}

/* Starts a new JSON object. */
static inline struct dsdn_text *object(void)
{
    return report()->json;
}

static inline const char *printed(void)
{
    assert_int_equal(fflush(rig.report.out), 0);
    return rig.text;
}

static inline int rig_begin(void **unused)
{
    (void)unused;
    assert_int_equal(setenv("TZ", "WIB-7", 1), 0); /* all output is in UTC */
    tzset();
    chain_open(&rig.chain, &(struct chain_options){.level = 2, .version = 5});
    rig.s = chain_state(&rig.chain);
    rig_head()->time_ms = T(0);
    rig_head()->outage_ms = RIG_OUTAGE_MS;
    setting("stake_min_reguler", 0);
    dsdn_text_init(&rig.json, 1 << 22, 0);
    return 0;
}

static inline int rig_end(void **unused)
{
    (void)unused;
    rig_forget();
    dsdn_text_free(&rig.json);
    chain_close(&rig.chain);
    return 0;
}

/* ---- checks ---- */

/* The result lasts until the next call. */
static inline char *expand(const char *pattern)
{
    static char text[RIG_TEXT_MAX];
    char *out = text;
    while (*pattern) {
        assert_true(out + 65 < text + sizeof text);
        if (!strchr("#@", *pattern) || !isalpha((unsigned char)pattern[1])) {
            *out++ = *pattern++;
            continue;
        }
        const uint8_t key[32] = ID((uint8_t)pattern[1]);
        char *end = NULL;
        if (*pattern == '@') address_text(key, out);
        else dsdn_hex_encode(key, 32, out);
        pattern += 2;
        out += *pattern == '/' && isdigit((unsigned char)pattern[1]) ? strtoul(pattern + 1, &end, 10) : strlen(out);
        if (end) pattern = end;
    }
    *out = 0;
    return text;
}

enum rig_match { RIG_EQUALS, RIG_CONTAINS, RIG_LACKS };

static inline void rig_check_text(const char *text, enum rig_match match, const char *pattern, const char *file, int line)
{
    static const char *const wishes[] = {"exactly", "a text with", "a text without"};
    const char *expected = expand(pattern);
    if (match == RIG_EQUALS ? strcmp(text, expected) == 0 : (strstr(text, expected) != NULL) == (match == RIG_CONTAINS)) return;
    (void)fprintf(stderr, "expected %s\n%s\nbut got\n%s\n", wishes[match], expected, text);
    _fail(file, line);
}

#define text_is(text, pattern)    rig_check_text((text), RIG_EQUALS, (pattern), __FILE__, __LINE__)
#define text_has(text, pattern)   rig_check_text((text), RIG_CONTAINS, (pattern), __FILE__, __LINE__)
#define text_lacks(text, pattern) rig_check_text((text), RIG_LACKS, (pattern), __FILE__, __LINE__)
#define prints(pattern)           text_is(printed(), pattern)
#define mentions(pattern)         text_has(printed(), pattern)
#define omits(pattern)            text_lacks(printed(), pattern)

/* The call must have filled rig.error. */
#define fails(code, call, words) (assert_int_equal((call), (code)), text_has(rig.error.message, words))
#define succeeds(call)           assert_int_equal((call), DSDN_OK)

/* NOLINTNEXTLINE(misc-no-recursion): as deep as the expected JSON */
static inline bool rig_json_matches(json_t *expected, json_t *got)
{
    if (json_is_string(expected) && strcmp(json_string_value(expected), "ABSENT") == 0) return !got;
    if (json_is_object(expected) && json_is_object(got)) {
        for (void *at = json_object_iter(expected); at; at = json_object_iter_next(expected, at)) {
            if (rig_json_matches(json_object_iter_value(at), json_object_get(got, json_object_iter_key(at)))) continue;
            (void)fprintf(stderr, "the member \"%s\" differs\n", json_object_iter_key(at));
            return false;
        }
        return true;
    }
    if (!json_is_array(expected) || !json_is_array(got)) return json_equal(expected, got);
    for (size_t i = 0; i < json_array_size(expected); i++)
        if (!rig_json_matches(json_array_get(expected, i), json_array_get(got, i))) return false;
    return json_array_size(expected) == json_array_size(got);
}

static inline void rig_check_json(const char *text, const char *pattern, const char *file, int line)
{
    char *written = expand(pattern);
    for (char *quote = written; (quote = strchr(quote, '\''));) *quote = '"';
    json_t *expected = json_loads(written, 0, NULL), *got = json_loads(text, JSON_REJECT_DUPLICATES, NULL);
    bool matches = expected && got && rig_json_matches(expected, got);
    if (!matches) (void)fprintf(stderr, "expected%s\n%s\nbut got%s\n%s\n", expected ? "" : " (no JSON)", written, got ? "" : " (no JSON)", text);
    json_decref(expected);
    json_decref(got);
    if (!matches) _fail(file, line);
}

static inline const char *rig_json_text(void)
{
    if (rig.json.depth) dsdn_text_close(&rig.json, '}');
    succeeds(dsdn_text_status(&rig.json, NULL));
    return rig.json.bytes;
}

#define json_has(text, pattern) rig_check_json((text), (pattern), __FILE__, __LINE__)
#define writes(pattern)         json_has(rig_json_text(), pattern)

#endif

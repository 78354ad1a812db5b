/* link: dsdn_mirror */
/* What the PostgreSQL mirror can decide without a server: the encoding of values, the tables of a catalogue, and its advice. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "roles/dsdn.h"
#include "sinks/mirror/advice.h"
#include "sinks/mirror/copy.h"
#include "sinks/mirror/postgres.h"
#include "sinks/mirror/schema.h"

/* Compares the text with hex digits, which may have spaces between them, and empties it. */
static void expect_bytes(struct dsdn_text *t, const char *expected)
{
    char found[129], digits[129];
    size_t len = 0;
    assert_in_range(t->len, 1, 64);
    dsdn_hex_encode((const uint8_t *)t->bytes, t->len, found);
    for (; *expected; expected++)
        if (*expected != ' ') digits[len++] = *expected;
    digits[len] = 0;
    assert_string_equal(found, digits);
    dsdn_text_clear(t);
}

/* The length, the number of digits, the weight of the first, sign and scale, and the digits of base 10,000. */
static void test_numerics(void **unused)
{
    static const struct {
        uint64_t value;
        const char *bytes;
    } cases[] = {{0, "00000008 0000 0000 00000000"},
                 {9999, "0000000a 0001 0000 00000000 270f"},
                 {10000, "0000000c 0002 0001 00000000 0001 0000"},
                 {UINT64_MAX, "00000012 0005 0004 00000000 0734 1a58 02e1 03bb 064f"}};
    struct dsdn_text t;
    (void)unused;
    dsdn_text_init(&t, 1024, 0);
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        dsdn_copy_numeric(&t, cases[i].value);
        expect_bytes(&t, cases[i].bytes);
    }
    dsdn_text_free(&t);
}

static void test_cells_of_the_history(void **unused)
{
    struct dsdn_text t;
    (void)unused;
    dsdn_text_init(&t, 1024, 0);
    dsdn_copy_decimal(&t, "12345.00007", 11);
    expect_bytes(&t, "00000010 0004 0001 0000 0005 0001 0929 0000 1b58");
    dsdn_copy_decimal(&t, "1000", 4);
    expect_bytes(&t, "0000000a 0001 0000 0000 0000 03e8");
    dsdn_copy_time(&t, 946684799999);
    expect_bytes(&t, "00000008 fffffffffffffc18");
    dsdn_copy_time(&t, UINT64_MAX);
    expect_bytes(&t, "00000008 7fffffffffffffff");
    dsdn_copy_jsonb(&t, "{}", 2);
    expect_bytes(&t, "00000003 01 7b7d");
    dsdn_text_free(&t);
}

static void test_keys(void **unused)
{
    static const struct dsdn_view names[256] = {[1] = {(const uint8_t *)"On", 2}};
    static const struct {
        enum dsdn_column_kind kind;
        uint16_t len;
        bool named;
        const char *key, *bytes;
    } cases[] = {{DSDN_COLUMN_u8, 1, false, "\xff", "00000002 00ff"},
                 {DSDN_COLUMN_u16, 2, false, "\xff\1", "00000004 0000ff01"},
                 {DSDN_COLUMN_u32, 4, false, "\xff\1\2\3", "00000008 00000000ff010203"},
                 {DSDN_COLUMN_u8, 1, true, "\1", "00000002 4f6e"},
                 {DSDN_COLUMN_u8, 1, true, "\2", "00000001 32"},
                 {DSDN_COLUMN_u16, 2, true, "\1\0", "00000003 323536"},
                 {DSDN_COLUMN_str, 3, false, "a\0\0", "00000001 61"},
                 {DSDN_COLUMN_str, 2, false, "\0\0", "00000000"},
                 {DSDN_COLUMN_str, 2, false, "\0a", "00000004 30303631"},
                 {DSDN_COLUMN_str, 2, false, "\xff\0", "00000004 66663030"}};
    struct dsdn_text t;
    (void)unused;
    dsdn_text_init(&t, 1024, 0);
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        const struct dsdn_column key = {.kind = cases[i].kind, .max = cases[i].len};
        const struct dsdn_mirror_table table = {
            .columns = {{.of = &key, .names = cases[i].named ? names : NULL}}, .column_cnt = 1, .key_cnt = 1};
        dsdn_mirror_put_gone(&t, &table, (const uint8_t *)cases[i].key);
        expect_bytes(&t, cases[i].bytes);
    }
    dsdn_text_free(&t);
}

static void test_arrays(void **unused)
{
    struct dsdn_text t;
    (void)unused;
    dsdn_text_init(&t, 1024, 0);
    dsdn_copy_array_end(&t, dsdn_copy_array(&t, 0, DSDN_COPY_BYTEA));
    expect_bytes(&t, "0000000c 00000000 00000000 00000011");
    dsdn_copy_null(&t);
    size_t begin = dsdn_copy_array(&t, 2, DSDN_COPY_TEXT);
    dsdn_copy_string(&t, "a");
    dsdn_copy_string(&t, "");
    dsdn_copy_array_end(&t, begin);
    expect_bytes(&t, "ffffffff 0000001d 00000001 00000000 00000019 00000002 00000001 00000001 61 00000000");
    dsdn_text_free(&t);
}

static void test_names_are_quoted(void **unused)
{
    struct dsdn_text t;
    (void)unused;
    dsdn_text_init(&t, 1024, 0);
    dsdn_schema_name(&t, "a\"b'c", "node");
    dsdn_schema_literal(&t, "a\"b'c");
    assert_string_equal(t.bytes, "\"a\"\"b'c\".\"node\"'a\"b''c'");
    dsdn_text_free(&t);
}

/* A new table that breaks one of these would stop the mirror only once it has a row. */
static void test_every_table_can_be_written(void **unused)
{
    struct dsdn_mirror_tables tables;
    (void)unused;
    assert_int_equal(dsdn_mirror_tables_make(&tables, &dsdn_catalogue, NULL), DSDN_OK);
    for (const struct dsdn_mirror_table *t = tables.list; t < tables.list + tables.cnt; t++) {
        uint32_t key_len = 0;
        for (uint32_t own = 0; own < DSDN_SCHEMA_OWN; own++) assert_string_not_equal(t->desc->name, dsdn_schema_layout(&tables, own).name);
        for (uint32_t i = 0; i < t->column_cnt; i++) {
            const struct dsdn_column *c = t->columns[i].of;
            assert_non_null(t->columns[i].type);
            assert_string_not_equal(c->name, "gone");
            if (i >= t->key_cnt) continue;
            assert_true(c->key && c->kind != DSDN_COLUMN_i64 && c->kind != DSDN_COLUMN_time && c->kind != DSDN_COLUMN_height);
            key_len += c->max;
        }
        assert_int_equal(key_len, t->desc->key_len);
    }
    dsdn_mirror_tables_free(&tables);
}

static void test_passwords_are_refused(void **unused)
{
    static const char *const refused[] = {"dbname=d password=secret", "postgres://u:secret@h/d", "sslpassword=secret", "secret"};
    (void)unused;
    assert_int_equal(dsdn_postgres_check("host=h dbname=d passfile=f", NULL), DSDN_OK);
    for (size_t i = 0; i < sizeof refused / sizeof *refused; i++) {
        struct dsdn_error error = DSDN_ERROR_INIT;
        assert_int_equal(dsdn_postgres_check(refused[i], &error), DSDN_E_USAGE);
        assert_null(strstr(error.message, "secret"));
    }
}

static void test_advice(void **unused)
{
    static const struct {
        const char *state, *message, *advice;
    } cases[] = {
        {NULL, "Connection refused", "running and reachable"},
        {NULL, "FATAL:  password authentication failed for user \"u\"", "the user and the password"},
        {NULL, "FATAL:  no pg_hba.conf entry for host \"h\", user \"u\", database \"d\"", "pg_hba.conf"},
        {NULL, "FATAL:  database \"d\" does not exist", "createdb"},
        {NULL, "FATAL:  permission denied for database \"d\"", "GRANT"},
        {NULL, "FATAL:  database \"d\" is not currently accepting connections", "ALLOW_CONNECTIONS"},
        {NULL, "FATAL:  too many connections for role \"u\"", "connection limit"},
        {NULL, "FATAL:  something new", "has the details"},
        {"08P01", "query_wait_timeout", "enlarge its pool"},
        {"0A000", "cannot set transaction read-write mode during recovery", "primary server"},
        {"0A000", "something new", "has the details"},
        {"23505", "duplicate key value violates unique constraint \"password\"", "drop or relax it"},
        {NULL, "No space left on device", "disk space"},
        {NULL, "no password supplied", "the user and the password"},
        {NULL, "Peer authentication failed", "the user and the password"},
        {NULL, "remaining connection slots are reserved", "connection limit"},
        {NULL, "no more connections allowed", "connection limit"},
        {"08P01", "not allowed in statement pooling mode", "pool_mode"},
        {NULL, "unsupported startup parameter: options", "PGOPTIONS"},
        {NULL, "no such database: d", "pooler's configuration"},
        {NULL, "role \"u\" does not exist", "PGUSER"},
        {NULL, "the database system is starting up", "stopping or starting"},
        {NULL, "certificate verify failed", "sslrootcert"},
        {NULL, "server does not support SSL", "turn on TLS"},
        {"22003", "", "drop or relax it"},
        {"25006", "", "primary server"},
        {"28P01", "", "the user and the password"},
        {"3D000", "", "createdb"},
        {"40P01", "", "conflicted"},
        {"42501", "", "GRANT"},
        {"42710", "", "schema"},
        {"53300", "", "connection limit"},
        {"54000", "", "drop or relax it"},
        {"55P03", "", "long transactions"},
        {"P0001", "", "drop or relax it"},
        {"53100", "could not extend file", "disk space"},
        {"53200", "out of memory", "insufficient resources"},
        {"57014", "canceling statement due to user request", "was cancelled"},
        {"57P01", "terminating connection due to administrator command", "stopping or starting"}};
    (void)unused;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        const char *advice = dsdn_postgres_advice(cases[i].state, cases[i].message);
        if (!strstr(advice, cases[i].advice)) fail_msg("%s: %s", cases[i].message, advice);
    }
}

/* COPY refuses a field whose width is not that of its column's type. */
static void test_types_match_the_encoding(void **state)
{
    (void)state;
    static const char *const numbers[DSDN_COLUMN_bytes + 1] = {
        [DSDN_COLUMN_u8] = "smallint",   [DSDN_COLUMN_u16] = "integer", [DSDN_COLUMN_u32] = "bigint",
        [DSDN_COLUMN_i64] = "bigint",    [DSDN_COLUMN_u64] = "numeric", [DSDN_COLUMN_time] = "numeric",
        [DSDN_COLUMN_height] = "numeric"};
    struct dsdn_mirror_tables tables;
    assert_int_equal(dsdn_mirror_tables_make(&tables, &dsdn_catalogue, NULL), DSDN_OK);
    for (const struct dsdn_mirror_table *t = tables.list; t < tables.list + tables.cnt; t++)
        for (const struct dsdn_mirror_column *c = t->columns; c < t->columns + t->column_cnt; c++) {
            bool refers = c->of->kind >= DSDN_COLUMN_ref && c->of->kind <= DSDN_COLUMN_refs;
            const struct dsdn_column *of = refers ? tables.list[c->of->target].columns[0].of : c->of;
            const char *type = numbers[of->kind] ? numbers[of->kind] : "bytea";
            if (c->names || of->kind == DSDN_COLUMN_str) type = "text";
            assert_int_equal(strncmp(c->type, type, strlen(type)), 0);
            assert_string_equal(c->type + strlen(type), c->of->kind == DSDN_COLUMN_refs ? "[]" : "");
        }
    dsdn_mirror_tables_free(&tables);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_numerics),
                                       cmocka_unit_test(test_cells_of_the_history),
                                       cmocka_unit_test(test_arrays),
                                       cmocka_unit_test(test_keys),
                                       cmocka_unit_test(test_names_are_quoted),
                                       cmocka_unit_test(test_every_table_can_be_written),
                                       cmocka_unit_test(test_passwords_are_refused),
                                       cmocka_unit_test(test_advice),
                                       cmocka_unit_test(test_types_match_the_encoding)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}

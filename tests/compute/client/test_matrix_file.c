/* Matrix files.  Those in tests/corpus/matrix_file that end in .npy were written by numpy.save, and savetxt by numpy.savetxt. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "products/compute/client/work/matrix_file.h"
#include "log/io.h"

#include <stdio.h>
#include <stdlib.h>

#define CORPUS DSDN_SOURCE_DIR "/tests/corpus/matrix_file/"

static const int8_t example[] = {1, -2, 3, 127, 0, -128};

static void assert_example(struct matrix *m)
{
    assert_int_equal(m->rows, 2);
    assert_int_equal(m->columns, 3);
    assert_memory_equal(m->entries, example, sizeof example);
    free(m->entries);
}

static struct dsdn_view view_of(const char *text)
{
    return (struct dsdn_view){(const uint8_t *)text, strlen(text)};
}

static void assert_refused(int rc, const struct dsdn_error *error, const char *message)
{
    if (!rc || !strstr(error->message, message)) fail_msg("\"%s\" instead of \"%s\"", error->message, message);
}

static void test_every_form_reads_the_same(void **state)
{
    static const char *const files[] = {CORPUS "int8.npy",    CORPUS "int64.npy",   CORPUS "big-endian.npy", CORPUS "fortran.npy", CORPUS "float16.npy",
                                        CORPUS "float32.npy", CORPUS "float64.npy", CORPUS "version2.npy",   CORPUS "savetxt"};
    static const char *const texts[] = {
        "1 -2 3\n127\t0  -128",
        "\t1 -2 3 #Ab\n127 0e999 -000000000000000000000000000000000000128 #aB\n#A",
        "1,000e0;-2;03,000; \n127;,000;-128",
        "10e-1 -.02e2 3e0\n127 0e-999 -12800e-2",
        "\357\273\2771, -2 ,3\r\n\r\n127,-0,-128\r\n",
        "# two rows\n+1 -2. .3e1 # first\n12.7E+1 0.0 -128\n",
        "1,\t-2,\t3\r127,\t0,\t-128\r",
        "1,0;-2,00;3;;\n127;0;\342\210\222128;;\n;;;;\n",
        "1,0\t-2,0\t3,0\t\n127\t0\t-128\t\n",
        "\"1,0\",\"-2\",\"3\"\n127.000,0,-128,\n"};
    static const char utf16[] = "\377\3761\0\t\0-\0002\0\t\0003\0\r\0\n\0001\0002\0007\0\t\0000\0\t\0-\0001\0002\0008";
    struct matrix m;
    (void)state;
    for (size_t i = 0; i < sizeof files / sizeof *files; i++) {
        assert_int_equal(client_matrix_load(files[i], &m, NULL), 0);
        assert_example(&m);
    }
    for (size_t i = 0; i < sizeof texts / sizeof *texts; i++) {
        assert_int_equal(client_matrix_parse("m", view_of(texts[i]), &m, NULL), 0);
        assert_example(&m);
    }
    assert_int_equal(client_matrix_parse("m", (struct dsdn_view){(const uint8_t *)utf16, sizeof utf16}, &m, NULL), 0);
    assert_example(&m);
    assert_int_equal(client_matrix_parse("m", view_of("1 127\n-2 0\n3 -128"), &m, NULL), 0);
    assert_int_equal(client_matrix_transpose(&m, NULL), 0);
    assert_example(&m);
}

static void test_errors_name_the_entry_and_the_cause(void **state)
{
    static const char *const texts[][2] = {
        {"1 2\n\n3 128", "m: line 3, entry 2, \"128\", is outside the range"},
        {"-129", "is outside the range"},
        {"1 -", "is not a number"},
        {"0e1000", "is not a number"},
        {"0e-1000", "is not a number"},
        {"\"12", "is not a number"},
        {"1\177", "\"1?\", is not a number"},
        {"1\n#DIV/0!", "line 2, entry 1"},
        {"1\n#AZ", "line 2, entry 1"},
        {"\x93NUMPY\1\1\1\1{}", "ends within its .npy header"},
        {"00000000000000000000000000000000000000001", "is too long"},
        {"1\n2 3", "line 2 has a row of length 2"},
        {"1 2.5", "entry 2, \"2.5\", is not a whole number"},
        {"1e-999", "is not a whole number"},
        {"-.5e-400", "is not a whole number"},
        {"126.99999999999999999999", "is not a whole number"},
        {"100000000000000000001e-20", "is not a whole number"},
        {"x,y\n1,2", "line 1, entry 1, \"x\", is not a number"},
        {"1e 2", "\"1e\", is not a number"},
        {"1 \33[0m", "\"?[0m\", is not a number"},
        {"1,,2", "entry 2, \"\", is empty"},
        {"1\t\t2", "entry 2, \"\", is empty"},
        {",0,1\n0,5,6", "without headings or row labels"},
        {"1,2\n#N/A,3", "line 2, entry 1, \"#N/A\", is not a number"},
        {"1,5\t3", "\"1,5\", is not a whole number"},
        {"1.000;2", "a thousands separator"},
        {"\"1,000\",2", "a thousands separator"},
        {"1 000;2", "\"1 000\", is not a number"},
        {"1 2\n3", "line 2 has a row of length 1, and the rows before it have length 2"},
        {"# nothing\n", "has no entries"},
        {"PK\3\4", "such as .npz"},
        {"1\n\351", "m: line 2 is not valid UTF-8"},
        {"\x93NUMPY\1", "ends within its .npy header"}};
    static const char *const files[][2] = {{CORPUS "uint8.npy", "uint8.npy: entry [0, 1], 254, is outside the range"},
                                           {CORPUS "nan.npy", "entry [1, 0], nan, is not a number"},
                                           {CORPUS "vector.npy", "this array has 1"},
                                           {CORPUS "complex.npy", "astype(numpy.int8)"},
                                           {CORPUS "short.npy", "2 x 3 entries need 6 bytes after the header, and the file has 5"}};
    struct matrix m;
    (void)state;
    for (size_t i = 0; i < sizeof texts / sizeof *texts; i++) {
        struct dsdn_error error = DSDN_ERROR_INIT;
        assert_refused(client_matrix_parse("m", view_of(texts[i][0]), &m, &error), &error, texts[i][1]);
    }
    for (size_t i = 0; i < sizeof files / sizeof *files; i++) {
        struct dsdn_error error = DSDN_ERROR_INIT;
        assert_refused(client_matrix_load(files[i][0], &m, &error), &error, files[i][1]);
    }
}

/* The header is padded to header_len, and the data is the bytes 0, 1, 2... modulo 128. */
static int parse_npy(uint8_t version, const char *header, size_t header_len, size_t data_len,
                     struct matrix *m, struct dsdn_error *error)
{
    uint8_t file[8192] = "\x93NUMPY";
    size_t len = version == 1 ? 10 : 12;
    file[6] = version;
    dsdn_store16(file + 8, (uint16_t)header_len);
    len += (size_t)snprintf((char *)file + len, sizeof file - len, "%-*s", (int)header_len, header);
    for (size_t i = 0; i < data_len; i++) file[len++] = (uint8_t)(i % 128);
    return client_matrix_parse("m", (struct dsdn_view){file, len}, m, error);
}

#define HEADER(type, order, shape) "{'descr': '" type "', 'fortran_order': " order ", 'shape': " shape ", }"

static void test_tall_and_wide_arrays_are_read_in_either_order(void **state)
{
    static const char *const cases[][2] = {
        {HEADER("|i1", "True", "(3, 2)"), "\0\3\1\4\2\5"},
        {HEADER("|i1", "True", "(2, 3)"), "\0\2\4\1\3\5"},
        {HEADER("|i1", "False", "(3, 2)"), "\0\1\2\3\4\5"},
        {"{\"descr\": \"|i1\", \"fortran_order\": False, \"shape\": (2, 3)}", "\0\1\2\3\4\5"},
        {HEADER("|u1", "False", "(2L, 3L)"), "\0\1\2\3\4\5"}};
    struct matrix m;
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        assert_int_equal(parse_npy(1, cases[i][0], 118, 6, &m, NULL), 0);
        assert_memory_equal(m.entries, cases[i][1], 6);
        free(m.entries);
    }
}

static void test_npy_headers_are_checked(void **state)
{
    static const struct {
        uint8_t version;
        const char *header;
        size_t header_len, data_len;
        const char *refusal;
    } cases[] = {{0, HEADER("|i1", "False", "(1, 2)"), 118, 2, "version 0"},
                 {1, HEADER("|i1", "False", "(9, 2)"), 118, 2, "9 x 2 entries"},
                 {1, HEADER("=i1", "False", "(1, 2)"), 118, 2, "astype"},
                 {1, "{'fortran_order': False}", 118, 2, "astype"},
                 {4, HEADER("|i1", "False", "(1, 2)"), 118, 2, "version 4"},
                 {3, HEADER("|b1", "False", "(1, 2)"), 1024, 2, NULL},
                 {3, HEADER("|b1", "False", "(1, 2)"), 1025, 2, "too long"},
                 {1, HEADER("|i1", "False", "(1, 2)"), 118, 3, "the file has 3"},
                 {1, HEADER("|i1", "None", "(1, 2)"), 118, 2, "no fortran_order"},
                 {1, HEADER("<i16", "False", "(1, 2)"), 118, 2, "at most 64 bits"},
                 {1, HEADER("<i9", "False", "(1, 2)"), 118, 18, "at most 64 bits"},
                 {1, HEADER("|i1", "False", "None"), 118, 2, "no shape"},
                 {1, HEADER("|i1", "False", "(1, 2, x)"), 118, 2, "not a list of numbers"},
                 {1, HEADER("|i1", "False", "(1, 2, 1)"), 118, 2, "this array has 3"},
                 {1, HEADER("|i1", "False", "(0, 2)"), 118, 0, "no entries"},
                 {1, HEADER("|i1", "False", "(2, 0)"), 118, 0, "no entries"},
                 {1, HEADER("|i1", "False", "(4096, 1)"), 118, 4096, NULL},
                 {1, HEADER("|i1", "False", "(1, 4096)"), 118, 4096, NULL},
                 {1, HEADER("|i1", "False", "(4097, 1)"), 118, 4097, "more than 4096 rows"},
                 {1, HEADER("|i1", "False", "(1, 4097)"), 118, 4097, "more than 4096 columns"}};
    struct matrix m;
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct dsdn_error error = DSDN_ERROR_INIT;
        int rc =
            parse_npy(cases[i].version, cases[i].header, cases[i].header_len, cases[i].data_len, &m, &error);
        assert_int_equal(rc != 0, cases[i].refusal != NULL);
        if (cases[i].refusal) assert_refused(rc, &error, cases[i].refusal);
        free(m.entries);
    }
}

static void test_sides_end_at_4096(void **state)
{
    static uint8_t text[2 * 4097];
    struct matrix m;
    (void)state;
    for (const char *separator = " \n"; *separator; separator++) {
        for (size_t i = 0; i < sizeof text; i++) text[i] = i % 2 ? (uint8_t)*separator : '7';
        assert_int_equal(client_matrix_parse("m", (struct dsdn_view){text, sizeof text}, &m, NULL), DSDN_E_TOO_LARGE);
        assert_int_equal(client_matrix_parse("m", (struct dsdn_view){text, sizeof text - 2}, &m, NULL), 0);
        assert_int_equal(m.rows * m.columns, 4096);
        free(m.entries);
    }
}

static void test_products_are_written_as_numpy_does(void **state)
{
    static const int32_t values[] = {1, -2, 3, INT32_MAX, 0, INT32_MIN};
    uint8_t product[sizeof values], *file, *expected;
    size_t len, expected_len;
    (void)state;
    for (size_t i = 0; i < 6; i++) dsdn_store32(product + 4 * i, (uint32_t)values[i]);
    assert_int_equal(dsdn_io_read_file(&dsdn_io_system, CORPUS "product.npy", 1024, &expected, &expected_len, NULL), 0);
    assert_int_equal(client_matrix_format("C.NPY", 2, 3, product, &file, &len, NULL), 0);
    assert_int_equal(len, expected_len);
    assert_memory_equal(file, expected, len);
    free(file);
    free(expected);
    assert_int_equal(client_matrix_format("c.csv", 2, 3, product, &file, &len, NULL), 0);
    assert_string_equal((char *)file, "1,-2,3\n2147483647,0,-2147483648\n");
    free(file);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_every_form_reads_the_same),
                                       cmocka_unit_test(test_errors_name_the_entry_and_the_cause),
                                       cmocka_unit_test(test_tall_and_wide_arrays_are_read_in_either_order),
                                       cmocka_unit_test(test_npy_headers_are_checked),
                                       cmocka_unit_test(test_sides_end_at_4096),
                                       cmocka_unit_test(test_products_are_written_as_numpy_does)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}

/* link: --wrap=link --wrap=gethostname */
/* The file that names a machine to the buckets that it writes. */
#include "tests/support/scratch.h"

#include "products/storage/remote/bucket_writer.h"
#include "tests/support/fail_call.h"

#include <errno.h>

#define ID "000102030405060708090a0b0c0d0e0f"

static bool parse(const char *line, struct bucket_writer *writer)
{
    return bucket_writer_parse(line, strlen(line), writer);
}

static void every_id_but_zero_is_valid(void **state)
{
    struct bucket_writer writer;
    char line[] = "00000000000000000000000000000000 laptop\n";
    (void)state;
    assert_false(parse(line, &writer));
    for (size_t i = 0; i < sizeof writer.id; i++) {
        line[2 * i + 1] = '1';
        assert_true(parse(line, &writer) && writer.id[i] == 1);
        line[2 * i + 1] = '0';
    }
    assert_false(parse(ID, &writer) || parse(ID "0 laptop", &writer) || parse("g00102030405060708090a0b0c0d0e0f laptop", &writer));
}

static void a_name_is_one_printable_line(void **state)
{
    struct bucket_writer writer;
    char line[400];
    (void)state;
    assert_true(parse(ID " a ~\033\177\xc3\nsecond", &writer));
    assert_string_equal(writer.name, "a ~???");
    (void)snprintf(line, sizeof line, ID " %0300d", 0);
    assert_true(parse(line, &writer));
    assert_int_equal(strlen(writer.name), BUCKET_WRITER_NAME_MAX);
}

static void a_directory_keeps_its_writer(void **state)
{
    struct path dir = scratch_make();
    struct bucket_writer first, again;
    (void)state;
    assert_int_equal(bucket_writer_load(dir.text, &first, NULL), DSDN_OK);
    assert_int_equal(bucket_writer_load(dir.text, &again, NULL), DSDN_OK);
    assert_memory_equal(&first, &again, sizeof first);
    assert_int_equal(scratch_count(dir.text), 1);

    memset(first.name, 'n', BUCKET_WRITER_NAME_MAX);
    assert_int_equal(bucket_writer_save(dir.text, &first, NULL), DSDN_OK);
    assert_int_equal(bucket_writer_load(dir.text, &again, NULL), DSDN_OK);
    assert_memory_equal(&first, &again, sizeof first);

    struct path file = sub(&dir, "writer");
    spew_private(file.text, "damaged\n");
    assert_int_equal(bucket_writer_load(dir.text, &again, NULL), DSDN_E_MALFORMED);
    scratch_remove(&dir);
}

static int link_error;

/* With EEXIST, another process has just made the file. */
INSTEAD(int, link, (const char *from, const char *to))
{
    if (link_error == EEXIST) spew_private(to, ID " rival\n");
    return link_error ? errno = link_error, -1 : __real_link(from, to);
}

static void the_first_file_stays_and_hard_links_are_optional(void **state)
{
    struct bucket_writer writer;
    (void)state;
    for (int raced = 0; raced < 2; raced++) {
        struct path dir = scratch_make();
        link_error = raced ? EEXIST : EPERM;
        assert_int_equal(bucket_writer_load(dir.text, &writer, NULL), DSDN_OK);
        assert_int_equal(strcmp(writer.name, "rival") == 0, raced);
        assert_int_equal(scratch_count(dir.text), 1);
        assert_int_equal(truncate(sub(&dir, "writer").text, 1000), 0);
        assert_int_equal(bucket_writer_load(dir.text, &writer, NULL), DSDN_E_TOO_LARGE);
        scratch_remove(&dir);
        assert_int_equal(bucket_writer_load(dir.text, &writer, NULL), DSDN_E_NOT_FOUND);
    }
    link_error = 0;
}

static const char *host_name = "host";

INSTEAD(int, gethostname, (char *out, size_t cap))
{
    return snprintf(out, cap, "%s", host_name) < 0;
}

static void a_new_writer_has_a_random_id_and_the_name_of_its_host(void **unused)
{
    (void)unused;
    struct bucket_writer writers[2];
    for (int i = 0; i < 2; i++) {
        struct path dir = scratch_make();
        host_name = i ? "laptop" : "";
        assert_int_equal(bucket_writer_load(dir.text, &writers[i], NULL), DSDN_OK);
        assert_string_equal(writers[i].name, i ? "laptop" : "unnamed");
        scratch_remove(&dir);
    }
    assert_memory_not_equal(writers[0].id + 8, writers[1].id + 8, 8);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_id_but_zero_is_valid),
        cmocka_unit_test(a_name_is_one_printable_line),
        cmocka_unit_test(a_directory_keeps_its_writer),
        cmocka_unit_test(the_first_file_stays_and_hard_links_are_optional),
        cmocka_unit_test(a_new_writer_has_a_random_id_and_the_name_of_its_host),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

/* Small files with a checksum: their layouts, damage, and crashes. */
#include "log/hash.h"
#include "log/small_file.h"
#include "tests/support/io_fault.h"

static const struct dsdn_small_file note = {
    .what = "the note", .remedy = "write it again", .magic = "12", .len = 9};
static struct path dir, file;
static struct dsdn_error why;

static int set_up(void **unused)
{
    (void)unused;
    dir = scratch_make();
    file = sub(&dir, "note");
    return 0;
}

static int tear_down(void **unused)
{
    (void)unused;
    scratch_remove(&dir);
    return 0;
}

static void assert_damaged(const void *bytes, size_t len)
{
    char content[9] = "as it was";
    spew(file.text, bytes, len);
    assert_int_equal(dsdn_small_file_read_into(&dsdn_io_system, &note, file.text, content, &why),
                     DSDN_E_CHECKSUM);
    assert_string_equal(why.file, file.text);
    assert_string_equal(why.message, "the note is damaged; write it again");
    assert_memory_equal(content, "as it was", 9);
}

/* These are the published check values of "123456789". */
static void the_checksum_follows_the_content(void **unused)
{
    static const struct dsdn_view checksums[] = {
        [DSDN_CHECKSUM_CRC32C] = {(const uint8_t *)"\x83\x92\x06\xe3", 4},
        [DSDN_CHECKSUM_CRC32C_U64] = {(const uint8_t *)"\x83\x92\x06\xe3\0\0\0\0", 8},
        [DSDN_CHECKSUM_SHA256] = {
            (const uint8_t *)"\x15\xe2\xb0\xd3\xc3\x38\x91\xeb\xb0\xf1\xef\x60\x9e\xc4\x19\x42"
                             "\x0c\x20\xe3\x20\xce\x94\xc6\x5f\xbc\x8c\x33\x12\x44\x8e\xb2\x25",
            32}};
    (void)unused;
    for (struct dsdn_small_file kind = note; kind.checksum <= DSDN_CHECKSUM_SHA256; kind.checksum++) {
        const struct dsdn_view checksum = checksums[kind.checksum];
        char content[9];
        size_t len;
        assert_int_equal(dsdn_small_file_write(&dsdn_io_system, &kind, file.text, "123456789", 9, NULL),
                         DSDN_OK);
        assert_int_equal(dsdn_small_file_read_into(&dsdn_io_system, &kind, file.text, content, NULL),
                         DSDN_OK);
        assert_memory_equal(content, "123456789", 9);
        uint8_t *bytes = slurp(file.text, &len);
        assert_int_equal(len, 9 + checksum.len);
        assert_memory_equal(bytes + 9, checksum.bytes, checksum.len);
        bytes[len - 1] ^= 1;
        spew(file.text, bytes, len);
        assert_int_equal(dsdn_small_file_read_into(&dsdn_io_system, &kind, file.text, content, NULL),
                         DSDN_E_CHECKSUM);
        free(bytes);
    }
}

static void any_damage_is_an_error_with_a_remedy(void **unused)
{
    uint8_t bytes[] = "123456789\x83\x92\x06\xe3";
    (void)unused;
    for (size_t at = 0; at < 13; at++) {
        assert_damaged(bytes, at);
        bytes[at] ^= 1;
        assert_damaged(bytes, 13);
        bytes[at] ^= 1;
    }
    assert_damaged(bytes, 14);
    bytes[0] = 'x'; /* another magic, with its right checksum */
    dsdn_store32(bytes + 9, dsdn_crc32c(0, bytes, 9));
    assert_damaged(bytes, 13);
}

static void a_missing_file_is_not_damaged(void **unused)
{
    struct dsdn_small_file locked = note;
    struct dsdn_buffer content;
    (void)unused;
    locked.begins_empty = true;
    assert_int_equal(dsdn_small_file_read(&dsdn_io_system, &note, file.text, &content, NULL),
                     DSDN_E_NOT_FOUND);
    const int fd = open(file.text, O_WRONLY | O_CREAT, 0600);
    assert_int_equal(dsdn_small_file_read(&dsdn_io_system, &locked, file.text, &content, NULL),
                     DSDN_E_NOT_FOUND);
    assert_null(content.bytes);
    assert_int_equal(dsdn_small_file_overwrite(&dsdn_io_system, &locked, fd, file.text, "123456789", 9, NULL),
                     DSDN_OK);
    assert_int_equal(dsdn_small_file_read(&dsdn_io_system, &locked, file.text, &content, NULL), DSDN_OK);
    dsdn_buffer_free(&content);
    close(fd);
}

static void a_content_may_grow_up_to_its_limit(void **unused)
{
    struct dsdn_small_file list = note;
    struct dsdn_buffer content;
    (void)unused;
    list.len_max = 11;
    assert_int_equal(dsdn_small_file_write(&dsdn_io_system, &list, file.text, "123456789ab", 11, NULL),
                     DSDN_OK);
    assert_int_equal(dsdn_small_file_write(&dsdn_io_system, &list, file.text, "123456789abc", 12, NULL),
                     DSDN_E_TOO_LARGE);
    assert_int_equal(dsdn_small_file_read(&dsdn_io_system, &list, file.text, &content, NULL), DSDN_OK);
    assert_int_equal(content.len, 11);
    assert_memory_equal(content.bytes, "123456789ab", 11);
    dsdn_buffer_free(&content);
}

static void a_power_loss_leaves_the_old_content_or_the_new(void **unused)
{
    uint64_t seed = 1;
    (void)unused;
    for (int rc = DSDN_E_IO, call = 1; rc; call++)
        for (enum fault_loss loss = LOSE_ALL; loss < FAULT_LOSSES; loss++) {
            struct fault *disk = fault_new();
            char content[9];
            scratch_remove(&dir);
            set_up(NULL);
            assert_int_equal(dsdn_small_file_write(&disk->io, &note, file.text, "12 is old", 9, NULL),
                             DSDN_OK);
            disk->kind = FAULT_CRASH;
            disk->fail_at = disk->calls + (uint64_t)call;
            rc = dsdn_small_file_write(&disk->io, &note, file.text, "12 is new", 9, NULL);
            fault_power_loss(disk, loss, &seed);
            fault_free(disk);
            assert_int_equal(dsdn_small_file_read_into(&dsdn_io_system, &note, file.text, content, NULL),
                             DSDN_OK);
            assert_true(memcmp(content, "12 is new", 9) == 0 || (rc && memcmp(content, "12 is old", 9) == 0));
        }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(the_checksum_follows_the_content, set_up, tear_down),
        cmocka_unit_test_setup_teardown(any_damage_is_an_error_with_a_remedy, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_missing_file_is_not_damaged, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_content_may_grow_up_to_its_limit, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_power_loss_leaves_the_old_content_or_the_new, set_up, tear_down),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

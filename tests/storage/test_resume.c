/* The journal of an upload: what it keeps, what a power loss may take, and which damage is refused. */
#include "products/storage/files/resume.h"
#include "tests/support/io_fault.h"
#include "log/hash.h"

enum { CHUNKS = 4, CHUNK_LEN = 72 };

static struct path dir, path;
static struct dsdn_resume made, found;

static void learn(uint32_t index)
{
    made.chunks[index] = (struct dsdn_file_chunk){.index = index, .size = 1000 + index};
    memset(made.chunks[index].content, 0x10 + (int)index, 32);
    memset(made.chunks[index].leaf_root, 0x20 + (int)index, 32);
}

static int begin(void **unused)
{
    (void)unused;
    dir = scratch_make();
    path = sub(&dir, "journal");
    made = (struct dsdn_resume){.genesis = {1, [31] = 2}, .owner = {3, [31] = 4}, .object = {5, [31] = 6}, .rf = 7};
    made.file = (struct dsdn_file){
        .size = 5ull << 32, .chunk_bytes = 32 << 20, .enc = DSDN_FILE_AES, .hash = {8, [31] = 9}, .erasure = {8, 4}, .name = "a.png", .type = "image/png"};
    made.head_len = 128;
    memset(made.head, 0x77, made.head_len);
    dsdn_file_head_set_erasure(made.head, made.file.erasure);
    must(dsdn_resume_room(&made, CHUNKS, test_error()));
    for (uint32_t i = 0; i < CHUNKS; i++) made.chunks[i].index = i;
    return 0;
}

static int end(void **unused)
{
    (void)unused;
    dsdn_resume_free(&made);
    dsdn_resume_free(&found);
    scratch_remove(&dir);
    return 0;
}

static int read_again(void)
{
    dsdn_resume_free(&found);
    return dsdn_resume_read(&dsdn_io_system, path.text, &found, test_error());
}

static void assert_kept(void)
{
    must(read_again());
    assert_memory_equal(found.genesis, made.genesis, 32);
    assert_memory_equal(found.owner, made.owner, 32);
    assert_memory_equal(found.object, made.object, 32);
    assert_true(found.file.size == made.file.size && found.file.chunk_bytes == made.file.chunk_bytes && found.file.enc == made.file.enc);
    assert_true(found.file.erasure.data == 8 && found.file.erasure.parity == 4);
    assert_memory_equal(found.file.hash, made.file.hash, 32);
    assert_string_equal(found.file.name, made.file.name);
    assert_string_equal(found.file.type, made.file.type);
    assert_true(found.rf == made.rf && found.read == made.read && found.head_len == made.head_len && found.chunk_cnt == CHUNKS);
    assert_memory_equal(found.head, made.head, made.head_len);
    assert_memory_equal(found.chunks, made.chunks, CHUNKS * sizeof *made.chunks);
    assert_memory_equal(found.sent, made.sent, CHUNKS);
}

static void everything_is_read_as_it_was_written(void **unused)
{
    struct stat status;
    (void)unused;
    assert_int_equal(read_again(), DSDN_E_NOT_FOUND);
    must(dsdn_resume_write(&dsdn_io_system, path.text, &made, test_error()));
    assert_kept();
    for (uint32_t i = CHUNKS; i-- > 0;) {
        learn(i);
        must(dsdn_resume_note(&dsdn_io_system, path.text, &made, i, test_error()));
        made.sent[i] = i % 2;
        if (made.sent[i]) must(dsdn_resume_mark(&dsdn_io_system, path.text, &made, i, test_error()));
        assert_kept();
    }
    made.read = true;
    memset(made.file.name, 'n', DSDN_FILE_NAME_MAX);
    memset(made.file.type, 't', DSDN_FILE_TYPE_MAX);
    made.head_len = DSDN_FILE_HEAD_MAX;
    must(dsdn_resume_write(&dsdn_io_system, path.text, &made, test_error()));
    assert_kept();
    assert_true(stat(path.text, &status) == 0 && (status.st_mode & 0777) == 0600);
    assert_int_equal(scratch_count(dir.text), 1);
}

static void every_damaged_byte_is_noticed(void **unused)
{
    size_t len;
    (void)unused;
    for (uint32_t i = 0; i < CHUNKS; i++) learn(i);
    made.read = true;
    must(dsdn_resume_write(&dsdn_io_system, path.text, &made, test_error()));
    uint8_t *bytes = slurp(path.text, &len);
    for (size_t at = 0; at < len; at++) {
        bytes[at] ^= 2;
        spew(path.text, bytes, len);
        bytes[at] ^= 2;
        if (at >= len - CHUNKS)
            assert_kept(); /* a damaged mark is no mark */
        else if (!read_again())
            fail_msg("byte %zu", at);
    }
    spew(path.text, bytes, len - 1);
    assert_int_equal(read_again(), DSDN_E_CHECKSUM);
    memset(bytes + len - CHUNKS - CHUNK_LEN, 0, CHUNK_LEN);
    spew(path.text, bytes, len);
    assert_int_equal(read_again(), DSDN_E_CHECKSUM);
    free(bytes);
}

/* Bytes of an earlier chunk have left, so it must not be encrypted again from a file that may have changed. */
static void only_the_last_note_may_be_torn(void **unused)
{
    size_t len;
    (void)unused;
    learn(1);
    learn(2);
    must(dsdn_resume_write(&dsdn_io_system, path.text, &made, test_error()));
    uint8_t *bytes = slurp(path.text, &len), *notes = bytes + len - CHUNKS * (CHUNK_LEN + 1);
    notes[CHUNK_LEN + 10] ^= 1;
    spew(path.text, bytes, len);
    assert_int_equal(read_again(), DSDN_E_CHECKSUM);
    notes[CHUNK_LEN + 10] ^= 1;
    notes[2 * CHUNK_LEN + 10] ^= 1;
    spew(path.text, bytes, len);
    made.chunks[2] = (struct dsdn_file_chunk){.index = 2};
    assert_kept();
    free(bytes);
}

static void journal_and_notes_survive_a_power_loss(void **unused)
{
    struct fault *disk = fault_new();
    uint64_t seed = 1;
    (void)unused;
    must(dsdn_resume_write(&disk->io, path.text, &made, test_error()));
    fault_power_loss(disk, LOSE_ALL, &seed);
    assert_kept();
    fault_free(disk);

    disk = fault_new();
    must(dsdn_resume_write(&disk->io, path.text, &made, test_error()));
    learn(1);
    must(dsdn_resume_note(&disk->io, path.text, &made, 1, test_error()));
    fault_power_loss(disk, LOSE_ALL, &seed);
    assert_kept();
    fault_free(disk);
}

static int fail_sync(void *self, int fd)
{
    (void)self, (void)fd;
    errno = EIO;
    return -1;
}

static void a_failed_write_leaves_the_old_journal(void **unused)
{
    struct dsdn_io io = dsdn_io_system;
    (void)unused;
    must(dsdn_resume_write(&io, path.text, &made, test_error()));
    io.fsync = fail_sync;
    made.rf++;
    assert_int_equal(dsdn_resume_write(&io, path.text, &made, NULL), DSDN_E_IO);
    made.rf--;
    assert_kept();
    assert_int_equal(scratch_count(dir.text), 1);
    assert_int_equal(dsdn_resume_note(&io, path.text, &made, 0, NULL), DSDN_E_IO);
}

static void the_journal_has_its_documented_layout(void **state)
{
    (void)state;
    enum { FRONT = 176 + 14 + 128, LEN = FRONT + 4 + CHUNKS * (CHUNK_LEN + 1) };
    static const struct {
        size_t at, len;
        uint8_t value;
        int code;
    } damaged[] = {{0, 175, 'D', DSDN_E_FORMAT},
                   {0, LEN + 1, 'D', DSDN_E_CHECKSUM},
                   {152, LEN, 0, DSDN_E_MALFORMED},
                   {159, LEN, DSDN_FILE_TYPE_MAX + 1, DSDN_E_MALFORMED},
                   {159, LEN, DSDN_FILE_TYPE_MAX, DSDN_E_CHECKSUM}};
    uint8_t expected[LEN + 1] = {'D',
                                 'S',
                                 'D',
                                 'N',
                                 'U',
                                 'P',
                                 'L',
                                 '2',
                                 1,
                                 [39] = 2,
                                 3,
                                 [71] = 4,
                                 5,
                                 [103] = 6,
                                 8,
                                 [135] = 9,
                                 [140] = 5,
                                 [147] = 2,
                                 128,
                                 [152] = CHUNKS,
                                 [156] = DSDN_FILE_AES,
                                 7,
                                 5,
                                 9};
    uint8_t *chunk = expected + FRONT + 4 + CHUNK_LEN;
    size_t len;
    memcpy(stpcpy((char *)expected + 176, "a.pngimage/png"), made.head, 128);
    dsdn_store32(expected + FRONT, dsdn_crc32c(0, expected, FRONT));
    dsdn_store32(chunk, 1001);
    memset(chunk + 4, 0x11, 32);
    memset(chunk + 36, 0x21, 32);
    dsdn_store32(chunk + 68, dsdn_crc32c(0, chunk, 68));
    expected[LEN - CHUNKS + 1] = made.sent[1] = 1;
    learn(1);
    must(dsdn_resume_write(&dsdn_io_system, path.text, &made, test_error()));
    uint8_t *bytes = slurp(path.text, &len);
    assert_int_equal(len, LEN);
    assert_memory_equal(bytes, expected, LEN);
    for (size_t i = 0; i < sizeof damaged / sizeof *damaged; i++) {
        memcpy(expected, bytes, LEN);
        expected[damaged[i].at] = damaged[i].value;
        spew(path.text, expected, damaged[i].len);
        assert_int_equal(read_again(), damaged[i].code);
    }
    free(bytes);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, begin, end)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(everything_is_read_as_it_was_written),  TEST(every_damaged_byte_is_noticed),
        TEST(only_the_last_note_may_be_torn),        TEST(journal_and_notes_survive_a_power_loss),
        TEST(a_failed_write_leaves_the_old_journal), TEST(the_journal_has_its_documented_layout)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}

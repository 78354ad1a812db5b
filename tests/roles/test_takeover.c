/* Takeover batches and their quorum certificates on the way through every kind of source: whoever has the log
 * can judge them, a certificate that is missing is no lie, and a wrong one is. */
#include "tests/support/store_util.h"

#include "log/archive.h"
#include "log/batch.h"
#include "log/genesis.h"
#include "log/sign.h"
#include "roles/dsdn.h"
#include "roles/fixture/fixture.h"
#include "statemachine/replay.h"

#define STORY     DSDN_SOURCE_DIR "/replay-fixtures/takeover"
#define BATCHES   8u
#define TAKEOVERS 5u

enum given { RIGHT, NONE, WRONG, AMONG_OTHERS, FAR_AHEAD, GIVEN };
static const char *const given_names[] = {"right", "none", "wrong", "among others", "far ahead"};

static void put(struct dsdn_archive_writer *w, uint64_t key, struct dsdn_view certificate, bool wrong)
{
    uint8_t bytes[1024];
    assert_true(certificate.len <= sizeof bytes);
    memcpy(bytes, certificate.bytes, certificate.len);
    if (wrong) bytes[certificate.len - 1] ^= 1; /* in the last signature */
    must(dsdn_archive_append_blob(w, DSDN_ARCHIVE_CERTIFICATE, key, bytes, certificate.len, test_error()));
}

/* A proof that fills a group, and more certificates for batches that never come than a stream keeps. */
static void put_much(struct dsdn_archive_writer *w)
{
    static uint8_t much[3 << 20];
    must(dsdn_archive_append_blob(w, DSDN_ARCHIVE_PROOF, 7, much, sizeof much, test_error()));
    for (uint64_t i = 0; i < 2; i++)
        must(
            dsdn_archive_append_blob(w, DSDN_ARCHIVE_CERTIFICATE, 1000 + i, much, sizeof much, test_error()));
}

static struct dsdn_source *story(void)
{
    struct dsdn_source *source;
    must(dsdn_fixture_source_open(&dsdn_catalogue, STORY, &source, test_error()));
    return source;
}

static void make_archive(const char *path, enum given given)
{
    struct dsdn_source *source = story();
    struct dsdn_archive_options options = {.genesis = source->genesis};
    struct dsdn_archive_writer *w;
    struct dsdn_buffer buffer = {0};
    struct dsdn_record r;
    int rc;
    must(dsdn_archive_create(&dsdn_io_system, path, &options, &w, test_error()));
    if (given == FAR_AHEAD) { /* all certificates before all batches, and much between them */
        while (!(rc = dsdn_source_next(source, &buffer, &r, test_error())))
            if (r.certificate.len) put(w, r.sequence, r.certificate, false);
        must(dsdn_source_seek(source, 0, test_error()));
        put_much(w);
    }
    while (!(rc = dsdn_source_next(source, &buffer, &r, test_error()))) {
        bool takeover = r.certificate.len != 0, others = takeover && given == AMONG_OTHERS;
        assert_int_equal(takeover, dsdn_batch_takeover(r.batch));
        if (others) put(w, r.sequence, r.certificate, true);
        if (takeover && given != NONE && given != FAR_AHEAD)
            put(w, r.sequence, r.certificate, given == WRONG);
        if (others) put(w, r.sequence, r.certificate, true);
        must(dsdn_archive_append(w, r.batch, r.len, test_error()));
    }
    assert_int_equal(rc, DSDN_E_AGAIN);
    must(dsdn_archive_finish(w, NULL, test_error()));
    dsdn_archive_writer_close(w);
    dsdn_source_close(source);
    dsdn_buffer_free(&buffer);
}

/* The log directory gets what the source hands out. */
static void make_log(const struct path *dir, struct dsdn_source *source)
{
    struct dsdn_store_options options = {.write = true, .no_index = true, .segment_bytes = 2000};
    struct dsdn_store *store;
    struct dsdn_buffer buffer = {0};
    struct dsdn_record r;
    struct dsdn_genesis genesis;
    must(dsdn_genesis_decode(&genesis, source->genesis.bytes, source->genesis.len, test_error()));
    must(dsdn_store_create(dir->text, NULL, source->genesis, genesis.hash, NULL, test_error()));
    must(dsdn_store_open(dir->text, &options, &store, NULL, test_error()));
    while (!dsdn_source_next(source, &buffer, &r, test_error())) {
        uint8_t hash[32];
        dsdn_batch_hash(r.batch, hash);
        must(dsdn_store_append_certified(store, r.certificate, r.batch, r.len, r.sequence, hash, 1, 0,
                                         test_error()));
    }
    must(dsdn_store_sync(store, test_error()));
    dsdn_store_close(store);
    dsdn_genesis_free(&genesis);
    dsdn_buffer_free(&buffer);
}

static int count_uncertified(void *self, uint64_t sequence, struct dsdn_error *error)
{
    (void)sequence, (void)error;
    ++*(unsigned *)self;
    return DSDN_OK;
}

/* Replays a whole source with every check and closes it.  missing NULL: the replay is to stop where one is
 * missing. */
static int replay(struct dsdn_source *source, uint32_t checks, unsigned *missing, uint64_t *batches)
{
    struct dsdn_engine *engine;
    struct dsdn_replay_result result;
    struct dsdn_replay_options options = {.jobs = 2,
                                          .skip = ~checks,
                                          .uncertified = missing ? count_uncertified : NULL,
                                          .self = missing};
    must(dsdn_engine_new(&dsdn_catalogue, NULL, &engine, test_error()));
    must(dsdn_engine_genesis(engine, source->genesis.bytes, source->genesis.len, test_error()));
    int rc = dsdn_replay(engine, source, &options, &result, test_error());
    *batches = result.batches;
    dsdn_engine_free(engine);
    dsdn_source_close(source);
    return rc;
}

static struct dsdn_source *open_file(const char *path)
{
    struct dsdn_source *source;
    must(dsdn_archive_open(&dsdn_io_system, path, 0, &source, test_error()));
    return source;
}

static int stream_fd;

static struct dsdn_source *open_stream(const char *path)
{
    struct dsdn_source *source;
    close(stream_fd);
    stream_fd = open(path, O_RDONLY);
    must(dsdn_archive_open_stream(stream_fd, path, &source, test_error()));
    return source;
}

static struct dsdn_source *open_log(const char *path)
{
    struct dsdn_source *source;
    must(dsdn_log_source_open(path, NULL, &source, test_error()));
    return source;
}

static void judged(const char *kind, enum given given, struct dsdn_source *(*open)(const char *path),
                   const char *path)
{
    const uint32_t all = DSDN_CHECK_BODY | DSDN_CHECK_EVENT_IDS | DSDN_CHECK_SIGNATURES;
    uint64_t batches;
    unsigned missing = 0;
    int want = given == NONE ? DSDN_E_INCOMPLETE : given == WRONG ? DSDN_E_SIGNATURE : DSDN_OK;
    int rc = replay(open(path), all, NULL, &batches);
    if (rc != want || (batches == BATCHES) != !want)
        fail_msg("%s, certificates %s: %s after %llu batches", kind, given_names[given], dsdn_error_name(rc),
                 (unsigned long long)batches);
    rc = replay(open(path), all, &missing, &batches);
    assert_int_equal(rc, given == WRONG ? DSDN_E_SIGNATURE : DSDN_OK);
    assert_int_equal(missing, given == NONE ? TAKEOVERS : 0);
    must(replay(open(path), DSDN_CHECK_BODY, NULL, &batches)); /* like any signature: not asked for */
    assert_int_equal(batches, BATCHES);
}

static void test_sources(void **state)
{
    (void)state;
    for (enum given given = RIGHT; given < GIVEN; given++) {
        struct path dir = scratch_make(), file = sub(&dir, "log.dsdn"), log = sub(&dir, "log");
        make_archive(file.text, given);
        judged("archive", given, open_file, file.text);
        judged("stream", given, open_stream, file.text);
        struct dsdn_source *source = open_file(file.text);
        make_log(&log, source);
        dsdn_source_close(source);
        judged("log directory", given, open_log, log.text);
        scratch_remove(&dir);
    }
    close(stream_fd);
}

/* A record whose length of certificates is no such length is damaged; when its checksum is wrong, that is
 * said. */
static void test_damaged_record(void **state)
{
    (void)state;
    struct path dir = scratch_make(), log = sub(&dir, "log");
    struct dsdn_source *source = story();
    struct dsdn_buffer buffer = {0};
    struct dsdn_record r;
    size_t len;
    make_log(&log, source);
    dsdn_source_close(source);
    source = open_log(log.text);
    do must(dsdn_source_next(source, &buffer, &r, test_error()));
    while (!r.certificate.len);
    struct path file;
    snprintf(file.text, sizeof file.text, "%s", r.file);
    uint64_t sequence = r.sequence, at = r.offset;
    dsdn_source_close(source);
    uint8_t *bytes = slurp(file.text, &len);
    for (int sealed = 0; sealed < 2; sealed++) {
        uint32_t record_len = dsdn_load32(bytes + at + 4);
        dsdn_store32(bytes + at + 64, record_len - 4); /* no byte is left for the batch */
        if (sealed) dsdn_store32(bytes + at, dsdn_crc32c(0, bytes + at + 4, 60 + record_len));
        spew(file.text, bytes, len);
        source = open_log(log.text);
        must(dsdn_source_seek(source, sequence, test_error()));
        assert_int_equal(dsdn_source_next(source, &buffer, &r, test_error()),
                         sealed ? DSDN_E_MALFORMED : DSDN_E_CHECKSUM);
        assert_int_equal(test_error()->sequence, sequence);
        dsdn_source_close(source);
    }
    free(bytes);
    dsdn_buffer_free(&buffer);
    scratch_remove(&dir);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_sources), cmocka_unit_test(test_damaged_record)};
    must(dsdn_sign_self_test(test_error()));
    return cmocka_run_group_tests(tests, NULL, NULL);
}

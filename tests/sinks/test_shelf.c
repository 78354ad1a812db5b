/* link: --wrap=malloc --wrap=calloc --wrap=realloc --wrap=mmap --wrap=mremap */
/* Certificates of batches that the primary lacks: each is found by its batch, also behind a restart, until
 * that is settled, and goes to the primary with it. */
#include "tests/support/fail_nth.h"
#include "tests/support/store_util.h"

#include "log/fallback_message.h"
#include "sinks/fallback/outage.h"
#include "sinks/fallback/shelf.h"

static const uint8_t genesis[32] = {1};

/* The certificate of batch `name` of this sequence is a text that says so. */
static void put(struct dsdn_shelf *s, uint64_t sequence, uint8_t name)
{
    char text[40];
    int len = snprintf(text, sizeof text, "certificate of %u at %u", name, (unsigned)sequence);
    must(dsdn_shelf_put(s, sequence, (uint8_t[32]){name}, (struct dsdn_view){(uint8_t *)text, (size_t)len},
                        NULL));
}

static bool has(const struct dsdn_shelf *s, uint64_t sequence, uint8_t name)
{
    char text[40];
    int len = snprintf(text, sizeof text, "certificate of %u at %u", name, (unsigned)sequence);
    struct dsdn_view found = dsdn_shelf_find(s, sequence, (uint8_t[32]){name});
    if (found.len) assert_int_equal(found.len, len);
    if (found.len) assert_memory_equal(found.bytes, text, found.len);
    return found.len != 0;
}

static struct dsdn_shelf *reopen(struct dsdn_shelf *s, const struct path *dir)
{
    char path[PATH_MAX + 20];
    snprintf(path, sizeof path, "%s/certificates", dir->text);
    dsdn_shelf_close(s);
    must(dsdn_shelf_open(&dsdn_io_system, path, genesis, &s, NULL));
    return s;
}

/* They come in any order, and rivals of one sequence have their own. */
static void kept_until_settled(void **state)
{
    enum { FIRST = 100, END = 140, RIVAL = 120 };
    struct path dir = scratch_make();
    struct dsdn_shelf *s = reopen(NULL, &dir);
    (void)state;
    for (uint64_t i = 0; i < END - FIRST; i++) put(s, FIRST + i * 7 % (END - FIRST), 1);
    put(s, RIVAL, 2);
    put(s, RIVAL, 2); /* nothing new */
    for (int restarted = 0; restarted < 2; restarted++) {
        for (uint64_t i = FIRST; i < END; i++) assert_true(has(s, i, 1) && dsdn_shelf_any(s, i));
        assert_true(has(s, RIVAL, 2) && !has(s, RIVAL, 3) && !has(s, RIVAL + 1, 2));
        assert_false(dsdn_shelf_any(s, FIRST - 1) || dsdn_shelf_any(s, END));
        s = reopen(s, &dir);
    }
    must(dsdn_shelf_settled(s, FIRST, NULL)); /* nothing is below */
    assert_true(has(s, FIRST, 1));
    must(dsdn_shelf_settled(s, RIVAL, NULL));
    put(s, RIVAL - 1, 1); /* too late */
    for (int restarted = 0; restarted < 2; restarted++) {
        for (uint64_t i = FIRST; i < END; i++) assert_int_equal(has(s, i, 1), i >= RIVAL);
        assert_true(has(s, RIVAL, 2));
        s = reopen(s, &dir);
    }
    must(dsdn_shelf_settled(s, RIVAL + 1, NULL));
    assert_false(has(s, RIVAL, 1) || has(s, RIVAL, 2));
    assert_true(has(s, RIVAL + 1, 1));
    must(dsdn_shelf_settled(s, END + 5, NULL));
    for (uint64_t i = FIRST; i < END; i++) assert_false(dsdn_shelf_any(s, i));
    put(s, END + 4, 1);
    put(s, END + 5, 1);
    s = reopen(s, &dir);
    assert_true(!has(s, END + 4, 1) && has(s, END + 5, 1));
    dsdn_shelf_close(s);
    scratch_remove(&dir);
}

/* Batches go to the primary in their order, each behind its certificate: as many as one submission takes, and
 * none that lacks one. */
static void to_the_primary(void **state)
{
    enum { LEN = 400, BLOB = 4 + 21 + LEN, ALL = 5 };
    static const struct {
        uint64_t from;
        uint32_t cnt;
        size_t bytes_max;
        uint32_t sent;
    } rows[] = {{1, ALL, 1 << 20, 3}, /* batch 4 has no certificate */
                {1, 3, 1 << 20, 3},    {1, 2, 1 << 20, 2},        {1, 0, 1 << 20, 0},
                {2, ALL, 1 << 20, 2},  {4, ALL, 1 << 20, 0},      {5, ALL, 1 << 20, 1}, /* and the log ends */
                {1, ALL, 2 * BLOB, 2}, {1, ALL, 2 * BLOB - 1, 1}, {1, ALL, 0, 1}}; /* a long one goes alone */
    struct path dir = scratch_make(), log = scratch_make();
    struct dsdn_shelf *s = reopen(NULL, &dir);
    struct dsdn_buffer buffers[ALL] = {{NULL, 0, 0}};
    (void)state;
    log_create(&log);
    struct dsdn_store *store = log_open(&log, true, 0, false, NULL);
    log_fill(store, 0, 6, 0, LEN);
    for (uint64_t i = 1; i < 6; i++) {
        struct test_batch batch = batch_make(i, 0, LEN);
        uint8_t hash[32];
        dsdn_batch_hash(batch.bytes, hash);
        if (i != 4)
            must(dsdn_shelf_put(s, i, hash, (struct dsdn_view){(const uint8_t *)"a certificate, in all", 21},
                                NULL));
        free(batch.bytes);
    }
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        struct dsdn_view blobs[ALL] = {{NULL, 0}};
        uint32_t sent =
            dsdn_outage_blobs(s, store, rows[i].from, rows[i].cnt, rows[i].bytes_max, buffers, blobs);
        if (sent != rows[i].sent) fail_msg("row %zu: %u batches", i, sent);
        for (uint32_t b = 0; b < sent; b++) {
            struct test_batch batch = batch_make(rows[i].from + b, 0, LEN);
            assert_int_equal(blobs[b].len, BLOB);
            assert_memory_equal(blobs[b].bytes, "DSDCa certificate, in all", 25);
            assert_memory_equal(blobs[b].bytes + 25, batch.bytes, LEN);
            free(batch.bytes);
        }
    }
    for (int i = 0; i < ALL; i++) dsdn_buffer_free(&buffers[i]);
    dsdn_store_close(store);
    dsdn_shelf_close(s);
    scratch_remove(&log);
    scratch_remove(&dir);
}

/* A takeover has its certificate in the log.  Whichever allocation fails, a blob is whole or there is none, and
 * a certificate is kept or that is said. */
static void without_memory(void **state)
{
    enum { LEN = 5000 };
    static const uint8_t text[LEN] = "anything";
    struct path dir = scratch_make(), log = scratch_make(), file = sub(&dir, "certificates");
    struct dsdn_shelf *s = reopen(NULL, &dir);
    (void)state;
    put(s, 0, 1);
    dsdn_shelf_close(s);
    log_create(&log);
    struct dsdn_store *store = log_open(&log, true, 0, true, NULL);
    must(dsdn_store_append_certified(store, (struct dsdn_view){text, LEN}, text, LEN, 0, genesis, 0, 0, NULL));
    must(dsdn_store_sync(store, NULL));
    for (unsigned n = 1, done = 0; !done; n++) {
        struct dsdn_buffer blob = {NULL, 0, 0};
        fail_only(n);
        int rc = dsdn_shelf_open(&dsdn_io_system, file.text, genesis, &s, NULL);
        if (!rc) rc = dsdn_shelf_put(s, n, genesis, (struct dsdn_view){text, 1}, NULL);
        if (!rc) rc = dsdn_shelf_blob(s, store, 0, &blob, NULL);
        done = fail_nth(0);
        assert_int_equal(rc, done ? DSDN_OK : DSDN_E_NO_MEMORY);
        if (done) assert_true(has(s, 0, 1) && dsdn_shelf_any(s, n) && blob.len == 4 + 2 * LEN);
        dsdn_buffer_free(&blob);
        dsdn_shelf_close(s);
        assert_int_equal(truncate(file.text, 64 + 20 + 40 + 21), 0); /* the first one alone */
    }
    dsdn_store_close(store);
    scratch_remove(&log);
    scratch_remove(&dir);
}

static void a_large_file_is_emptied_once_everything_is_settled(void **state)
{
    (void)state;
    static const uint8_t text[DSDN_CERTIFICATE_MAX];
    const struct path dir = scratch_make(), file = sub(&dir, "certificates");
    struct dsdn_shelf *s = reopen(NULL, &dir);
    const uint64_t cnt = (1 << 20) / sizeof text + 1;
    struct stat status;
    for (uint64_t i = 0; i < 2 * cnt; i++)
        must(dsdn_shelf_put(s, i / 2, genesis, (struct dsdn_view){text, sizeof text}, NULL));
    must(dsdn_shelf_settled(s, cnt - 1, NULL));
    must(stat(file.text, &status));
    assert_int_equal(status.st_size, 64 + cnt * (20 + 40 + sizeof text) + 20 + 8); /* each certificate once */
    must(dsdn_shelf_settled(s, cnt, NULL));
    must(stat(file.text, &status));
    assert_int_equal(status.st_size, 64);
    dsdn_shelf_close(s);
    scratch_remove(&dir);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(kept_until_settled),
        cmocka_unit_test(to_the_primary),
        cmocka_unit_test(without_memory),
        cmocka_unit_test(a_large_file_is_emptied_once_everything_is_settled),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

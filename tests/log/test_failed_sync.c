/* After a failed fsync the system keeps the bytes, takes them for written and lets later fsyncs succeed. Each
 * kind of file that is gone on with is stopped by an error at every call, opened again on the same system,
 * gone on with until more is acknowledged, and then the power goes: what opening or syncing acknowledged is
 * there.  (The log directory: test_crash_store.) */
#include "tests/support/io_fault.h"

#include "adapters/devnet/node.h"
#include "log/archive.h"
#include "log/batch.h"
#include "log/sign.h"
#include "sinks/publish/journal.h"

#define HALF 6u
#define ALL  10u

/* One kind of file.  `go_on` opens it, or makes it, adds what is missing up to item `to`, and says at every
 * moment how many items are acknowledged.  `count` checks what there is after the power loss. */
struct kind {
    const char *name;
    int (*go_on)(const struct dsdn_io *io, const char *path, uint64_t to, uint64_t *acknowledged);
    uint64_t (*count)(const char *path);
};

/* ---- archive ---- */

static void archive_batch(uint64_t number, uint8_t *bytes, size_t len)
{
    uint64_t seed = number + 1;
    for (size_t i = 0; i < len; i++) bytes[i] = (uint8_t)(test_random(&seed) >> 32);
}

static int archive_go_on(const struct dsdn_io *io, const char *path, uint64_t to, uint64_t *acknowledged)
{
    static uint8_t batch[600000];
    struct dsdn_archive_options options = {.genesis = TEST_GENESIS, .unchecked = true};
    struct dsdn_archive_resumed report = {0};
    struct dsdn_archive_writer *w;
    int rc = dsdn_archive_resume(io, path, true, &w, &report, NULL);
    if (rc == DSDN_E_EXISTS) return *acknowledged = ALL, DSDN_OK;
    if (rc == DSDN_E_NOT_FOUND) rc = dsdn_archive_create(io, path, &options, &w, NULL);
    if (rc) return rc;
    for (uint64_t i = report.next; !rc && i < to; i++) {
        archive_batch(i, batch, sizeof batch);
        rc = dsdn_archive_append(w, batch, sizeof batch, NULL);
        if (!rc) rc = dsdn_archive_sync(w, acknowledged, NULL);
    }
    if (!rc && to == ALL) rc = dsdn_archive_finish(w, NULL, NULL);
    if (!rc && to == ALL) *acknowledged = ALL;
    dsdn_archive_writer_close(w);
    return rc;
}

static uint64_t archive_count(const char *path)
{
    struct dsdn_source *source;
    must(dsdn_archive_open(&dsdn_io_system, path, 0, &source, test_error()));
    must(dsdn_archive_check(source, test_error()));
    uint64_t count = source->count;
    dsdn_source_close(source);
    return count;
}

/* ---- journal ---- */

static int journal_record(void *self, const uint8_t *payload, size_t len, struct dsdn_error *error)
{
    (void)error;
    assert_int_equal(len, 8);
    assert_int_equal(dsdn_load64(payload), ++*(uint64_t *)self);
    return DSDN_OK;
}

static int journal_open(const struct dsdn_io *io, const char *path, struct dsdn_journal **journal,
                        uint64_t *cnt)
{
    struct dsdn_journal_options options = {.io = io,
                                           .path = path,
                                           .kind = DSDN_JOURNAL_POOL,
                                           .genesis = test_genesis_hash,
                                           .payload_max = 8,
                                           .record = journal_record,
                                           .self = cnt};
    bool created;
    uint64_t cut;
    *cnt = 0;
    return dsdn_journal_open(&options, journal, &created, &cut, test_error());
}

static int journal_add(struct dsdn_journal *journal, uint64_t number)
{
    uint8_t payload[8];
    dsdn_store64(payload, number);
    return dsdn_journal_append(journal, &(struct dsdn_view){payload, sizeof payload}, 1, NULL);
}

static int journal_copy(void *self, struct dsdn_journal *to, struct dsdn_error *error)
{
    (void)error;
    int rc = DSDN_OK;
    for (uint64_t i = 1; !rc && i <= *(uint64_t *)self; i++) rc = journal_add(to, i);
    return rc;
}

static int journal_go_on(const struct dsdn_io *io, const char *path, uint64_t to, uint64_t *acknowledged)
{
    struct dsdn_journal *journal;
    uint64_t cnt;
    int rc = journal_open(io, path, &journal, &cnt);
    if (rc) return rc;
    *acknowledged = cnt; /* a pool takes what it finds for promised */
    while (!rc && cnt < to) {
        rc = journal_add(journal, cnt + 1);
        if (!rc) cnt++;
        if (!rc && cnt == HALF - 2) rc = dsdn_journal_rewrite(journal, journal_copy, &cnt, NULL);
        if (!rc && cnt % 2 == 0) rc = dsdn_journal_sync(journal, NULL);
        if (!rc && cnt % 2 == 0) *acknowledged = cnt;
    }
    dsdn_journal_close(journal);
    return rc;
}

static uint64_t journal_count(const char *path)
{
    struct dsdn_journal *journal;
    uint64_t cnt;
    must(journal_open(&dsdn_io_system, path, &journal, &cnt));
    dsdn_journal_close(journal);
    return cnt;
}

/* ---- the devnet's blocks ---- */

static int devnet_go_on(const struct dsdn_io *io, const char *path, uint64_t to, uint64_t *acknowledged)
{
    struct dsdn_devnet_config config;
    struct dsdn_devnet_node *node;
    dsdn_devnet_config_default(&config);
    int rc = dsdn_devnet_node_new(&config, io, path, &node, test_error());
    if (rc) return rc;
    *acknowledged = node->chain->head;
    while (!rc && node->chain->head < to) {
        rc = dsdn_devnet_node_produce(node, 1, test_error());
        if (!rc) *acknowledged = node->chain->head;
    }
    dsdn_devnet_node_free(node);
    return rc;
}

static uint64_t devnet_count(const char *path)
{
    uint64_t head = 0;
    must(devnet_go_on(&dsdn_io_system, path, 0, &head));
    return head;
}

/* ---- a small file that is renamed into place ---- */

static int small_go_on(const struct dsdn_io *io, const char *path, uint64_t to, uint64_t *acknowledged)
{
    uint8_t *bytes = NULL;
    size_t len = 0;
    int rc = dsdn_io_read_file(io, path, 1, &bytes, &len, test_error());
    uint8_t version = len ? bytes[0] : 0;
    free(bytes);
    if (rc == DSDN_E_NOT_FOUND) rc = DSDN_OK;
    while (!rc && version < to) {
        version++;
        rc = dsdn_io_write_file(io, path, &version, 1, test_error());
        if (!rc) *acknowledged = version;
    }
    return rc;
}

static uint64_t small_count(const char *path)
{
    size_t len;
    uint8_t *bytes = slurp(path, &len);
    uint64_t version = len == 1 ? bytes[0] : 0;
    free(bytes);
    return version;
}

/* ---- ---- */

static void survives(const struct kind *kind)
{
    struct path dir = scratch_make(), path = sub(&dir, "file");
    uint64_t seed = 7, at = 1;
    for (bool hit = true; hit; at++) {
        uint64_t acknowledged = 0;
        struct fault *f = fault_new();
        f->kind = FAULT_ERRNO;
        f->error = EIO;
        f->fail_at = at;
        int rc = kind->go_on(&f->io, path.text, at % 2 ? HALF : ALL, &acknowledged);
        hit = f->hit || at % 2; /* the shorter run has fewer calls */
        if (!f->hit) must(rc);
        fault_restart(f);
        must(kind->go_on(&f->io, path.text, ALL, &acknowledged));
        assert_int_equal(acknowledged, ALL);
        fault_power_loss(f, LOSE_ALL, &seed);
        fault_free(f);
        uint64_t there = kind->count(path.text);
        if (there != ALL)
            fail_msg("%s, call %llu failed: %llu of %u are left", kind->name, (unsigned long long)at,
                     (unsigned long long)there, ALL);
        scratch_remove(&path);
    }
    assert_true(at > 20);
    scratch_remove(&dir);
}

#define KIND(name)                                                                                           \
    static void test_##name(void **state)                                                                    \
    {                                                                                                        \
        (void)state;                                                                                         \
        survives(&(struct kind){#name, name##_go_on, name##_count});                                         \
    }
KIND(archive)
KIND(journal)
KIND(devnet)
KIND(small)

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_archive), cmocka_unit_test(test_journal),
                                       cmocka_unit_test(test_devnet), cmocka_unit_test(test_small)};
    must(dsdn_sign_self_test(test_error()));
    return cmocka_run_group_tests(tests, NULL, NULL);
}

/* The mirror of an earlier release is recovered, once. */
#include "tests/support/space_rig.h"

#include "products/storage/buckets/mirror.h"
#include "products/storage/buckets/transaction.h"
#include "sinks/publish/journal.h"
#include "tests/support/io_fault.h"
#include "tests/support/scale.h"

#include <dirent.h>
#include <sodium.h>

static struct mirror_options mirror;
static struct path place;

static int setup(void **state)
{
    rig_setup(state);
    place = sub(&rig.dir, "mirror");
    mirror = (struct mirror_options){.dir = place.text};
    rig.sides[1].options.mirror = &mirror;
    return 0;
}

/* ---- a mirror as docs/formats/spool.md describes it ---- */

static int append_sealed(void *journal, const uint8_t *record, size_t len, struct dsdn_error *error)
{
    static const char purpose[] = "DSDN-mirror-v1";
    uint8_t key[32], *sealed = malloc(24 + len + 16);
    crypto_generichash(key, sizeof key, (const uint8_t *)purpose, strlen(purpose), rig.key.secret, 32);
    randombytes_buf(sealed, 24);
    crypto_aead_xchacha20poly1305_ietf_encrypt(sealed + 24, NULL, record, len, rig.sides[0].options.genesis,
                                               32, NULL, sealed, key);
    int rc = dsdn_journal_append(journal, &(struct dsdn_view){sealed, 24 + len + 16}, 1, error);
    free(sealed);
    return rc;
}

static void store_pack(struct dsdn_journal *journal, const struct path *from, const struct path *to,
                       const char *name)
{
    uint8_t record[9 + 256] = {0x80};
    size_t len;
    uint8_t *bytes = slurp(sub(from, name).text, &len);
    spew(sub(to, name).text, bytes, len);
    dsdn_store32(record + 1, (uint32_t)len);
    dsdn_store32(record + 5, dsdn_crc32c(0, bytes, len));
    free(bytes);
    strcpy((char *)record + 9, name);
    RIG_OK(append_sealed(journal, record, 9 + strlen(name), &rig.error));
}

static struct dsdn_journal *open_journal(void)
{
    const struct path path = sub(&place, "journal");
    const struct dsdn_journal_options options = {.io = &dsdn_io_system,
                                                 .path = path.text,
                                                 .kind = DSDN_JOURNAL_MIRROR,
                                                 .genesis = rig.sides[0].options.genesis,
                                                 .payload_max = TRANSACTION_MAX};
    struct dsdn_journal *journal = NULL;
    uint64_t cut;
    bool created;
    assert_int_equal(mkdir(place.text, 0700), 0);
    RIG_OK(dsdn_journal_open(&options, &journal, &created, &cut, &rig.error));
    return journal;
}

/* It stays locked until the journal is closed. */
static struct dsdn_journal *store_mirror(struct side *s)
{
    const struct path spool = sub(&s->dir, "spool"), packs = sub(&place, "packs"),
                      own = sub(&s->dir, "journal");
    uint64_t left;
    RIG_OK(space_reached(s->space, NULL, space_serial(s->space), BUCKET_SPOOL, &rig.error));
    struct dsdn_journal *journal = open_journal();
    assert_int_equal(mkdir(packs.text, 0700), 0);
    DIR *listing = opendir(spool.text);
    for (const struct dirent *e; (e = readdir(listing));)
        if (*e->d_name != '.') store_pack(journal, &spool, &packs, e->d_name);
    closedir(listing);
    const struct dsdn_journal_options options = {
        &dsdn_io_system, own.text, DSDN_JOURNAL_BUCKETS, s->options.genesis, TRANSACTION_MAX,
        append_sealed,   journal};
    RIG_OK(dsdn_journal_read(&options, &left, &rig.error));
    RIG_OK(dsdn_journal_sync(journal, &rig.error));
    return journal;
}

/* ---- tests ---- */

static struct mirror_status status_of(const struct side *s)
{
    struct mirror_status status;
    mirror_status(s->space, &status);
    return status;
}

static void lose_spool(struct side *s)
{
    side_stop(s);
    scratch_remove(&s->dir);
}

static void expect_refusal(struct side *s, int code, const char *text)
{
    assert_int_equal(side_try_start(s), code);
    if (!strstr(rig.error.message, text)) fail_msg("%s", rig.error.message);
}

static void expect_on_nodes(struct side *writer, const char *key, const char *text)
{
    side_flush(writer);
    struct side *reader = side_start(2);
    rig_expect(reader->bucket, key, text);
    lose_spool(reader);
}

/* A gateway that has mirrored one write, and committed nothing. */
static struct side *start_with_write(void)
{
    struct side *a = side_start(0);
    rig_put(a->bucket, "name", "one");
    dsdn_journal_close(store_mirror(a));
    assert_int_equal(rig.net->count.submits, 0);
    return a;
}

static void test_replay_is_asked_for_and_repeatable(void **state)
{
    (void)state;
    lose_spool(start_with_write());
    for (int i = 0; i < 2; i++) expect_refusal(&rig.sides[1], DSDN_E_USAGE, "--take-over");

    mirror.replay = true;
    struct side *b = side_start(1);
    assert_int_equal(status_of(b).replayed, 2);
    rig_expect(b->bucket, "name", "one");
    rig_put(b->bucket, "name", "two");
    side_stop(b);
    assert_int_equal(status_of(side_start(1)).replayed, 0);
    expect_on_nodes(b, "name", "two");
}

static void test_a_committed_mirror_is_not_replayed_again(void **state)
{
    (void)state;
    lose_spool(start_with_write());
    mirror.replay = true;
    struct side *b = side_start(1);
    assert_true(status_of(b).is_needed);
    rig_delete(b->bucket, "name");
    side_flush(b);
    rig_step();
    assert_false(status_of(b).is_needed);
    lose_spool(b);
    assert_int_equal(status_of(side_start(1)).replayed, 0);
    expect_on_nodes(b, "name", NULL);
}

static void test_interrupted_replay(void **state)
{
    uint64_t seed = 1;
    for (uint64_t call = 1, crashed = true; crashed; call += test_stride()) {
        struct fault *own = fault_new();
        struct side *b = &rig.sides[1];
        lose_spool(start_with_write());
        mirror.replay = true;
        own->crash_at = call;
        b->options.io = &own->io;
        (void)side_try_start(b);
        crashed = own->crashed;
        side_stop(b);
        fault_power_loss(own, LOSE_ALL, &seed);
        fault_free(own);
        b->options.io = &dsdn_io_system;
        expect_on_nodes(side_start(1), "name", "one");
        rig_teardown(state);
        setup(state);
    }
}

static void test_wrong_places(void **state)
{
    (void)state;
    struct side *b = &rig.sides[1];
    struct dsdn_sign_key other;
    RIG_OK(side_try_start(b));
    side_stop(b);
    mirror.replay = true;
    expect_refusal(b, DSDN_E_USAGE, "no journal");
    assert_int_not_equal(access(place.text, F_OK), 0);

    struct side *a = side_start(0);
    rig_put(a->bucket, "name", "one");
    struct dsdn_journal *running = store_mirror(a);
    expect_refusal(b, DSDN_E_LOCKED, "running gateway");
    dsdn_journal_close(running);
    lose_spool(a);
    dsdn_sign_key_from_seed(&other, (uint8_t[32]){9});
    b->options.key = &other;
    expect_refusal(b, DSDN_E_USAGE, "another space");

    b->options.key = &rig.key;
    b->options.mirror = NULL;
    side_stop(side_start(1));
    b->options.mirror = &mirror;
    expect_refusal(b, DSDN_E_USAGE, "different gateways");
    a->options.mirror = &mirror;
    rig_expect(side_start(0)->bucket, "name", "one");
}

static void test_older_spool_is_brought_up_to_date(void **state)
{
    (void)state;
    struct side *a = side_start(0);
    size_t len;
    const uint64_t serial = rig_put(a->bucket, "name", "one");
    RIG_OK(space_reached(a->space, NULL, serial, BUCKET_SPOOL, &rig.error));
    uint8_t *backup = slurp(sub(&a->dir, "journal").text, &len);
    rig_put(a->bucket, "later", "two");
    dsdn_journal_close(store_mirror(a));
    side_stop(a);
    spew(sub(&a->dir, "journal").text, backup, len);
    free(backup);
    a->options.mirror = &mirror;
    expect_refusal(a, DSDN_E_USAGE, "--take-over");
    mirror.replay = true;
    expect_on_nodes(side_start(0), "later", "two");
}

static void test_lost_packs_come_back(void **state)
{
    (void)state;
    struct side *a = start_with_write();
    const struct path packs = sub(&a->dir, "spool");
    scratch_remove(&packs);
    side_stop(a);
    a->options.mirror = &mirror;
    expect_on_nodes(side_start(0), "name", "one");
}

static int flip_first_byte(const char *path, const struct stat *status, int kind)
{
    size_t len;
    if (kind != FTW_F || !status->st_size) return 0;
    uint8_t *bytes = slurp(path, &len);
    bytes[0] ^= 1;
    spew(path, bytes, len);
    free(bytes);
    return 0;
}

static void test_damage_is_not_replayed(void **state)
{
    (void)state;
    lose_spool(start_with_write());
    assert_int_equal(ftw(sub(&place, "packs").text, flip_first_byte, 4), 0);
    mirror.replay = true;
    expect_refusal(&rig.sides[1], DSDN_E_CHECKSUM, "damaged");
}

static void test_declared_pack_is_longer_than_its_copy(void **state)
{
    (void)state;
    struct side *a = start_with_write();
    rig.net->nodes_away = true;
    rig_put(a->bucket, "unanswered", "two");
    rig_turns(3);
    assert_true(rig.net->count.declares > 0);
    lose_spool(a);
    rig.net->nodes_away = false;
    mirror.replay = true;
    expect_on_nodes(side_start(1), "name", "one");
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, rig_teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(test_replay_is_asked_for_and_repeatable),
        TEST(test_a_committed_mirror_is_not_replayed_again),
        TEST(test_interrupted_replay),
        TEST(test_wrong_places),
        TEST(test_older_spool_is_brought_up_to_date),
        TEST(test_lost_packs_come_back),
        TEST(test_damage_is_not_replayed),
        TEST(test_declared_pack_is_longer_than_its_copy),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

/* Buckets and a spool of format 1, kept in tests/released/buckets-1, can be read and verified, and are converted when they are written to.
 *
 * DSDN_WRITE_FIXTURE=DIR writes such a fixture with this build.  That is for a new format; a stored one is never written again.  Set
 * DSDN_ENTROPY too, or the tests would draw the same pack ids again. */
#include "tests/support/s3_rig.h"

#include "products/storage/buckets/configuration.h"
#include "products/storage/buckets/history.h"
#include "products/storage/buckets/upkeep.h"

#include <sys/stat.h>
#include <zstd.h>

enum { KEYS = 700, PART_LEN = 5 << 20, SEGMENTS_LEN = 70000, NETWORK_CAP = 8 << 20 };

static const char *const buckets[] = {"test", "aes", "public"}; /* the first has XChaCha20-Poly1305 */
static uint8_t pattern[PART_LEN + 4];

/* ---- network.zst: the log's time, and for each row of the fake network a header and the bytes of its pack ---- */

enum { AT_OWNER = 0, AT_HEAD = 32, AT_KIND = 64, AT_ID = 65, AT_HASH = 73, AT_NUMBER = 105, AT_COPIES = 113, AT_SIZE = 114, ROW_LEN = 122 };

static void save_network(const struct path *file)
{
    uint8_t *plain = calloc(2, NETWORK_CAP), *packed = plain + NETWORK_CAP, *at = plain + 8;
    dsdn_store64(plain, rig.net->time_ms);
    for (const struct fake_row *row = rig.net->state.rows; row < rig.net->state.rows + rig.net->state.cnt; row++) {
        uint8_t kind = at[AT_KIND] = row->key.kind;
        memcpy(at + AT_OWNER, row->key.bucket.owner, 32);
        memcpy(at + AT_HEAD, row->key.bucket.head, 32);
        memcpy(at + AT_ID, row->key.id, 8);
        memcpy(at + AT_HASH, kind == FAKE_HEAD ? row->head.root : row->pack.leaf_root, 32);
        dsdn_store64(at + AT_NUMBER, kind == FAKE_NONCE ? row->nonce : kind == FAKE_HEAD ? row->head.moved_ms : row->pack.declared_ms);
        at[AT_COPIES] = row->pack.copies;
        dsdn_store64(at + AT_SIZE, row->pack.size);
        if (row->pack.size) memcpy(at + ROW_LEN, row->blob->bytes, row->pack.size);
        at += ROW_LEN + row->pack.size;
    }
    spew(file->text, packed, ZSTD_compress(packed, NETWORK_CAP, plain, (size_t)(at - plain), 19));
    free(plain);
}

static void load_row(const uint8_t *at)
{
    struct bucket_id bucket;
    uint64_t id = dsdn_load64_be(at + AT_ID), number = dsdn_load64(at + AT_NUMBER);
    uint32_t size = (uint32_t)dsdn_load64(at + AT_SIZE);
    uint8_t copies = at[AT_COPIES];
    memcpy(bucket.owner, at + AT_OWNER, 32);
    memcpy(bucket.head, at + AT_HEAD, 32);
    struct fake_row *row = fake_put(rig.net, at[AT_KIND], &bucket, at[AT_KIND] == FAKE_CONTAINER ? id * BUCKET_SLOTS : id);
    row->nonce = row->head.moved_ms = number;
    row->pack = (struct remote_pack){.id = id, .size = size, .copies = copies, .held = copies, .live = copies, .declared_ms = number};
    memcpy(at[AT_KIND] == FAKE_HEAD ? row->head.root : row->pack.leaf_root, at + AT_HASH, 32);
    if (!size) return;
    row->blob = malloc(sizeof *row->blob + size);
    memcpy(row->blob->bytes, at + ROW_LEN, size);
    row->blob->next = rig.net->blobs;
    rig.net->blobs = row->blob;
}

static void load_network(const struct path *file)
{
    size_t len;
    uint8_t *packed = slurp(file->text, &len), *plain = malloc(NETWORK_CAP);
    len = ZSTD_decompress(plain, NETWORK_CAP, packed, len);
    assert_false(ZSTD_isError(len));
    rig.net->state.time_ms = rig.net->time_ms = dsdn_load64(plain);
    for (const uint8_t *at = plain + 8; at < plain + len; at += ROW_LEN + dsdn_load64(at + AT_SIZE)) load_row(at);
    free(plain);
    free(packed);
}

/* ---- writing a fixture ---- */

static void fill(const char *name, uint8_t enc)
{
    struct side *s = &rig.sides[0];
    struct bucket_settings settings = {.enc = enc, .copies = 2, .keep_ms = 86400000};
    struct bucket *b;
    char id[GW_CAP], list[1024] = "";
    snprintf(settings.name, sizeof settings.name, "%s", name);
    if (strcmp(name, "test") != 0) RIG_OK(space_create(s->space, &settings, NULL, NULL, &rig.error));
    RIG_OK(space_find(s->space, name, &b, &rig.error));
    rig_put(b, "versions", "first");
    rig_put(b, "deleted", "first");
    for (int i = 0; i < KEYS; i++) {
        snprintf(id, sizeof id, "many/%04d", i);
        rig_put(b, id, id);
    }
    RIG_OK(bucket_snapshot_create(b, "early", NULL, &rig.error));
    side_flush(s);
    rig_put(b, "versions", "second");
    rig_delete(b, "deleted");
    side_flush(s);
    rig_put(b, "versions", "third");
    SEND(200, "", "123456789", "PUT /%s/caf%%C3%%A9\ncontent-type:text/plain\nx-amz-checksum-crc32:y/Q5Jg==\nx-amz-meta-colour:green\nx-amz-tagging:a=b", name);
    SEND_VIEW(200, "", ((struct dsdn_view){pattern, SEGMENTS_LEN}), "PUT /%s/segments", name);
    ASK(200, "", "PUT /%s/empty", name);
    ASK(200, "", "POST /%s/parts?uploads", name);
    assert_true(gw_between(NULL, "<UploadId>", "<", id, sizeof id));
    if (!strcmp(name, "public")) { /* ciphertext of this size would not compress */
        SEND_VIEW(200, "", ((struct dsdn_view){pattern, PART_LEN}), "PUT /%s/parts?partNumber=1&uploadId=%s", name, id);
        list_part(list, 1);
    }
    SEND_VIEW(200, "", ((struct dsdn_view){pattern + PART_LEN, 4}), "PUT /%s/parts?partNumber=3&uploadId=%s", name, id);
    list_part(list, 3);
    SEND(200, "", list, "POST /%s/parts?uploadId=%s", name, id);
    side_flush(s);
    bucket_release(b);
}

static void write_fixture(void **state)
{
    struct path dir;
    (void)state;
    snprintf(dir.text, sizeof dir.text, "%s", getenv("DSDN_WRITE_FIXTURE"));
    assert_int_equal(mkdir(dir.text, 0755), 0);
    fill("test", DSDN_FILE_XCHACHA);
    fill("aes", DSDN_FILE_AES);
    fill("public", DSDN_FILE_PLAIN);
    rig_turns(3);
    rig.net->log_away = true;
    SEND(200, "", "fourth", "PUT /test/versions");
    ASK(204, "", "DELETE /aes/empty");
    ASK(200, "", "PUT /unpublished");
    SEND(200, "", "only in the spool", "PUT /unpublished/note");
    gw_stop();
    const struct path network = sub(&dir, "network.zst"), spool = sub(&dir, "writer"), cache = sub(&rig.sides[0].dir, "cache");
    save_network(&network);
    scratch_remove(&cache);
    copy_dir(&rig.sides[0].dir, &spool);
    gw_start();
}

/* ---- reading it ---- */

static void open_fixture(bool with_spool, uint64_t protocol)
{
    const struct path dir = {DSDN_SOURCE_DIR "/tests/released/buckets-1"}, network = sub(&dir, "network.zst"), spool = sub(&dir, "writer");
    gw_stop();
    fake_free(rig.net);
    rig.net = fake_new();
    rig.net->protocol = protocol;
    load_network(&network);
    scratch_remove(&rig.sides[0].dir);
    if (with_spool) copy_dir(&spool, &rig.sides[0].dir);
    gw_start();
}

static void expect_objects(const char *name)
{
    bool is_public = !strcmp(name, "public");
    ASK(200, "<KeyCount>700<", "GET /%s?list-type=2&prefix=many/", name);
    ASK(200, "\r\n\r\nmany/0699", "GET /%s/many/0699", name);
    ASK(404, "NoSuchKey", "GET /%s/deleted", name);
    ASK(200, "\r\n\r\n123456789", "GET /%s/caf%%C3%%A9\nx-amz-checksum-mode:ENABLED", name);
    assert_true(gw_has("25f9e794323b453885f5181f1b624d0b") && gw_has("y/Q5Jg==") && gw_has("text/plain") && gw_has("x-amz-meta-colour: green"));
    ASK(200, "<Key>a</Key><Value>b</Value>", "GET /%s/caf%%C3%%A9?tagging", name);
    ASK(200, "", "GET /%s/segments", name);
    expect_body((struct dsdn_view){pattern, SEGMENTS_LEN});
    ASK(200, is_public ? "-2\"" : "-1\"", "GET /%s/parts", name);
    expect_body(is_public ? (struct dsdn_view){pattern, sizeof pattern} : (struct dsdn_view){pattern + PART_LEN, 4});
}

static void expect_past(struct bucket *b, const struct bucket_past *commit, const char *version, const char *deleted)
{
    struct bucket *past;
    RIG_OK(space_visit(rig.sides[0].space, bucket_id(b), commit->root, &past, &rig.error));
    rig_expect(past, "versions", version);
    rig_expect(past, "deleted", deleted);
    bucket_release(past);
}

static void expect_history(const char *name, uint8_t enc)
{
    struct bucket_history history = {0};
    const struct bucket_past *snapshot;
    struct bucket_survey *survey = NULL;
    struct bucket_usage usage;
    struct bucket *b;
    RIG_OK(space_find(rig.sides[0].space, name, &b, &rig.error));
    assert_int_equal(bucket_settings(b)->enc, enc);
    RIG_OK(bucket_history_read(b, &history, &rig.error));
    RIG_OK(bucket_history_named(&history, "early", &snapshot, &rig.error));
    expect_past(b, snapshot, "first", "first");
    expect_past(b, &history.commits[history.commit_cnt - 2], "second", NULL);
    RIG_OK(bucket_survey_run(b, &survey, &usage, &rig.error));
    assert_int_equal(usage.missing, 0);
    bucket_survey_free(survey);
    bucket_history_free(&history);
    bucket_release(b);
}

static void test_stored_buckets_open(void **state)
{
    static const uint8_t ciphers[] = {DSDN_FILE_XCHACHA, DSDN_FILE_AES, DSDN_FILE_PLAIN};
    (void)state;
    open_fixture(false, DSDN_PROTOCOL_NEWEST);
    for (int i = 0; i < 3; i++) {
        expect_objects(buckets[i]);
        expect_history(buckets[i], ciphers[i]);
        ASK(200, "\r\n\r\nthird", "GET /%s/versions", buckets[i]);
        ASK(200, "Content-Length: 0", "GET /%s/empty", buckets[i]);
    }
    ASK(404, "NoSuchBucket", "GET /unpublished/note");
}

static void test_a_stored_spool_is_published(void **state)
{
    (void)state;
    open_fixture(true, DSDN_PROTOCOL_NEWEST);
    for (int round = 0; round < 2; round++) { /* from the spool, and then from the network alone */
        ASK(200, "\r\n\r\nfourth", "GET /test/versions");
        ASK(404, "NoSuchKey", "GET /aes/empty");
        ASK(200, "\r\n\r\nonly in the spool", "GET /unpublished/note");
        expect_objects("test");
        side_flush(&rig.sides[0]);
        gw_stop();
        scratch_remove(&rig.sides[0].dir);
        gw_start();
    }
}

/* ---- converting it ---- */

static bool has_format_1(const char *name)
{
    struct bucket *b;
    RIG_OK(space_find(rig.sides[0].space, name, &b, &rig.error));
    bool format1 = bucket_settings(b)->format1;
    assert_true(bucket_began_in_format_1(b));
    bucket_release(b);
    return format1;
}

static void test_an_outdated_network_is_only_read_and_the_spool_waits(void **state)
{
    struct upkeep_report report;
    struct side *s = &rig.sides[0];
    (void)state;
    open_fixture(true, DSDN_PROTOCOL(2, 0, 0));
    expect_objects("test");
    ASK(200, "\r\n\r\nfourth", "GET /test/versions");
    SEND(400, "must upgrade to", "fifth", "PUT /test/versions");
    ASK(400, "must upgrade to", "DELETE /test/versions");
    ASK(400, "must upgrade to", "PUT /new");
    ASK(400, "must upgrade to", "POST /test/parts?uploads");
    assert_int_equal(space_upkeep(s->space, "public", UPKEEP_COMPACT, &report, NULL), DSDN_E_USAGE);
    assert_int_equal(space_reached(s->space, NULL, space_serial(s->space), BUCKET_LOG, NULL), DSDN_E_USAGE);
    rig_turns(100);
    assert_true(!rig.net->count.submits && has_format_1("test"));
    rig.net->protocol = DSDN_PROTOCOL_NEWEST;
    side_flush(s);
    assert_true(!has_format_1("test") && !has_format_1("aes") && !has_format_1("unpublished") && has_format_1("public"));
}

/* The spool converts two buckets, and upkeep the third.  One call is a step of the space or a batch of the log.  True: all is done. */
static bool advance_conversion(struct side *s, int step)
{
    struct upkeep_report report;
    if (step % 3 == 2) fake_turn(rig.net);
    rig.now_ms += rig.net->turn_ms;
    (void)fake_serve(rig.net);
    (void)space_step(s->space, rig.now_ms, rig.net->time_ms);
    int rc = space_reached(s->space, NULL, space_serial(s->space), BUCKET_LOG, &rig.error);
    if (!rc) rc = space_upkeep(s->space, "public", UPKEEP_MERGE, &report, &rig.error);
    if (rc && rc != DSDN_E_AGAIN) fail_msg("%s", rig.error.message);
    return !rc;
}

/* The next run gets the directory as it is now, without what closing the space would add. */
static void kill_and_start(struct side *s, uint32_t rolled_back)
{
    const struct path left = sub(&rig.dir, "left");
    copy_dir(&s->dir, &left);
    gw_stop();
    scratch_remove(&s->dir);
    assert_int_equal(rename(left.text, s->dir.text), 0);
    if (rolled_back) fake_rollback(rig.net, rolled_back);
    gw_start();
}

static void expect_converted(const char *name, const char *latest)
{
    struct bucket_history history = {0};
    const struct bucket_past *snapshot;
    struct bucket *b;
    assert_false(has_format_1(name));
    RIG_OK(space_find(rig.sides[0].space, name, &b, &rig.error));
    rig_expect(b, "versions", latest);
    rig_expect(b, "many/0699", "many/0699");
    RIG_OK(bucket_history_read(b, &history, &rig.error));
    RIG_OK(bucket_history_named(&history, "early", &snapshot, &rig.error));
    expect_past(b, snapshot, "first", "first");
    expect_past(b, &history.commits[history.commit_cnt - 3], "second", NULL);
    bucket_history_free(&history);
    bucket_release(b);
}

static void test_a_conversion_survives_a_kill_at_any_step(void **state)
{
    struct side *s = &rig.sides[0];
    bool done = false;
    (void)state;
    for (int steps = 0; !done; steps++) {
        open_fixture(true, DSDN_PROTOCOL_NEWEST);
        rig.net->settle_lag = 1000;
        for (int i = 0; i < steps && !done; i++) done = advance_conversion(s, i);
        kill_and_start(s, steps % 2 ? 2 : 0);
        for (int i = 0; !advance_conversion(s, i); i++) assert_true(i < 1000);
        gw_stop();
        scratch_remove(&s->dir);
        gw_start();
        expect_converted("test", "fourth");
        expect_converted("aes", "third");
        expect_converted("public", "third");
        ASK(404, "NoSuchKey", "GET /aes/empty");
        ASK(200, "\r\n\r\nonly in the spool", "GET /unpublished/note");
        assert_int_equal(rig.net->count.deletes + fake_volume_cnt(rig.net, NULL, NULL, NULL), 0); /* no data has moved */
    }
}

/* The fixtures are of gateways that answered from their spool, and claimed no bucket. */
static int setup(void **state)
{
    gw_setup(state);
    gw_stop();
    scratch_remove(&rig.sides[0].dir);
    fake_free(rig.net);
    rig.net = fake_new();
    rig.sides[0].options.claims = false;
    gw.options.ack = S3_ACK_SPOOL;
    gw_start();
    return 0;
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, gw_teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {TEST(test_stored_buckets_open), TEST(test_a_stored_spool_is_published),
                                       TEST(test_an_outdated_network_is_only_read_and_the_spool_waits),
                                       TEST(test_a_conversion_survives_a_kill_at_any_step)};
    const struct CMUnitTest writing[] = {TEST(write_fixture)};
    for (size_t i = 0; i < sizeof pattern; i++) pattern[i] = (uint8_t)(i % 251);
    return getenv("DSDN_WRITE_FIXTURE") ? cmocka_run_group_tests(writing, NULL, NULL) : cmocka_run_group_tests(tests, NULL, NULL);
}

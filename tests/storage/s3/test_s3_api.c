/* The S3 operations, through HTTP, on a network in memory. */
#include "tests/support/s3_rig.h"

#include "products/storage/s3/task.h"

#include <sodium.h>

enum { MIB = 1 << 20, BIG = 5 * MIB };
#define ETAG_HELLO "\"5d41402abc4b2a76b9719d911017c592\""

static uint8_t noise[BIG];

static struct dsdn_view some(size_t from, size_t len)
{
    return (struct dsdn_view){noise + from, len};
}

static void objects_keep_bytes_and_headers(void **state)
{
    (void)state;
    ASK(200, "x-dsdn-durability: log", "PUT /photos");
    SEND(200, "ETag: " ETAG_HELLO, "hello", "PUT /photos/a%%20b\ncontent-type:text/x\nx-amz-meta-Colour:red\nx-amz-tagging:k=v%%26&a");
    ASK(200, "\r\n\r\nhello", "GET /a%%20b\nhost:photos.s3.test");
    assert_true(gw_has("Content-Type: text/x") && gw_has("x-amz-meta-colour: red") && gw_has("x-amz-tagging-count: 2"));
    ASK(206, "Content-Range: bytes 1-3/5", "GET /photos/a%%20b\nrange:bytes=1-3");
    expect_body(bucket_key_of("ell"));
    ASK(200, "\r\n\r\nhello", "GET /photos/a%%20b\nrange:bytes=1-3\nif-range:\"other\"");
    ASK(200, "\r\n\r\nhello", "GET /photos/a%%20b\nrange:bytes=1-3\nif-range:W/" ETAG_HELLO);
    ASK(206, "\r\n\r\nell", "GET /photos/a%%20b\nrange:bytes=1-3\nif-range:" ETAG_HELLO);
    ASK(412, "PreconditionFailed", "GET /photos/a%%20b\nif-match:W/" ETAG_HELLO);
    ASK(304, ETAG_HELLO, "GET /photos/a%%20b\nif-none-match:\"other\", W/" ETAG_HELLO);
    ASK(416, "InvalidRange", "GET /photos/a%%20b\nrange:bytes=5-");
    ASK(200, "Content-Length: 5", "HEAD /photos/a%%20b");
    ASK(304, ETAG_HELLO, "GET /photos/a%%20b\nif-none-match:" ETAG_HELLO);
    ASK(412, "PreconditionFailed", "GET /photos/a%%20b\nif-match:\"other\"");
    ASK(200, "<Key>a</Key><Value></Value></Tag><Tag><Key>k</Key><Value>v&amp;</Value>", "GET /photos/a%%20b?tagging");

    ASK(400, "InvalidRequest", "PUT /photos/a%%20b\nx-amz-copy-source:photos/a%%20b");
    ASK(200, "CopyObjectResult", "PUT /test/c\nx-amz-copy-source:photos/a%%20b");
    ASK(200, "x-amz-meta-colour: red", "GET /test/c");
    ASK(200, "CopyObjectResult", "PUT /test/c\nx-amz-copy-source:test/c\nx-amz-metadata-directive:REPLACE\nx-amz-meta-size:big");
    ASK(200, "x-amz-meta-size: big", "GET /test/c");
    assert_true(!gw_has("colour") && gw_has("x-amz-tagging-count: 2") && gw_has("hello"));

    ASK(409, "BucketNotEmpty", "DELETE /photos");
    SEND(200, "<Deleted>", "<Delete><Object><Key>a b</Key></Object><Object><Key>a b</Key></Object></Delete>", "POST /photos?delete");
    ASK(404, "NoSuchKey", "GET /photos/a%%20b");
    ASK(204, "x-dsdn-durability: log", "DELETE /photos");
    ASK(404, "NoSuchBucket", "GET /photos");
}

static void a_body_that_fails_leaves_the_old_object(void **state)
{
    (void)state;
    SEND_VIEW(200, "", some(0, MIB + 77), "PUT /test/k");
    SEND_VIEW(400, "BadDigest", some(1, MIB + 77), "PUT /test/k\ncontent-md5:XUFAKrxLKna5cZ2REBfFkg==");
    SEND(400, "BadDigest", "small", "PUT /test/k\nx-amz-checksum-crc32:AAAAAA==");
    for (size_t sent = 1000; sent < MIB; sent += 530000) { /* the client leaves, also while a job has a piece */
        int fd = gw_open("PUT /test/k", 2 * (size_t)MIB);
        gw_send(fd, some(2, sent));
        GW_UNTIL(s3_api_stats(gw.api).active == 1);
        assert_int_equal(setsockopt(fd, SOL_SOCKET, SO_LINGER, &(struct linger){1, 0}, sizeof(struct linger)), 0);
        close(fd);
        GW_UNTIL(!s3_api_stats(gw.api).active);
    }
    assert_int_equal(s3_api_stats(gw.api).answers[0], 2);
    ASK(200, "", "PUT /other");
    ASK(200, "<ChecksumCRC32>", "PUT /other/k\nx-amz-copy-source:test/k\nx-amz-checksum-algorithm:CRC32");
    ASK(200, "x-amz-checksum-crc32: ", "GET /other/k\nx-amz-checksum-mode:ENABLED");
    expect_body(some(0, MIB + 77));
    int fd = gw_open("PUT /test/k", 2 * (size_t)MIB); /* the gateway stops in the middle of this one */
    gw_send(fd, some(2, 600000));
    GW_UNTIL(s3_api_stats(gw.api).active == 1);
    gw_stop();
    close(fd);
    gw_start();
    ASK(200, "", "GET /test/k");
    expect_body(some(0, MIB + 77));
}

static void an_upload_does_not_outlive_its_bucket(void **state)
{
    (void)state;
    int fd = gw_open("PUT /test/k", 2);
    gw_send(fd, some(0, 1));
    GW_UNTIL(s3_api_stats(gw.api).active == 1);
    ASK(204, "", "DELETE /test");
    rig_turn();
    ASK(200, "", "PUT /test");
    gw_send(fd, some(0, 1));
    assert_true(gw_close(fd) == 409 && gw_has("OperationAborted"));
    ASK(404, "NoSuchKey", "GET /test/k");
}

/* ---- listings ---- */

enum { NAMES = 3 + 9 + 27 + 81 };

/* All names of one to four of these characters, in order. */
static size_t make_names(char names[NAMES][8], size_t cnt, const char *start)
{
    for (const char *c = "-/a"; *c && strlen(start) < 4; c++) {
        char name[8];
        snprintf(name, sizeof name, "%.4s%c", start, *c);
        memcpy(names[cnt], name, sizeof name);
        cnt = make_names(names, cnt + 1, name);
    }
    return cnt;
}

static void collect(const char *before, const char *after, char *out)
{
    char name[GW_CAP];
    for (const char *at = gw.body; gw_between(&at, before, after, name, sizeof name);) sprintf(out + strlen(out), "%s ", name);
}

static void check_listing(char names[NAMES][8], const bool *there, const char *prefix, const char *delimiter, unsigned max, bool v2)
{
    char want[2][2048] = {"", ""}, got[2][2048] = {"", ""}, last[8] = "", next[GW_CAP] = "";
    for (size_t i = 0; i < NAMES; i++) {
        if (!there[i] || strncmp(names[i], prefix, strlen(prefix)) != 0) continue;
        const char *at = *delimiter ? strstr(names[i] + strlen(prefix), delimiter) : NULL;
        char name[8] = "";
        memcpy(name, names[i], at ? (size_t)(at - names[i]) + strlen(delimiter) : strlen(names[i]));
        if (strcmp(name, last) != 0) sprintf(want[at != NULL] + strlen(want[at != NULL]), "%s ", name);
        memcpy(last, name, sizeof last);
    }
    do {
        ASK(200, "", "GET /test?prefix=%s&delimiter=%s&max-keys=%u&%s=%s", prefix, delimiter, max, v2 ? "list-type=2&continuation-token" : "marker", next);
        collect("<Key>", "</Key>", got[0]);
        collect("<CommonPrefixes><Prefix>", "</Prefix>", got[1]);
        for (const char *at = gw.body; gw_between(&at, "<Key>", "<", next, sizeof next);) continue;
        gw_between(NULL, v2 ? "<NextContinuationToken>" : "<NextMarker>", "<", next, sizeof next);
    } while (gw_has("<IsTruncated>true"));
    assert_string_equal(got[0], want[0]);
    assert_string_equal(got[1], want[1]);
}

static void listings_agree_with_a_sorted_map(void **state)
{
    static const char *const prefixes[] = {"", "a", "a/", "/-", "b"}, *const delimiters[] = {"", "/", "a/", "--"};
    char names[NAMES][8];
    bool there[NAMES];
    (void)state;
    make_names(names, 0, "");
    ASK(200, "", "POST /test/a?uploads");
    for (size_t round = 0; round < 2; round++) { /* the first ends up in a run, and the second stays in the spool */
        for (size_t i = 0; i < NAMES; i++) {
            if (round && noise[i] % 2) continue;
            there[i] = noise[NAMES * (round + 1) + i] % 3 == 0;
            const struct bucket_entry entry = {.key = bucket_key_of(names[i]), .kind = there[i] ? BUCKET_OBJECT : BUCKET_DELETED};
            RIG_OK(bucket_write(rig.sides[0].bucket, &(struct bucket_change){.entry = &entry}, 1, 0, NULL, &rig.error));
        }
        if (!round) side_flush(&rig.sides[0]);
    }
    for (unsigned i = 0; i < 5 * 4 * 2; i++) check_listing(names, there, prefixes[i % 5], delimiters[i / 5 % 4], i % 3 ? i % 3 * 5 : 1, i / 20);
    ASK(200, "<KeyCount>0<", "GET /test?list-type=2&continuation-token=ff");
    ASK(400, "InvalidArgument", "GET /test?list-type=2&continuation-token=zz");
}

/* After "a/" and after "b" come the lowest and the highest character that a key can have. */
static void pages_neither_skip_nor_repeat_unusual_keys(void **state)
{
    static const char *const keys[] = {"a/%01", "a/%C3%A9", "a/%F4%8F%BF%BF", "a0", "b", "b%01", "b%F4%8F%BF%BF"};
    static const char *const pages[] = {"<Prefix>a/<", "<Key>a0<", "<Key>b<", "<Key>b%01<", "<Key>b%F4%8F%BF%BF<"};
    static const char *const markers[] = {"", "a/", "a0", "b", "b%01"};
    static const char *const queries[] = {"marker", "list-type=2&start-after", "versions&key-marker", "uploads&max-uploads=1&key-marker"};
    enum { PAGES = sizeof pages / sizeof *pages };
    char token[GW_CAP] = "", id[GW_CAP];
    (void)state;
    for (size_t i = 0; i < sizeof keys / sizeof *keys; i++) {
        ASK(200, "", "PUT /test/%s", keys[i]);
        start_upload(keys[i], "", id);
    }
    for (size_t i = 0; i < PAGES; i++) {
        const char *truncated = i + 1 < PAGES ? "<IsTruncated>true" : "<IsTruncated>false";
        for (size_t q = 0; q < 4; q++) {
            ASK(200, pages[i], "GET /test?delimiter=/&encoding-type=url&%s%s=%s", q < 3 ? "max-keys=1&" : "", queries[q], markers[i]);
            assert_true(gw_has(truncated));
        }
        ASK(200, pages[i], "GET /test?delimiter=/&encoding-type=url&max-keys=1&list-type=2&continuation-token=%s", token);
        assert_int_equal(gw_between(NULL, "<NextContinuationToken>", "<", token, sizeof token), i + 1 < PAGES);
    }
    ASK(200, "<KeyCount>5<", "GET /test?list-type=2&delimiter=/&encoding-type=url");
}

/* ---- multipart uploads ---- */

static void parts_become_an_object_without_moving(void **state)
{
    char id[GW_CAP], second[GW_CAP], list[1024] = "", small[1024] = "", copied[1024] = "";
    (void)state;
    start_upload("big", "\nx-amz-meta-a:b\nx-amz-checksum-algorithm:CRC32", id);
    SEND(200, "", "replaced", "PUT /test/big?uploadId=%s&partNumber=1", id);
    SEND_VIEW(200, "x-amz-checksum-crc32", some(0, BIG), "PUT /test/big?uploadId=%s&partNumber=1", id);
    list_part(list, 1);
    SEND(200, "", "skipped", "PUT /test/big?uploadId=%s&partNumber=2", id);
    list_part(small, 2);
    SEND(200, "", "hello", "PUT /test/big?uploadId=%s&partNumber=300", id);
    list_part(list, 300);
    list_part(small, 300);
    gw_stop();
    gw_start();
    ASK(200, "<NextPartNumberMarker>2<", "GET /test/big?uploadId=%s&max-parts=1&part-number-marker=1", id);
    ASK(404, "NoSuchUpload", "GET /test/other?uploadId=%s", id);
    SEND(400, "EntityTooSmall", small, "POST /test/big?uploadId=%s", id);
    SEND(400, "BadDigest", list, "POST /test/big?uploadId=%s\nx-amz-checksum-crc32:AAAAAA==-2", id);
    uint64_t before = stored_bytes();
    for (int i = 0; i < 2; i++) SEND(200, "<ChecksumType>COMPOSITE", list, "POST /test/big?uploadId=%s", id);
    assert_true(gw_has("<Location>http://s3.test/test/big<"));
    SEND(404, "NoSuchUpload", "late", "PUT /test/big?uploadId=%s&partNumber=3", id);
    ASK(200, "CopyObjectResult", "PUT /test/copy\nx-amz-copy-source:test/big");
    ASK(206, "x-amz-mp-parts-count: 2", "GET /test/copy?partNumber=2");
    assert_true(gw_has("x-amz-meta-a: b") && gw_has("-2\"") && gw_has("\r\n\r\nhello"));

    start_upload("joined", "", id);
    start_upload("joined", "", second);
    ASK(200, "CopyPartResult", "PUT /test/joined?uploadId=%s&partNumber=1\nx-amz-copy-source:test/big\nx-amz-copy-source-range:bytes=0-%d", id, BIG - 1);
    list_part(copied, 1);
    ASK(200, "", "PUT /test/joined?uploadId=%s&partNumber=2\nx-amz-copy-source:test/big\nx-amz-copy-source-range:bytes=%d-%d", id, BIG + 1, BIG + 3);
    list_part(copied, 2);
    ASK(200, "<IsTruncated>true", "GET /test?uploads&max-uploads=1");
    bool ordered = strcmp(id, second) < 0;
    ASK(200, ordered ? second : id, "GET /test?uploads&key-marker=joined&upload-id-marker=%s", ordered ? id : second);
    SEND(200, "", copied, "POST /test/joined?uploadId=%s", id);
    SEND(200, "", "dropped", "PUT /test/joined?uploadId=%s&partNumber=1", second);
    ASK(204, "", "DELETE /test/joined?uploadId=%s", second);
    ASK(206, "", "GET /test/joined\nrange:bytes=-1003");
    assert_true(gw.len == 1003 && !memcmp(gw.body, noise + BIG - 1000, 1000) && !strcmp(gw.body + 1000, "ell"));
    assert_true(stored_bytes() - before < 100000);

    struct bucket_cursor *cursor = bucket_cursor_new(rig.sides[0].bucket);
    struct bucket_entry *left;
    bucket_cursor_seek(cursor, bucket_key_of("\377u"));
    assert_int_equal(bucket_cursor_next(cursor, &left, &rig.error), DSDN_E_NOT_FOUND);
    bucket_cursor_free(cursor);
}

/* ---- what is refused ---- */

static void a_scope_reaches_nothing_else(void **state)
{
    static const char *const denied[] = {"GET /test/secret", "PUT /test/secret", "DELETE /test/secret", "GET /test/secret?tagging",
        "GET /test/secret?attributes", "POST /test/secret?uploads", "GET /test", "GET /test?prefix=mine", "GET /test?versions", "GET /test?uploads",
        "GET /other/mine/a", "GET /missing/mine/a", "PUT /other", "DELETE /test", "PUT /test?cors", "DELETE /test?tagging",
        "PUT /test/mine/b\nx-amz-copy-source:test/secret", "PUT /test/mine/b\nx-amz-copy-source:other/mine/a"};
    char id[GW_CAP], own[GW_CAP];
    (void)state;
    gw_add_key("PREFIX00000000000000", (struct s3_scope){"test", "mine/", true, false});
    gw_add_key("READER00000000000000", (struct s3_scope){"*", "", false, false});
    ASK(200, "", "PUT /other");
    SEND(200, "", "hello", "PUT /other/mine/a");
    SEND(200, "", "hello", "PUT /test/secret");
    start_upload("secret", "", id);

    gw.as = "PREFIX00000000000000";
    for (size_t i = 0; i < sizeof denied / sizeof *denied; i++) ASK(403, "AccessDenied", "%s", denied[i]);
    ASK(200, "", "PUT /test");
    SEND(200, "", "x", "PUT /test/mine/a");
    ASK(404, "NoSuchKey", "GET /test/mine/../secret");
    ASK(200, "<KeyCount>1<", "GET /test?list-type=2&prefix=mine/&start-after=a");
    ASK(200, "<KeyCount>0<", "GET /test?list-type=2&prefix=mine/&start-after=r");
    ASK(200, "<Name>test<", "GET /");
    assert_false(gw_has("other"));
    ASK(404, "NoSuchUpload", "DELETE /test/mine/a?uploadId=%s", id);
    start_upload("mine/b", "", own);
    ASK(403, "AccessDenied", "PUT /test/mine/b?uploadId=%s&partNumber=1\nx-amz-copy-source:test/secret", own);
    SEND(200, "<Error><Key>secret</Key><Code>AccessDenied", "<Delete><Object><Key>secret</Key></Object><Object><Key>mine/a</Key></Object></Delete>",
         "POST /test?delete");
    ASK(404, "NoSuchKey", "GET /test/mine/a");

    gw.as = "READER00000000000000";
    ASK(403, "AccessDenied", "PUT /test");
    ASK(403, "AccessDenied", "POST /test?delete");
    ASK(200, "hello", "GET /test/secret");
    gw.as = NULL;
    ASK(403, "AccessDenied", "GET /test/secret");
    ASK(403, "AccessDenied", "GET /");
}

static void what_is_not_implemented_changes_nothing(void **state)
{
    static const char *const requests[] = {"PUT /test/k?annotation", "PUT /test/k?new=1", "PUT /test/k?partNumber=1", "DELETE /test/k?new",
        "GET /test/k?torrent", "POST /test/k?restore", "PUT /test?replication", "DELETE /test?website", "GET /test?logging", "POST /test", "POST /",
        "PUT /test/k\nx-amz-write-offset-bytes:5", "PUT /test/k\nx-amz-server-side-encryption:aws:kms", "PUT /test/k\nx-amz-object-lock-event-hold:ON",
        "PUT /test/k\nx-amz-server-side-encryption-context:e30="};
    (void)state;
    SEND(200, "", "hello", "PUT /test/k");
    for (size_t i = 0; i < sizeof requests / sizeof *requests; i++) ASK(501, "NotImplemented", "%s", requests[i]);
    ASK(400, "AccessControlListNotSupported", "PUT /test/k\nx-amz-acl:public-read-write");
    ASK(400, "InvalidArgument", "DELETE /test/k?versionId=1");
    ASK(400, "", "GET /test/%%ffctags");
    ASK(400, "", "PUT /test/k\nx-amz-copy-source:test/%%ffctags");
    ASK(404, "NoSuchBucketPolicy", "GET /test?policy");
    ASK(200, "\r\n\r\nhello", "GET /test/k?cache=1");
}

static void attributes_of_other_writers_cannot_forge_headers(void **state)
{
    static char huge[300000];
    const struct bucket_attribute attributes[] = {{"content-type", "a\r\nEvil: 1"}, {"set-cookie", "evil"}, {"content-length", "9"},
        {"x-amz-meta-a\r\nevil", "1"}, {"x-amz-meta-huge", huge}, {"expires", huge}, {":tags", "%=&&"}, {":checksum-algorithm", "CRC32"},
        {":checksum", "evil"}};
    const struct bucket_entry entry = {.key = bucket_key_of("k"), .kind = BUCKET_OBJECT, .parts = 7, .attribute_cnt = 9, .attributes = attributes};
    (void)state;
    memset(huge, 'x', sizeof huge - 1);
    RIG_OK(bucket_write(rig.sides[0].bucket, &(struct bucket_change){.entry = &entry}, 1, 0, NULL, &rig.error));
    ASK(200, "x-amz-missing-meta: 2", "GET /test/k\nx-amz-checksum-mode:ENABLED");
    assert_true(gw_has("Content-Length: 0") && !gw_has("\nEvil") && !gw_has("evil"));
    ASK(200, "<TagSet></TagSet>", "GET /test/k?tagging");
    ASK(400, "InvalidPart", "GET /test/k?partNumber=1");
}

static void cors_rules_decide_for_web_pages(void **state)
{
    (void)state;
    SEND(200, "", "<CORSConfiguration><CORSRule><AllowedOrigin>https://*.example</AllowedOrigin><AllowedMethod>PUT</AllowedMethod>"
                  "<AllowedHeader>x-amz-*</AllowedHeader><ExposeHeader>ETag</ExposeHeader></CORSRule></CORSConfiguration>", "PUT /test?cors");
    ASK(200, "<AllowedHeader>x-amz-*<", "GET /test?cors");
    ASK(200, "Access-Control-Expose-Headers: ETag", "PUT /test/k\norigin:https://a.example");
    gw.as = NULL;
    const char *preflight = "/k\naccess-control-request-method:PUT\naccess-control-request-headers:X-Amz-Date";
    ASK(200, "Access-Control-Allow-Origin: https://a.example", "OPTIONS /test%s\norigin:https://a.example", preflight);
    ASK(403, "AccessForbidden", "OPTIONS /test%s, other\norigin:https://a.example", preflight);
    ASK(403, "AccessForbidden", "OPTIONS /test%s\norigin:https://a.example.org", preflight);
    ASK(403, "AccessForbidden", "OPTIONS /missing%s\norigin:https://a.example", preflight);
}

/* ---- waiting ---- */

static int start_lock(const char *request)
{
    int fd = gw_open(request, 4);
    gw_send(fd, bucket_key_of("ours"));
    return fd;
}

static void a_lock_waits_for_the_log(void **state)
{
    (void)state;
    side_flush(&rig.sides[0]);
    struct side *other = gw_start_command();
    gw.turns = false;
    uint64_t serial = space_serial(gw.options.space);
    int fd = start_lock("PUT /test/lock\nif-none-match:*");
    GW_UNTIL(space_serial(gw.options.space) > serial);
    SEND(412, "PreconditionFailed", "second", "PUT /test/lock\nif-none-match:*");
    assert_int_equal(s3_api_stats(gw.api).waiting, 1);
    gw.turns = true;
    assert_true(gw_close(fd) == 200 && gw_has("x-dsdn-durability: log"));
    rig_expect(other->bucket, "lock", "ours");
    ASK(412, "PreconditionFailed", "DELETE /test/lock\nif-match:" ETAG_HELLO);
    SEND_VIEW(200, "x-dsdn-durability: log", some(0, MIB + 1), "PUT /test/lock\nif-match:*");
    ASK(204, "x-dsdn-durability: log", "DELETE /test/lock\nif-match:*");

    gw.turns = false; /* now another writer gets into the log first */
    rig.sides[0].writer->held_back = true;
    serial = space_serial(gw.options.space);
    fd = start_lock("PUT /test/lock\nif-none-match:*");
    GW_UNTIL(space_serial(gw.options.space) > serial);
    rig_put(other->bucket, "lock", "theirs");
    side_flush(other);
    rig.sides[0].writer->held_back = false;
    gw.turns = true;
    assert_int_equal(gw_close(fd), 412);
    ASK(200, "theirs", "GET /test/lock");
    ASK(200, "<KeyCount>1<", "GET /test?list-type=2");

    for (enum s3_ack ack = S3_ACK_SPOOL; ack <= S3_ACK_LOG; ack++) {
        gw_stop();
        gw.options.ack = ack;
        gw_start();
        ASK(200, ack == S3_ACK_LOG ? "durability: log" : "durability: spool", "PUT /test/lock%s", ack == S3_ACK_LOG ? "" : "\nif-match:*");
    }
}

static void trouble_is_answered_with_its_reason(void **state)
{
    (void)state;
    SEND_VIEW(200, "", some(0, MIB), "PUT /test/k");
    side_flush(&rig.sides[0]);
    rig_turns(3);
    gw_stop();
    scratch_remove(&rig.sides[0].dir);
    rig.sides[0].options.spool_max = 1;
    gw_start();
    ASK(200, "", "GET /test/k"); /* from the nodes */
    expect_body(some(0, MIB));
    SEND_VIEW(200, "", some(1, 3 * MIB / 2), "PUT /test/k"); /* through a spool that is full again and again */
    rig.net->too_poor = true;
    SEND(403, "the balance is too low", "x", "PUT /test/poor");
    rig.net->too_poor = false;
    side_flush(&rig.sides[0]);
    rig_turns(3);

    gw_stop();
    scratch_remove(&rig.sides[0].dir);
    gw.options.wait_ms = gw.options.wait_log_ms = 20;
    gw_start();
    rig_expect(rig.sides[0].bucket, "lock", NULL);
    rig.net->nodes_slow = true;
    gw.turns = false;
    assert_int_equal(gw.failures, 0);
    ASK(503, "SlowDown", "GET /test/k");
    assert_false(gw_has("ETag"));
    ASK(503, "may still take effect", "PUT /test/lock\nif-none-match:*");
    assert_true(gw.failures == 2 && s3_api_stats(gw.api).slowed == 2);
}

/* The object's second extent is in a pack that does not exist. */
static void a_download_that_fails_is_cut_short(void **state)
{
    struct bucket_entry *first;
    (void)state;
    SEND_VIEW(200, "", some(0, 300000), "PUT /test/k");
    RIG_OK(bucket_get(rig.sides[0].bucket, bucket_key_of("k"), &first, &rig.error));
    const struct bucket_span nowhere = {.pack = 777 << 10, .len = 9};
    const struct bucket_extent extents[] = {first->extents[0], {.size = 9, .span_cnt = 1, .spans = &nowhere}};
    const struct bucket_entry entry = {.key = first->key, .kind = BUCKET_OBJECT, .size = 300009, .extent_cnt = 2, .extents = extents};
    RIG_OK(bucket_write(rig.sides[0].bucket, &(struct bucket_change){.entry = &entry}, 1, 0, NULL, &rig.error));
    free(first);
    gw.turns = false;
    ASK(200, "Content-Length: 300009", "GET /test/k");
    assert_true(gw.len <= 300000 && !memcmp(gw.body, noise, gw.len) && gw.failures == 1);
    assert_true(gw_close(gw_open("GET /test/k\nrange:bytes=-5", 0)) >= 500);
    assert_true(gw_close(gw_open("PUT /test/copy\nx-amz-copy-source:test/k\nx-amz-checksum-algorithm:SHA1", 0)) >= 500);
    ASK(404, "NoSuchKey", "GET /test/copy");
}

static void another_writer_is_named(void **state)
{
    (void)state;
    side_flush(&rig.sides[0]);
    struct side *other = side_start(1);
    RIG_OK(bucket_configure(other->bucket, BUCKET_SET_WRITER, &(struct bucket_settings){.writer = other->options.writer}, NULL, &rig.error));
    rig_put(other->bucket, "k", "theirs");
    side_flush(other);
    SEND(403, "host-b", "ours", "PUT /test/k");
    ASK(200, "theirs", "GET /test/k");
}

static void a_gateway_that_is_taken_over_answers_no_write(void **state)
{
    char id[GW_CAP], list[512] = "";
    (void)state;
    start_upload("parts", "", id);
    SEND(200, "durability: spool", "hello", "PUT /test/parts?uploadId=%s&partNumber=1", id);
    list_part(list, 1);
    SEND(200, "durability: nodes", "ours", "PUT /test/k");
    struct side *other = side_start(1);
    other->writer->held_back = true; /* so only the nodes know of it */
    RIG_OK(bucket_configure(other->bucket, BUCKET_SET_WRITER, &(struct bucket_settings){.writer = other->options.writer}, NULL, &rig.error));
    SEND(403, "take over", "hello", "PUT /test/parts?uploadId=%s&partNumber=2", id);
    SEND(403, "take over", list, "POST /test/parts?uploadId=%s", id);
    SEND(403, "take over", "late", "PUT /test/k\nif-match:*");
    ASK(403, "take over", "DELETE /test/k");
    ASK(403, "take over", "DELETE /test/missing");
    rig_expect(other->bucket, "k", "ours");
}

static void a_long_completion_keeps_its_client_waiting(void **state)
{
    char id[GW_CAP], list[4096] = "";
    (void)state;
    start_upload("large", "", id);
    for (int part = 1; part <= 14; part++) {
        SEND_VIEW(200, "durability: spool", some(0, 5 * MIB), "PUT /test/large?uploadId=%s&partNumber=%d", id, part);
        list_part(list, part);
    }
    s3_api_tasks(gw.api)->options.wait_ms = 1;
    SEND(200, "Transfer-Encoding: chunked", list, "POST /test/large?uploadId=%s", id);
    assert_true(gw_has("</CompleteMultipartUploadResult>\r\n0\r\n") && !strstr(strstr(gw.body, "<?xml") + 1, "<?xml"));
    struct space_status status;
    space_status(gw.options.space, NULL, &status);
    assert_int_equal(status.unpublished_cnt, 0);
}

static void answer_sts(void *self, struct dsdn_request *r, const struct dsdn_pair *params, size_t cnt)
{
    char text[GW_CAP];
    (void)self;
    assert_true(cnt == 2 && !r->state && !r->gone);
    dsdn_answer(r, 200, "text/plain", text, (size_t)snprintf(text, sizeof text, "%s,%s", params[0].value, params[1].value));
}

static void forms_go_to_the_token_service(void **state)
{
    (void)state;
    gw_stop();
    gw.options.sts = answer_sts;
    gw_start();
    gw.as = NULL;
    SEND(200, "a b,1", "Action=a%20b", "POST /?Version=1");
    ASK(200, "x,1", "GET /?Action=x&Version=1");
    SEND_VIEW(400, "MaxMessageLengthExceeded", some(0, 40000), "POST /");
}

/* ---- the fields of answers ---- */

static void an_object_of_two_parts_describes_each(void **state)
{
#define ATTRIBUTES "GET /test/k?attributes\nx-amz-object-attributes:"
    static const struct {
        int status;
        const char *text, *request;
    } cases[] = {
        {200, "\"1a1761a0c87a46829d8a65122ae36c1a-2\"", "HEAD /test/k"},
        {200, "x-amz-checksum-crc32: MiNFzg==-2\r", "HEAD /test/k\nx-amz-checksum-mode:ENABLED"},
        {200, "x-amz-checksum-type: COMPOSITE", "HEAD /test/k\nx-amz-checksum-mode:ENABLED"},
        {206, "x-amz-checksum-crc32: NhCmhg==\r", "GET /test/k?partNumber=2\nx-amz-checksum-mode:ENABLED"},
        {206, "bytes 0-5242879/5242885", "HEAD /test/k?partNumber=1"},
        {206, "Content-Length: 5\r", "HEAD /test/k?partNumber=2"},
        {400, "InvalidPart<", "GET /test/k?partNumber=10000"},
        {400, "InvalidArgument", "GET /test/k?partNumber=10001"},
        {200, "<ChecksumAlgorithm>CRC32</ChecksumAlgorithm><ChecksumType>COMPOSITE<", "GET /test"},
        {200, "\"><ETag>1a1761a0c87a46829d8a65122ae36c1a-2</ETag></Get", ATTRIBUTES "ETag"},
        {200, "MiNFzg==-2</ChecksumCRC32><ChecksumType>COMPOSITE<", ATTRIBUTES "Checksum"},
        {200, "<StorageClass>STANDARD<", ATTRIBUTES "StorageClass"},
        {200, "<PartsCount>2<", ATTRIBUTES "ObjectParts\nx-amz-max-parts:1"},
        {200, ">1</NextPartNumberMarker><MaxParts>1</MaxParts><IsTruncated>true",
         ATTRIBUTES "ObjectParts\nx-amz-max-parts:1"},
        {200, "<MaxParts>1000<", ATTRIBUTES "ObjectParts\nx-amz-max-parts:1001"},
        {200, "false</IsTruncated><Part><PartNumber>2</PartNumber><Size>5<",
         ATTRIBUTES "ObjectParts\nx-amz-part-number-marker:1"},
        {200, "false</IsTruncated></ObjectParts>", ATTRIBUTES "ObjectParts\nx-amz-part-number-marker:3"},
        {400, "InvalidArgument", ATTRIBUTES "ObjectParts\nx-amz-part-number-marker:x"},
        {400, "InvalidArgument", ATTRIBUTES "ObjectParts\nx-amz-max-parts:x"},
        {200, "MiNFzg==-2</ChecksumCRC32><ChecksumType>COMPOSITE<",
         "PUT /test/copy\nx-amz-copy-source:test/k"},
        {200, "MiNFzg==-2\r", "HEAD /test/copy\nx-amz-checksum-mode:ENABLED"},
    };
    static uint8_t zeros[BIG];
    char id[GW_CAP], list[512] = "";
    (void)state;
    start_upload("k", "\nx-amz-checksum-algorithm:CRC32", id);
    for (size_t len = BIG - 1; len <= BIG; len++) {
        *list = 0;
        SEND_VIEW(200, "", ((struct dsdn_view){zeros, len}), "PUT /test/k?uploadId=%s&partNumber=1", id);
        list_part(list, 1);
        SEND(200, "", "hello", "PUT /test/k?uploadId=%s&partNumber=2", id);
        list_part(list, 2);
        SEND(400, len < BIG ? "EntityTooSmall" : "BadDigest", list,
             "POST /test/k?uploadId=%s\nx-amz-checksum-crc32:MiNFzg==-3", id);
    }
    for (int i = 0; i < 2; i++)
        SEND(200, "1a1761a0c87a46829d8a65122ae36c1a-2&quot;</ETag><ChecksumCRC32>MiNFzg==-2<", list,
             "POST /test/k?uploadId=%s\nx-amz-checksum-crc32:MiNFzg==", id);
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++)
        ASK(cases[i].status, cases[i].text, "%s", cases[i].request);
    SEND(404, "NoSuchUpload", list, "POST /test/copy?uploadId=%s", id);
    SEND(404, "NoSuchUpload", list, "POST /test/k?uploadId=%032d", 0);

    static const struct {
        const char *range, *md5;
    } ranges[] = {{"5242880-5242884", "5d41402abc4b2a76b9719d911017c592"},
                  {"5242880-5242883", "4229d691b07b13341da53f17ab9f2416"},
                  {"5242879-5242883", "5f547ad1af07dfe63d1c7dc1a6e0a68e"}};
    start_upload("joined", "", id);
    for (size_t i = 0; i < sizeof ranges / sizeof *ranges; i++) {
        ASK(200, ranges[i].md5,
            "PUT "
            "/test/joined?uploadId=%s&partNumber=1\nx-amz-copy-source:test/"
            "k\nx-amz-copy-source-range:bytes=%s",
            id, ranges[i].range);
        assert_false(gw_has("<Checksum"));
    }
}

static void parts_and_uploads_are_listed_in_pages(void **state)
{
    static const struct {
        const char *query, *text;
    } cases[] = {
        {"max-parts=1", ">2</NextPartNumberMarker><MaxParts>1</MaxParts><IsTruncated>true"},
        {"max-parts=2", ">10000</NextPartNumberMarker><MaxParts>2</MaxParts><IsTruncated>false"},
        {"max-parts=0", "<MaxParts>0</MaxParts><IsTruncated>false"},
        {"max-parts=1001", "<MaxParts>1000<"},
        {"part-number-marker=2", "COMPOSITE</ChecksumType><Part><PartNumber>10000<"},
        {"part-number-marker=9999", "<Size>5</Size><ChecksumCRC32>NhCmhg==<"},
        {"part-number-marker=65536", "</ChecksumType><PartNumberMarker>65536<"},
    };
    char id[GW_CAP], next[GW_CAP];
    (void)state;
    start_upload("l/m", "", id);
    start_upload("k", "\nx-amz-checksum-algorithm:CRC32", id);
    SEND(200, "", "hello", "PUT /test/k?uploadId=%s&partNumber=2", id);
    SEND(200, "", "hello", "PUT /test/k?uploadId=%s&partNumber=10000", id);
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++)
        ASK(200, cases[i].text, "GET /test/k?uploadId=%s&%s", id, cases[i].query);
    ASK(404, "NoSuchUpload", "GET /test/k?uploadId=%s0", id);
    ASK(200, "<NextKeyMarker>k<", "GET /test?uploads&max-uploads=1");
    assert_true(gw_between(NULL, "<NextUploadIdMarker>", "<", next, sizeof next));
    assert_string_equal(next, id);
    ASK(200, "l/</NextKeyMarker><NextUploadIdMarker></", "GET /test?uploads&delimiter=/");
    ASK(200, "<Key>l/m<", "GET /test?uploads&key-marker=k&upload-id-marker=%s", id);
    assert_false(gw_has("<Key>k<"));
}

static void a_completion_checks_its_condition_and_checksum(void **state)
{
    char id[GW_CAP], list[512] = "";
    (void)state;
    start_upload("k", "\nx-amz-tagging:a=b", id);
    SEND(200, "", "hello", "PUT /test/k?uploadId=%s&partNumber=1\nx-amz-checksum-crc32:NhCmhg==", id);
    list_part(list, 1);
    SEND(200, "", "old", "PUT /test/k");
    SEND(412, "PreconditionFailed", list, "POST /test/k?uploadId=%s\nif-none-match:*", id);
    SEND(400, "has no checksum", list, "POST /test/k?uploadId=%s\nx-amz-checksum-crc32c:NhCmhg==", id);
    SEND(400, "InvalidArgument", list, "POST /test/k?uploadId=%s\nx-amz-mp-object-size:x", id);
    SEND(400, "MalformedXML",
         "<CompleteMultipartUpload><Part><PartNumber>1</PartNumber></Part></CompleteMultipartUpload>",
         "POST /test/k?uploadId=%s", id);
    SEND(200, "FULL_OBJECT", list, "POST /test/k?uploadId=%s\nx-amz-checksum-crc32:NhCmhg==\nif-match:*", id);
    assert_true(gw_has("durability: log"));
    ASK(200, "x-amz-tagging-count: 1", "HEAD /test/k");
    assert_false(gw_has("x-amz-checksum"));
}

static void responses_repeat_what_was_asked(void **state)
{
    static const char *const cases[][2] = {
        {"GET /test?marker=a&delimiter=-", "<Name>test</Name><Prefix></Prefix><Delimiter>-</Delimiter>"},
        {"GET /test?marker=a%20&encoding-type=url", "<EncodingType>url</EncodingType><Marker>a%20<"},
        {"GET /test?list-type=2&continuation-token=61&start-after=b",
         ">61</ContinuationToken><StartAfter>b<"},
        {"GET /test?versions&key-marker=a&version-id-marker=b", ">a</KeyMarker><VersionIdMarker>b<"},
        {"GET /test?versions", "<ChecksumType>FULL_OBJECT</ChecksumType><Size>5</Size><Owner>"},
        {"GET /test?versions&prefix=%20&encoding-type=url", "<Prefix>%20<"},
        {"GET /test?uploads&prefix=%20&encoding-type=url",
         "<Bucket>test</Bucket><Prefix>%20</Prefix><MaxUploads>"},
        {"GET /test?uploads&key-marker=a&upload-id-marker=b", ">a</KeyMarker><UploadIdMarker>b<"},
        {"GET /?prefix=t",
         "<CreationDate>2027-01-15T08:00:00.000Z</CreationDate></Bucket></Buckets><Prefix>t<"},
        {"POST /test/k?uploads", "<Bucket>test</Bucket><Key>k</Key><UploadId>"},
        {"POST /test/k?uploads\nx-amz-checksum-algorithm:SHA1", "x-amz-checksum-algorithm: SHA1\r"},
        {"GET /test?uploads", "</Initiated><Initiator><ID>0123<"},
        {"PUT /test/k\nx-amz-copy-source:test/k\nx-amz-server-side-encryption:AES256",
         "<ChecksumCRC32>NhCmhg==<"},
        {"PUT /test/k\nx-amz-copy-source:test/k\nx-amz-checksum-algorithm:CRC32C",
         "<ChecksumCRC32C>mnG7TA==<"},
        {"PUT /test/k\nx-amz-acl:bucket-owner-read\nx-amz-storage-class:", "x-amz-request-id: "},
    };
    (void)state;
    SEND(200, "x-amz-checksum-crc32: NhCmhg==\r", "hello", "PUT /test/k\nx-amz-checksum-crc32:NhCmhg==");
    assert_true(gw_has("x-amz-checksum-type: FULL_OBJECT"));
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) ASK(200, cases[i][1], "%s", cases[i][0]);
    assert_int_equal(s3_api_stats(gw.api).received_bytes, 5);
    SEND(200, "<VersionId>3</VersionId><Code>NoSuchVersion<",
         "<Delete><Object><Key>k</Key><VersionId>3</VersionId></Object><Object><Key/></Object></Delete>",
         "POST /test?delete");
    assert_true(gw_has("<Key></Key><Code>InvalidArgument<"));
}

/* Upkeep takes the age of an upload from its ID. */
static void an_upload_is_stored_as_documented(void **state)
{
    char id[GW_CAP], key[4 + GW_CAP] = "\377ukk", list[512] = "";
    struct bucket_entry *e;
    (void)state;
    gw_stop();
    gw.options.https = true;
    gw_start();
    start_upload("k", "\nx-amz-checksum-algorithm:CRC32", id);
    memcpy(key + 5, id, 32);
    RIG_OK(bucket_get(rig.sides[0].bucket, (struct dsdn_view){(uint8_t *)key, 37}, &e, &rig.error));
    key[5 + 12] = 0;
    assert_int_equal(strtoull(key + 5, NULL, 16), e->time_ms);
    assert_string_equal(bucket_entry_attribute(e, ":checksum-type"), "COMPOSITE");
    free(e);
    SEND(200, "", "hello", "PUT /test/k?uploadId=%s&partNumber=7", id);
    list_part(list, 7);
    SEND(200, ">https://s3.test/test/k</Location><Bucket>test</Bucket><Key>k<", list,
         "POST /test/k?uploadId=%s", id);
    RIG_OK(bucket_get(rig.sides[0].bucket, bucket_key_of("k"), &e, &rig.error));
    assert_null(bucket_entry_attribute(e, ":checksum-type"));
    assert_true(e->extents->part == 7 && e->extents->note.len == 21);
    assert_memory_equal(e->extents->note.bytes + 15, "\x92\x01\x36\x10\xa6\x86", 6);
    free(e);
}

int main(void)
{
    static const uint8_t seed[randombytes_SEEDBYTES] = {3};
    const struct CMUnitTest tests[] = {
        GW_TEST(objects_keep_bytes_and_headers),
        GW_TEST(a_body_that_fails_leaves_the_old_object),
        GW_TEST(an_upload_does_not_outlive_its_bucket),
        GW_TEST(listings_agree_with_a_sorted_map),
        GW_TEST(pages_neither_skip_nor_repeat_unusual_keys),
        GW_TEST(parts_become_an_object_without_moving),
        GW_TEST(a_scope_reaches_nothing_else),
        GW_TEST(what_is_not_implemented_changes_nothing),
        GW_TEST(attributes_of_other_writers_cannot_forge_headers),
        GW_TEST(cors_rules_decide_for_web_pages),
        GW_TEST(a_lock_waits_for_the_log),
        GW_TEST(trouble_is_answered_with_its_reason),
        GW_TEST(a_download_that_fails_is_cut_short),
        GW_TEST(another_writer_is_named),
        GW_TEST(a_gateway_that_is_taken_over_answers_no_write),
        GW_TEST(a_long_completion_keeps_its_client_waiting),
        GW_TEST(forms_go_to_the_token_service),
        GW_TEST(an_object_of_two_parts_describes_each),
        GW_TEST(parts_and_uploads_are_listed_in_pages),
        GW_TEST(a_completion_checks_its_condition_and_checksum),
        GW_TEST(responses_repeat_what_was_asked),
        GW_TEST(an_upload_is_stored_as_documented),
    };
    if (sodium_init() < 0) return 1;
    randombytes_buf_deterministic(noise, sizeof noise, seed);
    return cmocka_run_group_tests(tests, NULL, NULL);
}

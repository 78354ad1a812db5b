/* What a stranger or a limited access key can cost the other clients of a gateway. */
#include "products/storage/s3/task.h"
#include "products/storage/formats/s3/sigv4.h"
#include "tests/support/s3_rig.h"

#include <sodium.h>

static void strangers_make_room(void **state)
{
    static const char *const requests[] = {"PUT /test/k", "OPTIONS /test/k", "GET /test/k\nauthorization:AWS4-HMAC-SHA256 x"};
    enum { STRANGERS = 12 };
    int fds[STRANGERS];
    (void)state;
    gw_stop();
    gw.connections = 4;
    gw_start();
    int upload = gw_open("PUT /test/k", 5);
    GW_UNTIL(s3_api_stats(gw.api).active == 1);
    gw.as = NULL;
    for (unsigned i = 0; i < STRANGERS; i++) { /* each announces a body, and never sends it */
        fds[i] = gw_open(requests[i % 3], 1000000);
        GW_UNTIL(dsdn_server_stats(gw.server).requests + s3_api_stats(gw.api).active == i + 2);
        GW_UNTIL(dsdn_server_stats(gw.server).connections < 4);
    }
    gw_send(upload, bucket_key_of("hello"));
    assert_int_equal(gw_close(upload), 200);
    gw.as = GW_OWNER;
    ASK(200, "hello", "GET /test/k");
    for (unsigned i = 0; i < STRANGERS; i++) close(fds[i]);
}

static void a_limited_key_has_a_share_of_the_requests(void **state)
{
    int fds[TASK_SHARE];
    (void)state;
    gw_add_key(gw.as = "PREFIX00000000000000", (struct s3_scope){"test", "mine/", true, false});
    for (unsigned i = 0; i < TASK_SHARE; i++) {
        fds[i] = gw_open("PUT /test/mine/a", 1);
        GW_UNTIL(s3_api_stats(gw.api).active == i + 1);
    }
    ASK(503, "SlowDown", "GET /test/mine/a");
    gw.as = GW_OWNER;
    ASK(404, "NoSuchKey", "GET /test/mine/a");
    gw_send(fds[0], bucket_key_of("x"));
    assert_int_equal(gw_close(fds[0]), 200);
    GW_UNTIL(s3_api_stats(gw.api).active < TASK_SHARE);
    gw.as = "PREFIX00000000000000";
    ASK(200, "\r\n\r\nx", "GET /test/mine/a");
    for (unsigned i = 1; i < TASK_SHARE; i++) close(fds[i]);
}

static int open_presigned(const char *method, unsigned len)
{
    struct dsdn_text head;
    dsdn_text_init(&head, 4096, 0);
    dsdn_text_format(&head, "%s ", method);
    s3_presign(&head, s3_keys_find(&gw.keys, GW_OWNER), method, "s3.test", "/test/k", clock_time() / 1000, 3600);
    dsdn_text_format(&head, " HTTP/1.0\r\nHost: s3.test\r\nContent-Length: %u\r\n\r\n", len);
    int fd = gw_connect();
    gw_send(fd, bucket_key_of(head.bytes));
    dsdn_text_free(&head);
    return fd;
}

static void a_presigned_url_has_a_share_too(void **state)
{
    int fds[TASK_SHARE];
    (void)state;
    for (unsigned i = 0; i < TASK_SHARE; i++) {
        fds[i] = open_presigned("PUT", 1);
        GW_UNTIL(s3_api_stats(gw.api).active == i + 1);
    }
    assert_int_equal(gw_close(open_presigned("PUT", 0)), 503);
    ASK(200, "", "PUT /test/k");
    for (unsigned i = 0; i < TASK_SHARE; i++) close(fds[i]);
}

static void a_presigned_page_has_its_own_origin(void **state)
{
    static const struct {
        const char *type;
        bool confined;
    } cases[] = {{"text/html", true}, {"image/svg+xml", true}, {"text/plain, text/html", true}, {"*/*", true}, {"application/pdf", false}};
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        SEND(200, "", "<script>", "PUT /test/k\ncontent-type:%s", cases[i].type);
        assert_int_equal(gw_close(open_presigned("GET", 0)), 200);
        assert_int_equal(gw_has("Content-Security-Policy: sandbox"), cases[i].confined);
    }
}

static void a_lock_that_lost_among_thousands_is_not_granted(void **state)
{
    const struct bucket_entry entry = {.key = bucket_key_of("lock"), .kind = BUCKET_DELETED};
    (void)state;
    side_flush(&rig.sides[0]);
    struct side *other = gw_start_command();
    gw.turns = false;
    rig.sides[0].writer->held_back = true;
    uint64_t serial = space_serial(gw.options.space);
    int fd = gw_open("PUT /test/lock\nif-none-match:*", 0);
    GW_UNTIL(space_serial(gw.options.space) > serial);
    for (int i = 0; i < 4200; i++) {
        const struct bucket_change change = {.entry = &entry, .conditional = true};
        RIG_OK(bucket_write(rig.sides[0].bucket, &change, 1, BUCKET_NO_RESCUE, NULL, &rig.error));
    }
    rig_put(other->bucket, "lock", "theirs");
    side_flush(other);
    rig.sides[0].writer->held_back = false;
    gw.turns = true;
    int status = gw_close(fd);
    assert_true(status == 412 || status == 503);
    ASK(200, "theirs", "GET /test/lock");
}

static void every_kind_of_limited_key_has_a_share(void **state)
{
    static const struct s3_scope scopes[] = {
        {"*", "", true, false}, {"*", "", false, false}, {"test", "", true, false}, {"*", "k", true, false}};
    static const char *const ids[] = {"ALL00000", "READER00", "BUCKET00", "PREFIX00"};
    (void)state;
    for (size_t i = 0; i < TASK_SHARES; i++) s3_api_tasks(gw.api)->shares[i] = 256;
    for (size_t i = 0; i < sizeof ids / sizeof *ids; i++) {
        gw_add_key(gw.as = ids[i], scopes[i]);
        ASK(i ? 503 : 404, "", "GET /test/k");
    }
    assert_true(s3_api_stats(gw.api).slowed == 3 && !gw.failures);
}

/* The low balance is noticed after the size, so no body is sent. */
static void one_request_uploads_at_most_five_gibibytes(void **state)
{
    (void)state;
    rig.net->too_poor = true;
    for (size_t over = 0; over < 2; over++) {
        gw_close(gw_open("PUT /test/k\nexpect:100-continue", ((size_t)5 << 30) + over));
        assert_true(gw_has(over ? "EntityTooLarge" : "AccountProblem"));
    }
}

static void store(struct bucket_entry entry)
{
    entry.kind = BUCKET_OBJECT;
    RIG_OK(
        bucket_write(rig.sides[0].bucket, &(struct bucket_change){.entry = &entry}, 1, 0, NULL, &rig.error));
}

static void a_response_has_at_most_16_kib_of_stored_headers(void **state)
{
    static char value[16385];
    const struct bucket_attribute attributes[] = {
        {"expires", "0"}, {"x-amz-meta-a", value}, {"x-amz-meta-b", "b"}};
    (void)state;
    for (size_t over = 0; over < 2; over++) {
        memset(value, 'v', 16384 - 1 - 12 - 13 + over);
        store((struct bucket_entry){.key = bucket_key_of("k"), .attributes = attributes, .attribute_cnt = 3});
        ASK(200, over ? "x-amz-missing-meta: 1\r" : "x-amz-meta-b: b\r", "HEAD /test/k");
    }
}

static void the_first_rule_that_matches_allows_at_most_64_headers(void **state)
{
    char headers[2 * 65];
    (void)state;
    SEND(200, "",
         "<CORSConfiguration><CORSRule><ID>first</ID><AllowedOrigin>*.test</AllowedOrigin>"
         "<AllowedMethod>HEAD</AllowedMethod><AllowedMethod>POST</AllowedMethod>"
         "<AllowedMethod>DELETE</AllowedMethod><AllowedHeader>*</AllowedHeader></CORSRule>"
         "<CORSRule><AllowedOrigin>*</AllowedOrigin><AllowedMethod>HEAD</AllowedMethod></CORSRule>"
         "</CORSConfiguration>",
         "PUT /test?cors");
    for (size_t i = 0; i < sizeof headers; i++) headers[i] = i % 2 ? ',' : 'a';
    for (int cnt = 64; cnt <= 65; cnt++)
        ASK(cnt == 64 ? 200 : 403, "",
            "OPTIONS /test\norigin:a.test\naccess-control-request-method:POST\n"
            "access-control-request-headers:%.*s",
            2 * cnt, headers);
    ASK(200, "Allow-Methods: HEAD, POST, DELETE\r",
        "HEAD /test\norigin:A.TEST\naccess-control-request-headers:a");
    assert_false(gw_has("Origin: *") || gw_has("Allow-Headers") || gw_has("Expose-Headers"));
    ASK(400, "BadRequest", "OPTIONS /test\naccess-control-request-method:POST");
    ASK(200, "<Name>test<", "GET /\norigin:a.test");
}

static void numbers_and_continuation_tokens_have_a_longest_form(void **state)
{
    (void)state;
    for (int over = 0; over < 2; over++) {
        ASK(over ? 400 : 200, "", "GET /test?max-keys=%0*d", 18 + over, 1);
        ASK(over ? 400 : 200, "", "GET /test?list-type=2&continuation-token=%0*d",
            2 * ((int)BUCKET_RAW_KEY_MAX + over), 1);
    }
    ASK(400, "InvalidArgument", "GET /test?max-keys=");
}

static void a_body_needs_a_length_or_chunks(void **state)
{
    (void)state;
    static const struct {
        const char *rest;
        int status;
    } cases[] = {
        {"\r\n", 411},
        {"Transfer-Encoding: chunked\r\n\r\n5\r\nhello\r\n0\r\n\r\n", 200},
        {"x-amz-content-sha256: STREAMING-UNSIGNED-PAYLOAD-TRAILER\r\nContent-Length: 3\r\n\r\nx\r\n", 400}};
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct dsdn_text t;
        dsdn_text_init(&t, 4096, 0);
        dsdn_text_format(&t, "PUT ");
        s3_presign(&t, gw.keys.keys, "PUT", "s3.test", "/test/k", clock_time() / 1000, 3600);
        dsdn_text_format(&t, " HTTP/1.1\r\nHost: s3.test\r\nConnection: close\r\n%s", cases[i].rest);
        int fd = gw_connect();
        gw_send(fd, bucket_key_of(t.bytes));
        assert_int_equal(gw_close(fd), cases[i].status);
        dsdn_text_free(&t);
    }
    assert_int_equal(gw_close(open_presigned("GET", 0)), 200);
    expect_body(bucket_key_of("hello"));
}

static void invalid_stored_rules_count_as_none(void **state)
{
    (void)state;
    static const char *const texts[] = {"<", "<CORSConfiguration><CORSRule/></CORSConfiguration>"};
    for (size_t i = 0; i < sizeof texts / sizeof *texts; i++) {
        const struct bucket_attribute value = {":value", texts[i]};
        store((struct bucket_entry){
            .key = bucket_key_of("\377ccors"), .attribute_cnt = 1, .attributes = &value});
        ASK(404, "NoSuchCORSConfiguration", "GET /test?cors");
    }
}

static void parts_of_other_writers_are_skipped_unless_well_formed(void **state)
{
    (void)state;
    static const struct {
        const char *number, *note;
        uint32_t extents;
    } cases[] = {{"\1\1", "0123456789abcdef\377", 1},
                 {"\1\2", "0123456789abcdef\1abc", 1},
                 {"\1\3", "0123456789abcdef\1abcde", 1},
                 {"\2\1", "", 0},
                 {"\2\2", "", 2},
                 {"\2\2\2", "", 1},
                 {"\x27\x11", "", 1}};
    char id[GW_CAP], key[2 * GW_CAP];
    start_upload("k", "\nx-amz-checksum-algorithm:CRC32", id);
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        const struct bucket_extent extents[2] = {{.note = bucket_key_of(cases[i].note)}};
        (void)snprintf(key, sizeof key, "\377up%s%s", id, cases[i].number);
        store((struct bucket_entry){
            .key = bucket_key_of(key), .extents = extents, .extent_cnt = cases[i].extents});
    }
    ASK(200, "<NextPartNumberMarker>259<", "GET /test/k?uploadId=%s", id);
    assert_false(gw_has("<ChecksumCRC32>"));
    SEND(
        400, "InvalidPart",
        "<CompleteMultipartUpload><Part><PartNumber>513</PartNumber><ETag/></Part></CompleteMultipartUpload>",
        "POST /test/k?uploadId=%s", id);
}

static void a_copied_part_has_the_etag_of_its_own_bytes(void **state)
{
    (void)state;
    struct bucket_entry *e;
    char id[GW_CAP];
    SEND(200, "", "hello", "PUT /test/k");
    RIG_OK(bucket_get(rig.sides[0].bucket, bucket_key_of("k"), &e, &rig.error));
    const struct bucket_extent twice[] = {e->extents[0], e->extents[0]};
    start_upload("p", "", id);
    for (uint16_t parts = 0; parts <= 2; parts += 2) {
        store((struct bucket_entry){
            .key = e->key, .size = 10, .parts = parts, .extents = twice, .extent_cnt = 2});
        for (int last = 4; last <= 9; last += 5)
            ASK(200, last == 4 ? "5d41402abc4b2a76b9719d911017c592" : "23b431acfeb41e15d466d75de822307c",
                "PUT "
                "/test/p?partNumber=1&uploadId=%s\nx-amz-copy-source:test/"
                "k\nx-amz-copy-source-range:bytes=0-%d",
                id, last);
    }
    free(e);
}

/* The packs do not exist, so a copy that is allowed fails when it reads. */
static void one_request_copies_at_most_five_gibibytes(void **state)
{
    (void)state;
    struct bucket_span spans[321];
    for (size_t i = 0; i < sizeof spans / sizeof *spans; i++)
        spans[i] = (struct bucket_span){1, 0, i < 320 ? 16 << 20 : 1};
    gw.turns = false;
    for (uint32_t over = 0; over < 2; over++) {
        const struct bucket_extent x = {
            .size = (UINT64_C(5) << 30) + over, .spans = spans, .span_cnt = 320 + over};
        store(
            (struct bucket_entry){.key = bucket_key_of("k"), .size = x.size, .extents = &x, .extent_cnt = 1});
        ASK(over ? 400 : 503, over ? "at most 5 GiB" : "",
            "PUT /test/c\nx-amz-copy-source:test/k\nx-amz-checksum-algorithm:CRC32");
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        GW_TEST(strangers_make_room),
        GW_TEST(a_limited_key_has_a_share_of_the_requests),
        GW_TEST(a_presigned_url_has_a_share_too),
        GW_TEST(a_presigned_page_has_its_own_origin),
        GW_TEST(a_lock_that_lost_among_thousands_is_not_granted),
        GW_TEST(every_kind_of_limited_key_has_a_share),
        GW_TEST(one_request_uploads_at_most_five_gibibytes),
        GW_TEST(a_response_has_at_most_16_kib_of_stored_headers),
        GW_TEST(the_first_rule_that_matches_allows_at_most_64_headers),
        GW_TEST(numbers_and_continuation_tokens_have_a_longest_form),
        GW_TEST(a_body_needs_a_length_or_chunks),
        GW_TEST(invalid_stored_rules_count_as_none),
        GW_TEST(parts_of_other_writers_are_skipped_unless_well_formed),
        GW_TEST(a_copied_part_has_the_etag_of_its_own_bytes),
        GW_TEST(one_request_copies_at_most_five_gibibytes),
    };
    return sodium_init() < 0 ? 1 : cmocka_run_group_tests(tests, NULL, NULL);
}

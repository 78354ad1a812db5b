/* link: --wrap=space_step --wrap=space_find --wrap=space_list --wrap=space_create --wrap=space_reached
 * --wrap=bucket_get --wrap=bucket_cursor_next --wrap=bucket_write --wrap=bucket_download_read
 * --wrap=workers_add --wrap=bucket_upload_new --wrap=bucket_upload_drain --wrap=bucket_upload_finish
 * --wrap=bucket_download_new --wrap=version_get --wrap=versions_edit */
/* What S3 and the registry answer when a call to the bucket fails, or has to be repeated. */
#include "tests/support/s3_rig.h"

#include "products/storage/s3/registry.h"
#include "products/storage/buckets/versions.h"
#include "products/storage/formats/oci/manifest.h"
#include "tests/support/fail_call.h"
#include "products/storage/s3/registry_private.h"

#define LOGIN "\nauthorization:Basic T1dORVIwMDAwMDAwMDAwMDAwMDAwOk9XTkVSMDAwMDAwMDAwMDAwMDAwMA=="
#define HELLO "sha256:2cf24dba5fb0a30e26e83b2ac5b9e29e1b161e5c1fa7425e73043362938b9824"
#define BLOB  "{\"digest\":\"" HELLO "\",\"size\":5}"
#define IMAGE "{\"schemaVersion\":2,\"config\":" BLOB ",\"subject\":" BLOB "}"
#define MD5   "5d41402abc4b2a76b9719d911017c592"

FAILS(space_find, (struct space * s, const char *name, struct bucket **b, ERROR), (s, name, b, why))
FAILS(space_list, (struct space * s, void (*each)(void *, struct bucket *), void *self, ERROR),
      (s, each, self, why))
FAILS(space_create,
      (struct space * s, const struct bucket_settings *o, struct bucket **b, uint64_t *serial, ERROR),
      (s, o, b, serial, why))
FAILS(version_get,
      (struct bucket * b, struct dsdn_view key, const struct version_id *id, struct bucket_entry **e, ERROR),
      (b, key, id, e, why))
FAILS(versions_edit,
      (struct bucket * b, struct version_edit *e, uint32_t cnt, unsigned flags, uint64_t *serial, ERROR),
      (b, e, cnt, flags, serial, why))
FAILS(bucket_cursor_next, (struct bucket_cursor * c, struct bucket_entry **e, ERROR), (c, e, why))
FAILS(bucket_write,
      (struct bucket * b, const struct bucket_change *c, uint32_t cnt, unsigned flags, uint64_t *serial,
       ERROR),
      (b, c, cnt, flags, serial, why))

FAILS(bucket_upload_new, (struct bucket * b, uint64_t size, struct bucket_upload **u, ERROR),
      (b, size, u, why))
FAILS(bucket_upload_drain, (struct bucket_upload * u, ERROR), (u, why))
FAILS(bucket_upload_finish, (struct bucket_upload * u, struct bucket_entry *e, ERROR), (u, e, why))
FAILS(bucket_download_new,
      (struct bucket * b, const struct bucket_entry *e, uint64_t at, uint64_t len, struct bucket_download **d,
       ERROR),
      (b, e, at, len, d, why))

/* A request succeeds without the lifecycle rules, which only give it a header. */
INSTEAD(int, bucket_get, (struct bucket * b, struct dsdn_view key, struct bucket_entry **e, ERROR))
{
    int rc = bucket_key_compare(key, bucket_key_of("\377clifecycle")) ? call_fails("bucket_get", why) : DSDN_OK;
    return rc ? rc : __real_bucket_get(b, key, e, why);
}

static unsigned stalls; /* AGAIN before each piece of a download */

INSTEAD(int, bucket_download_read, (struct bucket_download * d, struct dsdn_view *bytes, ERROR))
{
    static unsigned calls;
    int rc = ++calls % (stalls + 1) ? DSDN_E_AGAIN : call_fails("bucket_download_read", why);
    if (rc == DSDN_E_TRUNCATED) return *bytes = (struct dsdn_view){NULL, 0}, DSDN_OK; /* an early end */
    return rc ? rc : __real_bucket_download_read(d, bytes, why);
}

/* It fails only by name, because the write has then taken effect. */
INSTEAD(int, space_reached,
        (struct space * s, struct bucket *b, uint64_t serial, enum bucket_level level, ERROR))
{
    int rc = failing.name ? call_fails("space_reached", why) : DSDN_OK;
    return rc ? rc : __real_space_reached(s, b, serial, level, why);
}

/* The space's own calls succeed, and requests that wait are woken at every turn. */
INSTEAD(bool, space_step, (struct space * s, uint64_t now_ms, uint64_t time_ms))
{
    unsigned left = failing.left;
    failing.left = 0;
    bool changed = __real_space_step(s, now_ms, time_ms);
    failing.left = left;
    if (failing.failed) s3_api_wake(gw.api);
    return changed;
}

static struct dsdn_request *latest;

static bool on_begin(void *self, struct dsdn_request *r)
{
    latest = r;
    return gw.as ? s3_api_routes[0].begin(self, r) : registry_begin(self, "test", r);
}

static int setup(void **state)
{
    static struct dsdn_route routes[2];
    fail_call(0, 0);
    gw_setup(state);
    routes[0] = s3_api_routes[0];
    routes[0].begin = on_begin;
    dsdn_server_free(gw.server);
    const struct dsdn_server_options options = {
        .loop = &gw.loop.uv, .host = "127.0.0.1", .routes = routes, .self = gw.api, .bulk = true};
    return dsdn_server_new(&options, &gw.server, NULL);
}

/* In `request`, $ stands for the ID of the latest upload. */
static int send_request(const char *request, const char *body)
{
    static char id[GW_CAP];
    char text[512];
    int len = (int)strcspn(request, "$");
    gw.as = strstr(request, " /v2/") ? NULL : GW_OWNER;
    (void)snprintf(text, sizeof text, "%.*s%s%s%s", len, request, request[len] ? id : "",
                   request + len + !!request[len], gw.as ? "" : LOGIN);
    int fd = gw_open(text, strlen(body));
    gw_send(fd, bucket_key_of(body));
    int status = gw_close(fd);
    if (!gw_between(NULL, "<UploadId>", "<", id, sizeof id))
        gw_between(NULL, "Upload-UUID: ", "\r", id, sizeof id);
    return status;
}

static const struct step {
    const char *request, *body;
    int status;
    const char *answer;
} steps[] = {
    {"PUT /new", "<CreateBucketConfiguration><LocationConstraint/></CreateBucketConfiguration>", 200, ""},
    {"GET /", "", 200, "<Name>new<"},
    {"PUT /new/d/k\nif-none-match:*", "hello", 200, MD5},
    {"PUT /new/d/k?tagging", "<Tagging><TagSet><Tag><Key>a</Key><Value/></Tag></TagSet></Tagging>", 200, ""},
    {"GET /new/d/k", "", 200, "\r\n\r\nhello"},
    {"GET /new/d/k?attributes\nx-amz-object-attributes:ETag", "", 200, MD5},
    {"PUT /test/copy\nx-amz-copy-source:new/d/k", "", 200, MD5},
    {"GET /new?delimiter=/&list-type=2", "", 200, "<KeyCount>1<"},
    {"GET /new?cors", "", 404, "NoSuchCORSConfiguration"},
    {"POST /new/d/k?uploads", "", 200, ""},
    {"PUT /new/d/k?partNumber=1&uploadId=$", "hello", 200, MD5},
    {"PUT /new/d/k?partNumber=2&uploadId=$\nx-amz-copy-source:new/d/k", "", 200, MD5},
    {"GET /new/d/k?uploadId=$", "", 200, "<NextPartNumberMarker>2<"},
    {"POST /new/d/k?uploadId=$",
     "<CompleteMultipartUpload><Part><PartNumber>2</PartNumber><ETag>" MD5
     "</ETag></Part></CompleteMultipartUpload>",
     200, "<Location>"},
    {"POST /new/d/k?uploadId=$\nif-match:*", "", 200, "x-dsdn-durability: log"},
    {"DELETE /new", "", 409, "BucketNotEmpty"},
    {"POST /new?delete", "<Delete><Object><Key>d/k</Key><VersionId/><Size>5</Size></Object></Delete>", 200,
     "<Deleted>"},
    {"DELETE /new", "", 204, ""},
    {"POST /v2/a/blobs/uploads/", "", 202, ""},
    {"PATCH /v2/a/blobs/uploads/$", "hel", 202, "Range: 0-2"},
    {"PUT /v2/a/blobs/uploads/$?digest=" HELLO, "lo", 201, ""},
    {"POST /v2/b/blobs/uploads/?from=a&mount=" HELLO, "", 201, ""},
    {"HEAD /v2/b/blobs/" HELLO, "", 200, "Content-Length: 5"},
    {"PUT /v2/a/manifests/v1\ncontent-type:application/vnd.oci.image.manifest.v1+json", IMAGE, 201, ""},
    {"GET /v2/a/manifests/v1", "", 200, IMAGE},
    {"GET /v2/a/tags/list", "", 200, "\n{\"name\":\"a\",\"tags\":[\"v1\"]}"},
    {"GET /v2/_catalog", "", 200, "\n{\"repositories\":[\"a\"]}"},
    {"GET /v2/a/referrers/" HELLO, "", 200, "\"manifests\":[{"},
    {"DELETE /v2/a/manifests/v1", "", 202, ""},
};

static void expect_answer(const struct step *s, int status)
{
    if (status != s->status || !gw_has(s->answer))
        fail_msg("%s, after %s: %s", s->request, failed_name, gw.got.bytes);
}

static void a_failed_call_is_reported_and_the_request_can_be_repeated(void **state)
{
    (void)state;
    for (size_t i = 0; i < sizeof steps / sizeof *steps; i++)
        for (unsigned n = 1;; n++) {
            gw.failures = 0;
            fail_call(n, DSDN_E_IO);
            int status = send_request(steps[i].request, steps[i].body);
            if (!call_failed()) {
                expect_answer(&steps[i], status);
                break;
            }
            if (status != 503 || gw.failures != 1)
                fail_msg("%s, after %s: %s", steps[i].request, failed_name, gw.got.bytes);
        }
}

static void a_call_that_waits_does_not_change_the_answer(void **state)
{
    (void)state;
    for (unsigned n = 1, waited = 1; waited; n++) {
        waited = 0;
        for (size_t i = 0; i < sizeof steps / sizeof *steps; i++) {
            fail_call(n, DSDN_E_AGAIN);
            expect_answer(&steps[i], send_request(steps[i].request, steps[i].body));
            waited += call_failed();
        }
    }
}

static void each_failure_has_its_code(void **state)
{
    (void)state;
    static const struct {
        const char *call;
        int code;
        struct step step;
    } cases[] = {
        /* Only the first requests read the rules. */
        {"bucket_get", DSDN_E_INCOMPLETE, {"PUT /test/k", "", 503, "ServiceUnavailable"}},
        {"bucket_get", DSDN_E_AGAIN, {"GET /test/k\norigin:o", "", 200, "Access-Control-Allow-Origin: o"}},
        {"space_list", DSDN_E_INCOMPLETE, {"GET /", "", 503, "ServiceUnavailable"}},
        {"version_get", DSDN_E_INCOMPLETE, {"GET /test/k", "", 503, "ServiceUnavailable"}},
        {"version_get", DSDN_E_CHECKSUM, {"GET /test/k", "", 500, "InternalError"}},
        {"bucket_write", DSDN_E_NOT_FOUND, {"PUT /test/k", "", 500, "InternalError"}},
        {"bucket_write", DSDN_E_INCOMPLETE, {"PUT /test/k", "", 403, "AccountProblem"}},
        {"bucket_write", DSDN_E_USAGE, {"PUT /test/k", "", 400, "InvalidArgument"}},
        {"bucket_write", DSDN_E_NO_SPACE, {"PUT /test/k", "", 503, "ServiceUnavailable"}},
        {"bucket_write", DSDN_E_NO_MEMORY, {"PUT /test/k", "", 503, "ServiceUnavailable"}},
        {"space_reached", DSDN_E_INCOMPLETE, {"PUT /test/k", "", 503, "may still take effect"}},
        {"space_reached", DSDN_E_EXISTS, {"PUT /test/k", "", 409, "OperationAborted</Code><Message>space_"}},
        {"space_reached", DSDN_E_EXISTS, {"PUT /test", "", 200, ""}},
        {"space_reached", DSDN_E_INCOMPLETE, {"POST /v2/a/blobs/uploads/", "", 503, "UNAVAILABLE"}},
        {"bucket_get", DSDN_E_INCOMPLETE, {"GET /v2/a/blobs/" HELLO, "", 503, "UNAVAILABLE"}},
    };
    ASK(200, "", "PUT /test/k");
    SEND(200, "",
         "<CORSConfiguration><CORSRule><AllowedOrigin>o</AllowedOrigin>"
         "<AllowedMethod>GET</AllowedMethod></CORSRule></CORSConfiguration>",
         "PUT /test?cors");
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        gw.failures = 0;
        fail_named(cases[i].call, cases[i].code);
        expect_answer(&cases[i].step, send_request(cases[i].step.request, ""));
        assert_true(call_failed());
        assert_int_equal(gw.failures, cases[i].step.status >= 500);
    }
}

static void a_download_continues_after_each_wait(void **state)
{
    (void)state;
    static uint8_t bytes[200000];
    const struct dsdn_view object = {bytes, sizeof bytes};
    for (size_t i = 0; i < sizeof bytes / sizeof *bytes; i++) bytes[i] = (uint8_t)(i % 251);
    SEND_VIEW(200, "", object, "PUT /test/k");
    for (stalls = 1; stalls <= 4; stalls++) {
        failing.failed = true;
        ASK(200, "", "GET /test/k");
        expect_body(object);
    }
    stalls = 0;
}

static bool holds_job;
static struct work_item *held_job;

INSTEAD(void, workers_add, (struct workers * w, enum work_kind kind, struct work_item *job))
{
    if (holds_job)
        held_job = job;
    else
        __real_workers_add(w, kind, job);
    holds_job = false;
}

static void a_request_outlives_its_connection_while_a_worker_has_its_bytes(void **state)
{
    (void)state;
    static uint8_t bytes[(64 << 10) + 1];
    holds_job = true;
    int fd = gw_open("PUT /test/k", sizeof bytes);
    gw_send(fd, (struct dsdn_view){bytes, sizeof bytes});
    GW_UNTIL(held_job);
    dsdn_server_free(gw.server);
    gw.server = NULL;
    close(fd);
    assert_true(s3_api_stats(gw.api).active == 1 && s3_api_stats(gw.api).answers[0] == 1);
    held_job->run(held_job);
    held_job->done(held_job);
    assert_int_equal(s3_api_stats(gw.api).active, 0);
    rig_expect(rig.sides[0].bucket, "k", NULL);
}

static void a_bucket_that_is_deleted_during_a_request_is_reported_as_missing(void **state)
{
    (void)state;
    static const char body[] = "<Tagging><TagSet/></Tagging>", *const requests[] = {"PUT /test/k",
                                                                                    "PUT /test/k?tagging"};
    int fds[2];
    for (int i = 0; i < 2; i++) fds[i] = gw_open(requests[i], strlen(body));
    GW_UNTIL(s3_api_stats(gw.api).active == 2);
    ASK(204, "", "DELETE /test");
    for (int i = 0; i < 2; i++) {
        gw_send(fds[i], bucket_key_of(body));
        assert_int_equal(gw_close(fds[i]), 404);
        assert_true(gw_has("NoSuchBucket"));
    }
}

static void all_requests_that_wait_are_woken(void **state)
{
    (void)state;
    static const char *const requests[] = {"PUT /test/a\nif-none-match:*", "PUT /test/b\nif-none-match:*"};
    int fds[2];
    gw.turns = false;
    for (int i = 0; i < 2; i++) fds[i] = gw_open(requests[i], 0);
    GW_UNTIL(s3_api_stats(gw.api).waiting == 2);
    side_flush(&rig.sides[0]);
    s3_api_wake(gw.api);
    assert_int_equal(s3_api_stats(gw.api).waiting, 0);
    for (int i = 0; i < 2; i++) assert_int_equal(gw_close(fds[i]), 200);
}

static void referrers_with_incomplete_entries_are_not_listed(void **state)
{
    (void)state;
    static const struct bucket_attribute cases[][2] = {{{OCI_DESCRIPTOR, BLOB}, {"x", ""}},
                                                       {{OCI_DESCRIPTOR, "{}"}, {OCI_TYPE, "t"}}};
    const struct raw_key key = oci_referrer_key("a", HELLO, HELLO);
    for (size_t i = 0; i < 2; i++) {
        const struct bucket_entry entry = oci_empty_entry(&key, cases[i], 2);
        RIG_OK(bucket_write(rig.sides[0].bucket, &(struct bucket_change){.entry = &entry}, 1, 0, NULL,
                            &rig.error));
        assert_int_equal(send_request("GET /v2/a/referrers/" HELLO "?artifactType=t", ""), 200);
        assert_string_equal(gw.body, "{\"schemaVersion\":2,\"mediaType\":\"application/"
                                     "vnd.oci.image.index.v1+json\",\"manifests\":[]}");
    }
}

static void an_object_that_ends_early_is_an_error(void **state)
{
    (void)state;
    SEND(200, "", "hello", "PUT /test/k");
    fail_named("bucket_download_read", DSDN_E_TRUNCATED);
    ASK(500, "shorter than its entry", "GET /test/k");
}

/* Sends the head of a request with a body of one byte, and returns its task. */
static void *begin_request(const char *request, int *fd)
{
    latest = NULL;
    *fd = gw_open(request, 1);
    GW_UNTIL(latest);
    return latest->state;
}

static void a_body_of_unknown_length_ends_at_five_gibibytes(void **state)
{
    (void)state;
    for (uint64_t over = 0; over < 2; over++) {
        int fd;
        struct call *c = begin_request("PUT /test/k", &fd);
        c->body.size = S3_SIZE_UNKNOWN;
        c->body.decoded = (UINT64_C(5) << 30) - 1 + over;
        gw_send(fd, bucket_key_of("x"));
        assert_int_equal(gw_close(fd), over ? 400 : 200);
        assert_int_equal(gw_has("EntityTooLarge"), over);
    }
}

static void a_chunk_continues_only_the_bytes_that_it_began_after(void **state)
{
    (void)state;
    char id[GW_CAP], request[512];
    int fd;
    assert_int_equal(send_request("POST /v2/a/blobs/uploads/", ""), 202);
    assert_true(gw_between(NULL, "Upload-UUID: ", "\r", id, sizeof id));
    assert_int_equal(send_request("POST /v2/a/blobs/uploads/", ""), 202);
    assert_false(gw_has(id + 12)); /* the random part */
    (void)snprintf(request, sizeof request, "PATCH /v2/a/blobs/uploads/%s" LOGIN, id);
    struct oci_call *c = begin_request(request, &fd);
    c->state[0] ^= 1; /* as if another writer had stored other bytes of the same length */
    gw_send(fd, bucket_key_of("x"));
    assert_int_equal(gw_close(fd), 416);
}

static void count_write(void *cnt)
{
    ++*(unsigned *)cnt;
}

static void a_write_that_waits_tells_the_host_once(void **state)
{
    (void)state;
    static unsigned told;
    s3_api_tasks(gw.api)->options.wrote = count_write;
    s3_api_tasks(gw.api)->options.self = &told;
    ASK(200, "", "PUT /test/k\nif-none-match:*");
    assert_int_equal(told, 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_failed_call_is_reported_and_the_request_can_be_repeated, setup,
                                        gw_teardown),
        cmocka_unit_test_setup_teardown(a_call_that_waits_does_not_change_the_answer, setup, gw_teardown),
        cmocka_unit_test_setup_teardown(each_failure_has_its_code, setup, gw_teardown),
        cmocka_unit_test_setup_teardown(a_download_continues_after_each_wait, setup, gw_teardown),
        cmocka_unit_test_setup_teardown(a_request_outlives_its_connection_while_a_worker_has_its_bytes, setup,
                                        gw_teardown),
        cmocka_unit_test_setup_teardown(a_bucket_that_is_deleted_during_a_request_is_reported_as_missing,
                                        setup, gw_teardown),
        cmocka_unit_test_setup_teardown(all_requests_that_wait_are_woken, setup, gw_teardown),
        cmocka_unit_test_setup_teardown(referrers_with_incomplete_entries_are_not_listed, setup, gw_teardown),
        cmocka_unit_test_setup_teardown(an_object_that_ends_early_is_an_error, setup, gw_teardown),
        cmocka_unit_test_setup_teardown(a_body_of_unknown_length_ends_at_five_gibibytes, setup, gw_teardown),
        cmocka_unit_test_setup_teardown(a_chunk_continues_only_the_bytes_that_it_began_after, setup,
                                        gw_teardown),
        cmocka_unit_test_setup_teardown(a_write_that_waits_tells_the_host_once, setup, gw_teardown)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}

/* s3_rig.h: the S3 API on the first machine of space_rig.h, and a client for it, in one thread.  Static functions only. */
#ifndef DSDN_TESTS_SUPPORT_S3_RIG_H
#define DSDN_TESTS_SUPPORT_S3_RIG_H

#include "net/clock.h"
#include "net/loop.h"
#include "products/storage/s3/api.h"
#include "products/storage/buckets/tails.h"
#include "products/storage/formats/s3/hmac.h"
#include "tests/support/space_rig.h"

#include <errno.h>
#include <time.h>
#include <unistd.h>

enum { GW_CAP = 128 }; /* of an ID, an ETag or a token */

static struct {
    struct loop loop;
    struct s3_api_options options;
    struct s3_api *api;
    struct dsdn_server *server;
    struct s3_keys keys;
    const char *as;       /* the id of the access key that signs, which is also its secret; NULL: no signature */
    bool turns;           /* the log makes batches while the client waits */
    uint32_t connections; /* of the server; 0: its default */
    unsigned failures;    /* that the API has reported */
    struct dsdn_text got; /* the last answer: head and body */
    const char *body;
    size_t len;
} gw;

static inline void gw_turn(bool wait)
{
    bool changed = rig_serve();
    if (space_step(rig.sides[0].space, rig.now_ms, rig.net->time_ms)) {
        s3_api_wake(gw.api);
        changed = true;
    }
    if (!changed && gw.turns && s3_api_stats(gw.api).waiting) {
        rig.now_ms += rig.net->turn_ms;
        fake_turn(rig.net);
        changed = true;
    }
    loop_turn(&gw.loop, wait && !changed);
    workers_done(gw.options.jobs);
}

#define GW_UNTIL(condition)                                                          \
    for (uint64_t start_ = clock_ticks(), cnt_ = 0; !(condition); cnt_++) {          \
        if (clock_ticks() - start_ > 120000) fail_msg("never true: %s", #condition); \
        gw_turn(cnt_ > 200);                                                         \
    }

static inline const struct s3_keys *gw_keys(void *self)
{
    (void)self;
    return &gw.keys;
}

static inline void gw_failed(void *self, const char *operation, const char *message)
{
    (void)self;
    assert_true(*operation && *message);
    gw.failures++;
}

static inline void gw_add_key(const char *id, struct s3_scope scope)
{
    struct s3_key key = {.scope = scope};
    snprintf(key.id, sizeof key.id, "%s", id);
    snprintf(key.secret, sizeof key.secret, "%s", id);
    snprintf(key.name, sizeof key.name, "%s", id);
    RIG_OK(s3_keys_add(&gw.keys, &key, &rig.error));
}

/* A run's first write to a bucket waits for the log, which then names a tail. */
static inline void gw_begin_tail(struct side *s)
{
    enum bucket_level level;
    uint64_t serial;
    RIG_OK(bucket_write(s->bucket, NULL, 0, 0, &serial, &rig.error));
    RIG_OK((level = BUCKET_NODES, bucket_confirm(s->bucket, serial, CONFIRM_ONE, &level, &rig.error)));
    side_flush(s);
}

/* It uses gw.options. */
static inline void gw_start(void)
{
    gw.options.space = side_start(0)->space;
    if (gw.options.ack == S3_ACK_AUTO || gw.options.ack == S3_ACK_NODES) gw_begin_tail(&rig.sides[0]);
    RIG_OK(workers_new(2, loop_wake, &gw.loop, &gw.options.jobs, &rig.error));
    RIG_OK(s3_api_new(&gw.options, &gw.api, &rig.error));
    const struct dsdn_server_options options = {.loop = &gw.loop.uv, .host = "127.0.0.1", .routes = s3_api_routes, .self = gw.api, .bulk = true,
                                                .connections_max = gw.connections};
    RIG_OK(dsdn_server_new(&options, &gw.server, &rig.error));
}

/* Another process that may write beside the gateway, as the commands of its home do. */
static inline struct side *gw_start_command(void)
{
    rig.sides[1].options.writer = rig.sides[0].options.writer;
    return side_start(1);
}

static inline void gw_stop(void)
{
    dsdn_server_free(gw.server);
    workers_free(gw.options.jobs);
    assert_int_equal(s3_api_stats(gw.api).active, 0);
    s3_api_free(gw.api);
    side_stop(&rig.sides[0]);
}

#define GW_OWNER "OWNER0000000000000000"

static inline int gw_setup(void **state)
{
    rig_setup(state);
    rig.tails = fake_tails_new(TAIL_NODES);
    rig.sides[0].options.claims = true;
    memset(&gw, 0, sizeof gw);
    RIG_OK(loop_open(&gw.loop, &rig.error));
    dsdn_text_init(&gw.got, 64 << 20, 0);
    gw.options = (struct s3_api_options){.owner = "0123", .domains = "s3.test", .defaults = {.enc = DSDN_FILE_XCHACHA, .copies = 3},
                                         .keys = gw_keys, .failed = gw_failed, .public_bytes = 1 << 30};
    gw_add_key(gw.as = GW_OWNER, (struct s3_scope){"*", "", true, true});
    gw.turns = true;
    gw_start();
    return 0;
}

static inline int gw_teardown(void **state)
{
    gw_stop();
    loop_close(&gw.loop);
    s3_keys_free(&gw.keys);
    dsdn_text_free(&gw.got);
    return rig_teardown(state);
}

#define GW_TEST(name) cmocka_unit_test_setup_teardown(name, gw_setup, gw_teardown)

/* ---- the client ---- */

static inline int gw_compare_params(const void *a, const void *b)
{
    return strcmp(((const struct dsdn_pair *)a)->name, ((const struct dsdn_pair *)b)->name);
}

static inline void gw_sign(const struct s3_request *r, const char *time, struct dsdn_text *out)
{
    struct dsdn_pair params[S3_PARAMS_MAX];
    struct dsdn_text text, names;
    char secret[S3_SECRET_CAP + 4], date[9], hex[65];
    uint8_t key[32], hash[32];
    dsdn_text_init(&text, 1 << 20, 0);
    dsdn_text_init(&names, 1 << 20, 0);
    for (size_t i = 0; i < r->param_cnt; i++) params[i] = r->params[i];
    qsort(params, r->param_cnt, sizeof *params, gw_compare_params);
    dsdn_text_format(&text, "%s\n%s\n", r->method, r->raw_path);
    for (size_t i = 0; i < r->param_cnt; i++) {
        dsdn_text_format(&text, "%s%s=", i ? "&" : "", params[i].name);
        s3_url_encode(&text, params[i].value, strlen(params[i].value), false);
    }
    for (size_t i = 0; i < r->header_cnt; i++) {
        dsdn_text_format(&text, "\n%s:%s", r->headers[i].name, r->headers[i].value);
        dsdn_text_format(&names, "%s%s", i ? ";" : "", r->headers[i].name);
    }
    dsdn_text_format(&text, "\n\n%s\nUNSIGNED-PAYLOAD", names.bytes);
    dsdn_sha256(text.bytes, text.len, hash);
    dsdn_hex_encode(hash, 32, hex);
    snprintf(date, sizeof date, "%.8s", time);
    dsdn_text_clear(&text);
    dsdn_text_format(&text, "AWS4-HMAC-SHA256\n%s\n%s/here/s3/aws4_request\n%s", time, date, hex);
    s3_hmac(secret, (size_t)snprintf(secret, sizeof secret, "AWS4%s", gw.as), date, 8, key);
    const char *const steps[] = {"here", "s3", "aws4_request", text.bytes};
    for (size_t i = 0; i < 4; i++) s3_hmac(key, 32, steps[i], strlen(steps[i]), key);
    dsdn_hex_encode(key, 32, hex);
    dsdn_text_format(out, "Authorization: AWS4-HMAC-SHA256 Credential=%s/%s/here/s3/aws4_request,SignedHeaders=%s,Signature=%s\r\n", gw.as, date,
                     names.bytes, hex);
    dsdn_text_free(&text);
    dsdn_text_free(&names);
}

static inline bool gw_send_some(int fd, struct dsdn_view *rest)
{
    ssize_t sent = send(fd, rest->bytes, rest->len, MSG_NOSIGNAL | MSG_DONTWAIT);
    if (sent > 0) *rest = (struct dsdn_view){rest->bytes + sent, rest->len - (size_t)sent};
    return !rest->len || (sent < 0 && errno != EAGAIN);
}

static inline void gw_send(int fd, struct dsdn_view bytes)
{
    GW_UNTIL(gw_send_some(fd, &bytes));
}

static inline int gw_connect(void)
{
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_port = htons(dsdn_server_port(gw.server)), .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    int fd = socket(AF_INET, SOCK_STREAM, 0);
    assert_int_equal(connect(fd, (struct sockaddr *)&address, sizeof address), 0);
    return fd;
}

/* Connects, and sends "METHOD TARGET" and lines of "name:value", with LF between them, as the head of a body of `len` bytes. */
static inline int gw_open(const char *request, size_t len)
{
    char *copy = strdup(request), *rest = copy, *line = strsep(&rest, "\n"), now[17];
    struct dsdn_pair fields[16] = {{"x-amz-date", now}, {"x-amz-content-sha256", "UNSIGNED-PAYLOAD"}, {"host", "s3.test"}};
    struct dsdn_http_head head = {.method = strsep(&line, " "), .fields = fields, .field_cnt = strstr(request, "\nhost:") ? 2 : 3};
    struct s3_request *parsed = NULL;
    struct s3_failure failure;
    struct dsdn_text text;
    struct tm tm;
    strftime(now, sizeof now, "%Y%m%dT%H%M%SZ", gmtime_r(&(time_t){(time_t)(clock_time() / 1000)}, &tm));
    for (head.target = line; (line = strsep(&rest, "\n")); head.field_cnt++) {
        fields[head.field_cnt].name = strsep(&line, ":");
        fields[head.field_cnt].value = line;
    }
    dsdn_text_init(&text, 1 << 20, 0);
    dsdn_text_format(&text, "%s %s HTTP/1.1\r\nConnection: close\r\nContent-Length: %zu\r\n", head.method, head.target, len);
    for (size_t i = 0; i < head.field_cnt; i++) dsdn_text_format(&text, "%s: %s\r\n", fields[i].name, fields[i].value);
    if (gw.as && !s3_request_parse(&head, NULL, &parsed, &failure)) gw_sign(parsed, now, &text);
    dsdn_text_put(&text, "\r\n", 2);

    int fd = gw_connect();
    gw_send(fd, (struct dsdn_view){(uint8_t *)text.bytes, text.len});
    dsdn_text_free(&text);
    free(parsed);
    free(copy);
    return fd;
}

static inline bool gw_receive_some(int fd)
{
    char bytes[1 << 16];
    ssize_t len;
    while ((len = recv(fd, bytes, sizeof bytes, MSG_DONTWAIT)) > 0) dsdn_text_put(&gw.got, bytes, (size_t)len);
    return !len || errno != EAGAIN;
}

/* Reads to the end of the connection, and returns the status. */
static inline int gw_close(int fd)
{
    dsdn_text_clear(&gw.got);
    GW_UNTIL(gw_receive_some(fd));
    close(fd);
    const char *end = gw.got.len ? strstr(gw.got.bytes, "\r\n\r\n") : NULL;
    assert_non_null(end);
    gw.body = end + 4;
    gw.len = gw.got.len - (size_t)(gw.body - gw.got.bytes);
    return (int)strtol(gw.got.bytes + strlen("HTTP/1.1 "), NULL, 10);
}

static inline bool gw_has(const char *text)
{
    return strstr(gw.got.bytes, text) != NULL;
}

__attribute__((format(printf, 5, 6))) static inline void gw_ask(int line, int status, const char *text, struct dsdn_view body, const char *format, ...)
{
    char request[16384];
    va_list args;
    va_start(args, format);
    vsnprintf(request, sizeof request, format, args);
    va_end(args);
    int fd = gw_open(request, body.len);
    if (body.len) gw_send(fd, body);
    if (gw_close(fd) != status || !gw_has(text)) fail_msg("line %d: %s\nexpected %d with \"%s\", got\n%.2000s", line, request, status, text, gw.got.bytes);
}

/* These expect a status, and a text somewhere in the answer. */
#define ASK(status, text, ...)             gw_ask(__LINE__, status, text, bucket_key_of(""), __VA_ARGS__)
#define SEND(status, text, body, ...)      gw_ask(__LINE__, status, text, bucket_key_of(body), __VA_ARGS__)
#define SEND_VIEW(status, text, body, ...) gw_ask(__LINE__, status, text, body, __VA_ARGS__)

/* Copies what the last answer has between two texts, from *at on if `at` is not NULL.  False: there is none. */
static inline bool gw_between(const char **at, const char *before, const char *after, char *out, size_t cap)
{
    const char *from = strstr(at ? *at : gw.got.bytes, before), *to = from ? strstr(from += strlen(before), after) : NULL;
    if (!to) return false;
    snprintf(out, cap, "%.*s", (int)(to - from), from);
    if (at) *at = to;
    return true;
}

static inline void expect_body(struct dsdn_view bytes)
{
    assert_int_equal(gw.len, bytes.len);
    assert_true(!memcmp(gw.body, bytes.bytes, bytes.len));
}

static inline uint64_t stored_bytes(void)
{
    uint64_t bytes;
    side_flush(&rig.sides[0]);
    fake_pack_cnt(rig.net, NULL, &bytes);
    return bytes;
}

static inline void start_upload(const char *key, const char *headers, char id[GW_CAP])
{
    ASK(200, "x-dsdn-durability", "POST /test/%s?uploads%s", key, headers);
    assert_true(gw_between(NULL, "<UploadId>", "<", id, GW_CAP));
}

static inline void list_part(char *list, int number)
{
    char etag[GW_CAP];
    assert_true(gw_between(NULL, "ETag: ", "\r", etag, sizeof etag) || gw_between(NULL, "<ETag>", "<", etag, sizeof etag));
    if (!*list) strcpy(list, "<CompleteMultipartUpload></CompleteMultipartUpload>");
    sprintf(strrchr(list, '<'), "<Part><PartNumber>%d</PartNumber><ETag>%s</ETag></Part></CompleteMultipartUpload>", number, etag);
}

#endif

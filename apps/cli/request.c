#include "apps/cli/request.h"

#include "apps/cli/stream.h"
#include "log/typed.h"
#include "net/clock.h"
#include "net/http.h"

#include <errno.h>

enum {
    TIMEOUT_MS = 60000,
    STARTING_MS = 1000, /* a coordinator that was started a moment ago does not listen yet */
    POLL_MS = 50
};

static int await_answer(struct dsdn_http *http, const struct dsdn_http_call *call, struct dsdn_http_answer *a, struct dsdn_error *error)
{
    int rc = DSDN_OK;
    while (!rc && !dsdn_http_done(call, a)) {
        if (dsdn_http_silent_ms(call) > TIMEOUT_MS) {
            *a = (struct dsdn_http_answer){.end = DSDN_HTTP_TIMEOUT, .detail = ""};
            break;
        }
        rc = dsdn_http_run(http, POLL_MS, error);
    }
    return rc;
}

static bool load_line(struct dsdn_view text, const struct wanted_line *wanted, struct dsdn_json_document *json)
{
    struct dsdn_view found = {NULL, 0};
    for (size_t at = 0, len; at < text.len && (wanted->last || !found.len); at += len + 1) {
        const uint8_t *end = memchr(text.bytes + at, '\n', text.len - at);
        len = end ? (size_t)(end - text.bytes) - at : text.len - at;
        if (dsdn_json_load(json, text.bytes + at, len, NULL)) return false;
        if (json_object_get(json->root, wanted->member)) found = (struct dsdn_view){text.bytes + at, len};
        dsdn_json_unload(json);
    }
    return found.len && !dsdn_json_load(json, found.bytes, found.len, NULL);
}

int response_take(const char *url, const struct wanted_line *wanted, const struct dsdn_http_answer *a, struct response *r,
                  struct dsdn_error *error)
{
    if (a->end != DSDN_HTTP_ANSWERED)
        return dsdn_fail(error, DSDN_E_IO, "no coordinator answers at %s: %s%s", url,
                         *a->detail ? a->detail : dsdn_http_end_text(a->end), dsdn_http_tls_advice(a));
    r->status = a->status;
    if (wanted && a->status == 200 ? load_line(a->body, wanted, &r->json)
                                   : a->body.len && !dsdn_json_load(&r->json, a->body.bytes, a->body.len, NULL))
        return DSDN_OK;
    r->json = (struct dsdn_json_document){.root = NULL};
    return dsdn_fail(error, DSDN_E_MALFORMED, "the server at %s is not a coordinator", url);
}

static int perform(const char *url, const char *path, struct dsdn_http_request request, struct response *r, struct dsdn_error *error)
{
    char whole[2048];
    struct dsdn_http *http = NULL;
    size_t len = strlen(url);
    while (len && url[len - 1] == '/') len--;
    if (snprintf(whole, sizeof whole, "%.*s%s", (int)len, url, path) >= (int)sizeof whole)
        return dsdn_fail(error, DSDN_E_USAGE, "the URL is too long");
    request.url = whole;
    int rc = dsdn_http_new(1, &http, error);
    for (uint64_t end_ms = clock_ticks() + STARTING_MS; !rc; clock_sleep(POLL_MS)) {
        struct dsdn_http_call *call;
        struct dsdn_http_answer answer;
        rc = dsdn_http_start(http, &request, &call, error);
        if (rc) break;
        rc = await_answer(http, call, &answer, error);
        bool again = !rc && answer.end == DSDN_HTTP_CONNECT && clock_ticks() < end_ms;
        if (!rc && request.stream && answer.end == DSDN_HTTP_ANSWERED && answer.status == 200)
            r->status = answer.status;
        else if (!rc && !again)
            rc = response_take(url, NULL, &answer, r, error);
        dsdn_http_end_call(http, call);
        if (!again) break;
    }
    if (http) dsdn_http_free(http);
    return rc;
}

int request_json(const char *url, const char *path, const struct dsdn_text *body, struct response *r, struct dsdn_error *error)
{
    struct dsdn_http_request request = {.timeout_ms = TIMEOUT_MS, .get = !body};
    *r = (struct response){.status = 0};
    if (body) request.body = (struct dsdn_view){(const uint8_t *)body->bytes, body->len};
    return perform(url, path, request, r, error);
}

struct download {
    struct stream out;
    int write_errno; /* 0: no write has failed */
};

static bool write_piece(void *self, const uint8_t *bytes, size_t len)
{
    struct download *d = self;
    if (fwrite(bytes, 1, len, d->out.file) == len) return true;
    d->write_errno = errno;
    return false;
}

int request_file(const char *url, const char *path, const char *file, struct response *r, struct dsdn_error *error)
{
    struct download d = {.write_errno = 0};
    struct dsdn_http_request request = {.timeout_ms = INT32_MAX, .get = true, .stream = write_piece, .self = &d};
    *r = (struct response){.status = 0};
    int rc = stream_open(&d.out, file, error);
    if (!rc) rc = perform(url, path, request, r, error);
    if (d.write_errno) rc = dsdn_fail_errno(error, d.write_errno, "cannot write %s", file);
    if (rc || r->status == 200) return stream_close(&d.out, rc, error);
    (void)stream_close(&d.out, DSDN_E_NOT_FOUND, NULL); /* discards the file */
    return DSDN_OK;
}

void response_free(struct response *r)
{
    if (r->json.root) dsdn_json_unload(&r->json);
    *r = (struct response){.status = 0};
}

const char *response_text(const struct response *r, const char *object, const char *name)
{
    return json_string_value(json_object_get(object ? json_object_get(r->json.root, object) : r->json.root, name));
}

int response_error(const struct response *r, struct dsdn_error *error)
{
    const char *code = response_text(r, NULL, "code"), *en = response_text(r, NULL, "message_en"),
               *id = response_text(r, NULL, "message_id"), *detail = response_text(r, NULL, "detail");
    char text[512];
    if (r->status == 404 && !en) /* the server has no such route */
        return dsdn_fail(error, DSDN_E_NOT_FOUND, "only a coordinator that runs as `dsdn-coordinator serve` answers this");
    if (!en) en = response_text(r, NULL, "message");
    (void)snprintf(text, sizeof text, "%s: %s%s%s%s%s%s", code ? code : "HTTP", en ? en : "rejected", detail ? " (" : "",
                   detail ? detail : "", detail ? ")" : "", id ? " / " : "", id ? id : "");
    dsdn_shown(text, strlen(text));
    return dsdn_fail(error,
                     r->status == 400                       ? DSDN_E_USAGE
                     : r->status == 403 || r->status == 409 ? DSDN_E_AUTHORITY
                     : r->status == 404                     ? DSDN_E_NOT_FOUND
                                                            : DSDN_E_IO,
                     "%s", text);
}

#include "net/http.h"

#include "log/array.h"
#include "log/typed.h"
#include "net/url.h"

#include <arpa/inet.h>
#include <curl/curl.h>
#include <glob.h>
#include <limits.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <strings.h>
#include <time.h>
#include <unistd.h>

#define CONNECT_TIMEOUT_MS 10000

enum { SENT_AT_ONCE = 64 << 10 /* by libcurl */, SENDS_A_RUN = 64 };

struct dsdn_http {
    CURLM *multi;
    uint64_t read_ms; /* when the sockets were last read */
    uint32_t large_cnt; /* calls whose body has more than SENT_AT_ONCE bytes */
};

struct dsdn_http_call {
    const struct dsdn_http *http;
    CURL *easy;
    struct curl_slist *headers;
    uint8_t *bytes; /* of the answer */
    size_t len, cap, max;
    bool (*stream)(void *self, const uint8_t *bytes, size_t len);
    void *self;
    enum dsdn_http_end refused; /* why the answer was not taken: TOO_LARGE, NO_MEMORY, DROPPED, BAD_PACKING; else ANSWERED */
    bool done, streaming, is_large;
    uint64_t from, unwanted; /* the offset that was asked for, and how many bytes before it are still to come */
    uint64_t moved_ms; /* when it got its connection, or DSDN_HTTP_PROGRESS more bytes; 0: it has no connection yet */
    struct dsdn_http_answer answer;
    char why[CURL_ERROR_SIZE];
};

const char *dsdn_http_end_name(enum dsdn_http_end end)
{
    static const char *const names[] = {
#define X(number, name, text) [number] = #name,
        DSDN_HTTP_END_LIST(X)
#undef X
    };
    return (unsigned)end < DSDN_HTTP_END_CNT ? names[end] : "?";
}

const char *dsdn_http_end_text(enum dsdn_http_end end)
{
    static const char *const texts[] = {
#define X(number, name, text) [number] = text,
        DSDN_HTTP_END_LIST(X)
#undef X
    };
    return (unsigned)end < DSDN_HTTP_END_CNT ? texts[end] : "?";
}

/* The file with the certificate authorities of this machine, or NULL. */
static const char *host_authorities(void)
{
    static const char *const files[] = {
        "/etc/ssl/certs/ca-certificates.crt",                /* Debian, Ubuntu, Arch, NixOS */
        "/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem", /* Fedora, RHEL */
        "/etc/pki/tls/certs/ca-bundle.crt",                  /* their older name */
        "/etc/ssl/ca-bundle.pem",                            /* SUSE */
        "/etc/ssl/cert.pem",                                 /* OpenSSL's own name */
    };
    for (size_t i = 0; i < sizeof files / sizeof *files; i++)
        if (access(files[i], R_OK) == 0) return files[i];
    return NULL;
}

const char *dsdn_http_tls_advice(const struct dsdn_http_answer *answer)
{
    if (answer->end != DSDN_HTTP_TLS || !answer->detail) return "";
    if (strstr(answer->detail, "trust anchors")) /* a newer libcurl gives up before it has heard from the server */
        return "; no authorities can be read: install ca-certificates or use --ca-file; if the port does not use TLS, write http://";
    if (strstr(answer->detail, "wrong version number")) return "; the port does not use TLS: write http://";
    /* A plain HTTP server answers the handshake or closes the connection, depending on the handshake's random bytes. */
    if (strstr(answer->detail, "SSL_ERROR_SYSCALL") || strstr(answer->detail, "unexpected eof") || strstr(answer->detail, "reset"))
        return "; the server closed the connection during the handshake; if the port does not use TLS, write http://";
    if (strstr(answer->detail, "self") || strstr(answer->detail, "issuer"))
        return host_authorities() ? "; for a private certificate, name its authority with --ca-file or SSL_CERT_FILE"
                                  : "; for a private certificate, name its authority with --ca-file; else install ca-certificates";
    return "";
}

/* ---- start and end of everything ---------------------------------------------------------------- */

static CURLcode global_code;

static void global_start(void)
{
    global_code = curl_global_init(CURL_GLOBAL_DEFAULT);
}

int dsdn_http_new(uint32_t connections, struct dsdn_http **http, struct dsdn_error *error)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    *http = NULL;
    if (!connections) connections = DSDN_HTTP_CONNECTIONS;
    if (connections > DSDN_HTTP_CONNECTIONS_MAX)
        return dsdn_fail(error, DSDN_E_USAGE, "at most %u connections to a host", DSDN_HTTP_CONNECTIONS_MAX);
    pthread_once(&once, global_start);
    struct dsdn_http *h = calloc(1, sizeof *h);
    if (h && !global_code) h->multi = curl_multi_init();
    if (!h || !h->multi) {
        free(h);
        return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for connections");
    }
    curl_multi_setopt(h->multi, CURLMOPT_MAX_HOST_CONNECTIONS, (long)connections);
    curl_multi_setopt(h->multi, CURLMOPT_MAXCONNECTS, 4L * (long)connections);
    curl_multi_setopt(h->multi, CURLMOPT_PIPELINING, (long)CURLPIPE_NOTHING);
    *http = h;
    return DSDN_OK;
}

void dsdn_http_free(struct dsdn_http *http)
{
    if (!http) return;
    curl_multi_cleanup(http->multi);
    free(http);
}

int dsdn_http_check(const char *text, struct dsdn_error *error)
{
    const char *what = NULL;
    struct dsdn_url url;
    if (!dsdn_url_parse(text, &url))
        what = "invalid URL; use the form http://localhost:26658";
    else if (strcmp(url.scheme, "http") != 0 && strcmp(url.scheme, "https") != 0)
        what = "the URL must start with http:// or https://";
    else if (url.has_user || url.has_query || url.has_fragment)
        what = "the URL must not contain a user, password or query; pass a token in a file or the environment";
    return what ? dsdn_fail(error, DSDN_E_USAGE, "%s", what) : DSDN_OK; /* the text may hold a secret */
}

void dsdn_http_shown(const char *text, char *out, size_t cap)
{
    struct dsdn_url url;
    if (dsdn_url_parse(text, &url))
        snprintf(out, cap, "%s://%s%s%s", url.scheme, url.host, url.port, dsdn_url_is_origin(&url) ? "" : "/...");
    else
        snprintf(out, cap, "%s", *text ? "an invalid URL" : "");
}

static bool is_https(const char *url)
{
    return strncasecmp(url, "https://", 8) == 0;
}

static bool is_loopback(const char *text)
{
    struct dsdn_url url;
    struct in_addr address;
    return dsdn_url_parse(text, &url) && (strcasecmp(url.host, "localhost") == 0 || strcmp(url.host, "[::1]") == 0 ||
                                          (inet_pton(AF_INET, url.host, &address) == 1 && ntohl(address.s_addr) >> 24 == 127));
}

bool dsdn_http_exposed(const char *url)
{
    return !is_https(url) && !is_loopback(url);
}

/* libcurl knows only the file of the distribution that built it, and the portable archive takes it to others.  On a machine without
 * any file, the missing one would also keep libcurl from using the directory of authorities.  Not every libcurl lets the setting be
 * cleared, so a file of that directory stands in. */
static CURLcode use_host_authorities(CURL *curl, const char *dir)
{
    char *built_in = NULL, pattern[PATH_MAX];
    glob_t hashed = {0};
    CURLcode code = curl_easy_getinfo(curl, CURLINFO_CAINFO, &built_in);
    if (code || !built_in || access(built_in, R_OK) == 0) return code;
    const char *file = host_authorities();
    if (!file && dir && *dir && *dir != ':' && !strpbrk(dir, "*?[\\")) {
        (void)snprintf(pattern, sizeof pattern, "%.*s/????????.0", (int)strcspn(dir, ":"), dir);
        (void)glob(pattern, 0, NULL, &hashed); /* a failure finds none */
        for (size_t i = 0; !file && i < hashed.gl_pathc; i++)
            if (access(hashed.gl_pathv[i], R_OK) == 0) file = hashed.gl_pathv[i];
    }
    code = curl_easy_setopt(curl, CURLOPT_CAINFO, file);
    if (!code) code = curl_easy_setopt(curl, CURLOPT_PROXY_CAINFO, file);
    globfree(&hashed);
    return code;
}

bool dsdn_http_configure(void *curl, const char *url)
{
    const char *file = getenv("SSL_CERT_FILE"), *dir = getenv("SSL_CERT_DIR");
    CURLcode code = curl_easy_setopt(curl, CURLOPT_URL, url);
    if (!code) code = curl_easy_setopt(curl, CURLOPT_PROTOCOLS_STR, "http,https");
    if (!code) code = curl_easy_setopt(curl, CURLOPT_USERAGENT, "dsdn/" DSDN_VERSION);
    if (!code && (!is_https(url) || is_loopback(url))) code = curl_easy_setopt(curl, CURLOPT_PROXY, "");
    if (code || !is_https(url)) return !code;
    code = curl_easy_setopt(curl, CURLOPT_SSLVERSION, (long)CURL_SSLVERSION_TLSv1_2);
    if (!code) code = use_host_authorities(curl, dir);
    if (!code && file && *file) code = curl_easy_setopt(curl, CURLOPT_CAINFO, file);
    if (!code && dir && *dir) code = curl_easy_setopt(curl, CURLOPT_CAPATH, dir);
    return !code;
}

/* ---- one call ----------------------------------------------------------------------------------- */

static uint64_t now_ms(void)
{
    struct timespec t;
    clock_gettime(CLOCK_MONOTONIC, &t);
    return (uint64_t)t.tv_sec * 1000 + (uint64_t)t.tv_nsec / 1000000;
}

static int connected(void *self, char *remote, char *local, int remote_port, int local_port)
{
    struct dsdn_http_call *c = self;
    (void)remote, (void)local, (void)remote_port, (void)local_port;
    c->moved_ms = now_ms();
    return CURL_PREREQFUNC_OK;
}

bool dsdn_http_is_partial(const struct dsdn_http_call *call)
{
    long status = 0;
    return (call->from || call->stream) && !curl_easy_getinfo(call->easy, CURLINFO_RESPONSE_CODE, &status) && status == 206;
}

const char *dsdn_http_header(const struct dsdn_http_call *call, const char *name)
{
    struct curl_header *header;
    return curl_easy_header(call->easy, name, 0, CURLH_HEADER, -1, &header) ? "" : header->value;
}

/* A cache may begin a range earlier than was asked, at one of its blocks.  A range that begins later is of no use. */
static bool pass_on(struct dsdn_http_call *c, const uint8_t *bytes, size_t len)
{
    if (!c->streaming && dsdn_http_is_partial(c)) {
        const char *range = dsdn_http_header(c, "Content-Range");
        const uint64_t first = strncasecmp(range, "bytes ", 6) == 0 ? strtoull(range + 6, NULL, 10) : c->from;
        if (first > c->from) return false;
        c->unwanted = c->from - first;
    }
    c->streaming = true;
    const size_t skipped = c->unwanted < len ? (size_t)c->unwanted : len;
    c->unwanted -= skipped;
    return skipped == len || c->stream(c->self, bytes + skipped, len - skipped);
}

static size_t take(char *bytes, size_t size, size_t cnt, void *self)
{
    struct dsdn_http_call *c = self;
    size_t len = size * cnt;
    long status = 0;
    if (c->stream && !curl_easy_getinfo(c->easy, CURLINFO_RESPONSE_CODE, &status) && (status == 200 || dsdn_http_is_partial(c))) {
        c->moved_ms = now_ms();
        if (pass_on(c, (const uint8_t *)bytes, len)) return len;
        c->refused = DSDN_HTTP_DROPPED;
        return CURL_WRITEFUNC_ERROR;
    }
    if (len > c->max - c->len) {
        c->refused = DSDN_HTTP_TOO_LARGE;
        return CURL_WRITEFUNC_ERROR;
    }
    if (!ARRAY_RESERVE_UP_TO(c->bytes, c->cap, c->len + len, c->max)) {
        c->refused = DSDN_HTTP_NO_MEMORY;
        return CURL_WRITEFUNC_ERROR;
    }
    if (len) memcpy(c->bytes + c->len, bytes, len);
    if ((c->len + len) / DSDN_HTTP_PROGRESS > c->len / DSDN_HTTP_PROGRESS) c->moved_ms = now_ms();
    c->len += len;
    return len;
}

/* Compression within compression is refused: its inner layer could take any time without yielding a byte to count. */
static size_t take_header(char *line, size_t size, size_t cnt, void *self)
{
    static const char name[] = "Content-Encoding:";
    struct dsdn_http_call *c = self;
    const size_t len = size * cnt;
    if (len < sizeof name || strncasecmp(line, name, sizeof name - 1) != 0) return len;
    if (c->answer.packed || memchr(line, ',', len)) {
        c->refused = DSDN_HTTP_BAD_PACKING;
        return CURL_WRITEFUNC_ERROR;
    }
    size_t at = sizeof name - 1;
    while (at < len && (unsigned char)line[at] <= ' ') at++;
    c->answer.packed = at < len && (len - at < 8 || strncasecmp(line + at, "identity", 8) != 0);
    return len;
}

static CURLcode set_coding(struct dsdn_http_call *c, enum dsdn_http_coding coding)
{
    c->answer.coding = coding;
    if (coding == DSDN_HTTP_AS_SENT) return CURLE_OK;
    const char *accepted = coding == DSDN_HTTP_PLAIN ? "identity" : "";
    CURLcode code = curl_easy_setopt(c->easy, CURLOPT_ACCEPT_ENCODING, accepted);
    if (!code) code = curl_easy_setopt(c->easy, CURLOPT_HEADERFUNCTION, take_header);
    return code ? code : curl_easy_setopt(c->easy, CURLOPT_HEADERDATA, c);
}

static bool add_header(struct curl_slist **list, const char *line)
{
    struct curl_slist *longer = curl_slist_append(*list, line);
    if (longer) *list = longer;
    return longer != NULL;
}

static CURLcode set_options(struct dsdn_http_call *c, const struct dsdn_http_request *r)
{
    const struct {
        CURLoption option;
        long value;
    } numbers[] = {{CURLOPT_POST, 1},
                   {CURLOPT_NOSIGNAL, 1},
                   {CURLOPT_FOLLOWLOCATION, 0},
                   {CURLOPT_HTTP_VERSION, CURL_HTTP_VERSION_1_1},
                   {CURLOPT_TIMEOUT_MS, (long)r->timeout_ms},
                   {CURLOPT_CONNECTTIMEOUT_MS,
                    r->timeout_ms < CONNECT_TIMEOUT_MS ? (long)r->timeout_ms : CONNECT_TIMEOUT_MS},
                   {CURLOPT_TCP_KEEPALIVE, 1},
                   {CURLOPT_FRESH_CONNECT, r->once},
                   {CURLOPT_FORBID_REUSE, r->once},
                   {CURLOPT_BUFFERSIZE, c->max < 1u << 20 ? 64 << 10 : 120 << 10}}; /* from 128 KiB on, malloc maps pages */
    CURLcode code = dsdn_http_configure(c->easy, r->url) ? CURLE_OK : CURLE_OUT_OF_MEMORY;
    for (size_t i = 0; !code && i < sizeof numbers / sizeof *numbers; i++)
        code = curl_easy_setopt(c->easy, numbers[i].option, numbers[i].value);
    if (!code) code = curl_easy_setopt(c->easy, CURLOPT_ERRORBUFFER, c->why);
    if (!code) code = curl_easy_setopt(c->easy, CURLOPT_PREREQFUNCTION, connected);
    if (!code) code = curl_easy_setopt(c->easy, CURLOPT_PREREQDATA, c);
    if (!code) code = curl_easy_setopt(c->easy, CURLOPT_HTTPHEADER, c->headers);
    if (!code) code = curl_easy_setopt(c->easy, CURLOPT_POSTFIELDSIZE_LARGE, (curl_off_t)r->body.len);
    if (!code) code = curl_easy_setopt(c->easy, CURLOPT_POSTFIELDS, r->body.bytes);
    if (!code && r->get) code = curl_easy_setopt(c->easy, CURLOPT_HTTPGET, 1L);
    if (!code) code = set_coding(c, r->coding);
    if (!code && c->from) {
        char range[24];
        (void)snprintf(range, sizeof range, "%llu-", (unsigned long long)r->from);
        code = curl_easy_setopt(c->easy, CURLOPT_RANGE, range);
    }
    if (!code && !c->stream) code = curl_easy_setopt(c->easy, CURLOPT_MAXFILESIZE_LARGE, (curl_off_t)c->max);
    if (!code) code = curl_easy_setopt(c->easy, CURLOPT_WRITEFUNCTION, take);
    if (!code) code = curl_easy_setopt(c->easy, CURLOPT_WRITEDATA, c);
    if (!code) code = curl_easy_setopt(c->easy, CURLOPT_PRIVATE, c);
    return code;
}

static void release(struct dsdn_http_call *c)
{
    if (c->easy) curl_easy_cleanup(c->easy);
    curl_slist_free_all(c->headers);
    free(c->bytes);
    free(c);
}

int dsdn_http_start(struct dsdn_http *http, const struct dsdn_http_request *request,
                    struct dsdn_http_call **call, struct dsdn_error *error)
{
    *call = NULL;
    struct dsdn_http_call *c = calloc(1, sizeof *c);
    if (!c) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for a request");
    c->http = http;
    c->stream = request->stream;
    c->self = request->self;
    c->from = request->from;
    c->max = request->answer_max ? request->answer_max : DSDN_HTTP_BODY_MAX;
    c->easy = curl_easy_init();
    /* "Expect" empty: no round trip before a body */
    if (!c->easy || !add_header(&c->headers, request->binary ? "Content-Type: application/octet-stream"
                                                                   : "Content-Type: application/json") ||
        !add_header(&c->headers, "Expect:") ||
        (request->fresh && !add_header(&c->headers, "Cache-Control: no-cache")) ||
        (request->authorization && !add_header(&c->headers, request->authorization)) ||
        (request->header && !add_header(&c->headers, request->header)) ||
        set_options(c, request) || curl_multi_add_handle(http->multi, c->easy)) {
        release(c);
        return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for a request");
    }
    c->is_large = request->body.len > SENT_AT_ONCE;
    http->large_cnt += c->is_large;
    *call = c;
    return DSDN_OK;
}

static enum dsdn_http_end end_of(const struct dsdn_http_call *c, CURLcode code)
{
    static const struct {
        CURLcode code;
        enum dsdn_http_end end;
    } ends[] = {{CURLE_OK, DSDN_HTTP_ANSWERED},
                {CURLE_COULDNT_RESOLVE_HOST, DSDN_HTTP_RESOLVE},
                {CURLE_COULDNT_RESOLVE_PROXY, DSDN_HTTP_CONNECT},
                {CURLE_COULDNT_CONNECT, DSDN_HTTP_CONNECT},
                {CURLE_OPERATION_TIMEDOUT, DSDN_HTTP_TIMEOUT},
                {CURLE_SEND_ERROR, DSDN_HTTP_DROPPED},
                {CURLE_RECV_ERROR, DSDN_HTTP_DROPPED},
                {CURLE_PARTIAL_FILE, DSDN_HTTP_DROPPED},
                {CURLE_GOT_NOTHING, DSDN_HTTP_DROPPED},
                {CURLE_FILESIZE_EXCEEDED, DSDN_HTTP_TOO_LARGE},
                {CURLE_OUT_OF_MEMORY, DSDN_HTTP_NO_MEMORY},
                {CURLE_SSL_CONNECT_ERROR, DSDN_HTTP_TLS},
                {CURLE_PEER_FAILED_VERIFICATION, DSDN_HTTP_TLS},
                {CURLE_SSL_CERTPROBLEM, DSDN_HTTP_TLS},
                {CURLE_SSL_CIPHER, DSDN_HTTP_TLS},
                {CURLE_SSL_CACERT_BADFILE, DSDN_HTTP_TLS},
                {CURLE_SSL_ISSUER_ERROR, DSDN_HTTP_TLS},
                {CURLE_SSL_INVALIDCERTSTATUS, DSDN_HTTP_TLS}};
    if (c->refused) return c->refused;
    for (size_t i = 0; i < sizeof ends / sizeof *ends; i++)
        if (ends[i].code == code) return ends[i].end;
    return c->answer.packed ? DSDN_HTTP_BAD_PACKING : DSDN_HTTP_PROTOCOL;
}

static void finish(struct dsdn_http *http, struct dsdn_http_call *c, CURLcode code)
{
    curl_off_t microseconds = 0, sending = 0, retry_after = 0;
    c->done = true;
    c->answer.end = end_of(c, code);
    if (c->answer.end == DSDN_HTTP_TOO_LARGE && c->answer.packed) c->answer.end = DSDN_HTTP_UNPACKS_TOO_LARGE;
    curl_easy_getinfo(c->easy, CURLINFO_PRETRANSFER_TIME_T, &sending);
    if (c->answer.end == DSDN_HTTP_TIMEOUT && !sending) c->answer.end = DSDN_HTTP_CONNECT;
    curl_easy_getinfo(c->easy, CURLINFO_RESPONSE_CODE, &c->answer.status);
    curl_easy_getinfo(c->easy, CURLINFO_REDIRECT_URL, &c->answer.location);
    curl_easy_getinfo(c->easy, CURLINFO_TOTAL_TIME_T, &microseconds);
    c->answer.microseconds = (uint64_t)microseconds;
    curl_easy_getinfo(c->easy, CURLINFO_RETRY_AFTER, &retry_after);
    c->answer.retry_after_s = retry_after < 0 ? 0 : retry_after < UINT32_MAX ? (uint32_t)retry_after : UINT32_MAX;
    c->answer.received = c->len;
    c->why[dsdn_shown(c->why, strlen(c->why))] = 0; /* it may quote the certificate */
    c->answer.detail = c->answer.end == DSDN_HTTP_TLS ? c->why : "";
    if (c->answer.end == DSDN_HTTP_ANSWERED) c->answer.body = (struct dsdn_view){c->bytes, c->len};
    curl_multi_remove_handle(http->multi, c->easy);
}

/* Whether a call ended. */
static bool collect(struct dsdn_http *http)
{
    bool any = false;
    int left;
    for (CURLMsg *message; (message = curl_multi_info_read(http->multi, &left));) {
        struct dsdn_http_call *c = NULL;
        if (message->msg != CURLMSG_DONE) continue;
        CURLcode code = message->data.result; /* the message goes with the handle */
        curl_easy_getinfo(message->easy_handle, CURLINFO_PRIVATE, &c);
        finish(http, c, code);
        any = true;
    }
    return any;
}

/* A large body fills its socket.  Otherwise a caller that comes every 20 ms would send 3 MB a second on any line. */
static CURLMcode perform(struct dsdn_http *http)
{
    int running, ready = 0;
    http->read_ms = now_ms();
    CURLMcode code = curl_multi_perform(http->multi, &running);
    for (int i = 1; !code && running && http->large_cnt && i < SENDS_A_RUN; i++) {
        code = curl_multi_wait(http->multi, NULL, 0, 0, &ready);
        if (code || !ready) break;
        code = curl_multi_perform(http->multi, &running);
    }
    return code;
}

int dsdn_http_run(struct dsdn_http *http, uint32_t timeout_ms, struct dsdn_error *error)
{
    CURLMcode code = perform(http);
    if (!code && !collect(http) && timeout_ms) {
        code =
            curl_multi_poll(http->multi, NULL, 0, timeout_ms < INT32_MAX ? (int)timeout_ms : INT32_MAX, NULL);
        if (!code) code = perform(http);
        (void)collect(http);
    }
    if (!code) return DSDN_OK;
    return dsdn_fail(error, code == CURLM_OUT_OF_MEMORY ? DSDN_E_NO_MEMORY : DSDN_E_IO, "connections: %s",
                     curl_multi_strerror(code));
}

bool dsdn_http_done(const struct dsdn_http_call *call, struct dsdn_http_answer *answer)
{
    if (call->done) *answer = call->answer;
    return call->done;
}

uint64_t dsdn_http_silent_ms(const struct dsdn_http_call *call)
{
    uint64_t read_ms = call->http->read_ms;
    return call->moved_ms && !call->done && read_ms > call->moved_ms ? read_ms - call->moved_ms : 0;
}

void dsdn_http_end_call(struct dsdn_http *http, struct dsdn_http_call *call)
{
    if (!call) return;
    http->large_cnt -= call->is_large;
    if (!call->done) curl_multi_remove_handle(http->multi, call->easy);
    release(call);
}

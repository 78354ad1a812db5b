/* server.c: the playground's routes, and who may use them. */
#include "products/compute/client/playground/task.h"

#include "client/describe.h"
#include "log/io.h"
#include "log/json_value.h"
#include "net/loop.h"
#include "net/server/server.h"

#include <errno.h>
#include <sodium.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

enum { TOKEN_BYTES = 16, BODY_MAX = 4 << 20, FILE_MAX = 16 << 20, PATH_CAP = 4200 };
#define JAVASCRIPT "text/javascript; charset=utf-8"

/* The build makes these of page/. */
extern const char playground_index_html[], playground_style_css[], playground_main_js[], playground_editor_js[];

struct playground {
    const struct playground_options *options;
    struct dsdn_server *server;
    char token[2 * TOKEN_BYTES + 1];
    struct task task;
    struct dsdn_request *reader; /* gets the task's output */
};

/* ---- access ---- */

/* Another name that resolves to this machine belongs to somebody else's page. */
static bool is_own_host(const struct playground *p, const char *host)
{
    char address[32], name[32];
    snprintf(address, sizeof address, "127.0.0.1:%u", dsdn_server_port(p->server));
    snprintf(name, sizeof name, "localhost:%u", dsdn_server_port(p->server));
    return host && (strcmp(host, address) == 0 || strcmp(host, name) == 0);
}

static bool admit(void *self, struct dsdn_request *r)
{
    const struct playground *p = self;
    const char *host = dsdn_request_header(r, "Host"), *origin = dsdn_request_header(r, "Origin");
    const char *given = dsdn_request_header(r, "Authorization");
    char expected[64];
    size_t len = (size_t)snprintf(expected, sizeof expected, "Bearer %s", p->token);
    dsdn_answer_header(r, "Content-Security-Policy",
                       "default-src 'none'; script-src 'self' 'wasm-unsafe-eval'; worker-src blob:; style-src 'self'; "
                       "connect-src 'self'; img-src data:; base-uri 'none'; form-action 'none'; frame-ancestors 'none'");
    dsdn_answer_header(r, "X-Content-Type-Options", "nosniff");
    dsdn_answer_header(r, "Cache-Control", "no-store");
    if (!is_own_host(p, host))
        dsdn_answer_error(r, 403, "WRONG_HOST", "the playground answers only at 127.0.0.1 and localhost, with its own port");
    else if (origin && (strncmp(origin, "http://", 7) != 0 || strcmp(origin + 7, host) != 0))
        dsdn_answer_error(r, 403, "WRONG_ORIGIN", "only the playground's own page may send requests");
    else if (strncmp(r->route->path, "/api/", 5) == 0 && (!given || strlen(given) != len || sodium_memcmp(given, expected, len) != 0))
        dsdn_answer_error(r, 403, "WRONG_TOKEN", "the token is missing or old; open the address that `dsdn dev status` prints");
    else
        return true;
    return false;
}

/* ---- files ---- */

static void on_page(void *self, struct dsdn_request *r)
{
    static const struct {
        const char *name, *type, *text;
    } files[] = {{"", "text/html; charset=utf-8", playground_index_html},
                 {"style.css", "text/css; charset=utf-8", playground_style_css},
                 {"main.js", JAVASCRIPT, playground_main_js},
                 {"editor.js", JAVASCRIPT, playground_editor_js}};
    (void)self;
    for (size_t i = 0; i < sizeof files / sizeof *files; i++) {
        if (strcmp(files[i].name, r->values[0].text) != 0) continue;
        dsdn_answer(r, 200, files[i].type, files[i].text, strlen(files[i].text));
        return;
    }
    dsdn_answer_error(r, 404, "NOT_FOUND", "no such file");
}

/* The verifier is an optional part of an installation, or of a build directory. */
static bool find_verifier(const struct playground *p, const char *name, char path[PATH_CAP])
{
    static const char *const folders[] = {"share/dsdn/verifier", "verifier/dist"};
    for (size_t i = 0; i < sizeof folders / sizeof *folders; i++)
        if (snprintf(path, PATH_CAP, "%s/../%s/%s", p->options->bin, folders[i], name) < PATH_CAP && access(path, R_OK) == 0) return true;
    return false;
}

static void on_verifier(void *self, struct dsdn_request *r)
{
    const char *name = strrchr(r->route->path, '/') + 1;
    char path[PATH_CAP];
    uint8_t *bytes = NULL;
    size_t len;
    if (!find_verifier(self, name, path) || dsdn_io_read_file(&dsdn_io_system, path, FILE_MAX, &bytes, &len, NULL))
        dsdn_answer_error(r, 404, "NOT_FOUND", "this installation has no verifier for browsers");
    else
        dsdn_answer(r, 200, strstr(name, ".wasm") ? "application/wasm" : JAVASCRIPT, bytes, len);
    free(bytes);
}

static void on_setup(void *self, struct dsdn_request *r)
{
    char path[PATH_CAP];
    struct dsdn_text t;
    dsdn_text_init(&t, FILE_MAX, 0);
    dsdn_text_open(&t, '{');
    languages_describe(&t);
    client_describe_bool(&t, "verifier", find_verifier(self, "verifier.wasm", path));
    dsdn_text_close(&t, '}');
    dsdn_answer_text(r, 200, "application/json", &t);
}

/* ---- tasks ---- */

/* The reader's response ends when it next asks for output. */
static bool end_task(struct playground *p)
{
    struct dsdn_request *reader = p->reader;
    p->reader = NULL;
    if (reader) dsdn_request_more(reader);
    return task_end(&p->task);
}

static void on_reader_gone(struct dsdn_request *r)
{
    struct playground *p = r->state;
    if (p->reader != r) return;
    p->reader = NULL;
    (void)task_end(&p->task);
}

static ssize_t read_task(struct dsdn_request *r, uint64_t at, char *out, size_t cap)
{
    struct playground *p = r->state;
    (void)at;
    if (p->reader != r) return DSDN_STREAM_END;
    ssize_t len = read(p->task.output, out, cap);
    if (len > 0) return len;
    if (len < 0 && (errno == EAGAIN || errno == EINTR)) return DSDN_STREAM_WAIT;
    p->reader = NULL;
    return task_end(&p->task) ? DSDN_STREAM_END : DSDN_STREAM_BREAK;
}

/* An export that was stopped must not look complete. */
static ssize_t read_export(struct dsdn_request *r, uint64_t at, char *out, size_t cap)
{
    const struct playground *p = r->state;
    return p->reader == r ? read_task(r, at, out, cap) : DSDN_STREAM_BREAK;
}

static void start_task(struct playground *p, struct dsdn_request *r, const struct task_program *program, const char *type)
{
    struct dsdn_error error = DSDN_ERROR_INIT;
    if (p->task.pid) {
        dsdn_answer_error(r, 409, "BUSY", "another program is being built or run, perhaps from another tab; try again when it has ended");
    } else if (task_start(&p->task, p->options, program, &error)) {
        dsdn_answer_error(r, 503, "IO", error.message);
    } else {
        p->reader = r;
        r->state = p;
        r->gone = on_reader_gone;
        dsdn_answer_stream(r, 200, type, DSDN_STREAM_OPEN, program ? read_task : read_export);
    }
}

/* The strings belong to the document. */
static int read_program(const json_t *root, struct task_program *program, struct dsdn_error *error)
{
    const json_t *arguments = json_object_get(root, "arguments");
    *program = (struct task_program){.language = languages_find(json_string_value(json_object_get(root, "language"))),
                                     .source = json_string_value(json_object_get(root, "source")),
                                     .input = json_string_value(json_object_get(root, "input")),
                                     .argument_cnt = json_array_size(arguments)};
    if (!program->language || !program->source || !program->input || !json_is_array(arguments))
        return dsdn_fail(error, DSDN_E_MALFORMED, "expected language (c, go or rust), source, input and arguments");
    if (strlen(program->source) > TASK_TEXT_MAX || strlen(program->input) > TASK_TEXT_MAX || program->argument_cnt > TASK_ARGUMENTS_MAX)
        return dsdn_fail(error, DSDN_E_TOO_LARGE, "the playground takes at most %d KiB of source, as much input, and %d arguments",
                         TASK_TEXT_MAX >> 10, TASK_ARGUMENTS_MAX);
    for (size_t i = 0; i < program->argument_cnt; i++) {
        program->arguments[i] = json_string_value(json_array_get(arguments, i));
        if (!program->arguments[i]) return dsdn_fail(error, DSDN_E_MALFORMED, "argument %zu is not a string", i + 1);
    }
    return DSDN_OK;
}

static void on_run(void *self, struct dsdn_request *r)
{
    struct dsdn_error error = DSDN_ERROR_INIT;
    struct dsdn_json_document document;
    struct task_program program;
    if (dsdn_json_load(&document, r->body ? r->body : (const uint8_t *)"", r->body_len, &error)) {
        dsdn_answer_error(r, 400, "MALFORMED", error.message);
        return;
    }
    int rc = read_program(document.root, &program, &error);
    if (rc)
        dsdn_answer_error(r, rc == DSDN_E_TOO_LARGE ? 413 : 400, rc == DSDN_E_TOO_LARGE ? "TOO_LARGE" : "MALFORMED", error.message);
    else
        start_task(self, r, &program, "application/x-ndjson");
    dsdn_json_unload(&document);
}

static void on_log(void *self, struct dsdn_request *r)
{
    start_task(self, r, NULL, "application/octet-stream");
}

static void on_stop(void *self, struct dsdn_request *r)
{
    (void)end_task(self);
    dsdn_answer(r, 204, NULL, "", 0);
}

static const struct dsdn_route routes[] = {
    {.method = "GET", .path = "/api/setup", .answer = on_setup},
    {.method = "POST", .path = "/api/run", .answer = on_run, .body_max = BODY_MAX},
    {.method = "POST", .path = "/api/stop", .answer = on_stop},
    {.method = "GET", .path = "/api/log", .answer = on_log},
    {.method = "GET", .path = "/verifier/index.js", .answer = on_verifier},
    {.method = "GET", .path = "/verifier/verifier.wasm", .answer = on_verifier},
    {.method = "GET", .path = "/{file}", .answer = on_page, .params = {{"file", DSDN_PARAM_REST}}},
    {.method = NULL}};

int playground_serve(const struct playground_options *options, struct dsdn_error *error)
{
    struct playground p = {.options = options};
    struct loop loop;
    uint8_t secret[TOKEN_BYTES];
    char url[128];
    if (mkdir(options->data, 0700) != 0 && errno != EEXIST) return dsdn_fail_errno(error, errno, "creating the directory %s", options->data);
    randombytes_buf(secret, sizeof secret);
    dsdn_hex_encode(secret, sizeof secret, p.token);
    int rc = loop_open(&loop, error);
    if (rc) return rc;
    const struct dsdn_server_options server = {
        .loop = &loop.uv, .host = "127.0.0.1", .port = options->port, .routes = routes, .self = &p, .connections_max = 64, .admit = admit};
    rc = dsdn_server_new(&server, &p.server, error);
    if (!rc) {
        loop_catch(&loop);
        snprintf(url, sizeof url, "http://127.0.0.1:%u/#%s", dsdn_server_port(p.server), p.token);
        options->ready(url);
        while (!loop.stopped) {
            loop_turn(&loop, true);
            if (loop.ticked && p.reader) dsdn_request_more(p.reader);
            loop.ticked = false;
        }
        (void)end_task(&p);
        dsdn_server_free(p.server);
    }
    loop_close(&loop);
    return rc;
}

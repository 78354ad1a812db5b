/* The bodies of the coordinator's POST routes.  Input: a letter, the route's path and its parameter, each on a line, and the body.
 * m: a mock network, r: a real one, s: a real one, and the body is a bundle, which is signed here and sent as the route takes it.
 * The linker replaces the server's side of a request and the clocks; the log, the state and the pool are real.
 *
 * Property: every request gets exactly one response, which is a JSON object and reports no fault of the coordinator. */
#include "tests/fuzz/directory.h"
#include "tests/fuzz/patch.h"

#include "log/json_value.h"
#include "net/clock.h"
#include "products/network/coordinator/api.h"
#include "tests/support/follow_util.h"

static struct net net;
static struct fol follower;
static struct disk disk; /* of the pool */
static struct coordinator coordinator;
static struct mock *mock;
static const struct dsdn_route *routes;
static unsigned responses, last_status;
static void (*timeout)(struct dsdn_request *r);

__typeof__(clock_time) __wrap_clock_time, __wrap_clock_ticks;
uint64_t __wrap_clock_time(void)
{
    return net.now * BLOCK_MS;
}

uint64_t __wrap_clock_ticks(void)
{
    return net.now * BLOCK_MS;
}

__typeof__(dsdn_answer_text) __wrap_dsdn_answer_text;
void __wrap_dsdn_answer_text(struct dsdn_request *r, unsigned status, const char *type, struct dsdn_text *text)
{
    struct dsdn_json_document document;
    (void)r, (void)type;
    CHECK(!text->failed);
    CHECK_OK(dsdn_json_load(&document, text->bytes, text->len, &error), &error);
    CHECK(json_is_object(document.root));
    dsdn_json_unload(&document);
    if (status >= 500) fprintf(stderr, "%.*s", (int)text->len, text->bytes);
    dsdn_text_free(text);
    last_status = status;
    responses++;
}

__typeof__(dsdn_answer_error) __wrap_dsdn_answer_error;
void __wrap_dsdn_answer_error(struct dsdn_request *r, unsigned status, const char *code, const char *message)
{
    (void)r;
    CHECK(code[0] && message[0]);
    last_status = status;
    responses++;
}

__typeof__(dsdn_request_after) __wrap_dsdn_request_after;
void __wrap_dsdn_request_after(struct dsdn_request *r, uint64_t ms, void (*then)(struct dsdn_request *r))
{
    (void)r, (void)ms;
    timeout = then;
}

/* This coordinator has no publisher to ask. */
bool __wrap_serve_takes_bundles(const struct sequencer *c);
bool __wrap_serve_takes_bundles(const struct sequencer *c)
{
    (void)c;
    return true;
}

__typeof__(dsdn_request_is_admin) __wrap_dsdn_request_is_admin;
bool __wrap_dsdn_request_is_admin(const struct dsdn_request *r)
{
    (void)r;
    return true;
}

/* A mock network makes up and hashes as many as 128 MiB for an object. */
__typeof__(mock_chunks) __wrap_mock_chunks, __real_mock_chunks;
void __wrap_mock_chunks(struct mock *m, const uint8_t object[32], uint64_t size, struct dsdn_text *t)
{
    __real_mock_chunks(m, object, size % 4096, t);
}

/* Returns the status, or 0 if there is no such route.  A blob for the mock DA layer would need a socket. */
static unsigned post(const char *path, const char *parameter, struct dsdn_view body)
{
    const struct dsdn_route *route = routes;
    while (route->method && (!route->body_max || strcmp(route->path, path) != 0)) route++;
    if (!route->method || (route->answer == api_da_post && coordinator.api->mock)) return 0;
    struct dsdn_request r = {.route = route, .values = {{.given = true, .text = parameter}}, .body_len = body.len};
    r.body = body.len ? fuzz_copy(body.bytes, body.len) : NULL;
    responses = 0;
    if (route->answer == serve_bundles)
        intake_request(&coordinator.seq.serve.queue, &r);
    else
        route->answer(&coordinator, &r);
    while (intake_judge(&coordinator.seq.serve.queue)) continue;
    while (timeout) {
        void (*then)(struct dsdn_request *r) = timeout;
        timeout = NULL;
        then(&r);
    }
    if (r.gone) r.gone(&r);
    free(r.body);
    CHECK(responses == 1 && last_status >= 200 && last_status < 500);
    return last_status;
}

static void empty_pool(void)
{
    const struct dsdn_pool_options options = {.io = &disk.io, .path = "pool", .catalogue = &dsdn_catalogue, .genesis = net.genesis.hash};
    dsdn_pool_close(coordinator.seq.pool);
    disk_free(&disk);
    disk_init(&disk);
    need(dsdn_pool_open(&options, &coordinator.seq.pool, &(struct dsdn_pool_report){0}, &error));
}

static void fill_from_pool(struct net *n)
{
    need(dsdn_pool_fill(coordinator.seq.pool, n->engine, clock_time(), DSDN_BATCH_MAX, 1000, n->builder, &(struct dsdn_pool_filled){0}, &error));
}

static void publish(void)
{
    int node = net_make(&net, &(struct net_batch){.parent = net.node_cnt - 1, .origin = net.now, .fill = fill_from_pool});
    net_block(&net, net.now + 1);
    net_post(&net, node, false);
    fol_read(&follower, net.now);
    empty_pool();
}

static void submit(const char *path, const char *body)
{
    CHECK(post(path, "", (struct dsdn_view){(const uint8_t *)body, strlen(body)}) == 202);
    publish();
}

static void tear_down(void)
{
    fol_close(&follower);
}

static void use_protocol_5(struct dsdn_ev_genesis_declared *genesis)
{
    genesis->version_major = 5;
}

/* Three nodes hold the object `file`. */
static void set_up(void)
{
    static const struct coordinator_api api = {.mock = true};
    static struct coordinator_options options = {.api = &api};
    static struct dsdn_lines lines;
    need(dsdn_sign_self_test(&error));
    dsdn_lines_init(&lines, false, DSDN_ERROR_LINE);
    net_amend = use_protocol_5;
    net_open(&net, true, NULL);
    fol_open(&follower, &net);
    CHECK(atexit(tear_down) == 0);
    options.host.data = directory_get();
    coordinator.seq.hooks = coordinator_hooks;
    coordinator.seq.options = &options;
    coordinator.seq.lines = &lines;
    coordinator.seq.follow = follower.f;
    coordinator.seq.genesis = net.genesis;
    coordinator.seq.serve.queue.sequencer = &coordinator.seq;
    empty_pool();
    need(api_open(&coordinator, &error));
    mock = coordinator.api->mock;
    routes = serve_routes(&coordinator.seq.serve.openapi, true, true);
    submit("/register", "{\"id\":\"a\",\"zone\":\"x\",\"addr\":\"a.example:1\"}");
    submit("/register", "{\"id\":\"b\",\"zone\":\"y\",\"addr\":\"b.example:1\"}");
    submit("/register", "{\"id\":\"c\",\"zone\":\"z\",\"addr\":\"c.example:1\"}");
    submit("/object/register", "{\"hash\":\"file\",\"size\":100}");
    for (int i = 0; i < 3; i++) {
        need(mock_turn(mock, &error));
        publish();
    }
}

/* Free the result. */
static char *take_line(struct input *in)
{
    const uint8_t *end = memchr(in->at, '\n', in->left);
    struct dsdn_view line = take_bytes(in, end ? (size_t)(end - in->at) : in->left);
    char *text = strndup((const char *)line.bytes, line.len);
    CHECK(text);
    take8(in);
    return text;
}

static unsigned post_signed(const char *path, const char *parameter, struct dsdn_view body)
{
    uint8_t *bundle = fuzz_copy(body.bytes, body.len);
    struct dsdn_text text;
    bundle_seal(bundle, body.len, net.genesis.hash, &net.user[0]);
    dsdn_text_init(&text, 1 << 20, 0);
    dsdn_text_open(&text, '{');
    dsdn_text_member_hex(&text, "bundle", bundle, body.len);
    dsdn_text_close(&text, '}');
    bool is_binary = strcmp(path, "/bundles") == 0;
    unsigned status = post(path, parameter, is_binary ? (struct dsdn_view){bundle, body.len} : (struct dsdn_view){(uint8_t *)text.bytes, text.len});
    dsdn_text_free(&text);
    free(bundle);
    return status;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    if (!mock) set_up();
    if (!size) return 0;
    struct input in = {data + 1, size - 1};
    char *path = take_line(&in), *parameter = take_line(&in);
    coordinator.api->mock = data[0] == 'm' ? mock : NULL;
    if ((data[0] == 's' ? post_signed : post)(path, parameter, take_bytes(&in, in.left)) == 202) empty_pool();
    free(path);
    free(parameter);
    return 0;
}

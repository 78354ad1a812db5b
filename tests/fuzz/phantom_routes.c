/* The HTTP handlers of a Phantom node that read parameters or a body.  Input: a byte that selects the route, one line for each of its
 * parameters (empty: not given), and the body.  The linker replaces the server's side of a request; the replica is real.
 *
 * Property: every request gets exactly one response, which is a JSON object and reports no fault of the node. */
#include "tests/fuzz/directory.h"

#include "log/json_value.h"
#include "phantom/node/routes.h"
#include "tests/phantom/chain.h"

enum { ROUTES_MAX = 32 };

static struct phantom_node node;
static const struct dsdn_route *routes[ROUTES_MAX];
static uint32_t route_cnt, responses;
static void (*timeout)(struct dsdn_request *r);

__typeof__(dsdn_answer_text) __wrap_dsdn_answer_text;
void __wrap_dsdn_answer_text(struct dsdn_request *r, unsigned status, const char *type, struct dsdn_text *text)
{
    struct dsdn_json_document document;
    (void)r, (void)type;
    CHECK(!text->failed && (status == 200 || status == 202));
    CHECK_OK(dsdn_json_load(&document, text->bytes, text->len, &chain_error), &chain_error);
    CHECK(json_is_object(document.root));
    dsdn_json_unload(&document);
    dsdn_text_free(text);
    responses++;
}

__typeof__(dsdn_answer_error) __wrap_dsdn_answer_error;
void __wrap_dsdn_answer_error(struct dsdn_request *r, unsigned status, const char *code, const char *message)
{
    (void)r;
    CHECK((status == 400 || status == 404 || status == 503) && code[0] && message[0]);
    responses++;
}

__typeof__(dsdn_request_after) __wrap_dsdn_request_after;
void __wrap_dsdn_request_after(struct dsdn_request *r, uint64_t ms, void (*then)(struct dsdn_request *r))
{
    (void)r;
    CHECK(ms <= 60000);
    timeout = then;
}

__typeof__(dsdn_request_address) __wrap_dsdn_request_address;
void __wrap_dsdn_request_address(const struct dsdn_request *r, uint8_t out[16])
{
    (void)r;
    memset(out, 1, 16);
}

/* The node follows the hub without a seat, so its state does not change. */
static void set_up(void)
{
    static struct phantom_node_options options = {.header_cache = 4, .payload_cache = 4};
    const struct phantom_row_profile profile = chain_profile();
    char path[PATH_MAX];
    CHECK_OK(dsdn_sign_self_test(&chain_error), &chain_error);
    options.dir = directory_get();
    node.options = &options;
    node.keys.seat = chain_seat(1);
    CHECK_OK(phantom_genesis_make(&node.genesis, &profile, chain_seat(0).public_key, 1, &chain_error), &chain_error);
    CHECK_OK(phantom_home_mkdir(phantom_home_path(options.dir, "shards", path), &chain_error), &chain_error);
    CHECK_OK(phantom_replica_open(&node, PHANTOM_HUB, &node.genesis, &node.replicas[PHANTOM_HUB], &chain_error), &chain_error);
    for (const struct dsdn_route *route = phantom_routes(&node.openapi); route->method && route_cnt < ROUTES_MAX; route++)
        if (route->params[0].name || route->body_max) routes[route_cnt++] = route;
}

/* Free the result. */
static char *take_line(struct input *in)
{
    const uint8_t *end = memchr(in->at, '\n', in->left);
    size_t len = end ? (size_t)(end - in->at) : in->left;
    char *line = strndup((const char *)in->at, len);
    CHECK(line);
    in->at += len;
    in->left -= len;
    take8(in);
    return line;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    if (!route_cnt) set_up();
    if (!size) return 0;
    struct input in = {data, size};
    struct dsdn_request r = {.route = routes[take8(&in) % route_cnt]};
    char *lines[DSDN_PARAMS_MAX] = {0};
    for (size_t i = 0; i < DSDN_PARAMS_MAX && r.route->params[i].name; i++) {
        struct dsdn_value *value = &r.values[i];
        value->text = lines[i] = take_line(&in);
        value->given = lines[i][0] != 0;
        value->number = strtoull(lines[i], NULL, 10);
        if (strlen(lines[i]) == 64) (void)dsdn_hex_decode(lines[i], 32, value->id);
    }
    r.body_len = in.left <= r.route->body_max ? in.left : 0;
    r.body = r.body_len ? fuzz_copy(in.at, r.body_len) : NULL;

    memset(node.waste, 0, sizeof node.waste); /* the limit on invalid events depends on the clock */
    responses = 0;
    timeout = NULL;
    r.route->answer(&node, &r);
    if (timeout) timeout(&r);
    if (r.gone) r.gone(&r);
    CHECK(responses == 1 && !node.waiters);
    free(r.body);
    for (size_t i = 0; i < DSDN_PARAMS_MAX; i++) free(lines[i]);
    return 0;
}

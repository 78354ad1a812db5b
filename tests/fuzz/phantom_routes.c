/* The HTTP handlers of a Phantom node that read parameters or a body.  Input: a byte that selects the route, one line for each of its
 * parameters (empty: not given), and the body.  The linker replaces the server's side of a request; the replica is real.
 *
 * Property: every request gets exactly one response, which is a JSON object and reports no fault of the node.
 *
 * After a first byte of 0xFF the input is rows of the vertex store instead; see fuzz_store. */
#include "tests/fuzz/directory.h"

#include "log/json_value.h"
#include "products/phantom/node/routes.h"
#include "products/phantom/node/vertices.h"
#include "tests/phantom/chain.h"

#include <lmdb.h>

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

static struct input *rows; /* not NULL: the next row that is written comes from here */

static MDB_val take_value(struct input *in)
{
    size_t len = take8(in);
    MDB_val value = {len < in->left ? len : in->left, (void *)(uintptr_t)in->at};
    in->at += value.mv_size;
    in->left -= value.mv_size;
    return value;
}

__typeof__(mdb_put) __wrap_mdb_put, __real_mdb_put;
int __wrap_mdb_put(MDB_txn *txn, MDB_dbi table, MDB_val *key, MDB_val *value, unsigned flags)
{
    if (!rows) return __real_mdb_put(txn, table, key, value, flags);
    MDB_val other_key = take_value(rows), other_value = take_value(rows);
    return other_key.mv_size ? __real_mdb_put(txn, table, &other_key, &other_value, flags) : 0;
}

/* Each row is a table, and a key and a value behind their lengths.  No row makes pruning delete a vertex of an epoch that the store
 * calls complete, or makes a scan go backwards. */
static void fuzz_store(struct input *in)
{
    enum { EPOCH = 5, BATCHES = 1000 };
    const struct phantom_vertices_options options = {.write = true, .room = 1 << 20, .header_cache = 2, .payload_cache = 2};
    uint8_t current[PHANTOM_STORE_KEY_LEN] = {[7] = EPOCH};
    struct phantom_vertices *store;
    struct dsdn_view value = {current, 1};
    struct dsdn_buffer keys = {0};
    uint64_t first_epoch;
    CHECK_OK(phantom_vertices_open(directory_get(), &options, &store, &chain_error), &chain_error);
    for (rows = in; in->left;) {
        uint8_t table = take8(in) % 4;
        if (table == 0) CHECK_OK(phantom_vertices_put(store, current, value, &chain_error), &chain_error);
        if (table == 1) CHECK_OK(phantom_vertices_end_epoch(store, 0, 0, &chain_error), &chain_error);
        if (table == 2) CHECK_OK(phantom_vertices_put_applied(store, 0, value, &chain_error), &chain_error);
        if (table == 3) (void)phantom_vertices_prune(store, BATCHES, NULL); /* it writes the first epoch */
    }
    rows = NULL;
    CHECK_OK(phantom_vertices_put(store, current, value, &chain_error), &chain_error);
    for (int i = 0; i < 4; i++) CHECK(!phantom_vertices_prune(store, BATCHES, &chain_error) || chain_error.message[0]);
    if (!phantom_vertices_first_epoch(store, &first_epoch, NULL) && first_epoch <= EPOCH)
        CHECK_OK(phantom_vertices_get(store, current, &value, &chain_error), &chain_error);
    CHECK_OK(phantom_vertices_list(store, PHANTOM_STORE_HEADER, 8, &keys, &chain_error), &chain_error);
    CHECK(keys.len % PHANTOM_STORE_KEY_LEN == 0);
    for (uint64_t from = 0, found = 0; !phantom_vertices_next_applied(store, &found, &value, NULL) && found < UINT64_MAX; from = ++found)
        CHECK(found >= from);
    dsdn_buffer_free(&keys);
    phantom_vertices_close(store);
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
    struct input in = {data + 1, size - 1};
    if (data[0] == 0xFF) {
        fuzz_store(&in);
        return 0;
    }
    struct dsdn_request r = {.route = routes[data[0] % route_cnt]};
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

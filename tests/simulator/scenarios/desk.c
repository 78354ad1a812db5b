#include "tests/simulator/scenarios/desk.h"

#include "roles/dsdn.h"

#include <jansson.h>
#include <stdarg.h>
#include <stdlib.h>
#include <unistd.h>

enum { TEXTS = 16, TEXT_CAP = 4096, GAS_LIMIT = 1000000 };

struct desk desk;

void desk_open(struct daemon *to)
{
    desk = (struct desk){.to = to, .from = to->machine};
}

static char *next_text(void)
{
    static char texts[TEXTS][TEXT_CAP];
    static size_t next;
    return texts[next++ % TEXTS];
}

const char *desk_format(const char *format, ...)
{
    char *text = next_text();
    va_list args;
    va_start(args, format);
    int len = vsnprintf(text, TEXT_CAP, format, args);
    va_end(args);
    SIM_CHECK(len < TEXT_CAP, "the text is too long");
    for (char *at = text; (at = strchr(at, '\''));) *at = '"';
    return text;
}

const char *desk_hex(const uint8_t bytes[32])
{
    char *text = next_text();
    dsdn_hex_encode(bytes, 32, text);
    return text;
}

/* ---- requests ---- */

void desk_request(const char *file, int line, long status, const char *target, const struct dsdn_view *body)
{
    desk.response = body ? http_post(desk.from, desk.to, target, *body) : http_get(desk.from, desk.to, target);
    if (status && desk.response.status != status)
        sim_fail(file, line, "%s responded %ld %.2000s", target, desk.response.status, desk.response.body);
}

void desk_post_json(const char *file, int line, long status, const char *target, const char *json)
{
    desk_request(file, line, status, target, &(struct dsdn_view){(const uint8_t *)json, strlen(json)});
}

void desk_refused(const char *file, int line, struct machine *m, process_main *main, void *argument, int code, const char *reason)
{
    struct dsdn_error error = DSDN_ERROR_INIT;
    int rc = process_run(m, main, argument, &error);
    if (rc != code || !strstr(error.message, reason)) sim_fail(file, line, "the command ended with code %d: %s", rc, error.message);
}

/* ---- responses ---- */

static bool matches(json_t *expected, json_t *found)
{
    const char *text = json_string_value(expected);
    if (!found) return false;
    if (text && *text == '~') return json_is_string(found) && strstr(json_string_value(found), text + 1);
    if (json_is_number(expected)) return json_is_number(found) && json_number_value(found) == json_number_value(expected);
    if (json_typeof(found) != json_typeof(expected) || json_array_size(found) != json_array_size(expected)) return false;
    for (void *at = json_object_iter(expected); at; at = json_object_iter_next(expected, at))
        if (!matches(json_object_iter_value(at), json_object_get(found, json_object_iter_key(at)))) return false;
    for (size_t i = 0; i < json_array_size(expected); i++)
        if (!matches(json_array_get(expected, i), json_array_get(found, i))) return false;
    return !text || json_equal(expected, found);
}

bool desk_has(const char *json)
{
    json_t *expected = json_loads(json, 0, NULL), *found = json_loads(desk.response.body, JSON_REJECT_DUPLICATES, NULL);
    SIM_CHECK(expected, "this is not JSON: %s", json);
    bool same = matches(expected, found);
    json_decref(expected);
    json_decref(found);
    return same;
}

bool desk_shows(const char *target, const char *json)
{
    GET(0, "%s", target);
    return desk_has(desk_format("%s", json));
}

const char *desk_string(const char *path)
{
    json_t *root = json_loads(desk.response.body, 0, NULL), *value = root;
    char names[128], *rest = names;
    (void)snprintf(names, sizeof names, "%s", path);
    for (const char *name; (name = strsep(&rest, "."));)
        value = json_is_array(value) ? json_array_get(value, strtoul(name, NULL, 10)) : json_object_get(value, name);
    SIM_CHECK(json_is_string(value) || json_is_integer(value), "no %s in %.2000s", path, desk.response.body);
    const char *text = json_is_string(value) ? desk_format("%s", json_string_value(value)) : desk_format("%lld", json_integer_value(value));
    json_decref(root);
    return text;
}

uint64_t desk_number(const char *path)
{
    return strtoull(desk_string(path), NULL, 10);
}

uint64_t desk_metric(const char *name)
{
    const char *start = desk_format("\ndsdn_%s ", name), *line = strstr(desk.response.body, start);
    SIM_CHECK(line, "there is no metric dsdn_%s", name);
    return strtoull(line + strlen(start), NULL, 10);
}

/* ---- transactions ---- */

static int add_event(struct dsdn_batch_builder *builder, uint32_t event, const void *fields)
{
    const struct dsdn_event_desc *desc = &dsdn_event_table.events[event];
    uint8_t payload[256];
    uint32_t len;
    int rc = dsdn_event_encode(desc, 1, fields, payload, sizeof payload, &len, NULL);
    return rc ? rc : dsdn_batch_builder_event(builder, desc->type, 1, payload, len, NULL);
}

struct desk_bundle desk_sign(const struct dsdn_sign_key *key, uint64_t nonce, uint64_t gas_price, uint32_t event, const void *fields)
{
    struct dsdn_batch_builder *builder = dsdn_batch_builder_new();
    struct dsdn_header header = {.sequence = 0};
    struct desk_bundle made = {.len = 0};
    struct dsdn_bundle decoded;
    struct dsdn_view batch = {NULL, 0};
    int rc = dsdn_batch_builder_begin(builder, DSDN_BUNDLE_POOL, key->public_key, nonce, 0, NULL);
    if (!rc && gas_price) rc = add_event(builder, dsdn_EVENT_fee_offered, &(struct dsdn_ev_fee_offered){GAS_LIMIT, gas_price});
    if (!rc) rc = add_event(builder, event, fields);
    if (!rc) rc = dsdn_batch_builder_end(builder, network.genesis, key, NULL);
    if (!rc) rc = dsdn_batch_builder_finish(builder, &header, NULL, &batch, NULL);
    made.len = batch.len - DSDN_BATCH_FIXED_LEN;
    SIM_CHECK(!rc && made.len <= sizeof made.bytes, "cannot make the transaction");
    memcpy(made.bytes, batch.bytes + DSDN_BATCH_FIXED_LEN, made.len);
    dsdn_batch_builder_free(builder);
    const uint8_t *at = made.bytes;
    SIM_CHECK(!dsdn_bundle_next(made.bytes, &at, at + made.len, &decoded, NULL), "cannot decode the transaction");
    dsdn_bundle_message(network.genesis, &decoded, made.id);
    return made;
}

struct desk_bundle desk_transfer(const struct user *u, uint64_t nonce, uint64_t units)
{
    const struct dsdn_ev_transfer e = {.to = network.operator->key.public_key, .amount = {0, units}, .max_fee = {0, TOKEN}};
    return desk_sign(&u->key, nonce, u->options.gas_price, dsdn_EVENT_transfer, &e);
}

struct dsdn_view desk_view(const struct desk_bundle *b)
{
    return (struct dsdn_view){b->bytes, b->len};
}

const char *desk_bundle_hex(const struct desk_bundle *b)
{
    char *text = next_text();
    dsdn_hex_encode(b->bytes, b->len, text);
    return text;
}

/* ---- another genesis ---- */

struct genesis_options desk_genesis(void)
{
    return (struct genesis_options){.output = GENESIS_FILE,
                                    .network = "simulated",
                                    .protocol = protocol_of(0),
                                    .level = GENESIS_LEVEL_DEFAULT,
                                    .da = CELESTIA_URL,
                                    .chain_id = GENESIS_DEVNET_CHAIN,
                                    .ns = network.ns,
                                    .key = network.coordinator->key_file,
                                    .quorum_threshold = 67};
}

int desk_write_genesis(void *options, struct dsdn_error *error)
{
    struct genesis_created created;
    (void)unlink(GENESIS_FILE);
    int rc = genesis_create(options, &created, error);
    if (!rc) memcpy(network.genesis, created.hash, 32);
    return rc;
}

void desk_walk_log(const struct daemon *d, desk_visit *visit, void *self)
{
    struct dsdn_store *store = dsdn_follow_store(daemon_host(d)->follower.follow);
    struct dsdn_buffer buffer = {NULL, 0, 0};
    struct dsdn_record record;
    struct dsdn_batch batch;
    struct dsdn_bundle b;
    struct dsdn_frame f;
    for (uint64_t sequence = daemon_log(d).first; sequence < daemon_log(d).durable; sequence++) {
        SIM_CHECK(!dsdn_store_read(store, sequence, &buffer, &record, NULL) && !dsdn_batch_decode(record.batch, record.len, &batch, NULL),
                  "cannot read batch %llu", ULL(sequence));
        for (const uint8_t *at = batch.body, *end = at + batch.header.body_len; at < end && !dsdn_bundle_next(batch.bytes, &at, end, &b, NULL);)
            for (const uint8_t *q = b.events, *last = q + b.events_len; b.kind != DSDN_BUNDLE_AUTHORITY && q < last;) {
                SIM_CHECK(!dsdn_frame_next(b.events, &q, last, &f, NULL), "batch %llu is malformed", ULL(sequence));
                visit(self, &b, &f);
            }
    }
    dsdn_buffer_free(&buffer);
}

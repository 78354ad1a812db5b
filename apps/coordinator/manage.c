/* manage.c: the commands that send requests to a running coordinator (products/network/coordinator/api.h). */
#include "apps/coordinator/commands.h"
#include "apps/cli/request.h"
#include "log/key_file.h"
#include "log/typed.h"
#include "net/clock.h"
#include "net/url.h"
#include "products/network/coordinator/words.h"
#include "sinks/publish/registration.h"


enum { PAUSE_MS = 50, PATIENCE_MS = 120000, NONCES_AHEAD = 16 };

static void print(const struct response *a)
{
    json_dumpf(a->json.root, stdout, JSON_INDENT(2) | JSON_PRESERVE_ORDER);
    putchar('\n');
    if (json_is_true(json_object_get(json_object_get(a->json.root, "audit"), "stale")))
        fputs("dsdn-coordinator: warning: the coordinator cannot follow the log, so this may be out of date\n", stderr);
}

/* A coordinator that has just started reads its log first. */
static int call_patiently(const struct settings *c, const char *path, const struct dsdn_text *body,
                          struct response *a, struct dsdn_error *error)
{
    for (long waited = 0;; waited += PAUSE_MS) {
        int rc = request_json(c->url, path, body, a, error);
        const char *code = rc ? NULL : response_text(a, NULL, "code");
        if (rc || a->status != 503 || !code || strcmp(code, "CATCHING_UP") != 0 || waited > PATIENCE_MS)
            return rc;
        response_free(a);
        clock_sleep(PAUSE_MS);
    }
}

static int show(const struct settings *c, const char *path, const struct dsdn_text *body,
                struct dsdn_error *error)
{
    struct response a;
    int rc = call_patiently(c, path, body, &a, error);
    if (!rc && a.status >= 300)
        rc = response_error(&a, error);
    else if (!rc)
        print(&a);
    response_free(&a);
    return rc;
}

/* A path with a part that the user typed. */
static int show_one(const struct settings *c, const char *before, const char *typed, const char *after,
                    struct dsdn_error *error)
{
    struct dsdn_text path;
    dsdn_text_init(&path, 1023, 0);
    dsdn_text_format(&path, "%s", before);
    dsdn_url_encode(&path, typed, strlen(typed), "");
    dsdn_text_format(&path, "%s", after);
    int rc = path.failed == DSDN_E_TOO_LARGE ? dsdn_fail(error, DSDN_E_USAGE, "\"%.40s...\" is too long", typed)
                                             : dsdn_text_status(&path, error);
    if (!rc) rc = show(c, path.bytes, NULL, error);
    dsdn_text_free(&path);
    return rc;
}

/* ---- writing ---- */

/* Waits until the log says what became of it. */
static int follow(const struct settings *c, const char *id, struct dsdn_error *error)
{
    char path[128];
    struct response a;
    int rc = DSDN_OK;
    snprintf(path, sizeof path, "/event/%.64s", id);
    for (long waited = 0; !rc; waited += PAUSE_MS) {
        rc = request_json(c->url, path, NULL, &a, error);
        const char *state = rc ? NULL : response_text(&a, "summary", "state");
        if (!rc && a.status >= 300) rc = response_error(&a, error);
        if (!rc && state && strcmp(state, "pending") != 0) {
            print(&a);
            const char *reason = response_text(&a, "summary", "reason");
            if (strcmp(state, "rejected") == 0)
                rc = dsdn_fail(error, DSDN_E_AUTHORITY, "the network rejected it: %s",
                               reason ? reason : "");
            response_free(&a);
            return rc;
        }
        response_free(&a);
        if (!rc && waited > PATIENCE_MS)
            rc = dsdn_fail(error, DSDN_E_AGAIN, "the transaction was accepted but is not in the log yet; GET %s reports its state",
                           path);
        if (!rc) clock_sleep(PAUSE_MS);
    }
    return rc;
}

static int write_out(const struct settings *c, const char *path, struct dsdn_text *body,
                     struct dsdn_error *error)
{
    struct response a = {.status = 0};
    char id[65] = "";
    int rc = dsdn_text_status(body, error);
    if (!rc) rc = call_patiently(c, path, body, &a, error);
    if (!rc && a.status >= 300) rc = response_error(&a, error);
    const char *said = rc ? NULL : response_text(&a, "summary", "event_id");
    if (said) snprintf(id, sizeof id, "%s", said);
    response_free(&a);
    dsdn_text_free(body);
    return rc ? rc : follow(c, id, error);
}

/* What somebody who signs by himself has to know of the network. */
struct signing {
    bool mock;
    uint8_t genesis[32];
    struct dsdn_sign_key key;
    struct words_author author;
};

static int ask_network(const struct settings *c, struct signing *s, struct dsdn_error *error)
{
    char path[128], key[65] = "";
    struct response a;
    if (c->key) {
        int rc = dsdn_key_file_load(c->key, &s->key, error);
        if (rc) return rc;
        dsdn_hex_encode(s->key.public_key, 32, key);
    }
    snprintf(path, sizeof path, "/system/info%s%s", *key ? "?author=" : "", key);
    int rc = call_patiently(c, path, NULL, &a, error);
    if (!rc && a.status >= 300) rc = response_error(&a, error);
    if (!rc) {
        const char *genesis = response_text(&a, "details", "genesis"), *protocol = response_text(&a, "details", "protocol");
        s->mock = json_is_true(json_object_get(json_object_get(a.json.root, "summary"), "mock_da"));
        s->author = (struct words_author){.genesis = s->genesis, .key = &s->key, .also = &s->key};
        /* A node that runs may just be saying something with the next one.  Nonces need not follow each
         * other. */
        s->author.nonce =
            2 + clock_time() / 1000 % NONCES_AHEAD +
            (uint64_t)json_integer_value(json_object_get(json_object_get(a.json.root, "details"), "nonce"));
        if (!genesis || strlen(genesis) != 64 || !dsdn_hex_decode(genesis, 32, s->genesis) || !protocol ||
            !dsdn_typed_protocol(protocol, &s->author.protocol))
            rc = dsdn_fail(error, DSDN_E_MALFORMED, "the server at %s is not a coordinator", c->url);
        else if (!s->mock && !c->key)
            rc = dsdn_fail(
                error, DSDN_E_USAGE,
                "on this network you must sign the transaction: name your secret key with --key FILE");
    }
    response_free(&a);
    return rc;
}

/* Adds what the caller signed to a body, and closes it. */
static int put_signed(struct signing *s, const struct dsdn_text *events, struct dsdn_text *body,
                      struct dsdn_error *error)
{
    struct dsdn_batch_builder *builder = dsdn_batch_builder_new();
    struct dsdn_view bundle;
    if (!builder) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for a bundle");
    int rc = words_sign(&s->author, events, builder, &bundle, error);
    if (!rc) {
        dsdn_text_key(body, "bundle");
        dsdn_text_hex(body, bundle.bytes, bundle.len);
    }
    dsdn_batch_builder_free(builder);
    return rc;
}

static void put_text(struct dsdn_text *t, const char *key, const char *text)
{
    dsdn_text_key(t, key);
    dsdn_text_string(t, text);
}

static void put_number(struct dsdn_text *t, const char *key, uint64_t number)
{
    dsdn_text_key(t, key);
    dsdn_text_u64(t, number);
}

/* ---- the commands ---- */

static int wants(const char *command, const char *option, bool there, struct dsdn_error *error)
{
    return there ? DSDN_OK : dsdn_fail(error, DSDN_E_USAGE, "`%s` needs --%s", command, option);
}

static int unknown(const char *command, const char *word, struct dsdn_error *error)
{
    return dsdn_fail(error, DSDN_E_USAGE, "there is no `%s %.40s`; `dsdn-coordinator help %s` lists the subcommands",
                     command, word, command);
}

/* Ends the body of a request, on a real network with the events as the caller signs them, and sends it.  Both
 * texts are freed. */
static int say(const struct settings *c, const char *path, struct signing *s, struct dsdn_text *events,
               struct dsdn_text *body, struct dsdn_error *error)
{
    int rc = s->mock ? DSDN_OK : put_signed(s, events, body, error);
    dsdn_text_close(body, '}');
    dsdn_text_free(events);
    if (!rc) return write_out(c, path, body, error);
    dsdn_text_free(body);
    return rc;
}

static int node_register(const struct settings *c, struct dsdn_error *error)
{
    struct signing s = {.mock = false};
    struct dsdn_text body, events;
    int rc = wants("node register", "id", c->id, error);
    if (!rc) rc = wants("node register", "zone", c->zone, error);
    if (!rc) rc = wants("node register", "addr", c->address, error);
    if (!rc && !dsdn_registration_address(c->address))
        rc = dsdn_fail(error, DSDN_E_USAGE, "--addr must be the node's public HOST:PORT, not \"%.100s\"", c->address);
    if (!rc) rc = ask_network(c, &s, error);
    if (rc) return rc;
    dsdn_text_init(&body, 1 << 20, 0);
    dsdn_text_init(&events, 1 << 20, 0);
    dsdn_text_open(&body, '{');
    put_text(&body, "id", c->id);
    put_text(&body, "zone", c->zone);
    put_text(&body, "addr", c->address);
    put_number(&body, "capacity_gb", c->capacity_gb);
    if (!s.mock) {
        struct words_node n = {s.key.public_key, s.key.public_key, c->id,
                               c->zone,          c->address,       c->capacity_gb};
        words_node_registered(&events, &n);
    }
    return say(c, "/register", &s, &events, &body, error);
}

int command_node(void *options, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    if (strcmp(arguments->items[0], "list") == 0) return show(options, "/nodes", NULL, error);
    if (strcmp(arguments->items[0], "register") == 0) return node_register(options, error);
    return unknown("node", arguments->items[0], error);
}

static int object_register(const struct settings *c, struct dsdn_error *error)
{
    struct signing s = {.mock = false};
    struct dsdn_text body, events;
    uint8_t object[32];
    int rc = wants("object register", "hash", c->hash, error);
    if (!rc) rc = wants("object register", "size", c->size != UINT64_MAX, error);
    if (!rc) rc = ask_network(c, &s, error);
    if (!rc && !s.mock) rc = dsdn_typed_hex("--hash", c->hash, strlen(c->hash), object, 32, error);
    if (rc) return rc;
    dsdn_text_init(&body, 1 << 20, 0);
    dsdn_text_init(&events, 1 << 20, 0);
    dsdn_text_open(&body, '{');
    put_text(&body, "hash", c->hash);
    put_number(&body, "size", c->size);
    if (!s.mock) words_object_declared(&events, object, s.key.public_key, c->size);
    return say(c, "/object/register", &s, &events, &body, error);
}

int command_object(void *options, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    const struct settings *c = options;
    const char *what = arguments->items[0], *name = arguments->cnt > 1 ? arguments->items[1] : c->hash;
    char query[32];
    if (strcmp(what, "register") == 0) return object_register(c, error);
    if (strcmp(what, "get") != 0 && strcmp(what, "placement") != 0) return unknown("object", what, error);
    if (!name) return dsdn_fail(error, DSDN_E_USAGE, "`object %s` needs the object's hash", what);
    if (strcmp(what, "get") == 0) return show_one(c, "/object/", name, "", error);
    snprintf(query, sizeof query, "?rf=%llu", (unsigned long long)c->copies);
    return show_one(c, "/placement/", name, query, error);
}

static bool has_replica(const json_t *chunk, const char *node)
{
    const json_t *replica;
    size_t i;
    json_array_foreach(json_object_get(chunk, "replicas"), i, replica)
    {
        const char *id = json_string_value(json_object_get(replica, "node")),
                   *state = json_string_value(json_object_get(replica, "state"));
        if (id && strcmp(id, node) == 0 && state && strcmp(state, "live") == 0) return true;
    }
    return false;
}

/* On a real network the node itself reports: its key signs, and the log names the chunks. */
static int put_reports(const struct settings *c, struct signing *s, struct dsdn_text *events,
                       struct dsdn_error *error)
{
    char path[128], key[65];
    struct response a;
    json_t *chunk;
    size_t i, said = 0;
    uint8_t id[32];
    snprintf(path, sizeof path, "/object/%.64s", c->hash);
    int rc = call_patiently(c, path, NULL, &a, error);
    if (!rc && a.status >= 300) rc = response_error(&a, error);
    dsdn_hex_encode(s->key.public_key, 32, key);
    dsdn_text_open(events, '[');
    json_array_foreach(json_object_get(json_object_get(a.json.root, "details"), "chunks"), i, chunk)
    {
        const char *name = json_string_value(json_object_get(chunk, "chunk"));
        if (rc || !has_replica(chunk, key) || !name || strlen(name) != 64 || !dsdn_hex_decode(name, 32, id))
            continue;
        words_replica_missing(events, id, s->key.public_key, clock_time());
        said++;
    }
    if (!rc && !said)
        rc = dsdn_fail(error, DSDN_E_NOT_FOUND, "the node of this key, %s, has no live replica of the object",
                       key);
    dsdn_text_close(events, ']');
    response_free(&a);
    return rc;
}

int command_replica(void *options, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    const struct settings *c = options;
    const char *what = arguments->items[0];
    struct signing s = {.mock = false};
    struct dsdn_text body, events;
    bool healed = strcmp(what, "mark-healed") == 0;
    if (!healed && strcmp(what, "mark-missing") != 0) return unknown("replica", what, error);
    int rc = wants("replica", "hash", c->hash, error);
    if (!rc) rc = wants("replica", "node-id", c->node_id, error);
    if (!rc) rc = ask_network(c, &s, error);
    if (!rc && !s.mock && healed)
        rc = dsdn_fail(error, DSDN_E_USAGE,
                       "on this network a node proves its restored replicas automatically");
    if (rc) return rc;
    dsdn_text_init(&body, 1 << 20, 0);
    dsdn_text_init(&events, 1 << 20, 0);
    dsdn_text_open(&body, '{');
    put_text(&body, "hash", c->hash);
    put_text(&body, "node_id", c->node_id);
    if (!s.mock) rc = put_reports(c, &s, &events, error);
    if (!rc)
        return say(c, healed ? "/replica/mark_healed" : "/replica/mark_missing", &s, &events, &body, error);
    dsdn_text_free(&events);
    dsdn_text_free(&body);
    return rc;
}

int command_schedule(void *options, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    const struct settings *c = options;
    struct dsdn_text body;
    (void)arguments;
    int rc = wants("schedule", "id", c->id, error);
    if (!rc) rc = wants("schedule", "cpu", c->cpu, error);
    if (!rc) rc = wants("schedule", "mem", c->memory_gb, error);
    if (!rc) rc = wants("schedule", "disk", c->disk_gb, error);
    if (rc) return rc;
    dsdn_text_init(&body, 65536, 0);
    dsdn_text_open(&body, '{');
    put_text(&body, "id", c->id);
    put_number(&body, "cpu", c->cpu);
    put_number(&body, "mem", c->memory_gb);
    put_number(&body, "disk", c->disk_gb);
    dsdn_text_close(&body, '}');
    rc = show(c, "/schedule", &body, error);
    dsdn_text_free(&body);
    return rc;
}

int command_health(void *options, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    (void)arguments;
    return show(options, "/health", NULL, error);
}

/* Who supervises wants a status, people a reason: not ready is 1, whatever the reason. */
int command_ready(void *options, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    const struct settings *c = options;
    struct response a;
    (void)arguments;
    int rc = request_json(c->url, "/ready", NULL, &a, error);
    bool ready = !rc && a.status == 200;
    if (rc)
        fprintf(stderr, "dsdn-coordinator: %s\n", error->message);
    else
        print(&a);
    response_free(&a);
    *error = (struct dsdn_error)DSDN_ERROR_INIT;
    return ready ? DSDN_OK : DSDN_E_USAGE;
}

static int fetch_proof(const struct settings *c, struct dsdn_error *error)
{
    struct response a;
    if (!c->output) return dsdn_fail(error, DSDN_E_USAGE, "`fallback proof` needs -o FILE");
    int rc = request_file(c->url, "/fallback/proof", c->output, &a, error);
    const char *code = response_text(&a, NULL, "code");
    if (code && strcmp(code, "OUTAGE_UNKNOWN") == 0)
        rc = dsdn_fail(error, DSDN_E_NOT_FOUND,
                       "there is no proof of an outage yet: it is written soon after Celestia has every batch again");
    else if (!rc && a.status != 200)
        rc = response_error(&a, error);
    response_free(&a);
    return rc;
}

int command_fallback(void *options, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    const char *what = arguments->items[0];
    struct dsdn_text nothing = {.bytes = NULL};
    char path[64];
    snprintf(path, sizeof path, "/fallback/%.40s", what);
    if (!strcmp(what, "status") || !strcmp(what, "pending") || !strcmp(what, "consistency")) return show(options, path, NULL, error);
    if (strcmp(what, "proof") == 0) return fetch_proof(options, error);
    if (strcmp(what, "reconcile") != 0 && strcmp(what, "enter") != 0 && strcmp(what, "leave") != 0) return unknown("fallback", what, error);
    dsdn_text_init(&nothing, 16, 0);
    dsdn_text_put(&nothing, "{}", 2);
    int rc = show(options, path, &nothing, error);
    dsdn_text_free(&nothing);
    return rc;
}

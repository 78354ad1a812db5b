/* manage.c: the commands that speak to a running coordinator: clients of its routes (api.h). */
#include "apps/coordinator/commands.h"
#include "services/coordinator/words.h"
#include "log/key_file.h"
#include "log/typed.h"
#include "sinks/publish/registration.h"

#include "net/http.h"

#include <curl/curl.h>
#include <errno.h>
#include <jansson.h>
#include <stdlib.h>
#include <time.h>

enum {
    ANSWER_MAX = 64 << 20,
    CALL_MS = 60000,
    PAUSE_MS = 50,
    STARTING_MS = 1000,
    PATIENCE_MS = 120000,
    NONCES_AHEAD = 16
};

struct answer {
    long status;
    json_t *root;
    struct dsdn_text text;
};

static void answer_free(struct answer *a)
{
    json_decref(a->root);
    dsdn_text_free(&a->text);
    *a = (struct answer){.status = 0};
}

static void pause_ms(long ms)
{
    nanosleep(&(struct timespec){ms / 1000, ms % 1000 * 1000000}, NULL);
}

/* ---- one call ---- */

static size_t take(char *bytes, size_t size, size_t cnt, void *self)
{
    struct dsdn_text *t = self;
    dsdn_text_put(t, bytes, size * cnt);
    return t->failed ? 0 : size * cnt;
}

/* body NULL: GET.  What comes back is JSON, or the answer is none of a coordinator. */
static int call(const struct settings *c, const char *path, const struct dsdn_text *body, struct answer *a,
                struct dsdn_error *error)
{
    char url[2048], why[CURL_ERROR_SIZE] = "";
    size_t len = strlen(c->url);
    *a = (struct answer){.status = 0};
    while (len && c->url[len - 1] == '/') len--;
    if (snprintf(url, sizeof url, "%.*s%s", (int)len, c->url, path) >= (int)sizeof url)
        return dsdn_fail(error, DSDN_E_USAGE, "the URL is too long");
    CURL *curl = curl_easy_init();
    if (!curl || !dsdn_http_configure(curl, url)) {
        curl_easy_cleanup(curl);
        return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for a request");
    }
    struct curl_slist *headers = body ? curl_slist_append(NULL, "Content-Type: application/json") : NULL;
    dsdn_text_init(&a->text, ANSWER_MAX, 0);
    curl_easy_setopt(curl, CURLOPT_TIMEOUT_MS, (long)CALL_MS);
    curl_easy_setopt(curl, CURLOPT_ERRORBUFFER, why);
    curl_easy_setopt(curl, CURLOPT_WRITEFUNCTION, take);
    curl_easy_setopt(curl, CURLOPT_WRITEDATA, &a->text);
    if (body) {
        curl_easy_setopt(curl, CURLOPT_HTTPHEADER, headers);
        curl_easy_setopt(curl, CURLOPT_POSTFIELDSIZE_LARGE, (curl_off_t)body->len);
        curl_easy_setopt(curl, CURLOPT_POSTFIELDS, body->bytes);
    }
    CURLcode code = curl_easy_perform(curl);
    long system = 0; /* a coordinator that was started a moment ago does not listen yet */
    for (int waited = 0; code == CURLE_COULDNT_CONNECT && waited < STARTING_MS; waited += PAUSE_MS) {
        curl_easy_getinfo(curl, CURLINFO_OS_ERRNO, &system);
        if (system != ECONNREFUSED) break;
        pause_ms(PAUSE_MS);
        *why = 0;
        code = curl_easy_perform(curl);
    }
    curl_easy_getinfo(curl, CURLINFO_RESPONSE_CODE, &a->status);
    curl_slist_free_all(headers);
    curl_easy_cleanup(curl);
    if (code)
        return dsdn_fail(error, DSDN_E_IO, "no coordinator answers at %s: %s", c->url,
                         *why ? why : curl_easy_strerror(code));
    a->root = json_loadb(a->text.bytes ? a->text.bytes : "", a->text.len, 0, NULL);
    return a->root ? DSDN_OK
                   : dsdn_fail(error, DSDN_E_MALFORMED, "what answers at %s is no coordinator", c->url);
}

static const char *member(const struct answer *a, const char *object, const char *name)
{
    return json_string_value(json_object_get(object ? json_object_get(a->root, object) : a->root, name));
}

/* What a refusal says, in both languages. */
static int refused(const struct answer *a, struct dsdn_error *error)
{
    const char *code = member(a, NULL, "code"), *en = member(a, NULL, "message_en"),
               *id = member(a, NULL, "message_id"), *detail = member(a, NULL, "detail");
    if (!en) en = member(a, NULL, "message");
    char text[512];
    if (a->status == 404 && !member(a, NULL, "message_en")) /* the server has no such route */
        return dsdn_fail(error, DSDN_E_NOT_FOUND, "only a coordinator that runs as `dsdn-coordinator serve` answers this");
    snprintf(text, sizeof text, "%s: %s%s%s%s%s%s", code ? code : "HTTP", en ? en : "refused",
             detail ? " (" : "", detail ? detail : "", detail ? ")" : "", id ? " / " : "", id ? id : "");
    dsdn_shown(text, strlen(text));
    return dsdn_fail(error,
                     a->status == 400                       ? DSDN_E_USAGE
                     : a->status == 403 || a->status == 409 ? DSDN_E_AUTHORITY
                     : a->status == 404                     ? DSDN_E_NOT_FOUND
                                                            : DSDN_E_IO,
                     "%s", text);
}

static void print(const struct answer *a)
{
    json_dumpf(a->root, stdout, JSON_INDENT(2) | JSON_PRESERVE_ORDER);
    putchar('\n');
}

/* A coordinator that has just started reads its log first. */
static int call_patiently(const struct settings *c, const char *path, const struct dsdn_text *body,
                          struct answer *a, struct dsdn_error *error)
{
    for (long waited = 0;; waited += PAUSE_MS) {
        int rc = call(c, path, body, a, error);
        const char *code = rc ? NULL : member(a, NULL, "code");
        if (rc || a->status != 503 || !code || strcmp(code, "CATCHING_UP") != 0 || waited > PATIENCE_MS)
            return rc;
        answer_free(a);
        pause_ms(PAUSE_MS);
    }
}

static int show(const struct settings *c, const char *path, const struct dsdn_text *body,
                struct dsdn_error *error)
{
    struct answer a;
    int rc = call_patiently(c, path, body, &a, error);
    if (!rc && a.status >= 300)
        rc = refused(&a, error);
    else if (!rc)
        print(&a);
    answer_free(&a);
    return rc;
}

/* A path with a part that the user typed. */
static int show_one(const struct settings *c, const char *before, const char *typed, const char *after,
                    struct dsdn_error *error)
{
    char path[1024];
    char *escaped = curl_easy_escape(NULL, typed, 0);
    int len = snprintf(path, sizeof path, "%s%s%s", before, escaped ? escaped : "", after);
    curl_free(escaped);
    if (len >= (int)sizeof path) return dsdn_fail(error, DSDN_E_USAGE, "\"%.40s...\" is too long", typed);
    return show(c, path, NULL, error);
}

/* ---- writing ---- */

/* Waits until the log says what became of it. */
static int follow(const struct settings *c, const char *id, struct dsdn_error *error)
{
    char path[128];
    struct answer a;
    int rc = DSDN_OK;
    snprintf(path, sizeof path, "/event/%.64s", id);
    for (long waited = 0; !rc; waited += PAUSE_MS) {
        rc = call(c, path, NULL, &a, error);
        const char *state = rc ? NULL : member(&a, "summary", "state");
        if (!rc && a.status >= 300) rc = refused(&a, error);
        if (!rc && state && strcmp(state, "pending") != 0) {
            print(&a);
            const char *reason = member(&a, "summary", "reason");
            if (strcmp(state, "rejected") == 0)
                rc = dsdn_fail(error, DSDN_E_AUTHORITY, "the network does not count it: %s",
                               reason ? reason : "");
            answer_free(&a);
            return rc;
        }
        answer_free(&a);
        if (!rc && waited > PATIENCE_MS)
            rc = dsdn_fail(error, DSDN_E_AGAIN, "it is kept and will be published; %s tells when it was",
                           path);
        if (!rc) pause_ms(PAUSE_MS);
    }
    return rc;
}

static int write_out(const struct settings *c, const char *path, struct dsdn_text *body,
                     struct dsdn_error *error)
{
    struct answer a = {.status = 0};
    char id[65] = "";
    int rc = dsdn_text_status(body, error);
    if (!rc) rc = call_patiently(c, path, body, &a, error);
    if (!rc && a.status >= 300) rc = refused(&a, error);
    const char *said = rc ? NULL : member(&a, "summary", "event_id");
    if (said) snprintf(id, sizeof id, "%s", said);
    answer_free(&a);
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
    struct answer a;
    if (c->key) {
        int rc = dsdn_key_file_load(c->key, &s->key, error);
        if (rc) return rc;
        dsdn_hex_encode(s->key.public_key, 32, key);
    }
    snprintf(path, sizeof path, "/system/info%s%s", *key ? "?author=" : "", key);
    int rc = call_patiently(c, path, NULL, &a, error);
    if (!rc && a.status >= 300) rc = refused(&a, error);
    if (!rc) {
        const char *genesis = member(&a, "details", "genesis"), *protocol = member(&a, "details", "protocol");
        s->mock = json_is_true(json_object_get(json_object_get(a.root, "summary"), "mock_da"));
        s->author = (struct words_author){.genesis = s->genesis, .key = &s->key, .also = &s->key};
        /* A node that runs may just be saying something with the next one.  Nonces need not follow each
         * other. */
        s->author.nonce =
            2 + (uint64_t)time(NULL) % NONCES_AHEAD +
            (uint64_t)json_integer_value(json_object_get(json_object_get(a.root, "details"), "nonce"));
        if (!genesis || strlen(genesis) != 64 || !dsdn_hex_decode(genesis, 32, s->genesis) || !protocol ||
            !dsdn_typed_protocol(protocol, &s->author.protocol))
            rc = dsdn_fail(error, DSDN_E_MALFORMED, "what answers at %s is no coordinator", c->url);
        else if (!s->mock && !c->key)
            rc = dsdn_fail(
                error, DSDN_E_USAGE,
                "on this network whoever says something signs it: name a secret key with --key FILE");
    }
    answer_free(&a);
    return rc;
}

/* Adds what the caller signed to a body, and closes it. */
static int put_signed(struct signing *s, const struct dsdn_text *events, struct dsdn_text *body,
                      struct dsdn_error *error)
{
    struct dsdn_batch_builder *builder = dsdn_batch_builder_new();
    struct dsdn_view bundle;
    if (!builder) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for a bundle");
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
    return there ? DSDN_OK : dsdn_fail(error, DSDN_E_USAGE, "`%s` wants --%s", command, option);
}

static int unknown(const char *command, const char *word, struct dsdn_error *error)
{
    return dsdn_fail(error, DSDN_E_USAGE, "there is no `%s %.40s`; `dsdn-coordinator help %s` lists them",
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
        rc = dsdn_fail(error, DSDN_E_USAGE, "--addr is HOST:PORT, where others reach the node, not \"%.100s\"", c->address);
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
    if (!name) return dsdn_fail(error, DSDN_E_USAGE, "`object %s` wants the hash behind it", what);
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
    struct answer a;
    json_t *chunk;
    size_t i, said = 0;
    uint8_t id[32];
    snprintf(path, sizeof path, "/object/%.64s", c->hash);
    int rc = call_patiently(c, path, NULL, &a, error);
    if (!rc && a.status >= 300) rc = refused(&a, error);
    dsdn_hex_encode(s->key.public_key, 32, key);
    dsdn_text_open(events, '[');
    json_array_foreach(json_object_get(json_object_get(a.root, "details"), "chunks"), i, chunk)
    {
        const char *name = json_string_value(json_object_get(chunk, "chunk"));
        if (rc || !has_replica(chunk, key) || !name || strlen(name) != 64 || !dsdn_hex_decode(name, 32, id))
            continue;
        words_replica_missing(events, id, s->key.public_key, (uint64_t)time(NULL) * 1000);
        said++;
    }
    if (!rc && !said)
        rc = dsdn_fail(error, DSDN_E_NOT_FOUND, "the node of this key, %s, has no live replica of the object",
                       key);
    dsdn_text_close(events, ']');
    answer_free(&a);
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
                       "on this network a node proves by itself that it has its bytes again");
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
    struct answer a;
    (void)arguments;
    int rc = call(options, "/ready", NULL, &a, error);
    bool ready = !rc && a.status == 200;
    if (rc)
        fprintf(stderr, "dsdn-coordinator: %s\n", error->message);
    else
        print(&a);
    answer_free(&a);
    *error = (struct dsdn_error)DSDN_ERROR_INIT;
    return ready ? DSDN_OK : DSDN_E_USAGE;
}

int command_fallback(void *options, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    static const char *const words[] = {"status", "pending", "consistency"};
    const char *what = arguments->items[0];
    struct dsdn_text nothing = {.bytes = NULL};
    char path[64];
    for (size_t i = 0; i < 3; i++) {
        if (strcmp(what, words[i]) != 0) continue;
        snprintf(path, sizeof path, "/fallback/%s", what);
        return show(options, path, NULL, error);
    }
    if (strcmp(what, "proof") == 0) return proof_file_fetch(options, error);
    if (strcmp(what, "reconcile") != 0) return unknown("fallback", what, error);
    dsdn_text_init(&nothing, 16, 0);
    dsdn_text_put(&nothing, "{}", 2);
    int rc = show(options, "/fallback/reconcile", &nothing, error);
    dsdn_text_free(&nothing);
    return rc;
}

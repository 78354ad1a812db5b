#include "services/host/coordinators.h"

#include "log/io.h"
#include "log/json_value.h"
#include "net/address.h"
#include "net/url.h"

#include <netdb.h>
#include <stdio.h>
#include <stdlib.h>
#include <strings.h>

enum {
    PEERS_BYTES_MAX = 128 << 10,
    PEERS_TIMEOUT_MS = 3000,
    FIRST_INTERVAL_MS = 1000, /* doubles after each request: members that start together need a moment to find each other */
    INTERVAL_MAX_MS = 600000,
    QUORUM_MAX = 64
};

/* ---- the list ---- */

static bool contains(const struct coordinators *c, const char *url)
{
    for (uint32_t i = 0; i < c->cnt; i++)
        if (strcmp(c->urls[i], url) == 0) return true;
    return false;
}

/* Appends a URL unless the list has it or is full. */
static int add(struct coordinators *c, const char *text, size_t len, struct dsdn_error *error)
{
    char url[COORDINATOR_URL_CAP];
    while (len && *text == ' ') text++, len--;
    while (len && (text[len - 1] == ' ' || text[len - 1] == '/')) len--;
    if (!len) return dsdn_fail(error, DSDN_E_USAGE, "it is empty");
    if (len >= sizeof url) return dsdn_fail(error, DSDN_E_USAGE, "it is too long");
    memcpy(url, text, len);
    url[len] = 0;
    if (dsdn_http_check(url, NULL)) /* not shown: it may hold a password */
        return dsdn_fail(error, DSDN_E_USAGE, "expected http://HOST:PORT or https://HOST, without a user, password or query");
    if (c->cnt < COORDINATORS_MAX && !contains(c, url)) memcpy(c->urls[c->cnt++], url, len + 1);
    return DSDN_OK;
}

int coordinators_parse(struct coordinators *c, const char *list, struct dsdn_error *error)
{
    memset(c, 0, sizeof *c);
    for (uint32_t number = 1;; number++) {
        struct dsdn_error why = DSDN_ERROR_INIT;
        size_t len = strcspn(list, ",");
        if (number > COORDINATORS_CONFIGURED_MAX)
            return dsdn_fail(error, DSDN_E_USAGE, "--coordinator takes at most %d URLs", COORDINATORS_CONFIGURED_MAX);
        if (add(c, list, len, &why)) return dsdn_fail(error, why.code, "URL %u of --coordinator: %s", number, why.message);
        c->configured_cnt = c->cnt;
        if (!list[len]) return DSDN_OK;
        list += len + 1;
    }
}

int coordinators_open(struct coordinators *c, const char *list, struct dsdn_error *error)
{
    if (!list) memset(c, 0, sizeof *c);
    int rc = list ? coordinators_parse(c, list, error) : DSDN_OK;
    return rc ? rc : dsdn_http_new(0, &c->http, error);
}

void coordinators_close(struct coordinators *c)
{
    dsdn_http_end_call(c->http, c->discovery.call);
    dsdn_http_free(c->http);
    c->discovery.call = NULL;
    c->http = NULL;
}

/* ---- which reported addresses are used ---- */

enum scope { SCOPE_GLOBAL, SCOPE_HOST, SCOPE_LINK, SCOPE_INVALID };

/* Of a URL or HOST:PORT.  Names count as global, except localhost and those below it, which libcurl leads to this host. */
static enum scope scope_of(const char *address)
{
    static const uint8_t zeros[16], v4[12] = {[10] = 0xff, 0xff};
    struct addrinfo hints = {.ai_flags = AI_NUMERICHOST, .ai_socktype = SOCK_STREAM}, *found;
    char text[COORDINATOR_URL_CAP + sizeof "http://"];
    struct dsdn_url url;
    uint8_t ip[16];
    (void)snprintf(text, sizeof text, "%s%s", strchr(address, '/') ? "" : "http://", address);
    if (!dsdn_url_parse(text, &url)) return SCOPE_INVALID;
    char *host = url.host + (*url.host == '[');
    size_t len = strcspn(host, "]");
    host[len - (len && host[len - 1] == '.')] = 0;
    const char *dot = strrchr(host, '.');
    if (strcasecmp(dot ? dot + 1 : host, "localhost") == 0) return SCOPE_HOST;
    if (getaddrinfo(host, NULL, &hints, &found) != 0) return SCOPE_GLOBAL;
    dsdn_address_of(found->ai_addr, ip);
    freeaddrinfo(found);
    if (memcmp(ip, v4, sizeof v4) == 0)
        return ip[12] == 127 || ip[12] == 0 ? SCOPE_HOST : ip[12] == 169 && ip[13] == 254 ? SCOPE_LINK : SCOPE_GLOBAL;
    return memcmp(ip, zeros, 15) == 0 ? SCOPE_HOST : ip[0] == 0xfe && (ip[1] & 0xc0) == 0x80 ? SCOPE_LINK : SCOPE_GLOBAL;
}

/* A loopback address that another machine reports means that machine, not this one. */
static bool is_usable(const char *address, enum scope reporter)
{
    static const char allowed[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789.-_~:/[]";
    if (!address || !*address || address[strspn(address, allowed)] || strlen(address) > 300) return false;
    enum scope scope = scope_of(address);
    return scope == SCOPE_GLOBAL || (scope == SCOPE_HOST && reporter == SCOPE_HOST);
}

/* Returns NULL when the address is of no use. */
static const char *usable(const json_t *value, enum scope reporter)
{
    return is_usable(json_string_value(value), reporter) ? json_string_value(value) : NULL;
}

void coordinators_add(struct coordinators *c, const char *url, const char *reporter)
{
    if (is_usable(url, scope_of(reporter))) (void)add(c, url, strlen(url), NULL);
}

/* Members that the response omits are kept after those it names: a coordinator that has just started knows only itself. */
static void learn_members(struct coordinators *c, const json_t *urls, enum scope reporter)
{
    uint32_t old_cnt = c->cnt;
    char(*old)[COORDINATOR_URL_CAP] = malloc(sizeof c->urls);
    if (!old) return;
    memcpy(old, c->urls, sizeof c->urls);
    c->cnt = c->configured_cnt;
    for (size_t i = 0; i < json_array_size(urls) && i < COORDINATORS_MAX; i++) {
        const char *url = usable(json_array_get(urls, i), reporter);
        if (url) (void)add(c, url, strlen(url), NULL);
    }
    for (uint32_t i = c->configured_cnt; i < old_cnt; i++) (void)add(c, old[i], strlen(old[i]), NULL);
    uint32_t preferred = 0;
    for (uint32_t i = 0; i < c->cnt; i++)
        if (strcmp(c->urls[i], old[c->preferred]) == 0) preferred = i;
    c->preferred = preferred;
    free(old);
}

static void append_layer(struct coordinators *c, const char *prefix, const char *address)
{
    size_t len = strlen(c->fallback), room = sizeof c->fallback - len;
    if ((size_t)snprintf(c->fallback + len, room, "%s%s", prefix, address) >= room) c->fallback[len] = 0;
}

static void learn_fallback(struct coordinators *c, const json_t *root, enum scope reporter)
{
    const json_t *quorum = json_object_get(root, "quorum");
    const char *emergency = usable(json_object_get(root, "emergency"), reporter);
    c->fallback[0] = 0;
    for (size_t i = 0; i < json_array_size(quorum) && i < QUORUM_MAX; i++) {
        const char *address = usable(json_array_get(quorum, i), reporter);
        if (address) append_layer(c, c->fallback[0] ? "," : "quorum:", address);
    }
    if (emergency) append_layer(c, c->fallback[0] ? " emergency:" : "emergency:", emergency);
}

static bool has_string(const json_t *object, const char *key, const char *expected)
{
    const char *value = json_string_value(json_object_get(object, key));
    return value && strcmp(value, expected) == 0;
}

bool coordinators_learn(struct coordinators *c, uint32_t from, struct dsdn_view response)
{
    struct dsdn_json_document document;
    (void)dsdn_json_load(&document, response.bytes, response.len, NULL);
    const json_t *root = document.root;
    const json_t *urls = json_object_get(root, "coordinators");
    bool valid = json_is_array(urls) && has_string(root, "genesis", c->discovery.genesis);
    if (valid) {
        enum scope reporter = scope_of(c->urls[from]);
        learn_members(c, urls, reporter);
        learn_fallback(c, root, reporter);
    }
    dsdn_json_unload(&document);
    return valid;
}

/* ---- the file: a cache, so failures to read or write it are ignored ---- */

static json_t *urls_json(const struct coordinators *c, uint32_t first, uint32_t end)
{
    json_t *urls = json_array();
    for (uint32_t i = first; i < end; i++) json_array_append_new(urls, json_string(c->urls[i]));
    return urls;
}

/* The caller frees it.  NULL: no memory. */
static char *file_text(const struct coordinators *c)
{
    json_t *root = json_pack("{s:s, s:o, s:o, s:s}", "genesis", c->discovery.genesis, "configured",
                             urls_json(c, 0, c->configured_cnt), "discovered", urls_json(c, c->configured_cnt, c->cnt),
                             "fallback", c->fallback);
    char *text = json_dumps(root, JSON_INDENT(2));
    json_decref(root);
    return text;
}

void coordinators_discover(struct coordinators *c, const char *dir, const uint8_t genesis[32])
{
    if ((size_t)snprintf(c->discovery.path, sizeof c->discovery.path, "%s/peers", dir) >= sizeof c->discovery.path)
        c->discovery.path[0] = 0;
    dsdn_hex_encode(genesis, 32, c->discovery.genesis);
    c->discovery.interval_ms = FIRST_INTERVAL_MS;
    struct dsdn_json_document document = {NULL, NULL};
    uint8_t *bytes = NULL;
    size_t len;
    if (!dsdn_io_read_file(&dsdn_io_system, c->discovery.path, PEERS_BYTES_MAX, &bytes, &len, NULL)) (void)dsdn_json_load(&document, bytes, len, NULL);
    free(bytes);
    const json_t *root = document.root;
    json_t *configured = urls_json(c, 0, c->configured_cnt);
    const char *fallback = json_string_value(json_object_get(root, "fallback"));
    if (fallback && has_string(root, "genesis", c->discovery.genesis) &&
        json_equal(json_object_get(root, "configured"), configured)) {
        learn_members(c, json_object_get(root, "discovered"), SCOPE_HOST);
        append_layer(c, "", fallback);
    }
    json_decref(configured);
    dsdn_json_unload(&document);
}

static bool learn_and_save(struct coordinators *c, struct dsdn_view response)
{
    char *before = file_text(c);
    bool valid = coordinators_learn(c, c->discovery.asked, response);
    char *after = file_text(c);
    if (before && after && strcmp(before, after) != 0)
        (void)dsdn_io_write_file(&dsdn_io_system, c->discovery.path, after, strlen(after), NULL);
    free(before);
    free(after);
    return valid;
}

/* ---- requests ---- */

static void request_peers(struct coordinators *c)
{
    char url[COORDINATOR_URL_CAP + 8];
    (void)snprintf(url, sizeof url, "%s/peers", c->urls[c->discovery.asked]);
    struct dsdn_http_request request = {
        .url = url, .get = true, .answer_max = PEERS_BYTES_MAX, .timeout_ms = PEERS_TIMEOUT_MS, .once = true};
    (void)dsdn_http_start(c->http, &request, &c->discovery.call, NULL);
}

/* The coordinators are asked in order until one responds, so a discovered one is heard only when no configured one is. */
static void take_peers(struct coordinators *c, const struct dsdn_http_answer *answer, uint64_t now_ms)
{
    bool learned = answer->end == DSDN_HTTP_ANSWERED && answer->status == 200 && learn_and_save(c, answer->body);
    dsdn_http_end_call(c->http, c->discovery.call);
    c->discovery.call = NULL;
    if (!learned && ++c->discovery.asked < c->cnt) return;
    c->discovery.asked = 0;
    c->discovery.due_ms = now_ms + c->discovery.interval_ms;
    c->discovery.interval_ms = 2 * c->discovery.interval_ms < INTERVAL_MAX_MS ? 2 * c->discovery.interval_ms : INTERVAL_MAX_MS;
}

int coordinators_turn(struct coordinators *c, uint32_t wait_ms, uint64_t now_ms, struct dsdn_error *error)
{
    struct dsdn_http_answer answer;
    if (c->discovery.path[0] && !c->discovery.call && now_ms >= c->discovery.due_ms) request_peers(c);
    int rc = dsdn_http_run(c->http, wait_ms, error);
    if (c->discovery.call && dsdn_http_done(c->discovery.call, &answer)) take_peers(c, &answer, now_ms);
    return rc;
}

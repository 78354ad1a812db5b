#include "sinks/nats/stream.h"

#include "log/io.h"
#include "log/json_value.h"
#include "log/typed.h"

#include <nats/nats.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum {
    CONNECT_MS = 3000,
    ANSWER_MS = 10000,
    SERVERS_MAX = 16,
    URLS_CAP = 2048,
    HEADERS_MAX = 512, /* bytes of the headers of a message */
    /* An acknowledgement is requested after this many messages or bytes, and this many may be outstanding. */
    GROUP_MESSAGES = 256,
    GROUP_BYTES = 256 << 10,
    GROUPS = 32,
    /* Error codes of JetStream. */
    NO_MESSAGE = 10037,
    NO_STREAM = 10059,
    WRONG_LAST_ID = 10070,
    WRONG_LAST_SEQUENCE = 10071
};

struct nats_link {
    natsConnection *connection;
    natsSubscription *acks;
    natsInbox *inbox;
    char previous[NATS_ID_CAP]; /* the id last sent on this connection; the server forgets older ones when it restarts */
    uint64_t awaited[GROUPS];   /* a ring of stream sequences */
    uint64_t requested, received;
    natsMsg *group[GROUP_MESSAGES]; /* handed over together, so that the library's writer thread wakes once */
    size_t group_messages, group_bytes;
};

/* ---- failures ---- */

static int fail_status(struct nats_stream *s, natsStatus status, const char *what, struct dsdn_error *error)
{
    const char *said = NULL;
    if (s->link->connection && natsConnection_GetLastError(s->link->connection, &said) == NATS_NOT_PERMITTED)
        status = NATS_NOT_PERMITTED;
    switch (status) {
    case NATS_CONNECTION_AUTH_FAILED: s->advice = "check the file given with --nats-credentials"; break;
    case NATS_NOT_PERMITTED: s->advice = "grant the NATS user the permissions that the manual lists"; break;
    case NATS_SSL_ERROR: s->advice = "check the host name in --nats, the certificates and --ca-file"; break;
    case NATS_SECURE_CONNECTION_WANTED: s->advice = "enable TLS on the NATS server"; break;
    case NATS_NO_RESPONDERS: s->advice = "check that JetStream is enabled and that the stream exists"; break;
    default: s->advice = "check that the NATS server is running and reachable";
    }
    return dsdn_fail(error, DSDN_E_AGAIN, "cannot %s: %s", what, natsStatus_GetText(status));
}

static int fail_moved(struct nats_stream *s, struct dsdn_error *error)
{
    s->advice = "wait; if this persists, check that only one mirror publishes to the stream";
    return dsdn_fail(error, DSDN_E_LOCKED, "the stream %s does not end where expected: a message was refused or lost, or another "
                                           "publisher wrote to it", s->options.name);
}

/* Parses and destroys a reply.  NOT_FOUND: no such stream or message.  There is a document to unload only on success. */
static int read_reply(struct nats_stream *s, natsMsg *reply, struct dsdn_json_document *d, struct dsdn_error *error)
{
    int rc = dsdn_json_load(d, natsMsg_GetData(reply), (size_t)natsMsg_GetDataLength(reply), NULL);
    natsMsg_Destroy(reply);
    s->advice = "check the NATS server's log and disk, and the limits of the stream and the account";
    if (rc) return dsdn_fail(error, DSDN_E_AGAIN, "cannot parse a reply of the NATS server");
    const json_t *refusal = json_object_get(d->root, "error");
    if (!refusal) return DSDN_OK;
    const char *why = json_string_value(json_object_get(refusal, "description"));
    json_int_t code = json_integer_value(json_object_get(refusal, "err_code"));
    if (code == WRONG_LAST_ID || code == WRONG_LAST_SEQUENCE)
        rc = fail_moved(s, error);
    else
        rc = dsdn_fail(error, code == NO_MESSAGE || code == NO_STREAM ? DSDN_E_NOT_FOUND : DSDN_E_AGAIN,
                       "JetStream refused a request for the stream %s: %.200s", s->options.name, why ? why : "no reason given");
    dsdn_json_unload(d);
    return rc;
}

/* Sends a request to the subject `before` NAME `after`. */
static int request(struct nats_stream *s, const char *before, const char *after, const char *body, struct dsdn_json_document *d,
                   struct dsdn_error *error)
{
    char subject[NATS_NAME_MAX + 64];
    natsMsg *reply = NULL;
    (void)snprintf(subject, sizeof subject, "%s%s%s", before, s->options.name, after);
    natsStatus status = natsConnection_RequestString(&reply, s->link->connection, subject, body, ANSWER_MS);
    return status ? fail_status(s, status, "get an answer from JetStream", error) : read_reply(s, reply, d, error);
}

static json_int_t number_in(const struct dsdn_json_document *d, const char *object, const char *key)
{
    return json_integer_value(json_object_get(json_object_get(d->root, object), key));
}

/* ---- connecting ---- */

/* Returns the number of URLs, or 0 if one of them is not nats://HOST[:PORT] or tls://HOST[:PORT], or the schemes differ. */
static int split_urls(const char *urls, char copy[URLS_CAP], const char *list[SERVERS_MAX])
{
    const char *scheme = strncmp(urls, "tls://", 6) == 0 ? "tls://" : "nats://";
    size_t len = strlen(scheme);
    int cnt = 0;
    if (snprintf(copy, URLS_CAP, "%s", urls) >= URLS_CAP) return 0;
    for (char *rest = copy, *url; (url = strsep(&rest, ",")); list[cnt++] = url)
        if (cnt == SERVERS_MAX || strncmp(url, scheme, len) != 0 || !url[len] || url[len] == ':' || strpbrk(url + len, " /?")) return 0;
    return cnt;
}

int nats_stream_check(const struct nats_stream_options *o, struct dsdn_error *error)
{
    char copy[URLS_CAP];
    const char *list[SERVERS_MAX];
    size_t len = strspn(o->name, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-");
    if (strchr(o->urls, '@'))
        return dsdn_fail(error, DSDN_E_USAGE, "credentials in --nats are visible to other users; use --nats-credentials FILE");
    if (!split_urls(o->urls, copy, list))
        return dsdn_fail(error, DSDN_E_USAGE, "--nats expects up to %d URLs separated by commas, either all nats://HOST:PORT or all "
                                              "tls://HOST:PORT", SERVERS_MAX);
    if (!len || len > NATS_NAME_MAX || o->name[len])
        return dsdn_fail(error, DSDN_E_USAGE, "--stream expects 1 to %d letters, digits, '_' or '-'", NATS_NAME_MAX);
    return DSDN_OK;
}

static int set_credentials(struct nats_stream *s, natsOptions *options, struct dsdn_error *error)
{
    const char *path = s->options.credentials;
    char text[16384];
    uint8_t *bytes;
    size_t len;
    natsStatus status = NATS_OK;
    struct dsdn_error why = DSDN_ERROR_INIT;
    s->advice = "check the file given with --nats-credentials";
    if (dsdn_typed_read(&dsdn_io_system, path, sizeof text - 1, &bytes, &len, &why))
        return dsdn_fail(error, DSDN_E_AGAIN, "cannot read the credentials in %.150s: %.200s", path, why.message);
    if (len) memcpy(text, bytes, len);
    sodium_memzero(bytes, len);
    free(bytes);
    while (len && (text[len - 1] == '\n' || text[len - 1] == '\r')) len--;
    text[len] = 0;
    char *colon = strchr(text, ':');
    if (strstr(text, "BEGIN NATS USER JWT")) {
        status = natsOptions_SetUserCredentialsFromFiles(options, path, NULL);
    } else if (strstr(text, "-----BEGIN")) {
        status = natsOptions_LoadCertificatesChain(options, path, path);
    } else if (strpbrk(text, "\"\\\r\n\t")) { /* libnats puts them into JSON without escaping */
        status = NATS_INVALID_ARG;
    } else if (colon) {
        *colon = 0;
        status = natsOptions_SetUserInfo(options, text, colon + 1);
    } else if (len) {
        status = natsOptions_SetToken(options, text);
    }
    sodium_memzero(text, sizeof text);
    if (!status) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_AGAIN, "%.200s must hold a .creds file, a certificate with its key, or one line with USER:PASSWORD or "
                                          "a token, without quotes or backslashes", path);
}

/* Replaces the handler that prints to standard error.  The call that is affected reports the failure. */
static void on_async_error(natsConnection *connection, natsSubscription *subscription, natsStatus status, void *self)
{
    (void)connection, (void)subscription, (void)status, (void)self;
}

static int connect_to_server(struct nats_stream *s, struct dsdn_error *error)
{
    struct nats_link *l = s->link;
    char copy[URLS_CAP];
    const char *list[SERVERS_MAX];
    natsOptions *options = NULL;
    natsStatus status = natsOptions_Create(&options);
    if (!status) status = natsOptions_SetServers(options, list, split_urls(s->options.urls, copy, list));
    if (!status && *s->options.urls == 't') status = natsOptions_SetSecure(options, true);
    if (!status) status = natsOptions_SetName(options, "dsdn-mirror");
    if (!status) status = natsOptions_SetAllowReconnect(options, false);
    if (!status) status = natsOptions_SetTimeout(options, CONNECT_MS);
    if (!status) status = natsOptions_SetWriteDeadline(options, ANSWER_MS);
    if (!status) status = natsOptions_SetIOBufSize(options, GROUP_BYTES);
    if (!status) status = natsOptions_SetErrorHandler(options, on_async_error, NULL);
    int rc = !status && s->options.credentials ? set_credentials(s, options, error) : DSDN_OK;
    if (!status && !rc) status = natsConnection_Connect(&l->connection, options);
    natsOptions_Destroy(options);
    if (rc) return rc;
    if (!status) status = natsInbox_Create(&l->inbox);
    if (!status) status = natsConnection_SubscribeSync(&l->acks, l->connection, l->inbox);
    return status ? fail_status(s, status, "connect to the NATS server", error) : DSDN_OK;
}

/* Gets the description of the stream NAME `suffix`, which has the one subject NAME `suffix` `tail`. */
static int find_or_create(struct nats_stream *s, const char *suffix, const char *tail, const char *settings,
                          struct dsdn_json_document *d, struct dsdn_error *error)
{
    char subject[NATS_NAME_MAX + 16], config[512];
    (void)snprintf(subject, sizeof subject, "%s%s%s", s->options.name, suffix, tail);
    (void)snprintf(config, sizeof config, "{\"name\":\"%s%s\",\"subjects\":[\"%s\"],\"storage\":\"file\",%s}", s->options.name, suffix,
                   subject, settings);
    int rc = request(s, "$JS.API.STREAM.INFO.", suffix, "", d, error);
    if (rc == DSDN_E_NOT_FOUND) rc = request(s, "$JS.API.STREAM.CREATE.", suffix, config, d, error);
    if (rc) return rc;
    const json_t *subjects = json_object_get(json_object_get(d->root, "config"), "subjects");
    const char *first = json_string_value(json_array_get(subjects, 0));
    if (json_array_size(subjects) == 1 && first && strcmp(first, subject) == 0) return DSDN_OK;
    dsdn_json_unload(d);
    s->advice = "change its subjects, or choose another name with --stream";
    return dsdn_fail(error, DSDN_E_AGAIN, "the stream %s%s must have %s as its only subject", s->options.name, suffix, subject);
}

int nats_stream_open(struct nats_stream *s, struct dsdn_error *error)
{
    struct dsdn_json_document d;
    char settings[80];
    if (!(s->link = calloc(1, sizeof *s->link))) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for a NATS connection");
    int rc = connect_to_server(s, error);
    /* The server keeps the ids of the duplicate window in memory, and nothing here depends on them. */
    if (!rc) rc = find_or_create(s, "", ".>", "\"duplicate_window\":1000000000", &d, error);
    if (rc) return rc;
    int64_t limit = natsConnection_GetMaxPayload(s->link->connection), of_stream = number_in(&d, "config", "max_msg_size");
    if (of_stream > 0 && of_stream < limit) limit = of_stream;
    s->body_max = limit > HEADERS_MAX ? (size_t)limit - HEADERS_MAX : 0;
    s->last = (uint64_t)number_in(&d, "state", "last_seq");
    (void)snprintf(settings, sizeof settings, "\"max_msgs\":16,\"max_bytes\":65536,\"num_replicas\":%d",
                   (int)number_in(&d, "config", "num_replicas"));
    dsdn_json_unload(&d);
    rc = find_or_create(s, "-bookmark", "", settings, &d, error);
    if (!rc) dsdn_json_unload(&d);
    return rc;
}

void nats_stream_close(struct nats_stream *s)
{
    if (!s->link) return;
    if (s->link->connection) natsConnection_Close(s->link->connection);
    for (size_t i = 0; i < s->link->group_messages; i++) natsMsg_Destroy(s->link->group[i]);
    natsSubscription_Destroy(s->link->acks);
    natsConnection_Destroy(s->link->connection);
    natsInbox_Destroy(s->link->inbox);
    free(s->link);
    s->link = NULL;
}

/* ---- reading ---- */

/* Decodes the member `part` of a stored message; "" if it is missing or too long. */
static int get_message(struct nats_stream *s, const char *suffix, const char *query, const char *part, char *out, size_t cap,
                       struct dsdn_error *error)
{
    struct dsdn_json_document d;
    size_t len;
    *out = 0;
    int rc = request(s, "$JS.API.STREAM.MSG.GET.", suffix, query, &d, error);
    if (rc) return rc;
    const char *text = json_string_value(json_object_get(json_object_get(d.root, "message"), part));
    if (!text || sodium_base642bin((uint8_t *)out, cap - 1, text, strlen(text), NULL, &len, NULL, sodium_base64_VARIANT_ORIGINAL) != 0)
        len = 0;
    out[len] = 0;
    dsdn_json_unload(&d);
    return DSDN_OK;
}

int nats_stream_id(struct nats_stream *s, uint64_t sequence, char id[NATS_ID_CAP], struct dsdn_error *error)
{
    static const char key[] = "\r\nNats-Msg-Id: ";
    char query[40], headers[4096];
    (void)snprintf(query, sizeof query, "{\"seq\":%llu}", (unsigned long long)sequence);
    int rc = get_message(s, "", query, "hdrs", headers, sizeof headers, error);
    const char *value = strstr(headers, key);
    value = value ? value + sizeof key - 1 : "";
    (void)snprintf(id, NATS_ID_CAP, "%.*s", (int)strcspn(value, "\r"), value);
    return rc;
}

int nats_stream_verify(struct nats_stream *s, struct dsdn_error *error)
{
    struct dsdn_json_document d;
    int rc = request(s, "$JS.API.STREAM.INFO.", "", "", &d, error);
    if (rc) return rc == DSDN_E_NOT_FOUND ? fail_moved(s, error) : rc;
    if ((uint64_t)number_in(&d, "state", "last_seq") != s->last) rc = fail_moved(s, error);
    dsdn_json_unload(&d);
    return rc;
}

int nats_bookmark_read(struct nats_stream *s, char text[NATS_BOOKMARK_CAP], struct dsdn_error *error)
{
    char query[NATS_NAME_MAX + 40];
    (void)snprintf(query, sizeof query, "{\"last_by_subj\":\"%s-bookmark\"}", s->options.name);
    int rc = get_message(s, "-bookmark", query, "data", text, NATS_BOOKMARK_CAP, error);
    return rc == DSDN_E_NOT_FOUND ? DSDN_OK : rc;
}

/* ---- writing ---- */

int nats_bookmark_write(struct nats_stream *s, const char *text, struct dsdn_error *error)
{
    struct dsdn_json_document d;
    int rc = request(s, "", "-bookmark", text, &d, error);
    if (!rc) dsdn_json_unload(&d);
    return rc == DSDN_E_NOT_FOUND ? fail_moved(s, error) : rc;
}

static int await_ack(struct nats_stream *s, struct dsdn_error *error)
{
    struct nats_link *l = s->link;
    struct dsdn_json_document d;
    natsMsg *reply = NULL;
    natsStatus status = natsSubscription_NextMsg(&reply, l->acks, ANSWER_MS);
    if (status) return fail_status(s, status, "get an acknowledgement from JetStream", error);
    int rc = read_reply(s, reply, &d, error);
    if (rc) return rc == DSDN_E_NOT_FOUND ? fail_moved(s, error) : rc;
    uint64_t stored = (uint64_t)json_integer_value(json_object_get(d.root, "seq"));
    if (stored != l->awaited[l->received++ % GROUPS] || json_is_true(json_object_get(d.root, "duplicate"))) rc = fail_moved(s, error);
    dsdn_json_unload(&d);
    return rc;
}

static natsStatus publish_group(struct nats_link *l)
{
    natsStatus status = NATS_OK;
    for (size_t i = 0; i < l->group_messages; i++) {
        if (!status) status = natsConnection_PublishMsg(l->connection, l->group[i]);
        natsMsg_Destroy(l->group[i]);
    }
    l->group_messages = l->group_bytes = 0;
    return status;
}

int nats_stream_send(struct nats_stream *s, const char *subject, const char *id, const char *body, size_t len, bool confirm,
                     struct dsdn_error *error)
{
    struct nats_link *l = s->link;
    char last[24];
    natsMsg *m = NULL;
    l->group_bytes += len;
    /* The answer to the first message gives the reason for a refusal; later ones only say that a predecessor is missing. */
    confirm |= !*l->previous || l->group_messages + 1 == GROUP_MESSAGES || l->group_bytes >= GROUP_BYTES;
    int rc = confirm && l->requested - l->received == GROUPS ? await_ack(s, error) : DSDN_OK;
    if (rc) return rc;
    nats_decimal(last, s->last);
    natsStatus status = natsMsg_Create(&m, subject, confirm ? l->inbox : NULL, body, (int)len);
    if (!status) status = natsMsgHeader_Set(m, "Nats-Msg-Id", id);
    if (!status) status = natsMsgHeader_Set(m, "Nats-Expected-Last-Sequence", last);
    if (!status && *l->previous) status = natsMsgHeader_Set(m, "Nats-Expected-Last-Msg-Id", l->previous);
    l->group[l->group_messages++] = m;
    if (!status && confirm) status = publish_group(l);
    if (status) return fail_status(s, status, "publish to the NATS server", error);
    bool first = !*l->previous;
    memcpy(l->previous, id, strlen(id) + 1);
    s->last++;
    if (!confirm) return DSDN_OK;
    l->awaited[l->requested++ % GROUPS] = s->last;
    return first ? nats_stream_drain(s, error) : DSDN_OK;
}

int nats_stream_drain(struct nats_stream *s, struct dsdn_error *error)
{
    int rc = DSDN_OK;
    while (!rc && s->link->received < s->link->requested) rc = await_ack(s, error);
    return rc;
}

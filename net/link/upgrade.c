#include "net/link/upgrade.h"

#include <openssl/evp.h>
#include <sodium.h>
#include <stdio.h>
#include <strings.h>

static const char *const names[] = {[UPGRADE_TLS] = "dsdn-tls.1", [UPGRADE_GUEST] = "dsdn-guest.1"};

/* ---- header fields ---- */

/* Removes the text up to the separator from *rest, and returns it without the white space around it. */
static struct dsdn_view cut(struct dsdn_view *rest, char separator)
{
    const uint8_t *found = rest->len ? memchr(rest->bytes, separator, rest->len) : NULL;
    struct dsdn_view part = {rest->bytes, found ? (size_t)(found - rest->bytes) : rest->len};
    size_t taken = part.len + (found != NULL);
    if (taken) *rest = (struct dsdn_view){rest->bytes + taken, rest->len - taken};
    while (part.len && memchr(" \t", part.bytes[0], 2)) part.bytes++, part.len--;
    while (part.len && memchr(" \t\r", part.bytes[part.len - 1], 3)) part.len--;
    return part;
}

static bool is(struct dsdn_view text, const char *word)
{
    return text.len == strlen(word) && strncasecmp((const char *)text.bytes, word, text.len) == 0;
}

/* Advances to the next field of that name. */
static bool next_field(struct dsdn_view *fields, const char *name, struct dsdn_view *value)
{
    while (fields->len) {
        struct dsdn_view line = cut(fields, '\n');
        if (!is(cut(&line, ':'), name)) continue;
        *value = cut(&line, '\n');
        return true;
    }
    return false;
}

static bool has_token(struct dsdn_view fields, const char *name, const char *token)
{
    for (struct dsdn_view list; next_field(&fields, name, &list);)
        while (list.len)
            if (is(cut(&list, ','), token)) return true;
    return false;
}

/* The last item of a list; its bytes are NULL if there is no such field. */
static struct dsdn_view last_item(struct dsdn_view fields, const char *name)
{
    struct dsdn_view item = {NULL, 0};
    for (struct dsdn_view list; next_field(&fields, name, &list);) {
        do item = cut(&list, ',');
        while (list.len);
    }
    return item;
}

/* RFC 6455, section 4.2.2. */
static void accept_value(const void *key, char out[32])
{
    char text[] = "........................258EAFA5-E914-47DA-95CA-C5AB0DC85B11";
    uint8_t digest[20] = {0};
    memcpy(text, key, UPGRADE_KEY_CAP - 1);
    (void)EVP_Digest(text, sizeof text - 1, digest, NULL, EVP_sha1(), NULL);
    (void)sodium_bin2base64(out, 32, digest, sizeof digest, sodium_base64_VARIANT_ORIGINAL);
}

/* ---- the server ---- */

bool upgrade_matches(struct dsdn_view first)
{
    size_t len = first.len < UPGRADE_PEEK_LEN ? first.len : UPGRADE_PEEK_LEN;
    return memcmp(first.bytes, "GET /p2p ", len) == 0 || memcmp(first.bytes, "GET /p2p?", len) == 0;
}

static bool refuse(char response[UPGRADE_TEXT_CAP], const char *status, const char *why)
{
    (void)snprintf(response, UPGRADE_TEXT_CAP,
                   "HTTP/1.1 %s\r\nConnection: close, Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Version: 13\r\n"
                   "Content-Type: text/plain\r\nContent-Length: %zu\r\n\r\n%s\n",
                   status, strlen(why) + 1, why);
    return false;
}

static bool is_key(struct dsdn_view key)
{
    uint8_t nonce[16];
    size_t len;
    return key.len == UPGRADE_KEY_CAP - 1 &&
           sodium_base642bin(nonce, sizeof nonce, (const char *)key.bytes, key.len, NULL, &len, NULL, sodium_base64_VARIANT_ORIGINAL) == 0 &&
           len == sizeof nonce;
}

static struct ip_port forwarded_for(struct dsdn_view fields)
{
    const struct dsdn_view item = last_item(fields, "X-Forwarded-For");
    struct ip_port address;
    char text[IP_TEXT_CAP] = "";
    if (item.len && item.len < sizeof text) memcpy(text, item.bytes, item.len);
    return ip_parse(text, 1, &address) ? address : (struct ip_port){.port = 0};
}

bool upgrade_answer(struct dsdn_view head, unsigned protocols, struct upgrade_request *request, char response[UPGRADE_TEXT_CAP])
{
    char accept[32];
    if (head.len > UPGRADE_HEAD_MAX) return refuse(response, "431 Request Header Fields Too Large", "The request is longer than 8192 bytes.");
    struct dsdn_view line = cut(&head, '\n');
    const struct dsdn_view key = last_item(head, "Sec-WebSocket-Key");
    (void)cut(&line, ' ');
    (void)cut(&line, ' ');
    if (!is(line, "HTTP/1.1")) return refuse(response, "400 Bad Request", "A WebSocket needs HTTP/1.1. A reverse proxy must be set to use it.");
    if (!has_token(head, "Upgrade", "websocket") || !has_token(head, "Connection", "upgrade"))
        return refuse(response, "426 Upgrade Required", "/p2p is a WebSocket. A reverse proxy must pass on the headers Upgrade and Connection.");
    if (!has_token(head, "Sec-WebSocket-Version", "13")) return refuse(response, "426 Upgrade Required", "Sec-WebSocket-Version must be 13.");
    if (!is_key(key)) return refuse(response, "400 Bad Request", "Sec-WebSocket-Key must be 16 bytes in base64.");
    request->protocol = has_token(head, "Sec-WebSocket-Protocol", names[UPGRADE_GUEST]) ? UPGRADE_GUEST : UPGRADE_TLS;
    request->forwarded = forwarded_for(head);
    if (!has_token(head, "Sec-WebSocket-Protocol", names[request->protocol]))
        return refuse(response, "400 Bad Request", "Sec-WebSocket-Protocol must name dsdn-guest.1 or dsdn-tls.1.");
    /* As a peer, a page would have the trust that the visitor's address has. */
    if (request->protocol == UPGRADE_TLS && last_item(head, "Origin").bytes)
        return refuse(response, "403 Forbidden", "A web page can only be a guest: use dsdn-guest.1.");
    if (!(protocols >> request->protocol & 1)) return refuse(response, "403 Forbidden", "This port does not serve that subprotocol.");
    accept_value(key.bytes, accept);
    (void)snprintf(response, UPGRADE_TEXT_CAP,
                   "HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n"
                   "Sec-WebSocket-Accept: %s\r\nSec-WebSocket-Protocol: %s\r\n\r\n",
                   accept, names[request->protocol]);
    return true;
}

/* ---- the client ---- */

void upgrade_make_key(char key[UPGRADE_KEY_CAP])
{
    uint8_t nonce[16];
    randombytes_buf(nonce, sizeof nonce);
    (void)sodium_bin2base64(key, UPGRADE_KEY_CAP, nonce, sizeof nonce, sodium_base64_VARIANT_ORIGINAL);
}

void upgrade_ask(const struct ip_port *to, char key[UPGRADE_KEY_CAP], char request[UPGRADE_TEXT_CAP])
{
    char host[IP_TEXT_CAP];
    upgrade_make_key(key);
    (void)snprintf(request, UPGRADE_TEXT_CAP,
                   "GET /p2p HTTP/1.1\r\nHost: %s\r\nConnection: Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Version: 13\r\n"
                   "Sec-WebSocket-Key: %s\r\nSec-WebSocket-Protocol: %s\r\n\r\n",
                   ip_format(to, host), key, names[UPGRADE_TLS]);
}

const char *upgrade_refusal(struct dsdn_view head, const char *key)
{
    char accept[32];
    if (head.len > UPGRADE_HEAD_MAX) return "its HTTP response is too long";
    struct dsdn_view line = cut(&head, '\n');
    const struct dsdn_view version = cut(&line, ' '), status = cut(&line, ' '), value = last_item(head, "Sec-WebSocket-Accept");
    if (is(status, "502") || is(status, "503") || is(status, "504")) return "its reverse proxy does not reach it";
    if (!is(version, "HTTP/1.1") || !is(status, "101")) return "it does not serve a WebSocket at /p2p";
    accept_value(key, accept);
    if (value.len != strlen(accept) || memcmp(value.bytes, accept, value.len) != 0 || !has_token(head, "Upgrade", "websocket"))
        return "its answer to the WebSocket request is wrong";
    return NULL;
}

const char *upgrade_check(struct dsdn_view head, const char *key)
{
    const char *refusal = upgrade_refusal(head, key);
    if (refusal) return refusal;
    return has_token(head, "Sec-WebSocket-Protocol", names[UPGRADE_TLS]) ? NULL : "it is a WebSocket server for another protocol";
}

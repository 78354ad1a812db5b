#include "net/link/upgrade.h"

#include "net/proxy/message.h"

#include <openssl/evp.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <strings.h>

static const char *const names[] = {[UPGRADE_TLS] = "dsdn-tls.1", [UPGRADE_GUEST] = "dsdn-guest.1"};

/* The last item of the last field of that name, or "".  That is the one which the nearest proxy has added. */
static const char *last_item(const struct dsdn_http_head *head, const char *name)
{
    for (size_t i = head->field_cnt; i--;) {
        if (strcasecmp(head->fields[i].name, name) != 0) continue;
        const char *list = head->fields[i].value, *comma = strrchr(list, ',');
        return comma ? comma + 1 + strspn(comma + 1, " \t") : list;
    }
    return "";
}

bool upgrade_accept(const char *key, char out[UPGRADE_ACCEPT_CAP])
{
    char text[128];
    uint8_t digest[20];
    const size_t len = (size_t)snprintf(text, sizeof text, "%s258EAFA5-E914-47DA-95CA-C5AB0DC85B11", key);
    return len < sizeof text && EVP_Digest(text, len, digest, NULL, EVP_sha1(), NULL) == 1 &&
           sodium_bin2base64(out, UPGRADE_ACCEPT_CAP, digest, sizeof digest, sodium_base64_VARIANT_ORIGINAL);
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

static bool is_key(const char *key)
{
    uint8_t nonce[16];
    size_t len;
    return strlen(key) == UPGRADE_KEY_CAP - 1 &&
           sodium_base642bin(nonce, sizeof nonce, key, strlen(key), NULL, &len, NULL, sodium_base64_VARIANT_ORIGINAL) == 0 &&
           len == sizeof nonce;
}

static struct ip_port forwarded_for(const struct dsdn_http_head *head)
{
    const char *item = last_item(head, "X-Forwarded-For");
    struct ip_port address;
    return strlen(item) < IP_TEXT_CAP && ip_parse(item, 1, &address) ? address : (struct ip_port){.port = 0};
}

static bool answer(const struct message *m, unsigned protocols, struct upgrade_request *request, char response[UPGRADE_TEXT_CAP])
{
    char accept[UPGRADE_ACCEPT_CAP];
    const struct dsdn_http_head *head = &m->head;
    const char *key = last_item(head, "Sec-WebSocket-Key");
    if (m->is_old) return refuse(response, "400 Bad Request", "A WebSocket needs HTTP/1.1. A reverse proxy must be set to use it.");
    if (!message_has_token(head, "Upgrade", "websocket") || !message_has_token(head, "Connection", "upgrade"))
        return refuse(response, "426 Upgrade Required", "/p2p is a WebSocket. A reverse proxy must pass on the headers Upgrade and Connection.");
    if (!message_has_token(head, "Sec-WebSocket-Version", "13")) return refuse(response, "426 Upgrade Required", "Sec-WebSocket-Version must be 13.");
    if (!is_key(key)) return refuse(response, "400 Bad Request", "Sec-WebSocket-Key must be 16 bytes in base64.");
    request->protocol = message_has_token(head, "Sec-WebSocket-Protocol", names[UPGRADE_GUEST]) ? UPGRADE_GUEST : UPGRADE_TLS;
    request->forwarded = forwarded_for(head);
    if (!message_has_token(head, "Sec-WebSocket-Protocol", names[request->protocol]))
        return refuse(response, "400 Bad Request", "Sec-WebSocket-Protocol must name dsdn-guest.1 or dsdn-tls.1.");
    /* As a peer, a page would have the trust that the visitor's address has. */
    if (request->protocol == UPGRADE_TLS && message_field(head, "Origin"))
        return refuse(response, "403 Forbidden", "A web page can only be a guest: use dsdn-guest.1.");
    if (!(protocols >> request->protocol & 1)) return refuse(response, "403 Forbidden", "This port does not serve that subprotocol.");
    if (!upgrade_accept(key, accept)) return refuse(response, "503 Service Unavailable", "The server is out of memory.");
    (void)snprintf(response, UPGRADE_TEXT_CAP,
                   "HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n"
                   "Sec-WebSocket-Accept: %s\r\nSec-WebSocket-Protocol: %s\r\n\r\n",
                   accept, names[request->protocol]);
    return true;
}

bool upgrade_answer(struct dsdn_view head, unsigned protocols, struct upgrade_request *request, char response[UPGRADE_TEXT_CAP])
{
    const char *why;
    char text[128];
    if (head.len > UPGRADE_HEAD_MAX) return refuse(response, "431 Request Header Fields Too Large", "The request is longer than 8192 bytes.");
    struct message *m = message_parse(head, true, &why);
    if (!m) (void)snprintf(text, sizeof text, "The request cannot be read: %s.", why);
    const bool accepted = m ? answer(m, protocols, request, response) : refuse(response, "400 Bad Request", text);
    free(m);
    return accepted;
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

/* protocol: the one that the response must name; NULL: any. */
static const char *refusal_of(const struct message *m, const char *key, const char *protocol)
{
    char accept[UPGRADE_ACCEPT_CAP];
    if (m && m->status >= 502 && m->status <= 504) return "its reverse proxy does not reach it";
    if (!m || m->is_old || m->status != 101) return "it does not serve a WebSocket at /p2p";
    if (!upgrade_accept(key, accept) || strcmp(last_item(&m->head, "Sec-WebSocket-Accept"), accept) != 0 ||
        !message_has_token(&m->head, "Upgrade", "websocket"))
        return "its answer to the WebSocket request is wrong";
    return !protocol || message_has_token(&m->head, "Sec-WebSocket-Protocol", protocol) ? NULL : "it is a WebSocket server for another protocol";
}

static const char *check(struct dsdn_view head, const char *key, const char *protocol)
{
    const char *why;
    if (head.len > UPGRADE_HEAD_MAX) return "its HTTP response is too long";
    struct message *m = message_parse(head, false, &why);
    why = refusal_of(m, key, protocol);
    free(m);
    return why;
}

const char *upgrade_refusal(struct dsdn_view head, const char *key)
{
    return check(head, key, NULL);
}

const char *upgrade_check(struct dsdn_view head, const char *key)
{
    return check(head, key, names[UPGRADE_TLS]);
}

/* upgrade.h: the HTTP messages that open a WebSocket at /p2p (docs/formats/transports.md).  No I/O. */
#ifndef DSDN_NET_LINK_UPGRADE_H
#define DSDN_NET_LINK_UPGRADE_H

#include "log/error.h"
#include "net/link/ip.h"

enum { UPGRADE_HEAD_MAX = 8192, UPGRADE_TEXT_CAP = 512, UPGRADE_KEY_CAP = 25, UPGRADE_ACCEPT_CAP = 29, UPGRADE_PEEK_LEN = 9 };

/* What the WebSocket carries. */
enum upgrade_protocol { UPGRADE_TLS, UPGRADE_GUEST };

struct upgrade_request {
    enum upgrade_protocol protocol;
    struct ip_port forwarded; /* the last address in X-Forwarded-For; zero: none */
};

/* upgrade_matches looks at the first bytes of a connection.  If there are fewer than UPGRADE_PEEK_LEN, true means "so far". */
bool upgrade_matches(struct dsdn_view first);

/* upgrade_answer reads the head of a request and writes the whole response.  protocols has a bit for each one that is served.
 * False: the response is a refusal. */
bool upgrade_answer(struct dsdn_view head, unsigned protocols, struct upgrade_request *request, char response[UPGRADE_TEXT_CAP]);

/* upgrade_accept writes the Sec-WebSocket-Accept for a key (RFC 6455, section 4.2.2).  False: the key is too long, or no memory. */
bool upgrade_accept(const char *key, char out[UPGRADE_ACCEPT_CAP]);

/* upgrade_ask writes a request for UPGRADE_TLS, and the key that upgrade_check needs. */
void upgrade_ask(const struct ip_port *to, char key[UPGRADE_KEY_CAP], char request[UPGRADE_TEXT_CAP]);
/* upgrade_check reads the head of the response.  It returns NULL, or why no WebSocket has opened. */
const char *upgrade_check(struct dsdn_view head, const char *key);

/* For a client that writes its own request.  upgrade_refusal is upgrade_check without the subprotocol. */
void upgrade_make_key(char key[UPGRADE_KEY_CAP]);
const char *upgrade_refusal(struct dsdn_view head, const char *key);

#endif

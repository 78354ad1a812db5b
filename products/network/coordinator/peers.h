/* peers.h: GET /peers, from which clients learn the other committee members and the fallback layers
 * (services/host/coordinators.h).
 *
 * The log has only the address at which a member talks to other members, so members ask each other there for their HTTP URLs:
 * the request is "DSDNURL1" and the genesis hash; the response is "DSDNURL1" and the URL, which may be empty.  Neither is
 * signed, because a URL is only a hint. */
#ifndef DSDN_NETWORK_COORDINATOR_PEERS_H
#define DSDN_NETWORK_COORDINATOR_PEERS_H

#include "log/json.h"
#include "net/rpc/carrier.h"
#include "services/sequencer/options.h"

#define PEERS_TAG  (UINT64_C(3) << 62) /* both bits set: the tag of a request for a URL */
#define PEERS_PING UINT16_MAX          /* its lowest bits, in place of a position */

enum { PEERS_MAGIC_LEN = 8 };

struct coordinator;
struct coordinators;
struct committee;

/* What is known about the member at one position of the committee. */
struct peer {
    uint8_t key[32];
    char url[PUBLIC_URL_CAP]; /* "": unknown */
    uint64_t due_ms, interval_ms;
};

/* peers_set_url settles this coordinator's own URL once it listens on `port`.  USAGE: --public-url is not a URL. */
int peers_set_url(struct coordinator *c, uint16_t port, struct dsdn_error *error);

/* peers_ask sends the requests that are due. */
void peers_ask(struct committee *m, uint64_t now_ms);
/* peers_ping sends the request with a key in place of the genesis hash, so that a successor at the same address does not answer.
 * The response has the host's record (fitness.h) in place of the URL. */
void peers_ping(struct committee *m, const uint8_t key[32]);
/* peers_handle takes a request for the URL or a response to one.  False: it is something else. */
bool peers_handle(struct committee *m, const struct dsdn_carry_in *in);

/* peers_add_members appends the URLs that the other members have reported. */
void peers_add_members(const struct coordinator *c, struct coordinators *list);

/* peers_write writes the response of GET /peers. */
void peers_write(const struct coordinator *c, struct dsdn_text *t);

#endif

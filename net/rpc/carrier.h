/* carrier.h: frames over TLS: requests to others, and answers to theirs.
 *
 *     out   dsdn_carry_ask ------> one connection for each address ------> REQUEST
 *     in    ANSWER or LOST   <----------------------------------------------  dsdn_carry_reply
 *
 * Nothing here waits, and there are no threads: a carrier works when it is asked what came.  A program with a
 * loop watches dsdn_carry_fd, and when that can be read, and after it has asked or answered, empties the
 * queue:
 *
 *     while (dsdn_carry_next(carrier, &in)) { ...; dsdn_carry_release(carrier, &in); }
 *
 * One thread calls all functions; only dsdn_carry_room may be called by another one.
 *
 * A request whose connection breaks is LOST at once; one whose address does not answer stays under way until
 * it is cancelled: deadlines are the client's.  With `refusals` it is LOST when no connection can be made.  A
 * message longer than a frame can be is refused before memory is taken for it.  Whoever connects and is
 * silent, or sends half a message, is disconnected after DSDN_CARRY_IDLE_MS, and sooner when halves take too much
 * memory or more connect than there are places for.  One address (of IPv6: a /64)
 * has a share of the connections, and one connection a share of the requests in hand; what it sends beyond
 * waits in its line.  An answer that nobody takes is given up after ten seconds, and the sooner the fewer
 * requests more can be heard.
 *
 * Inside TLS it is what nng's sockets for requests and answers say to each other (wire.h). */
#ifndef DSDN_NET_RPC_CARRIER_H
#define DSDN_NET_RPC_CARRIER_H

#include "log/base.h"
#include "log/error.h"

#define DSDN_CARRY_REQUESTS 320u    /* that a listener has in hand at once: more than a server admits */
#define DSDN_CARRY_CONTEXTS 128u    /* requests under way to one address */
#define DSDN_CARRY_PIPES    1024u   /* connections that a listener keeps */
#define DSDN_CARRY_IDLE_MS  120000u /* without a whole message */

#define DSDN_CARRY_MESSAGE_MAX 270552u /* default limit: the largest frame of docs/formats/transfer.md */

#define DSDN_CARRY_PIPES_ADDRESS (DSDN_CARRY_PIPES / 8) /* of one address */
#define DSDN_CARRY_REQUESTS_PIPE                                                                             \
    (DSDN_CARRY_REQUESTS / 2) /* of one connection: more than an honest one has contexts */

struct dsdn_carry;
struct dialer;   /* net/link/dial.h */
struct identity; /* net/link/identity.h */
struct listener; /* net/link/listener.h */

struct dsdn_carry_options {
    uint32_t idle_ms;   /* 0: DSDN_CARRY_IDLE_MS */
    bool refusals;      /* somebody waits: who refuses connections, as a node that restarts does, is not */
    size_t message_max; /* bytes; 0: a frame of transfer.md.  Longer ones want fewer `requests`: each can hold
                           one */
    uint32_t requests;  /* that a listener has in hand at once; 0: DSDN_CARRY_REQUESTS */
    uint32_t pipes;     /* connections that a listener keeps; 0: DSDN_CARRY_PIPES */
    size_t halves_max;  /* bytes of messages that are not whole yet, of all connections; 0: message_max of each */

    struct identity *identity; /* must outlive the carrier; NULL: a random one, made when it is first needed */
    /* With a dialer that has a finder, it reaches an expected key also where the address does not lead to it.  NULL: its own. */
    struct dialer *dialer;
};

/* Who must answer at an address.  An expired certificate is refused in any case. */
struct dsdn_carry_expect {
    uint8_t key[32];         /* zero: any */
    uint8_t fingerprint[32]; /* SHA-256 of the certificate; zero: any */
};

/* 0, or NO_MEMORY, IO. */
int dsdn_carry_new(const struct dsdn_carry_options *options, struct dsdn_carry **carrier,
                   struct dsdn_error *error);
/* Everything under way ends without a word.  All that next gave is released, and nobody watches its
 * descriptor any more. */
void dsdn_carry_free(struct dsdn_carry *carrier);

/* dsdn_carry_fd can be read when dsdn_carry_next has something to do. */
int dsdn_carry_fd(const struct dsdn_carry *carrier);

/* dsdn_carry_wait is for a caller without a loop: it waits at most wait_ms for dsdn_carry_fd to become readable. */
void dsdn_carry_wait(struct dsdn_carry *carrier, uint32_t wait_ms);

/* dsdn_carry_listen: address is HOST:PORT, an IP address or a name; port 0: any free one.  *port (may be
 * NULL) becomes the one in use.  Once for each carrier. */
int dsdn_carry_listen(struct dsdn_carry *carrier, const char *address, uint16_t *port,
                      struct dsdn_error *error);
/* dsdn_carry_serve takes the RPC connections of another listener, with that listener's identity, instead of or besides its own.
 * The listener runs on the carrier's thread, and is closed after the carrier is freed.  Once for each carrier. */
int dsdn_carry_serve(struct dsdn_carry *carrier, struct listener *listener, struct dsdn_error *error);

/* dsdn_carry_ask sends head and bytes as one message to HOST:PORT; they are not needed afterwards.  Ends in
 * one ANSWER or LOST with this tag, unless it is cancelled.  AGAIN: DSDN_CARRY_CONTEXTS are under way there.
 */
int dsdn_carry_ask(struct dsdn_carry *carrier, const char *address, uint64_t tag, struct dsdn_view head,
                   struct dsdn_view bytes, struct dsdn_error *error);
/* dsdn_carry_ask_expecting sends nothing to a listener that does not meet the expectation: the request is LOST at once, and `why`
 * names the difference.  Different expectations do not share a connection.  NULL is dsdn_carry_ask: any key will do. */
int dsdn_carry_ask_expecting(struct dsdn_carry *carrier, const char *address, const struct dsdn_carry_expect *expect, uint64_t tag,
                             struct dsdn_view head, struct dsdn_view bytes, struct dsdn_error *error);
/* dsdn_carry_cancel: nothing more is heard of this request.  An unknown tag is fine. */
void dsdn_carry_cancel(struct dsdn_carry *carrier, uint64_t tag);

enum dsdn_carry_what {
    DSDN_CARRY_ANSWER, /* tag, key, bytes */
    DSDN_CARRY_LOST,   /* tag, why */
    DSDN_CARRY_REQUEST /* slot, from, bytes: one reply is due */
};

struct dsdn_carry_in {
    enum dsdn_carry_what what;
    uint64_t tag;
    uint32_t slot;          /* below `requests`; free again once it is replied to */
    uint64_t from;          /* who asks: dsdn_address_network */
    uint8_t key[32];        /* who answers: the key of its TLS certificate */
    struct dsdn_view bytes; /* valid until release; may be read by any thread until then */
    const char *why;        /* valid until the next call of dsdn_carry_next */
    void *message;          /* the carrier's */
};

/* dsdn_carry_next takes the oldest entry of the queue.  False: it is empty; the next call looks what came
 * meanwhile. */
bool dsdn_carry_next(struct dsdn_carry *carrier, struct dsdn_carry_in *in);
/* dsdn_carry_release gives the bytes back; needed for each entry, in any order. */
void dsdn_carry_release(struct dsdn_carry *carrier, struct dsdn_carry_in *in);

/* dsdn_carry_room: as many bytes as a message may have, to write the reply of a slot into, on any thread; the
 * carrier's. NULL: no memory. */
uint8_t *dsdn_carry_room(struct dsdn_carry *carrier, uint32_t slot);
/* dsdn_carry_reply sends the first len bytes of the room; 0: no answer, the asker's deadline ends it. */
void dsdn_carry_reply(struct dsdn_carry *carrier, uint32_t slot, uint32_t len);

/* dsdn_carry_answer replies with a copy of these bytes: for answers that are mostly short, where the room
 * would be long. */
void dsdn_carry_answer(struct dsdn_carry *carrier, uint32_t slot, struct dsdn_view bytes);

#endif

/* wire.h: numbered messages over one connection, without waiting: what nng's sockets for requests (REQ)
 * and for answers (REP) say to each other.
 *
 *     00 'S' 'P' 00   protocol u16   00 00                             once, from each side
 *     length u64   number u32, its highest bit set   message           length counts the number, too
 *
 * Integers are big-endian here.  An answer has the number of its request. */
#ifndef DSDN_NET_RPC_WIRE_H
#define DSDN_NET_RPC_WIRE_H

#include "net/link/connection.h"

#define DSDN_WIRE_PREFIX 12u
#define DSDN_WIRE_AHEAD  4096u
#define DSDN_NO_SLOT     UINT32_MAX

/* Memory of malloc, the owner's to free. */
struct dsdn_message {
    struct dsdn_message *next;
    size_t len;        /* of `bytes` */
    size_t done;       /* came in; or went out, of prefix and bytes */
    uint64_t since_ms; /* the sender's ... */
    uint32_t slot;     /* ... for `over`; DSDN_NO_SLOT: it is not called */
    uint32_t number;
    uint8_t prefix[DSDN_WIRE_PREFIX], bytes[]; /* one behind the other */
};

/* dsdn_message_new: room for len bytes, which are not set; NULL without memory. */
struct dsdn_message *dsdn_message_new(size_t len);

enum dsdn_wire_side { DSDN_WIRE_ASKS = 0x30, DSDN_WIRE_ANSWERS = 0x31 }; /* protocols REQ and REP */

/* Set the first group and zero the rest. */
struct dsdn_wire {
    struct connection *connection; /* open; NULL: what is sent waits for one */
    enum dsdn_wire_side side; /* ours */
    size_t message_max;       /* bytes; whoever announces more is cut off before memory is taken for it */
    /* A message has begun to go out, or never will. */
    void (*over)(void *self, uint32_t slot);
    void *self;

    uint32_t greeted_cnt; /* bytes of our greeting that went out */
    bool greeted;         /* theirs came */
    bool dry;             /* the last read took all there was */
    bool widened;         /* its receive buffer was enlarged */
    int low;              /* bytes that the socket waits for before it tells of them */
    struct dsdn_message *in, *out;
    uint32_t ahead_at, ahead_end;
    uint8_t ahead[DSDN_WIRE_AHEAD]; /* what came behind a message */
};

/* dsdn_wire_read gives the next whole message that came, or NULL: there is none now.  False: the connection
 * is over, or whoever is there speaks something else. */
bool dsdn_wire_read(struct dsdn_wire *w, struct dsdn_message **message);

/* dsdn_wire_say sends head and body as one message; what the connection does not take at once is copied.
 * False: no memory, and nothing was sent. */
bool dsdn_wire_say(struct dsdn_wire *w, uint32_t number, struct dsdn_view head, struct dsdn_view body);
/* dsdn_wire_put takes a message that waits for its turn: dsdn_wire_write sends it. */
void dsdn_wire_put(struct dsdn_wire *w, struct dsdn_message *message);
/* dsdn_wire_write sends what waits, as far as the connection takes it.  False: it is over. */
bool dsdn_wire_write(struct dsdn_wire *w);
bool dsdn_wire_has_output(const struct dsdn_wire *w);

/* dsdn_wire_drop forgets messages that did not begin to go out: that of this number, or (number 0) those that
 * were put before since_ms. */
void dsdn_wire_drop(struct dsdn_wire *w, uint32_t number, uint64_t since_ms);

/* dsdn_wire_close closes the connection and forgets all messages, without a word to `over`.  It can have another
 * connection then. */
void dsdn_wire_close(struct dsdn_wire *w);

#endif

/* lan_hint.h: the lines that the child process dsdn-lan prints for its parent.  Anybody on the local network can influence them, and
 * may have taken the child over, so they are checked like any input from a stranger.  No I/O.
 *
 *     peer ADDRESS GENESIS KEY NETWORK    found by mDNS
 *     mapped ADDRESS natpmp|upnp          the router forwards this address to us
 *     problem WORD                        enum lan_problem */
#ifndef DSDN_ADAPTERS_P2P_LAN_HINT_H
#define DSDN_ADAPTERS_P2P_LAN_HINT_H

#include "log/base.h"
#include "net/link/ip.h"

enum { LAN_LINE_MAX = 255, LAN_NETWORK_CAP = 65 };

enum lan_problem {
    /* There is no mapping. */
    LAN_NO_ROUTE,
    LAN_NO_ROUTER,
    LAN_NO_PUBLIC_ADDRESS,
    LAN_REFUSED,
    /* mDNS does not run. */
    LAN_NO_LAN,
    LAN_NO_MDNS,
    LAN_UNCONFINED,
    LAN_PROBLEM_CNT,
};

struct lan_hint {
    enum { LAN_PEER, LAN_MAPPED, LAN_PROBLEM } kind;
    struct ip_port address; /* IPv4 with a port.  PEER: private or loopback; MAPPED: public */
    uint8_t genesis[32], key[32];  /* PEER; not zero */
    char network[LAN_NETWORK_CAP]; /* PEER; printable ASCII without spaces */
    bool by_upnp;                  /* MAPPED */
    enum lan_problem problem;
};

/* Zeroed at the start of a stream. */
struct lan_reader {
    size_t len; /* above LAN_LINE_MAX: the line is skipped */
    char line[LAN_LINE_MAX + 1];
};

/* lan_reader_next takes bytes off `input` until they complete a valid line, and skips invalid ones.  False: the input is used up. */
bool lan_reader_next(struct lan_reader *r, struct dsdn_view *input, struct lan_hint *out);

/* A clause for a message, such as "the router refuses to map the port". */
const char *lan_problem_text(enum lan_problem problem);

#endif

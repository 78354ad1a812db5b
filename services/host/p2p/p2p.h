/* p2p.h: a program's place in the peer network: its port, its swarm (adapters/p2p/swarm.h), and the parts that connect the
 * swarm's protocols to the disk and the log.
 *
 * It has an event loop of its own, which runs only inside p2p_turn, so that a daemon and the client library use it alike.
 * Parts read the follower's state, and never change the follower: it takes from them what has arrived.  One thread. */
#ifndef DSDN_SERVICES_HOST_P2P_P2P_H
#define DSDN_SERVICES_HOST_P2P_P2P_H

#include "adapters/p2p/swarm.h"
#include "net/lines.h"
#include "net/link/dial.h"
#include "net/link/listener.h"

struct discovery;
struct discovery_part;
struct dsdn_state;
struct follower;
struct pipes;

enum p2p_switch { P2P_OFF, P2P_AUTO, P2P_ON };

/* Strings must outlive the p2p.  A number that is 0 has its default. */
struct p2p_options {
    const char *dir;     /* the data directory, which exists; NULL: nothing is stored */
    const char *listen;  /* HOST:PORT as for listener_open; NULL: it only dials */
    const char *address; /* HOST:PORT at which others reach it; NULL: as its peers see it */
    const char *name;    /* of the network; may be NULL */
    uint8_t genesis[32]; /* zero: not known yet */
    const struct dsdn_sign_key *key; /* copied; NULL: a random one */
    enum peer_role role;
    enum peer_class class_;

    const char *const *static_peers; /* [KEY@]HOST[:PORT]; NULL ends the list.  May be NULL, as may the next */
    const char *const *dns_seeds;    /* NAME[:PORT] */
    const char *peers_file;          /* relative to dir; NULL: peers.dat */
    uint32_t outbound_max, inbound_max;
    uint32_t dns_ms, connect_ms;
    unsigned ways; /* that it dials, as for dialer_new */
    enum p2p_switch mdns, port_mapping; /* only if it listens */

    bool without_parts; /* only the swarm, for a tool that adds its own protocol */
    /* As swarm_options.standing, for a program that has no follower.  May be NULL. */
    bool (*standing)(void *self, const uint8_t key[32], struct standing *out);
    void *self;

    uint32_t serve_mbit, relay_mbit;
    uint32_t history_days;  /* of proofs that are kept for peers; P2P_HISTORY_ALL; P2P_HISTORY_NONE */
    uint32_t strangers_kib; /* a minute, for transactions whose authors have nothing at stake */
};

#define P2P_HISTORY_ALL  UINT32_MAX
#define P2P_HISTORY_NONE (UINT32_MAX - 1)

enum { P2P_KNOWN = 512 };

/* Where a registered participant was seen lately. */
struct p2p_known {
    uint64_t host, until_ms;
};

struct p2p {
    struct p2p_options options;
    const struct dsdn_lines *lines;
    uv_loop_t loop;
    struct identity *identity;
    struct listener *listener; /* NULL: it does not listen */
    struct dialer *dialer;     /* of the links, and of the program's carriers */
    struct pipes *pipes;
    struct swarm *swarm;
    struct follower *follower; /* set by follower_open; NULL: there is no log */

    /* The parts (parts.c). */
    struct discovery *discovery; /* adapters/p2p/discovery.h */
    struct discovery_part *discovery_part;
    struct reach *reach; /* adapters/p2p/reach.h; NULL: it does not listen */
    struct reach_part *reach_part;
    struct p2p_routes *routes;
    struct p2p_quic *quic;
    struct dht *dht; /* adapters/p2p/dht.h */
    struct dht_part *dht_part;
    struct p2p_genesis *genesis;
    struct p2p_lan *lan;
    struct heights *heights; /* adapters/p2p/heights.h, and its stores */
    struct proof_store *proofs, *recent_proofs;
    struct proof_gaps *proof_gaps;
    bool expired_open; /* the record of an expired header has no end yet */
    struct checkpoint_exchange *checkpoints;
    struct log_exchange *log; /* adapters/p2p/log_exchange.h */
    struct p2p_certified *certified;
    struct beacons *beacons; /* adapters/p2p/beacons.h */
    struct gossip *gossip;   /* adapters/p2p/gossip.h */
    struct routing *routing; /* adapters/p2p/routing.h */
    struct guests *guests;   /* adapters/p2p/guests.h; NULL: it does not listen */
    struct soft *soft;       /* adapters/p2p/soft.h */
    struct p2p_rows *rows;
    struct light *light; /* in place of `follower` (services/host/light.h) */

    uv_timer_t timer;
    uv_poll_t *watcher; /* on the owner's loop */
    bool turning;       /* a protocol is at work, so p2p_turn must not be called */
    uint64_t ticked_ms;
    struct rate ban_lines, withholding_lines;
    struct p2p_known known[P2P_KNOWN];
};

/* p2p_open listens, and connects to nobody before the first turn.  Close it after a failure too. */
int p2p_open(const struct p2p_options *options, const struct dsdn_lines *lines, struct p2p **p2p, struct dsdn_error *error);
/* After p2p_watch, that loop must run once more.  NULL is fine. */
void p2p_close(struct p2p *p);

/* p2p_watch makes input end a wait of another loop. */
int p2p_watch(struct p2p *p, uv_loop_t *loop, struct dsdn_error *error);
/* p2p_turn sends, receives and runs the protocols, waiting at most wait_ms for input.  Call it ten times a second or more.
 * True: input is left, so call it again without waiting. */
bool p2p_turn(struct p2p *p, uint32_t wait_ms);

/* Whether a registered participant had a link from this address lately; self is the p2p. */
bool p2p_is_known(void *self, const struct ip_port *from);
/* p2p_dialer is for dsdn_carry_options.  p may be NULL. */
static inline struct dialer *p2p_dialer(const struct p2p *p)
{
    return p ? p->dialer : NULL;
}

/* ---- standing.c ---- */

/* NULL: there is no log. */
const struct dsdn_state *p2p_state(const struct p2p *p);
/* The state is the newest one, as far as this process can verify. */
bool p2p_is_current(const struct p2p *p);
/* p2p_standing is what a state says about a key. */
void p2p_standing(const struct dsdn_state *s, const uint8_t key[32], struct standing *out);

/* ---- parts.c ---- */

struct p2p_part {
    int (*open)(struct p2p *p, struct dsdn_error *error);
    void (*close)(struct p2p *p); /* also if `open` failed or was not called */
};

extern const struct p2p_part lan_part;
extern const struct p2p_part log_part;
extern const struct p2p_part transactions_part;

int p2p_open_parts(struct p2p *p, struct dsdn_error *error);
void p2p_close_parts(struct p2p *p);

#endif

/* swarm_private.h: shared by swarm.c (the life of links), swarm_admit.c (who may connect), swarm_receive.c and swarm_send.c. */
#ifndef DSDN_ADAPTERS_P2P_SWARM_PRIVATE_H
#define DSDN_ADAPTERS_P2P_SWARM_PRIVATE_H

#include "adapters/p2p/bans.h"
#include "adapters/p2p/transport.h"
#include "log/source.h"

enum {
    PROTOCOLS_MAX = 24,
    CONGESTED_BYTES = 512 << 10,
    QUEUE_MAX = 2 << 20,        /* what responses can add to a congested link before it is closed */
    UNFINISHED_MAX = 32 << 20,  /* of messages that nobody asked for, on all links */
    HISTORY_REQUEST_MAX = 128,
    DEPARTED = 64,
    CAPABILITY_SHORT = 1 << 5,
};

enum link_state {
    LINK_DIALLING,
    LINK_GREETING, /* our HELLO is sent */
    LINK_UP,
    LINK_CLOSING, /* BYE is queued; the peer is expected to close */
    LINK_CLOSED,
};

struct outgoing_message {
    struct outgoing_message *next;
    struct frame frame;
    uint32_t len, done;
    uint8_t bytes[];
};

struct incoming_message {
    struct frame first;
    bool open;      /* more frames are due */
    bool discarded; /* unknown or unwanted */
    uint32_t len, max;
    uint64_t since_ms;
    struct dsdn_buffer bytes;
};

struct open_request {
    uint32_t number; /* 0: the slot is free */
    uint8_t kind;
    uint64_t tag, deadline_ms;
};

/* What a peer has sent. */
struct input_rates {
    struct rate messages, bytes, ignored;
};

struct link {
    struct swarm_peer peer;
    struct swarm *swarm;
    struct link *next;
    void *transport;
    enum link_state state;
    bool announced; /* the protocols have seen `up` and not yet `down` */
    bool reported;  /* they have seen `ended` */
    bool is_relayed;
    uint64_t deadline_ms, heard_ms, ping_ms, drained_ms, false_role_ms;
    struct swarm_end end;
    void *states[PROTOCOLS_MAX];

    struct outgoing_message *first[LANE_CNT], *last[LANE_CNT];
    size_t queued, lane_queued[LANE_CNT];
    bool owes_bye;
    struct open_request requests[SWARM_REQUESTS_MAX];
    uint32_t request_cnt, last_number;

    uint8_t head[FRAME_HEAD_LEN];
    uint32_t head_len, left; /* of the current frame: bytes of its head so far, and of its body to come */
    struct frame frame;
    struct incoming_message in[LANE_CNT];
    struct input_rates rates;

    struct {
        uint32_t request, len; /* request 0: none is waiting */
        uint8_t kind, body[HISTORY_REQUEST_MAX];
        uint64_t turn;
    } history;
};

struct swarm {
    struct swarm_options options;
    char name[NETWORK_NAME_CAP];
    struct swarm_transport transport;
    uint64_t now_ms, time_ms, refreshed_ms, claim_until_ms, draws, last_id, turns;
    enum peer_role claim;
    struct link *links;
    uint32_t up_cnt, waiting_cnt; /* waiting_cnt: history requests */
    struct {
        const struct swarm_protocol *protocol; /* NULL: the slot is free */
        void *self;
    } protocols[PROTOCOLS_MAX];
    const struct swarm_kind *kinds[256];
    uint8_t owners[256]; /* the protocol of each kind; PROTOCOLS_MAX: the swarm itself */
    size_t unfinished;
    struct rate served[2]; /* to strangers, and to registered peers */
    struct departed {
        uint64_t sender;
        struct input_rates rates;
    } departed[DEPARTED];
    struct bans bans;
    struct swarm_counters counters;
    struct swarm_end *ends;
    uint32_t end_cap;
    uint64_t end_cnt;
};

static inline struct link *link_of(const struct swarm_peer *peer)
{
    return (struct link *)peer;
}

static inline bool link_is_open(const struct link *l)
{
    return l->state == LINK_GREETING || l->state == LINK_UP;
}

static inline bool link_is_heard(const struct link *l, const struct swarm_protocol *p)
{
    return p && (p->short_links || !l->peer.is_short);
}

/* ---- swarm.c ---- */

void link_end(struct link *l, enum bye_reason reason, const char *text);
/* The messages of the swarm itself. */
void link_message(struct link *l, const struct swarm_message *m);
void link_response(struct link *l, const struct open_request *request);

/* ---- swarm_admit.c ---- */

/* link_admit decides on a peer whose HELLO is acceptable, and may end other links for it.  False: it has ended this one. */
bool link_admit(struct link *l);
/* link_may_greet: the limits on one address and one group leave room for another inbound link. */
bool link_may_greet(const struct link *l);

/* ---- swarm_receive.c ---- */

void link_drop_input(struct link *l);
/* An inbound link starts with the rates at which the sender's last one ended, so that reconnecting gains nothing. */
void link_leave_rates(const struct link *l);
void link_inherit_rates(struct link *l);
void swarm_serve_history(struct swarm *s);

/* ---- swarm_send.c ---- */

void link_drop_output(struct link *l);
struct open_request *link_find_request(struct link *l, uint8_t kind, uint32_t number);
/* link_finish_request frees the slot, and tells whoever asked. */
void link_finish_request(struct link *l, struct open_request *request, enum swarm_status status, struct dsdn_view body);
struct rate_limit swarm_serve_limit(const struct swarm *s);

#endif

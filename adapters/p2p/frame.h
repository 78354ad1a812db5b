/* frame.h: the bytes on a peer link: frames, and the messages that set a link up and end it (docs/formats/peers.md). */
#ifndef DSDN_ADAPTERS_P2P_FRAME_H
#define DSDN_ADAPTERS_P2P_FRAME_H

#include "log/error.h"
#include "net/link/ip.h"

enum {
    P2P_PORT = 45831,
    P2P_MAJOR = 1,
    P2P_MINOR = 0,
    FRAME_HEAD_LEN = 8,
    FRAME_BODY_MAX = 16 << 10,
    FRAME_MAX = FRAME_HEAD_LEN + FRAME_BODY_MAX,
    HELLO_MAX = 2 << 10,
    NETWORK_NAME_CAP = 65,
};

/* In order of priority.  Frames of different lanes interleave; within a lane, messages follow each other. */
enum lane { LANE_CONTROL, LANE_GOSSIP, LANE_BULK, LANE_CNT };

/* The longest message of each lane.  Together they are less than 1 MiB. */
enum { CONTROL_MAX = 4 << 10, GOSSIP_MAX = 60 << 10, BULK_MAX = 960 << 10 };

/* Other kinds belong to the protocols on top (swarm.h). */
enum { KIND_HELLO = 1, KIND_PING = 2, KIND_BYE = 3 };

struct frame {
    uint16_t len;
    uint8_t kind;
    enum lane lane;
    bool more;        /* the message continues in the lane's next frame */
    bool response;
    uint32_t request; /* 0: a notification */
};

void frame_encode(const struct frame *f, uint8_t out[FRAME_HEAD_LEN]);
/* Returns NULL, or what is wrong with it. */
const char *frame_decode(const uint8_t bytes[FRAME_HEAD_LEN], struct frame *f);

/* The numbers are those of the log. */
enum peer_role { ROLE_NONE, ROLE_STORAGE, ROLE_VALIDATOR, ROLE_COORDINATOR, ROLE_BOOTSTRAP, ROLE_CNT };
enum peer_class { CLASS_REGULAR, CLASS_DATACENTER, CLASS_NONE = 255 };

const char *peer_role_name(enum peer_role role);    /* none, storage-compute, validator, coordinator, bootstrap */
const char *peer_class_name(enum peer_class class_); /* reguler, datacenter, none */
/* A storage node has a class, and no other role has. */
bool peer_class_fits(uint32_t role, uint32_t class_);

struct hello {
    uint16_t major, minor;
    uint8_t genesis[32]; /* zero: the sender does not know it yet */
    enum peer_role role;
    enum peer_class class_;
    uint16_t port;         /* 0: it does not listen */
    uint64_t capabilities; /* none are defined */
    struct ip_port seen;   /* the receiver's address, as the sender sees it */
    char name[NETWORK_NAME_CAP];
};

size_t hello_encode(const struct hello *h, uint8_t out[HELLO_MAX]);
/* Returns NULL, or what is wrong with it.  Of another major version only the version is read. */
const char *hello_decode(struct dsdn_view bytes, struct hello *h);

/* Why a link ended: number, name, label in metrics.  The last two are never sent. */
#define BYE_REASON_LIST(X)                               \
    X(0, SHUTDOWN, "shutdown")                           \
    X(1, ROLE_NOT_NEEDED, "role_not_needed")             \
    X(2, PEX_COMPLETED, "pex_completed")                 \
    X(3, TOO_MANY_PEERS, "too_many_peers")               \
    X(4, NETWORK_MISMATCH, "network_id_mismatch")        \
    X(5, PROTOCOL_INCOMPATIBLE, "protocol_incompatible") \
    X(6, INVALID_HANDSHAKE, "invalid_handshake")         \
    X(7, TIMEOUT, "timeout")                             \
    X(8, BANNED, "banned")                               \
    X(9, DUPLICATE, "duplicate")                         \
    X(10, MALFORMED, "malformed")                        \
    X(11, UNREACHABLE, "unreachable")                    \
    X(12, CONNECTION_LOST, "connection_lost")

enum bye_reason {
#define X(number, name, label) BYE_##name = (number),
    BYE_REASON_LIST(X)
#undef X
    BYE_REASON_CNT
};

const char *bye_reason_name(enum bye_reason reason);

/* peer_text copies a peer's text, cut to fit, with '?' for everything but printable ASCII. */
void peer_text(struct dsdn_view text, char *out, size_t cap);

#endif

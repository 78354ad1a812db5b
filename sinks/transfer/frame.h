/* frame.h: what users and nodes say to each other about chunks, to the byte (docs/formats/transfer.md).
 *
 * Every request has one answer, and both have one shape: a head, a body, and for GET, PUT and TAIL the bytes of a
 * leaf.
 *
 *      0 u8  version   1                         8 u8[16] session   who speaks, and with which keys
 *      1 u8  kind      answers: kind | 0x80     24 u64 sequence     of the request; its answer repeats it
 *      2 u16 body_len                           32 u64 deadline_ms  request: refused after it, server's clock
 *      4 u32 leaf_len                              u32 status, u32 wait_ms   answer
 *                                               40 u8[32] mac       HMAC-SHA-256 of bytes 0..39 and the body
 *     72 body[body_len]   leaf[leaf_len]
 *
 * The mac leaves out the leaf, because its hash is checked against the chunk's leaf root anyway: bytes that
 * travel are hashed once on each side, not twice.
 *
 * `chunk` is the key of the chunk's row in the log.  Pure: no socket, no clock; nothing here allocates.  A
 * decoded frame points into the bytes it was read from and lives as long as they do. */
#ifndef DSDN_SINKS_TRANSFER_FRAME_H
#define DSDN_SINKS_TRANSFER_FRAME_H

#include "log/chunk_sections.h"
#include "log/codec.h"
#include "log/error.h"

#define DSDN_FRAME_VERSION  1u
#define DSDN_FRAME_HEAD     72u
#define DSDN_FRAME_BODY_MAX ((DSDN_SECTION_LEAVES + DSDN_SECTION_PATH) * 32u + 112u) /* OFFER of a section   \
                                                                                      */
#define DSDN_FRAME_MAX (DSDN_FRAME_HEAD + 8336u + DSDN_LEAF_BYTES) /* a frame with a leaf has a short body   \
                                                                    */
#define DSDN_HOLD_MAX_MS    15000u /* the longest HOLD that a node accepts */

enum { DSDN_TAIL_ASK_BYTES = 52, DSDN_TAIL_ANSWER_BYTES = 36 }; /* the bodies of sinks/tails/message.h */

/* kind, name, what it asks for */
#define DSDN_FRAME_KINDS(X)                                                                                  \
    X(1, HELLO, "begin a session with the node")                                                             \
    X(2, PROVE, "show who the peer is")                                                                      \
    X(3, HAVE, "which parts of the chunk the node has")                                                      \
    X(4, LEAVES, "the hashes of its leaves")                                                                 \
    X(5, GET, "one leaf, and the node's signature that it served it")                                        \
    X(6, OFFER, "may the chunk be sent, and which leaves are missing")                                       \
    X(7, PUT, "take one leaf")                                                                               \
    X(8, COMMIT, "store the chunk durably, and sign for it")                                                 \
    X(9, CHALLENGE, "a block of the chunk, selected by the requester's random number, with its Merkle path") \
    X(10, HOLD, "delay requests for one leaf for some seconds")                                              \
    X(11, CREDIT, "name the account that pays for the session, and learn its credit") \
    X(12, TAIL, "create, append to, trim, fence, read or discard a journal tail of the peer")

enum dsdn_frame_kind {
#define X(code, name, text) DSDN_ASK_##name = (code),
    DSDN_FRAME_KINDS(X)
#undef X
};
const char *dsdn_frame_kind_name(uint8_t kind); /* "GET", also of its answer; "?" */

/* What an answer says.  code, name, the code of log/error.h that fits it, in words: "node N: ..." */
#define DSDN_STATUS_LIST(X)                                                                                  \
    X(0, OK, OK, "done")                                                                                     \
    X(1, BUSY, AGAIN, "it is busy")                                                                          \
    X(2, ABSENT, NOT_FOUND, "it does not have the chunk")                                                           \
    X(3, UNWANTED, AUTHORITY, "the log does not assign this chunk to it")                                         \
    X(4, WRONG_LEAF, CHECKSUM, "the leaf that was sent is not the one that was offered")                     \
    X(5, WRONG_ROOT, PROOF, "the leaf hashes that were offered do not match the leaf root")                \
    X(6, WRONG_CONTENT, MALFORMED, "the leaves are valid, but the hash of the whole chunk is wrong")                  \
    X(7, INCOMPLETE, INCOMPLETE, "leaves are missing")                                                       \
    X(8, NO_SPACE, NO_SPACE, "it has no free space")                                                               \
    X(9, FAILED, IO, "its disk failed")                                                                      \
    X(10, NOT_HELD, AUTHORITY, "it refuses to hold the leaf back")                                           \
    X(16, BAD_FRAME, MALFORMED, "it could not read the request")                                             \
    X(17, BAD_VERSION, UPGRADE_REQUIRED, "it uses another version of the protocol")                        \
    X(18, OTHER_NETWORK, WRONG_GENESIS, "it belongs to another network")                                     \
    X(19, OTHER_NODE, AUTHORITY, "another node responds at its address")                                      \
    X(20, NO_SESSION, AGAIN, "it does not know the session")                                                 \
    X(21, FORGED, SIGNATURE, "the signature or MAC of the request is wrong")                                    \
    X(22, REPLAYED, EXISTS, "it has seen this request before")                                               \
    X(23, LATE, AGAIN, "the request came after its deadline")

enum dsdn_status {
#define X(code, name, error, text) DSDN_STATUS_##name = (code),
    DSDN_STATUS_LIST(X)
#undef X
};
const char *dsdn_status_name(uint32_t status); /* "BUSY"; "UNKNOWN" */
const char *dsdn_status_text(uint32_t status); /* "it is busy" */
int dsdn_status_error(uint32_t status);        /* enum dsdn_error_code; IO for an unknown one */
/* dsdn_status_from is what a node answers when its store returned this code: AGAIN becomes BUSY, NOT_FOUND
 * ABSENT, AUTHORITY UNWANTED, CHECKSUM WRONG_LEAF, PROOF WRONG_ROOT, ..., all that has no word FAILED. */
enum dsdn_status dsdn_status_from(int error);

enum dsdn_have_place { DSDN_HAVE_ABSENT, DSDN_HAVE_STAGED, DSDN_HAVE_STORED };

/* What a node has of a chunk. */
struct dsdn_have {
    uint8_t place;                      /* enum dsdn_have_place */
    uint32_t size; /* bytes of the whole chunk, 1 to DSDN_CHUNK_LARGE_MAX; 0 when absent */
    uint8_t there[DSDN_LEAVES_MAX / 8]; /* the leaves of `section`, for dsdn_leaf_bit */
    uint32_t section;
    uint32_t there_cnt; /* leaves of the whole chunk.  A stored large chunk lacks those that are damaged */
};

#define DSDN_OFFER_SPARE UINT32_MAX /* as `index`: the owner offers a spare copy, which the node must pin or refuse */

/* A chunk that somebody wants to send: all that its key is made of, so that a node can check who its owner is
 * before the log has declared it. */
struct dsdn_offer {
    const uint8_t *object;  /* 32 bytes: what its owner calls the object */
    const uint8_t *content; /* 32 bytes: SHA-256 of the chunk */
    uint32_t life, index;   /* of the object; place in it */
    uint32_t size;          /* bytes of the chunk, 1 to DSDN_CHUNK_LARGE_MAX */
    const uint8_t *hashes;  /* 32 bytes for each leaf: of the section in a frame, of the chunk in a push */
    uint32_t section;       /* in a frame ... */
    const uint8_t *path;    /* ... and its siblings */
};

/* dsdn_offer_root computes the leaf root that the offer in a frame claims. */
void dsdn_offer_root(const struct dsdn_offer *offer, uint8_t root[32]);

/* dsdn_leaves: how many leaves a chunk of size bytes has. */
static inline uint32_t dsdn_leaves(uint32_t size)
{
    return (uint32_t)(((uint64_t)size + DSDN_LEAF_BYTES - 1) / DSDN_LEAF_BYTES);
}

/* dsdn_leaf_size: bytes of one leaf; leaf < dsdn_leaves(size). */
static inline uint32_t dsdn_leaf_size(uint32_t size, uint32_t leaf)
{
    uint32_t left = size - leaf * DSDN_LEAF_BYTES;
    return left < DSDN_LEAF_BYTES ? left : DSDN_LEAF_BYTES;
}

struct dsdn_midstates; /* log/midstates.h */

/* Bits in the answer to PROVE. */
enum dsdn_node_feature { DSDN_FEATURE_MIDSTATES = 1, DSDN_FEATURE_TAILS = 2 };

struct dsdn_ask {
    uint8_t kind; /* enum dsdn_frame_kind */
    uint8_t session[16];
    uint64_t sequence;
    uint64_t deadline_ms;
    const uint8_t *mac;       /* 32 bytes of the frame; set by decode */
    const uint8_t *chunk;     /* 32 bytes: all but HELLO, PROVE and TAIL */
    uint32_t leaf;            /* GET, PUT, HOLD: below DSDN_LARGE_LEAVES_MAX */
    uint32_t section;         /* HAVE, LEAVES */
    uint32_t hold_ms;         /* HOLD: for how long; 0 ends the hold */
    struct dsdn_offer offer;  /* OFFER */
    const uint8_t *random;    /* CHALLENGE: 32 bytes */
    const uint8_t *genesis;   /* HELLO: 32 bytes */
    const uint8_t *node;      /* HELLO: 32 bytes, whom the caller wants to speak to */
    const uint8_t *ephemeral; /* HELLO, PROVE: 32 bytes, X25519 key of the caller */
    uint64_t clock_ms;        /* PROVE: as the answer to HELLO had it */
    const uint8_t *peer;      /* PROVE: 32 bytes, who the caller is.  CREDIT: who pays; also in `chunk` */
    const uint8_t *signature; /* PROVE, CREDIT: 64 bytes */
    const uint8_t *tail;      /* TAIL: DSDN_TAIL_ASK_BYTES */
    struct dsdn_view bytes;   /* PUT: the leaf, 1 to DSDN_LEAF_BYTES.  TAIL: may be empty */
    /* These two only for a node with DSDN_FEATURE_MIDSTATES. */
    const struct dsdn_midstates *midstates; /* PUT of a full leaf; may be NULL */
    bool wants_midstates;                   /* GET */
};

struct dsdn_reply {
    uint8_t kind; /* of the request, without the high bit */
    uint8_t session[16];
    uint64_t sequence;
    uint32_t status;  /* enum dsdn_status or a later one; unless it is OK there are neither body nor leaf */
    uint32_t wait_ms; /* BUSY: ask again after so long.  GET: enum dsdn_read_terms.  PROVE: features */
    int64_t credit;   /* CREDIT: in bytes */
    const uint8_t *mac;
    struct dsdn_have have;    /* HAVE, OFFER */
    struct dsdn_list hashes;  /* LEAVES: 1 to DSDN_LEAVES_MAX */
    const uint8_t *served;    /* GET: 32 bytes, hash of the leaf */
    const uint8_t *signature; /* HELLO; GET, of `served`; COMMIT, the receipt: 64 bytes */
    const uint8_t *tail;      /* TAIL: DSDN_TAIL_ANSWER_BYTES */
    struct dsdn_view bytes;   /* GET, TAIL: the leaf; CHALLENGE: the block */
    uint32_t block;           /* CHALLENGE: its number */
    struct dsdn_list
        path; /* CHALLENGE: hash of the block, then the siblings upwards.  LEAVES: the section's */
    uint64_t clock_ms;        /* HELLO: the server's clock */
    const uint8_t *ephemeral; /* HELLO: 32 bytes, X25519 key of the server */
    const struct dsdn_midstates *midstates; /* GET of a full leaf, if they were wanted; may be NULL */
};

/* dsdn_ask_encode writes head and body of a frame, with a mac of zeros, to out (room for DSDN_FRAME_HEAD
 * + DSDN_FRAME_BODY_MAX) and returns their length.  The leaf of a PUT comes behind them: r->bytes says only
 * how long it is.  dsdn_reply_encode does the same for answers, whose leaf is that of GET. */
uint32_t dsdn_ask_encode(const struct dsdn_ask *r, uint8_t *out);
uint32_t dsdn_reply_encode(const struct dsdn_reply *a, uint8_t *out);

/* dsdn_ask_decode reads a frame of exactly len bytes.  MALFORMED: not one canonical request; FORMAT: of
 * another version.  Then kind, session and sequence are zero or as the frame has them, so that an answer can
 * name them.  *r is overwritten in any case. */
int dsdn_ask_decode(const uint8_t *bytes, size_t len, struct dsdn_ask *r, struct dsdn_error *error);
int dsdn_reply_decode(const uint8_t *bytes, size_t len, struct dsdn_reply *a, struct dsdn_error *error);

#endif

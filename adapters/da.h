/* da.h: the interface of a data availability (DA) layer.
 *
 * A layer is a sequence of heights, and each height has zero or more blobs (log/da.h).  It can be read in order, it
 * accepts new blobs, and it reports its head, its health and its request counters.
 *
 *     layer        a height is          its blobs are                           opened with
 *     primary      a Celestia block     all blobs of the namespace, proved      primary.h
 *     quorum       a sequence plus one  one batch and its certificate           fallback.h
 *     emergency    a sequence plus one  one batch and its certificate           fallback.h
 *
 * router.h chooses between them, and tests/support/da_conformance.h checks an implementation.
 * One thread uses a layer.  No operation blocks, except for as long as its wait_ms allows.  An implementation embeds
 * struct dsdn_da as its first member. */
#ifndef DSDN_ADAPTERS_DA_H
#define DSDN_ADAPTERS_DA_H

#include "log/batch.h"
#include "log/da.h"
#include "log/json.h"

/* In order of priority. */
enum dsdn_da_kind { DSDN_DA_PRIMARY, DSDN_DA_QUORUM, DSDN_DA_EMERGENCY, DSDN_DA_KIND_CNT };
const char *dsdn_da_kind_name(enum dsdn_da_kind kind); /* "primary", "quorum", "emergency" */

/* The newest height that the layer has reported; it is verified only when it is read. */
struct dsdn_da_head {
    uint64_t height, time_ms; /* each 0 when it is not known */
};

struct dsdn_da_health {
    uint64_t responses; /* usable responses to reads so far; it stops rising while the layer is unreachable */
    bool too_old;       /* the wanted height is pruned, or the trusted header has expired */
    bool cannot_read;   /* it is known to be unreachable, or to refuse reads */
    bool cannot_post;   /* it is known that a post would not be included */
};

/* Requests of one kind since the layer was opened. */
struct dsdn_da_counter {
    const char *method; /* static */
    uint64_t calls, failures, microseconds;
};

/* ---- posting ---- */

/* number, name, text */
#define DSDN_SUBMIT_OUTCOME_LIST(X)                                                                          \
    X(0, INCLUDED, "the layer returned a height")                                                            \
    X(1, REFUSED, "rejected; a retry fails too until something is changed")                                  \
    X(2, LATER, "rejected for now; a retry may succeed")                                                     \
    X(3, UNKNOWN, "the blobs may have been accepted")

enum dsdn_submit_outcome {
#define X(number, name, text) DSDN_OUTCOME_##name = (number),
    DSDN_SUBMIT_OUTCOME_LIST(X)
#undef X
};

struct dsdn_submit_meaning {
    enum dsdn_submit_outcome outcome;
    const char *advice; /* what the operator can do; static; "" for INCLUDED */
};

struct dsdn_da_result {
    struct dsdn_submit_meaning meaning;
    uint64_t height;         /* INCLUDED: as the layer claims; only reading that height proves it */
    struct dsdn_error error; /* otherwise */
};

struct dsdn_da_cost {
    uint64_t gas, utia;
};

struct dsdn_da_post_options {
    const uint8_t *ns;   /* another namespace than the layer's, copied; NULL: the layer's */
    uint64_t gas_price;  /* in 10^-9 utia; 0: the node estimates it */
    uint64_t max_gas_price; /* the node refuses the blobs if its estimate is higher; 0: its own limit */
    uint32_t timeout_ms; /* of one request; 0: the layer's default */
};

/* A post is one lane of requests that hand blobs to a layer, one request at a time.  It does not retry, and a result
 * can be lost; submit.h builds exactly-once submission on top of it.  Close it before its layer. */
struct dsdn_da_post {
    const struct dsdn_da_post_ops *ops;
    uint32_t pause_ms; /* the least pause after a failure that the operator has configured; may be 0 */
};

struct dsdn_da_post_ops {
    /* Copies the blobs, which replace those of an open request.  ids: the commitments that they will have when they are read. */
    int (*prepare)(struct dsdn_da_post *post, const struct dsdn_view *blobs, uint32_t cnt, uint8_t (*ids)[32],
                   struct dsdn_error *error);
    /* Sends the prepared blobs, to be included together and in order. */
    int (*send)(struct dsdn_da_post *post, struct dsdn_error *error);
    /* Requests the current head, unless such a request is open. */
    int (*ask_head)(struct dsdn_da_post *post, struct dsdn_error *error);
    /* Makes progress on open requests.  Returns at once when there are none. */
    int (*run)(struct dsdn_da_post *post, uint32_t wait_ms, struct dsdn_error *error);
    /* True once for each send, when it has ended. */
    bool (*result)(struct dsdn_da_post *post, struct dsdn_da_result *result);
    /* True once for each request for the head, when it has ended.  *height 0: it failed. */
    bool (*head)(struct dsdn_da_post *post, uint64_t *height);
    /* Forgets open requests.  Blobs that were sent may still be included. */
    void (*cancel)(struct dsdn_da_post *post);
    /* The estimated cost of one send with blobs of these lengths. */
    struct dsdn_da_cost (*cost)(const struct dsdn_da_post *post, const uint64_t *lens, uint32_t cnt);
    void (*close)(struct dsdn_da_post *post);
};

/* ---- the layer ---- */

struct dsdn_da {
    const struct dsdn_da_ops *ops;
    enum dsdn_da_kind kind;
    const char *name;    /* its address without secrets, for messages */
    bool token_exposed;  /* the token is sent unencrypted to another host: warn with DSDN_DA_TOKEN_EXPOSED */
    bool token_readable; /* other users can read the token file */
    bool from_peers;     /* it reads from the peer network, and not from a Celestia node */
    bool from_ledger;    /* it reads from a ledger's URL alone */
};

/* A format that takes the layer's name. */
#define DSDN_DA_TOKEN_EXPOSED                                                                                \
    "the token is sent in clear text to %.200s, so anyone on the network path can use it; use https:// or a tunnel"

struct dsdn_da_ops {
    /* Delivers the wanted height and advances by one; no height is ever skipped.  *height is valid until the next call.
     * Otherwise *answer and the error say why there is none, and the call can be repeated:
     *     AGAIN         FUTURE: nothing new; the message may be empty.  TIMEOUT, UNAVAILABLE: no response
     *     INCOMPLETE    PRUNED, UNAUTHORISED
     *     UNVERIFIED    BAD_HEADER: the trusted header has expired
     *     other codes   BAD_PROOF, BAD_HEADER, MALFORMED, DISAGREE: a false response; or a local failure */
    int (*next)(struct dsdn_da *da, uint32_t wait_ms, struct dsdn_da_height *height, enum dsdn_da_answer *answer,
                struct dsdn_error *error);
    /* Makes `height` the wanted one.  trusted: a header that replaces older trusted ones, after which the head is
     * unknown again; NULL: none.  After a failure the layer is as it was. */
    int (*seek)(struct dsdn_da *da, uint64_t height, const struct dsdn_origin *trusted, struct dsdn_error *error);
    /* Heights below this one will not be read or named as trusted again, even after a restart, so what the layer stores
     * about them may be deleted.  NULL: it stores nothing. */
    void (*release)(struct dsdn_da *da, uint64_t height);
    uint64_t (*wanted)(const struct dsdn_da *da);
    struct dsdn_da_head (*head)(const struct dsdn_da *da);
    struct dsdn_da_health (*health)(const struct dsdn_da *da);
    int (*post_open)(struct dsdn_da *da, const struct dsdn_da_post_options *options, struct dsdn_da_post **post,
                     struct dsdn_error *error);
    /* The counters of reads and posts together, for index 0, 1, ...; false after the last. */
    bool (*counter)(const struct dsdn_da *da, uint32_t index, struct dsdn_da_counter *counter);
    /* Writes one JSON value for status pages. */
    void (*write)(const struct dsdn_da *da, struct dsdn_text *t);
    void (*close)(struct dsdn_da *da);
};

/* These call the operation of the same name.  dsdn_da_close accepts NULL. */
int dsdn_da_next(struct dsdn_da *da, uint32_t wait_ms, struct dsdn_da_height *height,
                 enum dsdn_da_answer *answer, struct dsdn_error *error);
int dsdn_da_seek(struct dsdn_da *da, uint64_t height, const struct dsdn_origin *trusted,
                 struct dsdn_error *error);
void dsdn_da_release(struct dsdn_da *da, uint64_t height);
uint64_t dsdn_da_wanted(const struct dsdn_da *da);
struct dsdn_da_head dsdn_da_head(const struct dsdn_da *da);
struct dsdn_da_health dsdn_da_health(const struct dsdn_da *da);
bool dsdn_da_counter(const struct dsdn_da *da, uint32_t index, struct dsdn_da_counter *counter);
void dsdn_da_write(const struct dsdn_da *da, struct dsdn_text *t);
void dsdn_da_close(struct dsdn_da *da);

/* Whether the token that dsdn_token_new reads from `path` lists its permissions, and `write` is not one. */
bool dsdn_token_is_read_only(const char *path);

#endif

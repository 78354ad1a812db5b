/* celestia.h: a log read from the primary itself, or audited with the proofs that an archive keeps of it.
 *
 * Whoever delivers the heights - a node (reader.h) or an archive (proof.h) - has them proved complete; a
 * follower (statemachine/follow.h) makes the one canonical log of them, in a directory.  What this shows
 * about the log is struct da_facts: the assurance of protocol.md, section 13. */
#ifndef DSDN_AUDIT_CELESTIA_H
#define DSDN_AUDIT_CELESTIA_H

#include "products/audit/heights/linker.h"
#include "products/audit/heights/signed_headers.h"
#include "products/audit/plan/genesis.h"
#include "products/audit/progress.h"
#include "products/audit/derive/source.h"
#include "products/audit/decide/proven.h"

#include "adapters/celestia/verify/proof.h"
#include "adapters/celestia/reader.h"
#include "statemachine/follow.h"

#define CELESTIA_PREFIX    "celestia:"
#define CELESTIA_TIMEOUT   150u         /* default of --timeout: seconds in which nothing moves */

static inline uint32_t celestia_timeout_ms(const struct audit_options *options)
{
    return (uint32_t)(options->timeout ? options->timeout : CELESTIA_TIMEOUT) * 1000;
}

/* ---- celestia.c: SOURCE, genesis and options ---- */

struct celestia {
    const struct audit_options *options;
    char url[DSDN_ENDPOINT_URL_MAX + 1];
    struct dsdn_genesis genesis;
    uint8_t ns[DSDN_NAMESPACE_LEN];
    char chain_id[DSDN_CELESTIA_CHAIN_ID_MAX + 1];
    uint64_t pin_height; /* 0: the node's own word was asked for */
    uint8_t pin_hash[32];
    bool any_age; /* no trusting period, because the caller does not trust the pinned header anyway */
    bool with_witnesses; /* its reader asks them too.  An audit asks them afterwards (heights/confirm.h). */
    bool own_steps;      /* as in struct dsdn_reader_options */
    uint16_t ahead; /* heights to fetch ahead; 0: the reader's default */
    uint32_t timeout_ms;
    struct dsdn_endpoint_options endpoint, witnesses[AUDIT_LIST_MAX];
};

/* celestia_named says whether an argument is a source of this kind. */
bool celestia_named(const char *source);

/* The URL in a value of --witness, which may be written like a source. */
const char *celestia_witness_url(const char *text);

/* The file with the token of a node; NULL: it is in DA_AUTH_TOKEN. */
#define CELESTIA_NO_TOKEN "/dev/null"
const char *celestia_token_file(const struct audit_options *options, const char *url, bool is_witness);

/* celestia_bind reads the source, the genesis file and the options that belong to it, and asks nobody.
 * USAGE, WRONG_GENESIS; the errors of the genesis file.  celestia_release may follow in any case once *c was
 * zeroed. */
int celestia_bind(struct celestia *c, const char *source, const struct audit_options *options,
                  struct dsdn_error *error);
void celestia_release(struct celestia *c);

/* celestia_pin reads --trusted-header; without it the genesis' da_start is the trusted header.  height 0:
 * "node".  USAGE. */
int celestia_pin(const struct audit_options *options, const struct dsdn_genesis *genesis, uint64_t *height,
                 uint8_t hash[32], struct dsdn_error *error);

/* The same as the anchor that a source is to lead to. */
int celestia_anchor(const struct audit_options *options, const struct dsdn_genesis *genesis, struct anchor *anchor,
                    struct dsdn_error *error);

/* celestia_head asks the node for the newest height.  AGAIN when it cannot be reached, INCOMPLETE when the
 * token is not good enough, and what the answer is worth else. */
int celestia_head(const struct celestia *c, uint64_t *head, struct dsdn_error *error);

/* Asks the node for the hash of a header.  Nothing is verified. */
int celestia_header(const struct celestia *c, uint64_t height, uint8_t hash[32], struct dsdn_error *error);

/* Fails early if the node has another header than the genesis names.  Success proves nothing. */
int celestia_check_genesis(const struct celestia *c, struct dsdn_error *error);

/* The same from a node of --witness, without the rest of struct celestia.  Height 0 asks for its head. */
struct celestia_testimony {
    enum dsdn_da_answer answer; /* also after a failure */
    struct dsdn_origin header;
    char chain_id[DSDN_CELESTIA_CHAIN_ID_MAX + 1];
    bool is_signed; /* by the validators that the header names */
};
int celestia_witness_header(const struct audit_options *options, const char *url, uint64_t height,
                            struct celestia_testimony *said, struct dsdn_error *error);

/* Reads the result of a call for a header.  It leaves said->answer as it is. */
int celestia_testimony_read(struct dsdn_view result, bool checks_commit, struct celestia_testimony *said, struct dsdn_error *error);
/* Warns if the token would go to that node in clear text. */
void celestia_warn_of_witness(const struct audit_options *options, const char *url);

/* Lowers *high to the first height from `low` on whose header is later than time_ms, if there is one. Nothing
 * is verified. */
int celestia_height_after(const struct celestia *c, uint64_t time_ms, uint64_t low, uint64_t *high,
                          struct dsdn_error *error);

/* Measures the bytes of the node's answers for some heights, in ascending order.  Once the node fails to
 * answer, the remaining heights get the average so far. */
void celestia_sizes(const struct celestia *c, const uint64_t *heights, size_t cnt, uint64_t *sizes);

/* celestia_reader makes a reader of the heights from `from` (0: da_start) to `to`. */
int celestia_reader(const struct celestia *c, uint64_t from, uint64_t to, bool proofs, const char *state_dir,
                    struct dsdn_reader **reader, struct dsdn_error *error);

/* celestia_end is the height to read to: --to height:N, or the node's head.  INCOMPLETE when the head is
 * below N. */
int celestia_end(const struct celestia *c, uint64_t *to, struct dsdn_error *error);

/* ---- celestia_follow.c: heights into a log ---- */

struct feed {
    const struct audit_options *options;
    struct dsdn_follow *follow;
    const struct dsdn_genesis *genesis; /* whose reading key opens the heights of a private ledger */
    bool may_end_with_key;              /* a later height sets facts->key_end, and is no failure */
    struct dsdn_buffer opened;          /* the blobs of the last height, while feed_run lasts */
    uint64_t to;     /* last height */
    struct closing *closing; /* ends it earlier (heights/closing.h); may be NULL */
    /* Gives the height that is wanted; it lives until the next call.  NOT_FOUND: there are no more. */
    int (*get)(void *self, uint64_t height, struct dsdn_da_height *out, struct dsdn_error *error);
    struct height_source *source; /* that `get` asks, so that blobs need not be copied; may be NULL */
    struct day_copy *day_copy;    /* lets the follower store only headers (heights/day_copy.h); may be NULL */
    /* Optional: called after each height, once the follower's events have been taken. */
    int (*fed)(void *self, struct dsdn_error *error);
    bool torn; /* it failed within a height, so evidence may not have been taken */
    void *self;
    /* Optional: told of every height before it is fed, of every event behind it. */
    int (*height)(void *self, const struct dsdn_da_height *height, struct dsdn_error *error);
    int (*event)(void *self, const struct dsdn_follow_event *event, struct dsdn_error *error);
    void *listener;
    struct progress *progress; /* may be NULL */
    uint64_t first, events;    /* for the bar */
    struct da_facts *facts;
    struct conduct *conduct; /* gets the evidence */
    struct signed_headers headers; /* the feed's owner frees them */
    bool without_root; /* leave facts->root zero, because computing it hashes every row */
};

/* feed_run feeds heights until `to`, or until there are no more, makes the log durable and fills the facts,
 * but for the anchor.  INTERRUPTED; UPGRADE_REQUIRED; what get and the follower fail with.  Also after a
 * failure the log is durable as far as it came. */
int feed_run(struct feed *feed, struct dsdn_error *error);

/* A reader as the giver of heights. */
struct feed_reader {
    const struct audit_options *options;
    struct dsdn_reader *reader;
    uint32_t timeout_ms; /* without any height: AGAIN */
    bool whole;          /* the log is wanted from its beginning: no other place to begin is offered */
};
int feed_from_reader(void *self, uint64_t height, struct dsdn_da_height *out, struct dsdn_error *error);

/* Heights that were proven elsewhere, for celestia_open to follow in place of the node's. */
struct given_heights {
    uint64_t to;
    struct dsdn_reader_anchor anchor;
    const uint8_t *top; /* the hash of header `to`, which was verified from the anchor */
    /* As in struct feed.  The node is contacted only if this function reads from `node`. */
    int (*get)(void *self, struct feed_reader *node, uint64_t height, struct dsdn_da_height *out, struct dsdn_error *error);
    void *self;
};

/* Verifies one header from the node's trusted one.  `whole` is as in struct feed_reader. */
int celestia_verify_header(const struct celestia *c, uint64_t height, bool whole, struct dsdn_origin *out, struct dsdn_error *error);
/* The linker of a node, which must outlive it. */
struct linker celestia_linker(struct celestia *c);

/* ---- heights/: both as sources ---- */

/* Follows the node that in->name names, as one attempt of detour_open. */
int celestia_open(struct input *in, const struct audit_options *options, struct dsdn_error *error);

/* stored_derive follows the proofs of the archive or data directory in *in, fills in->da, and makes in->source the log that
 * comes out.  Without proofs it does nothing.  With --state it leaves what --resume needs, until stored_forget. */
int stored_derive(struct input *in, struct dsdn_error *error);
/* Its last step, once in->da is filled.  The follower has begun at batch `first`, and the stored batches below `equal_end` are
 * its own.  It takes the spill over, which has the others and may be NULL. */
struct spill;
int stored_choose_batches(struct input *in, uint64_t first, uint64_t equal_end, struct spill *spill, struct dsdn_error *error);
void stored_forget(const struct input *in);

/* Compares the pins with in->da, which is from the proofs of a file or a folder of days.  If reading them has
 * failed with `rc`, a pin may explain that. */
int stored_confirm(struct input *in, int rc, struct dsdn_error *error);

/* Makes in->da the facts before any height. */
int input_facts(struct input *in, const struct dsdn_genesis *genesis, struct dsdn_error *error);

/* A follower in a directory.  trusted: ROOT:FILE, behind whose state a new one begins; NULL: at genesis. */
int feed_follow(const char *dir, const struct dsdn_genesis *genesis, const struct audit_options *options,
                  const char *trusted, struct dsdn_follow **follow, struct dsdn_error *error);

/* Makes in->dir the directory `state`, or without one a directory that goes with the input. */
int log_directory(struct input *in, const char *state, struct dsdn_error *error);

/* Removes the log from such a directory, and nothing else. */
void log_directory_clear(const char *dir);

/* Replaces the log in `to` with that in `from`, and removes `from`.  After a crash it must be called again. */
int log_directory_move(const char *from, const char *to, struct dsdn_error *error);

/* A directory in TMPDIR, and its removal with all that is in it. */
int temporary_directory(char *path, size_t cap, struct dsdn_error *error);
void temporary_remove(const char *path);

#endif

/* copy_check.h: reads every copy and every piece of some chunks, each from its own node.
 *
 * The log has the root of each chunk's hash tree, so this needs no key of the bucket.  The bytes are hashed
 * and dropped.  It also starts the repair: a node checks each leaf that it serves, and fetches what it finds
 * damaged.  The copies of a chunk are read at the same time, since one node's repair would otherwise have the
 * others mend theirs before their turn.
 *
 *     plan, read, gather, await_repair, free
 *
 * The unit of work is one section of one copy, 64 MiB at most.  The allowance is asked before each, and the
 * journal is told after it.  A copy is intact only if all its sections were read.  Calls block. */
#ifndef DSDN_CLIENT_COPY_CHECK_H
#define DSDN_CLIENT_COPY_CHECK_H

#include "products/storage/client/buckets/check_journal.h"
#include "products/storage/client/buckets/chunk_list.h"
#include "client/money/read_allowance.h"

/* A later one outweighs an earlier one. */
enum copy_verdict {
    COPY_INTACT,
    COPY_UNREAD,  /* its node did not respond */
    COPY_MISSING, /* the log does not have it as live */
    COPY_DAMAGED, /* its node lacks a part of it, or has sent wrong bytes */
    COPY_VERDICTS
};

struct checked_copy {
    uint8_t node[32]; /* zeros: it is missing, and the log names no node that had it */
    uint8_t chunk[32];
    uint64_t time_ms;            /* of its earliest result */
    uint32_t size, intact_bytes; /* size 0: not known */
    enum copy_verdict verdict;
    bool is_repaired; /* it was damaged, and its node says that it is whole now */
};

/* The caller sets the first group and zeroes the rest. */
struct copy_check {
    struct client_space *space; /* open with nodes_only */
    struct check_journal *journal;
    struct read_allowance *allowance;
    void (*progress)(void *self, uint64_t done, uint64_t total);
    void *self;
    struct chunk_list chunks; /* it takes them over */
    uint64_t head_ms;         /* when the bucket's head last moved */

    uint64_t due_copies, due_bytes; /* that the journal lacks, by client_copy_check_plan */
    struct checked_copy *copies;    /* after client_copy_check_gather: each once, by node and then by chunk */
    size_t cnt, cap;
    size_t gathered; /* of the space's damaged copies */
};

/* client_copy_check_list adds every chunk that the log has of a bucket, except those that were never stored.
 */
int client_copy_check_list(struct client_space *s, const struct bucket_id *bucket, struct chunk_list *list,
                           struct dsdn_error *error);

int client_copy_check_plan(struct copy_check *c, struct dsdn_error *error);
/* Damage is a result and no failure.  INCOMPLETE: the allowance has run out. */
int client_copy_check_read(struct copy_check *c, struct dsdn_error *error);
/* client_copy_check_gather adds the damage that the space's other reads have met, and sums up the results. It
 * is due after a failure too, and may be repeated. */
int client_copy_check_gather(struct copy_check *c, struct dsdn_error *error);
/* After client_copy_check_gather, this waits up to a minute for nodes to say that their damaged copies are
 * whole. */
int client_copy_check_await_repair(struct copy_check *c, struct dsdn_error *error);
void client_copy_check_free(struct copy_check *c);

/* The copies of one node, or of all. */
struct copy_tally {
    const uint8_t *node;
    uint64_t cnt, by_verdict[COPY_VERDICTS], repaired, intact_bytes;
};
struct copy_tally client_copy_check_tally(const struct copy_check *c);
/* *next starts as 0.  False: there is no further node. */
bool client_copy_check_next_node(const struct copy_check *c, size_t *next, struct copy_tally *tally);
const char *client_copy_verdict_name(enum copy_verdict verdict);

#endif

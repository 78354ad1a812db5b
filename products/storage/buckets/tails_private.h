/* tails_private.h: what the files behind tails.h share.
 *
 *     tails.c           this run's tails: their life, and what they confirm
 *     tails_record.c    a transaction and its bytes as records of a tail (docs/formats/spool.md)
 *     tails_recover.c   the tail of another run
 *     tails_look.c      what such a tail has, for a reader */
#ifndef DSDN_STORAGE_BUCKETS_TAILS_PRIVATE_H
#define DSDN_STORAGE_BUCKETS_TAILS_PRIVATE_H

#include "products/storage/buckets/private.h"
#include "products/storage/buckets/tails.h"

static inline int tails_fail_memory(struct dsdn_error *error)
{
    dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for the tail of a bucket");
    return DSDN_E_NO_MEMORY;
}

static inline bool tails_is_same(const struct tail_place *a, const struct tail_place *b)
{
    return !memcmp(a->id, b->id, sizeof a->id);
}

/* ---- tails.c ---- */

void tails_step(struct space *s);
void tails_free(struct bucket *b);
/* For each move of the head, once the transactions are sorted. */
void tails_follow_head(struct bucket *b);
/* LOCKED: a node has reported that our tail is fenced. */
int tails_check_fence(const struct bucket *b, struct dsdn_error *error);

/* ---- tails_record.c ---- */

void tails_secret(const struct space *s, uint8_t secret[32]);

/* A transaction on its way into a tail.  Starts zeroed. */
struct tail_sending {
    struct dsdn_text head; /* the transaction and the list of spans; its length is 0 while there is none */
    size_t head_at, spans_at;
    uint32_t span_at; /* bytes of the span at spans_at that have been sent */
    uint64_t left;
};
/* False: the tail leaves it out. */
bool tail_sending_begin(struct tail_sending *sending, struct bucket *b, const struct transaction *t);
/* Appends the next record, and returns its length.  It is the last if sending->left is then 0.  0: the
 * transaction has to be left out after all. */
size_t tail_sending_next(struct tail_sending *sending, struct bucket *b, struct tail_writer *writer,
                         uint64_t *end);
void tail_sending_end(struct tail_sending *sending);
/* Appends a record that stands for a transaction that is left out.  False: no memory. */
bool tail_append_gap(struct tail_writer *writer, uint64_t *end);

/* Adds a record to `whole`, and sets *is_complete with the last one of a transaction. */
int tail_gather(struct dsdn_text *whole, struct dsdn_view record, bool *is_complete,
                struct dsdn_error *error);
/* Of a gathered transaction. */
int tail_serial(const struct dsdn_text *whole, uint64_t *serial, struct dsdn_error *error);
/* Repeats a gathered transaction, unless its serial is `after` or lower.  Its bytes go into new packs. */
int tail_adopt(struct bucket *b, const struct dsdn_text *whole, uint64_t after, struct dsdn_error *error);

/* ---- tails_recover.c ---- */

/* 0 once the bucket may be given another writer.  Until then it fences and reads the tail that the settings
 * name.  IO: too few nodes have that. */
int tails_recover(struct bucket *b, struct dsdn_error *error);
/* 0 if the bucket shows every write that was confirmed, as far as that is this run's business. */
int tails_check_recovered(struct bucket *b, struct dsdn_error *error);
void tail_recovery_step(struct bucket *b);
void tail_recovery_free(struct bucket *b);
/* NULL, or why the bucket cannot be served. */
const struct dsdn_error *tail_recovery_failure(const struct bucket *b);

#endif

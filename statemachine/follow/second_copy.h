/* second_copy.h: a follower that does not store what its owner can read again.
 *
 * A scratch log is read only if a state of the past is needed, which most audits never do.  So of a batch
 * that the owner has too, the log gets only header and signature.  The owner is not trusted: what it gives
 * back must begin with those bytes, and have the body that they name. */
#ifndef DSDN_STATEMACHINE_FOLLOW_SECOND_COPY_H
#define DSDN_STATEMACHINE_FOLLOW_SECOND_COPY_H

#include "statemachine/follow.h"

struct dsdn_second_copy {
    /* Called right before a batch is applied, though not for every batch. */
    bool (*has)(void *self, const struct dsdn_batch *batch);
    /* Replaces the record, which has the log's header and signature in `buffer`.  May be called on another
     * thread, while the follower's waits. */
    int (*read)(void *self, uint64_t sequence, struct dsdn_buffer *buffer, struct dsdn_record *record,
                struct dsdn_error *error);
    void *self;
};

/* Has an effect only in a scratch directory.  The copy must last as long as the follower is fed, and
 * dsdn_follow_store is then good only for headers. */
void dsdn_follow_use_copy(struct dsdn_follow *f, const struct dsdn_second_copy *copy);

/* Gives a record of such a log its body, if it lacks that.  CHAIN: the copy has another batch.  The caller
 * must still check the hash of the body, unless `read` does. */
int dsdn_second_copy_fill(const struct dsdn_second_copy *copy, struct dsdn_buffer *buffer,
                          struct dsdn_record *record, struct dsdn_error *error);

/* Whether these bytes are the whole batch that has this header and signature. */
bool dsdn_second_copy_is_whole(const uint8_t head[DSDN_BATCH_FIXED_LEN], const uint8_t *bytes, size_t len);

#endif

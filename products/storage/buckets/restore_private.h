/* restore_private.h: restore_plan.c compares two states, and restore.c turns that into a commit's changes. */
#ifndef DSDN_STORAGE_BUCKETS_RESTORE_PRIVATE_H
#define DSDN_STORAGE_BUCKETS_RESTORE_PRIVATE_H

#include "products/storage/buckets/restore.h"
#include "products/storage/buckets/versions_private.h"

/* The same content and attributes, apart from those of the version. */
bool restore_is_same(const struct bucket_entry *a, const struct bucket_entry *b);
/* A root of zeros leaves *source empty.  USAGE: it is private and the bucket public, or the reverse. */
int restore_load_source(struct bucket *b, const uint8_t root[32], struct bucket_commit *source,
                        struct dsdn_error *error);
/* *expires: the bucket has lifecycle rules, which could delete an entry with its old time again at once. */
int restore_would_expire(struct bucket *b, const struct bucket_commit *commit, bool *expires,
                         struct dsdn_error *error);

/* The changes that a transaction with TRANSACTION_RESTORES makes to the head, in the order of their keys. */
struct restoring;
int restoring_new(struct bucket *b, const struct transaction *t, struct restoring **restoring,
                  struct dsdn_error *error);
void restoring_free(struct restoring *r);
/* *change has key and value, and is valid until restoring_skip.  NULL: the end. */
int restoring_peek(struct restoring *r, const struct change **change, struct dsdn_error *error);
void restoring_skip(struct restoring *r);

#endif

/* transaction.h: one call of bucket_write or bucket_configure, as the journal records it (docs/formats/spool.md). */
#ifndef DSDN_STORAGE_BUCKETS_TRANSACTION_H
#define DSDN_STORAGE_BUCKETS_TRANSACTION_H

#include "products/storage/buckets/space.h"

enum { TRANSACTION_MAX = 32 << 20 };

/* More bits beside enum bucket_setting. */
enum {
    TRANSACTION_CREATES = 256,
    TRANSACTION_CLAIMS = 512, /* sets the writer if there is none */
    TRANSACTION_SETS_TAIL = 0x8000, /* replaces the tail, if that is still the one that its writer saw */
};

/* More bits beside enum bucket_flag. */
enum {
    TRANSACTION_EXCLUSIVE = 0x400,  /* see space_options.exclusive */
    TRANSACTION_ADOPTED = 0x800,    /* it repeats one from the tail of another run */
    TRANSACTION_MOVES = 0x1000,     /* it changes the map, and nothing else */
    TRANSACTION_DATED = 0x2000,     /* its unconditional changes record when the bucket was created */
    TRANSACTION_VERSIONED = 0x4000, /* its changes have roles */
    TRANSACTION_RESTORES = 0x8000,  /* its only change describes a restore */
    TRANSACTION_AS_GUEST = 0x10000, /* it is accepted whoever the bucket's writer is.  Not recorded */
};

/* With one of these flags a transaction neither creates nor claims a bucket. */
enum { TRANSACTION_UPKEEP = BUCKET_KEEP_VERSION | BUCKET_MERGE_ALL | BUCKET_SNAPSHOT | TRANSACTION_RESTORES };

/* What a change means for the versions of a key (versions_private.h). */
enum change_role {
    ROLE_PLAIN,
    ROLE_SHOWS, /* follows from another change, and counts only until it is published */
    ROLE_ADDS,  /* its condition is about the user's key */
    ROLE_REMOVES,
    ROLE_CHANGES,
    ROLE_RELEASES, /* a change that lifts a legal hold; any other may just not have seen it */
    ROLE_PRIVILEGED = 8, /* added to a role */
};

enum outcome {
    OUTCOME_APPLIED,
    OUTCOME_DROPPED,
    OUTCOME_RESCUED, /* kept under BUCKET_CONFLICTS */
};

struct change {
    struct transaction *transaction;
    struct change *older, *newer; /* of the same key (pending.h) */
    struct dsdn_view key, value;
    uint64_t expected_origin, expected_serial;
    bool conditional, privileged;
    uint8_t role;
    uint8_t outcome; /* in the commit that was built last */
};

struct transaction_header {
    uint8_t head[32];
    uint64_t origin, serial;
    uint64_t base; /* the generation of the head that the writer saw */
    uint64_t time_ms;
    uint16_t flags; /* enum bucket_flag */
    uint16_t which; /* the settings that it changes */
};

/* One block of memory, for free(). */
struct transaction {
    struct transaction_header header;
    struct dsdn_view record, settings;
    struct dsdn_view moves; /* with TRANSACTION_MOVES; see map_moves.c */
    uint64_t source_origin, source_serial; /* of the transaction that it repeats; otherwise its own */
    LIST_ENTRY(transaction) of_moves;
    struct transaction *next; /* of its bucket */
    uint64_t bucket_created_ms; /* as its writer saw it; 0: its record does not say */
    size_t memory;
    uint64_t published_in; /* the log's sequence number when it was seen under the head */
    bool was_published;    /* even if that has been rolled back */
    bool abandoned;        /* a restore whose source is gone */
    bool loses;            /* in the commit that was built last */
    bool lost;             /* in the commit that was submitted last */
    uint32_t cnt;
    struct change changes[];
};

/* transaction_new gives the entries their version and time.  Of `settings` it always keeps name, enc and copies, which suffice to create
 * the bucket again.  USAGE, TOO_LARGE. */
int transaction_new(const struct transaction_header *header, const struct bucket_settings *settings, const struct bucket_change *changes,
                    uint32_t cnt, struct transaction **transaction, struct dsdn_error *error);
/* With TRANSACTION_SETS_TAIL, transaction_new removes the tail of `settings`.  This puts one at `place` in its stead, unless that is NULL. */
int transaction_new_tail(const struct transaction_header *header, const struct bucket_settings *settings, const struct tail_place *place,
                         struct transaction **transaction, struct dsdn_error *error);
/* transaction_adopt repeats `source` with the origin, serial and base of `header`.  Its entries keep their versions. */
int transaction_adopt(const struct transaction_header *header, const struct transaction *source, struct transaction **transaction,
                      struct dsdn_error *error);
/* transaction_set_roles gives each change of a new transaction its enum change_role. */
void transaction_set_roles(struct transaction *transaction, const uint8_t *roles);
int transaction_new_moves(const struct transaction_header *header, const struct bucket_settings *settings, struct dsdn_view moves,
                          struct transaction **transaction, struct dsdn_error *error);
/* transaction_read copies the record.  MALFORMED. */
int transaction_read(struct dsdn_view record, struct transaction **transaction, struct dsdn_error *error);

/* transaction_apply changes the settings of a bucket, which are `deleted` if there is none.  Any transaction but a deletion creates the
 * bucket.  False: the transaction was made for a bucket of the other visibility, and nothing has changed. */
bool transaction_apply(const struct transaction *transaction, struct bucket_settings *settings);
/* False: it would replace the writer or the tail, but the bucket has a tail that it does not know.  It then changes neither. */
bool transaction_knows_tail(const struct transaction *transaction, const struct bucket_settings *settings);
/* transaction_set_features changes those that `which` names.  The result is valid even if another writer has changed the others. */
void transaction_set_features(unsigned which, const struct bucket_features *given, struct bucket_features *features);
/* An earlier release recorded it for a bucket of format 1. */
bool transaction_has_format_1(const struct transaction *t);

#endif

/* quote.h: what storing a file comes to, by the state as it is: bytes and tokens.  Amounts are base units. */
#ifndef DSDN_CLIENT_QUOTE_H
#define DSDN_CLIENT_QUOTE_H

#include "client/agent.h"
#include "products/storage/remote/rent_keeper.h"
#include "products/storage/files/durability.h"
#include "products/storage/files/format/format.h"

struct quote {
    uint64_t size;   /* of the file, bytes */
    uint64_t stored; /* of one copy, bytes */
    uint64_t paid;   /* bytes for which one copy pays rent: a chunk counts as DSDN_RENT_LEAST at least */
    uint32_t chunks;
    uint32_t layout;    /* of dsdn_file_cut_as */
    bool in_bucket;     /* its chunks are not of one object */
    bool rented;        /* storage has a price here; otherwise cost and pay are 0 */
    uint64_t days;      /* --days, or what the network asks for at least */
    uint64_t cost;      /* of all copies for so long */
    uint64_t pay; /* what our lease lacks until everything of ours lasts so long, this file too, and keeps its
                     date */
    uint64_t fee;       /* for rows and first proofs, and the most for gas */
    uint64_t deposit;   /* the part of `fee` that returns when the rows are erased */
    uint64_t reserve;   /* moves to the space of a bucket too, and is not spent */
    uint64_t for_space; /* in_bucket: what the account must have, so that the space gets all that it lacks */
    uint64_t spendable; /* what we have */
    struct rent_keeper keeper;
    bool keeps;        /* `pay` is higher than the days need */
    uint64_t forgone;  /* what would keep the date, if that is given up */
    uint64_t after_ms; /* the end of the paid time after the upload */
};

/* client_quote_needed is what the account must have for the upload, without its lock. */
uint64_t client_quote_needed(const struct quote *q);

/* client_quote_prepare fills in the defaults of the options, and the size of the file at their path. */
int client_quote_prepare(struct dsdn_put_options *put, struct dsdn_error *error);

/* client_quote_tier is the part of that which applies put->tier.  USAGE. */
int client_quote_tier(struct dsdn_put_options *put, struct dsdn_error *error);

/* client_quote_cut computes only the bytes and chunks of an upload with prepared options. */
int client_quote_cut(const struct dsdn *a, const struct dsdn_put_options *put, struct quote *q, struct dsdn_error *error);

/* client_quote_object is the row of one of our objects; DSDN_NO_ROW: it is not declared, or is gone. */
uint32_t client_quote_object(const struct dsdn *a, const uint8_t *object);

/* client_quote_deduct takes what the object in that row has paid for out of `paid` and `chunks`. */
void client_quote_deduct(const struct dsdn *a, const struct dsdn_put_options *put, uint32_t row,
                         struct quote *q);

/* client_quote_money brings the amounts up to date.  `object` is what is already being uploaded; NULL or zeros: nothing. */
void client_quote_money(const struct dsdn *a, const struct dsdn_put_options *put, const uint8_t *object, struct quote *q);

struct quote_placement {
    uint64_t free_bytes;
    uint32_t nodes;         /* that take chunks */
    uint32_t copies, zones; /* that a chunk would get now */
    uint32_t operators;     /* likewise */
    struct durability durability;
};
int client_quote_placement(const struct dsdn *a, const struct dsdn_put_options *put, struct quote_placement *p, struct dsdn_error *error);

/* client_quote_erasure returns the code of prepared options, and client_quote_check_erasure whether the network can store it now. */
struct dsdn_file_erasure client_quote_erasure(const struct dsdn_put_options *put);
int client_quote_check_erasure(const struct dsdn *a, const struct dsdn_put_options *put, struct dsdn_error *error);

/* client_erasure_parse sets the erasure code of the options from a text such as 8+4.  USAGE. */
int client_erasure_parse(const char *text, struct dsdn_put_options *put, struct dsdn_error *error);

/* client_cipher gives the enum dsdn_file_enc of a cipher's name, which may be NULL.  USAGE. */
int client_cipher(const char *name, bool is_public, uint8_t *enc, struct dsdn_error *error);
uint8_t client_quote_enc(const struct dsdn_put_options *put);

#endif

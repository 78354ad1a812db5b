/* transaction.h: a signed transaction, and what has become of it. */
#ifndef DSDN_VIEWS_CLIENT_TRANSACTION_H
#define DSDN_VIEWS_CLIENT_TRANSACTION_H

#include "log/batch.h"
#include "log/source.h"
#include "views/amounts.h"

enum transaction_status {
    TRANSACTION_PENDING,
    TRANSACTION_REFUSED, /* by a coordinator, or for its fee; its nonce is still free */
    TRANSACTION_EXPIRED,
    TRANSACTION_APPLIED,
    TRANSACTION_FAILED,  /* the log rejected at least one of its events */
    TRANSACTION_REPLACED /* another transaction used its nonce */
};

/* The soft batch that contains a pending transaction. */
struct transaction_promise {
    bool held; /* false: there is none */
    uint64_t sequence;
    uint8_t hash[32];
};

struct transaction {
    uint8_t id[32]; /* the message that its author signed, as in GET /events and the explorer */
    struct dsdn_buffer bytes;
    struct dsdn_bundle bundle; /* points into `bytes` */
    enum transaction_status status;
    struct transaction_promise promise;

    /* From TRANSACTION_APPLIED on.  time_ms is 0 if the batch is not known. */
    uint64_t sequence, time_ms;
    bool final;
    struct usd_rate rate; /* at that time */
    uint64_t fee;         /* UINT64_MAX: not measured */
    dsdn_outcome outcome; /* of the first event that is not OK */
    uint8_t replacement[32];
    dsdn_outcome replacement_outcome;
};

/* transaction_open replaces *tx, which is zeroed or open, with a pending copy of a bundle. */
int transaction_open(struct transaction *tx, const uint8_t genesis[32], struct dsdn_view bundle, struct dsdn_error *error);
void transaction_close(struct transaction *tx);

bool transaction_id_begins(const uint8_t id[32], const char *prefix);

/* Both print it, unless r->out is NULL, and add the member "transaction" to r->json.  report_outcome prints only the ID and status. */
void report_transaction(const struct report *r, const struct transaction *tx);
void report_outcome(const struct report *r, const struct transaction *tx);

/* report_promise prints what soft means.  report_write_promise adds the member "soft".  Both do nothing unless it is held. */
void report_promise(const struct report *r, const struct transaction_promise *promise);
void report_write_promise(const struct report *r, const struct transaction_promise *promise);

#endif

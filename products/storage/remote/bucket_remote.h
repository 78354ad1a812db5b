/* bucket_remote.h: products/storage/buckets/remote.h on a real network: the state of a follower, transfers to nodes, and
 * transactions through coordinators or peers.  The space pays its rent from its own balance, and renews its
 * lease before it runs short.  If the lease has a payer, the space draws from that account and leaves
 * renewals to the rules.  One thread. */
#ifndef DSDN_STORAGE_REMOTE_BUCKET_REMOTE_H
#define DSDN_STORAGE_REMOTE_BUCKET_REMOTE_H

#include "services/host/follower.h"
#include "products/storage/remote/read_payer.h"
#include "products/storage/remote/rent_keeper.h"
#include "products/storage/buckets/remote.h"
#include "sinks/transfer/client.h"

struct coordinators;
struct host;

/* What the options point to outlives the remote. */
struct remote_options {
    const struct follower *follower;
    struct dsdn_client *transfers; /* the owner drives it, and passes its outputs to remote_take */
    bool (*live)(void *self);      /* the follower's state is the newest one; NULL: always */
    void *self;
    const char *zone; /* nodes in similar zones are asked first; may be NULL */

    const struct dsdn_sign_key *key;   /* of the space, and of `transfers` if it writes; NULL: it has no buckets of its own */
    struct coordinators *coordinators; /* the owner calls coordinators_turn; NULL: it only reads */
    uint64_t gas_price;                /* 0: the network's minimum */
    uint32_t days;                     /* the lease is kept paid for this long; 0: 30 */
    struct rent_keeper *keeper;        /* of a command, which decides whether the date is kept; may be NULL */
    const char *
        rent_dir; /* of a service's record (rent_keeper.h), with which the remote decides that; may be NULL */
    uint64_t read_budget; /* of remote_open_on_host, which pays for reads if it has a rent_dir */
};

struct remote;

int remote_open(const struct remote_options *options, struct remote **remote, struct dsdn_error *error);
/* For a service that has no transfer client, after host_open_log.  It takes the follower, the coordinators
 * and the phase from the host, and reads only key, gas_price, days, rent_dir and read_budget of the options.
 * The remote has its own connections, which wake the host's loop. */
int remote_open_on_host(struct host *host, const struct remote_options *options, struct remote **remote, struct dsdn_error *error);
/* After space_close.  Accepts NULL. */
void remote_close(struct remote *remote);

/* For struct space_options. */
const struct bucket_remote *remote_calls(const struct remote *remote);

/* remote_take returns false if an output of the transfer client is not for this remote. */
bool remote_take(struct remote *remote, const struct dsdn_client_out *out);
/* A remote that writes sees every batch that the follower applies. */
void remote_applied(struct remote *remote, const struct dsdn_prepared *batch);
/* Call remote_turn whenever the loop wakes and at every tick, before space_step.  It returns true if a fetch, a push or a transaction
 * has ended since the last call.  Call it again after the step, so that new transfers start at once. */
bool remote_turn(struct remote *remote, uint64_t now_ms);

struct remote_status {
    uint64_t balance;     /* spendable, in base units */
    uint64_t paid_bytes;  /* that rent is charged for, over all copies */
    uint64_t commit_fees; /* of a commit of one pack with three copies */
    uint64_t limit, limit_percent; /* of the payer, and how much of it is used; 0: there is none */
    struct read_payer_counts reads;
    uint64_t transactions, fetched_bytes, pushed_bytes; /* since the start; transactions that were applied */
    struct dsdn_error trouble;                          /* why the lease cannot be renewed; code 0: it can */
};
/* Of a remote that has a key. */
void remote_status(const struct remote *remote, struct remote_status *status);

/* By products/storage/remote/forecast.h.  UINT64_MAX: never. */
struct remote_dates {
    uint64_t lease_ms;  /* when the lease falls into arrears */
    uint64_t funded_ms; /* when the tokens no longer pay for the rent, and for writes at the recent rate */
};
/* Of a remote that has a key.  The more rows they need, the longer the last dates are used again. */
struct remote_dates remote_dates(struct remote *remote);

/* remote_renew has the lease checked at the next turn, not within a minute.  remote_is_renewing is true until that is over. */
void remote_renew(struct remote *remote);
bool remote_is_renewing(const struct remote *remote);

/* What writing costs, by the state as it is. */
struct remote_quote {
    uint64_t rent;  /* that the lease lacks for all its data and the new bytes */
    uint64_t fees;  /* the most for the packs and their commits */
    uint64_t reserve; /* the part of `fees` that stays in the balance */
    uint64_t deposit; /* the part that returns when the rows are erased */
    uint64_t chunks;
    uint64_t spare; /* the fees of some more commits */
    uint64_t days;
    uint64_t bytes; /* that rent is charged for, over all copies */
};
/* Of a remote that has a key.  `bytes` are those of one copy, and the volume size is taken as it is. */
struct remote_quote remote_quote(const struct remote *remote, uint64_t bytes, const struct bucket_settings *settings);

/* remote_withdraw submits a transfer from the space's balance, whose end `submitted` reports (products/storage/buckets/remote.h).  *units 0 becomes
 * all of it, with the rent that is paid beyond `days`.  INCOMPLETE: there is not so much. */
int remote_withdraw(struct remote *remote, const uint8_t to[32], uint64_t *units, struct dsdn_error *error);

#endif

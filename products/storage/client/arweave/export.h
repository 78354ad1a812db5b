/* export.h: publishes stored data on Arweave (docs/reference/import-export.md#arweave).
 *
 *     arweave_export_add_place(&x, ...);   stages the data, so that what is priced is what is sent
 *     arweave_export_quote(&x, error);
 *     arweave_export_send(&x, error);      once the user has agreed
 *
 * Each file is a transaction of format 2, and a folder has one more for its manifest.  A transaction is
 * written to HOME/arweave/FINGERPRINT before it is sent.  A later export of the same data, tags and wallet
 * sends that one again, and Arweave charges for an ID only once. */
#ifndef DSDN_STORAGE_CLIENT_ARWEAVE_EXPORT_H
#define DSDN_STORAGE_CLIENT_ARWEAVE_EXPORT_H

#include "products/storage/client/arweave/fetch.h"
#include "products/storage/client/folders/folders.h"

enum arweave_state {
    ARWEAVE_UNSIGNED,
    ARWEAVE_SIGNED, /* but the server does not know it */
    ARWEAVE_ACCEPTED,
    ARWEAVE_MINED,
};

struct arweave_file {
    char *name; /* NULL: the manifest */
    struct arweave_span data;
    struct dsdn_buffer tags;
    uint8_t root[32];
    char fingerprint[65];
    const struct arweave_file *original; /* the first with this fingerprint; it has the ID and the state */
    char id[ARWEAVE_ID_CAP];
    enum arweave_state state;
    arweave_winston price; /* 0 if it is paid for */
};

/* The caller sets the first group, with `lock` -1, and zeroes the rest. */
struct arweave_export {
    struct arweave_server *server;
    struct arweave_wallet wallet;
    struct dsdn_buffer tags; /* for every transaction */
    bool allow_private, allow_secrets, keep_tags;
    bool pay_again; /* recorded transactions that the server does not know are replaced */
    arweave_winston limit;
    int lock;

    struct arweave_file *files; /* the last one stands for the whole export */
    size_t cnt, cap;
    bool is_private, has_warned_of_tags, has_warned_of_chunks;
    arweave_winston price, balance;
    arweave_winston budget; /* the price and a margin for its rise, within the limit and the balance */
    size_t unpaid_cnt;
};

void arweave_export_free(struct arweave_export *x);

/* ---- export_source.c ---- */

int arweave_export_add_file(struct arweave_export *x, const char *file, const uint8_t *owner,
                            struct dsdn_error *error);
int arweave_export_add_place(struct arweave_export *x, struct folders *f, const struct folder_place *place,
                             struct dsdn_error *error);

/* ---- export.c ---- */

/* arweave_export_quote finds what earlier runs have done, the price of the rest, and the balance. */
int arweave_export_quote(struct arweave_export *x, struct dsdn_error *error);
/* arweave_export_send spends at most x->budget.  It succeeds once the server has all data and reports every
 * transaction. */
int arweave_export_send(struct arweave_export *x, struct dsdn_error *error);

/* ---- export_upload.c ---- */

/* arweave_upload sends whatever the server may lack of a signed transaction. */
int arweave_upload(struct arweave_export *x, const struct arweave_file *file,
                   const struct arweave_header *header, struct dsdn_error *error);

#endif

/* quote.h: what storing a file comes to, by the state as it is: bytes and tokens.  Amounts are base units. */
#ifndef DSDN_CLIENT_QUOTE_H
#define DSDN_CLIENT_QUOTE_H

#include "client/agent.h"

struct quote {
    uint64_t size;   /* of the file, bytes */
    uint64_t stored; /* of one copy, bytes */
    uint64_t paid;   /* bytes for which one copy pays rent: a chunk counts as DSDN_RENT_LEAST at least */
    uint32_t chunks;
    bool rented;        /* storage has a price here; otherwise cost and pay are 0 */
    uint64_t days;      /* --days, or what the network asks for at least */
    uint64_t cost;      /* of all copies for so long */
    uint64_t pay;       /* what our lease lacks until everything of ours lasts so long, this file too */
    uint64_t fee;       /* for rows */
    uint64_t spendable; /* what we have */
};

int quote_file(const struct agent *a, const char *path, struct quote *q, struct dsdn_error *error);

/* quote_cut has the bytes and chunks only, of an upload with these options. */
int quote_cut(const struct options *o, const char *path, const uint8_t owner[32], struct quote *q, struct dsdn_error *error);

/* quote_for_all is quote_cut of what upload_for_all would do with a file that has these bytes; zeros: it is stored already.
 * (upload.c) */
int quote_for_all(const struct agent *a, const char *path, struct dsdn_view bytes, struct quote *q, struct dsdn_error *error);

/* quote_money brings the amounts up to date; object: what is on its way already, or zeros. */
void quote_money(const struct agent *a, const uint8_t object[32], struct quote *q);

#endif

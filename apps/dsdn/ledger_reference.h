/* ledger_reference.h: the references that a home remembers, because the ledger's log could not.
 *
 * Each is a file in HOME/sent with the signed transaction, so that a repetition submits the same bytes.  It
 * is named by the hash of the genesis and client_reference_text, is durable before it is submitted, and is
 * kept for ever.  Commands with the same reference take turns, by a lock on one byte of HOME/sent/lock. */
#ifndef DSDN_APPS_DSDN_LEDGER_REFERENCE_H
#define DSDN_APPS_DSDN_LEDGER_REFERENCE_H

#include "apps/dsdn/options.h"

#include <limits.h>

struct ledger_reference {
    bool is_open;
    int lock;
    char path[PATH_MAX];
    uint8_t *earlier; /* what an earlier command has stored; NULL: nothing */
    size_t earlier_len;
};

/* Whether the home has the folder for such files. */
bool ledger_reference_has_folder(const struct options *o);
/* Whether it has this one.  It creates nothing. */
bool ledger_reference_is_stored(const struct options *o, const uint8_t genesis[32], const char *text);

/* LOCKED: another command still has this reference at end_ms, by clock_ticks.  Close it after a failure too.
 */
int ledger_reference_open(struct ledger_reference *r, const struct options *o, const uint8_t genesis[32],
                          const char *text, uint64_t end_ms, struct dsdn_error *error);
void ledger_reference_close(struct ledger_reference *r);

/* It is only for a reference whose earlier transaction, if there is one, can have no effect. */
int ledger_reference_store(const struct ledger_reference *r, struct dsdn_view transaction,
                           struct dsdn_error *error);

#endif

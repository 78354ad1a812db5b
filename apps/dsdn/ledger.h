/* ledger.h: the commands of `dsdn` for a user's catalogue. */
#ifndef DSDN_APPS_DSDN_LEDGER_H
#define DSDN_APPS_DSDN_LEDGER_H

#include "apps/cli/catalogue.h"
#include "apps/dsdn/options.h"
#include "sinks/publish/draft.h"

extern const struct cli_option catalogue_option[], ledger_token_options[];

/* --atomic and --no-atomic */
struct atomicity {
    bool on, off;
};

/* A ledger's list of several events becomes atomic, unless the options say otherwise.  For a draft, its maker has decided that. */
int ledger_choose_atomic(struct dsdn_draft *draft, struct atomicity asked, struct dsdn_error *error);

/* Writes the transaction in place of a file of events.  It has only built-in ones, so no module is needed. */
struct sending;
struct ledger_author {
    int (*write)(struct ledger_author *self, struct sending *s, struct dsdn_error *error);
    /* Called once or more when the events have been applied, while the ledger can still be asked. */
    void (*applied)(struct ledger_author *self, struct sending *s);
};

struct ledger_request {
    const char *path; /* of the events */
    struct atomicity atomic;
    bool direct;
    const char *reference; /* may be NULL */
    bool shows_changes;    /* also without a terminal */
    bool accepts_publication; /* of a forced transaction of a private ledger */
    const char *reading_key; /* a file; may be NULL */
    struct ledger_author *author; /* instead of `path`; may be NULL */
};

/* Says whether `send --reference` reports an earlier transaction. */
void send_tell_repeated(bool is_repeated);

/* `send` to a ledger: signs the events, gets them into the log, and reports the outcome.  If the options name no ledger, it does nothing
 * and clears *is_ledger. */
int ledger_send(const struct options *o, struct ledger_request request, bool *is_ledger, struct dsdn_error *error);

#endif

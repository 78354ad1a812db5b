/* ledger_approve.h: the forms of `dsdn approve` for a ledger's approvers (statemachine/approvers.h).
 *
 * They make one built-in event, and `send` does the rest.  What a server says about the approvers only
 * improves the messages: the log judges the event, and no answer can hold up a withdrawal. */
#ifndef DSDN_APPS_DSDN_LEDGER_APPROVE_H
#define DSDN_APPS_DSDN_LEDGER_APPROVE_H

#include "apps/dsdn/options.h"
#include "sinks/publish/approver_options.h"

/* The `own` of the command. */
extern struct approve_settings {
    struct approver_options next;
    bool waives_notice, withdraws, direct, accepts_publication;
    const char *reading_key;
} approve_settings;

extern const struct cli_option ledger_approve_options[];
extern const struct cli_scope ledger_approve_scopes[];

/* `path` is the command's argument, or NULL.  False: it is a draft or a request. */
bool ledger_approve_is_meant(const char *path);
/* USAGE if an option was given that only these forms use. */
int ledger_approve_refuse_options(struct dsdn_error *error);
int ledger_approve(const struct options *o, const char *path, struct dsdn_error *error);

#endif

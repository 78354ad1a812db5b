/* confirm.h: the question before a command signs.  Only --yes replaces it: the lack of a terminal is no consent. */
#ifndef DSDN_APPS_CLI_CONFIRM_H
#define DSDN_APPS_CLI_CONFIRM_H

#include "views/reports/report.h"

bool cli_can_ask(void);
/* Reads the answer to a question that the caller has printed. */
bool cli_agrees(void);

/* USAGE without a terminal.  A command that asks only after other work calls this first. */
int cli_require_terminal(struct dsdn_error *error);

/* cli_confirm fails with USAGE without a terminal, and with INTERRUPTED unless the answer is yes.  The report
 * gives the language. */
int cli_confirm(const struct report *r, struct dsdn_error *error);
/* The same with another question. */
int cli_ask(const char *question, struct dsdn_error *error);

#endif

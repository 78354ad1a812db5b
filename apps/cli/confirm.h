/* confirm.h: the question before a command signs. */
#ifndef DSDN_APPS_CLI_CONFIRM_H
#define DSDN_APPS_CLI_CONFIRM_H

#include "views/report.h"

bool cli_can_ask(void);

/* cli_confirm fails with USAGE without a terminal, and with INTERRUPTED unless the answer is yes.  The report
 * gives the language. */
int cli_confirm(const struct report *r, struct dsdn_error *error);
/* The same with another question. */
int cli_ask(const char *question, struct dsdn_error *error);

#endif

#include "apps/cli/confirm.h"

#include <unistd.h>

bool cli_can_ask(void)
{
    return isatty(STDIN_FILENO) && isatty(STDERR_FILENO);
}

int cli_confirm(const struct report *r, struct dsdn_error *error)
{
    return cli_ask(TR(r, "Sign and send? [y/N] "), error);
}

int cli_ask(const char *question, struct dsdn_error *error)
{
    char answer[16];
    if (!cli_can_ask())
        return dsdn_fail(error, DSDN_E_USAGE,
                         "nothing was signed: there is no terminal to ask on.  Add --yes to sign, or --dry-run");
    (void)fputs(question, stderr);
    if (fgets(answer, sizeof answer, stdin) && (*answer == 'y' || *answer == 'Y')) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_INTERRUPTED, "nothing was signed");
}

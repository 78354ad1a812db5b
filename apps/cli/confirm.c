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

int cli_require_terminal(struct dsdn_error *error)
{
    if (cli_can_ask()) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_USAGE,
                     "nothing was signed: there is no terminal to ask on.  Add --yes to sign, or --dry-run");
}

bool cli_agrees(void)
{
    char answer[64];
    return fgets(answer, sizeof answer, stdin) && (*answer == 'y' || *answer == 'Y');
}

int cli_ask(const char *question, struct dsdn_error *error)
{
    const int rc = cli_require_terminal(error);
    if (rc) return rc;
    (void)fputs(question, stderr);
    return cli_agrees() ? DSDN_OK : dsdn_fail(error, DSDN_E_INTERRUPTED, "nothing was signed");
}

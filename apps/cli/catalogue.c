#include "apps/cli/catalogue.h"

#include "products/ledger/module/ledger_module.h"
#include "statemachine/rules.h"

#include <signal.h>
#include <unistd.h>

static struct cli_list paths;
static pid_t loader; /* the trials of `fixture minimize` are its children, and may crash */

static void on_crash(int number)
{
    static const char advice[] =
        "fatal: the program crashed, probably in a reducer of --catalogue. The usual causes are:\n"
        "  - using the result of _find without comparing it with DSDN_NO_ROW\n"
        "  - _insert with a key that exists\n"
        "  - changing an indexed column through _edit instead of _edit_indexed\n"
        "To see the line, compile the module with -g and run: gdb -ex run -ex bt --args COMMAND\n";
    if (getpid() == loader) (void)!write(STDERR_FILENO, advice, sizeof advice - 1);
    (void)raise(number);
}

/* A sanitizer's handler says more, so it stays. */
static void explain_crashes(void)
{
    static const int fatal[] = {SIGSEGV, SIGFPE, SIGILL, SIGTRAP};
    struct sigaction action = {.sa_handler = on_crash, .sa_flags = (int)SA_RESETHAND}, before;
    loader = getpid();
    for (size_t i = 0; i < sizeof fatal / sizeof *fatal; i++)
        if (sigaction(fatal[i], NULL, &before) == 0 && before.sa_handler == SIG_DFL)
            (void)sigaction(fatal[i], &action, NULL);
}

bool cli_read_catalogue(void *options, const char *path)
{
    (void)options;
    if (!*path || paths.cnt == CLI_LIST_MAX) return false;
    paths.items[paths.cnt++] = path;
    return true;
}

int cli_load_catalogues(uint32_t most, struct dsdn_error *error)
{
    uint32_t cnt = paths.cnt;
    int rc = DSDN_OK;
    paths.cnt = 0;
    dsdn_rules_use(dsdn_ledger_module_load);
    if (cnt > most)
        return dsdn_fail(error, DSDN_E_USAGE,
                         "give --catalogue once; only `dsdn-replay bisect` and stories take two modules");
    for (uint32_t i = 0; !rc && i < cnt; i++) rc = catalogue_load(paths.items[i], error);
    if (!rc && cnt) explain_crashes();
    return rc;
}

/* commands.h: the entry points of the commands; commands.c has the table.
 *
 * Each does its work and returns 0 or the code of *error.  What was printed is the command's business, but for
 * the error. */
#ifndef DSDN_APPS_REPLAY_COMMANDS_H
#define DSDN_APPS_REPLAY_COMMANDS_H

#include "apps/replay/options.h"

enum {
    COMMAND_REPLAY = 1,
    COMMAND_GENERATE = 2,
    COMMAND_IMPORT = 4,
    COMMAND_EXPORT = 8,
    COMMAND_INSPECT = 16,
    COMMAND_CHECKPOINT = 32,
    COMMAND_PROVE = 64,
    COMMAND_EXPLAIN = 128,
    COMMAND_SHARD = 256,
    COMMAND_FIXTURE = 512,
    COMMAND_QUERY = 1024,
    COMMAND_WHY = 2048,
    COMMAND_DIFF = 4096,
    COMMAND_RECORD = 8192,
    COMMAND_DOCTOR = 16384,
    COMMAND_BISECT = 32768,
    COMMAND_WHATIF = 65536,
    COMMAND_COSIGN = 16777216,
    COMMAND_CAPSULE = 33554432,
    COMMAND_AUDIT = 67108864,
    COMMAND_SNAPSHOT = 134217728,
    COMMAND_STATEMENT = 268435456,
    COMMAND_ANSWER = 536870912,
    COMMAND_INVOICE = 1073741824,
    COMMAND_REPORT = 131072,
    COMMAND_SERVE = 262144,
    COMMAND_OUTAGE = 524288,
    COMMAND_EXEC = 1048576
};

extern const struct cli_command replay_commands[];

int command_explain(void *options, const struct cli_arguments *arguments, struct dsdn_error *error);
int command_fixture(void *options, const struct cli_arguments *arguments, struct dsdn_error *error);
/* Replaces an earlier JUnit file by one that reports an unfinished run. */
void fixture_outdate_junit(const char *path);
int command_serve(void *options, const struct cli_arguments *arguments, struct dsdn_error *error);
/* Runs the audit, and serves its metrics at --http. */
int exporter_run(const struct options *options, struct dsdn_error *error);

/* ---- what is shared by several commands ---- */

/* Becomes non-zero on SIGINT, SIGTERM and SIGHUP, and a second signal ends the process; also when nobody reads
 * standard output any more.  interrupt_catch installs the handlers. */
#include <signal.h>
extern volatile sig_atomic_t interrupted;
void interrupt_catch(void);

/* command_error prints an error to stderr, with the hint how to learn more. */
void command_error(const struct dsdn_error *error, bool color);

#endif

/* daemon.h: the options that all daemons share.  The program's options begin with a struct host_options. */
#ifndef DSDN_APPS_CLI_DAEMON_H
#define DSDN_APPS_CLI_DAEMON_H

#include "apps/cli/cli.h"
#include "services/host/options.h"

#include <stddef.h>

bool daemon_read_trusted_header(void *options, const char *text);
/* daemon_announce prints the line that scripts wait for. */
void daemon_announce(const char *line);

#define HOST_AT(field)     offsetof(struct host_options, field)
#define DAEMON_DEFAULTS(dir) \
    {.data = (dir), .log_format = "text", .poll_ms = 1000, .keep_log_days = KEEP_LOG_UNSET, .announce = daemon_announce}

/* Rows of an option table: how to reach Celestia and whom to trust; and the log output. */
#define DAEMON_DA_OPTIONS(commands)                                                                                           \
    {"da", 0, CLI_TEXT, "URL", HOST_AT(da), 0, 0, commands, "DSDN_DA", NULL, "URL of a Celestia node", NULL},                 \
        {"token-file", 0, CLI_TEXT, "FILE", HOST_AT(token_file), 0, 0, commands, "DSDN_TOKEN_FILE", "FILE",                   \
         "file with the Celestia node's token (default: DA_AUTH_TOKEN)", NULL},                                               \
        {"poll", 0, CLI_NUMBER, "MS", HOST_AT(poll_ms), 10, 600000, commands, NULL, NULL,                                     \
         "interval between requests for a new block (1000)", NULL},                                                           \
        {"trusted-header", 0, CLI_READ, "HEIGHT:HASH", 0, 0, 0, commands, NULL, NULL,                                         \
         "a Celestia header of the last seven days, from a source that you trust", daemon_read_trusted_header},               \
        {"trusted-state", 0, CLI_TEXT, "ROOT:FILE", HOST_AT(trusted), 0, 0, commands, NULL, NULL,                             \
         "start from this checkpoint, which must have this state root", NULL}
#define DAEMON_KEEP_LOG(commands)                                                                                             \
    {"keep-log", 0, CLI_NUMBER, "DAYS", HOST_AT(keep_log_days), 0, 36500, commands, NULL, NULL,                               \
     "days of log history to keep; 0: all (30 in a new data directory, otherwise all)", NULL}
#define DAEMON_LOG_OPTIONS(commands)                                                                                          \
    {"log-format", 0, CLI_TEXT, "text|json", HOST_AT(log_format), 0, 0, commands, NULL, "text json",                          \
     "format of the log output on standard error (text)", NULL},                                                              \
        {"verbose", 'v', CLI_FLAG, NULL, HOST_AT(verbose), 0, 0, commands, NULL, NULL, "log every batch", NULL},              \
        {"quiet", 'q', CLI_FLAG, NULL, HOST_AT(quiet), 0, 0, commands, NULL, NULL, "log errors only", NULL}

#define DAEMON_EXIT_CODES \
    "Exit status: 0 success, 1 usage error, 2 unavailable or I/O error, 3 invalid signature or proof, 4 corrupt data."

#endif

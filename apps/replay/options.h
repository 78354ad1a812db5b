/* options.h: the command line of dsdn-replay. */
#ifndef DSDN_APPS_REPLAY_OPTIONS_H
#define DSDN_APPS_REPLAY_OPTIONS_H

#include "apps/cli/cli.h"
#include "products/audit/options.h"

/* Strings belong to argv. */
#define FROM_CHECKPOINT "checkpoint:"

struct options {
    struct audit_options audit; /* most options are read straight into it */
    uint64_t command;           /* its bit in commands.h */
    bool quiet, no_color, review, newest;
    uint64_t max_memory, seconds;
    const char *progress, *listen, *http, *state_dir, *junit;
    struct cli_list witness, mirror, without, inputs, folders, set, trust_approver;
};

extern const struct cli_option replay_options[];

/* Writes the command as it was typed, quoted for a shell and without --resume; "" if it does not fit. */
void options_command_line(int argc, char **argv, char *out, size_t cap);

#endif

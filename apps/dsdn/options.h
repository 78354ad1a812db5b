/* options.h: what the user's program can be told, and its commands. */
#ifndef DSDN_APPS_DSDN_OPTIONS_H
#define DSDN_APPS_DSDN_OPTIONS_H

#include "apps/cli/cli.h"

struct options {
    const char *home; /* NULL: .dsdn in the user's home directory */
    const char *genesis, *da, *coordinator, *token_file, *env_file, *key, *author, *output, *name, *type,
        *owner, *input, *zone, *address, *id, *node_key, *work_input, *store, *store_after, *fee, *metrics;
    const char *fallback; /* layers as in adapters/fallback/layer.h; NULL: those that the coordinator reports */
    struct cli_list with, readers;
    const char *genesis_hash, *trusted_header, *trusted_state;
    const char *public_da; /* what a coordinator advertised: used when there is no `da`, and never sent a token */
    uint64_t nonce, valid_until, protocol, copies, offset, len, patience, shares, needed, capacity_gb, days;
    uint64_t min_days; /* 0: not given, as for days */
    uint64_t steps, nodes, seconds, processes, memory_mb; /* 0: not given */
    bool open, force, quiet, withdraw, all, long_form, here, no_wait, datacenter;
};

/* options_home writes the path of a file in the home of this program; "" is the directory.  False: too long.
 */
bool options_home(const struct options *o, const char *name, char *out, size_t cap);

/* options_make_home makes that directory, for its owner only, when it is not there. */
int options_make_home(const struct options *o, struct dsdn_error *error);

/* say.c */
int command_key(void *options, const struct cli_arguments *arguments, struct dsdn_error *error);
int command_draft(void *options, const struct cli_arguments *arguments, struct dsdn_error *error);
int command_approve(void *options, const struct cli_arguments *arguments, struct dsdn_error *error);
int command_sign(void *options, const struct cli_arguments *arguments, struct dsdn_error *error);
/* home.c */
int command_init(void *options, const struct cli_arguments *arguments, struct dsdn_error *error);
/* home_follower fills in where the log is read from and what is trusted. */
struct follower_options;
int home_follower(const struct options *o, struct follower_options *follower, struct dsdn_error *error);
/* home_retire_unused_key renames the key of the home if `init` made it and no command has written with it. */
int home_retire_unused_key(const struct options *o, struct dsdn_error *error);
/* keys.c */
int command_keys(void *options, const struct cli_arguments *arguments, struct dsdn_error *error);
/* upload.c, get.c */
int command_upload(void *options, const struct cli_arguments *arguments, struct dsdn_error *error);
int command_put(void *options, const struct cli_arguments *arguments, struct dsdn_error *error);
int command_get(void *options, const struct cli_arguments *arguments, struct dsdn_error *error);
/* upload_for_all stores a file as `upload --open` does, prints nothing to standard output, and says what it is called. */
int upload_for_all(const struct options *o, const char *path, uint8_t object[32], struct dsdn_error *error);
/* node.c */
int command_node(void *options, const struct cli_arguments *arguments, struct dsdn_error *error);
/* nonce.c */
int command_nonce(void *options, const struct cli_arguments *arguments, struct dsdn_error *error);
/* stake.c */
int command_stake(void *options, const struct cli_arguments *arguments, struct dsdn_error *error);
/* account.c */
int command_balance(void *options, const struct cli_arguments *arguments, struct dsdn_error *error);
int command_transfer(void *options, const struct cli_arguments *arguments, struct dsdn_error *error);
/* claim.c, rent.c, rewards.c */
int command_claim(void *options, const struct cli_arguments *arguments, struct dsdn_error *error);
int command_rent(void *options, const struct cli_arguments *arguments, struct dsdn_error *error);
int command_rewards(void *options, const struct cli_arguments *arguments, struct dsdn_error *error);
/* estimate.c, why.c */
int command_estimate(void *options, const struct cli_arguments *arguments, struct dsdn_error *error);
int command_why(void *options, const struct cli_arguments *arguments, struct dsdn_error *error);
/* run.c, work.c, workloads.c */
int command_run(void *options, const struct cli_arguments *arguments, struct dsdn_error *error);
int command_result(void *options, const struct cli_arguments *arguments, struct dsdn_error *error);
int command_logs(void *options, const struct cli_arguments *arguments, struct dsdn_error *error);
int command_cancel(void *options, const struct cli_arguments *arguments, struct dsdn_error *error);
/* accuse.c */
int command_accuse(void *options, const struct cli_arguments *arguments, struct dsdn_error *error);
/* status.c */
int command_status(void *options, const struct cli_arguments *arguments, struct dsdn_error *error);
int command_verify(void *options, const struct cli_arguments *arguments, struct dsdn_error *error);
/* list.c, objects.c */
int command_list(void *options, const struct cli_arguments *arguments, struct dsdn_error *error);
int command_delete(void *options, const struct cli_arguments *arguments, struct dsdn_error *error);
int command_send(void *options, const struct cli_arguments *arguments, struct dsdn_error *error);

#endif

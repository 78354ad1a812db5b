/* options.h: what the user's program can be told, and its commands. */
#ifndef DSDN_APPS_DSDN_OPTIONS_H
#define DSDN_APPS_DSDN_OPTIONS_H

#include "apps/cli/cli.h"
#include "apps/dsdn/answer.h"

enum { EXCLUDES_MAX = 256 };

/* The options that several files read.  The others are in the struct `own` of their file. */
struct options {
    const char *home; /* NULL: .dsdn in the user's home directory */
    const char *genesis, *da, *coordinator, *token_file, *key, *author, *output, *name, *type, *owner,
        *input, *work_input, *store, *store_after, *fee;
    const char *fallback; /* layers as in adapters/fallback/layer.h; NULL: those that the coordinator reports */
    const char *ticket;   /* not an option: the session's home joins with it */
    const char *erasure;  /* K+M; NULL: copies */
    const char *tier;     /* of storage */
    const char *lock;     /* a duration */
    const char *keep;     /* likewise */
    struct {
        const char *volume_size, *versioning, *lock_mode;
        bool object_lock;
    } bucket;
    int argc; /* the whole command line */
    char **argv;
    struct cli_list readers;
    struct {
        const char *items[EXCLUDES_MAX];
        uint32_t cnt;
    } excludes;
    const char *exclude_from;
    const char *trusted_header, *trusted_state;
    bool full;
    const char *api_token_file; /* of a ledger */
    bool allow_plain_http;
    const char *public_da; /* what a coordinator advertised: used when there is no `da`, and never sent a token */
    uint64_t copies, offset, len, timeout_s, gas_price, read_budget, days;
    uint64_t min_days; /* 0: not given, as for days and copies */
    uint64_t steps, nodes, seconds, processes, memory_mb; /* 0: not given */
    const char *data;                                     /* of a daemon; NULL: see options_daemon_dir */
    uint64_t reserve_mb;
    uint32_t space;
    uint32_t level; /* ANSWER_NO_LEVEL: not given */
    const char *cipher;
    struct {
        const char *variables[256];
        uint32_t variable_cnt;
        struct cli_list folders;
        const char *data, *seed;
        uint64_t start_s;
    } wasi;
    struct {
        const char *contract;
        bool auction;
    } market;
    struct {
        const char *requirements, *base, *publisher;
        bool fast, exact, refresh;
    } image;
    struct {
        const char *address, *max_cost;
        uint32_t group; /* 0: not given */
    } each;
    struct {
        const char *id;
        bool all, deleted, bypass;
    } versions;
    bool read_data;
    bool refute;
    bool unsafe;
    const char *at;
    const char *wait; /* "soft" or "applied"; NULL: the latter */
    const char *ingress; /* URL; NULL: a gateway on this machine */
    bool encrypt, yes, follow;
    bool json, dry_run, deletes, checksum, no_ignore, recursive, allow_empty, allow_secrets, keep_others;
    struct cli_list on; /* who may read a private run */
    bool is_public, is_private, force, quiet, all, long_form, local, no_wait;
};

#define AT(field) offsetof(struct options, field)

/* options.c.  Every command takes common_options. */
extern const struct cli_option common_options[], key_option[], endpoint_options[], online_options[],
    gas_price_option[], wait_option[], space_option[], dry_run_option[], yes_option[], owner_option[],
    days_option[], output_option[], copies_option[], exclude_options[], at_option[], cipher_option[],
    allow_secrets_option[], unsafe_option[], no_ignore_option[], public_option[], reserve_option[], data_folder_option[],
    gateway_option[], min_days_option[], single_file_options[], daemon_data_option[], follow_option[],
    erasure_option[], tier_option[], overwrite_option[], refute_option[], workload_options[], program_options[];

/* For a command that reads the log, and for one that also submits transactions. */
#define NETWORK_OPTIONS key_option, online_options, endpoint_options
#define PAYMENT_OPTIONS wait_option, gas_price_option

/* options_home writes the path of a file in the home of this program; "" is the directory.  False: too long.
 */
bool options_home(const struct options *o, const char *name, char *out, size_t cap);

/* options_daemon_dir is --data, or else a usual data directory that has a control socket or an address book.  NULL: the home. */
const char *options_daemon_dir(const struct options *o);

/* options_make_home makes that directory, for its owner only, when it is not there. */
int options_make_home(const struct options *o, struct dsdn_error *error);

/* home_retire_unused_key renames the key of the home if `init` made it and no command has written with it. */
int home_retire_unused_key(const struct options *o, struct dsdn_error *error);
void home_advise_backup(const struct options *o);

/* write_draft writes to --output. */
struct dsdn_draft;
int write_draft(const struct options *o, const struct dsdn_draft *d, struct dsdn_error *error);

/* adopt.c: `node adopt`, with at most ADOPT_CODES_MAX codes. */
enum { ADOPT_CODES_MAX = 16 };
struct adopt_changes;
int adopt_nodes(const struct options *o, const struct adopt_changes *changes, const char *const *codes, uint32_t cnt,
                struct dsdn_error *error);

/* rebind.c: `node rebind`; `name` and `node_key` may be NULL. */
int rebind_node(const struct options *o, const char *name, const char *node_key, struct dsdn_error *error);

/* dev.c: dev_take_prefix points the environment at the development network if the command line begins with `dev deploy`.  It then
 * returns true, and the line continues at argv + 1.  dev_choose_home is for commands that need a network: it reports a failure of
 * that, and selects the development network if the user has no other. */
bool dev_take_prefix(int argc, char **argv);
int dev_choose_home(struct options *o, struct dsdn_error *error);

#define COMMAND(name) extern const struct cli_command name##_command;
#include "apps/dsdn/commands.def"
#undef COMMAND

#endif

/* options.h: what the user's program can be told, and its commands. */
#ifndef DSDN_APPS_DSDN_OPTIONS_H
#define DSDN_APPS_DSDN_OPTIONS_H

#include "apps/cli/cli.h"
#include "apps/dsdn/answer.h"

enum { EXCLUDES_MAX = 256 };

struct options {
    const char *home; /* NULL: .dsdn in the user's home directory */
    const char *genesis, *da, *coordinator, *token_file, *key, *author, *output, *name, *type,
        *owner, *input, *zone, *address, *id, *node_key, *work_input, *store, *store_after, *fee, *metrics;
    const char *fallback; /* layers as in adapters/fallback/layer.h; NULL: those that the coordinator reports */
    const char *join;     /* a ticket, the name of a network, or a peer */
    const char *ticket;   /* not an option: the session's home joins with it */
    const char *template_name;
    const char *month, *server_cost, *bandwidth_cost;
    const char *erasure;  /* K+M; NULL: copies */
    struct cli_list with, readers;
    struct {
        const char *items[EXCLUDES_MAX];
        uint32_t cnt;
    } excludes;
    const char *exclude_from;
    const char *genesis_hash, *trusted_header, *trusted_state;
    const char *public_da; /* what a coordinator advertised: used when there is no `da`, and never sent a token */
    uint64_t nonce, valid_until, protocol, copies, offset, len, timeout_s, gas_price, shares, needed, capacity_gb, days;
    uint64_t min_days; /* 0: not given, as for days and copies */
    uint64_t steps, nodes, seconds, processes, memory_mb; /* 0: not given */
    const char *data;                                     /* of a daemon; NULL: see options_daemon_dir */
    const char *role, *node_class;
    uint64_t reserve_mb;
    uint64_t count; /* 0: no limit */
    uint32_t space;
    uint32_t level; /* ANSWER_NO_LEVEL: not given */
    const char *cipher, *keep;
    struct {
        struct cli_list buckets;
        const char *prefix, *endpoint, *access_key;
        uint32_t expires_s; /* 0: not given */
        bool read_only, no_fund, put;
    } s3;
    struct {
        const char *variables[256];
        uint32_t variable_cnt;
        struct cli_list folders;
        const char *data, *seed;
        uint64_t start_s;
    } wasi;
    struct {
        const char *contract, *model, *price, *royalty, *tier, *node;
        uint64_t hours, expires_s; /* 0: not given */
        bool auction, programs;
    } market;
    bool deleted, read_data;
    bool refute;
    bool unsafe, direct;
    const char *at;
    const char *wait; /* "soft" or "applied"; NULL: the latter */
    const char *ingress; /* URL; NULL: a gateway on this machine */
    uint32_t port;
    const char *reference, *website, *description;
    uint64_t egress_gib;
    bool encrypt, rollback, yes, csv, measure, follow;
    bool json, dry_run, deletes, check, checksum, no_ignore, recursive;
    bool is_public, force, quiet, withdraw, all, long_form, local, no_wait, datacenter;
};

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
int adopt_nodes(const struct options *o, const char *const *codes, uint32_t cnt, struct dsdn_error *error);

/* rebind.c: `node rebind`; `name` may be NULL. */
int rebind_node(const struct options *o, const char *name, struct dsdn_error *error);

/* dev.c: dev_take_prefix points the environment at the development network if the command line begins with `dev deploy`.  It then
 * returns true, and the line continues at argv + 1.  dev_choose_home is for commands that need a network: it reports a failure of
 * that, and selects the development network if the user has no other. */
bool dev_take_prefix(int argc, char **argv);
int dev_choose_home(struct options *o, struct dsdn_error *error);

typedef int command_fn(void *options, const struct cli_arguments *arguments, struct dsdn_error *error);
command_fn command_init;                                                              /* home.c */
command_fn command_keys, command_address;                                             /* keys.c */
command_fn command_key, command_draft, command_approve, command_sign;                 /* say.c */
command_fn command_upload, command_put, command_get, command_list, command_delete;    /* files.c */
command_fn command_ls;                                                                /* files.c */
command_fn command_sync, command_move, command_share;                                 /* folders.c */
command_fn command_status, command_verify, command_why;                               /* status.c */
command_fn command_estimate;                                                          /* estimate.c */
command_fn command_bucket;                                                            /* bucket.c */
command_fn command_link;                                                              /* link.c */
command_fn command_car;                                                               /* car.c */
command_fn command_committee, command_receipt;                                        /* committee.c */
command_fn command_certify;                                                           /* certify.c */
command_fn command_rent;                                                              /* rent.c */
command_fn command_balance, command_nonce, command_send;                              /* account.c */
command_fn command_pay, command_transfer, command_delegate, command_undelegate, command_vote, command_validator, command_unjail, command_bump,
    command_stake, command_validators, command_delegations, command_unbonding, command_tx, command_invoice; /* wallet.c */
command_fn command_faucet;                                                            /* faucet.c */
command_fn command_manifest, command_blocked;                                         /* manifest.c */
command_fn command_run, command_result, command_logs, command_cancel;                 /* run.c */
command_fn command_multiply;                                                          /* multiply.c */
command_fn command_market;                                                            /* market.c */
command_fn command_dev;                                                               /* dev.c */
command_fn command_deploy, command_open, command_exec;                                /* deploy.c */
command_fn command_peers;                                                             /* peers.c */
command_fn command_network;                                                           /* network.c */
command_fn command_s3;                                                                /* s3.c */
command_fn command_watch;                                                             /* watch.c */
command_fn command_node, command_rewards, command_claim, command_accuse;              /* node.c */

#endif

/* commands.h: dsdn-host (docs/guide/public-network.md).
 *
 * On a host, run.c runs a coordinator and a validator, after enrol.c has followed an invitation.  Beside the
 * wallet, create.c, replace.c and adopt.c say which machines (invitee.h) are wanted, and reconcile.h pays for
 * them.  Each step first looks whether its result is on the disk or in the log, so every command can be
 * repeated. */
#ifndef DSDN_APPS_HOST_COMMANDS_H
#define DSDN_APPS_HOST_COMMANDS_H

#include "apps/cli/cli.h"
#include "products/network/coordinator/genesis.h"
#include "products/network/coordinator/service.h"
#include "services/host/invitation.h"
#include "products/network/validator/validator.h"

#include <limits.h>

#define TOKEN UINT64_C(100000000) /* in base units */

struct options {
    struct validator_options validator; /* first: the shared rows read it.  Its `host` is that of both */
    struct coordinator_options coordinator;
    /* beside the wallet */
    const char *home, *founders;
    uint64_t power, expires_ms;
    bool has_power; /* --power was given */
    bool watch_bond, spare, dry_run;
    const char *first_spare, *request;
    const char *approvers[GENESIS_KEYS_MAX];
    uint32_t approver_cnt;
    struct genesis_options network;
};

typedef int command_fn(void *options, const struct cli_arguments *arguments, struct dsdn_error *error);
command_fn command_run, command_create, command_replace, command_add, command_unjail, command_adopt;

/* In a host's data directory. */
struct host_files {
    char key[PATH_MAX], genesis[PATH_MAX], share[PATH_MAX], committee[PATH_MAX];
    char admission[PATH_MAX]; /* the request JOIN: a stake and a ticket */
    char client[PATH_MAX];    /* a home, while it stakes */
};

/* enrol returns once the host has a genesis, or has staked and has a ticket.  Otherwise `ticket` stays. */
int enrol(const struct options *o, const struct host_files *files, const struct invitation *invitation,
          char ticket[WORD_TEXT_CAP], struct dsdn_error *error);

/* What `add --spare` does, for a spare that `create` has invited. */
struct invitee;
int add_first_spare(struct invitee *spare, struct dsdn_error *error);

/* ---- main.c ---- */

/* Progress, on standard error. */
void say(const char *format, ...) __attribute__((format(printf, 1, 2)));
bool exists(const char *path);
/* Adds the usual port to HOST[:PORT].  USAGE. */
int read_address(const char *text, char out[INVITATION_ADDRESS_CAP], struct dsdn_error *error);
int load_or_make_key(const char *path, struct dsdn_sign_key *key, struct dsdn_error *error);

#endif

/* govern.h: the governance commands of dsdn-validator (docs/guide/govern.md).
 *
 * They are clients: they keep their own copy of the log, so they work beside a running validator or on another machine.  A command
 * that signs first prints what it will do and cost on standard error.  Results go to standard output. */
#ifndef DSDN_APPS_VALIDATOR_GOVERN_GOVERN_H
#define DSDN_APPS_VALIDATOR_GOVERN_GOVERN_H

#include "log/error.h"
#include "services/host/options.h"

enum { GOVERN_FOUNDERS_MAX = 64 };

struct govern_list {
    const char *items[GOVERN_FOUNDERS_MAX];
    uint32_t cnt;
};

/* NULL or 0: not given. */
struct govern_options {
    const struct host_options *network; /* with a genesis; otherwise the network is that of the home */
    const char *home, *key;
    bool json, yes, dry_run;
    bool unsafe; /* only warn of unsafe parameter values */
    bool direct; /* submit by forced inclusion */

    const char *title, *description, *description_file;
    uint64_t height, epoch, delay_ms; /* when a parameter change or an upgrade takes effect */
    const char *migration;
    uint64_t vest_ms, cliff_ms;
    bool community;
    uint64_t threshold; /* of the founders after a change */

    struct govern_list with;      /* key files of further founders */
    struct govern_list approvers; /* public keys of further founders, who sign the draft that is written to ... */
    const char *output;           /* ... this file */
    const char *request;          /* or to this one, if no founder is here; the last approver is then the author */
};

/* `words` are the command's arguments. */
typedef int govern_command(const struct govern_options *o, const char *const *words, uint32_t cnt, struct dsdn_error *error);

govern_command govern_propose;   /* KIND ARGUMENT... */
govern_command govern_vote;      /* NUMBER VOTE */
govern_command govern_proposals; /* [NUMBER] */
govern_command govern_decide;    /* KIND ARGUMENT...: the founders submit the event without a proposal */
govern_command govern_execute;   /* NUMBER */
govern_command govern_operators; /* prints their list */
govern_command govern_veto;      /* NUMBER */

/* govern_list_add returns false if the list is full. */
bool govern_list_add(struct govern_list *list, const char *item);

/* govern_duration reads 0, or a whole number with ms, s, m, h or d. */
bool govern_duration(const char *text, uint64_t *ms);

#endif

/* service.h: what the owner of a service does after deploying it (docs/reference/services.md).
 *
 * The rules of deploy.h apply.  options->name names the service. */
#ifndef DSDN_COMPUTE_CLIENT_DEPLOY_SERVICE_SERVICE_H
#define DSDN_COMPUTE_CLIENT_DEPLOY_SERVICE_SERVICE_H

#include "client/outgoing/dotenv.h"
#include "products/compute/client/deploy/deploy.h"
#include "products/compute/client/images/image.h"
#include "products/compute/service/request.h"

/* services_names lists, in order, everything that is or was a service and still has files or contracts. */
int services_names(struct dsdn *client, const struct deploy_options *options, struct word_list *names,
                   struct dsdn_error *error);

/* ---- report.c ---- */

enum { SERVICES_LINK_CAP = 140 };

struct services_report {
    bool deployed; /* otherwise only the deployment's name is set */
    struct deployment deployment;
    const char
        *state; /* "serving", "unhealthy", "starting", "unreachable", "ended", "stopped" or "undeployed" */
    struct services_node {
        bool answers;
        struct service_status status;
        uint8_t operator[32];
        bool is_chosen;   /* its operator is, by the owner or by the network's recommendation */
        uint64_t ends_ms; /* of its contract; 0: that is over */
        const char *outbound; /* "allowed", "refused" or "not checked"; NULL: the service calls no hosts */
    } nodes[SERVICE_NODES_MAX];
    bool is_being_changed;   /* by another command of this home */
    bool is_down;            /* it should run, but no node that answers has it */
    bool awaits_owner;       /* only a silent node has its newest writes ... */
    uint64_t kept_ms;        /* ... which are those after this time of day */
    int active;              /* an index of those, or -1 */
    uint64_t ends_ms, price; /* of all contracts, in base units for an hour */
    uint32_t memory_mb;
    char data_link[SERVICES_LINK_CAP]; /* "": there is no /data */
    char rescued_link[SERVICES_LINK_CAP]; /* of SERVICE_RESCUE_BUCKET, or "" */
    uint64_t data_balance, data_ends_ms;
    /* What the account pays at most in 30 days; 0: that does not renew from it. */
    uint64_t node_limit, data_limit;
};

/* NOT_FOUND: it has neither a deployment nor contracts nor data. */
int services_report(struct dsdn *client, const struct deploy_options *options, struct services_report *report,
                    struct dsdn_error *error);
/* services_save has a running service save /data.  NOT_FOUND: none.  INCOMPLETE: `link`, if set, has the last save. */
int services_save(struct dsdn *client, const struct deploy_options *options, char link[SERVICES_LINK_CAP],
                  struct dsdn_error *error);

/* ---- states.c, restore.c: `when` is the name of a snapshot, or a time ---- */

enum { SERVICES_MOMENT_CAP = 64 };

struct services_snapshot {
    char name[SERVICES_MOMENT_CAP];
    uint64_t time_ms;
    uint64_t locked_ms; /* until when the log holds it; 0: it does not */
};

/* Oldest first.  *list is for free(), after a failure too. */
int services_snapshots(struct dsdn *client, const struct deploy_options *options,
                       struct services_snapshot **list, size_t *cnt, struct dsdn_error *error);
/* `moment` names that state of the bucket for client_moment_parse. */
int services_find_moment(struct dsdn *client, const struct deploy_options *options, const char *when,
                         char link[SERVICES_LINK_CAP], char moment[SERVICES_MOMENT_CAP],
                         struct dsdn_error *error);

struct services_restoration {
    const char *when, *folder; /* exactly one is not NULL */
    /* The code that wrote that state comes back too; or the deployed code stays, whatever it does to the data. */
    bool with_code, data_only;

    /* Results. */
    char undo[SERVICES_MOMENT_CAP]; /* a snapshot of the replaced state; "": that was lost */
    uint64_t code_ms;               /* when the restored code ran; 0: the code is unchanged */
};

/* A running service is stopped meanwhile.  INCOMPLETE: the deployed code may not suit the data, or the service
 * did not come up. */
int services_restore(struct dsdn *client, const struct deploy_options *options,
                     struct services_restoration *wish, struct dsdn_error *error);

/* ---- reminders.c: the home remembers the services that it has seen.  The client is connected. ---- */

void services_remember(struct dsdn *client, uint32_t space, const struct deployment *deployment);
/* services_warn warns about those that end soon, or whose data does. */
void services_warn(struct dsdn *client);
/* services_warn_of_contract warns if one of them uses this contract. */
void services_warn_of_contract(struct dsdn *client, const char *digits);

/* ---- upkeep.c ---- */

/* services_renew replaces dead nodes and expiring contracts, pays for /data, and ends what is no longer
 * needed. `unattended` limits how fast nodes can draw tokens. */
int services_renew(struct dsdn *client, const struct deploy_options *options, bool unattended,
                   struct dsdn_error *error);
int services_start(struct dsdn *client, const struct deploy_options *options, struct dsdn_error *error);
int services_stop(struct dsdn *client, const struct deploy_options *options, struct dsdn_error *error);
int services_delete(struct dsdn *client, const struct deploy_options *options, struct dsdn_error *error);
/* services_check_saved is due before a service's bucket is deleted or gets another kind of deployment, and
 * services_retire afterwards.  INCOMPLETE: /data cannot be saved. */
int services_check_saved(struct dsdn *client, const struct deploy_options *options, struct dsdn_error *error);
int services_retire(struct dsdn *client, const struct deploy_options *options, struct dsdn_error *error);
/* Within a call. */
bool services_exists(struct dsdn *client, const struct deploy_options *options);

/* start.c: restarts the program and its workers in their guest, and waits until they are healthy. */
int services_restart(struct dsdn *client, const struct deploy_options *options, struct dsdn_error *error);

/* ---- take_over.c ---- */

/* `ask` fails unless the owner gives up the writes after that time of day, or with 0 all of them. */
struct services_consent {
    int (*ask)(void *self, uint64_t kept_ms, struct dsdn_error *error);
    void *self;
};

/* services_take_over starts a service whose newest writes are only on a node that does not answer.  It rents
 * nodes if none has the service.  USAGE: the service runs. */
int services_take_over(struct dsdn *client, const struct deploy_options *options,
                       const struct services_consent *consent, struct dsdn_error *error);

/* ---- secrets.c ---- */

/* Each change is NAME=VALUE, or NAME to delete one.  If a running service does not come up with the new
 * secrets, nothing changes. */
int services_change_secrets(struct dsdn *client, const struct deploy_options *options,
                            const struct word_list *changes, struct dsdn_error *error);
int services_list_secrets(struct dsdn *client, const struct deploy_options *options, struct word_list *names,
                          struct dsdn_error *error);

/* ---- logs.c, exec.c ---- */

/* The bytes are not safe to print. */
typedef int services_output_fn(void *self, bool is_error, struct dsdn_view bytes, struct dsdn_error *error);

/* One for a struct dsdn_buffer, of up to 4 MiB. */
services_output_fn services_collect;

int services_logs(struct dsdn *client, const struct deploy_options *options, bool follows,
                  services_output_fn *output, void *self, struct dsdn_error *error);

struct services_command {
    const char *const *arguments;
    uint32_t argument_cnt;
    int input;            /* a descriptor */
    const char *terminal; /* $TERM, if that is a terminal which the command is to get; otherwise NULL */
    services_output_fn *output;
    void *self;
};

/* services_exec runs a command beside the server.  *status is as in a shell. */
int services_exec(struct dsdn *client, const struct deploy_options *options,
                  const struct services_command *command, int *status, struct dsdn_error *error);

#endif

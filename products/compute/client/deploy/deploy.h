/* deploy.h: builds a project and deploys it (docs/reference/deploy.md).
 *
 * A deployment is a bucket: the files of its site, and under .dsdn/ its record, its program and the result of its run.  Nothing else
 * is kept, so the key is enough to list, run and roll back deployments from any machine.
 *
 * The functions block, print nothing and use the client's callbacks.  No space may be open.  `error` is never NULL. */
#ifndef DSDN_COMPUTE_CLIENT_DEPLOY_DEPLOY_H
#define DSDN_COMPUTE_CLIENT_DEPLOY_DEPLOY_H

#include "log/sign.h"
#include "products/compute/client/deploy/intent.h"
#include "client/dsdn.h"
#include "log/json.h"
#include "products/compute/service/listing.h"

#define DEPLOY_GATEWAY "http://localhost:45850"
enum { DEPLOY_NAME_CAP = 64, DEPLOY_URL_CAP = 400, DEPLOY_ENDING_CAP = 200, DEPLOY_MARK_LEN = 16 };

/* What identifies the project that was deployed. */
enum deploy_mark {
    DEPLOY_MARK_PATH,
    DEPLOY_MARK_FOLDER,  /* that path from its last name that is not generic */
    DEPLOY_MARK_PACKAGE, /* the name in package.json */
    DEPLOY_MARK_REMOTE,  /* the URL of Git's remote "origin", and the path in the repository */
    DEPLOY_MARK_CLONE,   /* the same for a repository on this machine */
    DEPLOY_MARKS
};

enum deploy_stage { DEPLOY_BUILDING, DEPLOY_UPLOADING, DEPLOY_SCHEDULING, DEPLOY_WAITING };

struct deploy_running; /* run.h */

/* Members that are zero select the default. */
struct deploy_options {
    const char *name;    /* of the deployment; deploy_project: by default that of the folder */
    const char *gateway; /* sites are at LABEL.HOST of this URL; default: DEPLOY_GATEWAY */
    uint32_t space;
    uint32_t days;  /* of rent that is kept paid; default 30 */
    bool is_public; /* as `visibility: public` in dsdn.yaml */
    bool force;     /* replaces another project, and publishes what looks broken, unbuilt or secret */
    bool refresh;   /* see struct image_builder */
    bool is_private;         /* as `visibility: private` */
    struct privacy *privacy; /* who may run a service or a private program; NULL: nobody was named, and such a program runs here */
    const struct deploy_running *running; /* of a program that runs once */

    void *self;
    /* Asked if neither these options nor dsdn.yaml decide, unless the deployment exists and is private.  NULL: no. */
    bool (*may_publish)(void *self, const char *name);
    /* Puts a question about an operator that would get a service.  NULL: nobody can be asked. */
    bool (*ask)(void *self, const char *question);
    /* Each stage is reported once, in order.  NULL: its line goes to the client's `progress`, as a milestone. */
    void (*stage)(void *self, enum deploy_stage stage, const char *line);
    /* Called around the routine steps of a deployment, whose progress and plain notices may be hidden.  May be NULL. */
    void (*routine)(void *self, bool begins);
};

/* The limits that an image was found to need (size.h).  Zeros: it has not been measured. */
struct deploy_size {
    uint32_t seconds, memory_mb;
};

struct deployment {
    char name[DEPLOY_NAME_CAP];
    struct intent intent; /* with all keys set */
    struct intent_spec spec;
    uint8_t tier;      /* enum storage_tier */
    uint64_t max_cost; /* base units, for a month of rent and for each run; 0: no limit */
    uint64_t time_ms;
    uint64_t files, bytes;
    uint8_t program[32]; /* the hash by which the log and gateways name it; zeros: none */
    uint8_t origin[DEPLOY_MARKS][DEPLOY_MARK_LEN]; /* hashes; zeros: unknown */

    bool is_image;                  /* its program is an image, not WebAssembly */
    struct service_listing service; /* of INTENT_SERVICE */

    /* Of batch and ai. */
    struct deploy_size size;
    uint8_t workload[32];           /* zeros: it ran on the user's machine, or not at all */
    char ending[DEPLOY_ENDING_CAP]; /* how the run failed */
    enum { DEPLOY_NOT_RUN, DEPLOY_SUCCEEDED, DEPLOY_FAILED } outcome;

    /* Not part of the record. */
    uint8_t id[32];           /* of the bucket */
    char url[DEPLOY_URL_CAP]; /* "": it is not a public site */
    uint64_t sent_files, sent_bytes; /* by this call */
    uint64_t ends_ms;                /* of the contracts of a service that it has started */
    bool has_no_port;                /* of that service */
};

/* The end of one run.  It starts zeroed, and is freed whatever the call returned. */
struct deploy_run {
    uint8_t workload[32];       /* zeros: it ran on this machine */
    struct dsdn_result *result; /* NULL: it has not ended */
    bool is_service;            /* deploy_exec has failed for that reason; see service/service.h */
};
void deploy_run_free(struct deploy_run *run);

/* deploy_project builds the project in `dir` and replaces the deployment in one commit.  It then runs the program of a batch or ai
 * project, and stores the result.  If that program fails, the deployment stays, and the call fails as it did.  If it
 * cannot be started, the replaced deployment is restored.  If it fails in a trial before it goes to nodes, nothing is uploaded unless
 * that is forced, and deployment->time_ms stays 0. */
int deploy_project(struct dsdn *client, const char *dir, const struct deploy_options *options, struct deployment *deployment,
                   struct deploy_run *run, struct dsdn_error *error);

/* deploy_rollback restores the deployment before the current one, or that of a moment (client_moment_parse) unless `at` is NULL. */
int deploy_rollback(struct dsdn *client, const struct deploy_options *options, const char *at, struct deployment *deployment,
                    struct dsdn_error *error);

/* NOT_FOUND: there is no such bucket, or it is not a deployment. */
int deploy_find(struct dsdn *client, const struct deploy_options *options, struct deployment *deployment, struct dsdn_error *error);
/* deploy_find_workload is client_workloads_find for a text that may also name a deployment in `space`.  A few digits match a workload
 * by chance, so it fails with NOT_FOUND if they are such a name. */
int deploy_find_workload(struct dsdn *client, uint32_t space, const char *text, uint8_t workload[32], struct dsdn_error *error);
/* deploy_list gives the deployments in the order of their names.  *list is for free(). */
int deploy_list(struct dsdn *client, const struct deploy_options *options, struct deployment **list, size_t *cnt, struct dsdn_error *error);

/* Follows a handler's lines.  It does not need the client, which can be closed meanwhile. */
struct deploy_tail {
    bool open;
    bool missed; /* lines may be missing before those that were returned last */
    bool answered;
    uint64_t position;
    struct dsdn_sign_key key;
    uint8_t site[32];
    char url[DEPLOY_URL_CAP];
    const char *gateway;
    bool (*cancelled)(void *self);
    void *self;
};

/* deploy_logs gives the standard error of a deployment's run, the log of its service, or the latest lines of its handler from the gateway.  *log is for free(),
 * and not safe to print as it is.  For a handler, a zeroed `tail` is opened instead; it may be NULL. */
int deploy_logs(struct dsdn *client, const struct deploy_options *options, struct deploy_tail *tail, uint8_t **log, size_t *len,
                struct dsdn_error *error);
/* deploy_tail_next gives the latest lines at first, and then, after a second each, the new ones.  *log is for free(), also after a
 * failure.  AGAIN: the gateway, which has answered before, is away or busy. */
int deploy_tail_next(struct deploy_tail *tail, uint8_t **log, size_t *len, struct dsdn_error *error);
void deploy_tail_close(struct deploy_tail *tail);

struct deploy_serving {
    uint16_t port;    /* 0: a free one */
    const char *seed; /* of every run of the handler, and where its clock starts; NULL and 0: fresh ones */
    uint64_t start_s;
};
/* deploy_serve serves a site and its handler on the loopback interface until the client's `cancelled` returns true.
 * `ready` gets the URL, which is a secret.  The handler's lines are notices. */
int deploy_serve(struct dsdn *client, const struct deploy_options *options, const struct deploy_serving *how,
                 void (*ready)(void *self, const char *url), struct dsdn_error *error);

/* deploy_describe writes the members of a deployment into an open JSON object. */
void deploy_describe(const struct deployment *deployment, struct dsdn_text *t);

#endif

/* intent.h: what a project wants (dsdn.yaml), and the parameters that follow from it (docs/reference/deploy.md).  Pure functions. */
#ifndef DSDN_COMPUTE_CLIENT_DEPLOY_INTENT_H
#define DSDN_COMPUTE_CLIENT_DEPLOY_INTENT_H

#include "log/error.h"

#define INTENT_FILE "dsdn.yaml"
enum { INTENT_TEXT_MAX = 64 << 10 };

/* In each of these, 0 means that the key is not set. */
enum intent_type { INTENT_STATIC = 1, INTENT_WEB_APP, INTENT_BATCH, INTENT_AI, INTENT_SERVICE };
enum intent_priority { INTENT_LOW = 1, INTENT_NORMAL, INTENT_HIGH };
enum intent_visibility { INTENT_PRIVATE = 1, INTENT_PUBLIC };

enum intent_key { INTENT_TYPE, INTENT_PRIORITY, INTENT_VISIBILITY, INTENT_KEYS };

struct intent {
    enum intent_type type;
    enum intent_priority priority;
    enum intent_visibility visibility;
};

enum intent_runs { INTENT_RUNS_NOTHING, INTENT_RUNS_HERE, INTENT_RUNS_AT_GATEWAY, INTENT_RUNS_ON_NODES };

struct intent_spec {
    bool encrypted;
    bool site; /* it answers requests: at gateways, or in `dsdn open` if it is encrypted */
    enum intent_runs runs;
    uint8_t copies, nodes; /* nodes: that must agree on the result of a workload, or that have a service */
    uint64_t steps;        /* limit of one run */
    bool heavy;            /* a dry run does not lower that limit, so DataCenter nodes get the workload first */
    bool patient;          /* the workload is submitted only when a processor is free */
};

/* intent_parse reads the text of dsdn.yaml, which may be empty.  USAGE or TOO_LARGE, with the line. */
int intent_parse(const uint8_t *text, size_t len, struct intent *intent, struct dsdn_error *error);

/* intent_compile needs the type.  The other keys default to normal and private. */
struct intent_spec intent_compile(struct intent intent);

const char *intent_key_name(enum intent_key key);
/* The spelling of a value, and the reverse; 0: the key has no such value. */
const char *intent_value_name(enum intent_key key, unsigned value);
unsigned intent_value_of(enum intent_key key, const char *name);
const char *intent_runs_name(enum intent_runs runs);

#endif

/* options.h: the operations of the SDK, and their options as read from JSON (docs/reference/sdk.md). */
#ifndef DSDN_SDKS_C_OPTIONS_H
#define DSDN_SDKS_C_OPTIONS_H

#include "log/json_value.h"

/* NAME, name */
#define SDK_OPERATIONS(X)     \
    X(CONNECT, connect)       \
    X(BALANCE, balance)       \
    X(SEND, send)             \
    X(UPLOAD, upload)         \
    X(DOWNLOAD, download)     \
    X(PUT, put)               \
    X(GET, get)               \
    X(LIST, list)             \
    X(REMOVE, remove)         \
    X(LOCK, lock)             \
    X(SYNC, sync)             \
    X(FLUSH, flush)           \
    X(VERSIONING, versioning) \
    X(VERSIONS, versions)     \
    X(UNDELETE, undelete)     \
    X(RESTORE, restore)       \
    X(RUN, run)               \
    X(WAIT, wait)             \
    X(CANCEL, cancel)         \
    X(DEPLOY, deploy)         \
    X(STATUS, status)

enum sdk_operation {
#define X(NAME, name) SDK_##NAME,
    SDK_OPERATIONS(X)
#undef X
        SDK_OPERATION_CNT
};

enum { SDK_OPTIONS_MAX = 1 << 20 /* bytes of JSON */ };

struct sdk_strings {
    char **items;
    size_t cnt;
};

/* An option that is not given is zero or NULL, except `flush` and `check`, which are true, and `length`, which is UINT64_MAX. */
struct sdk_options {
    enum sdk_operation operation;
    const char *home, *join, *network, *key_file, *gateway;
    const char *name, *path, *owner, *type, *cipher, *erasure, *lock, *tier;
    const char *bucket, *key, *prefix, *source, *destination;
    const char *program, *audience, *input_path, *output, *seed, *priority, *workload, *file, *deployment;
    const char *mode, *requirements, *base, *image_publisher;
    const char *exclude_from, *version_id, *state, *at;
    struct sdk_strings readers, exclude, args, env /* NAME=VALUE */, dirs, on;
    uint64_t space, timeout, gas_price, read_budget, copies, days, offset, length;
    uint64_t nodes, steps, seconds, processes, memory, max_fee, time;
    bool is_public, replace, force, flush, recursive, all, deletes, checksum, no_ignore, dry_run, check, soft, full;
    bool deleted, bypass_governance, allow_secrets;
    struct dsdn_json_document document; /* owns the strings */
};

/* sdk_options_read checks the options of an operation; `json` may be NULL.  USAGE names what is wrong.  Free them after a failure too. */
int sdk_options_read(struct sdk_options *o, const char *operation, const char *json, bool with_bytes, struct dsdn_error *error);
void sdk_options_free(struct sdk_options *o);

/* sdk_options_has tells a zero that was given from the default. */
bool sdk_options_has(const struct sdk_options *o, const char *name);

#endif

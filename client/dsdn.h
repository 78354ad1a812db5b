/* dsdn.h: the DSDN client library.  It stores files, runs workloads and submits events (docs/reference/client-library.md).
 *
 *     struct dsdn *client;
 *     dsdn_open(&(struct dsdn_options){.struct_size = sizeof(struct dsdn_options), .home = dir}, &client, &error);
 *     dsdn_put_file(client, &(struct dsdn_put_options){.struct_size = sizeof(struct dsdn_put_options), .path = file}, object, &error);
 *     dsdn_close(client);
 *
 * Functions block until they are done.  They return 0 or a DSDN_E_ code and describe a failure in *error, which may be NULL.
 * One thread uses a client at a time; different clients are independent.  Callbacks run on the calling thread and must not call
 * the client that invoked them.  What they receive is valid until they return.
 *
 * On a network before protocol 7.0.0, calls read, transfer tokens and pay rent.  A write that such a network does not take fails
 * with USAGE before anything is stored or paid (docs/reference/earlier-protocols.md).
 *
 * Structs only grow at the end.  Set struct_size to sizeof the struct and leave unused members zero, which selects the default.
 * Token amounts are base units (10^8 to a token), times are milliseconds since 1970, and keys and IDs are 32 bytes. */
#ifndef DSDN_CLIENT_DSDN_H
#define DSDN_CLIENT_DSDN_H

#ifdef __cplusplus
extern "C" {
#endif

#include "log/error.h"

/* ---- the client ---- */

struct dsdn;

enum dsdn_notice_level { DSDN_NOTICE_INFO, DSDN_NOTICE_WARNING };

struct dsdn_progress {
    uint64_t done, total; /* bytes */
    const char *text;     /* one line for the user */
    bool milestone;       /* a new stage has begun: worth a line in a log */
    bool last;
};

struct dsdn_price {
    uint64_t amount;  /* the most that will be taken from the account, including fees */
    uint64_t balance; /* spendable before the payment */
    uint64_t days;    /* of storage that it pays for */
    uint64_t lock_ms; /* not 0: the payment locks a file until then, which cannot be undone */
};

struct dsdn_options {
    size_t struct_size;
    const char *home;         /* required: an existing directory for the local log and caches.  Clients may share one */
    const char *key_file;     /* default: HOME/key */
    const char *genesis_file; /* default: HOME/genesis.json */

    /* Without `coordinator`, the members of this group that are NULL are read from HOME/network, which `dsdn init` writes. */
    const char *coordinator;    /* URLs, separated by commas */
    const char *da;             /* URL of a Celestia node */
    const char *token_file;     /* its auth token */
    const char *public_da;      /* used when there is no `da`; never receives a token */
    const char *fallback;       /* fallback DA layers; default: those that the coordinator reports */
    const char *trusted_header; /* HEIGHT:HASH */

    const char *trusted_state; /* ROOT:FILE, a checkpoint to start from */
    bool use_environment;      /* read DA_AUTH_TOKEN (without token_file), DA_TIMEOUT_MS, DA_RETRY_COUNT and DA_RETRY_DELAY_MS */
    uint32_t timeout_s;        /* a call fails after this long without progress; default 600 */

    /* All callbacks are optional. */
    void *self;
    void (*notice)(void *self, enum dsdn_notice_level level, const char *text); /* one line, safe to print */
    void (*progress)(void *self, const struct dsdn_progress *progress);
    /* Called before a payment whose amount the library chose.  Returning false fails the call with INTERRUPTED. */
    bool (*confirm)(void *self, const struct dsdn_price *price);
    /* Polled while a call waits.  Returning true fails the call with INTERRUPTED; the client remains usable. */
    bool (*cancelled)(void *self);
    /* Like gettext, for notices and progress: the result has the same printf conversions. */
    const char *(*translate)(const char *english);

    /* Base units per gas; default: the network's minimum when a transaction is signed.  A transaction never pays more than its
     * gas at this price.  A higher price is served first when batches are full. */
    uint64_t gas_price;

    /* Joins a peer network: a ticket, the name of a network, or a peer as HOST[:PORT].  The client then needs no genesis, coordinator
     * or Celestia node.  The first call that uses the network saves it in HOME/dsdn.toml, as `dsdn init --join` does. */
    const char *join;

    /* The most that this home pays nodes for downloads in a calendar month; default 250 tokens.  Beyond it, or with
     * DSDN_READ_BUDGET_NONE, downloads continue at the nodes' free rate. */
    uint64_t read_budget;

    /* Verify the whole log and keep the whole state.  By default a client that has joined a peer network and has no `da` fetches only
     * the rows that it needs, and trusts the validators' signatures on their root (docs/explanation/light-clients.md). */
    bool full;
};
#define DSDN_READ_BUDGET_NONE 1u

/* dsdn_open copies the options and loads the key.  It does not use the network.  *client is NULL after a failure. */
int dsdn_open(const struct dsdn_options *options, struct dsdn **client, struct dsdn_error *error);
void dsdn_close(struct dsdn *client); /* accepts NULL */

const uint8_t *dsdn_public_key(const struct dsdn *client);
void dsdn_set_timeout(struct dsdn *client, uint32_t seconds);

/* dsdn_poll catches up with the log and follows it for wait_ms.  Calling it is optional: a client that has been idle for two
 * seconds reloads the log from disk and catches up at its next call.  A server calls it between requests to avoid that. */
int dsdn_poll(struct dsdn *client, uint32_t wait_ms, struct dsdn_error *error);

/* ---- files ----
 * A file is identified by its name, which selects the current version, or by its object ID as 64 hex digits.  If no file has
 * that name, the first 7 or more digits are enough.  `owner` is a public key; NULL means the client's own. */

#define DSDN_READERS_MAX 8u

struct dsdn_put_options {
    size_t struct_size;
    const char *path; /* a regular file; or NULL, with `read` and `size` */
    /* Reads exactly len bytes at offset and returns 0 or an error code.  The content is read more than once. */
    int (*read)(void *self, uint64_t offset, void *bytes, size_t len);
    void *self;
    uint64_t size;
    const char *name;       /* default: the last component of path */
    const char *type;       /* such as image/png */
    bool is_public;         /* not encrypted */
    const uint8_t *readers; /* public keys of other users who can decrypt it */
    uint32_t reader_cnt;
    uint32_t copies; /* 1 to 16; default 3 */
    uint32_t days;   /* rent is paid so that all files of this key last this long; default 30 */
    /* An erasure code instead of copies, such as 8 and 4: the file survives the loss of any erasure_parity nodes.  The sum is at
     * most 16, and the network needs that many nodes (INCOMPLETE).  Leave `copies` zero. */
    size_t erasure_data, erasure_parity;
    const char *cipher; /* "xchacha20-poly1305", the default, or "aes-256-gcm" */
    uint64_t lock_s;    /* not 0: once the file is stored, it is locked for so many seconds, as by dsdn_lock_file */
    const char *tier;   /* "gold", "silver" or "bronze": a service tier, which sets the default and the least redundancy */
    bool allow_secrets; /* publish also what the check for secrets would refuse (docs/reference/deploy.md#secrets) */
};

/* dsdn_put_file returns once the log records every replica.  Repeating a call that failed resumes the upload; repeating one
 * that succeeded stores nothing new.  If the sequencer may have chosen all holders of a chunk, the call also sends spare copies
 * to other nodes.  If those refuse, it still succeeds, with a warning to `notice`.  `object` may be NULL. */
int dsdn_put_file(struct dsdn *client, const struct dsdn_put_options *options, uint8_t object[32], struct dsdn_error *error);

struct dsdn_file_info {
    size_t struct_size;
    uint8_t object[32];
    uint8_t sha256[32]; /* of the content */
    uint64_t size;
    bool is_public;
    char name[256], type[256];
};

struct dsdn_get_options {
    size_t struct_size;
    const char *file;
    const uint8_t *owner;
    const char *path; /* a file, or a directory if it ends in a slash; or NULL, with `write` */
    bool replace;     /* otherwise an existing file is an error (EXISTS) */
    /* Receives verified bytes in order and returns 0 or an error code. */
    int (*write)(void *self, const void *bytes, size_t len);
    void *self;
    uint64_t offset, len; /* len 0: to the end */
};

/* dsdn_get_file downloads and verifies a file or a range of it.  `info` may be NULL. */
int dsdn_get_file(struct dsdn *client, const struct dsdn_get_options *options, struct dsdn_file_info *info, struct dsdn_error *error);

/* dsdn_stat_file downloads only the metadata. */
int dsdn_stat_file(struct dsdn *client, const char *file, const uint8_t *owner, struct dsdn_file_info *info, struct dsdn_error *error);

enum dsdn_entry_state {
    DSDN_ENTRY_CURRENT,
    DSDN_ENTRY_OLD,        /* a newer version has the same name */
    DSDN_ENTRY_UNFINISHED, /* its upload is running or was interrupted */
    DSDN_ENTRY_EXPIRED,    /* deleted because the rent ran out */
    DSDN_ENTRY_OTHER,      /* not a file that this key can read */
    DSDN_ENTRY_UNKNOWN     /* complete, but it is not known whether it is current */
};

struct dsdn_entry {
    uint8_t object[32];
    const char *name; /* NULL: unknown */
    uint64_t size;
    uint64_t declared_ms; /* 0: not in the log yet */
    enum dsdn_entry_state state;
    uint64_t locked_ms; /* when its retention lock ends; 0: it has none */
};
typedef void dsdn_entry_fn(void *self, const struct dsdn_entry *entry);

/* dsdn_list_files reports every version of the owner's files, oldest first.  If some names cannot be downloaded, it reports all
 * entries and then fails with INCOMPLETE. */
int dsdn_list_files(struct dsdn *client, const uint8_t *owner, dsdn_entry_fn *each, void *self, struct dsdn_error *error);

struct dsdn_delete_options {
    size_t struct_size;
    const char *file;
    bool all_versions;                                     /* otherwise a name with several versions is an error (USAGE) ... */
    dsdn_entry_fn *ambiguous;                              /* ... and this optional callback receives them */
    void (*deleted)(void *self, const uint8_t object[32]); /* optional */
    void *self;
};
int dsdn_delete_file(struct dsdn *client, const struct dsdn_delete_options *options, struct dsdn_error *error);

struct dsdn_lock_options {
    size_t struct_size;
    const char *file;
    uint64_t seconds;  /* from now; at most ten years */
    uint64_t max_cost; /* 0: no limit */
};

struct dsdn_lock_info {
    size_t struct_size;
    uint8_t object[32];
    uint64_t locked_ms; /* when the lock ends */
    uint64_t cost;      /* the most that was paid; 0: the file was already locked for that long */
};

/* dsdn_lock_file prepays a file's rent and locks it, or extends its lock.  Until the lock ends, nobody can delete the file or shorten
 * the lock, not even its owner.  USAGE: the network has no rent.  `info` may be NULL. */
int dsdn_lock_file(struct dsdn *client, const struct dsdn_lock_options *options, struct dsdn_lock_info *info, struct dsdn_error *error);

enum dsdn_copy_state { DSDN_COPY_ASSIGNED, DSDN_COPY_LIVE, DSDN_COPY_SUSPECT, DSDN_COPY_UNREACHABLE };

/* One replica of one chunk. */
struct dsdn_copy {
    uint32_t chunk;
    enum dsdn_copy_state state;
    uint8_t node[32];
    const char *zone; /* safe to print */
};

struct dsdn_status_options {
    size_t struct_size;
    const char *file;
    const uint8_t *owner;
    bool verify; /* also challenge every node to prove that it stores its chunks */
    void (*each)(void *self, const struct dsdn_copy *copy); /* optional; called after *status has been filled */
    void *self;
};

struct dsdn_file_status {
    size_t struct_size;
    uint8_t object[32];
    bool deleted;
    uint32_t wanted;        /* copies; 0: the call failed before it knew anything */
    uint32_t copies, zones; /* on nodes that respond now, of the chunk that has the fewest */
    bool unreachable;       /* some replicas are on nodes that do not respond */
    bool repairing;         /* further replicas are assigned */
    uint32_t challenged, passed, verified; /* with `verify`: replicas, replicas, and complete copies */
    /* The code of an erasure-coded file, or zeros.  `wanted`, `copies` and `verified` then count the copies that would survive as
     * many lost nodes: 8+4 has 5 when it is complete, and 1 when a stripe is down to 8 pieces.  A file of up to 1 MiB has 1 data piece. */
    uint32_t erasure_data, erasure_parity;
    uint32_t operators; /* wallets behind the responding nodes, counted like zones */
    uint64_t locked_ms; /* when its retention lock ends; 0: it has none */
};

/* dsdn_get_status fills *status also when it fails with INCOMPLETE (too few copies) or PROOF (a challenge failed). */
int dsdn_get_status(struct dsdn *client, const struct dsdn_status_options *options, struct dsdn_file_status *status,
                    struct dsdn_error *error);

/* ---- tokens and rent ---- */

int dsdn_get_balance(struct dsdn *client, const uint8_t *owner, uint64_t *spendable, struct dsdn_error *error);
/* `fee` may be NULL. */
int dsdn_transfer_tokens(struct dsdn *client, const uint8_t to[32], uint64_t amount, uint64_t *fee, struct dsdn_error *error);

struct dsdn_rent_info {
    size_t struct_size;
    uint64_t price;        /* of one copy of a GiB for 30 days */
    uint64_t paid, unused; /* the owner's prepaid rent */
    uint64_t bytes;        /* that rent is charged for, over all copies */
    uint64_t deletion_ms;  /* when the rent runs out and all files are deleted; UINT64_MAX: never */
    bool renew_soon;
    bool used_up;
    uint32_t expired_cnt; /* files that were deleted because the rent ran out */
    uint64_t arrears_ms;  /* when the grace period before deletion_ms begins; the present if it has begun */
    uint64_t debt;        /* what must be paid to end the grace period; 0 outside it */
};

/* The rent functions fail with USAGE on a network where storage is free. */
int dsdn_get_rent(struct dsdn *client, const uint8_t *owner, struct dsdn_rent_info *info, struct dsdn_error *error);
int dsdn_pay_rent(struct dsdn *client, const uint8_t *owner, uint64_t amount, struct dsdn_error *error);
/* dsdn_renew_rent tops the rent up to `days` (0: 60) once a quarter of them is used, so it can be called daily.  If the balance
 * or `limit` (0: none) is too low, it pays what it can and fails with INCOMPLETE.  `paid` may be NULL. */
int dsdn_renew_rent(struct dsdn *client, const uint8_t *owner, uint32_t days, uint64_t limit, uint64_t *paid, struct dsdn_error *error);
/* amount 0: all that can be withdrawn. */
int dsdn_withdraw_rent(struct dsdn *client, uint64_t amount, struct dsdn_error *error);

/* All that the client's key owns, with its spaces and the files of its workloads. */
struct dsdn_funds {
    size_t struct_size;
    uint64_t total;        /* the balances and the unused rent */
    uint64_t deletion_ms;  /* when the first lease ends, after all renewals; UINT64_MAX: never */
    uint64_t fees_per_day; /* recent fees, which that date allows for */
    bool renews;           /* every lease that has data renews itself */
};
int dsdn_get_funds(struct dsdn *client, struct dsdn_funds *funds, struct dsdn_error *error);

/* The first write makes the rent of the key and its spaces renew from its account.  dsdn_set_renewal turns
 * that off or on again, for every home of the key.  USAGE: the network is older. */
int dsdn_set_renewal(struct dsdn *client, bool on, struct dsdn_error *error);

/* ---- workloads ---- */

struct dsdn_run_options {
    size_t struct_size;
    const char *program;       /* path of a WebAssembly module, a static Linux binary or a tar archive with /main */
    const char *input, *store; /* optional paths; a store is for WebAssembly only */
    bool store_wanted;         /* fail before anything is paid if the program cannot return a store */
    uint64_t steps;            /* WebAssembly: instruction limit; default 10^10 */
    uint32_t seconds, processes, memory_mb; /* Linux: default 60, 1 and 256 */
    uint32_t nodes;                         /* that must agree on the result, 1 to 3; default 2, or 1 after a finished trial */
    uint64_t max_fee;                       /* default: the cost of running up to the limits */
    uint32_t copies, days;                  /* for the three files, which are stored as public files */

    /* Bytes in memory instead of the three paths.  With program_bytes, `program` is optional and only names the program. */
    const void *program_bytes, *input_bytes, *store_bytes;
    size_t program_len, input_len, store_len;

    /* For WASI programs, whose standard input is the input.  All of this is public (docs/reference/workloads.md#wasi-programs). */
    const char *const *arguments;   /* argv[1] and the following */
    const char *const *environment; /* NAME=VALUE */
    const char *const *folders;     /* DIR, which is read-only at /in, or DIR::/PATH */
    size_t argument_cnt, environment_cnt, folder_cnt;
    const char *data; /* a folder that becomes /data; it need not exist.  See dsdn_save_data */
    const char *seed; /* any text; the random bytes depend only on it.  Default: a fresh seed for each run */
    uint64_t start_s; /* where the program's clock starts, in seconds since 1970; default now */
    size_t reserve_mb; /* of the program's 64 MiB, for /tmp and the names of files; default 4 */
    bool allow_secrets; /* submit also what the check for secrets would refuse (docs/reference/deploy.md#secrets) */
    bool is_public;     /* anybody may read the program, all that it gets, and its result */
};

/* dsdn_run_workload uploads the files and returns once the workload is in the log.  It makes only public runs, so it fails with
 * USAGE without `is_public`; the SDK (dsdn_sdk.h) also has private and local ones.  If it fails and `workload` is not all zeros,
 * the workload was submitted and may still run. */
int dsdn_run_workload(struct dsdn *client, const struct dsdn_run_options *options, uint8_t workload[32], struct dsdn_error *error);

/* dsdn_cancel_workload cancels a workload that no node has taken yet. */
int dsdn_cancel_workload(struct dsdn *client, const uint8_t workload[32], struct dsdn_error *error);

struct dsdn_result {
    const uint8_t *output, *log, *store;
    size_t output_len, log_len, store_len;
    /* Code 0: the program exited with status 0.  INCOMPLETE: it did not, and how it ended.  PROOF: the nodes of a fast run disagreed,
     * or the sequencer may have chosen those that agreed, so do not rely on it; if the program failed, the message says that too. */
    struct dsdn_error failure;
    bool exited; /* with exit_code; otherwise it trapped, was killed or reached a limit, and has no output */
    uint32_t exit_code;
    uint64_t steps; /* WebAssembly: instructions executed */
    bool has_stderr; /* the log has the standard error of a WASI program */
};

/* dsdn_get_result waits for a workload, downloads its result and verifies it against the log.  The store is downloaded only
 * with `with_store`.  INCOMPLETE: the workload ended without a result, or the timeout passed.  PROOF: the result is false, since
 * the trial before its submission had another one. */
int dsdn_get_result(struct dsdn *client, const uint8_t workload[32], bool with_store, struct dsdn_result **result,
                    struct dsdn_error *error);
void dsdn_free_result(struct dsdn_result *result); /* accepts NULL */

/* dsdn_save_data replaces the content of a folder with the /data of a result that includes its store.  The folder must be missing,
 * empty, or unchanged since the workload was submitted (EXISTS).  If the program did not exit, the folder is left alone. */
int dsdn_save_data(const struct dsdn_result *result, const char *folder, struct dsdn_error *error);

/* ---- events and state ---- */

enum dsdn_outcome_kind {
    DSDN_SUBMITTED_UNKNOWN,   /* the call failed before the outcome was known */
    DSDN_SUBMITTED_APPLIED,   /* every event took effect */
    DSDN_SUBMITTED_REJECTED,  /* by the coordinator, or some events by the log; the other events took effect */
    DSDN_SUBMITTED_OVERTAKEN, /* another transaction used its nonce */
    DSDN_SUBMITTED_TIMED_OUT  /* it may still be applied */
};

struct dsdn_submitted {
    size_t struct_size;
    enum dsdn_outcome_kind outcome;
    uint64_t nonce;
    uint32_t event_cnt, rejected_cnt; /* a FeeOffered in front of other events is not counted */
};

/* dsdn_submit_events signs events (a JSON object or an array of them, docs/reference/events.md) as one transaction, submits it and
 * waits for the outcome.  It fails unless that is APPLIED.  `submitted` may be NULL. */
int dsdn_submit_events(struct dsdn *client, const char *json, size_t len, struct dsdn_submitted *submitted, struct dsdn_error *error);

/* dsdn_submit_signed does the same with a transaction that anyone has signed, as `dsdn sign` writes it. */
int dsdn_submit_signed(struct dsdn *client, const void *bytes, size_t len, struct dsdn_submitted *submitted, struct dsdn_error *error);

/* dsdn_query_table reports the rows of a table (docs/reference/tables.md) as JSON objects in key order, until `each` returns false.
 * With `key`, written as for `dsdn-replay query --key`, it reports that row or fails with NOT_FOUND. */
int dsdn_query_table(struct dsdn *client, const char *table, const char *key, bool (*each)(void *self, const char *json, size_t len),
                     void *self, struct dsdn_error *error);

#ifdef __cplusplus
}
#endif

#endif

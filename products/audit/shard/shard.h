/* shard.h: one verification as independent tasks (docs/formats/shard.md).  `plan` divides the log, `run` does one
 * task, and `merge` continues the plain verifier from what the tasks established. */
#ifndef DSDN_AUDIT_SHARD_SHARD_H
#define DSDN_AUDIT_SHARD_SHARD_H

#include "products/audit/check/verify_range.h"
#include "log/sign.h"

#define SHARD_FORMAT    1u
#define SHARD_REVISION  5u    /* raise it whenever a task that applies batches finds something new */
#define SHARD_TASKS_MAX 1000u /* Slurm's default limit for an array */
#define SHARD_PATH      4096u
#define SHARD_DIR_MAX   4000u
#define SHARD_FILE_MAX  ((size_t)256 << 20)
#define SHARD_SAVE_MS   30000u /* between saves of a task's progress */
#define SHARD_PROGRAM   "dsdn-replay " DSDN_VERSION

/* ---- sealed.c: a line of JSON, and a second one with its checksum and an optional signature ---- */

struct seal {
    uint8_t checksum[32];
    uint8_t signer[32]; /* zero: not signed */
};

/* Closes the object in `text`, writes the file atomically and frees the text.  key may be NULL. */
int sealed_write(const char *path, const char *tag, struct dsdn_text *text, const struct dsdn_sign_key *key,
                 uint8_t checksum[32], struct dsdn_error *error);
/* CHECKSUM, SIGNATURE, MALFORMED, FORMAT.  After a failure there is nothing to unload. */
int sealed_decode(struct dsdn_view file, const char *tag, struct dsdn_json_document *body, struct seal *seal,
                  struct dsdn_error *error);

/* ---- plan_file.c ---- */

enum shard_mode { SHARD_HEIGHTS, SHARD_CHECKPOINTS, SHARD_SIGNATURES, SHARD_DAYS };
const char *shard_mode_name(enum shard_mode mode);

struct task {
    uint64_t first, end;    /* heights or batches [first, end) */
    const char *checkpoint; /* SHARD_CHECKPOINTS: the state before `first`; NULL for task 0 */
};

struct plan {
    uint8_t id[32]; /* the checksum of the file */
    const char *dir;
    enum shard_mode mode;
    const char *source; /* NULL: its URL may contain a secret, so every command needs --source */
    uint8_t genesis[32];
    bool pinned;               /* --genesis was given, and the directory has a copy */
    bool needs_reading_key;    /* its tasks read batches of a private ledger; only for the scripts */
    bool header_pinned;        /* --trusted-header HEIGHT:HASH was given */
    const char *trusted_state; /* or NULL */
    const char
        *module; /* of --catalogue, or NULL; only for the scripts, since a plan must not name code to run */
    /* SHARD_HEIGHTS and SHARD_DAYS: the trusted header; for the first also the hash of the last height as verified from it */
    struct dsdn_reader_anchor anchor;
    uint8_t top[32];
    struct task tasks[SHARD_TASKS_MAX];
    uint32_t task_cnt;

    struct dsdn_json_document document; /* owns the strings of a plan that was read */
    char genesis_path[SHARD_PATH], trusted_header[96];
};

static inline bool plan_has_anchor(const struct plan *plan)
{
    return plan->mode == SHARD_HEIGHTS || plan->mode == SHARD_DAYS;
}

/* Sets plan->id. */
int plan_write(struct plan *plan, struct dsdn_error *error);
int plan_decode(struct plan *plan, struct dsdn_view file, struct dsdn_error *error);
/* Reads the plan that options->arguments name.  *bound is `options` with the plan's source, genesis and trusted header,
 * and borrows from the plan.  plan_close may follow in any case. */
int plan_open(const struct audit_options *options, struct plan **plan, struct audit_options *bound,
              struct dsdn_error *error);
void plan_close(struct plan *plan);
/* WRONG_GENESIS unless the plan was made for this network. */
int plan_check_genesis(const struct plan *plan, const struct dsdn_genesis *genesis, struct dsdn_error *error);
/* DIR/TASK.ENDING */
const char *task_path(const struct plan *plan, uint32_t task, const char *ending, char path[SHARD_PATH]);

/* ---- result.c ---- */

struct result {
    uint8_t plan[32];
    uint64_t task, end;
    /* For heights, the roots are header hashes, and `bytes` and `digest` are those of TASK.heights. */
    struct range range;
    bool faulty;       /* the task stopped at something that the merge has to look at */
    bool outdated;     /* its program made fewer checks of a state, so the range has only its extent, and no findings */
    uint8_t state[32]; /* SHA-256 of TASK.state, which the last task writes for SHARD_CHECKPOINTS */
    uint8_t worker[32];
};

int result_write(const struct plan *plan, const struct result *result, const struct dsdn_sign_key *key,
                 struct dsdn_error *error);
/* Free result->range in any case. */
int result_decode(struct result *result, struct dsdn_view file, struct dsdn_error *error);
/* Reads TASK.result and checks that it is of this plan and task.  Free result->range in any case. */
int result_read(const struct plan *plan, uint32_t task, struct result *result, struct dsdn_error *error);
/* Whether its task applied batches with fewer checks than this program makes.  They must be applied again. */
bool result_is_outdated(const struct plan *plan, const struct result *result);
/* Checks TASK.state, if a finished result has one. */
int result_check_state(const struct plan *plan, const struct result *result, struct dsdn_error *error);
int file_sha256(const char *path, uint8_t hash[32], struct dsdn_error *error);

/* ---- heights_file.c: the proven heights of one task ---- */

int height_encode(const struct dsdn_da_height *height, struct dsdn_buffer *out, struct dsdn_error *error);
/* Decodes the record at the start of *rest and steps over it.  *height borrows from the record and from `blobs`. */
int height_decode(struct dsdn_view *rest, struct dsdn_buffer *blobs, struct dsdn_da_height *height,
                  struct dsdn_error *error);

/* Random access to the files of all tasks.  Zero it first. */
struct heights {
    struct heights_block *blocks;
    size_t block_cnt, block_cap;
    struct dsdn_buffer loaded, blobs;
    struct dsdn_view rest; /* of `loaded`, from height `next` on */
    uint64_t next;
};
/* Checks a task's file against its result and adds it; tasks come in order.  CHECKSUM, TRUNCATED, NOT_FOUND. */
int heights_add(struct heights *heights, const struct plan *plan, const struct result *result, struct dsdn_error *error);
/* The height must be in a file that was added.  It lives until the next call.  CHECKSUM if the file has changed. */
int heights_get(struct heights *heights, const struct plan *plan, uint64_t height, struct dsdn_da_height *out,
                struct dsdn_error *error);
void heights_release(struct heights *heights);

/* ---- the commands ---- */

int shard_run(const struct audit_options *options, struct dsdn_error *error);
int shard_merge(const struct audit_options *options, struct dsdn_error *error);

/* scripts.c: writes slurm.sh and kubernetes.json.  `shared` are the absolute directories that a task reads, NULL-terminated. */
int scripts_write(const struct plan *plan, const char *const *shared, struct dsdn_error *error);

#endif

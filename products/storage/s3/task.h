/* task.h: an HTTP request that works on buckets, for any protocol.  It waits for the space, moves bodies, and outlives its client.
 *
 * A task runs one step at a time.  A step returns
 *     0                 after it has answered
 *     DSDN_E_AGAIN      to be repeated when the space has changed, until a deadline
 *     another error     with task->error set, or TASK_REFUSED with a reason that the protocol keeps: `fail` answers
 *     the result of a function below that takes `then`, which is the step after it */
#ifndef DSDN_STORAGE_S3_TASK_H
#define DSDN_STORAGE_S3_TASK_H

#include "products/storage/s3/api.h"
#include "products/storage/buckets/stream.h"

#include <sys/queue.h>

enum { TASK_REFUSED = -1, TASK_NEXT = -2, TASK_PAUSED = -3 };

enum { TASK_SHARE = 256, TASK_SHARES = 16384 };

struct task;
typedef int task_step(struct task *task);

/* What the tasks of a gateway share. */
struct tasks {
    struct s3_api_options options;
    struct s3_api_stats stats;
    TAILQ_HEAD(, task) waiting;
    uint8_t hash_key[16];
    uint16_t shares[TASK_SHARES]; /* admitted tasks, by a hash of the key's name or the path */
};
struct tasks *s3_api_tasks(struct s3_api *api);

struct task_protocol {
    /* Answers with an error.  AGAIN: the deadline has passed. */
    void (*fail)(struct task *task, int code);
    /* Frees the task's own memory and what the protocol has added to it. */
    void (*free)(struct task *task);
};

/* Sees each piece before it is stored, and may change it in place, to at most TASK_FILTER_SLACK more bytes.  It may run on a worker,
 * while no step of the task runs.  False: TASK_REFUSED. */
enum { TASK_FILTER_SLACK = 128 };
typedef bool task_filter(struct task *task, uint8_t *bytes, size_t *len);

enum task_write {
    TASK_PLAIN,
    TASK_CONDITIONAL, /* fails with EXISTS if its condition does not hold in the log */
    TASK_UNCHANGED,   /* nothing had to be written, because of transactions that may not be durable yet */
};

struct task_buffer {
    uint8_t *bytes;
    size_t len, cap;
};

/* The first member of a protocol's own struct, all zero at first. */
struct task {
    struct tasks *tasks;
    struct dsdn_request *request; /* never NULL in a step */
    const char *name;             /* of the operation, for messages */
    struct dsdn_error error;
    struct task_buffer body;    /* after task_collect; a zero byte follows it */
    struct bucket_entry stored; /* after task_receive and task_copy, as from bucket_upload_finish */
    uint32_t group;             /* of the packs that those two store into */
    unsigned status;            /* of the answer; 0: none yet */
    bool writes_more;           /* another transaction follows, and gives the answer its x-dsdn-durability */
    bool rests_on_earlier;      /* its write is useless without earlier ones, as a manifest without its blobs */
    bool written;               /* its transaction is in the spool, whatever the answer */
    /* If set, it is called once when a large write has long been on its way to the log.  It calls task_answer_early. */
    void (*keeps_alive)(struct task *task);

    /* private */
    const struct task_protocol *protocol;
    task_step *step, *then;
    uint16_t *share;
    TAILQ_ENTRY(task) link;
    uint64_t deadline_ms, serial, work, settling_ms, padded_ms, body_max, unread;
    struct dsdn_text early; /* all of an early answer so far */
    bool has_ended_early;
    bool running, waiting, wants_body, held, ended, peeking, copying, busy, fed, refused;
    enum task_write write;
    enum bucket_level level;
    bool is_part; /* of an upload, whose completion waits for it */
    struct bucket *target;
    task_filter *filter;
    struct work_item job;
    struct task_buffer working;
    struct bucket_upload *upload;
    struct bucket_download *download;
    struct dsdn_view piece; /* of the download */
};

/* The handlers of a route.  Its `begin` allocates a task and returns the result of task_begin, which may have freed it. */
bool task_begin(struct task *task, struct tasks *tasks, const struct task_protocol *protocol, struct dsdn_request *r, task_step *first);
size_t task_take(void *self, struct dsdn_request *r, const uint8_t *bytes, size_t len);
void task_end_of_body(void *self, struct dsdn_request *r);

void tasks_wake(struct tasks *tasks);

/* task_admit follows authentication.  Until it succeeds, the connection may be closed to make room for others.
 * False: TASK_SHARE tasks are admitted already, for a limited key or else for the path of a presigned URL, which may be NULL. */
bool task_admit(struct task *task, const struct s3_key *key, const char *presigned);

int task_then(struct task *task, task_step *then);
/* task_progress moves the deadline of a step that has got somewhere. */
void task_progress(struct task *task);
/* task_detach gives the request to other code.  The task is freed when its step returns. */
struct dsdn_request *task_detach(struct task *task);

/* ---- the request's body: one of these, once.  Buckets stay open until the task is freed ---- */

/* task_collect keeps the body in memory.  TOO_LARGE.  With `max` 0 it is dropped. */
int task_collect(struct task *task, size_t max, task_step *then);
/* task_peek keeps the first `len` bytes in memory, or all of a shorter body.  task_receive may follow, and begins with what is
 * left in task->body then. */
int task_peek(struct task *task, size_t len, task_step *then);
/* task_receive stores the body in the bucket's packs.  `expected` may be BUCKET_SIZE_UNKNOWN, and `filter` NULL. */
int task_receive(struct task *task, struct bucket *bucket, uint64_t expected, task_filter *filter, task_step *then);

/* ---- objects ---- */

/* task_download opens a range of an entry, which stays valid, and waits for its first bytes.  One of the next two follows. */
int task_download(struct task *task, struct bucket *bucket, const struct bucket_entry *entry, uint64_t offset, uint64_t len, task_step *then);
/* task_send answers with it. */
int task_send(struct task *task, unsigned status);
/* task_copy stores it in a bucket's packs.  The request's body has been dropped before. */
int task_copy(struct task *task, struct bucket *bucket, task_filter *filter, task_step *then);

/* ---- writes ---- */

/* task_write is bucket_write followed by task_settle. */
int task_write(struct task *task, struct bucket *bucket, const struct bucket_change *changes, uint32_t cnt, task_step *then);
/* task_edit is the same for versions_edit. */
struct version_edit;
int task_edit(struct task *task, struct bucket *bucket, struct version_edit *edits, uint32_t cnt, task_step *then);
/* task_settle waits until the transaction is as durable as the options ask, and adds x-dsdn-durability to the answer.
 * LOCKED: another writer has taken the bucket over. */
int task_settle(struct task *task, struct bucket *bucket, uint64_t serial, enum task_write write, task_step *then);

/* ---- answers: they return 0 ---- */

int task_answer(struct task *task, unsigned status, const char *type, const void *bytes, size_t len);
/* task_answer_head answers HEAD, or with 304 any request.  `len` is that of the body that is left out. */
int task_answer_head(struct task *task, unsigned status, uint64_t len);

/* ---- an answer that begins while the task waits; task->status is then set ---- */

void task_answer_early(struct task *task, const char *type, const char *prefix);
int task_end_early(struct task *task, const char *rest, size_t len);

/* ---- between the files of tasks ---- */

void task_pad_early(struct task *task);
void task_run(struct task *task);

#endif

/* task.h: the slow work of the playground.  Each task is a child process with its own process group, so that it can be ended at once,
 * together with the compilers that it has started.  What it writes to a pipe is the body of the HTTP response. */
#ifndef DSDN_COMPUTE_CLIENT_PLAYGROUND_TASK_H
#define DSDN_COMPUTE_CLIENT_PLAYGROUND_TASK_H

#include "products/compute/client/playground/languages.h"
#include "products/compute/client/playground/playground.h"

#include <sys/types.h>

enum { TASK_TEXT_MAX = 256 << 10 /* bytes of the source, and of the input */, TASK_ARGUMENTS_MAX = 64 };

struct task_program {
    const struct language *language;
    const char *source, *input;
    const char *arguments[TASK_ARGUMENTS_MAX];
    size_t argument_cnt;
};

struct task {
    pid_t pid; /* 0: none */
    int output; /* does not block */
    bool exports_log;
};

/* task_start builds and runs a program.  The output is one JSON object per line, with one of these members: `stage`,
 * `compiler` (a line of its messages), and at the end `error`, or `result` and then `workload`, which has the cost.
 * If `program` is NULL, the output is an archive of the log. */
int task_start(struct task *task, const struct playground_options *options, const struct task_program *program, struct dsdn_error *error);

/* task_end kills what is left of a task, if there is one.  False: its output is not usable, because it had
 * exited with a failure or was an export that did not finish. */
bool task_end(struct task *task);

#endif

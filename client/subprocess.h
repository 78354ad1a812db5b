/* subprocess.h: runs another program without a shell, and collects what it prints. */
#ifndef DSDN_CLIENT_SUBPROCESS_H
#define DSDN_CLIENT_SUBPROCESS_H

#include "client/dsdn.h"
#include "log/json.h"

#include <sys/types.h>

struct subprocess {
    const char *const *arguments;   /* the first is looked up in PATH; ends with NULL */
    const char *const *environment; /* NAME=VALUE, over the process's own; NULL, or ends with NULL */
    const char *folder;
    struct dsdn_text *output;   /* receives standard output; NULL: `messages` does */
    struct dsdn_text *messages; /* receives standard error */
    /* Optional.  It is called after each read and at least ten times a second.  An error stops the program.
     */
    int (*watch)(void *self, pid_t pid, struct dsdn_error *error);
    void *self;
    /* `watch` answers the program's requests.  It is called without a pause, and the program, which cannot end in order
     * without it, is stopped by SIGKILL. */
    bool is_served;
};

/* *status is that of waitpid.  NOT_FOUND: the program is not installed.  INTERRUPTED: the user cancelled. */
int subprocess_run(const struct dsdn_options *o, const struct subprocess *tool, int *status,
                   struct dsdn_error *error);

/* Makes a notice of each line of `messages`, which it overwrites.  NULL is allowed. */
void subprocess_pass_on(const struct dsdn_options *o, enum dsdn_notice_level level, char *messages);

#endif

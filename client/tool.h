/* tool.h: runs a compiler or another tool in a project's folder, without a shell. */
#ifndef DSDN_CLIENT_TOOL_H
#define DSDN_CLIENT_TOOL_H

#include "client/agent.h"

struct tool {
    const char *const *arguments;   /* the first is looked up in PATH; ends with NULL */
    const char *const *environment; /* NAME=VALUE, in place of the process's own; ends with NULL.  May be NULL */
    const char *title;              /* for project_run_tool, such as "go build" */
    const char *package;            /* named if the tool is missing */
    struct dsdn_text *output;       /* receives standard output; NULL: it is treated like standard error */
    bool silent;                    /* standard error is dropped */
};

/* tool_run passes the tool's messages on as notices: warnings if it fails.  NOT_FOUND: it is not installed.  USAGE: it has failed. */
int tool_run(const struct dsdn *client, const char *dir, const struct tool *tool, struct dsdn_error *error);

/* A directory under $TMPDIR that only the user can enter.  scratch_remove accepts "". */
int scratch_make(char path[AGENT_PATH_LEN], struct dsdn_error *error);
void scratch_remove(const char *path);

#endif

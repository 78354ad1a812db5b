#include "client/tool.h"

#include "client/subprocess.h"
#include "log/store/system/remove_tree.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/wait.h>

enum { MESSAGES_MAX = 64 << 10 };

static int judge(const struct tool *tool, int status, struct dsdn_error *error)
{
    if (WIFSIGNALED(status)) return dsdn_fail(error, DSDN_E_IO, "the build failed: %s was killed by signal %d", *tool->arguments, WTERMSIG(status));
    if (!WEXITSTATUS(status)) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_USAGE, "the build failed: %s exited with status %d", *tool->arguments, WEXITSTATUS(status));
}

int tool_run(const struct dsdn *client, const char *dir, const struct tool *tool, struct dsdn_error *error)
{
    struct dsdn_text said;
    const struct subprocess process = {
        .arguments = tool->arguments, .environment = tool->environment, .folder = dir, .output = tool->output, .messages = &said};
    int status = 0;
    dsdn_text_init(&said, MESSAGES_MAX, 0);
    int rc = subprocess_run(&client->options, &process, &status, error);
    if (rc == DSDN_E_NOT_FOUND)
        rc = dsdn_fail(error, rc, "this project is built with %.200s, which is not installed; install %s", *tool->arguments, tool->package);
    if (rc == DSDN_E_INTERRUPTED) rc = dsdn_fail(error, rc, "stopped; nothing was deployed");
    if (!rc) rc = judge(tool, status, error);
    if (!tool->silent) subprocess_pass_on(&client->options, rc ? DSDN_NOTICE_WARNING : DSDN_NOTICE_INFO, said.bytes);
    dsdn_text_free(&said);
    return rc;
}

/* ---- scratch directories ---- */

int scratch_make(char path[AGENT_PATH_LEN], struct dsdn_error *error)
{
    const char *parent = getenv("TMPDIR");
    int rc = client_path(parent && *parent == '/' ? parent : "/tmp", "dsdn-deploy-XXXXXX", path, error);
    if (!rc && !mkdtemp(path)) rc = dsdn_fail_errno(error, errno, "creating %.200s", path);
    if (rc) *path = 0;
    return rc;
}

void scratch_remove(const char *path)
{
    (void)dsdn_remove_tree(path, NULL);
}

/* Runs the tools that build layers, and turns their failures into messages. */
#include "products/compute/client/images/build.h"
#include "log/typed.h"

#include <stdlib.h>
#include <sys/wait.h>
#include <unistd.h>

enum { MESSAGES_MAX = 4 << 20, SHOWN_BYTES_MAX = 4 << 10 };

static const char *package_of(const char *program)
{
    static const char *const packages[][2] = {
        {"mkfs.erofs", "erofs-utils"}, {"apt-get", "apt"}, {"dpkg-deb", "dpkg"}, {"unshare", "util-linux"},
        {"flock", "util-linux"},       {"node", "nodejs"}, {"ldd", "libc-bin"},  {"env", "coreutils"}};
    for (size_t i = 0; i < sizeof packages / sizeof *packages; i++)
        if (strcmp(program, packages[i][0]) == 0) return packages[i][1];
    return program;
}

bool build_has_tool(const char *program)
{
    const char *folders = getenv("PATH");
    for (const char *at = folders ? folders : "/bin:/usr/bin"; *at; at += strspn(at, ":")) {
        char path[PATH_MAX];
        const int len = (int)strcspn(at, ":");
        if (snprintf(path, sizeof path, "%.*s/%s", len, at, program) < PATH_MAX && access(path, X_OK) == 0)
            return true;
        at += len;
    }
    return false;
}

int build_needs(const char *const *programs, struct dsdn_error *error)
{
    char packages[128] = "";
    const char *first = NULL;
    for (; *programs; programs++) {
        if (build_has_tool(*programs)) continue;
        const size_t len = strlen(packages);
        (void)snprintf(packages + len, sizeof packages - len, " %s", package_of(*programs));
        if (!first) first = *programs;
    }
    return first ? dsdn_fail(error, DSDN_E_NOT_FOUND, "%s is not installed; on Debian, run `apt install%s`",
                             first, packages)
                 : DSDN_OK;
}

/* Removes the decoration of the loggers of skopeo and umoci. */
static const char *undecorated(char *line)
{
    static const char skopeo[] = " msg=\"", umoci[] = "\u2a2f ";
    line += strspn(line, " ");
    if (strncmp(line, umoci, strlen(umoci)) == 0) return line + strlen(umoci);
    const char *from = strncmp(line, "time=", strlen("time=")) == 0 ? strstr(line, skopeo) : NULL;
    if (!from) return line;
    char *to = line;
    for (from += strlen(skopeo); *from && *from != '"'; from++) {
        if (*from == '\\' && from[1]) from++;
        *to++ = *from;
    }
    *to = 0;
    return line;
}

/* npm ends with the path of its log, and not with the cause. */
static void drop_log_notice(struct dsdn_text *said)
{
    const char *notice = said->len ? strstr(said->bytes, "A complete log of this run") : NULL;
    const char *end = notice ? memrchr(said->bytes, '\n', (size_t)(notice - said->bytes)) : NULL;
    if (!end) return;
    said->len = (size_t)(end - said->bytes);
    said->bytes[said->len] = 0;
}

/* The last line goes into the error, and those before it become warnings. */
static int report(const struct image_builder *b, const struct build_step *step, struct dsdn_text *said,
                  int status, struct dsdn_error *error)
{
    const char *program = *step->process.arguments;
    if (WIFSIGNALED(status))
        return dsdn_fail(error, DSDN_E_IO, "%s: %s was killed by signal %d", step->failure, program,
                         WTERMSIG(status));
    drop_log_notice(said);
    while (said->len && strchr("\n\r ", said->bytes[said->len - 1])) said->bytes[--said->len] = 0;
    if (!said->len)
        return dsdn_fail(error, DSDN_E_IO, "%s: %s exited with status %d", step->failure, program,
                         WEXITSTATUS(status));

    const int code = strcasestr(said->bytes, "no space left on device") ? DSDN_E_NO_SPACE
                     : step->code                                       ? step->code
                                                                        : DSDN_E_IO;
    char *shown = said->bytes + (said->len > SHOWN_BYTES_MAX ? said->len - SHOWN_BYTES_MAX : 0),
         *end = strrchr(shown, '\n');
    if (end) {
        *end = 0;
        subprocess_pass_on(b->options, DSDN_NOTICE_WARNING, shown);
    }
    const char *last = undecorated(end ? end + 1 : shown);
    if (strlen(step->failure) + strlen(": ") + strlen(last) >= sizeof error->message)
        client_notice(b->options, DSDN_NOTICE_WARNING, "%s", last);
    (void)dsdn_fail(error, code, "%s: %s", step->failure, last);
    if (error) error->message[dsdn_shown(error->message, strlen(error->message))] = 0;
    return code;
}

int build_run(const struct image_builder *b, const struct build_step *step, struct dsdn_error *error)
{
    struct dsdn_text own;
    struct subprocess process = step->process;
    int status = 0;
    dsdn_text_init(&own, MESSAGES_MAX, 0);
    if (!process.messages) process.messages = &own;
    int rc = build_needs(WORDS(*process.arguments), error);
    if (!rc) rc = subprocess_run(b->options, &process, &status, error);
    if (!rc && status) rc = report(b, step, process.messages, status, error);
    if (!rc && process.output) rc = dsdn_text_status(process.output, error);
    if (!rc && step->warns) subprocess_pass_on(b->options, DSDN_NOTICE_WARNING, process.messages->bytes);
    dsdn_text_free(&own);
    return rc;
}

/* procfile.c: reads the lines NAME: COMMAND of a Procfile. */
#include "products/compute/client/deploy/project.h"

#include "log/lines.h"

#include <ctype.h>
#include <stdlib.h>

#define BLANKS " \t"

/* Platforms start other processes only on request, so a Procfile also lists commands such as `reset`, which
 * must never run unasked. */
static bool is_worker(const char *name)
{
    static const char *const words[] = {"work", "clock", "celery",   "beat", "sched",
                                        "cron", "queue", "consumer", "bot",  NULL};
    const char *const *word = words;
    while (*word && !strcasestr(name, *word)) word++;
    return *word != NULL;
}

/* The image has no environment to activate, and none of these tools. */
static void drop_runners(char *command)
{
    static const char *const runners[] = {"uv run ", "poetry run ", "pipenv run ", "pdm run ", NULL};
    for (const char *const *runner = runners; *runner; runner++)
        for (char *at = command; (at = strstr(at, *runner));) {
            char *rest = at + strlen(*runner);
            while (strncmp(rest, "--", 2) == 0) rest += strcspn(rest, BLANKS), rest += strspn(rest, BLANKS);
            if (at > command && !strchr(BLANKS ";&(", at[-1]))
                at++;
            else
                memmove(at, rest, strlen(rest) + 1);
        }
}

/* Returns why the line has no effect, or NULL. */
static const char *read_line(const struct dsdn *a, char *line, struct procfile *file)
{
    size_t len = 0;
    while (isalnum((unsigned char)line[len]) || line[len] == '_' || line[len] == '-') len++;
    char *command = line + len + strspn(line + len, BLANKS);
    if (!len || *command++ != ':' || !*(command += strspn(command, BLANKS)))
        return TR(a, "it does not have the form NAME: COMMAND");
    line[len] = 0;
    drop_runners(command);
    const char **single = strcasecmp(line, "web") == 0       ? &file->web
                          : strcasecmp(line, "release") == 0 ? &file->release
                                                             : NULL;
    if (single && *single)
        agent_warn(a, TR(a, "warning: the Procfile has several lines for %s, of which the last counts"),
                   line);
    if (single)
        *single = command;
    else if (is_worker(line))
        word_list_add(&file->workers, "%s", command);
    else
        return TR(a, "its name is not that of a worker; `workers` in dsdn.yaml keeps a command running");
    return NULL;
}

int procfile_read(struct project *p, struct procfile *file, struct dsdn_error *error)
{
    const struct dsdn *a = p->client;
    const struct source *source = sources_find(&p->sources, "Procfile");
    uint8_t *bytes = NULL;
    if (!source) return DSDN_OK;
    int rc = sources_read(&p->sources, source, INTENT_TEXT_MAX, &bytes, error);
    if (!rc && (rc = dsdn_lines_decode(bytes, (size_t)source->size, &file->text, error)))
        dsdn_error_at(error, source->name, DSDN_NO_OFFSET);
    free(bytes);
    for (char *rest = rc ? NULL : file->text; rest;) {
        char *line = strsep(&rest, "\r\n");
        line += strspn(line, BLANKS);
        const char *why = *line && *line != '#' ? read_line(a, line, file) : NULL;
        if (why) agent_warn(a, TR(a, "warning: the line `%.40s` of the Procfile is ignored: %s"), line, why);
    }
    return !rc && file->workers.failed ? folder_no_memory(error) : rc;
}

static bool needs_queue(const char *command)
{
    static const char *const tools[] = {"rq worker", "rqworker", "celery ", "dramatiq", "sidekiq", NULL};
    const char *const *tool = tools;
    while (*tool && !strstr(command, *tool)) tool++;
    return *tool != NULL;
}

/* Where Procfiles come from, a worker that fails does not keep the server from being deployed.  The loop
 * therefore hides its end from the node, which would refuse the version. */
int procfile_add_worker(struct project *p, const char *command, struct dsdn_error *error)
{
    const struct dsdn *a = p->client;
    struct dsdn_text line;
    if (needs_queue(command) && !settings_text(&p->settings, SETTING_OUTBOUND)) {
        agent_warn(
            a,
            TR(a,
               "warning: `%s` of the Procfile is not run, because no queue server can be reached; name its host in `outbound`"),
            command);
        return DSDN_OK;
    }
    agent_info(a, TR(a, "a worker of the Procfile: %s"), command);
    dsdn_text_init(&line, INTENT_TEXT_MAX, 0);
    dsdn_text_format(&line, "trap exit TERM; while :; do sh -c '");
    for (const char *at = command; *at; at++)
        dsdn_text_put(&line, *at == '\'' ? "'\\''" : at, *at == '\'' ? strlen("'\\''") : 1);
    dsdn_text_format(&line, "'; echo \"dsdn: a worker exited with status $?\"; sleep 10; done");
    int rc = dsdn_text_status(&line, error);
    if (!rc) rc = settings_add(&p->settings, SETTING_WORKERS, line.bytes, error);
    dsdn_text_free(&line);
    return rc;
}

void procfile_free(struct procfile *file)
{
    free(file->text);
    word_list_free(&file->workers);
}

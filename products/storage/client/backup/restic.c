/* restic.c: runs restic, and serves its requests meanwhile. */
#include "products/storage/client/backup/restic.h"

#include "products/storage/client/folders/private.h"
#include "client/subprocess.h"
#include "log/private_dir.h"

#include <errno.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/wait.h>

enum { OUTPUT_MAX = 16 << 20, FUNDING_STEP = 16 << 20, QUOTED_MAX = 200, WARNINGS_MAX = 20 };

int restic_check_installed(const struct restic_host *host, struct dsdn_error *error)
{
    struct dsdn_text said;
    const struct subprocess tool = {
        .arguments = (const char *[]){"restic", "version", NULL}, .folder = "/", .messages = &said};
    int status = 0;
    dsdn_text_init(&said, OUTPUT_MAX, 0);
    int rc = subprocess_run(host->client, &tool, &status, error);
    dsdn_text_free(&said);
    if (rc != DSDN_E_NOT_FOUND && (rc || !status)) return rc;
    return dsdn_fail(error, DSDN_E_NOT_FOUND,
                     "this backup needs restic, which %s; install the package restic",
                     rc ? "is not in PATH" : "does not start");
}

void restic_add_password(const struct dsdn_sign_key *key, const char *bucket, struct word_list *variables)
{
    char subject[2 * BUCKET_NAME_MAX], hex[65];
    uint8_t hash[32];
    (void)snprintf(subject, sizeof subject, "DSDN-restic-v1%s", bucket);
    crypto_generichash(hash, sizeof hash, (const uint8_t *)subject, strlen(subject), key->secret,
                       crypto_sign_SEEDBYTES);
    dsdn_hex_encode(hash, sizeof hash, hex);
    word_list_add(variables, "RESTIC_PASSWORD=%s", hex);
}

static int make_dir(struct restic *r, struct dsdn_error *error)
{
    char home[PATH_MAX], id[17];
    if (!realpath(r->f->home, home)) return dsdn_fail_errno(error, errno, "opening %s", r->f->home);
    dsdn_hex_encode(r->top->id.head + sizeof r->top->id.head - sizeof id / 2, sizeof id / 2, id);
    if (snprintf(r->dir, sizeof r->dir, "%s/restic-%s", home, id) >= (int)sizeof r->dir)
        return dsdn_fail(error, DSDN_E_USAGE, "the path of the home is too long");
    return dsdn_private_dir_make(r->dir, error);
}

int restic_open(struct restic *r, bool writes, struct dsdn_error *error)
{
    /* These would take precedence, if the user has set them for another repository. */
    static const char *const cleared[] = {
        "RESTIC_REPOSITORY_FILE=",     "RESTIC_PASSWORD_FILE=", "RESTIC_PASSWORD_COMMAND=",
        "RESTIC_AWS_ASSUME_ROLE_ARN=", "AWS_SESSION_TOKEN=",    NULL};
    dsdn_text_init(&r->output, OUTPUT_MAX, 0);
    dsdn_text_init(&r->messages, OUTPUT_MAX, 0);
    r->writes = writes;
    int rc = writes ? make_dir(r, error) : DSDN_OK;
    if (!rc) rc = r->host->open(r->host->self, r->top->bucket, writes, &r->variables, error);
    r->is_open = !rc;
    restic_add_password(r->f->key, r->top->name, &r->variables);
    word_list_extend(&r->variables, cleared);
    if (writes) word_list_add(&r->variables, "RESTIC_CACHE_DIR=%s/cache", r->dir);
    return rc || !r->variables.failed ? rc : backup_no_memory(error);
}

void restic_close(struct restic *r)
{
    if (r->is_open) r->host->close(r->host->self);
    r->is_open = false;
    word_list_free(&r->variables);
    dsdn_text_free(&r->output);
    dsdn_text_free(&r->messages);
}

/* Nobody knows beforehand how much restic will add. */
static int fund_ahead(struct restic *r, uint64_t received, struct dsdn_error *error)
{
    const struct folder_host *host = &r->f->host;
    r->f->totals.bytes = received;
    if (received + FUNDING_STEP <= r->paid_bytes) return DSDN_OK;
    uint64_t step = UINT64_C(2) * FUNDING_STEP + received / 4;
    r->paid_bytes = received + step;
    return host->fund(host->self, step, 1, bucket_settings(r->top->bucket), error);
}

static int drain(struct restic *r, struct dsdn_error *error)
{
    int rc = r->drain.take(r->drain.self, &r->output, error);
    r->undrained_len = r->output.len;
    return rc;
}

/* A turn may pause, so it comes only when no output is waiting. */
static int serve(void *self, pid_t pid, struct dsdn_error *error)
{
    struct restic *r = self;
    uint64_t received = 0;
    if (r->drain.take && r->output.len > r->undrained_len) return drain(r, error);
    int rc = r->host->turn(r->host->self, &received, error);
    if (!rc && r->writes) rc = fund_ahead(r, received, error);
    (void)pid;
    return rc;
}

/* restic's last words say why it has failed. */
static int fail_command(const struct restic *r, const char *command, struct dsdn_error *error)
{
    const char *said = r->messages.len ? r->messages.bytes : "", *fatal = strstr(said, "Fatal: ");
    if (fatal) said = fatal;
    size_t len = strcspn(said, "\n");
    return dsdn_fail(error, DSDN_E_IO, "`restic %s` has failed with status %d: %.*s", command, r->status,
                     len < QUOTED_MAX ? (int)len : QUOTED_MAX, said);
}

int restic_run_silently(struct restic *r, const char *folder, const char *const *arguments,
                        struct dsdn_error *error)
{
    enum { SIGNALLED = 128 };
    struct word_list words = {0};
    word_list_extend(&words, (const char *[]){"restic", "--quiet", NULL});
    if (!r->writes) word_list_extend(&words, (const char *[]){"--no-lock", "--no-cache", NULL});
    word_list_extend(&words, arguments);
    r->undrained_len = 0;
    dsdn_text_clear(&r->output);
    dsdn_text_clear(&r->messages);
    const struct subprocess tool = {.arguments = (const char *const *)words.items,
                                    .environment = (const char *const *)r->variables.items,
                                    .folder = folder,
                                    .output = &r->output,
                                    .messages = &r->messages,
                                    .watch = serve,
                                    .self = r,
                                    .is_served = true};
    int status = 0,
        rc = words.failed ? backup_no_memory(error) : subprocess_run(r->host->client, &tool, &status, error);
    word_list_free(&words);
    r->f->stopped |= rc != DSDN_OK;
    r->status = WIFSIGNALED(status) ? SIGNALLED + WTERMSIG(status) : WEXITSTATUS(status);
    return rc || !r->status ? rc : fail_command(r, *arguments, error);
}

static void pass_on_warnings(struct restic *r)
{
    size_t cnt = 0;
    for (char *rest = r->messages.len ? r->messages.bytes : NULL, *line; (line = strsep(&rest, "\n"));) {
        if (r->routine && strncmp(line, r->routine, strlen(r->routine)) == 0) continue;
        if (*line && cnt++ < WARNINGS_MAX) folder_warn(r->f, "restic", "%s", line);
    }
    if (cnt > WARNINGS_MAX) folder_warn(r->f, "restic", "it has printed %zu more lines", cnt - WARNINGS_MAX);
}

int restic_run(struct restic *r, const char *folder, const char *const *arguments, struct dsdn_error *error)
{
    int rc = restic_run_silently(r, folder, arguments, error);
    if (rc) return rc;
    pass_on_warnings(r);
    if (!r->output.failed) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_MALFORMED, "the output of `restic %s` is too long to read", *arguments);
}

/* In a file, restic also trims white space and expands variables. */
void restic_put_literal(struct dsdn_text *t, const char *text, bool in_file)
{
    for (; *text; text++) {
        if (in_file && *text == '\n')
            dsdn_text_format(t, "[\t-\v]");
        else if (in_file && *text == '$')
            dsdn_text_format(t, "$$");
        else if ((uint8_t)*text <= ' ')
            dsdn_text_format(t, "[%c]", *text);
        else
            dsdn_text_format(t, "%s%c", strchr("*?[]\\", *text) ? "\\" : "", *text);
    }
}

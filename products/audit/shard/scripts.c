/* scripts.c: the job descriptions in a plan's directory.  Paths are quoted for each engine, and no secret is written. */
#include "products/audit/shard/shard.h"
#include "products/audit/tell/members.h"

#include <unistd.h>

#define SECRET_NAME   "dsdn-shard"
#define SECRET_FOLDER "/run/secrets/" SECRET_NAME

static int write_file(const struct plan *plan, const char *name, struct dsdn_text *t, struct dsdn_error *error)
{
    int rc = dsdn_text_status(t, error);
    if (!rc) rc = dsdn_io_write_file(&dsdn_io_system, DSDN_FILE_IN(plan->dir, name), t->bytes, t->len, error);
    dsdn_text_free(t);
    return rc;
}

static void put_shell_word(struct dsdn_text *t, const char *word)
{
    dsdn_text_put(t, "'", 1);
    for (const char *c = word; *c; c++) dsdn_text_put(t, *c == '\'' ? "'\\''" : c, *c == '\'' ? 4 : 1);
    dsdn_text_put(t, "'", 1);
}

/* sbatch stops reading directives at the first command, so a line break in the path cannot add one. */
static int write_slurm(const struct plan *plan, struct dsdn_error *error)
{
    struct dsdn_text text, *t = &text;
    dsdn_text_init(t, SHARD_FILE_MAX, 0);
    dsdn_text_format(t,
                     "#!/bin/sh\n#SBATCH --job-name=dsdn-shard\n#SBATCH --array=0-%u\n#SBATCH --requeue\n"
                     "# Usage: sbatch slurm.sh %s[options of `dsdn-replay shard run`]\n"
                     "exec dsdn-replay shard run ",
                     plan->task_cnt - 1, plan->needs_reading_key ? "--reading-key FILE " : "");
    put_shell_word(t, plan->dir);
    dsdn_text_format(t, " \"$SLURM_ARRAY_TASK_ID\" --jobs \"${SLURM_CPUS_PER_TASK:-1}\"");
    if (plan->module) {
        dsdn_text_format(t, " --catalogue ");
        put_shell_word(t, plan->module);
    }
    dsdn_text_format(t, " \"$@\"\n");
    return write_file(plan, "slurm.sh", t, error);
}

static void open_member(struct dsdn_text *t, const char *key, char bracket)
{
    dsdn_text_key(t, key);
    dsdn_text_open(t, bracket);
}

static void put_secret(struct dsdn_text *t, const char *variable, const char *key, bool optional)
{
    dsdn_text_open(t, '{');
    dsdn_text_member_string(t, "name", variable);
    open_member(t, "valueFrom", '{');
    open_member(t, "secretKeyRef", '{');
    dsdn_text_member_string(t, "name", SECRET_NAME);
    dsdn_text_member_string(t, "key", key);
    if (optional) member_bool(t, "optional", true);
    for (int i = 0; i < 3; i++) dsdn_text_close(t, '}');
}

/* Kubernetes expands $(NAME) in a command, and turns $$ into $. */
static void put_path(struct dsdn_text *t, const char *path)
{
    char escaped[2 * SHARD_PATH], *end = escaped;
    for (const char *c = path; *c; *end++ = *c++)
        if (*c == '$') *end++ = '$';
    *end = 0;
    dsdn_text_string(t, escaped);
}

static void put_command(struct dsdn_text *t, const struct plan *plan)
{
    static const char *const program[] = {"dsdn-replay", "shard", "run"};
    open_member(t, "command", '[');
    for (size_t i = 0; i < sizeof program / sizeof *program; i++) dsdn_text_string(t, program[i]);
    put_path(t, plan->dir);
    dsdn_text_string(t, "$(JOB_COMPLETION_INDEX)");
    if (!plan->source) {
        dsdn_text_string(t, "--source");
        dsdn_text_string(t, "$(SOURCE)");
    }
    if (plan->module) {
        dsdn_text_string(t, "--catalogue");
        put_path(t, plan->module);
    }
    if (plan->needs_reading_key) {
        dsdn_text_string(t, "--reading-key");
        dsdn_text_string(t, SECRET_FOLDER "/reading-key");
    }
    dsdn_text_close(t, ']');
    if (plan->mode != SHARD_HEIGHTS && plan->source) return;
    open_member(t, "env", '[');
    put_secret(t, "DA_AUTH_TOKEN", "token", true);
    if (!plan->source) put_secret(t, "SOURCE", "source", false);
    dsdn_text_close(t, ']');
}

static void put_volume(struct dsdn_text *t, const char *name, const char *path, bool mount, bool writable)
{
    dsdn_text_open(t, '{');
    dsdn_text_member_string(t, "name", name);
    if (mount) {
        dsdn_text_member_string(t, "mountPath", path);
        if (!writable) member_bool(t, "readOnly", true);
    } else {
        open_member(t, "hostPath", '{');
        dsdn_text_member_string(t, "path", path);
        dsdn_text_member_string(t, "type", "Directory");
        dsdn_text_close(t, '}');
    }
    dsdn_text_close(t, '}');
}

static void put_secret_volume(struct dsdn_text *t, bool mount)
{
    dsdn_text_open(t, '{');
    dsdn_text_member_string(t, "name", "secret");
    if (mount) {
        dsdn_text_member_string(t, "mountPath", SECRET_FOLDER);
        member_bool(t, "readOnly", true);
    } else {
        open_member(t, "secret", '{');
        dsdn_text_member_string(t, "secretName", SECRET_NAME);
        dsdn_text_close(t, '}');
    }
    dsdn_text_close(t, '}');
}

static void put_volumes(struct dsdn_text *t, const struct plan *plan, const char *const *shared, bool mounts)
{
    open_member(t, mounts ? "volumeMounts" : "volumes", '[');
    put_volume(t, "plan", plan->dir, mounts, true);
    if (plan->needs_reading_key) put_secret_volume(t, mounts);
    for (int i = 0; shared[i]; i++) {
        char name[24];
        bool known = strcmp(shared[i], plan->dir) == 0;
        for (int k = 0; k < i; k++) known |= strcmp(shared[i], shared[k]) == 0;
        snprintf(name, sizeof name, "input-%d", i);
        if (!known) put_volume(t, name, shared[i], mounts, false);
    }
    dsdn_text_close(t, ']');
}

static int write_kubernetes(const struct plan *plan, const char *const *shared, struct dsdn_error *error)
{
    struct dsdn_text text, *t = &text;
    dsdn_text_init(t, SHARD_FILE_MAX, 2);
    dsdn_text_open(t, '{');
    dsdn_text_member_string(t, "apiVersion", "batch/v1");
    dsdn_text_member_string(t, "kind", "Job");
    open_member(t, "metadata", '{');
    dsdn_text_member_string(t, "name", "dsdn-shard");
    dsdn_text_close(t, '}');
    open_member(t, "spec", '{');
    dsdn_text_member_string(t, "completionMode", "Indexed");
    dsdn_text_member_u64(t, "completions", plan->task_cnt);
    dsdn_text_member_u64(t, "parallelism", plan->task_cnt);
    dsdn_text_member_u64(t, "backoffLimitPerIndex", 3); /* a failing task does not stop the others */
    open_member(t, "template", '{');
    open_member(t, "spec", '{');
    dsdn_text_member_string(t, "restartPolicy", "Never");
    open_member(t, "securityContext", '{');
    dsdn_text_member_u64(t, "runAsUser", geteuid());
    dsdn_text_member_u64(t, "runAsGroup", getegid());
    dsdn_text_close(t, '}');
    open_member(t, "containers", '[');
    dsdn_text_open(t, '{');
    dsdn_text_member_string(t, "name", "task");
    dsdn_text_member_string(t, "image", "localhost/dsdn:" DSDN_VERSION); /* a name that no public registry can serve */
    put_command(t, plan);
    put_volumes(t, plan, shared, true);
    dsdn_text_close(t, '}');
    dsdn_text_close(t, ']');
    put_volumes(t, plan, shared, false);
    for (int i = 0; i < 4; i++) dsdn_text_close(t, '}');
    dsdn_text_line(t);
    return write_file(plan, "kubernetes.json", t, error);
}

int scripts_write(const struct plan *plan, const char *const *shared, struct dsdn_error *error)
{
    int rc = write_slurm(plan, error);
    return rc ? rc : write_kubernetes(plan, shared, error);
}

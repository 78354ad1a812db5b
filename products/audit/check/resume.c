/* resume.c: the snapshot that an interrupted run leaves for --resume. */
#include "products/audit/check/run.h"
#include "products/audit/saved/files/snapshot.h"
#include "net/clock.h"

#include <errno.h>
#include <sys/stat.h>
#include <unistd.h>

struct location {
    char dir[INPUT_DIR_MAX + 16];
    struct snapshot_files files;
};

/* False: the run has no directory that outlives it. */
static bool locate(const struct run *run, struct location *at)
{
    const char *state = run->options->state;
    if (state && strlen(state) < INPUT_DIR_MAX)
        (void)snprintf(at->dir, sizeof at->dir, "%s", state);
    else if (!state && run->input.kind == INPUT_LOG && !run->input.temporary)
        (void)snprintf(at->dir, sizeof at->dir, "%s/progress", run->input.dir);
    else
        return false;
    snapshot_name(&at->files, at->dir, "progress");
    return true;
}

int resume_save(struct run *run, struct dsdn_error *error)
{
    const struct rules rules = run_rules(run, &run->input.genesis, run->input.catalogue);
    struct range past = {.done = run->done,
                         .unverified = run->session.unverified,
                         .milliseconds = clock_ticks() - run->begun + run->seconds_before_ms,
                         .before = run->before.list,
                         .before_cnt = run->before.cnt};
    struct location at;
    if (!run->started || !run->in_span || !audited_batches(&run->done) || run->options->repeat > 1 ||
        !locate(run, &at))
        return DSDN_OK;
    if (mkdir(at.dir, 0777) != 0 && errno != EEXIST) {
        int rc = dsdn_fail_errno(error, errno, "cannot create the directory for saved progress");
        return dsdn_error_at(error, at.dir, DSDN_NO_OFFSET), rc;
    }
    int rc = snapshot_write(&past, &rules, run->session.engine, &at.files, error);
    run->saved = !rc;
    if (!rc) options_resume(run->options, run->resume, sizeof run->resume);
    return rc;
}

/* The run starts anew if the interrupted one has saved only its follower, or was of another release. */
static bool starts_anew(const struct run *run, int rc)
{
    const struct audit_options *o = run->options;
    if (rc == DSDN_E_FORMAT)
        (void)fprintf(
            o->err,
            "dsdn-replay: warning: another release saved the progress, and may have checked less; starting again%s\n",
            o->events_out ? ", so --events-out repeats its lines" : "");
    /* A run that was interrupted while it copied a pipe had nothing to save. */
    return rc == DSDN_E_FORMAT ||
           (rc == DSDN_E_NOT_FOUND && (run->input.continued || run->input.spooled.self));
}

int resume_load(struct run *run, struct range *past, struct dsdn_error *error)
{
    struct input *in = &run->input;
    const struct rules rules = run_rules(run, &in->genesis, in->catalogue);
    struct dsdn_error why = DSDN_ERROR_INIT;
    struct location at;
    if (!locate(run, &at))
        return dsdn_fail(error, DSDN_E_USAGE, "--resume requires the --state DIR of the interrupted run");
    input_drop_followed(in);
    const int rc = snapshot_restore(past, &rules, &at.files, in->source, &why);
    if (rc) return starts_anew(run, rc) ? DSDN_OK : (*error = why, rc);
    if (past->done.next > run->end)
        return dsdn_fail_at(error, DSDN_E_USAGE, at.files.json, DSDN_NO_OFFSET,
                            "the interrupted run had passed --to; start again without --resume");
    run->seconds_before_ms = past->milliseconds;
    return DSDN_OK;
}

void resume_forget(const struct run *run)
{
    struct location at;
    if (!locate(run, &at)) return;
    snapshot_remove(&at.files);
    (void)rmdir(at.dir); /* if nothing else is in it */
}

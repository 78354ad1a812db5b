/* resume.c: the snapshot that an interrupted run leaves for --resume. */
#include "audit/saved/file.h"
#include "audit/saved/snapshot.h"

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
    const struct rules rules = {&run->input.genesis, run->input.catalogue};
    struct location at;
    if (!run->started || !run->in_span || !audited_batches(&run->done) || run->options->repeat > 1 ||
        !locate(run, &at))
        return DSDN_OK;
    if (mkdir(at.dir, 0777) != 0 && errno != EEXIST) {
        int rc = dsdn_fail_errno(error, errno, "cannot create the directory for saved progress");
        return dsdn_error_at(error, at.dir, DSDN_NO_OFFSET), rc;
    }
    int rc = snapshot_write(run, &rules, run->session.engine, &at.files, error);
    run->saved = !rc;
    if (!rc) options_resume(run->options, run->resume, sizeof run->resume);
    return rc;
}

bool resume_due(const struct run *run)
{
    const struct audit_options *o = run->options;
    struct dsdn_json_document document;
    struct location at;
    if (!locate(run, &at)) return true; /* resume_load explains it */
    const int rc = saved_read(at.files.json, &document, NULL);
    if (!rc) dsdn_json_unload(&document);
    /* A run that was interrupted while it copied a pipe had nothing to save. */
    if (rc == DSDN_E_NOT_FOUND) return !run->input.continued && !run->input.spooled.self;
    if (rc != DSDN_E_FORMAT) return true;
    (void)fprintf(
        o->err,
        "dsdn-replay: warning: another release saved the progress, and may have checked less; starting again%s\n",
        o->events_out ? ", so --events-out repeats its lines" : "");
    return false;
}

int resume_load(struct run *run, struct dsdn_error *error)
{
    struct input *in = &run->input;
    struct session *session = &run->session;
    const struct rules rules = {&in->genesis, in->catalogue};
    const struct dsdn_engine_options options = conditions_engine(&run->conditions);
    struct restored restored;
    struct location at;
    if (!locate(run, &at))
        return dsdn_fail(error, DSDN_E_USAGE, "--resume requires the --state DIR of the interrupted run");
    int rc = snapshot_restore(run, &rules, &at.files, in->source, &options, &restored, error);
    if (rc) return rc;
    input_drop_followed(in);
    in->followed = restored.engine;
    rc = session_adopt(session, in, error);
    if (!rc && run->done.next > run->end)
        rc = dsdn_fail_at(error, DSDN_E_USAGE, at.files.json, DSDN_NO_OFFSET,
                          "the interrupted run had passed --to; start again without --resume");
    if (rc) return audited_free(&run->done), rc;
    run->in_span = true;
    run->seconds_before_ms = restored.milliseconds;
    /* The session describes the whole run, not its second half. */
    session->begin = run->done.begin;
    session->unverified = restored.unverified;
    memcpy(session->root, run->done.begin_root, 32);
    const char *base = run->from.kind == PLACE_CHECKPOINT ? run->from.path : at.files.checkpoint;
    if (!dsdn_zero32(session->root))
        (void)snprintf(session->checkpoint, sizeof session->checkpoint, "%.4095s", base);
    return DSDN_OK;
}

void resume_forget(const struct run *run)
{
    struct location at;
    if (!locate(run, &at)) return;
    snapshot_remove(&at.files);
    (void)rmdir(at.dir); /* if nothing else is in it */
}

/* store_job.c: carries out the requests for one tail, on any thread. */
#include "sinks/tails/file.h"
#include "sinks/tails/store_private.h"

#include <errno.h>
#include <sys/param.h>

static void answer_all(struct tail_job *job, enum tail_result result)
{
    for (struct tail_request *r = job->requests; r; r = r->next) {
        r->answer = (struct tail_answer){.result = result};
        r->len = 0;
    }
}

static int remove_file(struct tail_job *job, struct dsdn_error *error)
{
    if (job->io->unlink(job->io->self, job->path) < 0 && errno != ENOENT)
        return dsdn_fail_errno(error, errno, "removing %s", job->path);
    job->is_gone = true; /* if a power loss brings it back, it is still the whole tail */
    job->size = 0;
    return DSDN_OK;
}

static int create_file(struct tail_job *job, struct dsdn_error *error)
{
    if (job->io->mkdir(job->io->self, job->dir, 0700) < 0 && errno != EEXIST)
        return dsdn_fail_errno(error, errno, "creating %s", job->dir);
    int rc = dsdn_io_sync_parent(job->io, job->dir, error);
    return rc ? rc : tail_file_create(job->io, job->path, error);
}

/* A file can only be trimmed before bytes are added, so the trims of all appends before a fence go first. */
static void trim(struct tail_file *file, const struct tail_request *requests)
{
    for (const struct tail_request *r = requests; r && r->ask.action != TAIL_FENCE; r = r->next)
        if (r->ask.action == TAIL_APPEND && !file->next.is_fenced) tail_file_trim(file, &r->ask.start);
}

static int append(struct tail_job *job, struct tail_file *file, struct tail_request *r,
                  struct dsdn_error *error)
{
    const uint64_t end = file->next.end;
    if (file->next.is_fenced || r->ask.position > end) {
        r->answer.result = file->next.is_fenced ? TAIL_WAS_FENCED : TAIL_GAP;
        return DSDN_OK;
    }
    if (r->ask.position + r->bytes.len <= end) return DSDN_OK;
    const size_t known = (size_t)(end - r->ask.position);
    if (!r->has_lease) {
        r->answer.result = TAIL_NO_LEASE;
        return DSDN_OK;
    }
    int rc = tail_file_append(file, (struct dsdn_view){r->bytes.bytes + known, r->bytes.len - known},
                              job->size_max, error);
    if (!rc) job->appended_bytes += r->bytes.len - known;
    if (rc == DSDN_E_TOO_LARGE) r->answer.result = job->when_full;
    if (rc == DSDN_E_NO_SPACE)
        r->answer.result = TAIL_NODE_FULL; /* a trim or a fence must still get through */
    return r->answer.result == TAIL_DONE ? rc : DSDN_OK;
}

static int read_part(struct tail_file *file, struct tail_request *r, struct dsdn_error *error)
{
    if (r->ask.position < file->durable.start.position || r->ask.position > file->durable.end) {
        r->answer.result = TAIL_GAP;
        return DSDN_OK;
    }
    r->len = (uint32_t)MIN(file->durable.end - r->ask.position, (uint64_t)TAIL_PART_MAX);
    return tail_file_read(file, r->ask.position, r->room, r->len, error);
}

static int serve(struct tail_job *job, struct tail_file *file, struct dsdn_error *error)
{
    int rc = DSDN_OK;
    trim(file, job->requests);
    for (struct tail_request *r = job->requests; r && !rc; r = r->next) {
        if (r->ask.action == TAIL_APPEND) rc = append(job, file, r, error);
        if (r->ask.action == TAIL_CREATE && file->next.is_fenced) r->answer.result = TAIL_WAS_FENCED;
        file->next.is_fenced |= r->ask.action == TAIL_FENCE;
    }
    if (!rc) rc = tail_file_commit(file, &job->has_synced, error);
    for (struct tail_request *r = job->requests; r && !rc; r = r->next) {
        r->answer.start = file->durable.start;
        r->answer.end = file->durable.end;
        if (r->ask.action == TAIL_READ) rc = read_part(file, r, error);
    }
    return rc;
}

static int open_and_serve(struct tail_job *job, struct dsdn_error *error)
{
    struct tail_file file = {.io = job->io, .path = job->path};
    int rc = tail_file_open(&file, error);
    if (rc) return rc;
    rc = serve(job, &file, error);
    job->size = file.size;
    tail_file_close(&file);
    return rc;
}

void tail_job_run(struct tail_job *job)
{
    const enum tail_action action = job->requests ? job->requests->ask.action : TAIL_DISCARD;
    struct dsdn_error error = DSDN_ERROR_INIT;
    int rc = action == TAIL_CREATE ? create_file(job, &error) : DSDN_OK;
    if (!rc) rc = action == TAIL_DISCARD ? remove_file(job, &error) : open_and_serve(job, &error);
    if (!rc) return;
    job->failure = error;
    job->is_damaged = rc == DSDN_E_CHECKSUM || rc == DSDN_E_NOT_FOUND;
    if (job->is_damaged) (void)remove_file(job, NULL); /* otherwise the next job finds the same */
    answer_all(job, job->is_damaged ? TAIL_ABSENT : TAIL_DISK_FAILED);
}

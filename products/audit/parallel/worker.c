#include "products/audit/parallel/worker.h"

#include "products/audit/heights/shared.h"
#include "products/audit/saved/files/file.h"
#include "products/audit/saved/files/snapshot.h"
#include "log/archive.h"
#include "log/typed.h"
#include "net/clock.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

enum { PROGRESS_MS = 20, PEERS_TIMEOUT = 20 /* seconds */ };

const char *worker_file(const struct worker_process *p, const char *name, char path[DSDN_CHECKPOINT_PATH])
{
    (void)snprintf(path, DSDN_CHECKPOINT_PATH, "%.*s/%zu.%.*s", WORKER_HOME_MAX, p->home, p->point,
                   WORKER_NAME_CAP, name);
    return path;
}

/* ---- the child's reports ---- */

static void tell(struct range_worker *w, enum news_kind kind)
{
    w->news.kind = kind;
    if (TEMP_FAILURE_RETRY(send(w->process.socket, &w->news, sizeof w->news, MSG_NOSIGNAL)) < 0) _exit(1);
}

void worker_progress(void *worker, const struct dsdn_engine *engine)
{
    struct range_worker *w = worker;
    const struct dsdn_sys_row_head *head = dsdn_head(dsdn_engine_state(engine));
    const uint64_t now = clock_ticks();
    w->news.at = (struct days_checkpoint){
        .next = head->sequence, .height = head->origin_height, .events = head->event_count};
    if (now - w->told_ms < PROGRESS_MS) return;
    w->told_ms = now;
    tell(w, NEWS_PROGRESS);
}

static int write_range(const struct range_worker *w, const struct range *range, struct dsdn_error *error)
{
    char path[DSDN_CHECKPOINT_PATH];
    struct dsdn_text text;
    (void)unlink(
        worker_file(&w->process, "range", path)); /* replacing it would make some file systems flush it */
    saved_begin(&text);
    range_write(&text, range);
    return saved_write(saved_without_syncs(), &text, path, error);
}

int worker_arrive(struct range_worker *w, size_t point, const struct range *range, struct dsdn_error *error)
{
    const struct division *d = w->division;
    enum news_kind kind = NEWS_JOINT;
    char answer;
    if (point && d->kind != DIVISION_BATCHES && dsdn_zero32(range->last_joint)) kind = NEWS_NO_JOINT;
    if (point && !dsdn_equal32(range->last_root, d->points.list[point].claimed.root)) kind = NEWS_OTHER_ROOT;
    if (point == w->process.point && kind != NEWS_JOINT)
        return dsdn_fail(error, DSDN_E_INCOMPLETE, "no range can start at this checkpoint");
    int rc = kind == NEWS_JOINT ? write_range(w, range, error) : DSDN_OK;
    if (rc) return rc;
    w->news.point = point;
    tell(w, kind);
    if (kind == NEWS_JOINT && TEMP_FAILURE_RETRY(recv(w->process.socket, &answer, 1, 0)) != 1) _exit(1);
    return DSDN_OK;
}

/* ---- a range of batches ---- */

static int reached(void *self, const struct range *range, uint64_t *end, struct dsdn_error *error)
{
    struct range_worker *w = self;
    const struct division *d = w->division;
    const size_t point = division_find(d, range->done.next);
    w->failure = NEWS_FAILED;
    if (point == d->points.cnt) return DSDN_OK;
    *end = point + 1 < d->points.cnt ? d->points.list[point + 1].claimed.next
                                     : d->input.source->first + d->input.source->count;
    return worker_arrive(w, point, range, error);
}

static int replay(struct range_worker *w, struct range *range, const char *state, struct dsdn_error *error)
{
    const uint64_t first = w->division->points.list[w->process.point].claimed.next;
    const struct range_guide guide = {w, reached, worker_progress};
    const struct range_request request = {
        .checkpoint = w->checkpoint, .first = first, .end = first, .save = state, .guide = &guide};
    return range_verify(&w->input, &w->division->options, &request, range, error);
}

/* ---- the child ---- */

/* A log's index must not be used across fork, and the parent's archive hashes all that is read. */
static int open_again(struct input *in, struct dsdn_error *error)
{
    if (in->kind == INPUT_DA) return DSDN_OK;
    if (in->kind == INPUT_ARCHIVE) return dsdn_archive_open(&dsdn_io_system, in->name, 0, &in->source, error);
    int rc = dsdn_store_open(in->dir, NULL, &in->store, NULL, error);
    return rc ? rc : dsdn_store_source(in->store, &in->source, error);
}

static int work(struct range_worker *w, char checkpoint[DSDN_CHECKPOINT_PATH], struct dsdn_error *error)
{
    struct division *d = w->division;
    const size_t point = w->process.point;
    char path[DSDN_CHECKPOINT_PATH];
    struct range range = {0};
    d->options.err = fopen(worker_file(&w->process, "warnings", path), "we");
    if (!d->options.err || mkdir(w->scratch, 0700) != 0)
        return dsdn_fail_errno(error, errno, "cannot write in %.200s", w->process.home);
    (void)setvbuf(d->options.err, NULL, _IOLBF, 0);
    int rc = d->peers ? d->peers->shared->detach(d->peers, &d->options, error) : open_again(&w->input, error);
    if (rc || point == WORKER_CONTAINER) return rc ? rc : input_check(&w->input, error);
    w->news.at = d->points.list[point].claimed;
    if (point) {
        w->failure = NEWS_UNUSABLE;
        w->checkpoint = checkpoint;
        rc = point_fetch(d, &d->points.list[point], w->scratch, checkpoint, error);
    }
    (void)worker_file(&w->process, "state", path);
    if (!rc)
        rc = d->kind == DIVISION_BATCHES ? replay(w, &range, path, error)
                                         : worker_follow(w, &range, path, error);
    return rc ? rc : write_range(w, &range, error);
}

/* The parent alone reacts to an interruption.  A crash leaves no core file, and runs none of the parent's
 * handlers. */
static void detach(pid_t parent)
{
    static const int crashes[] = {SIGSEGV, SIGBUS, SIGFPE, SIGILL, SIGABRT};
    if (prctl(PR_SET_PDEATHSIG, SIGKILL) != 0 || getppid() != parent) _exit(1);
    (void)signal(SIGINT, SIG_IGN);
    (void)signal(SIGTERM, SIG_IGN);
    for (size_t i = 0; i < sizeof crashes / sizeof *crashes; i++) (void)signal(crashes[i], SIG_DFL);
    (void)setrlimit(RLIMIT_CORE, &(struct rlimit){0, 0});
}

/* Peers may refuse a further link.  The pass after a head start has one, and waits for the full time. */
static uint64_t timeout_of(const struct division *d)
{
    const bool is_shortened = d->peers && celestia_timeout_ms(&d->options) > 1000 * PEERS_TIMEOUT;
    return is_shortened ? PEERS_TIMEOUT : d->options.timeout;
}

/* It releases nothing: most of what it has is the parent's. */
static _Noreturn void live(struct worker_process process, struct division *d, unsigned jobs)
{
    char scratch[DSDN_CHECKPOINT_PATH], checkpoint[DSDN_CHECKPOINT_PATH];
    struct range_worker w = {.process = process,
                             .division = d,
                             .input = d->input,
                             .scratch = worker_file(&process, "scratch", scratch),
                             .news.error = DSDN_ERROR_INIT,
                             .failure = NEWS_FAILED};
    d->options = (struct audit_options){AUDIT_DEFAULTS,
                                        .verify = true,
                                        .quiet = true,
                                        .jobs = jobs,
                                        .genesis = d->options.genesis,
                                        .mirror = d->options.mirror,
                                        .state = d->log_dir ? d->options.state : NULL,
                                        .timeout = timeout_of(d)};
    w.news.error.code = work(&w, checkpoint, &w.news.error);
    tell(&w, w.news.error.code ? w.failure : NEWS_FINISHED);
    _exit(0);
}

/* ---- the parent ---- */

int worker_start(struct worker_process *p, struct division *d, unsigned jobs, struct dsdn_error *error)
{
    const pid_t parent = getpid();
    int ends[2];
    worker_remove_scratch(p);
    if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ends) != 0)
        return dsdn_fail_errno(error, errno, "cannot start a worker");
    const pid_t pid = fork();
    if (!pid) {
        detach(parent);
        p->socket = ends[1];
        live(*p, d, jobs);
    }
    int rc = pid < 0 ? dsdn_fail_errno(error, errno, "cannot start a worker") : DSDN_OK;
    (void)close(ends[1]);
    if (rc) (void)close(ends[0]);
    p->pid = rc ? 0 : pid;
    p->socket = ends[0];
    return rc;
}

void worker_hear(const struct worker_process *p, struct news *news)
{
    if (TEMP_FAILURE_RETRY(recv(p->socket, news, sizeof *news, 0)) == sizeof *news) {
        char *message = news->error.message;
        message[dsdn_shown(message, strnlen(message, sizeof news->error.message - 1))] = 0;
        return;
    }
    *news = (struct news){.kind = NEWS_FAILED, .error = DSDN_ERROR_INIT};
    dsdn_fail(&news->error, DSDN_E_IO, "a worker crashed or was killed");
}

void worker_continue(const struct worker_process *p)
{
    (void)TEMP_FAILURE_RETRY(send(p->socket, "", 1, MSG_NOSIGNAL)); /* worker_hear notices a death */
}

void worker_kill(struct worker_process *p)
{
    if (!p->pid) return;
    (void)kill(p->pid, SIGKILL);
    (void)TEMP_FAILURE_RETRY(waitpid(p->pid, NULL, 0));
    (void)close(p->socket);
    p->pid = 0;
}

void worker_remove_scratch(const struct worker_process *p)
{
    char scratch[DSDN_CHECKPOINT_PATH];
    temporary_remove(worker_file(p, "scratch", scratch));
}

int worker_read_range(const struct worker_process *p, struct range *range, struct dsdn_error *error)
{
    char path[DSDN_CHECKPOINT_PATH];
    struct range read = {0};
    const int rc = range_load(&read, worker_file(p, "range", path), error);
    range_free(rc ? &read : range);
    if (!rc) *range = read;
    return rc;
}

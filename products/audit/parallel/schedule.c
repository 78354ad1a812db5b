#include "products/audit/parallel/schedule.h"

#include "products/audit/heights/shared.h"
#include "products/audit/parallel/memory.h"
#include "log/text/plural.h"
#include "net/clock.h"

#include <assert.h>
#include <errno.h>
#include <poll.h>
#include <stdlib.h>
#include <sys/stat.h>

enum { TURN_MS = 100, PATIENCE_MS = 10000, WARNINGS_MAX = 1 << 20 };

/* ---- slots ---- */

static void stop(struct schedule *s, size_t point)
{
    worker_kill(&s->slots[point].worker);
    if (!s->division->log_dir) worker_remove_scratch(&s->slots[point].worker);
    s->slots[point].waiting = false;
    for (unsigned i = 0; i < s->running_cnt; i++)
        if (s->running[i] == point) s->running[i] = s->running[--s->running_cnt];
}

static void discard(struct schedule *s, size_t point)
{
    struct slot *slot = &s->slots[point];
    if (!slot->worker.pid && !slot->entered && !slot->outcome) return;
    stop(s, point);
    worker_remove_scratch(&slot->worker);
    range_free(&slot->range);
    free(slot->outcome);
    *slot = (struct slot){.worker = slot->worker, .tried = slot->tried};
}

/* Gives up the worker with the most memory, but not the front.  Its range stays. */
static void stop_largest(struct schedule *s)
{
    size_t largest = s->front;
    uint64_t most = 0;
    for (unsigned i = 0; i < s->running_cnt; i++) {
        const uint64_t bytes = memory_of_process(s->slots[s->running[i]].worker.pid);
        if (s->running[i] != s->front && bytes >= most) most = bytes, largest = s->running[i];
    }
    if (largest != s->front) stop(s, largest);
}

static int start(struct schedule *s, struct choice choice, struct dsdn_error *error)
{
    struct slot *slot = &s->slots[choice.point];
    discard(s, choice.point);
    if (s->running_cnt >= s->at_once) stop_largest(s); /* for the front */
    assert(s->running_cnt <= JOBS_MAX);
    slot->tried = true;
    slot->end = slot->passed = choice.point;
    slot->at = s->division->points.list[choice.point].claimed;
    int rc = worker_start(&slot->worker, s->division, choice.jobs, error);
    if (!rc) s->running[s->running_cnt++] = choice.point;
    return rc;
}

static bool is_met(const struct schedule *s, const struct slot *slot)
{
    const struct slot *next = &s->slots[slot->end];
    return slot->entered && slot->end < s->last && next != slot && next->entered &&
           range_meets(&slot->range, &next->range);
}

static bool is_starting(const struct slot *slot)
{
    return slot->worker.pid && !slot->entered;
}

/* ---- news ---- */

/* Trouble with the machine or the network may be over when the chain arrives. */
static int note_end(struct schedule *s, size_t point, const struct news *news, struct dsdn_error *error)
{
    struct slot *slot = &s->slots[point];
    const bool lasting = news->kind == NEWS_FINISHED || dsdn_error_exit(news->error.code) != 2;
    stop(s, point);
    s->wasted += news->kind != NEWS_FINISHED;
    if (news->kind == NEWS_UNUSABLE) choose_never(s, point, news->error.message);
    if (point != s->front && !(slot->entered && lasting)) return DSDN_OK;
    slot->outcome = malloc(sizeof *news);
    if (!slot->outcome) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory");
    *slot->outcome = *news;
    return DSDN_OK;
}

static int hear(struct schedule *s, size_t point, struct dsdn_error *error)
{
    struct slot *slot = &s->slots[point];
    struct news news;
    worker_hear(&slot->worker, &news);
    if (news.kind == NEWS_JOINT && worker_read_range(&slot->worker, &slot->range, &news.error))
        news.kind = NEWS_FAILED;
    if (news.kind >= NEWS_FINISHED) return note_end(s, point, &news, error);
    slot->at = news.at;
    if (news.kind == NEWS_PROGRESS) return DSDN_OK;
    assert(news.point >= slot->passed && news.point <= s->last);
    if (news.kind == NEWS_OTHER_ROOT && !slot->refuted_cnt++) slot->refuted = news.point;
    if (news.kind == NEWS_JOINT) {
        slot->entered = slot->waiting = true;
        slot->waiting_ms = clock_ticks();
        slot->end = news.point;
        slot->stop = news.stop;
    }
    if (news.kind != NEWS_JOINT || news.point == s->last) slot->passed = news.point;
    if (news.point == s->last) stop(s, point);
    return DSDN_OK;
}

static int listen_to_workers(struct schedule *s, struct dsdn_error *error)
{
    struct pollfd sockets[JOBS_MAX + 2];
    size_t points[JOBS_MAX + 1];
    const unsigned cnt = s->running_cnt;
    struct news news;
    int rc = DSDN_OK;
    memcpy(points, s->running, sizeof points);
    for (unsigned i = 0; i < cnt; i++)
        sockets[i] = (struct pollfd){.fd = s->slots[points[i]].worker.socket, .events = POLLIN};
    sockets[cnt] = (struct pollfd){.fd = s->container.pid ? s->container.socket : -1, .events = POLLIN};
    if (poll(sockets, cnt + 1, TURN_MS) <= 0) return DSDN_OK;
    for (unsigned i = 0; !rc && i < cnt; i++)
        if (sockets[i].revents) rc = hear(s, points[i], error);
    if (!sockets[cnt].revents) return rc;
    worker_hear(&s->container, &news);
    worker_kill(&s->container);
    s->container_intact = news.kind == NEWS_FINISHED;
    return rc;
}

static void answer_waiting(struct schedule *s)
{
    for (unsigned i = s->running_cnt; i--;) {
        struct slot *slot = &s->slots[s->running[i]];
        const struct slot *next = &s->slots[slot->end];
        if (!slot->waiting ||
            (is_starting(next) && next->awaited && clock_ticks() - slot->waiting_ms < PATIENCE_MS))
            continue;
        slot->waiting = false;
        if (is_met(s, slot)) {
            stop(s, s->running[i]);
        } else {
            slot->passed = slot->end;
            worker_continue(&slot->worker);
        }
    }
}

/* ---- the chain ---- */

static bool hands_over(const struct schedule *s, const struct slot *slot)
{
    return !slot->worker.pid && !slot->outcome && is_met(s, slot);
}

/* Moves the front to the end of the chain, and discards the ranges that the chain has passed. */
static void find_front(struct schedule *s)
{
    for (s->front = s->first;; s->front = s->slots[s->front].end) {
        const struct slot *slot = &s->slots[s->front];
        const size_t end = slot->worker.pid ? slot->passed + 1 : slot->end;
        for (size_t point = s->front + 1; point < end; point++) {
            s->wasted += s->slots[point].worker.pid != 0;
            discard(s, point);
        }
        if (!hands_over(s, slot)) return;
    }
}

static bool is_complete(const struct schedule *s)
{
    const struct slot *front = &s->slots[s->front];
    return slot_has_finished(front) || front->passed == s->last;
}

/* A range without a worker is continued from the checkpoint at its end.  If that has failed, it is verified
 * again. */
static int keep_front_running(struct schedule *s, struct dsdn_error *error)
{
    const struct slot *front = &s->slots[s->front], *next = &s->slots[front->end];
    const unsigned jobs = options_jobs(s->options);
    if (front->outcome) return *error = front->outcome->error, error->code;
    if (front->worker.pid || (front->entered && is_starting(next))) return DSDN_OK;
    const size_t point = front->entered && !next->tried ? front->end : s->front;
    int rc = start(
        s, (struct choice){point, !s->running_cnt && point + 1 == s->last ? jobs : jobs / s->at_once}, error);
    find_front(s);
    return rc;
}

/* ---- running ---- */

static void limit_memory(struct schedule *s)
{
    uint64_t used = 0;
    for (unsigned i = 0; i < s->running_cnt; i++)
        used += memory_of_process(s->slots[s->running[i]].worker.pid);
    if (used <= s->memory || s->running_cnt < 2) return;
    stop_largest(s);
    s->at_once = s->running_cnt;
}

static void show_progress(const struct schedule *s, struct progress *progress)
{
    double work = 0;
    uint64_t events = 0;
    for (size_t point = s->first; point < s->last; point++) {
        const struct slot *slot = &s->slots[point];
        if (!slot->entered) continue;
        work += division_work(s->division, &slot->at) - division_work_before(s->division, point);
        events += slot->at.events - s->division->points.list[point].claimed.events;
    }
    const double total = (double)progress->step.total;
    const double done =
        total * work /
        (division_work_before(s->division, s->last) - division_work_before(s->division, s->first));
    progress_at(progress, done >= total ? progress->step.total : done > 0 ? (uint64_t)done : 0, events);
}

static int start_all(struct schedule *s, struct dsdn_error *error)
{
    struct choice parts[JOBS_MAX];
    unsigned cnt = choose_evenly(s, parts);
    int rc = dsdn_sign_self_test(error); /* once for all workers */
    for (size_t point = s->first; point < s->last; point++)
        if (s->slots[point].entered) cnt = 0;
    for (unsigned i = 0; !rc && i < cnt; i++) {
        rc = start(s, parts[i], error);
        s->slots[parts[i].point].awaited = true;
    }
    return rc || !division_is_stored(s->division) ? rc : worker_start(&s->container, s->division, 1, error);
}

static int take_turn(struct schedule *s, struct dsdn_error *error)
{
    struct choice choice;
    int rc = is_complete(s) ? DSDN_OK : keep_front_running(s, error);
    while (!rc && !is_complete(s) && choose_another(s, &choice)) rc = start(s, choice, error);
    if (!rc) rc = listen_to_workers(s, error);
    answer_waiting(s);
    find_front(s);
    if (!rc && s->after_news) rc = s->after_news(s->self, error);
    return options_stopped(s->options) ? dsdn_fail(error, DSDN_E_INTERRUPTED, "interrupted") : rc;
}

int schedule_run(struct schedule *s, struct dsdn_error *error)
{
    struct progress progress;
    uint64_t looked_ms = clock_ticks();
    progress_start(&progress, s->options, "verifying", 10000);
    int rc = start_all(s, error);
    find_front(s);
    while (!rc && (!is_complete(s) || s->container.pid)) {
        rc = take_turn(s, error);
        if (clock_ticks() - looked_ms < TURN_MS) continue;
        looked_ms = clock_ticks();
        limit_memory(s);
        show_progress(s, &progress);
    }
    progress_hide(&progress);
    while (s->running_cnt) stop(s, s->running[0]);
    worker_kill(&s->container);
    find_front(s);
    return rc;
}

/* ---- the result ---- */

static void pass_on_warnings(struct schedule *s, const struct slot *slot)
{
    char path[DSDN_CHECKPOINT_PATH], why[128] = "the log leads to another state";
    uint8_t *text = NULL;
    size_t len = 0;
    if (slot->refuted_cnt > 1)
        (void)snprintf(why, sizeof why, "the log leads to another state, there and at %zu more",
                       slot->refuted_cnt - 1);
    if (slot->refuted_cnt) choose_never(s, slot->refuted, why);
    if (!dsdn_io_read_file(&dsdn_io_system, worker_file(&slot->worker, "warnings", path), WARNINGS_MAX, &text,
                           &len, NULL) &&
        len)
        (void)fwrite(text, 1, len, s->division->options.err);
    free(text);
}

void schedule_gather_warnings(struct schedule *s)
{
    for (size_t point = s->first; s->slots[point].entered; point = s->slots[point].end) {
        pass_on_warnings(s, &s->slots[point]);
        s->chain_cnt++;
        if (point == s->front) break;
    }
}

void schedule_tell(struct schedule *s, const char *doing, const struct dsdn_error *failure)
{
    FILE *err = s->options->err;
    if (!failure) division_tell(s->division, err);
    if (s->options->quiet) return;
    if (failure)
        (void)fprintf(err, "dsdn-replay: %s in one pass, because a range stopped early: %s\n", doing,
                      failure->message);
    else
        (void)fprintf(err, "dsdn-replay: joined %s\n", COUNTED(s->chain_cnt, "range", "ranges"));
}

int schedule_join(struct schedule *s, struct range *whole, struct dsdn_error *error)
{
    struct range rest = {0};
    int rc = DSDN_OK;
    schedule_gather_warnings(s);
    for (size_t point = s->first; !rc && s->slots[point].entered; point = s->slots[point].end) {
        const struct slot *slot = &s->slots[point];
        const bool ends_log = slot_has_finished(slot) && s->last == s->division->points.cnt;
        if (ends_log) rc = worker_read_range(&slot->worker, &rest, error);
        if (!rc) rc = range_join(whole, ends_log ? &rest : &slot->range, error);
        if (point == s->front) break;
    }
    range_free(&rest);
    if (!rc) rc = schedule_confirm_reposts(s, whole, error);
    if (!rc) whole->headers.late.len = 0;
    return rc;
}

/* ---- opening ---- */

/* The ranges of a head start keep whole logs, for which TMPDIR may be too small. */
static int make_home(struct schedule *s, struct dsdn_error *error)
{
    const char *dir = s->division->log_dir;
    if (!dir) return temporary_directory(s->home, sizeof s->home, error);
    if (strlen(dir) + sizeof RANGES_HOME > WORKER_HOME_MAX)
        return dsdn_fail(error, DSDN_E_USAGE, "the directory's name is too long");
    (void)snprintf(s->home, sizeof s->home, "%s/" RANGES_HOME, dir);
    temporary_remove(s->home); /* of a killed run; the assembly has locked the directory */
    return mkdir(s->home, 0700) == 0 ? DSDN_OK
                                     : dsdn_fail_errno(error, errno, "cannot create %.200s", s->home);
}

int schedule_begin(struct schedule *s, struct division *d, const struct audit_options *options, size_t first,
                   size_t last, struct dsdn_error *error)
{
    assert(first < last && last <= d->points.cnt);
    *s = (struct schedule){.division = d,
                           .options = options,
                           .first = first,
                           .last = last,
                           .front = first,
                           .memory = memory_for_ranges(),
                           .container = {.home = s->home, .point = WORKER_CONTAINER}};
    s->slots = calloc(last + 1, sizeof *s->slots);
    if (!s->slots) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for %zu ranges", last);
    for (size_t point = first; point < last; point++)
        s->slots[point].worker = (struct worker_process){.home = s->home, .point = point};
    return make_home(s, error);
}

void schedule_add_range(struct schedule *s, const struct range *range)
{
    const size_t from = division_find(s->division, range->done.first),
                 to = division_find(s->division, range->done.next);
    if (from < s->first || from >= to || to > s->last || to == s->division->points.cnt ||
        s->slots[from].entered)
        return;
    if (!dsdn_equal32(range->last_root, s->division->points.list[to].claimed.root))
        return; /* the chain waits only for a true checkpoint */
    struct slot *slot = &s->slots[from];
    slot->entered = true;
    slot->end = slot->passed = to;
    slot->at = s->division->points.list[to].claimed;
    if (range_join(&slot->range, range, NULL)) discard(s, from);
}

void schedule_end(struct schedule *s)
{
    for (size_t point = s->first; s->slots && point < s->last; point++) discard(s, point);
    free(s->slots);
    if (*s->home) temporary_remove(s->home);
}

/* choose.c: where workers start.  That decides the time and the memory, and nothing else. */
#include "products/audit/heights/shared.h"
#include "products/audit/parallel/schedule.h"

#include <inttypes.h>
#include <math.h>

enum {
    WASTED_MAX = 16, /* after so many, no more checkpoints are tried */
    WORKER_BYTES = 64 << 20,
    STATE_FACTOR = 8,    /* bytes of memory for one byte of a checkpoint */
    BYTES_PER_WORK = 32, /* of a checkpoint that is loaded */
    SMALLEST_PART = 64,  /* of one worker's share */
};

static double work_before(const struct schedule *s, size_t point)
{
    return division_work_before(s->division, point);
}

static uint64_t memory_for(const struct schedule *s, size_t point)
{
    return WORKER_BYTES + STATE_FACTOR * s->division->points.list[point].claimed.bytes;
}

void choose_never(struct schedule *s, size_t point, const char *why)
{
    const struct audit_options *o = s->options;
    s->slots[point].tried = true;
    if (o->progress) o->progress(o->self, NULL);
    (void)fprintf(o->err,
                  "dsdn-replay: warning: the checkpoint after batch %" PRIu64
                  " is not used: %s; that costs only time\n",
                  s->division->points.list[point].claimed.next - 1, why);
}

static bool is_free(const struct schedule *s, size_t point)
{
    return !s->slots[point].tried && !s->slots[point].entered;
}

/* ---- at the start ---- */

/* Returns how many ranges of the largest remaining state fit. */
static uint64_t leave_out_huge(struct schedule *s)
{
    uint64_t largest = WORKER_BYTES;
    bool told = false;
    for (size_t point = s->first + 1; point < s->last; point++) {
        const uint64_t need = memory_for(s, point);
        const bool fits = need <= s->memory / 2;
        if (fits && need > largest) largest = need;
        if (!fits && !told) choose_never(s, point, "two states of its size do not fit into the memory");
        s->slots[point].tried |= !fits;
        told |= !fits;
    }
    return s->memory < largest ? 1 : s->memory / largest;
}

/* s->last: there is none. */
static size_t nearest_after(const struct schedule *s, size_t after, double work)
{
    size_t best = s->last;
    for (size_t point = after + 1; point < s->last; point++)
        if (is_free(s, point) &&
            (best == s->last || fabs(work_before(s, point) - work) < fabs(work_before(s, best) - work)))
            best = point;
    return best;
}

unsigned choose_evenly(struct schedule *s, struct choice parts[JOBS_MAX])
{
    const unsigned jobs = options_jobs(s->options);
    const uint64_t fitting = leave_out_huge(s);
    const double end = work_before(s, s->last), all = end - work_before(s, s->first);
    const struct height_source *peers = s->division->peers;
    /* In a head start, earlier parts should end first, so that later ones are copied while they still run. */
    const double lead = s->division->log_dir ? 0.95 : 1;
    unsigned cnt = 0;
    s->at_once = fitting < jobs ? (unsigned)fitting : jobs;
    if (peers && s->at_once > peers->shared->children_max) s->at_once = peers->shared->children_max;
    for (size_t point = s->first, next; point < s->last; point = next, cnt++) {
        const double begin = work_before(s, point);
        next = cnt + 1 < s->at_once
                   ? nearest_after(s, point, begin + lead * (end - begin) / (s->at_once - cnt))
                   : s->last;
        /* A part that is clearly longer than one processor's share gets more threads. */
        const double threads = jobs * (work_before(s, next) - begin) / all + 0.75;
        parts[cnt] = (struct choice){point, threads >= jobs ? jobs : threads >= 1 ? (unsigned)threads : 1};
    }
    return cnt;
}

/* ---- later ---- */

struct best {
    size_t point;
    double gain;
};

/* Looks at the stretch from one slot to the next that is in use, and returns that. */
static size_t consider_stretch(const struct schedule *s, size_t from, struct best *best)
{
    const struct slot *slot = &s->slots[from];
    const size_t begin = slot->worker.pid ? slot->passed + 1 : slot->end > from ? slot->end : from + 1;
    size_t end = begin;
    while (end < s->last && !s->slots[end].worker.pid && !s->slots[end].entered) end++;
    if (slot->outcome) return end;
    for (size_t point = begin; point < end; point++) {
        const double left = work_before(s, point) - division_work(s->division, &slot->at),
                     taken = work_before(s, end) - work_before(s, point);
        const double cost = (double)s->division->points.list[point].claimed.bytes / BYTES_PER_WORK;
        const double gain = slot->worker.pid && left < taken + cost ? left - cost : taken;
        if (is_free(s, point) && gain > best->gain) *best = (struct best){point, gain};
    }
    return end;
}

bool choose_another(struct schedule *s, struct choice *choice)
{
    if (s->running_cnt >= s->at_once || s->wasted >= WASTED_MAX) return false;
    struct best best = {s->last,
                        (work_before(s, s->last) - work_before(s, s->first)) / s->at_once / SMALLEST_PART};
    for (size_t from = s->front; from < s->last;) from = consider_stretch(s, from, &best);
    *choice = (struct choice){best.point, options_jobs(s->options) / s->at_once};
    return best.point < s->last;
}

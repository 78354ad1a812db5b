/* gas.c: the applying thread's time per gas, for the dearest event of each type.  usage: bench-gas [STORIES]
 *
 * It plays all stories, a generated log, and the largest inputs of gas_largest.c.  The workers' part of each
 * batch is done first, and is not timed.  An event's time is the least of several plays, and its gas excludes
 * that of its transaction.  The output is Markdown. The exit status is 3 if some type was never applied,
 * because its figure would then be that of a rejection. */
#include "bench/gas.h"

#include "bench/timing.h"
#include "roles/generator/generator.h"
#include "statemachine/gas.h"
#include "statemachine/listed.h"

#include <stdio.h>
#include <stdlib.h>
#include <sys/prctl.h>

enum { PLAYS = 5, STEPS_MAX = 1 << 20, DEADLINES_MAX = 256, DEADLINES_SHOWN = 3 };

struct dsdn_error gas_error = DSDN_ERROR_INIT;

/* The dearest case so far.  A deadline has no gas, and counts as 1. */
static struct worst {
    const char *name;
    uint64_t ns, gas;
    bool applied;
    char log[64];
} events[DSDN_EVENTS_MAX], deadlines[DEADLINES_MAX];

void gas_require(int rc)
{
    if (!rc) return;
    (void)fprintf(stderr, "bench-gas: %s\n", gas_error.message);
    exit(1);
}

/* ---- measuring ---- */

struct play {
    const struct gas_log *log;
    struct dsdn_prepared batch;
    unsigned number;
    uint32_t step;
    uint64_t since_ns, since_cpu_ns;
};

static double per_gas(const struct worst *w)
{
    return w->gas ? (double)w->ns / (double)w->gas : 0;
}

static void note(struct worst *w, const struct play *p, uint64_t ns, uint64_t gas)
{
    if ((double)ns / (double)gas <= per_gas(w)) return;
    w->ns = ns;
    w->gas = gas;
    (void)snprintf(w->log, sizeof w->log, "%s", p->log->name);
}

static void note_step(const struct play *p, const struct dsdn_step *step, uint64_t ns)
{
    if (step->kind == DSDN_STEP_EVENT) {
        const struct dsdn_op *op = &p->batch.ops[step->number];
        note(&events[op->event], p, ns, dsdn_frame_gas(&dsdn_catalogue.reducers[op->event], op->len));
        events[op->event].applied |= step->outcome == DSDN_OUTCOME_OK;
    }
    for (size_t i = 0;
         step->kind == DSDN_STEP_DEADLINE && i < DEADLINES_MAX && dsdn_catalogue.deadlines[i].name; i++) {
        deadlines[i].name = dsdn_catalogue.deadlines[i].name;
        if (dsdn_catalogue.deadlines[i].kind == step->number) note(&deadlines[i], p, ns, 1);
    }
}

static uint64_t cpu_ns(void)
{
    struct timespec t;
    clock_gettime(CLOCK_THREAD_CPUTIME_ID, &t);
    return (uint64_t)t.tv_sec * 1000000000 + (uint64_t)t.tv_nsec;
}

/* The CPU clock is too slow for short steps, and the wall clock counts other programs in long ones. */
static void time_step(void *self, const struct dsdn_state *s, const struct dsdn_step *step)
{
    static uint64_t least_ns[STEPS_MAX];
    struct play *p = self;
    uint64_t ns = now_ns() - p->since_ns, used_ns = cpu_ns() - p->since_cpu_ns;
    (void)s;
    if (used_ns < ns) ns = used_ns;
    if (p->step == STEPS_MAX)
        gas_require(dsdn_fail(&gas_error, DSDN_E_TOO_LARGE, "%s has over %d steps", p->log->name, STEPS_MAX));
    uint64_t *least = &least_ns[p->step++];
    if (p->number == 1 || ns < *least) *least = ns;
    if (p->number == PLAYS) note_step(p, step, *least);
    p->since_cpu_ns = cpu_ns();
    p->since_ns = now_ns();
}

static void play(const struct gas_log *log, unsigned number, struct dsdn_key_cache *keys)
{
    struct play p = {.log = log, .number = number};
    struct dsdn_prepared *batch = &p.batch;
    struct dsdn_approvers approvers = {0};
    struct dsdn_engine *e;
    gas_require(dsdn_engine_new(&dsdn_catalogue, NULL, &e, &gas_error));
    gas_require(dsdn_engine_genesis(e, log->genesis->bytes, log->genesis->len, &gas_error));
    dsdn_engine_observe(e, time_step, &p);
    for (size_t at = 0; at < log->batches.len; at += 4 + batch->batch.len) {
        const uint8_t *next = log->batches.bytes + at;
        gas_require(dsdn_prepare(batch, &dsdn_catalogue, dsdn_engine_seed(e), next + 4, dsdn_load32(next),
                                 &gas_error));
        dsdn_approvers_read(&approvers, dsdn_engine_state(e));
        dsdn_prepare_list(batch, &approvers);
        gas_require(
            dsdn_prepare_verify(batch, &dsdn_catalogue, 1 + batch->bundle_cnt, UINT32_MAX, keys, &gas_error));
        dsdn_prepare_hints(&batch, 1);
        gas_require(dsdn_engine_judge(e, batch, &dsdn_certificate_verified, &gas_error));
        gas_require(dsdn_engine_apply(e, batch, &gas_error));
    }
    dsdn_prepared_free(batch);
    dsdn_engine_free(e);
}

void gas_measure(struct gas_log *log)
{
    struct dsdn_key_cache *keys = dsdn_key_cache_new(1024);
    for (unsigned number = 1; number <= PLAYS; number++) play(log, number, keys);
    dsdn_key_cache_free(keys);
    dsdn_buffer_free(&log->batches);
}

/* ---- logs ---- */

void gas_log_add(struct gas_log *log, const uint8_t *batch, size_t len)
{
    uint8_t head[4];
    dsdn_store32(head, (uint32_t)len);
    gas_require(dsdn_buffer_add(&log->batches, head, sizeof head, &gas_error));
    gas_require(dsdn_buffer_add(&log->batches, batch, len, &gas_error));
}

struct gas_log gas_log_of(const char *name, const struct dsdn_story *story)
{
    struct gas_log log = {.name = name, .genesis = &story->genesis};
    uint32_t *chain, cnt;
    gas_require(dsdn_story_chain(story, story->tip, &chain, &cnt, &gas_error));
    for (uint32_t i = 0; i < cnt; i++)
        gas_log_add(&log, story->batches[chain[i]].bytes.bytes, story->batches[chain[i]].bytes.len);
    free(chain);
    return log;
}

static void measure_stories(const char *directory)
{
    struct dsdn_text folders = {.max = DSDN_FIXTURE_MAX};
    gas_require(dsdn_fixture_find(directory, &folders, &gas_error));
    for (const char *folder = folders.bytes; folder < folders.bytes + folders.len;
         folder += strlen(folder) + 1) {
        const char *slash = strrchr(folder, '/');
        struct dsdn_story story;
        gas_require(dsdn_story_open(&story, &dsdn_catalogue, folder, &gas_error));
        if (!story.extracted) {
            struct gas_log log = gas_log_of(slash ? slash + 1 : folder, &story);
            gas_measure(&log);
        }
        dsdn_story_close(&story);
    }
    dsdn_text_free(&folders);
}

static int take_generated(void *log, const struct dsdn_generated_batch *batch, struct dsdn_error *error)
{
    (void)error;
    gas_log_add(log, batch->bytes, batch->len);
    return DSDN_OK;
}

static void measure_generated(void)
{
    struct dsdn_genesis genesis;
    struct gas_log log = {.name = "generated", .genesis = &genesis};
    const struct dsdn_generator_options options = {.seed = 1,
                                                   .events = 50000,
                                                   .signed_percent = DSDN_GENERATE_SIGNED_DEFAULT,
                                                   .families = DSDN_GENERATE_ALL | DSDN_GENERATE_PAID,
                                                   .emit = take_generated,
                                                   .self = &log,
                                                   .protocol = dsdn_catalogue.version};
    gas_require(dsdn_generator_genesis_of(&options, &genesis, &gas_error));
    gas_require(dsdn_generate(&options, &gas_error));
    gas_measure(&log);
    dsdn_genesis_free(&genesis);
}

/* ---- the table ---- */

static int dearest_first(const void *a, const void *b)
{
    return (per_gas(a) < per_gas(b)) - (per_gas(a) > per_gas(b));
}

static int report(void)
{
    const struct dsdn_event_table *types = dsdn_catalogue.events;
    int status = 0;
    for (uint32_t i = 0; i < types->event_cnt; i++)
        if (types->events[i].author != DSDN_AUTHOR_NONE) events[i].name = types->events[i].name;
    qsort(events, types->event_cnt, sizeof *events, dearest_first);
    for (const struct worst *w = events; w < events + types->event_cnt; w++) {
        if (!w->name) continue;
        printf("%s (%s) | For each gas = %.2f ns | Time = %.1f µs | Gas = %llu\n", w->name, w->log,
               per_gas(w), (double)w->ns / 1e3, (unsigned long long)w->gas);
        if (w->applied) continue;
        (void)fprintf(stderr, "bench-gas: no input applies %s; add a story that does\n", w->name);
        status = 3;
    }
    qsort(deadlines, DEADLINES_MAX, sizeof *deadlines, dearest_first);
    for (const struct worst *w = deadlines; w < deadlines + DEADLINES_SHOWN && w->gas; w++)
        printf("The deadline `%s` (%s) | Time = %.0f µs\n", w->name, w->log, (double)w->ns / 1e3);
    return status;
}

int main(int argc, char **argv)
{
    if (argc > 2 || (argc == 2 && argv[1][0] == '-')) {
        (void)fputs("usage: bench-gas [STORIES]   the default is the folder replay-fixtures of the sources\n",
                    stderr);
        return 2;
    }
    (void)prctl(PR_SET_THP_DISABLE, 1, 0, 0, 0); /* or one event would pay for the rows of thousands */
    gas_require(dsdn_sign_self_test(&gas_error));
    gas_measure_largest();
    measure_stories(argc == 2 ? argv[1] : DSDN_SOURCE_DIR "/replay-fixtures");
    measure_generated();
    return report();
}

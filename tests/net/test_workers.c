/* The order in which worker threads take their work. */
#include "net/workers.h"

#include <semaphore.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

/* A job runs until the test releases it. */
struct job {
    struct work_item item;
    sem_t release;
    int done_cnt;
};

static sem_t started;
static struct job *_Atomic latest;

static void run(struct work_item *item)
{
    struct job *job = (struct job *)item;
    latest = job;
    sem_post(&started);
    while (sem_wait(&job->release)) {}
}

static void done(struct work_item *item)
{
    ((struct job *)item)->done_cnt++;
}

static void wake(void *self)
{
    if (self) ++*(int *)self;
}

static void expect_start(const struct job *job)
{
    while (sem_wait(&started)) {}
    assert_ptr_equal(latest, job);
}

static void users_go_first_and_scrubs_leave_them_a_thread(void **state)
{
    enum { SCRUB, NEXT_SCRUB, FIRST, HEAL, SECOND, THIRD, LATE, POSTED, JOBS };
    static struct job jobs[JOBS];
    struct workers *w;
    (void)state;
    sem_init(&started, 0, 0);
    for (int i = 0; i < JOBS; i++) {
        jobs[i].item = (struct work_item){.run = run, .done = done};
        sem_init(&jobs[i].release, 0, 0);
    }
    assert_int_equal(workers_new(2, wake, NULL, &w, NULL), DSDN_OK);
    workers_add(w, WORK_SCRUB, &jobs[SCRUB].item);
    expect_start(&jobs[SCRUB]);
    workers_add(w, WORK_SCRUB, &jobs[NEXT_SCRUB].item);
    workers_add(w, WORK_USER, &jobs[FIRST].item);
    expect_start(&jobs[FIRST]);
    workers_add(w, WORK_HEAL, &jobs[HEAL].item);
    workers_add(w, WORK_USER, &jobs[SECOND].item);
    workers_add(w, WORK_USER, &jobs[THIRD].item);
    static const int order[] = {FIRST, SECOND, THIRD, HEAL};
    for (int i = 0; i < 3; i++) {
        sem_post(&jobs[order[i]].release);
        expect_start(&jobs[order[i + 1]]);
    }
    sem_post(&jobs[SCRUB].release);
    expect_start(&jobs[NEXT_SCRUB]);

    workers_post(w, &jobs[POSTED].item);
    workers_done(w);
    for (int i = 0; i < JOBS; i++) assert_int_equal(jobs[i].done_cnt, i != HEAL && i != NEXT_SCRUB && i != LATE);
    workers_add(w, WORK_SCRUB, &jobs[LATE].item);
    for (int i = 0; i < JOBS; i++) sem_post(&jobs[i].release);
    workers_free(w);
    for (int i = 0; i < JOBS; i++) assert_int_equal(jobs[i].done_cnt, 1);
    assert_ptr_equal(latest, &jobs[LATE]);
}

static void every_finished_or_posted_job_wakes_the_owner(void **state)
{
    struct job jobs[2] = {{.item = {.run = run, .done = done}}, {.item.done = done}};
    struct workers *w;
    int wake_cnt = 0;
    (void)state;
    sem_init(&jobs[0].release, 0, 1);
    assert_int_equal(workers_new(17, wake, &wake_cnt, &w, NULL), DSDN_OK);
    workers_add(w, WORK_HEAL, &jobs[0].item);
    workers_post(w, &jobs[1].item);
    workers_free(w);
    assert_true(wake_cnt == 2 && jobs[0].done_cnt == 1 && jobs[1].done_cnt == 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(users_go_first_and_scrubs_leave_them_a_thread),
                                       cmocka_unit_test(every_finished_or_posted_job_wakes_the_owner)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}

/* process.c: processes, their threads, and waiting. */
#include "tests/simulator/platform/private.h"

#include "services/host/host.h"

enum { SPINS_MAX = 64, EXPECTANT_MS = 60000 /* after an alert */ };

struct thread *current_thread;
struct process *current;
static struct process *running, *ended;
static uint32_t last_id;

/* ---- threads ---- */

static void thread_main(void *thread)
{
    struct thread *t = thread;
    t->result = t->entry(t->argument);
    t->ended = true;
}

static void end_process(struct process *p)
{
    while (p->threads) thread_free(p->threads);
    memory_reclaim(p);
    disk_close_all(p);
    p->status.running = false;
    p->status.host = NULL;
    struct process **link = &running;
    while (*link != p) link = &(*link)->next;
    *link = p->next;
    p->next = ended;
    ended = p;
}

static void resume(struct timer *timer)
{
    struct thread *t = CONTAINER(timer, struct thread, timer);
    struct process *p = t->process;
    t->waits_for = NULL;
    t->overdue = p->frozen;
    if (p->frozen) return;
    current_thread = t;
    current = p;
    fiber_resume(t->fiber);
    current_thread = NULL;
    current = NULL;
    if (!t->ended) return;
    if (t == p->threads)
        end_process(p);
    else
        thread_wake(p, t, true, 0);
}

struct thread *thread_new(struct process *p, void *(*entry)(void *), void *argument)
{
    struct thread *t = sim_alloc(sizeof *t), **link = &p->threads;
    *t = (struct thread){.process = p, .timer.fire = resume, .entry = entry, .argument = argument};
    t->fiber = fiber_new(thread_main, t);
    while (*link) link = &(*link)->next;
    *link = t;
    timer_set(&t->timer, sim.now_ms);
    return t;
}

void thread_free(struct thread *t)
{
    struct thread **link = &t->process->threads;
    while (*link != t) link = &(*link)->next;
    *link = t->next;
    timer_cancel(&t->timer);
    fiber_free(t->fiber);
    free(t);
}

void thread_wait(const void *what, uint64_t until_ms)
{
    struct thread *t = current_thread;
    SIM_CHECK(t, "only a process can wait");
    t->waits_for = what;
    current->spins = 0;
    if (until_ms != NEVER) timer_set(&t->timer, until_ms);
    fiber_yield(t->fiber);
}

void thread_wake(struct process *p, const void *what, bool all, uint64_t delay_ms)
{
    for (struct thread *t = p->threads; t; t = t->next) {
        if (t->waits_for != what) continue;
        t->waits_for = NULL;
        timer_set(&t->timer, sim.now_ms + delay_ms);
        if (!all) return;
    }
}

/* ---- input ---- */

void process_wait(uint64_t ms)
{
    if (!ms && ++current->spins < SPINS_MAX) return;
    thread_wait(current, ms == NEVER ? NEVER : sim.now_ms + (ms ? ms : 1));
}

void process_notify(struct process *p)
{
    if (!p->machine->doze_ms || sim.now_ms - p->alert_ms < EXPECTANT_MS) p->has_input = true;
    thread_wake(p, p, true, 0);
}

void process_alert(struct process *p)
{
    p->alert_ms = sim.now_ms;
    process_notify(p);
}

void sim_set_idle(uint64_t ms)
{
    for (struct process *p = running; p && ms < sim.idle_ms; p = p->next) thread_wake(p, p, true, 0);
    sim.idle_ms = ms;
}

void machine_set_doze(struct machine *m, uint64_t ms)
{
    for (struct process *p = running; p && ms < m->doze_ms; p = p->next)
        if (p->machine == m) thread_wake(p, p, true, 0);
    m->doze_ms = ms;
}

/* ---- life and death ---- */

static void *run_main(void *process)
{
    struct process *p = process;
    char text[1024];
    p->status.rc = p->main(p->argument, &p->status.error);
    p->status.leaked = p->heap_bytes;
    if (!p->status.rc) return NULL;
    dsdn_error_format(&p->status.error, text, sizeof text);
    sim_note("a process on %s failed: %s", p->machine->name, text);
    return NULL;
}

struct process *process_start(struct machine *m, process_main *main, void *argument)
{
    struct process *p = sim_alloc(sizeof *p);
    *p = (struct process){.status = {.running = true, .error = DSDN_ERROR_INIT},
                          .next = running,
                          .machine = m,
                          .id = ++last_id,
                          .main = main,
                          .argument = argument,
                          .alert_ms = sim.now_ms};
    running = p;
    m->off = false;
    thread_new(p, run_main, p);
    return p;
}

int process_run(struct machine *m, process_main *main, void *argument, struct dsdn_error *error)
{
    const struct process_status *status = process_status(process_start(m, main, argument));
    sim_run(0);
    SIM_AWAIT(!status->running, DAY);
    if (status->killed) return dsdn_fail(error, DSDN_E_INTERRUPTED, "the process was killed");
    if (status->rc && error) *error = status->error;
    return status->rc;
}

const struct process_status *process_status(const struct process *p)
{
    return &p->status;
}

void process_kill(struct process *p)
{
    if (!p->status.running) return;
    SIM_CHECK(p != current, "a process cannot kill itself");
    p->status.killed = true;
    end_process(p);
}

void process_terminate(struct process *p)
{
    if (!p->status.running) return;
    if (!p->status.host) { /* only daemons catch the signal */
        process_kill(p);
        return;
    }
    p->terminated = true;
    process_alert(p);
}

void process_freeze(struct process *p, bool frozen)
{
    p->frozen = frozen;
    for (struct thread *t = p->threads; t && !frozen; t = t->next)
        if (t->overdue) timer_set(&t->timer, sim.now_ms);
}

void processes_kill(const struct machine *m)
{
    for (struct process *p = running, *next; p; p = next) {
        next = p->next;
        if (!m || p->machine == m) process_kill(p);
    }
}

void processes_free(void)
{
    for (struct process *next; ended; ended = next) {
        next = ended->next;
        free(ended);
    }
    last_id = 0;
}

WRAP(int, host_run, (const struct service *service, struct host *host, const struct host_options *options, struct dsdn_error *error))
{
    current->status.host = host;
    int rc = REAL(host_run)(service, host, options, error);
    current->status.host = NULL;
    return rc;
}

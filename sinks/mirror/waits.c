/* waits.c: while a statement gets no response, a second connection asks the server what it is waiting for. */
#include "sinks/mirror/private.h"

#include <stdio.h>

enum {
    FIRST_REPORT_MS = 2000,
    NEXT_REPORT_MS = 3000,
    PROBE_MS = 2000 /* for the second connection's query: a pooler may have no connection left for it */
};

enum { EVENT_TYPE, EVENT, STATE, RELATION, BLOCKER, BLOCKER_USER, BLOCKER_APPLICATION };

/* The text of the other session's query stays out: /ready is open to people who may not see it. */
static const char probe_query[] =
    "SELECT a.wait_event_type, a.wait_event, a.state, (SELECT relation::regclass::text FROM pg_locks WHERE "
    "pid = a.pid AND NOT granted LIMIT 1), b.pid, b.usename, b.application_name FROM pg_stat_activity a LEFT "
    "JOIN pg_stat_activity b ON b.pid = (pg_blocking_pids(a.pid))[1] WHERE a.pid = %d";

struct probe {
    const struct dsdn_mirror *mirror;
    unsigned long long seconds;
    struct dsdn_mirror_wait wait;
};

static bool stopped(const struct dsdn_mirror *m)
{
    return m->options.stopped && __atomic_load_n(m->options.stopped, __ATOMIC_RELAXED);
}

static int probe_waits(void *self, uint64_t ms, struct dsdn_error *error)
{
    const struct probe *p = self;
    return ms < PROBE_MS && !stopped(p->mirror) ? DSDN_OK : dsdn_fail(error, DSDN_E_AGAIN, "no response");
}

static void explain(void *self, const char *const *row)
{
    struct probe *p = self;
    struct dsdn_mirror_wait *w = &p->wait;
    if (strcmp(row[EVENT_TYPE], "Lock") == 0) {
        snprintf(w->message, sizeof w->message,
                 "waiting for %llu s for a lock on %.100s, held by process %.12s (user %.40s, application %.40s)",
                 p->seconds, *row[RELATION] ? row[RELATION] : "a row", *row[BLOCKER] ? row[BLOCKER] : "?",
                 row[BLOCKER_USER], row[BLOCKER_APPLICATION]);
        w->advice = "let that transaction finish, or end it with pg_terminate_backend(); CREATE INDEX "
                    "CONCURRENTLY does not block the mirror";
    } else if (strcmp(row[EVENT], "SyncRep") == 0) {
        snprintf(w->message, sizeof w->message, "waiting for %llu s for a synchronous standby to confirm a commit",
                 p->seconds);
        w->advice = "start the standby, or change synchronous_standby_names";
    } else if (strcmp(row[STATE], "active") == 0) {
        snprintf(w->message, sizeof w->message, "PostgreSQL has been running one statement for %llu s", p->seconds);
        w->advice = NULL;
    }
}

static void report(const struct dsdn_mirror *m, uint64_t ms)
{
    struct probe p = {.mirror = m, .seconds = ms / 1000};
    struct dsdn_postgres second = {.waiting = probe_waits, .self = &p};
    char query[sizeof probe_query + 16];
    snprintf(p.wait.message, sizeof p.wait.message, "PostgreSQL has not responded for %llu s", p.seconds);
    p.wait.advice = "check the server and the network, and that a pooler in between has a free connection";
    snprintf(query, sizeof query, probe_query, m->server.backend);
    if (m->server.backend && !dsdn_postgres_open_beside(&second, &m->server, m->options.to, NULL))
        (void)dsdn_postgres_rows(&second, query, explain, &p, NULL); /* if it fails, the general message stays */
    dsdn_postgres_close(&second);
    m->options.waiting(m->options.self, &p.wait);
}

int mirror_waiting(void *self, uint64_t ms, struct dsdn_error *error)
{
    struct dsdn_mirror *m = self;
    if (stopped(m)) return dsdn_fail(error, DSDN_E_INTERRUPTED, "stopped while waiting for PostgreSQL");
    if (ms < FIRST_REPORT_MS) {
        m->report_ms = FIRST_REPORT_MS;
    } else if (ms >= m->report_ms && m->options.waiting) {
        m->report_ms = ms + NEXT_REPORT_MS;
        report(m, ms);
    }
    return DSDN_OK;
}

/* answer.c: what a mirror tells by HTTP. */
#include "services/host/pages.h"
#include "services/mirror/program.h"

enum { STALE_MS = 10000 };

/* "Ready" holds only while the worker renews it. */
static struct shown look(struct program *p)
{
    pthread_mutex_lock(&p->sharing);
    struct shown s = p->shown;
    pthread_mutex_unlock(&p->sharing);
    uint64_t age_ms = clock_ticks() - s.looked_ms;
    if (!s.looked_ms) {
        health_because(&s.health, "CATCHING_UP", "wait", "the mirror is starting");
        s.health.since_ms = clock_ticks();
    } else if (!s.health.code && age_ms > STALE_MS) {
        health_because(&s.health, "CATCHING_UP", "wait; if it lasts, check the disk and the connection to the database",
                       "the mirror has been busy with one step for %llu s", (unsigned long long)(age_ms / 1000));
        s.health.since_ms = s.looked_ms + STALE_MS;
    }
    return s;
}

enum { FIGURES = 10 };

static void figures(const struct shown *s, struct figure out[FIGURES])
{
    const struct figure all[FIGURES] = {
        {"tables", "next", "batches below it are in the tables", false, s->tables.next},
        {"tables", "time_ms", "time of the newest of these", false, s->tables.time_ms},
        {"tables", "commits", "transactions", true, s->tables.commits},
        {"tables", "rows", "rows of the state written or compared", true, s->tables.rows},
        {"tables", "batches", "batches written", true, s->tables.batches},
        {"tables", "events", "events in them", true, s->tables.events},
        {"tables", "loads", "times that all rows were compared", true, s->loads},
        {"log", "next", "sequence of the batch that comes next", false, s->next},
        {"log", "settled", "batches below cannot be rolled back", false, s->settled},
        {"log", "height", "height up to which the log is read", false, s->height}};
    memcpy(out, all, sizeof all);
}

static void on_ready(void *self, struct dsdn_request *r)
{
    struct shown s = look(self);
    page_ready(&s.health, r);
}

static void on_status(void *self, struct dsdn_request *r)
{
    struct program *p = self;
    struct shown s = look(p);
    struct figure f[FIGURES];
    struct dsdn_text t;
    figures(&s, f);
    dsdn_text_init(&t, 1 << 16, 0);
    dsdn_text_open(&t, '{');
    dsdn_text_member_hex(&t, "genesis", p->genesis, 32);
    dsdn_text_member_string(&t, "schema", p->options->schema);
    health_write(&s.health, clock_ticks(), &t);
    page_figures(f, FIGURES, &t);
    dsdn_text_close(&t, '}');
    dsdn_text_line(&t);
    dsdn_answer_text(r, 200, "application/json", &t);
}

static void on_metrics(void *self, struct dsdn_request *r)
{
    struct shown s = look(self);
    struct figure f[FIGURES];
    figures(&s, f);
    page_metrics(&s.health, "1 when the tables are as new as the log", f, FIGURES, r);
}

static const struct dsdn_route routes[] = {{.method = "GET", .path = "/health", .answer = page_health},
                                           {.method = "GET", .path = "/ready", .answer = on_ready},
                                           {.method = "GET", .path = "/status", .answer = on_status},
                                           {.method = "GET", .path = "/metrics", .answer = on_metrics},
                                           {.method = NULL}};

int answer_open(struct program *p, struct dsdn_error *error)
{
    struct dsdn_server_options options = {.loop = &p->loop.uv, .routes = routes, .self = p};
    return page_server("--listen", p->options->listen, &options, &p->server, error);
}

#include "net/loop.h"

#include "net/memory.h"

#include <signal.h>

static void on_tick(uv_timer_t *tick)
{
    struct loop *l = tick->data;
    l->ticked = true;
}

static void on_signal(uv_signal_t *caught, int number)
{
    struct loop *l = caught->data;
    (void)number;
    l->stopped = true;
    for (size_t i = 0; i < 3; i++) uv_signal_stop(&l->signals[i]);
}

/* What threads have to say is taken at each round. */
static void on_wake(uv_async_t *wake)
{
    (void)wake;
}

int loop_open(struct loop *l, struct dsdn_error *error)
{
    *l = (struct loop){.stopped = false};
    if (uv_loop_init(&l->uv) != 0) return dsdn_fail(error, DSDN_E_IO, "cannot create an event loop");
    dsdn_memory_tune();
    signal(SIGPIPE, SIG_IGN);
    signal(SIGXFSZ, SIG_IGN); /* a file that may not grow is an error like a full disk */
    uv_async_init(&l->uv, &l->wake, on_wake);
    uv_timer_init(&l->uv, &l->tick);
    l->tick.data = l;
    uv_timer_start(&l->tick, on_tick, 0, LOOP_TICK_MS);
    for (size_t i = 0; i < 3; i++) {
        uv_signal_init(&l->uv, &l->signals[i]);
        l->signals[i].data = l;
    }
    return DSDN_OK;
}

void loop_catch(struct loop *l)
{
    static const int numbers[3] = {SIGINT, SIGTERM, SIGHUP};
    struct sigaction now;
    for (size_t i = 0; i < 3; i++) {
        bool ignored = sigaction(numbers[i], NULL, &now) == 0 && now.sa_handler == SIG_IGN;
        if (!ignored) uv_signal_start(&l->signals[i], on_signal, numbers[i]);
    }
}

void loop_turn(struct loop *l, bool wait)
{
    uv_run(&l->uv, wait ? UV_RUN_ONCE : UV_RUN_NOWAIT);
}

void loop_close(struct loop *l)
{
    uv_close((uv_handle_t *)&l->wake, NULL);
    uv_close((uv_handle_t *)&l->tick, NULL);
    for (size_t i = 0; i < 3; i++) uv_close((uv_handle_t *)&l->signals[i], NULL);
    uv_run(&l->uv, UV_RUN_DEFAULT);
    uv_loop_close(&l->uv);
}

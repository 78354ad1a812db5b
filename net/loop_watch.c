/* Apart from loop.c, so that a library which refers to these functions does not import signal and mallopt. */
#include "net/loop.h"

static void on_readable(uv_poll_t *watched, int status, int events)
{
    (void)watched;
    (void)status;
    (void)events;
}

int loop_watch(struct loop *l, int fd, struct dsdn_error *error)
{
    if (uv_poll_init(&l->uv, &l->watched, fd) != 0 || uv_poll_start(&l->watched, UV_READABLE, on_readable) != 0)
        return dsdn_fail(error, DSDN_E_IO, "the event loop cannot watch a descriptor");
    return DSDN_OK;
}

void loop_watch_end(struct loop *l)
{
    if (l->watched.type == UV_POLL && !uv_is_closing((uv_handle_t *)&l->watched)) uv_close((uv_handle_t *)&l->watched, NULL);
}

void loop_wake(void *loop)
{
    struct loop *l = loop;
    uv_async_send(&l->wake);
}

#include "services/host/control/control.h"

#include "adapters/p2p/soft.h"
#include "net/channel/channel.h"
#include "services/host/control/feed.h"
#include "services/host/control/reply.h"
#include "services/host/host.h"

#include <errno.h>
#include <fcntl.h>
#include <sodium.h>
#include <stdlib.h>
#include <sys/file.h>
#include <unistd.h>

enum {
    CHECK_MS = 1000,
    REQUESTS_A_TICK = 4,
    PUBLISHED_A_TICK = 256, /* the newest; subscribers fetch the others as they would any gap */
};

enum { REPLIES, LOCAL_FEED, PUBLIC_FEED, CHANNEL_CNT };

struct control {
    struct channel *channels[CHANNEL_CNT]; /* NULL: not open */
    int dir;                               /* the data directory, locked; -1: not yet */
    uint64_t published;                    /* the next message to publish */
    uint64_t checked_ms;
    bool warned;
};

static int open_control(struct host *h, struct dsdn_error *error)
{
    const char *url = h->options->feed;
    struct dsdn_error why = DSDN_ERROR_INIT;
    uint64_t run;
    randombytes_buf(&run, sizeof run);
    h->control = calloc(1, sizeof *h->control);
    if (h->control) h->control->dir = -1;
    h->feed = feed_new(run);
    if (!h->control || !h->feed) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for the feed");
    if (!url) return DSDN_OK;
    if (strncmp(url, "tcp://", 6) != 0 && strncmp(url, "ws://", 5) != 0)
        return dsdn_fail(error, DSDN_E_USAGE, "--feed must be tcp://HOST:PORT or ws://HOST:PORT[/PATH], not %.100s", url);
    int rc = channel_listen(CHANNEL_PUBLISH, url, &h->control->channels[PUBLIC_FEED], &why);
    return rc ? dsdn_fail(error, rc, "--feed: %s", why.message) : DSDN_OK;
}

static void close_control(struct host *h)
{
    struct control *c = h->control;
    for (size_t i = 0; c && i < CHANNEL_CNT; i++) channel_close(c->channels[i]);
    if (c && c->dir >= 0) close(c->dir);
    free(c);
    if (h->p2p && h->p2p->soft) soft_listen(h->p2p->soft, NULL);
    feed_free(h->feed);
    h->control = NULL;
    h->feed = NULL;
}

/* The lock keeps a second process away while a listener is being replaced.  NOT_FOUND: the service needs no directory. */
static int lock_directory(struct control *c, const char *data, struct dsdn_error *error)
{
    int dir = data ? open(data, O_RDONLY | O_DIRECTORY | O_CLOEXEC) : -1;
    if (!data || (dir < 0 && errno == ENOENT)) return DSDN_E_NOT_FOUND;
    if (dir < 0) return dsdn_fail_errno(error, errno, "opening %s", data);
    if (flock(dir, LOCK_EX | LOCK_NB) != 0 && errno == EWOULDBLOCK) {
        close(dir);
        return dsdn_fail(error, DSDN_E_LOCKED, "another process has the sockets in %s", data);
    }
    c->dir = dir;
    return DSDN_OK;
}

static int open_socket(struct control *c, const char *data, size_t which, struct dsdn_error *error)
{
    char url[CHANNEL_URL_CAP];
    if (c->channels[which]) return DSDN_OK;
    channel_url(data, c->dir, which == REPLIES ? CONTROL_SOCKET : FEED_SOCKET, url);
    return channel_listen(which == REPLIES ? CHANNEL_REPLY : CHANNEL_PUBLISH, url, &c->channels[which], error);
}

static void check_sockets(struct host *h)
{
    struct control *c = h->control;
    struct dsdn_error why = DSDN_ERROR_INIT;
    const char *data = h->options->data;
    for (size_t i = 0; i < CHANNEL_CNT; i++)
        if (c->channels[i]) channel_check(c->channels[i]);
    int rc = c->dir < 0 ? lock_directory(c, data, &why) : DSDN_OK;
    if (!rc) rc = open_socket(c, data, REPLIES, &why);
    if (!rc) rc = open_socket(c, data, LOCAL_FEED, &why);
    if (!rc || rc == DSDN_E_NOT_FOUND || c->warned) return;
    c->warned = true;
    dsdn_line(&h->lines, DSDN_WARN, "control", "`dsdn peers` and `dsdn watch` cannot reach this process: %s", why.message);
}

static bool has_clients(const struct control *c, size_t which)
{
    return c->channels[which] && channel_is_connected(c->channels[which]);
}

static void publish(struct control *c, const struct feed *feed)
{
    struct dsdn_text t;
    uint64_t next = feed_next(feed), number = c->published ? c->published : 1;
    c->published = next;
    if (!has_clients(c, LOCAL_FEED) && !has_clients(c, PUBLIC_FEED)) return;
    dsdn_text_init(&t, 4096, 0);
    for (number = next - number > PUBLISHED_A_TICK ? next - PUBLISHED_A_TICK : number; number < next; number++) {
        feed_write(feed, number, &t);
        for (size_t i = LOCAL_FEED; i <= PUBLIC_FEED && !t.failed; i++)
            if (has_clients(c, i)) channel_send(c->channels[i], t.bytes, t.len);
    }
    dsdn_text_free(&t);
}

static void reply(struct host *h, struct channel *replies)
{
    struct dsdn_text request, response;
    dsdn_text_init(&request, CHANNEL_REQUEST_MAX, 0);
    dsdn_text_init(&response, CHANNEL_REPLY_MAX - 1024, 0);
    for (int i = 0; i < REQUESTS_A_TICK && channel_receive(replies, 0, &request); i++) {
        reply_from_host(h, (struct dsdn_view){(const uint8_t *)request.bytes, request.len}, &response);
        channel_send(replies, response.bytes, response.len);
    }
    dsdn_text_free(&request);
    dsdn_text_free(&response);
}

static void tick_control(struct host *h)
{
    struct control *c = h->control;
    uint64_t now = clock_ticks();
    if (!c->checked_ms || now - c->checked_ms >= CHECK_MS) {
        c->checked_ms = now;
        check_sockets(h);
    }
    publish(c, h->feed);
    if (has_clients(c, REPLIES)) reply(h, c->channels[REPLIES]);
}

const struct control_calls control_sockets = {open_control, tick_control, close_control};

#include "services/host/control/client.h"

#include "net/channel/channel.h"
#include "net/clock.h"
#include "services/host/control/control.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

enum {
    REPLY_MS = 5000,     /* then the request is sent again */
    PATIENCE_MS = 30000, /* a daemon does not reply while it writes a checkpoint */
    QUIET_MS = 1000,     /* then a watcher asks whether it has missed the newest messages */
};

struct client {
    const char *dir;
    int dir_fd;
    struct channel *requests, *feed;
};

static int connect_to(struct client *c, enum channel_kind kind, struct dsdn_error *error)
{
    char url[CHANNEL_URL_CAP];
    bool asks = kind == CHANNEL_REQUEST;
    if (c->dir_fd < 0) c->dir_fd = open(c->dir, O_PATH | O_DIRECTORY | O_CLOEXEC);
    if (c->dir_fd < 0) return dsdn_fail(error, DSDN_E_IO, "cannot open the data directory %s: %s", c->dir, strerror(errno));
    channel_url(c->dir, c->dir_fd, asks ? CONTROL_SOCKET : FEED_SOCKET, url);
    int rc = channel_dial(kind, url, asks ? &c->requests : &c->feed, error);
    return rc == DSDN_E_AGAIN ? dsdn_fail(error, DSDN_E_NOT_FOUND, "no daemon is running in %s", c->dir) : rc;
}

static void disconnect(struct client *c)
{
    channel_close(c->requests);
    channel_close(c->feed);
    if (c->dir_fd >= 0) close(c->dir_fd);
}

/* Every request can be repeated without harm. */
static int ask(struct client *c, const char *request, uint32_t patience_ms, struct dsdn_text *reply, struct dsdn_error *error)
{
    uint64_t begun_ms = clock_ticks();
    if (strlen(request) > CHANNEL_REQUEST_MAX / 2) return dsdn_fail(error, DSDN_E_USAGE, "the argument is too long");
    do {
        channel_send(c->requests, request, strlen(request));
        if (channel_receive(c->requests, REPLY_MS, reply)) return dsdn_text_status(reply, error);
    } while (clock_ticks() - begun_ms < patience_ms);
    return dsdn_fail(error, DSDN_E_AGAIN, "the daemon in %s does not reply", c->dir);
}

int control_ask(const char *dir, const char *request, struct dsdn_text *reply, struct dsdn_error *error)
{
    struct client c = {.dir = dir, .dir_fd = -1};
    int rc = connect_to(&c, CHANNEL_REQUEST, error);
    if (!rc) rc = ask(&c, request, PATIENCE_MS, reply, error);
    disconnect(&c);
    return rc;
}

static const char *text_of(const json_t *object, const char *key)
{
    const char *text = json_string_value(json_object_get(object, key));
    return text ? text : "";
}

static uint64_t number_of(const json_t *object, const char *key)
{
    return (uint64_t)json_integer_value(json_object_get(object, key));
}

int control_await(const char *dir, const char *request, struct dsdn_text *reply, struct dsdn_error *error)
{
    for (;; (void)nanosleep(&(struct timespec){.tv_nsec = 50 * 1000 * 1000}, NULL)) {
        struct dsdn_json_document document;
        int rc = control_ask(dir, request, reply, error);
        if (rc || control_read_reply(reply, &document, NULL)) return rc;
        bool pending = json_is_false(json_object_get(document.root, "done"));
        dsdn_json_unload(&document);
        if (!pending) return DSDN_OK;
        dsdn_text_clear(reply);
    }
}

int control_read_reply(const struct dsdn_text *reply, struct dsdn_json_document *document, struct dsdn_error *error)
{
    int rc = dsdn_json_load(document, reply->bytes ? reply->bytes : "", reply->len, error);
    if (rc || !json_object_get(document->root, "code")) return rc;
    rc = DSDN_E_IO;
    for (int code = 1; code < 256; code++)
        if (strcmp(dsdn_error_name(code), text_of(document->root, "code")) == 0) rc = code;
    dsdn_fail(error, rc, "%s", text_of(document->root, "message"));
    dsdn_json_unload(document);
    return rc;
}

/* ---- the feed ---- */

struct watch {
    struct client client;
    const struct control_watcher *watcher;
    struct dsdn_text text;
    char run[17];  /* "": not known yet */
    uint64_t next; /* the number of the message that is due; 0: the next new one */
    bool ended, away;
};

/* False: it is not the one that is due, or an earlier one. */
static bool take_message(struct watch *w, const json_t *message)
{
    uint64_t number = number_of(message, "number");
    if (strcmp(text_of(message, "run"), w->run) != 0 || number > w->next) return false;
    if (number < w->next || w->ended) return true;
    w->next++;
    w->ended = !w->watcher->message(w->watcher->self, message);
    return true;
}

/* True: there are more pages. */
static bool take_page(struct watch *w, const json_t *page)
{
    char lost[120];
    const json_t *messages = json_object_get(page, "messages");
    uint64_t first = number_of(page, "first"), next = number_of(page, "next");
    bool restarted = *w->run && strcmp(text_of(page, "run"), w->run) != 0;
    (void)snprintf(w->run, sizeof w->run, "%s", text_of(page, "run"));
    if (restarted) {
        w->watcher->notice(w->watcher->self, "the daemon has restarted, and numbers its messages from 1 again");
        w->next = 1;
        return true;
    }
    if (!w->next) w->next = next;
    if (w->next < first) {
        (void)snprintf(lost, sizeof lost, "messages %llu to %llu are no longer kept", (unsigned long long)w->next,
                       (unsigned long long)first - 1);
        w->watcher->notice(w->watcher->self, lost);
        w->next = first;
    }
    for (size_t i = 0; i < json_array_size(messages); i++) (void)take_message(w, json_array_get(messages, i));
    return json_array_size(messages) && w->next < next;
}

static int fill_gap(struct watch *w, uint32_t patience_ms, struct dsdn_error *error)
{
    struct dsdn_json_document page;
    for (bool more = true; more && !w->ended;) {
        char request[32] = "feed";
        if (w->next) (void)snprintf(request, sizeof request, "feed %llu", (unsigned long long)w->next);
        int rc = ask(&w->client, request, patience_ms, &w->text, error);
        if (!rc) rc = control_read_reply(&w->text, &page, error);
        if (rc) return rc;
        more = take_page(w, page.root);
        dsdn_json_unload(&page);
    }
    return DSDN_OK;
}

/* False: something may be missing. */
static bool take_published(struct watch *w)
{
    struct dsdn_json_document message;
    if (!channel_receive(w->client.feed, QUIET_MS, &w->text) || !w->text.len) return false;
    const char *object = strchr(w->text.bytes, '{');
    if (!object || dsdn_json_load(&message, object, strlen(object), NULL)) return false;
    bool taken = take_message(w, message.root);
    dsdn_json_unload(&message);
    return taken;
}

int control_watch(const char *dir, const struct control_watcher *watcher, struct dsdn_error *error)
{
    struct watch w = {.client = {.dir = dir, .dir_fd = -1}, .watcher = watcher, .next = watcher->from};
    dsdn_text_init(&w.text, CHANNEL_REPLY_MAX, 0);
    int rc = connect_to(&w.client, CHANNEL_REQUEST, error);
    if (!rc) rc = connect_to(&w.client, CHANNEL_SUBSCRIBE, error);
    if (!rc) rc = fill_gap(&w, PATIENCE_MS, error);
    while (!rc && !w.ended) {
        bool was_away = w.away;
        w.away = !take_published(&w) && fill_gap(&w, 0, NULL);
        if (w.away && !was_away) watcher->notice(watcher->self, "the daemon does not reply; waiting for it");
    }
    disconnect(&w.client);
    dsdn_text_free(&w.text);
    return rc;
}

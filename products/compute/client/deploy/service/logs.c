/* logs.c: the log of a service, from its nodes. */
#include "products/compute/client/deploy/service/contact.h"

#include "log/typed.h"

#include <stdlib.h>

enum { LOG_MAX = 4 << 20, SHOWN_LINES = 100, CHECK_MS = 5000, RETRY_MS = 2000 };

struct reader {
    services_output_fn *output;
    void *self;
    bool follows;
};

static int check_active(struct contact *c, const uint8_t node[32], struct dsdn_error *error)
{
    struct contact_answer answer;
    memcpy(answer.node, node, 32);
    int rc = contact_ask(c, SERVICE_PROBE, (struct dsdn_view){NULL, 0}, &answer, 1, error);
    return rc || service_is_active(answer.status.probe.role)
               ? rc
               : dsdn_fail(error, DSDN_E_AGAIN, "node %s no longer runs the service", OWNED_NODE(node));
}

/* AGAIN: the node has failed, or is no longer the active one. */
static int read_log(struct contact *c, const uint8_t node[32], const struct reader *r,
                    struct dsdn_error *error)
{
    struct mux_stream *stream;
    uint64_t heard_ms = clock_ticks();
    int rc = contact_stream(c, node, SERVICE_LOGS, r->follows, &stream, error);
    while (!rc && !mux_at_end(stream) && !(rc = contact_turn(c, error))) {
        struct dsdn_view bytes;
        if ((bytes.len = mux_peek(stream, &bytes.bytes))) {
            rc = r->output(r->self, false, bytes, error);
            mux_consume(stream, bytes.len);
        } else if (clock_ticks() - heard_ms < (r->follows ? CHECK_MS : MUX_LINK_SILENCE_MS)) {
            continue;
        } else {
            rc = r->follows
                     ? check_active(c, node, error)
                     : dsdn_fail(error, DSDN_E_AGAIN, "node %s does not send the log", OWNED_NODE(node));
        }
        heard_ms = clock_ticks();
    }
    if (!rc && (mux_code(stream) || r->follows))
        rc = dsdn_fail(error, DSDN_E_AGAIN, "the log of node %s broke off. %s", OWNED_NODE(node),
                       mux_reason(stream));
    mux_close(stream);
    return rc;
}

int services_collect(void *buffer, bool is_error, struct dsdn_view bytes, struct dsdn_error *error)
{
    (void)is_error;
    if (((struct dsdn_buffer *)buffer)->len + bytes.len > LOG_MAX)
        return dsdn_fail(error, DSDN_E_TOO_LARGE, "the node has sent more than %d MiB", LOG_MAX >> 20);
    return dsdn_buffer_add(buffer, bytes.bytes, bytes.len, error);
}

/* The node names a generation in the log when it starts it. */
static const uint8_t *find_start(const struct dsdn_buffer *log, uint64_t generation)
{
    char number[sizeof "18446744073709551615"];
    (void)snprintf(number, sizeof number, "%llu", (unsigned long long)generation);
    return log->len ? memmem(log->bytes, log->len, number, strlen(number)) : NULL;
}

static size_t find_shown(const struct dsdn_buffer *log, uint64_t generation)
{
    const uint8_t *started = find_start(log, generation);
    size_t at = log->len, first = started ? (size_t)(started - log->bytes) : 0;
    for (unsigned lines = 0; at && (log->bytes[at - 1] != '\n' || (at > first && lines++ < SHOWN_LINES));)
        at--;
    return at;
}

void contact_show_log(struct contact *c, const uint8_t node[32])
{
    const struct dsdn *a = c->service->client;
    struct dsdn_buffer log = {.bytes = NULL};
    (void)read_log(c, node, &(struct reader){services_collect, &log, false}, &(struct dsdn_error){0});
    size_t at = find_shown(&log, c->service->generation);
    if (log.len) agent_warn(a, TR(a, "the end of the log on node %s:"), OWNED_NODE(node));
    while (at < log.len) {
        const uint8_t *line = log.bytes + at, *end = memchr(line, '\n', log.len - at);
        size_t len = end ? (size_t)(end - line) : log.len - at;
        agent_warn(a, "  %.*s", (int)len, (const char *)line);
        at += len + 1;
    }
    free(log.bytes);
}

/* `from` is in the log, or NULL. */
static void copy_rest(const struct dsdn_buffer *log, const uint8_t *from, const char *mark, char *rest,
                      size_t cap)
{
    const size_t mark_len = strlen(mark);
    const uint8_t *found = from ? memmem(from, log->len - (size_t)(from - log->bytes), mark, mark_len) : NULL;
    *rest = 0;
    if (!found) return;
    found += mark_len;
    (void)snprintf(rest, cap, "%.*s", (int)(log->len - (size_t)(found - log->bytes)), (const char *)found);
    rest[dsdn_shown(rest, strcspn(rest, "\n"))] = 0;
}

void contact_find_in_log(struct contact *c, const uint8_t node[32], const char *mark, char *rest, size_t cap)
{
    struct dsdn_buffer log = {.bytes = NULL};
    (void)read_log(c, node, &(struct reader){services_collect, &log, false}, &(struct dsdn_error){0});
    copy_rest(&log, find_start(&log, c->service->generation), mark, rest, cap);
    free(log.bytes);
}

int contact_search_log(struct contact *c, const uint8_t node[32], const char *mark, char *rest, size_t cap,
                       struct dsdn_error *error)
{
    struct dsdn_buffer log = {.bytes = NULL};
    const int rc = read_log(c, node, &(struct reader){services_collect, &log, false}, error);
    copy_rest(&log, log.bytes, mark, rest, cap);
    free(log.bytes);
    return rc;
}

/* Why a service has moved is in the log of the node that it left. */
static int read_former(struct contact *c, const uint8_t node[32], const struct reader *r,
                       struct dsdn_error *error)
{
    static const char mark[] = "this node is active";
    const struct dsdn *a = c->service->client;
    struct dsdn_buffer log = {.bytes = NULL};
    int rc = DSDN_OK;
    (void)read_log(c, node, &(struct reader){services_collect, &log, false}, &(struct dsdn_error){0});
    if (log.len && memmem(log.bytes, log.len, mark, strlen(mark))) {
        agent_info(a, TR(a, "the log begins with that of node %s, which ran the service earlier"),
                   OWNED_NODE(node));
        rc = r->output(r->self, false, (struct dsdn_view){log.bytes, log.len}, error);
    }
    free(log.bytes);
    return rc;
}

static int read_all(struct owned *s, const struct reader *r, struct dsdn_error *error)
{
    struct contact_answer answers[SERVICE_NODES_MAX];
    struct contact contact;
    int active = -1, rc = contact_open(&contact, s, error);
    if (!rc) rc = contact_survey(&contact, answers, &active, error);
    for (int i = 0; i < (int)s->listed.place_cnt && !rc; i++)
        if (i != active && !answers[i].code) rc = read_former(&contact, answers[i].node, r, error);
    if (!rc && active < 0) rc = contact_find_active(&contact, &answers[active = 0], error);
    return contact_close(&contact, rc ? rc : read_log(&contact, answers[active].node, r, error));
}

static int follow_active(struct owned *s, const struct reader *r, bool is_retry, struct dsdn_error *error)
{
    struct contact_answer active;
    struct contact contact;
    int rc = contact_open(&contact, s, error);
    if (!rc && is_retry) rc = contact_pause(&contact, RETRY_MS, error);
    if (!rc && (rc = contact_find_active(&contact, &active, error)) == DSDN_E_IO && is_retry)
        rc = DSDN_E_AGAIN;
    if (!rc && is_retry)
        agent_warn(s->client, TR(s->client, "continuing with the log of node %s, from its beginning"),
                   OWNED_NODE(active.node));
    return contact_close(&contact, rc ? rc : read_log(&contact, active.node, r, error));
}

int services_logs(struct dsdn *client, const struct deploy_options *options, bool follows,
                  services_output_fn *output, void *self, struct dsdn_error *error)
{
    const struct reader reader = {output, self, follows};
    struct owned s;
    int rc = owned_open(&s, client, options, false, error);
    for (bool is_retry = false; !rc && !(rc = owned_check_running(&s, error)); is_retry = true) {
        if ((rc = follows ? follow_active(&s, &reader, is_retry, error) : read_all(&s, &reader, error)) !=
                DSDN_E_AGAIN ||
            !follows)
            break;
        rc = owned_load(&s, error);
    }
    return owned_close(&s, rc);
}

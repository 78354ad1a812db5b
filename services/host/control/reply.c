#include "services/host/control/reply.h"

#include "log/text/number.h"
#include "services/host/control/feed.h"
#include "services/host/control/peer_requests.h"

static int answer_feed(const struct host *h, const struct request *r, struct dsdn_text *t, struct dsdn_error *error)
{
    uint64_t from = feed_next(h->feed);
    if (r->cnt > 1 || (r->cnt && !text_number(r->arguments[0], &from))) return dsdn_fail(error, DSDN_E_USAGE, "usage: feed [NUMBER]");
    feed_write_page(h->feed, from, t);
    return DSDN_OK;
}

static int answer(struct host *h, const struct request *r, struct dsdn_text *t, struct dsdn_error *error)
{
    if (strcmp(r->name, "feed") == 0) return answer_feed(h, r, t, error);
    int rc = h->service->request ? h->service->request(h, r, t, error) : DSDN_E_NOT_FOUND;
    return rc == DSDN_E_NOT_FOUND ? peers_answer(h, r, t, error) : rc;
}

static void write_reply(struct host *h, const char *dir, struct dsdn_view text, struct dsdn_text *reply)
{
    struct dsdn_error error = DSDN_ERROR_INIT;
    struct request r;
    dsdn_text_clear(reply);
    dsdn_text_open(reply, '{');
    int rc = request_parse(text, &r, &error);
    if (!rc && !h) rc = peers_answer_from_files(dir, &r, reply, &error);
    if (!rc && h) rc = answer(h, &r, reply, &error);
    if (!rc) rc = dsdn_text_status(reply, &error);
    if (rc) {
        dsdn_text_clear(reply);
        dsdn_text_open(reply, '{');
        dsdn_text_member_string(reply, "code", dsdn_error_name(rc));
        dsdn_text_member_string(reply, "message", error.message);
    }
    dsdn_text_close(reply, '}');
    dsdn_text_line(reply);
}

void reply_from_host(struct host *h, struct dsdn_view request, struct dsdn_text *reply)
{
    write_reply(h, NULL, request, reply);
}

void reply_from_files(const char *dir, struct dsdn_view request, struct dsdn_text *reply)
{
    write_reply(NULL, dir, request, reply);
}

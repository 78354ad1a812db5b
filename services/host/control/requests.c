#include "services/host/control/requests.h"

#include <stdlib.h>

static bool is_space(uint8_t c)
{
    return c == ' ' || c == '\t' || c == '\r' || c == '\n';
}

int request_parse(struct dsdn_view text, struct request *r, struct dsdn_error *error)
{
    size_t words = 0, len = 0;
    memset(r, 0, sizeof *r);
    for (size_t i = 0; i < text.len; i++) {
        uint8_t c = text.bytes[i];
        if (is_space(c)) {
            len = 0;
            continue;
        }
        if (c < '!' || c > '~') return dsdn_fail(error, DSDN_E_USAGE, "byte %zu of the request is not printable ASCII", i);
        if (!len && ++words > 1 + REQUEST_ARGUMENTS) return dsdn_fail(error, DSDN_E_USAGE, "the request has too many words");
        if (len + 1 == REQUEST_WORD_CAP) return dsdn_fail(error, DSDN_E_USAGE, "word %zu of the request is too long", words);
        (words == 1 ? r->name : r->arguments[words - 2])[len++] = (char)c;
    }
    return words ? DSDN_OK : dsdn_fail(error, DSDN_E_USAGE, "the request is empty");
}

static int answer_feed(const struct host *h, const struct request *r, struct dsdn_text *t, struct dsdn_error *error)
{
    const char *from = r->arguments[0];
    if (from[strspn(from, "0123456789")] || *r->arguments[1]) return dsdn_fail(error, DSDN_E_USAGE, "usage: feed [NUMBER]");
    feed_write_page(h->feed, *from ? strtoull(from, NULL, 10) : feed_next(h->feed), t);
    return DSDN_OK;
}

static int answer(struct host *h, const struct request *r, struct dsdn_text *t, struct dsdn_error *error)
{
    if (strcmp(r->name, "feed") == 0) return answer_feed(h, r, t, error);
    return dsdn_fail(error, DSDN_E_USAGE, "there is no request \"%.40s\"", r->name);
}

void reply_from_host(struct host *h, struct dsdn_view text, struct dsdn_text *reply)
{
    struct dsdn_error error = DSDN_ERROR_INIT;
    struct request r;
    dsdn_text_clear(reply);
    dsdn_text_open(reply, '{');
    int rc = request_parse(text, &r, &error);
    if (!rc) rc = answer(h, &r, reply, &error);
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

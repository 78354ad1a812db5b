/* What a service, its node or a visitor can send: frames of the multiplexer, HTTP messages and lists of
 * hosts. */
#include "tests/fuzz/fuzz.h"

#include "net/mux/join.h"
#include "net/proxy/destinations.h"
#include "net/proxy/rewrite.h"

/* Each stream is joined to one that leads back, so the input controls both. */
static void reflect(void *self, struct mux_stream *s, uint8_t kind, const uint8_t *head, size_t len)
{
    (void)mux_join(s, mux_open(*(struct mux **)self, kind, head, len), NULL, NULL);
}

static void as_frames(struct dsdn_view in)
{
    struct mux *m = mux_new(&(struct mux_options){.streams_max = 4, .accept = reflect, .self = &m});
    for (size_t at = 0, len = 1 + in.len % 23; at + len <= in.len && mux_input(m, in.bytes + at, len);
         at += len) {
        mux_sent(m, mux_output(m, NULL) / 2);
        CHECK(mux_stream_count(m) <= 8);
    }
    mux_free(m, MUX_LOST, NULL);
}

static void check_field(void *self, const char *name, const char *value)
{
    (void)self;
    CHECK(!strpbrk(name, ": \r\n") && !strpbrk(value, "\r\n"));
}

static void as_message(struct dsdn_view in, bool is_request)
{
    const struct visitor visitor = {.host = "a", .https = true};
    size_t len = message_head_len(in, &(size_t){0});
    const char *why;
    struct message *m = len ? message_parse((struct dsdn_view){in.bytes, len}, is_request, &why) : NULL;
    struct message_body body;
    struct dsdn_text out;
    uint8_t piece[7];
    dsdn_text_init(&out, 1 << 20, 0);
    if (m && !message_framing(&m->head, &body)) {
        if (is_request) rewrite_request(&m->head, &body, &visitor, &out);
        CHECK(!is_request || strstr(out.bytes, "\r\n\r\n") == out.bytes + out.len - 4);
        rewrite_response(&m->head, &visitor, check_field, NULL);
        in = (struct dsdn_view){in.bytes + len, in.len - len};
        while (message_body_read(&body, &in, piece, sizeof piece)) {
        }
    }
    dsdn_text_free(&out);
    free(m);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    char *list = strndup((const char *)data, size), missing[DESTINATION_HOST_CAP];
    struct destination d;
    as_frames((struct dsdn_view){data, size});
    as_message((struct dsdn_view){data, size}, true);
    as_message((struct dsdn_view){data, size}, false);
    CHECK(list && destinations_cover(list, list, missing) == !destinations_check(list, NULL));
    CHECK(!destination_parse((const char *)data, size, 80, &d) || destinations_contain(list, &d));
    free(list);
    return 0;
}

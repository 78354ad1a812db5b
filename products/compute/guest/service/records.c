#include "products/compute/guest/service/service.h"

#include "log/array.h"

#include <errno.h>
#include <stdlib.h>
#include <unistd.h>

enum {
    HEAD = DSDN_GUEST_RECORD_HEAD,
    DRAIN_READS = 64 /* the largest pipe; a survivor may still be writing */
};

int records_next(struct records *r, struct dsdn_view *body)
{
    if (r->in_len < HEAD) r->in_len += mux_read(r->stream, r->in + r->in_len, HEAD - r->in_len);
    if (r->in_len < HEAD) return RECORD_NONE;
    *body = (struct dsdn_view){r->in + HEAD, dsdn_load32(r->in + 1)};
    if (!r->in[0] || body->len > DSDN_GUEST_RECORD_MAX) return RECORD_INVALID;
    r->in_len += mux_read(r->stream, r->in + r->in_len, HEAD + body->len - r->in_len);
    if (r->in_len < HEAD + body->len) return RECORD_NONE;
    r->in_len = 0;
    return r->in[0];
}

uint8_t *records_add(struct records *r, enum dsdn_guest_record type, size_t len)
{
    size_t at = r->out_len;
    r->out_len += HEAD + len;
    must_fit(ARRAY_RESERVE(r->out, r->out_cap, r->out_len));
    r->out[at] = (uint8_t)type;
    dsdn_store32(r->out + at + 1, (uint32_t)len);
    return r->out + at + HEAD;
}

void records_put(struct records *r, enum dsdn_guest_record type, const void *body, size_t len)
{
    uint8_t *to = records_add(r, type, len);
    if (len) memcpy(to, body, len);
}

bool records_relay(struct records *r, enum dsdn_guest_record type, int *fd)
{
    uint8_t bytes[DSDN_GUEST_CHUNK];
    ssize_t n = *fd < 0 ? 0 : read(*fd, bytes, sizeof bytes);
    if (n > 0)
        records_put(r, type, bytes, (size_t)n);
    else if (n == 0 || errno != EAGAIN)
        loop_close_fd(fd);
    return n > 0;
}

void records_drain(struct records *r, enum dsdn_guest_record type, int *fd)
{
    for (int i = 0; i < DRAIN_READS && records_relay(r, type, fd); i++) continue;
}

bool records_flush(struct records *r)
{
    if (r->out_len) r->out_sent += mux_write(r->stream, r->out + r->out_sent, r->out_len - r->out_sent);
    if (r->out_sent < r->out_len) return false;
    free(r->out);
    r->out = NULL;
    r->out_len = r->out_cap = r->out_sent = 0;
    return true;
}

void records_end(struct records *r, const char *failure)
{
    if (failure)
        mux_reset(r->stream, MUX_FAILED, failure);
    else
        mux_close(r->stream);
    free(r->out);
}

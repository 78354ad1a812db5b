#include "products/compute/service/records.h"

#include <sodium.h>
#include <stdlib.h>

void record_stream_close(struct record_stream *r)
{
    mux_close(r->stream);
    sodium_memzero(r, sizeof *r);
}

static bool fill(struct record_stream *r, size_t len)
{
    if (r->in_len < len) r->in_len += mux_read(r->stream, r->in + r->in_len, len - r->in_len);
    return r->in_len >= len;
}

int record_stream_peek(struct record_stream *r, struct service_record *record, struct dsdn_error *error)
{
    if (!r->stream) return dsdn_fail(error, DSDN_E_IO, "the channel to the guest has ended");
    if (fill(r, DSDN_GUEST_RECORD_HEAD)) {
        uint32_t len = dsdn_load32(r->in + 1);
        if (len > DSDN_GUEST_RECORD_MAX)
            return dsdn_fail(error, DSDN_E_MALFORMED, "the guest sent a record of %u bytes", len);
        *record = (struct service_record){r->in[0], {r->in + DSDN_GUEST_RECORD_HEAD, len}};
        if (fill(r, DSDN_GUEST_RECORD_HEAD + len)) return DSDN_OK;
    }
    if (!mux_at_end(r->stream)) return dsdn_fail(error, DSDN_E_AGAIN, "the guest does not answer");
    return dsdn_fail(error, DSDN_E_IO, "%s",
                     *mux_reason(r->stream) ? mux_reason(r->stream) : "the guest has closed the stream");
}

void record_stream_skip(struct record_stream *r)
{
    r->in_len = 0;
}

void record_stream_add(struct record_stream *r, uint8_t type, const void *bytes, size_t len)
{
    uint8_t *at = r->out + r->out_len;
    if (DSDN_GUEST_RECORD_HEAD + len > sizeof r->out - r->out_len) abort();
    at[0] = type;
    dsdn_store32(at + 1, (uint32_t)len);
    if (len) memcpy(at + DSDN_GUEST_RECORD_HEAD, bytes, len);
    r->out_len += DSDN_GUEST_RECORD_HEAD + len;
}

bool record_stream_flush(struct record_stream *r)
{
    if (r->stream && r->sent < r->out_len)
        r->sent += mux_write(r->stream, r->out + r->sent, r->out_len - r->sent);
    if (r->sent < r->out_len) return false;
    r->sent = r->out_len = 0;
    return true;
}

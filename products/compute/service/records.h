/* records.h: the host's end of a stream of records to a guest (products/compute/guest/streams.h). */
#ifndef DSDN_COMPUTE_SERVICE_RECORDS_H
#define DSDN_COMPUTE_SERVICE_RECORDS_H

#include "net/mux/mux.h"
#include "products/compute/service/data.h"

/* Zero at the start. */
struct record_stream {
    struct mux_stream *stream; /* NULL: it is closed */
    size_t in_len, out_len, sent;
    uint8_t in[DSDN_GUEST_RECORD_HEAD + DSDN_GUEST_RECORD_MAX];
    uint8_t out[3 * SERVICE_DESCRIPTION_MAX]; /* for a record of any size, or all secrets with their heads */
};

/* It wipes the buffers. */
void record_stream_close(struct record_stream *r);

/* The record stays until record_stream_skip.  AGAIN.  IO: the stream has ended.  MALFORMED. */
int record_stream_peek(struct record_stream *r, struct service_record *record, struct dsdn_error *error);
void record_stream_skip(struct record_stream *r);

/* record_stream_add needs room in `out`, all of which is free after record_stream_flush has returned true. */
void record_stream_add(struct record_stream *r, uint8_t type, const void *bytes, size_t len);
bool record_stream_flush(struct record_stream *r);

#endif

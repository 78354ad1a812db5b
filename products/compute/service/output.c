#include "products/compute/service/output.h"

enum { CUT_LINE_MAX = 4096 /* the rest of a longer line is shown */ };

static size_t contiguous(uint64_t position, uint64_t len)
{
    size_t room = SERVICE_OUTPUT_MAX - position % SERVICE_OUTPUT_MAX;
    return len < room ? len : room;
}

void service_output_add(struct service_output *o, struct dsdn_view bytes)
{
    for (size_t at = 0, len; at < bytes.len; at += len, o->end += len) {
        len = contiguous(o->end, bytes.len - at);
        memcpy(o->ring + o->end % SERVICE_OUTPUT_MAX, bytes.bytes + at, len);
    }
}

void service_output_add_line(struct service_output *o, const char *line)
{
    const struct dsdn_view feed = {(const uint8_t *)"\n", 1};
    if (o->end && o->ring[(o->end - 1) % SERVICE_OUTPUT_MAX] != '\n') service_output_add(o, feed);
    service_output_add(o, (struct dsdn_view){(const uint8_t *)line, strlen(line)});
    service_output_add(o, feed);
}

static uint64_t oldest_line(const struct service_output *o)
{
    uint64_t oldest = o->end - SERVICE_OUTPUT_MAX;
    for (uint64_t at = oldest; at < oldest + CUT_LINE_MAX; at++)
        if (o->ring[at % SERVICE_OUTPUT_MAX] == '\n') return at + 1;
    return oldest;
}

struct dsdn_view service_output_peek(const struct service_output *o, uint64_t *position)
{
    if (o->end - *position > SERVICE_OUTPUT_MAX) *position = oldest_line(o);
    return (struct dsdn_view){o->ring + *position % SERVICE_OUTPUT_MAX,
                              contiguous(*position, o->end - *position)};
}

/* output.h: the newest MiB of a service's log.  No I/O. */
#ifndef DSDN_COMPUTE_SERVICE_OUTPUT_H
#define DSDN_COMPUTE_SERVICE_OUTPUT_H

#include "log/base.h"

enum { SERVICE_OUTPUT_MAX = 1 << 20 };

/* Zero at the start.  Positions count from the first byte that was ever added. */
struct service_output {
    uint64_t end;
    uint8_t ring[SERVICE_OUTPUT_MAX];
};

void service_output_add(struct service_output *output, struct dsdn_view bytes);
/* service_output_add_line first ends a line that is open. */
void service_output_add_line(struct service_output *output, const char *line);

/* service_output_peek returns some bytes from *position on.  If those were overwritten, it first moves
 * *position to the oldest line. */
struct dsdn_view service_output_peek(const struct service_output *output, uint64_t *position);

#endif

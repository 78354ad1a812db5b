/* meter.h: counts requests and the bytes of responses, by the path of the URL and by method.
 *
 * The node answers on any path, so a test tells its clients apart by giving each a path of its own. */
#ifndef DSDN_ADAPTERS_DEVNET_METER_H
#define DSDN_ADAPTERS_DEVNET_METER_H

#include "log/json.h"

enum { DSDN_DEVNET_METER_PATH = 64, DSDN_DEVNET_METER_LINES = 512 };

struct dsdn_devnet_count {
    uint64_t requests, refused, bytes; /* refused: of the requests, with status 429 */
};

struct dsdn_devnet_meter {
    struct dsdn_devnet_meter_line {
        char path[DSDN_DEVNET_METER_PATH];
        const char *method;
        struct dsdn_devnet_count count;
    } lines[DSDN_DEVNET_METER_LINES];
    uint32_t cnt;
    struct dsdn_devnet_count rest; /* for which there was no line left */
};

/* `method` must outlive the meter.  The devnet's own methods are not counted. */
void dsdn_devnet_meter_add(struct dsdn_devnet_meter *meter, const char *path, const char *method, struct dsdn_devnet_count count);

/* dsdn_devnet_meter_write writes the sums of a path ("": of all), and those of each method, as an object. */
void dsdn_devnet_meter_write(const struct dsdn_devnet_meter *meter, const char *path, struct dsdn_text *t);

#endif

/* denied.h: the list of files that a gateway does not serve, from a file that may change meanwhile.
 *
 *     # a name in each line
 *     6ab3...09     told as deleted, 410
 *     77f0...1c law told as 451 */
#ifndef DSDN_NETWORK_GATEWAY_DENIED_H
#define DSDN_NETWORK_GATEWAY_DENIED_H

#include "log/error.h"
#include "products/storage/gateway/gateway.h"

#include <sys/stat.h>

struct denied {
    struct dsdn_gateway_denied *list;
    uint32_t cnt;
    struct stat read; /* the file, when it was read */
};

/* denied_read reads the file when it is another one than the last time; *news says so.  After an error the
 * list is the old one. */
int denied_read(struct denied *d, const char *path, bool *news, struct dsdn_error *error);

#endif

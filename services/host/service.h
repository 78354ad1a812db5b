/* service.h: how programs that run until they are told to stop begin alike. */
#ifndef DSDN_SERVICES_HOST_SERVICE_H
#define DSDN_SERVICES_HOST_SERVICE_H

#include "net/lines.h"

/* service_lines opens the lines on standard error as --log-format, --quiet and --verbose say.  USAGE: another format than
 * text or json. */
int service_lines(struct dsdn_lines *lines, const char *format, bool quiet, bool verbose, struct dsdn_error *error);

/* service_room looks whether the data directory `dir`, which is there, takes some more bytes.  What begins on a full disk would end
 * soon after, when somebody believes that it runs.  NO_SPACE. */
int service_room(const char *dir, struct dsdn_error *error);

#endif

/* gateways.h: the places at which a home looks for the S3 gateways of a space: data directories and URLs.
 *
 * Each line of HOME/gateways has the public key of a space, a blank, and a URL or an absolute path. */
#ifndef DSDN_CLIENT_GATEWAYS_H
#define DSDN_CLIENT_GATEWAYS_H

#include "log/base.h"
#include "log/error.h"

#define GATEWAYS_FILE "gateways"

struct gateways {
    char **places;
    size_t cnt, cap;
};

static inline bool client_gateways_is_url(const char *place)
{
    return strstr(place, "://") != NULL;
}

/* client_gateways_add ignores NULL, "" and a place that the list has. */
int client_gateways_add(struct gateways *list, const char *place, struct dsdn_error *error);
/* client_gateways_load adds the places that the home has recorded. */
int client_gateways_load(struct gateways *list, const char *home, const uint8_t space[32], struct dsdn_error *error);
void client_gateways_free(struct gateways *list);

int client_gateways_record(const char *home, const uint8_t space[32], const char *place, struct dsdn_error *error);

#endif

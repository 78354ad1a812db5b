/* site_hosts.h: host names of sites, from a file that may change while the service runs.
 *
 *     # a host name, and the site's label or hash
 *     www.example.org 5xk3...2a */
#ifndef DSDN_NETWORK_GATEWAY_SITE_HOSTS_H
#define DSDN_NETWORK_GATEWAY_SITE_HOSTS_H

#include "services/host/list_file.h"

struct site_host {
    const char *name;
    uint8_t key[32];
};

struct site_hosts {
    struct site_host *list; /* sorted; the names are in `text` */
    size_t cnt;
    char *text;
    struct stat read;
};

/* site_hosts_read reads the file if it has changed.  After an error the list is the old one. */
int site_hosts_read(struct site_hosts *hosts, const char *path, struct dsdn_error *error);
/* `name` is as site_host_parse writes it.  NULL: it is not listed. */
const struct site_host *site_hosts_find(const struct site_hosts *hosts, const char *name);
void site_hosts_free(struct site_hosts *hosts);

#endif

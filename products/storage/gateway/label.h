/* label.h: the names of sites.  A site's key is that of its bucket's head in table `object`, and its label is that key in base32, which
 * fits into one label of a host name.  Pure functions. */
#ifndef DSDN_STORAGE_GATEWAY_LABEL_H
#define DSDN_STORAGE_GATEWAY_LABEL_H

#include "log/base.h"

enum { SITE_LABEL_LEN = 52, SITE_HOST_CAP = 254 };

void site_label(const uint8_t key[32], char out[SITE_LABEL_LEN + 1]);
/* site_key_parse reads a label, or 64 hex digits, in either case. */
bool site_key_parse(const char *text, size_t len, uint8_t key[32]);

/* site_host_parse writes the name in a Host header in lower case, without the port and a final dot.  False: it is not a DNS name. */
bool site_host_parse(const char *header, char out[SITE_HOST_CAP]);

#endif

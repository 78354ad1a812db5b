/* url.h: the parts of a URL, and percent-encoding, by libcurl.  Whoever decides by a URL whom to contact must
 * take it apart here, because this is the host that libcurl dials.  It reads http:/h and http://0x7f.1 too.
 */
#ifndef DSDN_NET_URL_H
#define DSDN_NET_URL_H

#include "log/json.h"

enum { DSDN_URL_HOST_CAP = 320, DSDN_URL_PATH_CAP = 256 };

struct dsdn_url {
    char scheme[48];              /* in lower case */
    char host[DSDN_URL_HOST_CAP]; /* an IPv6 address has its brackets */
    char port[8];                 /* with its colon; empty: the URL names none */
    char path[DSDN_URL_PATH_CAP]; /* at least "/"; as it was written, and cut if it is longer */
    bool has_user, has_query, has_fragment;
};

/* dsdn_url_parse takes a URL of any scheme that has a host.  False: it is none, or there is no memory. */
bool dsdn_url_parse(const char *text, struct dsdn_url *url);

/* Whether it has only a scheme, a host and a port.  Anything else may be a secret. */
bool dsdn_url_is_origin(const struct dsdn_url *url);

/* dsdn_url_encode appends the bytes.  All but letters, digits, "-._~" and those in `kept` become %XX, in
 * upper case, as SigV4 requires. */
void dsdn_url_encode(struct dsdn_text *out, const char *text, size_t len, const char *kept);

/* dsdn_url_decode decodes in place, and leaves a malformed escape as it is.  False: there was one, or %00, or
 * no memory. */
bool dsdn_url_decode(char *text);

#endif

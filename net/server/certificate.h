/* certificate.h: the certificate chain and key of an HTTPS server, from PEM files that may be renewed while it runs. */
#ifndef DSDN_NET_SERVER_CERTIFICATE_H
#define DSDN_NET_SERVER_CERTIFICATE_H

#include "log/error.h"

#include <gnutls/gnutls.h>

struct certificate;

struct certificate_files {
    const char *chain, *key;
    struct certificate *current; /* NULL: none was loaded */
    uint64_t stamps[2][3];       /* of both files when they were last read */
};

/* certificate_load replaces files->current, and leaves it if it fails.  MALFORMED. */
int certificate_load(struct certificate_files *files, struct dsdn_error *error);
bool certificate_changed(const struct certificate_files *files);

/* certificate_attach makes a session present the certificate, which then lives until certificate_release.  NULL: it failed. */
struct certificate *certificate_attach(struct certificate *c, gnutls_session_t session);
/* NULL is fine. */
void certificate_release(struct certificate *c);

#endif

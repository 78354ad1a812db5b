/* placeholder.h: the namespaces that templates of settings have.  Celestia takes blobs in neither, so they stand for the one in the
 * genesis. */
#ifndef DSDN_SERVICES_HOST_PLACEHOLDER_H
#define DSDN_SERVICES_HOST_PLACEHOLDER_H

#include "adapters/primary.h"

static inline bool namespace_is_placeholder(const uint8_t ns[DSDN_NAMESPACE_LEN])
{
    char hex[2 * DSDN_NAMESPACE_LEN + 1];
    dsdn_hex_encode(ns, DSDN_NAMESPACE_LEN, hex);
    return !hex[strspn(hex, "0")] || !strcmp(hex, "0102030405060708091011121314151617181920212223242526272829");
}

#endif

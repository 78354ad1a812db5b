/* pointers.h: the names of objects that are no files, but lead to a catalog of images. */
#ifndef DSDN_STORAGE_FILES_POINTERS_H
#define DSDN_STORAGE_FILES_POINTERS_H

#include "log/base.h"

/* The second has the key of an account that publishes in its owner's place. */
static const uint8_t dsdn_catalog_pointer[32] = "DSDNLINK catalog",
                     dsdn_catalog_delegation[32] = "DSDNLINK publisher";

static inline bool dsdn_catalog_is_pointer(const uint8_t name[32])
{
    return dsdn_equal32(name, dsdn_catalog_pointer) || dsdn_equal32(name, dsdn_catalog_delegation);
}

#endif

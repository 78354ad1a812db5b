/* da_option.h: the value of --da: a node's URL, alone or as celestia:URL?namespace=HEX or avail:URL. */
#ifndef DSDN_ADAPTERS_DA_OPTION_H
#define DSDN_ADAPTERS_DA_OPTION_H

#include "adapters/primary.h"

struct da_option {
    char url[DSDN_PRIMARY_URL_MAX + 1];
    uint8_t ns[DSDN_NAMESPACE_LEN];
    bool has_namespace, is_avail;
};

/* False: it has none of these forms, or the URL is too long. */
bool da_option_parse(const char *text, struct da_option *out);

#endif

#include "adapters/da_option.h"

#include <string.h>

bool da_option_parse(const char *text, struct da_option *out)
{
    static const char query[] = "?namespace=";
    out->is_avail = strncmp(text, "avail:", 6) == 0;
    if (strncmp(text, "celestia:", 9) == 0 || out->is_avail)
        text = strchr(text, ':') + 1;
    else if (!strstr(text, "://"))
        return false;
    const char *ns = strstr(text, query);
    const size_t len = ns ? (size_t)(ns - text) : strlen(text);
    if (!len || len > DSDN_PRIMARY_URL_MAX) return false;
    memcpy(out->url, text, len);
    out->url[len] = 0;
    out->has_namespace = ns != NULL;
    return !ns || dsdn_namespace_parse(ns + sizeof query - 1, out->ns, NULL) == DSDN_OK;
}

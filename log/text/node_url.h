/* node_url.h: whether two URLs name the same DA node, which decides where a token may go. */
#ifndef DSDN_LOG_TEXT_NODE_URL_H
#define DSDN_LOG_TEXT_NODE_URL_H

#include <stdbool.h>
#include <string.h>

/* Narrows a URL to its host, port and path.  A node serves ws:// and http:// alike, and the query names only
 * a namespace. */
static inline size_t node_url_core(const char **url)
{
    const char *scheme_end = strstr(*url, "://");
    if (scheme_end) *url = scheme_end + strlen("://");
    size_t len = strcspn(*url, "?");
    while (len && (*url)[len - 1] == '/') len--;
    return len;
}

static inline bool node_url_same(const char *a, const char *b)
{
    const size_t len = node_url_core(&a);
    return len == node_url_core(&b) && memcmp(a, b, len) == 0;
}

#endif

/* node_url.h: whether two URLs name the same DA node, which decides where a token may go.  They
 * are compared as text, because a setting may also be a word such as `env`. */
#ifndef DSDN_LOG_TEXT_NODE_URL_H
#define DSDN_LOG_TEXT_NODE_URL_H

#include <stdbool.h>
#include <string.h>

/* Narrows a URL to its host, port and path.  A node serves ws:// and http:// alike, and the query names only
 * a namespace.  Only a scheme at the very start is dropped: libcurl takes http:/a/://b to a. */
static inline size_t node_url_core(const char **url)
{
    const char *slashes = *url + strcspn(*url, "/?#");
    if (slashes > *url && strncmp(slashes - 1, "://", 3) == 0) *url = slashes + 2;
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

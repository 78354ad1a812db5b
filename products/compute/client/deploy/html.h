/* html.h: reads the start tags of a page in one pass.  Character references are not decoded.  Pure functions.
 */
#ifndef DSDN_COMPUTE_CLIENT_DEPLOY_HTML_H
#define DSDN_COMPUTE_CLIENT_DEPLOY_HTML_H

#include <stdbool.h>
#include <stddef.h>

enum { HTML_PAGE_MAX = 4 << 20 /* larger pages are not examined */, HTML_VALUE_CAP = 1024 };

/* It points into the page. */
struct html_tag {
    const char *name, *attributes;
    const char *content; /* what follows the tag */
};

/* html_next_tag advances *at, in a text that ends with a zero byte.  It skips comments and the content of
 * scripts.  False: the end. */
bool html_next_tag(const char **at, struct html_tag *tag);
bool html_is(const struct html_tag *tag, const char *name);
/* Whether an end tag follows, after nothing but white space. */
bool html_is_empty(const struct html_tag *tag);
/* These two return `value`, which is "" if there is none or it is too long. */
const char *html_attribute(const struct html_tag *tag, const char *name, char value[HTML_VALUE_CAP]);
const char *html_title(const char *page, char value[HTML_VALUE_CAP]);

#endif

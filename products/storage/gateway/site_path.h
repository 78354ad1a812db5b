/* site_path.h: which keys of a site can answer a path (docs/reference/http.md).  Pure functions. */
#ifndef DSDN_STORAGE_GATEWAY_SITE_PATH_H
#define DSDN_STORAGE_GATEWAY_SITE_PATH_H

#include "products/storage/buckets/stream.h"

#define SITE_APP_KEY       "200.html"
#define SITE_NOT_FOUND_KEY "404.html"
enum { SITE_KEY_CAP = BUCKET_KEY_MAX + 2 /* a key that is cut off is still too long */ };

/* In the order in which they are tried. */
enum site_candidate {
    SITE_THE_FILE,       /* PATH; if that is empty or ends in a slash, PATH ‖ index.html */
    SITE_ITS_INDEX,      /* PATH/index.html, by a redirect to PATH/ */
    SITE_ITS_PAGE,       /* PATH.html; for PATH/ by a redirect to PATH */
    SITE_APP_PAGE,       /* for a route of a single-page app */
    SITE_NOT_FOUND_PAGE, /* with status 404 */
    SITE_CANDIDATES
};

/* A path is decoded, and lacks the first slash. */
bool site_path_is_folder(const char *path);
/* False: the path has no such candidate. */
bool site_path_key(const char *path, enum site_candidate candidate, char key[SITE_KEY_CAP]);
/* Whether a request is for a page, and not for an asset or data.  Its headers Accept and Sec-Fetch-Dest may
 * be NULL. */
bool site_path_is_route(const char *path, const char *accept, const char *destination);

#endif

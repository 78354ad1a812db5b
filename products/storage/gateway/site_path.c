#include "products/storage/gateway/site_path.h"

#include "net/server/file_headers.h"

#include <stdio.h>

bool site_path_is_folder(const char *path)
{
    return !*path || path[strlen(path) - 1] == '/';
}

bool site_path_key(const char *path, enum site_candidate candidate, char key[SITE_KEY_CAP])
{
    bool folder = site_path_is_folder(path);
    if ((candidate == SITE_ITS_INDEX && folder) || (candidate == SITE_ITS_PAGE && !*path)) return false;
    switch (candidate) {
    case SITE_THE_FILE: (void)snprintf(key, SITE_KEY_CAP, "%s%s", path, folder ? "index.html" : ""); break;
    case SITE_ITS_INDEX: (void)snprintf(key, SITE_KEY_CAP, "%s/index.html", path); break;
    case SITE_ITS_PAGE:
        (void)snprintf(key, SITE_KEY_CAP, "%.*s.html", (int)strlen(path) - folder, path);
        break;
    default:
        (void)snprintf(key, SITE_KEY_CAP, "%s",
                       candidate == SITE_APP_PAGE ? SITE_APP_KEY : SITE_NOT_FOUND_KEY);
    }
    return true;
}

/* A route may have a dot, as /users/j.doe has.  Crawlers and curl accept anything, so for them only the name
 * can tell. */
bool site_path_is_route(const char *path, const char *accept, const char *destination)
{
    const char *slash = strrchr(path, '/'), *name = slash ? slash + 1 : path;
    if (*path == '.' || strncmp(path, "api/", 4) == 0 || dsdn_http_type_of_name(name)) return false;
    if (dsdn_http_accepts(accept, "text/html", NULL)) return true;
    return !destination && !strchr(name, '.') && (!accept || strcmp(accept, "*/*") == 0);
}

/* javascript.h: the image of a single JavaScript program. */
#ifndef DSDN_COMPUTE_CLIENT_IMAGES_JAVASCRIPT_H
#define DSDN_COMPUTE_CLIENT_IMAGES_JAVASCRIPT_H

#include "products/compute/client/images/image.h"

/* By the name's ending. */
bool javascript_is_script(const char *path);

/* javascript_list_files finds the nearest folder with a package.json, or else takes the script's.  It lists,
 * relative to that, the script, the files that it imports by relative paths, and the lists of packages. */
int javascript_list_files(const char *script, char root[PATH_MAX], struct word_list *names,
                          struct dsdn_error *error);

int local_image_of_javascript(struct image_builder *b, const char *script, struct local_image *image,
                              struct dsdn_error *error);

#endif

/* path.h: paths inside an image. */
#ifndef DSDN_COMPUTE_CLIENT_IMAGES_PATH_H
#define DSDN_COMPUTE_CLIENT_IMAGES_PATH_H

/* volumes.c.  Resolves dots and repeated slashes; the root becomes "".  As in Docker, a relative path starts
 * at the root, so `out` needs one byte more than `path`. */
void image_path_clean(const char *path, char *out);

#endif

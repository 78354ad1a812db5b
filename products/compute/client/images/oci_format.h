/* oci_format.h: reads what a container image says about itself.  All of it is untrusted. */
#ifndef DSDN_COMPUTE_CLIENT_IMAGES_OCI_FORMAT_H
#define DSDN_COMPUTE_CLIENT_IMAGES_OCI_FORMAT_H

#include "products/compute/client/images/image.h"

#include <jansson.h>

/* Whether it names a registry on this machine.  As in Docker, such a registry needs no TLS. */
bool oci_reference_is_loopback(const char *reference);

/* Checks the platform, and reads the configuration into `image`.  Each member that would change how a
 * container runs is obeyed, refused, or named in image->warnings. */
int oci_config_read(const json_t *config, struct local_image *image, struct dsdn_error *error);

/* Checks the digests and declared sizes of the layers.  An index has none, and passes. */
int oci_manifest_check(const json_t *manifest, struct dsdn_error *error);

/* The hexadecimal SHA-256 of a descriptor, or NULL. */
const char *oci_descriptor_hash(const json_t *descriptor);

/* The hash of an index's manifest for x86-64 Linux, or NULL. */
const char *oci_index_choose(const json_t *index);

#endif

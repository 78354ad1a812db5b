/* request.h: paths, names and headers of the OCI distribution specification 1.1.  Pure functions. */
#ifndef DSDN_STORAGE_FORMATS_OCI_REQUEST_H
#define DSDN_STORAGE_FORMATS_OCI_REQUEST_H

#include "products/storage/formats/oci/digest.h"
#include "products/storage/formats/s3/access.h"

enum { OCI_NAME_MAX = 255, OCI_TAG_MAX = 128 };

/* No component of a name begins with an underscore. */
bool oci_name_valid(const char *name);
bool oci_tag_valid(const char *tag);

enum oci_resource {
    OCI_NOTHING,
    OCI_PING,      /* /v2/ */
    OCI_CATALOG,   /* /v2/_catalog */
    OCI_TAGS,      /* /v2/NAME/tags/list */
    OCI_UPLOADS,   /* /v2/NAME/blobs/uploads/ */
    OCI_UPLOAD,    /* /v2/NAME/blobs/uploads/REFERENCE */
    OCI_BLOB,      /* /v2/NAME/blobs/REFERENCE */
    OCI_MANIFEST,  /* /v2/NAME/manifests/REFERENCE */
    OCI_REFERRERS, /* /v2/NAME/referrers/REFERENCE */
};

struct oci_path {
    enum oci_resource resource;
    char name[OCI_NAME_MAX + 1]; /* "": the path has none, or it is not valid */
    const char *reference;       /* the last component, within the path.  Not checked */
};
/* `path` is decoded and has no query. */
void oci_path_parse(const char *path, struct oci_path *out);

/* oci_range_parse reads the Content-Range of a chunk: FIRST-LAST. */
bool oci_range_parse(const char *text, uint64_t *from, uint64_t *len);

/* oci_authenticate checks a Basic Authorization header, which may be NULL.  The user is the ID of an access key and the password its
 * secret; for temporary credentials, a colon and the session token follow.  *key lacks the secret, and is all zero after a failure. */
bool oci_authenticate(const char *header, const struct s3_keys *keys, uint64_t now_seconds, struct s3_key *key);

#endif

/* manifest.h: what a registry needs to know of an image manifest or index. */
#ifndef DSDN_STORAGE_FORMATS_OCI_MANIFEST_H
#define DSDN_STORAGE_FORMATS_OCI_MANIFEST_H

#include "log/json.h"
#include "products/storage/formats/oci/digest.h"

#define OCI_INDEX_TYPE "application/vnd.oci.image.index.v1+json"
enum { OCI_MANIFEST_MAX = 4 << 20, OCI_DESCRIPTOR_MAX = 60000, OCI_TYPE_CAP = 256 };

struct oci_reference {
    char digest[OCI_DIGEST_CAP];
    uint64_t size;
};

struct oci_manifest {
    const char *type; /* static */
    bool is_index;
    char digest[OCI_DIGEST_CAP];
    size_t reference_cnt;
    struct oci_reference *references; /* what must exist: manifests of an index, otherwise blobs */
    char subject[OCI_DIGEST_CAP];     /* "": it has none */
    char artifact_type[OCI_TYPE_CAP]; /* may be "" */
    struct dsdn_text descriptor;      /* with a subject: its JSON in a list of referrers */
};

/* oci_manifest_type gives the static name of a supported media type, without parameters; otherwise NULL. */
const char *oci_manifest_type(const char *content_type);

/* content_type may be NULL.  MALFORMED, TOO_LARGE, NO_MEMORY.  Call oci_manifest_free in any case. */
int oci_manifest_parse(struct dsdn_view bytes, const char *content_type, struct oci_manifest *manifest, struct dsdn_error *error);
void oci_manifest_free(struct oci_manifest *manifest);

#endif

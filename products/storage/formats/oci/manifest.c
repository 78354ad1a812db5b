/* manifest.c: reads OCI image manifests and indexes, and their Docker counterparts of schema 2. */
#include "products/storage/formats/oci/manifest.h"

#include "log/json_value.h"

#include <stdlib.h>

enum { CONTAINERS_MAX = 65536, INDEX_TYPES = 2 };

static const char *const types[] = {OCI_INDEX_TYPE, "application/vnd.docker.distribution.manifest.list.v2+json",
                                    "application/vnd.oci.image.manifest.v1+json", "application/vnd.docker.distribution.manifest.v2+json", NULL};

const char *oci_manifest_type(const char *content_type)
{
    size_t len = content_type ? strcspn(content_type, "; \t") : 0;
    for (const char *const *type = types; len && *type; type++)
        if (strlen(*type) == len && !memcmp(*type, content_type, len)) return *type;
    return NULL;
}

static const char *text_of(const json_t *object, const char *key)
{
    return json_string_value(json_object_get(object, key));
}

/* Go writes an empty list or map as null. */
static json_t *member(const json_t *object, const char *key)
{
    json_t *value = json_object_get(object, key);
    return json_is_null(value) ? NULL : value;
}

static int read_type(const json_t *root, const char *content_type, struct oci_manifest *m, struct dsdn_error *error)
{
    const char *own = text_of(root, "mediaType");
    m->type = oci_manifest_type(content_type ? content_type : own);
    if (!m->type) return dsdn_fail(error, DSDN_E_MALFORMED, "the media type is not that of an OCI or Docker manifest or index");
    if (member(root, "mediaType") && (!own || strcmp(own, m->type) != 0))
        return dsdn_fail(error, DSDN_E_MALFORMED, "mediaType differs from the Content-Type, %s", m->type);
    if (json_integer_value(json_object_get(root, "schemaVersion")) != 2) return dsdn_fail(error, DSDN_E_MALFORMED, "schemaVersion must be 2");
    for (size_t i = 0; i < INDEX_TYPES; i++) m->is_index |= m->type == types[i];
    /* Otherwise one digest could stand for two images, depending on the media type. */
    if (m->is_index ? member(root, "layers") || member(root, "config") : member(root, "manifests") != NULL)
        return dsdn_fail(error, DSDN_E_MALFORMED, "the document has fields of both a manifest and an index");
    return DSDN_OK;
}

static int read_reference(const json_t *descriptor, const char *field, struct oci_reference *out, struct dsdn_error *error)
{
    const char *digest = text_of(descriptor, "digest");
    int64_t size;
    if (!oci_digest_valid(digest) || !dsdn_json_integer(json_object_get(descriptor, "size"), 0, INT64_MAX, &size))
        return dsdn_fail(error, DSDN_E_MALFORMED, "%s: a descriptor needs a sha256 digest and a size", field);
    memcpy(out->digest, digest, OCI_DIGEST_CAP);
    out->size = (uint64_t)size;
    return DSDN_OK;
}

/* Clients do not push such a layer. */
static bool is_foreign(const json_t *layer)
{
    const char *type = text_of(layer, "mediaType");
    return type && (strstr(type, ".layer.nondistributable.") || strstr(type, ".rootfs.foreign."));
}

static int read_references(const json_t *root, struct oci_manifest *m, struct dsdn_error *error)
{
    const char *field = m->is_index ? "manifests" : "layers";
    const json_t *list = member(root, field);
    if (list && !json_is_array(list)) return dsdn_fail(error, DSDN_E_MALFORMED, "%s must be an array", field);
    if (!(m->references = calloc(json_array_size(list) + 1, sizeof *m->references)))
        return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for a manifest");
    int rc = m->is_index ? DSDN_OK : read_reference(member(root, "config"), "config", &m->references[m->reference_cnt++], error);
    for (size_t i = 0; !rc && i < json_array_size(list); i++) {
        rc = read_reference(json_array_get(list, i), field, &m->references[m->reference_cnt], error);
        m->reference_cnt += m->is_index || !is_foreign(json_array_get(list, i));
    }
    return rc;
}

static int write_annotations(json_t *annotations, struct dsdn_text *t, struct dsdn_error *error)
{
    const char *key;
    json_t *value;
    if (!json_is_object(annotations)) return dsdn_fail(error, DSDN_E_MALFORMED, "annotations must be an object");
    dsdn_text_key(t, "annotations");
    dsdn_text_open(t, '{');
    json_object_foreach(annotations, key, value)
    {
        if (!json_is_string(value)) return dsdn_fail(error, DSDN_E_MALFORMED, "the value of an annotation must be a string");
        dsdn_text_member_string(t, key, json_string_value(value));
    }
    dsdn_text_close(t, '}');
    return DSDN_OK;
}

static int read_subject(const json_t *root, size_t size, struct oci_manifest *m, struct dsdn_error *error)
{
    struct oci_reference subject;
    struct dsdn_text *t = &m->descriptor;
    const char *type = text_of(root, "artifactType");
    int rc = read_reference(member(root, "subject"), "subject", &subject, error);
    if (rc) return rc;
    memcpy(m->subject, subject.digest, OCI_DIGEST_CAP);
    if (!type || !*type) type = text_of(member(root, "config"), "mediaType");
    if (type && strlen(type) >= OCI_TYPE_CAP) return dsdn_fail(error, DSDN_E_MALFORMED, "the artifact type exceeds %d bytes", OCI_TYPE_CAP - 1);
    if (type) memcpy(m->artifact_type, type, strlen(type));
    dsdn_text_open(t, '{');
    dsdn_text_member_string(t, "mediaType", m->type);
    dsdn_text_member_string(t, "digest", m->digest);
    dsdn_text_member_u64(t, "size", size);
    if (*m->artifact_type) dsdn_text_member_string(t, "artifactType", m->artifact_type);
    if (member(root, "annotations") && (rc = write_annotations(member(root, "annotations"), t, error))) return rc;
    dsdn_text_close(t, '}');
    if (t->failed != DSDN_E_TOO_LARGE) return dsdn_text_status(t, error);
    return dsdn_fail(error, DSDN_E_TOO_LARGE, "the descriptor of a manifest with a subject, with its annotations, exceeds %d bytes", OCI_DESCRIPTOR_MAX);
}

/* Each object costs the parser about 250 bytes, so their number is limited before it runs. */
static int check_size(struct dsdn_view bytes, struct dsdn_error *error)
{
    size_t containers = 0;
    if (bytes.len > OCI_MANIFEST_MAX) return dsdn_fail(error, DSDN_E_TOO_LARGE, "the manifest exceeds 4 MiB");
    for (size_t i = 0; i < bytes.len; i++) containers += bytes.bytes[i] == '{' || bytes.bytes[i] == '[';
    if (containers <= CONTAINERS_MAX) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_TOO_LARGE, "the manifest has more than %d opening braces and brackets", CONTAINERS_MAX);
}

int oci_manifest_parse(struct dsdn_view bytes, const char *content_type, struct oci_manifest *m, struct dsdn_error *error)
{
    struct dsdn_json_document document;
    struct oci_hasher hasher;
    memset(m, 0, sizeof *m);
    dsdn_text_init(&m->descriptor, OCI_DESCRIPTOR_MAX, 0);
    if (!bytes.len) return dsdn_fail(error, DSDN_E_MALFORMED, "the manifest is empty");
    int rc = check_size(bytes, error);
    if (rc || (rc = dsdn_json_load(&document, bytes.bytes, bytes.len, error))) return rc;
    oci_hasher_init(&hasher);
    oci_hasher_update(&hasher, bytes.bytes, bytes.len);
    oci_hasher_digest(&hasher, m->digest);
    rc = read_type(document.root, content_type, m, error);
    if (!rc) rc = read_references(document.root, m, error);
    if (!rc && member(document.root, "subject")) rc = read_subject(document.root, bytes.len, m, error);
    dsdn_json_unload(&document);
    return rc;
}

void oci_manifest_free(struct oci_manifest *m)
{
    free(m->references);
    m->references = NULL;
    dsdn_text_free(&m->descriptor);
}

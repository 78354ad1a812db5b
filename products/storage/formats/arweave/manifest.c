#include "products/storage/formats/arweave/manifest.h"

#include <strings.h>

#define KIND "arweave/paths"

bool arweave_is_manifest(const struct dsdn_buffer *tags)
{
    char type[ARWEAVE_TAG_TEXT_CAP];
    if (!arweave_tags_text(tags, "Content-Type", type)) return false;
    type[strcspn(type, "; ")] = 0;
    return strcasecmp(type, ARWEAVE_MANIFEST_TYPE) == 0;
}

int arweave_manifest_load(struct dsdn_json_document *document, struct dsdn_view text, json_t **paths,
                          struct dsdn_error *error)
{
    int rc = dsdn_json_load(document, text.bytes, text.len, error);
    if (rc) return rc;
    const char *kind = json_string_value(json_object_get(document->root, "manifest"));
    *paths = json_object_get(document->root, "paths");
    if (!kind || strcmp(kind, KIND) != 0 || !json_object_size(*paths))
        rc = dsdn_fail(error, DSDN_E_MALFORMED, "it is not of the kind " KIND ", or has no paths");
    if (json_object_size(*paths) > ARWEAVE_PATHS_MAX)
        rc = dsdn_fail(error, DSDN_E_TOO_LARGE, "it has more than %d paths", ARWEAVE_PATHS_MAX);
    if (rc) dsdn_json_unload(document);
    return rc;
}

char *arweave_manifest_text(json_t *paths)
{
    json_t *manifest = json_pack("{ss ss s{ss} sO}", "manifest", KIND, "version", "0.1.0", "index", "path",
                                 ARWEAVE_INDEX, "paths", paths);
    if (!json_object_get(paths, ARWEAVE_INDEX)) json_object_del(manifest, "index");
    char *text = json_dumps(manifest, JSON_COMPACT);
    json_decref(manifest);
    return text;
}

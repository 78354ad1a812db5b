/* What the registry parses: the input is read as a manifest, a path, headers, and the state of a hash. */
#include "tests/fuzz/fuzz.h"

#include "log/json_value.h"
#include "products/storage/formats/oci/manifest.h"
#include "products/storage/formats/oci/request.h"

static void try_manifest(struct dsdn_view bytes, const char *type)
{
    struct oci_manifest m;
    struct dsdn_json_document descriptor;
    struct dsdn_error error = DSDN_ERROR_INIT;
    if (!oci_manifest_parse(bytes, type, &m, &error)) {
        CHECK(m.type && oci_digest_valid(m.digest) && (m.is_index || m.reference_cnt));
        for (size_t i = 0; i < m.reference_cnt; i++) CHECK(oci_digest_valid(m.references[i].digest));
        if (*m.subject) {
            CHECK(oci_digest_valid(m.subject) && !dsdn_json_load(&descriptor, m.descriptor.bytes, m.descriptor.len, &error));
            dsdn_json_unload(&descriptor);
        }
    }
    oci_manifest_free(&m);
}

static void try_text(const char *text, uint64_t size)
{
    static struct s3_key key = {.id = "id", .secret = "secret", .scope = {.buckets = "*"}};
    const struct s3_keys keys = {.token_key = {1}, .cnt = 1, .keys = &key};
    struct oci_path path;
    struct oci_hasher hasher;
    struct s3_key caller;
    uint64_t from, len;
    oci_path_parse(text, &path);
    if (*path.name) CHECK(!strncmp(text + 4, path.name, strlen(path.name)) && !strstr(path.name, "/_") && !strchr(path.reference, '/'));
    if (oci_range_parse(text, &from, &len)) CHECK(len && from + len > from);
    if (oci_tag_valid(text)) CHECK(!strpbrk(text, "/:"));
    CHECK(oci_authenticate(text, &keys, 0, &caller) == (*caller.scope.buckets != 0));
    (void)oci_hasher_load(&hasher, text, size);
}

/* A hash that is saved and loaded on the way gives the same digest. */
static void try_hash(const uint8_t *data, size_t size)
{
    struct oci_hasher whole, parts;
    char state[OCI_STATE_CAP], a[OCI_DIGEST_CAP], b[OCI_DIGEST_CAP];
    size_t first = data[0] * size / 255;
    oci_hasher_init(&whole);
    oci_hasher_update(&whole, data, first);
    oci_hasher_save(&whole, state);
    CHECK(oci_hasher_load(&parts, state, first));
    oci_hasher_update(&whole, data + first, size - first);
    oci_hasher_update(&parts, data + first, size - first);
    oci_hasher_digest(&whole, a);
    oci_hasher_digest(&parts, b);
    CHECK(!strcmp(a, b));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    if (!size) return 0;
    char *text = fuzz_alloc(size + 1);
    memcpy(text, data, size);
    text[size] = 0;
    try_text(text, size / 2);
    free(text);
    try_manifest((struct dsdn_view){data, size}, NULL);
    try_manifest((struct dsdn_view){data, size}, OCI_INDEX_TYPE);
    try_hash(data, size);
    return 0;
}

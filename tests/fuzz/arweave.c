/* What Arweave servers send: transactions, data items and manifests.  Accepted tags survive
 * Avro unchanged. */
#include "tests/fuzz/fuzz.h"

#include "products/storage/formats/arweave/manifest.h"
#include "products/storage/formats/arweave/signature.h"

static void check_header(const struct arweave_header *header)
{
    struct dsdn_buffer avro = {0}, tags = {0};
    struct arweave_verifier verifier;
    char type[ARWEAVE_TAG_TEXT_CAP];
    CHECK(!arweave_tags_to_avro(&header->tags, &avro, NULL) &&
          !arweave_tags_from_avro(&tags, arweave_tags_view(&avro), NULL));
    CHECK(tags.len == header->tags.len && (!tags.len || !memcmp(tags.bytes, header->tags.bytes, tags.len)));
    CHECK(!arweave_tags_text(&tags, "Content-Type", type) || !strpbrk(type, "\r\n"));
    arweave_verifier_begin(&verifier, header);
    CHECK(!arweave_verifier_end(&verifier) || arweave_is_verifiable(header));
    dsdn_buffer_free(&avro);
    dsdn_buffer_free(&tags);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct arweave_header header = {.size = 0};
    struct dsdn_json_document document;
    json_t *paths;
    if (!arweave_header_from_item(&header, (struct dsdn_view){data, size}, size, NULL)) check_header(&header);
    CHECK(header.size <= size);
    arweave_header_free(&header);
    if (!arweave_manifest_load(&document, (struct dsdn_view){data, size}, &paths, NULL))
        dsdn_json_unload(&document);
    if (dsdn_json_load(&document, data, size, NULL)) return 0;
    if (!arweave_header_from_json(&header, document.root, NULL)) check_header(&header);
    arweave_header_free(&header);
    if (!arweave_header_from_graphql(&header, document.root, NULL)) check_header(&header);
    arweave_header_free(&header);
    dsdn_json_unload(&document);
    return 0;
}

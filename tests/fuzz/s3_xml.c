/* The XML of S3: the input is read as a document, and written as a key, which must read back unchanged. */
#include "tests/fuzz/fuzz.h"

#include "products/storage/formats/s3/xml.h"

static void walk(const struct s3_xml *element, unsigned depth)
{
    for (; element; element = element->next) {
        CHECK(depth < S3_XML_DEPTH_MAX && dsdn_utf8_valid((const uint8_t *)element->text, strlen(element->text)));
        CHECK(!element->child || !*element->text);
        walk(element->child, depth + 1);
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct s3_xml *document;
    struct s3_failure failure;
    struct dsdn_text text;
    if (!s3_xml_parse(data, size, NULL, &document, &failure)) walk(document, 0);
    free(document);
    if (size > S3_XML_MAX / 16) return 0;
    dsdn_text_init(&text, S3_XML_MAX, 0);
    s3_xml_key(&text, "Key", (struct dsdn_view){data, size}, false);
    CHECK(s3_xml_parse(text.bytes, text.len, "Key", &document, &failure) == S3_OK);
    if (size && dsdn_utf8_valid(data, size) && !memchr(data, 0, size))
        CHECK(strlen(document->text) == size && memcmp(document->text, data, size) == 0);
    free(document);
    dsdn_text_free(&text);
    return 0;
}

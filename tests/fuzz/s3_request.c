/* An S3 request: head, signature, body and the values of headers.  The result does not depend on how the body is cut into pieces. */
#include "tests/fuzz/fuzz.h"

#include "products/storage/s3/call.h"
#include "tests/support/s3_text.h"

static void try_etags(const char *list)
{
    const struct bucket_entry entry = {.parts = 2};
    bool strong = etag_listed(list, &entry, false), weak = etag_listed(list, &entry, true);
    char etag[BUCKET_ETAG_CAP], *longer;
    bucket_entry_etag(&entry, etag);
    CHECK(weak ? strstr(list, etag) || strchr(list, '*') : !strong);
    CHECK(weak == strong || strstr(list, "W/"));
    CHECK(asprintf(&longer, "%s,\"%s\"", list, etag) > 0 && etag_listed(longer, &entry, false));
    free(longer);
}

/* The form in which a PUT stores this x-amz-tagging, for free().  NULL: it is refused, or has no tags. */
static char *stored_tags(const char *value)
{
    const struct dsdn_pair fields[] = {{"host", "s3.test"}, {"x-amz-tagging", value}};
    const struct dsdn_http_head head = {.method = "PUT", .target = "/photos/key", .fields = fields, .field_cnt = 2};
    struct call c = {.request = NULL};
    char *form = NULL;
    if (s3_request_parse(&head, NULL, &c.request, &c.failure)) return NULL;
    dsdn_text_init(&c.tags, 1 << 20, 0);
    if (!call_take_tags(&c) && c.attributes.cnt) {
        const struct bucket_entry entry = {.attributes = c.attributes.items, .attribute_cnt = c.attributes.cnt};
        CHECK(entry_tag_count(&entry) >= 1 && entry_tag_count(&entry) <= 10);
        form = strdup(bucket_entry_attribute(&entry, ATTRIBUTE_TAGS));
    }
    dsdn_text_free(&c.tags);
    free(c.attributes.items);
    free(c.request);
    return form;
}

static void try_tags(const char *value)
{
    char *form = stored_tags(value), *again = form ? stored_tags(form) : NULL;
    CHECK(!form || (again && !strcmp(form, again)));
    free(form);
    free(again);
}

static void try_source(const char *value)
{
    struct s3_failure failure;
    struct s3_source source, again;
    struct dsdn_text text;
    if (s3_source_parse(value, &source, &failure)) return;
    CHECK(*source.bucket && *source.key && !strchr(source.bucket, '/'));
    dsdn_text_init(&text, 1 << 20, 0);
    s3_url_encode(&text, source.bucket, strlen(source.bucket), false);
    dsdn_text_put(&text, "/", 1);
    s3_url_encode(&text, source.key, strlen(source.key), true);
    CHECK(!s3_source_parse(text.bytes, &again, &failure) && !strcmp(again.bucket, source.bucket) && !strcmp(again.key, source.key));
    dsdn_text_free(&text);
}

static void try_value(const char *value)
{
    struct s3_failure failure;
    struct s3_checksum checksum;
    uint64_t from, len, seconds, again;
    char date[S3_DATE_CAP], *encoding = fuzz_alloc(strlen(value) + 1);
    unsigned parts;
    try_etags(value);
    try_tags(value);
    try_source(value);
    if (!s3_copy_range(value, 1000, &from, &len, &failure)) CHECK(len && from + len <= 1000);
    if (s3_checksum_parse(S3_CRC32, value, &checksum, &parts)) CHECK(strlen(value) >= 8);
    if (s3_content_encoding(value, encoding)) CHECK(*encoding);
    free(encoding);
    if (s3_date_parse_iso(value, &again)) s3_date_iso_exact(again, date);
    if (!s3_date_parse(value, &seconds)) return;
    s3_date_http(seconds * 1000, date);
    CHECK(s3_date_parse(date, &again) && again == seconds);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct received whole = {0}, pieces = {0};
    int rc = receive(&whole, data, size, RECORDED_AT, SIZE_MAX);
    CHECK(rc == receive(&pieces, data, size, RECORDED_AT, 1 + size % 7));
    if (!rc) CHECK(whole.len == pieces.len && memcmp(whole.payload, pieces.payload, whole.len) == 0);
    if (!rc) CHECK(whole.caller.anonymous != s3_scope_allows(&whole.caller.key.scope, S3_MAY_SEE, "photos", NULL));
    for (size_t i = 0; whole.request && i < whole.request->field_cnt; i++) try_value(whole.request->fields[i].value);
    received_free(&whole);
    received_free(&pieces);
    return 0;
}

/* An S3 request: head, signature, body and the values of headers.  The result does not depend on how the body is cut into pieces. */
#include "tests/fuzz/fuzz.h"

#include "sinks/s3/dates.h"
#include "tests/support/s3_text.h"

static void try_value(const char *value)
{
    struct s3_failure failure;
    struct s3_source source;
    struct s3_checksum checksum;
    uint64_t from, len, seconds, again;
    char date[S3_DATE_CAP], *encoding = fuzz_alloc(strlen(value) + 1);
    unsigned parts;
    if (!s3_source_parse(value, &source, &failure)) CHECK(*source.bucket && *source.key && !strchr(source.bucket, '/'));
    if (!s3_copy_range(value, 1000, &from, &len, &failure)) CHECK(len && from + len <= 1000);
    if (s3_checksum_parse(S3_CRC32, value, &checksum, &parts)) CHECK(strlen(value) >= 8);
    if (s3_content_encoding(value, encoding)) CHECK(*encoding);
    free(encoding);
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

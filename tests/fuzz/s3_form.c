/* POST forms with the boundary "b".  The file must not depend on how the body is cut.  It then serves as the
 * form's policy. */
#include "tests/fuzz/fuzz.h"

#include "products/storage/formats/s3/form.h"
#include "products/storage/formats/s3/sigv4.h"

#include <sodium.h>

enum { BODY_MAX = 2 * S3_FORM_HEAD_MAX };
static struct s3_form form;
static struct s3_failure failure;

/* SIZE_MAX: it is refused. */
static size_t read_file(const uint8_t *data, size_t size, size_t step, uint8_t *file)
{
    const struct dsdn_view start = {data, size < S3_FORM_HEAD_MAX ? size : S3_FORM_HEAD_MAX};
    size_t got = 0;
    if (s3_form_read(&form, "multipart/form-data; boundary=b", start, &failure)) return SIZE_MAX;
    for (size_t at = form.head_len; at < size; at += step) {
        size_t len = size - at < step ? size - at : step;
        if (s3_form_decode(&form, memcpy(file + got, data + at, len), &len, &failure)) return SIZE_MAX;
        got += len;
    }
    CHECK(memcmp(file, data + form.head_len, got) == 0);
    return s3_form_finish(&form, &failure) ? SIZE_MAX : got;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static uint8_t file[BODY_MAX + S3_FORM_DELIMITER_MAX];
    static char policy[2 * BODY_MAX];
    struct s3_caller caller;
    if (size > BODY_MAX) return 0;
    size_t len = read_file(data, size, BODY_MAX, file);
    CHECK(read_file(data, size, 1 + size % 7, file) == len);
    if (len == SIZE_MAX) return 0;
    CHECK(s3_authenticate_form(form.fields, form.field_cnt, &(struct s3_keys){.cnt = 0}, 0, &caller,
                               &failure) != S3_OK);
    sodium_bin2base64(policy, sizeof policy, file, len, sodium_base64_VARIANT_ORIGINAL);
    for (size_t i = 0; i < form.field_cnt; i++)
        if (!strcmp(form.fields[i].name, "policy")) form.fields[i].value = policy;
    if (!s3_form_check_policy(&form, "test", 0, &failure))
        CHECK(s3_form_check_policy(&form, "test", UINT64_MAX, &failure) == S3_ACCESS_DENIED);
    return 0;
}

/* Bucket policies: what a policy allows must agree with what it says about itself. */
#include "tests/fuzz/fuzz.h"

#include "products/storage/formats/s3/policy.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const struct dsdn_pair fields[] = {{"referer", "https://a.test/"}, {"x-amz-acl", "private"}};
    static const struct s3_key user = {.name = "alice"};
    const struct s3_request http = {.fields = fields, .field_cnt = 2};
    struct s3_policy_request r = {.action = "s3:GetObject",
                                  .bucket = "test",
                                  .key = "a/\xc3\xa9",
                                  .http = &http,
                                  .prefix = "a/",
                                  .existing_tags = "a=1&b=%20",
                                  .time_ms = 1};
    struct s3_policy *policy;
    struct s3_failure failure;
    if (s3_policy_parse((const char *)data, size, (struct s3_policy_place){"test", "0123", NULL}, &policy,
                        &failure)) {
        CHECK(!policy && *failure.message);
        return 0;
    }
    CHECK(s3_policy_judge(policy, &r) != S3_POLICY_ALLOWS || s3_policy_traits(policy).anonymous);
    r.user = &user;
    r.action = "s3:DeleteObjectVersion";
    CHECK(s3_policy_judge(policy, &r) != S3_POLICY_ALLOWS);
    s3_policy_free(policy);
    /* What was accepted can be read again by any gateway. */
    CHECK(s3_policy_parse((const char *)data, size, (struct s3_policy_place){.bucket = "test"}, &policy,
                          &failure) == S3_OK);
    s3_policy_free(policy);
    return 0;
}

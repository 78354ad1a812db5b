/* SSE-S3 and SSE-C. */
#include "tests/support/s3_rig.h"

#include "products/storage/buckets/customer_key.h"
#include "products/storage/buckets/stream.h"
#include "products/storage/formats/s3/wrapping.h"

#include <sodium.h>

#define SSE "server-side-encryption"
#define HEADERS(prefix, key, md5)                                                                            \
    "\n" prefix SSE "-customer-algorithm:AES256\n" prefix SSE "-customer-key:" key "\n" prefix SSE           \
    "-customer-key-md5:" md5
/* 32 times "a" and "b" */
#define KEY_A(prefix)                                                                                        \
    HEADERS(prefix, "YWFhYWFhYWFhYWFhYWFhYWFhYWFhYWFhYWFhYWFhYWE=", "Xsqb0+sHwAbNQ65I395/0w==")
#define KEY_B(prefix)                                                                                        \
    HEADERS(prefix, "YmJiYmJiYmJiYmJiYmJiYmJiYmJiYmJiYmJiYmJiYmI=", "i0+eoW3kvPW7/A/x6iN5NA==")
#define A         KEY_A("x-amz-")
#define B         KEY_B("x-amz-")
#define AES       "\nx-amz-" SSE ":AES256"
#define HELLO_MD5 "5d41402abc4b2a76b9719d911017c592"
#define HELLO_CRC "NhCmhg=="
#define HELLO_SHA512                                                                                         \
    "m3HSJL1i83hdltRq0+o9czGb+8KJDKra4t/3JRlnPKcjI8PZm6XBHXx6zG4UuMXaDEZjR1wuXDre9G9zvN7AQw=="
#define CONFIGURATION(method, more)                                                                          \
    "<ServerSideEncryptionConfiguration><Rule><ApplyServerSideEncryptionByDefault><SSEAlgorithm>" method     \
    "</SSEAlgorithm></ApplyServerSideEncryptionByDefault>" more                                              \
    "</Rule></ServerSideEncryptionConfiguration>"

static int setup(void **state)
{
    gw_setup(state);
    ASK(200, "", "PUT /test");
    SEND(200, "customer-key-MD5: Xsqb0+sHwAbNQ65I395/0w==", "hello",
         "PUT /test/k\nx-amz-checksum-crc32:" HELLO_CRC A);
    assert_true(gw_has(HELLO_CRC) && !gw_has(HELLO_MD5));
    return 0;
}

static void expect_hex(const uint8_t *bytes, size_t len, const char *expected)
{
    char hex[65];
    dsdn_hex_encode(bytes, len, hex);
    assert_string_equal(hex, expected);
}

/* The values follow from docs/formats/s3-entries.md, with Python's hashlib and the openssl command. */
static void the_format_stays(void **state)
{
    uint8_t key[32], extent_key[32], md5[16] = {0};
    struct s3_checksum whole = {.algorithm = S3_CRC32}, part = whole;
    struct s3_wrapping w;
    (void)state;
    memset(key, 'a', sizeof key);
    for (size_t i = 0; i < sizeof extent_key; i++) extent_key[i] = (uint8_t)i;
    assert_true(
        s3_wrapping_open(&w, key, "111111111111111111111111111111119618336500d7eacdcdcc97fe60ff53b4") &&
        s3_wrap_key(&w, extent_key));
    expect_hex(extent_key, sizeof extent_key,
               "aea9ee574abe5a5a309e9c542cffefb0c50e3a726414d9f8e6a7c4bee279a0e5");
    s3_hide_md5(&w, md5);
    expect_hex(md5, sizeof md5, "9c490fc3ff63bc6d6d197e5e7a4a32b0");
    s3_mask_checksum(&w, NULL, &whole);
    s3_mask_checksum(&w, md5, &part);
    expect_hex(whole.bytes, 4, "fdcced49");
    expect_hex(part.bytes, 4, "1204f749");
}

static void a_read_needs_the_same_key(void **state)
{
    static const char *const reads[] = {"GET /test/k", "HEAD /test/k",
                                        "GET /test/k?attributes\nx-amz-object-attributes:Checksum"};
    (void)state;
    SEND(200, "", "<Tagging><TagSet/></Tagging>", "PUT /test/k?tagging");
    side_flush(&rig.sides[0]);
    gw_stop();
    gw_start();
    for (size_t i = 0; i < sizeof reads / sizeof *reads; i++) {
        ASK(400, "", "%s", reads[i]);
        ASK(400, "", "%s" B, reads[i]);
        ASK(200, HELLO_CRC, "%s\nx-amz-checksum-mode:ENABLED" A, reads[i]);
    }
    ASK(206, "\r\n\r\nell", "GET /test/k\nrange:bytes=1-3" A);
    ASK(200, "", "PUT /test/k" A);
    ASK(400, "", "GET /test/k" B);
    ASK(200, "", "PUT /test/k");
    ASK(400, "not encrypted with", "GET /test/k" A);
}

static int read_entry(struct bucket *bucket, const struct bucket_entry *entry, size_t *len)
{
    struct bucket_download *download;
    struct dsdn_view bytes = {0};
    int rc = bucket_download_new(bucket, entry, 0, entry->size, &download, &rig.error);
    if (!rc) rc = bucket_download_read(download, &bytes, &rig.error);
    *len = bytes.len;
    bucket_download_free(download);
    return rc;
}

static void the_key_of_the_space_does_not_open_it(void **state)
{
    struct bucket *bucket;
    struct bucket_entry *entry;
    size_t len;
    (void)state;
    RIG_OK(space_find(gw.options.space, "test", &bucket, &rig.error));
    RIG_OK(bucket_get(bucket, bucket_key_of("k"), &entry, &rig.error));
    assert_string_not_equal(bucket_entry_attribute(entry, ":checksum"), HELLO_CRC);
    assert_int_equal(read_entry(bucket, entry, &len), DSDN_E_FORMAT);
    assert_non_null(strstr(rig.error.message, "SSE-C"));
    bucket_entry_mark_unwrapped(entry);
    assert_int_equal(read_entry(bucket, entry, &len), DSDN_E_CHECKSUM);
    bucket_entry_as_stored(entry);
    RIG_OK(read_entry(bucket, entry, &len));
    assert_int_equal(len, strlen("hello") + DSDN_FILE_TAG);
    free(entry);
    bucket_release(bucket);
}

static void a_key_must_be_whole_and_travel_safely(void **state)
{
    (void)state;
    ASK(400, "not the MD5",
        "PUT /test/j" HEADERS("x-amz-",
                              "YWFhYWFhYWFhYWFhYWFhYWFhYWFhYWFhYWFhYWFhYWE=", "i0+eoW3kvPW7/A/x6iN5NA=="));
    ASK(400, "32 bytes", "PUT /test/j" HEADERS("x-amz-", "YQ==", "i0+eoW3kvPW7/A/x6iN5NA=="));
    ASK(400, "needs all", "PUT /test/j\nx-amz-" SSE "-customer-algorithm:AES256");
    ASK(400, "combined", "PUT /test/j" A AES);
    ASK(400, "--proxy", "PUT /test/j\nx-forwarded-for:192.0.2.1" A);
    ASK(404, "", "HEAD /test/j");
    RIG_OK(space_create(gw.options.space, &(struct bucket_settings){.name = "public", .copies = 3}, NULL,
                        NULL, &rig.error));
    ASK(400, "is public", "PUT /public/j" A);
    gw_stop();
    gw.options.https = true;
    gw_start();
    ASK(200, "", "PUT /test/j\nx-forwarded-for:192.0.2.1\nx-forwarded-proto:https" A);
    ASK(400, "TLS", "PUT /test/j\nx-forwarded-for:192.0.2.1\nx-forwarded-proto:http" A);
}

static void copies_change_the_encryption_in_every_direction(void **state)
{
    static const struct {
        const char *write, *read, *source;
    } modes[] = {{"", "", ""},
                 {AES, "", ""},
                 {A, A, KEY_A("x-amz-copy-source-")},
                 {B, B, KEY_B("x-amz-copy-source-")}};
    (void)state;
    for (size_t i = 0; i < 16; i++) {
        size_t from = i / 4, to = i % 4;
        char id[GW_CAP], list[512] = "";
        SEND(200, "", "hello", "PUT /test/from\nx-amz-checksum-crc32:" HELLO_CRC "%s", modes[from].write);
        if (*modes[from].source)
            ASK(400, "copy-source", "PUT /test/to\nx-amz-copy-source:test/from%s", modes[to].write);
        ASK(200, HELLO_CRC, "PUT /test/to\nx-amz-copy-source:test/from%s%s", modes[from].source,
            modes[to].write);
        ASK(200, "hello", "GET /test/to\nx-amz-checksum-mode:ENABLED%s", modes[to].read);
        assert_true(gw_has(HELLO_CRC) && gw_has(HELLO_MD5) == !*modes[to].read &&
                    gw_has(SSE ": AES256") == (to == 1));
        start_upload("to", modes[to].write, id);
        ASK(200, "", "PUT /test/to?partNumber=1&uploadId=%s\nx-amz-copy-source:test/from%s%s", id,
            modes[from].source, modes[to].read);
        list_part(list, 1);
        SEND(200, "", list, "POST /test/to?uploadId=%s", id);
        ASK(200, "hello", "GET /test/to%s", modes[to].read);
    }
    ASK(200, "", "PUT /test/k\nx-amz-copy-source:test/k" KEY_A("x-amz-copy-source-") B);
    ASK(400, "", "GET /test/k" A);
    ASK(200, "hello", "GET /test/k" B);
}

static void parts_have_the_key_of_their_upload(void **state)
{
    static const uint8_t zeros[5 << 20];
    char id[GW_CAP], list[512] = "";
    (void)state;
    start_upload("m", "\nx-amz-checksum-algorithm:CRC32\nx-amz-checksum-type:FULL_OBJECT" A, id);
    ASK(400, "", "PUT /test/m?partNumber=1&uploadId=%s", id);
    ASK(400, "", "PUT /test/m?partNumber=1&uploadId=%s" B, id);
    SEND_VIEW(200, "", ((struct dsdn_view){zeros, sizeof zeros}), "PUT /test/m?partNumber=1&uploadId=%s" A,
              id);
    list_part(list, 1);
    SEND(200, HELLO_CRC, "hello", "PUT /test/m?partNumber=2&uploadId=%s" A, id);
    list_part(list, 2);
    ASK(200, HELLO_CRC, "GET /test/m?uploadId=%s" A, id);
    ASK(200, "<Size>5</Size></Part>", "GET /test/m?uploadId=%s", id);
    SEND(400, "customer-key", list, "POST /test/m?uploadId=%s", id);
    for (int i = 0; i < 2; i++) SEND(200, "OuNOOw==", list, "POST /test/m?uploadId=%s" A, id);
    ASK(206, HELLO_CRC, "GET /test/m?partNumber=2\nx-amz-checksum-mode:ENABLED" A);
    ASK(206, "", "GET /test/m\nrange:bytes=-6" A);
    expect_body((struct dsdn_view){(const uint8_t *)"\0hello", 6});

    start_upload("m", "\nx-amz-checksum-algorithm:SHA512" A, id);
    SEND(200, "", "hello", "PUT /test/m?partNumber=1&uploadId=%s" A, id);
    ASK(200, HELLO_SHA512, "GET /test/m?uploadId=%s" A, id);
}

static void a_bucket_has_a_default(void **state)
{
    (void)state;
    SEND(501, "key management", CONFIGURATION("aws:kms", ""), "PUT /test?encryption");
    SEND(200, "", CONFIGURATION("AES256", ""), "PUT /test?encryption");
    ASK(200, "<SSEAlgorithm>AES256<", "GET /test?encryption");
    ASK(200, "", "PUT /test/j" A);
    assert_false(gw_has(SSE ": "));
    ASK(200, SSE ": AES256", "PUT /test/j");
    ASK(400, "Only a write", "GET /test/j" AES);
    SEND(200, "",
         CONFIGURATION(
             "AES256",
             "<BlockedEncryptionTypes><EncryptionType>SSE-C</EncryptionType></BlockedEncryptionTypes>"),
         "PUT /test?encryption");
    ASK(403, "blocks SSE-C", "PUT /test/j" A);
    ASK(200, "hello", "GET /test/k" A);
    ASK(204, "", "DELETE /test?encryption");
    ASK(404, "", "GET /test?encryption");
    ASK(200, SSE ": AES256", "GET /test/j");
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, gw_teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(the_format_stays),
        TEST(a_read_needs_the_same_key),
        TEST(the_key_of_the_space_does_not_open_it),
        TEST(a_key_must_be_whole_and_travel_safely),
        TEST(copies_change_the_encryption_in_every_direction),
        TEST(parts_have_the_key_of_their_upload),
        TEST(a_bucket_has_a_default),
    };
    return sodium_init() < 0 ? 1 : cmocka_run_group_tests(tests, NULL, NULL);
}

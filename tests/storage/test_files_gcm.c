/* link: --wrap=EVP_CipherInit_ex2 --wrap=EVP_CipherUpdate */
/* The file cipher against published AES-256-GCM vectors, with and without the processor's AES instructions.
 *
 * The format derives the key, the nonce and the associated data, so the wrappers below replace these three on their way to OpenSSL.
 * test_files_format.c checks how they are derived. */
#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <cmocka.h>

#include "products/storage/files/format/format.h"

#include <openssl/evp.h>
#include <sodium.h>
#include <stdlib.h>
#include <unistd.h>

#define SPEC_KEY "feffe9928665731c6d6a8f9467308308feffe9928665731c6d6a8f9467308308"
#define SPEC_TEXT "d9313225f88406e5a55909c5aff5269a86a7a9531534f7da2e4c303d8a318a721c3c0c95956809532fcf0e2449a6b525b16aedf5aa0de657ba637b39"
#define SPEC_SEALED "522dc1f099567d07f47f37a32a84427d643a8cdcbfe5c0c97598a2bd2555d1aa8cb08e48590dbb3da7b08b1056828838c5f61e6393ba7a0abcc9f662"

/* Two from NIST's gcmEncryptExtIV256.rsp, and cases 15 and 16 of the GCM specification.  `sealed` ends with the tag. */
static const struct {
    const char *key, *nonce, *associated, *text, *sealed;
} vectors[] = {
    {"31bdadd96698c204aa9ce1448ea94ae1fb4a9a0b3c9d773b51bb1822666b8f22", "0d18e06c7c725ac9e362e1ce", "", "2db5168e932556f8089a0622981d017d",
     "fa4362189661d163fcd6a56d8bf0405ad636ac1bbedd5cc3ee727dc2ab4a9489"},
    {"92e11dcdaa866f5ce790fd24501f92509aacf4cb8b1339d50c9c1240935dd08b", "ac93a1a6145299bde902f21a", "1e0889016f67601c8ebea4943bc23ad6",
     "2d71bcfa914e4ac045b2aa60955fad24", "8995ae2e6df3dbf96fac7b7137bae67feca5aa77d51d4a0a14d9c51e1da474ab"},
    {SPEC_KEY, "cafebabefacedbaddecaf888", "", SPEC_TEXT "1aafd255", SPEC_SEALED "898015adb094dac5d93471bdec1a502270e3cc6c"},
    {SPEC_KEY, "cafebabefacedbaddecaf888", "feedfacedeadbeeffeedfacedeadbeefabaddad2", SPEC_TEXT, SPEC_SEALED "76fc6ece0f4e1768cddf8853bb2d551b"}};

struct bytes {
    uint8_t at[80];
    uint32_t len;
};

static struct bytes key, nonce, associated;

__typeof__(EVP_CipherInit_ex2) __real_EVP_CipherInit_ex2, __wrap_EVP_CipherInit_ex2;
__typeof__(EVP_CipherUpdate) __real_EVP_CipherUpdate, __wrap_EVP_CipherUpdate;

int __wrap_EVP_CipherInit_ex2(EVP_CIPHER_CTX *ctx, const EVP_CIPHER *kind, const uint8_t *derived, const uint8_t *iv, int seal, const OSSL_PARAM params[])
{
    return __real_EVP_CipherInit_ex2(ctx, kind, derived ? key.at : NULL, iv ? nonce.at : NULL, seal, params);
}

int __wrap_EVP_CipherUpdate(EVP_CIPHER_CTX *ctx, uint8_t *out, int *done, const uint8_t *in, int len)
{
    return __real_EVP_CipherUpdate(ctx, out, done, out ? in : associated.at, out ? len : (int)associated.len);
}

static struct bytes from_hex(const char *hex)
{
    struct bytes b = {.len = (uint32_t)strlen(hex) / 2};
    assert_int_equal(sodium_hex2bin(b.at, sizeof b.at, hex, strlen(hex), NULL, NULL, NULL), 0);
    return b;
}

static void vectors_are_sealed_and_opened(void **unused)
{
    static const uint8_t zeros[80];
    (void)unused;
    for (size_t i = 0; i < sizeof vectors / sizeof *vectors; i++) {
        const struct bytes text = from_hex(vectors[i].text), sealed = from_hex(vectors[i].sealed);
        struct bytes out;
        key = from_hex(vectors[i].key);
        nonce = from_hex(vectors[i].nonce);
        associated = from_hex(vectors[i].associated);
        struct dsdn_file_cipher *c = dsdn_file_cipher_new(DSDN_FILE_AES, zeros, zeros);
        assert_non_null(c);
        dsdn_file_seal(c, 0, 0, true, text.at, text.len, out.at);
        assert_memory_equal(out.at, sealed.at, sealed.len);
        assert_true(dsdn_file_open(c, 0, 0, true, out.at, sealed.len));
        assert_memory_equal(out.at, text.at, text.len);
        for (uint32_t changed = 0; changed < sealed.len; changed++) {
            out = sealed;
            out.at[changed] ^= 1;
            assert_false(dsdn_file_open(c, 0, 0, true, out.at, sealed.len));
            assert_memory_equal(out.at, zeros, text.len);
        }
        dsdn_file_cipher_free(c);
    }
}

int main(int argc, char **argv)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(vectors_are_sealed_and_opened)};
    int failed = cmocka_run_group_tests(tests, NULL, NULL);
    (void)argc, (void)argv;
#if defined(__x86_64__)
    /* OpenSSL reads this when it is loaded.  The bits are those of AES-NI and PCLMULQDQ. */
    if (!failed && !getenv("OPENSSL_ia32cap")) failed = fflush(NULL) || setenv("OPENSSL_ia32cap", "~0x200000200000000", 1) || execv("/proc/self/exe", argv);
#endif
    return failed;
}

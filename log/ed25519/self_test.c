/* self_test.c: dsdn_sign_self_test of log/sign.h. */
#include "log/ed25519/self_test.h"

#include "log/ed25519/ed25519.h"
#include "log/sign.h"

#include <sodium.h>

/* Both halves of the rule are checked on each case: a cofactored library, one that re-encodes R, and one that
 * takes non-canonical or torsioned points all stumble somewhere here. */
const struct dsdn_edge_case dsdn_edge_cases[DSDN_EDGE_CASES] = {
    {/* valid */
     "c89c023d912e382fd8ba3dbc87aa390d53c2cc8b40e0561e7a7851af016a100b",
     "afb3652c98f63f7320b8cae3616651357878ce9cdf089a7a40aa902be351415e"
     "053397f7afd5915b8074b8bf82e3253f39d2891d7730a0d40c537961bb581301",
     "6473646e0000", true, true},
    {/* A and R of mixed order, the equation holds: libsodium accepts, the rule does not */
     "30d80906c2305a0ce596af06d833181ce1a024809973f29ef5ce4e405eb03ef8",
     "00da7969029c6dd467f85354540916fe86d5c62b54bf610c875bb7ac2cc23ccc"
     "442015ca42f9311511c465104732e69deb1a2e455b15cc2c7541933b61abe70b",
     "6473646e0109", false, true},
    {/* A and R of mixed order, only the cofactored equation holds */
     "b85a72fc85f1d1a51fb66bd31f46bf1bed761cde867280c57c33fdf613fbdcc3",
     "0bdf822b8cd82022ebba0a0d00bad127f215ad8f0545bbc69f90986367ca94ae"
     "afbc3899bd25c34ae84f854f090bc4074963f2bea83d46fabd6198670a38910f",
     "6473646e0200", false, false},
    {/* A and R of small order, S = 0 */
     "c7176a703d4dd84fba3c0b760d10670f2a2053fa2c39ccc64ec7fd7792ac037a",
     "26e8958fc2b227b045c3f489f2ef98f0d5dfac05d3c63339b13802886d53fc85"
     "0000000000000000000000000000000000000000000000000000000000000000",
     "6473646e0309", false, false},
    {/* S + L of a valid signature */
     "b1ef2c6354e5115028853a8cd6e04cc989a99c2d45cb8769152eef9d2efae0d9",
     "72c1caeec6cf4c413fae6d33fd3d6da71943af530fca6d1e49c447b8af45a3bf"
     "1783a75937fd5641308657d673770a1df3405c3acd6259a7e432320cc79cdc1a",
     "6473646e0400", true, false},
    {/* S + 2L of a valid signature */
     "46300aa462dff64d7b47fd7a96747abd2b96d330ddd4b086b05d2ca5aa062ed9",
     "8b742ca4bf57f0d6d9ad28ace216505d32414af5740ce98c43b812f62e72052b"
     "687f019b7a65154c3baa611ef99d0c92af1f151e33f8df4d1f16cc1e7d11e92c",
     "6473646e0500", true, false},
    {/* S + 14L of a valid signature: the top bits are set */
     "a063841e20a0fa08a69709c2e8a4c08164f224b78ab5e31e3bd9e757ade98b4c",
     "fb6d8f7fa6841cf52e72cedff3eb25ded09bc435398e14be8db617e584005dfc"
     "b5918a726e54de252f0bfd525d2cfc3854cd6a07660f9f2153d909ce19b534e6",
     "6473646e0600", true, false},
    {/* S = L */
     "d52b885fe70e8f8f95b4750f8908efcdbeefb9c5e1fbdab2483574f14a08a1ee",
     "02e430ff85394b28f88b363482163c942e108f25cc17fa3e08b22700486af691"
     "edd3f55c1a631258d69cf7a2def9de1400000000000000000000000000000010",
     "6473646e0700", true, false},
    {/* R is y = 1 with the sign of x set */
     "efe5f7dec673a0ed812a17b901a6b3a1359af56a4494fcb39587b3a78838e665",
     "0100000000000000000000000000000000000000000000000000000000000080"
     "17e48e0cf553877b5d04f508983adc0f8766486c707621bc9971164e393f1e05",
     "6473646e0800", true, false},
    {/* one bit of R flipped */
     "b575e855b5a7ccd595531d56789a9ab23b3cc1268a84ad6404512a61c8e7a28d",
     "502d3dfd6e2f4b7fe4cc438ce232779248e8766663557ad4ef0c1fce1b89b407"
     "19a3eee6f6b900001de0925e8a8b90c8578b2d068dd909f37173ccd97835c808",
     "6473646e0900", true, false},
    {/* A of small order, not canonical */
     "edffffffffffffffffffffffffffffffffffffffffffffffffffffffffffffff",
     "0000000000000000000000000000000000000000000000000000000000000000"
     "0000000000000000000000000000000000000000000000000000000000000000",
     "6473646e0a01", false, false},
    {/* R of small order and not canonical, holds for the re-encoded R only */
     "9e131586dae8aca8a1772547a84f44d8d06b4c11bd562543bab126a03445ce0e",
     "edffffffffffffffffffffffffffffffffffffffffffffffffffffffffffffff"
     "4348c5d972ff9f0bfa5ba5cd0ffa73ba4aa60d9c77f575e5d49e8f515b757e00",
     "6473646e0b05", false, false},
    {/* A of small order, R of prime order */
     "0000000000000000000000000000000000000000000000000000000000000080",
     "c73e9a573dce9279a93d26d2bd735dae5c5f7f70212653c8fbbd01f8fdcf3f30"
     "6eb403328f2fb47eb250d444a3bc22cf9d33b8e5dfc4b43620ae1a4a93b8c808",
     "6473646e0c00", false, false},
    {/* A of mixed order, only the cofactored equation holds */
     "34c90ddf7d7f21531248065bba32e2dc588b6787c20819b0d4edb2fa9847f278",
     "72cb0a7b6a29d29a58a7c025933ed4fc1c1dadf2e7a38ac67e064e74915b8f53"
     "d306a500a2a40846158a1f78a857f96beacda5203d571301e4357fdfbaad8606",
     "6473646e0d00", false, false},
    {/* A of mixed order, the equation holds: libsodium accepts, the rule does not */
     "95c278a660c6f884c9600f65fc050224f2571a5444285de72a40ed974527ed11",
     "dc87e49910fb651a3dba5b925c23273ffb86210cb2633336521456320d3e223a"
     "34902650d12ca2eaac7517d6e58981cd1e474532bac41f68c08371c54419cc0e",
     "6473646e0e02", false, true},
    {/* good A, R of mixed order, only the cofactored equation holds */
     "63a2b4ebbdc51aa4ed6fca75859e777e2f8e1b7e55231de5e16ded6b3c90093e",
     "481c4181fa9251a5fadebc826f90d5fb4fc1b11eb616f26e5d5842d27334ead8"
     "aad861c7e3889907933281ab2b13923e18dae0ae0d58497f629e8b907275220b",
     "6473646e0f00", true, false},
    {/* good A, R not canonical */
     "9b625b3dd58ebcccb4de9f919ce68048daa609371f477718b39c00c5c09bc2cd",
     "eeffffffffffffffffffffffffffffffffffffffffffffffffffffffffffff7f"
     "bd2c3be098adf47dda60494525cd6133687056ed03f898e3384cf666c074ba0f",
     "6473646e1000", true, false},
    {/* good A, R the identity: RFC 8032 accepts, the rule does not */
     "c766c2738eb1f25dc862b161a67d2e34815eabf99bbc0de9dc96790a0a4cbfa6",
     "0100000000000000000000000000000000000000000000000000000000000000"
     "a68c8fd7a1e873c09a4799804b6899759bc3e2436b27b5348f3f64f7da7bf602",
     "6473646e1100", true, false},
};

/* P + T2 of CVE-2025-69277: the base point plus the point of order two, (0, -1).  Subgroup tests that look at
 * one coordinate of L * point only let it pass. */
static const char torsioned_key[] = "9599999999999999999999999999999999999999999999999999999999999999";

/* RFC 8032, 7.1, TEST 1: seed and public key; and that key's signature of its own 32 bytes. */
static const char seed_text[] = "9d61b19deffd5a60ba844af492ec2cc44449c5697b326919703bac031cae7f60";
static const char public_text[] = "d75a980182b10ab7d54bfed3c964073a0ee172f3daa62325af021a68f707511a";
static const char signature_text[] = "d56d0c5a713a390b85bb8b9b8a81ce49a9229e36de6d2d4e129b176c156e844c"
                                     "d4c18e457140ed80395b18f413399a336fc8e6e600cd0437ea1b745275730804";

enum { CASES = DSDN_EDGE_CASES };

#if defined(__wasm__)
/* The browser verifier has no libsodium, and checks keys with the back end. */
static int test_library(const struct dsdn_signature *items, const uint8_t *torsioned, const uint8_t *seed, struct dsdn_error *error)
{
    bool good = !dsdn_key_valid(torsioned);
    (void)seed;
    for (size_t i = 0; i < CASES; i++) good &= dsdn_key_valid(items[i].public_key) == dsdn_edge_cases[i].valid_key;
    return good ? DSDN_OK : dsdn_fail(error, DSDN_E_SIGNATURE, "the check of Ed25519 keys disagrees with rule DSDN-Ed25519-v1");
}
#else
/* `items` has the edge cases, and then the signature that the key of `seed` must produce. */
static int test_library(const struct dsdn_signature *items, const uint8_t *torsioned, const uint8_t *seed, struct dsdn_error *error)
{
    if (sodium_init() < 0) return dsdn_fail(error, DSDN_E_SIGNATURE, "cannot initialize libsodium");
    for (size_t i = 0; i < CASES; i++)
        if (dsdn_key_valid(items[i].public_key) != dsdn_edge_cases[i].valid_key ||
            (crypto_sign_verify_detached(items[i].signature, items[i].message, items[i].len, items[i].public_key) == 0) !=
                dsdn_edge_cases[i].equation)
            return dsdn_fail(error, DSDN_E_SIGNATURE,
                             "libsodium %s disagrees with rule DSDN-Ed25519-v1 on Ed25519 edge case %zu; using it could "
                             "make this node diverge from the network",
                             sodium_version_string(), i);
    if (dsdn_key_valid(torsioned))
        return dsdn_fail(error, DSDN_E_SIGNATURE,
                         "libsodium %s accepts a key outside the prime-order subgroup (CVE-2025-69277); install a fixed version",
                         sodium_version_string());
    struct dsdn_sign_key own;
    uint8_t signature[64];
    const uint8_t *key = items[CASES].public_key;
    dsdn_sign_key_from_seed(&own, seed);
    dsdn_sign(&own, key, signature);
    if (!dsdn_equal32(own.public_key, key) || memcmp(signature, items[CASES].signature, 64) != 0 ||
        crypto_sign_verify_detached(signature, key, 32, key) != 0)
        return dsdn_fail(error, DSDN_E_SIGNATURE, "libsodium %s does not produce the signatures of RFC 8032",
                         sodium_version_string());
    return DSDN_OK;
}
#endif

static int test_all(struct dsdn_error *error)
{
    const struct dsdn_edge_case *known = dsdn_edge_cases;
    struct {
        uint8_t key[32], signature[64], message[32];
    } cases[CASES + 1];
    struct dsdn_signature items[CASES + 1];
    bool verdicts[CASES + 1];
    for (size_t i = 0; i < CASES; i++) {
        size_t len = strlen(known[i].message) / 2;
        if (!dsdn_hex_decode(known[i].key, 32, cases[i].key) ||
            !dsdn_hex_decode(known[i].signature, 64, cases[i].signature) || len > sizeof cases[i].message ||
            !dsdn_hex_decode(known[i].message, len, cases[i].message))
            return dsdn_fail(error, DSDN_E_SIGNATURE, "cannot parse Ed25519 self-test case %zu", i);
        items[i] = (struct dsdn_signature){cases[i].key, cases[i].signature, cases[i].message, len};
    }
    uint8_t torsioned[32], key[32], seed[32];
    if (!dsdn_hex_decode(torsioned_key, 32, torsioned) || !dsdn_hex_decode(seed_text, 32, seed) ||
        !dsdn_hex_decode(public_text, 32, key) || !dsdn_hex_decode(signature_text, 64, cases[CASES].signature))
        return dsdn_fail(error, DSDN_E_SIGNATURE, "cannot parse the Ed25519 self-test key");
    items[CASES] = (struct dsdn_signature){key, cases[CASES].signature, key, 32};
    int rc = test_library(items, torsioned, seed, error);
    if (rc) return rc;
    for (size_t i = 0; i <= CASES; i++) verdicts[i] = i == CASES || (known[i].valid_key && known[i].equation);
    size_t which;
    const char *wrong = dsdn_ed25519_disagrees(items, verdicts, CASES + 1, &which);
    if (wrong)
        return dsdn_fail(
            error, DSDN_E_SIGNATURE,
            "the Ed25519 code for %s disagrees with rule DSDN-Ed25519-v1 on edge case %zu; using it could make this "
            "node diverge from the network",
            wrong, which);
    return DSDN_OK;
}

int dsdn_sign_self_test(struct dsdn_error *error)
{
    static const char *passed; /* with this back end; several parts of one program ask for the test */
    const char *backend = dsdn_sign_backend_name();
    if (__atomic_load_n(&passed, __ATOMIC_ACQUIRE) == backend) return DSDN_OK;
    int rc = test_all(error);
    if (!rc) __atomic_store_n(&passed, backend, __ATOMIC_RELEASE);
    return rc;
}

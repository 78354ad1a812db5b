/* link: dsdn_jwt */
/* Tokens of an OpenID Connect issuer, and the roles that they map to. */
#include "tests/support/scratch.h"

#include "products/storage/formats/s3/jwt.h"
#include "products/storage/formats/s3/roles.h"

#include <sodium.h>

enum { NOW = 2000000000, CAP = 4096 };
#define HEADER "{'alg':'EdDSA','kid':'one'}"
#define CLAIMS "{'iss':'https://issuer.test','sub':'ana',"
#define VALID  CLAIMS "'exp':2000000100}"

static uint8_t public_key[32], secret_key[64];

/* JSON is written with single quotes here.  The result lasts until the next call. */
static struct dsdn_view json(const char *text)
{
    static uint8_t out[CAP];
    size_t len = strlen(text);
    for (size_t i = 0; i < len; i++) out[i] = (uint8_t)(text[i] == '\'' ? '"' : text[i]);
    return (struct dsdn_view){out, len};
}

static char *append(char *text, struct dsdn_view bytes)
{
    size_t len = strlen(text);
    sodium_bin2base64(text + len, CAP - len, bytes.bytes, bytes.len, sodium_base64_VARIANT_URLSAFE_NO_PADDING);
    return text;
}

static char *token_of(const char *header, const char *claims)
{
    static char token[CAP];
    uint8_t signature[64];
    *token = 0;
    memcpy(strchr(append(token, json(header)), 0), ".", 2);
    append(token, json(claims));
    crypto_sign_detached(signature, NULL, (const uint8_t *)token, strlen(token), secret_key);
    memcpy(strchr(token, 0), ".", 2);
    return append(token, (struct dsdn_view){signature, sizeof signature});
}

/* A set with so many copies of our key. */
static struct jwt_keys *keys_of(const char *members, const uint8_t key[32], int cnt)
{
    char x[CAP] = "", text[CAP] = "{'keys':[{'kty':'oct','kid':'one','k':'AAAA'},7";
    struct jwt_keys *keys;
    append(x, (struct dsdn_view){key, 32});
    while (cnt--) (void)snprintf(strchr(text, 0), 300, ",{'kty':'OKP','crv':'Ed25519','x':'%.50s'%.100s}", x, members);
    memcpy(strchr(text, 0), "]}", 3);
    assert_int_equal(jwt_keys_parse(json(text), &keys, NULL), 0);
    return keys;
}

static int verify(struct jwt_keys *keys, const char *token)
{
    struct dsdn_json_document claims;
    int rc = jwt_verify(keys, token, "https://issuer.test", NOW, &claims, NULL);
    if (!rc) dsdn_json_unload(&claims);
    jwt_keys_free(keys);
    return rc;
}

static void headers_and_claims_are_checked(void **state)
{
    static const struct {
        int rc;
        const char *header, *claims;
    } cases[] = {{0, HEADER, VALID},
                 {0, "{'alg':'EdDSA'}", VALID},
                 {0, HEADER, CLAIMS "'exp':1999999941,'nbf':2000000060}"},
                 {DSDN_E_TIME, HEADER, CLAIMS "'exp':1999999940}"},
                 {DSDN_E_SIGNATURE, HEADER, CLAIMS "'exp':2000000100,'nbf':2000000061}"},
                 {DSDN_E_MALFORMED, HEADER, CLAIMS "'exp':'2000000100'}"},
                 {DSDN_E_MALFORMED, HEADER, CLAIMS "'exp':2000000100,'nbf':'never'}"},
                 {DSDN_E_MALFORMED, HEADER, CLAIMS "'iat':2000000000}"},
                 {DSDN_E_MALFORMED, HEADER, CLAIMS "'exp':2000000100,'sub':'budi'}"},
                 {DSDN_E_MALFORMED, HEADER, "{'iss':'https://issuer.test','exp':2000000100}"},
                 {DSDN_E_SIGNATURE, HEADER, "{'iss':'https://issuer.test/','sub':'ana','exp':2000000100}"},
                 {DSDN_E_MALFORMED, HEADER, "{'iss':'https://issuer.test','sub':'','exp':2000000100}"},
                 {DSDN_E_SIGNATURE, HEADER, "[]"},
                 {DSDN_E_SIGNATURE, "{'alg':'none','kid':'one'}", VALID},
                 {DSDN_E_SIGNATURE, "{'alg':'HS256','kid':'one'}", VALID},
                 {DSDN_E_SIGNATURE, "{'kid':'one'}", VALID},
                 {DSDN_E_NOT_FOUND, "{'alg':'ES256','kid':'one'}", VALID},
                 {DSDN_E_NOT_FOUND, "{'alg':'EdDSA','kid':'two'}", VALID},
                 {DSDN_E_MALFORMED, "{'alg':'EdDSA','kid':'one','crit':['b64']}", VALID}};
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        int rc = verify(keys_of(",'kid':'one'", public_key, 1), token_of(cases[i].header, cases[i].claims));
        if (rc != cases[i].rc) fail_msg("%s %s: %s", cases[i].header, cases[i].claims, dsdn_error_name(rc));
    }
}

static void every_change_of_a_token_is_refused(void **state)
{
    char *token = token_of(HEADER, VALID);
    (void)state;
    for (char *at = token; *at; at++) {
        char was = *at;
        *at = was == 'A' ? 'B' : 'A';
        assert_int_not_equal(verify(keys_of(",'kid':'one'", public_key, 1), token), 0);
        *at = 0;
        assert_int_not_equal(verify(keys_of(",'kid':'one'", public_key, 1), token), 0);
        *at = was;
    }
}

static void weak_and_foreign_keys_are_skipped(void **state)
{
    static const uint8_t neutral[32] = {1};
    static const struct {
        size_t bytes;
        const char *exponent;
        int rc;
    } rsa[] = {{256, "AQAB", DSDN_E_SIGNATURE}, {255, "AQAB", DSDN_E_NOT_FOUND}, {256, "AQ", DSDN_E_NOT_FOUND}};
    uint8_t modulus[256];
    struct jwt_keys *keys;
    (void)state;
    assert_int_equal(verify(NULL, token_of(HEADER, VALID)), DSDN_E_NOT_FOUND);
    assert_int_equal(verify(keys_of(",'kid':'one'", neutral, 1), token_of(HEADER, VALID)), DSDN_E_NOT_FOUND);
    assert_int_equal(verify(keys_of(",'kid':'one','use':'enc'", public_key, 1), token_of(HEADER, VALID)), DSDN_E_NOT_FOUND);
    assert_int_equal(verify(keys_of(",'kid':'one','alg':'ECDH-ES'", public_key, 1), token_of(HEADER, VALID)), DSDN_E_NOT_FOUND);
    assert_int_equal(verify(keys_of("", public_key, JWT_KEYS_MAX + 1), token_of("{'alg':'EdDSA'}", VALID)), DSDN_E_NOT_FOUND);
    memset(modulus, 0xff, sizeof modulus);
    for (size_t i = 0; i < sizeof rsa / sizeof *rsa; i++) {
        char text[CAP] = "{'keys':[{'kty':'RSA','n':'";
        (void)snprintf(strchr(append(text, (struct dsdn_view){modulus, rsa[i].bytes}), 0), 100, "','e':'%s'}]}", rsa[i].exponent);
        assert_int_equal(jwt_keys_parse(json(text), &keys, NULL), 0);
        assert_int_equal(verify(keys, token_of("{'alg':'RS256'}", VALID)), rsa[i].rc);
    }
    assert_int_equal(jwt_keys_parse(json("{'keys':{}}"), &keys, NULL), DSDN_E_MALFORMED);
}

#define ROLE "[{'name':'r','audience':'a','buckets':'*',"

static void a_role_must_select_users(void **state)
{
    static const char *const cases[][2] = {
        {ROLE "'write':true}]", "must select users"},
        {ROLE "'claims':{}}]", "must select users"},
        {ROLE "'claims':{'aud':'a','iss':'i','admin':true}}]", "must select users"},
        {ROLE "'claims':{'sub':[]}}]", "is empty"},
        {ROLE "'claims':{'sub':''}}]", "not empty"},
        {ROLE "'claims':{'sub':'s'},'prefixes':'p/'}]", "its members are"},
        {ROLE "'claims':{'sub':'s'},'prefix':['p/']}]", "must be a string"},
        {ROLE "'claims':{'sub':'s'},'prefix':'home/${sub}'}]", "a slash follows"},
        {ROLE "'claims':{'sub':'s'},'write':'no'}]", "true or false"},
        {ROLE "'claims':{'sub':'s'},'write':true,'admin':1}]", "true or false"},
        {ROLE "'claims':{'sub':'s'},'admin':true}]", "needs \"write\""},
        {ROLE "'claims':{'sub':'s'},'max_seconds':43201}]", "900 to 43200"},
        {"[{'name':'r','buckets':'*','claims':{'sub':'s'}}]", "client ID"},
        {"[{'name':'r','audience':'a','claims':{'sub':'s'}}]", "bucket names"},
        {"[{'name':'r','audience':'a','buckets':['one,two'],'claims':{'sub':'s'}}]", "bucket names"},
        {ROLE "'claims':{'sub':'s'},'prefix':'${sub/'}]", "a slash follows"},
        {ROLE "'claims':{'sub':'s'},'prefix':'${}/'}]", "a slash follows"},
        {ROLE "'claims':{'sub':['s',1.5]}}]", "integers"},
        {"[{'name':'r','audience':'a','buckets':[7]}]", "bucket names"},
        {"[{'name':'r','audience':'a','buckets':['*','one']}]", "bucket names"},
        {"[{'name':''}]", "1 to 64"},
        {"[{'name':'a/b'}]", "1 to 64"},
        {"[7]", "role 1: \"name\""},
        {"{}", "array"}};
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct s3_roles roles = {.document.root = NULL};
        struct dsdn_error error = DSDN_ERROR_INIT;
        if (s3_roles_parse(json(cases[i][0]), &roles, &error) != DSDN_E_MALFORMED || !strstr(error.message, cases[i][1]))
            fail_msg("%s: %s", cases[i][0], error.message);
    }
}

static void claims_map_to_a_scope(void **state)
{
    static const char *const cases[][3] = {
        {NULL, "{'aud':'a','sub':'ana','groups':['x','staff']}", "home one,two home/ana/ 1 900"},
        {NULL, "{'aud':['b','a'],'sub':'ana','groups':'staff'}", "home one,two home/ana/ 1 900"},
        {NULL, "{'aud':'b','sub':'ana','groups':'staff'}", ""},
        {NULL, "{'sub':'ana','groups':'staff'}", ""},
        {NULL, "{'aud':'a','sub':'ana','groups':'staffer'}", ""},
        {NULL, "{'aud':'a','sub':'ana/x','groups':'staff'}", ""},
        {NULL, "{'aud':'a','sub':'..','groups':'staff'}", ""},
        {NULL, "{'aud':'a','sub':'.','groups':'staff'}", ""},
        {NULL, "{'aud':'a','sub':'','groups':'staff'}", ""},
        {NULL, "{'aud':'a','groups':'staff'}", ""},
        {NULL, "{'aud':'top','sub':'.dsdm','groups':'staff'}", "top one .dsdm/ 0 3600"},
        {NULL, "{'aud':'a','email':'b@x','email_verified':'true','mfa':true}", "audit *  0 3600"},
        {NULL, "{'aud':'a','email':'b@x','email_verified':'false','mfa':true}", ""},
        {NULL, "{'aud':'a','sub':'ana'}", ""},
        {NULL, "{'aud':'top','sub':'.ana','groups':'staff'}", "top one .ana/ 0 3600"},
        {NULL, "{'aud':'top','sub':'.dsdn','groups':'staff'}", ""},
        {"audit", "{'aud':'a','sub':'ana','groups':'staff'}", ""},
        {"audit", "{'aud':'a','email':'b@x','email_verified':true,'mfa':true}", "audit *  0 3600"},
        {"audit", "{'aud':'a','email':'b@x','email_verified':false,'mfa':true}", ""},
        {"audit", "{'aud':'a','email':'b@x','email_verified':true}", ""}};
    struct s3_roles roles = {.document.root = NULL};
    (void)state;
    assert_int_equal(s3_roles_parse(json("[{'name':'home','audience':'a','claims':{'groups':'staff'},'buckets':['one','two'],"
                                         "'prefix':'home/${sub}/','write':true,'admin':true,'max_seconds':900},"
                                         "{'name':'top','audience':'top','claims':{'groups':'staff'},'buckets':'one','prefix':'${sub}/'},"
                                         "{'name':'audit','audience':'a','claims':{'email':['a@x','b@x'],'mfa':true},'buckets':'*'}]"),
                                    &roles, NULL),
                     0);
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct dsdn_json_document claims;
        struct dsdn_view text = json(cases[i][1]);
        struct s3_grant g;
        char got[CAP] = "";
        assert_int_equal(dsdn_json_load(&claims, text.bytes, text.len, NULL), 0);
        if (s3_roles_match(&roles, cases[i][0], claims.root, &g))
            (void)snprintf(got, sizeof got, "%s %s %s %d %u", g.role, g.scope.buckets, g.scope.prefix, g.scope.write, g.seconds);
        assert_string_equal(got, cases[i][2]);
        assert_true(g.scope.admin == g.scope.write); /* one role has both, and the others neither */
        dsdn_json_unload(&claims);
    }
    s3_roles_free(&roles);
}

/* Keys, and their signatures of VALID, from Node.js.  SHORT_X lacks the leading zero byte. */
#define RSA_N                                                                                                \
    "ohFNCOzO8my2xJpwY9Dn_h25ygk-QWqMj1gxSHDs4crAczGE53jx0knHDHo_x6D36mryjVYBGFZk9yII_-hEXXQdxs--obC1"       \
    "Qum4hP4AcB_Ld7PVRQbgrRPEhqdtclLtUwP7B29VKxFzMpV-S_5vRKJfpOMBTQG9zaIDyH36r73_3peOuuvBDIKLHs5nLiUf"       \
    "FkHz-_1skkT9NK18JJbR-RvLFfLnYKYLXln0AyYgeHc9m5bCfsdLJ9dwYd3pfAR3iy73MuSY3DeVDX31l0X_jHBW-dCRIXs_"       \
    "CAtU5WCHS2PUZI16TxAehYTcgLgeCRNyB9DCq4gKKqkwxDqMlauDUw"
#define RS256                                                                                                \
    "Ly5ia4K-IZvEx7PFzDSN9CcefLpZDNtaxvpEx6Uet0M1sfAIKXqm8hPFsaKh9Z2aMW3iJoCLR4xz8fQbdZjaiZPsI0-W0Gab"       \
    "GbzDTSru8TaTh3J0V4vu9f8kNvVwlndTkRVIhRdOj4ROZmIJGiwbuS5i_QnvdmR7K8mxG_xbqGSYVjVYpsp12U7C7Nnr6pO4"       \
    "HsLOwfIAOlqAK4ajYy8EmS4HuncgpSW60B7b6IeNdhJ_n-ahhCWVORbaBMLTAoCcLnZ7LclKYecqvZwRfjYpQUGUV329p0Yr"       \
    "7o9G5XQ7TikSXkRgnzTE2iQ2ghUeWG0DHTXd_nag58iU7-BIzNZTcw"
#define P256_X     "AKHOqtg48yXeh9VpJ3PCtLfWcxT4qFDqxB5eBrn-Rvk"
#define SHORT_X    "oc6q2DjzJd6H1Wknc8K0t9ZzFPioUOrEHl4Guf5G-Q"
#define P256_Y     "bKb_YKSXyHtWQE95ufGCY7Z3mTYYbulrysMyOQx6FVQ"
#define ES256      "zsq77o93nWRD5D0cS1ZkvvUYx4aq8ZILIw7zNK4OJPsoVABUJ8i2yozlm9NZU8v6Asz8XpDrJVzJ2w1mDw3eGQ"
#define P256(x, y) "'kty':'EC','crv':'P-256','x':'" x "','y':'" y "'"
#define RSA(e)     "'kty':'RSA','n':'" RSA_N "','e':'" e "'"

static void rsa_and_p256_keys_verify_their_signatures(void **state)
{
    (void)state;
    static const struct {
        int rc;
        const char *algorithm, *key, *signature;
    } cases[] = {
        {0, "RS256", RSA("AQAB") ",'alg':'RS256','use':'sig'", RS256},
        {0, "RS256", RSA("AAAAAAABAAE="), RS256},
        {DSDN_E_NOT_FOUND, "RS256", RSA("AAAAAAAAAQAB"), RS256},
        {0, "RS256", RSA("AQAB") ",'keys':[],'p':'!'", RS256}, /* libjose would read these members */
        {DSDN_E_NOT_FOUND, "RS256", RSA("AQAC"), RS256},
        {DSDN_E_NOT_FOUND, "RS256", RSA("AAAB"), RS256},
        {DSDN_E_NOT_FOUND, "RS256", RSA(""), RS256},
        {DSDN_E_NOT_FOUND, "RS256", P256(P256_X, P256_Y), ES256},
        {DSDN_E_SIGNATURE, "PS256", RSA("AQAB"), RS256},
        {DSDN_E_SIGNATURE, "RS256", RSA("AQAB"), ES256},
        {DSDN_E_SIGNATURE, "RS256", RSA("AQAB"), ""},
        {DSDN_E_NOT_FOUND, "RS256", RSA("AQAB!"), RS256},
        {DSDN_E_NOT_FOUND, "RS256", "'kty':'RSA','e':'AQAB'", RS256},
        {0, "ES256", P256(P256_X, P256_Y), ES256},
        {0, "ES256", P256(SHORT_X, P256_Y), ES256},
        {DSDN_E_SIGNATURE, "ES256", P256(P256_X, P256_Y), ES256 "A"},
        {DSDN_E_SIGNATURE, "ES256", P256(P256_X, P256_Y), P256_Y SHORT_X "A"},
        {DSDN_E_SIGNATURE, "ES256", P256(P256_X, P256_Y), "AAAA"},
        {DSDN_E_NOT_FOUND, "ES256", P256(P256_Y, P256_Y), ES256},
        {DSDN_E_NOT_FOUND, "ES256", P256("AAAA" P256_X, P256_Y), ES256},
        {DSDN_E_NOT_FOUND, "ES256", P256(P256_X, RSA_N), ES256},
        {DSDN_E_NOT_FOUND, "ES256", P256(P256_X "!", P256_Y), ES256},
        {DSDN_E_NOT_FOUND, "ES256", P256(P256_X, P256_Y "!"), ES256},
        {DSDN_E_NOT_FOUND, "ES256", "'kty':'EC','crv':'P-384','x':'" P256_X "','y':'" P256_Y "'", ES256},
        {DSDN_E_NOT_FOUND, "EdDSA", "'kty':'OKP','crv':'Ed25519'", ES256},
        {DSDN_E_SIGNATURE, "EdDSA",
         "'kty':'OKP','crv':'Ed25519','x':'11qYAYKxCrfVS_7TyWQHOg7hcvPapiMlrwIaaPcHURo'", ES256},
        {DSDN_E_NOT_FOUND, "EdDSA",
         "'kty':'OKP','crv':'Ed25519','x':'11qYAYKxCrfVS_7TyWQHOg7hcvPapiMlrwIaaPcHURoA'", ES256},
    };
    char text[CAP];
    struct jwt_keys *keys;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        (void)snprintf(text, sizeof text, "{'keys':[{%s}]}", cases[i].key);
        assert_int_equal(jwt_keys_parse(json(text), &keys, NULL), 0);
        (void)snprintf(text, sizeof text, "{'alg':'%s'}", cases[i].algorithm);
        char *token = token_of(text, VALID);
        (void)snprintf(strrchr(token, '.'), 400, ".%s", cases[i].signature);
        if (verify(keys, token) != cases[i].rc) fail_msg("case %zu", i);
    }
    assert_int_equal(verify(keys_of("", public_key, 1), token_of(HEADER, VALID)), DSDN_E_NOT_FOUND);
    assert_int_equal(verify(NULL, "e30!.e30.AA"), DSDN_E_MALFORMED);
}

static void documents_and_tokens_have_a_largest_size(void **state)
{
    (void)state;
    static char text[JWT_DOCUMENT_MAX + S3_ROLES_MAX];
    for (int over = 0; over < 2; over++) {
        struct s3_roles roles = {.document.root = NULL};
        struct jwt_keys *keys;
        struct dsdn_view view = {(const uint8_t *)text,
                                 (size_t)sprintf(text, "%*s", JWT_DOCUMENT_MAX + over, "{\"keys\":[]}")};
        assert_int_equal(jwt_keys_parse(view, &keys, NULL), over ? DSDN_E_MALFORMED : 0);
        view.len = (size_t)sprintf(text, "%*s", S3_ROLES_MAX + over, "[]");
        assert_int_equal(s3_roles_parse(view, &roles, NULL), over ? DSDN_E_MALFORMED : 0);
        s3_roles_free(&roles);
        (void)sprintf(text, "e30.%0*d.", JWT_MAX - 5 + over, 0);
        assert_int_equal(verify(keys, text), over ? DSDN_E_MALFORMED : DSDN_E_SIGNATURE);
    }
}

static void the_members_of_a_role_have_a_longest_form(void **state)
{
    (void)state;
    char buckets[CAP] = "'name':'r','buckets':[", text[2 * CAP];
    const struct {
        const char *before;
        int max;
        const char *after;
    } cases[] = {{"'buckets':'*','name':", 64, ""},
                 {"'buckets':'*','name':'r','prefix':", 1024, ""},
                 {buckets, 23, "]"}};
    for (int i = 0; i < 20; i++) (void)snprintf(strchr(buckets, 0), 64, "'%049d',", i);
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++)
        for (int over = 0; over < 2; over++) {
            struct s3_roles roles = {.document.root = NULL};
            (void)snprintf(text, sizeof text, "[{'audience':'a','claims':{'sub':'s'},%s'%0*d'%s}]",
                           cases[i].before, cases[i].max + over, 0, cases[i].after);
            assert_int_equal(s3_roles_parse(json(text), &roles, NULL), over ? DSDN_E_MALFORMED : 0);
            s3_roles_free(&roles);
        }
}

static void no_claim_that_all_users_share_selects_one(void **state)
{
    (void)state;
    static const char *const common[] = {"iss",       "aud",   "azp", "client_id", "typ",
                                         "token_use", "scope", "acr", "amr",       "email_verified"};
    struct s3_roles roles;
    char text[CAP];
    for (size_t i = 0; i < sizeof common / sizeof *common; i++) {
        (void)snprintf(text, sizeof text, ROLE "'claims':{'%s':'x'}}]", common[i]);
        assert_int_equal(s3_roles_parse(json(text), &roles, NULL), DSDN_E_MALFORMED);
    }
}

static void a_prefix_may_name_a_claim_of_254_bytes_and_a_role_reads_by_default(void **state)
{
    (void)state;
    struct s3_roles roles;
    struct dsdn_json_document claims;
    struct s3_grant grant;
    char text[CAP];
    for (int len = 255; len >= 254; len--) {
        (void)snprintf(text, sizeof text, ROLE "'claims':{'sub':'s','acr':'1'},'prefix':'${%0*d}/'}]", len,
                       0);
        assert_int_equal(s3_roles_parse(json(text), &roles, NULL), len == 254 ? DSDN_OK : DSDN_E_MALFORMED);
    }
    (void)snprintf(text, sizeof text, "{'aud':'a','sub':'s','acr':'1','%0254d':'v'}", 0);
    assert_int_equal(dsdn_json_load(&claims, json(text).bytes, strlen(text), NULL), DSDN_OK);
    assert_true(s3_roles_match(&roles, NULL, claims.root, &grant) && !grant.scope.write &&
                grant.seconds == 3600);
    assert_string_equal(grant.scope.prefix, "v/");
    dsdn_json_unload(&claims);
    s3_roles_free(&roles);
}

int main(void)
{
    static const uint8_t seed[32] = {7};
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(headers_and_claims_are_checked),
        cmocka_unit_test(every_change_of_a_token_is_refused),
        cmocka_unit_test(weak_and_foreign_keys_are_skipped),
        cmocka_unit_test(a_role_must_select_users),
        cmocka_unit_test(claims_map_to_a_scope),
        cmocka_unit_test(rsa_and_p256_keys_verify_their_signatures),
        cmocka_unit_test(documents_and_tokens_have_a_largest_size),
        cmocka_unit_test(the_members_of_a_role_have_a_longest_form),
        cmocka_unit_test(no_claim_that_all_users_share_selects_one),
        cmocka_unit_test(a_prefix_may_name_a_claim_of_254_bytes_and_a_role_reads_by_default)};
    if (sodium_init() < 0) return 1;
    crypto_sign_seed_keypair(public_key, secret_key, seed);
    return cmocka_run_group_tests(tests, NULL, NULL);
}

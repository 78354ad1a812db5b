/* link: --wrap=jwt_verify --wrap=s3_keys_issue --wrap=s3_daemon_keys --wrap=dsdn_answer_header
   --wrap=dsdn_answer_text --wrap=clock_time --wrap=issuer_refresh --wrap=issuer_tick */
/* Which requests get temporary credentials, and for how long.  Here a token is the JSON of its claims. */
#include "tests/support/scratch.h"

#include "net/clock.h"
#include "products/storage/s3/daemon_issuer.h"
#include "products/storage/s3/daemon_private.h"
#include "products/storage/formats/s3/jwt.h"
#include "tests/support/fail_call.h"

enum { NOW = 1000000 }; /* seconds */

static struct s3_key issued;
static unsigned answered;
static char body[2048], header[64];
static int verdict; /* of jwt_verify */
static struct issuer *refreshed;
static bool may_not_refresh;

INSTEAD(bool, issuer_refresh, (struct issuer * i))
{
    refreshed = i;
    return !may_not_refresh;
}

static struct issuer *ticked;

INSTEAD(void, issuer_tick, (struct issuer * i))
{
    ticked = i;
}

INSTEAD(uint64_t, clock_time, (void))
{
    return (uint64_t)NOW * 1000;
}

INSTEAD(int, jwt_verify,
        (const struct jwt_keys *keys, const char *token, const char *issuer, uint64_t now,
         struct dsdn_json_document *claims, ERROR))
{
    (void)keys;
    assert_string_equal(issuer, "https://issuer.test");
    assert_int_equal(now, NOW);
    if (verdict) return verdict;
    return dsdn_json_load(claims, (const uint8_t *)token, strlen(token), why);
}

INSTEAD(const struct s3_keys *, s3_daemon_keys, (void *self))
{
    return &((struct s3_daemon *)self)->keys;
}

INSTEAD(int, s3_keys_issue, (const struct s3_keys *keys, struct s3_key *key, char token[S3_TOKEN_CAP], ERROR))
{
    (void)keys;
    issued = *key;
    memcpy(key->id, "id", 3);
    memcpy(key->secret, "secret", 7);
    memcpy(token, "token", 6);
    return call_fails("s3_keys_issue", why);
}

INSTEAD(void, dsdn_answer_header, (struct dsdn_request * r, const char *name, const char *value))
{
    (void)r;
    (void)snprintf(header, sizeof header, "%s: %s", name, value);
}

INSTEAD(void, dsdn_answer_text,
        (struct dsdn_request * r, unsigned status, const char *type, struct dsdn_text *text))
{
    (void)r, (void)type;
    answered = status;
    (void)snprintf(body, sizeof body, "%s", text->bytes);
    dsdn_text_free(text);
}

#define ROLE(name, seconds)                                                                                  \
    "{\"name\":\"" name                                                                                      \
    "\",\"audience\":\"a\",\"buckets\":\"*\",\"claims\":{\"sub\":\"s\"},\"max_seconds\":" seconds "}"

static void credentials_last_as_long_as_both_request_and_role_allow(void **state)
{
    static const struct {
        const char *role, *name, *value;
        unsigned status, seconds;
    } cases[] = {
        {"short", "DurationSeconds", "999", 200, 999},
        {"short", "DurationSeconds", "1001", 200, 1000},
        {"short", "Policy", "", 200, 1000},
        {"arn:aws:iam::0:role/path/long", "Policy", "", 200, 3600},
        {"long", "DurationSeconds", "899", 400, 0},
        {"long", "DurationSeconds", "900", 200, 900},
        {"long", "DurationSeconds", "43200", 200, 43200},
        {"long", "DurationSeconds", "43201", 400, 0},
        {"long", "DurationSeconds", "900s", 400, 0},
        {"long", "Policy", "{}", 400, 0},
        {"long", "PolicyArns.member.1.arn", "a", 400, 0},
        {"long", "RoleSessionName", "nightly", 200, 3600},
        {"long", "ProviderId", "example.com", 400, 0},
        {"long", "RoleArn", "short", 400, 0},
        {"other", "Policy", "", 403, 0},
    };
    static struct s3_daemon d;
    const struct path dir = scratch_make(), roles = sub(&dir, "roles.json");
    const struct s3_daemon_options options = {.oidc = "https://issuer.test", .oidc_roles = roles.text};
    (void)state;
    spew_private(roles.text, "[" ROLE("short", "1000") "," ROLE("long", "43200") "]");
    d.options = &options;
    d.host.lines.fd = -1;
    assert_int_equal(s3_sts_open(&d, NULL), DSDN_OK);
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        const struct dsdn_pair params[] = {{"Action", "AssumeRoleWithWebIdentity"},
                                           {"WebIdentityToken", "{\"aud\":\"a\",\"sub\":\"s\"}\nignored"},
                                           {"RoleArn", cases[i].role},
                                           {cases[i].name, cases[i].value}};
        struct dsdn_request r = {.state = NULL};
        issued.expires = NOW;
        answered = 0;
        s3_sts_answer(&d, &r, params, 4);
        r.gone(&r);
        assert_int_equal(answered, cases[i].status);
        assert_int_equal(issued.expires, NOW + cases[i].seconds);
    }
    s3_sts_close(&d);
    d.options = NULL;
    scratch_remove(&dir);
}

/* Returns the status, or 0 if the request waits. */
static unsigned assume(struct s3_daemon *d, struct dsdn_request *r, const char *action)
{
    const struct dsdn_pair params[] = {{"Action", action},
                                       {"WebIdentityToken", "{\"aud\":\"a\",\"sub\":\"s ~\\n\",\"team\":1}"}};
    answered = 0;
    s3_sts_answer(d, r, params, 2);
    if (answered && r->gone) r->gone(r);
    return answered;
}

static void requests_wait_once_for_the_keys_of_the_issuer(void **state)
{
    static const char action[] = "AssumeRoleWithWebIdentity";
    static struct dsdn_request r[257];
    static struct s3_daemon_options options = {.oidc = "https://issuer.test"};
    static struct s3_daemon d;
    static struct path dir;
    struct figure figures[3];
    (void)state;
    dir = scratch_make();
    options.host.data = dir.text;
    d.options = &options;
    d.host.lines.fd = -1;
    spew_private(sub(&dir, "roles.json").text,
                 "[{\"name\":\"r\",\"audience\":\"a\",\"buckets\":\"one\",\"claims\":{\"team\":1}}]");
    assert_int_equal(s3_sts_open(&d, NULL), DSDN_OK);
    assert_int_equal(assume(&d, r, "AssumeRole"), 400);
    assert_non_null(strstr(body, "<Type>Sender</Type><Code>InvalidAction<"));

    verdict = DSDN_E_NOT_FOUND;
    for (int i = 0; i < 257; i++) assert_int_equal(assume(&d, &r[i], action), i < 256 ? 0 : 503);
    for (int i = 0; i < 255; i++) r[i].gone(&r[i]);
    refreshed->fetched(refreshed->self);
    assert_non_null(strstr(body, "<Type>Receiver</Type><Code>IDPCommunicationError<"));

    assert_int_equal(assume(&d, r, action), 0);
    verdict = DSDN_OK;
    refreshed->fetched(refreshed->self);
    r[0].gone(&r[0]);
    r[255].gone(&r[255]);
    assert_true(strstr(body, "<Expiration>1970-01-12T14:46:40.000Z<") && strstr(body, "<Audience>a<"));
    assert_non_null(strstr(
        body, "Result><Credentials><AccessKeyId>id</AccessKeyId><SecretAccessKey>secret</SecretAccessKey>"
              "<SessionToken>token</SessionToken><Expiration>"));
    assert_non_null(strstr(
        body,
        "</Credentials><SubjectFromWebIdentityToken>s ~&#xa;</SubjectFromWebIdentityToken>"
        "<Audience>a</Audience></AssumeRoleWithWebIdentityResult></AssumeRoleWithWebIdentityResponse>"));
    assert_string_equal(header, "Cache-Control: no-store");
    assert_string_equal(issued.name, "s ~?");
    assert_string_equal(issued.scope.buckets, "one");
    refreshed->trouble.on = true;
    assert_int_equal(s3_sts_figures(&d, figures), 3);
    assert_true(figures[0].value == 1 && figures[1].value == 3 && figures[2].value == 1);
    s3_sts_close(&d);
    scratch_remove(&dir);
}

static void refusals_name_their_cause_and_roles_are_reloaded(void **state)
{
    (void)state;
    static const char action[] = "AssumeRoleWithWebIdentity";
    static const struct {
        int verdict;
        bool failing;
        unsigned status;
        const char *code;
    } cases[] = {{DSDN_E_TIME, false, 400, "ExpiredTokenException"},
                 {DSDN_E_SIGNATURE, true, 400, "InvalidIdentityToken"},
                 {DSDN_E_NOT_FOUND, true, 503, "IDPCommunicationError"},
                 {DSDN_E_NOT_FOUND, false, 400, "InvalidIdentityToken"},
                 {DSDN_OK, false, 403, "AccessDenied"}};
    static struct s3_daemon d;
    const struct path dir = scratch_make(), roles = sub(&dir, "roles.json");
    const struct s3_daemon_options options = {.oidc = "https://issuer.test", .oidc_roles = roles.text};
    struct dsdn_request r = {.state = NULL};
    struct figure figures[3];
    char token[256];
    const struct dsdn_pair params[] = {{"Action", action}, {"WebIdentityToken", token}, {"RoleArn", token}};
    d.options = &options;
    d.host.lines.fd = -1;
    assert_int_equal(s3_sts_open(&d, NULL), DSDN_E_USAGE);
    s3_sts_close(&d);
    spew_private(roles.text, "[]");
    assert_int_equal(s3_sts_open(&d, NULL), DSDN_OK);
    may_not_refresh = true;
    verdict = DSDN_E_NOT_FOUND;
    assert_int_equal(assume(&d, &r, action), 503);
    assert_int_equal(
        jwt_keys_parse((struct dsdn_view){(const uint8_t *)"{\"keys\":[]}", 11}, &refreshed->keys, NULL), 0);
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        verdict = cases[i].verdict;
        refreshed->trouble.on = cases[i].failing;
        assert_int_equal(assume(&d, &r, action), cases[i].status);
        assert_non_null(strstr(body, cases[i].code));
    }
    (void)snprintf(token, sizeof token, "{\"aud\":\"a\",\"sub\":\"\x7f%0200d\",\"team\":1}", 0);
    for (int i = 0; i < 2; i++) {
        s3_sts_answer(&d, &r, params + i, 1);
        assert_non_null(strstr(body, "InvalidAction"));
    }
    s3_sts_answer(&d, &r, params, 3);
    r.gone(&r);
    assert_non_null(strstr(body, "ValidationError"));

    spew_private(roles.text,
                 "[{\"name\":\"r\",\"audience\":\"a\",\"buckets\":\"one\",\"claims\":{\"team\":1}}]");
    s3_sts_answer(&d, &r, params, 2);
    r.gone(&r);
    assert_true(answered == 200 && *issued.name == '?' && strlen(issued.name) == 128);
    assert_true(s3_sts_figures(&d, figures) && !figures[2].value);
    fail_call(1, DSDN_E_USAGE);
    assert_int_equal(assume(&d, &r, action), 403);
    assert_non_null(
        strstr(body, "<Message>s3_keys_issue was made to fail</Message></Error></ErrorResponse>"));
    for (size_t len = 128; len >= 127; len--) { /* of the role's name */
        token[len] = 0;
        s3_sts_answer(&d, &r, params, 3);
        r.gone(&r);
        assert_int_equal(strstr(body, "ValidationError") != NULL, len == 128);
    }
    spew_private(roles.text, "damaged");
    s3_sts_tick(&d);
    assert_true(s3_sts_figures(&d, figures) && figures[2].value && ticked == refreshed);
    assert_int_equal(assume(&d, &r, action), 403);
    s3_sts_cancel(&d);
    assert_true(atomic_load(&refreshed->cancelled));
    s3_sts_close(&d);
    d.options = NULL;
    scratch_remove(&dir);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(credentials_last_as_long_as_both_request_and_role_allow),
        cmocka_unit_test(requests_wait_once_for_the_keys_of_the_issuer),
        cmocka_unit_test(refusals_name_their_cause_and_roles_are_reloaded)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}

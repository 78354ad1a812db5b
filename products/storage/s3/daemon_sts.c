/* daemon_sts.c: AssumeRoleWithWebIdentity: temporary credentials for the tokens of an OpenID Connect issuer. */
#include "products/storage/s3/daemon_private.h"

#include "log/text/number.h"
#include "products/storage/s3/call.h"
#include "products/storage/s3/daemon_issuer.h"
#include "products/storage/formats/s3/dates.h"
#include "products/storage/formats/s3/roles.h"
#include "products/storage/formats/s3/xml.h"

#include <stdio.h>
#include <stdlib.h>

enum { WAITING_MAX = 256, ANSWER_MAX = 128 << 10 };
#define ACTION    "AssumeRoleWithWebIdentity"
#define NAMESPACE "xmlns=\"https://sts.amazonaws.com/doc/2011-06-15/\""

struct assume {
    struct dsdn_request *request;
    struct assume **slot; /* among those that wait for the issuer's keys */
    uint64_t seconds;
    char role[128]; /* "": the first that matches */
    char token[];
};

struct sts {
    struct issuer issuer;
    struct s3_roles roles;
    struct watched_file roles_file;
    struct assume *waiting[WAITING_MAX];
    uint64_t granted, refused;
};

/* ---- roles ---- */

/* A file that cannot be used grants nothing: the change may have been meant to take a role away. */
static int load_roles(struct sts *s, struct dsdn_error *error)
{
    uint8_t *bytes = NULL;
    size_t len = 0;
    s3_roles_free(&s->roles);
    int rc = dsdn_io_read_file(&dsdn_io_system, s->roles_file.path, S3_ROLES_MAX, &bytes, &len, error);
    if (!rc) rc = s3_roles_parse((struct dsdn_view){bytes, len}, &s->roles, error);
    if (rc) dsdn_error_at(error, s->roles_file.path, DSDN_NO_OFFSET);
    free(bytes);
    return rc;
}

static void reload_roles(struct s3_daemon *d)
{
    struct dsdn_error why = DSDN_ERROR_INIT;
    if (!watched_changed(&d->sts->roles_file)) return;
    why.code = load_roles(d->sts, &why);
    watched_report(d, &d->sts->roles_file, &why, "repair the file; until then no temporary credentials are issued");
}

/* ---- answers ---- */

static void refuse(struct sts *s, struct dsdn_request *r, unsigned status, const char *code, const char *message)
{
    struct dsdn_text t;
    dsdn_text_init(&t, ANSWER_MAX, 0);
    dsdn_text_format(&t, S3_XML_DECLARATION "<ErrorResponse " NAMESPACE "><Error>");
    s3_xml_string(&t, "Type", status < 500 ? "Sender" : "Receiver");
    s3_xml_string(&t, "Code", code);
    s3_xml_string(&t, "Message", message);
    dsdn_text_format(&t, "</Error></ErrorResponse>");
    s->refused++;
    dsdn_answer_text(r, status, "text/xml", &t);
}

static void answer_credentials(struct dsdn_request *r, const struct s3_key *key, const char *token, const char *subject, const char *audience)
{
    struct dsdn_text t;
    dsdn_text_init(&t, ANSWER_MAX, 0);
    dsdn_text_format(&t, S3_XML_DECLARATION "<" ACTION "Response " NAMESPACE "><" ACTION "Result><Credentials>");
    s3_xml_string(&t, "AccessKeyId", key->id);
    s3_xml_string(&t, "SecretAccessKey", key->secret);
    s3_xml_string(&t, "SessionToken", token);
    s3_xml_date(&t, "Expiration", key->expires * 1000);
    s3_xml_close(&t, "Credentials");
    s3_xml_string(&t, "SubjectFromWebIdentityToken", subject);
    s3_xml_string(&t, "Audience", audience);
    dsdn_text_format(&t, "</" ACTION "Result></" ACTION "Response>");
    dsdn_answer_header(r, "Cache-Control", "no-store");
    dsdn_answer_text(r, 200, "text/xml", &t);
}

static void grant(struct s3_daemon *d, const struct assume *a, const json_t *claims, uint64_t now)
{
    const char *subject = json_string_value(json_object_get(claims, "sub"));
    struct dsdn_error why = DSDN_ERROR_INIT;
    struct s3_grant g;
    char token[S3_TOKEN_CAP];
    reload_roles(d);
    if (!s3_roles_match(&d->sts->roles, *a->role ? a->role : NULL, claims, &g)) {
        refuse(d->sts, a->request, 403, "AccessDenied", "the token's audience and claims do not match the role");
        return;
    }
    struct s3_key key = {.scope = g.scope, .expires = now + (a->seconds < g.seconds ? a->seconds : g.seconds)};
    for (size_t i = 0; subject[i] && i < sizeof key.name - 1; i++) key.name[i] = (char)(subject[i] >= ' ' && subject[i] <= '~' ? subject[i] : '?');
    if (s3_keys_issue(s3_daemon_keys(d), &key, token, &why)) {
        refuse(d->sts, a->request, 403, "AccessDenied", why.message);
        return;
    }
    d->sts->granted++;
    dsdn_line(&d->host.lines, DSDN_INFO, "oidc", "%s assumed the role %s as %s", key.name, g.role, key.id);
    answer_credentials(a->request, &key, token, subject, g.audience);
}

/* False: it is not answered, because the issuer's keys are being fetched. */
static bool decide(struct s3_daemon *d, const struct assume *a, bool may_wait)
{
    struct sts *s = d->sts;
    struct dsdn_error why = DSDN_ERROR_INIT;
    struct dsdn_json_document claims;
    uint64_t now = clock_time() / 1000;
    int rc = jwt_verify(s->issuer.keys, a->token, s->issuer.url, now, &claims, &why);
    if (rc == DSDN_E_NOT_FOUND && may_wait && issuer_refresh(&s->issuer)) return false;
    if (rc == DSDN_E_NOT_FOUND && (!s->issuer.keys || s->issuer.trouble.on)) {
        refuse(s, a->request, 503, "IDPCommunicationError", "the issuer's keys could not be fetched");
    } else if (rc) {
        refuse(s, a->request, 400, rc == DSDN_E_TIME ? "ExpiredTokenException" : "InvalidIdentityToken", why.message);
    } else {
        grant(d, a, claims.root, now);
        dsdn_json_unload(&claims);
    }
    return true;
}

/* ---- requests ---- */

static void on_gone(struct dsdn_request *r)
{
    struct assume *a = r->state;
    if (a->slot) *a->slot = NULL;
    free(a);
}

static void on_fetched(void *self)
{
    struct s3_daemon *d = self;
    for (size_t i = 0; i < WAITING_MAX; i++) {
        struct assume *a = d->sts->waiting[i];
        if (!a) continue;
        d->sts->waiting[i] = NULL;
        a->slot = NULL;
        (void)decide(d, a, false);
    }
}

static const char *find(const struct dsdn_pair *params, size_t cnt, const char *name)
{
    for (size_t i = 0; i < cnt; i++)
        if (!strcmp(params[i].name, name)) return params[i].value;
    return NULL;
}

/* Returns what is wrong, or NULL.  A session policy is refused, because ignoring it would grant more than was asked for. */
static const char *read_params(const struct dsdn_pair *params, size_t cnt, struct assume *a)
{
    const char *arn = find(params, cnt, "RoleArn"), *seconds = find(params, cnt, "DurationSeconds");
    const char *role = arn && strrchr(arn, '/') ? strrchr(arn, '/') + 1 : arn;
    for (size_t i = 0; i < cnt; i++)
        if (!strncmp(params[i].name, "Policy", 6) && *params[i].value) return "session policies are not supported";
    a->seconds = S3_ROLE_SECONDS;
    if (seconds && (!text_number(seconds, &a->seconds) || a->seconds < S3_ROLE_SECONDS_MIN || a->seconds > S3_ROLE_SECONDS_MAX))
        return "DurationSeconds must be 900 to 43200";
    if (role && snprintf(a->role, sizeof a->role, "%s", role) >= (int)sizeof a->role) return "the name of the role is too long";
    return NULL;
}

/* An unknown parameter, or a second value of a known one, may have been meant to restrict the credentials.  True: it is answered. */
static bool refuse_unhandled(struct s3_daemon *d, struct dsdn_request *r, const struct dsdn_pair *params, size_t cnt)
{
    static const char handled[] = "Action Version WebIdentityToken RoleArn RoleSessionName DurationSeconds";
    char why[256];
    for (const struct dsdn_pair *p = params; p < params + cnt; p++) {
        const char *first = find(params, cnt, p->name);
        if (!*p->value || (name_listed(handled, p->name) && first && !strcmp(first, p->value))) continue;
        if (name_listed_any_case(d->options->tolerated, p->name)) {
            answer_ignored(r, p->name);
            continue;
        }
        snprintf(why, sizeof why, "the parameter %.64s is unknown or repeated; to have it ignored, start dsdn-s3 with --tolerate %.64s", p->name, p->name);
        refuse(d->sts, r, 400, "ValidationError", why);
        return true;
    }
    return false;
}

void s3_sts_answer(void *self, struct dsdn_request *r, const struct dsdn_pair *params, size_t cnt)
{
    struct s3_daemon *d = self;
    struct sts *s = d->sts;
    const char *action = find(params, cnt, "Action"), *token = find(params, cnt, "WebIdentityToken");
    if (!action || strcmp(action, ACTION) != 0 || !token) {
        refuse(s, r, 400, "InvalidAction", "the only action is " ACTION ", with a WebIdentityToken");
        return;
    }
    size_t len = strcspn(token, "\r\n"); /* SDKs send the whole token file */
    struct assume *a = calloc(1, sizeof *a + len + 1);
    if (!a) {
        refuse(s, r, 503, "ServiceUnavailable", "no memory for the request");
        return;
    }
    memcpy(a->token, token, len);
    a->request = r;
    r->state = a;
    r->gone = on_gone;
    const char *wrong = read_params(params, cnt, a);
    if (wrong) refuse(s, r, 400, "ValidationError", wrong);
    if (wrong || refuse_unhandled(d, r, params, cnt) || decide(d, a, true)) return;
    for (size_t i = 0; i < WAITING_MAX && !a->slot; i++)
        if (!s->waiting[i]) a->slot = &s->waiting[i];
    if (a->slot)
        *a->slot = a;
    else
        refuse(s, r, 503, "ServiceUnavailable", "too many requests wait for the issuer's keys");
}

/* ---- life ---- */

int s3_sts_open(struct s3_daemon *d, struct dsdn_error *error)
{
    const struct s3_daemon_options *o = d->options;
    if (!o->oidc) return o->oidc_roles ? dsdn_fail(error, DSDN_E_USAGE, "--oidc-roles needs --oidc") : DSDN_OK;
    int rc = issuer_check_url(o->oidc, error);
    if (rc) return rc;
    struct sts *s = d->sts = calloc(1, sizeof *s);
    if (!s) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for --oidc");
    s->issuer.url = o->oidc;
    s->issuer.jobs = d->host.jobs;
    s->issuer.lines = &d->host.lines;
    s->issuer.fetched = on_fetched;
    s->issuer.self = d;
    if (o->oidc_roles)
        (void)snprintf(s->roles_file.path, sizeof s->roles_file.path, "%s", o->oidc_roles);
    else if ((rc = config_path(o->host.data, "roles.json", s->roles_file.path, error)))
        return rc;
    (void)watched_changed(&s->roles_file);
    rc = load_roles(s, error);
    if (rc != DSDN_E_NOT_FOUND) return rc;
    return dsdn_fail(error, DSDN_E_USAGE, "--oidc needs the file %.200s, which says who may do what; see dsdn-s3(1)", s->roles_file.path);
}

void s3_sts_tick(struct s3_daemon *d)
{
    if (!d->sts) return;
    issuer_tick(&d->sts->issuer);
    reload_roles(d);
}

void s3_sts_cancel(void *self)
{
    struct s3_daemon *d = self;
    if (d->sts) issuer_cancel(&d->sts->issuer);
}

void s3_sts_close(struct s3_daemon *d)
{
    if (!d->sts) return;
    issuer_close(&d->sts->issuer);
    s3_roles_free(&d->sts->roles);
    free(d->sts);
}

uint32_t s3_sts_figures(const struct s3_daemon *d, struct figure *out)
{
    const struct sts *s = d->sts;
    if (!s) return 0;
    out[0] = (struct figure){"s3", "oidc_granted", "temporary credentials issued", true, s->granted};
    out[1] = (struct figure){"s3", "oidc_refused", "requests for temporary credentials that were refused", true, s->refused};
    out[2] = (struct figure){"s3", "oidc_failing", "1 if the issuer's keys or the roles cannot be read", false, s->issuer.trouble.on || s->roles_file.trouble.on};
    return 3;
}

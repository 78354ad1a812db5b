/* s3.c: `dsdn s3`: the data directory and the access keys of the S3 gateway. */
#include "apps/dsdn/session.h"

#include "products/storage/client/buckets/space_rent.h"
#include "client/gateways.h"
#include "log/external_key.h"
#include "log/key_file.h"
#include "net/clock.h"
#include "net/http.h"
#include "net/url.h"
#include "products/storage/remote/s3_directory.h"
#include "products/storage/formats/s3/sigv4.h"

#include <limits.h>
#include <stdlib.h>
#include <unistd.h>

/* Options that only this file reads. */
static struct {
    const char *endpoint, *prefix, *access_key;
    struct cli_list buckets;
    bool read_only, admin, no_fund, put;
    uint32_t expires_s;
} own;

enum { FUND_TIMEOUT_S = 90, EXPIRES_S = 3600, URL_CAP = 512, TEXT_MAX = 65536 };
#define REGION "us-east-1"

struct command {
    const struct options *o;
    const char *dir, *argument;
    char home[AGENT_PATH_LEN], usual_dir[AGENT_PATH_LEN];
    char endpoint[URL_CAP]; /* without a final slash */
    const char *host;       /* within it */
};

static int print_text(struct dsdn_text *t, struct dsdn_error *error)
{
    int rc = dsdn_text_status(t, error);
    if (!rc && t->len) fputs(t->bytes, stdout);
    dsdn_text_free(t);
    return rc;
}

static void tell(const struct command *c, const char *format, const char *text)
{
    if (c->o->quiet) return;
    fprintf(stderr, format, text);
    fputc('\n', stderr);
}

/* ---- init ---- */

static int derive_key(const struct command *c, struct dsdn_sign_key *space, struct dsdn_error *error)
{
    char path[AGENT_PATH_LEN];
    struct dsdn_sign_key master;
    int rc = client_path(c->home, "key", path, error);
    if (!rc) rc = dsdn_key_file_load(c->o->key ? c->o->key : path, &master, error);
    if (rc == DSDN_E_NOT_FOUND && !c->o->key) return dsdn_fail(error, DSDN_E_USAGE, "%.200s has no key yet; run `dsdn init` first", c->home);
    if (!rc) rc = dsdn_key_require_seed(&master, "derive the keys of buckets", error);
    if (!rc) bucket_space_key(&master, c->o->space, space);
    dsdn_sign_wipe(&master);
    return rc;
}

/* A failure is a warning: the gateway serves reads without tokens, and the space can be funded later. */
static void fund(const struct command *c)
{
    struct options o = *c->o;
    struct dsdn_error why = DSDN_ERROR_INIT;
    struct client_space *space = NULL;
    struct session s;
    if (o.timeout_s > FUND_TIMEOUT_S) o.timeout_s = FUND_TIMEOUT_S;
    int rc = session_open(&s, &o, &why);
    if (!rc) rc = client_space_open(s.client, &(struct client_space_options){.number = o.space}, &space, &why);
    if (!rc) rc = client_space_fund(space, &(struct space_need){.bytes = UINT64_C(1) << 30, .files = 10000, .copies = 3}, &why);
    if (!rc) client_space_tell_fees(space);
    client_space_close(space);
    if (!session_close(&s, rc)) return;
    char warning[2 * sizeof why.message];
    (void)snprintf(warning, sizeof warning, spoken("warning: the space was not funded: %s"), why.message);
    fprintf(stderr, "%s\n", warning);
    answer_warning(warning);
}

static int prepare(const struct command *c, char space_hex[65], struct dsdn_error *error)
{
    const struct options *o = c->o;
    struct dsdn_sign_key space;
    const struct s3_setup setup = {.home = c->home,
                                   .dir = c->dir,
                                   .space = &space,
                                   .da = o->da,
                                   .public_da = o->public_da,
                                   .coordinator = o->coordinator,
                                   .fallback = o->fallback,
                                   .trusted_header = o->trusted_header,
                                   .token_file = o->token_file,
                                   .ca_file = cli_ca_file()};
    bool is_new = !s3_directory_is_ready(c->dir);
    int rc = derive_key(c, &space, error);
    if (!rc) rc = s3_directory_prepare(&setup, error);
    if (!rc) dsdn_hex_encode(space.public_key, 32, space_hex);
    dsdn_sign_wipe(&space);
    if (rc) return rc;
    if (is_new && !own.no_fund) fund(c);
    if (o->data)
        tell(c, spoken("start the gateway with `dsdn-s3 --data %s`"), c->dir);
    else
        tell(c, spoken("start the gateway with `dsdn-s3`; its data is in %s"), c->dir);
    tell(c, "%s",
         spoken("it pays rent and fees from the balance of its space; `dsdn bucket fund TOKENS` adds to that if `dsdn rent` shows no automatic renewal"));
    return DSDN_OK;
}

/* `bucket flush` has to find the gateway before the log names it.  A server that has only the data directory
 * has no home. */
static int record_gateway(const struct command *c, struct dsdn_error *error)
{
    char dir[PATH_MAX];
    struct dsdn_sign_key space;
    if (access(c->home, W_OK) != 0 || !realpath(c->dir, dir)) return DSDN_OK;
    int rc = s3_directory_load_space_key(c->dir, &space, error);
    if (!rc) rc = client_gateways_record(c->home, space.public_key, dir, error);
    if (!rc && own.endpoint) rc = client_gateways_record(c->home, space.public_key, c->endpoint, error);
    dsdn_sign_wipe(&space);
    return rc;
}

static int init(const struct command *c, struct dsdn_error *error)
{
    char space[65];
    int rc = prepare(c, space, error);
    if (!rc) rc = record_gateway(c, error);
    if (!rc) puts(space);
    if (!rc) dsdn_text_member_string(answer_details(), "space_key", space);
    if (!rc) client_describe_name(answer_details(), "data", c->dir);
    return rc;
}

/* ---- access keys ---- */

static int read_scope(struct s3_scope *scope, struct dsdn_error *error)
{
    *scope = (struct s3_scope){.buckets = "*", .write = !own.read_only, .admin = own.admin};
    for (size_t i = 0, len = 0; i < own.buckets.cnt; i++) {
        int rc = bucket_name_check(own.buckets.items[i], error);
        if (rc) return rc;
        len += (size_t)snprintf(scope->buckets + len, sizeof scope->buckets - len, "%s%s", i ? "," : "", own.buckets.items[i]);
    }
    if (own.prefix && snprintf(scope->prefix, sizeof scope->prefix, "%s", own.prefix) > S3_KEY_MAX)
        return dsdn_fail(error, DSDN_E_USAGE, "--prefix is longer than %d bytes", S3_KEY_MAX);
    return DSDN_OK;
}

static void write_key(struct dsdn_text *t, const struct s3_key *key)
{
    client_describe_name(t, "name", key->name);
    dsdn_text_member_string(t, "access_key_id", key->id);
    dsdn_text_member_string(t, "buckets", key->scope.buckets);
    client_describe_name(t, "prefix", key->scope.prefix);
    client_describe_bool(t, "write", key->scope.write);
    client_describe_bool(t, "admin", key->scope.admin);
}

static void write_settings(const struct command *c, const struct s3_key *key, struct dsdn_text *t)
{
    const char *bucket = own.buckets.cnt ? own.buckets.items[0] : "BUCKET";
    dsdn_text_format(t, "# %s\n", spoken("for aws, restic and the SDKs"));
    dsdn_text_format(t, "export AWS_ACCESS_KEY_ID=%s\nexport AWS_SECRET_ACCESS_KEY=%s\n", key->id, key->secret);
    dsdn_text_format(t, "export AWS_ENDPOINT_URL='%s'\nexport AWS_REGION=" REGION "\nexport AWS_DEFAULT_REGION=" REGION "\n", c->endpoint);
    dsdn_text_format(t, "#   aws s3 ls\n#   restic -r s3:%s/%s%s%s init\n", c->endpoint, bucket, *key->scope.prefix ? "/" : "", key->scope.prefix);
    dsdn_text_format(t, "# %s\n", spoken("for rclone, with the variables above"));
    /* Before an upload rclone tries to create the bucket, which a key with a prefix may not do. */
    dsdn_text_format(t, "#   rclone config create dsdn s3 provider=Other env_auth=true endpoint=%s%s\n#   rclone lsd dsdn:\n", c->endpoint,
                     *key->scope.prefix ? " no_check_bucket=true" : "");
}

static int add_key(const struct command *c, struct dsdn_error *error)
{
    struct s3_key key = {.expires = 0};
    struct s3_keys trial = {.cnt = 0};
    struct dsdn_text t;
    char space[65];
    if (snprintf(key.name, sizeof key.name, "%s", c->argument) >= (int)sizeof key.name)
        return dsdn_fail(error, DSDN_E_USAGE, "the name of an access key has at most %zu bytes", sizeof key.name - 1);
    s3_key_generate(&key);
    int rc = read_scope(&key.scope, error);
    if (!rc) rc = s3_keys_add(&trial, &key, error); /* a key that is not valid is refused before anything is written or paid */
    s3_keys_free(&trial);
    if (!rc && !s3_directory_is_ready(c->dir)) rc = prepare(c, space, error);
    if (!rc) rc = record_gateway(c, error);
    if (!rc) rc = s3_directory_change_keys(c->dir, &key, NULL, error);
    if (rc) return rc;
    dsdn_text_init(&t, TEXT_MAX, 0);
    write_settings(c, &key, &t);
    write_key(answer_details(), &key);
    dsdn_text_member_string(answer_details(), "secret_access_key", key.secret);
    dsdn_text_member_string(answer_details(), "endpoint", c->endpoint);
    return print_text(&t, error);
}

static int list_keys(const struct command *c, struct dsdn_error *error)
{
    struct s3_keys keys = {.cnt = 0};
    struct dsdn_text t;
    int rc = s3_directory_load_keys(c->dir, &keys, error);
    if (rc) return rc;
    dsdn_text_init(&t, 64 << 20, 0);
    answer_list("keys");
    for (const struct s3_key *key = keys.keys; keys.cnt && key < keys.keys + keys.cnt; key++) {
        write_key(answer_item("keys"), key);
        const char *rights = key->scope.admin ? "admin" : key->scope.write ? "read-write" : "read-only";
        dsdn_text_format(&t, "%s  %-16s %-10s %s%s%s\n", key->id, key->name, rights, key->scope.buckets,
                         *key->scope.prefix ? "  " : "", key->scope.prefix);
    }
    s3_keys_free(&keys);
    return print_text(&t, error);
}

static int remove_key(const struct command *c, struct dsdn_error *error)
{
    client_describe_name(answer_details(), "name", c->argument);
    return s3_directory_change_keys(c->dir, NULL, c->argument, error);
}

/* ---- presign ---- */

static int choose_key(const struct s3_keys *keys, const char *bucket, const char *object, const struct s3_key **chosen,
                      struct dsdn_error *error)
{
    const char *name = own.access_key, *verb = own.put ? "write" : "read";
    for (size_t i = 0; i < keys->cnt; i++) {
        *chosen = &keys->keys[i];
        if (name && strcmp(name, keys->keys[i].name) != 0 && strcmp(name, keys->keys[i].id) != 0) continue;
        if (s3_scope_allows(&keys->keys[i].scope, own.put ? S3_MAY_WRITE : S3_MAY_READ, bucket, object)) return DSDN_OK;
    }
    if (name) return dsdn_fail(error, DSDN_E_USAGE, "no access key named %.130s may %s this object; see `dsdn s3 key list`", name, verb);
    return dsdn_fail(error, DSDN_E_USAGE, "no access key may %s this object; create one with `dsdn s3 key add NAME`", verb);
}

static int presign(const struct command *c, struct dsdn_error *error)
{
    const char *name = c->argument + (!strncmp(c->argument, "s3://", 5) ? 5 : !strncmp(c->argument, "dsdn://", 7) ? 7 : 0);
    const char *slash = strchr(name, '/');
    char bucket[BUCKET_NAME_MAX + 1], path[sizeof bucket + S3_KEY_MAX + 2];
    struct s3_keys keys = {.cnt = 0};
    const struct s3_key *key = NULL;
    struct dsdn_text t;
    if (!slash || !slash[1] || slash - name > BUCKET_NAME_MAX || strlen(slash + 1) > S3_KEY_MAX)
        return dsdn_fail(error, DSDN_E_USAGE, "presign takes BUCKET/KEY, not \"%.100s\"", c->argument);
    (void)snprintf(bucket, sizeof bucket, "%.*s", (int)(slash - name), name);
    (void)snprintf(path, sizeof path, "/%s", name);
    int rc = bucket_name_check(bucket, error);
    if (!rc) rc = s3_directory_load_keys(c->dir, &keys, error);
    if (!rc) rc = choose_key(&keys, bucket, slash + 1, &key, error);
    if (!rc) {
        dsdn_text_init(&t, TEXT_MAX, 0);
        dsdn_text_format(&t, "%s", c->endpoint);
        s3_presign(&t, key, own.put ? "PUT" : "GET", c->host, path, clock_time() / 1000, own.expires_s ? own.expires_s : EXPIRES_S);
        if (!t.failed) dsdn_text_member_string(answer_details(), "url", t.bytes);
        dsdn_text_member_string(answer_details(), "method", own.put ? "PUT" : "GET");
        dsdn_text_put(&t, "\n", 1);
        rc = print_text(&t, error);
    }
    s3_keys_free(&keys);
    return rc;
}

/* ---- the command ---- */

/* Clients leave the scheme's usual port out of the Host header, which is signed. */
static int read_endpoint(struct command *c, struct dsdn_error *error)
{
    const char *url = own.endpoint ? own.endpoint : "http://" S3_DEFAULT_LISTEN;
    struct dsdn_url parts;
    bool valid = !dsdn_http_check(url, NULL) && dsdn_url_parse(url, &parts) && dsdn_url_is_origin(&parts) &&
                 !parts.host[strspn(parts.host, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789.-_:[]")];
    if (valid && !strcmp(parts.port, !strcmp(parts.scheme, "https") ? ":443" : ":80")) *parts.port = 0;
    if (!valid || (size_t)snprintf(c->endpoint, sizeof c->endpoint, "%s://%s%s", parts.scheme, parts.host, parts.port) >= sizeof c->endpoint)
        return dsdn_fail(error, DSDN_E_USAGE, "--endpoint must be http://HOST[:PORT] or https://HOST[:PORT], not \"%.100s\"", url);
    c->host = strrchr(c->endpoint, '/') + 1;
    return DSDN_OK;
}

static int command_s3(void *options, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    static const struct {
        const char *first, *second;
        uint32_t cnt;
        int (*run)(const struct command *c, struct dsdn_error *error);
    } actions[] = {{"init", NULL, 1, init},
                   {"key", "add", 3, add_key},
                   {"key", "list", 2, list_keys},
                   {"key", "remove", 3, remove_key},
                   {"presign", NULL, 2, presign}};
    struct command c = {.o = options, .argument = arguments->items[arguments->cnt - 1]};
    if (!options_home(c.o, "", c.home, sizeof c.home) || !options_home(c.o, "s3", c.usual_dir, sizeof c.usual_dir))
        return dsdn_fail(error, DSDN_E_USAGE, "the path of --home is too long");
    c.dir = c.o->data ? c.o->data : c.usual_dir;
    int rc = read_endpoint(&c, error);
    for (size_t i = 0; !rc && i < sizeof actions / sizeof *actions; i++)
        if (arguments->cnt == actions[i].cnt && !strcmp(arguments->items[0], actions[i].first) &&
            (!actions[i].second || !strcmp(arguments->items[1], actions[i].second)))
            return actions[i].run(&c, error);
    return rc ? rc : dsdn_fail(error, DSDN_E_USAGE, "s3 takes `key add NAME`, `key list`, `key remove NAME`, `presign BUCKET/KEY` or `init`");
}

/* ---- the command line ---- */

static const struct cli_option s3_options[] = {
    {"data", 'd', CLI_TEXT, "DIR", AT(data), .variable = "DSDN_S3_DATA", .words = "DIR",
     .doc = "the data directory of dsdn-s3 (s3 in --home)"},
    {"bucket", 0, CLI_LIST, "NAME", CLI_OWN(own, buckets),
     .doc = "limit the access key to this bucket; repeatable (default: all)"},
    {"prefix", 0, CLI_TEXT, "PREFIX", CLI_OWN(own, prefix),
     .doc = "limit the access key to objects whose names begin with this"},
    {"read-only", 0, CLI_FLAG, NULL, CLI_OWN(own, read_only), .doc = "the access key cannot write or delete"},
    {"admin", 0, CLI_FLAG, NULL, CLI_OWN(own, admin),
     .doc = "the access key may remove versions, bypass GOVERNANCE, and change versioning, lifecycle and lock settings"},
    {"no-fund", 0, CLI_FLAG, NULL, CLI_OWN(own, no_fund),
     .doc = "transfer no tokens to the space of a new data directory"},
    {"endpoint", 0, CLI_TEXT, "URL", CLI_OWN(own, endpoint), .variable = "DSDN_S3_ENDPOINT",
     .doc = "the URL at which clients reach the gateway (http://127.0.0.1:45875)"},
    {"access-key", 0, CLI_TEXT, "NAME", CLI_OWN(own, access_key),
     .doc = "the access key that signs the URL (default: the first one that allows it)"},
    {"expires", 0, CLI_SMALL, "SECONDS", CLI_OWN(own, expires_s), 1, 604800,
     .doc = "how long the URL is valid (3600)"},
    {"put", 0, CLI_FLAG, NULL, CLI_OWN(own, put), .doc = "the URL is for an upload instead of a download"},
    {.name = NULL}};

static const struct cli_scope s3_scopes[] = {
    {.options = "--bucket --prefix --read-only --admin", .only_with = "key+add"},
    {.options = "--access-key --expires --put", .only_with = "presign"},
    {.options = "--endpoint", .not_with = "init key+list key+remove"},
    {.options = "--no-fund --space", .not_with = "presign key+list key+remove"},
    {.options = NULL}};

const struct cli_command s3_command = {
    .name = "s3",
    .least = 1,
    .most = 3,
    .usage = "s3 key add NAME [--bucket NAME]... [--prefix PREFIX] [--read-only | --admin]\n"
             "s3 key list\n"
             "s3 key remove NAME\n"
             "s3 presign BUCKET/KEY [--put] [--expires SECONDS] [--access-key NAME]\n"
             "s3 init [--data DIR]",
    .doc = "Manages the S3 gateway, dsdn-s3.  `key add` creates an access key and prints the settings for aws, rclone and restic; a running\n"
           "gateway uses changes at once.  `presign` prints a URL that needs no credentials.  `init`, which `key add` runs if needed, writes\n"
           "the gateway's data directory and funds its space.  That directory can move to another machine; your own key is not in it.",
    .options = {s3_options, space_option, PAYMENT_OPTIONS, NETWORK_OPTIONS},
    .scopes = s3_scopes,
    .own = &own,
    .run = command_s3,
};

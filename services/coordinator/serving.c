/* serving.c: `serve`: from its options to a running coordinator, with all that it needs made on the way. */
#include "apps/coordinator/contract.h"
#include "services/coordinator/mock.h"
#include "apps/coordinator/network.h"
#include "services/coordinator/run.h"
#include "roles/dsdn.h"

#include <errno.h>
#include <ftw.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

enum { PATH_LEN = 4096, MOCK_POLL_MS = 20, MOCK_DELAY_MS = 10 };

struct serving {
    const struct contract *c;
    struct options o;
    struct dsdn_lines lines;
    struct mock_primary *primary;
    char data[PATH_LEN], genesis[PATH_LEN + 32], key[PATH_LEN + 32];
    bool temporary;
};

/* ---- the data directory ---- */

static int make_dirs(char *path, struct dsdn_error *error)
{
    for (char *at = path + 1;; at++) {
        char was = *at;
        if (was && was != '/') continue;
        *at = 0;
        if (mkdir(path, 0700) != 0 && errno != EEXIST)
            return dsdn_fail_errno(error, errno, "making the directory %s", path);
        *at = was;
        if (!was) return DSDN_OK;
    }
}

static int open_data(struct serving *s, struct dsdn_error *error)
{
    const char *home = getenv("HOME"), *temporary = getenv("TMPDIR");
    int len;
    s->temporary = s->c->mock && !s->c->run.data;
    if (s->temporary)
        len =
            snprintf(s->data, PATH_LEN, "%s/dsdn-mock-XXXXXX", temporary && *temporary ? temporary : "/tmp");
    else if (s->c->run.data)
        len = snprintf(s->data, PATH_LEN, "%s", s->c->run.data);
    else
        len = snprintf(s->data, PATH_LEN, "%s/.dsdn/coordinator", home ? home : ".");
    if (len >= PATH_LEN) return dsdn_fail(error, DSDN_E_USAGE, "the path of the data directory is too long");
    if (s->temporary && !mkdtemp(s->data)) {
        s->temporary = false;
        return dsdn_fail_errno(error, errno, "making a temporary directory");
    }
    int rc = s->temporary ? DSDN_OK : make_dirs(s->data, error);
    snprintf(s->genesis, sizeof s->genesis, "%s/genesis.json", s->data);
    snprintf(s->key, sizeof s->key, "%s/key", s->data);
    s->o.data = s->data;
    s->o.genesis = s->c->run.genesis ? s->c->run.genesis : s->genesis;
    s->o.key = s->c->run.key ? s->c->run.key : s->key;
    return rc;
}

static int remove_one(const char *path, const struct stat *st, int flag, struct FTW *walk)
{
    (void)st, (void)walk;
    return flag == FTW_DP ? rmdir(path) : unlink(path);
}

/* ---- the primary ---- */

/* Everybody can read a command line and the owner an environment: the token moves to where neither shows it.
 */
static int take_token(const char *token, struct dsdn_error *error)
{
    char *said;
    if (!token) return DSDN_OK;
    char *copy = strdup(token);
    int rc = copy && setenv("DA_AUTH_TOKEN", copy, 1) == 0 ? DSDN_OK : DSDN_E_NO_MEMORY;
    free(copy);
    if (rc) return dsdn_fail(error, rc, "no memory for a token");
    memcpy(&said, &token, sizeof said);
    memset(said, 'x', strlen(said));
    return DSDN_OK;
}

static int open_primary(struct serving *s, struct dsdn_error *error)
{
    static const char mock_namespace[] = "000000000000000000000000000000000000006473646e2d6d6f636b31";
    const struct contract *c = s->c;
    struct options *o = &s->o;
    const char *url = c->da_url, *ns = c->da_namespace;
    char dir[PATH_LEN + 32];
    o->chain_id = strcmp(c->da_network, "mainnet") == 0 ? "celestia"
                  : strcmp(c->da_network, "mocha") == 0 ? "mocha-4"
                                                        : "devnet-1";
    if (c->run.chain_id) o->chain_id = c->run.chain_id;
    if (c->mock) {
        snprintf(dir, sizeof dir, "%s/mock", s->data);
        int rc = mock_primary_start(dir, &s->primary, error);
        if (rc) return rc;
        url = mock_primary_url(s->primary, &o->pin_height, o->pin_hash);
        o->chain_id = "devnet-1";
        o->poll_ms = MOCK_POLL_MS;
        o->delay_ms = MOCK_DELAY_MS;
        if (!ns) ns = mock_namespace;
    }
    if (strlen(url) > DSDN_PRIMARY_URL_MAX)
        return dsdn_fail(error, DSDN_E_USAGE, "--da-rpc-url is too long");
    strcpy(o->da.url, url);
    o->has_da = o->da.has_namespace = true;
    return dsdn_namespace_parse(ns, o->da.ns, error);
}

/* Where there is no network one begins now, at the head of the primary. */
static int found(struct serving *s, struct dsdn_error *error)
{
    struct options o = s->o;
    if (access(o.genesis, F_OK) == 0) return DSDN_OK;
    if (s->c->run.genesis) return dsdn_fail(error, DSDN_E_NOT_FOUND, "there is no file %s", o.genesis);
    o.network = s->c->mock ? "mock" : "dsdn";
    o.output = o.genesis;
    int rc = command_init(&o, error);
    if (!rc && !s->temporary)
        dsdn_line(&s->lines, DSDN_INFO, "coordinator",
                  "a new network begins here.  Who is to follow it needs %s; keep %s secret, and safe",
                  o.genesis, o.key);
    return rc;
}

int command_serve(void *options, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    static struct serving s;
    const struct contract *c = s.c = options;
    (void)arguments;
    s.o = c->run;
    s.o.contract = c;
    s.o.has_listen = true;
    s.o.port = (uint16_t)c->port;
    s.o.timeout_ms = (uint32_t)c->da_timeout_ms;
    dsdn_lines_init(&s.lines, s.o.log_json, s.o.quiet ? DSDN_ERROR_LINE : DSDN_INFO);
    if (strlen(c->host) >= sizeof s.o.host) return dsdn_fail(error, DSDN_E_USAGE, "--host is too long");
    strcpy(s.o.host, c->host);
    if (c->fallback && c->quorum_validators && strcmp(c->fallback_type, "emergency") == 0)
        dsdn_line(&s.lines, DSDN_WARN, "fallback", "--quorum-validators has no effect with --fallback-da-type emergency");
    int rc = take_token(c->da_token, error);
    if (!rc) rc = open_data(&s, error);
    if (!rc) rc = open_primary(&s, error);
    if (!rc) rc = found(&s, error);
    if (!rc) {
        *error = (struct dsdn_error)DSDN_ERROR_INIT; /* what went well in the end; from here on lines tell */
        rc = run_with_lines(&s.o);
    }
    mock_primary_stop(s.primary);
    if (s.temporary) nftw(s.data, remove_one, 16, FTW_DEPTH | FTW_PHYS);
    return rc;
}

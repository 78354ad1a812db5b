#include "products/ledger/service/ledger_doors.h"

#include "log/text/plural.h"
#include "net/http.h"
#include "products/ledger/service/ledger.h"

#include <sys/stat.h>

enum { CHECK_MS = 1000 };

bool ledger_is_private(const struct ledger *l)
{
    return l->seq.genesis.is_private;
}

/* ---- the file ---- */

/* It is zero for a missing file.  A pipe gives its text only once, so it never counts as changed. */
static void take_stamp(const char *path, uint64_t stamp[3])
{
    struct stat file;
    memset(stamp, 0, 3 * sizeof *stamp);
    if (stat(path, &file) != 0) return;
    stamp[0] = file.st_ino;
    if (!S_ISREG(file.st_mode)) return;
    stamp[1] = (uint64_t)file.st_size;
    stamp[2] = (uint64_t)file.st_ctim.tv_sec * 1000000000 + (uint64_t)file.st_ctim.tv_nsec;
}

static void warn_of_exposure(const struct ledger *l)
{
    const struct coordinator_options *o = l->seq.options;
    char url[sizeof "http://" + 80];
    struct stat file;
    if (stat(o->api_token_file, &file) == 0 && S_ISREG(file.st_mode) && (file.st_mode & S_IROTH))
        dsdn_line(l->seq.lines, DSDN_WARN, "http",
                  "other users can read the tokens in %s; run chmod 600 on it", o->api_token_file);
    (void)snprintf(url, sizeof url, "http://%s", o->listen ? o->listen : "localhost");
    if (!o->host.tls_cert && !o->proxy && dsdn_http_exposed(url))
        dsdn_line(l->seq.lines, DSDN_WARN, "http",
                  "tokens and answers cross the network unencrypted. To do: use --tls-cert, or a proxy with "
                  "HTTPS and --proxy");
}

int ledger_doors_open(struct ledger *l, struct dsdn_error *error)
{
    const struct coordinator_options *o = l->seq.options;
    if (ledger_is_private(l) && o->host.feed)
        return dsdn_fail(
            error, DSDN_E_USAGE,
            "a private ledger cannot have --feed, which needs no token; subscribe to /changes instead");
    if (ledger_is_private(l) && !o->api_token_file)
        return dsdn_fail(error, DSDN_E_USAGE,
                         "this ledger is private, so its hosts need --api-token-file; `init` wrote api.token "
                         "beside the sequencer's key");
    if (!o->api_token_file) return DSDN_OK;
    take_stamp(o->api_token_file, l->doors.stamp);
    const int rc = api_tokens_load(o->api_token_file, &l->doors.tokens, error);
    if (!rc) warn_of_exposure(l);
    return rc;
}

static void close_to_all(struct ledger *l, const struct dsdn_error *why)
{
    char text[sizeof l->doors.trouble.message];
    dsdn_error_format(why, text, sizeof text);
    l->doors.tokens.cnt = 0;
    dsdn_trouble_on(l->seq.lines, &l->doors.trouble, "http", text,
                    "correct the file of --api-token-file; until then, no token is accepted");
}

void ledger_doors_turn(struct ledger *l)
{
    struct ledger_doors *d = &l->doors;
    struct dsdn_error why = DSDN_ERROR_INIT;
    const char *path = l->seq.options->api_token_file;
    uint64_t stamp[3];
    if (!path || !l->seq.host.server || clock_ticks() < d->checked_ms + CHECK_MS) return;
    d->checked_ms = clock_ticks();
    take_stamp(path, stamp);
    if (!d->has_failed && memcmp(stamp, d->stamp, sizeof stamp) == 0) return;

    const bool had_failed = d->has_failed; /* the first time, an editor may be writing it */
    d->has_failed = api_tokens_load(path, &d->tokens, &why) != DSDN_OK;
    if (!d->has_failed) {
        memcpy(d->stamp, stamp, sizeof stamp);
        dsdn_trouble_off(l->seq.lines, &d->trouble, "http");
        dsdn_line(l->seq.lines, DSDN_INFO, "http", "loaded %s from %s",
                  COUNTED(d->tokens.cnt, "token", "tokens"), path);
    } else if (had_failed) {
        close_to_all(l, &why);
    }
    dsdn_server_authorize_again(l->seq.host.server);
}

/* ---- requests ---- */

bool ledger_authorizes(void *self, const struct dsdn_request *r)
{
    const struct ledger *l = self;
    return !l->seq.options->api_token_file ||
           api_tokens_accept(&l->doors.tokens, dsdn_request_header(r, "Authorization"));
}

void ledger_serve_ready(void *self, struct dsdn_request *r)
{
    const struct ledger *l = self;
    const struct health *own = &l->seq.host.health;
    if (ledger_authorizes(self, r))
        serve_ready(self, r);
    else
        page_ready(&(struct health){.code = own->code,
                                    .since_ms = own->since_ms,
                                    .message = "the details need a token"},
                   r);
}

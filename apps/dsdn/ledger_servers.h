/* ledger_servers.h: requests to a ledger's sequencer and standby.
 *
 * All servers are asked at once which of them is best: a sequencer with the newest state, else a standby with
 * it, else a stale one.  Reads go to that one until it fails, or is silent for two seconds.  A server with
 * another ledger is never used.  If no genesis is known, the first URL that answers says which ledger is
 * meant, and not the fastest.
 *
 * Each server has at most one request under way.  A silent one therefore delays no other. */
#ifndef DSDN_APPS_DSDN_LEDGER_SERVERS_H
#define DSDN_APPS_DSDN_LEDGER_SERVERS_H

#include "apps/cli/request.h"
#include "apps/dsdn/options.h"
#include "net/server/api_token.h"
#include "net/http.h"

enum {
    HTTP_OK = 200,
    HTTP_UNAUTHORIZED = 401,
    HTTP_NOT_FOUND = 404,
    HTTP_TOO_MANY = 429,
    HTTP_SERVER_ERROR = 500
};
enum { LEDGER_POLL_MS = 100, LEDGER_PATIENCE_MS = 2000 };

struct ledger_call {
    const char *path;
    struct dsdn_view body;     /* without bytes: GET.  It must live until the request ends. */
    struct wanted_line wanted; /* without a member: the response is one JSON value */
    uint32_t silent_ms;        /* it fails when the server has been silent for so long */
    const char *header;        /* a whole header line, or NULL */
};

struct ledger_server {
    char url[1024];
    struct dsdn_http_call *call; /* NULL: no request is under way */
    struct wanted_line wanted;   /* of that request */
    uint32_t silent_ms;

    /* From its last answer to GET /ledger. */
    enum ledger_rank { RANK_FAILED, RANK_NO_LEDGER, RANK_STALE, RANK_STANDBY, RANK_SEQUENCER } rank;
    uint8_t genesis[32];
    struct dsdn_error why; /* of RANK_FAILED */

    /* Of the transaction that ledger_submit.c is submitting. */
    uint64_t asked_ms, again_ms;
    bool has_accepted;
};

struct ledger_servers {
    struct dsdn_http *http;
    struct ledger_server *list;
    size_t cnt;
    struct ledger_server *chosen;   /* NULL: the next read chooses one */
    uint8_t genesis[32];            /* zero: not known yet */
    uint64_t end_ms, silent_end_ms; /* by clock_ticks: when to give up; the same while nothing has answered */
    uint32_t patience_ms;           /* for one of several; it doubles while all are silent */
    const char *url;                /* of the request that ended last */
    struct response response;       /* to that request */
    char authorization[API_TOKEN_HEADER_CAP]; /* the header line of every request; empty: none */
    bool was_unauthorized;                    /* some request has got 401, which fails with USAGE */
};

/* `urls` are separated by commas.  ledger_servers_end is due after a failure too, and takes a zeroed struct.
 */
int ledger_servers_begin(struct ledger_servers *s, const char *urls, uint64_t timeout_s,
                         struct dsdn_error *error);
/* From now on, requests carry the token of --api-token-file, if that is given.  USAGE if it could be
 * overheard. */
int ledger_servers_use_token(struct ledger_servers *s, const struct options *o, struct dsdn_error *error);
void ledger_servers_end(struct ledger_servers *s);

/* Requests ROUTE followed by NAME from the best server, and repeats that while the servers restart or are
 * busy.  No request may be under way. */
int ledger_ask(struct ledger_servers *s, const char *route, const char *name, struct dsdn_error *error);
/* One attempt at the server that ledger_ask has just used. */
int ledger_ask_once(struct ledger_servers *s, const char *path, const char *header, struct dsdn_error *error);

/* ---- requests side by side ---- */

int ledger_start(struct ledger_servers *s, struct ledger_server *to, const struct ledger_call *request,
                 struct dsdn_error *error);
/* Waits a moment for a request to end.  If one has, *from is its server, and the result is the request's.
 * Otherwise *from is NULL. */
int ledger_await(struct ledger_servers *s, struct ledger_server **from, struct dsdn_error *error);
bool ledger_is_asking(const struct ledger_servers *s);
void ledger_abandon(struct ledger_servers *s);

/* ---- the last response ---- */

/* Its members; 0 or "" if they are absent. */
uint64_t ledger_answer_number(const struct ledger_servers *s, const char *name);
const char *ledger_answer_text(const struct ledger_servers *s, const char *name);
int ledger_refused(const struct ledger_servers *s, int code, struct dsdn_error *error);

#endif

/* ledger_servers.h: requests to a ledger's sequencer and standby.
 *
 * One server is in use at a time.  It is left if it fails, is silent for two seconds, has another ledger, or
 * says that it is stale.  A standby is used only after all have been tried, because what it refuses is in
 * doubt. */
#ifndef DSDN_APPS_DSDN_LEDGER_SERVERS_H
#define DSDN_APPS_DSDN_LEDGER_SERVERS_H

#include "apps/cli/request.h"

enum { HTTP_OK = 200, HTTP_NOT_FOUND = 404, HTTP_TOO_MANY = 429, HTTP_SERVER_ERROR = 500 };
enum { LEDGER_POLL_MS = 100 };

struct ledger_servers {
    const char *urls, *rest; /* separated by commas; those after the one in use */
    char url[1024];
    uint8_t genesis[32];            /* zero: not known yet */
    uint64_t end_ms, silent_end_ms; /* by clock_ticks: when to give up; the same while nothing has answered */
    uint32_t patience_ms;           /* for one of several; it doubles while all are silent */
    bool has_tried_all;
    struct response response;
};

void ledger_servers_begin(struct ledger_servers *s, const char *urls, uint64_t timeout_s);

/* Requests ROUTE followed by NAME, and repeats that while the servers restart or are busy. */
int ledger_ask(struct ledger_servers *s, const char *route, const char *name, struct dsdn_error *error);
/* One attempt at the server in use.  `wanted` is that of request_line. */
int ledger_post(struct ledger_servers *s, const char *path, const struct dsdn_text *body,
                const struct wanted_line *wanted, struct dsdn_error *error);
void ledger_use_next(struct ledger_servers *s);

/* Members of the last response; 0 or "" if they are absent. */
uint64_t ledger_answer_number(const struct ledger_servers *s, const char *name);
const char *ledger_answer_text(const struct ledger_servers *s, const char *name);
int ledger_refused(const struct ledger_servers *s, int code, struct dsdn_error *error);

#endif

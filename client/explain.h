/* explain.h: what an error means to a user, in English and Indonesian.  The message of a struct dsdn_error is the technical cause,
 * which is always in English.  docs/reference/troubleshooting.md is generated from this table. */
#ifndef DSDN_CLIENT_EXPLAIN_H
#define DSDN_CLIENT_EXPLAIN_H

#include "log/json.h"

enum explain_language { EXPLAIN_ENGLISH, EXPLAIN_INDONESIAN, EXPLAIN_LANGUAGES };

struct explanation {
    const char *message[EXPLAIN_LANGUAGES];    /* what happened */
    const char *suggestion[EXPLAIN_LANGUAGES]; /* what to do */
};

/* client_explain_code never returns NULL: a code that is not in log/error.h gets a general text. */
const struct explanation *client_explain_code(int code);

/* client_explain_link writes the code's place in the manual, such as "docs/reference/troubleshooting.md#not_found". */
enum { EXPLAIN_LINK_CAP = 80 };
const char *client_explain_link(int code, char out[EXPLAIN_LINK_CAP]);

/* client_explain_error writes members of an open object: code ("NOT_FOUND"), number, exit_status, message_en, message_id, suggestion_en,
 * suggestion_id and docs_link.  `with_cause` adds cause, and file, offset and batch where the error has them. */
void client_explain_error(struct dsdn_text *t, const struct dsdn_error *error, bool with_cause);

#endif

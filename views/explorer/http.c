#include "views/explorer/http.h"

enum { STATE_ANSWER_MAX = 4 << 20 };

void explorer_refuse(struct dsdn_request *r, const struct dsdn_error *error)
{
    unsigned status = error->code == DSDN_E_USAGE ? 400 : error->code == DSDN_E_NOT_FOUND ? 404 : 503;
    dsdn_answer_error(r, status, dsdn_error_name(error->code), error->message);
}

bool explorer_read_request(struct dsdn_request *r, struct explorer_query *query)
{
    struct dsdn_error error = DSDN_ERROR_INIT;
    const char *id = dsdn_request_query(r, "id");
    int rc = explorer_parse(query, r->values[0].text, id ? id : dsdn_request_query(r, "q"), dsdn_request_query(r, "cursor"), &error);
    if (rc) explorer_refuse(r, &error);
    return !rc;
}

void explorer_serve_state(struct dsdn_request *r, const struct dsdn_state *s, const struct explorer_query *query)
{
    struct dsdn_error error = DSDN_ERROR_INIT;
    struct dsdn_text t;
    dsdn_text_init(&t, STATE_ANSWER_MAX, 0);
    dsdn_answer_header(r, "Cache-Control", "no-store");
    dsdn_answer_header(r, "X-Content-Type-Options", "nosniff");
    if (explorer_answer_state(s, query, &t, &error)) {
        dsdn_text_free(&t);
        explorer_refuse(r, &error);
        return;
    }
    dsdn_text_line(&t);
    dsdn_answer_text(r, 200, "application/json", &t);
}

void explorer_serve_delegator(struct dsdn_request *r, const struct dsdn_state *s)
{
    struct dsdn_error error = DSDN_ERROR_INIT;
    struct explorer_query query;
    if (explorer_parse(&query, strrchr(r->route->path, '/') + 1, r->values[0].text, NULL, &error))
        explorer_refuse(r, &error);
    else
        explorer_serve_state(r, s, &query);
}

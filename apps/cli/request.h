/* request.h: requests to a running coordinator. */
#ifndef DSDN_APPS_CLI_REQUEST_H
#define DSDN_APPS_CLI_REQUEST_H

#include "log/json.h"
#include "log/json_value.h"

struct response {
    long status;
    struct dsdn_json_document json; /* root NULL: none */
};

/* request_json sends GET, or POST if there is a body.  A response that is not JSON is an error.  Free the response in any case. */
int request_json(const char *url, const char *path, const struct dsdn_text *body, struct response *r, struct dsdn_error *error);
/* request_file saves the body of a 200 response as `file`; any other response is returned as by request_json. */
int request_file(const char *url, const char *path, const char *file, struct response *r, struct dsdn_error *error);
void response_free(struct response *r);

/* Of a 200 response with a JSON object in each line, the first or the last that has a member. */
struct wanted_line {
    const char *member;
    bool last;
};
struct dsdn_http_answer;
/* response_take reads the end of a request that the caller has made itself.  `wanted` may be NULL. */
int response_take(const char *url, const struct wanted_line *wanted, const struct dsdn_http_answer *a, struct response *r,
                  struct dsdn_error *error);

/* The string `name` of the response, or of its member `object`; NULL: there is none. */
const char *response_text(const struct response *r, const char *object, const char *name);
/* Turns an error response into an error, with its message in both languages. */
int response_error(const struct response *r, struct dsdn_error *error);

#endif

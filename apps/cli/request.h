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
/* request_within is a GET that gives up when the server has been silent for so long. */
int request_within(const char *url, const char *path, uint32_t silent_ms, struct response *r, struct dsdn_error *error);
/* request_line is a POST whose 200 response has a JSON object in each line.  It keeps the first or the last that has a member. */
struct wanted_line {
    const char *member;
    bool last;
    uint32_t silent_ms; /* as in request_within */
};
int request_line(const char *url, const char *path, const struct dsdn_text *body, const struct wanted_line *wanted, struct response *r,
                 struct dsdn_error *error);
/* request_file saves the body of a 200 response as `file`; any other response is returned as by request_json. */
int request_file(const char *url, const char *path, const char *file, struct response *r, struct dsdn_error *error);
void response_free(struct response *r);

/* The string `name` of the response, or of its member `object`; NULL: there is none. */
const char *response_text(const struct response *r, const char *object, const char *name);
/* Turns an error response into an error, with its message in both languages. */
int response_error(const struct response *r, struct dsdn_error *error);

#endif

/* cgi.h: a request as a handler's environment, and its output as a response (docs/reference/deploy.md).  Pure functions. */
#ifndef DSDN_COMPUTE_HANDLER_CGI_H
#define DSDN_COMPUTE_HANDLER_CGI_H

#include "log/json.h"
#include "net/server/head.h"

#define CGI_PREFIX "/api"
enum { CGI_VARIABLES_MAX = 128, CGI_HEAD_MAX = 8192, CGI_FIELDS_MAX = 32 };

struct cgi_environment {
    const char *variables[CGI_VARIABLES_MAX]; /* NAME=VALUE */
    size_t cnt;
    struct dsdn_text text; /* that they point into */
};

/* cgi_environment_make leaves out what depends on the gateway or the client's address, so the same request gives the same input
 * everywhere.  path_info: decoded, behind the prefix.  TOO_LARGE, NO_MEMORY.  The caller frees e->text whatever the result. */
int cgi_environment_make(const struct dsdn_http_head *head, const char *path_info, size_t body_len, struct cgi_environment *e, struct dsdn_error *error);

struct cgi_response {
    unsigned status;
    const char *type;
    struct dsdn_pair fields[CGI_FIELDS_MAX + 1]; /* other than Content-Type; they always include Cache-Control */
    size_t field_cnt;
    const char *dropped;   /* the name of the first header that a handler may not set; NULL: none */
    struct dsdn_view body; /* within the output */
    char head[CGI_HEAD_MAX];
};

/* cgi_response_read keeps only headers that concern the response itself.  MALFORMED: it is not a response, or a header has a control
 * character or would reach another origin. */
int cgi_response_read(struct dsdn_view output, struct cgi_response *response, struct dsdn_error *error);

#endif

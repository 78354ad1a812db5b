/* s3.h: the S3 gateway of a user's space, and its clients. */
#ifndef DSDN_TESTS_SIMULATOR_PLATFORM_S3_H
#define DSDN_TESTS_SIMULATOR_PLATFORM_S3_H

#include "log/source.h"
#include "products/storage/s3/daemon.h"
#include "tests/simulator/platform/network.h"

struct s3_gateway {
    struct machine *machine;
    struct process *process;          /* the newest; NULL before the first start */
    struct s3_daemon_options options; /* the program's defaults; they may be changed while it does not run */
    struct dsdn_sign_key space;
    char data[40];
};

/* Pays for the space, as `dsdn s3 init` does.  The argument is unused. */
user_action action_fund_space;

/* A new machine that has only the key of the space and an access key.  It is not started. */
struct s3_gateway *s3_gateway_new(const struct user *owner, const char *name);
void s3_gateway_start(struct s3_gateway *g);

/* In a process: sends a signed request, and waits for the response.  Returns its status, or 0 if the
 * connection has failed.  `response` may be NULL. */
unsigned s3_request(const struct s3_gateway *g, const char *method, const char *path, struct dsdn_view body,
                    struct dsdn_buffer *response);

#endif

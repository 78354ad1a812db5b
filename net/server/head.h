/* head.h: the head of an HTTP request, as the client sent it. */
#ifndef DSDN_NET_SERVER_HEAD_H
#define DSDN_NET_SERVER_HEAD_H

#include <stddef.h>

struct dsdn_pair {
    const char *name, *value; /* the value may be "" */
};

struct dsdn_http_head {
    const char *method;
    const char *target;              /* path and query, neither decoded nor normalised */
    const struct dsdn_pair *fields; /* one for each header line, in their order */
    size_t field_cnt;
};

#endif

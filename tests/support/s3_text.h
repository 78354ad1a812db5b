/* s3_text.h: an S3 request as text: "METHOD TARGET", lines of "name:value", an empty line and the body.  Lines end in LF. */
#ifndef DSDN_TESTS_SUPPORT_S3_TEXT_H
#define DSDN_TESTS_SUPPORT_S3_TEXT_H

#include "products/storage/formats/s3/body.h"

#include <stdlib.h>

/* The credentials of AWS's examples, with which the requests in tests/storage/s3_requests were also signed. */
static struct s3_key example_key = {"AKIAIOSFODNN7EXAMPLE", "wJalrXUtnFEMI/K7MDENG/bPxRfiCYEXAMPLEKEY", "example", {"*", "", true, false}, 0};
static struct s3_keys example_keys = {{1}, 1, &example_key, false};
enum { RECORDED_AT = 1798330730 };

struct received {
    struct s3_request *request;
    struct s3_caller caller;
    struct s3_failure failure;
    char *text;
    uint8_t *payload;
    size_t len;
};

static inline void received_free(struct received *r)
{
    free(r->request);
    free(r->text);
    *r = (struct received){0};
}

/* Takes a request through all checks, with the body in pieces of `step` bytes.  *r is zero or an earlier result. */
static inline int receive(struct received *r, const void *bytes, size_t len, uint64_t now, size_t step)
{
    static struct s3_key_cache cache;
    struct dsdn_pair fields[32];
    struct dsdn_http_head head = {.fields = fields};
    struct s3_body body;
    received_free(r);
    char *rest = r->text = memcpy(calloc(1, len + 1), bytes, len), *line = strsep(&rest, "\n");
    head.method = strsep(&line, " ");
    head.target = line ? line : "";
    while ((line = strsep(&rest, "\n")) && *line && head.field_cnt < 32) {
        const char *name = strsep(&line, ":");
        fields[head.field_cnt++] = (struct dsdn_pair){name, line ? line : ""};
    }
    int rc = s3_request_parse(&head, "s3.amazonaws.com,s3.test,eu.s3.test", &r->request, &r->failure);
    if (!rc) rc = s3_authenticate(r->request, &example_keys, &cache, now, &r->caller, &r->failure);
    if (!rc) rc = s3_body_init(&body, r->request, &r->caller, 0, &r->failure);
    if (rc) return rc;
    uint8_t *end = (uint8_t *)r->text + len, *at = r->payload = rest ? (uint8_t *)rest : end;
    for (; !body.has_md5 && (size_t)(end - at) > step; at += step) { /* only s3_body_whole computes an MD5 */
        size_t piece = step;
        if ((rc = s3_body_decode(&body, at, &piece, &r->failure))) return rc;
        memmove(r->payload + r->len, at, piece);
        r->len += piece;
    }
    size_t last = (size_t)(end - at);
    rc = s3_body_whole(&body, at, &last, &r->failure);
    memmove(r->payload + r->len, at, last);
    r->len += last;
    r->payload[r->len] = 0;
    return rc;
}

#endif

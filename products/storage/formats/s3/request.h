/* request.h: the head of an S3 request, decoded.  No string in it has a zero byte: %00 is refused. */
#ifndef DSDN_STORAGE_FORMATS_S3_REQUEST_H
#define DSDN_STORAGE_FORMATS_S3_REQUEST_H

#include "net/server/head.h"
#include "products/storage/formats/s3/errors.h"

enum { S3_KEY_MAX = 1024, S3_PARAMS_MAX = 64 };

struct s3_request {
    const char *method;
    const char *raw_path, *raw_query; /* as sent; the query without its "?" */
    const char *path;                 /* decoded */
    const char *bucket;               /* NULL: the request is for the service.  Not checked against the rules for names */
    const char *key;                  /* NULL: it is for the bucket.  Otherwise 1 to S3_KEY_MAX bytes of UTF-8 */
    bool virtual_host;                /* the bucket's name came from Host */
    /* Decoded, in the client's order.  A parameter without "=" has the value "".  No name occurs twice. */
    const struct dsdn_pair *params;
    /* Sorted by their lower-case names.  Values are trimmed, and the lines of one name are joined with commas. */
    const struct dsdn_pair *headers;
    size_t param_cnt, header_cnt;
    /* `headers`, and the x-amz-* parameters of a signed request, which stand for headers.  Sorted, lower case, no name twice. */
    const struct dsdn_pair *fields;
    size_t field_cnt;
};

/* s3_request_parse makes one block of memory, for free(), that does not point into `head`.  `domains` is NULL or a comma-separated
 * list: a Host of the form BUCKET.DOMAIN names the bucket. */
int s3_request_parse(const struct dsdn_http_head *head, const char *domains, struct s3_request **request, struct s3_failure *failure);

/* These return NULL if there is none.  s3_header searches `fields`, and takes a lower-case name. */
const char *s3_param(const struct s3_request *request, const char *name);
const char *s3_header(const struct s3_request *request, const char *name);
const char *s3_pair_find(const struct dsdn_pair *sorted, size_t cnt, const char *name);

/* The value of x-amz-copy-source. */
struct s3_source {
    char bucket[64], key[S3_KEY_MAX + 1], version[64]; /* version "": none was given */
};
int s3_source_parse(const char *header, struct s3_source *source, struct s3_failure *failure);

/* s3_copy_range reads x-amz-copy-source-range, which must lie within the source.  For Range, see dsdn_http_range. */
int s3_copy_range(const char *header, uint64_t size, uint64_t *from, uint64_t *len, struct s3_failure *failure);

/* s3_form_parse decodes "a=1&b=2" in place, as in a query, x-amz-tagging or a form.  False: malformed, or more than `cap` pairs. */
bool s3_form_parse(char *text, struct dsdn_pair *pairs, size_t cap, size_t *cnt);

/* s3_url_encode appends `text` with all but letters, digits, "-._~" and, with `keep_slash`, "/" percent-encoded. */
void s3_url_encode(struct dsdn_text *out, const char *text, size_t len, bool keep_slash);

/* s3_content_encoding copies a Content-Encoding without "aws-chunked", which describes the request and not the object.
 * `out` needs strlen(header) + 1 bytes.  False: nothing is left. */
bool s3_content_encoding(const char *header, char *out);

#endif

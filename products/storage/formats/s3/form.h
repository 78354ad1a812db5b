/* form.h: the body of an upload by POST: multipart/form-data with fields, and then the file.  Pure functions.
 */
#ifndef DSDN_STORAGE_FORMATS_S3_FORM_H
#define DSDN_STORAGE_FORMATS_S3_FORM_H

#include "products/storage/formats/s3/request.h"

enum {
    S3_FORM_HEAD_MAX = 32 << 10, /* bytes before the file's content, and also after it */
    S3_FORM_FIELDS_MAX = 128,
    S3_FORM_DELIMITER_MAX = 4 + 70, /* CRLF, two hyphens and the boundary */
};

struct s3_form {
    /* Sorted by their lower-case names, of which none occurs twice.  ${filename} has been replaced. */
    struct dsdn_pair fields[S3_FORM_FIELDS_MAX];
    size_t field_cnt;
    size_t head_len;             /* where the file's content begins in the body */
    uint64_t size_min, size_max; /* of the file; s3_form_check_policy narrows them */

    /* private */
    char delimiter[S3_FORM_DELIMITER_MAX + 1];
    size_t delimiter_len, held; /* the last piece ended with so many bytes of the delimiter */
    uint64_t size, trailing;
    bool ended;
    char after[2]; /* the bytes that follow the file's delimiter */
    size_t text_len;
    char text[S3_FORM_HEAD_MAX];
};

bool s3_is_form(const char *content_type);

/* s3_form_read takes the first S3_FORM_HEAD_MAX bytes of the body, or all of a shorter one. */
int s3_form_read(struct s3_form *form, const char *content_type, struct dsdn_view start,
                 struct s3_failure *failure);

static inline const char *s3_form_field(const struct s3_form *form, const char *name)
{
    return s3_pair_find(form->fields, form->field_cnt, name);
}

/* s3_form_check_policy compares the fields with the conditions in the field "policy", whose signature the
 * caller has checked. */
int s3_form_check_policy(struct s3_form *form, const char *bucket, uint64_t now_ms,
                         struct s3_failure *failure);

/* s3_form_decode takes the next piece of the body from head_len on, and leaves the file's bytes in its place.
 * These can be S3_FORM_DELIMITER_MAX more than the piece had. */
int s3_form_decode(struct s3_form *form, uint8_t *bytes, size_t *len, struct s3_failure *failure);
int s3_form_finish(const struct s3_form *form, struct s3_failure *failure);

#endif

/* print.h: the last step of a command that builds its result as one text. */
#ifndef DSDN_VIEWS_PRINT_H
#define DSDN_VIEWS_PRINT_H

#include "log/json.h"

#include <errno.h>
#include <stdio.h>

/* Writes the text, unless it is incomplete, and frees it. */
static inline int print_text(FILE *to, struct dsdn_text *text, struct dsdn_error *error)
{
    int rc = dsdn_text_status(text, error);
    if (!rc && text->len && (fwrite(text->bytes, 1, text->len, to) != text->len || fflush(to) != 0))
        rc = dsdn_fail_errno(error, errno, "cannot write to standard output");
    dsdn_text_free(text);
    return rc;
}

#endif

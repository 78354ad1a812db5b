/* matrix_file.h: matrices in NumPy's .npy format, or as text with one row on each line (docs/reference/market.md). */
#ifndef DSDN_CLIENT_MATRIX_FILE_H
#define DSDN_CLIENT_MATRIX_FILE_H

#include "log/base.h"
#include "log/error.h"

struct matrix {
    uint32_t rows, columns;
    uint8_t *entries; /* int8, row by row; for free() */
};

/* client_matrix_parse accepts any type of number whose values are whole and from -128 to 127.  A message begins with `name`, and
 * names the entry and the cause.  MALFORMED, TOO_LARGE, NO_MEMORY.  After a failure there is nothing to free. */
int client_matrix_parse(const char *name, struct dsdn_view bytes, struct matrix *m, struct dsdn_error *error);
int client_matrix_load(const char *path, struct matrix *m, struct dsdn_error *error);

/* client_matrix_transpose replaces the matrix with its transpose. */
int client_matrix_transpose(struct matrix *m, struct dsdn_error *error);

/* client_matrix_format makes the file for a product, whose entries are little-endian int32.  It is .npy or CSV if `path` ends so, and
 * otherwise text with spaces; `path` may be NULL.  *file is for free(). */
int client_matrix_format(const char *path, uint32_t rows, uint32_t columns, const uint8_t *product, uint8_t **file, size_t *len,
                         struct dsdn_error *error);

#endif

/* files.h: numbers the files in the order of their first declaration.  Row numbers cannot do that, because
 * rows are erased and used again. */
#ifndef DSDN_VIEWS_EXPLORER_FILES_H
#define DSDN_VIEWS_EXPLORER_FILES_H

#include "views/explorer/private.h"

/* files_record indexes the objects that the last batch added. */
int files_record(struct explorer *e, struct dsdn_error *error);

/* The row of the file with this number; DSDN_NO_ROW: it was erased. */
uint32_t files_row(const struct explorer *e, uint64_t number);

/* The row of the newest file with this ID, or DSDN_NO_ROW. */
uint32_t files_find(const struct explorer *e, const uint8_t id[32]);

#endif

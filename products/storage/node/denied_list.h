/* denied_list.h: the text of the file of --denied (docs/reference/blocked-content.md). */
#ifndef DSDN_STORAGE_NODE_DENIED_LIST_H
#define DSDN_STORAGE_NODE_DENIED_LIST_H

#include "sinks/node/denial.h"

/* Replaces d->keys, which the caller frees.  USAGE names `path` and the line, and leaves *d as it was. */
int denied_list_parse(const char *text, const char *path, struct dsdn_denial *d, struct dsdn_error *error);

#endif

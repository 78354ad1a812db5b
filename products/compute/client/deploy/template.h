/* template.h: `dsdn init --template`.  The templates are folders of examples/, which the build compiles into this library. */
#ifndef DSDN_COMPUTE_CLIENT_DEPLOY_TEMPLATE_H
#define DSDN_COMPUTE_CLIENT_DEPLOY_TEMPLATE_H

#include "log/error.h"

#define TEMPLATE_NAMES "web-app service ai-inference classifier data-pipeline render storage-only ledger ledger-rust"

struct template_file {
    const char *path; /* begins with the template's name and a slash; NULL ends the list */
    const char *text;
};
extern const struct template_file template_files[];

typedef int template_file_fn(char *path, const char *text, struct dsdn_error *error);

/* template_write creates a project in `dir`, and calls `created` for each of its files.  It replaces no file, but appends to a
 * .gitignore. */
int template_write(const char *name, const char *dir, template_file_fn *created, struct dsdn_error *error);

#endif

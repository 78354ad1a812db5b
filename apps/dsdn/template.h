/* template.h: `dsdn init --template`.  The templates are folders of examples/, which the build compiles into the program. */
#ifndef DSDN_APPS_DSDN_TEMPLATE_H
#define DSDN_APPS_DSDN_TEMPLATE_H

#include "log/error.h"

#define TEMPLATE_NAMES "web-app ai-inference data-pipeline storage-only"

struct template_file {
    const char *path; /* begins with the template's name and a slash; NULL ends the list */
    const char *text;
};
extern const struct template_file template_files[];

/* template_write creates a project in `dir`, or if that is NULL, in a folder with the template's name.  It replaces no file. */
int template_write(const char *name, const char *dir, struct dsdn_error *error);

#endif

/* module_imports.h: what a native module calls outside itself, read from its file before any of its code
 * runs.
 *
 * This finds honest mistakes.  Native code can always reach a clock without importing it. */
#ifndef DSDN_VIEWS_MODULES_MODULE_IMPORTS_H
#define DSDN_VIEWS_MODULES_MODULE_IMPORTS_H

#include "log/codec.h"
#include "log/error.h"

#include <stdio.h>

/* CATALOGUE: the file is no whole shared object, or imports a clock or random numbers.  Other imports that
 * rules have no use for are named in one warning. */
int module_imports_check(const char *path, struct dsdn_view file, FILE *warnings, struct dsdn_error *error);

#endif

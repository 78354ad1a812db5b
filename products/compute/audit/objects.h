/* objects.h: a folder with bytes that a log names: modules, inputs and stores of workloads, under whatever
 * file names.  They are found by the hashes that WorkloadSubmitted says. */
#ifndef DSDN_AUDIT_OBJECTS_H
#define DSDN_AUDIT_OBJECTS_H

#include "products/audit/options.h"

struct objects;

/* objects_open reads every ordinary file that lies in options->objects and could be such an object, one after the
 * other, and remembers its hashes.  Fails with IO or NOT_FOUND (the folder, or a file, cannot be read),
 * NO_MEMORY or INTERRUPTED. */
int objects_open(const struct audit_options *options, struct objects **out, struct dsdn_error *error);
void objects_free(struct objects *o); /* NULL is fine */

/* objects_find gives the path of a file that holds the module with this program, or the input or store with
 * this hash; NULL: there was none.  Many threads may ask. */
const char *objects_find(const struct objects *o, const uint8_t hash[32]);

#endif

/* export.h: `export` for a caller that chooses the proofs itself. */
#ifndef DSDN_AUDIT_EXPORT_H
#define DSDN_AUDIT_EXPORT_H

#include "products/audit/copies/log_output.h"

struct export_proofs {
    int (*append)(void *self, const struct log_output *out,
                  struct dsdn_error *error); /* after the last batch */
    void *self;
};

/* As audit_export.  With `proofs`, the output must be an archive, and gets none of the source's own. */
int export_with(const struct audit_options *options, const struct export_proofs *proofs,
                struct dsdn_error *error);

#endif

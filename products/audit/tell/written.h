/* written.h: for the commands that write their file even if the audit does not pass.  The error alone would
 * suggest that there is none. */
#ifndef DSDN_AUDIT_TELL_WRITTEN_H
#define DSDN_AUDIT_TELL_WRITTEN_H

#include "products/audit/options.h"
#include "views/output.h"

/* Call it once options->output is complete.  `outcome` is the audit's. */
static inline void written_note(const struct audit_options *options, int outcome)
{
    if (outcome && !options->quiet && !output_is_standard(options->output))
        (void)fprintf(options->err, "dsdn-replay: wrote %s, which says why the audit did not pass\n",
                      options->output);
}

#endif

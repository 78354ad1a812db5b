/* fuzz.h: `fixture fuzz` looks for a history in which a rule fails, and writes it as a story
 * (docs/reference/fixtures.md). */
#ifndef DSDN_AUDIT_FUZZ_H
#define DSDN_AUDIT_FUZZ_H

#include "products/audit/options.h"
#include "roles/fixture/suite.h"

/* Returns the failure of the story that it found, or INCOMPLETE if no event was accepted.  `catalogue` may be
 * NULL, for that of the first story.  Of `limits` it takes the time and memory for rules.  It forks, so no
 * other thread may be running. */
int fixture_fuzz(const struct dsdn_catalogue *catalogue, const struct dsdn_suite *stories,
                 const struct dsdn_suite_job *limits, uint64_t seconds, const struct audit_options *options,
                 struct dsdn_error *error);

#endif

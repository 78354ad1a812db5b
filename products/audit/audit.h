/* audit.h: verification, inspection and copying of logs, as a library.  Each function is one command of
 * dsdn-replay; docs/man/dsdn-replay.1 describes the arguments and options.
 *
 *     struct audit_options options = {AUDIT_DEFAULTS, .arguments = {{"log.dsdn"}, 1}, .verify = true,
 *                                     .out = report, .err = diagnostics};
 *     int rc = audit_replay(&options, &error);
 *
 * A function returns 0 or the code of *error, which must not be NULL and is not printed.  The library installs no
 * signal handlers and writes only to the two streams and to the files that the options name. */
#ifndef DSDN_AUDIT_AUDIT_H
#define DSDN_AUDIT_AUDIT_H

#include "products/audit/options.h"

int audit_replay(const struct audit_options *options, struct dsdn_error *error);
int audit_report(const struct audit_options *options, struct dsdn_error *error);
int audit_capsule(const struct audit_options *options, struct dsdn_error *error);
int audit_cosign(const struct audit_options *options, struct dsdn_error *error);
int audit_shard(const struct audit_options *options, struct dsdn_error *error);
int audit_audit(const struct audit_options *options, struct dsdn_error *error);
int audit_outage(const struct audit_options *options, struct dsdn_error *error);
int audit_doctor(const struct audit_options *options, struct dsdn_error *error);

int audit_inspect(const struct audit_options *options, struct dsdn_error *error);
int audit_query(const struct audit_options *options, struct dsdn_error *error);
int audit_why(const struct audit_options *options, struct dsdn_error *error);
int audit_invoice(const struct audit_options *options, struct dsdn_error *error);   /* `key` is --account */
int audit_statement(const struct audit_options *options, struct dsdn_error *error); /* `key` is --account */
int audit_answer(const struct audit_options *options, struct dsdn_error *error);
int audit_prove(const struct audit_options *options, struct dsdn_error *error);

int audit_diff(const struct audit_options *options, struct dsdn_error *error);
int audit_bisect(const struct audit_options *options, struct dsdn_error *error);
int audit_whatif(const struct audit_options *options, struct dsdn_error *error);

int audit_generate(const struct audit_options *options, struct dsdn_error *error);
int audit_import(const struct audit_options *options, struct dsdn_error *error);
int audit_export(const struct audit_options *options, struct dsdn_error *error);
int audit_record(const struct audit_options *options, struct dsdn_error *error);
int audit_checkpoint(const struct audit_options *options, struct dsdn_error *error);
int audit_snapshot(const struct audit_options *options, struct dsdn_error *error);

#endif

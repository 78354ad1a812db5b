/* result.h: writes what a run has produced where the command line says. */
#ifndef DSDN_APPS_DSDN_RESULT_H
#define DSDN_APPS_DSDN_RESULT_H

#include "apps/dsdn/session.h"

extern const struct cli_option store_after_option[];

/* ---- before anything is paid ---- */

/* The outputs can be written.  It claims the folder of --data. */
int check_outputs(const struct options *o, struct dsdn_error *error);
/* No output replaces the program, unless --force allows it. */
int check_program_stays(const struct options *o, const char *program, struct dsdn_error *error);

/* ---- afterwards ---- */

/* Describes the workload in the answer. */
void note_workload(const struct session *s, const uint8_t workload[32]);
/* Both write the output, the store and /data.  write_result then fails if the program did. */
int write_outputs(const struct options *o, const struct dsdn_result *r, struct dsdn_error *error);
int write_result(const struct options *o, const struct dsdn_result *r, struct dsdn_error *error);

#endif

/* recheck.h: the command with which somebody else repeats a decided run, also much later.
 *
 * It asks what the run was asked, so it gives the same result.  Only a valid run gets more: its root, and an
 * end, so that the log may grow.  In place of a witness, and for a source on the network, it names the last
 * header that was checked: hashes link all earlier ones to that, so its age does not matter. */
#ifndef DSDN_AUDIT_RECHECK_H
#define DSDN_AUDIT_RECHECK_H

enum { RECHECK_MAX = 32768, RECHECK_WORD_CAP = 600 };

/* Returns `out`.  A URL or a ticket, which may be secret, and a pipe or an unprintable name become LOG or
 * FILE. */
struct run;
const char *recheck_command(const struct run *run, char out[RECHECK_MAX]);

/* The values of --trusted-header and --to for it; NULL: there is none. */
const char *recheck_header(const struct run *run, char out[RECHECK_WORD_CAP]);
const char *recheck_end(const struct run *run, char out[RECHECK_WORD_CAP]);

#endif

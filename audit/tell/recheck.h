/* recheck.h: the command with which somebody else repeats a decided run, also much later.
 *
 * It names batches, so the log may grow.  For a source on the network it names the last header that was
 * checked: hashes link all earlier ones to that, so its age does not matter. It repeats what the run trusted,
 * and nothing that only concerns this machine. */
#ifndef DSDN_AUDIT_RECHECK_H
#define DSDN_AUDIT_RECHECK_H

enum { RECHECK_MAX = 32768 };

/* Returns `out`.  A URL or a ticket, which may be secret, and a pipe or an unprintable name become LOG or
 * FILE. */
struct run;
const char *recheck_command(const struct run *run, char out[RECHECK_MAX]);

#endif

/* journal.h: the latest lines of a handler, and the proof with which its owner asks for them.  Pure functions.
 *
 * The proof is "DSDN TIME SIGNATURE": the key of the bucket's space signs the site, the host name and the time.  A gateway that receives
 * one therefore cannot use it under another domain, or for long. */
#ifndef DSDN_SINKS_HANDLER_JOURNAL_H
#define DSDN_SINKS_HANDLER_JOURNAL_H

#include "log/sign.h"

#define JOURNAL_PATH "/.dsdn/log"
enum { JOURNAL_BYTES = 32 << 10, JOURNAL_ADD_MAX = 4 << 10, JOURNAL_PROOF_CAP = 160, JOURNAL_SKEW_MS = 5 * 60 * 1000 };

struct journal {
    size_t len;
    char text[JOURNAL_BYTES]; /* whole lines, safe to print */
};

/* journal_add appends the lines in the first JOURNAL_ADD_MAX bytes of a text, and drops the oldest.  It returns where they begin. */
size_t journal_add(struct journal *j, const char *text, size_t len);

/* host: in lower case, without the port. */
void journal_prove(const struct dsdn_sign_key *owner, const uint8_t site[32], const char *host, uint64_t time_ms, char proof[JOURNAL_PROOF_CAP]);
bool journal_check(const char *proof, const uint8_t owner[32], const uint8_t site[32], const char *host, uint64_t time_ms);

#endif

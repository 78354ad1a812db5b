/* logbook.h: the latest lines of a handler, and the proof with which its owner asks for them.  Pure functions.
 *
 * The proof is "DSDN TIME SIGNATURE": the key of the bucket's space signs the site, the host name and the time.  A gateway that receives
 * one therefore cannot use it under another domain, or for long. */
#ifndef DSDN_COMPUTE_HANDLER_LOGBOOK_H
#define DSDN_COMPUTE_HANDLER_LOGBOOK_H

#include "log/sign.h"

#define LOGBOOK_PATH "/.dsdn/log"
enum { LOGBOOK_BYTES = 32 << 10, LOGBOOK_ADD_MAX = 4 << 10, LOGBOOK_PROOF_CAP = 160, LOGBOOK_SKEW_MS = 5 * 60 * 1000 };

struct logbook {
    uint64_t position; /* of text[0]; it rises by the bytes that are dropped */
    size_t len;
    char text[LOGBOOK_BYTES]; /* whole lines, safe to print */
};

/* logbook_reset empties it.  Its positions are then above those of any logbook that was reset earlier. */
void logbook_reset(struct logbook *j, uint64_t time_ms);
/* logbook_find gives the offset in `text` of a position; 0 if that is not kept. */
size_t logbook_find(const struct logbook *j, uint64_t position);

/* logbook_add appends the lines in the first LOGBOOK_ADD_MAX bytes of a text, and drops the oldest.  It returns where they begin. */
size_t logbook_add(struct logbook *j, const char *text, size_t len);

/* host: in lower case, without the port. */
void logbook_prove(const struct dsdn_sign_key *owner, const uint8_t site[32], const char *host, uint64_t time_ms, char proof[LOGBOOK_PROOF_CAP]);
bool logbook_check(const char *proof, const uint8_t owner[32], const uint8_t site[32], const char *host, uint64_t time_ms);

#endif

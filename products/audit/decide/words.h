/* words.h: how a report ends: in one sentence, which can be handed on without the exit status. */
#ifndef DSDN_AUDIT_VERDICT_WORDS_H
#define DSDN_AUDIT_VERDICT_WORDS_H

#include "products/audit/decide/conduct.h"
#include "log/json.h"

#define VERDICT_MAX      4096u
#define VERDICT_DATE_CAP 40u

/* 32 bytes in hex.  The string lives until the end of the enclosing block. */
#define HEX(hash) hex_words((hash), (char[65]){0})
const char *hex_words(const uint8_t hash[32], char out[65]);

/* verdict_date writes a time as "2026-12-30 18:04 UTC", and returns `out`. */
const char *verdict_date(uint64_t time_ms, char out[VERDICT_DATE_CAP]);

/* verdict_write says how a command ends: `good` when rc is 0, otherwise what `failure` means for whoever
 * reads the report: FAILED, INCOMPLETE, INTERRUPTED or NOT CHECKED, and why. */
void verdict_write(char out[VERDICT_MAX], int rc, const struct dsdn_error *failure, const char *good);

/* verdict_sentence is verdict_write for an audit, whose result for the log is `log`.  It also tells of misconduct, and of
 * changes of rules that are not acknowledged. */
void verdict_sentence(char out[VERDICT_MAX], const struct dsdn_error *log, const char *good, const struct dsdn_error *unacknowledged,
                      const struct conduct *conduct, const struct known *known);

/* verdict_line adds it as the last line of a report, verdict_member as a member of the object that is open.
 */
void verdict_line(struct dsdn_text *t, int rc, const struct dsdn_error *failure, const char *good);
void verdict_member(struct dsdn_text *t, int rc, const struct dsdn_error *failure, const char *good);

/* The one line that counts the stored batches which the proofs do not show. */
enum { UNPROVEN_WORDS_CAP = 288 };
struct da_facts;
const char *unproven_words(const struct da_facts *da, char out[UNPROVEN_WORDS_CAP]);

#endif

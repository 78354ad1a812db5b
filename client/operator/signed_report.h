/* signed_report.h: the signature under a report of `dsdn certify` (docs/formats/node-report.md). */
#ifndef DSDN_CLIENT_SIGNED_REPORT_H
#define DSDN_CLIENT_SIGNED_REPORT_H

#include "log/sign.h"

#define SIGNED_REPORT_HEAD "dsdn-node-report-1\n"

enum { SIGNED_REPORT_MAX = 8192, SIGNED_REPORT_TAIL_LEN = sizeof "checker \nsignature \n" - 1 + 64 + 128 };

/* client_signed_report_sign appends the last two lines and a zero byte, for which `text` must have room, and returns the new length. */
size_t client_signed_report_sign(char *text, size_t len, const struct dsdn_sign_key *key);

/* client_signed_report_verify: MALFORMED if this is not a report, SIGNATURE unless `checker` has signed it. */
int client_signed_report_verify(const char *text, size_t len, const uint8_t checker[32], struct dsdn_error *error);

#endif

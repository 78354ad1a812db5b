/* dates.h: the date formats of HTTP and S3, in UTC.  Times count from 1970. */
#ifndef DSDN_STORAGE_FORMATS_S3_DATES_H
#define DSDN_STORAGE_FORMATS_S3_DATES_H

#include "log/base.h"

enum { S3_DATE_CAP = 32 };

void s3_date_http(uint64_t ms, char out[S3_DATE_CAP]); /* Sun, 06 Nov 1994 08:49:37 GMT */
/* Whole seconds, so that a listing and Last-Modified agree. */
void s3_date_iso(uint64_t ms, char out[S3_DATE_CAP]); /* 1994-11-06T08:49:37.000Z */
void s3_date_iso_exact(uint64_t ms, char out[S3_DATE_CAP]); /* 1994-11-06T08:49:37.250Z */
void s3_date_compact(uint64_t ms, char out[S3_DATE_CAP]); /* 19941106T084937Z */

/* s3_date_parse reads the three formats of RFC 9110, 5.6.7, the first also with +0000 or UTC, and 19941106T084937Z.
 * Dates before 1970 give 0. */
bool s3_date_parse(const char *text, uint64_t *seconds);
/* s3_date_parse_iso reads 1994-11-06T08:49:37, an optional fraction, and Z or an offset such as +07:00.  Dates before 1970 give 0. */
bool s3_date_parse_iso(const char *text, uint64_t *ms);

#endif

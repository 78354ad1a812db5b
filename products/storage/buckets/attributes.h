/* attributes.h: a file's time and mode as attributes of an entry (docs/formats/bucket.md).  Pure functions. */
#ifndef DSDN_STORAGE_BUCKETS_ATTRIBUTES_H
#define DSDN_STORAGE_BUCKETS_ATTRIBUTES_H

#include <stdbool.h>
#include <stdint.h>
#include <time.h>

#define FOLDER_MTIME "x-amz-meta-mtime"
#define FOLDER_MODE  "x-amz-meta-mode"

enum { FOLDER_VALUE_CAP = 32 };

/* Decimal seconds since 1970, with an optional sign and fraction.  False: NULL, or something else. */
bool folder_time_parse(const char *text, struct timespec *time);
void folder_time_format(struct timespec time, char out[FOLDER_VALUE_CAP]);
/* folder_time_same also accepts a time that a file system has truncated to its own precision. */
bool folder_time_same(struct timespec a, struct timespec b);

/* folder_mode_parse reads st_mode in decimal (s3fs) or octal (rclone).  It keeps the nine permission bits, and S_IFLNK for a link. */
bool folder_mode_parse(const char *text, uint32_t *mode);

#endif

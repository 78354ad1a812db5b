/* raw_path.h: a path in /data that is not UTF-8 cannot be a user's key, so it gets an internal prefix. */
#ifndef DSDN_STORAGE_BUCKETS_RAW_PATH_H
#define DSDN_STORAGE_BUCKETS_RAW_PATH_H

#define SERVICE_RAW_PATH "\377d"

#endif

/* archive_unhashed.h: scanning an archive whose sections the reader authenticates itself. */
#ifndef DSDN_LOG_ARCHIVE_UNHASHED_H
#define DSDN_LOG_ARCHIVE_UNHASHED_H

#include "log/archive.h"

/* The scan no longer checks the hash chain and the content hash, which anybody can recompute and which prove
 * something only to a reader that knows the archive's hash.  It still checks every CRC32C, length and total,
 * so it finds damage and truncation. */
void dsdn_archive_scan_skip_hashes(struct dsdn_archive_scan *scan);

#endif

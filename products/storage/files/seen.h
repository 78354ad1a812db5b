/* seen.h: what an upload or a download asks of the projected state, answered from a state at hand: pure
 * functions.  Whoever wants a higher finality gives the state as of that. */
#ifndef DSDN_STORAGE_FILES_SEEN_H
#define DSDN_STORAGE_FILES_SEEN_H

#include "roles/tables.h"
#include "products/storage/files/upload.h"

/* dsdn_seen_upload answers `look` of an upload.  time_ms: that of the newest batch; rf: of the upload, for an
 * object that is not declared yet. */
void dsdn_seen_upload(const struct dsdn_state *s, uint64_t time_ms, const uint8_t owner[32],
                      const uint8_t object[32], uint8_t rf, const struct dsdn_file_chunk *chunk,
                      struct dsdn_upload_seen *seen);

/* dsdn_seen_object answers `object` of a download: the row of what `owner` calls `object`, or DSDN_NO_ROW
 * when it is unknown or deleted. */
uint32_t dsdn_seen_object(const struct dsdn_state *s, const uint8_t owner[32], const uint8_t object[32],
                          uint32_t *chunk_cnt);

/* dsdn_seen_chunk answers `chunk` of a download; false when that chunk is not declared, or is to go. */
bool dsdn_seen_chunk(const struct dsdn_state *s, uint32_t object, uint32_t index,
                     struct dsdn_file_chunk *chunk, uint8_t key[32]);

#endif

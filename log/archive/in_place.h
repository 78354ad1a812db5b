/* in_place.h: reading the batches of an archive where they were decompressed. */
#ifndef DSDN_LOG_ARCHIVE_IN_PLACE_H
#define DSDN_LOG_ARCHIVE_IN_PLACE_H

#include "log/source.h"

/* dsdn_source_next for any source, but the record of an archive may point into the source instead of the
 * buffer.  Earlier records from sequence `needed_from` on stay valid; dsdn_source_next ends all of them. */
int dsdn_source_next_in_place(struct dsdn_source *source, uint64_t needed_from, struct dsdn_buffer *buffer,
                              struct dsdn_record *record, struct dsdn_error *error);

/* Frees the memory that was kept for earlier records. */
void dsdn_source_release(struct dsdn_source *source);

#endif

/* layout.h: how large a writer makes its chunks on a given network (docs/formats/file.md, "Large files"). */
#ifndef DSDN_STORAGE_FILES_LAYOUT_H
#define DSDN_STORAGE_FILES_LAYOUT_H

#include "roles/tables.h"
#include "products/storage/files/format/format.h"

/* The layout (dsdn_file_cut_as) with the largest chunks that suit the network, for so many copies or pieces.
 */
uint32_t dsdn_layout_of_network(const struct dsdn_state *s, uint32_t holders);

/* The same for a file, which need not be cut.  A public file keeps the layout that the log has for it,
 * because that is part of its object's name. */
uint32_t dsdn_layout_of_file(const struct dsdn_state *s, const uint8_t owner[32],
                             const struct dsdn_file *file, uint32_t copies);

/* Counts the operators that have a node on the ring, up to four more than the widest stripe. */
uint32_t dsdn_layout_operators(const struct dsdn_state *s);
/* The same with those whose nodes are in quarantine, for a choice that outlasts an outage. */
uint32_t dsdn_layout_known_operators(const struct dsdn_state *s);

#endif

/* search.h: where a reader looks for a chunk that its listed holders do not deliver.
 *
 * It asks the nodes that its user has named, and then the former holders (roles/duties/former.h), a page at a
 * time.  Whoever has an operator's key can falsify its nodes' addresses and certificates in the log, so a
 * named node has its own address and no pinned certificate.  It still proves its key, and all its bytes are
 * checked.
 *
 * Like a hosts file, the names hold for the whole process.  They are set before any thread starts. */
#ifndef DSDN_SINKS_TRANSFER_SEARCH_H
#define DSDN_SINKS_TRANSFER_SEARCH_H

#include "roles/duties/former.h"

enum { SEARCH_NAMED_MAX = 64, SEARCH_NODES_MAX = SEARCH_NAMED_MAX + DSDN_FORMER_MAX };

/* search_name_node takes ID@HOST:PORT.  False: it has another form, or there are too many. */
bool search_name_node(const char *text);
void search_forget_names(void);
bool search_has_names(void);
bool search_is_named(const uint8_t node[32]);
/* False: the node is not named, or cap is too small. */
bool search_copy_address(const uint8_t node[32], char *out, size_t cap);

/* search_page writes up to `room` nodes without a replica of a chunk (a row), and returns their number; 0
 * behind the last page. */
uint32_t search_page(const struct dsdn_state *s, uint32_t chunk, uint32_t page, uint32_t room,
                     uint8_t nodes[][32]);

#endif

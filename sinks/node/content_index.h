/* content_index.h: finds the chunks of the state by their content.  It follows the journal of the chunk
 * table, so an update costs as much as the rows that changed. */
#ifndef DSDN_SINKS_NODE_CONTENT_INDEX_H
#define DSDN_SINKS_NODE_CONTENT_INDEX_H

#include "statemachine/journal.h"

struct dsdn_state;

/* Zeroed before the first use. */
struct content_index {
    struct dsdn_journal_cursor cursor;
    uint8_t key[16]; /* secret, because owners choose the contents */
    uint32_t cap;    /* rows, and buckets */
    struct content_link {
        uint32_t next, previous;
    } * links; /* circular lists: a link for each row, then the head of each bucket */
};

/* False: out of memory. */
bool content_index_update(struct content_index *index, const struct dsdn_state *s);

/* Is this the dsdn_former_content of any chunk?  The index must be up to date. */
bool content_index_has_former(const struct content_index *index, const struct dsdn_state *s,
                              const uint8_t content[32]);

void content_index_free(struct content_index *index);

#endif

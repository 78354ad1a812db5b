/* owned.h: the objects of one owner, also in a partial state (statemachine/partial.h). */
#ifndef DSDN_ROLES_STORAGE_OWNED_H
#define DSDN_ROLES_STORAGE_OWNED_H

#include "roles/tables.h"
#include "statemachine/partial.h"

enum { DSDN_OBJECTS_BY_ROOT, DSDN_OBJECTS_BY_OWNER }; /* the indexes of the table */
enum { DSDN_CHUNKS_BY_OWNER = DSDN_INDEX_MAX };       /* cannot be walked */

/* dsdn_objects_with returns the table of objects, for a loop over its rows.  It has all objects of this owner, and may have others. */
static inline const struct dsdn_table *dsdn_objects_with(const struct dsdn_state *s, const uint8_t owner[32])
{
    dsdn_table_need_range(&s->tables[dsdn_TABLE_object], DSDN_OBJECTS_BY_OWNER, owner, 32);
    return &s->tables[dsdn_TABLE_object];
}

/* dsdn_chunks_with does the same for the chunks that have a slot in those objects. */
static inline const struct dsdn_table *dsdn_chunks_with(const struct dsdn_state *s, const uint8_t owner[32])
{
    dsdn_table_need_range(&s->tables[dsdn_TABLE_chunk], DSDN_CHUNKS_BY_OWNER, owner, 32);
    return &s->tables[dsdn_TABLE_chunk];
}

#endif

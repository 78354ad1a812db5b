/* hints.h: the hashes of storage events that are made ahead of the reducers, many at a time (`hint` in
 * statemachine/catalogue.h).  A reducer uses a hint only after checking what it assumes about the state. */
#ifndef DSDN_ROLES_STORAGE_HINTS_H
#define DSDN_ROLES_STORAGE_HINTS_H

#include "roles/reducers.h"

void dsdn_storage_hint(struct dsdn_prepared *const *batches, uint32_t cnt);

/* dsdn_storage_events_ahead begins to fetch the rows of an upload that no TOUCH line can name (ahead.c). */
void dsdn_storage_events_ahead(const struct dsdn_state *s, const struct dsdn_op *ops, uint32_t cnt);

/* Of ReplicaAdded. */
struct dsdn_proof_hint {
    bool path_good;  /* it leads to the event's leaf_root in every tree where a path of its leaf has its length */
    bool block_good; /* the path begins with the hash of the event's block */
    bool drawn;      /* the next two are set */
    uint8_t origin_hash[32];
    uint8_t draw[8]; /* the beginning of the hash that draws a leaf, if the replica has this origin */
};

/* Of ObjectDeclared, ChunkDeclared and DeleteRequested. */
struct dsdn_key_hint {
    uint8_t object[32]; /* dsdn_object_key of the author and the event's object */
    uint8_t chunk[32];  /* of ChunkDeclared: dsdn_chunk_key in the first life of that object */
};

/* The hint of the event being reduced if it is of this kind, or NULL. */
static inline const void *dsdn_hint_of(const struct dsdn_context *c, uint16_t event)
{
    return c->op && c->op->event == event ? c->op->hint : NULL;
}

/* What dsdn_leaf_draw, dsdn_object_key and dsdn_chunk_key hash, with the tag.  Each returns the length. */
#define DSDN_STORAGE_TEXT_MAX 136u
size_t dsdn_leaf_draw_text(const uint8_t origin_hash[32], const uint8_t chunk[32], const uint8_t node[32], uint8_t *text);
size_t dsdn_object_key_text(const uint8_t owner[32], const uint8_t object[32], uint8_t *text);
size_t dsdn_chunk_key_text(const uint8_t object[32], uint32_t life, const struct dsdn_ev_chunk_declared *e, uint8_t *text);

/* dsdn_storage_text begins such a text, and returns where its message goes. */
static inline uint8_t *dsdn_storage_text(uint8_t *text, const char *tag)
{
    text[0] = (uint8_t)strlen(tag);
    memcpy(text + 1, tag, text[0]);
    return text + 1 + strlen(tag);
}

/* dsdn_leaf_path_tree returns the size of a tree in which the path of this leaf has `len` hashes; 0 if there is none. */
uint32_t dsdn_leaf_path_tree(uint32_t leaf, uint32_t len);

/* dsdn_object_of_author is dsdn_query_object for the author of the event.  It also gives the object's dsdn_object_key. */
uint32_t dsdn_object_of_author(const struct dsdn_context *c, const struct dsdn_key_hint *hint, const uint8_t object[32], uint8_t key[32]);

#endif

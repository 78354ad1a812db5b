/* answer.h: recent answers of `why`.  Some need the whole state of the past, or most batches, so the index
 * cannot make them fast. */
#ifndef DSDN_AUDIT_CACHE_ANSWER_H
#define DSDN_AUDIT_CACHE_ANSWER_H

#include "audit/cache/blocks.h"
#include "audit/cache/directory.h"

struct answer {
    bool wanted; /* answer_save will write it */
    struct cache_directory directory;
    struct blocks_label label;
    struct dsdn_buffer text;
};

/* Looks for the answer to the input's options about the batches before `end` (UINT64_MAX: all).  True:
 * a->text has it. The source stands anywhere afterwards. */
bool answer_find(struct answer *a, struct input *input, uint64_t end, bool people);

/* Otherwise the caller adds its text and saves it.  A failure only leaves the answer unsaved. */
void answer_add(struct answer *a, const char *text, size_t len);
void answer_save(struct answer *a);

void answer_free(struct answer *a);

#endif

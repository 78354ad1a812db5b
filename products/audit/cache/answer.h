/* answer.h: recent results that the index cannot make fast, such as an answer of `why` that needs the whole
 * state of the past. */
#ifndef DSDN_AUDIT_CACHE_ANSWER_H
#define DSDN_AUDIT_CACHE_ANSWER_H

#include "products/audit/cache/blocks.h"
#include "products/audit/cache/directory.h"

struct answer {
    bool wanted; /* answer_save will write it */
    struct cache_directory directory;
    char path[CACHE_PATH_MAX];
    struct blocks_label label; /* with the hash of the question in place of `prev` */
    struct dsdn_buffer text;   /* the caller frees it */
};

/* Looks for the answer about the batches before `end` (UINT64_MAX: all) to the question that `parts` spell, any
 * of which may be NULL.  Only answers of one `kind` displace each other.  True: a->text has it.  The source
 * stands anywhere afterwards. */
bool answer_find(struct answer *a, struct input *input, uint64_t end, const char *kind, const char *const *parts, size_t cnt);

/* Otherwise the caller adds its text and saves it.  A failure only leaves the answer unsaved. */
void answer_add(struct answer *a, const void *text, size_t len);
void answer_save(struct answer *a);

#endif

/* languages.h: the languages and examples of the playground. */
#ifndef DSDN_COMPUTE_CLIENT_PLAYGROUND_LANGUAGES_H
#define DSDN_COMPUTE_CLIENT_PLAYGROUND_LANGUAGES_H

#include "log/json.h"

struct language {
    const char *id, *title;
    const char *tool; /* on PATH, or for C in WASI_SDK_PATH */
    const char *source_file;
    const char *manifest_file, *manifest; /* what else makes a folder a project; may be NULL */
};

/* languages_find returns NULL for an unknown id and for NULL. */
const struct language *languages_find(const char *id);

/* languages_describe writes the members `languages` and `examples` of an open object. */
void languages_describe(struct dsdn_text *t);

#endif

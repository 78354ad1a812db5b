/* pattern.h: the one parser of exclusion patterns (docs/reference/patterns.md).
 *
 * People write patterns as git, rsync, their shell or Windows taught them, so one text becomes several globs.
 */
#ifndef DSDN_STORAGE_PATTERNS_PATTERN_H
#define DSDN_STORAGE_PATTERNS_PATTERN_H

#include "log/lines.h"
#include "products/storage/patterns/glob.h"

enum { PATTERN_LEN_MAX = 2048, PATTERN_GLOBS_MAX = 1024 };

enum pattern_reading {
    PATTERN_EXACT = 1,     /* as .gitignore reads the text */
    PATTERN_REWRITTEN = 2, /* as a list, a Windows path, a path from the working directory, and so on */
    PATTERN_NEAR = 4,      /* what its author may have meant; it excludes nothing */
};

struct pattern_glob {
    struct glob *glob;
    char *text;
    enum pattern_reading reading;
    size_t plain_len; /* of the text without a final slash; 0 if it has a wildcard */
};

struct pattern {
    struct pattern_glob *globs;
    size_t cnt, cap;
    size_t typo_len_min; /* of the names in which a typing error is suspected */
    bool names_a_file;   /* one that exists, possibly in a folder that is excluded anyway */
};

struct pattern_context {
    /* The absolute paths and the address that stand for the top of the tree.  Each ends with a slash. */
    const char *const *tops;
    size_t top_cnt;
    bool in_file;      /* it is a line of the .dsdnignore in tops[0] */
    bool is_nested;    /* and below the one that the user named, so its own name is not special */
    bool is_exception; /* it followed a !, so a doubt is resolved by matching less */
    bool cautious;     /* a path that names two files matches both */
};

/* TOO_LARGE, NO_MEMORY.  pattern_free is due after a failure too. */
int pattern_parse(struct pattern *pattern, struct dsdn_line text, const struct pattern_context *context,
                  struct dsdn_error *error);
void pattern_free(struct pattern *pattern);

/* pattern_match returns PATTERN_EXACT, PATTERN_REWRITTEN or 0. */
unsigned pattern_match(const struct pattern *pattern, struct glob_path path);
/* pattern_is_near says whether a path that does not match may have been meant. */
bool pattern_is_near(const struct pattern *pattern, struct glob_path path);

/* ---- for near.c ---- */

/* pattern_add ignores a glob that the pattern already has.  False: out of memory. */
bool pattern_add(struct pattern *pattern, const char *glob, enum pattern_reading reading);
/* pattern_add_near adds the globs that resemble one.  False: out of memory. */
bool pattern_add_near(struct pattern *pattern, const char *glob, bool in_file);

#endif

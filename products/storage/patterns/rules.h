/* rules.h: the patterns of one .dsdnignore or one command line, and what each of them has matched. */
#ifndef DSDN_STORAGE_PATTERNS_RULES_H
#define DSDN_STORAGE_PATTERNS_RULES_H

#include "products/storage/patterns/exclusions.h"
#include "products/storage/patterns/pattern.h"

enum { RULES_MAX = 1024, RULES_GLOBS_MAX = 16 << 10, RULES_EXAMPLE_CAP = 100 };

enum rule_kind {
    RULE_EXCLUDES,
    RULE_INCLUDES,
    RULE_MISPLACED_EXCEPTION, /* what follows the ! of an option; the rule before it has the whole text as a
                                 name */
};

struct rule {
    struct pattern pattern;
    enum rule_kind kind;
    struct dsdn_line text;
    unsigned line;
    unsigned matched;               /* of enum pattern_reading */
    char missed[RULES_EXAMPLE_CAP]; /* a path that was probably meant, and on which the rule had no effect */
    bool miss_is_harmless;          /* no such path would be destroyed */
    char rewritten[RULES_EXAMPLE_CAP]; /* a path that only a rewritten form matched */
};

/* It starts zeroed.  rules_free is due after a failure too. */
struct rules {
    struct rule *items;
    size_t cnt, cap, glob_cnt;
    char *path, *text; /* of the file; NULL for options */
    bool has_exceptions;
};

/* The patterns outlive the rules. */
int rules_add_options(struct rules *rules, const char *const *patterns, size_t cnt,
                      const struct pattern_context *context, struct dsdn_error *error);
int rules_read(struct rules *rules, const char *path, const struct pattern_context *context,
               struct dsdn_error *error);
void rules_free(struct rules *rules);

/* rules_drop_matching disables the rules that match a path. */
void rules_drop_matching(struct rules *rules, struct glob_path path);
/* The last rule that matches sets *excluded. */
void rules_apply(struct rules *rules, struct glob_path path, bool *excluded);
/* rules_note_kept looks for near misses of a path that nothing excludes. */
void rules_note_kept(struct rules *rules, struct glob_path path);
/* rules_excuse_misses makes near misses harmless until they are noted again.  False: there are none. */
bool rules_excuse_misses(struct rules *rules);
/* rules_check warns about doubtful rules, or fails with USAGE. */
int rules_check(const struct rules *rules, const struct exclusion_options *options, bool force,
                struct dsdn_error *error);

#endif

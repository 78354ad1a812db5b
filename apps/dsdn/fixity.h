/* fixity.h: writes the report of a check that has read a bucket (docs/formats/fixity-report.md).
 *
 * It is two files.  NAME-TIME.json has every result.  NAME-TIME.sha256 has the files' hashes as `sha256sum`
 * writes them, so that an archive needs none of our programs to compare them with its own. */
#ifndef DSDN_APPS_DSDN_FIXITY_H
#define DSDN_APPS_DSDN_FIXITY_H

#include "products/storage/client/buckets/copy_check.h"
#include "products/storage/client/folders/verify.h"

struct fixity_report {
    const uint8_t *genesis;
    const struct folder_place *place; /* its name is "" for a stranger */
    const uint8_t *root;              /* of the head */
    uint64_t commit;                  /* whose files were read */
    uint64_t begun_ms, ended_ms;
    const char *failure; /* NULL: the check has passed */
    const struct copy_check *copies;
    bool is_whole_bucket;        /* otherwise the copies are only those that the files need */
    struct folder_verify *files; /* NULL: they were not read.  They get sorted by name */
};

struct fixity_paths {
    char report[PATH_MAX], checksums[PATH_MAX]; /* the second is "" without files */
};

/* fixity_write replaces no file in `folder`. */
int fixity_write(const struct fixity_report *r, const char *folder, struct fixity_paths *paths,
                 struct dsdn_error *error);

/* fixity_describe_tally writes the members `intact`, `unread`, `missing`, `damaged` and `repaired`. */
void fixity_describe_tally(struct dsdn_text *t, const struct copy_tally *tally);

#endif

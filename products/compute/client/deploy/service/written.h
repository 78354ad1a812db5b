/* written.h: the files that a service has written outside /data (docs/reference/kept-files.md).
 *
 * The rules of service.h apply. */
#ifndef DSDN_COMPUTE_CLIENT_DEPLOY_SERVICE_WRITTEN_H
#define DSDN_COMPUTE_CLIENT_DEPLOY_SERVICE_WRITTEN_H

#include "products/compute/client/deploy/service/service.h"
#include "log/source.h"

enum { WRITTEN_NAMES_CAP = 160, WRITTEN_LINES_MAX = 40 };

/* What becomes of a file when its guest ends. */
enum written_fate {
    WRITTEN_KEPT,
    WRITTEN_LOST,        /* it looks like data, but is not kept */
    WRITTEN_DISPENSABLE, /* such as a cache */
    WRITTEN_DELETED,     /* the project ships it, and it stays deleted */
    WRITTEN_FATES
};

struct written_file {
    const char *path; /* not safe to print */
    const char *kind; /* a word in lower case, such as "changed" or "cache" */
    uint64_t size;
    enum written_fate fate;
    bool is_selected;
};

/* It starts zeroed, and is freed after a failure too. */
struct written {
    struct written_file *files; /* in the order of their paths */
    size_t cnt;
    struct dsdn_buffer text; /* the guest's output, into which the files point */
};

struct written_summary {
    size_t cnt;
    uint64_t bytes;
    char names[WRITTEN_NAMES_CAP]; /* files and folders, safe to print */
};

/* ---- written.c: pure functions ---- */

/* written_parse reads `text` as the records of DSDN_KEPT_COMMAND.  MALFORMED. */
int written_parse(struct written *w, struct dsdn_error *error);
void written_free(struct written *w);

void written_select(struct written *w, enum written_fate fate);
/* Of the selected files. */
struct written_summary written_summarize(const struct written *w);

/* written_may_matter says whether a file that is left out on purpose could be data all the same.  Bytecode,
 * the system's files and locks with at most a process ID cannot. */
bool written_may_matter(const struct written_file *file);

/* A file, or with a final slash a folder that stands for `cnt` of them. */
struct written_line {
    const char *path; /* not safe to print */
    size_t len, cnt;
};
/* written_outline covers every selected file with a line, and returns the number of lines.  A folder with
 * many files does not crowd out the names of the others. */
size_t written_outline(const struct written *w, struct written_line lines[WRITTEN_LINES_MAX]);

/* ---- kept_files.c ---- */

/* services_files asks the active node.  NOT_FOUND: no guest runs. */
int services_files(struct dsdn *client, const struct deploy_options *options, struct written *w,
                   struct dsdn_error *error);

struct service_discarding {
    const char *const *paths; /* of kept files or their folders; without any, all are meant */
    size_t path_cnt;
    bool restarts; /* the files go when the next guest starts */
};
/* The discarded files are the selected ones. */
int services_discard(struct dsdn *client, const struct deploy_options *options,
                     const struct service_discarding *what, struct written *discarded,
                     struct dsdn_error *error);

#endif

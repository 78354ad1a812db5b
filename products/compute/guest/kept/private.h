/* private.h: what the files of products/compute/guest/kept/ share.  Paths are absolute, as the program sees
 * them.  Reading uses g->data, which needs no FUSE thread, but every change goes through g->mounted. */
#ifndef DSDN_COMPUTE_GUEST_KEPT_PRIVATE_H
#define DSDN_COMPUTE_GUEST_KEPT_PRIVATE_H

#include "products/compute/guest/kept/kept.h"

enum {
    DIGEST_CAP = 34,
    FOLDER_DELETED = 0700, /* the modes of the record of a shipped folder */
    FOLDER_PRESENT = 0755
};

struct path {
    char text[DSDN_GUEST_PATH_MAX + 64];
};

struct kept {
    struct service *s;
    struct guest *g;
    bool is_automatic, has_crashed;
    int64_t serving_ns;       /* when this run of the program began to listen; 0: it has not */
    int64_t first_serving_ns; /* the same for the first run in this guest that did */
    int64_t listed_ns;        /* when the written files were last listed */
    int64_t checked_ns;       /* the same for the list that preceded `check_word` */
    char check_word[40];      /* with which the owner finds the report of the stop; "": none is wanted */
    struct words named;
    struct words unrecorded;
    off_t discard_at; /* in DSDN_KEPT_DISCARD, for the command that is starting */
    struct path directory;
    struct path listed; /* the folder of the image that was last searched for code */
    bool listed_has_code;
};

/* ---- choice.c ---- */

struct path path_join(const char *first, const char *second);
bool any_covers(const struct words *named, const char *path);
/* kept_name adds a word of DSDN_KEEP. */
void kept_name(struct kept *k, const char *word);

/* Where the written files are: the folder `prefix` below `fd`. */
struct place {
    int fd;
    const char *prefix;
};

struct place written_place(const struct kept *k);
struct place record_place(const struct kept *k);
struct place image_place(const struct kept *k);
/* place_mode returns st_mode, or 0 if there is no such path. */
mode_t place_mode(struct place place, const char *path);
int place_open(struct place place, const char *path);
/* place_walk visits all below the folder `path`, which is "" for the root, and may be missing. */
bool place_walk(struct place place, const char *path, walk_fn *visit, void *self);

enum kept_kind kind_of(struct kept *k, const char *path, const struct stat *st);
/* is_wanted asks the settings, and is_kept also whether the path has been kept so far. */
bool is_wanted(struct kept *k, const char *path, const struct stat *st);
bool is_kept(struct kept *k, const char *path, const struct stat *st);

/* ---- serving.c ---- */

int64_t ns_of(struct timespec t);
bool is_late(const struct kept *k, const struct stat *st);
/* may_be_late also includes what was written since an earlier run began to listen, and all files of a program
 * that has never listened. */
bool may_be_late(const struct kept *k, const struct stat *st);

/* ---- shipped.c ---- */

/* The digest of a missing path is "". */
bool digest_of(struct place place, const char *path, char digest[DIGEST_CAP]);
void record_read(const struct kept *k, const char *path, char digest[DIGEST_CAP]);
/* record_write records what the image has at that path now. */
bool record_write(const struct kept *k, const char *path);
/* record_if_needed looks at a written path for kept_record. */
void record_if_needed(struct kept *k, const char *path, const struct stat *st, bool kept);

/* ---- start.c ---- */

/* read_discarded adds the paths that the next guest will discard. */
bool read_discarded(const struct kept *k, struct words *paths);

#endif

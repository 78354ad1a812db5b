/* input.h: a fixed version of a bucket's folder as the input of runs
 * (docs/reference/workloads.md#buckets-as-input).
 *
 * The client reads only the bucket's index.  For each run it writes a listing of the chosen files
 * (products/storage/buckets/listing.h), which becomes a layer of the image.  So a listing is stored,
 * encrypted, reused and cached as any layer is, and a node fetches the files themselves from their holders.
 *
 * A pin (products/storage/buckets/pins.h) keeps that version readable, whatever is written to the bucket
 * afterwards. */
#ifndef DSDN_COMPUTE_CLIENT_CATALOG_INPUT_H
#define DSDN_COMPUTE_CLIENT_CATALOG_INPUT_H

#include "products/storage/client/folders/folders.h"
#include "products/compute/client/images/image.h"
#include "products/compute/client/work/job.h"
#include "products/storage/buckets/listing.h"

enum input_audience {
    INPUT_PUBLIC, /* it is refused a private bucket */
    INPUT_PRIVATE,
    INPUT_LOCAL,   /* nothing is pinned */
    INPUT_ESTIMATE /* nothing is written at all */
};

struct input_request {
    const char *address; /* dsdn://BUCKET[/PREFIX], or a link.  PREFIX is one file, or else a folder */
    uint32_t space;
    enum input_audience audience;
    uint32_t days; /* as in the options of the run */
    const struct job
        *job; /* that will get all its files, so it is refused once they do not fit; may be NULL */

    const uint8_t *root; /* that of an earlier input, which has pinned it; NULL: the newest version */
    /* Only the keys from PREFIX + first to PREFIX + last, in the order of the bucket; NULL: no such limit. */
    const char *first, *last;
    size_t most; /* it stops after so many files; 0: no limit */
};

/* Callers only read it. */
struct bucket_input {
    struct bucket_id bucket;
    uint8_t root[32]; /* of the commit */
    char name[BUCKET_NAME_MAX + 1];
    char prefix[FOLDER_KEY_CAP]; /* the key of the file, or that of the folder with its slash, or "" */
    bool is_private, is_file;
    int pin; /* holds it (products/storage/client/buckets/bucket_pins.h); -1: this home has none */
    /* Sorted by listing_path_compare, and never empty.  Paths are relative to PREFIX, and are not always
     * UTF-8.  Empty folders are among them. */
    struct listing_file *files;
    size_t file_cnt, file_cap;
};

/* client_input_open opens and closes a space, so none may be open.  NOT_FOUND: there is no such bucket, or no
 * file.  USAGE: the audience may not see it, or a key cannot be a path. */
int client_input_open(struct dsdn *a, const struct input_request *request, struct bucket_input **input,
                      struct dsdn_error *error);
/* Accepts NULL. */
void client_input_close(struct bucket_input *input);

/* Whether an entry below `prefix` is one of its files, and neither a folder nor a conflict copy. */
bool client_input_is_file(const char *prefix, const struct bucket_entry *entry);

/* What one run sees of an input, and gets keys for. */
struct input_choice {
    const struct bucket_input *input;
    size_t first, cnt;   /* a range of input->files ... */
    const size_t *files; /* ... or, unless this is NULL, `cnt` ascending indexes into it */
    const char *target;  /* the absolute path of its folder in the run; NULL: "/in" */
};

enum { INPUT_ADDRESS_CAP = FOLDER_KEY_CAP + 160, INPUT_TARGET_CAP = 512 };

/* Splits the value of a --dir, ADDRESS[::/PATH].  *target points into it, or is NULL.  USAGE. */
int client_input_split(const char *option, char address[INPUT_ADDRESS_CAP], const char **target,
                       struct dsdn_error *error);

/* ---- input_layer.c ---- */

/* How many of a run's folders are in buckets. */
size_t client_input_count(const struct dsdn_run_options *options);

/* Checks the target of a choice, and writes it as a relative path.  USAGE. */
int client_input_target(const char *target, char path[INPUT_TARGET_CAP], struct dsdn_error *error);

/* TOO_LARGE: the nodes of a job cannot be expected to have room for so many more bytes of input. */
int client_input_check_size(const struct job *j, uint64_t bytes, struct dsdn_error *error);

/* Adds the listing of a choice to a loaded image, above its other layers. */
int client_input_add(struct image_builder *builder, const struct input_choice *choice, struct job *j,
                     struct dsdn_error *error);

/* Downloads the files of the listing at `listing` to a new folder or EROFS file, for a run on this machine.
 */
int client_input_fetch(struct dsdn *a, const char *listing, bool is_tree, const char *path,
                       struct dsdn_error *error);

#endif

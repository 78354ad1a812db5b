/* verify.h: reads the files of a place as a restore would, hashes them, and writes nothing.
 *
 * The caller drives the reading file by file, so that it can keep to a budget, and can fill in the hashes that
 * an earlier run has found. */
#ifndef DSDN_STORAGE_CLIENT_FOLDERS_VERIFY_H
#define DSDN_STORAGE_CLIENT_FOLDERS_VERIFY_H

#include "products/storage/client/folders/folders.h"
#include "products/storage/buckets/needs.h"

enum folder_fixity_kind {
    FIXITY_FILE,
    FIXITY_LINK,      /* the hash is that of its target's name */
    FIXITY_CIPHERTEXT /* an S3 object with a key of the customer's; the hash is that of the stored bytes */
};

struct folder_fixity {
    const char *name; /* below the place; of a single key, its last part */
    uint64_t size;
    uint64_t stored_bytes; /* that reading it takes: encrypted, and without holes */
    uint8_t identity[32]; /* differs for any other name or content */
    enum folder_fixity_kind kind;
    bool is_path;     /* a download would give a file this name */
    uint64_t read_ms; /* the caller's to set with a hash; 0: there is none */
    uint8_t sha256[32];
    char *failure; /* NULL: none */
    const struct folder_item *item;
};

/* Callers may read the first group. */
struct folder_verify {
    struct folder_fixity *files; /* in the order of their packs, in which each leaf is fetched once */
    size_t cnt;

    struct folders *f;
    const struct folder_place *place;
    struct folder_sides *sides;
};

/* folder_verify_open lists the files.  If `path` is not NULL, it reports each file of that folder which the
 * place lacks as failed.  folder_verify_close is due after a failure too, and accepts a zeroed one. */
int folder_verify_open(struct folder_verify *v, struct folders *f, const struct folder_place *place,
                       const char *path, struct dsdn_error *error);
void folder_verify_close(struct folder_verify *v);

/* folder_verify_needs adds the entries of the files. */
int folder_verify_needs(const struct folder_verify *v, struct bucket_needs *needs, struct dsdn_error *error);

/* These two report a file as failed, and set its `failure`, if it cannot be restored or if the folder has
 * other content.  They fail only for what would hit the other files too.  The first sets `sha256`. */
int folder_verify_read(const struct folder_verify *v, struct folder_fixity *file, struct dsdn_error *error);
int folder_verify_compare(const struct folder_verify *v, struct folder_fixity *file, struct dsdn_error *error);

#endif

/* listing.h: chosen files of a bucket, for a reader who may see nothing else of it (docs/formats/listing.md).
 *
 * A listing has the tree of those files, and for each extent its key and its place in a pack or volume.  Each
 * extent has a key of its own, so the reader cannot open a neighbour in the same pack.  It gets no key of a
 * commit or an index, so it learns no other name, and none of the space, so it cannot write.
 *
 * The places are resolved in advance, because the map is encrypted as the index is.  A pin keeps them valid
 * (pins.h).  The extents are sorted by place and not by name, so that each leaf is fetched about once,
 * however many small files share it.
 *
 *     listing_write.c   from entries to a listing
 *     listing.c         reads and checks one
 *     listing_fetch.h   from a listing to files */
#ifndef DSDN_STORAGE_BUCKETS_LISTING_H
#define DSDN_STORAGE_BUCKETS_LISTING_H

#include "log/source.h"
#include "products/storage/buckets/space.h"

#define LISTING_MAGIC "DSDNLIST"

enum {
    LISTING_VERSION = 1,
    LISTING_BLOCK = 4096, /* its length is a multiple of this, as that of any layer is */
    LISTING_BYTES_MAX = 256 << 20,
    LISTING_NODES_MAX = 1000000, /* files and folders */
    LISTING_NAME_MAX = 255,
    LISTING_PATH_MAX = 2048,
    LISTING_RANGE_MAX = 2 << 20, /* bytes that are fetched at once */
};
#define LISTING_SIZE_MAX (UINT64_C(1) << 43) /* of all files together */

/* A loose pack or a volume. */
struct listing_source {
    uint64_t id;
    bool is_volume;
    /* Stands for its content, so that the owner cannot show two readers different bytes under one id. */
    uint8_t mark[32];
};

/* Sets source->mark and *size from the log.  NOT_FOUND: it has been deleted. */
int listing_source_look_up(const struct bucket_remote *remote, const struct bucket_id *bucket,
                           struct listing_source *source, uint64_t *size, struct dsdn_error *error);

/* The key of the row of its container or volume. */
void listing_source_object(const struct bucket_id *bucket, const struct listing_source *source,
                           uint8_t key[32]);

/* ---- writing ---- */

struct listing_part;

struct listing_file {
    char *path; /* relative, and without a slash at its end */
    uint64_t size;
    uint8_t version[32]; /* a hash of its size, its ETag and is_executable */
    bool is_folder, is_executable;
    uint32_t part_cnt;
    struct listing_part *parts;
};

/* The order of files: a folder, then its content, then its next sibling. */
int listing_path_compare(const char *a, const char *b);
/* NULL if it is a valid relative path; otherwise what is wrong with it. */
const char *listing_path_fault(const char *path);

/* listing_file_make copies the path, and finds the bytes of the entry in the log.  `entry` NULL: it is a
 * folder. AGAIN is as in space.h.  FORMAT: only an S3 client has its key. */
int listing_file_make(struct bucket *bucket, const struct bucket_entry *entry, const char *path,
                      bool is_executable, struct listing_file *file, struct dsdn_error *error);
void listing_file_free(struct listing_file *file);

/* listing_write puts files below the folder `target`, which is a relative path.  They are sorted, and no path
 * is inside a file.  Equal files give equal bytes, which the caller frees.  TOO_LARGE. */
int listing_write(const struct bucket_id *bucket, const char *target, const struct listing_file *const *files,
                  size_t cnt, struct dsdn_buffer *bytes, struct dsdn_error *error);

/* ---- reading ---- */

enum listing_kind {
    LISTING_FILE,
    LISTING_PROGRAM,
    LISTING_FOLDER,
    LISTING_PARENT, /* a folder above the target, which stays writable */
};

/* Node 0 is the root.  The others are sorted by parent, and then by name. */
struct listing_node {
    const uint8_t *name; /* not terminated */
    uint64_t size;
    uint32_t parent;
    uint32_t block; /* where it would begin if all files were joined in whole blocks */
    uint16_t path_len;
    uint8_t name_len, kind;
};

/* Callers only read it.  It points into the bytes. */
struct listing {
    struct dsdn_view bytes;
    bool is_mapped;
    struct bucket_id bucket;
    uint32_t source_cnt, node_cnt, extent_cnt;
    uint32_t block_cnt; /* of all files */
    struct listing_node *nodes;
    size_t extents_at;
};

/* Whether the file begins like a listing of any version. */
bool listing_is_at(const char *path);

/* Both check every record, so nothing below can fail.  FORMAT, MALFORMED, TOO_LARGE.  Close it after a
 * failure too. */
int listing_read(struct dsdn_view bytes, struct listing *listing, struct dsdn_error *error);
int listing_map(const char *path, struct listing *listing, struct dsdn_error *error);
void listing_close(struct listing *listing);

/* What its files take on a disk, where each node takes a further block. */
static inline uint64_t listing_disk_bytes(const struct listing *l)
{
    return ((uint64_t)l->block_cnt + l->node_cnt + 1) * LISTING_BLOCK;
}

static inline bool listing_is_folder(const struct listing_node *node)
{
    return node->kind >= LISTING_FOLDER;
}

/* The permissions.  Nothing in the target can be written. */
uint16_t listing_mode(const struct listing_node *node);
/* That of the root is ".". */
void listing_path(const struct listing *listing, uint32_t node, char path[LISTING_PATH_MAX + 1]);
struct listing_source listing_source_at(const struct listing *listing, uint32_t index);

/* ---- the stored bytes, in the order of the listing ---- */

/* A place in them.  It may be copied. */
struct listing_walk {
    struct dsdn_view rest;
    uint32_t extents_left, spans_left;
    struct listing_extent {
        uint32_t node;
        uint64_t offset, size; /* in the file */
        uint8_t enc;
        const uint8_t *key;
    } extent;
    /* What is left of the current span.  len 0: the end. */
    uint32_t source, len;
    uint64_t offset;
};

struct listing_walk listing_walk_begin(const struct listing *listing);
/* Passes at most walk->len bytes. */
void listing_walk_skip(struct listing_walk *walk, uint32_t len);

/* One request.  It begins at a leaf, and has the next `wanted` bytes of the walk. */
struct listing_range {
    uint32_t source;
    uint64_t offset;
    uint32_t len;
    uint64_t wanted;
};

/* Passes them.  False at the end. */
bool listing_walk_range(struct listing_walk *walk, struct listing_range *range);

#endif

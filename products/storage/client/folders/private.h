/* private.h: what the files of products/storage/client/folders/ share. */
#ifndef DSDN_STORAGE_CLIENT_FOLDERS_PRIVATE_H
#define DSDN_STORAGE_CLIENT_FOLDERS_PRIVATE_H

#include "products/storage/buckets/attributes.h"
#include "products/storage/client/folders/exclude.h"
#include "products/storage/client/folders/folders.h"
#include "sinks/output/output.h"

#include <sys/stat.h>

#define FOLDER_PART ".dsdn-part-" /* begins the name of a file that is being downloaded */
#define FOLDER_ASIDE ".dsdn-conflicts" /* a local folder for the versions that a download has displaced */
#define FOLDER_CLASH "the bucket has a file and a folder of this name, and a download cannot have both"

/* Attributes of entries (docs/formats/bucket.md). */
#define FOLDER_MACHINE ":machine"
#define FOLDER_ESCAPED ":escaped"
#define FOLDER_OWN_KEY ":own-key"

enum { FOLDER_MD5_LEN = 16 };
enum { FOLDER_ITEM_WORK = 1 << 10, FOLDER_FILE_WORK = 32 << 10 }; /* for folder_work: looking at a name, and copying a file */

/* The source wins every conflict. */
static inline bool folder_mirrors(const struct folders *f)
{
    return f->options.force || f->options.backup;
}

/* ---- work.c ---- */

int folder_wait(struct folders *f, struct dsdn_error *error);
#define FOLDER_AWAIT(rc, f, error, call) \
    do (rc) = (call);                    \
    while ((rc) == DSDN_E_AGAIN && !((rc) = folder_wait((f), (error))))

/* folder_work gives the host a turn after each MiB of work. */
int folder_work(struct folders *f, uint64_t amount, struct dsdn_error *error);
int folder_turn(struct folders *f, struct dsdn_error *error);
/* folder_report counts an event and passes it on. */
void folder_report(struct folders *f, enum folder_action action, const char *name, const char *detail, uint64_t size);
void folder_warn(struct folders *f, const char *name, const char *format, ...) __attribute__((format(printf, 3, 4)));
/* folder_excuse reports the failure of one file and returns 0, unless the failure would hit the other files too. */
int folder_excuse(struct folders *f, const char *name, int rc, struct dsdn_error *error);
int folder_no_memory(struct dsdn_error *error);

/* ---- tree.c: a local folder or file ---- */

struct folder_tree {
    const char *path;
    bool is_file;
    bool is_new; /* a download has created it, or found it empty */
    size_t skip; /* bytes in front of its items' names that are not part of their paths */
    bool allows_raw_names; /* those that are not UTF-8 */
    bool has_home;
    struct stat home;
    int fd; /* of `dir`, the last directory that was opened; -1: none */
    mode_t locked_mode; /* that it gets back when it is left; 0: it is unchanged */
    char dir[FOLDER_KEY_CAP];
};

void folder_tree_init(struct folder_tree *tree, const struct folders *f, const char *path);
void folder_tree_close(struct folder_tree *tree);
bool folder_tree_is_home(const struct folder_tree *tree, const struct stat *st);
/* folder_tree_identity changes when another directory takes the folder's path. */
uint64_t folder_tree_identity(const struct folder_tree *tree);
bool folder_tree_is_mount(const struct folder_tree *tree);
/* folder_is_mount_root also finds a bind mount within one file system, from Linux 5.8 on.  As for openat. */
bool folder_is_mount_root(int dir, const char *path);
/* folder_tree_enter makes tree->fd the directory of a name, which is the folder itself if the name ends with a slash.  It follows no link.
 * *leaf is the rest of the name. */
int folder_tree_enter(struct folder_tree *tree, const char *name, bool create, const char **leaf, struct dsdn_error *error);
/* folder_tree_unlock makes the entered directory writable until it is left, if it is the user's own. */
void folder_tree_unlock(struct folder_tree *tree);
/* folder_tree_open opens a regular file for reading. */
int folder_tree_open(struct folder_tree *tree, const char *name, int *fd, struct stat *st, struct dsdn_error *error);

/* ---- items.c: the files of one side, sorted by name ---- */

enum folder_todo { FOLDER_TODO_NOTHING, FOLDER_TODO_COPY, FOLDER_TODO_UPDATE, FOLDER_TODO_DELETE };

enum folder_writer { FOLDER_WRITER_UNNAMED, FOLDER_WRITER_HERE, FOLDER_WRITER_ELSEWHERE };

struct folder_content {
    uint8_t md5[FOLDER_MD5_LEN];
    bool multipart;
};

/* Its size counts for much of the time that an unchanged folder takes. */
struct folder_item {
    struct folder_file file;      /* owns its name, which is the local one and may not be UTF-8 */
    struct folder_tree *tree;     /* NULL: it is in a bucket */
    struct folder_item *twin;     /* of the same name on the other side, or NULL */
    struct folder_record *record; /* state.h; may be NULL */
    union {
        struct bucket_span first; /* where the bytes of its entry begin */
        struct {
            uint64_t origin, serial; /* instead, in an upload: the version of its entry */
        };
    };
    struct folder_item *leader;    /* another name of the same file, which is copied first (nodes.h); may be NULL */
    uint64_t node;                 /* the same for all hard links of a file, or 0 if it has none; of a device: its number */
    uint32_t ownership;            /* its hash (ownership.h); 0: not recorded */
    uint8_t writer;                /* enum folder_writer */
    uint8_t todo;                  /* enum folder_todo */
    struct folder_content content; /* of a local file: only once it has been read */
    bool implied : 1;   /* a local folder with files and a usual mode, which needs no entry */
    bool is_mount : 1;  /* a local folder on another file system than its parent */
    bool replaces : 1;  /* the destination has this name */
    bool set_aside : 1; /* this version becomes a conflict copy */
    bool stale : 1;     /* it is not uploaded, because the bucket has a later version */
    bool is_sparse : 1; /* a local file whose holes are not stored */
    bool is_in_use : 1; /* a local database (database.h) */
    bool is_linked : 1; /* this download has made its hard links, and `node` is now that of the local file */
    bool is_excluded : 1; /* why it is unlisted */
    bool is_lost : 1;   /* an entry in an upload, whose content no node has (losses.h) */
    bool is_checked : 1; /* for secrets, as the scan has found it */
    bool deleted : 1;
    bool failed : 1;    /* it could not be read or copied */
};

struct folder_items {
    struct folder_item *items;
    size_t cnt, cap;
    bool has_raw_names;
    struct folder_items *unlisted; /* if set, gets what is there but left out: excluded, special or failed */
};

int folder_items_add(struct folder_items *list, struct folder_item item, struct dsdn_error *error);
int folder_items_leave_out(struct folder_items *list, struct folder_file file, bool failed, struct dsdn_error *error);
void folder_items_sort(struct folder_items *list);
void folder_items_free(struct folder_items *list);
/* folder_items_from is the first item whose name is not less, or NULL. */
struct folder_item *folder_items_from(const struct folder_items *list, const char *name);
/* folder_items_find is the item of that name, or NULL. */
struct folder_item *folder_items_find(const struct folder_items *list, const char *name);
/* folder_items_below is a folder with its content.  The items still belong to `list`. */
struct folder_items folder_items_below(const struct folder_items *list, const char *folder);
/* folder_items_covering: the list has the name, or a folder that it is in, with or without the slash. */
bool folder_items_covering(const struct folder_items *list, const char *name);
bool folder_items_have_prefix(const struct folder_items *list, const char *prefix);

/* ---- scan.c ---- */

struct folder_file folder_file_of_stat(const char *name, const struct stat *st);
struct folder_item folder_item_of_stat(const struct folders *f, struct folder_tree *tree, const char *name, const struct stat *st);
/* folder_scan adds the content of a folder, each name behind `prefix`, and under a prefix the folder too.  With `source` the folder is a
 * destination: only what matters for those items is read, and the leftovers of an earlier download are removed. */
int folder_scan(struct folders *f, struct folder_tree *tree, const char *prefix, const struct folder_items *source, struct folder_items *list,
                struct dsdn_error *error);

/* ---- keys.c ---- */

bool folder_is_utf8(const char *name);
/* folder_escape copies as much of a name as fits, and returns whether it needed escapes to become UTF-8. */
bool folder_escape(const char *name, char *key, size_t cap);
/* False: folder_escape does not make this key from any name that needs it. */
bool folder_unescape(const char *key, char name[FOLDER_KEY_CAP]);
/* folder_key is the key of a name below the place.  TOO_LARGE. */
int folder_key(const struct folder_place *place, const char *name, char key[FOLDER_KEY_CAP], struct dsdn_error *error);
/* folder_conflict_key depends on the content, so a version is kept only once. */
void folder_conflict_key(const struct folder_place *place, const char *name, const uint8_t md5[FOLDER_MD5_LEN], uint64_t size,
                         char key[FOLDER_KEY_CAP]);
bool folder_is_conflict_key(const char *key);
/* folder_is_conflict_copy is false for a file that was uploaded under such a key. */
bool folder_is_conflict_copy(const struct bucket_entry *entry);

/* ---- index.c ---- */

struct folder_file folder_file_of_entry(const struct folder_place *place, const char *name, const struct bucket_entry *entry);
struct folder_content folder_content_of(const struct bucket_entry *entry);
struct folder_item folder_item_of_entry(const struct folders *f, struct folder_file file, const struct bucket_entry *entry);
/* *entry is for free(), and NULL after a failure. */
int folder_entry(struct folders *f, const struct folder_place *place, const char *name, struct bucket_entry **entry, struct dsdn_error *error);
/* folder_index adds the keys of a place that are not excluded.  A single key has the name "". */
int folder_index(struct folders *f, const struct folder_place *place, bool with_conflicts, struct folder_items *list, struct dsdn_error *error);

/* ---- screen.c ---- */

/* folder_path_fault says why a name cannot be a path below a folder, or returns NULL. */
const char *folder_path_fault(const char *name);
/* folder_folded_name is the same for all names that a file system may take for one.  For free(); NULL: no memory. */
char *folder_folded_name(const char *name);
/* folder_screen reports and removes the keys that cannot be downloaded. */
int folder_screen(struct folders *f, struct folder_items *list, struct dsdn_error *error);

/* ---- place.c ---- */

/* folder_check_bucket refuses a bucket that is not as wanted or cannot be written.  path: of the folder that it is made for, or NULL. */
int folder_check_bucket(struct folders *f, const struct folder_place *place, const struct folder_bucket *want, const char *path,
                        struct dsdn_error *error);
/* folder_prepare_bucket pays for so much data, and creates or changes the bucket. */
int folder_prepare_bucket(struct folders *f, struct folder_place *place, const struct folder_bucket *want, const char *path, uint64_t bytes,
                          uint64_t files, struct dsdn_error *error);
int folder_check_writable(const struct folders *f, const struct folder_place *place, struct dsdn_error *error);
/* folder_warn_of_clashes warns where the bucket has a folder with the name of a listed file, or a file with
 * that of one of its folders. The path of `leaving`, a key that a dry run has not moved away, is not checked;
 * it may be NULL.  It fails only if the host does. */
int folder_warn_of_clashes(struct folders *f, const struct folder_place *place,
                           const struct folder_items *list, const char *leaving, struct dsdn_error *error);

/* ---- fetch.c ---- */

/* folder_fetch writes a range of an entry to a descriptor. */
int folder_fetch(struct folders *f, const struct folder_place *place, const struct bucket_entry *entry, uint64_t offset, uint64_t len, int fd,
                 struct dsdn_error *error);
/* folder_fetch_part writes a file or a link under the temporary name of a prepared output, and sets it aside. */
int folder_fetch_part(struct folders *f, const struct folder_place *place, const struct bucket_entry *entry, const struct folder_file *file,
                      struct dsdn_output *out, struct dsdn_error *error);
/* folder_name_part then gives it its name, and closes the output. */
int folder_name_part(struct folders *f, const struct folder_place *place, const struct folder_file *file, struct dsdn_output *out,
                     struct dsdn_error *error);
/* folder_restore gives an open file its time and mode, or warns. */
void folder_restore(struct folders *f, int fd, const struct folder_file *file);

#endif

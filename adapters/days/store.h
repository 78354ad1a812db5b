/* store.h: the verified days of a data directory, read as the older part of its store of proofs.
 *
 * A day belongs to the store once check.h has verified it and left a table in DATA/proofs, which says where
 * each height is in the file.  A day becomes suspect when its file changes or a read fails.  The owner then
 * checks it again, and either loads or forgets it.  One thread. */
#ifndef DSDN_ADAPTERS_DAYS_STORE_H
#define DSDN_ADAPTERS_DAYS_STORE_H

#include "adapters/days/read/index.h"

enum { DAY_PATH_CAP = 4200 };

/* Zero: the file is missing. */
struct file_stamp {
    uint64_t bytes, modified_ns;
};

struct file_stamp file_stamp_of(const char *path);

struct kept_day {
    struct day day;
    uint8_t hash[32];                 /* of its last header */
    uint64_t modified_ns, checked_ms; /* of the file that was verified; Unix time */
    bool suspect;
};

struct day_store;

/* proofs_dir has the tables, and the folder `days` is beside it.  None is loaded yet.  NULL: no memory. */
struct day_store *day_store_open(const char *proofs_dir);
void day_store_close(struct day_store *s);

const char *day_store_file(const struct day_store *s, const char *date, char out[DAY_PATH_CAP]);
const char *day_store_table(const struct day_store *s, const char *date, char out[DAY_PATH_CAP]);

/* The days, with rising heights.  Pointers last until a day is loaded or forgotten. */
const struct kept_day *day_store_list(const struct day_store *s, size_t *cnt);
/* NULL: no day has that height. */
const struct kept_day *day_store_find(const struct day_store *s, uint64_t height);
/* The newest suspect day, or NULL. */
const struct kept_day *day_store_suspect(const struct day_store *s);

/* Reads a new table.  Its day replaces those that it overlaps.  False: it cannot be read. */
bool day_store_load(struct day_store *s, const char *date);
/* The same for all tables. */
void day_store_load_all(struct day_store *s);
/* Deletes the table, and leaves the file. */
void day_store_forget(struct day_store *s, const char *date);
/* Looks for changes in the files of a few days, other ones at each call. */
void day_store_look(struct day_store *s);

/* As in struct proof_store_ops. */
uint32_t day_store_read(struct day_store *s, uint64_t height, uint32_t offset, uint32_t max,
                        struct dsdn_buffer *out);
uint32_t day_store_read_packed(struct day_store *s, uint64_t height, uint32_t max, struct dsdn_view *frame);
bool day_store_read_step(struct day_store *s, uint64_t height, struct dsdn_buffer *out);
bool day_store_has_step(struct day_store *s, uint64_t height);

#endif

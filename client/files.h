/* files.h: the cache of file names: "files" in the program's home, one line per object.
 *
 *     OBJECT SIZE:PRINT NAME     uploaded from here
 *     OBJECT SIZE?PRINT NAME     being uploaded from here; PRINT is zeros until the file has been read
 *     OBJECT SIZE NAME           read from the object's manifest; NAME is "/" for an object that is not a file
 *
 * An object's name and size never change.  Whether it exists, and which version is current, is decided by the log alone, so the
 * cache may be lost at any time.  PRINT is a hash of the content, name, cipher, number of copies and readers. */
#ifndef DSDN_CLIENT_FILES_H
#define DSDN_CLIENT_FILES_H

#include "apps/dsdn/options.h"

#define FILES_NOT_A_FILE "/"

struct file_entry {
    uint8_t object[32];
    uint64_t size;
    bool stored, has_print;
    uint8_t print[32];
    const char *name; /* lives until the next call */
};

/* files_each calls `each` for every entry until it returns false.  A missing cache is an empty one. */
int files_each(const struct options *o, bool (*each)(void *self, const struct file_entry *e), void *self,
               struct dsdn_error *error);

/* files_put replaces the entries of an object; entry NULL: only removes them. */
int files_put(const struct options *o, const uint8_t object[32], const struct file_entry *entry,
              struct dsdn_error *error);

/* files_add appends an entry, in constant time and without a sync. */
int files_add(const struct options *o, const struct file_entry *entry, struct dsdn_error *error);

#endif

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

#include "log/error.h"

#define FILES_NOT_A_FILE "/"

struct file_entry {
    uint8_t object[32];
    uint64_t size;
    bool stored, has_print;
    uint8_t print[32];
    const char *name; /* lives until the next call */
};

/* client_files_each calls `each` for every entry until it returns false.  A missing cache is an empty one. */
int client_files_each(const char *home, bool (*each)(void *self, const struct file_entry *e), void *self,
               struct dsdn_error *error);

/* client_files_put replaces the entries of an object; entry NULL: only removes them. */
int client_files_put(const char *home, const uint8_t object[32], const struct file_entry *entry,
              struct dsdn_error *error);

/* client_files_add appends an entry, in constant time and without a sync. */
int client_files_add(const char *home, const struct file_entry *entry, struct dsdn_error *error);

#endif

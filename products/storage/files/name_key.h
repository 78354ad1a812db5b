/* name_key.h: file names that look the same are the same.  macOS spells "é" as two code points and most
 * keyboards as one, so names are compared in Unicode Normalization Form D.  Case matters. */
#ifndef DSDN_STORAGE_FILES_NAME_KEY_H
#define DSDN_STORAGE_FILES_NAME_KEY_H

#include <stdbool.h>
#include <stdint.h>

/* dsdn_name_key writes a hash that is equal for canonically equivalent names.  False if `name` is not a valid
 * file name (dsdn_file_name_check). */
bool dsdn_name_key(const char *name, uint8_t key[32]);

#endif

/* unicode.h: file names that look the same are the same.  macOS spells "é" as two code points and most keyboards as one, so
 * names are compared in Unicode Normalization Form D.  Case matters. */
#ifndef DSDN_SINKS_FILES_UNICODE_H
#define DSDN_SINKS_FILES_UNICODE_H

#include <stdbool.h>
#include <stdint.h>

/* dsdn_name_key writes a hash that is equal for canonically equivalent names.  False if `name` is not a valid file name
 * (dsdn_file_name_check). */
bool dsdn_name_key(const char *name, uint8_t key[32]);

enum dsdn_name_form { DSDN_NAME_NFC, DSDN_NAME_NFD, DSDN_NAME_FOLDED /* NFD without case */ };
/* dsdn_name_form converts UTF-8 of any length.  The result is for free(); NULL: no memory, or not UTF-8. */
char *dsdn_name_form(const char *name, enum dsdn_name_form form);

#endif

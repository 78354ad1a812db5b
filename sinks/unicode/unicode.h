/* unicode.h: the spellings of a file name that look the same. */
#ifndef DSDN_SINKS_UNICODE_UNICODE_H
#define DSDN_SINKS_UNICODE_UNICODE_H

enum dsdn_name_form { DSDN_NAME_NFC, DSDN_NAME_NFD, DSDN_NAME_FOLDED /* NFD without case */ };
/* dsdn_name_form converts UTF-8 of any length.  The result is for free(); NULL: no memory, or not UTF-8. */
char *dsdn_name_form(const char *name, enum dsdn_name_form form);

#endif

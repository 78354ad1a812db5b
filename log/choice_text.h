/* choice_text.h: the message for a name that an enumeration (choice.h) does not have. */
#ifndef DSDN_LOG_CHOICE_TEXT_H
#define DSDN_LOG_CHOICE_TEXT_H

#include "log/choice.h"

enum { DSDN_CHOICE_LIST_MAX = 200 };

/* Writes the names as `"wind", "solar"`, and `...` for those that do not fit.  False: the description has
 * none. */
bool dsdn_choice_list(const char *doc, char out[DSDN_CHOICE_LIST_MAX]);

#endif

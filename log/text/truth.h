/* truth.h: the value of an environment variable that turns something on or off. */
#ifndef DSDN_LOG_TEXT_TRUTH_H
#define DSDN_LOG_TEXT_TRUTH_H

#include <stdbool.h>
#include <string.h>
#include <strings.h>

/* Returns false if the text is neither. */
static inline bool text_truth(const char *text, bool *truth)
{
    *truth = strcmp(text, "1") == 0 || strcasecmp(text, "true") == 0 || strcasecmp(text, "yes") == 0;
    return *truth || strcmp(text, "0") == 0 || strcasecmp(text, "false") == 0 || strcasecmp(text, "no") == 0;
}

#endif

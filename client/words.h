/* words.h: a list of strings, such as a program's arguments or its environment. */
#ifndef DSDN_CLIENT_WORDS_H
#define DSDN_CLIENT_WORDS_H

#include <stddef.h>

/* Owned strings.  `items` is NULL, or ends with NULL. */
struct word_list {
    char **items;
    size_t cnt, cap;
    bool failed; /* a word was lost for lack of memory */
};

void word_list_add(struct word_list *list, const char *format, ...) __attribute__((format(printf, 2, 3)));
/* `words` is NULL, or ends with NULL. */
void word_list_extend(struct word_list *list, const char *const *words);
/* Adds NAME=VALUE, in place of an earlier value of NAME. */
void word_list_set(struct word_list *list, const char *assignment);
void word_list_free(struct word_list *list);

#endif

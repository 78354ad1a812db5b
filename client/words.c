#include "client/words.h"

#include "log/array.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

void word_list_add(struct word_list *list, const char *format, ...)
{
    va_list arguments;
    if (!ARRAY_RESERVE(list->items, list->cap, list->cnt + 2)) {
        list->failed = true;
        return;
    }
    va_start(arguments, format);
    if (vasprintf(&list->items[list->cnt], format, arguments) < 0)
        list->failed = true;
    else
        list->cnt++;
    va_end(arguments);
    list->items[list->cnt] = NULL;
}

void word_list_extend(struct word_list *list, const char *const *words)
{
    for (; words && *words; words++) word_list_add(list, "%s", *words);
}

void word_list_set(struct word_list *list, const char *assignment)
{
    const size_t prefix_len = strcspn(assignment, "=") + 1;
    for (size_t i = 0; i < list->cnt; i++) {
        if (strncmp(list->items[i], assignment, prefix_len) != 0) continue;
        free(list->items[i]);
        memmove(&list->items[i], &list->items[i + 1], (list->cnt - i) * sizeof *list->items);
        list->cnt--;
        break;
    }
    word_list_add(list, "%s", assignment);
}

void word_list_free(struct word_list *list)
{
    for (size_t i = 0; i < list->cnt; i++) free(list->items[i]);
    free(list->items);
    *list = (struct word_list){0};
}

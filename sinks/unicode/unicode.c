#include "sinks/unicode/unicode.h"

#include <utf8proc.h>

char *dsdn_name_form(const char *name, enum dsdn_name_form form)
{
    utf8proc_uint8_t *out = NULL;
    int how = form == DSDN_NAME_NFC ? UTF8PROC_COMPOSE : form == DSDN_NAME_NFD ? UTF8PROC_DECOMPOSE : UTF8PROC_DECOMPOSE | UTF8PROC_CASEFOLD;
    return utf8proc_map((const utf8proc_uint8_t *)name, 0, &out, (utf8proc_option_t)(UTF8PROC_NULLTERM | how)) < 0 ? NULL : (char *)out;
}

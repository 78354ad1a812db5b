/* reference.h: the text of --reference, under which a command pays only once.
 *
 * It often comes from a list that somebody has saved again, so white space and quotation marks around it are
 * no part of it. */
#ifndef DSDN_CLIENT_WALLET_REFERENCE_H
#define DSDN_CLIENT_WALLET_REFERENCE_H

#include "log/base.h"
#include "log/typed.h"

#include <string.h>

/* *trimmed points into the text.  USAGE if nothing is left. */
static inline int reference_trim(const char *text, struct dsdn_view *trimmed, struct dsdn_error *error)
{
    size_t len = strlen(text);
    dsdn_typed_value(&text, &len);
    *trimmed = (struct dsdn_view){(const uint8_t *)text, len};
    return len ? DSDN_OK : dsdn_fail(error, DSDN_E_USAGE, "--reference is empty");
}

#endif

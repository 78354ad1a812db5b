/* members.h: members of a JSON object that are null if their value is not known. */
#ifndef DSDN_AUDIT_TELL_MEMBERS_H
#define DSDN_AUDIT_TELL_MEMBERS_H

#include "log/json.h"

/* Writes the key, and returns whether the caller must write the value. */
static inline bool member_key(struct dsdn_text *t, const char *key, bool known)
{
    dsdn_text_key(t, key);
    if (!known) dsdn_text_null(t);
    return known;
}

static inline void member_text(struct dsdn_text *t, const char *key, const char *text)
{
    if (member_key(t, key, text && *text)) dsdn_text_string(t, text);
}

#endif

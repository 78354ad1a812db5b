/* members.h: what all reports write alike.  A member of a JSON object is null if its value is not known. */
#ifndef DSDN_AUDIT_TELL_MEMBERS_H
#define DSDN_AUDIT_TELL_MEMBERS_H

#include "log/json.h"
#include "views/print.h"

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

static inline void member_u64(struct dsdn_text *t, const char *key, uint64_t number, bool known)
{
    if (member_key(t, key, known)) dsdn_text_u64(t, number);
}

static inline void member_bool(struct dsdn_text *t, const char *key, bool value)
{
    dsdn_text_key(t, key);
    dsdn_text_bool(t, value);
}

#endif

/* keys.c: the keys of files and of conflict copies (docs/formats/bucket.md).  Pure functions. */
#include "products/storage/client/folders/private.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#define MARK "\xef\xbf\xbd" /* U+FFFD, followed by a byte in hex */

enum { MARK_LEN = 3, ESCAPE_LEN = MARK_LEN + 2, CHARACTER_MAX = 4, CONFLICT_ID_DIGITS = 16 };

/* ---- names that are not UTF-8 ---- */

bool folder_is_utf8(const char *name)
{
    return dsdn_utf8_valid((const uint8_t *)name, strlen(name));
}

/* 0: the first byte needs an escape.  The mark itself does too, or escapes could not be reversed. */
static size_t character_len(const char *p)
{
    if (strncmp(p, MARK, MARK_LEN) == 0) return 0;
    for (size_t len = 1; len <= CHARACTER_MAX && p[len - 1]; len++)
        if (dsdn_utf8_valid((const uint8_t *)p, len)) return len;
    return 0;
}

bool folder_escape(const char *name, char *key, size_t cap)
{
    if (folder_is_utf8(name)) {
        (void)snprintf(key, cap, "%s", name);
        return false;
    }
    size_t at = 0;
    while (*name && at + ESCAPE_LEN < cap) {
        size_t len = character_len(name);
        memcpy(key + at, name, len);
        at += len ? len : (size_t)snprintf(key + at, cap - at, MARK "%02x", (uint8_t)*name);
        name += len ? len : 1;
    }
    key[at] = 0;
    return true;
}

bool folder_unescape(const char *key, char name[FOLDER_KEY_CAP])
{
    char again[FOLDER_KEY_CAP];
    size_t len = 0;
    for (const char *p = key; *p; len++) {
        uint8_t byte = 0;
        bool escaped =
            strncmp(p, MARK, MARK_LEN) == 0 && p[MARK_LEN] && dsdn_hex_decode(p + MARK_LEN, 1, &byte);
        name[len] = (char)(escaped ? byte : (uint8_t)*p);
        p += escaped ? ESCAPE_LEN : 1;
    }
    name[len] = 0;
    return folder_escape(name, again, sizeof again) && strcmp(again, key) == 0;
}

int folder_key(const struct folder_place *place, const char *name, char key[FOLDER_KEY_CAP],
               struct dsdn_error *error)
{
    size_t len = strlen(place->key);
    (void)folder_escape(name, mempcpy(key, place->key, len), FOLDER_KEY_CAP - len);
    if (strlen(key) <= BUCKET_KEY_MAX) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_TOO_LARGE, "its key would be longer than 1,024 bytes");
}

/* ---- conflict copies ---- */

void folder_conflict_key(const struct folder_place *place, const char *name,
                         const uint8_t md5[FOLDER_MD5_LEN], uint64_t size, char key[FOLDER_KEY_CAP])
{
    char own[FOLDER_KEY_CAP], id[CONFLICT_ID_DIGITS + 1];
    (void)folder_key(place, name, own, NULL);
    dsdn_hex_encode(md5, CONFLICT_ID_DIGITS / 2, id);
    size_t len = (size_t)snprintf(key, FOLDER_KEY_CAP, BUCKET_CONFLICTS "%s-%" PRIu64 "/%.*s", id, size,
                                  BUCKET_KEY_MAX, own);
    while (len > BUCKET_KEY_MAX || key[len - 1] == '/' || !folder_is_utf8(key)) key[--len] = 0;
}

bool folder_is_conflict_key(const char *key)
{
    if (strncmp(key, BUCKET_CONFLICTS, strlen(BUCKET_CONFLICTS)) != 0) return false;
    key += strlen(BUCKET_CONFLICTS);
    return strspn(key, "0123456789abcdef") == CONFLICT_ID_DIGITS && key[CONFLICT_ID_DIGITS] == '-';
}

bool folder_is_conflict_copy(const struct bucket_entry *entry)
{
    if (!folder_is_conflict_key((const char *)entry->key.bytes)) return false;
    const char *own_len = bucket_entry_attribute(entry, FOLDER_OWN_KEY);
    return !own_len || strtoul(own_len, NULL, 10) != entry->key.len;
}

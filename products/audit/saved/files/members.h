/* members.h: a struct as the members of a JSON object.  One table describes it for the writer and the reader.
 *
 * Numbers are decimal strings, and bytes are in hex.  The readers return false if a member is missing or has
 * another form, or if memory runs out. */
#ifndef DSDN_AUDIT_SAVED_FILES_MEMBERS_H
#define DSDN_AUDIT_SAVED_FILES_MEMBERS_H

#include "log/json.h"
#include "log/json_value.h"

/* The type of the field: an unsigned integer or an enum, bool, uint8_t[32], char[], a const char * that a
 * reader borrows from the document, and a struct dsdn_buffer. */
enum member_kind { MEMBER_NUMBER, MEMBER_FLAG, MEMBER_HASH, MEMBER_TEXT, MEMBER_STRING, MEMBER_BYTES };

struct member {
    const char *key; /* NULL ends a table; `size` is then that of the struct */
    enum member_kind kind;
    size_t offset, size;
    bool optional; /* it is left out if it is zero or empty */
};

#define MEMBER_OF(type, field, ...)            {__VA_ARGS__, .offset = offsetof(type, field), sizeof((type *)0)->field}
#define MEMBER(type, field, as, name)          MEMBER_OF(type, field, name, MEMBER_##as)
#define MEMBER_OPTIONAL(type, field, as, name) MEMBER_OF(type, field, name, MEMBER_##as, .optional = true)
#define MEMBERS_END(type)                      {.size = sizeof(type)}

void members_write(struct dsdn_text *text, const struct member *table, const void *from);
bool members_read(const json_t *object, const struct member *table, void *to);

/* A member that is an array of such objects.  The reader returns an array to free, or NULL. */
void members_write_list(struct dsdn_text *text, const char *key, const struct member *table, const void *list,
                        size_t cnt);
void *members_read_list(const json_t *object, const char *key, const struct member *table, size_t *cnt);

bool member_number(const json_t *object, const char *key, uint64_t *number);
bool member_hash(const json_t *object, const char *key, uint8_t hash[32]);

#endif

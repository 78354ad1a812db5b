/* names.h: numbers that stand for something (log/choice.h), by name in what is printed. */
#ifndef DSDN_VIEWS_NAMES_H
#define DSDN_VIEWS_NAMES_H

#include "log/choice.h"
#include "log/json.h"
#include "statemachine/table.h"

/* What describes the members of an object: one of the two. */
struct described {
    const struct dsdn_column *columns; /* of a row */
    const struct dsdn_field *fields;   /* of a payload */
};

/* A member of an object that log/json.h wrote on one line.  The value is JSON. */
struct member {
    const char *name, *value, *doc;
    size_t name_len, value_len;
    const struct dsdn_column *column; /* that it is of, or NULL */
};

/* member_first begins before the first member of the object at `json`; member_next steps to the next one;
 * false: there is none. */
const char *member_first(const char *json);
bool member_next(const char **at, const char *end, const struct described *d, struct member *m);

/* member_name is the name that the member's value has, if it has one. */
bool member_name(const struct member *m, struct dsdn_view *name);

/* names_member adds a member "names" to the object that is open in t: the names of all numbers that have one
 * in the object at [begin, end) of the same text.  Without any nothing is added. */
void names_member(struct dsdn_text *t, size_t begin, size_t end, const struct described *d);

/* names_row does so in an object that is closed already: the last thing in the text, which was `begin` long
 * before it. */
void names_row(struct dsdn_text *t, size_t begin, const struct dsdn_column *columns);

/* names_people copies an object for people: names in place of the numbers that have one. */
void names_people(struct dsdn_text *out, const char *json, size_t len, const struct described *d);

#endif

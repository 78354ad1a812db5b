/* conduct_text.h: misconduct in reports, and the file of --known. */
#ifndef DSDN_AUDIT_CONDUCT_TEXT_H
#define DSDN_AUDIT_CONDUCT_TEXT_H

#include "products/audit/decide/conduct.h"
#include "log/json.h"

/* Each line of the file starts with an ID or a validator's key. */
static inline struct known_file conduct_file(const char *path)
{
    return (struct known_file){path, "--known", "the ID or key"};
}

void misconduct_write(struct dsdn_text *text, const struct misconduct *m, const struct known *known);

/* Both list a limited number of cases, the gravest first and acknowledged ones last, so a flood of one kind
 * hides no other. */
void conduct_member(struct dsdn_text *text, const struct conduct *conduct, const struct known *known);
void conduct_lines(struct dsdn_text *text, const struct conduct *conduct, const struct known *known,
                   bool verbose);

#endif

/* choice.h: enumerations.  A column or field declares its values after its description:
 *
 *     COL(u8, state, 0, "whether the ticket can be used"
 *         DSDN_VALUE(0, "valid")
 *         DSDN_VALUE(1, "expired"))
 *
 * They become part of that string, so every schema carries them.  A description without them still names values if it is
 * just a list, "0 Pending, 1 Active", perhaps after a word and a colon. */
#ifndef DSDN_LOG_CHOICE_H
#define DSDN_LOG_CHOICE_H

#include "log/base.h"

/* The number is in decimal digits, and the name has no square brackets. */
#define DSDN_VALUE(number, name) " [" #number "=" name "]"

/* dsdn_choice_name finds the name of a number in a description, dsdn_choice_number the number of a name, in
 * letters of either case.  False: it lists none, or doc is NULL. */
bool dsdn_choice_name(const char *doc, uint64_t number, struct dsdn_view *name);
bool dsdn_choice_number(const char *doc, const char *name, size_t len, uint64_t *number);

/* Walks the names that dsdn_choice_number accepts. */
struct dsdn_choices {
    const char *at; /* NULL: there are none */
    bool declared;
};
struct dsdn_choices dsdn_choices_of(const char *doc);
bool dsdn_choices_next(struct dsdn_choices *all, uint64_t *number, struct dsdn_view *name);

#endif

/* language.h: what the program says of its own accord, in the user's language: English or Indonesian.  Errors name their cause
 * in English, as logs and other programs do; below stands in the user's language of which kind they are. */
#ifndef DSDN_APPS_DSDN_LANGUAGE_H
#define DSDN_APPS_DSDN_LANGUAGE_H

#include "log/error.h"
#include "log/text/plural.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* language_choose takes "en", "id", or a locale such as "id_ID.UTF-8"; NULL: what LC_ALL, LC_MESSAGES or LANG say.  False, and
 * English, for others. */
bool language_choose(const char *name);

/* spoken is the text in that language, with the same places to fill in.  Its argument is one literal, which stands in the table
 * of views/reports/messages.def (tests/apps/test_language.c). */
const char *spoken(const char *english) __attribute__((format_arg(1)));

#define SPOKEN_COUNTED(count, one, many) COUNTED(count, spoken(one), spoken(many))

bool language_is_indonesian(void);

/* say_line prints to standard output what printf would, and ends the line. */
void say_line(const char *format, ...) __attribute__((format(printf, 1, 2)));

/* USAGE if one of the options, which apply only to `whom`, was typed.  It is for what a cli_scope cannot tell from the command line. */
int refuse_unused(const char *options, const char *whom, struct dsdn_error *error);

#endif

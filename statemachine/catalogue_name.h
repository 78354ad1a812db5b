/* catalogue_name.h: how a genesis names a user's catalogue.  Its field `profile` is "catalogue:", the name, and optionally a line
 * feed followed by bytes for the catalogue's own use. */
#ifndef DSDN_STATEMACHINE_CATALOGUE_NAME_H
#define DSDN_STATEMACHINE_CATALOGUE_NAME_H

#define DSDN_CATALOGUE_PREFIX "catalogue:"

enum { DSDN_CATALOGUE_NAME_MAX = 31 }; /* letters, digits, _ and - */

#endif

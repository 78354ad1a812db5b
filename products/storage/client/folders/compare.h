/* compare.h: the last step of a restore, in both modes: is each file of the snapshot's listing there?
 *
 * It reads the target's folders and wants each name exactly as it is listed.  Asking the file system for a
 * name would not do, because one that ignores case finds `report.txt` where only `Report.txt` has survived.
 * It compares types, and the sizes of regular files.  Whoever wrote them has verified their content. */
#ifndef DSDN_STORAGE_CLIENT_FOLDERS_COMPARE_H
#define DSDN_STORAGE_CLIENT_FOLDERS_COMPARE_H

#include "products/storage/client/folders/private.h"

enum { FOLDER_LISTED_CAP = 3 * PATH_MAX };

/* Gives a local name as the listing spells it.  A byte becomes at most three, and several names may have one
 * spelling. */
typedef const char *folder_spelling_fn(const char *name, char listed[FOLDER_LISTED_CAP]);

/* Reports each item of the sorted listing that the folder lacks, or has with another type or size, and marks
 * it as failed.  It passes over items that have failed already or have no type, and over the size of those
 * that are `is_in_use`.  `spell` NULL: the listing has the local names. */
int folder_compare_restored(struct folders *f, const char *folder, struct folder_items *listing,
                            folder_spelling_fn *spell, struct dsdn_error *error);

#endif

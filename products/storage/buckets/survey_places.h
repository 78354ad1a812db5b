/* survey_places.h: lets a caller that has asked the holders correct a finished survey (upkeep.h), which knows
 * only the log. */
#ifndef DSDN_STORAGE_BUCKETS_SURVEY_PLACES_H
#define DSDN_STORAGE_BUCKETS_SURVEY_PLACES_H

#include "products/storage/buckets/needs.h"
#include "products/storage/buckets/upkeep.h"

/* Calls `is_whole` for each loose pack and volume that is needed and has all its copies in the log, always in
 * the same order.  Those for which it returns false then count as weak in *usage. */
void bucket_survey_places(struct bucket_survey *survey,
                          bool (*is_whole)(void *self, struct needed_place place), void *self,
                          struct bucket_usage *usage);

#endif

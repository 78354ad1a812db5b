/* filter_warning.h: an addition to log/filter.h that is not installed. */
#ifndef DSDN_LOG_CODEC_FILTER_WARNING_H
#define DSDN_LOG_CODEC_FILTER_WARNING_H

#include "log/filter.h"

/* Says that a time in the expression may not mean what its writer thinks; otherwise NULL. */
const char *dsdn_filter_warning(const struct dsdn_filter *filter);

#endif

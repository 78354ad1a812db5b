/* quote.h: price sources, and the token price in their responses (docs/reference/validators.md).  No I/O, no clock and no
 * floating point. */
#ifndef DSDN_SINKS_VALIDATOR_QUOTE_H
#define DSDN_SINKS_VALIDATOR_QUOTE_H

#include "log/base.h"
#include "log/error.h"

#define DSDN_QUOTE_PRICE_MAX UINT64_C(1000000000000000) /* nano-USD: a million dollars */

enum {
    DSDN_QUOTE_SOURCES = 8,
    DSDN_QUOTE_RESPONSE_MAX = 256 << 10,
    DSDN_QUOTE_AGE_MS = 15 * 60000,
    DSDN_QUOTE_URL_CAP = 2048,
    DSDN_QUOTE_PATH_CAP = 200
};

/* URL#price=PATH[,time=PATH][,exponent=PATH].  A path is a list of member names and array indexes, separated by dots; a backslash
 * takes the next character literally. */
struct dsdn_quote_source {
    char url[DSDN_QUOTE_URL_CAP];
    char price[DSDN_QUOTE_PATH_CAP], time[DSDN_QUOTE_PATH_CAP], exponent[DSDN_QUOTE_PATH_CAP]; /* "": none */
};

struct dsdn_quote {
    uint64_t price;   /* nano-USD, rounded down; 0: there is none */
    uint64_t time_ms; /* from the source, or else when it was read */
};

/* dsdn_quote_source_parse does not check the URL, and no message shows it, because it may contain a key.  USAGE. */
int dsdn_quote_source_parse(const char *text, size_t len, struct dsdn_quote_source *source, struct dsdn_error *error);

/* dsdn_quote_read reads a response at Unix time time_ms.  TOO_LARGE, MALFORMED, NO_MEMORY; TIME if the quote is too old or from the
 * future.  Messages are safe to print. */
int dsdn_quote_read(const struct dsdn_quote_source *source, struct dsdn_view response, uint64_t time_ms, struct dsdn_quote *quote,
                    struct dsdn_error *error);

/* dsdn_quote_median returns the median of the quotes that are recent at time_ms, or 0 if none is.  Of an even number it is the mean
 * of the middle two, rounded down.  Bit i of *used is set if quote i counts.  cnt is at most DSDN_QUOTE_SOURCES. */
uint64_t dsdn_quote_median(const struct dsdn_quote *quotes, uint32_t cnt, uint64_t time_ms, uint16_t *used);

#endif

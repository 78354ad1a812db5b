/* amounts.h: amounts in tokens and in USD, as people type and read them.  All arithmetic is on integers. */
#ifndef DSDN_VIEWS_AMOUNTS_H
#define DSDN_VIEWS_AMOUNTS_H

#include "roles/economy/queries.h"
#include "views/reports/report.h"

#define AMOUNT_TEXT_LEN 96u

/* The price of one token. */
struct usd_rate {
    uint64_t nano_usd; /* 0: the network has none */
    enum dsdn_price_source source;
};

/* usd_rate_of is the price at now_ms.  A log that has stopped cannot notice that its price has become stale, so this does. */
struct usd_rate usd_rate_of(const struct dsdn_state *s, uint64_t now_ms);
const char *usd_source_name(enum dsdn_price_source source); /* "none", "fresh", "stale" or "emergency" */
/* usd_value is what base units are worth in nano-USD, rounded down. */
dsdn_u128 usd_value(struct usd_rate rate, uint64_t units);
/* usd_rate_write writes the member "price": null, or {"usd": "0.050000000", "source": "fresh"}. */
void usd_rate_write(struct dsdn_text *t, struct usd_rate rate);

/* ---- reading ---- */

struct amount {
    enum amount_unit { AMOUNT_TOKENS, AMOUNT_USD, AMOUNT_ALL } unit;
    uint64_t value; /* base units or nano-USD; 0 for AMOUNT_ALL */
};

/* amount_parse reads "5", "0.25", "5nusa", "$5", "5usd" or "all".  USAGE says what is wrong; zero is wrong. */
int amount_parse(const char *text, struct amount *amount, struct dsdn_error *error);

/* amount_units converts to base units, rounding down.  USD needs a fresh price.  USAGE, also for AMOUNT_ALL. */
int amount_units(struct amount amount, struct usd_rate rate, uint64_t *units, struct dsdn_error *error);

/* percent_parse reads "7", "7.25" or "7.25%", up to 100, as basis points.  USAGE. */
int percent_parse(const char *text, uint16_t *bps, struct dsdn_error *error);

/* ---- writing; each returns `out` ---- */

/* decimal_text writes value / 10^places, without the trailing zeros that follow the first `least` decimals. */
const char *decimal_text(dsdn_u128 value, unsigned places, unsigned least, char out[AMOUNT_TEXT_LEN]);
/* usd_text rounds to cents ("$10.50"), and amounts below a cent to two significant digits ("$0.00012"). */
const char *usd_text(dsdn_u128 nano_usd, char out[AMOUNT_TEXT_LEN]);
/* amount_text writes "$0.63 (12.5 NUSA)", or "12.5 NUSA" without a price.  The tokens are exact.  USD at a price that is not fresh
 * are marked with an asterisk, which report_rate explains. */
const char *amount_text(struct usd_rate rate, uint64_t units, char out[AMOUNT_TEXT_LEN]);
const char *percent_text(uint64_t bps, char out[AMOUNT_TEXT_LEN]); /* "7.25 %" */
const char *size_text(uint64_t size, char out[AMOUNT_TEXT_LEN]);   /* "1.5 GiB" */

#endif

/* funds.h: the one balance and the one date of a key and its spaces (docs/reference/rent.md).  Amounts are
 * base units. */
#ifndef DSDN_CLIENT_FUNDS_H
#define DSDN_CLIENT_FUNDS_H

#include "client/agent.h"
#include "products/storage/remote/forecast.h"

/* All within a call.  client_forecast_open is forecast_open with what this home and its key know; `has_nights`
 * assumes nightly backups even if it knows of none. */
void client_forecast_open(struct forecast *f, const struct dsdn *a, const uint8_t owner[32], bool has_nights);
/* Of the forecast's members, a server owns only itself. */
bool client_funds_include(const struct dsdn *a, const struct forecast *f, const uint8_t member[32]);
/* `f` is the forecast for the client's key. */
struct dsdn_funds client_funds_by(const struct dsdn *a, const struct forecast *f);
struct dsdn_funds client_funds(const struct dsdn *a);

/* client_funds_mark notes the date before a call first spends tokens.  client_funds_tell then says if it has
 * come closer. */
void client_funds_mark(struct dsdn *a);
void client_funds_tell(struct dsdn *a);
/* client_funds_expect drops that notice, for spending that the date already allows for. */
void client_funds_expect(struct dsdn *a);

#endif

/* wallet.h: the text of the wallet's queries.  Each also adds its facts to r->json, and is about the account r->user. */
#ifndef DSDN_VIEWS_CLIENT_WALLET_H
#define DSDN_VIEWS_CLIENT_WALLET_H

#include "views/reports/account.h"
#include "views/address.h"
#include "views/amounts.h"

void report_balance(const struct report *r);
void report_delegations(const struct report *r);
int report_unbonding(const struct report *r, struct dsdn_error *error);
int report_validators(const struct report *r, struct dsdn_error *error);
void report_validator(const struct report *r, const uint8_t key[32]);

/* report_monthly_costs is the part of `dsdn estimate` in USD.  It prints nothing if the network has no price, or r->out is NULL.
 * `storage` is the rent of 30 days in base units, and egress_gib what the user's programs send in that time. */
void report_monthly_costs(const struct report *r, struct usd_rate rate, uint64_t size, uint64_t storage, uint64_t egress_gib);

/* ---- parts of these and of the wallet's other texts; they print nothing if r->out is NULL ---- */

void report_field(const struct report *r, const char *label, const char *format, ...) __attribute__((format(printf, 3, 4)));
void report_amount(const struct report *r, const char *label, struct usd_rate rate, uint64_t units);
/* report_rate names the price, if there is one, and explains the asterisk of amount_text. */
void report_rate(const struct report *r, struct usd_rate rate);
/* report_own_text prints what somebody else wrote, at most 255 bytes, in quotation marks and without control characters. */
void report_own_text(const struct report *r, const char *label, struct dsdn_view text);
/* report_validator_terms prints its address, name, status and commission. */
void report_validator_terms(const struct report *r, const struct account_validator *v);

#endif

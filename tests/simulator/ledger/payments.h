/* payments.h: the rules of a ledger with one event, whose payload is the number of a payment as a u32. */
#ifndef DSDN_TESTS_SIMULATOR_LEDGER_PAYMENTS_H
#define DSDN_TESTS_SIMULATOR_LEDGER_PAYMENTS_H

#include "statemachine/catalogue.h"

enum { PAID_TYPE = 0x1E01 };

/* For network_plan.ledger. */
const struct dsdn_catalogue *payments_register(void);
uint64_t payments_times(const struct dsdn_state *s, uint32_t payment);

#endif

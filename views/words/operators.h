/* operators.h: the list of operators, as people name its entries (docs/reference/governance.md).
 *
 * An entry is a parameter, `op:` and a key in base64url.  While gate_pilot is 1 only listed keys register
 * nodes, and while market_listed is 1 only they trade.  The network always recommends them for services. */
#ifndef DSDN_VIEWS_WORDS_OPERATORS_H
#define DSDN_VIEWS_WORDS_OPERATORS_H

#include "log/genesis.h"
#include "statemachine/catalogue.h"

enum { OPERATOR_REMEDY_LEN = 160 };

/* Reads an address, hex, or base64 of either alphabet, with or without `op:` before it.  USAGE begins with
 * `what`, and never repeats the text. */
int operator_parse(const char *what, const char *text, uint8_t key[32], struct dsdn_error *error);

/* False: this is the name of another parameter. */
bool operator_of_parameter(const void *name, size_t len, uint8_t key[32]);

/* The last height for which a change of this entry is scheduled; 0: there is none. */
uint64_t operator_changes_at(const struct dsdn_state *s, const uint8_t key[32]);

/* Says who can list a key in the network's mode of governance, and with which command. */
const char *operator_remedy(const struct dsdn_state *s, const uint8_t key[32], char out[OPERATOR_REMEDY_LEN]);

/* AUTHORITY, with the remedy, if the log would refuse this operator's nodes. */
int operator_check_listed(const struct dsdn_state *s, const uint8_t key[32], struct dsdn_error *error);

#endif

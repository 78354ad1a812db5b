/* effects.h: what heartbeats and workloads do to contracts.  None of these does anything to a contract that is not running. */
#ifndef DSDN_ROLES_BOOK_EFFECTS_H
#define DSDN_ROLES_BOOK_EFFECTS_H

#include "roles/reducers.h"

/* dsdn_book_rows adds the rows for contracts that use up a waiting offer or order.  An event declares only the one that uses up its own,
 * so that events which match nothing cannot make every follower reserve sixteen. */
void dsdn_book_rows(const struct dsdn_state *s, uint32_t events, uint32_t *rows);

/* dsdn_book_heartbeat counts for the current window of each contract of a node that takes work. */
void dsdn_book_heartbeat(struct dsdn_context *c, const uint8_t node[32]);

/* A workload of a contract takes one of its slots (1), or leaves it (-1). */
void dsdn_contract_busy(struct dsdn_state *s, const uint8_t contract[32], int more);

/* dsdn_contract_missed fails the current window: the node let a workload become due without a word. */
void dsdn_contract_missed(struct dsdn_context *c, const uint8_t contract[32]);

/* dsdn_contract_unserved is called when the last try of a workload fails or its result lapses.  If the workload is in a contract and
 * should have had a result, the contract ends with the current hour.  Needs room for 1 deadline. */
void dsdn_contract_unserved(struct dsdn_context *c, const struct dsdn_row_workload *w);

#endif

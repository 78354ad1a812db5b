/* queries.h: manifests and the blocklist (docs/rules/blocklist.md).
 *
 * A target is a 32-byte hash or a host name.  The log holds only its entry, which is a hash of the target. */
#ifndef DSDN_ROLES_BLOCKLIST_QUERIES_H
#define DSDN_ROLES_BLOCKLIST_QUERIES_H

#include "roles/events.h"
#include "roles/tables.h"
#include "statemachine/catalogue.h"

#define DSDN_BLOCK_ENTRIES_PROPOSED 7u /* the most that fit into a proposal */
#define DSDN_MANIFEST_HASHES_MAX    64u
#define DSDN_MANIFEST_NAME_MAX      64u
#define DSDN_MANIFEST_ENDPOINT_MAX  128u

/* In ascending order of effect. */
enum dsdn_block { DSDN_BLOCK_NONE, DSDN_BLOCK_SIMULATED, DSDN_BLOCK_IN_FORCE };

void dsdn_block_entry_of_hash(const uint8_t hash[32], uint8_t entry[32]);
/* `host` is in lower case, without a port or a final dot. */
void dsdn_block_entry_of_host(struct dsdn_view host, uint8_t entry[32]);

/* dsdn_block_of returns the row of an entry, or NULL. */
const struct dsdn_row_block *dsdn_block_of(const struct dsdn_state *s, const uint8_t entry[32]);

/* dsdn_hash_blocked and dsdn_host_blocked: must gateways hide this target?  They hash nothing while the list is empty. */
bool dsdn_hash_blocked(const struct dsdn_state *s, const uint8_t hash[32]);
bool dsdn_host_blocked(const struct dsdn_state *s, struct dsdn_view host);

bool dsdn_manifest_name_valid(struct dsdn_view name);
bool dsdn_host_name_valid(struct dsdn_view host);

void dsdn_manifest_key(const uint8_t author[32], struct dsdn_view name, uint8_t key[32]);

/* dsdn_manifest_block returns the strongest block on the hashes and the endpoint of a manifest. */
enum dsdn_block dsdn_manifest_block(const struct dsdn_state *s, const struct dsdn_ev_manifest_declared *e);

#endif

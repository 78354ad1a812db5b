/* hosts.h: the hosts of a network, and what the log expects of each.  No rule depends on this.
 *
 * A host is the sequencer, a member of the committee, or a registered coordinator that is in the quorum set,
 * is a spare, or has a spare's power and is in jail or misses its reports. */
#ifndef DSDN_ROLES_DUTIES_HOSTS_H
#define DSDN_ROLES_DUTIES_HOSTS_H

#include "roles/tables.h"

#define DSDN_NEVER_JAILED UINT64_MAX

enum { DSDN_HOSTS_MAX = 64, DSDN_SUPPLY_PARTS = 100 };

enum dsdn_ability {
    DSDN_ANSWERS,
    DSDN_SIGNS_BATCHES,
    DSDN_POSTS,
    DSDN_SIGNS_ROOTS,
    DSDN_CERTIFIES,
    DSDN_SERVES_HISTORY,
    DSDN_ABILITIES
};

/* Lists the first DSDN_HOSTS_MAX, beginning with the committee.  The keys point into the state. */
uint32_t dsdn_hosts(const struct dsdn_state *s, const uint8_t *keys[DSDN_HOSTS_MAX]);

/* Whether the network relies on this host for that ability at present. */
bool dsdn_host_has_duty(const struct dsdn_state *s, const uint8_t key[32], enum dsdn_ability ability);

/* The power that a validator needs to enter the quorum set: one of DSDN_SUPPLY_PARTS. */
uint64_t dsdn_succession_least_power(const struct dsdn_state *s);

/* A registered coordinator that has that power, but no place among the active validators. */
bool dsdn_host_is_spare(const struct dsdn_state *s, const uint8_t key[32]);

/* The least time until this validator is jailed if it reports no more, or DSDN_NEVER_JAILED. */
uint64_t dsdn_time_to_jail_ms(const struct dsdn_state *s, const uint8_t key[32]);

/* It has missed the last window, and has not reported since. */
bool dsdn_misses_reports(const struct dsdn_state *s, const uint8_t key[32]);

#endif

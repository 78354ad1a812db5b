/* private.h: what the files of this folder share. */
#ifndef DSDN_SINKS_SAFETY_PRIVATE_H
#define DSDN_SINKS_SAFETY_PRIVATE_H

#include "log/timing/block_time.h"
#include "roles/governance/queries.h"
#include "sinks/safety/safety.h"

#define PARAM(name) DSDN_PARAMETER_##name

/* All parameters at one height, and what else the limits depend on. */
struct configuration {
    int64_t values[DSDN_PARAMETER_CNT];
    uint64_t protocol;
    uint64_t block_ms; /* nominal */
};

/* ---- limits.c ---- */

/* limits_check fails if `after` misses a limit by more than `before` does.  before NULL: at all. */
int limits_check(const struct configuration *before, const struct configuration *after,
                 struct dsdn_error *error);

/* limits_improved: `after` is closer to a limit that `before` misses. */
bool limits_improved(const struct configuration *before, const struct configuration *after);

/* limits_check_tariff checks the configuration with which the tariff goes live.  `s` may be NULL. */
int limits_check_tariff(const struct configuration *c, const struct dsdn_state *s, struct dsdn_error *error);

/* ---- drift.c ---- */

/* The heights that last as long as the period did at the genesis; 0: blocks have not become faster. */
uint64_t drift_meant_heights(const struct safety *check, uint32_t parameter);

/* ---- seats.c ---- */

/* seats_check fails if `after` makes an attack cheaper than any before, and too cheap.  INCOMPLETE: only a warning. */
int seats_check(const struct dsdn_state *s, const struct configuration *before, const struct configuration *after,
                struct dsdn_error *error);

/* ---- changes.c ---- */

struct change {
    uint32_t parameter;
    int64_t old_value, value;
    uint64_t height;
    uint64_t vote_ms; /* how long its vote and time lock take at least */
};

void safety_configuration(const struct safety *check, struct configuration *c);

/* changes_check judges the changes of one transaction together.  INCOMPLETE: that needs the log. */
int changes_check(const struct safety *check, const struct change *changes, uint32_t cnt,
                  struct dsdn_error *error);

uint64_t safety_time_until(const struct safety *check, uint64_t height);

/* False: the event changes no listed parameter. */
bool change_read(struct dsdn_proposed event, struct change *change);

/* ---- upgrades.c ---- */

/* Any other event than an upgrade passes.  INCOMPLETE: its notice needs the log. */
int safety_check_upgrade(const struct safety *check, struct dsdn_proposed event, bool needs_vote, struct dsdn_error *error);

#endif

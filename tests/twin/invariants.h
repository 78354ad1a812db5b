/* invariants.h: what the checks of the engine's state share. */
#ifndef DSDN_TESTS_TWIN_INVARIANTS_H
#define DSDN_TESTS_TWIN_INVARIANTS_H

#include "roles/tables.h"
#include "statemachine/clock.h"
#include "tests/twin/player.h"

#include <stdio.h>

#define EACH(s, number, row)                                                                                 \
    uint32_t row = 0;                                                                                        \
    row < (s)->tables[number].row_end; row++)                                             \
        if (dsdn_table_live(&(s)->tables[number], row)

#define BROKEN(v, ...) (snprintf((v)->broken, sizeof(v)->broken, __VA_ARGS__), false)

bool has_deadline(const struct dsdn_state *s, uint8_t clock, uint64_t due, uint16_t kind, const uint8_t *subject, uint32_t len);

/* invariants_v3 checks what holds only under protocol 3.0.0. */
bool invariants_v3(struct invariants *v, const struct dsdn_state *s, const struct dsdn_step *step);
/* protection_holds checks that neither the sequencer, nor a stranger, nor any deadline but the sweep of an absent node has
 * closed a protected replica or taken its seniority, and notes which replicas are protected now. */
bool protection_holds(struct invariants *v, const struct dsdn_state *s, const struct dsdn_step *step);
/* invariants_v4 checks what holds only under protocol 4.0.0. */
bool invariants_v4(struct invariants *v, const struct dsdn_state *s, const struct dsdn_step *step);
/* invariants_v5 checks what holds only under protocol 5.0.0. */
bool invariants_v5(struct invariants *v, const struct dsdn_state *s, const struct dsdn_step *step);
/* invariants_v6 checks the counts of rows, deposits, bars and locks. */
bool invariants_v6(struct invariants *v, const struct dsdn_state *s, const struct dsdn_step *step);
/* invariants_v7 checks founders and renewals. */
bool invariants_v7(struct invariants *v, const struct dsdn_state *s);
/* Whether this is the key of the lease that pays for the object. */
bool pays_for(const uint8_t lease[32], const struct dsdn_row_object *o);
/* The escrow and bonds in the tables that 5.0.0 brought. */
uint64_t held_by_market(const struct dsdn_state *s);
/* A number that changes with any balance, stake or withdrawal, and with the treasury. */
uint64_t digest_of_balances(const struct dsdn_state *s);

#endif

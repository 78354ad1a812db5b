/* pins.h: what the user insists on, and what has come of comparing it with the audit's own results.
 *
 * Each pin starts as not compared.  A command has status 0 only if every pin that was given agrees, so a
 * comparison that some path leaves out shows as status 6. */
#ifndef DSDN_AUDIT_VERDICT_PINS_H
#define DSDN_AUDIT_VERDICT_PINS_H

#include "products/audit/decide/trust.h"

enum pin {
    PIN_GENESIS,
    PIN_HEADER,
    PIN_WITNESS,    /* all of them: one must agree, and none may differ */
    PIN_CHECKPOINT, /* of --from, where it is only a place */
    PIN_ROOT,
    PIN_COSIGNERS, /* they count by their threshold, as do the validators */
    PIN_VALIDATORS,
    PINS
};

/* A set of pins is a mask. */
#define PIN_SET(pin)  (1u << (pin))
#define PINS_OF_CHAIN (PIN_SET(PIN_HEADER) | PIN_SET(PIN_WITNESS))

/* A state root covers the header that its last batch names, so these also say something about the chain. */
#define PINS_OF_ROOT (PIN_SET(PIN_ROOT) | PIN_SET(PIN_COSIGNERS) | PIN_SET(PIN_VALIDATORS))

enum pin_result { PIN_NOT_COMPARED, PIN_AGREES, PIN_DIFFERS };

/* What an error's message has room for, after "--trusted-header was not compared: ". */
enum { OBSTACLE_CAP = sizeof((struct dsdn_error *)0)->message - 35 };

/* Zeroed: nothing has been compared. */
struct pins {
    enum pin_result results[PINS];
    struct dsdn_error difference;       /* of the first pin that differs */
    char obstacles[PINS][OBSTACLE_CAP]; /* why a pin could not be compared; may be "" */
    uint64_t witness_time_ms;           /* of the newest header that any witness has */
    struct dsdn_origin witness_end; /* where the best witness that agrees has stopped; height 0: not below the
                                       own chain's top */
};

const char *pin_option(enum pin pin); /* with its dashes */
const char *pin_result_name(enum pin_result result);

/* Neither of these hides a difference that was found before. */
void pins_agree(struct pins *pins, enum pin pin);
void pins_differ(struct pins *pins, enum pin pin, const struct dsdn_error *how);

/* Anybody can make up a genesis, so only the user can say which network is meant.  A state root covers it. */
static inline bool pins_name_network(const struct pins *pins)
{
    return pins->results[PIN_GENESIS] == PIN_AGREES || pins->results[PIN_ROOT] == PIN_AGREES;
}

/* Fails if one of the given pins differs, or if an earlier pin has contradicted the chain and no root
 * agrees with it now.  `trust` may be NULL. */
int pins_check_differences(const struct pins *pins, uint32_t given, const struct trust *trust,
                           struct dsdn_error *error);

/* INCOMPLETE unless all the given pins agree. */
int pins_check_compared(const struct pins *pins, uint32_t given, struct dsdn_error *error);

/* Says who has contradicted the chain, and names both headers. */
enum { CONFLICT_TEXT_CAP = 256 };
const char *conflict_text(const struct conflict *conflict, char out[CONFLICT_TEXT_CAP]);

#endif

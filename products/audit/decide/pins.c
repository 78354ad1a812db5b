#include "products/audit/decide/pins.h"

#include "products/audit/decide/words.h"

#include <inttypes.h>
#include <stdio.h>

const char *pin_option(enum pin pin)
{
    static const char *const options[PINS] = {[PIN_GENESIS] = "--genesis",
                                              [PIN_HEADER] = "--trusted-header",
                                              [PIN_WITNESS] = "--witness",
                                              [PIN_CHECKPOINT] = "--from",
                                              [PIN_ROOT] = "--expect-root",
                                              [PIN_COSIGNERS] = "--cosigners",
                                              [PIN_VALIDATORS] = "--trusted-validators"};
    return options[pin];
}

const char *pin_result_name(enum pin_result result)
{
    return result == PIN_AGREES ? "agrees" : result == PIN_DIFFERS ? "differs" : "not_compared";
}

void pins_agree(struct pins *pins, enum pin pin)
{
    if (pins->results[pin] != PIN_DIFFERS) pins->results[pin] = PIN_AGREES;
}

void pins_differ(struct pins *pins, enum pin pin, const struct dsdn_error *how)
{
    pins->results[pin] = PIN_DIFFERS;
    if (!pins->difference.code) pins->difference = *how;
}

const char *conflict_text(const struct conflict *conflict, char out[CONFLICT_TEXT_CAP])
{
    (void)snprintf(out, CONFLICT_TEXT_CAP,
                   "an earlier %s contradicted the saved log, which has header %s at height %" PRIu64
                   " in place of %s",
                   pin_option(conflict->by == VOUCHER_WITNESS ? PIN_WITNESS : PIN_HEADER),
                   HEX(conflict->ours), conflict->height, HEX(conflict->theirs));
    return out;
}

static uint32_t with_result(const struct pins *pins, enum pin_result result)
{
    uint32_t set = 0;
    for (enum pin pin = 0; pin < PINS; pin++)
        if (pins->results[pin] == result) set |= PIN_SET(pin);
    return set;
}

int pins_check_differences(const struct pins *pins, uint32_t given, const struct trust *trust,
                           struct dsdn_error *error)
{
    if (with_result(pins, PIN_DIFFERS) & given) {
        *error = pins->difference;
        return error->code;
    }
    /* A header or a witness that reaches the conflict has removed it.  A lower one fits both chains. */
    if (!trust || !trust->conflict.height || (with_result(pins, PIN_AGREES) & given & PINS_OF_ROOT))
        return DSDN_OK;
    return dsdn_fail(
        error, DSDN_E_EQUIVOCATION,
        "%s; confirm the saved log with a --witness or --trusted-header that reaches that height, or use an empty --state",
        conflict_text(&trust->conflict, (char[CONFLICT_TEXT_CAP]){0}));
}

int pins_check_compared(const struct pins *pins, uint32_t given, struct dsdn_error *error)
{
    const uint32_t open = given & ~with_result(pins, PIN_AGREES);
    if (!open) return DSDN_OK;
    const enum pin pin = (enum pin)__builtin_ctz(open);
    const char *obstacle =
        *pins->obstacles[pin] ? pins->obstacles[pin]
        : PIN_SET(pin) & PINS_OF_CHAIN
            ? "the source proves no Celestia header to compare it with; `record` makes a copy with proofs"
            : "the audit did not get as far";
    return dsdn_fail(error, DSDN_E_INCOMPLETE, "%s was not compared: %s", pin_option(pin), obstacle);
}

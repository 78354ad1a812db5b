#include "products/audit/plan/ignored.h"

#include "products/audit/decide/pins.h"
#include "products/audit/decide/verdict.h"
#include "products/audit/plan/plan.h"

int refuse_source_options(const struct audit_options *o, uint32_t compared, struct dsdn_error *error)
{
    const bool trusts_node = o->trusted_header && !(pins_given(o) & PIN_SET(PIN_HEADER));
    const char *option = o->from            ? "--from"
                         : o->at            ? "--at"
                         : trusts_node      ? "--trusted-header"
                         : o->trusted_state ? "--trusted-state"
                         : o->mirror.cnt    ? "--mirror"
                         : o->timeout       ? "--timeout"
                                            : NULL;
    const int rc = refuse_other_pins(o, compared, error);
    return rc || !option ? rc : refuse_ignored(option, "this command", error);
}

int refuse_other_pins(const struct audit_options *o, uint32_t compared, struct dsdn_error *error)
{
    const uint32_t others = pins_given(o) & ~compared;
    if (!others) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_INCOMPLETE,
                     "%s was not compared: this command reads nothing to compare it with; leave it out",
                     pin_option((enum pin)__builtin_ctz(others)));
}

int require_root(const uint8_t expected[32], const uint8_t root[32], struct dsdn_error *error)
{
    if (dsdn_equal32(expected, root)) return DSDN_OK;
    verdict_wrong_root(root, 0, true, error);
    return DSDN_E_ROOT;
}

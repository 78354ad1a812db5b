#include "audit/tell/trust_json.h"

static void put_pins(struct dsdn_text *t, const struct run *run)
{
    dsdn_text_key(t, "pins");
    dsdn_text_open(t, '[');
    for (enum pin pin = 0; pin < PINS; pin++) {
        const bool is_implied = run->hooks.implied_pins & PIN_SET(pin);
        if (!(run->pins & PIN_SET(pin)) || (is_implied && run->verdict.pins.results[pin] != PIN_DIFFERS))
            continue;
        dsdn_text_open(t, '{');
        dsdn_text_member_string(t, "option", pin_option(pin));
        dsdn_text_member_string(t, "result", pin_result_name(run->verdict.pins.results[pin]));
        dsdn_text_close(t, '}');
    }
    dsdn_text_close(t, ']');
}

static void put_taken_on_trust(struct dsdn_text *t, const struct run *run)
{
    const struct base base = run_base(run);
    dsdn_text_key(t, "taken_on_trust");
    dsdn_text_open(t, '[');
    if (base.next) {
        dsdn_text_open(t, '{');
        dsdn_text_member_string(t, "kind", base.kind == BASE_CHECKPOINT ? "checkpoint" : "trusted_state");
        dsdn_text_member_u64(t, "seq", base.next - 1);
        if (!dsdn_zero32(base.root)) dsdn_text_member_hex(t, "root", base.root, 32);
        dsdn_text_close(t, '}');
    }
    dsdn_text_close(t, ']');
}

void trust_members(struct dsdn_text *t, const struct run *run)
{
    const struct da_facts *da = run->input.da;
    put_pins(t, run);
    put_taken_on_trust(t, run);
    if (da && da->complete != DSDN_HEIGHT_NONE && da->trust.exact_from > da->start)
        dsdn_text_member_u64(t, "exact_from_height", da->trust.exact_from);
}

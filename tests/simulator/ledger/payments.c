/* payments.c: the ledger's rules.  They refuse no repetition, and only count it. */
#define DSDN_CATALOGUE        payments
#define DSDN_CATALOGUE_EVENTS "tests/simulator/ledger/events.def"
#define DSDN_CATALOGUE_TABLES "tests/simulator/ledger/tables.def"
#include "statemachine/declare_catalogue.h"

#include "statemachine/catalogue_name.h"
#include "statemachine/rules.h"
#include "tests/simulator/ledger/payments.h"
#include "tests/simulator/platform/simulator.h"
#include "views/catalogues.h"

static dsdn_outcome payments_reduce_paid(struct dsdn_context *c, const struct payments_ev_paid *e)
{
    uint8_t key[payments_KEY_LEN_payment];
    dsdn_store32_be(key, e->payment);
    uint32_t row = payments_payment_find(c->state, key);
    if (row == DSDN_NO_ROW) row = payments_payment_insert(c->state, key);
    payments_payment_edit(c->state, row)->times++;
    return DSDN_OUTCOME_OK;
}

static const struct dsdn_code_name no_codes[1];
static const struct dsdn_deadline_kind no_deadlines[1];
static const struct dsdn_rules rules = {.role = DSDN_RULES_GIVEN, .identity = {1}};

DSDN_DEFINE_CATALOGUE(.version = DSDN_RULES(1), .codes = no_codes, .deadlines = no_deadlines, .rules = &rules,
                      .loaded = true);

const struct dsdn_catalogue *payments_register(void)
{
    const struct catalogue_entry entry = {.catalogue = &payments_catalogue, .profile = DSDN_CATALOGUE_PREFIX};
    SIM_CHECK(catalogue_add(&entry), "too many catalogues");
    return &payments_catalogue;
}

uint64_t payments_times(const struct dsdn_state *s, uint32_t payment)
{
    uint8_t key[payments_KEY_LEN_payment];
    dsdn_store32_be(key, payment);
    const uint32_t row = payments_payment_find(s, key);
    return row == DSDN_NO_ROW ? 0 : payments_payment_at(s, row)->times;
}

/* built_in.c: the events, tables and reducers that every ledger has, native or WebAssembly. */
#include "statemachine/rules.h"

#include "statemachine/consent.h"
#include "statemachine/references.h"

#define DSDN_EVENTS_DEFINE
#define DSDN_TABLES_DEFINE
#include "statemachine/rules/built_in.h"

static dsdn_outcome
dsdn_built_in_reduce_checkpoint_declared(struct dsdn_context *c,
                                         const struct dsdn_built_in_ev_checkpoint_declared *e)
{
    return dsdn_ledger_declare_root(c->state, e->sequence, e->root);
}

static dsdn_outcome dsdn_built_in_reduce_rules_adopted(struct dsdn_context *c,
                                                       const struct dsdn_built_in_ev_rules_adopted *e)
{
    if (c->state->tables[dsdn_built_in_TABLE_dsdn_rules].live_cnt) return DSDN_OUTCOME_CONFLICT;
    return dsdn_ledger_adopt(c->state, e->rules);
}

static struct dsdn_proposal proposal_of(uint16_t rules, const uint8_t identity[32])
{
    struct dsdn_proposal proposal = {.rules = rules};
    memcpy(proposal.hash, identity, 32);
    return proposal;
}

/* The module and its consent were checked when the batch was judged. */
static dsdn_outcome
dsdn_built_in_reduce_dsdn_rules_published(struct dsdn_context *c,
                                          const struct dsdn_built_in_ev_dsdn_rules_published *e)
{
    const struct dsdn_rules_record record = {e->rules, e->identity, (uint32_t)e->module.len, e->module.bytes};
    const struct dsdn_proposal proposal = proposal_of(e->rules, e->identity);
    const dsdn_outcome outcome = dsdn_ledger_adopt(c->state, e->rules);
    if (outcome) return outcome;
    dsdn_consent_note(c, &proposal);
    dsdn_rules_put(c->state, &record);
    return DSDN_OUTCOME_OK;
}

static dsdn_outcome
dsdn_built_in_reduce_dsdn_sequencer_changed(struct dsdn_context *c,
                                            const struct dsdn_built_in_ev_dsdn_sequencer_changed *e)
{
    if (dsdn_equal32(e->key, dsdn_head(c->state)->next_authority)) return DSDN_OUTCOME_NO_EFFECT;
    if (dsdn_equal32(e->key, dsdn_head(c->state)->authority) || dsdn_is_approver(c->state, e->key))
        return DSDN_OUTCOME_CONFLICT;
    struct dsdn_sys_row_head *head = dsdn_sys_head_edit(c->state, 0);
    memcpy(head->next_authority, e->key, 32);
    head->next_epoch = dsdn_zero32(e->key) ? 0 : head->authority_epoch + 1;
    head->next_from = 0;
    return DSDN_OUTCOME_OK;
}

/* The engine acts on this marker. */
static dsdn_outcome dsdn_built_in_reduce_dsdn_atomic(struct dsdn_context *c,
                                                     const struct dsdn_built_in_ev_dsdn_atomic *e)
{
    (void)c, (void)e;
    return DSDN_OUTCOME_OK;
}

static dsdn_outcome
dsdn_built_in_reduce_dsdn_strict_announced(struct dsdn_context *c,
                                           const struct dsdn_built_in_ev_dsdn_strict_announced *e)
{
    (void)c, (void)e;
    return DSDN_OUTCOME_OK;
}

/* The engine acts on this one too. */
static dsdn_outcome
dsdn_built_in_reduce_dsdn_reference_given(struct dsdn_context *,
                                          const struct dsdn_built_in_ev_dsdn_reference_given *)
{
    return DSDN_OUTCOME_OK;
}

static dsdn_outcome
dsdn_built_in_reduce_dsdn_references_adopted(struct dsdn_context *c,
                                             const struct dsdn_built_in_ev_dsdn_references_adopted *)
{
    if (dsdn_references_remembered(c->state)) return DSDN_OUTCOME_NO_EFFECT;
    dsdn_references_adopt(c->state);
    return DSDN_OUTCOME_OK;
}

static dsdn_outcome
dsdn_built_in_reduce_dsdn_rules_approved(struct dsdn_context *c,
                                         const struct dsdn_built_in_ev_dsdn_rules_approved *e)
{
    const struct dsdn_proposal proposal = proposal_of(e->rules, e->identity);
    return dsdn_consent_approve(c, &proposal, e->waives, e->signed_ms);
}

static struct dsdn_approvers approvers_of(const struct dsdn_list *keys, uint8_t threshold, uint32_t notice_s)
{
    struct dsdn_approvers a = {.cnt = keys->count, .threshold = threshold, .notice_s = notice_s};
    if (keys->count) memcpy(a.keys, keys->items, 32 * (size_t)keys->count);
    return a;
}

static dsdn_outcome
dsdn_built_in_reduce_dsdn_approvers_proposed(struct dsdn_context *c,
                                             const struct dsdn_built_in_ev_dsdn_approvers_proposed *e)
{
    const struct dsdn_approvers next = approvers_of(&e->keys, e->threshold, e->notice_s);
    return dsdn_consent_propose(c, &next, e->waives, e->signed_ms);
}

static dsdn_outcome
dsdn_built_in_reduce_dsdn_approval_withdrawn(struct dsdn_context *c,
                                             const struct dsdn_built_in_ev_dsdn_approval_withdrawn *e)
{
    return dsdn_consent_withdraw(c, e->signed_ms);
}

static dsdn_outcome
dsdn_built_in_reduce_dsdn_approvers_adopted(struct dsdn_context *c,
                                            const struct dsdn_built_in_ev_dsdn_approvers_adopted *e)
{
    const struct dsdn_approvers first = approvers_of(&e->keys, e->threshold, e->notice_s);
    return dsdn_consent_adopt(c, &first);
}

enum {
    dsdn_built_in_TABLE_dsdn_reference = dsdn_sys_TABLE_dsdn_reference,
    dsdn_built_in_TABLE_attestation = dsdn_sys_TABLE_attestation,
    dsdn_built_in_TABLE_upgrade = dsdn_sys_TABLE_upgrade
};
#define DSDN_TABLE_NUMBER(name) dsdn_built_in_TABLE_##name
#include "statemachine/declare_reducers.h"

_Static_assert(sizeof dsdn_built_in_reducers / sizeof *dsdn_built_in_reducers == DSDN_LEDGER_EVENTS,
               "ledger.h counts the events");
_Static_assert(dsdn_built_in_TABLE_END == DSDN_LEDGER_TABLES, "ledger.h counts the tables");

static const struct dsdn_code_name no_codes[1];
static const struct dsdn_deadline_kind no_deadlines[1];

const struct dsdn_catalogue dsdn_ledger_catalogue = {.name = "ledger",
                                                     .events = &dsdn_built_in_event_table,
                                                     .reducers = dsdn_built_in_reducers,
                                                     .tables = dsdn_built_in_tables,
                                                     .table_cnt = DSDN_LEDGER_TABLES - DSDN_SYSTEM_TABLES,
                                                     .codes = no_codes,
                                                     .deadlines = no_deadlines,
                                                     .version = DSDN_RULES(0),
                                                     .loaded = true};

dsdn_outcome dsdn_ledger_reduce(struct dsdn_context *c)
{
    int event = dsdn_event_find(&dsdn_built_in_event_table, c->event->type);
    return dsdn_built_in_reducers[event].apply(c, c->payload, c->payload_len, c->event_version);
}

/* change_rules.c: which code runs a ledger's batch, and on which tables (statemachine/rules.h).
 *
 * Between batches, e->catalogue has the rules of the head's version, and e->schema extends it.  Neither
 * validity nor results depend on e->schema: what it has beyond the rules is empty.  Tables change before the
 * first batch of new rules, at the point where applying it may still fail. */
#include "statemachine/engine/engine_internal.h"

#include "statemachine/engine/prepare_parts.h"
#include "statemachine/rules.h"
#include "statemachine/consent.h"
#include "statemachine/state/reshape.h"

static bool is_trial(const struct dsdn_engine *e)
{
    return e->given->rules && e->given->rules->role == DSDN_RULES_TRIAL;
}

static bool is_webassembly(const struct dsdn_catalogue *c)
{
    return c->rules && c->rules->module.len;
}

/* ---- choosing ---- */

static int check_label(const struct dsdn_engine *e, const struct dsdn_rules_record *record,
                       const struct dsdn_catalogue *c, struct dsdn_error *error)
{
    if (dsdn_equal32(c->rules->identity, record->identity) && c->version == DSDN_RULES(record->number) &&
        strcmp(c->name, e->given->name) == 0)
        return DSDN_OK;
    return dsdn_fail(error, DSDN_E_CATALOGUE,
                     "the module for rules %u of %s has another hash, name or number", record->number,
                     e->given->name);
}

static int load_recorded(const struct dsdn_engine *e, const struct dsdn_state *records,
                         const struct dsdn_rules_record *record, const struct dsdn_catalogue **c,
                         struct dsdn_error *error)
{
    int rc = DSDN_OK;
    *c = e->catalogue;
    if (!is_webassembly(*c) || !dsdn_equal32((*c)->rules->identity, record->identity))
        rc = dsdn_rules_load(records, record, c, error);
    return rc ? rc : check_label(e, record, *c, error);
}

int dsdn_rules_choose(const struct dsdn_engine *e, const struct dsdn_state *records, uint64_t version,
                      const struct dsdn_catalogue **c, struct dsdn_error *error)
{
    const struct dsdn_rules *given = e->given->rules;
    struct dsdn_rules_record record;
    bool recorded = dsdn_rules_find(records, DSDN_RULES_NUMBER(version), &record);
    *c = given && given->past ? given->past : e->given;
    if (is_trial(e) && version > (*c)->version) *c = e->given; /* a story with two modules */
    if (recorded && !record.number) *c = &dsdn_ledger_catalogue;
    if (!recorded || !record.size || is_trial(e)) return dsdn_catalogue_version(*c, version, error);
    if (!given || !given->fixed || version <= e->given->version)
        return load_recorded(e, records, &record, c, error);
    if (given->role == DSDN_RULES_GIVEN) return dsdn_catalogue_version(e->given, version, error);
    return dsdn_fail(
        error, DSDN_E_UPGRADE_REQUIRED,
        "the ledger moves to rules %u, which were not known when the source was opened; run the command again, and not on a pipe",
        record.number);
}

/* ---- adopting ---- */

static int reshape(struct dsdn_engine *e, const struct dsdn_catalogue *schema, struct dsdn_error *error)
{
    const struct dsdn_table_desc *descs[DSDN_STATE_TABLES_MAX];
    if (schema->tables != e->schema->tables) {
        int rc = dsdn_state_reshape(&e->state, descs, dsdn_catalogue_tables(schema, descs), error);
        if (rc) return rc;
    }
    e->schema = schema;
    e->table_cnt = dsdn_catalogue_tables(schema, e->descs);
    return DSDN_OK;
}

/* Native code has the size of its rows compiled in, so it runs on no other tables. */
static int fit_tables(struct dsdn_engine *e, const struct dsdn_catalogue *c, struct dsdn_error *error)
{
    struct dsdn_error why = DSDN_ERROR_INIT;
    if (!is_webassembly(c) || c->tables == e->schema->tables) return DSDN_OK;
    if (is_webassembly(e->schema) && e->schema->version > c->version &&
        !dsdn_rules_extend(c, e->schema, &why))
        return DSDN_OK;
    if (!why.code && e->given->rules && e->given->rules->fixed)
        dsdn_fail(&why, DSDN_E_CATALOGUE, "the ledger has recorded another module");
    if (!why.code && !dsdn_rules_extend(e->schema, c, &why)) return reshape(e, c, error);
    return dsdn_fail(error, DSDN_E_UPGRADE_REQUIRED,
                     "this reader's module for rules %u does not fit the ledger's rules %u: %.250s",
                     DSDN_RULES_NUMBER(e->schema->version), DSDN_RULES_NUMBER(c->version), why.message);
}

int dsdn_rules_adopt(struct dsdn_engine *e, const struct dsdn_state *records, uint64_t version,
                     struct dsdn_error *error)
{
    const struct dsdn_catalogue *c = NULL;
    int rc = dsdn_rules_choose(e, records, version, &c, error);
    if (rc || c == e->catalogue) return rc;
    rc = fit_tables(e, c, error);
    if (rc) return rc;
    e->catalogue = c;
    e->gate_level = -1;
    e->deadline_insert_cnt = 0;
    dsdn_deadlines_list_inserts(e);
    return DSDN_OK;
}

int dsdn_rules_begin(struct dsdn_engine *e, struct dsdn_ev_genesis_declared *genesis,
                     struct dsdn_buffer *profile, bool *remembers, struct dsdn_error *error)
{
    struct dsdn_rules_record record;
    struct dsdn_approvers approvers;
    int rc = dsdn_rules_of_genesis(genesis, &record, error);
    if (!rc && record.identity) {
        rc = dsdn_approvers_of_genesis(genesis, &approvers, &genesis->profile, error);
        if (!rc) rc = dsdn_rules_of_genesis(genesis, &record, error); /* the two must not overlap */
        if (!rc && !record.identity)
            rc = dsdn_fail(error, DSDN_E_CATALOGUE, "the rules in the profile of the genesis are cut short");
        for (uint32_t t = DSDN_SYSTEM_TABLES; !rc && t < DSDN_LEDGER_TABLES; t++)
            rc = dsdn_table_reserve(&e->state.tables[t], 1 + DSDN_RULES_PIECES(record.size) + approvers.cnt,
                                    error);
        if (!rc) rc = dsdn_rules_plain_profile(genesis->profile, profile, error);
        if (!rc) dsdn_rules_put(&e->state, &record);
        if (!rc && approvers.cnt) dsdn_consent_begin(&e->state, &approvers);
        genesis->profile = (struct dsdn_view){profile->bytes, profile->len};
        *remembers = genesis->version_patch & DSDN_GENESIS_REFERENCES;
        genesis->version_patch = 0;
    }
    if (rc) return rc;
    /* Without a record, rules that are too new stop the first batch. */
    if (!record.identity && dsdn_genesis_version(genesis) > e->given->version) return DSDN_OK;
    return dsdn_rules_adopt(e, &e->state, dsdn_genesis_version(genesis), error);
}

/* ---- judging ---- */

/* Keeps a lack of memory or of an interpreter apart from a verdict. */
static int refusal_as(int code, int rc, struct dsdn_error *error)
{
    if (rc != DSDN_E_CATALOGUE && rc != DSDN_E_MALFORMED) return rc;
    if (error) error->code = code;
    return code;
}

int dsdn_rules_bind(const struct dsdn_engine *e, struct dsdn_prepared *p, uint64_t version,
                    const struct dsdn_catalogue **c, struct dsdn_error *error)
{
    struct dsdn_rules_record record;
    int rc = dsdn_rules_choose(e, &e->state, version, c, error);
    if (!rc && e->given->version == version &&
        dsdn_rules_find(&e->state, DSDN_RULES_NUMBER(version), &record))
        rc = dsdn_rules_match(e->given, &record, error);
    if (rc) return refusal_as(DSDN_E_UPGRADE_REQUIRED, rc, error);
    return dsdn_prepare_again(p, *c, e->state.seed, error);
}

int dsdn_rules_check_next(const struct dsdn_engine *e, uint64_t version, const struct dsdn_rules_record *next,
                          struct dsdn_error *error)
{
    struct dsdn_rules_record now = {0};
    const struct dsdn_catalogue *older = NULL;
    const struct dsdn_catalogue *newer = NULL;
    bool awaits_first = dsdn_rules_find(&e->state, DSDN_RULES_NUMBER(version), &now) && !now.number;
    if (DSDN_RULES(next->number) <= version)
        return dsdn_fail(error, DSDN_E_CATALOGUE, "new rules need a number above %u",
                         DSDN_RULES_NUMBER(version));
    if (awaits_first && !(next->size && dsdn_equal32(now.identity, next->identity)))
        return dsdn_fail(error, DSDN_E_CATALOGUE, "the first module must be the one that the genesis names");
    if (now.size && !next->size)
        return dsdn_fail(error, DSDN_E_CATALOGUE,
                         "a ledger with WebAssembly rules cannot move to a native module");
    if (!next->size) return DSDN_OK;
    int rc = dsdn_rules_open((struct dsdn_view){next->module, next->size}, &newer, error);
    if (!rc) rc = check_label(e, next, newer, error);
    if (rc || !now.size) return rc;
    rc = load_recorded(e, &e->state, &now, &older, error);
    return rc ? rc : dsdn_rules_extend(older, newer, error);
}

/* A part of a batch does not show the state before the whole, by which consent is judged. */
static int check_consent(const struct dsdn_engine *e, const struct dsdn_prepared *p,
                         const struct dsdn_rules_record *next, struct dsdn_error *error)
{
    struct dsdn_speakers speakers = {0};
    struct dsdn_proposal proposal = {.rules = next->number};
    if (!dsdn_approver_set_cnt(&e->state)) return DSDN_OK;
    if (!next->identity)
        return dsdn_fail(error, DSDN_E_CATALOGUE, "a ledger with approvers must publish its new rules");
    if (e->paused) return dsdn_fail(error, DSDN_E_CATALOGUE, "an open batch cannot publish rules");
    memcpy(proposal.hash, next->identity, 32);
    for (uint32_t i = 0; i < p->bundle_cnt; i++)
        dsdn_speakers_note(&speakers, &e->state, &p->bundles[i].bundle);
    const struct dsdn_consent consent = dsdn_consent_to(&e->state, &proposal, &speakers);
    if (consent.stage == DSDN_CONSENT_IN_NOTICE)
        return dsdn_fail(error, DSDN_E_CATALOGUE, "rules %u are approved, but their notice has not ended",
                         next->number);
    if (dsdn_consent_suffices(&consent)) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_CATALOGUE,
                     "rules %u are not approved: they have %u of the %u approvals that they need",
                     next->number, consent.approval_cnt, consent.threshold);
}

/* So in a valid batch, the sequencer's RulesPublished always takes effect. */
int dsdn_rules_judge(const struct dsdn_engine *e, const struct dsdn_prepared *p, uint64_t version,
                     struct dsdn_error *error)
{
    struct dsdn_rules_record next = {0};
    uint32_t changes = 0;
    bool adopts_approvers = false;
    if (!p->bundle_cnt) return DSDN_OK;
    for (const struct dsdn_prepared_bundle *b = p->bundles; b < p->bundles + p->bundle_cnt; b++)
        for (uint32_t i = 0; b->bundle.kind == DSDN_BUNDLE_AUTHORITY && i < b->op_cnt; i++) {
            const struct dsdn_op *op = &p->ops[b->first_op + i];
            uint16_t type = p->catalogue->events->events[op->event].type;
            changes += type == DSDN_TYPE_RULES_PUBLISHED || type == DSDN_TYPE_RULES_ADOPTED;
            adopts_approvers |= type == DSDN_TYPE_APPROVERS_ADOPTED;
            if (type == DSDN_TYPE_RULES_PUBLISHED)
                (void)dsdn_rules_decode((struct dsdn_view){op->payload, op->len}, &next);
        }
    if (!changes) return DSDN_OK;
    int rc = adopts_approvers
                 ? dsdn_fail(error, DSDN_E_CATALOGUE, "a batch that adopts approvers cannot change the rules")
                 : check_consent(e, p, &next, error);
    if (!rc && next.identity)
        rc = changes > 1 ? dsdn_fail(error, DSDN_E_CATALOGUE, "a batch can change the rules only once")
                         : dsdn_rules_check_next(e, version, &next, error);
    if (rc) dsdn_error_in(error, p->batch.header.sequence);
    return refusal_as(DSDN_E_TYPE_DISABLED, rc, error);
}

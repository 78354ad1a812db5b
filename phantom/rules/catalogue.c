/* catalogue.c: the catalogue `phantom`: descriptors, genesis, and the dispatch of the stateless check. */
#include "statemachine/catalogue.h"
#include "statemachine/system.h"

/* Only this catalogue's descriptors are defined here, not those of the system tables above. */
#define DSDN_EVENTS_DEFINE
#define DSDN_TABLES_DEFINE
#include "phantom/rules/catalogue.h"
#undef DSDN_EVENTS_DEFINE
#undef DSDN_TABLES_DEFINE

#include "phantom/rules/ledger/mint.h"
#include "phantom/rules/ledger/spend.h"
#include "phantom/rules/shards/shard.h"

/* One set of names for the system's tables and Phantom's, for INSERTS and TOUCH lines. */
enum {
#define DSDN_TABLES_DEF                     "statemachine/system.def"
#define TABLE(id, name, role, role_id, doc) TABLE_NUMBER_##name = dsdn_sys_TABLE_##name,
#include "statemachine/each_table.h"
#undef DSDN_TABLES_DEF
#define DSDN_TABLES_DEF                     "phantom/rules/tables.def"
#define TABLE(id, name, role, role_id, doc) TABLE_NUMBER_##name = phantom_TABLE_##name,
#include "statemachine/each_table.h"
#undef DSDN_TABLES_DEF
};
#define DSDN_TABLE_NUMBER(name) TABLE_NUMBER_##name

#define DSDN_EVENTS_DEF    "phantom/rules/events.def"
#define DSDN_EVENTS_PREFIX phantom
#include "statemachine/declare_reducers.h"

static const struct dsdn_code_name codes[] = {
#define CODE(number, name, doc) {(number), #name, doc},
#include "phantom/rules/codes.def"
#undef CODE
    {0, NULL, NULL},
};

/* No table has more rows at genesis than a committee has seats. */
static void genesis_rows(const struct dsdn_ev_genesis_declared *genesis, uint32_t *rows)
{
    (void)genesis;
    for (uint32_t table = DSDN_SYSTEM_TABLES; table < phantom_TABLE_END; table++) rows[table] += PHANTOM_SEATS_MAX;
}

static int apply_genesis(struct dsdn_context *c, const struct dsdn_ev_genesis_declared *genesis, struct dsdn_error *error)
{
    static const uint8_t only_row[1];
    struct phantom_row_profile profile;
    int rc = phantom_profile_decode(genesis, &profile, error);
    if (rc) return rc;
    *phantom_profile_edit(c->state, phantom_profile_insert(c->state, only_row)) = profile;
    phantom_ledger_insert(c->state, only_row);
    if (phantom_is_hub(c->state)) phantom_mint_genesis(c);
    phantom_shards_genesis(c);
    return DSDN_OK;
}

/* Room for the events that are examined here. */
union event {
    struct phantom_ev_utxo_tx_submitted tx;
    struct phantom_ev_mint_submitted mint;
    _Alignas(16) uint8_t any[DSDN_EVENT_STRUCT_MAX];
};

static int decode(uint16_t type, uint8_t version, const uint8_t *payload, uint32_t len, union event *e, struct dsdn_error *error)
{
    int index = dsdn_event_find(&phantom_event_table, type);
    if (index < 0 || version < 1 || version > phantom_event_table.events[index].version)
        return dsdn_fail(error, DSDN_E_MALFORMED, "Phantom has no event of type 0x%04X and version %u", type, version);
    return dsdn_event_decode(&phantom_event_table.events[index], version, payload, len, e, error) ? DSDN_E_MALFORMED : DSDN_OK;
}

int phantom_check(const uint8_t genesis[32], uint16_t type, uint8_t version, const uint8_t *payload, uint32_t len,
                  struct dsdn_error *error)
{
    union event e;
    int rc = decode(type, version, payload, len, &e, error);
    if (rc) return rc;
    switch (type) {
    case PHANTOM_TYPE_utxo_tx_submitted: return phantom_spend_check(&PHANTOM_SPEND(type, &e.tx, payload, len), genesis, error);
    case PHANTOM_TYPE_mint_submitted: return phantom_mint_check(&e.mint, genesis, error);
    default: return DSDN_OK;
    }
}

dsdn_outcome phantom_preview(const struct dsdn_state *s, uint16_t type, const uint8_t *payload, uint32_t len)
{
    union event e;
    struct phantom_spend_plan plan;
    if (phantom_event_derived(type)) return DSDN_OUTCOME_NOT_AUTHORISED;
    if (decode(type, 1, payload, len, &e, NULL)) return PHANTOM_REFUSE(BAD_FORM);
    switch (type) {
    case PHANTOM_TYPE_utxo_tx_submitted:
        return phantom_spend_judge(s, phantom_ledger(s)->index, &PHANTOM_SPEND(type, &e.tx, payload, len), 0, false, &plan);
    case PHANTOM_TYPE_mint_submitted: return phantom_mint_judge(s, &e.mint);
    default: return DSDN_OUTCOME_OK;
    }
}

const char *phantom_outcome_text(dsdn_outcome outcome)
{
    if (outcome == DSDN_OUTCOME_CONFLICT) return "what it spends or follows does not exist, or another event was first";
    for (const struct dsdn_code_name *code = codes; code->name; code++)
        if (outcome == DSDN_PRECONDITION(code->code)) return code->doc;
    return dsdn_outcome_doc(DSDN_OUTCOME_NUMBER(outcome));
}

int phantom_event_encode(uint16_t type, const void *event, uint8_t *out, size_t cap, uint32_t *len, struct dsdn_error *error)
{
    int index = dsdn_event_find(&phantom_event_table, type);
    if (index < 0) return dsdn_fail(error, DSDN_E_USAGE, "Phantom has no event of type 0x%04X", type);
    return dsdn_event_encode(&phantom_event_table.events[index], 1, event, out, cap, len, error);
}

const struct dsdn_catalogue phantom_catalogue = {
    .name = "phantom",
    .events = &phantom_event_table,
    .reducers = phantom_reducers,
    .tables = phantom_tables,
    .table_cnt = phantom_TABLE_END - DSDN_SYSTEM_TABLES,
    .codes = codes,
    .version = DSDN_PROTOCOL(2, 0, 0),
    .genesis = apply_genesis,
    .genesis_rows = genesis_rows,
    .certified = true,
    .check = phantom_check,
};

/* catalogue.c: the catalogue `phantom`: descriptors, genesis, and the dispatch of the stateless check. */
#include "statemachine/catalogue.h"
#include "statemachine/system.h"

/* Only this catalogue's descriptors are defined here, not those of the system tables above. */
#define DSDN_EVENTS_DEFINE
#define DSDN_TABLES_DEFINE
#include "products/phantom/rules/catalogue.h"
#undef DSDN_EVENTS_DEFINE
#undef DSDN_TABLES_DEFINE

#include "products/phantom/rules/ledger/mint.h"
#include "products/phantom/rules/ledger/spend.h"
#include "products/phantom/rules/seats/hooks.h"
#include "products/phantom/rules/shards/link.h"
#include "products/phantom/rules/shards/route.h"
#include "products/phantom/rules/shards/shard.h"

/* One set of names for the system's tables and Phantom's, for INSERTS and TOUCH lines. */
enum {
#define DSDN_TABLES_DEF                     "statemachine/system.def"
#define TABLE(id, name, role, role_id, doc) TABLE_NUMBER_##name = dsdn_sys_TABLE_##name,
#include "statemachine/each_table.h"
#undef DSDN_TABLES_DEF
#define DSDN_TABLES_DEF                     "products/phantom/rules/tables.def"
#define TABLE(id, name, role, role_id, doc) TABLE_NUMBER_##name = phantom_TABLE_##name,
#include "statemachine/each_table.h"
#undef DSDN_TABLES_DEF
};
#define DSDN_TABLE_NUMBER(name) TABLE_NUMBER_##name

#define DSDN_EVENTS_DEF    "products/phantom/rules/events.def"
#define DSDN_EVENTS_PREFIX phantom
#include "statemachine/declare_reducers.h"

static const struct dsdn_code_name codes[] = {
#define CODE(number, name, doc) {(number), #name, doc},
#include "products/phantom/rules/codes.def"
#undef CODE
    {0, NULL, NULL},
};

static void genesis_rows(const struct dsdn_ev_genesis_declared *genesis, uint32_t *rows)
{
    (void)genesis;
    rows[phantom_TABLE_profile] = rows[phantom_TABLE_ledger] = rows[phantom_TABLE_mint] = 1;
    rows[phantom_TABLE_shard] = rows[phantom_TABLE_linking] = 1;
    phantom_seats_genesis_rows(rows);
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
    phantom_seats_genesis(c);
    return DSDN_OK;
}

/* Room for the events that are examined here. */
union event {
    struct phantom_ev_utxo_tx_submitted tx;
    struct phantom_ev_mint_submitted mint;
    struct phantom_ev_link_signed signature;
    struct phantom_ev_shard_linked shard_link;
    struct phantom_ev_hub_linked hub_link;
    struct phantom_ev_hub_committee_announced announcement;
    struct phantom_ev_outputs_imported import;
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
    case PHANTOM_TYPE_link_signed: return phantom_link_signed_check(&e.signature, genesis, error);
    case PHANTOM_TYPE_shard_linked: return phantom_shard_linked_check(&e.shard_link, payload, error);
    case PHANTOM_TYPE_hub_linked: return phantom_hub_linked_check(&e.hub_link, payload, error);
    case PHANTOM_TYPE_hub_committee_announced: return phantom_announcement_check(&e.announcement, error);
    default: return phantom_seats_event(type) ? phantom_seats_check(genesis, type, payload, len, error) : DSDN_OK;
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
    case PHANTOM_TYPE_link_signed: return phantom_link_signed_judge(s, &e.signature);
    case PHANTOM_TYPE_shard_linked: return phantom_shard_linked_judge(s, &e.shard_link);
    case PHANTOM_TYPE_hub_linked: return phantom_hub_linked_judge(s, &e.hub_link);
    case PHANTOM_TYPE_hub_committee_announced: return phantom_announcement_judge(s, &e.announcement);
    case PHANTOM_TYPE_outputs_imported: return phantom_import_judge(s, &e.import);
    default: return phantom_seats_preview(s, type, payload, len);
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
    .deadlines = phantom_seats_deadlines,
    .codes = codes,
    .version = DSDN_PROTOCOL(2, 0, 0),
    .genesis = apply_genesis,
    .genesis_rows = genesis_rows,
    .certified = true,
    .check = phantom_check,
};

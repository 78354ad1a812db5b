#include "roles/dsdn.h"

#include "roles/invariants.h"
#include "roles/attestation/effects.h"
#include "roles/book/effects.h"
#include "roles/chain/effects.h"
#include "roles/chain/evidence.h"
#include "roles/chain/ledger.h"
#include "roles/chain/queries.h"
#include "roles/duty/effects.h"
#include "roles/gas/effects.h"
#include "roles/protocol.h"
#include "roles/receipts/effects.h"
#include "roles/reducers.h"
#include "roles/rent/effects.h"
#include "roles/storage/deposit.h"
#include "roles/storage/effects.h"
#include "roles/storage/hints.h"
#include "roles/system/author.h"
#include "roles/system/notice.h"
#include "roles/work/effects.h"

/* Numbers of all tables by bare name, for the TOUCH and INSERTS lines: a name in both lists would not
 * compile. */
enum {
#define DSDN_TABLES_DEF                     "statemachine/system.def"
#define TABLE(id, name, role, role_id, doc) TABLE_NUMBER_##name = dsdn_sys_TABLE_##name,
#include "statemachine/each_table.h"
#undef DSDN_TABLES_DEF
#define DSDN_TABLES_DEF                     "roles/tables.def"
#define TABLE(id, name, role, role_id, doc) TABLE_NUMBER_##name = dsdn_TABLE_##name,
#include "statemachine/each_table.h"
#undef DSDN_TABLES_DEF
};
#define DSDN_TABLE_NUMBER(name) TABLE_NUMBER_##name

#define DSDN_EVENTS_DEF    "roles/events.def"
#define DSDN_EVENTS_PREFIX dsdn
#include "statemachine/declare_reducers.h"

/* Apart from further deadlines, the end of a lock inserts a holding, and a renewal a contract. */
#define BUYS(number) ((number) == DSDN_DEADLINE_contract_end || (number) == DSDN_DEADLINE_renewal_review)
#define ROW_OF(number)                                                                                       \
    {(uint8_t)(BUYS(number) ? DSDN_TABLE_NUMBER(contract) : DSDN_TABLE_NUMBER(holding)),                     \
     BUYS(number) || (number) == DSDN_DEADLINE_retention_end}

static const struct dsdn_deadline_kind deadlines[] = {
#define DEADLINE(number, name, rows, doc)                                                                    \
    {(number), #name, DSDN_PROSE(doc), dsdn_fire_##name, {{(uint8_t)DSDN_TABLE_NUMBER(deadline), (rows)}, ROW_OF(number)}},
#define DSDN_LIST deadlines.def
#include "roles/modules.def"
#undef DEADLINE
    {0, NULL, NULL, NULL, {{0, 0}, {0, 0}}},
};

static const struct dsdn_code_name codes[] = {
#define CODE(number, name, doc) {(number), #name, doc},
#define DSDN_LIST codes.def
#include "roles/modules.def"
#undef CODE
    {0, NULL, NULL},
};

static uint8_t level_of(uint16_t type)
{
#define FAMILY(number, level)                                                                                \
    if (type >> 8 == (number)) return (level);
#include "log/each_event.h"
    return 0;
}

/* What dsdn_chain_genesis may insert. */
static void genesis_rows(const struct dsdn_ev_genesis_declared *g, uint32_t *rows)
{
    if (g->feature_level < 1) return;
    rows[dsdn_TABLE_account] += g->allocations.count + g->validators.count;
    rows[dsdn_TABLE_stake] += g->validators.count;
    rows[dsdn_TABLE_supply] += 1;
}

/* What protocol version 1 had; closed. */
static const uint16_t form_1[] = {0x0101, 0x0102, 0x0201, 0x0202, 0x0203, 0x0204, 0x0205, 0x0401, 0x0801,
                                  0x0802, 0x0803, 0x0804, 0x0805, 0x0806, 0x0807, 0x0C01, 0};

static const uint64_t versions[] = {DSDN_PROTOCOL(1, 0, 0), DSDN_PROTOCOL(2, 0, 0), DSDN_PROTOCOL(3, 0, 0),
                                    DSDN_PROTOCOL(4, 0, 0), DSDN_PROTOCOL(5, 0, 0), DSDN_PROTOCOL(6, 0, 0),
                                    DSDN_PROTOCOL(7, 0, 0), DSDN_PROTOCOL_NEWEST,   0};

static const struct dsdn_migration migrations[] = {
    {DSDN_PROTOCOL(3, 0, 0), dsdn_rent_migration_rows, dsdn_rent_migrate}, /* first: it decides which objects are gone */
    {DSDN_PROTOCOL(3, 0, 0), NULL, dsdn_parameter_migrate},
    {DSDN_PROTOCOL(3, 0, 0), dsdn_pots_rows, dsdn_pots_migrate},
    {DSDN_PROTOCOL(3, 0, 0), dsdn_storage_migrate_rows, dsdn_storage_migrate}, /* after those of rent and receipts */
    {DSDN_PROTOCOL(3, 0, 0), dsdn_work_migrate_rows, dsdn_work_migrate},
    {DSDN_PROTOCOL(6, 0, 0), dsdn_row_counts_rows, dsdn_row_counts_migrate},
    {DSDN_PROTOCOL(6, 0, 0), NULL, dsdn_bench_migrate},
    {0, NULL, NULL},
};

/* Rows that a batch may need beyond those that its events and deadlines declare. */
static void batch_rows(const struct dsdn_state *s, uint32_t bundles, uint32_t events, uint32_t *rows)
{
    dsdn_gas_rows(s, bundles, events, rows);
    dsdn_window_rows(s, rows);
    dsdn_book_rows(s, events, rows);
    dsdn_lock_limit_rows(s, events, rows);
}

static void events_ahead(const struct dsdn_state *s, const struct dsdn_op *ops, uint32_t cnt)
{
    dsdn_storage_events_ahead(s, ops, cnt);
    dsdn_receipts_events_ahead(s, ops, cnt);
}

static const struct dsdn_fees fees = {batch_rows, dsdn_gas_charge, dsdn_gas_account};

const struct dsdn_catalogue dsdn_catalogue = {
    .name = "dsdn",
    .events = &dsdn_event_table,
    .reducers = dsdn_reducers,
    .tables = dsdn_tables,
    .table_cnt = dsdn_TABLE_END - DSDN_SYSTEM_TABLES,
    .form_1 = form_1,
    .deadlines = deadlines,
    .codes = codes,
    .version = DSDN_PROTOCOL_NEWEST,
    .versions = versions,
    .level = level_of,
    .genesis = dsdn_chain_genesis,
    .genesis_rows = genesis_rows,
    .registered = dsdn_system_registered,
    .spendable = dsdn_chain_spendable,
    .charge = dsdn_chain_charge_direct,
    .admits = dsdn_system_admits,
    .events_ahead = events_ahead,
    .deadlines_ahead = dsdn_receipts_deadlines_ahead,
    .answers = dsdn_system_answers,
    .evidence = dsdn_chain_evidence,
    .migrations = migrations,
    .fees = &fees,
    .invariants = dsdn_invariants,
    .hint = dsdn_storage_hint,
};

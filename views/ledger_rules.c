#include "views/ledger_rules.h"

#include "statemachine/approvers.h"
#include "statemachine/checkpoint.h"

#include <stdio.h>

/* module: NULL for native rules. */
static void add(struct ledger_rules *r, const struct dsdn_rules_record *record,
                const struct dsdn_catalogue *module)
{
    struct dsdn_error other = DSDN_ERROR_INIT;
    if (record->number <= r->number || (module && module->version != DSDN_RULES(record->number))) return;
    if (r->newest &&
        (!module || strcmp(module->name, r->newest->name) != 0 || dsdn_rules_extend(r->newest, module, NULL)))
        return;
    r->number = record->number;
    r->newest = module;
    if (!r->first) r->first = module;
    if (!r->given || r->given->version < DSDN_RULES(record->number)) return;
    int differs = dsdn_rules_match(r->given, record, &other);
    if (r->given->version == DSDN_RULES(record->number)) r->contradicted = other;
    if (!module || !differs) r->unconfirmed = other;
}

static void add_published(struct ledger_rules *r, const struct dsdn_rules_record *record)
{
    const struct dsdn_catalogue *module = NULL;
    if (!record->size || !dsdn_rules_open((struct dsdn_view){record->module, record->size}, &module, NULL))
        add(r, record, module);
}

void ledger_rules_of_state(struct ledger_rules *r, const struct dsdn_state *s)
{
    for (struct dsdn_rules_record record = {.number = r->number}; dsdn_rules_next(s, &record);) {
        const struct dsdn_catalogue *module = NULL;
        if (!record.size || !dsdn_rules_load(s, &record, &module, NULL)) add(r, &record, module);
    }
}

uint64_t ledger_rules_of_checkpoint(struct ledger_rules *r, const char *path)
{
    struct dsdn_engine *records = NULL;
    if (dsdn_checkpoint_rules(&dsdn_io_system, path, &records, NULL)) return 0;
    ledger_rules_of_state(r, dsdn_engine_state(records));
    dsdn_engine_free(records);
    return dsdn_checkpoint_claimed_sequence(&dsdn_io_system, path);
}

uint64_t ledger_rules_of_store(struct ledger_rules *r, struct dsdn_store *store, const char *dir)
{
    struct dsdn_index *index = store ? dsdn_store_index(store) : NULL;
    struct dsdn_checkpoint_row row;
    char path[DSDN_CHECKPOINT_PATH];
    if (!index || dsdn_index_checkpoint_at_or_below(index, UINT64_MAX - 1, &row, NULL) || !row.verified ||
        strchr(row.name, '/'))
        return 0;
    if ((size_t)snprintf(path, sizeof path, "%s/checkpoints/%s", dir, row.name) >= sizeof path) return 0;
    return ledger_rules_of_checkpoint(r, path);
}

static void search_bundle(struct ledger_rules *r, const struct dsdn_bundle *bundle)
{
    struct dsdn_frame frame = {0};
    struct dsdn_rules_record record;
    const uint8_t *at = bundle->events;
    const uint8_t *end = at + bundle->events_len;
    while (at < end && !dsdn_frame_next(bundle->events, &at, end, &frame, NULL))
        if (frame.type == DSDN_TYPE_RULES_PUBLISHED &&
            dsdn_rules_decode((struct dsdn_view){frame.payload, frame.len}, &record))
            add_published(r, &record);
}

void ledger_rules_of_batch(struct ledger_rules *r, const uint8_t *bytes, size_t len)
{
    struct dsdn_batch batch;
    struct dsdn_bundle bundle;
    if (dsdn_batch_decode(bytes, len, &batch, NULL)) return;
    const uint8_t *at = batch.body;
    const uint8_t *end = at + batch.header.body_len;
    while (at < end && !dsdn_bundle_next(batch.bytes, &at, end, &bundle, NULL))
        if (bundle.kind == DSDN_BUNDLE_AUTHORITY) search_bundle(r, &bundle);
}

void ledger_rules_of_source(struct ledger_rules *r, struct dsdn_source *source, uint64_t from)
{
    struct dsdn_error ignored = DSDN_ERROR_INIT;
    struct dsdn_genesis genesis;
    struct dsdn_rules_record first;
    struct dsdn_buffer buffer = {0};
    struct dsdn_record record;
    if (source->genesis.len &&
        !dsdn_genesis_decode(&genesis, source->genesis.bytes, source->genesis.len, &ignored)) {
        if (!dsdn_rules_of_genesis(&genesis.event, &first, NULL) && first.identity) add_published(r, &first);
        dsdn_genesis_free(&genesis);
    }
    if (strcmp(source->kind, "stream") == 0 ||
        dsdn_source_seek(source, from > source->first ? from : source->first, &ignored))
        return;
    while (!dsdn_source_next(source, &buffer, &record, &ignored))
        ledger_rules_of_batch(r, record.batch, record.len);
    dsdn_buffer_free(&buffer);
    (void)dsdn_source_seek(source, source->first, &ignored);
}

/* The first WebAssembly module of a ledger also replays its native past; the sequencer has checked that. */
int ledger_rules_catalogue(const struct ledger_rules *r, bool fixed, const struct dsdn_catalogue **catalogue,
                           struct dsdn_error *error)
{
    if (r->given && r->given->rules && r->given->rules->role == DSDN_RULES_TRIAL) return DSDN_OK;
    if (r->newest) *catalogue = r->newest;
    return dsdn_rules_vary(catalogue, (*catalogue)->name, r->first, fixed, error);
}

int ledger_rules_check_past(const struct dsdn_engine *e, const struct dsdn_catalogue *given,
                            struct dsdn_error *error)
{
    const struct dsdn_state *s = dsdn_engine_state(e);
    const struct dsdn_rules *ran = dsdn_engine_rules(e)->rules;
    char hash[65];
    if (!ran || !ran->module.len || !dsdn_approver_set_cnt(s)) return DSDN_OK;
    if (given && given->rules && dsdn_equal32(given->rules->identity, ran->identity)) return DSDN_OK;
    for (struct dsdn_rules_record r = {0}; dsdn_rules_next(s, &r);)
        if (dsdn_equal32(r.identity, ran->identity)) return DSDN_OK;
    dsdn_hex_encode(ran->identity, 32, hash);
    return dsdn_fail(
        error, DSDN_E_CATALOGUE,
        "the native rules were replayed with the module %.16s from a later batch, whose approval was "
        "not checked; pass the ledger's module with --catalogue, or audit past that batch",
        hash);
}

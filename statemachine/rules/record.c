/* record.c: the record of a rules number, in the state and in RulesPublished. */
#include "statemachine/rules/built_in.h"

#include "log/hash.h"

#include <stdlib.h>

/* ---- in the state ---- */

/* The table's name has a suffix if the catalogue uses that name itself. */
static bool has_records(const struct dsdn_state *s)
{
    const struct dsdn_table *t = &s->tables[dsdn_built_in_TABLE_dsdn_rules];
    return s->table_cnt >= DSDN_LEDGER_TABLES && t->live_cnt && t->desc->id == dsdn_built_in_tables[0].id &&
           strncmp(t->desc->name, "dsdn_rules", strlen("dsdn_rules")) == 0;
}

static struct dsdn_rules_record record_at(const struct dsdn_state *s, uint32_t row)
{
    const struct dsdn_built_in_row_dsdn_rules *r = dsdn_built_in_dsdn_rules_at(s, row);
    return (struct dsdn_rules_record){(uint16_t)(r->number[0] << 8 | r->number[1]), r->identity, r->size,
                                      NULL};
}

/* Its first two bytes are the key of the record. */
static const uint8_t *piece_key(uint16_t number, uint32_t piece, uint8_t key[4])
{
    const uint8_t bytes[] = {(uint8_t)(number >> 8), (uint8_t)number, (uint8_t)(piece >> 8), (uint8_t)piece};
    return memcpy(key, bytes, sizeof bytes);
}

static uint8_t piece_len(uint32_t size, uint32_t at)
{
    return (uint8_t)(size - at < DSDN_RULES_PIECE ? size - at : DSDN_RULES_PIECE);
}

bool dsdn_rules_find(const struct dsdn_state *s, uint16_t number, struct dsdn_rules_record *record)
{
    uint8_t key[4];
    uint32_t row = has_records(s) ? dsdn_built_in_dsdn_rules_find(s, piece_key(number, 0, key)) : DSDN_NO_ROW;
    if (row != DSDN_NO_ROW) *record = record_at(s, row);
    return row != DSDN_NO_ROW;
}

bool dsdn_rules_next(const struct dsdn_state *s, struct dsdn_rules_record *record)
{
    const struct dsdn_table *t = &s->tables[dsdn_built_in_TABLE_dsdn_rules];
    const uint16_t after = record->number;
    if (!has_records(s)) return false;
    for (uint32_t row = 0; row < t->row_end; row++) {
        if (!dsdn_table_live(t, row)) continue;
        const struct dsdn_rules_record found = record_at(s, row);
        if (found.number > after && (record->number == after || found.number < record->number))
            *record = found;
    }
    return record->number != after;
}

bool dsdn_rules_recorded(const struct dsdn_catalogue *catalogue, const struct dsdn_state *s)
{
    struct dsdn_rules_record record;
    return has_records(s) && dsdn_is_ledger(catalogue) &&
           dsdn_rules_find(s, DSDN_RULES_NUMBER(dsdn_head(s)->version), &record);
}

void dsdn_rules_put(struct dsdn_state *s, const struct dsdn_rules_record *record)
{
    uint8_t key[4];
    uint32_t row = dsdn_built_in_dsdn_rules_insert(s, piece_key(record->number, 0, key));
    struct dsdn_built_in_row_dsdn_rules *rules = dsdn_built_in_dsdn_rules_edit(s, row);
    memcpy(rules->identity, record->identity, 32);
    rules->size = record->size;
    for (uint32_t at = 0; at < record->size; at += DSDN_RULES_PIECE) {
        row = dsdn_built_in_dsdn_module_insert(s, piece_key(record->number, at / DSDN_RULES_PIECE, key));
        struct dsdn_built_in_row_dsdn_module *piece = dsdn_built_in_dsdn_module_edit(s, row);
        piece->content_len = piece_len(record->size, at);
        memcpy(piece->content, record->module + at, piece->content_len);
    }
}

static bool join_pieces(const struct dsdn_state *s, const struct dsdn_rules_record *record, uint8_t *module)
{
    uint8_t key[4];
    uint8_t hash[32];
    if (record->size > DSDN_RULES_MODULE_MAX) return false;
    for (uint32_t at = 0; at < record->size; at += DSDN_RULES_PIECE) {
        uint32_t row =
            dsdn_built_in_dsdn_module_find(s, piece_key(record->number, at / DSDN_RULES_PIECE, key));
        if (row == DSDN_NO_ROW) return false;
        memcpy(module + at, dsdn_built_in_dsdn_module_at(s, row)->content, piece_len(record->size, at));
    }
    dsdn_sha256(module, record->size, hash);
    return dsdn_equal32(hash, record->identity);
}

int dsdn_rules_load(const struct dsdn_state *s, const struct dsdn_rules_record *record,
                    const struct dsdn_catalogue **catalogue, struct dsdn_error *error)
{
    uint8_t *module = malloc(DSDN_RULES_MODULE_MAX);
    if (!module)
        return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for the module of rules %u", record->number);
    int rc = join_pieces(s, record, module)
                 ? dsdn_rules_open((struct dsdn_view){module, record->size}, catalogue, error)
                 : dsdn_fail(error, DSDN_E_MALFORMED,
                             "the state does not have the module that it names for rules %u", record->number);
    free(module);
    return rc;
}

int dsdn_rules_match(const struct dsdn_catalogue *catalogue, const struct dsdn_rules_record *record,
                     struct dsdn_error *error)
{
    const struct dsdn_rules *given = catalogue->rules;
    bool native = record->number && !record->size;
    char recorded[65];
    char has[65];
    if (!given || given->role != DSDN_RULES_GIVEN || dsdn_equal32(given->identity, record->identity))
        return DSDN_OK;
    if (native && !dsdn_zero32(given->stands_for) && dsdn_equal32(given->stands_for, record->identity))
        return DSDN_OK;
    dsdn_hex_encode(record->identity, 32, recorded);
    dsdn_hex_encode(given->identity, 32, has);
    if (!native)
        return dsdn_fail(
            error, DSDN_E_CATALOGUE,
            "the ledger has recorded the WebAssembly module %.16s, but --catalogue is %.16s. Readers need no --catalogue; a change of rules needs a higher .version (in Rust, `rules`)",
            recorded, has);
    return dsdn_fail(
        error, DSDN_E_CATALOGUE,
        "--catalogue has the identity %.16s, not that of the ledger's rules %u. It may have other rules, which would fork the ledger. Use the sequencer's module, or vouch for yours by passing it as FILE@%s",
        has, record->number, recorded);
}

/* ---- in an event ---- */

bool dsdn_rules_decode(struct dsdn_view payload, struct dsdn_rules_record *record)
{
    struct dsdn_built_in_ev_dsdn_rules_published e;
    if (!dsdn_built_in_decode_dsdn_rules_published(payload.bytes, payload.bytes + payload.len, 1, &e))
        return false;
    *record = (struct dsdn_rules_record){e.rules, e.identity, (uint32_t)e.module.len, e.module.bytes};
    return true;
}

int dsdn_rules_encode(const struct dsdn_catalogue *catalogue, struct dsdn_buffer *out,
                      struct dsdn_error *error)
{
    const struct dsdn_event_desc *desc =
        &dsdn_built_in_event_table.events[dsdn_built_in_EVENT_dsdn_rules_published];
    const struct dsdn_built_in_ev_dsdn_rules_published e = {
        DSDN_RULES_NUMBER(catalogue->version), catalogue->rules->identity, catalogue->rules->module};
    size_t room = sizeof e.rules + 32 + DSDN_VARINT_MAX + e.module.len;
    uint32_t len = 0;
    int rc = dsdn_buffer_reserve(out, out->len + room, error);
    if (!rc) rc = dsdn_event_encode(desc, 1, &e, out->bytes + out->len, room, &len, error);
    if (!rc) out->len += len;
    return rc;
}

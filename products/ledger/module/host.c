/* host.c: the list of host functions, and those that do not concern the module's tables. */
#include "products/ledger/module/call.h"

#include "log/hash.h"
#include "log/sign.h"

enum { SUBJECT_MAX = 72, FUEL_PER_HASHED_BYTE = 8 };

struct __attribute__((packed)) guest_context {
    uint64_t time_ms, origin_height, origin_time_ms;
    uint8_t origin_hash[32], genesis[32], author[32];
    uint64_t nonce, ordinal;
    uint16_t rules;
    uint8_t event_version, has_primary;
    uint32_t row_cnts[];
};
_Static_assert(sizeof(struct guest_context) == 140, "as the interface has it");

static uint32_t context(struct ledger_call *call, const uint64_t *arguments)
{
    const struct dsdn_context *c = call->context;
    const size_t len = sizeof(struct guest_context) + call->schema->table_cnt * sizeof(uint32_t);
    struct guest_context *to = (struct guest_context *)ledger_writable(call, arguments[0], len);
    if (!to) return 0;
    memset(to, 0, len);
    if (!call->state) return 0;
    to->rules = DSDN_RULES_NUMBER(c ? c->version : dsdn_head(call->state)->version);
    for (uint32_t i = 0; i < call->schema->table_cnt; i++)
        to->row_cnts[i] = call->state->tables[DSDN_LEDGER_TABLES + i].live_cnt;
    if (!c) return 0;
    to->time_ms = c->time_ms;
    to->origin_height = c->origin.height;
    to->origin_time_ms = c->origin.time_ms;
    to->has_primary = c->has_primary;
    memcpy(to->origin_hash, c->origin.hash, 32);
    memcpy(to->genesis, c->genesis, 32);
    if (call->entry != LEDGER_EVENT) return 0;
    memcpy(to->author, c->author, 32);
    to->nonce = c->nonce;
    to->ordinal = c->ordinal;
    to->event_version = c->event_version;
    return 0;
}

static uint32_t input(struct ledger_call *call, const uint64_t *arguments)
{
    uint8_t *to = ledger_writable(call, arguments[0], call->input.len);
    if (to && call->input.len) memcpy(to, call->input.bytes, call->input.len);
    return 0;
}

static uint32_t output(struct ledger_call *call, const uint64_t *arguments)
{
    const size_t len = (size_t)arguments[1], at = call->output_len;
    const uint8_t *from = ledger_readable(call, arguments[0], len);
    if (!from) return 0;
    if (at + len > LEDGER_OUTPUT_MAX)
        return ledger_fail(call, DSDN_RULE_OUT_OF_ROOM, "its output exceeds 256 KiB");
    if (at < call->output_cap)
        memcpy((uint8_t *)call->output + at, from, len < call->output_cap - at ? len : call->output_cap - at);
    call->output_len += len;
    return 0;
}

static uint32_t abort_call(struct ledger_call *call, const uint64_t *arguments)
{
    const uint8_t *text = ledger_readable(call, arguments[0], arguments[1]);
    const size_t len = arguments[1] < sizeof call->detail ? (size_t)arguments[1] : sizeof call->detail;
    return text && ledger_fail(call, DSDN_RULE_TRAPPED, "%.*s", (int)len, (const char *)text);
}

static bool make_deadline(struct ledger_call *call, const uint64_t *arguments, struct dsdn_deadline *out)
{
    const uint32_t clock = (uint32_t)arguments[0], kind = (uint32_t)arguments[2],
                   len = (uint32_t)arguments[4];
    const struct dsdn_deadline_kind *declared = call->schema->deadlines;
    while (declared->name && declared->kind != kind) declared++;
    if (!declared->name)
        ledger_fail(call, DSDN_RULE_TRAPPED, "the deadline kind 0x%04X is not declared", kind);
    if (clock > DSDN_CLOCK_TIME) ledger_fail(call, DSDN_RULE_TRAPPED, "there is no clock %u", clock);
    if (len > SUBJECT_MAX)
        ledger_fail(call, DSDN_RULE_TRAPPED, "a deadline's subject has %u bytes; the limit is %d", len,
                    SUBJECT_MAX);
    const uint8_t *subject = ledger_readable(call, arguments[3], len);
    if (subject)
        dsdn_deadline_make(call->context, (enum dsdn_clock)clock, arguments[1], declared->kind, subject, len,
                           out);
    return subject;
}

static uint32_t deadline_set(struct ledger_call *call, const uint64_t *arguments)
{
    struct dsdn_deadline deadline;
    if (make_deadline(call, arguments, &deadline) &&
        dsdn_sys_deadline_find_hashed(call->state, deadline.key, deadline.hash) == DSDN_NO_ROW &&
        ledger_use_room(call, dsdn_sys_TABLE_deadline))
        dsdn_deadline_put(call->context, &deadline);
    return 0;
}

static uint32_t deadline_clear(struct ledger_call *call, const uint64_t *arguments)
{
    struct dsdn_deadline deadline;
    if (!make_deadline(call, arguments, &deadline) || !dsdn_deadline_drop(call->context, &deadline)) return 0;
    call->room[dsdn_sys_TABLE_deadline]++;
    return 1;
}

static const uint8_t *key_of_balance(struct ledger_call *call, uint32_t balance, uint64_t at)
{
    if (balance < call->schema->balance_cnt)
        return ledger_readable(call, at, call->schema->balance_key_lens[balance]);
    if (balance != DSDN_OUTSIDE) ledger_fail(call, DSDN_RULE_TRAPPED, "there is no balance %u", balance);
    return NULL;
}

static uint32_t moved(struct ledger_call *call, const uint64_t *arguments)
{
    const uint32_t from = (uint32_t)arguments[0], to = (uint32_t)arguments[2];
    const uint8_t *from_key = key_of_balance(call, from, arguments[1]);
    const uint8_t *to_key = key_of_balance(call, to, arguments[3]);
    if (!call->failure) dsdn_moved(call->context, from, from_key, to, to_key, arguments[4]);
    return 0;
}

static uint32_t sha256(struct ledger_call *call, const uint64_t *arguments)
{
    uint8_t hash[32];
    const uint8_t *from = ledger_readable(call, arguments[0], arguments[1]);
    uint8_t *to = ledger_writable(call, arguments[2], sizeof hash);
    if (!ledger_charge(call, FUEL_PER_HASHED_BYTE * arguments[1])) return 0;
    dsdn_sha256(from, (size_t)arguments[1], hash);
    memcpy(to, hash, sizeof hash);
    return 0;
}

static uint32_t signature_valid(struct ledger_call *call, const uint64_t *arguments)
{
    const uint8_t *key = ledger_readable(call, arguments[0], 32);
    const uint8_t *digest = ledger_readable(call, arguments[1], 32);
    const uint8_t *signature = ledger_readable(call, arguments[2], 64);
    return signature && dsdn_verify(call->context ? call->context->keys : NULL, key, digest, signature);
}

static uint32_t embedded_valid(struct ledger_call *call, const uint64_t *arguments)
{
    const struct dsdn_view name = {ledger_readable(call, arguments[0], arguments[1]), (size_t)arguments[1]};
    const uint8_t *key = ledger_readable(call, arguments[2], 32);
    const uint8_t *signature = ledger_readable(call, arguments[3], 64);
    if (!ledger_charge(call, (uint64_t)FUEL_PER_HASHED_BYTE * call->input.len)) return 0;
    for (const struct dsdn_field *f = dsdn_event_fields(call->context->event); f->name; f++)
        if (wasm_named(name, f->name)) return dsdn_embedded_valid(call->context, f->name, key, signature);
    return ledger_fail(call, DSDN_RULE_TRAPPED,
                       "it checks a signature in a field that the event does not have");
}

const struct ledger_host_function ledger_host_functions[] = {
    {"context", "i", LEDGER_NEEDS_SCHEMA, 0, context},
    {"input", "i", LEDGER_NEEDS_NOTHING, 0, input},
    {"output", "ii", LEDGER_NEEDS_NOTHING, 0, output},
    {"abort", "ii", LEDGER_NEEDS_NOTHING, 0, abort_call},
    {"row_get", "ii", LEDGER_NEEDS_READING, 50, ledger_row_get},
    {"row_put", "ii", LEDGER_NEEDS_WRITING, 250, ledger_row_put},
    {"row_erase", "ii", LEDGER_NEEDS_WRITING, 250, ledger_row_erase},
    {"index_next", "iiiiii", LEDGER_NEEDS_READING, 250, ledger_index_next},
    {"scan_begin", "i", LEDGER_NEEDS_READING, 10000, ledger_scan_begin},
    {"scan_row", "iii", LEDGER_NEEDS_READING, 50, ledger_scan_row},
    {"deadline_set", "iIiii", LEDGER_NEEDS_WRITING, 250, deadline_set},
    {"deadline_clear", "iIiii", LEDGER_NEEDS_WRITING, 250, deadline_clear},
    {"moved", "iiiiI", LEDGER_NEEDS_WRITING, 50, moved},
    {"sha256", "iii", LEDGER_NEEDS_NOTHING, 500, sha256},
    {"signature_valid", "iii", LEDGER_NEEDS_NOTHING, 50000, signature_valid},
    {"embedded_valid", "iiii", LEDGER_NEEDS_EVENT, 50000, embedded_valid},
    {0},
};

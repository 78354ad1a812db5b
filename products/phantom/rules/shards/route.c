/* route.c: exports and imports.
 *
 * Only the newest value of a route's hash chain is proven, so outputs are imported backwards from there.  The range stays fixed
 * until it is complete, so that a later link does not invalidate an import that is under way. */
#include "products/phantom/rules/shards/route.h"

#include "products/phantom/rules/ledger/spend.h"
#include "products/phantom/rules/shards/shard.h"

static uint8_t own_number(const struct dsdn_state *s)
{
    return (uint8_t)phantom_profile(s)->shard;
}

const struct phantom_row_route *phantom_route(const struct dsdn_state *s, uint32_t source, uint32_t destination)
{
    static const struct phantom_row_route none;
    uint32_t row = phantom_route_find(s, (uint8_t[2]){(uint8_t)source, (uint8_t)destination});
    return row == DSDN_NO_ROW ? &none : phantom_route_at(s, row);
}

static struct phantom_row_route *edit_route(struct dsdn_state *s, uint32_t source, uint32_t destination)
{
    uint8_t key[2] = {(uint8_t)source, (uint8_t)destination};
    uint32_t row = phantom_route_find(s, key);
    return phantom_route_edit(s, row == DSDN_NO_ROW ? phantom_route_insert(s, key) : row);
}

const struct phantom_row_import *phantom_import(const struct dsdn_state *s, uint32_t source)
{
    static const struct phantom_row_import none;
    uint32_t row = phantom_import_find(s, (uint8_t[1]){(uint8_t)source});
    return row == DSDN_NO_ROW ? &none : phantom_import_at(s, row);
}

static struct phantom_row_import *edit_import(struct dsdn_state *s, uint32_t source)
{
    uint8_t key = (uint8_t)source;
    uint32_t row = phantom_import_find(s, &key);
    return phantom_import_edit(s, row == DSDN_NO_ROW ? phantom_import_insert(s, &key) : row);
}

static const uint8_t *export_key(uint32_t destination, uint64_t number, uint8_t key[9])
{
    key[0] = (uint8_t)destination;
    dsdn_store64_be(key + 1, number);
    return key;
}

void phantom_route_chain(uint8_t chain[32], const struct phantom_rec_output *output)
{
    uint8_t bytes[32 + PHANTOM_OUTPUT_MAX];
    memcpy(bytes, chain, 32);
    phantom_blake3_tagged("phantom/route/1", bytes, (size_t)(phantom_output_put(output, bytes + 32) - bytes), chain);
}

void phantom_route_export(struct dsdn_state *s, const struct phantom_rec_output *output)
{
    uint8_t key[9];
    struct phantom_row_route *route = edit_route(s, own_number(s), output->shard);
    struct phantom_row_export *row = phantom_export_edit(s, phantom_export_insert(s, export_key(output->shard, route->count, key)));
    row->value = output->value;
    row->kind = output->kind;
    memcpy(row->lock, output->lock, 32);
    row->datum_len = (uint8_t)output->datum.len;
    if (output->datum.len) memcpy(row->datum, output->datum.bytes, output->datum.len);
    memcpy(row->chain, route->chain, 32);

    route->count++;
    route->total += output->value;
    phantom_route_chain(route->chain, output);
    phantom_ledger_edit(s, 0)->exported += output->value;
    if (phantom_is_hub(s)) phantom_shard_transfer(s, PHANTOM_HUB, output->shard, output->value);
}

/* Notes that the first `count` outputs of a route have been imported.  Their source no longer needs to keep them. */
static void acknowledge(struct dsdn_state *s, uint32_t source, uint32_t destination, uint64_t count)
{
    const struct phantom_row_route *route = phantom_route(s, source, destination);
    uint8_t key[9];
    if (count > route->count) count = route->count;
    if (count <= route->imported) return;
    for (uint64_t number = route->imported; source == own_number(s) && number < count; number++)
        phantom_export_erase(s, phantom_export_find(s, export_key(destination, number, key)));
    edit_route(s, source, destination)->imported = count;
}

void phantom_route_record(struct dsdn_state *hub, uint32_t source, const struct phantom_rec_traffic *traffic)
{
    acknowledge(hub, traffic->peer, source, traffic->imported);
    if (traffic->count == phantom_route(hub, source, traffic->peer)->count) return;
    struct phantom_row_route *route = edit_route(hub, source, traffic->peer);
    phantom_shard_transfer(hub, source, traffic->peer, traffic->total - route->total);
    route->count = traffic->count;
    route->total = traffic->total;
    memcpy(route->chain, traffic->chain, 32);
    if (traffic->peer == PHANTOM_HUB) phantom_route_confirm(hub, source, traffic);
}

static void start_range(struct phantom_row_import *import)
{
    import->cursor = import->target = import->proven;
    memcpy(import->cursor_chain, import->proven_chain, 32);
    memcpy(import->target_chain, import->proven_chain, 32);
}

void phantom_route_confirm(struct dsdn_state *s, uint32_t peer, const struct phantom_rec_traffic *traffic)
{
    acknowledge(s, own_number(s), peer, traffic->imported);
    if (traffic->count <= phantom_import(s, peer)->proven) return;
    struct phantom_row_import *import = edit_import(s, peer);
    import->proven = traffic->count;
    import->proven_total = traffic->total;
    memcpy(import->proven_chain, traffic->chain, 32);
    if (import->cursor == import->count) start_range(import);
}

dsdn_outcome phantom_import_judge(const struct dsdn_state *s, const struct phantom_ev_outputs_imported *e)
{
    const struct phantom_row_import *import = phantom_import(s, e->source);
    if (!e->outputs.count || e->first < import->count || e->first > import->cursor || import->cursor - e->first != e->outputs.count)
        return PHANTOM_REFUSE(NOT_AT_CURSOR);
    uint8_t chain[32];
    uint64_t allowance = import->proven_total - import->total;
    dsdn_outcome outcome = DSDN_OUTCOME_OK;
    memcpy(chain, e->chain, 32);
    for (struct dsdn_list outputs = e->outputs; outputs.count;) {
        struct phantom_rec_output output = phantom_next_output(&outputs);
        phantom_route_chain(chain, &output);
        /* These two happen only if the committee of the source has lied. */
        if (output.value < phantom_profile(s)->output_least) outcome = PHANTOM_REFUSE(DUST);
        if (__builtin_sub_overflow(allowance, output.value, &allowance)) outcome = PHANTOM_REFUSE(OVERDRAWN);
    }
    if (!dsdn_equal32(chain, import->cursor_chain) || (e->first == import->count && !dsdn_equal32(e->chain, import->chain)))
        return PHANTOM_REFUSE(WRONG_CHAIN);
    return outcome;
}

/* The source does not choose the outpoints, so it cannot make them collide with others. */
void phantom_import_id(const uint8_t genesis[32], uint8_t source, uint64_t number, uint8_t id[32])
{
    uint8_t name[32 + 1 + 8];
    memcpy(name, genesis, 32);
    name[32] = source;
    dsdn_store64(name + 33, number);
    phantom_blake3_tagged("phantom/import/1", name, sizeof name, id);
}

dsdn_outcome phantom_reduce_outputs_imported(struct dsdn_context *c, const struct phantom_ev_outputs_imported *e)
{
    struct dsdn_state *s = c->state;
    dsdn_outcome outcome = phantom_import_judge(s, e);
    if (outcome) return outcome;
    uint8_t id[32];
    uint64_t sum = 0, number = e->first;
    for (struct dsdn_list outputs = e->outputs; outputs.count; number++) {
        struct phantom_rec_output output = phantom_next_output(&outputs);
        phantom_import_id(c->genesis, e->source, number, id);
        phantom_output_make(s, id, 0, &output, 0);
        sum += output.value;
    }
    phantom_ledger_edit(s, 0)->imported += sum;
    struct phantom_row_import *import = edit_import(s, e->source);
    import->total += sum;
    import->cursor = e->first;
    memcpy(import->cursor_chain, e->chain, 32);
    if (import->cursor > import->count) return DSDN_OUTCOME_OK;
    import->count = import->target;
    memcpy(import->chain, import->target_chain, 32);
    start_range(import);
    if (phantom_is_hub(s)) acknowledge(s, e->source, PHANTOM_HUB, import->count);
    return DSDN_OUTCOME_OK;
}

uint32_t phantom_import_put(const struct dsdn_state *source, const struct dsdn_state *destination, uint8_t out[PHANTOM_IMPORT_MAX])
{
    const struct phantom_row_import *import = phantom_import(destination, own_number(source));
    uint64_t missing = import->cursor - import->count;
    uint32_t cnt = missing < PHANTOM_IMPORT_OUTPUTS ? (uint32_t)missing : PHANTOM_IMPORT_OUTPUTS;
    uint64_t first = import->cursor - cnt;
    uint8_t key[9], to = own_number(destination), *p = dsdn_varint_put(out + 41, cnt);
    out[0] = own_number(source);
    dsdn_store64(out + 1, first);
    for (uint32_t i = 0; i < cnt; i++) {
        uint32_t row = phantom_export_find(source, export_key(to, first + i, key));
        if (row == DSDN_NO_ROW) return 0;
        const struct phantom_row_export *sent = phantom_export_at(source, row);
        if (i == 0) memcpy(out + 9, sent->chain, 32);
        p = phantom_output_put(&(struct phantom_rec_output){sent->value, to, sent->kind, sent->lock, {sent->datum, sent->datum_len}}, p);
    }
    return cnt ? (uint32_t)(p - out) : 0;
}

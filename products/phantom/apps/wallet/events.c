/* events.c: reads the applied events of a shard from the node. */
#include "products/phantom/apps/wallet/events.h"

#include <inttypes.h>

static uint16_t type_of(const char *name)
{
    if (strcmp(name, "UtxoTxSubmitted") == 0) return PHANTOM_TYPE_utxo_tx_submitted;
    if (strcmp(name, "BondLocked") == 0) return PHANTOM_TYPE_bond_locked;
    if (strcmp(name, "OutputsImported") == 0) return PHANTOM_TYPE_outputs_imported;
    return strcmp(name, "MintSubmitted") == 0 ? PHANTOM_TYPE_mint_submitted : 0;
}

static void read_event(struct phantom_fields *f, const json_t *row, uint32_t shard, wallet_event_fn *each,
                       void *self)
{
    uint8_t payload[PHANTOM_TX_MAX];
    size_t len = json_string_length(json_object_get(row, "payload")) / 2;
    struct wallet_event event = {.type = type_of(phantom_field_string(f, row, "type")),
                                 .shard = (uint8_t)shard,
                                 .payload = {payload, len}};
    if (!event.type || (event.type == PHANTOM_TYPE_mint_submitted && !len)) return;
    phantom_field_hex(f, row, "payload", payload, len < sizeof payload ? len : sizeof payload);
    if (json_object_get(row, "index")) event.anchor = phantom_field_decimal(f, row, "index", UINT64_MAX);
    if (!f->rc) f->rc = each(self, &event, f->error);
}

int wallet_read_events(struct wallet *w, uint32_t shard, uint64_t *since, wallet_event_fn *each, void *self,
                       struct dsdn_error *error)
{
    for (;;) {
        char path[96];
        snprintf(path, sizeof path, "/shards/%u/transactions?since=%" PRIu64, shard, *since);
        struct phantom_fields f = wallet_fetch(w, path, error);
        const json_t *root = w->node.response.root,
                     *events = phantom_field_list(&f, root, "events", SIZE_MAX);
        for (size_t i = 0; !f.rc && i < json_array_size(events); i++)
            read_event(&f, json_array_get(events, i), shard, each, self);
        uint64_t next = phantom_field_decimal(&f, root, "next", UINT64_MAX);
        uint64_t end = phantom_field_decimal(&f, root, "sequence", UINT64_MAX);
        if (f.rc || next <= *since) return f.rc;
        *since = next;
        if (next >= end) return 0;
    }
}

bool wallet_event_spend(const struct wallet_event *event, struct phantom_spend *spend, uint64_t *bonded)
{
    struct phantom_ev_utxo_tx_submitted tx;
    struct phantom_ev_bond_locked bond;
    const uint8_t *bytes = event->payload.bytes, *end = bytes + event->payload.len;
    *bonded = 0;
    if (event->type == PHANTOM_TYPE_utxo_tx_submitted &&
        phantom_decode_utxo_tx_submitted(bytes, end, 1, &tx)) {
        *spend = PHANTOM_SPEND(event->type, &tx, bytes, event->payload.len);
        return true;
    }
    if (event->type != PHANTOM_TYPE_bond_locked || !phantom_decode_bond_locked(bytes, end, 1, &bond))
        return false;
    *spend = PHANTOM_SPEND(event->type, &bond, bytes, event->payload.len);
    *bonded = bond.amount;
    return true;
}

/* ---- finding a transaction ---- */

struct search {
    const struct wallet *w;
    const struct phantom_draft *draft;
    enum wallet_found found;
};

static bool is_input_of(const struct phantom_draft *draft, const struct phantom_rec_input *input)
{
    for (const struct phantom_coin *coin = draft->inputs; coin < draft->inputs + draft->input_cnt; coin++)
        if (coin->index == input->index && dsdn_equal32(coin->id, input->id)) return true;
    return false;
}

/* A PayJoin has all inputs of its original, and adds the receiver's. */
static int compare_with_draft(void *self, const struct wallet_event *event, struct dsdn_error *error)
{
    struct search *s = self;
    struct phantom_spend spend;
    uint64_t bonded;
    uint32_t same = 0, foreign = 0;
    uint8_t id[32], wanted[32];
    (void)error;
    if (!wallet_event_spend(event, &spend, &bonded)) return 0;
    for (struct dsdn_list inputs = spend.inputs; inputs.count;) {
        const struct phantom_rec_input input = phantom_next_input(&inputs);
        if (is_input_of(s->draft, &input))
            same++;
        else
            foreign += !phantom_book_find(&s->w->book, input.lock);
    }
    if (!same || same < s->draft->input_cnt) return 0;
    phantom_spend_id(&spend, s->draft->genesis, id);
    phantom_draft_id(s->draft, wanted);
    s->found = dsdn_equal32(id, wanted) ? WALLET_FOUND_SAME
               : foreign                ? WALLET_FOUND_JOINED
                                        : WALLET_FOUND_NOTHING;
    return 0;
}

int wallet_find_in_log(struct wallet *w, const struct phantom_draft *draft, enum wallet_found *found,
                       struct dsdn_error *error)
{
    struct search search = {w, draft, WALLET_FOUND_NOTHING};
    uint64_t since = w->shards[draft->shard].first;
    int rc = wallet_read_events(w, draft->shard, &since, compare_with_draft, &search, error);
    *found = search.found;
    return rc;
}

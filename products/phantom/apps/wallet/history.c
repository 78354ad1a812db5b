/* history.c: the command `history`.  It is derived from the node's log, so a restored wallet has it too.
 *
 * Only payments, bonds and imports state the values of their outputs.  Every other coin, such as a mint or a
 * returned bond, is known from being unspent or from the input that spent it.  So the entries add up to the
 * wallet's coins. */
#include "products/phantom/apps/wallet/events.h"

#include "log/array.h"
#include "products/phantom/rules/ledger/mint.h"
#include "products/phantom/rules/shards/route.h"

#include <inttypes.h>
#include <stdlib.h>

#define NO_ANCHOR UINT64_MAX

enum kind { PAID, RECEIVED, MOVED, ARRIVED, BONDED, MINED, PAYOUT, OTHER };
static const char *const kind_names[] = {"paid",   "received", "moved",  "arrived",
                                         "bonded", "mined",    "payout", "other"};

struct entry {
    uint8_t id[32], shard;
    enum kind kind;
    uint64_t anchor, fee;
    size_t serial;
    int64_t own, shared; /* how it changed these coins, including the fee */
    bool is_coin;        /* it stands for one output, and is merged with the other entries of its id */
    uint32_t index;      /* of that output */
    bool has_payee;
    struct phantom_address payee;
};

struct history {
    bool is_partial; /* the node lacks a shard, or the beginning of one */
    struct wallet *w;
    struct entry *entries;
    size_t cnt, cap;
};

/* ---- collecting ---- */

static int add(struct history *h, struct entry entry, struct dsdn_error *error)
{
    if (!ARRAY_ROOM(h->entries, h->cnt, h->cap)) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for the history");
    entry.serial = h->cnt;
    h->entries[h->cnt++] = entry;
    return 0;
}

/* Wraps instead of overflowing, because the node chooses the values. */
static void add_units(int64_t *sum, uint64_t units)
{
    *sum = (int64_t)((uint64_t)*sum + units);
}

static int64_t *change_of(struct entry *entry, enum phantom_chain chain)
{
    return chain == PHANTOM_CHAIN_SHARED ? &entry->shared : &entry->own;
}

static int add_coin(struct history *h, const struct wallet_coin *coin, struct dsdn_error *error)
{
    struct entry entry = {.shard = coin->shard,
                          .kind = coin->chain == PHANTOM_CHAIN_PAYOUT ? PAYOUT : OTHER,
                          .anchor = NO_ANCHOR,
                          .is_coin = true,
                          .index = coin->coin.index};
    memcpy(entry.id, coin->coin.id, 32);
    add_units(change_of(&entry, coin->chain), coin->coin.value);
    return add(h, entry, error);
}

static int add_mint(struct history *h, const struct wallet_event *event, struct dsdn_error *error)
{
    struct phantom_ev_mint_submitted mint;
    struct entry entry = {.shard = event->shard, .kind = MINED, .anchor = event->anchor};
    if (!phantom_decode_mint_submitted(event->payload.bytes, event->payload.bytes + event->payload.len, 1,
                                       &mint))
        return dsdn_fail(error, DSDN_E_MALFORMED, "the node sent a malformed mint");
    if (!wallet_owner(h->w, mint.kind, mint.lock)) return 0;
    phantom_mint_id(&mint, h->w->book.network, entry.id);
    return add(h, entry, error);
}

static int add_imports(struct history *h, const struct wallet_event *event, struct dsdn_error *error)
{
    struct phantom_ev_outputs_imported import;
    int rc = 0;
    if (!phantom_decode_outputs_imported(event->payload.bytes, event->payload.bytes + event->payload.len, 1,
                                         &import))
        return dsdn_fail(error, DSDN_E_MALFORMED, "the node sent a malformed import");
    for (uint64_t number = import.first; import.outputs.count && !rc; number++) {
        const struct phantom_rec_output output = phantom_next_output(&import.outputs);
        const struct phantom_book_entry *owner = wallet_owner(h->w, output.kind, output.lock);
        if (!owner) continue;
        struct entry entry = {.shard = event->shard, .kind = ARRIVED, .anchor = event->anchor};
        phantom_import_id(h->w->shards[event->shard].genesis, import.source, number, entry.id);
        add_units(change_of(&entry, owner->path.chain), output.value);
        rc = add(h, entry, error);
    }
    return rc;
}

static int count_inputs(struct history *h, struct dsdn_list inputs, struct entry *entry, uint32_t *own_cnt,
                        struct dsdn_error *error)
{
    int rc = 0;
    while (inputs.count && !rc) {
        const struct phantom_rec_input input = phantom_next_input(&inputs);
        const struct phantom_book_entry *owner = wallet_owner(h->w, input.kind, input.lock);
        entry->fee += input.value;
        if (!owner) continue;
        struct wallet_coin coin = {.coin = {.index = input.index, .value = input.value},
                                   .shard = entry->shard,
                                   .chain = owner->path.chain};
        memcpy(coin.coin.id, input.id, 32);
        add_units(change_of(entry, coin.chain), -input.value);
        ++*own_cnt;
        rc = add_coin(h, &coin, error);
    }
    return rc;
}

/* Returns the number of outputs that go to others.  One for another shard counts when it arrives there. */
static uint32_t count_outputs(const struct history *h, struct dsdn_list outputs, struct entry *entry)
{
    uint32_t foreign_cnt = 0;
    while (outputs.count) {
        const struct phantom_rec_output output = phantom_next_output(&outputs);
        const struct phantom_book_entry *owner = wallet_owner(h->w, output.kind, output.lock);
        entry->fee -= output.value;
        if (owner) {
            if (output.shard == entry->shard) add_units(change_of(entry, owner->path.chain), output.value);
            continue;
        }
        entry->payee = (struct phantom_address){.shard = output.shard, .kind = output.kind};
        memcpy(entry->payee.lock, output.lock, 32);
        foreign_cnt++;
    }
    return foreign_cnt;
}

static int add_event(void *self, const struct wallet_event *event, struct dsdn_error *error)
{
    struct history *h = self;
    struct entry entry = {.shard = event->shard, .anchor = event->anchor};
    struct phantom_spend spend;
    uint64_t bonded;
    uint32_t own_inputs = 0;
    if (event->type == PHANTOM_TYPE_mint_submitted) return add_mint(h, event, error);
    if (event->type == PHANTOM_TYPE_outputs_imported) return add_imports(h, event, error);
    if (!wallet_event_spend(event, &spend, &bonded))
        return dsdn_fail(error, DSDN_E_MALFORMED, "the node sent a malformed transaction");
    int rc = count_inputs(h, spend.inputs, &entry, &own_inputs, error);
    uint32_t foreign_outputs = count_outputs(h, spend.outputs, &entry);
    if (rc || (!own_inputs && !entry.own && !entry.shared)) return rc;
    int64_t total = entry.own;
    add_units(&total, (uint64_t)entry.shared);
    entry.kind = total > 0 ? RECEIVED : bonded ? BONDED : foreign_outputs ? PAID : MOVED;
    entry.has_payee = entry.kind == PAID && foreign_outputs == 1;
    entry.fee = own_inputs == spend.inputs.count ? entry.fee - bonded
                                                 : 0; /* the log does not say how a PayJoin's fee was split */
    phantom_spend_id(&spend, h->w->shards[event->shard].genesis, entry.id);
    return add(h, entry, error);
}

static int collect(struct history *h, struct dsdn_error *error)
{
    struct wallet *w = h->w;
    int rc = 0;
    for (uint32_t shard = 0; !rc && shard < PHANTOM_SHARDS_MAX; shard++) {
        uint64_t since = w->shards[shard].first;
        h->is_partial |= since > 0;
        if (since)
            fprintf(stderr,
                    "Warning: the history omits the early log of shard %u, which this node lacks. Use a node "
                    "without --light.\n",
                    shard);
        if (w->shards[shard].followed) rc = wallet_read_events(w, shard, &since, add_event, h, error);
    }
    for (size_t i = 0; !rc && i < w->coin_cnt; i++) rc = add_coin(h, &w->coins[i], error);
    return rc;
}

/* ---- merging ---- */

static int compare(uint64_t a, uint64_t b)
{
    return (a > b) - (a < b);
}

/* An event comes before its coins. */
static int by_id(const void *first, const void *second)
{
    const struct entry *a = first, *b = second;
    int order = memcmp(a->id, b->id, 32);
    return order                      ? order
           : a->is_coin != b->is_coin ? compare(a->is_coin, b->is_coin)
                                      : compare(a->index, b->index);
}

static int by_place(const void *first, const void *second)
{
    const struct entry *a = first, *b = second;
    return a->shard != b->shard     ? compare(a->shard, b->shard)
           : a->anchor != b->anchor ? compare(a->anchor, b->anchor)
                                    : compare(a->serial, b->serial);
}

static void merge(struct history *h)
{
    size_t kept = 0;
    if (!h->cnt) return;
    qsort(h->entries, h->cnt, sizeof *h->entries, by_id);
    struct entry previous = h->entries[0];
    for (size_t i = 1; i < h->cnt; i++) {
        const struct entry entry = h->entries[i];
        struct entry *merged = &h->entries[kept];
        bool is_repeated = by_id(&previous, &entry) == 0; /* it was spent while the log was read */
        previous = entry;
        if (!dsdn_equal32(merged->id, entry.id)) {
            h->entries[++kept] = entry;
        } else if (!is_repeated && (merged->is_coin || merged->kind == MINED)) {
            add_units(&merged->own, (uint64_t)entry.own);
            add_units(&merged->shared, (uint64_t)entry.shared);
        }
    }
    h->cnt = kept + 1;
    qsort(h->entries, h->cnt, sizeof *h->entries, by_place);
}

/* ---- printing ---- */

static void write_units(struct dsdn_text *t, const char *name, int64_t units)
{
    char text[24];
    snprintf(text, sizeof text, "%" PRId64, units);
    dsdn_text_member_string(t, name, text);
}

static void write_json(const struct history *h, struct dsdn_text *t)
{
    dsdn_text_key(t, "history");
    dsdn_text_open(t, '[');
    for (size_t i = 0; i < h->cnt; i++) {
        const struct entry *e = &h->entries[i];
        char payee[PHANTOM_ADDRESS_CAP];
        phantom_address_format(&e->payee, payee);
        dsdn_text_open(t, '{');
        dsdn_text_member_hex(t, "id", e->id, 32);
        dsdn_text_member_u64(t, "shard", e->shard);
        if (e->anchor != NO_ANCHOR) dsdn_text_member_decimal(t, "index", e->anchor);
        dsdn_text_member_string(t, "kind", kind_names[e->kind]);
        write_units(t, "amount", e->own);
        write_units(t, "shared", e->shared);
        if (e->fee) dsdn_text_member_decimal(t, "fee", e->fee);
        if (e->has_payee) dsdn_text_member_string(t, "to", payee);
        dsdn_text_close(t, '}');
    }
    dsdn_text_close(t, ']');
}

static void write_change(struct dsdn_text *t, int64_t units, const char *suffix)
{
    if (units)
        dsdn_text_format(t, " %c%s PC%s", units < 0 ? '-' : '+',
                         phantom_amount(units < 0 ? -(uint64_t)units : (uint64_t)units).text, suffix);
}

static void write_text(const struct history *h, struct dsdn_text *t)
{
    dsdn_text_format(t, "%s\n",
                     h->cnt ? "SHARD   ANCHOR  TRANSACTION       KIND      AMOUNT" : "No transactions.");
    for (size_t i = 0; i < h->cnt; i++) {
        const struct entry *e = &h->entries[i];
        char id[65], anchor[24] = "-", payee[PHANTOM_ADDRESS_CAP];
        dsdn_hex_encode(e->id, 32, id);
        phantom_address_format(&e->payee, payee);
        if (e->anchor != NO_ANCHOR) snprintf(anchor, sizeof anchor, "%" PRIu64, e->anchor);
        dsdn_text_format(t, "%5u %8s  %.16s  %-9s", e->shard, anchor, id, kind_names[e->kind]);
        write_change(t, e->own, "");
        write_change(t, e->shared, " shared");
        if (e->fee) dsdn_text_format(t, " (including a fee of %s)", phantom_amount(e->fee).text);
        if (e->has_payee) dsdn_text_format(t, " to %s", payee);
        dsdn_text_format(t, "\n");
    }
}

int wallet_history(struct wallet *w, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    struct history history = {.w = w};
    struct dsdn_text text;
    (void)arguments;
    int rc = wallet_sync(w, error);
    if (!rc) wallet_warn_of_record(w);
    wallet_release(w);
    history.is_partial = !rc && wallet_warn_of_unseen_shards(w);
    if (!rc) rc = collect(&history, error);
    if (!rc) {
        merge(&history);
        keyring_begin(&w->o->keyring, &text);
        (w->o->keyring.json ? write_json : write_text)(&history, &text);
        rc = keyring_print(&w->o->keyring, &text, error);
    }
    free(history.entries);
    if (rc || !history.is_partial) return rc;
    return dsdn_fail(error, DSDN_E_INCOMPLETE, "this history may lack payments; use a node without --light");
}

#include "products/phantom/wallet/book.h"

#include "log/array.h"
#include "products/phantom/wallet/silent.h"

#include <sodium.h>
#include <stdlib.h>

static int no_memory(struct dsdn_error *error)
{
    return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for the wallet's keys");
}

/* The place of the first entry that is not below the lock. */
static size_t place_of(const struct phantom_book *book, const uint8_t lock[32])
{
    size_t low = 0;
    for (size_t high = book->entry_cnt; low < high;) {
        size_t middle = low + (high - low) / 2;
        if (memcmp(book->entries[middle].lock, lock, 32) < 0)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

const struct phantom_book_entry *phantom_book_find(const struct phantom_book *book, const uint8_t lock[32])
{
    size_t place = place_of(book, lock);
    return place < book->entry_cnt && dsdn_equal32(book->entries[place].lock, lock) ? &book->entries[place] : NULL;
}

/* Merges sorted entries into the book, moving each existing one at most once. */
static int insert(struct phantom_book *book, const struct phantom_book_entry *added, size_t cnt, struct dsdn_error *error)
{
    size_t total = book->entry_cnt + cnt;
    if (!ARRAY_RESERVE(book->entries, book->entry_cap, total)) return no_memory(error);
    while (cnt--) {
        size_t place = place_of(book, added[cnt].lock);
        memmove(book->entries + place + cnt + 1, book->entries + place, (book->entry_cnt - place) * sizeof *added);
        book->entries[place + cnt] = added[cnt];
        book->entry_cnt = place;
    }
    book->entry_cnt = total;
    return 0;
}

int phantom_book_add(struct phantom_book *book, const struct phantom_book_entry *entry, struct dsdn_error *error)
{
    if (phantom_book_find(book, entry->lock)) return 0;
    struct phantom_book_entry copy = *entry;
    if (entry->policy && !(copy.policy = strdup(entry->policy))) return no_memory(error);
    int rc = insert(book, &copy, 1, error);
    if (rc) free(copy.policy);
    return rc;
}

void phantom_book_free(struct phantom_book *book)
{
    for (size_t i = 0; i < book->entry_cnt; i++) free(book->entries[i].policy);
    free(book->entries);
    *book = (struct phantom_book){0};
}

static int by_lock(const void *a, const void *b)
{
    return memcmp(((const struct phantom_book_entry *)a)->lock, ((const struct phantom_book_entry *)b)->lock, 32);
}

static int extend_chain(struct phantom_book *book, enum phantom_chain chain, struct dsdn_error *error)
{
    uint32_t *derived = &book->chains[chain].derived, end = book->chains[chain].used + PHANTOM_GAP;
    if (*derived >= end) return 0;
    struct phantom_book_entry *added = calloc(end - *derived, sizeof *added);
    if (!added) return no_memory(error);
    size_t cnt = 0;
    while (*derived < end) {
        uint8_t point[33];
        added[cnt].path = (struct phantom_path){.chain = chain, .index = (*derived)++};
        if (phantom_keys_point(book->keys, &added[cnt].path, point) && !phantom_book_find(book, point + 1))
            memcpy(added[cnt++].lock, point + 1, 32);
    }
    qsort(added, cnt, sizeof *added, by_lock);
    int rc = insert(book, added, cnt, error);
    free(added);
    return rc;
}

int phantom_book_extend(struct phantom_book *book, struct dsdn_error *error)
{
    int rc = 0;
    for (enum phantom_chain chain = 0; !rc && chain < PHANTOM_BOOK_CHAINS; chain++) rc = extend_chain(book, chain, error);
    return rc;
}

void phantom_book_issue(struct phantom_book *book, enum phantom_chain chain, uint8_t shard, struct phantom_address *address)
{
    uint32_t used = book->chains[chain].used, *issued = &book->chains[chain].issued;
    struct phantom_path path = {.chain = chain};
    uint8_t point[33];
    do path.index = *issued < used + PHANTOM_GAP ? (*issued)++ : used + randombytes_uniform(PHANTOM_GAP);
    while (!phantom_keys_point(book->keys, &path, point));
    *address = (struct phantom_address){.shard = shard};
    memcpy(address->lock, point + 1, 32);
}

void phantom_book_silent_address(const struct phantom_book *book, uint8_t shard, struct phantom_address *address)
{
    *address = (struct phantom_address){.silent = true, .shard = shard};
    phantom_point_of(address->scan_key, book->keys->scan_secret);
    memcpy(address->spend_key, book->spend_key, 33);
}

int phantom_book_add_policy(struct phantom_book *book, const struct phantom_policy *policy, struct dsdn_error *error)
{
    char text[sizeof policy->text];
    struct phantom_book_entry entry = {.kind = policy->kind, .path.chain = PHANTOM_CHAIN_SHARED, .policy = text};
    memcpy(text, policy->text, sizeof text);
    memcpy(entry.lock, policy->lock, 32);
    return phantom_book_add(book, &entry, error);
}

int phantom_book_mark(struct phantom_book *book, const uint8_t lock[32], struct dsdn_error *error)
{
    const struct phantom_book_entry *entry = phantom_book_find(book, lock);
    if (!entry || entry->path.chain >= PHANTOM_BOOK_CHAINS) return 0;
    enum phantom_chain chain = entry->path.chain;
    uint32_t used = entry->path.index + 1;
    if (used > book->chains[chain].issued) {
        book->chains[chain].issued = used;
        book->surprised = true;
    }
    if (used <= book->chains[chain].used) return 0;
    book->chains[chain].used = used;
    return phantom_book_extend(book, error);
}

static int find_silent(struct phantom_book *book, struct dsdn_list inputs, struct dsdn_list outputs, struct dsdn_error *error)
{
    struct phantom_silent_inputs sum = {0};
    struct phantom_silent_candidate candidates[PHANTOM_TX_ITEMS_MAX];
    size_t cnt = 0;
    while (inputs.count) {
        struct phantom_rec_input input = phantom_next_input(&inputs);
        phantom_silent_coin(&sum, input.id, input.index, input.kind == PHANTOM_LOCK_KEY ? input.lock : NULL);
    }
    while (outputs.count) {
        struct phantom_rec_output output = phantom_next_output(&outputs);
        candidates[cnt].found = false;
        if (output.kind == PHANTOM_LOCK_KEY) memcpy(candidates[cnt++].key, output.lock, 32);
    }
    uint8_t shared[33];
    if (!cnt || !phantom_silent_share(shared, &sum, book->keys->scan_secret, NULL)) return 0;
    phantom_silent_scan(candidates, cnt, shared, book->spend_key, NULL, 0);
    sodium_memzero(shared, sizeof shared);

    int rc = 0;
    for (size_t i = 0; !rc && i < cnt; i++) {
        if (!candidates[i].found) continue;
        struct phantom_book_entry entry = {.path.chain = PHANTOM_CHAIN_SILENT};
        memcpy(entry.lock, candidates[i].key, 32);
        memcpy(entry.path.tweak, candidates[i].tweak, 32);
        rc = phantom_book_add(book, &entry, error);
    }
    return rc;
}

/* Inputs show the keys of coins that are gone, whichever event made them. */
static int mark_spend(struct phantom_book *book, struct dsdn_list inputs, struct dsdn_list outputs, struct dsdn_error *error)
{
    int rc = 0;
    while (!rc && inputs.count) rc = phantom_book_mark(book, phantom_next_input(&inputs).lock, error);
    while (!rc && outputs.count) rc = phantom_book_mark(book, phantom_next_output(&outputs).lock, error);
    return rc;
}

int phantom_book_scan(struct phantom_book *book, uint16_t type, struct dsdn_view payload, struct dsdn_error *error)
{
    struct phantom_ev_utxo_tx_submitted tx;
    struct phantom_ev_bond_locked bond;
    const uint8_t *end = payload.bytes + payload.len;
    int rc;
    if (type == PHANTOM_TYPE_utxo_tx_submitted && phantom_decode_utxo_tx_submitted(payload.bytes, end, 1, &tx)) {
        rc = mark_spend(book, tx.inputs, tx.outputs, error);
        return rc ? rc : find_silent(book, tx.inputs, tx.outputs, error);
    }
    if (type == PHANTOM_TYPE_bond_locked && phantom_decode_bond_locked(payload.bytes, end, 1, &bond)) {
        rc = mark_spend(book, bond.inputs, bond.outputs, error);
        if (!rc) rc = phantom_book_mark(book, bond.bond_key, error);
        return rc ? rc : phantom_book_mark(book, bond.payout_key, error);
    }
    return dsdn_fail(error, DSDN_E_MALFORMED, "the node sent a malformed transaction");
}

static void annotate(const struct phantom_book *book, struct phantom_draft *draft, const uint8_t key[32])
{
    const struct phantom_book_entry *entry = phantom_book_find(book, key);
    if (entry && !entry->policy) phantom_draft_add_path(draft, key, &entry->path);
}

void phantom_book_annotate(const struct phantom_book *book, struct phantom_draft *draft)
{
    for (uint32_t i = 0; i < draft->input_cnt; i++) annotate(book, draft, draft->inputs[i].lock);
    for (uint32_t i = 0; i < draft->output_cnt; i++) annotate(book, draft, draft->outputs[i].address.lock);
    annotate(book, draft, draft->enrolment.bond_key);
    annotate(book, draft, draft->enrolment.payout_key);
}

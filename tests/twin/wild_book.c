/* wild_book.c: events of the order book, of manifests and of the blocklist. */
#include "tests/twin/wild_v5.h"

#include "tests/twin/wild_v6.h"

/* ---- the book ---- */

static uint64_t a_price(struct wild *w)
{
    uint64_t least = parameter(w, "work_min") > parameter(w, "receipt_min") ? parameter(w, "work_min") : parameter(w, "receipt_min");
    return one_in(w, 8) ? near_or_extreme(w, one_in(w, 2) ? least : 1ull << 48) : 1001 + 111 * below(w, 3);
}

static uint64_t an_expiry(struct wild *w)
{
    return one_in(w, 6) ? 0 : w->now + (one_in(w, 4) ? near(w, parameter(w, "claim_ms")) : 1000 * below(w, 20));
}

/* Most quotes of a log have one tier and one class, so that they meet. */
#define FILL_QUOTE(e, w)                                             \
    do {                                                             \
        (e)->id = thing(w, "quote", below(w, 6));                    \
        (e)->programs = (uint8_t)((w->seed + one_in(w, 12)) % 2);    \
        (e)->images = with_images(w);                                \
        (e)->tier = (uint8_t)((w->seed + one_in(w, 12)) % 3);        \
        (e)->slots = (uint8_t)(1 + below(w, one_in(w, 12) ? 16 : 2)); \
        (e)->price.units = a_price(w);                               \
        (e)->expiry = an_expiry(w);                                  \
    } while (0)

void make_offer_posted(struct wild *w, struct draft *d)
{
    static const uint16_t hours[] = {1, 24, 24, 24, 168, 720, 720, 2};
    struct dsdn_ev_offer_posted *e = EVENT_OF(d, offer_posted);
    d->author = who(some_node(w));
    FILL_QUOTE(e, w);
    e->hours = hours[below(w, 8)];
}

void make_order_posted(struct wild *w, struct draft *d)
{
    static const uint16_t hours[] = {1, 1, 1, 2, 3, 24, 25, 720};
    struct dsdn_ev_order_posted *e = EVENT_OF(d, order_posted);
    d->author = (int)a_wallet(w);
    FILL_QUOTE(e, w);
    e->hours = hours[below(w, 8)];
    if (!one_in(w, 6)) return;
    e->node = some_node(w);
    if (!one_in(w, 8)) e->expiry = 0;
}

/* Names a row of a table, and makes the account in one of its columns the author. */
static const uint8_t *by_party(struct wild *w, struct draft *d, const char *table, const char *party)
{
    const struct fact *row = one_in(w, 16) ? NULL : some(w, table);
    d->author = row ? who(get_bytes(row, party)) : (int)a_wallet(w);
    return row ? row_id(w, row->key.bytes) : random_hash(w);
}

void make_quote_cancelled(struct wild *w, struct draft *d)
{
    EVENT_OF(d, quote_cancelled)->quote = by_party(w, d, "quote", "owner");
}

void make_contract_collected(struct wild *w, struct draft *d)
{
    EVENT_OF(d, contract_collected)->contract = by_party(w, d, "contract", "node");
}

void make_contract_cancelled(struct wild *w, struct draft *d)
{
    EVENT_OF(d, contract_cancelled)->contract = by_party(w, d, "contract", "buyer");
}

/* ---- manifests and the blocklist ---- */

/* Up to three targets of the pool, or their entries. */
static struct dsdn_list targets(struct wild *w, bool entries)
{
    uint32_t cnt = one_in(w, 16) ? 0 : 1 + (uint32_t)below(w, 3), first = (uint32_t)below(w, 8);
    uint8_t *ids = room(w, 96);
    for (uint32_t i = 0; i < cnt; i++) {
        const uint8_t *hash = thing(w, "object", (first + i) % 8);
        memcpy(ids + 32 * i, hash, 32);
        if (entries) dsdn_tagged("dsdn/block-hash/5", hash, 32, ids + 32 * i);
    }
    if (entries && one_in(w, 4)) dsdn_tagged("dsdn/block-host/5", "a.example", 9, ids);
    sort_ids(ids, cnt);
    return (struct dsdn_list){ids, cnt, 32 * cnt};
}

void make_manifest_declared(struct wild *w, struct draft *d)
{
    static const char *const names[] = {"app", "a.example", "b_2-x", "", "App", "a..b", "a.", ".a"};
    struct dsdn_ev_manifest_declared *e = EVENT_OF(d, manifest_declared);
    d->author = (int)a_wallet(w);
    e->name = text(w, names[below(w, one_in(w, 4) ? 8 : 2)]);
    e->hashes = targets(w, false);
    e->endpoint = text(w, names[below(w, one_in(w, 4) ? 8 : 4)]);
    uint32_t len = 63 + (uint32_t)below(w, 2);
    if (one_in(w, 12)) e->endpoint = (struct dsdn_view){memset(room(w, len), 'x', len), len};
}

static struct dsdn_list blockers(struct wild *w, struct draft *d)
{
    d->author = (int)a_validator(w);
    return one_in(w, 2) ? founders_say(w, &d->author) : (struct dsdn_list){room(w, 1), 0, 0};
}

void make_pointer_blocked(struct wild *w, struct draft *d)
{
    EVENT_OF(d, pointer_blocked)->entries = targets(w, true);
    EVENT_OF(d, pointer_blocked)->basis = (uint16_t)below(w, 3);
    EVENT_OF(d, pointer_blocked)->approvals = blockers(w, d);
}

void make_pointer_unblocked(struct wild *w, struct draft *d)
{
    EVENT_OF(d, pointer_unblocked)->entries = targets(w, true);
    EVENT_OF(d, pointer_unblocked)->approvals = blockers(w, d);
}

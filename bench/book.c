/* book.c: how long an order takes against a large order book.  usage: bench-book [ROWS]
 *
 * The offers are put into the table directly.  Each order goes through its reducer and the update of the indexes, without a signature,
 * and fills 1 or 16 offers.  Times are the median and the 99th percentile. */
#include "bench/timing.h"
#include "tests/support/rent_util.h"

#include "roles/book/book.h"

#include <stdio.h>

enum { ORDERS = 1000, SLOTS = 16, QUOTE_KEYS = 1 << 24, ORDER_KEYS = 1 << 28 };

static struct chain chain;

static void reserve(uint32_t table, uint32_t rows)
{
    assert_int_equal(dsdn_table_reserve(&chain_state(&chain)->tables[table], rows, NULL), 0);
}

static void fill_book(uint32_t rows)
{
    static const uint16_t terms[] = {1, 24, 168, 720};
    struct dsdn_state *s = chain_state(&chain);
    uint8_t key[32];
    reserve(dsdn_TABLE_quote, rows);
    for (uint32_t i = 0; i < rows; i++) {
        if (i % SLOTS == 0) {
            made_key(i / SLOTS, key);
            chain_node(&chain, key, DSDN_NODE_ROLE_STORAGE, 0, DSDN_NODE_ACTIVE);
            reserve(dsdn_TABLE_seller, 1);
            dsdn_seller_edit(s, dsdn_seller_insert(s, key))->offered = SLOTS;
        }
        struct dsdn_row_quote q = {.ordinal = i, .slots = 1, .hours = terms[i % 4], .price = 1000000 + i * 2654435761u % 1000000, .expiry = UINT64_MAX};
        made_key(QUOTE_KEYS + i, q.quote);
        memcpy(q.owner, key, 32);
        dsdn_quote_sort(&q);
        *dsdn_quote_edit_indexed(s, dsdn_quote_insert(s, q.quote)) = q;
        dsdn_state_settle(s);
    }
}

static void measure(uint8_t slots)
{
    static const uint8_t any[32];
    struct dsdn_state *s = chain_state(&chain);
    struct dsdn_context c = {.state = s, .time_ms = chain.time_ms, .version = dsdn_head(s)->version, .author = key_bytes(&chain, BOB),
                             .bundle_kind = DSDN_BUNDLE_POOL};
    uint64_t ns[ORDERS];
    uint32_t rows = s->tables[dsdn_TABLE_quote].live_cnt, contracts = s->tables[dsdn_TABLE_contract].live_cnt;
    reserve(dsdn_TABLE_contract, ORDERS * slots);
    reserve(dsdn_sys_TABLE_deadline, ORDERS * slots);
    for (uint32_t i = 0; i < ORDERS; i++) {
        uint8_t id[32];
        made_key(ORDER_KEYS + ORDERS * (uint32_t)slots + i, id);
        const struct dsdn_ev_order_posted e = {.id = id, .slots = slots, .hours = 1, .price = {0, 2000000}, .node = any};
        uint64_t begun = now_ns();
        dsdn_outcome outcome = dsdn_reduce_order_posted(&c, &e);
        dsdn_state_settle(s);
        ns[i] = now_ns() - begun;
        gives(OK, outcome);
    }
    assert_int_equal(s->tables[dsdn_TABLE_contract].live_cnt, contracts + ORDERS * slots);
    qsort(ns, ORDERS, sizeof *ns, by_value);
    const uint64_t median = ns[ORDERS / 2], tail = ns[ORDERS * 99 / 100];
    printf("order that fills %2u of %u offers: %.1f us, 99 %% under %.1f us (target: 50 us)\n", slots, rows, (double)median / 1e3, (double)tail / 1e3);
}

int main(int argc, char **argv)
{
    unsigned long rows = argc > 1 ? strtoul(argv[1], NULL, 10) : 1000000;
    if (rows < ORDERS * (SLOTS + 1) || rows > QUOTE_KEYS) {
        fprintf(stderr, "usage: bench-book [ROWS], from %d to %d\n", ORDERS * (SLOTS + 1), QUOTE_KEYS);
        return 2;
    }
    rent_open(&chain, (struct chain_options){.version = 5});
    fill_book((uint32_t)rows);
    measure(1);
    measure(SLOTS);
    chain_close(&chain);
    return 0;
}

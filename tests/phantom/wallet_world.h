/* wallet_world.h: wallets on a real ledger, without a node. */
#ifndef TESTS_PHANTOM_WALLET_WORLD_H
#define TESTS_PHANTOM_WALLET_WORLD_H

#include "products/phantom/wallet/payjoin.h"
#include "tests/phantom/chain.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>
#include <ftw.h>

#define PC PHANTOM_COIN

struct person {
    struct phantom_keys keys;
    struct phantom_book book;
    char dir[64], key[PHANTOM_KEY_TEXT_CAP];
};

static struct chain *hub;
static struct person alice, bob, carol;
static struct dsdn_error error;
static const struct phantom_rates rates = {10, 10000};

#define OK(call) \
    do { \
        if (call) fail_msg("%s: %s", #call, error.message); \
    } while (0)

#define FAILS(call, code, words) \
    do { \
        error.message[0] = 0; \
        int got = (call); \
        if (got != (code) || !strstr(error.message, words)) fail_msg("%s gave %d: %s", #call, got, error.message); \
    } while (0)

static inline void person_open(struct person *p, uint8_t seed)
{
    uint8_t point[33];
    OK(phantom_keys_from_seed(&p->keys, (uint8_t[32]){seed}, PHANTOM_ALL_ROLES, &error));
    OK(phantom_book_load(&p->book, &p->keys, NULL, &error));
    assert_true(phantom_keys_point(&p->keys, &(struct phantom_path){.chain = PHANTOM_CHAIN_SHARED, .index = seed}, point));
    phantom_policy_key_format(point + 1, p->key);
    strcpy(p->dir, "/tmp/phantom-wallet-XXXXXX");
    assert_non_null(mkdtemp(p->dir));
}

static inline int remove_entry(const char *path, const struct stat *status, int type, struct FTW *place)
{
    (void)status, (void)type, (void)place;
    return remove(path);
}

static inline void person_close(struct person *p)
{
    phantom_book_free(&p->book);
    nftw(p->dir, remove_entry, 8, FTW_DEPTH | FTW_PHYS);
}

static inline int world_open(void **state)
{
    (void)state;
    struct phantom_row_profile profile = chain_profile();
    profile.maturity = 0;
    profile.bond = 100 * PC;
    hub = chain_new(&profile, 1);
    person_open(&alice, 1);
    person_open(&bob, 2);
    person_open(&carol, 3);
    return 0;
}

static inline int world_close(void **state)
{
    (void)state;
    chain_supply(hub);
    chain_free(hub);
    person_close(&alice);
    person_close(&bob);
    person_close(&carol);
    return 0;
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, world_open, world_close)

static inline struct phantom_address address_of(struct person *p, enum phantom_chain chain)
{
    struct phantom_address address;
    phantom_book_issue(&p->book, chain, PHANTOM_HUB, &address);
    return address;
}

/* Makes a coin for an address. */
static inline struct phantom_coin give(struct phantom_address to, uint64_t value)
{
    struct chain_coin mined = chain_mine(hub, 7);
    struct phantom_coin coin = {.value = value, .kind = to.kind};
    struct phantom_tx tx = {.input_cnt = 1, .inputs = {chain_input(&mined)}, .output_cnt = 1,
                            .outputs = {{.value = value, .kind = to.kind, .lock = to.lock}}};
    memcpy(coin.lock, to.lock, 32);
    chain_add_tx(hub, &tx, &mined.owner, coin.id);
    assert_int_equal(chain_anchor(hub), DSDN_OUTCOME_OK);
    return coin;
}

static inline struct phantom_draft payment(struct phantom_address to, uint64_t value)
{
    struct phantom_draft draft = {.type = PHANTOM_TYPE_utxo_tx_submitted, .output_cnt = 1, .outputs = {{value, to, {0}}}};
    memcpy(draft.genesis, hub->genesis.hash, 32);
    return draft;
}

static inline void fund(struct person *p, struct phantom_draft *draft, struct phantom_coin *coins, size_t cnt)
{
    struct phantom_funding funding = {coins, cnt, rates, address_of(p, PHANTOM_CHAIN_CHANGE), false, false};
    OK(phantom_draft_fund(draft, &funding, &error));
    phantom_book_annotate(&p->book, draft);
}

/* A draft travels as text between any two steps. */
static inline void transmit(struct phantom_draft *draft)
{
    struct dsdn_text text;
    dsdn_text_init(&text, PHANTOM_DRAFT_MAX, 2);
    phantom_draft_write(draft, &text);
    OK(phantom_draft_read(draft, text.bytes, text.len, &error));
    dsdn_text_free(&text);
}

static inline int try_sign(const struct person *p, struct phantom_draft *draft, unsigned roles, const struct dsdn_io *io)
{
    struct phantom_keys keys = p->keys;
    uint32_t added;
    for (unsigned role = 0; role < PHANTOM_ROLE_CNT; role++) keys.accounts[role].has_secret = roles >> role & 1;
    transmit(draft);
    return phantom_draft_sign(draft, &(struct phantom_signer){&keys, io, p->dir}, &added, &error);
}

static inline void sign(const struct person *p, struct phantom_draft *draft)
{
    OK(try_sign(p, draft, 1u << PHANTOM_ROLE_WALLET, &dsdn_io_system));
}

static uint8_t payload[PHANTOM_TX_MAX];
static uint32_t payload_len;

static inline int finish(struct phantom_draft *draft)
{
    transmit(draft);
    return phantom_draft_finish(draft, payload, &payload_len, &error);
}

static inline dsdn_outcome submit(struct phantom_draft *draft)
{
    OK(finish(draft));
    chain_add_payload(hub, draft->type, payload, payload_len);
    return chain_anchor(hub);
}

/* The unspent coins with locks of this chain in the book. */
static inline size_t coins_of(const struct phantom_book *book, enum phantom_chain chain, struct phantom_coin *coins)
{
    const struct dsdn_table *table = &hub->s->tables[phantom_TABLE_output];
    size_t cnt = 0;
    for (uint32_t row = 0; row < table->row_end; row++) {
        if (!dsdn_table_live(table, row)) continue;
        const struct phantom_row_output *output = phantom_output_at(hub->s, row);
        const struct phantom_book_entry *entry = phantom_book_find(book, output->lock);
        if (!entry || entry->path.chain != chain) continue;
        coins[cnt] = (struct phantom_coin){.index = __builtin_bswap32(dsdn_load32(output->index)), .value = output->value,
                                           .kind = output->kind};
        memcpy(coins[cnt].id, output->id, 32);
        memcpy(coins[cnt++].lock, output->lock, 32);
    }
    return cnt;
}

#endif

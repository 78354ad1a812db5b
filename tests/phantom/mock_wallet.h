/* mock_wallet.h: a wallet in a fresh directory, and its coins in the mock node. */
#ifndef TESTS_PHANTOM_MOCK_WALLET_H
#define TESTS_PHANTOM_MOCK_WALLET_H

#include "tests/phantom/mock_node.h"

#include <ftw.h>
#include <sys/mman.h>
#include <sys/stat.h>

#define PC         PHANTOM_COIN
#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

static struct phantom_keys own, other;
static char directory[64];

/* Each command derives hundreds of keys.  Those of `own` are cached in memory that the commands share. */
enum { CACHED_CHAINS = sizeof own.chains / sizeof *own.chains, CACHED_KEYS = 128 };
static uint8_t (*own_points)[CACHED_KEYS][33];

__typeof__(phantom_keys_point) __real_phantom_keys_point, __wrap_phantom_keys_point;

bool __wrap_phantom_keys_point(const struct phantom_keys *keys, const struct phantom_path *path,
                               uint8_t point[33])
{
    if (path->chain == PHANTOM_CHAIN_SILENT || path->index >= CACHED_KEYS ||
        memcmp(&keys->chains[path->chain], &own.chains[path->chain], sizeof *own.chains) != 0)
        return __real_phantom_keys_point(keys, path, point);
    uint8_t *cached = own_points[path->chain][path->index];
    if (!cached[0] && !__real_phantom_keys_point(keys, path, cached)) return false;
    memcpy(point, cached, 33);
    return true;
}

static inline struct phantom_address address_at(const struct phantom_keys *keys, enum phantom_chain chain,
                                                uint32_t index, uint8_t shard)
{
    struct phantom_address address = {.shard = shard};
    uint8_t point[33];
    assert_true(phantom_keys_point(keys, &(struct phantom_path){.chain = chain, .index = index}, point));
    memcpy(address.lock, point + 1, 32);
    return address;
}

/* An address of somebody else. */
static inline const char *payee(uint8_t shard)
{
    static char text[PHANTOM_ADDRESS_CAP];
    const struct phantom_address address = address_at(&other, PHANTOM_CHAIN_RECEIVE, 0, shard);
    phantom_address_format(&address, text);
    return text;
}

static inline void give(enum phantom_chain chain, uint8_t shard, uint64_t value, uint64_t mature_at)
{
    static uint8_t serial;
    struct wallet_coin *coin = &node->coins[node->coin_cnt++];
    *coin = (struct wallet_coin){
        .coin = {.id = {++serial}, .value = value}, .mature_at = mature_at, .shard = shard};
    memcpy(coin->coin.lock, address_at(&own, chain, 0, shard).lock, 32);
}

static inline bool is_of(const struct phantom_keys *keys, enum phantom_chain chain, const uint8_t lock[32])
{
    for (uint32_t index = 0; index < 20; index++)
        if (dsdn_equal32(address_at(keys, chain, index, 0).lock, lock)) return true;
    return false;
}

static inline uint64_t held(const struct phantom_keys *keys, enum phantom_chain chain, uint8_t shard)
{
    uint64_t sum = 0;
    for (const struct wallet_coin *coin = node->coins; coin < node->coins + node->coin_cnt; coin++)
        if (coin->shard == shard && is_of(keys, chain, coin->coin.lock)) sum += coin->coin.value;
    return sum;
}

static inline uint64_t paid(uint8_t shard)
{
    return held(&other, PHANTOM_CHAIN_RECEIVE, shard);
}

static inline bool printed_address_is(uint32_t index)
{
    char text[PHANTOM_ADDRESS_CAP];
    const struct phantom_address address = address_at(&own, PHANTOM_CHAIN_RECEIVE, index, 0);
    phantom_address_format(&address, text);
    return strstr(out, text) != NULL;
}

static inline void add_seat(uint8_t operator_key, uint64_t bond, bool leaving)
{
    uint8_t key = (uint8_t)node->seat_cnt++;
    node->seats[key] = (struct wallet_seat){
        .keys = {.seat = {key}, .operator_key = {operator_key}}, .bond = bond, .leaving = leaving};
    if (!key) memcpy(node->seats[0].keys.bond_key, address_at(&own, PHANTOM_CHAIN_BOND, 0, 0).lock, 32);
}

static inline bool exists(const char *path)
{
    return access(path, F_OK) == 0;
}

static inline int set_up(void **state)
{
    (void)state;
    *node = (struct mock_node){.network = 1, .fee_per_byte = 10, .statuses = ""};
    strcpy(directory, "/tmp/phantom-commands-XXXXXX");
    return !mkdtemp(directory) || chdir(directory) ||
           phantom_keys_create("wallet", &own, (struct dsdn_view){0}, NULL);
}

static inline int remove_entry(const char *path, const struct stat *status, int type, struct FTW *place)
{
    (void)status, (void)type, (void)place;
    return remove(path);
}

static inline int tear_down(void **state)
{
    (void)state;
    return chdir("/") || nftw(directory, remove_entry, 8, FTW_DEPTH | FTW_PHYS);
}

static inline int set_up_group(void **state)
{
    (void)state;
    node = mmap(NULL, sizeof *node, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    own_points = mmap(NULL, CACHED_CHAINS * sizeof *own_points, PROT_READ | PROT_WRITE,
                      MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    if (node == MAP_FAILED || own_points == MAP_FAILED || dsdn_sign_self_test(NULL) ||
        phantom_keys_from_seed(&own, (uint8_t[32]){1}, PHANTOM_ALL_ROLES, NULL) ||
        phantom_keys_from_seed(&other, (uint8_t[32]){2}, 0, NULL))
        return 1;
    unsetenv("DSDN_PHANTOM_WALLET");
    return 0;
}

#endif

/* keys.h: the keys of a wallet or signer, and their two files (docs/formats/phantom-wallet.md).
 *
 * One seed gives an account for each role, and the scan secret of the silent address.  DIR/watch.json holds
 * what is needed to find coins.  DIR/secret holds the secrets of some roles; a watch-only wallet has none.
 * The seed itself is not stored. */
#ifndef PHANTOM_WALLET_KEYS_H
#define PHANTOM_WALLET_KEYS_H

#include "log/json.h"
#include "log/json_value.h"
#include "products/phantom/wallet/bip32.h"

#define PHANTOM_SEED_TEXT_CAP 68u
#define PHANTOM_SHARED_KEYS   100u /* keys of a wallet that policies may name */
/* A draft cannot pass off as change a key that its owner could never find by searching. */
#define PHANTOM_INDEX_MAX 9999999u

enum phantom_role { PHANTOM_ROLE_WALLET, PHANTOM_ROLE_BOND, PHANTOM_ROLE_PAYOUT, PHANTOM_ROLE_CNT };
#define PHANTOM_ALL_ROLES 7u /* a set has bit 1 << role for each member */

/* A numbered series of keys of one role. */
enum phantom_chain {
    PHANTOM_CHAIN_RECEIVE,
    PHANTOM_CHAIN_CHANGE,
    PHANTOM_CHAIN_PAYOUT,
    PHANTOM_CHAIN_BOND,
    PHANTOM_CHAIN_SHARED, /* members of MuSig2 groups and leaves of predicates */
    PHANTOM_CHAIN_SILENT, /* key 0 is the spend key; a coin's key is that plus a tweak */
    PHANTOM_CHAIN_OPERATOR,
    PHANTOM_CHAIN_CNT
};

struct phantom_path {
    enum phantom_chain chain;
    uint32_t index;    /* at most PHANTOM_INDEX_MAX */
    uint8_t tweak[32]; /* zero outside the silent chain */
};

struct phantom_keys {
    struct phantom_bip32 accounts[PHANTOM_ROLE_CNT];
    struct phantom_bip32 chains[PHANTOM_CHAIN_CNT]; /* their public children */
    uint8_t scan_secret[32];
};

extern const char *const phantom_role_names[PHANTOM_ROLE_CNT];
extern const char *const phantom_chain_names[PHANTOM_CHAIN_CNT];
enum phantom_role phantom_chain_role(enum phantom_chain chain);

/* A seed is written as Bech32m with the prefix "pcseed", so that a typing error is detected. */
void phantom_seed_format(const uint8_t seed[32], char text[PHANTOM_SEED_TEXT_CAP]);
int phantom_seed_parse(uint8_t seed[32], const char *text, size_t len, struct dsdn_error *error);

/* phantom_keys_from_seed derives all accounts and keeps the secrets of `roles`. */
int phantom_keys_from_seed(struct phantom_keys *keys, const uint8_t seed[32], unsigned roles,
                           struct dsdn_error *error);
void phantom_keys_wipe(struct phantom_keys *keys);

/* phantom_keys_derive_chains fills in `chains`.  The functions that make or read keys call it. */
bool phantom_keys_derive_chains(struct phantom_keys *keys);

/* phantom_keys_point derives a public key; point + 1 is its x-only form. */
bool phantom_keys_point(const struct phantom_keys *keys, const struct phantom_path *path, uint8_t point[33]);

/* phantom_keys_secret derives the secret of the x-only key, that is, of the point with an even y.  It returns
 * false if the role's secret is absent or the path does not lead to `key`. */
bool phantom_keys_secret(const struct phantom_keys *keys, const struct phantom_path *path,
                         const uint8_t key[32], uint8_t secret[32]);

/* The contents of watch.json: as a value within other JSON, and as a whole text. */
void phantom_keys_to_json(const struct phantom_keys *keys, struct dsdn_text *text);
int phantom_keys_from_json(struct phantom_keys *keys, const json_t *root, struct dsdn_error *error);
void phantom_keys_write_watch(const struct phantom_keys *keys, struct dsdn_text *text);
int phantom_keys_read_watch(struct phantom_keys *keys, const void *text, size_t len, struct dsdn_error *error);
int phantom_keys_import(struct phantom_keys *keys, const char *path, struct dsdn_error *error);

/* phantom_keys_create makes the directory and its files: EXISTS if it holds keys.  An empty passphrase leaves
 * the secrets protected only by the file's mode. */
int phantom_keys_create(const char *dir, const struct phantom_keys *keys, struct dsdn_view passphrase,
                        struct dsdn_error *error);
/* phantom_keys_remove undoes that, for keys that were never used. */
void phantom_keys_remove(const char *dir);

/* phantom_keys_open reads watch.json, and phantom_keys_unlock adds the secrets of `roles`: USAGE if one is
 * absent, for a wrong passphrase, and for a file that others can read. */
int phantom_keys_open(struct phantom_keys *keys, const char *dir, struct dsdn_error *error);
int phantom_keys_unlock(struct phantom_keys *keys, const char *dir, unsigned roles, struct dsdn_view passphrase,
                        struct dsdn_error *error);

#endif

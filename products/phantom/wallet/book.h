/* book.h: the locks that a wallet watches, and how far it has scanned.  It is kept in DIR/book.json.
 *
 * Everything but the policies can be found again from the keys and the log.  For that, a key is never handed
 * out more than PHANTOM_GAP places beyond the last one that the log shows in use. */
#ifndef PHANTOM_WALLET_BOOK_H
#define PHANTOM_WALLET_BOOK_H

#include "products/phantom/wallet/draft.h"

#define PHANTOM_GAP         100u
#define PHANTOM_BOOK_CHAINS (PHANTOM_CHAIN_BOND + 1)

struct phantom_book_entry {
    uint8_t lock[32], kind;
    struct phantom_path path; /* for a policy only the chain is set, to PHANTOM_CHAIN_SHARED */
    char *policy;
};

struct phantom_book {
    const struct phantom_keys *keys;
    uint8_t spend_key[33];                /* of the silent address */
    uint8_t network[32];                  /* zero until the wallet has seen a node */
    uint64_t scanned[PHANTOM_SHARDS_MAX]; /* batches */
    struct {
        uint32_t used, issued, derived; /* each is one above the highest index */
    } chains[PHANTOM_BOOK_CHAINS];
    bool surprised; /* a key was in use that this book had not issued, so more may lie behind it */
    struct phantom_book_entry *entries; /* sorted by lock; they move when one is added */
    size_t entry_cnt, entry_cap;
};

/* phantom_book_load gives a new book if the directory has none, or `dir` is NULL.  Free the book even if this fails. */
int phantom_book_load(struct phantom_book *book, const struct phantom_keys *keys, const char *dir,
                      struct dsdn_error *error);
int phantom_book_save(const struct phantom_book *book, const char *dir, struct dsdn_error *error);
void phantom_book_free(struct phantom_book *book);

const struct phantom_book_entry *phantom_book_find(const struct phantom_book *book, const uint8_t lock[32]);

/* phantom_book_issue hands out an unused key of a chain below PHANTOM_BOOK_CHAINS, as an address. */
void phantom_book_issue(struct phantom_book *book, enum phantom_chain chain, uint8_t shard, struct phantom_address *address);
void phantom_book_silent_address(const struct phantom_book *book, uint8_t shard, struct phantom_address *address);

int phantom_book_add_policy(struct phantom_book *book, const struct phantom_policy *policy, struct dsdn_error *error);

/* phantom_book_mark records that a lock is in use, if it is the wallet's. */
int phantom_book_mark(struct phantom_book *book, const uint8_t lock[32], struct dsdn_error *error);

/* phantom_book_scan marks the locks of an applied UtxoTxSubmitted or BondLocked, and finds silent payments. */
int phantom_book_scan(struct phantom_book *book, uint16_t type, struct dsdn_view payload, struct dsdn_error *error);

/* phantom_book_annotate adds to a draft the paths of all the wallet's keys in it. */
void phantom_book_annotate(const struct phantom_book *book, struct phantom_draft *draft);

/* These two are for book_file.c.  The second derives the keys that the counters call for. */
int phantom_book_add(struct phantom_book *book, const struct phantom_book_entry *entry, struct dsdn_error *error);
int phantom_book_extend(struct phantom_book *book, struct dsdn_error *error);

#endif

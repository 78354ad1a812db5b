/* wallet.h: dsdn-wallet: an open wallet, what it has learnt from a node, and the commands. */
#ifndef PHANTOM_APPS_WALLET_WALLET_H
#define PHANTOM_APPS_WALLET_WALLET_H

#include "products/phantom/apps/keyring/keyring.h"
#include "products/phantom/node/client.h"
#include "products/phantom/wallet/fields.h"
#include "products/phantom/wallet/payjoin.h"

#define WALLET_POLL_MS 250u

struct wallet_options {
    struct keyring_options keyring;
    const char *node, *watch, *signer, *policy, *from, *to, *draft, *output, *address;
    const char *listen, *public_url, *tls_cert, *tls_key;
    uint64_t at_least;
    uint32_t shard, operator_index, timeout_s;
    bool silent, rescan, no_payjoin;
};

struct wallet_coin {
    struct phantom_coin coin;
    uint64_t mature_at;
    uint8_t shard;
    enum phantom_chain chain;
};

struct wallet {
    const struct wallet_options *o;
    int lock; /* -1 once the directory is released; the book is then no longer saved */
    struct phantom_keys keys;
    struct phantom_book book;
    struct phantom_client node;

    /* As of the latest wallet_sync: */
    struct phantom_rates rates;
    uint64_t bond;
    uint64_t unscanned; /* bits of the shards for which the user was told that they cannot be scanned */
    struct {
        bool followed;
        uint8_t genesis[32];
        uint64_t index, first; /* first: of the batches that the node has */
    } shards[PHANTOM_SHARDS_MAX];
    struct wallet_coin *coins;
    size_t coin_cnt, coin_cap;
};

/* The coins that a payment may use: those of the wallet or payout role, or of one shared lock. */
struct wallet_source {
    enum phantom_role role;
    struct phantom_policy policy;
};

struct wallet_seat {
    struct phantom_enrolment keys;
    uint8_t bond_id[32];
    uint64_t bond;
    bool leaving;
};

/* ---- wallet.c ---- */

/* wallet_run opens and locks the wallet, calls `command`, and closes it. */
int wallet_run(const struct wallet_options *o, const struct cli_arguments *arguments,
               int (*command)(struct wallet *w, const struct cli_arguments *arguments, struct dsdn_error *error),
               struct dsdn_error *error);
int wallet_save(const struct wallet *w, struct dsdn_error *error);

/* wallet_release lets other commands use the directory while this one waits. */
void wallet_release(struct wallet *w);

/* wallet_text_argument gives an argument itself, or for @FILE that file's text.  Free the result. */
int wallet_text_argument(const char *argument, size_t max, char **text, size_t *len, struct dsdn_error *error);

bool wallet_source_has(const struct wallet_source *source, const struct wallet_coin *coin);
bool wallet_is_mature(const struct wallet *w, const struct wallet_coin *coin);
uint64_t wallet_spendable(const struct wallet *w, const struct wallet_source *source, uint32_t shard);

enum wallet_ages { WALLET_MATURE = 1, WALLET_IMMATURE = 2 };

/* wallet_fund completes a draft that has its type, shard and outputs.  AGAIN if the coins do not suffice. */
int wallet_fund(struct wallet *w, struct phantom_draft *draft, const struct wallet_source *source, unsigned ages,
                bool sweep, struct dsdn_error *error);

/* ---- sign.c ---- */

bool wallet_has_signer(const struct wallet_options *o);
int wallet_init_with_signer(const struct wallet_options *o, struct dsdn_error *error);

/* wallet_check_payee fails for an address that the wallet's signer cannot pay. */
int wallet_check_payee(const struct wallet *w, const struct phantom_address *to, struct dsdn_error *error);

/* wallet_unlock comes before wallet_sign, which completes a draft. */
int wallet_unlock(struct wallet *w, unsigned roles, struct dsdn_error *error);
int wallet_sign(struct wallet *w, struct phantom_draft *draft, struct dsdn_error *error);

/* wallet_sign_file is `draft sign FILE` for a wallet with an external signer. */
int wallet_sign_file(struct wallet *w, const struct cli_arguments *arguments, struct dsdn_error *error);

/* ---- sync.c ---- */

/* wallet_fetch puts the response in w->node, and a failure in the result. */
struct phantom_fields wallet_fetch(struct wallet *w, const char *path, struct dsdn_error *error);

/* wallet_sync scans new transactions, fetches the wallet's coins and saves the book. */
int wallet_sync(struct wallet *w, struct dsdn_error *error);
/* wallet_warn_of_unseen_shards returns true if there are any. */
bool wallet_warn_of_unseen_shards(struct wallet *w);

/* wallet_owner is NULL unless an output with this lock counts as the wallet's coin. */
const struct phantom_book_entry *wallet_owner(const struct wallet *w, uint8_t kind, const uint8_t lock[32]);

/* wallet_add_coin appends a coin to w->coins and sets its chain.  It ignores one that the wallet cannot
 * spend. */
int wallet_add_coin(struct wallet *w, struct wallet_coin coin, struct dsdn_error *error);

/* wallet_await syncs until `reached` returns true.  AGAIN after --timeout, with a message that names `what`. */
int wallet_await(struct wallet *w, bool (*reached)(const struct wallet *w, const void *goal), const void *goal,
                 const char *what, struct dsdn_error *error);

/* wallet_check_network fails if the node says that the draft's shard has another genesis, but not if it is away. */
int wallet_check_network(struct wallet *w, const struct phantom_draft *draft, struct dsdn_error *error);

/* wallet_can_spend fails unless all inputs of a draft are unspent and mature. */
int wallet_can_spend(struct wallet *w, const struct phantom_draft *draft, struct dsdn_error *error);

/* wallet_seats gives the seats whose bond key is the wallet's.  Free the result. */
int wallet_seats(struct wallet *w, struct wallet_seat **seats, size_t *seat_cnt, struct dsdn_error *error);

/* ---- submit.c ---- */

/* wallet_submit sends a complete draft and waits for its outcome.  USAGE: it was rejected.  AGAIN: the outcome
 * is unknown. */
int wallet_submit(struct wallet *w, const struct phantom_draft *draft, struct dsdn_error *error);

/* A signed transaction is recorded from before it leaves until the user was told its outcome.  wallet_settle,
 * which every spending command calls first, finishes one that was interrupted and then fails, so that nobody
 * pays twice. */
int wallet_record(const struct wallet *w, const struct phantom_draft *draft, struct dsdn_error *error);
int wallet_submit_recorded(struct wallet *w, const struct phantom_draft *draft, struct dsdn_error *error);
void wallet_forget_record(const struct wallet *w);
void wallet_warn_of_record(const struct wallet *w);
int wallet_settle(struct wallet *w, struct dsdn_error *error);

/* wallet_send signs, records and submits. */
int wallet_send(struct wallet *w, struct phantom_draft *draft, struct dsdn_error *error);

/* wallet_write_draft saves a new draft in a file that does not exist yet, and describes it. */
int wallet_write_draft(struct wallet *w, const struct phantom_draft *draft, const char *path, struct dsdn_error *error);

/* An applied transaction. */
struct wallet_result {
    const char *verb; /* starts the text */
    uint8_t shard, id[32];
    uint64_t amount, fee;
    bool payjoin;
};
int wallet_print_result(const struct wallet *w, const struct wallet_result *result, struct dsdn_error *error);

/* wallet_report is the same, and takes the shard and id from a draft.  It then forgets the record of a locked
 * wallet. */
int wallet_report(const struct wallet *w, const struct phantom_draft *draft, struct wallet_result result,
                  struct dsdn_error *error);

/* ---- commands ---- */

int wallet_address(struct wallet *w, const struct cli_arguments *arguments, struct dsdn_error *error);
int wallet_balance(struct wallet *w, const struct cli_arguments *arguments, struct dsdn_error *error);
int wallet_history(struct wallet *w, const struct cli_arguments *arguments, struct dsdn_error *error);
int wallet_pay(struct wallet *w, const struct cli_arguments *arguments, struct dsdn_error *error);
int wallet_receive(struct wallet *w, const struct cli_arguments *arguments, struct dsdn_error *error);
int wallet_bond(struct wallet *w, const struct cli_arguments *arguments, struct dsdn_error *error);
int wallet_unbond(struct wallet *w, const struct cli_arguments *arguments, struct dsdn_error *error);
int wallet_draft(void *options, const struct cli_arguments *arguments, struct dsdn_error *error);

/* wallet_new_address issues the address that --shard, --silent and --policy ask for. */
int wallet_new_address(struct wallet *w, struct phantom_address *address, struct dsdn_error *error);

/* wallet_check_endpoint fails unless a PayJoin URL is HTTPS or on this machine. */
int wallet_check_endpoint(const char *url, struct dsdn_error *error);

/* wallet_payjoin pays with a signed original, by PayJoin if the receiver cooperates.  If it does, *joined is set
 * and the draft is replaced. */
int wallet_payjoin(struct wallet *w, struct phantom_draft *draft, const char *endpoint, bool *joined,
                   struct dsdn_error *error);

#endif

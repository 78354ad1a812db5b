/* wallet.c: opening a wallet, and making drafts from its coins. */
#include "products/phantom/apps/wallet/wallet.h"

#include "log/typed.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdlib.h>
#include <sys/file.h>
#include <unistd.h>

static int lock_directory(struct wallet *w, struct dsdn_error *error)
{
    const char *dir = w->o->keyring.dir;
    int rc = dsdn_io_open(&dsdn_io_system, dir, O_RDONLY | O_DIRECTORY, 0, &w->lock, error);
    if (rc || flock(w->lock, LOCK_EX | LOCK_NB) == 0) return rc;
    fputs("dsdn-wallet: waiting for another command that is using this wallet\n", stderr);
    return flock(w->lock, LOCK_EX) == 0 ? 0 : dsdn_fail_errno(error, errno, "cannot lock %s", dir);
}

void wallet_release(struct wallet *w)
{
    if (w->lock >= 0) close(w->lock);
    w->lock = -1;
}

int wallet_run(const struct wallet_options *o, const struct cli_arguments *arguments,
               int (*command)(struct wallet *w, const struct cli_arguments *arguments, struct dsdn_error *error),
               struct dsdn_error *error)
{
    struct wallet w = {.o = o, .lock = -1};
    int rc = phantom_keys_open(&w.keys, o->keyring.dir, error);
    if (!rc) rc = lock_directory(&w, error);
    if (!rc) rc = phantom_book_load(&w.book, &w.keys, o->keyring.dir, error);
    if (!rc) rc = phantom_client_open(&w.node, o->node, error);
    if (!rc) rc = command(&w, arguments, error);
    free(w.coins);
    phantom_client_close(&w.node);
    phantom_book_free(&w.book);
    phantom_keys_wipe(&w.keys);
    wallet_release(&w);
    return rc;
}

int wallet_save(const struct wallet *w, struct dsdn_error *error)
{
    return w->lock < 0 ? 0 : phantom_book_save(&w->book, w->o->keyring.dir, error);
}

int wallet_text_argument(const char *argument, size_t max, char **text, size_t *len, struct dsdn_error *error)
{
    if (argument[0] == '@') {
        uint8_t *bytes;
        int rc = dsdn_typed_read(&dsdn_io_system, argument + 1, max, &bytes, len, error);
        *text = rc ? NULL : (char *)bytes;
        return rc;
    }
    *len = strlen(argument);
    *text = strdup(argument);
    return *text ? 0 : dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for an argument");
}

bool wallet_source_has(const struct wallet_source *source, const struct wallet_coin *coin)
{
    if (source->policy.node_cnt) return phantom_policy_locks(&source->policy, coin->coin.kind, coin->coin.lock);
    return coin->chain != PHANTOM_CHAIN_SHARED && phantom_chain_role(coin->chain) == source->role;
}

bool wallet_is_mature(const struct wallet *w, const struct wallet_coin *coin)
{
    return coin->mature_at <= w->shards[coin->shard].index;
}

uint64_t wallet_spendable(const struct wallet *w, const struct wallet_source *source, uint32_t shard)
{
    uint64_t sum = 0;
    for (size_t i = 0; i < w->coin_cnt; i++) {
        const struct wallet_coin *coin = &w->coins[i];
        if (coin->shard == shard && wallet_source_has(source, coin) && wallet_is_mature(w, coin)) sum += coin->coin.value;
    }
    return sum;
}

/* Change stays under the control of whoever controlled the inputs. */
static void change_address(struct wallet *w, const struct wallet_source *source, uint8_t shard, struct phantom_address *address)
{
    *address = (struct phantom_address){.shard = shard, .kind = source->policy.kind};
    if (source->policy.node_cnt)
        memcpy(address->lock, source->policy.lock, 32);
    else
        phantom_book_issue(&w->book, source->role == PHANTOM_ROLE_PAYOUT ? PHANTOM_CHAIN_PAYOUT : PHANTOM_CHAIN_CHANGE,
                           shard, address);
}

int wallet_fund(struct wallet *w, struct phantom_draft *draft, const struct wallet_source *source, unsigned ages,
                bool sweep, struct dsdn_error *error)
{
    struct phantom_funding funding = {.coins = calloc(w->coin_cnt + 1, sizeof *funding.coins), .rates = w->rates,
                                      .immature = ages & WALLET_IMMATURE, .sweep = sweep};
    if (!funding.coins) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for the wallet's coins");
    uint64_t immature = 0;
    for (size_t i = 0; i < w->coin_cnt; i++) {
        const struct wallet_coin *coin = &w->coins[i];
        if (coin->shard != draft->shard || !wallet_source_has(source, coin)) continue;
        if (ages & (wallet_is_mature(w, coin) ? WALLET_MATURE : WALLET_IMMATURE))
            funding.coins[funding.coin_cnt++] = coin->coin;
        else if (ages == WALLET_MATURE)
            immature += coin->coin.value;
    }
    memcpy(draft->genesis, w->shards[draft->shard].genesis, 32);
    draft->policy = source->policy;
    if (source->policy.kind == PHANTOM_LOCK_PREDICATE) draft->not_before = w->shards[draft->shard].index; /* for after() */
    if (!sweep) change_address(w, source, draft->shard, &funding.change);
    struct dsdn_error cause;
    int rc = phantom_draft_fund(draft, &funding, &cause);
    free(funding.coins);
    if (rc == DSDN_E_AGAIN && immature)
        return dsdn_fail(error, rc, "%s; %s PC are not mature yet", cause.message, phantom_amount(immature).text);
    if (rc) return dsdn_fail(error, rc, "%s", cause.message);
    if (phantom_draft_fee(draft) > w->o->keyring.max_fee)
        return dsdn_fail(error, DSDN_E_USAGE, "the fee would be %s PC, which is above --max-fee (%s PC)",
                         phantom_amount(phantom_draft_fee(draft)).text,
                         phantom_amount(w->o->keyring.max_fee).text);
    phantom_book_annotate(&w->book, draft);
    return wallet_save(w, error);
}

/* What the wallet, the miner and the devnet read from a node.  Input: a letter, and one line for each response: the first digit of its
 * status and its body.  s: a sync, e: the seats, t: a submission, m: mint templates, w: a payment, c: the inputs of a PayJoin original,
 * p: a PayJoin, whose first response is the receiver's, b: a devnet's bond, d: its wait for committees.  The linker replaces the HTTP
 * client.
 *
 * Properties: a message is safe to print; the wallet lists only coins with its own locks; a failed sync skips no transaction. */
#include "tests/fuzz/directory.h"

#include "log/typed.h"
#include "net/clock.h"
#include "products/phantom/apps/wallet/wallet.h"
#include "products/phantom/node/bond.h"
#include "products/phantom/node/miner.h"

static struct input responses;
static struct dsdn_http_answer answer;
static struct dsdn_error error;
static struct phantom_keys keys;
static struct phantom_book book;
static struct phantom_draft payment; /* signed */
static const struct phantom_rates rates = {10, 10000};
static struct phantom_home_key founder;

__typeof__(dsdn_http_start) __wrap_dsdn_http_start;
int __wrap_dsdn_http_start(struct dsdn_http *http, const struct dsdn_http_request *request, struct dsdn_http_call **call,
                           struct dsdn_error *problem)
{
    (void)http, (void)request;
    if (!responses.left) return dsdn_fail(problem, DSDN_E_INTERRUPTED, "the input has ended");
    answer.status = 100L * (take8(&responses) % 16);
    const uint8_t *end = memchr(responses.at, '\n', responses.left);
    size_t len = end ? (size_t)(end - responses.at) : responses.left;
    uint8_t *body = fuzz_copy(responses.at, len);
    answer.body = (struct dsdn_view){body, len};
    *call = (void *)body;
    responses.at += len;
    responses.left -= len;
    take8(&responses);
    return DSDN_OK;
}

__typeof__(dsdn_http_done) __wrap_dsdn_http_done;
bool __wrap_dsdn_http_done(const struct dsdn_http_call *call, struct dsdn_http_answer *out)
{
    (void)call;
    *out = answer;
    return true;
}

__typeof__(dsdn_http_end_call) __wrap_dsdn_http_end_call;
void __wrap_dsdn_http_end_call(struct dsdn_http *http, struct dsdn_http_call *call)
{
    (void)http;
    free(call);
}

__typeof__(clock_sleep) __wrap_clock_sleep;
void __wrap_clock_sleep(uint32_t ms)
{
    (void)ms;
}

__typeof__(keyring_notice) __wrap_keyring_notice;
void __wrap_keyring_notice(const char *before, const char *value, const char *after)
{
    (void)before, (void)after;
    CHECK(value[0]);
}

/* A search could take for ever, so for a bond one line of the input is the reward of a mint. */
__typeof__(phantom_miner_mint) __wrap_phantom_miner_mint, __real_phantom_miner_mint;
int __wrap_phantom_miner_mint(struct phantom_miner *miner, struct phantom_mined *mined, struct dsdn_error *problem)
{
    *mined = (struct phantom_mined){.id = {(uint8_t)responses.left}};
    int rc = phantom_client_get(miner->client, "", problem);
    if (!rc) mined->value = strtoull(phantom_client_text(miner->client, "reward"), NULL, 10);
    return rc;
}

static bool refused(int rc)
{
    char shown[sizeof error.message];
    memcpy(shown, error.message, sizeof shown);
    CHECK(!rc || (shown[0] && dsdn_shown(shown, strlen(shown)) == strlen(shown) && !strcmp(shown, error.message)));
    return rc;
}

static void fuzz_sync(struct wallet *w)
{
    bool failed = refused(wallet_sync(w, &error));
    for (size_t shard = 0; failed && shard < PHANTOM_SHARDS_MAX; shard++) CHECK(!w->book.scanned[shard]);
    for (size_t i = 0; i < w->coin_cnt; i++) CHECK(phantom_book_find(&w->book, w->coins[i].coin.lock) && w->shards[w->coins[i].shard].followed);
}

static void fuzz_seats(struct wallet *w)
{
    struct wallet_seat *seats;
    size_t cnt;
    refused(wallet_seats(w, &seats, &cnt, &error));
    for (size_t i = 0; i < cnt; i++) CHECK(phantom_book_find(&w->book, seats[i].keys.bond_key));
    free(seats);
}

/* The record of a payment stays until the user has been told of its success, or until it is rejected. */
static void fuzz_payjoin(struct wallet *w)
{
    static struct phantom_draft draft;
    char record[PATH_MAX];
    bool joined = false;
    draft = payment;
    int rc = wallet_payjoin(w, &draft, "http://receiver.invalid", &joined, &error);
    refused(rc);
    snprintf(record, sizeof record, "%s/pending.json", directory_get());
    CHECK((unlink(record) == 0) == (rc == DSDN_OK || rc == DSDN_E_AGAIN));
    CHECK(draft.input_cnt == (joined ? 2 : 1) && phantom_draft_spends(&draft, &payment.inputs[0]));
}

static void fuzz_devnet(struct wallet *w, bool bond)
{
    struct phantom_row_profile profile;
    phantom_profile_default(&profile);
    const struct phantom_funder funder = {&w->node, payment.genesis, &profile, &founder};
    refused(bond ? phantom_funder_bond(&funder, directory_get(), &error) : phantom_funder_await(&funder, 2, 4, &error));
}

static void make_payment(void)
{
    struct phantom_coin coin = {.id = {1}, .value = 5 * PHANTOM_COIN};
    struct phantom_funding funding = {.coins = &coin, .coin_cnt = 1, .rates = rates};
    struct phantom_keys other;
    uint8_t point[33];
    uint32_t added;
    payment = (struct phantom_draft){.type = PHANTOM_TYPE_utxo_tx_submitted, .genesis = {1}, .output_cnt = 1, .outputs = {{.value = PHANTOM_COIN}}};
    CHECK_OK(phantom_keys_from_seed(&other, (uint8_t[32]){2}, 0, &error), &error);
    CHECK(phantom_keys_point(&other, &(struct phantom_path){.chain = PHANTOM_CHAIN_RECEIVE}, point));
    memcpy(payment.outputs[0].address.lock, point + 1, 32);
    CHECK(phantom_keys_point(&keys, &(struct phantom_path){.chain = PHANTOM_CHAIN_RECEIVE}, point));
    memcpy(coin.lock, point + 1, 32);
    phantom_book_issue(&book, PHANTOM_CHAIN_CHANGE, 0, &funding.change);
    CHECK_OK(phantom_draft_fund(&payment, &funding, &error), &error);
    phantom_book_annotate(&book, &payment);
    CHECK_OK(phantom_draft_sign(&payment, &(struct phantom_signer){.keys = &keys}, &added, &error), &error);
}

static void set_up(void)
{
    struct phantom_home_keys node;
    CHECK_OK(dsdn_sign_self_test(&error), &error);
    CHECK_OK(phantom_keys_from_seed(&keys, (uint8_t[32]){1}, PHANTOM_ALL_ROLES, &error), &error);
    CHECK_OK(phantom_book_load(&book, &keys, NULL, &error), &error);
    make_payment();
    CHECK_OK(phantom_home_keys(directory_get(), true, &node, &error), &error);
    CHECK_OK(phantom_home_key(directory_get(), "founder.key", true, &founder, &error), &error);
    CHECK_OK(phantom_home_write_line(directory_get(), "address", "seat.example:1", &error), &error);
}

/* Deriving keys is slow, so each input gets a copy of one book. */
static void copy_book(struct wallet *w)
{
    w->book = book;
    w->book.entries = (void *)fuzz_copy(book.entries, book.entry_cnt * sizeof *book.entries);
    w->book.entry_cap = book.entry_cnt;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    if (!book.keys) set_up();
    const struct wallet_options options = {.keyring.dir = directory_get(), .timeout_s = 3600};
    struct wallet w = {.o = &options, .lock = -1, .keys = keys, .rates = rates, .node.url = "http://node.invalid", .shards = {{.genesis = {1}}}};
    struct phantom_mined mined;
    copy_book(&w);
    responses = (struct input){data, size};
    switch (take8(&responses)) {
    case 'e': fuzz_seats(&w); break;
    case 'm': CHECK(refused(__real_phantom_miner_mint(&(struct phantom_miner){.client = &w.node}, &mined, &error))); break; /* no thread searches */
    case 't': refused(phantom_client_apply(&w.node, 0, "UtxoTxSubmitted", (struct dsdn_view){data, size}, &error)); break;
    case 'w': refused(wallet_submit(&w, &payment, &error)); break;
    case 'c': refused(wallet_can_spend(&w, &payment, &error)); break;
    case 'p': fuzz_payjoin(&w); break;
    case 'b': fuzz_devnet(&w, true); break;
    case 'd': fuzz_devnet(&w, false); break;
    default: fuzz_sync(&w);
    }
    free(w.coins);
    phantom_client_close(&w.node);
    phantom_book_free(&w.book);
    return 0;
}

/* What the wallet and the miner read from a node.  Input: a letter, and one line for each response: the first digit of its status and
 * its body.  s: a sync, e: the seats, t: a submission, m: mint templates.  The linker replaces the HTTP client.
 *
 * Properties: a message is safe to print; the wallet lists only coins with its own locks; a failed sync skips no transaction. */
#include "tests/fuzz/fuzz.h"

#include "log/typed.h"
#include "net/clock.h"
#include "phantom/apps/wallet/wallet.h"
#include "phantom/node/miner.h"

static struct input responses;
static struct dsdn_http_answer answer;
static struct dsdn_error error;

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

/* Deriving keys is slow, so each input gets a copy of one book. */
static void copy_book(struct wallet *w)
{
    static struct phantom_keys keys;
    static struct phantom_book book;
    if (!book.keys) {
        CHECK_OK(dsdn_sign_self_test(&error), &error);
        CHECK_OK(phantom_keys_from_seed(&keys, (uint8_t[32]){1}, 0, &error), &error);
        CHECK_OK(phantom_book_load(&book, &keys, NULL, &error), &error);
    }
    w->book = book;
    w->book.entries = (void *)fuzz_copy(book.entries, book.entry_cnt * sizeof *book.entries);
    w->book.entry_cap = book.entry_cnt;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const struct wallet_options options;
    struct wallet w = {.o = &options, .lock = -1, .node.url = "http://node.invalid"};
    struct phantom_mined mined;
    copy_book(&w);
    responses = (struct input){data, size};
    switch (take8(&responses)) {
    case 'e': fuzz_seats(&w); break;
    case 'm': CHECK(refused(phantom_miner_mint(&(struct phantom_miner){.client = &w.node}, &mined, &error))); break; /* no thread searches */
    case 't': refused(phantom_client_apply(&w.node, 0, "UtxoTxSubmitted", (struct dsdn_view){data, size}, &error)); break;
    default: fuzz_sync(&w);
    }
    free(w.coins);
    phantom_client_close(&w.node);
    phantom_book_free(&w.book);
    return 0;
}

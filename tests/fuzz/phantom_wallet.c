/* The wallet's parsers.  Input: a letter and a text.  a: address, r: payment request, p: policy, s: seed, w: watch file,
 * t: a scanned transaction, l: a scanned bond, n: amount, b: book.json, k: the file of secret keys, o: changes to a nonce
 * file, anything else: a draft, which is also judged as a PayJoin original and proposal. */
#include "tests/fuzz/directory.h"

#include "log/typed.h"
#include "products/phantom/wallet/nonces.h"
#include "products/phantom/wallet/payjoin.h"

#include <glob.h>

static struct phantom_keys keys;
static struct phantom_book book;
static struct dsdn_error error;

/* A message must be safe to print, whatever the input was. */
static bool refused(int rc)
{
    char shown[sizeof error.message];
    memcpy(shown, error.message, sizeof shown);
    CHECK(!rc || (shown[0] && dsdn_shown(shown, strlen(shown)) == strlen(shown) && !strcmp(shown, error.message)));
    return rc;
}

static void fuzz_address(const char *text)
{
    struct phantom_address address, again;
    char formatted[PHANTOM_ADDRESS_CAP];
    if (refused(phantom_address_parse(&address, text, &error))) return;
    phantom_address_format(&address, formatted);
    CHECK(!phantom_address_parse(&again, formatted, NULL) && !memcmp(&address, &again, sizeof again));
}

static void fuzz_request(const char *text, size_t len)
{
    struct phantom_request request, again;
    struct dsdn_text formatted;
    if (refused(phantom_request_parse(&request, text, len, &error))) return;
    dsdn_text_init(&formatted, PHANTOM_REQUEST_MAX, 0);
    phantom_request_format(&request, &formatted);
    CHECK_OK(phantom_request_parse(&again, formatted.bytes, formatted.len, &error), &error);
    CHECK(again.amount == request.amount && !strcmp(again.endpoint, request.endpoint) &&
          !memcmp(&again.address, &request.address, sizeof again.address));
    dsdn_text_free(&formatted);
}

static void fuzz_policy(const char *text, size_t len)
{
    static struct phantom_policy policy, again;
    if (refused(phantom_policy_parse(&policy, text, len, &error))) return;
    CHECK_OK(phantom_policy_parse(&again, policy.text, strlen(policy.text), &error), &error);
    CHECK(phantom_policy_locks(&again, policy.kind, policy.lock) && phantom_policy_witness_len(&policy) <= PHANTOM_WITNESS_MAX);
}

static void fuzz_amount(const char *text)
{
    uint64_t units, again;
    if (refused(phantom_amount_parse(&units, text, &error))) return;
    CHECK(!phantom_amount_parse(&again, phantom_amount(units).text, NULL) && again == units);
}

/* Deriving the keys of each book would take most of the time. */
__typeof__(phantom_book_extend) __wrap_phantom_book_extend, __real_phantom_book_extend;
int __wrap_phantom_book_extend(struct phantom_book *extended, struct dsdn_error *problem)
{
    return extended == &book ? __real_phantom_book_extend(extended, problem) : 0;
}

static void fuzz_book(const char *text, size_t len)
{
    struct phantom_book loaded, again;
    directory_put("book.json", text, len);
    if (!refused(phantom_book_load(&loaded, &keys, directory_get(), &error))) {
        CHECK_OK(phantom_book_save(&loaded, directory_get(), &error), &error);
        CHECK_OK(phantom_book_load(&again, &keys, directory_get(), &error), &error);
        CHECK(again.entry_cnt == loaded.entry_cnt && !memcmp(again.scanned, loaded.scanned, sizeof again.scanned));
        phantom_book_free(&again);
    }
    phantom_book_free(&loaded);
}

/* Whatever is accepted must be the secret of the wallet's own key. */
static void fuzz_secret(const char *bytes, size_t len)
{
    struct phantom_keys unlocked = keys;
    const struct phantom_path path = {.chain = PHANTOM_CHAIN_RECEIVE};
    uint8_t point[33], secret[32];
    directory_put("secret", bytes, len);
    if (refused(phantom_keys_unlock(&unlocked, directory_get(), 1u << PHANTOM_ROLE_WALLET, (struct dsdn_view){0}, &error))) return;
    CHECK(phantom_keys_point(&keys, &path, point) && phantom_keys_secret(&unlocked, &path, point + 1, secret));
}

/* The file gets the input's length, and its bytes are XORed with it.  Only the unchanged half gives the nonce, and only once. */
static void fuzz_nonce(const uint8_t *changes, size_t len)
{
    static const uint8_t secret[32] = {1}, message[32] = {2};
    struct phantom_musig_secret_nonce secret_nonce;
    uint8_t key[33], nonce[66], half[32], *bytes = fuzz_copy(changes, len);
    char pattern[PATH_MAX];
    glob_t found;
    phantom_point_of(key, secret);
    const struct phantom_musig_nonce_input input = {.key = key, .secret = secret, .group_key = message, .message = {message, 32}};
    CHECK_OK(phantom_nonce_make(&dsdn_io_system, directory_get(), &input, nonce, &error), &error);
    snprintf(pattern, sizeof pattern, "%s/nonces/*", directory_get());
    CHECK(glob(pattern, 0, NULL, &found) == 0 && found.gl_pathc == 1);
    const char *name = found.gl_pathv[0] + strlen(directory_get()) + 1;
    int fd = open(found.gl_pathv[0], O_RDONLY | O_CLOEXEC);
    CHECK(fd >= 0 && read(fd, half, 32) == 32 && close(fd) == 0);
    for (size_t i = 0; i < len && i < 32; i++) bytes[i] ^= half[i];
    directory_put(name, bytes, len);

    int rc = phantom_nonce_take(&dsdn_io_system, directory_get(), &input, nonce, &secret_nonce, &error);
    CHECK(rc == (len >= 32 && dsdn_zero32(changes) ? DSDN_OK : DSDN_E_NOT_FOUND));
    directory_put(name, half, 32);
    CHECK(refused(phantom_nonce_take(&dsdn_io_system, directory_get(), &input, nonce, &secret_nonce, &error)));
    CHECK(unlink(found.gl_pathv[0]) == 0);
    globfree(&found);
    free(bytes);
}

static void fuzz_draft(const char *text, size_t len)
{
    static struct phantom_draft draft, again;
    static uint8_t payload[PHANTOM_TX_MAX];
    int rc = phantom_draft_read(&draft, text, len, &error);
    if (rc == DSDN_E_CHECKSUM) { /* a sender can compute the id and sign again; a fuzzer cannot */
        draft.signature_cnt = 0;
        rc = phantom_draft_check(&draft, &error);
    }
    if (refused(rc)) return;

    struct dsdn_text written;
    uint32_t payload_len;
    dsdn_text_init(&written, PHANTOM_DRAFT_MAX, 2);
    phantom_draft_write(&draft, &written);
    CHECK_OK(phantom_draft_read(&again, written.bytes, written.len, &error), &error);
    CHECK_OK(phantom_draft_combine(&again, &draft, &error), &error);
    dsdn_text_clear(&written);
    phantom_draft_show(&draft, &keys, &written);
    for (size_t i = 0; i < written.len; i++) CHECK(written.bytes[i] == '\n' || (written.bytes[i] >= ' ' && written.bytes[i] <= '~'));
    dsdn_text_free(&written);
    if (!refused(phantom_draft_finish(&draft, payload, &payload_len, &error)) && draft.input_cnt)
        CHECK(payload_len <= phantom_draft_len(&draft));

    struct phantom_rates rates = {10, 10000};
    struct phantom_request request = {.amount = 1};
    phantom_book_silent_address(&book, draft.shard, &request.address);
    refused(phantom_payjoin_examine(&draft, &request, &book, rates, &error));
    refused(phantom_payjoin_accept(&again, &draft, &book, rates, &error));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    if (!book.keys) {
        CHECK_OK(dsdn_sign_self_test(&error), &error);
        CHECK_OK(phantom_keys_from_seed(&keys, (uint8_t[32]){1}, 0, &error), &error);
        CHECK_OK(phantom_book_load(&book, &keys, NULL, &error), &error);
    }
    if (!size) return 0;
    size_t len = size - 1;
    char *text = fuzz_alloc(size);
    memcpy(text, data + 1, len);
    text[len] = 0;
    struct phantom_keys watched;
    uint8_t seed[32];
    switch (data[0]) {
    case 'a': fuzz_address(text); break;
    case 'r': fuzz_request(text, len); break;
    case 'p': fuzz_policy(text, len); break;
    case 's': refused(phantom_seed_parse(seed, text, len, &error)); break;
    case 'w': refused(phantom_keys_read_watch(&watched, text, len, &error)); break;
    case 't': refused(phantom_book_scan(&book, PHANTOM_TYPE_utxo_tx_submitted, (struct dsdn_view){data + 1, len}, &error)); break;
    case 'l': refused(phantom_book_scan(&book, PHANTOM_TYPE_bond_locked, (struct dsdn_view){data + 1, len}, &error)); break;
    case 'n': fuzz_amount(text); break;
    case 'b': fuzz_book(text, len); break;
    case 'k': fuzz_secret(text, len); break;
    case 'o': fuzz_nonce(data + 1, len); break;
    default: fuzz_draft(text, len);
    }
    free(text);
    return 0;
}

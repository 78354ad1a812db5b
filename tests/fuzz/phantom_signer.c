/* The signer protocol.  The input is given as a request to both signers, and as the response to each request
 * of a client. */
#include "tests/fuzz/fuzz.h"

#include "products/phantom/crypto/schnorr.h"
#include "products/phantom/signer/client.h"
#include "products/phantom/signer/seat_service.h"
#include "products/phantom/signer/wallet_service.h"

#include <sys/socket.h>
#include <unistd.h>

enum { CALL_CNT = 4, RESPONSE_MAX = 32768 };

static const uint8_t secret[32] = {1};
static struct dsdn_error error;
static struct dsdn_sign_key seat_key;
static struct phantom_keys keys;
static struct phantom_seat_signer public_keys;

/* The record cannot be written, and the wallet's keys have no secrets, so no input leaves a file behind. */
static struct phantom_seat_service seat = {.base = {.holder = "a seat", .methods = phantom_seat_methods},
                                           .seat = &seat_key,
                                           .attest_secret = secret,
                                           .attest_key = public_keys.attest_key,
                                           .record = {.io = &dsdn_io_system, .fd = -1}};
static struct phantom_wallet_service wallet = {
    .base = {.holder = "a wallet", .methods = phantom_wallet_methods},
    .signer.keys = &keys,
    .max_fee = PHANTOM_COIN,
    .max_amount = PHANTOM_CAP_MAX,
    .daily_limit = PHANTOM_NO_LIMIT};

static void fuzz_request(struct phantom_signer_service *service, struct dsdn_view request)
{
    struct dsdn_text response;
    struct dsdn_json_document document;
    dsdn_text_init(&response, PHANTOM_SIGNER_LINE_MAX, 0);
    phantom_signer_answer(service, request, -1, &response);
    CHECK(strcspn(response.bytes, "\n") == response.len - 1);
    CHECK_OK(dsdn_json_load(&document, response.bytes, response.len, &error), &error);
    dsdn_json_unload(&document);
    dsdn_text_free(&response);
}

static void fuzz_response(int call, struct dsdn_view response)
{
    struct phantom_signer_client client = {0};
    struct phantom_draft draft = {.type = PHANTOM_TYPE_bond_locked};
    const struct phantom_statement probe = phantom_seed_statement(PHANTOM_SIGN_PROBE, secret, secret);
    uint8_t out[DSDN_SIGNATURE_LEN];
    int fds[2];
    CHECK(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, fds) == 0);
    CHECK(write(fds[1], response.bytes, response.len) == (ssize_t)response.len);
    phantom_wire_adopt(&client.wire, fds[0]);
    if (call == 0) (void)phantom_signer_wallet_keys(&client, &(struct phantom_keys){0}, out, &error);
    if (call == 1) (void)phantom_signer_seat_keys(&client, &(struct phantom_seat_signer){0}, out, &error);
    if (call == 2) CHECK(phantom_signer_sign_draft(&client, &draft, (struct dsdn_view){0}, &error));
    if (call == 3) CHECK(phantom_signer_collect(&client, &probe, &public_keys, true, out, &error));
    phantom_wire_close(&client.wire);
    close(fds[1]);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    if (dsdn_zero32(public_keys.seat_key)) {
        CHECK_OK(dsdn_sign_self_test(&error), &error);
        CHECK_OK(phantom_keys_from_seed(&keys, secret, 0, &error), &error);
        CHECK(phantom_schnorr_public(secret, public_keys.attest_key));
        dsdn_sign_key_from_seed(&seat_key, secret);
        memcpy(public_keys.seat_key, seat_key.public_key, 32);
    }
    if (!size) return 0;
    fuzz_request(&seat.base, (struct dsdn_view){data, size});
    fuzz_request(&wallet.base, (struct dsdn_view){data, size});
    for (int call = 0; call < CALL_CNT && size <= RESPONSE_MAX; call++)
        fuzz_response(call, (struct dsdn_view){data, size});
    return 0;
}

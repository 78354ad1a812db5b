#include "adapters/devnet/foreign.h"

#include "adapters/celestia/verify/commitment.h"
#include "adapters/devnet/pay.h"
#include "log/hash.h"

#include <sodium.h>
#include <stdlib.h>

enum { FIRST_SHARE_BYTES = 478, SHARE_BYTES = 482, ID_LEN = 10 };

static size_t bytes_of(uint32_t shares)
{
    return FIRST_SHARE_BYTES + (size_t)(shares - 1) * SHARE_BYTES;
}

int dsdn_devnet_foreign_tx(const uint8_t seed[32], uint32_t k, uint32_t number, struct dsdn_devnet_tx *tx, struct dsdn_error *error)
{
    /* Together they overfill a square of half the width, and the first one ends a quarter into a row, or a little later. */
    const size_t low = bytes_of(k * k / 8 / k * k + k / 4), high = bytes_of(k * k / 8 + 1);
    struct dsdn_json_blob blobs[2] = {{.ns = {[DSDN_NAMESPACE_LEN - 2] = 1}}, {.ns = {0}}};
    struct dsdn_devnet_account account;
    uint8_t message[32 + 4], key[32], *data = malloc(low + high);
    if (!data) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for other people's blobs");
    memcpy(message, seed, 32);
    dsdn_store32(message + 32, number);
    dsdn_tagged("DSDN-devnet-foreign-v1", message, sizeof message, key);
    dsdn_devnet_account_make(key, &account);
    randombytes_buf_deterministic(data, low + high, key);
    memset(blobs[1].ns + DSDN_NAMESPACE_LEN - ID_LEN, 0xff, ID_LEN);
    blobs[0].data = (struct dsdn_view){data, low};
    blobs[1].data = (struct dsdn_view){data + low, high};
    *tx = (struct dsdn_devnet_tx){.bytes = NULL};
    int rc = dsdn_commitment_data(blobs[0].ns, 0, NULL, data, low, blobs[0].commitment, error);
    if (!rc) rc = dsdn_devnet_pay(&account, 0, dsdn_devnet_gas(blobs, 2), 1, blobs, 2, true, &tx->bytes, &tx->len, error);
    free(data);
    return rc;
}

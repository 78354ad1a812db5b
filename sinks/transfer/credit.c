#include "sinks/transfer/credit.h"

#include "log/hash.h"
#include "roles/economy/queries.h"
#include "statemachine/clock.h"

const uint8_t dsdn_customer_mark[64] = "customer";

bool dsdn_is_customer_mark(const uint8_t signature[64])
{
    return memcmp(signature, dsdn_customer_mark, sizeof dsdn_customer_mark) == 0;
}

uint64_t dsdn_read_price(const struct dsdn_state *s)
{
    return dsdn_state_v6(s) && dsdn_network_price(s) >= DSDN_READ_PRICE_MIN ? dsdn_network_price(s) : 0;
}

static void voucher_digest(const uint8_t genesis[32], const uint8_t reader[32], uint8_t digest[32])
{
    uint8_t text[64];
    memcpy(text, genesis, 32);
    memcpy(text + 32, reader, 32);
    dsdn_tagged("dsdn/credit/1", text, sizeof text, digest);
}

void dsdn_voucher_sign(const uint8_t genesis[32], const struct dsdn_sign_key *account,
                       const uint8_t reader[32], struct dsdn_voucher *voucher)
{
    uint8_t digest[32];
    *voucher = (struct dsdn_voucher){.account = {0}};
    memcpy(voucher->account, account->public_key, 32);
    voucher_digest(genesis, reader, digest);
    if (!dsdn_equal32(account->public_key, reader)) dsdn_sign(account, digest, voucher->signature);
}

/* The session has proved the reader's own key. */
bool dsdn_voucher_valid(const uint8_t genesis[32], const uint8_t account[32], const uint8_t reader[32],
                        const uint8_t signature[64])
{
    uint8_t digest[32];
    voucher_digest(genesis, reader, digest);
    return dsdn_zero32(account) || dsdn_equal32(account, reader) ||
           dsdn_verify(NULL, account, digest, signature);
}

/* credit.h: what readers and nodes agree on about paid downloads (docs/formats/transfer.md#paid-downloads).
 */
#ifndef DSDN_SINKS_TRANSFER_CREDIT_H
#define DSDN_SINKS_TRANSFER_CREDIT_H

#include "log/read_memo.h"
#include "log/sign.h"

#define DSDN_PAYMENT_BYTES (INT64_C(256) << 20)
#define DSDN_ADVANCE_BYTES                                                                                   \
    (INT64_C(8) << 30) /* the most that an account may owe a node: a minute at 1 Gbit/s */
#define DSDN_READ_PRICE_MIN                                                                                  \
    1000000u /* base units for a GiB.  Below it, a payment's gas would exceed the payment */

struct dsdn_state;
struct dsdn_client;

/* The price of a GiB in base units; 0: reads are free and not throttled. */
uint64_t dsdn_read_price(const struct dsdn_state *s);

/* How a node has served a leaf. */
enum dsdn_read_terms { DSDN_READ_FREE, DSDN_READ_CHARGED, DSDN_READ_THROTTLED };

/* An account's promise to pay for what a key reads: the body of CREDIT.  All zeros: nobody pays. */
struct dsdn_voucher {
    uint8_t account[32], signature[64];
};
void dsdn_voucher_sign(const uint8_t genesis[32], const struct dsdn_sign_key *account,
                       const uint8_t reader[32], struct dsdn_voucher *voucher);
bool dsdn_voucher_valid(const uint8_t genesis[32], const uint8_t account[32], const uint8_t reader[32],
                        const uint8_t signature[64]);

/* In place of a signature: a computing node says that it reads for this account's run.  Only the log can confirm that. */
extern const uint8_t dsdn_customer_mark[64];
bool dsdn_is_customer_mark(const uint8_t signature[64]);

/* ---- client_credit.c ---- */

/* The callbacks must not call the client. */
struct dsdn_meter {
    void (*leaf)(void *self, const uint8_t node[32], uint32_t bytes, enum dsdn_read_terms terms);
    void (*statement)(void *self, const uint8_t node[32],
                      int64_t credit_bytes); /* what the node says; negative: a debt */
    void *self;
};
void dsdn_client_meter(struct dsdn_client *client, struct dsdn_meter meter);

/* From now on the client tells the nodes that it reads from that `account` pays; NULL: that nobody does. */
void dsdn_client_vouch(struct dsdn_client *client, const struct dsdn_sign_key *account);
/* The same for a computing node and its customer. */
void dsdn_client_name_customer(struct dsdn_client *client, const uint8_t account[32]);
/* Asks a node for the credit of that account, without reading from it.  The answer goes to the meter. */
void dsdn_client_ask_credit(struct dsdn_client *client, const uint8_t node[32]);

#endif

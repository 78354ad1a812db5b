/* outbox.h: the transactions that the wallet has signed, one file each in HOME/wallet.  A file is durable before its transaction
 * is sent, so that a later command can tell whether the transaction may have reached the network.
 *
 *    0 "DSDNWTX1"       16 since u64       32 cost u64          72 reference[32]
 *    8 state u8, 0[7]   24 signed_ms u64   40 intent[32]       104 the bundle
 */
#ifndef DSDN_CLIENT_WALLET_OUTBOX_H
#define DSDN_CLIENT_WALLET_OUTBOX_H

#include "log/batch.h"

enum { OUTBOX_BUNDLE_MAX = 768 };

enum outbox_state {
    OUTBOX_SIGNED,  /* no command has shown its outcome */
    OUTBOX_REFUSED, /* without using its nonce; another coordinator may still have it */
    OUTBOX_APPLIED, /* as a command has shown */
    OUTBOX_ENDED    /* likewise: it failed, or another used its nonce */
};

struct outbox_entry {
    enum outbox_state state;
    uint64_t since; /* it can be in no earlier batch */
    uint64_t signed_ms;
    uint64_t cost;         /* what it takes from the balance, without gas */
    uint8_t intent[32];    /* hash of what the user asked for */
    uint8_t reference[32]; /* hash of --reference; zero if there is none, or if the log remembers it */
    uint8_t id[32];
    uint32_t len;
    uint8_t bytes[OUTBOX_BUNDLE_MAX];
};

struct outbox {
    const char *home;
    struct outbox_entry *entries; /* oldest first */
    size_t cnt, cap;
};

/* outbox_load reads the entries of one key and network, and deletes those without a reference that are a month old.  MALFORMED: a
 * file is damaged.  outbox_free is due after a failure too. */
int outbox_load(struct outbox *box, const char *home, const uint8_t genesis[32], const uint8_t author[32], uint64_t now_ms, struct dsdn_error *error);
void outbox_free(struct outbox *box);

/* outbox_put writes an entry, in place of one with the same ID.  Pointers to entries end with it, unless it was in the list. */
int outbox_put(struct outbox *box, const struct outbox_entry *entry, struct dsdn_error *error);

struct dsdn_bundle outbox_bundle(const struct outbox_entry *entry);

#endif

/* ledger_sending.h: one transaction on its way to a ledger.  ledger.c makes it, ledger_submit.c
 * submits it, and ledger_direct.c posts it to Celestia instead. */
#ifndef DSDN_APPS_DSDN_LEDGER_SENDING_H
#define DSDN_APPS_DSDN_LEDGER_SENDING_H

#include "apps/dsdn/ledger.h"
#include "apps/dsdn/ledger_reference.h"
#include "apps/dsdn/ledger_servers.h"
#include "log/genesis.h"
#include "sinks/publish/draft.h"

#include <limits.h>

struct sending {
    const struct options *options;
    struct ledger_request request;
    struct dsdn_genesis genesis; /* of --genesis or the home; without bytes: there is none */
    char genesis_path[PATH_MAX];
    struct ledger_servers servers;
    uint64_t server_ms, server_ticks; /* the server's time, and when it was read */
    const struct dsdn_state *state;   /* while the log is read instead of a server; otherwise NULL */
    struct dsdn_sign_key key;
    struct dsdn_draft draft;
    uint32_t own_event_cnt;             /* without the event Atomic, if the command has added that */
    bool chooses_nonce, chooses_expiry; /* the draft has not brought its own */
    uint64_t protocol;
    struct dsdn_text bundle;
    char id[65];
    bool in_doubt; /* its bytes have left, and the sequencer has not refused the only request that had them */
    bool earlier_in_doubt;             /* so are those of an earlier signature with the same reference */
    char doubt[256];                   /* why it has no outcome */
    struct ledger_reference reference; /* open only if the home remembers it */
    bool resubmits;                    /* the bytes are those that the home had stored */
    bool log_remembers;                /* then every new signature carries this hash: */
    uint8_t reference_hash[32];
    uint64_t height; /* where it was posted; 0: it was not */
    bool is_blind;   /* it has neither a server nor the log */
    struct sent_outcome {
        bool is_known;
        bool is_repeated; /* it is that of an earlier transaction with this reference */
        uint64_t sequence;
        uint32_t bundle, rejected_cnt;
        uint32_t event; /* the first rejected one */
        char code[61], message[161];
    } outcome;
    char *changes;      /* the rows that it changed, as a JSON array; NULL: no server has told them */
    bool lacks_changes; /* the server has left some out */
};

/* The highest nonce of the key in the server's state. */
int sending_ask_nonce(struct sending *s, uint64_t *nonce, struct dsdn_error *error);
int sending_read_events(struct sending *s, struct dsdn_error *error);
int sending_seal(struct sending *s, struct dsdn_error *error);
void sending_tell_author(struct sending *s);
uint64_t sending_choose_expiry(const struct sending *s);

/* Signs and submits the events.  It fails only if they have had no effect; otherwise see outcome.is_known. */
int sending_submit(struct sending *s, struct dsdn_error *error);
/* Asks the servers until the outcome is known, or until the timeout. */
void sending_poll_outcome(struct sending *s);

/* Adds the changed rows to the answer, and prints them on a terminal or on request. */
void sending_tell_changes(const struct sending *s);

/* Without a server, it needs the genesis. */
int sending_post_directly(struct sending *s, bool has_server, struct dsdn_error *error);

#endif

/* ticket.h: one word that holds everything needed to join a network (docs/formats/peers.md).  It contains no secret, and whoever
 * uses it trusts the person who gave it to them.  No I/O. */
#ifndef DSDN_ADAPTERS_TICKETS_TICKET_H
#define DSDN_ADAPTERS_TICKETS_TICKET_H

#include "adapters/p2p/frame.h"
#include "adapters/tickets/word.h"

enum { TICKET_PEERS = 4, TICKET_SIGNERS = 24, TICKET_ADDRESS_CAP = 256, TICKET_TEXT_CAP = WORD_TEXT_CAP };

struct ticket_header {
    uint64_t height; /* 0: none */
    uint8_t hash[32];
    uint64_t time_ms; /* of the block */
};

struct ticket_checkpoint {
    uint64_t sequence; /* of its newest batch */
    uint8_t root[32];  /* the state root after that batch; zero: none */
};

struct ticket_peer {
    uint8_t key[32];
    char address[TICKET_ADDRESS_CAP]; /* HOST:PORT */
};

struct ticket_signer {
    uint8_t key[32];
    uint16_t weight; /* relative to the others; at least 1 */
};

/* The validators that sign the roots of one state, or the largest of them. */
struct ticket_signers {
    uint64_t batches, time_ms; /* of that state */
    uint32_t cnt;              /* 0: none */
    struct ticket_signer list[TICKET_SIGNERS];
};

struct ticket {
    uint8_t genesis[32];
    char name[NETWORK_NAME_CAP];
    struct ticket_header header; /* a verified Celestia header */
    struct ticket_checkpoint checkpoint;
    struct ticket_peer peers[TICKET_PEERS];
    uint32_t peer_cnt; /* at least 1 */
    struct ticket_signers signers;
};

/* ticket_signers_max: how many signers fit beside the other fields. */
uint32_t ticket_signers_max(const struct ticket *t);
/* USAGE: it has no genesis hash, no peer or too many signers, or an address is not valid. */
int ticket_format(const struct ticket *t, char out[TICKET_TEXT_CAP], struct dsdn_error *error);
/* White space and case do not matter.  USAGE, with what is wrong. */
int ticket_parse(const char *text, struct ticket *t, struct dsdn_error *error);
/* ticket_is_meant: the text is a ticket or a damaged one, and not a name or an address. */
bool ticket_is_meant(const char *text);

/* ticket_address_valid accepts HOST[:PORT], where HOST is a DNS name or an IP address. */
bool ticket_address_valid(const char *text);

#endif

/* peers.h: an auditor's links to the peers of a network.  It has a random key, listens on no port and stores nothing. */
#ifndef DSDN_AUDIT_HEIGHTS_PEERS_PEERS_H
#define DSDN_AUDIT_HEIGHTS_PEERS_PEERS_H

#include "products/audit/derive/celestia.h"
#include "services/host/p2p/config.h"
#include "services/host/p2p/p2p.h"

/* Zeroed before peers_connect. */
struct peers {
    const struct audit_options *options;
    copy_verifier *verify_copy; /* NULL: there is no first answer */
    struct config ticket;
    struct dsdn_lines lines;
    struct p2p *p2p;
    struct dsdn_genesis genesis;
    char chain_id[DSDN_CELESTIA_CHAIN_ID_MAX + 1];
    struct dsdn_da *da; /* between peers_read_from and peers_stop_reading */
    uint32_t unturned;  /* heights since the links were last served */
    struct votes *votes; /* by peers_ask_votes */
    bool defers_news;    /* the owner calls peers_await_news */
    bool has_fixed_limit; /* responses do not extend the time of peers_get */
    uint64_t first_claim, news_ms; /* a higher claim is awaited until that time; 0: none is */
};

/* ---- peers.c ---- */

/* Dials the peers of a ticket, and gets the genesis from them.  Close them after a failure too. */
int peers_connect(struct peers *p, const char *ticket, const struct audit_options *options, struct dsdn_error *error);
void peers_close(struct peers *p);
/* In a child process: dials them again with another key, and never touches the parent's links. */
int peers_redial(struct peers *p, const struct audit_options *options, struct dsdn_error *error);

/* The newest height that a peer claims to have by now.  It adds the peers that claim any to *claims, which may be NULL. */
uint64_t peers_highest_claim(const struct peers *p, uint32_t *claims);
/* The newest height that a peer claims to have, once they have had time to say so; 0: none has any.  An audit asks for
 * their votes first, so that it reads the batches that these are for. */
uint64_t peers_newest(struct peers *p);
/* Whoever has just made a ticket expects the batches of a moment ago, which the peers may not have read back yet.  This waits for
 * their next height, unless that has come since peers_newest began, and returns their newest one.  0: there is nothing to wait for. */
uint64_t peers_await_news(struct peers *p);

/* Starts to read heights whose headers follow from `start`, by the signatures of their own time. */
int peers_read_from(struct peers *p, const struct dsdn_origin *start, uint64_t height, struct dsdn_error *error);
void peers_stop_reading(struct peers *p);

/* Waits for a height; a peer that withholds or alters it is passed over.  NOT_FOUND: it is above `required`, and above a block
 * that has only just been made, so a peer's claim was false. */
int peers_get(struct peers *p, uint64_t height, uint64_t required, uint64_t limit_ms, struct dsdn_da_height *out, struct dsdn_error *error);

/* ---- peer_votes.c ---- */

/* Sets p->votes.  A peer that does not answer, or answers nonsense, adds none. */
void peers_ask_votes(struct peers *p);

/* ---- peer_checkpoints.c ---- */

struct days_checkpoint;
/* Appends the list of the first peer that has one. */
bool peers_list_checkpoints(struct peers *p, struct dsdn_buffer *text);
int peers_download_checkpoint(struct peers *p, const struct days_checkpoint *checkpoint, FILE *to, struct dsdn_error *error);

/* ---- first_answer.c ---- */

/* Says on stderr what can be known before all proofs are read.  It never decides the verdict, so it fails only with INTERRUPTED. */
int first_answer(struct peers *p, const struct dsdn_origin *anchor, struct dsdn_error *error);

#endif

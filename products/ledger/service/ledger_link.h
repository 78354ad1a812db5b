/* ledger_link.h: one end of the link between a ledger's sequencer and its standby
 * (docs/formats/standby-link.md).
 *
 * The link is one stream of a multiplexer (net/mux/link.h), so it is TLS 1.3 in which both ends prove their
 * keys.  Nobody else can add to it, and nothing from one connection is valid on another.  It carries records
 * of the journal (batch_journal.h), and *marks*: the sequencer sends the number of its last record, and the
 * standby returns it once everything before it is synced.
 *
 * The standby speaks first, with the mark 0, and has one link at a time.  So what a dead process has left on
 * the network cannot arrive after the records of its successor.
 *
 * On a link whose head has LEDGER_LINK_RECALL, the records flow the other way (ledger_recall.h). */
#ifndef DSDN_LEDGER_SERVICE_LEDGER_LINK_H
#define DSDN_LEDGER_SERVICE_LEDGER_LINK_H

#include "log/source.h"
#include "net/mux/link.h"

struct dsdn_batch_journal;

enum {
    LEDGER_LINK_KIND = 0x4C,       /* of the stream */
    LEDGER_LINK_HEAD_LEN = 32 + 8, /* the genesis hash, and the epoch that the standby would begin */
    LEDGER_LINK_RECALL = 0,        /* in the place of that epoch, which no standby begins */
    LEDGER_LINK_SILENCE_MS = 5000
};

/* The callbacks run in the loop, and may end the link. */
struct ledger_link_use {
    void (*record)(void *self, struct dsdn_view record); /* NULL: none may come */
    /* Of marks that arrive together, only the last is reported. */
    void (*mark)(void *self, uint64_t mark);
    /* The link is zeroed by then, apart from `use` and `self`. */
    void (*ended)(void *self, const char *why);
};

/* Set the first two members, and zero the rest. */
struct ledger_link {
    const struct ledger_link_use *use;
    void *self;
    struct mux_link *mux;      /* NULL: there is no link */
    struct mux_stream *stream; /* NULL: none is open yet */
    struct dsdn_buffer in, out;
    size_t out_at; /* the stream has taken so much of `out` */
};

/* For mux_link_dial and mux_link_accept.  `accept` gets the link as its `self`. */
struct mux_link_options ledger_link_options(struct ledger_link *link, uv_loop_t *loop, mux_accept_fn *accept);
void ledger_link_head(const uint8_t genesis[32], uint64_t epoch, uint8_t head[LEDGER_LINK_HEAD_LEN]);
void ledger_link_attach(struct ledger_link *link, struct mux_stream *stream);

/* These never wait, and do nothing without a stream.  The first queues the records above *sent until the link
 * is full, and returns whether none is left.  They leave with the next mark or flush. */
bool ledger_link_put_journal(struct ledger_link *link, const struct dsdn_batch_journal *journal,
                             uint64_t *sent);
void ledger_link_put_mark(struct ledger_link *link, uint64_t mark);
void ledger_link_flush(struct ledger_link *link);
/* So much is queued that further records should wait. */
bool ledger_link_is_full(const struct ledger_link *link);

/* Tells the other end why, and calls `ended`.  It does nothing if there is no link. */
void ledger_link_end(struct ledger_link *link, const char *why);
/* The same without a word to either. */
void ledger_link_close(struct ledger_link *link);

#endif

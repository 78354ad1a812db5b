/* position.h: the id of a message in a NATS stream, which says where in the log it belongs (docs/formats/nats-messages.md). */
#ifndef DSDN_SINKS_NATS_POSITION_H
#define DSDN_SINKS_NATS_POSITION_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum { NATS_ID_CAP = 128, NATS_HASH_LEN = 16, NATS_GENESIS_LEN = 8 };

enum nats_kind {
    NATS_STATE_ROW = 's', /* a row of the state at which the stream starts */
    NATS_START = 't',     /* follows those rows */
    NATS_CHANGE = 'c',    /* an event or a row of a batch */
    NATS_BATCH = 'b',     /* follows those */
    NATS_ROLLBACK = 'r'
};

struct nats_position {
    enum nats_kind kind;
    uint64_t next;  /* batches applied, including the message's own */
    uint64_t link;  /* stream sequence of the start, batch or rollback message that it continues; 0: none */
    uint64_t index; /* messages between that one and this one */
    uint8_t hash[NATS_HASH_LEN]; /* of batch next - 1, or of the genesis */
    uint8_t genesis[NATS_GENESIS_LEN];
};

/* The message's own stream sequence. */
static inline uint64_t nats_position_sequence(const struct nats_position *p)
{
    return p->link + p->index + 1;
}

/* nats_decimal writes at most 20 digits and a zero byte, and returns the address of that. */
char *nats_decimal(char *out, uint64_t number);

void nats_position_write(const struct nats_position *p, char id[NATS_ID_CAP]);
/* False unless the text is exactly what nats_position_write makes of a possible position. */
bool nats_position_read(const char *id, struct nats_position *p);

#endif

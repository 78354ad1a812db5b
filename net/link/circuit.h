/* circuit.h: the bytes that open a circuit through a relay, and what may follow them (docs/formats/relays.md).  No I/O. */
#ifndef DSDN_NET_LINK_CIRCUIT_H
#define DSDN_NET_LINK_CIRCUIT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum {
    CIRCUIT_MARK = 0x01, /* the first byte of an opening and of a refusal */
    CIRCUIT_HEAD_LEN = 34,
    CIRCUIT_HELLO_MAX = 2048, /* the caller's first TLS record */
    CIRCUIT_OPENING_MAX = CIRCUIT_HEAD_LEN + CIRCUIT_HELLO_MAX,
};

enum circuit_side { CIRCUIT_CALL = 1 /* names a node's key */, CIRCUIT_ANSWER = 2 /* names a token */ };

enum circuit_refusal { CIRCUIT_NO_RESERVATION = 1, CIRCUIT_BUSY, CIRCUIT_NO_ANSWER, CIRCUIT_FOREIGN };

void circuit_head(enum circuit_side side, const uint8_t name[32], uint8_t out[CIRCUIT_HEAD_LEN]);
/* circuit_opening_len looks at the first bytes of a connection.  A result above len: the opening has at least that length, which is
 * at most CIRCUIT_OPENING_MAX.  0: it is not an opening.  Otherwise it is complete and has that length. */
size_t circuit_opening_len(const uint8_t *bytes, size_t len);
/* Static text, for any byte. */
const char *circuit_refusal_text(uint8_t refusal);

/* The position in one direction of a circuit.  Zeroed: at the start of a TLS record. */
struct circuit_records {
    uint8_t head[5], head_len;
    uint32_t left;
};

/* circuit_records_pass moves over these bytes.  False: they are not TLS records. */
bool circuit_records_pass(struct circuit_records *r, const uint8_t *bytes, size_t len);

#endif

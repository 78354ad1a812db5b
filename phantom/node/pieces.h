/* pieces.h: packs the messages of all shards into packets for one peer, and unpacks them (docs/reference/phantom-node.md).
 *
 * The peer layer limits the number and the size of its messages, so small messages share a packet and a large one is cut.
 * A packet is a sequence of pieces:  shard u8, length of the message u32, offset u32, length of the piece u32, bytes. */
#ifndef PHANTOM_NODE_PIECES_H
#define PHANTOM_NODE_PIECES_H

#include "log/source.h"

enum {
    PHANTOM_PIECE_HEAD_LEN = 13,
    PHANTOM_PIECE_MAX = 64 << 10,
    PHANTOM_PACKET_MAX = 256 << 10,
    PHANTOM_QUEUE_FULL = 1 << 20, /* a queue with this many bytes takes no further message */
};

struct phantom_pieces {
    struct dsdn_buffer queue;   /* pieces to send */
    struct dsdn_buffer partial; /* the beginning of a message that is being received */
    uint8_t partial_shard;
    uint32_t partial_total;
};

void phantom_pieces_free(struct phantom_pieces *p);

/* Queues a message, or drops it if the queue is full. */
void phantom_pieces_add(struct phantom_pieces *p, uint8_t shard, struct dsdn_view message);
/* The next packet, which is empty if nothing is queued.  It stays in the queue until phantom_pieces_sent. */
struct dsdn_view phantom_pieces_packet(const struct phantom_pieces *p);
void phantom_pieces_sent(struct phantom_pieces *p, size_t len);

/* Calls `deliver` for each message that the packet completes.  A message of which a piece was lost is dropped.
 * False: the packet is malformed. */
typedef void phantom_deliver(void *self, uint8_t shard, struct dsdn_view message);
bool phantom_pieces_receive(struct phantom_pieces *p, struct dsdn_view packet, phantom_deliver *deliver, void *self);

#endif

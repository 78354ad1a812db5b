/* packets.h: packs the messages of all shards for one peer, because the peer layer limits how many it carries.
 *
 * A packet is a sequence of messages, each as: shard u8, length u32, bytes. */
#ifndef PHANTOM_NODE_PACKETS_H
#define PHANTOM_NODE_PACKETS_H

#include "products/phantom/seat/seat.h"

enum {
    PHANTOM_PACKET_HEAD_LEN = 5,
    PHANTOM_PACKET_MAX = PHANTOM_PACKET_HEAD_LEN + PHANTOM_MESSAGE_MAX,
    PHANTOM_QUEUE_FULL = 1 << 20, /* a queue with this many bytes takes no further message */
};

/* Queues a message of 1 to PHANTOM_MESSAGE_MAX bytes, or drops it if the queue is full. */
void phantom_packet_add(struct dsdn_buffer *queue, uint8_t shard, struct dsdn_view message);
/* The next packet, which is empty if nothing is queued.  It stays in the queue until phantom_packet_sent. */
struct dsdn_view phantom_packet_next(const struct dsdn_buffer *queue);
void phantom_packet_sent(struct dsdn_buffer *queue, size_t len);

/* Takes the first message off a packet.  False: the packet is empty or malformed, and is left as it was. */
bool phantom_packet_take(struct dsdn_view *packet, uint8_t *shard, struct dsdn_view *message);

#endif

#include "products/phantom/node/packets.h"

void phantom_packet_add(struct dsdn_buffer *queue, uint8_t shard, struct dsdn_view message)
{
    size_t len = queue->len + PHANTOM_PACKET_HEAD_LEN + message.len;
    if (queue->len >= PHANTOM_QUEUE_FULL || !message.len || message.len > PHANTOM_MESSAGE_MAX || dsdn_buffer_reserve(queue, len, NULL)) return;
    uint8_t *head = queue->bytes + queue->len;
    head[0] = shard;
    dsdn_store32(head + 1, (uint32_t)message.len);
    memcpy(head + PHANTOM_PACKET_HEAD_LEN, message.bytes, message.len);
    queue->len = len;
}

struct dsdn_view phantom_packet_next(const struct dsdn_buffer *queue)
{
    struct dsdn_view rest = {queue->bytes, queue->len}, message;
    size_t len = 0;
    for (uint8_t shard; phantom_packet_take(&rest, &shard, &message) && queue->len - rest.len <= PHANTOM_PACKET_MAX;) len = queue->len - rest.len;
    return (struct dsdn_view){queue->bytes, len};
}

void phantom_packet_sent(struct dsdn_buffer *queue, size_t len)
{
    queue->len -= len;
    if (queue->len) memmove(queue->bytes, queue->bytes + len, queue->len);
}

bool phantom_packet_take(struct dsdn_view *packet, uint8_t *shard, struct dsdn_view *message)
{
    if (packet->len <= PHANTOM_PACKET_HEAD_LEN) return false;
    size_t len = dsdn_load32(packet->bytes + 1), room = packet->len - PHANTOM_PACKET_HEAD_LEN;
    if (!len || len > room) return false;
    *shard = packet->bytes[0];
    *message = (struct dsdn_view){packet->bytes + PHANTOM_PACKET_HEAD_LEN, len};
    *packet = (struct dsdn_view){message->bytes + len, room - len};
    return true;
}

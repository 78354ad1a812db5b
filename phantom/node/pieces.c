#include "phantom/node/pieces.h"

#include "phantom/seat/seat.h"

enum { AT_TOTAL = 1, AT_OFFSET = 5, AT_LEN = 9 };

void phantom_pieces_free(struct phantom_pieces *p)
{
    dsdn_buffer_free(&p->queue);
    dsdn_buffer_free(&p->partial);
    *p = (struct phantom_pieces){0};
}

void phantom_pieces_add(struct phantom_pieces *p, uint8_t shard, struct dsdn_view message)
{
    size_t heads = (message.len / PHANTOM_PIECE_MAX + 1) * PHANTOM_PIECE_HEAD_LEN;
    if (p->queue.len >= PHANTOM_QUEUE_FULL || dsdn_buffer_reserve(&p->queue, p->queue.len + heads + message.len, NULL)) return;
    for (size_t offset = 0, len; offset < message.len; offset += len) {
        uint8_t *head = p->queue.bytes + p->queue.len;
        len = message.len - offset < PHANTOM_PIECE_MAX ? message.len - offset : PHANTOM_PIECE_MAX;
        head[0] = shard;
        dsdn_store32(head + AT_TOTAL, (uint32_t)message.len);
        dsdn_store32(head + AT_OFFSET, (uint32_t)offset);
        dsdn_store32(head + AT_LEN, (uint32_t)len);
        memcpy(head + PHANTOM_PIECE_HEAD_LEN, message.bytes + offset, len);
        p->queue.len += PHANTOM_PIECE_HEAD_LEN + len;
    }
}

struct dsdn_view phantom_pieces_packet(const struct phantom_pieces *p)
{
    size_t len = 0;
    while (len < p->queue.len) {
        size_t longer = len + PHANTOM_PIECE_HEAD_LEN + dsdn_load32(p->queue.bytes + len + AT_LEN);
        if (longer > PHANTOM_PACKET_MAX) break;
        len = longer;
    }
    return (struct dsdn_view){p->queue.bytes, len};
}

void phantom_pieces_sent(struct phantom_pieces *p, size_t len)
{
    p->queue.len -= len;
    if (p->queue.len)
        memmove(p->queue.bytes, p->queue.bytes + len, p->queue.len);
    else if (p->queue.cap > PHANTOM_QUEUE_FULL)
        dsdn_buffer_free(&p->queue);
}

static void assemble(struct phantom_pieces *p, const uint8_t *head, struct dsdn_view piece, phantom_deliver *deliver, void *self)
{
    uint32_t total = dsdn_load32(head + AT_TOTAL), offset = dsdn_load32(head + AT_OFFSET);
    if (!offset) {
        p->partial.len = 0;
        p->partial_shard = head[0];
        p->partial_total = total;
    }
    bool continues = offset == p->partial.len && head[0] == p->partial_shard && total == p->partial_total;
    if (continues && !dsdn_buffer_add(&p->partial, piece.bytes, piece.len, NULL)) {
        if (p->partial.len < total) return;
        deliver(self, head[0], (struct dsdn_view){p->partial.bytes, total});
    }
    dsdn_buffer_free(&p->partial);
}

bool phantom_pieces_receive(struct phantom_pieces *p, struct dsdn_view packet, phantom_deliver *deliver, void *self)
{
    for (size_t at = 0; at < packet.len;) {
        if (packet.len - at < PHANTOM_PIECE_HEAD_LEN) return false;
        const uint8_t *head = packet.bytes + at;
        uint32_t total = dsdn_load32(head + AT_TOTAL), offset = dsdn_load32(head + AT_OFFSET);
        struct dsdn_view piece = {head + PHANTOM_PIECE_HEAD_LEN, dsdn_load32(head + AT_LEN)};
        at += PHANTOM_PIECE_HEAD_LEN;
        if (!piece.len || piece.len > packet.len - at || total > PHANTOM_MESSAGE_MAX || (uint64_t)offset + piece.len > total) return false;
        at += piece.len;
        if (piece.len == total)
            deliver(self, head[0], piece);
        else
            assemble(p, head, piece, deliver, self);
    }
    return true;
}

/* The packets between Phantom nodes: whatever is delivered from them survives being packed and unpacked again. */
#include "phantom/node/pieces.h"

#include <stdlib.h>

struct echo {
    uint8_t shard;
    struct dsdn_view message;
    unsigned deliveries;
};

static void compare(void *self, uint8_t shard, struct dsdn_view message)
{
    struct echo *e = self;
    if (shard != e->shard || message.len != e->message.len || memcmp(message.bytes, e->message.bytes, message.len) != 0) abort();
    e->deliveries++;
}

static void repack(void *self, uint8_t shard, struct dsdn_view message)
{
    struct phantom_pieces sender = {0}, receiver = {0};
    struct echo echo = {shard, message, 0};
    (void)self;
    phantom_pieces_add(&sender, shard, message);
    for (struct dsdn_view packet; (packet = phantom_pieces_packet(&sender)).len; phantom_pieces_sent(&sender, packet.len))
        if (!phantom_pieces_receive(&receiver, packet, compare, &echo)) abort();
    if (echo.deliveries != 1) abort();
    phantom_pieces_free(&sender);
    phantom_pieces_free(&receiver);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct phantom_pieces p = {0};
    (void)phantom_pieces_receive(&p, (struct dsdn_view){data, size}, repack, NULL);
    phantom_pieces_free(&p);
    return 0;
}

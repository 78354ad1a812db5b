/* The packets between Phantom nodes: packing their messages again gives the same bytes. */
#include "phantom/node/packets.h"

#include <stdlib.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct dsdn_view packet = {data, size}, message;
    struct dsdn_buffer queue = {0};
    if (size > PHANTOM_PACKET_MAX) return 0;
    for (uint8_t shard; phantom_packet_take(&packet, &shard, &message);) phantom_packet_add(&queue, shard, message);
    struct dsdn_view again = phantom_packet_next(&queue);
    if (again.len != size - packet.len || (again.len && memcmp(again.bytes, data, again.len) != 0)) abort();
    dsdn_buffer_free(&queue);
    return 0;
}

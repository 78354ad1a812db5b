/* The packets between Phantom nodes: packing their messages again gives the same bytes.  The input is also read as a node's address
 * and as the list of --set. */
#include "products/phantom/node/home.h"
#include "products/phantom/node/packets.h"
#include "products/phantom/node/peers.h"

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

    char *address = size ? strndup((const char *)data, size) : NULL;
    if (address) (void)phantom_peers_address_valid(address);
    struct phantom_row_profile profile;
    phantom_profile_default(&profile);
    (void)phantom_home_set_constants(&profile, address, NULL);
    free(address);
    return 0;
}

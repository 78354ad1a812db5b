/* The id of a message that is read back from a NATS stream. */
#include "tests/fuzz/fuzz.h"

#include "sinks/nats/position.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    char id[NATS_ID_CAP] = "", again[NATS_ID_CAP];
    struct nats_position p;
    if (!size || size >= sizeof id) return 0;
    memcpy(id, data, size);
    if (!nats_position_read(id, &p)) return 0;
    nats_position_write(&p, again);
    CHECK(strcmp(id, again) == 0 && nats_position_sequence(&p) > p.link);
    return 0;
}

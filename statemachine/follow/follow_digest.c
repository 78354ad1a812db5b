#include "statemachine/follow_digest.h"

#include "log/hash.h"
#include "log/sequencer_digest.h"
#include "statemachine/follow/follow_internal.h"

/* A queue that leaves nothing out follows from the header chain and the head's cursor, so it is not hashed.
 */
bool dsdn_follow_digest(const struct dsdn_follow *f, uint8_t digest[32])
{
    const struct follow_header *newest = dsdn_follow_header(f, f->read_to);
    uint8_t both[64];
    if (!newest || dsdn_follow_want(f) != f->read_to + 1 || dsdn_follow_full(f) || f->wait.on || f->put_off ||
        !dsdn_sequencer_digest(f->s, both))
        return false;
    memcpy(both + 32, newest->hash, 32);
    dsdn_tagged("dsdn/follower/1", both, sizeof both, digest);
    return true;
}

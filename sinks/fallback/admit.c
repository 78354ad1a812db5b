#include "sinks/fallback/admit.h"

#include "sinks/publish/genuine.h"

int dsdn_admit_batch(const struct dsdn_engine *engine, const struct dsdn_batch *batch, struct dsdn_error *error)
{
    const struct dsdn_header *h = &batch->header;
    if (dsdn_zero32(h->publisher))
        return batch->len <= DSDN_TAKEOVER_MAX ? DSDN_OK
                                               : dsdn_fail(error, DSDN_E_TOO_LARGE, "the failover batch has an invalid size of %zu "
                                                                                    "bytes", batch->len);
    if (dsdn_engine_right(engine, h->publisher, h->committee_epoch) == DSDN_RIGHT_UNKNOWN)
        return dsdn_fail(error, DSDN_E_AUTHORITY, "the publisher is not a known sequencer");
    return dsdn_genuine_batch(batch, error);
}

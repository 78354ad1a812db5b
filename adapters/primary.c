#include "adapters/primary.h"

#include "adapters/avail.h"
#include "adapters/celestia/primary.h"

int dsdn_primary_open(const struct dsdn_primary_options *options, struct dsdn_da **da, struct dsdn_error *error)
{
    return dsdn_avail_chain(options->chain_id) ? dsdn_avail_open(options, da, error) : dsdn_celestia_open(options, da, error);
}

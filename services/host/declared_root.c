#include "services/host/declared_root.h"

int declared_root_check(struct dsdn_follow *follow, struct dsdn_error *error)
{
    const struct dsdn_engine *e = dsdn_follow_engine(follow);
    uint8_t key[dsdn_sys_KEY_LEN_attestation] = {0}, root[32];
    uint64_t sequence;
    if (!dsdn_engine_catalogue(e)->loaded || !dsdn_follow_attestable(follow, &sequence, root)) return DSDN_OK;
    const struct dsdn_state *s = dsdn_engine_state(e);
    dsdn_store64_be(key, sequence);
    uint32_t row = dsdn_sys_attestation_find(s, key);
    if (row == DSDN_NO_ROW || dsdn_equal32(dsdn_sys_attestation_at(s, row)->root, root)) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_CATALOGUE,
                     "this module does not reach the root that was declared after batch %llu, so it would fork the "
                     "ledger. Start a module with the ledger's rules, in a new data directory (and, for a "
                     "mirror, a new schema or stream)",
                     (unsigned long long)sequence);
}

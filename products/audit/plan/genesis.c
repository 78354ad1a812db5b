#include "products/audit/plan/genesis.h"

bool genesis_is_hash(const char *given)
{
    const char *digits = given && strncmp(given, "0x", 2) == 0 ? given + 2 : given;
    return digits && strlen(digits) == 64 && strspn(digits, "0123456789abcdefABCDEF") == 64;
}

int genesis_given_file(const char *given, struct dsdn_genesis *genesis, struct dsdn_error *error)
{
    *genesis = (struct dsdn_genesis){0};
    if (!genesis_is_hash(given)) return dsdn_genesis_load(genesis, &dsdn_io_system, given, error);
    return dsdn_fail(error, DSDN_E_USAGE,
                     "this source has no genesis, so --genesis must be the file, not its hash");
}

int genesis_given_hash(const char *given, uint8_t hash[32], struct dsdn_error *error)
{
    struct dsdn_genesis genesis;
    if (genesis_is_hash(given)) return options_hex32("genesis", given, hash, error);
    const int rc = genesis_given_file(given, &genesis, error);
    if (rc) return rc;
    memcpy(hash, genesis.hash, 32);
    dsdn_genesis_free(&genesis);
    return DSDN_OK;
}

int require_genesis(const struct audit_options *o, const uint8_t hash[32], const char *name,
                    struct dsdn_error *error)
{
    uint8_t given[32];
    if (!o->genesis) return DSDN_OK;
    const int rc = genesis_given_hash(o->genesis, given, error);
    if (rc || dsdn_equal32(given, hash)) return rc;
    return dsdn_fail_at(error, DSDN_E_WRONG_GENESIS, name, DSDN_NO_OFFSET,
                        "the source belongs to another network than --genesis");
}

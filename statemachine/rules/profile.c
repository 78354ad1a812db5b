/* profile.c: the record of a ledger's first rules, behind the catalogue's name in the genesis profile:
 *
 *     0 u8 zero    1 identity[32]    33 u32 size    37 module[size]
 *
 * A release that knows no records takes the zero for a part of the name, and refuses the log. */
#include "statemachine/rules.h"

#include "log/hash.h"
#include "statemachine/approvers.h"
#include "statemachine/catalogue_name.h"

enum { AT_IDENTITY = 1, AT_SIZE = 33, AT_MODULE = 37 };
enum { GENESIS_MODULE_MAX = 65000 }; /* a profile has at most 65,536 bytes */

/* From the record to the end of the profile; empty if there is no record. */
static struct dsdn_view from_record(struct dsdn_view profile)
{
    size_t at = strlen(DSDN_CATALOGUE_PREFIX);
    if (profile.len < at || memcmp(profile.bytes, DSDN_CATALOGUE_PREFIX, at) != 0)
        return (struct dsdn_view){0};
    for (; at < profile.len && profile.bytes[at] != '\n'; at++)
        if (!profile.bytes[at]) return (struct dsdn_view){profile.bytes + at, profile.len - at};
    return (struct dsdn_view){0};
}

int dsdn_rules_of_genesis(const struct dsdn_ev_genesis_declared *genesis, struct dsdn_rules_record *record,
                          struct dsdn_error *error)
{
    struct dsdn_view rest = from_record(genesis->profile);
    uint8_t hash[32];
    *record = (struct dsdn_rules_record){.number = genesis->version_minor};
    if (!rest.len) return DSDN_OK;
    if (genesis->version_patch & DSDN_GENESIS_PRIVATE) /* an opened genesis does not have this bit */
        return dsdn_fail(error, DSDN_E_INCOMPLETE, "the ledger is private; pass its key with --reading-key");
    if (rest.len < AT_MODULE || dsdn_load32(rest.bytes + AT_SIZE) > rest.len - AT_MODULE)
        return dsdn_fail(error, DSDN_E_CATALOGUE, "the rules in the profile of the genesis are cut short");
    if (dsdn_genesis_version(genesis) - genesis->version_patch != DSDN_RULES(record->number))
        return dsdn_fail(error, DSDN_E_CATALOGUE,
                         "the protocol version in a ledger's genesis must begin with 5");
    if (genesis->version_patch & ~(DSDN_GENESIS_REFERENCES | DSDN_GENESIS_APPROVERS))
        return dsdn_fail(error, DSDN_E_UPGRADE_REQUIRED,
                         "a later release has made this ledger's genesis; update this program");
    record->identity = rest.bytes + AT_IDENTITY;
    record->size = dsdn_load32(rest.bytes + AT_SIZE);
    record->module = rest.bytes + AT_MODULE;
    dsdn_sha256(record->module, record->size, hash);
    if (record->size && !dsdn_equal32(hash, record->identity))
        return dsdn_fail(error, DSDN_E_CATALOGUE,
                         "the module in the profile of the genesis does not match its hash");
    return DSDN_OK;
}

int dsdn_rules_plain_profile(struct dsdn_view profile, struct dsdn_buffer *out, struct dsdn_error *error)
{
    struct dsdn_view rest = from_record(profile);
    int rc = dsdn_buffer_add(out, profile.bytes, profile.len - rest.len, error);
    if (rc || !rest.len) return rc;
    size_t len = AT_MODULE + (size_t)dsdn_load32(rest.bytes + AT_SIZE);
    return dsdn_buffer_add(out, rest.bytes + len, rest.len - len, error);
}

int dsdn_rules_found(const struct dsdn_catalogue *catalogue, struct dsdn_ev_genesis_declared *genesis,
                     struct dsdn_buffer *profile, struct dsdn_error *error)
{
    struct dsdn_view module = catalogue->rules->module;
    bool fits = module.len <= GENESIS_MODULE_MAX;
    uint8_t head[AT_MODULE] = {0};
    if (!fits && catalogue->genesis)
        return dsdn_fail(error, DSDN_E_CATALOGUE,
                         "a first module with a genesis function can have %d bytes, and this one has %zu",
                         GENESIS_MODULE_MAX, module.len);
    if (!fits) module.len = 0;
    memcpy(head + AT_IDENTITY, catalogue->rules->identity, 32);
    dsdn_store32(head + AT_SIZE, (uint32_t)module.len);
    int rc = dsdn_buffer_add(profile, (const uint8_t *)DSDN_CATALOGUE_PREFIX, strlen(DSDN_CATALOGUE_PREFIX),
                             error);
    if (!rc) rc = dsdn_buffer_add(profile, (const uint8_t *)catalogue->name, strlen(catalogue->name), error);
    if (!rc) rc = dsdn_buffer_add(profile, head, sizeof head, error);
    if (!rc && module.len) rc = dsdn_buffer_add(profile, module.bytes, module.len, error);
    genesis->profile = (struct dsdn_view){profile->bytes, profile->len};
    genesis->version_major = (uint16_t)(DSDN_RULES(0) >> 32);
    genesis->version_minor = fits ? DSDN_RULES_NUMBER(catalogue->version) : 0;
    genesis->version_patch = 0;
    return rc;
}

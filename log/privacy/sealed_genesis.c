/* sealed_genesis.c: a private ledger's genesis.  Its version has the bit DSDN_GENESIS_PRIVATE, and its
 * profile hides the whole plain one, with the catalogue's name, the module and its hash:
 *
 *     0 "catalogue:(private)"    19 u8 zero    20 commitment[32]    52 u32 size    56 sealed[size]
 *
 * That has the shape of a record of rules (statemachine/rules/profile.c), so an older release gets as far as
 * the version, and refuses that.  `sealed` is a nonce, and the plain profile under the AEAD. */
#include "log/sealed_genesis.h"

#include "log/privacy/chain.h"
#include "log/privacy/seal.h"

#include <stdlib.h>

static const char marker[] = "catalogue:(private)";

enum { AT_COMMITMENT = sizeof marker, AT_SIZE = AT_COMMITMENT + 32, AT_SEALED = AT_SIZE + 4 };
enum { PROFILE_MAX = 65536 };
static_assert(AT_SEALED + SEAL_OVERHEAD + DSDN_SEALED_PROFILE_MAX <= PROFILE_MAX);

static bool is_sealed(struct dsdn_view profile)
{
    return profile.len >= sizeof marker && memcmp(profile.bytes, marker, sizeof marker) == 0;
}

/* Others who sign would need the batches in plain. */
static bool has_only_a_sequencer(const struct dsdn_ev_genesis_declared *g)
{
    return g->da_chain_id.len && !g->quorum_members.count && !g->emergency_members.count &&
           !g->committee.count && !g->validators.count;
}

static struct seal_keys keys_of(const struct dsdn_reading_key *key)
{
    return dsdn_seal_keys(key->commitment, key->genesis_cipher, SIZE_MAX);
}

static int open_with(struct dsdn_genesis *genesis, const struct dsdn_reading_key *key,
                     struct dsdn_error *error)
{
    const struct dsdn_view profile = genesis->event.profile;
    if (!is_sealed(profile)) return DSDN_OK;
    genesis->is_private = true;
    if (!(genesis->event.version_patch & DSDN_GENESIS_PRIVATE) || profile.len < AT_SEALED + SEAL_OVERHEAD ||
        dsdn_load32(profile.bytes + AT_SIZE) != profile.len - AT_SEALED)
        return dsdn_fail(error, DSDN_E_MALFORMED,
                         "genesis: its sealed profile has the wrong length, or its version is not private");
    if (!has_only_a_sequencer(&genesis->event))
        return dsdn_fail(
            error, DSDN_E_MALFORMED,
            "genesis: a private ledger needs a DA layer, and has no quorum, emergency store or committee");
    if (!key || !dsdn_equal32(key->commitment, profile.bytes + AT_COMMITMENT)) return DSDN_OK;

    const size_t len = profile.len - AT_SEALED - SEAL_OVERHEAD;
    uint8_t *plain = malloc(len + 1);
    if (!plain) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory to open the genesis");
    if (!dsdn_unseal(keys_of(key), profile, AT_SEALED, plain) || is_sealed((struct dsdn_view){plain, len})) {
        free(plain);
        return dsdn_fail(error, DSDN_E_MALFORMED,
                         "genesis: it names this reading key, but does not open with it");
    }
    genesis->reading_key = key;
    genesis->opened_profile = plain;
    genesis->event.profile = (struct dsdn_view){plain, len};
    genesis->event.version_patch &= (uint16_t)~DSDN_GENESIS_PRIVATE;
    return DSDN_OK;
}

int dsdn_genesis_open(struct dsdn_genesis *genesis, struct dsdn_error *error)
{
    return open_with(genesis, dsdn_reading_key_in_use(), error);
}

int dsdn_genesis_seal(struct dsdn_genesis *genesis, const struct dsdn_ev_genesis_declared *plain,
                      const struct dsdn_reading_key *key, struct dsdn_error *error)
{
    if (plain->profile.len > DSDN_SEALED_PROFILE_MAX)
        return dsdn_fail(error, DSDN_E_TOO_LARGE,
                         "a private genesis can hide %d bytes of rules, and these have %zu",
                         DSDN_SEALED_PROFILE_MAX, plain->profile.len);
    const size_t len = AT_SEALED + SEAL_OVERHEAD + plain->profile.len;
    uint8_t *profile = malloc(len);
    if (!profile) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory to seal the genesis");
    memcpy(profile, marker, sizeof marker);
    memcpy(profile + AT_COMMITMENT, key->commitment, 32);
    dsdn_store32(profile + AT_SIZE, (uint32_t)(len - AT_SEALED));
    dsdn_seal(keys_of(key), plain->profile, profile, AT_SEALED);

    struct dsdn_ev_genesis_declared event = *plain;
    event.profile = (struct dsdn_view){profile, len};
    event.version_patch |= DSDN_GENESIS_PRIVATE;
    int rc = dsdn_genesis_encode(genesis, &event, error);
    free(profile);
    if (rc) return rc;
    if ((rc = open_with(genesis, key, error))) dsdn_genesis_free(genesis);
    if (!rc) genesis->reading_key = key; /* the key in use may have opened it already */
    return rc;
}

int dsdn_reading_key_check(const struct dsdn_genesis *genesis, struct dsdn_error *error)
{
    const bool has_key = dsdn_reading_key_in_use();
    if (genesis->reading_key || (!genesis->is_private && !has_key)) return DSDN_OK;
    if (!genesis->is_private)
        return dsdn_fail(error, DSDN_E_USAGE, "this log is public, so it takes no --reading-key");
    return dsdn_fail(error, DSDN_E_INCOMPLETE,
                     has_key ? "the ledger is private, and --reading-key is the key of another ledger"
                             : "the ledger is private; pass its key with --reading-key");
}

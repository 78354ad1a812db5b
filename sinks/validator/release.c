#include "sinks/validator/release.h"

#include "log/hash.h"
#include "roles/chain/queries.h"
#include "roles/delegation/queries.h"
#include "roles/duty/queries.h"
#include "sinks/validator/report.h"
#include "statemachine/clock.h"

#include <assert.h>

enum { AT_WALLET = 4, AT_SIGNATURE = AT_WALLET + 32 };

static void digest_of(const struct dsdn_state *s, const uint8_t validator[32], uint8_t digest[32])
{
    static const char domain[] = "dsdn/release/1";
    uint8_t message[sizeof domain + 72], *fields = message + sizeof domain;
    assert(dsdn_validator_jailed(s, validator));
    memcpy(message, domain, sizeof domain);
    memcpy(fields, dsdn_head(s)->genesis, 32);
    memcpy(fields + 32, validator, 32);
    dsdn_store64(fields + 64, dsdn_standing_of(s, validator)->jailed_until);
    dsdn_sha256(message, sizeof message, digest);
}

void dsdn_release_write(const struct dsdn_state *s, const struct dsdn_sign_key *wallet,
                        const uint8_t validator[32], uint8_t request[DSDN_RELEASE_LEN])
{
    uint8_t digest[32];
    digest_of(s, validator, digest);
    memcpy(request, DSDN_RELEASE_MAGIC, sizeof DSDN_RELEASE_MAGIC);
    memcpy(request + AT_WALLET, wallet->public_key, 32);
    dsdn_sign(wallet, digest, request + AT_SIGNATURE);
}

static bool has_most_power(const struct dsdn_state *s, const uint8_t wallet[32], const uint8_t validator[32])
{
    const struct dsdn_row_delegation *d = dsdn_delegation_of(s, wallet, validator);
    uint64_t own = dsdn_stake_of(s, validator, validator, DSDN_NODE_ROLE_VALIDATOR);
    return d && dsdn_delegation_value(s, d) > (own + dsdn_delegation_pool_of(s, validator)->bonded) / 2;
}

const char *dsdn_release_refusal(const struct dsdn_state *s, const uint8_t validator[32],
                                 const uint8_t request[DSDN_RELEASE_LEN])
{
    uint8_t digest[32];
    if (!dsdn_validator_jailed(s, validator)) return "its log does not show it in jail";
    if (!has_most_power(s, request + AT_WALLET, validator))
        return "this wallet does not have over half of its power";
    digest_of(s, validator, digest);
    if (!dsdn_verify(NULL, request + AT_WALLET, digest, request + AT_SIGNATURE))
        return "the request is not signed for this jailing";
    return NULL;
}

bool dsdn_release_due(const struct dsdn_state *s, const uint8_t validator[32], uint64_t agreed,
                      struct dsdn_duty *duty, uint64_t *fee)
{
    if (!dsdn_validator_jailed(s, validator)) return false;
    /* With too little stake it has no free allowance. */
    if (dsdn_sys_validator_find(s, validator) == DSDN_NO_ROW) return false;
    const struct dsdn_row_standing *standing = dsdn_standing_of(s, validator);
    *fee = dsdn_unjail_fee(s, standing, dsdn_clock_latest(s));
    *duty = (struct dsdn_duty){.event = dsdn_EVENT_unjail_requested,
                               .subject = standing->jailed_until,
                               .force_after_ms = DSDN_DUTY_FORCE_MS,
                               .urgent = true};
    if (agreed == standing->jailed_until)
        return dsdn_chain_spendable(s, validator, dsdn_head(s)->time_ms) >= *fee;
    /* Whatever kept its reports out of the log may still be there. */
    return standing->jailed_until <= dsdn_clock_latest(s) && !dsdn_next_offence_closes(s, validator);
}

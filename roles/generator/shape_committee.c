/* shape_committee.c: the keys of a generated network's committees.
 *
 * The members hold real ceremonies in the log.  The generator knows all their secrets, so it adds them up and
 * signs each batch in one step.  A verifier cannot tell that signature from one that a threshold of members
 * made. */
#include "roles/committee/rotation.h"
#include "roles/generator/shape_model.h"

void shape_dealer_secret(uint64_t seed, const uint8_t member[32], uint8_t secret[32])
{
    content_hash("dsdn/generate/dealer/1", seed, dsdn_load64(member), secret);
}

bool shape_group_secret(uint64_t seed, const struct dsdn_state *s, struct dsdn_frost_secret_share *group)
{
    const struct dsdn_row_ceremony *ceremony = dsdn_committee_ceremony(s);
    struct dsdn_dkg_secret_dealer dealer;
    struct dsdn_dealers members;
    uint8_t parts[DSDN_SEATS_MOST][32], secret[32];
    dsdn_committee_dealers(s, &members);
    if (!ceremony || !members.cnt) return false;
    for (uint32_t i = 0; i < members.cnt; i++) {
        shape_dealer_secret(seed, dsdn_dealer_at(s, members.row[i])->coordinator_id, secret);
        if (!dsdn_dkg_begin(&dealer, ceremony->session, members.id[i], members.threshold, secret))
            return false;
        memcpy(parts[i], dealer.coefficients[0], 32);
    }
    dealer.id = dealer.threshold =
        1; /* the last member, as a group of one, adds the parts of the others to its own */
    return dsdn_dkg_finish(&dealer, parts[0], members.cnt - 1, ceremony->group_public, ceremony->group_public,
                           group);
}

bool shape_group_sign(const struct dsdn_frost_secret_share *group, uint8_t *batch)
{
    struct dsdn_frost_session session;
    struct dsdn_frost_secret_nonces nonces;
    uint8_t message[64] = {0}, partial[32];
    dsdn_batch_message(batch, message);
    dsdn_frost_commit(group, message, &nonces);
    const struct dsdn_frost_commitment commitment = nonces.commitment;
    return dsdn_frost_begin(&session, group->group_key, message, 32, &commitment, 1, NULL) &&
           dsdn_frost_sign(&session, group, &nonces, partial) &&
           dsdn_frost_aggregate(&session, group->group_key, partial, batch + DSDN_HEADER_LEN, NULL);
}

/* draft_musig.c: the two rounds of MuSig2 inside a draft.  The member who adds the last nonce signs at once and
 * stores nothing, so two signers need three steps. */
#include "products/phantom/wallet/draft.h"

#include "products/phantom/wallet/nonces.h"

#include <sodium.h>
#include <stdio.h>

/* What a group has collected.  It points into the draft and into itself. */
struct round {
    uint8_t id[32];
    struct phantom_musig_group group;
    uint32_t nonce_cnt;
    uint8_t nonce_sum[66];                /* of the nonces that are there */
    struct phantom_musig_session session; /* only if all are there */
};

static int blame(struct dsdn_error *error, const char *what, const uint8_t member[33])
{
    char key[PHANTOM_KEY_TEXT_CAP];
    phantom_policy_key_format(member + 1, key);
    return dsdn_fail(error, DSDN_E_SIGNATURE, "the draft has an invalid MuSig2 %s of %s", what, key);
}

static int open_round(struct round *round, const struct phantom_draft *draft, const struct phantom_policy_node *node,
                      struct dsdn_error *error)
{
    uint8_t nonces[PHANTOM_POLICY_MEMBERS][66];
    phantom_draft_id(draft, round->id);
    phantom_musig_group(&round->group, (const uint8_t *)draft->policy.members + 33 * (size_t)node->first_member,
                        node->member_cnt, NULL);
    round->nonce_cnt = 0;
    for (uint32_t i = node->first_member; i < node->first_member + node->member_cnt; i++) {
        const uint8_t *nonce = draft->members[i].nonce;
        if (!draft->members[i].has_nonce) continue;
        if (!phantom_point_valid(nonce) || !phantom_point_valid(nonce + 33))
            return blame(error, "nonce", draft->policy.members[i]);
        memcpy(nonces[round->nonce_cnt++], nonce, 66);
    }
    phantom_musig_nonce_sum(round->nonce_sum, (const uint8_t *)nonces, round->nonce_cnt, NULL);
    if (round->nonce_cnt == node->member_cnt)
        phantom_musig_session(&round->session, &round->group, round->nonce_sum, (struct dsdn_view){round->id, 32});
    return 0;
}

int phantom_draft_group_signature(const struct phantom_draft *draft, const struct phantom_policy_node *group,
                                  uint8_t signature[64], struct dsdn_error *error)
{
    struct round round;
    uint8_t partials[PHANTOM_POLICY_MEMBERS][32];
    uint32_t partial_cnt = 0;
    int rc = open_round(&round, draft, group, error);
    if (rc) return rc;
    for (uint32_t i = group->first_member; i < group->first_member + group->member_cnt; i++) {
        const struct phantom_draft_member *member = &draft->members[i];
        if (!member->has_partial) continue;
        if (round.nonce_cnt < group->member_cnt ||
            !phantom_musig_verify(member->partial, member->nonce, draft->policy.members[i], &round.session))
            return blame(error, "partial signature", draft->policy.members[i]);
        memcpy(partials[partial_cnt++], member->partial, 32);
    }
    if (partial_cnt < group->member_cnt) return DSDN_E_INCOMPLETE;
    phantom_musig_finish(signature, (const uint8_t *)partials, partial_cnt, &round.session, NULL);
    return 0;
}

void phantom_draft_next_signers(const struct phantom_draft *draft, const struct phantom_policy_node *group,
                                char text[PHANTOM_NEXT_SIGNERS_CAP])
{
    uint32_t end = group->first_member + group->member_cnt, cnt = 0;
    bool second_round = true;
    size_t len = 0;
    for (uint32_t i = group->first_member; i < end; i++) second_round &= draft->members[i].has_nonce;
    text[0] = 0;
    for (uint32_t i = group->first_member; i < end; i++) {
        char key[PHANTOM_KEY_TEXT_CAP];
        if ((second_round ? draft->members[i].has_partial : draft->members[i].has_nonce) || ++cnt > PHANTOM_NEXT_SIGNERS) continue;
        phantom_policy_key_format(draft->policy.members[i] + 1, key);
        len += (size_t)snprintf(text + len, PHANTOM_NEXT_SIGNERS_CAP - len, "%s%s",
                                len ? ", " : second_round ? "; next to sign (round 2 of 2): " : "; next to sign (round 1 of 2): ", key);
    }
    if (cnt > PHANTOM_NEXT_SIGNERS) snprintf(text + len, PHANTOM_NEXT_SIGNERS_CAP - len, " and %u more", cnt - PHANTOM_NEXT_SIGNERS);
}

int phantom_draft_sign_member(struct phantom_draft *draft, const struct phantom_policy_node *group, uint32_t member,
                              const uint8_t secret[32], const struct phantom_signer *signer, uint32_t *added,
                              struct dsdn_error *error)
{
    struct phantom_draft_member *own = &draft->members[member];
    struct round round;
    int rc = open_round(&round, draft, group, error);
    uint32_t missing = group->member_cnt - round.nonce_cnt;
    if (rc || own->has_partial || (own->has_nonce && missing)) return rc;

    struct phantom_musig_nonce_input input = {.key = draft->policy.members[member], .secret = secret,
                                              .group_key = group->hash, .message = {round.id, 32}};
    bool valid = true;
    if (missing > 1) {
        rc = phantom_nonce_make(signer->io, signer->dir, &input, own->nonce, error);
    } else if (missing == 1) {
        uint8_t random[32];
        randombytes_buf(random, sizeof random);
        valid = phantom_musig_sign_last(own->nonce, own->partial, secret, round.nonce_sum, &round.group,
                                        input.message, random);
        sodium_memzero(random, sizeof random);
    } else {
        struct phantom_musig_secret_nonce secret_nonce;
        rc = phantom_nonce_take(signer->io, signer->dir, &input, own->nonce, &secret_nonce, error);
        valid = rc || phantom_musig_sign(own->partial, &secret_nonce, secret, &round.session);
    }
    if (rc) return rc;
    if (!valid) return dsdn_fail(error, DSDN_E_SIGNATURE, "the draft's MuSig2 nonces cancel each other out");
    own->has_nonce = true;
    own->has_partial = missing <= 1;
    ++*added;
    return 0;
}

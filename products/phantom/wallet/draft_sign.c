/* draft_sign.c: which key may sign what.  The bond role signs enrolments and unlockings and never an input; the
 * other roles sign only inputs. */
#include "products/phantom/wallet/draft.h"

#include "products/phantom/crypto/schnorr.h"
#include "products/phantom/wallet/silent.h"

#include <sodium.h>

struct signing {
    struct phantom_draft *draft;
    const struct phantom_signer *signer;
    uint32_t added;
    bool involved; /* one of the signer's keys has a part in the draft */
    uint8_t secret[32];
};

/* Puts the secret of a key that the draft has a path for into s->secret. */
static bool find_secret(struct signing *s, const uint8_t key[32], bool for_bond)
{
    const struct phantom_path *path = phantom_draft_path(s->draft, key);
    bool found = path && (phantom_chain_role(path->chain) == PHANTOM_ROLE_BOND) == for_bond &&
                 phantom_keys_secret(s->signer->keys, path, key, s->secret);
    s->involved |= found;
    return found;
}

static void sign_message(struct signing *s, const uint8_t message[32], uint8_t signature[64])
{
    uint8_t random[32];
    randombytes_buf(random, sizeof random);
    phantom_schnorr_sign(s->secret, message, random, signature);
    s->added++;
}

static void sign_id(struct signing *s, const uint8_t key[32])
{
    uint8_t id[32], signature[64];
    if (phantom_draft_signature(s->draft, key)) return;
    phantom_draft_id(s->draft, id);
    sign_message(s, id, signature);
    phantom_draft_add_signature(s->draft, key, signature);
}

/* The operator's signature is part of the id, so it comes before all others. */
static int sign_enrolment(struct signing *s, struct dsdn_error *error)
{
    struct phantom_enrolment *enrolment = &s->draft->enrolment;
    bool is_operator = find_secret(s, enrolment->operator_key, true);
    if (!sodium_is_zero(enrolment->operator_signature, 64)) return 0;
    if (!is_operator)
        return dsdn_fail(error, DSDN_E_USAGE, "a bond must first be signed with the bond role of its operator");
    uint8_t message[32];
    phantom_enrolment_message(enrolment, s->draft->genesis, message);
    sign_message(s, message, enrolment->operator_signature);
    return 0;
}

/* Derives the lock of a silent output.  A lock that the draft already states is not trusted. */
static int derive_silent(struct signing *s, struct phantom_address *address, struct dsdn_error *error)
{
    struct phantom_silent_inputs inputs = {0};
    uint8_t sum[32] = {0}, shared[33], lock[32], tweak[32];
    bool valid = true;
    for (const struct phantom_coin *coin = s->draft->inputs; coin < s->draft->inputs + s->draft->input_cnt; coin++) {
        phantom_silent_coin(&inputs, coin->id, coin->index, coin->kind == PHANTOM_LOCK_KEY ? coin->lock : NULL);
        valid &= coin->kind == PHANTOM_LOCK_KEY && find_secret(s, coin->lock, false);
        phantom_scalar_add(sum, sum, s->secret);
    }
    valid = valid && phantom_silent_share(shared, &inputs, sum, address->scan_key) &&
            phantom_silent_output(lock, tweak, shared, address->spend_key, 0);
    sodium_memzero(sum, sizeof sum);
    sodium_memzero(shared, sizeof shared);
    sodium_memzero(tweak, sizeof tweak);
    if (!valid) return dsdn_fail(error, DSDN_E_USAGE, "a silent payment needs a signer that holds the keys of all inputs");
    if (!dsdn_zero32(address->lock) && !dsdn_equal32(address->lock, lock))
        return dsdn_fail(error, DSDN_E_SIGNATURE, "the silent output of the draft does not pay the address that it names");
    memcpy(address->lock, lock, 32);
    phantom_draft_sort(s->draft);
    return 0;
}

static int sign_policy_key(struct signing *s, const uint8_t key[32], struct dsdn_error *error)
{
    const struct phantom_policy *policy = &s->draft->policy;
    for (const struct phantom_policy_node *node = policy->nodes; node < policy->nodes + policy->node_cnt; node++) {
        if (node->kind == PHANTOM_NODE_KEY && dsdn_equal32(node->hash, key)) sign_id(s, key);
        for (uint32_t i = node->first_member; i < node->first_member + node->member_cnt; i++) {
            if (!dsdn_equal32(policy->members[i] + 1, key)) continue;
            int rc = phantom_draft_sign_member(s->draft, node, i, s->secret, s->signer, &s->added, error);
            if (rc) return rc;
        }
    }
    return 0;
}

/* The maker of a draft does not know the paths of the other signers, so each searches its shared keys. */
static int sign_policy(struct signing *s, struct dsdn_error *error)
{
    struct phantom_path own[PHANTOM_SHARED_KEYS];
    uint8_t points[PHANTOM_SHARED_KEYS][33];
    uint32_t own_cnt = 0;
    for (uint32_t i = 0; i < PHANTOM_SHARED_KEYS; i++) {
        own[own_cnt] = (struct phantom_path){.chain = PHANTOM_CHAIN_SHARED, .index = i};
        if (phantom_keys_point(s->signer->keys, &own[own_cnt], points[own_cnt]) &&
            phantom_policy_has_key(&s->draft->policy, points[own_cnt] + 1))
            own_cnt++;
    }
    int rc = 0;
    for (int round = 0; round < 2; round++) /* the signer may hold several keys of one group */
        for (uint32_t i = 0; !rc && i < own_cnt; i++) {
            if (!phantom_keys_secret(s->signer->keys, &own[i], points[i] + 1, s->secret)) continue;
            s->involved = true;
            rc = sign_policy_key(s, points[i] + 1, error);
        }
    return rc;
}

static int sign_spend(struct signing *s, struct dsdn_error *error)
{
    struct phantom_draft *draft = s->draft;
    int rc = draft->type == PHANTOM_TYPE_bond_locked ? sign_enrolment(s, error) : 0;
    uint32_t silent = 0;
    while (silent < draft->output_cnt && !draft->outputs[silent].address.silent) silent++;
    if (!rc && silent < draft->output_cnt) rc = derive_silent(s, &draft->outputs[silent].address, error);
    for (uint32_t i = 0; !rc && i < draft->input_cnt; i++)
        if (draft->inputs[i].kind == PHANTOM_LOCK_KEY && find_secret(s, draft->inputs[i].lock, false))
            sign_id(s, draft->inputs[i].lock);
    return rc || !draft->policy.node_cnt ? rc : sign_policy(s, error);
}

int phantom_draft_sign(struct phantom_draft *draft, const struct phantom_signer *signer, uint32_t *added,
                       struct dsdn_error *error)
{
    struct signing s = {.draft = draft, .signer = signer};
    bool unlocking = draft->type == PHANTOM_TYPE_bond_unlocked;
    int rc = phantom_draft_check(draft, error);
    if (!rc && !unlocking) rc = sign_spend(&s, error);
    if (!rc && unlocking && find_secret(&s, draft->enrolment.bond_key, true)) sign_id(&s, draft->enrolment.bond_key);
    sodium_memzero(s.secret, sizeof s.secret);
    *added = s.added;
    if (rc) return rc;
    if (!s.involved && !draft->preimage_cnt)
        return dsdn_fail(error, DSDN_E_USAGE, "%s",
                         unlocking ? "only the seat's bond key can unlock its bond (--role bond)"
                                   : "no key of this signer and role has a part in the draft");
    return phantom_draft_check(draft, error);
}

/* proof_steps.c: the commits in a run of proofs, with as few signatures as prove them.
 *
 * A validator that signs a header vouches for every header that this one links down to.  So the steps are
 * taken from the top.  If those who signed a verified descendant of a step have over two thirds of that
 * step's own voting power, they count as its signers, and its votes are not verified.  A forger gains
 * nothing: whoever can make these keys sign a false descendant can make them sign the step. */
#include "adapters/celestia/verify/proof_format.h"

/* The lowest step so far whose own votes were verified. */
struct voucher {
    const struct dsdn_proof_check *at;     /* the proof with its header; NULL: there is none */
    const struct dsdn_proof_check *linked; /* the headers from here to `at` are one chain */
    uint32_t signer_cnt;
    const uint8_t *signers[DSDN_CELESTIA_VALIDATORS_MAX];
};

/* The proof in [from, end) that has the header of a step, or NULL. */
static const struct dsdn_proof_check *proof_of(const struct dsdn_celestia_block *step,
                                               const struct dsdn_proof_check *from,
                                               const struct dsdn_proof_check *end)
{
    const int64_t above = step->header.height - from->header.height;
    if (above < 0 || above >= end - from) return NULL;
    return from[above].readable && dsdn_equal32(from[above].hash, step->commit.block_id.hash.bytes)
               ? &from[above]
               : NULL;
}

static bool is_parent(const struct dsdn_proof_check *parent, const struct dsdn_celestia_header *child)
{
    return parent->readable && child->last_block_id.hash.len &&
           dsdn_equal32(child->last_block_id.hash.bytes, parent->hash);
}

static bool descends_from(struct voucher *v, const struct dsdn_proof_check *ancestor)
{
    if (!v->at || !ancestor || ancestor >= v->at) return false;
    while (v->linked > ancestor && is_parent(v->linked - 1, &v->linked->header)) v->linked--;
    const struct dsdn_view ours = v->at->header.chain_id,
                           its = ancestor->header.chain_id; /* a key may also sign on another chain */
    return v->linked <= ancestor && ours.len == its.len && memcmp(ours.bytes, its.bytes, its.len) == 0;
}

/* The order of a set changes little, so each search begins where the last one ended. */
static bool has_quorum_in(const struct voucher *v, const struct dsdn_celestia_block *step,
                          bool counts[DSDN_CELESTIA_VALIDATORS_MAX])
{
    uint64_t total = 0, power = 0; /* the shape of a block bounds them by 2^60 */
    memset(counts, 0, DSDN_CELESTIA_VALIDATORS_MAX * sizeof *counts);
    for (uint32_t i = 0, at = 0; i < step->validator_cnt; i++) {
        for (uint32_t tried = 0; !counts[i] && tried < v->signer_cnt;
             tried++, at = at + 1 < v->signer_cnt ? at + 1 : 0)
            counts[i] = dsdn_equal32(v->signers[at], step->validators[i].key.bytes);
        total += (uint64_t)step->validators[i].power;
        if (counts[i]) power += (uint64_t)step->validators[i].power;
    }
    return 3 * power > 2 * total;
}

/* `own` is the proof with the step's header, or NULL. */
static bool is_signed(struct voucher *v, const struct dsdn_celestia_block *step,
                      const struct dsdn_proof_check *own, struct dsdn_key_cache *keys,
                      bool counts[DSDN_CELESTIA_VALIDATORS_MAX])
{
    if (dsdn_celestia_verify_contents(step, NULL, NULL)) return false;
    if (descends_from(v, own) && has_quorum_in(v, step, counts)) return true;
    if (dsdn_celestia_verify_quorum(step, keys, counts, NULL, NULL)) return false;
    if (!own) return true;
    v->at = v->linked = own;
    v->signer_cnt = 0;
    for (uint32_t i = 0; i < step->validator_cnt; i++)
        if (counts[i]) v->signers[v->signer_cnt++] = step->validators[i].key.bytes;
    return true;
}

void proof_check_steps(struct dsdn_proof_check *checks, size_t cnt, struct dsdn_key_cache *keys)
{
    struct voucher voucher = {.at = NULL};
    struct proof_block step;
    struct proof_parts parts;
    for (size_t left = cnt; left; left--) {
        struct dsdn_proof_check *c = &checks[left - 1];
        struct dsdn_view beside = c->step;
        if (!c->steps || proof_split(c->proof, &parts, NULL)) continue;
        for (uint32_t i = 0; i < parts.step_cnt + (c->step.len != 0); i++) {
            if (proof_step(i < parts.step_cnt ? &parts.steps : &beside, &step, NULL)) break;
            c->steps[i].verified = is_signed(&voucher, &step.block, proof_of(&step.block, c, checks + cnt),
                                             keys, c->steps[i].counts);
        }
    }
}

bool dsdn_celestia_proof_has_own_step(struct dsdn_view proof)
{
    struct proof_block step;
    struct proof_parts parts;
    return !proof_split(proof, &parts, NULL) && parts.step_cnt && !proof_step(&parts.steps, &step, NULL) &&
           (uint64_t)step.block.header.height == dsdn_celestia_proof_height(proof);
}

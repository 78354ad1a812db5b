/* proof_check.c: what many proofs show by themselves. */
#include "adapters/celestia/proof_format.h"

#include <stdlib.h>

static void check_steps(struct dsdn_proof_check *c, struct proof_parts parts, struct dsdn_key_cache *keys)
{
    struct proof_block decoded;
    struct dsdn_view beside = c->step;
    uint32_t cnt = parts.step_cnt + (beside.len != 0);
    c->steps = cnt ? calloc(cnt, sizeof *c->steps) : NULL;
    for (uint32_t i = 0; c->steps && i < cnt; i++) {
        if (proof_step(i < parts.step_cnt ? &parts.steps : &beside, &decoded, NULL)) return;
        c->steps[i].verified = !dsdn_celestia_verify_contents(&decoded.block, NULL, NULL) &&
                               !dsdn_celestia_verify_quorum(&decoded.block, keys, c->steps[i].counts, NULL, NULL);
    }
}

void dsdn_celestia_proofs_check(struct dsdn_proof_check *checks, size_t cnt, const uint8_t ns[DSDN_NAMESPACE_LEN],
                                struct dsdn_key_cache *keys)
{
    for (struct dsdn_proof_check *c = checks; c < checks + cnt; c++) {
        struct proof_parts parts;
        c->readable = !proof_split(c->proof, &parts, NULL) && !proof_header(parts.header, &c->header, NULL);
        if (!c->readable) continue;
        dsdn_celestia_header_hash(&c->header, c->hash);
        check_steps(c, parts, keys);
        c->proved = c->wants_blobs && !dsdn_celestia_proof_verify(c->proof, ns, c->hash, &c->blobs, NULL);
    }
}

void dsdn_proof_check_free(struct dsdn_proof_check *check)
{
    if (check->blobs.memory) dsdn_height_blobs_free(&check->blobs);
    free(check->steps);
    check->steps = NULL;
}

#include "adapters/celestia/verify/step.h"

#include "adapters/celestia/verify/proof_format.h"

_Static_assert(4 + STEP_LEN_MAX <= DSDN_STEP_MAX, "every step must fit");
_Static_assert(PROOF_FIXED + HEADER_LEN_MAX == DSDN_PROOF_PREFIX, "every header must fit");

static void link_of(const struct dsdn_celestia_header *h, struct dsdn_header_link *out)
{
    *out = (struct dsdn_header_link){.height = (uint64_t)h->height, .time_ms = dsdn_celestia_time_ms(h->time)};
    if (h->last_block_id.hash.len == 32) memcpy(out->previous, h->last_block_id.hash.bytes, 32);
}

bool dsdn_checked_link(const struct dsdn_proof_check *check, struct dsdn_header_link *out)
{
    if (!check->readable || dsdn_load16(check->proof.bytes + 14) > HEADER_LEN_MAX) return false;
    link_of(&check->header, out);
    memcpy(out->hash, check->hash, 32);
    return true;
}

static bool read_link(struct dsdn_view header, struct dsdn_header_link *out)
{
    struct dsdn_celestia_header h;
    if (proof_header(header, &h, NULL)) return false;
    link_of(&h, out);
    dsdn_celestia_header_hash(&h, out->hash);
    return true;
}

bool dsdn_header_link_read(struct dsdn_view header, struct dsdn_header_link *out)
{
    return header.len <= HEADER_LEN_MAX && read_link(header, out);
}

bool dsdn_proof_header_of(struct dsdn_view proof, struct dsdn_view *header)
{
    if (proof.len < PROOF_FIXED || dsdn_load64(proof.bytes) != DSDN_PROOF_VERSION) return false;
    *header = (struct dsdn_view){proof.bytes + PROOF_FIXED, dsdn_load16(proof.bytes + 14)};
    return header->len <= proof.len - PROOF_FIXED;
}

bool dsdn_proof_link_read(struct dsdn_view proof, struct dsdn_header_link *out)
{
    struct proof_parts parts;
    return !proof_split(proof, &parts, NULL) && read_link(parts.header, out);
}

static bool header_of_step(struct dsdn_view step, struct dsdn_view *header)
{
    if (step.len < 6 || step.len > DSDN_STEP_MAX) return false;
    *header = (struct dsdn_view){step.bytes + 6, dsdn_load16(step.bytes + 4)};
    return header->len <= step.len - 6;
}

bool dsdn_step_link_read(struct dsdn_view step, struct dsdn_header_link *out)
{
    struct dsdn_view header;
    return header_of_step(step, &header) && dsdn_header_link_read(header, out);
}

static int decode(struct dsdn_view step, struct proof_block *out, struct dsdn_error *error)
{
    int rc = proof_step(&step, out, error);
    return rc || !step.len ? rc : dsdn_fail(error, DSDN_E_MALFORMED, "a step has extra bytes at its end");
}

enum dsdn_light_verdict dsdn_step_anchor(struct dsdn_view step, const uint8_t hash[32], const char *chain_id,
                                         struct dsdn_key_cache *keys, struct dsdn_light_trusted *trusted, struct dsdn_error *error)
{
    const struct dsdn_light_options light_options = {.period = DSDN_LIGHT_PERIOD, .drift = DSDN_LIGHT_DRIFT, .keys = keys};
    struct proof_block decoded;
    enum dsdn_celestia_check check;
    if (decode(step, &decoded, error)) return DSDN_LIGHT_FORGED;
    const struct dsdn_celestia_header *h = &decoded.block.header;
    if (chain_id && (strlen(chain_id) != h->chain_id.len || memcmp(chain_id, h->chain_id.bytes, h->chain_id.len) != 0)) {
        dsdn_fail(error, DSDN_E_WRONG_GENESIS, "height %lld: the header does not belong to chain %s", (long long)h->height, chain_id);
        return DSDN_LIGHT_FORGED;
    }
    return dsdn_light_anchor(&light_options, &decoded.block, hash, trusted, &check, error);
}

enum dsdn_light_verdict dsdn_step_upward(struct dsdn_view step, uint64_t now_ms, struct dsdn_key_cache *keys,
                                         struct dsdn_light_trusted *trusted, struct dsdn_error *error)
{
    const struct dsdn_light_options light_options = {.period = DSDN_LIGHT_PERIOD, .drift = DSDN_LIGHT_DRIFT, .keys = keys};
    struct proof_block decoded;
    enum dsdn_celestia_check check;
    if (decode(step, &decoded, error)) return DSDN_LIGHT_FORGED;
    return dsdn_light_upward(&light_options, trusted, &decoded.block, dsdn_celestia_time_of(now_ms), &check, error);
}

static bool have_same_set(struct dsdn_view a, struct dsdn_view b)
{
    struct dsdn_celestia_header x, y;
    return header_of_step(a, &a) && header_of_step(b, &b) && !proof_header(a, &x, NULL) && !proof_header(b, &y, NULL) &&
           x.validators_hash.len == 32 && y.validators_hash.len == 32 && dsdn_equal32(x.validators_hash.bytes, y.validators_hash.bytes);
}

static double total_power(const struct dsdn_celestia_block *b)
{
    double total = 0;
    for (uint32_t i = 0; i < b->validator_cnt; i++) total += (double)b->validators[i].power;
    return total;
}

bool dsdn_steps_are_close(struct dsdn_view a, struct dsdn_view b)
{
    struct proof_block x, y;
    if (have_same_set(a, b)) return true;
    if (decode(a, &x, NULL) || decode(b, &y, NULL) || dsdn_celestia_shape(&x.block, NULL) || dsdn_celestia_shape(&y.block, NULL))
        return false;
    double x_total = total_power(&x.block), y_total = total_power(&y.block), common = 0;
    uint32_t at = 0, y_cnt = y.block.validator_cnt;
    for (uint32_t i = 0; i < x.block.validator_cnt; i++)
        for (uint32_t tried = 0; tried < y_cnt; tried++, at = (at + 1) % y_cnt) {
            if (!dsdn_equal32(x.validators[i].key.bytes, y.validators[at].key.bytes)) continue;
            double x_share = (double)x.validators[i].power / x_total, y_share = (double)y.validators[at].power / y_total;
            common += x_share < y_share ? x_share : y_share;
            break;
        }
    return 16 * common > 15;
}

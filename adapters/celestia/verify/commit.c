/* commit.c: the verdicts of header.h. */
#include "adapters/celestia/verify/header.h"
#include "adapters/celestia/verify/zip215.h"
#include "log/hash.h"

#include <stdlib.h>

static const char *const check_texts[] = {
    [DSDN_CELESTIA_OK] = "nothing is wrong",
    [DSDN_CELESTIA_BAD_SHAPE] = "a field has an invalid length or value",
    [DSDN_CELESTIA_BAD_DAH] = "the row and column roots do not match data_hash",
    [DSDN_CELESTIA_BAD_HASH] = "the commit is for another header",
    [DSDN_CELESTIA_BAD_VALIDATORS] = "the validator set does not match validators_hash",
    [DSDN_CELESTIA_BAD_SIGNATURE] = "a signature of the commit does not verify",
    [DSDN_CELESTIA_BAD_POWER] = "no more than two thirds of the voting power signed",
    [DSDN_CELESTIA_BAD_CHAIN_ID] = "the header belongs to another chain",
    [DSDN_CELESTIA_BAD_HEIGHT] = "the header has the wrong height",
    [DSDN_CELESTIA_BAD_TIME] = "the time does not increase with the height",
    [DSDN_CELESTIA_BAD_FUTURE] = "the header is from the future",
    [DSDN_CELESTIA_BAD_ANCHOR] = "the header is not the one that is trusted",
    [DSDN_CELESTIA_BAD_NEXT_VALIDATORS] = "the validators differ from those that the previous header announced",
    [DSDN_CELESTIA_BAD_LAST_BLOCK] = "last_block_id does not match the previous header",
    [DSDN_CELESTIA_BAD_OVERLAP] = "a validator is in the set twice",
};

const char *dsdn_celestia_check_text(enum dsdn_celestia_check check)
{
    return (size_t)check < sizeof check_texts / sizeof check_texts[0] ? check_texts[check] : "unknown";
}

static int verdict(enum dsdn_celestia_check *check, enum dsdn_celestia_check value, int rc)
{
    if (check) *check = rc ? value : DSDN_CELESTIA_OK;
    return rc;
}

/* A failed check of a block: what, where. */
static int refuse(const struct dsdn_celestia_block *b, enum dsdn_celestia_check *check,
                  enum dsdn_celestia_check value, int code, struct dsdn_error *error)
{
    return verdict(
        check, value,
        dsdn_fail(error, code, "height %lld: %s", (long long)b->header.height, check_texts[value]));
}

void dsdn_celestia_key_hashes(const struct dsdn_celestia_validator *validators, uint32_t cnt, uint8_t (*out)[32])
{
    struct dsdn_sha256_job jobs[DSDN_CELESTIA_VALIDATORS_MAX];
    for (uint32_t i = 0; i < cnt; i++) jobs[i] = (struct dsdn_sha256_job){validators[i].key.bytes, NULL, validators[i].key.len, 0, out[i]};
    if (cnt) dsdn_sha256_many(jobs, cnt);
}

int dsdn_celestia_verify_contents(const struct dsdn_celestia_block *b, enum dsdn_celestia_check *check,
                                  struct dsdn_error *error)
{
    uint8_t hash[32], addresses[DSDN_CELESTIA_VALIDATORS_MAX][32];
    int rc = dsdn_celestia_shape(b, error);
    if (rc) return verdict(check, DSDN_CELESTIA_BAD_SHAPE, rc);
    if (!b->without_dah) {
        rc = dsdn_dah_check(&b->dah, error);
        if (rc) return verdict(check, DSDN_CELESTIA_BAD_DAH, rc);
        dsdn_dah_root(&b->dah, hash);
        if (!dsdn_equal32(hash, b->header.data_hash.bytes))
            return refuse(b, check, DSDN_CELESTIA_BAD_DAH, DSDN_E_PROOF, error);
    }
    dsdn_celestia_header_hash(&b->header, hash);
    if (b->commit.height != b->header.height || !dsdn_equal32(hash, b->commit.block_id.hash.bytes))
        return refuse(b, check, DSDN_CELESTIA_BAD_HASH, DSDN_E_CHAIN, error);
    dsdn_celestia_validators_hash(b->validators, b->validator_cnt, hash);
    bool known = dsdn_equal32(hash, b->header.validators_hash.bytes);
    dsdn_celestia_key_hashes(b->validators, b->validator_cnt, addresses);
    for (uint32_t i = 0; known && i < b->validator_cnt; i++)
        known = memcmp(b->validators[i].address.bytes, addresses[i], DSDN_CELESTIA_ADDRESS_LEN) == 0;
    if (!known) return refuse(b, check, DSDN_CELESTIA_BAD_VALIDATORS, DSDN_E_PROOF, error);
    return verdict(check, DSDN_CELESTIA_OK, 0);
}

/* Says of the votes for the block whether their signatures are good, until these have more than `enough` power.  DSDN's own
 * rule is quicker by far and implies ZIP 215, which decides what it refuses. */
static void good_votes(const struct dsdn_celestia_block *b, struct dsdn_key_cache *cache, uint64_t enough,
                       bool good[DSDN_CELESTIA_VALIDATORS_MAX])
{
    enum { TOGETHER = 96 }; /* votes that are verified side by side */
    uint8_t messages[TOGETHER][DSDN_CELESTIA_VOTE_LEN_MAX];
    struct dsdn_signature items[TOGETHER];
    uint32_t validators[TOGETHER], cnt = 0;
    uint64_t power = 0; /* of the votes that are good or wait in `items` */
    bool quick[TOGETHER];
    memset(good, 0, b->validator_cnt * sizeof *good);
    for (uint32_t i = 0; i < b->validator_cnt && power <= enough; i++) {
        if (b->commit.votes[i].flag == DSDN_CELESTIA_COMMIT) {
            size_t len = dsdn_celestia_vote_bytes(&b->commit, i, b->header.chain_id, messages[cnt]);
            items[cnt] = (struct dsdn_signature){b->validators[i].key.bytes,
                                                 b->commit.votes[i].signature.bytes, messages[cnt], len};
            validators[cnt++] = i;
            power += (uint64_t)b->validators[i].power;
        }
        if (cnt < TOGETHER && i + 1 < b->validator_cnt && power <= enough) continue;
        dsdn_verify_many(cache, items, cnt, quick);
        for (uint32_t j = 0; j < cnt; j++) {
            good[validators[j]] = quick[j] || dsdn_zip215_verify(items[j].public_key, items[j].message,
                                                                 items[j].len, items[j].signature);
            if (!good[validators[j]]) power -= (uint64_t)b->validators[validators[j]].power;
        }
        cnt = 0;
    }
}

static int verify_votes(const struct dsdn_celestia_block *b, struct dsdn_key_cache *cache, uint64_t enough, bool *counts,
                        enum dsdn_celestia_check *check, struct dsdn_error *error)
{
    uint64_t total = 0, good = 0, bad = 0; /* no overflow: the shape bounds the sum by 2^60 */
    uint32_t first_bad = 0;
    bool counted[DSDN_CELESTIA_VALIDATORS_MAX];
    good_votes(b, cache, enough, counted);
    for (uint32_t i = 0; i < b->validator_cnt; i++) {
        uint64_t power = (uint64_t)b->validators[i].power;
        total += power;
        if (counts) counts[i] = counted[i];
        if (counted[i]) good += power;
        if (b->commit.votes[i].flag == DSDN_CELESTIA_COMMIT && !counted[i]) {
            if (!bad) first_bad = i;
            bad += power;
        }
    }
    if (3 * good > 2 * total) return verdict(check, DSDN_CELESTIA_OK, 0);
    if (3 * (good + bad) <= 2 * total) return refuse(b, check, DSDN_CELESTIA_BAD_POWER, DSDN_E_PROOF, error);
    return verdict(
        check, DSDN_CELESTIA_BAD_SIGNATURE,
        dsdn_fail(error, DSDN_E_SIGNATURE,
                  "height %lld: the vote of validator %u does not verify, and is needed for "
                  "two thirds of the voting power",
                  (long long)b->header.height, first_bad));
}

int dsdn_celestia_verify_votes(const struct dsdn_celestia_block *b, struct dsdn_key_cache *cache,
                               bool counts[DSDN_CELESTIA_VALIDATORS_MAX], enum dsdn_celestia_check *check,
                               struct dsdn_error *error)
{
    return verify_votes(b, cache, UINT64_MAX, counts, check, error);
}

static int compare_keys(const void *a, const void *b)
{
    return memcmp(*(const uint8_t *const *)a, *(const uint8_t *const *)b, 32);
}

static bool has_key_twice(const struct dsdn_celestia_block *b)
{
    const uint8_t *keys[DSDN_CELESTIA_VALIDATORS_MAX];
    for (uint32_t i = 0; i < b->validator_cnt; i++) keys[i] = b->validators[i].key.bytes;
    qsort(keys, b->validator_cnt, sizeof *keys, compare_keys);
    for (uint32_t i = 1; i < b->validator_cnt; i++)
        if (dsdn_equal32(keys[i - 1], keys[i])) return true;
    return false;
}

int dsdn_celestia_verify_quorum(const struct dsdn_celestia_block *b, struct dsdn_key_cache *cache,
                                bool counts[DSDN_CELESTIA_VALIDATORS_MAX], enum dsdn_celestia_check *check,
                                struct dsdn_error *error)
{
    uint64_t total = 0;
    for (uint32_t i = 0; i < b->validator_cnt; i++) total += (uint64_t)b->validators[i].power;
    return verify_votes(b, cache, has_key_twice(b) ? UINT64_MAX : 2 * total / 3, counts, check, error);
}

int dsdn_celestia_verify_commit(const struct dsdn_celestia_block *b, struct dsdn_key_cache *cache,
                                enum dsdn_celestia_check *check, struct dsdn_error *error)
{
    return dsdn_celestia_verify_quorum(b, cache, NULL, check, error);
}

int dsdn_celestia_verify(const struct dsdn_celestia_block *b, struct dsdn_key_cache *cache,
                         enum dsdn_celestia_check *check, struct dsdn_error *error)
{
    int rc = dsdn_celestia_verify_contents(b, check, error);
    return rc ? rc : dsdn_celestia_verify_commit(b, cache, check, error);
}

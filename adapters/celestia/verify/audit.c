#include "adapters/celestia/verify/proof_format.h"

#include <stdlib.h>

/* The headers of an archive are one chain: each scanned one names the one before it.  Beside it runs a light
 * client over the steps, from the first one on, whoever chose that.  What it says counts once it is rooted:
 * a step is the trusted header itself, or was scanned at most a trusting period below it.  A step that is only
 * above the trusted header roots nothing: anybody can sign a child of a true header with keys of his own. */
struct state {
    char chain_id[DSDN_CELESTIA_CHAIN_ID_MAX + 1];
    struct dsdn_light_trusted trusted; /* the newest step; height 0: none yet */
    struct dsdn_audit_result result;   /* all but trusted_end */
    int64_t signed_s;                  /* the time of the step at result.signed_end - 1, in seconds */
    uint64_t pin_end;                  /* scanned heights below it are linked to the pin itself */
    bool rooted;                       /* the steps from the newest one on follow from the pin */
};

struct dsdn_celestia_audit {
    struct dsdn_audit_options options;
    struct state is;
    uint64_t remembered; /* `hashes` has the scanned heights from this one on */
    uint8_t hashes[DSDN_AUDIT_RECENT][32];
    struct proof_block block;
};

int dsdn_celestia_audit_new(const struct dsdn_audit_options *options, struct dsdn_celestia_audit **audit,
                            struct dsdn_error *error)
{
    *audit = NULL;
    if (options->chain_id && strlen(options->chain_id) > DSDN_CELESTIA_CHAIN_ID_MAX)
        return dsdn_fail(error, DSDN_E_USAGE, "a chain id can have at most %u characters",
                         DSDN_CELESTIA_CHAIN_ID_MAX);
    int rc = dsdn_sign_self_test(error);
    if (rc) return rc;
    struct dsdn_celestia_audit *a = calloc(1, sizeof *a);
    if (!a) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for an audit");
    a->options = *options;
    if (options->chain_id) strcpy(a->is.chain_id, options->chain_id);
    if (!options->period) a->options.period = DSDN_LIGHT_PERIOD;
    *audit = a;
    return DSDN_OK;
}

void dsdn_celestia_audit_free(struct dsdn_celestia_audit *audit)
{
    free(audit);
}

const uint8_t *dsdn_celestia_audit_hash(const struct dsdn_celestia_audit *a, uint64_t height)
{
    if (height < a->remembered || height >= a->is.result.end) return NULL;
    return a->hashes[height % DSDN_AUDIT_RECENT];
}

static int check_chain_id(struct dsdn_celestia_audit *a, const struct dsdn_celestia_header *h,
                          struct dsdn_error *error)
{
    if (!*a->is.chain_id) memcpy(a->is.chain_id, h->chain_id.bytes, h->chain_id.len); /* the first one's */
    if (strlen(a->is.chain_id) == h->chain_id.len &&
        memcmp(a->is.chain_id, h->chain_id.bytes, h->chain_id.len) == 0)
        return DSDN_OK;
    return dsdn_fail(error, DSDN_E_WRONG_GENESIS, "height %lld: the header does not belong to chain %s",
                     (long long)h->height, a->is.chain_id);
}

/* A header of the chain: is it the pin? */
static int meet_pin(struct dsdn_celestia_audit *a, uint64_t height, const uint8_t hash[32],
                    struct dsdn_error *error)
{
    if (height != a->options.pin_height) return DSDN_OK;
    if (!dsdn_equal32(hash, a->options.pin_hash))
        return dsdn_fail(error, DSDN_E_CHAIN, "height %llu: the header is not the trusted one",
                         (unsigned long long)height);
    a->is.result.pinned = true;
    a->is.result.anchor_height = height;
    memcpy(a->is.result.anchor_hash, hash, 32);
    return DSDN_OK;
}

/* A step that was scanned already must be what was scanned, one below everything is of no use. */
static int repeated_step(struct dsdn_celestia_audit *a, const struct dsdn_celestia_block *b,
                         const uint8_t hash[32], struct dsdn_error *error)
{
    uint64_t height = (uint64_t)b->header.height;
    uint8_t recalled[32];
    const uint8_t *known = b->header.height == a->is.trusted.height ? a->is.trusted.hash : dsdn_celestia_audit_hash(a, height);
    if (!known && a->options.recall && height >= a->is.result.first && height < a->is.result.end) {
        int rc = a->options.recall(a->options.self, height, recalled, error);
        if (rc) return rc;
        known = recalled;
    }
    if (known && dsdn_equal32(known, hash)) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_CHAIN, "height %lld: a verification step is not in the header chain",
                     (long long)b->header.height);
}

static int take_step(struct dsdn_celestia_audit *a, struct dsdn_view *steps, const struct dsdn_light_signed *known,
                     struct dsdn_error *error)
{
    const struct dsdn_light_options light = {.period = a->options.period, .drift = DSDN_LIGHT_DRIFT, .known = known};
    struct dsdn_celestia_block *b = &a->block.block;
    enum dsdn_celestia_check check;
    enum dsdn_light_verdict verdict;
    int rc = proof_step(steps, &a->block, error);
    if (!rc) rc = check_chain_id(a, &b->header, error);
    if (rc) return rc;
    const uint8_t *hash = b->commit.block_id.hash.bytes; /* it is that: checked below */
    struct dsdn_error own = DSDN_ERROR_INIT;
    if (a->is.trusted.height && b->header.height <= a->is.trusted.height) return repeated_step(a, b, hash, error);
    if (!a->is.trusted.height)
        verdict = dsdn_light_anchor(&light, b, hash, &a->is.trusted, &check, &own);
    else /* its own time as now: what counts is how old the trusted header was then */
        verdict = dsdn_light_upward(&light, &a->is.trusted, b, b->header.time, &check, &own);
    if (verdict == DSDN_LIGHT_BISECT)
        return dsdn_fail(error, DSDN_E_PROOF, "%s: an intermediate step is missing", own.message);
    if (verdict != DSDN_LIGHT_VERIFIED) return dsdn_fail(error, own.code, "%s", own.message);
    if (!a->options.pin_height && !a->is.result.anchor_height) {
        a->is.result.anchor_height = (uint64_t)b->header.height;
        memcpy(a->is.result.anchor_hash, hash, 32);
    }
    if ((uint64_t)b->header.height == a->options.pin_height) {
        a->is.rooted = true;  /* or meet_pin fails */
        a->is.result.signed_end = 0; /* any one signer of the pin can forge earlier steps that lead to it */
    }
    return meet_pin(a, (uint64_t)b->header.height, hash, error);
}

static int remember(struct dsdn_celestia_audit *a, const struct dsdn_celestia_header *h,
                    const uint8_t hash[32], struct dsdn_error *error)
{
    if (!a->is.result.end) {
        a->remembered = a->is.result.first = a->is.result.end = (uint64_t)h->height;
    } else if ((uint64_t)h->height != a->is.result.end) {
        return dsdn_fail(error, DSDN_E_CHAIN, "the proof of height %lld follows that of height %llu",
                         (long long)h->height, (unsigned long long)a->is.result.end - 1);
    } else if (!h->last_block_id.hash.len || !dsdn_equal32(h->last_block_id.hash.bytes, a->is.result.hash)) {
        return dsdn_fail(error, DSDN_E_CHAIN, "height %lld: the header does not link to the header of height %llu",
                         (long long)h->height, (unsigned long long)a->is.result.end - 1);
    }
    memcpy(a->hashes[a->is.result.end++ % DSDN_AUDIT_RECENT], hash, 32);
    if (a->is.result.end - a->remembered > DSDN_AUDIT_RECENT) a->remembered++;
    memcpy(a->is.result.hash, hash, 32);
    a->is.result.time_ms = dsdn_celestia_time_ms(h->time);
    return DSDN_OK;
}

static int take_steps(struct dsdn_celestia_audit *a, const struct dsdn_proof_check *c, struct proof_parts *parts,
                      struct dsdn_error *error)
{
    struct dsdn_view beside = c->step;
    int rc = DSDN_OK;
    for (uint32_t i = 0; !rc && i < parts->step_cnt; i++) rc = take_step(a, &parts->steps, c->steps ? &c->steps[i] : NULL, error);
    if (!rc && !parts->steps.len && beside.len) rc = take_step(a, &beside, c->steps ? &c->steps[parts->step_cnt] : NULL, error);
    if (!rc && (parts->steps.len || beside.len))
        rc = dsdn_fail(error, DSDN_E_MALFORMED, "a block proof has extra bytes after its steps");
    return rc;
}

int dsdn_celestia_audit_take(struct dsdn_celestia_audit *a, const struct dsdn_proof_check *c, struct dsdn_error *error)
{
    struct proof_parts parts;
    struct dsdn_celestia_header unreadable;
    const struct dsdn_celestia_header *header = &c->header;
    const uint8_t *hash = c->hash;
    int rc = proof_split(c->proof, &parts, error);
    if (!c->readable) return rc ? rc : proof_header(parts.header, &unreadable, error);
    if (!rc) rc = check_chain_id(a, header, error);
    if (!rc) rc = take_steps(a, c, &parts, error);
    if (!rc) rc = remember(a, header, hash, error);
    if (!rc) rc = meet_pin(a, (uint64_t)header->height, hash, error);
    if (rc) return rc;
    if (header->height == a->is.trusted.height) {
        if (!dsdn_equal32(hash, a->is.trusted.hash))
            return dsdn_fail(error, DSDN_E_CHAIN, "height %lld: the header is not the one that was signed",
                             (long long)header->height);
        a->is.result.signed_end = a->is.result.end;
        a->is.signed_s = header->time.seconds;
    }
    if ((uint64_t)header->height == a->options.pin_height) {
        a->is.pin_end = a->is.result.end;
        a->is.result.anchor_time_ms = a->is.result.time_ms;
        /* The signers of an older step may have unbonded before the pin, and can sign any child of it. */
        if (a->is.result.signed_end && (uint64_t)header->time.seconds - (uint64_t)a->is.signed_s <= a->options.period) a->is.rooted = true;
    }
    return DSDN_OK;
}

struct dsdn_view dsdn_celestia_audit_state(const struct dsdn_celestia_audit *a)
{
    return (struct dsdn_view){(const uint8_t *)&a->is, sizeof a->is};
}

bool dsdn_celestia_audit_restore(struct dsdn_celestia_audit *a, struct dsdn_view state)
{
    struct state is;
    if (state.len != sizeof is) return false;
    memcpy(&is, state.bytes, sizeof is);
    if (is.chain_id[DSDN_CELESTIA_CHAIN_ID_MAX] || is.trusted.chain_id_len > DSDN_CELESTIA_CHAIN_ID_MAX ||
        is.trusted.validator_cnt > DSDN_CELESTIA_VALIDATORS_MAX || is.result.first > is.result.end)
        return false;
    memcpy(&a->is, &is, sizeof is);
    a->remembered = is.result.end - (is.result.end != 0);
    memcpy(a->hashes[a->remembered % DSDN_AUDIT_RECENT], is.result.hash, 32);
    return true;
}

void dsdn_celestia_audit_result(const struct dsdn_celestia_audit *a, struct dsdn_audit_result *result)
{
    bool rooted = a->is.rooted || !a->options.pin_height; /* without a pin the first step stands for it */
    uint64_t signed_end = rooted ? a->is.result.signed_end : 0;
    *result = a->is.result;
    result->trusted_end = signed_end > a->is.pin_end ? signed_end : a->is.pin_end;
}

bool dsdn_celestia_audit_last_step(const struct dsdn_celestia_audit *a, uint64_t *height, uint8_t hash[32])
{
    *height = (uint64_t)a->is.trusted.height;
    memcpy(hash, a->is.trusted.hash, 32);
    return a->is.rooted;
}

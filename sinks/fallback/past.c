#include "sinks/fallback/past.h"

const uint8_t *dsdn_signature_of(const struct dsdn_certificate *c, uint32_t member)
{
    const uint8_t *at = c->signatures;
    if (member >= c->member_count || !(c->bitmap[member / 8] >> member % 8 & 1)) return NULL;
    for (uint32_t i = 0; i < member; i++) at += 64 * (c->bitmap[i / 8] >> i % 8 & 1);
    return at;
}

/* Did this key sign it, as a member of the set that the certificate names? */
static bool is_own(const struct dsdn_past *p, uint64_t sequence, const uint8_t hash[32],
                   const struct dsdn_certificate *c)
{
    static const enum dsdn_signer_set_kind kinds[] = {DSDN_SET_QUORUM, DSDN_SET_EMERGENCY};
    struct dsdn_signer_set set;
    uint8_t digest[32];
    uint32_t id;
    for (int k = 0; k < 2; k++) {
        if (!dsdn_follow_signers_of(p->follow, sequence, kinds[k], &id, &set) || id != c->set_id) continue;
        uint32_t i = 0;
        while (i < set.count && !dsdn_equal32(set.members + 32 * (size_t)i, p->key->public_key)) i++;
        const uint8_t *signature = i < set.count ? dsdn_signature_of(c, i) : NULL;
        dsdn_certificate_message(p->genesis, id, sequence, hash, digest);
        if (signature && dsdn_verify(NULL, p->key->public_key, digest, signature)) return true;
    }
    return false;
}

/* Behind a takeover the file has that alone. */
static bool is_written(const struct dsdn_past *p, uint64_t sequence, const uint8_t hash[32])
{
    const struct dsdn_signed *s = dsdn_signer_find(p->signer, sequence);
    return s && (s->lock.takeover || dsdn_equal32(s->lock.hash, hash));
}

void dsdn_past_saw(struct dsdn_past *p, uint64_t sequence, const uint8_t hash[32],
                   const struct dsdn_certificate *certificate)
{
    if (sequence < dsdn_signer_floor(p->signer) || sequence < p->from || is_written(p, sequence, hash) ||
        !is_own(p, sequence, hash, certificate))
        return;
    p->from = UINT64_MAX;
    dsdn_fail(&p->why, DSDN_E_INCOMPLETE,
              "this key signed batch %llu, but --data has no record of it: the directory is a backup or a copy, or the "
              "key is in use elsewhere",
              (unsigned long long)sequence);
}

void dsdn_past_current(struct dsdn_past *p)
{
    struct dsdn_follow_status log;
    dsdn_follow_status(p->follow, &log);
    if (p->from == UINT64_MAX) p->from = log.next + 1;
}

bool dsdn_past_allows(const struct dsdn_past *p, const struct dsdn_batch *batch, struct dsdn_error *why)
{
    const struct dsdn_header *h = &batch->header;
    if (h->sequence >= p->from || is_written(p, h->sequence, batch->hash)) return true;
    if (p->from != UINT64_MAX && dsdn_zero32(h->publisher)) return true;
    *why = p->why;
    return false;
}

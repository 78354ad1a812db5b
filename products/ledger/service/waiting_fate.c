/* waiting_fate.c: what the log, the open batch and the pool say of a waiter.
 *
 * A transaction with a reference shares the fate of its *original*, the first one with that reference.  So it
 * is not told "never" while the state or the pool has such a one.  A preconfirmation binds the sequencer only
 * to the original, which the client therefore gets too. */
#include "products/ledger/service/waiting_private.h"

#include "sinks/publish/pool_references.h"
#include "statemachine/references.h"

void waiting_read_terms(const struct ledger *l, const struct dsdn_bundle *bundle, const uint8_t id[32],
                        struct waiter *w)
{
    const uint8_t *reference = dsdn_reference_find(bundle);
    w->terms = (struct transaction_terms){.nonce = bundle->nonce, .valid_until = bundle->valid_until};
    memcpy(w->terms.id, id, 32);
    memcpy(w->terms.author, bundle->author, 32);
    w->has_reference = reference != nullptr;
    if (!reference) return;
    memcpy(w->reference, reference, sizeof w->reference);
    dsdn_reference_digest_in(host_state(&l->seq.host), bundle, w->digest);
}

/* Another transaction with its reference, that this server may yet bring into the log. */
static bool find_rival(const struct ledger *l, const struct waiter *w, struct dsdn_pool_claimant *rival)
{
    return w->has_reference && dsdn_pool_claimant(l->seq.pool, w->terms.author, w->reference, rival) &&
           !dsdn_equal32(rival->id, w->terms.id) && serve_takes_bundles(&l->seq);
}

static struct finding by_reference(const struct outcomes_view *v, const struct waiter *w,
                                   const struct dsdn_reference_use *use)
{
    const bool is_same = memcmp(use->digest, w->digest, sizeof w->digest) == 0,
               is_final = use->sequence < v->final;
    if (!is_final && (!is_same || use->sequence >= v->included))
        return (struct finding){.fate = FATE_ARRIVING};
    return (struct finding){.fate = is_final ? FATE_FINAL : FATE_INCLUDED,
                            .row = outcome_of_reference(use),
                            .is_repeated = true,
                            .has_other_events = !is_same};
}

struct finding waiting_find_fate(const struct ledger *l, const struct outcomes_view *v,
                                 const struct waiter *w)
{
    struct finding own = {};
    struct dsdn_reference_use use;
    struct dsdn_pool_claimant rival;
    own.fate = outcomes_fate(v, &w->terms, &own.row);
    const bool may_be_original = own.fate == FATE_INCLUDED || own.fate == FATE_FINAL ||
                                 own.fate == FATE_ARRIVING || own.fate == FATE_REBUILDING;
    if (!w->has_reference || may_be_original) return own;
    if (dsdn_reference_use_of(v->state, w->terms.author, w->reference, &use)) return by_reference(v, w, &use);
    const bool is_dead = own.fate != FATE_OPEN && own.fate != FATE_DISPLACED;
    if (is_dead && find_rival(l, w, &rival)) own.fate = FATE_ARRIVING;
    return own;
}

/* Only a transaction that has used its nonce, and so its reference, is in the preconfirmer. */
static bool find_original(const struct ledger *l, const struct waiter *w, struct dsdn_pool_claimant *original)
{
    struct dsdn_bundle bundle;
    uint8_t digest[DSDN_REFERENCE_DIGEST_LEN];
    if (!find_rival(l, w, original) || !ledger_preconfirm_holds(l, original->id)) return false;
    const uint8_t *bytes = original->bytes.bytes, *at = bytes;
    if (dsdn_bundle_next(bytes, &at, bytes + original->bytes.len, &bundle, nullptr)) return false;
    dsdn_reference_digest_in(host_state(&l->seq.host), &bundle, digest);
    return memcmp(digest, w->digest, sizeof digest) == 0;
}

bool waiting_is_promised(const struct ledger *l, const struct waiter *w)
{
    struct dsdn_pool_claimant original;
    return ledger_preconfirm_holds(l, w->terms.id) || find_original(l, w, &original);
}

bool waiting_preconfirmation(const struct ledger *l, const struct waiter *w, struct dsdn_preconfirmation *out,
                             struct dsdn_view *original)
{
    struct dsdn_pool_claimant found;
    *original = (struct dsdn_view){};
    if (ledger_preconfirmation(l, w->terms.id, out)) return true;
    if (!find_original(l, w, &found)) return false;
    *original = found.bytes;
    return ledger_preconfirmation(l, found.id, out);
}

/* The pool drops a transaction that crashes the rules, for example.  Its client learns the reason when it
 * submits it again. */
bool waiting_is_abandoned(const struct ledger *l, const struct waiter *w)
{
    const uint64_t now_ms = clock_time(), until_ms = w->terms.valid_until;
    struct dsdn_pool_claimant rival;
    struct dsdn_view bytes;
    if (ledger_preconfirm_holds(l, w->terms.id) || find_rival(l, w, &rival)) return false;
    if (until_ms && (now_ms > until_ms || dsdn_head(host_state(&l->seq.host))->time_ms > until_ms))
        return false; /* a final batch will bring "never" */
    return !dsdn_pool_find(l->seq.pool, w->terms.author, w->terms.nonce, now_ms, &bytes);
}

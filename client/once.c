#include "client/once.h"

#include "sinks/unicode/unicode.h"
#include "views/words/reasons.h"

#include <stdlib.h>

int client_reference_text(const char *given, char **text, struct dsdn_error *error)
{
    struct dsdn_view trimmed;
    *text = NULL;
    const int rc = dsdn_reference_trim(given, strlen(given), &trimmed, error);
    if (rc) return rc;
    char *copy = strndup((const char *)trimmed.bytes, trimmed.len);
    if (copy) *text = dsdn_name_form(copy, DSDN_NAME_NFC);
    free(copy);
    if (*text) return DSDN_OK;
    dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for the reference");
    return DSDN_E_NO_MEMORY;
}

int client_reference_hash(const struct dsdn_sign_key *key, const uint8_t genesis[32], const char *given,
                          uint8_t hash[32], struct dsdn_error *error)
{
    char *text;
    int rc = client_reference_text(given, &text, error);
    if (!rc) rc = dsdn_reference_from_text(key, genesis, text, hash, error);
    free(text);
    return rc;
}

int client_first_outcome(const struct dsdn_reference_use *use, struct dsdn_error *error)
{
    if (!use->rejected_cnt) return DSDN_OK;
    const struct reason why = reason_of(use->outcome);
    return dsdn_fail(
        error, DSDN_E_AUTHORITY,
        "the log rejected the transaction with this reference in batch %llu: %s: %s; another attempt needs a new reference",
        (unsigned long long)use->sequence, why.code, why.meaning);
}

/* Reports the transaction that has used the reference as if it were the draft's. */
static int recall(struct dsdn *a, const struct dsdn_draft *draft, const struct dsdn_reference_use *use,
                  uint64_t *first, struct dsdn_error *error)
{
    struct dsdn_view bytes;
    struct dsdn_bundle bundle;
    uint8_t digest[DSDN_REFERENCE_DIGEST_LEN];
    struct dsdn_batch_builder *builder = dsdn_batch_builder_new();
    if (!builder) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for a transaction");
    int rc = dsdn_draft_seal(draft, &a->key, builder, &bytes, error);
    if (!rc)
        rc = dsdn_bundle_next(bytes.bytes, &(const uint8_t *){bytes.bytes}, bytes.bytes + bytes.len, &bundle,
                              error);
    if (!rc) dsdn_reference_digest_in(follower_state(&a->follower), &bundle, digest);
    dsdn_batch_builder_free(builder);
    if (rc) return rc;
    if (memcmp(digest, use->digest, sizeof digest) != 0)
        return dsdn_fail(
            error, DSDN_E_USAGE,
            "this reference was used for other events in batch %llu, so these have had no effect",
            (unsigned long long)use->sequence);
    *first = use->sequence;
    a->sent = (struct tracker_result){.end = use->rejected_cnt ? TRACKER_REJECTED : TRACKER_APPLIED,
                                      .event_cnt = draft->event_cnt,
                                      .rejected_cnt = use->rejected_cnt < draft->event_cnt ? use->rejected_cnt
                                                                                           : draft->event_cnt,
                                      .outcome = use->outcome};
    return client_first_outcome(use, error);
}

int client_send_once(struct dsdn *a, struct dsdn_draft draft, const char *reference, bool keeps_nonce,
                     uint64_t *first, struct dsdn_error *error)
{
    uint8_t hash[32];
    struct dsdn_reference_use use;
    struct dsdn_error why = DSDN_ERROR_INIT;
    *first = UINT64_MAX;
    if (!dsdn_references_remembered(follower_state(&a->follower)))
        return dsdn_fail(
            error, DSDN_E_USAGE,
            "this network's log remembers references only once it has upgraded to protocol 8.0.0, so nothing was sent");
    int rc = client_reference_hash(&a->key, draft.genesis, reference, hash, error);
    if (rc) return rc;
    draft.reference = hash;
    for (uint32_t signed_cnt = 0;
         !dsdn_reference_use_of(follower_state(&a->follower), draft.author, hash, &use); signed_cnt++) {
        if (signed_cnt && (keeps_nonce || signed_cnt == ONCE_SIGNATURES_MAX)) return client_fail(error, &why);
        if (signed_cnt) draft.nonce = agent_nonce(a);
        if (!agent_send(a, &draft, &why)) return DSDN_OK;
        if (a->sent.end != TRACKER_OVERTAKEN || !a->connected) return client_fail(error, &why);
    }
    return recall(a, &draft, &use, first, error);
}

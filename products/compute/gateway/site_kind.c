#include "products/compute/gateway/site_kind.h"

#include <stdlib.h>

static const struct dsdn_gateway_answer no_memory = {.status = 503,
                                                     .code = "BUSY",
                                                     .message = "no memory for another request"},
                                        cut_short = {.status = 502,
                                                     .code = "NO_HOLDER",
                                                     .message = "no node that stores the site returned it"};

static bool fail(struct site_kind *k, const struct dsdn_gateway_answer *why)
{
    if (k->verdict == SITE_UNDECIDED) k->verdict = SITE_UNREADABLE;
    k->failure = *why;
    site_kind_free(k);
    return true;
}

static bool decide(struct site_kind *k, enum site_verdict verdict)
{
    k->verdict = verdict;
    k->is_current = true;
    site_kind_free(k);
    return true;
}

void site_kind_refresh(struct site_kind *k, struct sites *sites, const uint8_t key[32],
                       const uint8_t root[32], const uint8_t address[16], uint64_t now_ms)
{
    if (k->get || (k->is_current && dsdn_equal32(k->root, root))) return;
    struct site_ask ask = {.path = DEPLOY_RECORD, .exact = true};
    memcpy(ask.http.name, key, 32);
    memcpy(ask.http.address, address, 16);
    memcpy(k->root, root, 32);
    k->is_current = false;
    if (k->verdict != SITE_HAS_SERVICE || !k->listing.place_cnt) k->verdict = SITE_UNDECIDED;
    if (!(k->get = sites_get(sites, &ask, now_ms))) (void)fail(k, &no_memory);
}

bool site_kind_step(struct site_kind *k, uint64_t now_ms)
{
    const struct dsdn_gateway_answer *a = k->get ? site_get_answer(k->get) : NULL;
    struct service_listing listing;
    if (!a) return false;
    if (a->status >= 429) return fail(k, a);
    if (a->status != 200 || !a->len || a->len > DEPLOY_RECORD_MAX) return decide(k, SITE_HAS_FILES);
    if (!k->record && !(k->record = malloc((size_t)a->len))) return fail(k, &no_memory);
    while (k->record_len < a->len) {
        ssize_t len =
            site_get_read(k->get, k->record + k->record_len, (size_t)a->len - k->record_len, now_ms);
        if (len <= 0) return len < 0 && fail(k, &cut_short);
        k->record_len += (size_t)len;
    }
    int rc = service_listing_read(k->record, k->record_len, &listing, &(struct dsdn_error){0});
    if (rc == DSDN_E_NO_MEMORY) return fail(k, &no_memory);
    if (!rc) k->listing = listing;
    return decide(k, rc ? SITE_HAS_FILES : SITE_HAS_SERVICE);
}

void site_kind_free(struct site_kind *k)
{
    site_get_free(k->get);
    free(k->record);
    k->get = NULL;
    k->record = NULL;
    k->record_len = 0;
}

#include "adapters/p2p/proof_store.h"

#include "adapters/celestia/verify/step.h"

enum { SPANS_MAX = 256 };

bool proof_store_holds(const struct proof_store *s, uint64_t first, uint64_t last)
{
    struct height_span spans[SPANS_MAX];
    for (uint32_t i = s->ops->spans(s, spans, SPANS_MAX); i--;)
        if (spans[i].first <= first && last <= spans[i].last) return true;
    return false;
}

bool proof_store_link(struct proof_store *s, uint64_t height, struct dsdn_header_link *out)
{
    struct dsdn_buffer prefix = {NULL, 0, 0};
    struct dsdn_view header;
    const bool found = s->ops->read(s, height, 0, PROOF_STORE_PREFIX, &prefix) &&
                       dsdn_proof_header_of((struct dsdn_view){prefix.bytes, prefix.len}, &header) &&
                       dsdn_header_link_read(header, out);
    dsdn_buffer_free(&prefix);
    return found;
}

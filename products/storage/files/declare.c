#include "products/storage/files/declare.h"

#include "log/transaction.h"
#include "roles/dsdn.h"
#include "roles/duties/tier.h"

static int begin(struct dsdn_batch_builder *b, const struct dsdn_sign_key *key, uint64_t nonce,
                 struct dsdn_error *error)
{
    dsdn_batch_builder_reset(b);
    return dsdn_batch_builder_begin(b, DSDN_BUNDLE_POOL, key->public_key, nonce, 0, error);
}

static int add(struct dsdn_batch_builder *b, int event, uint8_t version, const void *fields,
               struct dsdn_error *error)
{
    const struct dsdn_event_desc *desc = &dsdn_catalogue.events->events[event];
    uint8_t payload[512];
    uint32_t len;
    int rc = dsdn_event_encode(desc, version, fields, payload, sizeof payload, &len, error);
    return rc ? rc : dsdn_batch_builder_event(b, desc->type, version, payload, len, error);
}

int dsdn_declare(struct dsdn_batch_builder *b, const struct dsdn_resume *r, const struct dsdn_sign_key *key,
                 uint64_t nonce, bool object, const uint32_t *chunks, uint32_t cnt, struct dsdn_view *bundle,
                 struct dsdn_error *error)
{
    int rc = begin(b, key, nonce, error);
    if (!rc && object) {
        uint8_t manifest[32];
        const struct dsdn_ev_object_declared e = {.object = r->object,
                                            .owner = r->owner,
                                            .size = dsdn_file_stored(&r->file, r->head_len),
                                            .chunk_count = r->chunk_cnt,
                                            .rf = r->rf,
                                            .visibility = r->file.enc == DSDN_FILE_PLAIN,
                                            .enc = r->file.enc,
                                            .manifest = tier_manifest(r->tier, manifest)};
        rc = add(b, dsdn_EVENT_object_declared, 1, &e, error);
    }
    for (uint32_t i = 0; i < cnt && !rc; i++) {
        const struct dsdn_file_chunk *c = &r->chunks[chunks[i]];
        const struct dsdn_file_piece piece = dsdn_file_piece(&r->file, c->index);
        const uint8_t record[] = {piece.k, piece.n, piece.row};
        const struct dsdn_ev_chunk_declared e = {.chunk = c->content,
                                                 .object = r->object,
                                                 .index = c->index,
                                                 .size = c->size,
                                                 .leaf_size = DSDN_LEAF_BYTES,
                                                 .leaf_root = c->leaf_root,
                                                 .ec = {record, piece.k != 0, piece.k ? sizeof record : 0}};
        rc = add(b, dsdn_EVENT_chunk_declared, 2, &e, error);
    }
    return rc ? rc : dsdn_transaction_sign(b, r->genesis, key, bundle, error);
}

int dsdn_declare_gone(struct dsdn_batch_builder *b, const struct dsdn_resume *r,
                      const struct dsdn_sign_key *key, uint64_t nonce, struct dsdn_view *bundle,
                      struct dsdn_error *error)
{
    const struct dsdn_ev_delete_requested e = {.target = r->object};
    int rc = begin(b, key, nonce, error);
    if (!rc) rc = add(b, dsdn_EVENT_delete_requested, 1, &e, error);
    return rc ? rc : dsdn_transaction_sign(b, r->genesis, key, bundle, error);
}

#include "products/network/coordinator/sample.h"

#include "log/hash.h"
#include "log/transaction.h"
#include "roles/dsdn.h"

#include <errno.h>

enum { OWNERS = 16, CHUNK_BYTES = 1 << 20, LEAF_BYTES = 4096 };

static void number_hash(const char *what, uint64_t seed, uint64_t number, uint8_t out[32])
{
    uint8_t message[16];
    dsdn_store64(message, seed);
    dsdn_store64(message + 8, number);
    dsdn_tagged(what, message, sizeof message, out);
}

struct sample {
    FILE *out;
    struct dsdn_batch_builder *builder;
    const uint8_t *genesis;
    uint64_t protocol; /* that the network began with */
    uint64_t seed, objects, chunks;
};

static int put_event(struct sample *s, int event, const void *fields, struct dsdn_error *error)
{
    uint8_t payload[512];
    uint32_t len;
    const struct dsdn_event_desc *desc = &dsdn_catalogue.events->events[event];
    uint8_t version = dsdn_event_newest(desc, s->protocol);
    int rc = dsdn_event_encode(desc, version, fields, payload, sizeof payload, &len, error);
    return rc ? rc : dsdn_batch_builder_event(s->builder, desc->type, version, payload, len, error);
}

/* An object with its chunks: cnt events of one owner. */
static int put_bundle(struct sample *s, const struct dsdn_sign_key *owner, uint64_t nonce, uint64_t cnt,
                      struct dsdn_error *error)
{
    uint8_t object[32], chunk[32], leaf_root[32];
    struct dsdn_view view;
    number_hash("sample/object", s->seed, s->objects++, object);
    struct dsdn_ev_object_declared declared = {.object = object,
                                               .owner = owner->public_key,
                                               .size = (cnt - 1) * CHUNK_BYTES,
                                               .chunk_count = (uint32_t)cnt - 1,
                                               .rf = 3};
    dsdn_batch_builder_reset(s->builder);
    int rc = dsdn_batch_builder_begin(s->builder, DSDN_BUNDLE_POOL, owner->public_key, nonce, 0, error);
    if (!rc) rc = put_event(s, dsdn_EVENT_object_declared, &declared, error);
    for (uint32_t i = 0; i + 1 < cnt && !rc; i++) {
        number_hash("sample/chunk", s->seed, s->chunks, chunk);
        number_hash("sample/leaves", s->seed, s->chunks++, leaf_root);
        struct dsdn_ev_chunk_declared part = {.chunk = chunk,
                                              .object = object,
                                              .index = i,
                                              .size = CHUNK_BYTES,
                                              .leaf_size = LEAF_BYTES,
                                              .leaf_root = leaf_root};
        rc = put_event(s, dsdn_EVENT_chunk_declared, &part, error);
    }
    if (!rc) rc = dsdn_transaction_sign(s->builder, s->genesis, owner, &view, error);
    if (rc) return rc;
    if (fwrite(view.bytes, 1, view.len, s->out) != view.len)
        return dsdn_fail_errno(error, errno, "writing the sample");
    return DSDN_OK;
}

int sample_write(const struct sample_options *o, const struct dsdn_genesis *genesis, FILE *out, struct dsdn_error *error)
{
    struct dsdn_sign_key owners[OWNERS];
    struct sample s = {.out = out,
                       .builder = dsdn_batch_builder_new(),
                       .genesis = genesis->hash,
                       .protocol = dsdn_genesis_version(&genesis->event),
                       .seed = o->seed};
    int rc = s.builder ? DSDN_OK : dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory");
    for (uint64_t i = 0; i < OWNERS; i++) {
        uint8_t seed[32];
        number_hash("sample/owner", o->seed, i, seed);
        dsdn_sign_key_from_seed(&owners[i], seed);
    }
    for (uint64_t left = o->events, i = 0; left && !rc; i++) {
        uint64_t cnt = left < o->per_bundle ? left : o->per_bundle;
        rc = put_bundle(&s, &owners[i % OWNERS], 1 + i / OWNERS, cnt, error);
        left -= cnt;
    }
    dsdn_batch_builder_free(s.builder);
    return rc;
}

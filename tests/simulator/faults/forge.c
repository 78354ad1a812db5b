/* forge.c: builds transactions, and batches that the holder of a stolen key could sign. */
#include "tests/simulator/faults/world.h"

#include "roles/dsdn.h"
#include "tests/simulator/platform/private.h"

enum { PAYLOAD_CAP = 66000 };

struct dsdn_batch_builder *builder;

/* ---- transactions ---- */

void forge_event(uint32_t event, const void *fields)
{
    static uint8_t payload[PAYLOAD_CAP];
    const struct dsdn_event_desc *desc = &dsdn_event_table.events[event];
    uint8_t version = dsdn_event_newest(desc, protocol_of(world->plan.version));
    uint32_t len;
    MUST(dsdn_event_encode(desc, version, fields, payload, sizeof payload, &len, &failure));
    MUST(dsdn_batch_builder_event(builder, desc->type, version, payload, len, &failure));
}

void forge_transaction(const struct dsdn_sign_key *key, uint8_t kind, uint64_t nonce, uint32_t event, const void *fields)
{
    MUST(dsdn_batch_builder_begin(builder, kind, key->public_key, nonce, 0, &failure));
    forge_event(event, fields);
    MUST(dsdn_batch_builder_end(builder, network.genesis, key, &failure));
}

struct dsdn_view forge_body(void)
{
    struct dsdn_header header = {.sequence = 0};
    struct dsdn_view batch;
    MUST(dsdn_batch_builder_finish(builder, &header, NULL, &batch, &failure));
    return (struct dsdn_view){batch.bytes + DSDN_BATCH_FIXED_LEN, batch.len - DSDN_BATCH_FIXED_LEN};
}

void forge_post_direct(void)
{
    struct dsdn_buffer blob = {NULL, 0, 0};
    struct dsdn_view body = forge_body();
    MUST(dsdn_buffer_add(&blob, (const uint8_t *)"DSDD", 4, &failure));
    MUST(dsdn_buffer_add(&blob, network.genesis, 32, &failure));
    MUST(dsdn_buffer_add(&blob, body.bytes, body.len, &failure));
    celestia_post(network.ns, (struct dsdn_view){blob.bytes, blob.len});
    dsdn_buffer_free(&blob);
}

/* ---- batches ---- */

/* A block that does not exist yet is predicted. */
static struct dsdn_origin origin_at(uint64_t height)
{
    struct dsdn_origin origin = {.height = height};
    uint64_t known = height < celestia.height ? height : celestia.height;
    celestia_header(known, &origin.time_ms, origin.hash);
    origin.time_ms += (height - known) * CELESTIA_BLOCK_MS;
    return origin;
}

/* 0: there is none of this kind now. */
static uint64_t origin_height(const struct forgery *how)
{
    uint64_t last = dsdn_head(observer_state())->origin_height;
    switch (how->origin) {
    case ORIGIN_FROZEN: return celestia.height > last + (uint64_t)DSDN_SETTING(observer_state(), origin_lag_max) ? last : 0;
    case ORIGIN_BACK: return last > observer_log().start ? last - 1 : 0;
    case ORIGIN_AHEAD: return celestia.height + 3;
    default: return celestia.height;
    }
}

static bool fill(const struct forgery *how, const struct dsdn_direct_selection *selection)
{
    const struct dsdn_sign_key *key = &network.users[USER_FORGER]->key;
    const struct dsdn_ev_transfer transfer = {.to = network.operator->key.public_key, .amount = {0, 1}, .max_fee = {0, TOKEN}};
    uint8_t genesis[32];
    if ((how->censors && !selection->cnt) || (how->bad_signature && selection->backlog)) return false;
    dsdn_batch_builder_reset(builder);
    for (uint32_t i = how->censors; i < selection->cnt; i++) {
        const struct dsdn_direct *blob = selection->blobs[i];
        if (!blob->bundle) return false; /* too many wait to be kept in memory */
        MUST(dsdn_batch_builder_bundle(builder, blob->bundle, blob->len - DSDN_DIRECT_PREFIX, &failure));
    }
    if (selection->backlog) return true;
    if (how->fill) how->fill();
    memcpy(genesis, network.genesis, 32);
    genesis[0] ^= how->bad_signature;
    MUST(dsdn_batch_builder_begin(builder, DSDN_BUNDLE_POOL, key->public_key, ++world->nonces[USER_FORGER], 0, &failure));
    forge_event(dsdn_EVENT_transfer, &transfer);
    MUST(dsdn_batch_builder_end(builder, genesis, key, &failure));
    return true;
}

void forge_sign(struct dsdn_header *header, struct attempt *out)
{
    const struct daemon *owner = dsdn_equal32(header->publisher, world->successor->key.public_key) ? world->successor : network.coordinator;
    struct dsdn_view batch;
    MUST(dsdn_batch_builder_finish(builder, header, &owner->key, &batch, &failure));
    out->batch.len = 0;
    MUST(dsdn_buffer_add(&out->batch, batch.bytes, batch.len, &failure));
    out->sequence = header->sequence;
    dsdn_batch_hash(batch.bytes, out->hash);
    world->misused = true;
}

bool forge_batch(const struct forgery *how, struct attempt *out)
{
    struct dsdn_follow *follow = observer_read();
    const struct dsdn_sys_row_head *head = dsdn_head(observer_state());
    struct dsdn_direct_selection selection = {.blobs = NULL};
    uint64_t height = origin_height(how);
    if (!height) return false;
    struct dsdn_header h = {.sequence = head->sequence, .committee_epoch = head->authority_epoch, .origin = origin_at(height)};
    h.time_ms = head->time_ms > h.origin.time_ms ? head->time_ms : h.origin.time_ms;
    memcpy(h.genesis, network.genesis, 32);
    memcpy(h.prev, head->batch_hash, 32);
    memcpy(h.publisher, head->authority, 32);
    MUST(dsdn_direct_select(dsdn_follow_engine(follow), dsdn_follow_queue(follow), &h.origin, h.time_ms, &selection, &failure));
    h.cursor = selection.cursor;
    bool filled = fill(how, &selection);
    dsdn_direct_selection_free(&selection);
    if (!filled) return false;
    forge_sign(&h, out);
    out->invalid = how->origin != ORIGIN_NEWEST || how->censors || how->bad_signature;
    sim_note("batch %llu is forged", (unsigned long long)h.sequence);
    return true;
}

struct dsdn_view forge_certified(const struct attempt *a)
{
    static struct dsdn_buffer blob;
    uint8_t digest[32], signatures[MEMBERS][64], certificate[6 + 1 + sizeof signatures];
    const uint8_t *given[MEMBERS] = {NULL};
    dsdn_certificate_message(network.genesis, 0, a->sequence, a->hash, digest);
    for (uint32_t i = 0; i < MEMBERS - 1; i++) {
        const struct dsdn_sign_key *key = &network.validators[i]->key;
        uint32_t rank = 0; /* the set is sorted by key */
        for (uint32_t k = 0; k < MEMBERS; k++) rank += memcmp(network.validators[k]->key.public_key, key->public_key, 32) < 0;
        dsdn_sign(key, digest, signatures[i]);
        given[rank] = signatures[i];
    }
    size_t len = dsdn_certificate_encode(0, given, MEMBERS, certificate, sizeof certificate);
    blob.len = 0;
    MUST(dsdn_buffer_add(&blob, (const uint8_t *)"DSDC", 4, &failure));
    MUST(dsdn_buffer_add(&blob, certificate, len, &failure));
    MUST(dsdn_buffer_add(&blob, a->batch.bytes, a->batch.len, &failure));
    return (struct dsdn_view){blob.bytes, blob.len};
}

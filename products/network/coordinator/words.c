#include "products/network/coordinator/words.h"

#include "log/chunk_tree.h"
#include "log/hash.h"
#include "roles/dsdn.h"
#include "sinks/publish/draft.h"

static void begin(struct dsdn_text *t, const char *type)
{
    dsdn_text_open(t, '{');
    dsdn_text_key(t, "type");
    dsdn_text_string(t, type);
    dsdn_text_key(t, "payload");
    dsdn_text_open(t, '{');
}

static void end(struct dsdn_text *t)
{
    dsdn_text_close(t, '}');
    dsdn_text_close(t, '}');
}

static void put_hex(struct dsdn_text *t, const char *key, const uint8_t bytes[32])
{
    dsdn_text_key(t, key);
    dsdn_text_hex(t, bytes, 32);
}

static void put_text(struct dsdn_text *t, const char *key, const char *text)
{
    dsdn_text_key(t, key);
    dsdn_text_string(t, text);
}

static void put_number(struct dsdn_text *t, const char *key, uint64_t number)
{
    dsdn_text_key(t, key);
    dsdn_text_u64(t, number);
}

static void put_decimal(struct dsdn_text *t, const char *key, uint64_t number)
{
    dsdn_text_key(t, key);
    dsdn_text_decimal(t, number, false);
}

void words_node_registered(struct dsdn_text *t, const struct words_node *n)
{
    uint8_t fingerprint[32]; /* until the node listens and says its own */
    dsdn_tagged("dsdn/no-certificate/1", n->id, 32, fingerprint);
    begin(t, "NodeRegistered");
    put_hex(t, "node_id", n->id);
    put_hex(t, "operator", n->operator);
    put_number(t, "role", 1);
    put_number(t, "node_class", 0);
    put_text(t, "zone", n->zone);
    put_text(t, "address", n->address);
    put_number(t, "capacity_gb", n->capacity_gb);
    put_hex(t, "tls_fingerprint", fingerprint);
    put_decimal(t, "tls_not_after", WORDS_FOREVER);
    put_decimal(t, "binding_expiry", WORDS_FOREVER);
    put_text(t, "label", n->label);
    end(t);
}

void words_node_updated(struct dsdn_text *t, const struct words_node *n)
{
    begin(t, "NodeUpdated");
    put_hex(t, "node_id", n->id);
    put_text(t, "zone", n->zone);
    put_text(t, "address", n->address);
    put_number(t, "capacity_gb", n->capacity_gb);
    end(t);
}

void words_object_declared(struct dsdn_text *t, const uint8_t object[32], const uint8_t owner[32],
                           uint64_t size)
{
    begin(t, "ObjectDeclared");
    put_hex(t, "object", object);
    put_hex(t, "owner", owner);
    put_decimal(t, "size", size);
    put_number(t, "chunk_count", size / DSDN_CHUNK_MAX + (size % DSDN_CHUNK_MAX != 0));
    put_number(t, "rf", WORDS_COPIES);
    put_number(t, "visibility", 1);
    put_number(t, "enc", 0);
    dsdn_text_key(t, "manifest");
    dsdn_text_null(t);
    end(t);
}

void words_replica_missing(struct dsdn_text *t, const uint8_t chunk[32], const uint8_t node[32],
                           uint64_t now_ms)
{
    begin(t, "ReplicaMissingReported");
    put_hex(t, "chunk", chunk);
    put_hex(t, "node", node);
    put_decimal(t, "observed", now_ms);
    end(t);
}

void words_replica_removed(struct dsdn_text *t, const uint8_t chunk[32], const uint8_t node[32],
                           unsigned reason)
{
    begin(t, "ReplicaRemoved");
    put_hex(t, "chunk", chunk);
    put_hex(t, "node", node);
    put_number(t, "reason", reason);
    end(t);
}

void words_heartbeat(struct dsdn_text *t, const uint8_t node[32], uint64_t sequence, const uint8_t root[32])
{
    begin(t, "NodeHeartbeat");
    put_hex(t, "node_id", node);
    put_decimal(t, "applied_seq", sequence);
    put_hex(t, "applied_root", root);
    end(t);
}

int words_sign(const struct words_author *a, const struct dsdn_text *events,
               struct dsdn_batch_builder *builder, struct dsdn_view *bundle, struct dsdn_error *error)
{
    struct dsdn_draft draft = {.catalogue = &dsdn_catalogue, .nonce = a->nonce};
    memcpy(draft.genesis, a->genesis, 32);
    memcpy(draft.author, a->key->public_key, 32);
    int rc = dsdn_text_status(events, error);
    if (!rc) rc = dsdn_draft_read(&draft, a->protocol, events->bytes, events->len, error);
    if (!rc && a->also) dsdn_draft_approve(&draft, a->also);
    if (!rc) rc = dsdn_draft_seal(&draft, a->key, builder, bundle, error);
    dsdn_draft_free(&draft);
    return rc;
}

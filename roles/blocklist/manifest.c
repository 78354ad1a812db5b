/* manifest.c: application manifests, which are checked against the blocklist when they are declared. */
#include "log/hash.h"
#include "roles/blocklist/queries.h"
#include "roles/chain/effects.h"
#include "roles/reducers.h"

enum { LABEL_MAX = 63 };

static bool is_name_byte(uint8_t c)
{
    return (c >= 'a' && c <= 'z') || (c >= '0' && c <= '9') || c == '-' || c == '_';
}

bool dsdn_manifest_name_valid(struct dsdn_view name)
{
    for (size_t i = 0; i < name.len; i++)
        if (!is_name_byte(name.bytes[i]) && name.bytes[i] != '.') return false;
    return name.len && name.len <= DSDN_MANIFEST_NAME_MAX;
}

/* One spelling for each host, because the blocklist compares hashes. */
bool dsdn_host_name_valid(struct dsdn_view host)
{
    size_t label = 0;
    for (size_t i = 0; i < host.len; i++) {
        if (host.bytes[i] == '.' && label)
            label = 0;
        else if (!is_name_byte(host.bytes[i]) || ++label > LABEL_MAX)
            return false;
    }
    return label != 0;
}

void dsdn_manifest_key(const uint8_t author[32], struct dsdn_view name, uint8_t key[32])
{
    struct dsdn_sha256 sum;
    dsdn_tag_init(&sum, "dsdn/manifest-key/5");
    dsdn_sha256_update(&sum, author, 32);
    dsdn_sha256_update(&sum, name.bytes, name.len);
    dsdn_sha256_final(&sum, key);
}

static enum dsdn_block stronger(const struct dsdn_state *s, const uint8_t entry[32], enum dsdn_block so_far)
{
    const struct dsdn_row_block *row = dsdn_block_of(s, entry);
    enum dsdn_block block = !row ? DSDN_BLOCK_NONE : row->simulated ? DSDN_BLOCK_SIMULATED : DSDN_BLOCK_IN_FORCE;
    return block > so_far ? block : so_far;
}

enum dsdn_block dsdn_manifest_block(const struct dsdn_state *s, const struct dsdn_ev_manifest_declared *e)
{
    enum dsdn_block block = DSDN_BLOCK_NONE;
    uint8_t entry[32];
    for (size_t i = 0; i < e->hashes.count; i++) {
        dsdn_block_entry_of_hash(e->hashes.items + 32 * i, entry);
        block = stronger(s, entry, block);
    }
    if (!e->endpoint.len) return block;
    dsdn_block_entry_of_host(e->endpoint, entry);
    return stronger(s, entry, block);
}

dsdn_outcome dsdn_reduce_manifest_declared(struct dsdn_context *c, const struct dsdn_ev_manifest_declared *e)
{
    struct dsdn_state *s = c->state;
    if (!dsdn_manifest_name_valid(e->name) || !e->hashes.count || (e->endpoint.len && !dsdn_host_name_valid(e->endpoint)))
        return DSDN_UNMET(MANIFEST_SHAPE);
    enum dsdn_block block = dsdn_manifest_block(s, e);
    if (block == DSDN_BLOCK_IN_FORCE) return DSDN_UNMET(TARGET_BLOCKED);
    uint8_t key[32], digest[32];
    dsdn_manifest_key(c->author, e->name, key);
    dsdn_tagged("dsdn/manifest/5", c->payload, c->payload_len, digest);
    uint32_t row = dsdn_manifest_find(s, key);
    if (row != DSDN_NO_ROW && dsdn_equal32(dsdn_manifest_at(s, row)->digest, digest)) return DSDN_RESULT(NO_EFFECT);
    dsdn_outcome paid = dsdn_price(c, row == DSDN_NO_ROW);
    if (paid) return paid;

    struct dsdn_row_manifest *m = dsdn_manifest_edit(s, row == DSDN_NO_ROW ? dsdn_manifest_insert(s, key) : row);
    memcpy(m->author, c->author, 32);
    memcpy(m->name, e->name.bytes, e->name.len);
    m->name_len = (uint8_t)e->name.len;
    memset(m->endpoint, 0, sizeof m->endpoint);
    if (e->endpoint.len) memcpy(m->endpoint, e->endpoint.bytes, e->endpoint.len);
    m->endpoint_len = (uint8_t)e->endpoint.len;
    memcpy(m->digest, digest, 32);
    m->hash_cnt = (uint8_t)e->hashes.count;
    m->flagged = block == DSDN_BLOCK_SIMULATED;
    m->declared_ms = c->time_ms;
    return DSDN_RESULT(OK);
}

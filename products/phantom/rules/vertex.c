#include "products/phantom/rules/vertex.h"

#include "log/hash.h"
#include "products/phantom/crypto/blake3.h"

enum { AT_EPOCH = 32, AT_SEAT = 40, AT_NUMBER = 72, AT_ROOT = 80, AT_EVENTS = 112, AT_COINS = 114, AT_PARENT_CNT = 115 };

static const char id_tag[] = "phantom/vertex/1";

int phantom_vertex_decode(const uint8_t *bytes, size_t len, struct phantom_vertex *v, struct dsdn_error *error)
{
    if (len < PHANTOM_VERTEX_FIXED_LEN) return dsdn_fail(error, DSDN_E_TRUNCATED, "a vertex of %zu bytes is shorter than a header", len);
    *v = (struct phantom_vertex){.epoch = dsdn_load64(bytes + AT_EPOCH),
                                 .number = dsdn_load64(bytes + AT_NUMBER),
                                 .event_cnt = dsdn_load16(bytes + AT_EVENTS),
                                 .coins = bytes[AT_COINS],
                                 .parent_cnt = bytes[AT_PARENT_CNT]};
    if (v->parent_cnt > PHANTOM_VERTEX_PARENTS_MAX)
        return dsdn_fail(error, DSDN_E_MALFORMED, "a vertex has %u parents; the limit is %u", v->parent_cnt, PHANTOM_VERTEX_PARENTS_MAX);
    if ((v->number == 0) != (v->parent_cnt == 0))
        return dsdn_fail(error, DSDN_E_MALFORMED, "a vertex with number %llu has %u parents; only number 0 has none",
                         (unsigned long long)v->number, v->parent_cnt);
    if (v->event_cnt > PHANTOM_VERTEX_EVENTS_MAX)
        return dsdn_fail(error, DSDN_E_TOO_LARGE, "a vertex has %u events; the limit is %u", v->event_cnt, PHANTOM_VERTEX_EVENTS_MAX);
    size_t signed_len = phantom_vertex_header_len(v) - sizeof v->signature;
    if (len < phantom_vertex_header_len(v))
        return dsdn_fail(error, DSDN_E_TRUNCATED, "a vertex of %zu bytes ends before the end of its signature", len);
    memcpy(v->genesis, bytes, 32);
    memcpy(v->seat, bytes + AT_SEAT, 32);
    memcpy(v->root, bytes + AT_ROOT, 32);
    memcpy(v->parents, bytes + PHANTOM_VERTEX_FIXED_LEN, signed_len - PHANTOM_VERTEX_FIXED_LEN);
    memcpy(v->signature, bytes + signed_len, sizeof v->signature);
    phantom_blake3_tagged(id_tag, bytes, signed_len, v->id);
    return DSDN_OK;
}

size_t phantom_vertex_encode(const struct phantom_vertex *v, uint8_t out[PHANTOM_VERTEX_HEADER_MAX])
{
    size_t signed_len = phantom_vertex_header_len(v) - sizeof v->signature;
    memcpy(out, v->genesis, 32);
    dsdn_store64(out + AT_EPOCH, v->epoch);
    memcpy(out + AT_SEAT, v->seat, 32);
    dsdn_store64(out + AT_NUMBER, v->number);
    memcpy(out + AT_ROOT, v->root, 32);
    dsdn_store16(out + AT_EVENTS, v->event_cnt);
    out[AT_COINS] = v->coins;
    out[AT_PARENT_CNT] = v->parent_cnt;
    memcpy(out + PHANTOM_VERTEX_FIXED_LEN, v->parents, signed_len - PHANTOM_VERTEX_FIXED_LEN);
    memcpy(out + signed_len, v->signature, sizeof v->signature);
    return signed_len + sizeof v->signature;
}

void phantom_vertex_identify(struct phantom_vertex *v)
{
    uint8_t header[PHANTOM_VERTEX_HEADER_MAX];
    phantom_blake3_tagged(id_tag, header, phantom_vertex_encode(v, header) - sizeof v->signature, v->id);
}

void phantom_vertex_sign(struct phantom_vertex *v, const struct dsdn_sign_key *key)
{
    memcpy(v->seat, key->public_key, 32);
    phantom_vertex_identify(v);
    dsdn_sign(key, v->id, v->signature);
}

bool phantom_vertex_verify(const struct phantom_vertex *v, struct dsdn_key_cache *cache)
{
    return dsdn_verify(cache, v->seat, v->id, v->signature);
}

static const uint8_t leaf_prefix = 0;

void phantom_payload_leaf(const uint8_t *frame, size_t len, uint8_t leaf[32])
{
    dsdn_sha256_many(&(struct dsdn_sha256_job){&leaf_prefix, frame, 1, len, leaf}, 1);
}

int phantom_payload_decode(const uint8_t *bytes, size_t len, struct phantom_payload *payload, struct dsdn_error *error)
{
    payload->cnt = 0;
    if (!len) return DSDN_OK;
    if (len > PHANTOM_VERTEX_PAYLOAD_MAX)
        return dsdn_fail(error, DSDN_E_TOO_LARGE, "a payload has %zu bytes; the limit is %u", len, PHANTOM_VERTEX_PAYLOAD_MAX);
    struct dsdn_sha256_job jobs[PHANTOM_VERTEX_EVENTS_MAX];
    for (const uint8_t *p = bytes, *end = bytes + len; p < end; payload->cnt++) {
        if (payload->cnt == PHANTOM_VERTEX_EVENTS_MAX)
            return dsdn_fail(error, DSDN_E_TOO_LARGE, "a payload has more than %u events", PHANTOM_VERTEX_EVENTS_MAX);
        const uint8_t *start = p;
        struct dsdn_frame frame;
        int rc = dsdn_frame_next(bytes, &p, end, &frame, error);
        if (rc) return rc;
        payload->frames[payload->cnt] = (struct dsdn_view){start, (size_t)(p - start)};
        jobs[payload->cnt] = (struct dsdn_sha256_job){&leaf_prefix, start, 1, (size_t)(p - start), payload->leaves[payload->cnt]};
    }
    dsdn_sha256_many(jobs, payload->cnt);
    return DSDN_OK;
}

static void hash_node(const uint8_t left[32], const uint8_t right[32], uint8_t out[32])
{
    uint8_t text[65] = {1};
    memcpy(text + 1, left, 32);
    memcpy(text + 33, right, 32);
    dsdn_sha256(text, sizeof text, out);
}

/* Builds the tree level by level; a node without a sibling moves up unchanged.  path may be NULL. */
static uint32_t climb(const struct phantom_payload *payload, uint32_t index, uint8_t *path, uint8_t root[32])
{
    uint8_t level[PHANTOM_VERTEX_EVENTS_MAX][32];
    uint32_t path_cnt = 0;
    memset(level[0], 0, 32);
    memcpy(level, payload->leaves, 32 * (size_t)payload->cnt);
    for (size_t cnt = payload->cnt; cnt > 1; cnt = (cnt + 1) / 2, index /= 2) {
        if (path && (index ^ 1) < cnt) memcpy(path + 32 * (size_t)path_cnt++, level[index ^ 1], 32);
        for (size_t i = 0; i + 1 < cnt; i += 2) hash_node(level[i], level[i + 1], level[i / 2]);
        if (cnt % 2) memcpy(level[cnt / 2], level[cnt - 1], 32);
    }
    memcpy(root, level[0], 32);
    return path_cnt;
}

void phantom_payload_root(const struct phantom_payload *payload, uint8_t root[32])
{
    climb(payload, 0, NULL, root);
}

uint32_t phantom_payload_path(const struct phantom_payload *payload, uint32_t index, uint8_t path[PHANTOM_VERTEX_PATH_MAX * 32])
{
    uint8_t root[32];
    return climb(payload, index, path, root);
}

bool phantom_vertex_holds(const struct phantom_vertex *v, uint32_t index, const uint8_t *frame, size_t len, const uint8_t *path,
                          uint32_t path_cnt)
{
    if (index >= v->event_cnt) return false;
    uint8_t hash[32];
    uint32_t used = 0;
    phantom_payload_leaf(frame, len, hash);
    for (uint32_t cnt = v->event_cnt; cnt > 1; cnt = (cnt + 1) / 2, index /= 2) {
        if ((index ^ 1) >= cnt) continue;
        if (used == path_cnt) return false;
        const uint8_t *sibling = path + 32 * (size_t)used++;
        hash_node(index % 2 ? sibling : hash, index % 2 ? hash : sibling, hash);
    }
    return used == path_cnt && dsdn_equal32(hash, v->root);
}

#include "log/preconfirmation.h"

#include "log/external_key.h"
#include "log/hash.h"
#include "log/json_value.h"

#include <assert.h>

enum { VERSION = 1, MEMBER_CNT = 12, OUTCOME_MAX = 0xFFFFFF, TEXT_MAX = 4 << 20 };
#define NUMBER_MAX ((INT64_C(1) << 53) - 1) /* JavaScript rounds larger ones */

/* ---- hashes ---- */

static void hash_leaf(const struct dsdn_preconfirmation_entry *entry, uint8_t out[32])
{
    struct dsdn_sha256 hash;
    uint8_t bundle[4];
    dsdn_store32(bundle, entry->bundle);
    dsdn_tag_init(&hash, "dsdn/preconf/leaf/1");
    dsdn_sha256_update(&hash, entry->transaction, 32);
    dsdn_sha256_update(&hash, bundle, sizeof bundle);
    dsdn_sha256_update(&hash, entry->outcomes, entry->outcome_cnt * sizeof *entry->outcomes);
    dsdn_sha256_final(&hash, out);
}

/* The lower hash comes first, so a path needs no directions.  `out` may be one of the children. */
static void hash_node(const uint8_t a[32], const uint8_t b[32], uint8_t out[32])
{
    uint8_t children[64];
    const bool is_ordered = memcmp(a, b, 32) <= 0;
    memcpy(children, is_ordered ? a : b, 32);
    memcpy(children + 32, is_ordered ? b : a, 32);
    dsdn_tagged("dsdn/preconf/node/1", children, sizeof children, out);
}

static void hash_statement(const struct dsdn_preconfirmation_terms *terms, const uint8_t root[32],
                           uint8_t out[32])
{
    uint8_t message[152];
    memcpy(message, terms->genesis, 32);
    memcpy(message + 32, terms->signer, 32);
    dsdn_store64(message + 64, terms->epoch);
    dsdn_store64(message + 72, terms->sequence);
    memcpy(message + 80, terms->parent, 32);
    dsdn_store64(message + 112, terms->by_height);
    memcpy(message + 120, root, 32);
    dsdn_tagged("dsdn/preconf/1", message, sizeof message, out);
}

void dsdn_preconfirmation_digest(const struct dsdn_preconfirmation *p, uint8_t out[32])
{
    uint8_t node[32];
    hash_leaf(&p->entry, node);
    for (uint32_t i = 0; i < p->path_len; i++) hash_node(node, p->path[i], node);
    hash_statement(&p->terms, node, out);
}

bool dsdn_preconfirmation_is_signed(const struct dsdn_preconfirmation *p, struct dsdn_key_cache *cache)
{
    uint8_t digest[32];
    dsdn_preconfirmation_digest(p, digest);
    return dsdn_verify(cache, p->terms.signer, digest, p->signature);
}

/* ---- groups ---- */

/* The tree has its levels one after another, beginning with the leaves.  The last node of an odd level is
 * copied into the next one. */

struct stored_entry {
    uint8_t transaction[32];
    uint32_t bundle, outcome_cnt;
    size_t outcomes_at; /* in bytes */
};

void dsdn_preconfirmation_group_clear(struct dsdn_preconfirmation_group *group)
{
    group->cnt = 0;
    group->is_signed = false;
    group->entries.len = group->outcomes.len = 0;
}

void dsdn_preconfirmation_group_free(struct dsdn_preconfirmation_group *group)
{
    dsdn_buffer_free(&group->entries);
    dsdn_buffer_free(&group->outcomes);
    dsdn_buffer_free(&group->tree);
    *group = (struct dsdn_preconfirmation_group){0};
}

int dsdn_preconfirmation_group_add(struct dsdn_preconfirmation_group *group,
                                   const struct dsdn_preconfirmation_entry *entry, struct dsdn_error *error)
{
    assert(!group->is_signed && entry->outcome_cnt >= 1 && entry->outcome_cnt <= UINT16_MAX);
    if (group->cnt == DSDN_PRECONFIRMATION_GROUP_MAX)
        return dsdn_fail(error, DSDN_E_TOO_LARGE, "a group has at most %u preconfirmations", group->cnt);
    struct stored_entry stored = {
        .bundle = entry->bundle, .outcome_cnt = entry->outcome_cnt, .outcomes_at = group->outcomes.len};
    memcpy(stored.transaction, entry->transaction, 32);
    const size_t nodes_max = 2 * ((size_t)group->cnt + 1) + DSDN_PRECONFIRMATION_PATH_MAX;
    int rc = dsdn_buffer_reserve(&group->tree, 32 * nodes_max, error);
    if (!rc)
        rc = dsdn_buffer_add(&group->outcomes, (const uint8_t *)entry->outcomes,
                             entry->outcome_cnt * sizeof *entry->outcomes, error);
    if (!rc) rc = dsdn_buffer_add(&group->entries, (const uint8_t *)&stored, sizeof stored, error);
    if (rc)
        group->outcomes.len = stored.outcomes_at;
    else
        group->cnt++;
    return rc;
}

static struct dsdn_preconfirmation_entry entry_at(const struct dsdn_preconfirmation_group *group,
                                                  size_t index)
{
    struct stored_entry stored;
    memcpy(&stored, group->entries.bytes + index * sizeof stored, sizeof stored);
    struct dsdn_preconfirmation_entry entry = {
        .bundle = stored.bundle,
        .outcome_cnt = stored.outcome_cnt,
        .outcomes = (const void *)(group->outcomes.bytes + stored.outcomes_at)};
    memcpy(entry.transaction, stored.transaction, 32);
    return entry;
}

/* Returns the root. */
static const uint8_t *build_tree(struct dsdn_preconfirmation_group *group)
{
    uint8_t(*level)[32] = (void *)group->tree.bytes;
    for (size_t i = 0; i < group->cnt; i++) {
        const struct dsdn_preconfirmation_entry entry = entry_at(group, i);
        hash_leaf(&entry, level[i]);
    }
    for (size_t width = group->cnt; width > 1; level += width, width = (width + 1) / 2) {
        for (size_t i = 0; i + 1 < width; i += 2) hash_node(level[i], level[i + 1], level[width + i / 2]);
        if (width % 2) memcpy(level[width + width / 2], level[width - 1], 32);
    }
    return level[0];
}

int dsdn_preconfirmation_group_sign(struct dsdn_preconfirmation_group *group, const struct dsdn_header *open,
                                    uint64_t origin_lag_max, const struct dsdn_sign_key *key,
                                    struct dsdn_error *error)
{
    assert(group->cnt && !group->is_signed);
    uint8_t digest[32];
    group->terms = (struct dsdn_preconfirmation_terms){.epoch = open->committee_epoch,
                                                       .sequence = open->sequence,
                                                       .by_height = open->origin.height + origin_lag_max};
    memcpy(group->terms.genesis, open->genesis, 32);
    memcpy(group->terms.signer, key->public_key, 32);
    memcpy(group->terms.parent, open->prev, 32);
    hash_statement(&group->terms, build_tree(group), digest);
    const int rc = dsdn_sign_message(key, digest, sizeof digest, group->signature, error);
    group->is_signed = !rc;
    return rc;
}

void dsdn_preconfirmation_group_get(const struct dsdn_preconfirmation_group *group, uint32_t index,
                                    struct dsdn_preconfirmation *out)
{
    assert(group->is_signed && index < group->cnt);
    out->terms = group->terms;
    out->entry = entry_at(group, index);
    out->path_len = 0;
    memcpy(out->signature, group->signature, 64);
    const uint8_t *level = group->tree.bytes;
    for (size_t width = group->cnt, at = index; width > 1;
         level += 32 * width, width = (width + 1) / 2, at /= 2)
        if ((at ^ 1) < width) memcpy(out->path[out->path_len++], level + 32 * (at ^ 1), 32);
}

/* ---- JSON ---- */

void dsdn_preconfirmation_write(struct dsdn_text *t, const struct dsdn_preconfirmation *p)
{
    dsdn_text_open(t, '{');
    dsdn_text_member_u64(t, "version", VERSION);
    dsdn_text_member_hex(t, "genesis", p->terms.genesis, 32);
    dsdn_text_member_hex(t, "signer", p->terms.signer, 32);
    dsdn_text_member_u64(t, "epoch", p->terms.epoch);
    dsdn_text_member_u64(t, "sequence", p->terms.sequence);
    dsdn_text_member_hex(t, "parent", p->terms.parent, 32);
    dsdn_text_member_u64(t, "by_height", p->terms.by_height);
    dsdn_text_member_hex(t, "transaction", p->entry.transaction, 32);
    dsdn_text_member_u64(t, "bundle", p->entry.bundle);
    dsdn_text_key(t, "outcomes");
    dsdn_text_open(t, '[');
    for (uint32_t i = 0; i < p->entry.outcome_cnt; i++) dsdn_text_u64(t, p->entry.outcomes[i]);
    dsdn_text_close(t, ']');
    dsdn_text_key(t, "path");
    dsdn_text_open(t, '[');
    for (uint32_t i = 0; i < p->path_len; i++) dsdn_text_hex(t, p->path[i], 32);
    dsdn_text_close(t, ']');
    dsdn_text_member_hex(t, "signature", p->signature, 64);
    dsdn_text_close(t, '}');
}

static int read_hex(const json_t *object, const char *name, uint8_t *out, size_t len,
                    struct dsdn_error *error)
{
    if (dsdn_json_hex(json_object_get(object, name), out, len)) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_MALFORMED, "`%s` must be %zu hex digits", name, 2 * len);
}

static int read_number(const json_t *object, const char *name, int64_t max, uint64_t *out,
                       struct dsdn_error *error)
{
    int64_t number;
    if (!dsdn_json_integer(json_object_get(object, name), 0, max, &number))
        return dsdn_fail(error, DSDN_E_MALFORMED, "`%s` must be an integer from 0 to %lld", name,
                         (long long)max);
    *out = (uint64_t)number;
    return DSDN_OK;
}

static int read_terms(const json_t *object, struct dsdn_preconfirmation_terms *terms,
                      struct dsdn_error *error)
{
    int rc = read_hex(object, "genesis", terms->genesis, 32, error);
    if (!rc) rc = read_hex(object, "signer", terms->signer, 32, error);
    if (!rc) rc = read_number(object, "epoch", NUMBER_MAX, &terms->epoch, error);
    if (!rc) rc = read_number(object, "sequence", NUMBER_MAX, &terms->sequence, error);
    if (!rc) rc = read_hex(object, "parent", terms->parent, 32, error);
    return rc ? rc : read_number(object, "by_height", NUMBER_MAX, &terms->by_height, error);
}

static int read_entry(const json_t *object, struct dsdn_preconfirmation_entry *entry,
                      struct dsdn_buffer *outcomes, struct dsdn_error *error)
{
    const json_t *list = json_object_get(object, "outcomes");
    const size_t cnt = json_array_size(list);
    uint64_t bundle = 0;
    int rc = read_hex(object, "transaction", entry->transaction, 32, error);
    if (!rc) rc = read_number(object, "bundle", UINT32_MAX, &bundle, error);
    if (!rc) rc = dsdn_buffer_reserve(outcomes, cnt * sizeof *entry->outcomes, error);
    if (rc) return rc;
    size_t good = 0;
    for (int64_t n; good < cnt && dsdn_json_integer(json_array_get(list, good), 0, OUTCOME_MAX, &n); good++)
        dsdn_store32(outcomes->bytes + good * sizeof *entry->outcomes, (uint32_t)n);
    if (!cnt || cnt > UINT16_MAX || good < cnt)
        return dsdn_fail(error, DSDN_E_MALFORMED, "`outcomes` must list 1 to %d integers from 0 to %d",
                         UINT16_MAX, OUTCOME_MAX);
    outcomes->len = cnt * sizeof *entry->outcomes;
    entry->bundle = (uint32_t)bundle;
    entry->outcome_cnt = (uint32_t)cnt;
    entry->outcomes = (const void *)outcomes->bytes;
    return DSDN_OK;
}

static int read_path(const json_t *object, struct dsdn_preconfirmation *p, struct dsdn_error *error)
{
    const json_t *list = json_object_get(object, "path");
    const size_t cnt = json_array_size(list);
    bool is_good = json_is_array(list) && cnt <= DSDN_PRECONFIRMATION_PATH_MAX;
    for (size_t i = 0; is_good && i < cnt; i++)
        is_good = dsdn_json_hex(json_array_get(list, i), p->path[i], 32);
    if (!is_good)
        return dsdn_fail(error, DSDN_E_MALFORMED, "`path` must list at most %u hashes of 64 hex digits",
                         DSDN_PRECONFIRMATION_PATH_MAX);
    p->path_len = (uint32_t)cnt;
    return DSDN_OK;
}

static int read_object(const json_t *object, struct dsdn_preconfirmation *p, struct dsdn_buffer *outcomes,
                       struct dsdn_error *error)
{
    int64_t version;
    if (!dsdn_json_integer(json_object_get(object, "version"), 0, NUMBER_MAX, &version))
        return dsdn_fail(error, DSDN_E_MALFORMED, "a preconfirmation is an object with the number `version`");
    if (version != VERSION)
        return dsdn_fail(error, DSDN_E_FORMAT,
                         "the preconfirmation has version %lld, and this release reads %d",
                         (long long)version, VERSION);
    int rc = read_terms(object, &p->terms, error);
    if (!rc) rc = read_entry(object, &p->entry, outcomes, error);
    if (!rc) rc = read_path(object, p, error);
    if (!rc) rc = read_hex(object, "signature", p->signature, 64, error);
    if (!rc && json_object_size(object) != MEMBER_CNT)
        rc = dsdn_fail(error, DSDN_E_MALFORMED,
                       "the preconfirmation has a member that its signature does not cover");
    return rc;
}

int dsdn_preconfirmation_read(const void *text, size_t len, struct dsdn_preconfirmation *out,
                              struct dsdn_buffer *outcomes, struct dsdn_error *error)
{
    struct dsdn_json_document document;
    if (len > TEXT_MAX)
        return dsdn_fail(error, DSDN_E_TOO_LARGE, "a preconfirmation has at most %d bytes", TEXT_MAX);
    int rc = dsdn_json_load(&document, text, len, error);
    if (rc) return rc;
    rc = read_object(document.root, out, outcomes, error);
    dsdn_json_unload(&document);
    return rc;
}

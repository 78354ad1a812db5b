/* blocklist.c: docs/rules/blocklist.md: manifests and blocked targets. */
#include "tests/twin/rules_v6.h"

static const char letters[] = "abcdefghijklmnopqrstuvwxyz0123456789-_.";

static verdict may_block(struct twin *t)
{
    return mode_of(t) == BOOTSTRAP && count(t, "approvals") == 0 && is_active_validator(t, t->author) ? OK : authorised(t);
}

static bool unblocked(struct twin *t, const uint8_t *entry)
{
    struct fact *row = facts_by_id(&t->facts, "block", entry);
    if (!row) return false;
    deadline_drop(t, CLOCK_TIME, get(row, "until_ms"), BLOCK_END, entry, 32);
    facts_drop(&t->facts, "block", row);
    return true;
}

verdict pointer_blocked(struct twin *t)
{
    verdict v = may_block(t);
    if (v) return v;
    if (count(t, "entries") == 0) return NO_EFFECT;
    if (mode_of(t) == BOOTSTRAP && (v = pay(t, count(t, "entries")))) return v;
    for (uint32_t i = 0; i < count(t, "entries"); i++) {
        const uint8_t *entry = bytes(t, "entries") + 32 * i;
        unblocked(t, entry);
        struct fact *row = row_made(t, "block", entry);
        set(row, "basis", number(t, "basis"));
        set(row, "simulated", mode_of(t) == BOOTSTRAP);
        set(row, "until_ms", later(t->now, setting(t, "block_ms")));
        deadline_set(t, CLOCK_TIME, get(row, "until_ms"), BLOCK_END, entry, 32);
    }
    return OK;
}

verdict pointer_unblocked(struct twin *t)
{
    verdict v = may_block(t);
    bool any = false;
    if (v) return v;
    for (uint32_t i = 0; i < count(t, "entries"); i++) any |= unblocked(t, bytes(t, "entries") + 32 * i);
    return any || t->proposal ? OK : NO_EFFECT;
}

void block_end(struct twin *t, const uint8_t *subject)
{
    unblocked(t, subject);
}

/* ---- manifests ---- */

static bool is_spelt(struct twin *t, const char *field)
{
    for (uint32_t i = 0; i < length(t, field); i++)
        if (!memchr(letters, bytes(t, field)[i], sizeof letters - 1)) return false;
    return length(t, field) != 0;
}

static bool is_host(struct twin *t, const char *field)
{
    for (uint32_t start = 0, i = 0; i <= length(t, field); i++) {
        if (i < length(t, field) && bytes(t, field)[i] != '.') continue;
        if (i == start || i - start > 63) return false;
        start = i + 1;
    }
    return is_spelt(t, field);
}

/* 0 if the target is not listed, 1 if its block is simulated, and otherwise 2. */
static uint64_t block_of(struct twin *t, const char *tag, const uint8_t *target, uint32_t len)
{
    uint8_t entry[32];
    dsdn_tagged(tag, target, len, entry);
    const struct fact *row = facts_by_id(&t->facts, "block", entry);
    return row ? 2 - get(row, "simulated") : 0;
}

bool is_blocked(struct twin *t, const struct fact *object)
{
    const uint8_t *root = get_bytes(object, "root");
    return block_of(t, "dsdn/block-hash/5", object->key.bytes, 32) == 2 || (!is_zero(root) && block_of(t, "dsdn/block-hash/5", root, 32) == 2);
}

verdict manifest_declared(struct twin *t)
{
    uint32_t host_len = length(t, "endpoint");
    if (!is_spelt(t, "name") || count(t, "hashes") == 0 || (host_len && !is_host(t, "endpoint"))) return unmet("MANIFEST_SHAPE");
    uint64_t block = host_len ? block_of(t, "dsdn/block-host/5", bytes(t, "endpoint"), host_len) : 0;
    for (uint32_t i = 0; i < count(t, "hashes"); i++) block = larger(block, block_of(t, "dsdn/block-hash/5", bytes(t, "hashes") + 32 * i, 32));
    if (block == 2) return unmet("TARGET_BLOCKED");
    struct key name = key_of(t->author, 32);
    uint8_t key[32], digest[32];
    key_bytes(&name, bytes(t, "name"), length(t, "name"));
    dsdn_tagged("dsdn/manifest-key/5", name.bytes, name.len, key);
    dsdn_tagged("dsdn/manifest/5", t->payload, t->len, digest);
    struct fact *row = facts_by_id(&t->facts, "manifest", key);
    if (row && same(get_bytes(row, "digest"), digest)) return NO_EFFECT;
    verdict v = pay(t, !row);
    if (v) return v;
    row = row_made(t, "manifest", key);
    put_bytes(row, "author", t->author, 32);
    put_text(t, "name", row);
    put_text(t, "endpoint", row);
    put_bytes(row, "digest", digest, 32);
    set(row, "hash_cnt", count(t, "hashes"));
    set(row, "flagged", block);
    set(row, "declared_ms", t->now);
    if (block) saw(t, MANIFEST_FLAGGED);
    return OK;
}

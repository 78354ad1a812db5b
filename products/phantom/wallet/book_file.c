/* book_file.c: DIR/book.json. */
#include "products/phantom/wallet/book.h"

#include "log/typed.h"
#include "products/phantom/wallet/fields.h"

#include <limits.h>
#include <stdlib.h>

#define BOOK_MAX (64u << 20)

/* The first unused key of a chain.  It is saved with the counter, so a wrong counter is found before that many keys are derived. */
static void next_key(const struct phantom_book *book, enum phantom_chain chain, uint8_t key[32])
{
    uint8_t point[33] = {0};
    phantom_keys_point(book->keys, &(struct phantom_path){.chain = chain, .index = book->chains[chain].used}, point);
    memcpy(key, point + 1, 32);
}

static void write_book(const struct phantom_book *book, struct dsdn_text *t)
{
    dsdn_text_open(t, '{');
    dsdn_text_member_hex(t, "network", book->network, 32);
    for (enum phantom_chain chain = 0; chain < PHANTOM_BOOK_CHAINS; chain++) {
        uint8_t next[32];
        next_key(book, chain, next);
        dsdn_text_key(t, phantom_chain_names[chain]);
        dsdn_text_open(t, '{');
        dsdn_text_member_u64(t, "used", book->chains[chain].used);
        dsdn_text_member_u64(t, "issued", book->chains[chain].issued);
        dsdn_text_member_hex(t, "next", next, 32);
        dsdn_text_close(t, '}');
    }
    dsdn_text_key(t, "shards");
    dsdn_text_open(t, '[');
    for (uint32_t shard = 0; shard < PHANTOM_SHARDS_MAX; shard++) {
        if (!book->scanned[shard]) continue;
        dsdn_text_open(t, '{');
        dsdn_text_member_u64(t, "shard", shard);
        dsdn_text_member_decimal(t, "scanned", book->scanned[shard]);
        dsdn_text_close(t, '}');
    }
    dsdn_text_close(t, ']');
    dsdn_text_key(t, "locks");
    dsdn_text_open(t, '[');
    for (size_t i = 0; i < book->entry_cnt; i++) {
        const struct phantom_book_entry *entry = &book->entries[i];
        if (entry->path.chain < PHANTOM_BOOK_CHAINS) continue;
        dsdn_text_open(t, '{');
        dsdn_text_member_hex(t, "lock", entry->lock, 32);
        if (entry->policy) {
            dsdn_text_member_u64(t, "kind", entry->kind);
            dsdn_text_member_string(t, "policy", entry->policy);
        } else {
            dsdn_text_member_hex(t, "tweak", entry->path.tweak, 32);
        }
        dsdn_text_close(t, '}');
    }
    dsdn_text_close(t, ']');
    dsdn_text_close(t, '}');
    dsdn_text_line(t);
}

int phantom_book_save(const struct phantom_book *book, const char *dir, struct dsdn_error *error)
{
    char path[PATH_MAX];
    struct dsdn_text text;
    snprintf(path, sizeof path, "%s/book.json", dir);
    dsdn_text_init(&text, BOOK_MAX, 2);
    write_book(book, &text);
    int rc = dsdn_text_status(&text, error);
    if (!rc) rc = dsdn_io_write_file(&dsdn_io_system, path, text.bytes, text.len, error);
    dsdn_text_free(&text);
    return rc;
}

static void read_lock(struct phantom_fields *f, const json_t *object, struct phantom_book *book)
{
    struct phantom_book_entry entry = {.path.chain = PHANTOM_CHAIN_SILENT};
    char policy[PHANTOM_POLICY_MAX + 1];
    phantom_field_hex(f, object, "lock", entry.lock, 32);
    if (json_object_get(object, "policy")) {
        snprintf(policy, sizeof policy, "%s", phantom_field_string(f, object, "policy"));
        entry.policy = policy;
        entry.kind = (uint8_t)phantom_field_number(f, object, "kind", PHANTOM_LOCK_PREDICATE);
        entry.path.chain = PHANTOM_CHAIN_SHARED;
    } else {
        phantom_field_hex(f, object, "tweak", entry.path.tweak, 32);
    }
    if (!f->rc) f->rc = phantom_book_add(book, &entry, f->error);
}

static int read_book(struct phantom_book *book, const json_t *root, struct dsdn_error *error)
{
    struct phantom_fields f = {"the book is damaged (move it away, and add your policies again)", error, 0};
    phantom_field_hex(&f, root, "network", book->network, 32);
    for (enum phantom_chain chain = 0; chain < PHANTOM_BOOK_CHAINS; chain++) {
        uint8_t stated[32], next[32];
        const json_t *counters = json_object_get(root, phantom_chain_names[chain]);
        book->chains[chain].used = phantom_field_number(&f, counters, "used", PHANTOM_INDEX_MAX - PHANTOM_GAP);
        book->chains[chain].issued = phantom_field_number(&f, counters, "issued", book->chains[chain].used + PHANTOM_GAP);
        phantom_field_hex(&f, counters, "next", stated, 32);
        next_key(book, chain, next);
        if (!f.rc && !dsdn_equal32(stated, next)) phantom_field_fail(&f, "used", "was changed, or belongs to another wallet");
    }
    const json_t *shards = phantom_field_list(&f, root, "shards", PHANTOM_SHARDS_MAX);
    for (size_t i = 0; i < json_array_size(shards); i++) {
        uint32_t shard = phantom_field_number(&f, json_array_get(shards, i), "shard", PHANTOM_SHARDS_MAX - 1);
        book->scanned[shard] = phantom_field_decimal(&f, json_array_get(shards, i), "scanned", UINT64_MAX);
    }
    const json_t *locks = phantom_field_list(&f, root, "locks", SIZE_MAX);
    for (size_t i = 0; !f.rc && i < json_array_size(locks); i++) read_lock(&f, json_array_get(locks, i), book);
    return f.rc;
}

static int read_file(struct phantom_book *book, const char *dir, struct dsdn_error *error)
{
    char path[PATH_MAX];
    uint8_t *text;
    size_t len;
    snprintf(path, sizeof path, "%s/book.json", dir);
    int rc = dsdn_typed_read(&dsdn_io_system, path, BOOK_MAX, &text, &len, error);
    if (rc) return rc == DSDN_E_NOT_FOUND ? 0 : rc;
    struct dsdn_json_document document;
    rc = dsdn_json_load(&document, text, len, error);
    free(text);
    if (!rc) {
        rc = read_book(book, document.root, error);
        dsdn_json_unload(&document);
    }
    if (rc) dsdn_error_at(error, path, DSDN_NO_OFFSET);
    return rc;
}

int phantom_book_load(struct phantom_book *book, const struct phantom_keys *keys, const char *dir,
                      struct dsdn_error *error)
{
    *book = (struct phantom_book){.keys = keys};
    phantom_keys_point(keys, &(struct phantom_path){.chain = PHANTOM_CHAIN_SILENT}, book->spend_key);
    int rc = dir ? read_file(book, dir, error) : 0;
    return rc ? rc : phantom_book_extend(book, error);
}

/* The records of a bucket.  Input: form u8, then a value of the index or map (0), a commit (1), the body of a private commit, which is sealed
 * here (2), blocks of a public run, each behind its length u16 (3), a transaction of the journal (4), or the name of a pack's file (5).
 * Hashes are made to match.  What decodes must encode to the same bytes, and a cursor and a lookup must agree. */
#include "tests/fuzz/fuzz.h"

#include "products/storage/buckets/commit.h"
#include "products/storage/buckets/lifecycle.h"
#include "products/storage/buckets/map_private.h"
#include "products/storage/buckets/recover_private.h"
#include "products/storage/buckets/packs_private.h"
#include "products/storage/buckets/transaction.h"
#include "products/storage/files/format/format.h"
#include "tests/support/format_1.h"
#include "tests/support/run_store.h"

enum { BODY_MAX = 16384 };

static void place(struct dsdn_view value)
{
    struct map_entry decoded;
    uint8_t again[MAP_PLACE_LEN];
    if (map_entry_decode(bucket_key_of("the pack"), value, &decoded, NULL)) return;
    map_place_encode(&decoded.place, again);
    CHECK(decoded.place.len <= BUCKET_PACK_MAX && !memcmp(again, value.bytes + 1, sizeof again));
}

/* As an entry of a seal, which a thief may have written. */
static void sealed(struct bucket_entry *decoded, struct dsdn_view value)
{
    static const char *const keys[] = {"\xffl", "\xffl12345678", "\xffvkey", "key"};
    struct seal_record record = {.until_ms = 0};
    struct joined *joined = joined_new(true);
    for (size_t i = 0; joined && i < sizeof keys / sizeof *keys; i++) {
        decoded->key = bucket_key_of(keys[i]);
        (void)seal_record_take(decoded, &record, NULL);
        joined_end_seal(joined, !joined_add_entry(joined, decoded->key, value, false, NULL));
    }
    CHECK(!*record.snapshot || !bucket_snapshot_name_check(record.snapshot, NULL));
    CHECK(lock_of(decoded).mode || !lock_of(decoded).until_ms);
    (void)lock_generation(decoded);
    joined_free(joined);
    free(record.volumes.items);
}

static void entry(struct dsdn_view value)
{
    struct bucket_entry *decoded;
    size_t len;
    place(value);
    if (bucket_entry_decode(bucket_key_of("key"), value, &decoded, NULL)) return;
    CHECK(!bucket_entry_len(decoded, &len, NULL) && len == value.len);
    uint8_t *again = fuzz_alloc(len);
    bucket_entry_encode(decoded, again);
    CHECK(!memcmp(again, value.bytes, len));
    sealed(decoded, value);
    free(again);
    free(decoded);
}

static void commit(struct dsdn_view input, bool seal, uint8_t format)
{
    static struct dsdn_sign_key space;
    static struct bucket_id id;
    static struct bucket_commit opened;
    static uint8_t record[BUCKET_COMMIT_MAX], again[BUCKET_COMMIT_MAX], head[DSDN_FILE_HEAD_MAX], digest[32];
    static const uint8_t key[32] = {1};
    static uint32_t head_len;
    if (!head_len) {
        dsdn_sign_key_from_seed(&space, key);
        bucket_id_of(&space, "photos", &id);
        dsdn_sha256(&id, sizeof id, digest);
        head_len = dsdn_file_head(DSDN_FILE_AES, key, digest, id.owner, 1, head);
    }
    if (!input.len || input.len > BODY_MAX) return;
    uint8_t *out = record, root[32];
    bytes_put(&out, "DSDNBCKT", 8);
    bytes_put_number(&out, format, 1);
    bytes_put(&out, digest, 32);
    if (seal) {
        struct dsdn_file_cipher *cipher = dsdn_file_cipher_new(DSDN_FILE_AES, key, digest);
        bytes_put(&out, head, head_len);
        dsdn_file_seal(cipher, 0, 0, true, input.bytes, (uint32_t)input.len, out);
        out += input.len + DSDN_FILE_TAG;
        dsdn_file_cipher_free(cipher);
    } else {
        bytes_put(&out, input.bytes, input.len);
    }
    uint32_t len = (uint32_t)(out - record) + 4, again_len;
    dsdn_store32(out, len);
    uint8_t *copy = fuzz_copy(record, len);
    bucket_root_of(1, (struct dsdn_view){copy, len}, root);
    if (!bucket_commit_open((struct dsdn_view){copy, len}, root, &id, &space, &opened, NULL) && !opened.settings.enc) {
        CHECK(!bucket_commit_seal(&opened, &id, again, &again_len, NULL));
        if (opened.settings.format1) again_len = commit_to_format_1(again, again_len, NULL);
        CHECK(again_len == len && !memcmp(again, copy, len));
    }
    free(copy);
}

/* Gives each link of an uncompressed block the length and hash of the earlier block that its pack names. */
static void mend_links(const struct run_store *store, uint8_t *bytes, size_t len)
{
    if (len < 2 || bytes[0] != RUN_RAW || !bytes[1]) return;
    for (size_t at = 2; at + 2 <= len && (at += 2u + bytes[at] + RUN_LINK_BYTES) <= len;) {
        uint8_t *link = bytes + at - RUN_LINK_BYTES;
        if (dsdn_load64(link) >= store->cnt) continue;
        const struct stored_block *child = &store->blocks[dsdn_load64(link)];
        dsdn_store32(link + 12, child->len);
        dsdn_sha256(child->bytes, child->len, link + BUCKET_SPAN_BYTES);
    }
}

static void check_span(void *self, struct bucket_span span)
{
    (void)self;
    CHECK(bucket_span_valid(span));
}

static void run(struct input in)
{
    static struct run_cache *cache;
    if (!cache) cache = run_cache_new(0);
    struct run_store store = {0};
    struct run_source source = {cache, run_store_read, &store};
    struct bucket_run root = {0};
    while (in.left) {
        size_t len = take16(&in);
        if (len > in.left) len = in.left;
        uint8_t *bytes = fuzz_copy(in.at, len);
        mend_links(&store, bytes, len);
        root = run_store_forge(&store, bytes, len);
        free(bytes);
        in = (struct input){in.at + len, in.left - len};
    }
    struct run_cursor *cursor = run_cursor_new(&source, &root, 1);
    struct dsdn_view key, value, found;
    uint8_t last[BUCKET_RAW_KEY_MAX];
    size_t last_len = 0;
    int rc;
    for (; !(rc = run_cursor_peek(cursor, &key, &value, NULL)); run_cursor_skip(cursor)) {
        CHECK(key.len <= sizeof last && value.len >= BUCKET_VALUE_MIN && bucket_key_compare((struct dsdn_view){last, last_len}, key) < 0);
        CHECK(!run_find(&source, &root, 1, key, &found, NULL) && !bucket_key_compare(found, value));
        memcpy(last, key.bytes, last_len = key.len);
    }
    CHECK(!run_blocks(&source, &root, check_span, NULL, NULL) || rc != DSDN_E_NOT_FOUND);
    run_cursor_free(cursor);
    run_store_free(&store);
}

/* The changes fill the record, and the settings stay valid whether or not the bucket exists. */
static void transaction(struct dsdn_view record)
{
    enum { CHANGE_HEAD = 23 };
    struct transaction *t;
    if (transaction_read(record, &t, NULL)) {
        CHECK(!t);
        return;
    }
    CHECK(!bucket_key_compare(t->record, record));
    const uint8_t *at = t->settings.bytes + t->settings.len;
    for (const struct change *c = t->changes; c < t->changes + t->cnt; c++) {
        CHECK(c->key.bytes == at + CHANGE_HEAD && c->key.len && c->key.len <= BUCKET_RAW_KEY_MAX);
        CHECK(c->value.bytes == c->key.bytes + c->key.len && c->value.len >= BUCKET_VALUE_MIN);
        entry(c->value);
        at = c->value.bytes + c->value.len;
    }
    CHECK(at + t->moves.len == t->record.bytes + record.len);
    for (uint32_t i = 1; t->moves.len && i < moves_cnt(t); i++) CHECK(moves_at(t, i - 1).pack < moves_at(t, i).pack);
    for (uint32_t i = 0; i < 3; i++) {
        struct bucket_settings s = {.deleted = !i, .enc = i == 2 ? DSDN_FILE_AES : DSDN_FILE_PLAIN, .copies = 1, .reader_cnt = i == 2 ? BUCKET_READERS_MAX : 0};
        CHECK(transaction_apply(t, &s) || i);
        CHECK(s.enc <= DSDN_FILE_AES && s.copies >= 1 && s.copies <= 16 && s.reader_cnt <= BUCKET_READERS_MAX);
        CHECK(memchr(s.name, 0, sizeof s.name) && memchr(s.writer.name, 0, sizeof s.writer.name));
    }
    free(t);
}

static void file_name(struct input in)
{
    static char no_dir[] = "";
    static const struct packs packs = {.dir = no_dir};
    char *name = strndup((const char *)in.at, in.left), path[PATH_MAX];
    struct pack_found f;
    for (int spool = 0; name && spool < 2; spool++) {
        if (!pack_name_parse(name, spool, &f)) continue;
        CHECK((f.file == PACK_SPOOLED) == spool && f.offset < DSDN_CHUNK_MAX && f.offset % DSDN_LEAF_BYTES == 0);
        pack_path(&packs, &(struct pack){.bucket = f.bucket, .id = f.id}, f.file, f.offset, f.crc, path);
        CHECK(!strcmp(strrchr(path, '/') + 1, name));
    }
    free(name);
}

/* Rules that parse can be judged, and written again. */
static void lifecycle(struct input in)
{
    struct lifecycle rules, again;
    struct dsdn_text text;
    char *given = strndup((const char *)in.at, in.left);
    int rc = given ? lifecycle_parse(given, &rules, NULL) : DSDN_E_NO_MEMORY;
    uint64_t due_ms;
    free(given);
    if (rc) return;
    const struct lifecycle_subject subject = {.key = bucket_key_of("a"), .entry = &(struct bucket_entry){.size = 1}};
    bool due = lifecycle_first_due(&rules, &subject, &due_ms);
    CHECK(due == (due_ms != LIFECYCLE_NEVER));
    dsdn_text_init(&text, LIFECYCLE_TEXT_MAX, 0);
    dsdn_text_open(&text, '[');
    for (uint32_t i = 0; i < rules.cnt; i++) lifecycle_write_rule(&text, &rules.rules[i]);
    dsdn_text_close(&text, ']');
    if (!text.failed) {
        CHECK(!lifecycle_parse(text.bytes, &again, NULL) && again.cnt == rules.cnt);
        lifecycle_clear(&again);
    }
    dsdn_text_free(&text);
    lifecycle_clear(&rules);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct input in = {data, size};
    if (size && *data == '[') lifecycle(in);
    uint8_t form = take8(&in) % 6;
    if (form == 0) entry((struct dsdn_view){in.at, in.left});
    else if (form == 3) run(in);
    else if (form == 4) transaction((struct dsdn_view){in.at, in.left});
    else if (form == 5) file_name(in);
    else
        for (uint8_t format = 1; format <= 2; format++) commit((struct dsdn_view){in.at, in.left}, form == 2, format);
    return 0;
}

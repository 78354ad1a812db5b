#include "products/storage/buckets/commit.h"

#include "log/hash.h"
#include "products/storage/buckets/bytes.h"
#include "products/storage/files/format/format.h"

#include <sodium.h>

/* record: magic, version, the bucket's digest, the head of a file manifest (cipher and locks), the body, the length. */
enum { VERSION_PLAIN = 2, VERSION_TAIL = 3, VERSION_MAX = VERSION_TAIL, DIGEST_AT = 9, HEAD_AT = 41, PUBLIC_HEAD = 16, PRIVATE_HEAD = 48, TRAILER = 4, COPIES_MAX = 16 };
static const uint8_t MAGIC[8] = {'D', 'S', 'D', 'N', 'B', 'C', 'K', 'T'};

_Static_assert(HEAD_AT + DSDN_FILE_HEAD_MAX + sizeof(struct bucket_commit) + DSDN_FILE_TAG + TRAILER <= BUCKET_COMMIT_MAX, "a record fits");
_Static_assert(BUCKET_READERS_MAX + 1 <= DSDN_FILE_READERS_MAX, "the owner and each reader get a lock");

static void digest_of(const struct bucket_id *id, uint8_t digest[32])
{
    struct dsdn_sha256 hash;
    dsdn_sha256_init(&hash);
    dsdn_sha256_update(&hash, id->owner, 32);
    dsdn_sha256_update(&hash, id->head, 32);
    dsdn_sha256_final(&hash, digest);
}

static bool writer_name_valid(const char *name)
{
    size_t len = strnlen(name, BUCKET_WRITER_NAME_MAX + 1);
    for (size_t i = 0; i < len; i++)
        if (name[i] < 0x20 || name[i] > 0x7e) return false;
    return len <= BUCKET_WRITER_NAME_MAX;
}

static const char *fault_of_runs(const struct bucket_run *runs, uint32_t cnt, uint8_t enc)
{
    for (const struct bucket_run *run = runs; run < runs + cnt; run++) {
        if (!bucket_span_valid(run->root) || !run->entry_cnt || run->enc > DSDN_FILE_AES) return "a run is empty, or has a wrong place or cipher";
        if (run->enc && !enc) return "it is public, and would reveal the key of a private run";
    }
    return NULL;
}

/* What is wrong with a commit, or NULL. */
static const char *fault_of(const struct bucket_commit *commit)
{
    const struct bucket_settings *settings = &commit->settings;
    if (!commit->generation) return "its generation is 0";
    if (bucket_name_check(settings->name, NULL)) return "the name of the bucket is not allowed";
    if (!writer_name_valid(settings->writer.name)) return "the name of the writer is not printable ASCII";
    if (settings->enc > DSDN_FILE_AES) return "its cipher is unknown";
    if (!settings->copies || settings->copies > COPIES_MAX) return "the number of copies is not between 1 and 16";
    if (settings->reader_cnt > BUCKET_READERS_MAX || commit->run_cnt > BUCKET_RUNS_MAX || commit->progress_cnt > BUCKET_PROGRESS_MAX)
        return "it has too many readers, runs or origins";
    if (commit->map_cnt > BUCKET_RUNS_MAX) return "its map has too many runs";
    if (settings->tail.origin && (settings->tail.place.node_cnt < TAIL_QUORUM || settings->tail.place.node_cnt > TAIL_NODES))
        return "its tail has too few or too many nodes";
    const char *fault = bucket_features_fault(&settings->features);
    if (!fault) fault = fault_of_runs(commit->runs, commit->run_cnt, settings->enc);
    return fault ? fault : fault_of_runs(commit->map, commit->map_cnt, settings->enc);
}

static void put_text(uint8_t **out, const char *text)
{
    bytes_put_number(out, strlen(text), 1);
    bytes_put(out, text, strlen(text));
}

static void put_runs(uint8_t **out, const struct bucket_run *runs, uint32_t cnt)
{
    for (const struct bucket_run *run = runs; run < runs + cnt; run++) {
        bytes_put_span(out, run->root);
        bytes_put(out, run->hash, 32);
        bytes_put_number(out, run->entry_cnt, 8);
        bytes_put_number(out, run->bytes, 8);
        bytes_put_number(out, run->enc, 1);
        if (run->enc) bytes_put(out, run->key, 32);
    }
}

static void put_body(uint8_t **out, const struct bucket_commit *commit)
{
    const struct bucket_settings *settings = &commit->settings;
    bytes_put_number(out, commit->generation, 8);
    bytes_put(out, commit->previous, 32);
    bytes_put_number(out, commit->time_ms, 8);
    bytes_put_number(out, settings->created_ms, 8);
    bytes_put_number(out, settings->keep_ms, 8);
    bytes_put_number(out, settings->deleted, 1);
    bytes_put_number(out, settings->copies, 1);
    bytes_put_number(out, settings->reader_cnt, 1);
    bytes_put_number(out, commit->run_cnt, 1);
    bytes_put_number(out, commit->progress_cnt, 1);
    bytes_put(out, settings->writer.id, 16);
    put_text(out, settings->writer.name);
    put_text(out, settings->name);
    bytes_put(out, settings->readers, 32 * (size_t)settings->reader_cnt);
    put_runs(out, commit->runs, commit->run_cnt);
    for (uint32_t i = 0; i < commit->progress_cnt; i++) {
        bytes_put_number(out, commit->progress[i].origin, 8);
        bytes_put_number(out, commit->progress[i].serial, 8);
        bytes_put_number(out, commit->progress[i].generation, 8);
    }
    bucket_features_encode(&settings->features, *out);
    *out += BUCKET_FEATURES_LEN;
    bytes_put_number(out, commit->upgraded_ms, 8);
    bytes_put_number(out, commit->map_cnt, 1);
    put_runs(out, commit->map, commit->map_cnt);
    if (!settings->tail.origin) return;
    bytes_put_number(out, settings->tail.origin, 8);
    bytes_put_number(out, settings->tail.through, 8);
    bytes_put(out, settings->tail.place.id, TAIL_ID_BYTES);
    bytes_put_number(out, settings->tail.place.node_cnt, 1);
    bytes_put(out, settings->tail.place.nodes, 32 * (size_t)settings->tail.place.node_cnt);
}

int bucket_commit_seal(const struct bucket_commit *commit, const struct bucket_id *id, uint8_t record[BUCKET_COMMIT_MAX], uint32_t *len,
                       struct dsdn_error *error)
{
    const struct bucket_settings *settings = &commit->settings;
    const char *fault = fault_of(commit);
    if (fault) return dsdn_fail(error, DSDN_E_USAGE, "cannot write a commit: %s", fault);
    memcpy(record, MAGIC, sizeof MAGIC);
    record[sizeof MAGIC] = settings->tail.origin ? VERSION_TAIL : VERSION_PLAIN;
    digest_of(id, record + DIGEST_AT);

    uint8_t key[32], readers[1 + BUCKET_READERS_MAX][32];
    randombytes_buf(key, sizeof key);
    memcpy(readers[0], id->owner, 32);
    memcpy(readers[1], settings->readers, sizeof settings->readers);
    uint32_t head = dsdn_file_head(settings->enc, key, record + DIGEST_AT, (const uint8_t *)readers, 1 + settings->reader_cnt, record + HEAD_AT);
    struct dsdn_file_cipher *cipher = head && settings->enc ? dsdn_file_cipher_new(settings->enc, key, record + DIGEST_AT) : NULL;
    sodium_memzero(key, sizeof key);
    if (!head) return dsdn_fail(error, DSDN_E_USAGE, "cannot write a commit: a reader's key is not a valid Ed25519 key");
    if (settings->enc && !cipher) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for the cipher of a commit");

    uint8_t *body = record + HEAD_AT + head, *end = body;
    put_body(&end, commit);
    if (cipher) {
        dsdn_file_seal(cipher, 0, 0, true, body, (uint32_t)(end - body), body);
        end += DSDN_FILE_TAG;
        dsdn_file_cipher_free(cipher);
    }
    *len = (uint32_t)(end - record) + TRAILER;
    dsdn_store32(end, *len);
    return 0;
}

void bucket_root_of(uint64_t pack, struct dsdn_view record, uint8_t root[32])
{
    uint8_t hash[32];
    dsdn_sha256(record.bytes, record.len, hash);
    dsdn_store64(root, pack);
    memcpy(root + 8, hash, 24);
}

/* `text` is zeroed, and has room for `max` characters and a zero byte. */
static void get_text(struct bytes_in *in, char *text, size_t max)
{
    size_t len = (size_t)bytes_get_number(in, 1);
    if (len <= max) bytes_get(in, text, len);
    if (strlen(text) != len) in->failed = true;
}

static void get_runs(struct bytes_in *in, struct bucket_run *runs, uint32_t cnt)
{
    for (struct bucket_run *run = runs; run < runs + cnt; run++) {
        run->root = bytes_get_span(in);
        bytes_get(in, run->hash, 32);
        run->entry_cnt = bytes_get_number(in, 8);
        run->bytes = bytes_get_number(in, 8);
        run->enc = (uint8_t)bytes_get_number(in, 1);
        if (run->enc) bytes_get(in, run->key, 32);
    }
}

static bool get_tail(struct bytes_in *in, struct bucket_tail *tail)
{
    tail->origin = bytes_get_number(in, 8);
    tail->through = bytes_get_number(in, 8);
    bytes_get(in, tail->place.id, TAIL_ID_BYTES);
    tail->place.node_cnt = (uint8_t)bytes_get_number(in, 1);
    if (!tail->origin || tail->place.node_cnt > TAIL_NODES) return false;
    bytes_get(in, tail->place.nodes, 32 * (size_t)tail->place.node_cnt);
    return true;
}

static bool get_body(struct bytes_in *in, uint8_t version, struct bucket_commit *commit)
{
    struct bucket_settings *settings = &commit->settings;
    commit->generation = bytes_get_number(in, 8);
    bytes_get(in, commit->previous, 32);
    commit->time_ms = bytes_get_number(in, 8);
    settings->created_ms = bytes_get_number(in, 8);
    settings->keep_ms = bytes_get_number(in, 8);
    uint64_t deleted = bytes_get_number(in, 1);
    settings->deleted = deleted;
    settings->copies = (uint8_t)bytes_get_number(in, 1);
    settings->reader_cnt = (uint32_t)bytes_get_number(in, 1);
    commit->run_cnt = (uint32_t)bytes_get_number(in, 1);
    commit->progress_cnt = (uint32_t)bytes_get_number(in, 1);
    if (deleted > 1 || settings->reader_cnt > BUCKET_READERS_MAX || commit->run_cnt > BUCKET_RUNS_MAX || commit->progress_cnt > BUCKET_PROGRESS_MAX)
        return false;
    bytes_get(in, settings->writer.id, 16);
    get_text(in, settings->writer.name, BUCKET_WRITER_NAME_MAX);
    get_text(in, settings->name, BUCKET_NAME_MAX);
    bytes_get(in, settings->readers, 32 * (size_t)settings->reader_cnt);
    get_runs(in, commit->runs, commit->run_cnt);
    for (uint32_t i = 0; i < commit->progress_cnt; i++) {
        commit->progress[i].origin = bytes_get_number(in, 8);
        commit->progress[i].serial = bytes_get_number(in, 8);
        commit->progress[i].generation = bytes_get_number(in, 8);
    }
    if (!settings->format1) {
        uint8_t features[BUCKET_FEATURES_LEN] = {0};
        bytes_get(in, features, sizeof features);
        commit->upgraded_ms = bytes_get_number(in, 8);
        commit->map_cnt = (uint32_t)bytes_get_number(in, 1);
        if (!bucket_features_decode(features, &settings->features) || commit->map_cnt > BUCKET_RUNS_MAX) return false;
        get_runs(in, commit->map, commit->map_cnt);
    }
    if (version == VERSION_TAIL && !get_tail(in, &settings->tail)) return false;
    return !in->failed && in->at == in->end;
}

static int malformed(struct dsdn_error *error, const char *why)
{
    return dsdn_fail(error, DSDN_E_MALFORMED, "the commit of the bucket is not valid: %s", why);
}

static int read_body(const uint8_t *body, size_t len, uint8_t version, uint8_t enc, struct bucket_commit *commit, struct dsdn_error *error)
{
    struct bytes_in in = {body, body + len, false};
    memset(commit, 0, sizeof *commit);
    commit->settings.enc = enc;
    commit->settings.format1 = version == 1;
    const char *fault = get_body(&in, version, commit) ? fault_of(commit) : "its fields cannot be parsed";
    return fault ? malformed(error, fault) : 0;
}

/* `head` and `len`: the locks and the body behind them. */
static int open_private(const uint8_t *head, uint32_t len, uint8_t version, uint8_t enc, const uint8_t digest[32], const struct dsdn_sign_key *reader,
                        struct bucket_commit *commit, struct dsdn_error *error)
{
    uint8_t key[32], body[BUCKET_COMMIT_MAX];
    int rc = reader ? dsdn_file_unlock(head, len, digest, reader, key, NULL) : DSDN_E_NOT_FOUND;
    if (rc == DSDN_E_NOT_FOUND) return dsdn_fail(error, rc, "the bucket is private, and is not shared with this key");
    if (rc) return malformed(error, "its lock holds the wrong key");
    struct dsdn_file_cipher *cipher = dsdn_file_cipher_new(enc, key, digest);
    sodium_memzero(key, sizeof key);
    if (!cipher) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for the cipher of a commit");

    uint32_t head_len = PRIVATE_HEAD + dsdn_file_reader_cnt(head) * DSDN_FILE_LOCK, body_len = len - head_len;
    memcpy(body, head + head_len, body_len);
    rc = dsdn_file_open(cipher, 0, 0, true, body, body_len) ? read_body(body, body_len - DSDN_FILE_TAG, version, enc, commit, error)
                                                            : malformed(error, "it cannot be decrypted");
    sodium_memzero(body, body_len);
    dsdn_file_cipher_free(cipher);
    return rc;
}

int bucket_commit_open(struct dsdn_view tail, const uint8_t root[32], const struct bucket_id *id, const struct dsdn_sign_key *reader,
                       struct bucket_commit *commit, struct dsdn_error *error)
{
    uint8_t found[32], digest[32];
    uint32_t len = tail.len >= TRAILER ? dsdn_load32(tail.bytes + tail.len - TRAILER) : 0;
    if (len < TRAILER || len > tail.len || len > BUCKET_COMMIT_MAX) return dsdn_fail(error, DSDN_E_CHECKSUM, "the pack does not end with a commit");
    const uint8_t *record = tail.bytes + tail.len - len;
    bucket_root_of(bucket_root_pack(root), (struct dsdn_view){record, len}, found);
    if (!dsdn_equal32(found, root)) return dsdn_fail(error, DSDN_E_CHECKSUM, "the commit at the end of the pack does not match the root of the bucket");

    if (len < DIGEST_AT + TRAILER || memcmp(record, MAGIC, sizeof MAGIC) != 0) return malformed(error, "its magic number is wrong");
    uint8_t version = record[sizeof MAGIC];
    if (!version || version > VERSION_MAX)
        return dsdn_fail(error, DSDN_E_FORMAT, "the bucket has format version %u; this program reads versions 1 to %d", version, VERSION_MAX);
    if (len <= HEAD_AT + PUBLIC_HEAD + TRAILER) return malformed(error, "it is truncated");
    if (id)
        digest_of(id, digest);
    else
        memcpy(digest, record + DIGEST_AT, sizeof digest);
    if (!dsdn_equal32(digest, record + DIGEST_AT)) return malformed(error, "it belongs to another bucket");

    const uint8_t *head = record + HEAD_AT;
    len -= HEAD_AT + TRAILER;
    int enc = dsdn_file_enc_of(head, len);
    if (enc < 0 || dsdn_file_head_erasure(head).data) return malformed(error, "its cipher or its locks are wrong");
    if (enc) return open_private(head, len, version, (uint8_t)enc, digest, reader, commit, error);
    return read_body(head + PUBLIC_HEAD, len - PUBLIC_HEAD, version, DSDN_FILE_PLAIN, commit, error);
}

int bucket_commit_open_any(struct dsdn_view tail, const uint8_t root[32], const struct dsdn_sign_key *reader, struct bucket_commit *commit,
                           struct dsdn_error *error)
{
    return bucket_commit_open(tail, root, NULL, reader, commit, error);
}

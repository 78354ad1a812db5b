#include "adapters/avail/responses.h"

#include "adapters/celestia/json.h"

#include <sodium.h>
#include <stdlib.h>

#define COUNT(array) (sizeof(array) / sizeof *(array))

enum { BABE_PREFIX_LEN = 13, PRE_RUNTIME_LOG = 6, EXTENSION_V3 = 2 };

static int wrong(const char *member, struct dsdn_error *error)
{
    return dsdn_fail(error, DSDN_E_MALFORMED, "\"%s\" is missing or invalid", member);
}

static int members_of(struct dsdn_view body, const char *const *names, size_t cnt, struct dsdn_view *values,
                      struct dsdn_error *error)
{
    struct dsdn_view root;
    int rc = dsdn_span_check(body.bytes, body.len, &root, error);
    return rc ? rc : dsdn_span_members(root, "the response", names, cnt, values, error);
}

/* Empty if it is missing, or if `object` is none. */
static struct dsdn_view member(struct dsdn_view object, const char *name)
{
    struct dsdn_view value = {NULL, 0};
    return dsdn_span_members(object, name, &name, 1, &value, NULL) ? (struct dsdn_view){NULL, 0} : value;
}

static bool is_text(struct dsdn_view value, const char *text)
{
    struct dsdn_view plain;
    return dsdn_span_plain(value, &plain) && plain.len == strlen(text) && memcmp(plain.bytes, text, plain.len) == 0;
}

/* ---- the light client ---- */

int avail_read_status(struct dsdn_view body, struct avail_status *status, struct dsdn_error *error)
{
    static const char *const names[] = {"app_id", "blocks", "network"};
    struct dsdn_view v[COUNT(names)];
    *status = (struct avail_status){.app_id = 0};
    int rc = members_of(body, names, COUNT(names), v, error);
    if (rc) return rc;
    if (!dsdn_span_none(v[0]) && !dsdn_span_u64(v[0], UINT32_MAX, &status->app_id)) return wrong("app_id", error);
    if (!dsdn_span_u64(member(member(v[1], "available"), "last"), UINT32_MAX, &status->sampled)) status->sampled = 0;
    if (!dsdn_span_plain(v[2], &status->network)) status->network.len = 0;
    return dsdn_span_u64(member(v[1], "latest"), UINT32_MAX, &status->latest) ? DSDN_OK : wrong("latest", error);
}

int avail_read_block(struct dsdn_view body, enum avail_block_state *state, struct dsdn_error *error)
{
    static const char *const name = "status";
    struct dsdn_view status;
    int rc = members_of(body, &name, 1, &status, error);
    if (rc) return rc;
    bool done = is_text(status, "finished") || is_text(status, "incomplete"); /* the latter: the block has no data */
    *state = done ? AVAIL_BLOCK_DONE : is_text(status, "unavailable") ? AVAIL_BLOCK_UNAVAILABLE : AVAIL_BLOCK_PENDING;
    return dsdn_span_kind(status) == '"' ? DSDN_OK : wrong(name, error);
}

/* What follows "0x" in a string. */
static bool read_digits(struct dsdn_view value, struct dsdn_view *digits)
{
    struct dsdn_view text;
    if (!dsdn_span_plain(value, &text) || text.len < 2 || memcmp(text.bytes, "0x", 2) != 0) return false;
    *digits = (struct dsdn_view){text.bytes + 2, text.len - 2};
    return true;
}

static bool read_hash(struct dsdn_view value, uint8_t hash[32])
{
    struct dsdn_view digits;
    return read_digits(value, &digits) && digits.len == 64 && dsdn_hex_decode((const char *)digits.bytes, 32, hash);
}

/* The first len numbers of an array of bytes. */
static bool read_bytes(struct dsdn_view array, uint8_t *out, size_t len)
{
    struct dsdn_span_walk walk;
    struct dsdn_view name, value;
    uint64_t byte;
    if (dsdn_span_kind(array) != '[') return false;
    dsdn_span_walk_start(&walk, array);
    for (size_t i = 0; i < len; i++) {
        if (!dsdn_span_walk_next(&walk, &name, &value) || !dsdn_span_u64(value, UINT8_MAX, &byte)) return false;
        out[i] = (uint8_t)byte;
    }
    return true;
}

/* BABE's bytes begin with a kind (u8, 1 to 3), an authority (u32) and the slot (u64). */
static uint64_t babe_slot(const uint8_t bytes[BABE_PREFIX_LEN])
{
    return bytes[0] >= 1 && bytes[0] <= 3 ? dsdn_load64(bytes + 5) : 0;
}

/* {"PreRuntime":[ENGINE,BYTES]}.  0: another kind of log. */
static uint64_t slot_of_object(struct dsdn_view log)
{
    struct dsdn_span_walk walk;
    struct dsdn_view name, engine, payload;
    uint8_t id[4], bytes[BABE_PREFIX_LEN];
    dsdn_span_walk_start(&walk, member(log, "PreRuntime"));
    bool babe = dsdn_span_walk_next(&walk, &name, &engine) && dsdn_span_walk_next(&walk, &name, &payload) &&
                read_bytes(engine, id, sizeof id) && memcmp(id, "BABE", 4) == 0 && read_bytes(payload, bytes, sizeof bytes);
    return babe ? babe_slot(bytes) : 0;
}

static int read_time(struct dsdn_view logs, uint64_t (*slot_of)(struct dsdn_view), uint64_t *time_ms, struct dsdn_error *error)
{
    struct dsdn_span_walk walk;
    struct dsdn_view name, log;
    uint64_t slot = 0;
    dsdn_span_walk_start(&walk, logs);
    while (!slot && dsdn_span_walk_next(&walk, &name, &log)) slot = slot_of(log);
    *time_ms = slot * AVAIL_SLOT_MS;
    if (slot && slot <= INT64_MAX / AVAIL_SLOT_MS) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_MALFORMED, "the digest has no BABE slot, so the time of the block is unknown");
}

/* The API reference calls the member "app_id"; the library that the light client writes it with calls it "appId". */
static bool read_lookup(struct dsdn_view index, uint64_t app_id, bool *listed)
{
    struct dsdn_span_walk walk;
    struct dsdn_view name, item;
    uint64_t id;
    dsdn_span_walk_start(&walk, index);
    while (dsdn_span_walk_next(&walk, &name, &item)) {
        if (!dsdn_span_u64(member(item, "appId"), UINT32_MAX, &id) && !dsdn_span_u64(member(item, "app_id"), UINT32_MAX, &id))
            return false;
        if (id == app_id) *listed = true;
    }
    return dsdn_span_kind(index) == '[';
}

int avail_read_header(struct dsdn_view body, uint64_t app_id, struct avail_header *header, struct dsdn_error *error)
{
    static const char *const names[] = {"number", "hash", "parent_hash", "digest", "extension"};
    struct dsdn_view v[COUNT(names)];
    *header = (struct avail_header){.number = 0};
    int rc = members_of(body, names, COUNT(names), v, error);
    if (rc) return rc;
    if (!dsdn_span_u64(v[0], UINT32_MAX, &header->number)) return wrong("number", error);
    if (!read_hash(v[1], header->hash)) return wrong("hash", error);
    if (!read_hash(v[2], header->parent)) return wrong("parent_hash", error);
    if (!read_lookup(member(member(v[4], "app_lookup"), "index"), app_id, &header->has_data)) return wrong("app_lookup", error);
    return read_time(member(v[3], "logs"), slot_of_object, &header->time_ms, error);
}

int avail_read_data(struct dsdn_view body, struct dsdn_buffer *list, struct dsdn_error *error)
{
    static const char *const name = "data_transactions", *const field = "data";
    struct dsdn_span_walk walk;
    struct dsdn_view transactions, key, transaction, data;
    list->len = 0;
    int rc = members_of(body, &name, 1, &transactions, error);
    if (rc) return rc;
    if (dsdn_span_kind(transactions) != '[') return wrong(name, error);
    rc = dsdn_buffer_reserve(list, 2 * transactions.len, error); /* the shortest transaction, "{}", takes four bytes */
    dsdn_span_walk_start(&walk, transactions);
    while (!rc && dsdn_span_walk_next(&walk, &key, &transaction)) {
        size_t len = 0;
        rc = dsdn_span_members(transaction, "a transaction", &field, 1, &data, error);
        if (rc) return rc;
        if (!dsdn_span_none(data) && !dsdn_span_base64_any(data, list->bytes + list->len + 4, data.len, &len))
            return wrong(field, error);
        dsdn_store32(list->bytes + list->len, (uint32_t)len);
        list->len += 4 + len;
    }
    return rc;
}

int avail_read_submitted(struct dsdn_view body, uint64_t *block, struct dsdn_error *error)
{
    static const char *const name = "block_number";
    struct dsdn_view number;
    int rc = members_of(body, &name, 1, &number, error);
    if (rc) return rc;
    return dsdn_span_u64(number, UINT32_MAX, block) && *block ? DSDN_OK : wrong(name, error);
}

/* ---- the full node ---- */

static int read_result(struct dsdn_view body, struct dsdn_view *result, struct dsdn_error *error)
{
    static const char *const names[] = {"result", "error"};
    struct dsdn_view v[COUNT(names)];
    char message[100];
    int rc = members_of(body, names, COUNT(names), v, error);
    if (rc) return rc;
    *result = v[0];
    if (!dsdn_span_none(v[0])) return DSDN_OK;
    dsdn_span_text(member(v[1], "message"), message, sizeof message);
    return dsdn_fail(error, DSDN_E_AGAIN, "%s", *message ? message : "it does not have the block");
}

int avail_read_rpc_hash(struct dsdn_view body, uint8_t hash[32], struct dsdn_error *error)
{
    struct dsdn_view result;
    int rc = read_result(body, &result, error);
    if (rc) return rc;
    return read_hash(result, hash) ? DSDN_OK : wrong("result", error);
}

static bool read_hex_u32(struct dsdn_view value, uint64_t *number)
{
    struct dsdn_view digits;
    char text[9] = "";
    if (!read_digits(value, &digits) || !digits.len || digits.len >= sizeof text) return false;
    memcpy(text, digits.bytes, digits.len);
    *number = strtoull(text, NULL, 16);
    return strspn(text, "0123456789abcdefABCDEF") == digits.len;
}

/* Hex of the log's type (u8), the engine (4 bytes), a compact length of one or two bytes, and the engine's bytes. */
static uint64_t slot_of_hex(struct dsdn_view log)
{
    enum { AT_ENGINE = 1, AT_LENGTH = 5 };
    struct dsdn_view digits;
    uint8_t bytes[AT_LENGTH + 2 + BABE_PREFIX_LEN] = {0};
    if (!read_digits(log, &digits)) return 0;
    size_t len = digits.len / 2 < sizeof bytes ? digits.len / 2 : sizeof bytes;
    if (!dsdn_hex_decode((const char *)digits.bytes, len, bytes)) return 0;
    size_t at = AT_LENGTH + 1u + (bytes[AT_LENGTH] & 3u);
    bool babe = bytes[0] == PRE_RUNTIME_LOG && memcmp(bytes + AT_ENGINE, "BABE", 4) == 0 && at + BABE_PREFIX_LEN <= len;
    return babe ? babe_slot(bytes + at) : 0;
}

/* A block's hash is the BLAKE2b-256 of its header in Substrate's SCALE encoding.  Each hash_ function adds the encoding of
 * one value, or returns false if it has another form. */
typedef crypto_generichash_blake2b_state hasher;

/* The two low bits of a compact integer give its length. */
static void add_compact(hasher *h, uint64_t number)
{
    static const uint8_t lengths[] = {1, 2, 4, 5};
    uint8_t bytes[8];
    unsigned mode = number < 1u << 6 ? 0 : number < 1u << 14 ? 1 : number < 1u << 30 ? 2 : 3;
    dsdn_store64(bytes, number << (mode == 3 ? 8 : 2) | mode);
    crypto_generichash_blake2b_update(h, bytes, lengths[mode]);
}

static void add_byte(hasher *h, uint8_t byte)
{
    crypto_generichash_blake2b_update(h, &byte, 1);
}

static bool hash_number(hasher *h, struct dsdn_view value)
{
    uint64_t number;
    if (!dsdn_span_u64(value, UINT32_MAX, &number)) return false;
    add_compact(h, number);
    return true;
}

static bool hash_byte(hasher *h, struct dsdn_view value)
{
    uint64_t byte;
    if (!dsdn_span_u64(value, UINT8_MAX, &byte)) return false;
    add_byte(h, (uint8_t)byte);
    return true;
}

static bool hash_hex(hasher *h, struct dsdn_view value)
{
    struct dsdn_view digits;
    uint8_t byte;
    if (!read_digits(value, &digits) || digits.len % 2) return false;
    for (size_t at = 0; at < digits.len; at += 2) {
        if (!dsdn_hex_decode((const char *)digits.bytes + at, 1, &byte)) return false;
        add_byte(h, byte);
    }
    return true;
}

static bool hash_root(hasher *h, struct dsdn_view value)
{
    uint8_t root[32];
    return read_hash(value, root) && hash_hex(h, value);
}

static bool hash_array(hasher *h, struct dsdn_view array, bool (*hash_item)(hasher *, struct dsdn_view))
{
    struct dsdn_span_walk walk;
    struct dsdn_view name, item;
    if (dsdn_span_kind(array) != '[') return false;
    add_compact(h, dsdn_span_count(array, INT32_MAX));
    dsdn_span_walk_start(&walk, array);
    while (dsdn_span_walk_next(&walk, &name, &item))
        if (!hash_item(h, item)) return false;
    return true;
}

static bool hash_lookup_item(hasher *h, struct dsdn_view item)
{
    return hash_number(h, member(item, "appId")) && hash_number(h, member(item, "start"));
}

static bool hash_extension(hasher *h, struct dsdn_view v3)
{
    struct dsdn_view lookup = member(v3, "appLookup"), kate = member(v3, "commitment");
    add_byte(h, EXTENSION_V3);
    return hash_number(h, member(lookup, "size")) && hash_array(h, member(lookup, "index"), hash_lookup_item) &&
           hash_number(h, member(kate, "rows")) && hash_number(h, member(kate, "cols")) &&
           hash_array(h, member(kate, "commitment"), hash_byte) && hash_root(h, member(kate, "dataRoot"));
}

int avail_read_rpc_header(struct dsdn_view body, uint64_t app_id, struct avail_header *header, struct dsdn_error *error)
{
    struct dsdn_view result;
    hasher h;
    *header = (struct avail_header){.number = 0};
    int rc = read_result(body, &result, error);
    if (rc) return rc;
    struct dsdn_view logs = member(member(result, "digest"), "logs"), v3 = member(member(result, "extension"), "V3");
    if (!read_hash(member(result, "parentHash"), header->parent)) return wrong("parentHash", error);
    if (!read_hex_u32(member(result, "number"), &header->number)) return wrong("number", error);
    crypto_generichash_blake2b_init(&h, NULL, 0, sizeof header->hash);
    crypto_generichash_blake2b_update(&h, header->parent, sizeof header->parent);
    add_compact(&h, header->number);
    if (!hash_root(&h, member(result, "stateRoot"))) return wrong("stateRoot", error);
    if (!hash_root(&h, member(result, "extrinsicsRoot"))) return wrong("extrinsicsRoot", error);
    if (!hash_array(&h, logs, hash_hex)) return wrong("digest", error);
    if (!hash_extension(&h, v3) || !read_lookup(member(member(v3, "appLookup"), "index"), app_id, &header->has_data))
        return wrong("extension.V3", error);
    crypto_generichash_blake2b_final(&h, header->hash, sizeof header->hash);
    return read_time(logs, slot_of_hex, &header->time_ms, error);
}

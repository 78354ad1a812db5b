#include "adapters/avail/responses.h"

#include "adapters/celestia/json.h"

#define COUNT(array) (sizeof(array) / sizeof *(array))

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

int avail_read_status(struct dsdn_view body, struct avail_status *status, struct dsdn_error *error)
{
    static const char *const names[] = {"app_id", "blocks"};
    struct dsdn_view v[COUNT(names)];
    *status = (struct avail_status){0, 0};
    int rc = members_of(body, names, COUNT(names), v, error);
    if (rc) return rc;
    if (!dsdn_span_none(v[0]) && !dsdn_span_u64(v[0], UINT32_MAX, &status->app_id)) return wrong("app_id", error);
    return dsdn_span_u64(member(v[1], "latest"), UINT32_MAX, &status->latest) ? DSDN_OK : wrong("latest", error);
}

int avail_read_block(struct dsdn_view body, bool *unavailable, struct dsdn_error *error)
{
    static const char *const name = "status";
    struct dsdn_view status;
    int rc = members_of(body, &name, 1, &status, error);
    if (rc) return rc;
    *unavailable = is_text(status, "unavailable");
    return dsdn_span_kind(status) == '"' ? DSDN_OK : wrong(name, error);
}

static bool read_hash(struct dsdn_view value, uint8_t hash[32])
{
    struct dsdn_view text;
    return dsdn_span_plain(value, &text) && text.len == 66 && memcmp(text.bytes, "0x", 2) == 0 &&
           dsdn_hex_decode((const char *)text.bytes + 2, 32, hash);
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

/* {"PreRuntime":[ENGINE,BYTES]}.  BABE's bytes begin with a kind (u8, 1 to 3), an authority (u32) and the slot (u64).
 * 0: another kind of log. */
static uint64_t slot_of(struct dsdn_view log)
{
    struct dsdn_span_walk walk;
    struct dsdn_view name, engine, payload;
    uint8_t id[4], bytes[13];
    dsdn_span_walk_start(&walk, member(log, "PreRuntime"));
    bool babe = dsdn_span_walk_next(&walk, &name, &engine) && dsdn_span_walk_next(&walk, &name, &payload) &&
                read_bytes(engine, id, sizeof id) && memcmp(id, "BABE", 4) == 0 && read_bytes(payload, bytes, sizeof bytes);
    return babe && bytes[0] >= 1 && bytes[0] <= 3 ? dsdn_load64(bytes + 5) : 0;
}

static bool read_time(struct dsdn_view logs, uint64_t *time_ms)
{
    struct dsdn_span_walk walk;
    struct dsdn_view name, log;
    uint64_t slot = 0;
    dsdn_span_walk_start(&walk, logs);
    while (!slot && dsdn_span_walk_next(&walk, &name, &log)) slot = slot_of(log);
    *time_ms = slot * AVAIL_SLOT_MS;
    return slot && slot <= INT64_MAX / AVAIL_SLOT_MS;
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
    if (read_time(member(v[3], "logs"), &header->time_ms)) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_MALFORMED, "the digest has no BABE slot, so the time of the block is unknown");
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

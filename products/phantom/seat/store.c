/* store.c: vertices in the host's key-value store.  A HEADER value is the ordinal (u64), the length of the header (u16), the
 * header, and the struct phantom_step. */
#include "products/phantom/seat/internal.h"

enum { AT_HEADER_LEN = 8, AT_HEADER = 10, AT_EVENT_CNT = AT_HEADER + 112 };

static void make_key(uint8_t key[PHANTOM_STORE_KEY_LEN], uint64_t epoch, enum phantom_store_kind kind, const uint8_t name[32])
{
    dsdn_store64_be(key, epoch);
    key[PHANTOM_STORE_AT_KIND] = (uint8_t)kind;
    memcpy(key + PHANTOM_STORE_AT_KIND + 1, name, 32);
}

static bool get(struct phantom_seat *seat, uint64_t epoch, enum phantom_store_kind kind, const uint8_t name[32], struct dsdn_view *value)
{
    if (seat_stopped(seat)) return false;
    uint8_t key[PHANTOM_STORE_KEY_LEN];
    make_key(key, epoch, kind, name);
    int rc = seat->host.get(seat->host.self, key, value, &seat->failure);
    if (rc == DSDN_E_NOT_FOUND) seat->failure.code = DSDN_OK;
    else phantom_seat_stop(seat, rc);
    return rc == DSDN_OK;
}

static void put(struct phantom_seat *seat, enum phantom_store_kind kind, const uint8_t name[32], const uint8_t *value, size_t len)
{
    if (seat_stopped(seat)) return;
    uint8_t key[PHANTOM_STORE_KEY_LEN];
    make_key(key, seat->epoch.id, kind, name);
    seat->unsynced = true;
    phantom_seat_stop(seat, seat->host.put(seat->host.self, key, value, len, &seat->failure));
}

void phantom_store_damaged(struct phantom_seat *seat, const uint8_t id[32], const char *problem)
{
    if (seat_stopped(seat)) return;
    char hex[65];
    dsdn_hex_encode(id, 32, hex);
    dsdn_fail(&seat->failure, DSDN_E_CHECKSUM, "the vertex store is damaged at vertex %s: %s", hex, problem);
}

static bool get_header(struct phantom_seat *seat, uint64_t epoch, const uint8_t id[32], struct dsdn_view *value)
{
    if (!get(seat, epoch, PHANTOM_STORE_HEADER, id, value)) return false;
    size_t header_len = value->len < AT_HEADER ? 0 : dsdn_load16(value->bytes + AT_HEADER_LEN);
    if (header_len >= PHANTOM_VERTEX_FIXED_LEN && value->len >= AT_HEADER + header_len + sizeof(struct phantom_step)) return true;
    phantom_store_damaged(seat, id, "its record is too short");
    return false;
}

static bool get_payload(struct phantom_seat *seat, uint64_t epoch, const uint8_t id[32], struct dsdn_view header_value,
                        struct dsdn_view *payload)
{
    *payload = (struct dsdn_view){0};
    if (!dsdn_load16(header_value.bytes + AT_EVENT_CNT) || get(seat, epoch, PHANTOM_STORE_PAYLOAD, id, payload)) return true;
    phantom_store_damaged(seat, id, "its payload is missing");
    return false;
}

bool phantom_store_has(struct phantom_seat *seat, const uint8_t id[32])
{
    for (uint32_t i = 0; i < seat->epoch.members.cnt; i++)
        if (seat->epoch.tips[i].step.len && dsdn_equal32(seat->epoch.tips[i].vertex.id, id)) return true;
    struct dsdn_view value;
    return get(seat, seat->epoch.id, PHANTOM_STORE_HEADER, id, &value);
}

bool phantom_store_record(struct phantom_seat *seat, const uint8_t id[32], struct record *record)
{
    struct dsdn_view value;
    record->step.len = 0;
    if (!get_header(seat, seat->epoch.id, id, &value)) return false;
    size_t header_len = dsdn_load16(value.bytes + AT_HEADER_LEN), step_at = AT_HEADER + header_len;
    record->ordinal = dsdn_load64(value.bytes);
    if (!phantom_buffer_add(seat, &record->step, value.bytes + step_at, value.len - step_at)) return false;
    if (phantom_vertex_decode(value.bytes + AT_HEADER, header_len, &record->vertex, NULL) || !dsdn_equal32(record->vertex.id, id) ||
        record->step.len != phantom_step_size(record_step(record)->lane_cnt))
        phantom_store_damaged(seat, id, "its record does not match its id");
    return !seat_stopped(seat);
}

bool phantom_store_id_at(struct phantom_seat *seat, uint64_t epoch, uint64_t ordinal, uint8_t id[32])
{
    uint8_t name[32] = {0};
    struct dsdn_view value;
    dsdn_store64_be(name, ordinal);
    if (!get(seat, epoch, PHANTOM_STORE_ORDER, name, &value)) return false;
    if (value.len == 32) memcpy(id, value.bytes, 32);
    else dsdn_fail(&seat->failure, DSDN_E_CHECKSUM, "the vertex store is damaged at position %llu of epoch %llu",
                   (unsigned long long)ordinal, (unsigned long long)epoch);
    return !seat_stopped(seat);
}

bool phantom_store_vertex(struct phantom_seat *seat, uint64_t epoch, const uint8_t id[32], struct buffer *out)
{
    struct dsdn_view value, payload;
    return get_header(seat, epoch, id, &value) &&
           phantom_buffer_add(seat, out, value.bytes + AT_HEADER, dsdn_load16(value.bytes + AT_HEADER_LEN)) &&
           get_payload(seat, epoch, id, value, &payload) && phantom_buffer_add(seat, out, payload.bytes, payload.len);
}

bool phantom_store_payload(struct phantom_seat *seat, const uint8_t id[32], struct dsdn_view *payload)
{
    struct dsdn_view value;
    if (get_header(seat, seat->epoch.id, id, &value)) return get_payload(seat, seat->epoch.id, id, value, payload);
    phantom_store_damaged(seat, id, "it is missing");
    return false;
}

/* The header is put last, because its presence means that the vertex is inserted. */
void phantom_store_add(struct phantom_seat *seat, const struct phantom_vertex *v, struct dsdn_view payload,
                       const struct phantom_step *step)
{
    uint8_t head[AT_HEADER + PHANTOM_VERTEX_HEADER_MAX], name[32] = {0};
    size_t header_len = phantom_vertex_encode(v, head + AT_HEADER);
    dsdn_store64(head, seat->epoch.inserted);
    dsdn_store16(head + AT_HEADER_LEN, (uint16_t)header_len);
    dsdn_store64_be(name, seat->epoch.inserted);
    seat->stored.len = 0;
    phantom_buffer_add(seat, &seat->stored, head, AT_HEADER + header_len);
    phantom_buffer_add(seat, &seat->stored, step, phantom_step_size(step->lane_cnt));
    if (payload.len) put(seat, PHANTOM_STORE_PAYLOAD, v->id, payload.bytes, payload.len);
    put(seat, PHANTOM_STORE_ORDER, name, v->id, 32);
    put(seat, PHANTOM_STORE_HEADER, v->id, seat->stored.bytes, seat->stored.len);
}

static const uint8_t asked_name[32];

void phantom_store_ask(struct phantom_seat *seat, const struct phantom_vertex *v, struct dsdn_view payload)
{
    uint8_t header[PHANTOM_VERTEX_HEADER_MAX];
    seat->stored.len = 0;
    phantom_buffer_add(seat, &seat->stored, header, phantom_vertex_encode(v, header));
    phantom_buffer_add(seat, &seat->stored, payload.bytes, payload.len);
    put(seat, PHANTOM_STORE_ASKED, asked_name, seat->stored.bytes, seat->stored.len);
    phantom_store_sync(seat);
}

bool phantom_store_asked(struct phantom_seat *seat, uint64_t number, struct phantom_vertex *v, struct buffer *payload)
{
    struct dsdn_view value;
    if (!get(seat, seat->epoch.id, PHANTOM_STORE_ASKED, asked_name, &value)) return false;
    if (phantom_vertex_decode(value.bytes, value.len, v, &seat->failure) || v->number != number) return false;
    size_t header_len = phantom_vertex_header_len(v);
    return phantom_buffer_add(seat, payload, value.bytes + header_len, value.len - header_len) != NULL;
}

void phantom_store_sync(struct phantom_seat *seat)
{
    if (!seat->unsynced || seat_stopped(seat)) return;
    seat->unsynced = false;
    phantom_seat_stop(seat, seat->host.sync(seat->host.self, &seat->failure));
}

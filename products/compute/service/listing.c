#include "products/compute/service/listing.h"

#include "log/json_value.h"

static void write_renewal(const struct service_listing *listing, struct dsdn_text *t)
{
    dsdn_text_member_hex(t, "order", listing->order, 32);
    dsdn_text_member_decimal(t, "key_number", listing->key_number);
    dsdn_text_member_hex(t, "key_holders", (const uint8_t *)listing->holders, (size_t)listing->holder_cnt * 32);
}

void service_listing_write(const struct service_listing *listing, struct dsdn_text *t)
{
    dsdn_text_key(t, "service");
    dsdn_text_open(t, '{');
    dsdn_text_member_hex(t, "id", listing->id, 32);
    dsdn_text_key(t, "places");
    dsdn_text_open(t, '[');
    for (uint32_t i = 0; i < listing->place_cnt; i++) {
        dsdn_text_open(t, '{');
        dsdn_text_member_hex(t, "node", listing->places[i].node, 32);
        dsdn_text_member_hex(t, "contract", listing->places[i].contract, 32);
        dsdn_text_close(t, '}');
    }
    dsdn_text_close(t, ']');
    if (!dsdn_zero32(listing->order)) write_renewal(listing, t);
    dsdn_text_close(t, '}');
}

static bool read_renewal(const json_t *service, struct service_listing *listing)
{
    const json_t *order = json_object_get(service, "order"), *holders = json_object_get(service, "key_holders");
    size_t cnt = json_string_length(holders) / 64;
    uint64_t number = 0;
    if (!order) return true;
    if (cnt > SERVICE_HOLDERS_MAX || !dsdn_json_hex(holders, (uint8_t *)listing->holders, cnt * 32) ||
        !dsdn_json_decimal(json_object_get(service, "key_number"), false, &number) || number > UINT32_MAX)
        return false;
    listing->holder_cnt = (uint32_t)cnt;
    listing->key_number = (uint32_t)number;
    return dsdn_json_hex(order, listing->order, 32);
}

static bool read_members(const json_t *service, struct service_listing *listing)
{
    const json_t *places = json_object_get(service, "places");
    if (!json_is_array(places) || json_array_size(places) > SERVICE_NODES_MAX) return false;
    for (size_t i = 0; i < json_array_size(places); i++) {
        const json_t *place = json_array_get(places, i);
        if (!dsdn_json_hex(json_object_get(place, "node"), listing->places[i].node, 32) ||
            !dsdn_json_hex(json_object_get(place, "contract"), listing->places[i].contract, 32))
            return false;
    }
    listing->place_cnt = (uint32_t)json_array_size(places);
    return dsdn_json_hex(json_object_get(service, "id"), listing->id, 32) && read_renewal(service, listing);
}

int service_listing_read(const uint8_t *text, size_t len, struct service_listing *listing,
                         struct dsdn_error *error)
{
    struct dsdn_json_document document;
    *listing = (struct service_listing){.place_cnt = 0};
    int rc = dsdn_json_load(&document, text, len, error);
    if (rc) return rc;
    const json_t *service = json_object_get(document.root, "service");
    if (!service)
        rc = dsdn_fail(error, DSDN_E_NOT_FOUND, "the deployment is not a service");
    else if (!read_members(service, listing))
        rc = dsdn_fail(error, DSDN_E_MALFORMED, "the deployment's record has an invalid list of nodes");
    dsdn_json_unload(&document);
    return rc;
}

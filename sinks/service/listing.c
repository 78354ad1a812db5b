#include "sinks/service/listing.h"

#include "log/json_value.h"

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
    dsdn_text_close(t, '}');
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
    return dsdn_json_hex(json_object_get(service, "id"), listing->id, 32);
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

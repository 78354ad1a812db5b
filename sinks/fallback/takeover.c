#include "sinks/fallback/takeover.h"

#include "roles/events.h"
#include "statemachine/system.h"

int dsdn_takeover_make(struct dsdn_follow *follow, const uint8_t genesis[32], const uint8_t authority[32],
                       struct dsdn_batch_builder *builder, struct dsdn_view *batch, struct dsdn_error *error)
{
    const struct dsdn_event_desc *desc = &dsdn_event_table.events[dsdn_EVENT_authority_replaced];
    struct dsdn_ev_authority_replaced replaced = {.publisher = authority};
    const struct dsdn_sys_row_head *head = dsdn_head(dsdn_engine_state(dsdn_follow_engine(follow)));
    uint8_t payload[256];
    uint32_t len;
    struct dsdn_header h = {.sequence = head->sequence,
                            .committee_epoch = head->authority_epoch,
                            .origin = {.height = head->origin_height, .time_ms = head->origin_time},
                            .cursor = {head->cursor_height, head->cursor_index},
                            .time_ms = head->time_ms};
    memcpy(h.origin.hash, head->origin_hash, 32);
    if (!head->sequence && !dsdn_follow_origin(follow, head->origin_height + 1, &h.origin)) /* a genesis has no time of a header */
        return dsdn_fail(error, DSDN_E_AGAIN, "the DA layer has not been read yet");
    if (h.time_ms < h.origin.time_ms) h.time_ms = h.origin.time_ms;
    memcpy(h.genesis, genesis, 32);
    memcpy(h.prev, head->batch_hash, 32);
    dsdn_batch_builder_reset(builder);
    int rc = dsdn_event_encode(desc, desc->version, &replaced, payload, sizeof payload, &len, error);
    if (!rc) rc = dsdn_batch_builder_begin(builder, DSDN_BUNDLE_AUTHORITY, NULL, 0, 0, error);
    if (!rc) rc = dsdn_batch_builder_event(builder, desc->type, desc->version, payload, len, error);
    if (!rc) rc = dsdn_batch_builder_end(builder, genesis, NULL, error);
    return rc ? rc : dsdn_batch_builder_finish(builder, &h, NULL, batch, error);
}

/* protocol.c: which protocol a network runs, and its upgrade. */
#include "tests/simulator/platform/network.h"

#include "roles/dsdn.h"

uint32_t newest_version(void)
{
    return (uint32_t)(dsdn_catalogue.version >> 32);
}

uint64_t protocol_of(uint32_t version)
{
    return !version || version == newest_version() ? dsdn_catalogue.version : DSDN_PROTOCOL(version, 0, 0);
}

/* It leaves room for the transactions that the coordinator has under way. */
static uint64_t unused_nonce(const struct dsdn_state *s, const struct dsdn_sign_key *key)
{
    enum { GAP = 30 };
    uint32_t row = dsdn_sys_nonce_find(s, key->public_key);
    return (row == DSDN_NO_ROW ? 0 : dsdn_sys_nonce_at(s, row)->highest) + GAP;
}

void network_schedule_upgrade(const struct dsdn_state *s, uint64_t protocol, uint64_t height)
{
    static const uint8_t migration[32];
    const struct dsdn_ev_upgrade_scheduled e = {.major = (uint16_t)(protocol >> 32),
                                                .minor = (uint16_t)(protocol >> 16),
                                                .patch = (uint16_t)protocol,
                                                .height = height,
                                                .migration = migration};
    network_force_event(s, dsdn_EVENT_upgrade_scheduled, &e);
}

void network_upgrade(void)
{
    network_schedule_upgrade(daemon_state(network.coordinator), protocol_of(0), celestia.height + 10);
    SIM_AWAIT(dsdn_head(daemon_state(network.coordinator))->version == protocol_of(0), 10 * MINUTE);
}

void network_force_event(const struct dsdn_state *s, uint32_t event, const void *fields)
{
    const struct dsdn_event_desc *desc = &dsdn_event_table.events[event];
    const struct dsdn_sign_key *key = &network.coordinator->key;
    struct dsdn_batch_builder *builder = dsdn_batch_builder_new();
    struct dsdn_header header = {.sequence = 0};
    struct dsdn_buffer blob = {NULL, 0, 0};
    struct dsdn_view batch;
    uint8_t payload[128];
    uint32_t len;
    int rc = dsdn_event_encode(desc, 1, fields, payload, sizeof payload, &len, NULL);
    if (!rc)
        rc = dsdn_batch_builder_begin(builder, DSDN_BUNDLE_DIRECT, key->public_key, unused_nonce(s, key), 0,
                                      NULL);
    if (!rc) rc = dsdn_batch_builder_event(builder, desc->type, 1, payload, len, NULL);
    if (!rc) rc = dsdn_batch_builder_end(builder, network.genesis, key, NULL);
    if (!rc) rc = dsdn_batch_builder_finish(builder, &header, NULL, &batch, NULL);
    if (!rc) rc = dsdn_buffer_add(&blob, (const uint8_t *)"DSDD", 4, NULL);
    if (!rc) rc = dsdn_buffer_add(&blob, network.genesis, 32, NULL);
    if (!rc)
        rc = dsdn_buffer_add(&blob, batch.bytes + DSDN_BATCH_FIXED_LEN, batch.len - DSDN_BATCH_FIXED_LEN,
                             NULL);
    SIM_CHECK(!rc, "cannot make the transaction");
    celestia_post(network.ns, (struct dsdn_view){blob.bytes, blob.len});
    dsdn_buffer_free(&blob);
    dsdn_batch_builder_free(builder);
}

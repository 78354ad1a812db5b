/* ledger_rig.h: runs a ledger's module in an engine.  For tests and the fuzzer. */
#ifndef DSDN_TESTS_LEDGER_RIG_H
#define DSDN_TESTS_LEDGER_RIG_H

#include "tests/support/engine_util.h"

#include "products/ledger/module/ledger_module.h"
#include "statemachine/rules.h"
#include "statemachine/undo.h"

/* Appends a data section that puts the length of `data`, and then its bytes, at address 8192.  Valid until
 * the next call. */
static inline struct dsdn_view with_data(struct dsdn_view code, struct dsdn_view data)
{
    static const uint8_t one_segment[] = {1, 0, 0x41, 0x80, 0xC0, 0x00, 0x0B};
    static uint8_t bytes[1 << 20];
    const uint32_t len = 4 + (uint32_t)data.len;
    assert_true(code.len + data.len + 32 < sizeof bytes);
    uint8_t *at = mempcpy(bytes, code.bytes, code.len);
    *at++ = 11;
    at = dsdn_varint_put(at, (uint32_t)sizeof one_segment + dsdn_varint_len(len) + len);
    at = dsdn_varint_put(mempcpy(at, one_segment, sizeof one_segment), len);
    dsdn_store32(at, (uint32_t)data.len);
    at = mempcpy(at + 4, data.bytes, data.len);
    return (struct dsdn_view){bytes, (size_t)(at - bytes)};
}

struct ledger {
    struct dsdn_rules rules;
    struct dsdn_catalogue catalogue;
    struct log log;
    uint64_t nonce;
};

/* Starts at rules 1, as a story does.  Returns what the rules say to the genesis; call log_close in any case.
 */
static inline int ledger_open(struct ledger *l, const struct dsdn_catalogue *catalogue, uint64_t hash_seed)
{
    struct dsdn_genesis plain;
    *l = (struct ledger){
        .rules = {.role = DSDN_RULES_TRIAL, .module = {(const uint8_t *)"", 1}},
        .catalogue = *catalogue,
        .log = {.catalogue = &l->catalogue, .authority = key_of(200), .builder = dsdn_batch_builder_new()}};
    struct log *log = &l->log;
    l->catalogue.rules = &l->rules;
    log_genesis(log, &(struct log_options){.version = 5});
    plain = log->genesis;
    plain.event.version_minor = 1;
    log_must(log, dsdn_genesis_encode(&log->genesis, &plain.event, &log->error));
    dsdn_genesis_free(&plain);
    log_must(log, dsdn_engine_new(&l->catalogue, &(struct dsdn_engine_options){.hash_seed = hash_seed},
                                  &log->engine, &log->error));
    const int rc = dsdn_engine_genesis(log->engine, log->genesis.bytes, log->genesis.len, &log->error);
    if (!rc) log_begin(log);
    return rc;
}

static inline void ledger_add(struct ledger *l, uint16_t type, uint8_t version, const void *payload,
                              uint32_t len)
{
    log_bundle(&l->log, DSDN_BUNDLE_POOL, &l->log.authority, ++l->nonce, l->log.next.time_ms + 1000);
    log_event_raw(&l->log, type, version, payload, len);
    log_end(&l->log);
}

/* Applies two batches, of which the second has the newest rules. */
static inline void ledger_upgrade(struct ledger *l)
{
    const uint16_t rules = DSDN_RULES_NUMBER(l->catalogue.version);
    log_bundle(&l->log, DSDN_BUNDLE_AUTHORITY, NULL, 0, 0);
    log_event_raw(&l->log, DSDN_TYPE_RULES_ADOPTED, 1, &rules, sizeof rules);
    log_end(&l->log);
    log_apply(&l->log);
    log_apply(&l->log);
}

#endif

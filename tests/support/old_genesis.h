/* old_genesis.h: turns a new genesis into one of an earlier protocol version, for the tests of outdated
 * networks. */
#ifndef DSDN_TESTS_SUPPORT_OLD_GENESIS_H
#define DSDN_TESTS_SUPPORT_OLD_GENESIS_H

#include "log/genesis.h"
#include "sinks/output/output.h"

#include <stdlib.h>
#include <string.h>

/* Copies the parameters that `version` knows into `bytes`. */
static inline struct dsdn_list old_genesis_parameters(struct dsdn_list all, uint64_t version, uint8_t *bytes)
{
    struct dsdn_list kept = {.items = bytes};
    const uint8_t *at = all.items;
    for (uint32_t i = 0; i < all.count; i++) {
        const uint32_t len = 1u + *at + 8u; /* the name's length, the name and the value */
        if (dsdn_parameter_rule(at + 1, *at)->since <= version) {
            memcpy(bytes + kept.len, at, len);
            kept.len += len;
            kept.count++;
        }
        at += len;
    }
    return kept;
}

/* Rewrites the genesis file for protocol `major`.0.0, and gives its new hash. */
static inline int old_genesis_rewrite(const char *path, uint16_t major, uint8_t hash[32],
                                      struct dsdn_error *error)
{
    struct dsdn_genesis newest;
    struct dsdn_genesis old;
    struct dsdn_text text;
    int rc = dsdn_genesis_load(&newest, &dsdn_io_system, path, error);
    if (rc) return rc;
    uint8_t *parameters = malloc(newest.len);
    if (!parameters) abort();
    struct dsdn_ev_genesis_declared event = newest.event;
    event.version_major = major;
    event.params = old_genesis_parameters(event.params, DSDN_PROTOCOL(major, 0, 0), parameters);
    rc = dsdn_genesis_encode(&old, &event, error);
    free(parameters);
    dsdn_genesis_free(&newest);
    if (rc) return rc;

    memcpy(hash, old.hash, 32);
    dsdn_text_init(&text, DSDN_GENESIS_MAX, 2);
    rc = dsdn_genesis_write(&old, &text, error);
    if (!rc) dsdn_text_line(&text);
    if (!rc) rc = dsdn_output_write_file(path, text.bytes, text.len, error);
    dsdn_text_free(&text);
    dsdn_genesis_free(&old);
    return rc;
}

#endif

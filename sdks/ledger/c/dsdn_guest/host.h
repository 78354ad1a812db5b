/* host.h: the interface of docs/formats/ledger-module.md in C. */
#ifndef DSDN_GUEST_HOST_H
#define DSDN_GUEST_HOST_H

#ifndef __wasm32__
#error "this include folder is only for building a ledger's rules as WebAssembly"
#endif

#include "log/base.h"

enum dsdn_entry {
    DSDN_ENTRY_SCHEMA,
    DSDN_ENTRY_EVENT,
    DSDN_ENTRY_DEADLINE,
    DSDN_ENTRY_ADMITS,
    DSDN_ENTRY_INVARIANT,
    DSDN_ENTRY_GENESIS_ROOM,
    DSDN_ENTRY_GENESIS,
    DSDN_ENTRY_MIGRATION_ROOM,
    DSDN_ENTRY_MIGRATION
};

enum { DSDN_HOST_TABLES_MAX = 63, DSDN_HOST_POSITION_MAX = 192 };

#define DSDN_HOST(name, ...)                                                                                 \
    __attribute__((import_module("dsdn_ledger"), import_name(#name))) uint32_t dsdn_host_##name(__VA_ARGS__)

DSDN_HOST(context, void *to);
DSDN_HOST(input, void *to);
DSDN_HOST(output, const void *from, size_t len);
DSDN_HOST(abort, const char *text, size_t len);
DSDN_HOST(row_get, uint32_t table, void *row);
DSDN_HOST(row_put, uint32_t table, const void *row);
DSDN_HOST(row_erase, uint32_t table, const void *key);
DSDN_HOST(index_next, uint32_t table, uint32_t index, void *position, uint32_t prefix_len, uint32_t after,
          void *row);
DSDN_HOST(scan_begin, uint32_t table);
DSDN_HOST(scan_row, uint32_t table, uint32_t rank, void *row);
DSDN_HOST(deadline_set, uint32_t clock, uint64_t due, uint32_t kind, const void *subject, uint32_t len);
DSDN_HOST(deadline_clear, uint32_t clock, uint64_t due, uint32_t kind, const void *subject, uint32_t len);
DSDN_HOST(moved, uint32_t from, const void *from_key, uint32_t to, const void *to_key, uint64_t amount);
DSDN_HOST(sha256, const void *from, size_t len, uint8_t *to);
DSDN_HOST(signature_valid, const uint8_t *key, const uint8_t *digest, const uint8_t *signature);
DSDN_HOST(embedded_valid, const char *field, size_t field_len, const uint8_t *key, const uint8_t *signature);

static inline _Noreturn void dsdn_guest_abort(const char *why)
{
    dsdn_host_abort(why, strlen(why));
    __builtin_trap();
}

#endif

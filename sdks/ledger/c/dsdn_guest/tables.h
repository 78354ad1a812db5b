/* tables.h: makes the structs and numbers of a catalogue's tables.  A struct is packed, so that it is the
 * host's form of a row. */
#ifndef DSDN_GUEST_TABLES_H
#define DSDN_GUEST_TABLES_H

#pragma clang diagnostic ignored "-Waddress-of-packed-member" /* WebAssembly needs no alignment */

/* clang-format off */
enum dsdn_column_kind {
    DSDN_COLUMN_u8, DSDN_COLUMN_u16, DSDN_COLUMN_u32, DSDN_COLUMN_u64, DSDN_COLUMN_i64, DSDN_COLUMN_id,
    DSDN_COLUMN_hash, DSDN_COLUMN_addr, DSDN_COLUMN_ns, DSDN_COLUMN_str, DSDN_COLUMN_time, DSDN_COLUMN_height,
    DSDN_COLUMN_bytes = 15
};
#define DSDN_COLUMN_SIZED(kind) (DSDN_COLUMN_##kind == DSDN_COLUMN_str || DSDN_COLUMN_##kind == DSDN_COLUMN_bytes)

#define DSDN_STORE_u8(name, size)      uint8_t name;
#define DSDN_STORE_u16(name, size)     uint16_t name;
#define DSDN_STORE_u32(name, size)     uint32_t name;
#define DSDN_STORE_u64(name, size)     uint64_t name;
#define DSDN_STORE_i64(name, size)     int64_t name;
#define DSDN_STORE_time(name, size)    uint64_t name;
#define DSDN_STORE_height(name, size)  uint64_t name;
#define DSDN_STORE_id(name, size)      uint8_t name[32];
#define DSDN_STORE_hash(name, size)    uint8_t name[32];
#define DSDN_STORE_addr(name, size)    uint8_t name[32];
#define DSDN_STORE_ns(name, size)      uint8_t name[29];
#define DSDN_STORE_str(name, size)     uint8_t name##_len, name[size];
#define DSDN_STORE_bytes(name, size)   uint8_t name##_len, name[size];
#define DSDN_STORE_ref(name, size)     DSDN_NATIVE_ONLY("references; store the row's key")
#define DSDN_STORE_opt_ref(name, size) DSDN_STORE_ref(name, size)

#define TABLE(id, name, role, role_id, doc) struct __attribute__((packed)) DSDN_OWN(_row_, name) {
#define KEY(kind, name, size, doc)                                                                     \
    uint8_t name[size];                                                                                \
    _Static_assert(sizeof(struct { DSDN_STORE_##kind(name, size) }) == (size) + DSDN_COLUMN_SIZED(kind), \
                   "the key " #name " needs the length of its kind");
#define COL(kind, name, size, doc)          DSDN_STORE_##kind(name, size)
#define COL_REFS(table, name, max, doc)     DSDN_STORE_ref(name, max)
#define GROUP(name, owner, column)          DSDN_NATIVE_ONLY("groups; use an INDEX")
#define RING(name, column, points)          DSDN_NATIVE_ONLY("rings")
#define RING_SALT(column)                   DSDN_NATIVE_ONLY("rings")
#define END_TABLE(name)                     };
#include "statemachine/each_table.h"

enum {
#define TABLE(id, name, role, role_id, doc) DSDN_OWN(_TABLE_, name),
#include "statemachine/each_table.h"
    DSDN_GUEST_TABLES,
    DSDN_OWN(_TABLE_, deadline) = dsdn_sys_TABLE_deadline,
#define TABLE(id, name, role, role_id, doc) DSDN_OWN(_KEY_LEN_, name) = 0
#define KEY(kind, name, size, doc)          + (size)
#define END_TABLE(name)                     ,
#include "statemachine/each_table.h"
#define TABLE(id, name, role, role_id, doc) DSDN_OWN(_ROWS_MOST_, name) = 0
#define MOST(rows)                          + (rows)
#define END_TABLE(name)                     ,
#include "statemachine/each_table.h"
};
/* clang-format on */

union dsdn_guest_any_key {
    uint64_t dsdn_word;
#define END_TABLE(name) uint8_t of_##name[DSDN_OWN(_KEY_LEN_, name)];
#include "statemachine/each_table.h"
};

/* A key of any table, padded with zeros. */
enum { DSDN_GUEST_KEY_WORDS = sizeof(union dsdn_guest_any_key) / sizeof(uint64_t) };
struct dsdn_guest_key {
    uint64_t words[DSDN_GUEST_KEY_WORDS];
};

union dsdn_guest_row {
    struct dsdn_guest_key key;
#define END_TABLE(name) struct DSDN_OWN(_row_, name) of_##name;
#include "statemachine/each_table.h"
};

/* Each case copies a constant length, which is several times faster. */
__attribute__((always_inline)) static inline struct dsdn_guest_key dsdn_guest_key_of(uint32_t table,
                                                                                     const void *bytes)
{
    struct dsdn_guest_key key = {0};
#define END_TABLE(name)                                                                                      \
    if (table == DSDN_OWN(_TABLE_, name)) memcpy(&key, bytes, DSDN_OWN(_KEY_LEN_, name));
#include "statemachine/each_table.h"
    return key;
}

#endif

/* pools.h: the slots of slots.h, and the functions that belong to each. */
#ifndef DSDN_SINKS_EXEC_LEDGER_POOLS_H
#define DSDN_SINKS_EXEC_LEDGER_POOLS_H

#include "sinks/exec/ledger/loaded.h"

struct ledger_slot {
    const void *target;
    struct ledger_module *owner; /* of the target */
    const uint8_t *digest;       /* of the target; NULL: it is not shared */
    uint32_t users;
};

extern struct ledger_pools {
    struct ledger_slot events[512], signatures[256], records[64], tables[256], hooks[256], invariants[512];
} ledger_pools;

extern const struct ledger_event_functions {
    const struct dsdn_field *(*fields)(void);
    bool (*decode)(const uint8_t *, const uint8_t *, uint8_t, void *);
    bool (*prepare)(struct dsdn_op *, const struct dsdn_hash_key *, uint32_t *);
} ledger_event_functions[];

extern const struct ledger_record_functions {
    const struct dsdn_field *(*fields)(void);
    const uint8_t *(*decode)(const uint8_t *, const uint8_t *, void *);
} ledger_record_functions[];

extern const struct ledger_table_functions {
    const struct dsdn_column *(*columns)(void);
    uint32_t (*encode)(const struct dsdn_state *, const void *, uint8_t *, const uint32_t *const *);
    const uint8_t *(*restore)(const uint8_t *, const uint8_t *, void *, const uint32_t *, uint32_t);
    uint32_t (*added)(const void *);
} ledger_table_functions[];

extern const struct ledger_hook_functions {
    dsdn_outcome (*admits)(const struct dsdn_state *, const uint8_t *);
    int (*genesis)(struct dsdn_context *, const struct dsdn_ev_genesis_declared *, struct dsdn_error *);
    void (*migration_rows)(const struct dsdn_state *, uint32_t *);
} ledger_hook_functions[];

extern bool (*const ledger_signature_functions[])(const uint8_t *, uint32_t, uint8_t, struct dsdn_embedded *);
extern bool (*const ledger_invariant_functions[])(const struct dsdn_state *,
                                                  const struct dsdn_ev_genesis_declared *, char *, size_t);

/* These need no slot, and are listed by their place in a schema. */
extern void (*const ledger_deadline_functions[LEDGER_DEADLINES_MAX])(struct dsdn_context *, const uint8_t *);
extern void (*const ledger_migration_functions[LEDGER_MIGRATIONS_MAX])(struct dsdn_context *);

#endif

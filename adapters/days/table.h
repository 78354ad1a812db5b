/* table.h: the bytes of a day's table (docs/formats/peers.md, "The store of proofs").  check.c writes it,
 * and store.c reads it.  The heading, each entry and each prefix end with a checksum. */
#ifndef DSDN_ADAPTERS_DAYS_TABLE_H
#define DSDN_ADAPTERS_DAYS_TABLE_H

#include "adapters/p2p/proof_store.h"
#include "log/hash.h"

#define TABLE_NAME "day-" /* and the date */

enum {
    TABLE_FIRST = 0,
    TABLE_LAST = 8,
    TABLE_BYTES = 16,
    TABLE_MODIFIED = 24,
    TABLE_CHECKED = 32,
    TABLE_HASH = 40,
    TABLE_HEADING = 76
};

enum { ENTRY_OFFSET = 0, ENTRY_PROOF_LEN = 8, ENTRY_PREFIX = 12, ENTRY_HAS_STEP = 16, TABLE_ENTRY = 21 };

/* The prefixes of large proofs follow the entries, so that a request for headers need not unpack them. */
enum { TABLE_LARGE_PROOF = 32 << 10, TABLE_PREFIX = PROOF_STORE_PREFIX + 4 };

static inline void table_seal(uint64_t height, uint8_t *record, size_t len)
{
    dsdn_store32(record + len - 4, dsdn_crc32c((uint32_t)height, record, len - 4));
}

static inline bool table_is_intact(uint64_t height, const uint8_t *record, size_t len)
{
    return dsdn_load32(record + len - 4) == dsdn_crc32c((uint32_t)height, record, len - 4);
}

#endif

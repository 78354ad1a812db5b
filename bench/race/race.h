/* race.h: the event file of the race, and the engines that DSDN races against.  None of them uses code of
 * DSDN.
 *
 * README.md in this folder specifies the file, the rules and the digest.  Any failure ends the program. */
#ifndef DSDN_BENCH_RACE_H
#define DSDN_BENCH_RACE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

_Static_assert(__BYTE_ORDER__ == __ORDER_LITTLE_ENDIAN__, "integers are copied as they are");

#define RACE_MAGIC "DSDNBEV1"

enum { LENGTH_LEN = 4, EVENT_HEADER_LEN = 20, ID_LEN = 32, REPLICAS_MAX = 10, ADDRESS_MAX = 48 };
enum event_type {
    NODE_REGISTERED = 1,
    CHUNK_DECLARED,
    REPLICA_ADDED,
    REPLICA_REMOVED,
    DELETE_REQUESTED,
    STAKE_UPDATED
};

struct file_header {
    char magic[8];
    uint32_t version, header_len;
    uint64_t events, seed, body_len;
    uint32_t node_max, chunk_max;
    uint64_t zero[2];
};
_Static_assert(sizeof(struct file_header) == 64, "the header has no padding");

/* The body of a file.  Each record is a u32 length and an event. */
struct records {
    const uint8_t *begin, *end;
};

struct bytes {
    const uint8_t *at;
    size_t len;
};

/* What the verifying peer finds, and `dsdn-replay --verify` must find too. */
struct findings {
    uint8_t root[32], event_id_sum[32];
    uint64_t signatures;
};

struct fold;

[[noreturn]] void give_up(const char *problem);

void generate(const char *path, uint64_t events, uint64_t seed);

/* These take the event file. */
void sqlite_store(struct bytes file, const char *path);
void lmdb_store(struct bytes file, const char *path);
struct records records_of(struct bytes file);

/* This takes an archive of DSDN. */
void sqlite_store_batches(struct bytes file, const char *path);
/* Calls `take` with the archive's genesis, and then with each batch. */
void unpack_archive(struct bytes file, void (*take)(void *self, struct bytes part), void *self);

/* These are timed, so they leave their files open. */
void sqlite_replay(const char *path, struct fold *fold);
void lmdb_replay(const char *path, struct fold *fold);
void loop_replay(const char *path, struct fold *fold);
void sqlite_verify(const char *path, struct fold *fold, struct findings *findings);

static inline void require(bool ok, const char *problem)
{
    if (!ok) give_up(problem);
}

static inline uint64_t load(const uint8_t *from, size_t len)
{
    uint64_t value = 0;
    memcpy(&value, from, len);
    return value;
}

static inline uint32_t event_len(const uint8_t *record)
{
    return (uint32_t)load(record, LENGTH_LEN);
}

static inline const uint8_t *next_record(const uint8_t *record)
{
    return record + LENGTH_LEN + event_len(record);
}

static inline bool is_about_node(unsigned type)
{
    return type == NODE_REGISTERED || type == STAKE_UPDATED;
}

#endif

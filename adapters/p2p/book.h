/* book.h: the address book: one entry for each key that was heard of.  No I/O; times are Unix seconds.
 *
 * An entry is in one of 128 *new* buckets, or, once this peer has chosen to dial it and succeeded, in one of 28 *tried* buckets.
 * A secret hash gives each group of sources 8 new buckets, and each group of addresses 2 tried ones. */
#ifndef DSDN_ADAPTERS_P2P_BOOK_H
#define DSDN_ADAPTERS_P2P_BOOK_H

#include "adapters/p2p/record.h"
#include "log/source.h"

enum {
    BOOK_NEW_BUCKETS = 128,
    BOOK_BUCKETS = BOOK_NEW_BUCKETS + 28,
    BOOK_BUCKET_LEN = 64,
    BOOK_MAX = BOOK_BUCKETS * BOOK_BUCKET_LEN,
    BOOK_ANCHORS = 2,
    BOOK_SUSPICIOUS = 10, /* failures in a row */
    BOOK_FILE_MAX = 32 << 20,
    HOUR_S = 3600,
    DAY_S = 24 * HOUR_S,
};

enum book_source { SOURCE_DNS_SEED, SOURCE_STATIC, SOURCE_EXCHANGE, SOURCE_INBOUND, SOURCE_LOG, SOURCE_MDNS, SOURCE_CNT };

/* dns_seed, static_config, peer_exchange, inbound, log, mdns */
const char *book_source_name(enum book_source source);

struct book_entry {
    uint8_t key[32];
    struct ip_port address;
    uint8_t role, class_; /* enum peer_role, enum peer_class: as last seen or claimed */
    uint8_t source;       /* enum book_source */
    uint8_t scope;        /* enum ip_scope of the source: which of the record's addresses may be dialled */
    bool tried;
    uint8_t failures_in_row;
    uint32_t successes, failures;
    uint32_t added_s;
    uint32_t seen_s;      /* by us; by others only until it has answered */
    uint32_t connected_s; /* when `address` last answered with this key; 0: never */
    uint64_t source_group;
    uint8_t *record; /* NULL: none */
    uint16_t record_len;

    /* Not saved. */
    uint8_t bucket;
    uint8_t attempts;  /* dials since the last link that lasted */
    uint64_t retry_ms; /* swarm_now */
    struct book_entry *next;
};

struct book {
    uint8_t genesis[32]; /* zero: not known */
    uint8_t secret[16];
    uint64_t counter;                  /* of our own newest record */
    uint8_t anchors[BOOK_ANCHORS][32]; /* the oldest outbound links; zero: none */
    struct book_entry **entries;       /* ordered by key */
    uint32_t cnt, cap;

    uint64_t changes; /* grows whenever there is something to save */
    /* The tried entry that `challenger` replaces if a test dial fails.  Zero: none. */
    uint8_t challenged[32], challenger[32];
    struct book_entry *buckets[BOOK_BUCKETS];
};

/* The clock may have been set back. */
static inline uint32_t book_age(uint32_t then_s, uint32_t now_s)
{
    return now_s > then_s ? now_s - then_s : 0;
}

/* When we last had a link with it; if it has never answered, when it was added. */
static inline uint32_t book_alive(const struct book_entry *e)
{
    return e->connected_s ? e->seen_s : e->added_s;
}

/* A zeroed book with a random secret is an empty one.  book_clear frees the entries and keeps genesis, secret and counter. */
void book_clear(struct book *b);

/* An entry lives until the next call that adds or removes one. */
struct book_entry *book_find(const struct book *b, const uint8_t key[32]);
/* book_add copies an entry, without its record, for a key that is not in the book.  NULL: no room. */
struct book_entry *book_add(struct book *b, const struct book_entry *entry, uint32_t now_s);
void book_remove(struct book *b, struct book_entry *e);
/* book_move gives an entry another address, which has not answered yet.  False: no room, and it is as it was. */
bool book_move(struct book *b, struct book_entry *e, const struct ip_port *address, uint32_t now_s);
/* book_set_record copies the bytes.  False: no memory. */
bool book_set_record(struct book *b, struct book_entry *e, struct dsdn_view record);
/* False: it has none. */
bool book_record(const struct book_entry *e, struct peer_record *out);

/* book_connected: entry->key answered at entry->address; the rest of `entry` is used if the key is unknown.  With `chosen`, it
 * moves to the tried buckets if there is room.  NULL: there is no room at all. */
struct book_entry *book_connected(struct book *b, const struct book_entry *entry, bool chosen, uint32_t now_s);
void book_failed(struct book *b, struct book_entry *e, uint32_t now_s);
/* book_collect removes the entries that have not answered for 30 days. */
void book_collect(struct book *b, uint32_t now_s);

/* ---- book_file.c: the bytes of peers.dat ---- */

/* book_restore adds an entry that was read, with its record.  MALFORMED, NO_MEMORY. */
int book_restore(struct book *b, const struct book_entry *entry, struct dsdn_view record, struct dsdn_error *error);
int book_encode(const struct book *b, struct dsdn_buffer *out, struct dsdn_error *error);
/* These two overwrite *b, which is zeroed after a failure.  FORMAT, CHECKSUM, MALFORMED, NO_MEMORY. */
int book_decode(struct dsdn_view bytes, struct book *b, struct dsdn_error *error);

/* ---- book_json.c ---- */

int book_from_json(struct dsdn_view text, struct book *b, struct dsdn_error *error);
/* The caller frees it.  NULL: no memory. */
char *book_to_json(const struct book *b);

#endif

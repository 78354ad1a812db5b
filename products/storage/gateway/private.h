/* private.h: what the files of the gateway share: gateway.c judges requests and writes answers, body.c reads
 * files, heads.c remembers what files are like. */
#ifndef DSDN_STORAGE_GATEWAY_PRIVATE_H
#define DSDN_STORAGE_GATEWAY_PRIVATE_H

#include "log/hash.h"
#include "products/storage/files/format/format.h"
#include "sinks/transfer/find.h"
#include "products/storage/gateway/gateway.h"
#include "net/server/file_headers.h"
#include "products/storage/gateway/limit.h"

enum {
    HEADS = 1024,
    PIECE_LEAVES = 4, /* what is fetched at once: a MiB */
    PIECE = PIECE_LEAVES * DSDN_LEAF_BYTES,
    AHEAD = 4, /* pieces of one body in memory, when there is room */
    TAG_LEN = 66
};

/* Why there is no file, or no more of it: rows of a table in gateway.c. */
enum refusal {
    REFUSED_UNKNOWN,
    REFUSED_DELETED,
    REFUSED_PRIVATE,
    REFUSED_DENIED,
    REFUSED_LAW,
    REFUSED_MATCH,
    REFUSED_RANGE,
    REFUSED_RATE,
    REFUSED_MEMORY,
    REFUSED_NO_FILE,
    REFUSED_HOLDERS,
    REFUSED_SLOW,
    REFUSAL_CNT
};

/* Chunk 0 of a file, which was checked: its manifest, and a small file itself. */
struct head {
    uint8_t content[32];
    uint32_t refs, len;
    uint8_t *bytes;
    struct dsdn_file file;
    struct dsdn_view inside;
    bool proven; /* chunks of these leaf roots had the hash of the file: they need not be hashed again */
    uint8_t roots[32];
};

/* Leaves that are fetched together. */
struct piece {
    struct piece *next;
    struct dsdn_get *get;
    dsdn_transfer_id id; /* 0: no fetch is under way */
    uint32_t index;      /* of the chunk */
    uint32_t first, len; /* bytes [first, first + len) of it */
    uint64_t offset;     /* of the first one in the file */
    uint64_t moved_ms;   /* when something came, or it was asked for */
    uint64_t again_ms;   /* nobody gave it: asked again then */
    uint32_t there;      /* bit for each leaf */
    uint8_t *bytes;
};

struct dsdn_get {
    struct dsdn_gateway *g;
    struct dsdn_get *next, *previous;
    struct dsdn_gateway_ask ask;
    uint8_t object[32]; /* key of its row */
    uint32_t life;
    uint64_t declared_ms;     /* lives begin at 0 again once the row is erased */
    uint32_t chunks;          /* of the object */
    uint8_t content[32];      /* SHA-256 of chunk 0 */
    struct head *head;        /* NULL: not there yet */
    struct piece *pieces;     /* in the order of the file; before there is a head: chunk 0 */
    uint64_t at, asked, end;  /* of the file: next byte to hand out, next one to fetch, behind the last */
    uint64_t promised;        /* bytes of memory */
    bool whole, broken, told; /* told: the answer is known */
    bool known;               /* whole, and its chunks have been proven */
    uint8_t roots[32];
    struct dsdn_sha256 hash;
    struct dsdn_gateway_answer answer;
    char tag[TAG_LEN + 1], type[DSDN_HTTP_TYPE_MAX], save[DSDN_HTTP_SAVE_MAX], range[80], retry[12];
};

struct dsdn_gateway {
    struct dsdn_gateway_options o;
    struct dsdn_limit *limit; /* NULL: no limit */
    const struct dsdn_gateway_denied *denied;
    uint32_t denied_cnt;
    struct dsdn_get *gets;
    uint64_t promised, memory; /* what open requests may take at least; what is taken */
    struct head *heads[HEADS];
    uint64_t heads_len;
    uint32_t heads_turn;
    struct dsdn_gateway_counts counts;
    bool asked; /* by a function that returns what is new: `more` is not called */
};

/* ---- heads.c ---- */

/* head_find: the head of a file whose chunk 0 has this hash, for head_drop; NULL: it is not remembered. */
struct head *head_find(struct dsdn_gateway *g, const uint8_t content[32]);
/* head_keep reads the manifest in `bytes`, which it takes in any case.  Fails as dsdn_file_read_manifest
 * does, and with PROOF when these are not the bytes of that hash. */
int head_keep(struct dsdn_gateway *g, const uint8_t content[32], uint8_t *bytes, uint32_t len,
              uint32_t chunks, struct head **head, struct dsdn_error *error);
void head_drop(struct head *head);
void heads_free(struct dsdn_gateway *g);

/* ---- body.c ---- */

/* body_begin asks for chunk 0; body_more for as much of the rest as may be in memory.  What goes wrong is
 * told by get_failed. */
void body_begin(struct dsdn_get *get, uint64_t now_ms);
void body_more(struct dsdn_get *get, uint64_t now_ms);
/* body_ready: how many bytes can be handed out now, and where they are. */
uint32_t body_ready(const struct dsdn_get *get, const uint8_t **bytes);
/* body_took: so many of them were. */
void body_took(struct dsdn_get *get, uint32_t len, uint64_t now_ms);
void body_take(struct piece *piece, const struct dsdn_client_out *out, uint64_t now_ms);
/* body_step asks again, and gives up. */
void body_step(struct dsdn_get *get, uint64_t now_ms);
void body_free(struct dsdn_get *get);
/* body_roots hashes the leaf roots that the log has for the chunks of the file. */
void body_roots(const struct dsdn_get *get, uint8_t roots[32]);

/* ---- gateway.c ---- */

/* get_head: chunk 0 is there, in memory that is the callee's. */
void get_head(struct dsdn_get *get, uint8_t *bytes, uint32_t len, uint64_t now_ms);
/* get_moved: bytes of the body came. */
void get_moved(struct dsdn_get *get);
/* get_failed: chunk `index` cannot be had: an error, or the end of a body that has begun. */
void get_failed(struct dsdn_get *get, enum refusal why, uint32_t index);

#endif

/* gateway.h: public files of the network for whoever speaks HTTP: which answer a request gets, and the bytes
 * of its body, as a state machine without sockets, clocks or threads.
 *
 *     begin    dsdn_gateway_get      a request; `more` is called when there is an answer, or more bytes of it
 *     input    dsdn_gateway_take     what the client of sinks/transfer says about our fetches
 *              dsdn_gateway_step     time that went by
 *     output   dsdn_get_answer       status and headers, once
 *              dsdn_get_read         the body, in order
 *
 * Everything follows from the state of the log and from bytes that nodes give; no coordinator is asked.  A
 * file is called by the SHA-256 of its first chunk, which has the hash of all of it (products/storage/files/format/format.h).
 *
 *     the request                                 the answer
 *     a public file                               200, or 206 for one range; ETag is its name
 *     If-None-Match has its ETag                  304, no node is asked
 *     If-Match has not                            412
 *     a range that begins behind the end          416
 *     a private file                              403 PRIVATE_OBJECT
 *     nobody declared it                          404
 *     deleted; or denied here                     410
 *     denied here by law; or on the blocklist     451
 *     too many requests of its address            429   and when to come again
 *     no holder gives it                          502   ... and in which zones they are
 *     holders are too slow                        504   ...
 *     no memory for one more                      503
 *
 * Several ranges at once are answered with the whole file.  HEAD reads chunk 0 and nothing else.
 *
 * No byte goes out that was not checked: each leaf against the tree of its chunk in the log, chunk 0 against
 * the name, a file that is read whole against its hash, before its last bytes go.  What cannot be had any
 * more ends the body short of its length: nothing is filled up.  A missing piece of a coded file is decoded from checked leaves of
 * other pieces (sinks/transfer/client.h). */
#ifndef DSDN_SINKS_GATEWAY_H
#define DSDN_SINKS_GATEWAY_H

#include "sinks/transfer/client.h"
#include "statemachine/state.h"

#include <sys/types.h>

#define DSDN_GATEWAY_HEADERS 10u

struct dsdn_gateway;

struct dsdn_gateway_options {
    struct dsdn_client *client; /* fetches; outlives the gateway */
    const char *zone;           /* holders in zones whose names begin alike are near; NULL: all are */
    uint32_t rate;              /* requests of one address in a minute; 0: any number */
    size_t memory_max;          /* bytes of files that are being read; 0: 512 MiB */
    uint32_t patience_ms;       /* how long nothing may come from the holders of a chunk; 0: 20,000 */
    uint64_t seed;              /* random: where addresses lie in a table */
    /* The state of the log, until the next call. */
    const struct dsdn_state *(*state)(void *self);
    /* The request `user` has an answer, or more of its body, or its end.  Called by _take and _step alone. */
    void (*more)(void *self, void *user);
    void *self;
};

/* dsdn_gateway_new: NULL without memory. */
struct dsdn_gateway *dsdn_gateway_new(const struct dsdn_gateway_options *options);
/* All requests were freed. */
void dsdn_gateway_free(struct dsdn_gateway *g);

/* What this gateway does not serve though the log has it. */
struct dsdn_gateway_denied {
    uint8_t name[32];
    bool law; /* 451, else 410 */
};
/* dsdn_gateway_deny replaces the list, which is sorted by name, and stays the caller's and as it is until it
 * is replaced. */
void dsdn_gateway_deny(struct dsdn_gateway *g, const struct dsdn_gateway_denied *list, uint32_t cnt);
/* NULL: the name is not on that list. */
const struct dsdn_gateway_denied *dsdn_gateway_denied(const struct dsdn_gateway *g, const uint8_t name[32]);

/* dsdn_gateway_admit counts a request for something else than a file against the same `rate`.  False: it is
 * one too many, and *wait_s says when the address may come again. */
bool dsdn_gateway_admit(struct dsdn_gateway *g, const uint8_t address[16], uint64_t now_ms, uint32_t *wait_s);

/* ---- input ---- */

/* Headers are as the client wrote them, NULL when it did not, and stay until the request is freed. */
struct dsdn_gateway_ask {
    uint8_t name[32];
    const uint8_t *owner; /* 32 bytes: whose file of this name; NULL: who declared it first */
    uint8_t address[16];  /* who asks; IPv4 as ::ffff:a.b.c.d */
    bool head, save;      /* save: the browser is to keep it as a file */
    const char *if_match, *if_none_match, *if_range, *range;
    void *user;
};

struct dsdn_get;

/* dsdn_gateway_get: NULL without memory.  The answer may be there at once. */
struct dsdn_get *dsdn_gateway_get(struct dsdn_gateway *g, const struct dsdn_gateway_ask *ask,
                                  uint64_t now_ms);
/* Ends it, wherever it is. */
void dsdn_get_free(struct dsdn_get *get);

/* dsdn_gateway_take: every output of the client but SEND and CANCEL.  Those of others are left alone. */
void dsdn_gateway_take(struct dsdn_gateway *g, const struct dsdn_client_out *out, uint64_t now_ms);
/* Several times a second. */
void dsdn_gateway_step(struct dsdn_gateway *g, uint64_t now_ms);

/* ---- output ---- */

#define DSDN_GET_SIZE_UNKNOWN UINT64_MAX

struct dsdn_gateway_answer {
    uint16_t status;
    const char *code;  /* of an error, for programs; NULL: there is a body of `len` bytes to read */
    char message[400]; /* of an error, for people */
    uint64_t len;      /* also that of a HEAD; 304: 0 */
    uint64_t size;     /* 304: of the file, or DSDN_GET_SIZE_UNKNOWN when only a node could tell */
    const char *type;  /* Content-Type; NULL: none */
    struct {
        const char *name, *value;
    } headers[DSDN_GATEWAY_HEADERS + 1]; /* the others; ends with a NULL name */
};

/* dsdn_get_answer: NULL before it is known.  Lives as long as the request. */
const struct dsdn_gateway_answer *dsdn_get_answer(const struct dsdn_get *get);

#define DSDN_GET_WAIT  0
#define DSDN_GET_BREAK (-2) /* the rest cannot be had: break the connection off */
/* dsdn_get_read copies the next bytes of the body, at most cap, and returns how many, or a word above. */
ssize_t dsdn_get_read(struct dsdn_get *get, uint8_t *out, size_t cap, uint64_t now_ms);

/* Since the start, or now. */
struct dsdn_gateway_counts {
    uint64_t requests, refused, broken, bytes; /* refused: by rate or memory; bytes: of bodies */
    uint64_t open, memory;                     /* now: requests, and bytes that they and the cache hold */
};
void dsdn_gateway_counts(const struct dsdn_gateway *g, struct dsdn_gateway_counts *counts);

#endif

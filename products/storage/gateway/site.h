/* site.h: public buckets as static sites (docs/reference/http.md), as a state machine like gateway.h.
 *
 * A request stays at the commit that was the head when its lookup began.  It tries the keys of site_path.h.
 *
 * The bucket's owner is not trusted: the index that one request may read, the size of an entry and the number of its spans are limited,
 * and few of its attributes become headers. */
#ifndef DSDN_STORAGE_GATEWAY_SITE_H
#define DSDN_STORAGE_GATEWAY_SITE_H

#include "products/storage/buckets/remote.h"
#include "products/storage/gateway/gateway.h"

/* A page has many files, so an address may make this many requests to sites for each that `rate` allows. */
enum { SITE_RATE_FACTOR = 20 };

enum site_standing { SITE_PUBLIC, SITE_UNKNOWN, SITE_DENIED, SITE_UNLAWFUL };

struct sites_options {
    const struct bucket_remote *remote;
    const uint8_t *genesis;
    const struct dsdn_sign_key *reader; /* opens private buckets that `find` gives; NULL: only public ones can be read */
    uint32_t rate;        /* 0: neither requests nor memory are counted by address */
    size_t memory_max;    /* half for the cache, and half for requests in progress; a quarter more for compressed files */
    uint32_t patience_ms; /* for a lookup, and for the next bytes of a body; 0: 20,000 */
    uint64_t seed;        /* random */
    /* Sets *bucket for SITE_PUBLIC. */
    enum site_standing (*find)(void *self, const uint8_t key[32], struct bucket_id *bucket);
    /* The request `user` has an answer, or more of its body, or has failed.  Only sites_step calls it, and it frees no request. */
    void (*more)(void *self, void *user);
    void *self;
};

struct sites;
int sites_open(const struct sites_options *options, struct sites **sites, struct dsdn_error *error);
/* All requests have been freed.  Accepts NULL. */
void sites_close(struct sites *sites);
/* Call sites_step whenever a fetch may have ended or a request has been freed, and several times a second. */
void sites_step(struct sites *sites, uint64_t now_ms);
void sites_counts(const struct sites *sites, struct dsdn_gateway_counts *counts);
/* With SITE_PUBLIC, sites_head writes the root of the site's newest commit. */
enum site_standing sites_head(const struct sites *sites, const uint8_t key[32], uint8_t root[32]);

/* The strings stay until the request is freed. */
struct site_ask {
    struct dsdn_gateway_ask http; /* `name` is the site's key; `owner` and `save` are not read */
    const char *path;             /* decoded, without the first slash.  NULL: redirect from /object/KEY to /object/KEY/ */
    const char *query;            /* as it was sent, without the question mark; may be NULL */
    bool shared_origin;           /* other sites have the same origin, so scripts must not run */
    bool exact;                   /* `path` is the only key that is tried, and may be one under .dsdn/ */
    const char *accept, *accept_encoding, *destination; /* headers, or NULL; the last is Sec-Fetch-Dest */
};

struct site_get;
/* NULL: no memory.  The answer may be there at once. */
struct site_get *sites_get(struct sites *sites, const struct site_ask *ask, uint64_t now_ms);
void site_get_free(struct site_get *get);
/* As dsdn_get_answer and dsdn_get_read. */
const struct dsdn_gateway_answer *site_get_answer(const struct site_get *get);
ssize_t site_get_read(struct site_get *get, uint8_t *out, size_t cap, uint64_t now_ms);

#endif

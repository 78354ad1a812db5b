/* space_requests.h: what commands ask a running gateway through its control socket.  Each is answered at once; the caller polls.
 *
 *     space              its key, the newest batch that its space has seen, and what is not published
 *     space BUCKET       the same, with the figures of one bucket
 *     pause BUCKET       the same, and it begins no commit of that bucket for ten seconds
 *     flush              makes all writes so far due; the reply has their `serial`
 *     flush SERIAL       `flushed` is true once the writes up to that one are in the log
 *     seal [SERIAL]      likewise, until the log also holds their locks
 *     MODE BUCKET start  begins a round of upkeep in place of any other; MODE is compact, purge or sweep
 *     MODE BUCKET        `upkeep.code` is AGAIN until that has ended */
#ifndef DSDN_STORAGE_REMOTE_SPACE_REQUESTS_H
#define DSDN_STORAGE_REMOTE_SPACE_REQUESTS_H

#include "log/json.h"
#include "services/host/control/request.h"
#include "products/storage/buckets/upkeep.h"

/* For the `request` callback of a service.  key: the space's public key.  sequence: of the newest batch that the host has applied.
 * space NULL: it is starting.  It writes members into an open object.  NOT_FOUND: it is not one of these requests. */
int space_requests_answer(struct space *space, const uint8_t key[32], uint64_t sequence, const struct request *r, struct dsdn_text *t,
                          struct dsdn_error *error);

extern const char *const space_requests_modes[UPKEEP_SWEEP + 1];

struct space_reply {
    uint8_t key[32];
    uint8_t writer[16]; /* the gateway's id; only over HTTP (space_http.h) */
    uint64_t sequence, serial;
    bool flushed, lacks_funds, failed; /* of `flush`; with none of them it is still under way */
    uint64_t unpublished_cnt, unpublished_age_ms, unstored_bytes;
    char waits[384]; /* what keeps it from publishing; "": nothing */

    bool seals; /* it knows `seal` */
    uint64_t lock_owed, seal_work;

    int upkeep_code; /* of a round of upkeep; `waits` is its message */
    uint64_t upkeep_work;
    struct upkeep_report upkeep;
};

/* space_requests_ask sends one to the gateway in `dir`.  NOT_FOUND: none runs there. */
int space_requests_ask(const char *dir, const char *request, struct space_reply *reply, struct dsdn_error *error);
/* space_requests_read parses a reply.  `where` names its sender in messages. */
int space_requests_read(const struct dsdn_text *text, const char *where, struct space_reply *reply,
                        struct dsdn_error *error);

#endif

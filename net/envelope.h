/* envelope.h: any JSON response as {"summary":{},"details":{},"audit":{}}, for a client that asks
 * (docs/reference/http.md).
 *
 * Handlers write their plain response, and the server wraps it.  A program supplies only
 * dsdn_server_options.audit. */
#ifndef DSDN_NET_ENVELOPE_H
#define DSDN_NET_ENVELOPE_H

#include "log/json.h"

#define DSDN_ENVELOPE_PROFILE "dsdn-envelope"

/* The levels of `dsdn --level`. */
enum { DSDN_LEVEL_TIMING = 1, DSDN_LEVEL_REFERENCES = 2, DSDN_LEVEL_PROOFS = 3 };

struct dsdn_envelope_choice {
    bool wanted;
    unsigned level;
    const char *problem;  /* what is wrong with the parameters; NULL: nothing */
    bool has_other_query; /* the target has parameters besides `envelope` and `level` */
};

/* dsdn_envelope_choose reads a request's target and Accept header.  Both may be NULL. */
struct dsdn_envelope_choice dsdn_envelope_choose(const char *target, const char *accept);

struct dsdn_envelope;
typedef void dsdn_envelope_audit(void *self, const struct dsdn_envelope *e, struct dsdn_text *t);

struct dsdn_envelope {
    unsigned level, status;
    uint64_t elapsed_ms;
    const uint64_t *position;   /* batches in the state that the response is from; NULL: the newest */
    dsdn_envelope_audit *audit; /* called from DSDN_LEVEL_REFERENCES on; may be NULL */
    void *self;
};

/* dsdn_envelope_write initializes *out with the three-part form of a plain response.  Its values are copied
 * byte for byte. */
void dsdn_envelope_write(const struct dsdn_envelope *e, const char *plain, size_t len, struct dsdn_text *out);
/* dsdn_envelope_open is for a streamed object of len bytes: it writes what precedes that object.  One "}"
 * must follow it. */
void dsdn_envelope_open(const struct dsdn_envelope *e, uint64_t len, struct dsdn_text *out);

#endif

/* scan.h: the checks of consecutive batches that need no state: checksum, encoding, chain, hashes and signatures. */
#ifndef DSDN_AUDIT_SCAN_H
#define DSDN_AUDIT_SCAN_H

#include "products/audit/derive/source.h"
#include "statemachine/prepare.h"

struct scan {
    struct input *input;
    uint32_t checks; /* DSDN_CHECK_* */
    uint64_t hash_seed;
    struct dsdn_buffer buffer;
    struct dsdn_prepared prepared; /* of the latest batch */
    struct dsdn_key_cache *cache;
    uint8_t prev[32];
    bool has_prev;
};

/* scan_close may follow in any case. */
int scan_open(struct scan *s, struct input *input, uint32_t checks, const struct audit_options *options,
              struct dsdn_error *error);
void scan_close(struct scan *s);

int scan_check(struct scan *s, const struct dsdn_record *record, struct dsdn_error *error);
/* Reads the source's next record and checks it.  INCOMPLETE at the end of the source. */
int scan_next(struct scan *s, struct dsdn_record *record, struct dsdn_error *error);

/* Also judges it as the batch that follows the engine's state, by the rules of session_checked.  It is not applied. */
int scan_judge(struct scan *s, const struct dsdn_engine *engine, const struct dsdn_record *record, struct dsdn_error *error);

/* Checks the signatures and the publisher's right of the batch that follows the engine's state, if the source has one.  It is not
 * applied. */
int scan_successor(struct input *input, const struct dsdn_engine *engine, struct dsdn_error *error);

#endif

/* verifier.h: the work of `dsdn-replay --verify`, done by OpenSSL and libsodium.
 *
 * It follows docs/formats/wire.md and state.md, for logs of the race's six events that have one sequencer and
 * no DA layer.  It checks the chain of headers, the hashes of bodies, all keys and signatures, and nonces. It
 * computes the ID of every event, the transcript of outcomes, and at the end the state root.  The race
 * compares these with DSDN's, so neither side can leave out a part.  An invalid batch ends the program. */
#ifndef DSDN_BENCH_RACE_VERIFIER_H
#define DSDN_BENCH_RACE_VERIFIER_H

#include "bench/race/fold.h"
#include "bench/race/sha.h"

enum { OUTCOME_END = BELOW_ZERO + 1 };

/* Its key is valid.  It has a row in the state once a nonce has been accepted, and then `window` is not 0. */
struct author {
    uint8_t key[ID_LEN];
    uint64_t highest, window; /* bit i: the nonce highest - i was accepted */
};

struct verifier {
    struct fold *fold;
    struct map authors;
    uint8_t genesis[HASH_LEN], sequencer[ID_LEN], batch_hash[HASH_LEN], transcript[HASH_LEN];
    uint64_t batch_cnt, event_cnt, time_ms;
    uint64_t outcome_cnts[OUTCOME_END];
    struct findings findings;
};

void verifier_begin(struct verifier *v, struct fold *fold, struct bytes genesis);
void verifier_add(struct verifier *v, struct bytes batch);
void verifier_root(const struct verifier *v, uint8_t root[HASH_LEN]);

#endif

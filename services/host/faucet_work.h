/* faucet_work.h: the proof of work that a faucet asks for (docs/reference/http.md). */
#ifndef DSDN_SERVICES_HOST_FAUCET_WORK_H
#define DSDN_SERVICES_HOST_FAUCET_WORK_H

#include "log/hash.h"

enum { FAUCET_WORK_BITS = 20 };

/* faucet_work_solves: the SHA-256 of the challenge and the number begins with FAUCET_WORK_BITS zero bits. */
static inline bool faucet_work_solves(const uint8_t challenge[32], uint64_t work)
{
    uint8_t bytes[40], hash[32];
    memcpy(bytes, challenge, 32);
    dsdn_store64(bytes + 32, work);
    dsdn_sha256(bytes, sizeof bytes, hash);
    return dsdn_load64_be(hash) >> (64 - FAUCET_WORK_BITS) == 0;
}

#endif

/* Checks the ARM back ends of SHA-256, CRC32C and Ed25519.  It needs only the C library, so that tests/emulated/run can build it without
 * the other libraries for aarch64.
 *
 * Standard input has valid signatures, made by another implementation: 32 bytes of key, 64 of signature and 32 of message each. */
#include "log/ed25519/ed25519.h"
#include "log/hash/plan.h"
#include "tests/emulated/hashes.h"

#include <stdio.h>

enum { RECORDS = 5, RECORD_LEN = 128, VARIANTS = 5, ITEMS = RECORDS * VARIANTS };

/* Each signature must pass.  It must fail with a changed R, S or message, and with another key. */
static const char *signatures_fault(const struct dsdn_ed25519_backend *backend, uint8_t records[RECORDS][RECORD_LEN])
{
    static struct dsdn_ed25519_key keys[RECORDS + 1]; /* the last one is zero: a point of order four */
    struct dsdn_ed25519_key *pointers[RECORDS + 1];
    struct dsdn_ed25519_item items[ITEMS];
    uint8_t copies[ITEMS][RECORD_LEN];
    bool valid[RECORDS + 1], verdicts[ITEMS];
    memset(keys, 0, sizeof keys);
    for (size_t i = 0; i <= RECORDS; i++) pointers[i] = &keys[i];
    for (size_t i = 0; i < RECORDS; i++) memcpy(keys[i].bytes, records[i], 32);
    backend->make_keys(pointers, RECORDS + 1, valid);
    for (size_t i = 0; i <= RECORDS; i++)
        if (valid[i] != (i < RECORDS)) return "keys";
    for (size_t i = 0; i < ITEMS; i++) {
        size_t record = i / VARIANTS, variant = i % VARIANTS;
        memcpy(copies[i], records[record], RECORD_LEN);
        if (variant >= 1 && variant <= 3) copies[i][32 * variant + i] ^= 1;
        items[i] = (struct dsdn_ed25519_item){&keys[(record + (variant == 4)) % RECORDS], copies[i] + 32, copies[i] + 96, false};
    }
    backend->verify(items, ITEMS, verdicts);
    for (size_t i = 0; i < ITEMS; i++)
        if (verdicts[i] != (i % VARIANTS == 0)) return "verdicts";
    return NULL;
}

/* The real plan would need OpenSSL. */
static struct dsdn_hash_plan plan;

const struct dsdn_hash_plan *dsdn_hash_plan(void)
{
    return &plan;
}

/* The instructions must give the check value of CRC32C, and agree with the portable code at every length and alignment. */
static const char *checksums_fault(const uint8_t bytes[RECORD_LEN])
{
    for (size_t start = 0; start < 8; start++)
        for (size_t len = 0; start + len <= RECORD_LEN; len++) {
            plan.crc = false;
            uint32_t expected = dsdn_crc32c((uint32_t)len, bytes + start, len);
            plan.crc = true;
            if (dsdn_crc32c((uint32_t)len, bytes + start, len) != expected) return "differs from the portable code";
        }
    return dsdn_crc32c(0, "123456789", 9) == 0xe3069283 ? NULL : "check value";
}

static bool report(const char *what, const char *name, const char *fault)
{
    printf("%s: %s %s%s%s\n", fault ? "FAIL" : "passes", what, name, fault ? ": " : "", fault ? fault : "");
    return !fault;
}

int main(void)
{
    uint8_t records[RECORDS][RECORD_LEN];
    const struct dsdn_ed25519_backend *backends[DSDN_ED25519_BACKENDS];
    if (fread(records, RECORD_LEN, RECORDS, stdin) != RECORDS) return fputs("too few signatures on standard input\n", stderr), 1;
    const struct dsdn_sha256_backend *sha = &dsdn_sha256_armv8;
    bool good = report("SHA-256", sha->name, dsdn_cpu_has(sha->needs) ? hashes_fault(sha) : "not offered");
    good = report("CRC32C", "armv8", dsdn_cpu_has(DSDN_CPU_CRC) ? checksums_fault(records[0]) : "not offered") && good;
    dsdn_ed25519_make_base();
    for (unsigned i = 0, cnt = dsdn_ed25519_backends(backends); i < cnt; i++)
        good = report("Ed25519", backends[i]->name, signatures_fault(backends[i], records)) && good;
    return !good;
}

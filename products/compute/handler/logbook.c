#include "products/compute/handler/logbook.h"

#include "log/hash.h"
#include "log/typed.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

void logbook_reset(struct logbook *j, uint64_t time_ms)
{
    j->position = time_ms * 1000000; /* no handler writes a megabyte in every millisecond */
    j->len = 0;
}

size_t logbook_find(const struct logbook *j, uint64_t position)
{
    return position >= j->position && position - j->position <= j->len ? (size_t)(position - j->position) : 0;
}

size_t logbook_add(struct logbook *j, const char *text, size_t len)
{
    if (len > LOGBOOK_ADD_MAX) len = LOGBOOK_ADD_MAX;
    if (j->len + len + 1 > LOGBOOK_BYTES) {
        size_t cut = j->len + len + 1 - LOGBOOK_BYTES;
        while (j->text[cut - 1] != '\n') cut++;
        memmove(j->text, j->text + cut, j->len -= cut);
        j->position += cut;
    }
    size_t first = j->len;
    for (size_t at = 0, line; at < len; at += line + 1) {
        const char *end = memchr(text + at, '\n', len - at);
        line = end ? (size_t)(end - text) - at : len - at;
        memcpy(j->text + j->len, text + at, line);
        j->len += dsdn_shown(j->text + j->len, line);
        j->text[j->len++] = '\n';
    }
    return first;
}

static void digest_of(const uint8_t site[32], const char *host, uint64_t time_ms, uint8_t digest[32])
{
    struct dsdn_sha256 sha;
    uint8_t time[8];
    dsdn_store64(time, time_ms);
    dsdn_tag_init(&sha, "dsdn/handler-log/1");
    dsdn_sha256_update(&sha, site, 32);
    dsdn_sha256_update(&sha, time, sizeof time);
    dsdn_sha256_update(&sha, host, strlen(host));
    dsdn_sha256_final(&sha, digest);
}

void logbook_prove(const struct dsdn_sign_key *owner, const uint8_t site[32], const char *host, uint64_t time_ms, char proof[LOGBOOK_PROOF_CAP])
{
    uint8_t digest[32], signature[64];
    digest_of(site, host, time_ms, digest);
    dsdn_sign(owner, digest, signature);
    dsdn_hex_encode(signature, sizeof signature, proof + snprintf(proof, LOGBOOK_PROOF_CAP, "DSDN %" PRIu64 " ", time_ms));
}

bool logbook_check(const char *proof, const uint8_t owner[32], const uint8_t site[32], const char *host, uint64_t time_ms)
{
    uint8_t digest[32], signature[64];
    char *rest;
    if (strncmp(proof, "DSDN ", 5) != 0) return false;
    uint64_t signed_ms = strtoull(proof + 5, &rest, 10), skew = signed_ms > time_ms ? signed_ms - time_ms : time_ms - signed_ms;
    if (skew > LOGBOOK_SKEW_MS || *rest != ' ' || strlen(rest + 1) != 2 * sizeof signature || !dsdn_hex_decode(rest + 1, sizeof signature, signature))
        return false;
    digest_of(site, host, signed_ms, digest);
    return dsdn_verify(NULL, owner, digest, signature);
}

/* verifier.h: what the files of the WebAssembly module share.  host.h has its imports and exports. */
#ifndef DSDN_AUDIT_BROWSER_VERIFIER_H
#define DSDN_AUDIT_BROWSER_VERIFIER_H

#include "log/error.h"
#include "log/json.h"

#include <signal.h>
#include <stdio.h>

/* The only folder that can be written.  No file of the host has such a name, and no report offers it as one. */
#define VERIFIER_SCRATCH "scratch://tmp"

extern volatile sig_atomic_t verifier_stopped;

/* What a command of dsdn-replay prints to `stream` becomes the answer to the host.  If it prints no JSON, its error does. */
struct answer {
    bool is_text;
    FILE *stream;
    char *bytes;
    size_t len;
};
int answer_open(struct answer *a, struct dsdn_error *error);
void answer_give(struct answer *a, int rc, const struct dsdn_error *error);

/* The answer if there is no report.  `members`, which may be NULL, adds to its object. */
typedef void answer_members(struct dsdn_text *t, const void *subject);
void answer_describe(int rc, const struct dsdn_error *error, answer_members *members, const void *subject);

/* Every export calls this first, itself or through answer_open. */
int verifier_start(struct dsdn_error *error);
int verifier_read_hash(const char *what, const char *text, uint8_t hash[32], struct dsdn_error *error);

/* Makes the hash functions use vector instructions, if those pass their self-test. */
void verifier_use_simd(void);

#endif

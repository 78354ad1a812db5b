/* evidence.h: the misconduct that following has revealed, kept beside the log (docs/formats/audit-state.md).
 *
 * The file says up to which final batch it is complete, and it is durable before the follower's record passes
 * that batch.  So a follower that is further ahead shows that the file is missing, damaged, or was not kept
 * up by an older release.  The index then has the cases that fork choice saw, if it has survived since. */
#ifndef DSDN_AUDIT_HEIGHTS_EVIDENCE_H
#define DSDN_AUDIT_HEIGHTS_EVIDENCE_H

#include "products/audit/heights/signed_headers.h"

/* The stored form of a case other than a wrong root, also in the result of a range.  Its ID and its signer
 * are computed again from the headers. */
#define EVIDENCE_CASE_LEN (277 + 2 * DSDN_BATCH_FIXED_LEN)
void evidence_encode(const struct misconduct *m, uint8_t out[EVIDENCE_CASE_LEN]);
bool evidence_decode(const uint8_t bytes[EVIDENCE_CASE_LEN], struct misconduct *m);
/* Notes its headers where a follower would have. */
void evidence_put_in_index(const struct misconduct *m, struct dsdn_index *index);

enum evidence_quality {
    EVIDENCE_EXACT,
    EVIDENCE_INEXACT, /* it has only the cases that fork choice saw, or other rules judged one */
    EVIDENCE_LOST
};

struct evidence_file {
    const char *dir;
    uint8_t genesis[32], module[32]; /* zero: the rules are built in */
    struct conduct *conduct;
    struct signed_headers *headers;

    /* Set by evidence_load. */
    enum evidence_quality quality; /* only exact evidence is saved */
    uint64_t followed;             /* the highest height that a run has followed; 0: not known */
    uint64_t settled;
    size_t saved_cnt;
    struct dsdn_error damage; /* why the file could not be read; it then covers no batch */
};

/* Adds what earlier runs have found to e->conduct.  It fails only for lack of memory. */
int evidence_load(struct evidence_file *e, struct dsdn_follow *follow, struct dsdn_error *error);

/* A follower has come to this height, where so many batches were final.  All of its events must have been
 * taken. */
int evidence_save(struct evidence_file *e, uint64_t height, uint64_t final_cnt, struct dsdn_error *error);

#endif

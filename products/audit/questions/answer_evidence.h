/* answer_evidence.h: reads a read-only server's signed answer, as a client has kept it
 * (docs/formats/answer.md).
 *
 * Until the signature is verified, a fault is the file's, and accuses nobody.  From then on it is the
 * signer's. */
#ifndef DSDN_AUDIT_QUESTIONS_ANSWER_EVIDENCE_H
#define DSDN_AUDIT_QUESTIONS_ANSWER_EVIDENCE_H

#include "log/json_value.h"

struct answer_evidence {
    uint8_t signer[32];
    json_t *body;
    const char *flaw; /* why the signed text is no answer; the rest is set only if this is NULL */

    /* What the signer claims.  The texts are the body's. */
    uint8_t genesis[32];
    const char *question, *cursor;
    uint64_t next, time_ms;    /* the state's number of batches, and the time of the last */
    uint64_t height, as_of_ms; /* the block of Celestia after which that state was the newest, and its time */
};

/* Free it in any case.  Fails with a code of status 4 if the file is malformed, or its signature is wrong. */
int answer_evidence_load(struct answer_evidence *e, const char *path, struct dsdn_error *error);
void answer_evidence_free(struct answer_evidence *e);

/* Parses the text of an answer; NULL: it is malformed.  The caller owns the value. */
json_t *answer_parse(const char *text, size_t len);

#endif

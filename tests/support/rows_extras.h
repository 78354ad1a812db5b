/* rows_extras.h: makes a server of rows answer as release 0.2.0 does. */
#ifndef DSDN_TESTS_SUPPORT_ROWS_EXTRAS_H
#define DSDN_TESTS_SUPPORT_ROWS_EXTRAS_H

#include "sinks/rows/server.h"

/* The length of an answer's proofs, or SIZE_MAX if the question asks for no extras. */
static inline size_t extras_offset(struct rows_server *server, const struct dsdn_state *s,
                                   struct dsdn_view question)
{
    enum { TABLES_AT = 1 + 32, EMPTY_PROOF = 1 + 32 };
    static const uint8_t head_without_keys[] = {1, 0, 0, 0};
    const size_t rest_at = TABLES_AT + sizeof head_without_keys;
    struct rows_out plain = {.failed = false}, answer = plain;
    if (*question.bytes != ROWS_KEYS || question.len < rest_at) return SIZE_MAX;
    if (memcmp(question.bytes + TABLES_AT, head_without_keys, sizeof head_without_keys) != 0) return SIZE_MAX;
    rows_put(&plain, question.bytes, TABLES_AT);
    rows_put(&plain, question.bytes + rest_at, question.len - rest_at);
    const int rc = rows_server_answer(server, s, rows_written(&plain), &answer, NULL);
    const size_t offset = rc ? SIZE_MAX : EMPTY_PROOF + answer.buffer.len;
    rows_free(&plain);
    rows_free(&answer);
    return offset;
}

#endif

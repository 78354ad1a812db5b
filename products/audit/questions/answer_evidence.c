#include "products/audit/questions/answer_evidence.h"

#include "log/hash.h"
#include "log/sign.h"
#include "log/typed.h"
#include "views/lists/row_answer.h"

#include <stdlib.h>

#define FORMAT "dsdn-answer-1"

enum { FILE_MAX = 4 << 20 }; /* a page ends at 256 KiB */

/* A row may have a zero byte, which dsdn_json_load refuses. */
json_t *answer_parse(const char *text, size_t len)
{
    return json_loadb(text, len, JSON_REJECT_DUPLICATES | JSON_ALLOW_NUL, nullptr);
}

static bool read_number(const json_t *body, const char *name, uint64_t *number)
{
    int64_t value = 0;
    const bool is_good = dsdn_json_integer(json_object_get(body, name), 0, INT64_MAX, &value);
    *number = (uint64_t)value;
    return is_good;
}

static const char *printable_text(const json_t *body, const char *name)
{
    const json_t *value = json_object_get(body, name);
    const char *text = json_string_value(value);
    for (size_t i = 0; i < json_string_length(value); i++)
        if (text[i] <= ' ' || text[i] > '~') return nullptr;
    return text;
}

static const char *read_claim(struct answer_evidence *e)
{
    if (!json_is_object(e->body)) return "it is no JSON object with distinct members";
    e->question = printable_text(e->body, "question");
    e->cursor = printable_text(e->body, "cursor");
    if (!dsdn_json_hex(json_object_get(e->body, "genesis"), e->genesis, sizeof e->genesis) || !e->question ||
        !e->cursor)
        return "its genesis, question or cursor is missing or malformed";
    if (!read_number(e->body, "next", &e->next) || !read_number(e->body, "time_ms", &e->time_ms) ||
        !read_number(e->body, "height", &e->height) || !read_number(e->body, "as_of_ms", &e->as_of_ms))
        return "its next, time_ms, height or as_of_ms is missing or malformed";
    return e->next ? nullptr : "it names no batch";
}

static int read_envelope(struct answer_evidence *e, const json_t *root, struct dsdn_error *error)
{
    const char *format = json_string_value(json_object_get(root, "format"));
    const json_t *body = json_object_get(root, "body");
    uint8_t signature[DSDN_SIGNATURE_LEN], digest[32];
    if (json_is_array(root))
        return dsdn_fail(error, DSDN_E_FORMAT,
                         "this is a list; save each of its answers in a file of its own");
    if (!format || strcmp(format, FORMAT) != 0)
        return dsdn_fail(error, DSDN_E_FORMAT, "this is no evidence of an answer: its format is not " FORMAT);
    if (!dsdn_json_hex(json_object_get(root, "key"), e->signer, sizeof e->signer) ||
        !dsdn_json_hex(json_object_get(root, "signature"), signature, sizeof signature) ||
        !json_is_string(body))
        return dsdn_fail(
            error, DSDN_E_MALFORMED,
            "evidence needs a key of 64 hex digits, a signature of 128, and the body as a string");
    dsdn_tagged(ROW_ANSWER_TAG, json_string_value(body), json_string_length(body), digest);
    if (!dsdn_verify(nullptr, e->signer, digest, signature))
        return dsdn_fail(
            error, DSDN_E_CHECKSUM,
            "the key has not signed this body, so the file proves nothing; the body must be kept "
            "exactly as it came, with its final newline");
    e->body = answer_parse(json_string_value(body), json_string_length(body));
    e->flaw = read_claim(e);
    return DSDN_OK;
}

int answer_evidence_load(struct answer_evidence *e, const char *path, struct dsdn_error *error)
{
    struct dsdn_json_document document;
    uint8_t *text;
    size_t len;
    *e = (struct answer_evidence){};
    int rc = dsdn_typed_read(&dsdn_io_system, path, FILE_MAX, &text, &len, error);
    if (rc) return rc;
    rc = dsdn_json_load(&document, text, len, error);
    free(text);
    if (!rc) {
        rc = read_envelope(e, document.root, error);
        dsdn_json_unload(&document);
    }
    if (rc) dsdn_error_at(error, path, DSDN_NO_OFFSET);
    return rc;
}

void answer_evidence_free(struct answer_evidence *e)
{
    json_decref(e->body);
    *e = (struct answer_evidence){};
}

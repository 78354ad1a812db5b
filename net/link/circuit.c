#include "net/link/circuit.h"

#include <string.h>

enum { RECORD_HEAD_LEN = 5, RECORD_MAX = 16384 + 256, CHANGE_CIPHER_SPEC = 20, HANDSHAKE = 22, APPLICATION_DATA = 23, CLIENT_HELLO = 1, ALPN = 16 };

void circuit_head(enum circuit_side side, const uint8_t name[32], uint8_t out[CIRCUIT_HEAD_LEN])
{
    out[0] = CIRCUIT_MARK;
    out[1] = (uint8_t)side;
    memcpy(out + 2, name, 32);
}

/* ---- the opening ---- */

/* After a read beyond the end, `at` is NULL. */
struct reader {
    const uint8_t *at;
    size_t left;
};

static struct reader take(struct reader *r, size_t len)
{
    if (!r->at || len > r->left) return *r = (struct reader){NULL, 0};
    const struct reader part = {r->at, len};
    *r = (struct reader){r->at + len, r->left - len};
    return part;
}

static size_t take_number(struct reader *r, size_t width)
{
    const struct reader digits = take(r, width);
    size_t number = 0;
    for (size_t i = 0; i < digits.left; i++) number = number << 8 | digits.at[i];
    return number;
}

static struct reader take_vector(struct reader *r, size_t width)
{
    return take(r, take_number(r, width));
}

static bool is_text(struct reader r, const char *text)
{
    return r.at && r.left == strlen(text) && memcmp(r.at, text, r.left) == 0;
}

/* RFC 8446, section 4.1.2. */
static bool offers_only_dsdn(struct reader record)
{
    if (take_number(&record, 1) != CLIENT_HELLO) return false;
    struct reader hello = take_vector(&record, 3);
    (void)take(&hello, 2 + 32);   /* version and random */
    (void)take_vector(&hello, 1); /* session */
    (void)take_vector(&hello, 2); /* ciphers */
    (void)take_vector(&hello, 1); /* compression */
    for (struct reader extensions = take_vector(&hello, 2); extensions.left;) {
        size_t type = take_number(&extensions, 2);
        struct reader body = take_vector(&extensions, 2);
        if (type != ALPN) continue;
        struct reader names = take_vector(&body, 2), name = take_vector(&names, 1);
        return !names.left && (is_text(name, "dsdn/1") || is_text(name, "dsdn-sp/1") || is_text(name, "dsdn-svc/1"));
    }
    return false;
}

size_t circuit_opening_len(const uint8_t *bytes, size_t len)
{
    if ((len > 0 && bytes[0] != CIRCUIT_MARK) || (len > 1 && bytes[1] != CIRCUIT_CALL && bytes[1] != CIRCUIT_ANSWER)) return 0;
    if (len < CIRCUIT_HEAD_LEN || bytes[1] == CIRCUIT_ANSWER) return CIRCUIT_HEAD_LEN;
    if (len < CIRCUIT_HEAD_LEN + RECORD_HEAD_LEN) return CIRCUIT_HEAD_LEN + RECORD_HEAD_LEN;
    const uint8_t *record = bytes + CIRCUIT_HEAD_LEN;
    size_t body_len = (size_t)record[3] << 8 | record[4], total = CIRCUIT_HEAD_LEN + RECORD_HEAD_LEN + body_len;
    if (record[0] != HANDSHAKE || record[1] != 3 || total > CIRCUIT_OPENING_MAX) return 0;
    return len < total || offers_only_dsdn((struct reader){record + RECORD_HEAD_LEN, body_len}) ? total : 0;
}

const char *circuit_refusal_text(uint8_t refusal)
{
    switch (refusal) {
    case CIRCUIT_NO_RESERVATION: return "the node has no reservation at this relay";
    case CIRCUIT_BUSY: return "the relay has no free circuit";
    case CIRCUIT_NO_ANSWER: return "the node did not answer its relay";
    case CIRCUIT_FOREIGN: return "the relay carries only DSDN's protocols";
    default: return "the relay refused the circuit";
    }
}

/* ---- the rest ---- */

bool circuit_records_pass(struct circuit_records *r, const uint8_t *bytes, size_t len)
{
    for (size_t at = 0; at < len;) {
        size_t skipped = len - at < r->left ? len - at : r->left;
        at += skipped;
        r->left -= (uint32_t)skipped;
        while (at < len && r->head_len < RECORD_HEAD_LEN) r->head[r->head_len++] = bytes[at++];
        if (r->head_len < RECORD_HEAD_LEN) break;
        r->head_len = 0;
        r->left = (uint32_t)r->head[3] << 8 | r->head[4];
        if (r->head[0] < CHANGE_CIPHER_SPEC || r->head[0] > APPLICATION_DATA || r->head[1] != 3 || !r->left || r->left > RECORD_MAX) return false;
    }
    return true;
}

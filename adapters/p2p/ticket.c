#include "adapters/p2p/ticket.h"

#include "adapters/p2p/discovery.h"

#include <sodium.h>

enum {
    VERSION = 1,
    HEAD_LEN = 3, /* version and length */
    CHECKSUM_LEN = 4,
    HAS_HEADER = 1,
    HAS_CHECKPOINT = 2,
    BYTES_MAX = HEAD_LEN + 32 + NETWORK_NAME_CAP + 1 + 48 + 40 + 1 + TICKET_PEERS * (32 + TICKET_ADDRESS_CAP) + CHECKSUM_LEN,
    LABEL_MAX = 63, /* of a DNS name */
};

static const char prefix[] = "dsdnticket", alphabet[] = "abcdefghijklmnopqrstuvwxyz234567", spaces[] = " \t\r\n";

_Static_assert(sizeof prefix + (BYTES_MAX * 8 + 4) / 5 <= TICKET_TEXT_CAP, "the longest ticket fits");

static bool is_printable(char c)
{
    return c >= ' ' && c <= '~';
}

static char lower(char c)
{
    return (char)(c >= 'A' && c <= 'Z' ? c - 'A' + 'a' : c);
}

bool ticket_address_valid(const char *text)
{
    struct peer_name name;
    return strnlen(text, TICKET_ADDRESS_CAP) < TICKET_ADDRESS_CAP && !strchr(text, '@') && !peer_name_parse(text, &name, NULL);
}

static bool has_prefix(const char *text)
{
    size_t i = 0;
    while (prefix[i] && lower(text[i]) == prefix[i]) i++;
    return !prefix[i];
}

bool ticket_is_meant(const char *text)
{
    text += strspn(text, spaces);
    return strcspn(text, ".:@") > 2 * LABEL_MAX || (has_prefix(text) && !strpbrk(text, ".:"));
}

static void checksum(const uint8_t *bytes, size_t len, uint8_t out[CHECKSUM_LEN])
{
    uint8_t hash[32];
    crypto_hash_sha256(hash, bytes, len);
    memcpy(out, hash, CHECKSUM_LEN);
}

/* ---- writing ---- */

static uint8_t *put(uint8_t *at, const void *bytes, size_t len)
{
    return (uint8_t *)memcpy(at, bytes, len) + len;
}

static uint8_t *put_number(uint8_t *at, uint64_t number)
{
    dsdn_store64(at, number);
    return at + 8;
}

static uint8_t *put_text(uint8_t *at, const char *text, size_t cap)
{
    size_t len = strnlen(text, cap - 1);
    *at++ = (uint8_t)len;
    for (size_t i = 0; i < len; i++) *at++ = is_printable(text[i]) ? (uint8_t)text[i] : '?';
    return at;
}

static size_t encode(const struct ticket *t, uint8_t bytes[BYTES_MAX])
{
    bool has_checkpoint = !dsdn_zero32(t->checkpoint.root);
    uint8_t *at = put_text(put(bytes + HEAD_LEN, t->genesis, 32), t->name, sizeof t->name);
    *at++ = (uint8_t)((t->header.height ? HAS_HEADER : 0) | (has_checkpoint ? HAS_CHECKPOINT : 0));
    if (t->header.height) at = put_number(put(put_number(at, t->header.height), t->header.hash, 32), t->header.time_ms);
    if (has_checkpoint) at = put(put_number(at, t->checkpoint.sequence), t->checkpoint.root, 32);
    *at++ = (uint8_t)t->peer_cnt;
    for (uint32_t i = 0; i < t->peer_cnt; i++) at = put_text(put(at, t->peers[i].key, 32), t->peers[i].address, TICKET_ADDRESS_CAP);
    size_t len = (size_t)(at - bytes);
    bytes[0] = VERSION;
    dsdn_store16(bytes + 1, (uint16_t)(len + CHECKSUM_LEN));
    checksum(bytes, len, at);
    return len + CHECKSUM_LEN;
}

int ticket_format(const struct ticket *t, char out[TICKET_TEXT_CAP], struct dsdn_error *error)
{
    uint8_t bytes[BYTES_MAX + 1] = {0};
    if (dsdn_zero32(t->genesis) || !t->peer_cnt || t->peer_cnt > TICKET_PEERS)
        return dsdn_fail(error, DSDN_E_USAGE, "a ticket needs a genesis hash and 1 to %d peers", TICKET_PEERS);
    for (uint32_t i = 0; i < t->peer_cnt; i++)
        if (!ticket_address_valid(t->peers[i].address))
            return dsdn_fail(error, DSDN_E_USAGE, "\"%.100s\" is not an address that others can connect to", t->peers[i].address);
    size_t bits = 8 * encode(t, bytes);
    char *at = stpcpy(out, prefix);
    for (size_t bit = 0; bit < bits; bit += 5) *at++ = alphabet[(bytes[bit / 8] << 8 | bytes[bit / 8 + 1]) >> (11 - bit % 8) & 31];
    *at = 0;
    return DSDN_OK;
}

/* ---- reading ---- */

struct reader {
    const uint8_t *at, *end;
    bool failed;
};

static void take(struct reader *r, void *out, size_t len)
{
    r->failed |= len > (size_t)(r->end - r->at);
    if (r->failed) return;
    memcpy(out, r->at, len);
    r->at += len;
}

static uint64_t take_number(struct reader *r, size_t len)
{
    uint8_t bytes[8] = {0};
    take(r, bytes, len);
    return dsdn_load64(bytes);
}

/* out is zeroed. */
static void take_text(struct reader *r, char *out, size_t cap)
{
    size_t len = (size_t)take_number(r, 1);
    r->failed |= len >= cap;
    take(r, out, len);
    for (size_t i = 0; i < len && !r->failed; i++) r->failed = !is_printable(out[i]);
}

static bool decode(const uint8_t *bytes, size_t len, struct ticket *t)
{
    struct reader r = {bytes + HEAD_LEN, bytes + len - CHECKSUM_LEN, false};
    take(&r, t->genesis, 32);
    take_text(&r, t->name, sizeof t->name);
    uint64_t flags = take_number(&r, 1);
    if (flags & HAS_HEADER) {
        t->header.height = take_number(&r, 8);
        take(&r, t->header.hash, 32);
        t->header.time_ms = take_number(&r, 8);
        r.failed |= !t->header.height;
    }
    if (flags & HAS_CHECKPOINT) {
        t->checkpoint.sequence = take_number(&r, 8);
        take(&r, t->checkpoint.root, 32);
        r.failed |= dsdn_zero32(t->checkpoint.root);
    }
    t->peer_cnt = (uint32_t)take_number(&r, 1);
    r.failed |= !t->peer_cnt || t->peer_cnt > TICKET_PEERS;
    for (uint32_t i = 0; i < t->peer_cnt && !r.failed; i++) {
        take(&r, t->peers[i].key, 32);
        take_text(&r, t->peers[i].address, TICKET_ADDRESS_CAP);
        r.failed |= !ticket_address_valid(t->peers[i].address);
    }
    return !r.failed && !dsdn_zero32(t->genesis);
}

/* Counts the digits, and keeps the bytes of as many as fit. */
static int read_digits(const char *text, uint8_t bytes[BYTES_MAX + 2], size_t *cnt, struct dsdn_error *error)
{
    for (const char *at = text + sizeof prefix - 1; *at; at++) {
        const char *digit = strchr(alphabet, lower(*at));
        if (strchr(spaces, *at)) continue;
        if (!digit)
            return dsdn_fail(error, DSDN_E_USAGE, "the ticket has a typo: character %zu is '%c', but it has only letters and 2 to 7",
                             (size_t)(at - text) + 1, is_printable(*at) ? *at : '?');
        size_t bit = 5 * (*cnt)++;
        uint32_t value = (uint32_t)(digit - alphabet) << (11 - bit % 8);
        if (bit / 8 > BYTES_MAX) continue;
        bytes[bit / 8] |= (uint8_t)(value >> 8);
        bytes[bit / 8 + 1] |= (uint8_t)value;
    }
    return DSDN_OK;
}

int ticket_parse(const char *text, struct ticket *t, struct dsdn_error *error)
{
    uint8_t bytes[BYTES_MAX + 2] = {0}, sum[CHECKSUM_LEN];
    size_t cnt = 0;
    memset(t, 0, sizeof *t);
    text += strspn(text, spaces);
    if (!has_prefix(text)) return dsdn_fail(error, DSDN_E_USAGE, "the beginning of the ticket is missing or wrong: it must be \"%s\"", prefix);
    int rc = read_digits(text, bytes, &cnt, error);
    if (rc) return rc;
    size_t len = dsdn_load16(bytes + 1), expected = (8 * len + 4) / 5;
    bool plausible = len > HEAD_LEN + CHECKSUM_LEN && len <= BYTES_MAX;
    if (5 * cnt < 8 * HEAD_LEN || (plausible && cnt < expected))
        return dsdn_fail(error, DSDN_E_USAGE,
                         "the ticket is incomplete: it ends after %zu characters. If it was wrapped, copy all its lines and put them in quotes",
                         cnt + sizeof prefix - 1);
    if (plausible && cnt > expected)
        return dsdn_fail(error, DSDN_E_USAGE, "the ticket has %zu more characters than it should; copy it again", cnt - expected);
    if (plausible) checksum(bytes, len - CHECKSUM_LEN, sum);
    if (!plausible || bytes[len] || memcmp(sum, bytes + len - CHECKSUM_LEN, CHECKSUM_LEN) != 0)
        return dsdn_fail(error, DSDN_E_USAGE, "the ticket has a typo: its checksum does not match; copy it again");
    if (bytes[0] != VERSION) return dsdn_fail(error, DSDN_E_USAGE, "the ticket has version %u and needs a newer release", bytes[0]);
    return decode(bytes, len, t) ? DSDN_OK : dsdn_fail(error, DSDN_E_USAGE, "the ticket is malformed; ask for a new one");
}

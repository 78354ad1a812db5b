#include "adapters/tickets/ticket.h"

#include "adapters/p2p/discovery.h"

enum {
    HAS_HEADER = 1,
    HAS_CHECKPOINT = 2,
    HAS_SIGNERS = 4,
    SIGNERS_HEAD = 8 + 8 + 1,
    SIGNER_LEN = 32 + 2,
    CONTENT_MAX = 32 + NETWORK_NAME_CAP + 1 + 48 + 40 + 1 + TICKET_PEERS * (32 + TICKET_ADDRESS_CAP),
    LABEL_MAX = 63, /* of a DNS name */
};

static const struct word_kind kind = {"dsdnticket", "ticket"};

_Static_assert((int)CONTENT_MAX <= (int)WORD_CONTENT_MAX, "the longest ticket without signers fits");

static bool is_printable(char c)
{
    return c >= ' ' && c <= '~';
}

bool ticket_address_valid(const char *text)
{
    struct peer_name name;
    return strnlen(text, TICKET_ADDRESS_CAP) < TICKET_ADDRESS_CAP && !strchr(text, '@') && !peer_name_parse(text, &name, NULL);
}

bool ticket_is_meant(const char *text)
{
    text += strspn(text, " \t\r\n");
    return strcspn(text, ".:@") > 2 * LABEL_MAX || (word_has_prefix(&kind, text) && !strpbrk(text, ".:"));
}

/* ---- writing ---- */

static size_t encode(const struct ticket *t, uint8_t bytes[CONTENT_MAX])
{
    bool has_checkpoint = !dsdn_zero32(t->checkpoint.root);
    uint8_t *at = word_put_text(word_put(bytes, t->genesis, 32), t->name, sizeof t->name);
    for (uint8_t *c = bytes + 33; c < at; c++) *c = is_printable((char)*c) ? *c : '?';
    *at++ = (uint8_t)((t->header.height ? HAS_HEADER : 0) | (has_checkpoint ? HAS_CHECKPOINT : 0) | (t->signers.cnt ? HAS_SIGNERS : 0));
    if (t->header.height) at = word_put_number(word_put(word_put_number(at, t->header.height, 8), t->header.hash, 32), t->header.time_ms, 8);
    if (has_checkpoint) at = word_put(word_put_number(at, t->checkpoint.sequence, 8), t->checkpoint.root, 32);
    *at++ = (uint8_t)t->peer_cnt;
    for (uint32_t i = 0; i < t->peer_cnt; i++) at = word_put_text(word_put(at, t->peers[i].key, 32), t->peers[i].address, TICKET_ADDRESS_CAP);
    return (size_t)(at - bytes);
}

static uint8_t *put_signers(uint8_t *at, const struct ticket_signers *s)
{
    if (s->cnt) at = word_put_number(word_put_number(word_put_number(at, s->batches, 8), s->time_ms, 8), s->cnt, 1);
    for (uint32_t i = 0; i < s->cnt; i++) at = word_put_number(word_put(at, s->list[i].key, 32), s->list[i].weight, 2);
    return at;
}

uint32_t ticket_signers_max(const struct ticket *t)
{
    uint8_t bytes[CONTENT_MAX];
    const size_t used = encode(t, bytes) + SIGNERS_HEAD;
    const size_t cnt = used < WORD_CONTENT_MAX ? (WORD_CONTENT_MAX - used) / SIGNER_LEN : 0;
    return cnt < TICKET_SIGNERS ? (uint32_t)cnt : TICKET_SIGNERS;
}

int ticket_format(const struct ticket *t, char out[TICKET_TEXT_CAP], struct dsdn_error *error)
{
    uint8_t bytes[WORD_CONTENT_MAX];
    if (dsdn_zero32(t->genesis) || !t->peer_cnt || t->peer_cnt > TICKET_PEERS)
        return dsdn_fail(error, DSDN_E_USAGE, "a ticket needs a genesis hash and 1 to %d peers", TICKET_PEERS);
    for (uint32_t i = 0; i < t->peer_cnt; i++)
        if (!ticket_address_valid(t->peers[i].address))
            return dsdn_fail(error, DSDN_E_USAGE, "\"%.100s\" is not an address that others can connect to", t->peers[i].address);
    if (t->signers.cnt > ticket_signers_max(t))
        return dsdn_fail(error, DSDN_E_USAGE, "%u validators do not fit into the ticket", t->signers.cnt);
    const uint8_t *end = put_signers(bytes + encode(t, bytes), &t->signers);
    word_format(&kind, (struct dsdn_view){bytes, (size_t)(end - bytes)}, out);
    return DSDN_OK;
}

/* ---- reading ---- */

static void take_signers(struct word_reader *r, struct ticket_signers *s)
{
    s->batches = word_take_number(r, 8);
    s->time_ms = word_take_number(r, 8);
    s->cnt = (uint32_t)word_take_number(r, 1);
    r->failed |= !s->cnt || s->cnt > TICKET_SIGNERS;
    for (uint32_t i = 0; i < s->cnt && !r->failed; i++) {
        word_take(r, s->list[i].key, 32);
        s->list[i].weight = (uint16_t)word_take_number(r, 2);
        r->failed |= !s->list[i].weight || dsdn_zero32(s->list[i].key);
    }
}

static bool decode(const uint8_t *bytes, size_t len, struct ticket *t)
{
    struct word_reader r = {bytes, bytes + len, false};
    word_take(&r, t->genesis, 32);
    word_take_text(&r, t->name, sizeof t->name);
    for (const char *c = t->name; *c; c++) r.failed |= !is_printable(*c);
    uint64_t flags = word_take_number(&r, 1);
    if (flags & HAS_HEADER) {
        t->header.height = word_take_number(&r, 8);
        word_take(&r, t->header.hash, 32);
        t->header.time_ms = word_take_number(&r, 8);
        r.failed |= !t->header.height;
    }
    if (flags & HAS_CHECKPOINT) {
        t->checkpoint.sequence = word_take_number(&r, 8);
        word_take(&r, t->checkpoint.root, 32);
        r.failed |= dsdn_zero32(t->checkpoint.root);
    }
    t->peer_cnt = (uint32_t)word_take_number(&r, 1);
    r.failed |= !t->peer_cnt || t->peer_cnt > TICKET_PEERS;
    for (uint32_t i = 0; i < t->peer_cnt && !r.failed; i++) {
        word_take(&r, t->peers[i].key, 32);
        word_take_text(&r, t->peers[i].address, TICKET_ADDRESS_CAP);
        r.failed |= !ticket_address_valid(t->peers[i].address);
    }
    if (flags & HAS_SIGNERS) take_signers(&r, &t->signers);
    return !r.failed && !dsdn_zero32(t->genesis);
}

int ticket_parse(const char *text, struct ticket *t, struct dsdn_error *error)
{
    uint8_t bytes[WORD_CONTENT_MAX];
    size_t len;
    memset(t, 0, sizeof *t);
    int rc = word_parse(&kind, text, bytes, &len, error);
    if (rc) return rc;
    return decode(bytes, len, t) ? DSDN_OK : dsdn_fail(error, DSDN_E_USAGE, "the ticket is malformed; ask for a new one");
}

#include "sinks/transfer/frame.h"

#include "log/midstates.h"

enum {
    AT_BODY_LEN = 2,
    AT_LEAF_LEN = 4,
    AT_SESSION = 8,
    AT_SEQUENCE = 24,
    AT_DEADLINE = 32,
    AT_STATUS = 32,
    AT_WAIT = 36,
    AT_MAC = 40,
    ANSWER = 0x80,
};
_Static_assert(AT_MAC + 32 == DSDN_FRAME_HEAD, "the mac ends the head");

const char *dsdn_frame_kind_name(uint8_t kind)
{
    switch (kind & ~ANSWER) {
#define X(code, name, text)                                                                                  \
    case code: return #name;
        DSDN_FRAME_KINDS(X)
#undef X
    default: return "?";
    }
}

const char *dsdn_status_name(uint32_t status)
{
    switch (status) {
#define X(code, name, error, text)                                                                           \
    case code: return #name;
        DSDN_STATUS_LIST(X)
#undef X
    default: return "UNKNOWN";
    }
}

const char *dsdn_status_text(uint32_t status)
{
    switch (status) {
#define X(code, name, error, text)                                                                           \
    case code: return text;
        DSDN_STATUS_LIST(X)
#undef X
    default: return "it refused for a reason that this program does not know";
    }
}

int dsdn_status_error(uint32_t status)
{
#define DSDN_E_OK DSDN_OK
    switch (status) {
#define X(code, name, error, text)                                                                           \
    case code: return DSDN_E_##error;
        DSDN_STATUS_LIST(X)
#undef X
    default: return DSDN_E_IO;
    }
#undef DSDN_E_OK
}

enum dsdn_status dsdn_status_from(int error)
{
    switch (error) {
    case DSDN_OK: return DSDN_STATUS_OK;
    case DSDN_E_AGAIN:
    case DSDN_E_LOCKED: return DSDN_STATUS_BUSY;
    case DSDN_E_NOT_FOUND: return DSDN_STATUS_ABSENT;
    case DSDN_E_AUTHORITY: return DSDN_STATUS_UNWANTED;
    case DSDN_E_CHECKSUM: return DSDN_STATUS_WRONG_LEAF;
    case DSDN_E_PROOF: return DSDN_STATUS_WRONG_ROOT;
    case DSDN_E_MALFORMED: return DSDN_STATUS_WRONG_CONTENT;
    case DSDN_E_INCOMPLETE: return DSDN_STATUS_INCOMPLETE;
    case DSDN_E_NO_SPACE: return DSDN_STATUS_NO_SPACE;
    default: return DSDN_STATUS_FAILED;
    }
}

void dsdn_offer_root(const struct dsdn_offer *offer, uint8_t root[32])
{
    struct dsdn_section section;
    dsdn_section_make(&section, offer->size, offer->section, offer->hashes, offer->path);
    dsdn_section_fold(&section, offer->size, root);
}

/* ---- writing ---- */

static uint8_t *put(uint8_t *p, const void *bytes, size_t len)
{
    if (len) memcpy(p, bytes, len);
    return p + len;
}

static uint8_t *put32(uint8_t *p, uint32_t v)
{
    return put(p, &v, 4);
}
static uint8_t *put64(uint8_t *p, uint64_t v)
{
    return put(p, &v, 8);
}

static uint8_t *put_midstates(uint8_t *p, const struct dsdn_midstates *midstates)
{
    return midstates ? put(p, midstates, sizeof *midstates) : p;
}

/* Writes the head of a frame whose body ends at `end`. */
static uint32_t head_write(uint8_t *out, const uint8_t *end, uint8_t kind, size_t leaf_len,
                           const uint8_t session[16], uint64_t sequence)
{
    uint32_t body = (uint32_t)(end - out) - DSDN_FRAME_HEAD;
    memset(out, 0, DSDN_FRAME_HEAD);
    out[0] = DSDN_FRAME_VERSION;
    out[1] = kind;
    dsdn_store16(out + AT_BODY_LEN, (uint16_t)body);
    dsdn_store32(out + AT_LEAF_LEN, (uint32_t)leaf_len);
    memcpy(out + AT_SESSION, session, 16);
    dsdn_store64(out + AT_SEQUENCE, sequence);
    return DSDN_FRAME_HEAD + body;
}

uint32_t dsdn_ask_encode(const struct dsdn_ask *r, uint8_t *out)
{
    uint8_t *p = out + DSDN_FRAME_HEAD;
    if (r->kind == DSDN_ASK_HELLO) {
        p = put(p, r->genesis, 32);
        p = put(p, r->node, 32);
        p = put(p, r->ephemeral, 32);
    } else if (r->kind == DSDN_ASK_PROVE) {
        p = put64(p, r->clock_ms);
        p = put(p, r->ephemeral, 32);
        p = put(p, r->peer, 32);
        p = put(p, r->signature, 64);
    } else if (r->kind == DSDN_ASK_TAIL) {
        p = put(p, r->tail, DSDN_TAIL_ASK_BYTES);
    } else {
        p = put(p, r->chunk, 32);
    }
    if (r->kind == DSDN_ASK_GET || r->kind == DSDN_ASK_PUT) p = put32(p, r->leaf);
    if (r->kind == DSDN_ASK_GET && r->wants_midstates) p = put32(p, DSDN_FEATURE_MIDSTATES);
    if (r->kind == DSDN_ASK_PUT) p = put_midstates(p, r->midstates);
    if ((r->kind == DSDN_ASK_HAVE || r->kind == DSDN_ASK_LEAVES) && r->section) p = put32(p, r->section);
    if (r->kind == DSDN_ASK_CREDIT) p = put(p, r->signature, 64);
    if (r->kind == DSDN_ASK_CHALLENGE) p = put(p, r->random, 32);
    if (r->kind == DSDN_ASK_HOLD) p = put32(put32(p, r->leaf), r->hold_ms);
    if (r->kind == DSDN_ASK_OFFER) {
        p = put(p, r->offer.object, 32);
        p = put(p, r->offer.content, 32);
        p = put32(p, r->offer.life);
        p = put32(p, r->offer.index);
        p = put32(p, r->offer.size);
        if (dsdn_size_is_large(r->offer.size)) p = put32(p, r->offer.section);
        p = put(p, r->offer.hashes, (size_t)dsdn_section_leaves(r->offer.size, r->offer.section) * 32);
        p = put(p, r->offer.path, (size_t)dsdn_section_siblings(r->offer.size, r->offer.section) * 32);
    }
    const bool has_leaf = r->kind == DSDN_ASK_PUT || r->kind == DSDN_ASK_TAIL;
    uint32_t len = head_write(out, p, r->kind, has_leaf ? r->bytes.len : 0, r->session, r->sequence);
    dsdn_store64(out + AT_DEADLINE, r->deadline_ms);
    return len;
}

static uint8_t *reply_body(const struct dsdn_reply *a, uint8_t *p)
{
    switch (a->kind) {
    case DSDN_ASK_HELLO:
        p = put64(p, a->clock_ms);
        p = put(p, a->ephemeral, 32);
        return put(p, a->signature, 64);
    case DSDN_ASK_HAVE:
    case DSDN_ASK_OFFER:
        p = put32(p, a->have.place);
        p = put32(p, a->have.size);
        p = put(p, a->have.there, sizeof a->have.there);
        return dsdn_size_is_large(a->have.size) ? put32(put32(p, a->have.section), a->have.there_cnt) : p;
    case DSDN_ASK_LEAVES:
        if (a->path.count) p = put(put32(p, a->path.count), a->path.items, (size_t)a->path.count * 32);
        return put(p, a->hashes.items, (size_t)a->hashes.count * 32);
    case DSDN_ASK_GET:
        p = put(p, a->served, 32);
        return put_midstates(put(p, a->signature, 64), a->midstates);
    case DSDN_ASK_CREDIT: return put64(p, (uint64_t)a->credit);
    case DSDN_ASK_TAIL: return put(p, a->tail, DSDN_TAIL_ANSWER_BYTES);
    case DSDN_ASK_COMMIT: return put(p, a->signature, 64);
    case DSDN_ASK_CHALLENGE:
        p = put32(p, a->block);
        p = put32(p, (uint32_t)a->bytes.len | a->path.count << 16);
        p = put(p, a->bytes.bytes, a->bytes.len);
        return put(p, a->path.items, (size_t)a->path.count * 32);
    default: return p;
    }
}

uint32_t dsdn_reply_encode(const struct dsdn_reply *a, uint8_t *out)
{
    bool ok = a->status == DSDN_STATUS_OK;
    const uint8_t *end = ok ? reply_body(a, out + DSDN_FRAME_HEAD) : out + DSDN_FRAME_HEAD;
    const bool has_leaf = ok && (a->kind == DSDN_ASK_GET || a->kind == DSDN_ASK_TAIL);
    uint32_t len = head_write(out, end, a->kind | ANSWER, has_leaf ? a->bytes.len : 0, a->session, a->sequence);
    dsdn_store32(out + AT_STATUS, a->status);
    dsdn_store32(out + AT_WAIT, a->wait_ms);
    return len;
}

/* ---- reading ---- */

/* What is left of a body; `bad` once something was asked for that is not there. */
struct body {
    const uint8_t *at;
    size_t left;
    bool bad;
};

static const uint8_t *take(struct body *b, size_t len)
{
    static const uint8_t nothing[64];
    if (b->bad || b->left < len) {
        b->bad = true;
        return nothing;
    }
    b->at += len;
    b->left -= len;
    return b->at - len;
}

static uint32_t take32(struct body *b)
{
    return dsdn_load32(take(b, 4));
}
static uint64_t take64(struct body *b)
{
    return dsdn_load64(take(b, 8));
}

/* Hashes to the end of the body. */
static struct dsdn_list take_hashes(struct body *b)
{
    uint32_t cnt = (uint32_t)(b->left / 32);
    if (b->left % 32) b->bad = true;
    return (struct dsdn_list){take(b, (size_t)cnt * 32), cnt, cnt * 32};
}

/* They are optional, and only a full leaf has any. */
static const struct dsdn_midstates *take_midstates(struct body *b, size_t leaf_len)
{
    if (b->left != sizeof(struct dsdn_midstates) || leaf_len != DSDN_LEAF_BYTES) return NULL;
    return (const struct dsdn_midstates *)take(b, b->left);
}

/* Version and lengths of a frame, and that it is of the wanted direction; its body, and its leaf. */
static int head_read(const uint8_t *bytes, size_t len, uint8_t direction, struct body *body,
                     struct dsdn_view *leaf, struct dsdn_error *error)
{
    if (len >= 1 && bytes[0] != DSDN_FRAME_VERSION)
        return dsdn_fail(error, DSDN_E_FORMAT, "a frame of version %u; this program supports version %u", bytes[0],
                         DSDN_FRAME_VERSION);
    if (len < DSDN_FRAME_HEAD)
        return dsdn_fail(error, DSDN_E_MALFORMED, "a frame of length %zu is too short for its header", len);
    size_t body_len = dsdn_load16(bytes + AT_BODY_LEN), leaf_len = dsdn_load32(bytes + AT_LEAF_LEN);
    if ((bytes[1] & ANSWER) != direction || body_len > DSDN_FRAME_BODY_MAX || leaf_len > DSDN_LEAF_BYTES ||
        DSDN_FRAME_HEAD + body_len + leaf_len != len)
        return dsdn_fail(error, DSDN_E_MALFORMED, "a frame of %zu bytes declares kind %u, body %zu, leaf %zu",
                         len, bytes[1], body_len, leaf_len);
    *body = (struct body){bytes + DSDN_FRAME_HEAD, body_len, false};
    *leaf = (struct dsdn_view){bytes + DSDN_FRAME_HEAD + body_len, leaf_len};
    return 0;
}

static int misshaped(struct dsdn_error *error, uint8_t kind)
{
    return dsdn_fail(error, DSDN_E_MALFORMED, "the body of %s is malformed",
                     dsdn_frame_kind_name(kind));
}

static void offer_take(struct body *b, struct dsdn_offer *offer)
{
    offer->object = take(b, 32);
    offer->content = take(b, 32);
    offer->life = take32(b);
    offer->index = take32(b);
    offer->size = take32(b);
    if (dsdn_size_is_large(offer->size)) offer->section = take32(b);
    uint32_t leaves = dsdn_section_leaves(offer->size, offer->section);
    offer->hashes = take(b, 32 * (size_t)leaves);
    offer->path = take(b, 32 * (size_t)dsdn_section_siblings(offer->size, offer->section));
    if (!leaves || offer->size > DSDN_CHUNK_LARGE_MAX) b->bad = true;
}

/* Section 0 is not written. */
static uint32_t section_take(struct body *b)
{
    if (!b->left) return 0;
    uint32_t section = take32(b);
    if (!section || section >= DSDN_SECTIONS_MAX) b->bad = true;
    return section;
}

int dsdn_ask_decode(const uint8_t *bytes, size_t len, struct dsdn_ask *r, struct dsdn_error *error)
{
    static const uint8_t zeros[DSDN_FRAME_HEAD];
    struct body b = {NULL, 0, true};
    *r = (struct dsdn_ask){.kind = 0};
    int rc = head_read(bytes, len, 0, &b, &r->bytes, error);
    if (rc) return rc;
    r->kind = bytes[1];
    memcpy(r->session, bytes + AT_SESSION, 16);
    r->sequence = dsdn_load64(bytes + AT_SEQUENCE);
    r->deadline_ms = dsdn_load64(bytes + AT_DEADLINE);
    r->mac = bytes + AT_MAC;
    if (r->kind >= DSDN_ASK_HAVE && r->kind != DSDN_ASK_TAIL) r->chunk = take(&b, 32);
    switch (r->kind) {
    case DSDN_ASK_HELLO:
        r->genesis = take(&b, 32);
        r->node = take(&b, 32);
        r->ephemeral = take(&b, 32);
        if (memcmp(bytes + AT_SESSION, zeros, DSDN_FRAME_HEAD - AT_SESSION) != 0) b.bad = true;
        break;
    case DSDN_ASK_PROVE:
        r->clock_ms = take64(&b);
        r->ephemeral = take(&b, 32);
        r->peer = take(&b, 32);
        r->signature = take(&b, 64);
        break;
    case DSDN_ASK_HAVE:
    case DSDN_ASK_LEAVES: r->section = section_take(&b); break;
    case DSDN_ASK_COMMIT: break;
    case DSDN_ASK_GET:
        r->leaf = take32(&b);
        r->wants_midstates = b.left != 0;
        if (r->wants_midstates && take32(&b) != DSDN_FEATURE_MIDSTATES) b.bad = true;
        break;
    case DSDN_ASK_PUT:
        r->leaf = take32(&b);
        r->midstates = take_midstates(&b, r->bytes.len);
        break;
    case DSDN_ASK_OFFER: offer_take(&b, &r->offer); break;
    case DSDN_ASK_CREDIT:
        r->peer = r->chunk;
        r->signature = take(&b, 64);
        break;
    case DSDN_ASK_TAIL: r->tail = take(&b, DSDN_TAIL_ASK_BYTES); break;
    case DSDN_ASK_CHALLENGE: r->random = take(&b, 32); break;
    case DSDN_ASK_HOLD:
        r->leaf = take32(&b);
        r->hold_ms = take32(&b);
        break;
    default: return dsdn_fail(error, DSDN_E_MALFORMED, "a request of unknown kind %u", r->kind);
    }
    if (b.bad || b.left || r->leaf >= DSDN_LARGE_LEAVES_MAX ||
        (r->kind != DSDN_ASK_TAIL && (r->kind == DSDN_ASK_PUT) != (r->bytes.len != 0)))
        return misshaped(error, r->kind);
    return 0;
}

static uint32_t bits_set(const struct dsdn_have *have, uint32_t leaves)
{
    uint32_t cnt = 0;
    for (uint32_t i = 0; i < leaves; i++) cnt += dsdn_leaf_bit(have->there, i);
    return cnt;
}

/* Bits are set only for leaves that the section has, and for all of them when a small chunk is stored. */
static bool have_valid(const struct dsdn_have *have)
{
    uint32_t leaves = dsdn_section_leaves(have->size, have->section), there = bits_set(have, leaves);
    if (have->size > DSDN_CHUNK_LARGE_MAX || (have->place == DSDN_HAVE_ABSENT) != (have->size == 0) ||
        there != bits_set(have, DSDN_SECTION_LEAVES))
        return false;
    if (dsdn_size_is_large(have->size))
        return leaves && there <= have->there_cnt && have->there_cnt <= dsdn_leaves(have->size);
    return have->place != DSDN_HAVE_STORED || there == leaves;
}

static void have_take(struct body *b, struct dsdn_have *have)
{
    uint32_t place = take32(b);
    have->place = (uint8_t)place;
    have->size = take32(b);
    memcpy(have->there, take(b, sizeof have->there), sizeof have->there);
    bool large = dsdn_size_is_large(have->size);
    have->section = large ? take32(b) : 0;
    have->there_cnt = large ? take32(b) : bits_set(have, DSDN_SECTION_LEAVES);
    if (place > DSDN_HAVE_STORED || !have_valid(have)) b->bad = true;
}

static void leaves_take(struct body *b, struct dsdn_reply *a)
{
    if (b->left % 32) {
        uint32_t cnt = take32(b);
        if (!cnt || cnt > DSDN_SECTION_PATH) b->bad = true;
        a->path = (struct dsdn_list){take(b, 32 * (size_t)cnt), cnt, 32 * cnt};
    }
    a->hashes = take_hashes(b);
    if (!a->hashes.count || a->hashes.count > DSDN_SECTION_LEAVES) b->bad = true;
}

static void block_take(struct body *b, struct dsdn_reply *a)
{
    a->block = take32(b);
    uint32_t lengths = take32(b), len = lengths & 0xffff;
    a->bytes = (struct dsdn_view){len <= DSDN_TREE_BLOCK ? take(b, len) : NULL, len};
    a->path = take_hashes(b);
    if (!len || len > DSDN_TREE_BLOCK || a->path.count != lengths >> 16 || !a->path.count ||
        a->path.count > DSDN_LARGE_PATH)
        b->bad = true;
}

int dsdn_reply_decode(const uint8_t *bytes, size_t len, struct dsdn_reply *a, struct dsdn_error *error)
{
    struct body b = {NULL, 0, true};
    *a = (struct dsdn_reply){.kind = 0};
    int rc = head_read(bytes, len, ANSWER, &b, &a->bytes, error);
    if (rc) return rc;
    size_t leaf_len = a->bytes.len;
    a->kind = bytes[1] & (uint8_t)~ANSWER;
    memcpy(a->session, bytes + AT_SESSION, 16);
    a->sequence = dsdn_load64(bytes + AT_SEQUENCE);
    a->status = dsdn_load32(bytes + AT_STATUS);
    a->wait_ms = dsdn_load32(bytes + AT_WAIT);
    a->mac = bytes + AT_MAC;
    if (a->status != DSDN_STATUS_OK) /* kind 0: to what could not be read */
        return b.left || leaf_len ? misshaped(error, a->kind) : 0;
    switch (a->kind) {
    case DSDN_ASK_HELLO:
        a->clock_ms = take64(&b);
        a->ephemeral = take(&b, 32);
        a->signature = take(&b, 64);
        break;
    case DSDN_ASK_PROVE:
    case DSDN_ASK_HOLD:
    case DSDN_ASK_PUT: break;
    case DSDN_ASK_HAVE:
    case DSDN_ASK_OFFER: have_take(&b, &a->have); break;
    case DSDN_ASK_LEAVES: leaves_take(&b, a); break;
    case DSDN_ASK_GET:
        a->served = take(&b, 32);
        a->signature = take(&b, 64);
        a->midstates = take_midstates(&b, leaf_len);
        break;
    case DSDN_ASK_COMMIT: a->signature = take(&b, 64); break;
    case DSDN_ASK_CREDIT: a->credit = (int64_t)take64(&b); break;
    case DSDN_ASK_TAIL: a->tail = take(&b, DSDN_TAIL_ANSWER_BYTES); break;
    case DSDN_ASK_CHALLENGE: block_take(&b, a); break;
    default: return dsdn_fail(error, DSDN_E_MALFORMED, "a response of unknown kind %u", a->kind);
    }
    if (b.bad || b.left || (a->kind != DSDN_ASK_TAIL && (a->kind == DSDN_ASK_GET) != (leaf_len != 0)))
        return misshaped(error, a->kind);
    return 0;
}

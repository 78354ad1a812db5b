#include "products/audit/browser/portable/unzstd.h"
#include "products/audit/browser/portable/entropy.h"

#include <stdlib.h>

enum { BLOCK_MAX = 128 << 10 };
enum { RAW, RUN, COMPRESSED, REPEATED }; /* types of blocks, of literals, and of sequence tables */
enum { LITERAL_LEN, OFFSET, MATCH_LEN, FIELDS };

struct unzstd {
    uint8_t *out;
    size_t len, cap, block_max;
    uint32_t recent[3]; /* offsets */
    struct fse tables[FIELDS];
    struct huffman huffman;
    uint8_t literals[BLOCK_MAX];
};

struct unzstd *unzstd_new(void)
{
    return malloc(sizeof(struct unzstd));
}

/* Takes a little-endian number of up to eight bytes. */
static bool take_number(struct dsdn_view *in, size_t len, uint64_t *number)
{
    const uint8_t *bytes = take(in, len);
    *number = 0;
    while (bytes && len--) *number = *number << 8 | bytes[len];
    return bytes;
}

static bool append(struct unzstd *d, const uint8_t *bytes, size_t len)
{
    if (!bytes || len > d->cap - d->len) return false;
    if (len) memcpy(d->out + d->len, bytes, len);
    d->len += len;
    return true;
}

/* ---- literals (RFC 8878, 3.1.1.3.1) ---- */

static bool four_streams(struct unzstd *d, struct dsdn_view in, size_t len)
{
    const uint8_t *sizes = take(&in, 6);
    size_t part = (len + 3) / 4;
    if (!sizes || len < 6) return false;
    for (size_t i = 0; i < 3; i++) {
        struct dsdn_view stream = {.len = dsdn_load16(sizes + 2 * i)};
        stream.bytes = take(&in, stream.len);
        if (!stream.bytes || !huffman_decode(&d->huffman, stream, d->literals + i * part, part)) return false;
    }
    return huffman_decode(&d->huffman, in, d->literals + 3 * part, len - 3 * part);
}

static bool read_literals(struct unzstd *d, struct dsdn_view *in, struct dsdn_view *literals)
{
    unsigned type = bits_at(*in, 0, 2), format = bits_at(*in, 2, 2);
    uint64_t head;
    if (type < COMPRESSED) {
        if (!take_number(in, format % 2 ? 2 + format / 2 : 1, &head)) return false;
        size_t len = (size_t)(head >> (3 + format % 2));
        const uint8_t *bytes = take(in, type == RAW ? len : 1);
        if (!bytes || len > d->block_max) return false;
        *literals = (struct dsdn_view){type == RAW ? bytes : memset(d->literals, *bytes, len), len};
        return true;
    }
    unsigned width = format < 2 ? 10 : 6 + 4 * format;
    if (!take_number(in, (4 + 2 * width) / 8, &head)) return false;
    size_t len = (size_t)(head >> 4) & ((1u << width) - 1);
    struct dsdn_view coded = {.len = (size_t)(head >> (4 + width))};
    coded.bytes = take(in, coded.len);
    if (!coded.bytes || !len || len > d->block_max) return false;
    if (type == COMPRESSED ? !huffman_read(&d->huffman, &coded) : !d->huffman.log) return false;
    *literals = (struct dsdn_view){d->literals, len};
    return format ? four_streams(d, coded, len) : huffman_decode(&d->huffman, coded, d->literals, len);
}

/* ---- sequences (3.1.1.3.2) ---- */

static const struct field {
    unsigned symbols, log_max, default_symbols, default_log;
    int16_t defaults[FSE_SYMBOLS_MAX];
} fields[FIELDS] = {
    [LITERAL_LEN] = {36, 9, 36, 6, {4, 3, 2, 2, 2, 2, 2, 2, 2, 2, 2, 2, 2, 1, 1,  1,  2,  2,
                                    2, 2, 2, 2, 2, 2, 2, 3, 2, 1, 1, 1, 1, 1, -1, -1, -1, -1}},
    [OFFSET] = {32, 8, 29, 5, {1, 1, 1, 1, 1, 1, 2, 2, 2, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, -1, -1, -1, -1, -1}},
    [MATCH_LEN] = {53, 9, 53, 6, {1, 4, 3, 2, 2, 2, 2, 2, 2, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1,  1,  1,  1,  1,  1,  1, 1,
                                  1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, -1, -1, -1, -1, -1, -1, -1}}};

/* The smaller codes stand for themselves.  These have a base and a number of extra bits. */
static const struct range {
    uint32_t base, bits;
} literal_ranges[36 - 16] = {{16, 1},    {18, 1},    {20, 1},    {22, 1},    {24, 2},     {28, 2},     {32, 3},
                             {40, 3},    {48, 4},    {64, 6},    {128, 7},   {256, 8},    {512, 9},    {1024, 10},
                             {2048, 11}, {4096, 12}, {8192, 13}, {16384, 14}, {32768, 15}, {65536, 16}},
  match_ranges[53 - 32] = {{35, 1},    {37, 1},    {39, 1},    {41, 1},    {43, 2},     {47, 2},     {51, 3},
                           {59, 3},    {67, 4},    {83, 4},    {99, 5},    {131, 7},    {259, 8},    {515, 9},
                           {1027, 10}, {2051, 11}, {4099, 12}, {8195, 13}, {16387, 14}, {32771, 15}, {65539, 16}};

static uint32_t read_range(const struct range *range, struct stream *s)
{
    return range->base + stream_read(s, range->bits);
}

static bool read_table(struct fse *t, const struct field *field, unsigned type, struct dsdn_view *in)
{
    if (type == COMPRESSED) return fse_read(t, in, field->symbols, field->log_max);
    if (type == RAW) fse_build(t, field->defaults, field->default_symbols, field->default_log);
    if (type == RUN) {
        const uint8_t *symbol = take(in, 1);
        if (!symbol || *symbol >= field->symbols) return false;
        t->ready = true;
        t->log = 0;
        t->states[0] = (struct fse_state){.symbol = *symbol};
    }
    return t->ready;
}

/* Values up to 3 name a recent offset (3.1.1.5). */
static uint32_t resolve_offset(uint32_t recent[3], uint32_t value, bool has_literals)
{
    uint32_t which = value > 3 ? 4 : value - has_literals;
    if (!which) return recent[0];
    uint32_t offset = which == 4 ? value - 3 : which == 3 ? recent[0] - 1 : recent[which];
    if (which > 1) recent[2] = recent[1];
    recent[1] = recent[0];
    return recent[0] = offset;
}

static bool append_match(struct unzstd *d, uint32_t offset, uint32_t len)
{
    if (!offset || offset > d->len || len > d->cap - d->len) return false;
    uint8_t *to = d->out + d->len;
    const uint8_t *from = to - offset;
    d->len += len;
    for (; offset >= 8 && len >= 8; len -= 8, to += 8, from += 8) memcpy(to, from, 8);
    while (len--) *to++ = *from++;
    return true;
}

static bool run_sequences(struct unzstd *d, struct dsdn_view in, uint64_t cnt, struct dsdn_view *literals)
{
    const struct fse_state *state[FIELDS];
    const uint8_t *types = take(&in, 1);
    struct stream s;
    if (!types || *types & 3) return false;
    for (unsigned i = 0; i < FIELDS; i++)
        if (!read_table(&d->tables[i], &fields[i], *types >> (6 - 2 * i) & 3, &in)) return false;
    if (!stream_open(&s, in)) return false;
    for (unsigned i = 0; i < FIELDS; i++) state[i] = fse_first(&d->tables[i], &s);
    for (;;) {
        uint32_t literal_len = state[LITERAL_LEN]->symbol, offset = state[OFFSET]->symbol, match_len = state[MATCH_LEN]->symbol;
        offset = (1u << offset) + stream_read(&s, offset);
        match_len = match_len < 32 ? match_len + 3 : read_range(&match_ranges[match_len - 32], &s);
        if (literal_len >= 16) literal_len = read_range(&literal_ranges[literal_len - 16], &s);
        offset = resolve_offset(d->recent, offset, literal_len > 0);
        if (s.left < 0 || !append(d, take(literals, literal_len), literal_len) || !append_match(d, offset, match_len)) return false;
        if (!--cnt) return s.left == 0;
        state[LITERAL_LEN] = fse_next(&d->tables[LITERAL_LEN], state[LITERAL_LEN], &s);
        state[MATCH_LEN] = fse_next(&d->tables[MATCH_LEN], state[MATCH_LEN], &s);
        state[OFFSET] = fse_next(&d->tables[OFFSET], state[OFFSET], &s);
    }
}

static bool compressed_block(struct unzstd *d, struct dsdn_view in)
{
    struct dsdn_view literals;
    uint64_t first, more;
    size_t start = d->len;
    if (in.len > d->block_max || !read_literals(d, &in, &literals) || !take_number(&in, 1, &first)) return false;
    if (!take_number(&in, first < 128 ? 0 : first < 255 ? 1 : 2, &more)) return false;
    uint64_t cnt = first < 128 ? first : first < 255 ? ((first - 128) << 8) + more : 0x7f00 + more;
    if (cnt ? !run_sequences(d, in, cnt, &literals) : first || in.len) return false;
    return append(d, literals.bytes, literals.len) && d->len - start <= d->block_max;
}

/* ---- the checksum: XXH64 with seed 0 ---- */

static const uint64_t prime[5] = {0x9e3779b185ebca87, 0xc2b2ae3d27d4eb4f, 0x165667b19e3779f9, 0x85ebca77c2b2ae63, 0x27d4eb2f165667c5};

static uint64_t rotate(uint64_t x, unsigned n)
{
    return x << n | x >> (64 - n);
}

static uint64_t mix(uint64_t sum, uint64_t word)
{
    return rotate(sum + word * prime[1], 31) * prime[0];
}

static uint32_t checksum(const uint8_t *bytes, size_t len)
{
    uint64_t lanes[4] = {prime[0] + prime[1], prime[1], 0, 0 - prime[0]}, h = prime[4];
    size_t at = 0;
    for (; at < len / 32 * 32; at += 8) lanes[at / 8 % 4] = mix(lanes[at / 8 % 4], dsdn_load64(bytes + at));
    if (at) {
        h = rotate(lanes[0], 1) + rotate(lanes[1], 7) + rotate(lanes[2], 12) + rotate(lanes[3], 18);
        for (int i = 0; i < 4; i++) h = (h ^ mix(0, lanes[i])) * prime[0] + prime[3];
    }
    h += len;
    for (; len - at >= 8; at += 8) h = rotate(h ^ mix(0, dsdn_load64(bytes + at)), 27) * prime[0] + prime[3];
    for (; len - at >= 4; at += 4) h = rotate(h ^ dsdn_load32(bytes + at) * prime[0], 23) * prime[1] + prime[2];
    for (; at < len; at++) h = rotate(h ^ bytes[at] * prime[4], 11) * prime[0];
    h = (h ^ h >> 33) * prime[1];
    h = (h ^ h >> 29) * prime[2];
    return (uint32_t)(h ^ h >> 32);
}

/* ---- frames (3.1.1) ---- */

struct header {
    uint64_t content_len; /* UINT64_MAX: not declared */
    uint64_t window;
    bool has_checksum;
};

static bool read_header(struct dsdn_view *in, struct header *h)
{
    uint64_t magic, flags, window;
    if (!take_number(in, 4, &magic) || magic != UNZSTD_MAGIC || !take_number(in, 1, &flags) || flags & 0x0b) return false;
    bool single_segment = flags & 0x20;
    size_t size_len = flags >> 6 ? (size_t)1 << (flags >> 6) : single_segment;
    if (!take_number(in, !single_segment, &window) || window >> 3 > 20 || !take_number(in, size_len, &h->content_len)) return false;
    if (size_len == 2) h->content_len += 256;
    if (!size_len) h->content_len = UINT64_MAX;
    h->window = single_segment ? h->content_len : (8 + (window & 7)) << (7 + (window >> 3));
    h->has_checksum = flags & 4;
    return true;
}

struct block {
    bool last;
    unsigned type;
    size_t size; /* of a run: how often its byte is repeated */
    const uint8_t *bytes;
};

static bool read_block(struct dsdn_view *in, struct block *b)
{
    uint64_t head;
    if (!take_number(in, 3, &head)) return false;
    *b = (struct block){.last = head & 1, .type = head >> 1 & 3, .size = (size_t)(head >> 3)};
    b->bytes = take(in, b->type == RUN ? 1 : b->size);
    return b->bytes && b->type != REPEATED;
}

static bool decode_block(struct unzstd *d, const struct block *b)
{
    if (b->type == COMPRESSED) return compressed_block(d, (struct dsdn_view){b->bytes, b->size});
    if (b->size > d->block_max || b->size > d->cap - d->len) return false;
    if (b->type == RAW) return append(d, b->bytes, b->size);
    if (b->size) memset(d->out + d->len, *b->bytes, b->size);
    d->len += b->size;
    return true;
}

uint64_t unzstd_content_len(const uint8_t *in, size_t len)
{
    struct header header;
    return read_header(&(struct dsdn_view){in, len}, &header) ? header.content_len : UINT64_MAX;
}

size_t unzstd_frame_len(const uint8_t *in, size_t len)
{
    struct dsdn_view rest = {in, len};
    struct header header;
    struct block block = {0};
    if (!read_header(&rest, &header)) return UNZSTD_INVALID;
    while (!block.last)
        if (!read_block(&rest, &block)) return UNZSTD_INVALID;
    return take(&rest, header.has_checksum ? 4 : 0) ? len - rest.len : UNZSTD_INVALID;
}

size_t unzstd(struct unzstd *d, uint8_t *out, size_t cap, const uint8_t *in, size_t len)
{
    struct dsdn_view rest = {in, len};
    struct header header;
    struct block block = {0};
    if (!read_header(&rest, &header)) return UNZSTD_INVALID;
    d->out = out;
    d->len = 0;
    d->cap = cap;
    d->block_max = header.window < BLOCK_MAX ? (size_t)header.window : BLOCK_MAX;
    memcpy(d->recent, (uint32_t[]){1, 4, 8}, sizeof d->recent);
    d->huffman.log = 0;
    for (unsigned i = 0; i < FIELDS; i++) d->tables[i].ready = false;
    while (!block.last)
        if (!read_block(&rest, &block) || !decode_block(d, &block)) return UNZSTD_INVALID;
    if (header.content_len != UINT64_MAX && header.content_len != d->len) return UNZSTD_INVALID;
    if (rest.len != (header.has_checksum ? 4u : 0u)) return UNZSTD_INVALID;
    return !header.has_checksum || dsdn_load32(rest.bytes) == checksum(out, d->len) ? d->len : UNZSTD_INVALID;
}

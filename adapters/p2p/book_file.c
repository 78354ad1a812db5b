/* book_file.c: the bytes of peers.dat (docs/formats/peers.md). */
#include "adapters/p2p/book.h"
#include "log/hash.h"

enum { HEAD_LEN = 132, ENTRY_LEN = 86, SUM_LEN = 32 };

static const uint8_t magic[8] = {'D', 'S', 'D', 'N', 'P', 'E', 'E', 'R'};
static const uint32_t version = 1;

static void encode_entry(const struct book_entry *e, uint8_t *out)
{
    memcpy(out, e->key, 32);
    peer_address_encode(&e->address, out + 32);
    out[50] = e->role;
    out[51] = e->class_;
    out[52] = e->source;
    out[53] = e->scope;
    out[54] = e->tried;
    out[55] = e->failures_in_row;
    dsdn_store32(out + 56, e->successes);
    dsdn_store32(out + 60, e->failures);
    dsdn_store32(out + 64, e->added_s);
    dsdn_store32(out + 68, e->seen_s);
    dsdn_store32(out + 72, e->connected_s);
    dsdn_store64(out + 76, e->source_group);
    dsdn_store16(out + 84, e->record_len);
    if (e->record) memcpy(out + ENTRY_LEN, e->record, e->record_len);
}

static struct book_entry decode_entry(const uint8_t *in)
{
    struct book_entry e = {.address = peer_address_decode(in + 32),
                           .role = in[50],
                           .class_ = in[51],
                           .source = in[52],
                           .scope = in[53],
                           .tried = in[54],
                           .failures_in_row = in[55],
                           .successes = dsdn_load32(in + 56),
                           .failures = dsdn_load32(in + 60),
                           .added_s = dsdn_load32(in + 64),
                           .seen_s = dsdn_load32(in + 68),
                           .connected_s = dsdn_load32(in + 72),
                           .source_group = dsdn_load64(in + 76),
                           .record_len = dsdn_load16(in + 84)};
    memcpy(e.key, in, 32);
    return e;
}

int book_encode(const struct book *b, struct dsdn_buffer *out, struct dsdn_error *error)
{
    size_t len = HEAD_LEN + 4;
    for (uint32_t i = 0; i < b->cnt; i++) len += ENTRY_LEN + (size_t)b->entries[i]->record_len;
    int rc = dsdn_buffer_reserve(out, len + SUM_LEN, error);
    if (rc) return rc;
    uint8_t *at = out->bytes;
    memcpy(at, magic, 8);
    dsdn_store32(at + 8, version);
    memcpy(at + 12, b->genesis, 32);
    memcpy(at + 44, b->secret, 16);
    dsdn_store64(at + 60, b->counter);
    memcpy(at + 68, b->anchors, sizeof b->anchors);
    dsdn_store32(at + HEAD_LEN, b->cnt);
    at += HEAD_LEN + 4;
    for (uint32_t i = 0; i < b->cnt; at += ENTRY_LEN + b->entries[i++]->record_len) encode_entry(b->entries[i], at);
    dsdn_sha256(out->bytes, len, at);
    out->len = len + SUM_LEN;
    return DSDN_OK;
}

static const char *check_entry(const struct book *b, const struct book_entry *e, struct dsdn_view record)
{
    struct peer_record r;
    if (dsdn_zero32(e->key) || book_find(b, e->key)) return "its key is zero or appears twice";
    if (!peer_address_usable(&e->address, IP_LOOPBACK)) return "its address cannot be dialled";
    if (e->role >= ROLE_CNT || !peer_class_fits(e->role, e->class_)) return "its role or class is unknown";
    if (e->source >= SOURCE_CNT || e->scope > IP_PUBLIC) return "its source is unknown";
    if (!record.len) return NULL;
    const char *wrong = peer_record_decode(record, &r);
    return wrong || dsdn_equal32(r.key, e->key) ? wrong : "its record is that of another key";
}

/* The limits of the buckets hold for a file too: an entry without room is left out. */
int book_restore(struct book *b, const struct book_entry *entry, struct dsdn_view record, struct dsdn_error *error)
{
    const char *wrong = check_entry(b, entry, record);
    if (wrong) return dsdn_fail(error, DSDN_E_MALFORMED, "an entry of the address book is invalid: %s", wrong);
    struct book_entry *e = book_add(b, entry, 0);
    memset(b->challenged, 0, 32);
    if (e && record.len && !book_set_record(b, e, record)) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for the address book");
    return DSDN_OK;
}

static int decode_entries(const uint8_t *at, const uint8_t *end, uint32_t cnt, struct book *b, struct dsdn_error *error)
{
    for (; cnt && end - at >= ENTRY_LEN; cnt--) {
        const struct book_entry e = decode_entry(at);
        if (end - at - ENTRY_LEN < e.record_len) break;
        int rc = book_restore(b, &e, (struct dsdn_view){at + ENTRY_LEN, e.record_len}, error);
        if (rc) return rc;
        at += ENTRY_LEN + e.record_len;
    }
    return cnt || at != end ? dsdn_fail(error, DSDN_E_MALFORMED, "the entries of the address book do not match its length") : DSDN_OK;
}

int book_decode(struct dsdn_view bytes, struct book *b, struct dsdn_error *error)
{
    const uint8_t *in = bytes.bytes;
    uint8_t sum[SUM_LEN];
    *b = (struct book){.cnt = 0};
    if (bytes.len < HEAD_LEN + 4 + SUM_LEN || memcmp(in, magic, 8) != 0 || dsdn_load32(in + 8) != version)
        return dsdn_fail(error, DSDN_E_FORMAT, "this is not an address book of version 1");
    dsdn_sha256(in, bytes.len - SUM_LEN, sum);
    if (!dsdn_equal32(sum, in + bytes.len - SUM_LEN)) return dsdn_fail(error, DSDN_E_CHECKSUM, "the checksum of the address book is wrong");
    memcpy(b->genesis, in + 12, 32);
    memcpy(b->secret, in + 44, 16);
    b->counter = dsdn_load64(in + 60);
    memcpy(b->anchors, in + 68, sizeof b->anchors);
    int rc = decode_entries(in + HEAD_LEN + 4, in + bytes.len - SUM_LEN, dsdn_load32(in + HEAD_LEN), b, error);
    if (rc) {
        book_clear(b);
        *b = (struct book){.cnt = 0};
    }
    return rc;
}

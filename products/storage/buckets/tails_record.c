/* tails_record.c: a transaction and its new bytes as records of a tail, and back.
 *
 *     whole    length u32 ‖ transaction ‖ count u32 ‖ spans, in order ‖ their bytes
 *     record   marks u8 ‖ the next piece of that
 *
 * The reader puts the bytes into packs of its own.  It never continues the writer's packs, which the log may
 * have with more bytes than the tail. */
#include "products/storage/buckets/tails_private.h"

#include "log/array.h"
#include "products/storage/buckets/bytes.h"
#include "products/storage/buckets/map_private.h"

#include <sodium.h>
#include <stdlib.h>
#include <sys/param.h>

enum { MARK_FIRST = 1, MARK_LAST = 2, PIECE_MAX = 1 << 20 };
enum { WHOLE_MAX = 2 * (TRANSACTION_MAX + TAILS_WRITE_MAX) };

void tails_secret(const struct space *s, uint8_t secret[32])
{
    static const char purpose[] = "DSDN-tail-v1";
    (void)crypto_generichash(secret, 32, (const uint8_t *)purpose, strlen(purpose), s->options.key->secret,
                             32);
}

static int compare_spans(const void *left, const void *right)
{
    const struct bucket_span *a = left, *b = right;
    if (a->pack != b->pack) return a->pack < b->pack ? -1 : 1;
    if (a->offset != b->offset) return a->offset < b->offset ? -1 : 1;
    return (a->len > b->len) - (a->len < b->len);
}

/* A commit takes the spans of no other change. */
static bool brings_bytes(const struct change *c)
{
    return c->role == ROLE_PLAIN || c->role == ROLE_ADDS;
}

/* ---- sending ---- */

struct span_list {
    struct bucket_span *items;
    size_t cnt, cap;
    uint64_t bytes;
};

/* Whether somebody who has only the head can read the pack. */
static bool is_in_log(struct bucket *b, uint64_t pack)
{
    if (moves_new_place(b, b->published, pack).volume) return false;
    if (!bucket_pack_is_spooled(b, pack)) return true;
    return packs_is_stored(b->space->packs, &b->id, pack);
}

static bool list_new_spans(struct bucket *b, const struct change *c, struct span_list *list)
{
    struct bucket_entry *e;
    if (bucket_entry_decode(c->key, c->value, &e, nullptr)) return false;
    bool fits = true;
    for (const struct bucket_extent *x = e->extents; fits && x < e->extents + e->extent_cnt; x++)
        for (uint32_t i = 0; fits && i < x->span_cnt; i++) {
            if (is_in_log(b, x->spans[i].pack)) continue;
            list->bytes += x->spans[i].len;
            /* Encryption adds 16 bytes to each 64 KiB, and to each part. */
            fits = list->bytes <= TAILS_WRITE_MAX + (TAILS_WRITE_MAX >> 10) &&
                   ARRAY_ADD(list->items, list->cnt, list->cap, x->spans[i]);
        }
    free(e);
    return fits;
}

static void put_number(struct dsdn_text *to, size_t number)
{
    uint8_t bytes[4];
    dsdn_store32(bytes, (uint32_t)number);
    dsdn_text_put(to, bytes, sizeof bytes);
}

static void put_spans(struct tail_sending *g, struct span_list *list)
{
    size_t kept = 0;
    if (list->cnt) qsort(list->items, list->cnt, sizeof *list->items, compare_spans);
    for (size_t i = 0; i < list->cnt; i++)
        if (!kept || compare_spans(&list->items[kept - 1], &list->items[i]))
            list->items[kept++] = list->items[i];
    put_number(&g->head, kept);
    g->spans_at = g->head.len;
    for (size_t i = 0; i < kept; i++) {
        uint8_t bytes[BUCKET_SPAN_BYTES], *out = bytes;
        bytes_put_span(&out, list->items[i]);
        dsdn_text_put(&g->head, bytes, sizeof bytes);
        g->left += list->items[i].len;
    }
}

bool tail_sending_begin(struct tail_sending *g, struct bucket *b, const struct transaction *t)
{
    struct span_list list = {};
    bool fits = true;
    for (uint32_t i = 0; fits && i < t->cnt; i++)
        fits = !brings_bytes(&t->changes[i]) || list_new_spans(b, &t->changes[i], &list);
    if (fits) {
        dsdn_text_init(&g->head, WHOLE_MAX, 0);
        put_number(&g->head, t->record.len);
        dsdn_text_put(&g->head, t->record.bytes, t->record.len);
        put_spans(g, &list);
        g->left += g->head.len;
        fits = !g->head.failed;
    }
    free(list.items);
    if (!fits) tail_sending_end(g);
    return fits;
}

static bool fill_piece(struct tail_sending *g, struct bucket *b, uint8_t *piece, size_t len)
{
    const uint8_t *head = (const uint8_t *)g->head.bytes;
    size_t at = MIN(len, g->head.len - g->head_at);
    memcpy(piece, head + g->head_at, at);
    g->head_at += at;
    while (at < len) {
        const struct bucket_span span =
            bytes_get_span(&(struct bytes_in){head + g->spans_at, head + g->head.len, false});
        const uint32_t taken = (uint32_t)MIN(len - at, span.len - g->span_at);
        const struct bucket_span part = {span.pack, span.offset + g->span_at, taken};
        if (!packs_read_local(b->space->packs, &b->id, part, piece + at)) return false;
        at += taken;
        g->span_at += taken;
        if (g->span_at < span.len) continue;
        g->span_at = 0;
        g->spans_at += BUCKET_SPAN_BYTES;
    }
    return true;
}

size_t tail_sending_next(struct tail_sending *g, struct bucket *b, struct tail_writer *writer, uint64_t *end)
{
    const size_t len = MIN(g->left, PIECE_MAX);
    const uint8_t marks = (g->head_at ? 0 : MARK_FIRST) | (len == g->left ? MARK_LAST : 0);
    uint8_t *piece = malloc(len);
    bool is_sent = piece && fill_piece(g, b, piece, len) &&
                   tail_append(writer, (struct dsdn_view){&marks, 1}, (struct dsdn_view){piece, len}, end);
    free(piece);
    g->left -= len;
    return is_sent ? len : 0;
}

void tail_sending_end(struct tail_sending *g)
{
    dsdn_text_free(&g->head);
    *g = (struct tail_sending){};
}

bool tail_append_gap(struct tail_writer *writer, uint64_t *end)
{
    static const uint8_t marks = MARK_FIRST | MARK_LAST;
    return tail_append(writer, (struct dsdn_view){&marks, 1}, (struct dsdn_view){&marks, 0}, end);
}

/* ---- reading ---- */

static int fail_malformed(struct dsdn_error *error)
{
    return dsdn_fail(error, DSDN_E_MALFORMED, "a record of the tail is malformed");
}

/* A tail may begin in the middle of a trimmed transaction, and its writer may give one up. */
int tail_gather(struct dsdn_text *whole, struct dsdn_view record, bool *is_complete, struct dsdn_error *error)
{
    *is_complete = false;
    if (!record.len || record.bytes[0] > (MARK_FIRST | MARK_LAST)) return fail_malformed(error);
    if (record.bytes[0] & MARK_FIRST) {
        dsdn_text_free(whole);
        dsdn_text_init(whole, WHOLE_MAX, 0);
    } else if (!whole->len) {
        return DSDN_OK;
    }
    if (record.len > 1) dsdn_text_put(whole, record.bytes + 1, record.len - 1);
    *is_complete = record.bytes[0] & MARK_LAST && whole->len;
    return whole->failed ? tails_fail_memory(error) : DSDN_OK;
}

struct moved_span {
    struct bucket_span from, to;
};

static int store_spans(struct bucket *b, struct bytes_in *in, struct moved_span *moved, size_t cnt,
                       struct dsdn_error *error)
{
    int rc = DSDN_OK;
    for (size_t i = 0; i < cnt; i++) moved[i].from = bytes_get_span(in);
    for (size_t i = 0; !rc && i < cnt; i++) {
        const struct dsdn_view bytes = {bytes_take(in, moved[i].from.len), moved[i].from.len};
        if (in->failed) return fail_malformed(error);
        rc = packs_append(b->space->packs, &b->id, nullptr, bytes, PACKS_WHOLE, &moved[i].to, error);
    }
    return rc || in->at == in->end ? rc : fail_malformed(error);
}

/* The value keeps its length, since each span stays in one piece. */
static int move_spans(const struct change *c, const struct moved_span *moved, size_t cnt,
                      struct dsdn_error *error)
{
    struct bucket_entry *e;
    int rc = bucket_entry_decode(c->key, c->value, &e, error);
    if (rc) return rc;
    for (const struct bucket_extent *x = e->extents; x < e->extents + e->extent_cnt; x++)
        for (uint32_t i = 0; i < x->span_cnt; i++) {
            const struct moved_span *found = bsearch(&x->spans[i], moved, cnt, sizeof *moved, compare_spans);
            if (found) ((struct bucket_span *)x->spans)[i] = found->to;
        }
    bucket_entry_encode(e, (uint8_t *)c->value.bytes);
    free(e);
    return DSDN_OK;
}

static int adopt(struct bucket *b, struct transaction *t, struct bytes_in *in, struct dsdn_error *error)
{
    const size_t cnt = (size_t)bytes_get_number(in, 4);
    if (in->failed || cnt > (size_t)(in->end - in->at) / BUCKET_SPAN_BYTES) return fail_malformed(error);
    if (!dsdn_equal32(t->header.head, b->id.head)) return fail_malformed(error);
    struct moved_span *moved = calloc(cnt + 1, sizeof *moved);
    int rc = moved ? store_spans(b, in, moved, cnt, error) : tails_fail_memory(error);
    for (uint32_t i = 0; !rc && cnt && i < t->cnt; i++)
        if (brings_bytes(&t->changes[i])) rc = move_spans(&t->changes[i], moved, cnt, error);
    free(moved);
    if (!rc) rc = write_adopted(b, t, error);
    b->space->recovered += !rc;
    return rc;
}

static int read_transaction(const struct dsdn_text *whole, struct bytes_in *in, struct transaction **t,
                            struct dsdn_error *error)
{
    *in = (struct bytes_in){(const uint8_t *)whole->bytes, (const uint8_t *)whole->bytes + whole->len, false};
    const size_t len = (size_t)bytes_get_number(in, 4);
    const struct dsdn_view record = {bytes_take(in, len), len};
    return in->failed ? fail_malformed(error) : transaction_read(record, t, error);
}

int tail_serial(const struct dsdn_text *whole, uint64_t *serial, struct dsdn_error *error)
{
    struct bytes_in in;
    struct transaction *t;
    const int rc = read_transaction(whole, &in, &t, error);
    if (rc) return rc;
    *serial = t->header.serial;
    free(t);
    return DSDN_OK;
}

int tail_adopt(struct bucket *b, const struct dsdn_text *whole, uint64_t after, struct dsdn_error *error)
{
    struct bytes_in in;
    struct transaction *t;
    int rc = read_transaction(whole, &in, &t, error);
    if (rc) return rc;
    if (t->header.serial > after) rc = adopt(b, t, &in, error);
    free(t);
    return rc;
}

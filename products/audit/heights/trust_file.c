#include "products/audit/heights/trust_file.h"

#include "products/audit/derive/source.h"
#include "log/small_file.h"

#include <assert.h>
#include <fcntl.h>
#include <stdlib.h>

#define MAGIC "DSDNTRS1"

enum { HEADER_LEN = 48 };
enum { WRITER_AT = 2 * HEADER_LEN, TOP_LEN = WRITER_AT + 4, WRITER_WITH_TRUST = 2 };
enum { REST_LEN = 24 + (TRAIL_LEN * HEADER_LEN) + (VOUCHERS * (HEADER_LEN + 32)) + 80 };

static const struct dsdn_small_file top_file = {
    .what = "the saved record of the highest header", .remedy = "use an empty directory", .len = TOP_LEN};

static const struct dsdn_small_file rest_file = {
    .what = "the saved record of trust", .remedy = "use an empty directory", .magic = MAGIC, .len = REST_LEN};

/* ---- one description of the fields, for both directions ---- */

struct cursor {
    uint8_t *at;
    bool writes;
};

static void move_number(struct cursor *c, uint64_t *number)
{
    if (c->writes) dsdn_store64(c->at, *number);
    *number = dsdn_load64(c->at);
    c->at += 8;
}

static void move_hash(struct cursor *c, uint8_t hash[32])
{
    memcpy(c->writes ? c->at : hash, c->writes ? hash : c->at, 32);
    c->at += 32;
}

static void move_header(struct cursor *c, struct dsdn_origin *header)
{
    move_number(c, &header->height);
    move_number(c, &header->time_ms);
    move_hash(c, header->hash);
}

static void move_rest(uint8_t bytes[REST_LEN], bool writes, struct trust *t)
{
    struct cursor cursor = {bytes + strlen(MAGIC), writes}, *c = &cursor;
    uint64_t by = t->conflict.by;
    move_number(c, &t->exact_from);
    move_number(c, &t->parted);
    for (size_t i = 0; i < TRAIL_LEN; i++) move_header(c, &t->trail[i]);
    for (struct vouch *v = t->vouches; v < t->vouches + VOUCHERS; v++) {
        move_header(c, &v->header);
        move_number(c, &v->given_ms);
        move_number(c, &v->linked);
        move_number(c, &v->reach);
        move_number(c, &v->reach_ms);
    }
    move_number(c, &t->conflict.height);
    move_number(c, &by);
    move_hash(c, t->conflict.ours);
    move_hash(c, t->conflict.theirs);
    t->conflict.by = by == VOUCHER_WITNESS ? VOUCHER_WITNESS : VOUCHER_USER;
    assert(c->at == bytes + REST_LEN);
}

/* ---- reading ---- */

static enum trust_file_state read_file(const char *dir, const char *name, const struct dsdn_small_file *kind,
                                       uint8_t *out, struct dsdn_error *error)
{
    struct dsdn_error why = DSDN_ERROR_INIT;
    const int rc = dsdn_small_file_read_into(&dsdn_io_system, kind, DSDN_FILE_IN(dir, name), out, &why);
    if (rc == DSDN_E_NOT_FOUND) return TRUST_FILE_MISSING;
    if (rc && error) *error = why;
    return rc ? TRUST_FILE_DAMAGED : TRUST_FILE_READ;
}

enum trust_file_state trust_file_load(const char *dir, struct trust *t, struct dsdn_error *error)
{
    uint8_t top[TOP_LEN], rest[REST_LEN];
    *t = (struct trust){0};
    const enum trust_file_state state = read_file(dir, "ascent", &top_file, top, error),
                                of_rest = read_file(dir, "trust", &rest_file, rest, error);
    if (state == TRUST_FILE_READ && of_rest == TRUST_FILE_DAMAGED) return TRUST_FILE_DAMAGED;
    if (of_rest == TRUST_FILE_READ) move_rest(rest, false, t);
    if (state != TRUST_FILE_READ || dsdn_load32(top + WRITER_AT) != WRITER_WITH_TRUST)
        *t = (struct trust){.conflict = t->conflict};
    if (state != TRUST_FILE_READ) return state;

    struct cursor c = {top, false};
    move_header(&c, &t->top);
    move_header(&c, &t->anchor.header);
    if (t->anchor.header.height) t->anchor.kind = ANCHOR_PRIOR;
    if (!t->exact_from) t->exact_from = t->top.height + 1;
    trust_cut(t, t->top.height, t->top.time_ms); /* after a power loss, `trust` may be the newer file */
    return state;
}

/* ---- writing ---- */

static void encode_top(const struct trust *t, uint8_t out[TOP_LEN])
{
    struct cursor c = {out, true};
    struct dsdn_origin top = t->top, anchor = t->anchor.kind ? t->anchor.header : (struct dsdn_origin){0};
    move_header(&c, &top);
    move_header(&c, &anchor);
    dsdn_store32(out + WRITER_AT, WRITER_WITH_TRUST);
}

int trust_file_save_rest(const char *dir, const struct trust *t, struct dsdn_error *error)
{
    uint8_t bytes[REST_LEN] = MAGIC;
    struct trust copy = *t;
    move_rest(bytes, true, &copy);
    return dsdn_small_file_write(&dsdn_io_system, &rest_file, DSDN_FILE_IN(dir, "trust"), bytes, sizeof bytes,
                                 error);
}

/* `trust` comes first, because the new `ascent` makes it count. */
int trust_file_save(const char *dir, const struct trust *t, struct dsdn_error *error)
{
    uint8_t bytes[TOP_LEN];
    encode_top(t, bytes);
    const int rc = trust_file_save_rest(dir, t, error);
    return rc ? rc
              : dsdn_small_file_write(&dsdn_io_system, &top_file, DSDN_FILE_IN(dir, "ascent"), bytes,
                                      sizeof bytes, error);
}

int trust_file_open_top(const char *dir, int *fd, struct dsdn_error *error)
{
    return dsdn_io_open(&dsdn_io_system, DSDN_FILE_IN(dir, "ascent"), O_WRONLY, 0, fd, error);
}

int trust_file_write_top(const char *dir, int fd, const struct trust *t, struct dsdn_error *error)
{
    uint8_t bytes[TOP_LEN];
    encode_top(t, bytes);
    return dsdn_small_file_overwrite(&dsdn_io_system, &top_file, fd, dir, bytes, sizeof bytes, error);
}

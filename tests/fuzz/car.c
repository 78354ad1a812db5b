/* CAR files: what is accepted can be written again byte for byte, however the input is cut into pieces. */
#include "tests/fuzz/fuzz.h"

#include "products/storage/formats/car/car.h"

struct source {
    struct input in;
    size_t piece;
};

static int read_piece(void *self, struct dsdn_view *bytes, struct dsdn_error *error)
{
    struct source *s = self;
    (void)error;
    *bytes = (struct dsdn_view){s->in.at, s->in.left < s->piece ? s->in.left : s->piece};
    s->in.at += bytes->len;
    s->in.left -= bytes->len;
    return DSDN_OK;
}

static void check_text(void *self, const struct cid *cid)
{
    char text[CID_TEXT_CAP];
    (void)self;
    cid_text(cid, text);
    CHECK(*text == 'b' || (strlen(text) == 46 && !strncmp(text, "Qm", 2)));
}

static void check_section(const struct car_reader *r, const uint8_t *data, struct dsdn_view first, struct dsdn_view second)
{
    uint8_t varint[CID_VARINT_MAX];
    size_t len = cid_varint_put(first.len + second.len, varint);
    CHECK(r->at - r->start == len + first.len + second.len);
    CHECK(!memcmp(data + r->start, varint, len) && !memcmp(data + r->start + len, first.bytes, first.len));
    CHECK(!second.len || !memcmp(data + r->at - second.len, second.bytes, second.len));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct source source = {{data, size}, 1 + size % 61};
    struct car_reader r = {.read = read_piece, .self = &source};
    struct dsdn_error error = DSDN_ERROR_INIT;
    struct dsdn_view header, block = {NULL, 0};
    struct cid cid;
    int rc = car_read_header(&r, &header, &error);
    if (!rc) {
        check_section(&r, data, header, block);
        car_each_root(header, check_text, NULL);
    }
    while (!rc && !(rc = car_read_block(&r, &cid, &block, &error)) && cid.bytes.len) {
        check_section(&r, data, cid.bytes, block);
        check_text(NULL, &cid);
        int verdict = cid_check(&cid, block, NULL);
        CHECK(!verdict || verdict == DSDN_E_CHECKSUM || verdict == DSDN_E_FORMAT);
    }
    CHECK(rc == error.code && (rc ? dsdn_error_exit(rc) == 4 : r.at == (r.wrapped ? r.end : size)));
    car_reader_free(&r);
    return 0;
}

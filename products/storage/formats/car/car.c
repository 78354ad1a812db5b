#include "products/storage/formats/car/car.h"

#include <inttypes.h>
#include <stdlib.h>

enum { V2_HEADER_LEN = 40, V2_OFFSET_AT = 16, V2_SIZE_AT = 24 };
enum cbor_type { CBOR_NUMBER = 0, CBOR_BYTES = 2, CBOR_TEXT = 3, CBOR_ARRAY = 4, CBOR_MAP = 5, CBOR_TAG = 6 };
enum { CBOR_NULL = 0xf6, CBOR_LINK = 42 };

static struct dsdn_view split(struct dsdn_view *in, size_t len)
{
    struct dsdn_view first = {in->bytes, len};
    *in = (struct dsdn_view){in->bytes + len, in->len - len};
    return first;
}

/* ---- the header ---- */

static bool take_item(struct dsdn_view *in, enum cbor_type type, uint64_t *value)
{
    if (!in->len || *in->bytes >> 5 != type) return false;
    *value = *split(in, 1).bytes & 31;
    if (*value < 24) return true;
    size_t len = (size_t)1 << (*value - 24);
    if (len > 8 || len > in->len) return false;
    for (*value = 0; len--;) *value = *value << 8 | *split(in, 1).bytes;
    return true;
}

static bool take_string(struct dsdn_view *in, enum cbor_type type, struct dsdn_view *string)
{
    uint64_t len;
    if (!take_item(in, type, &len) || len > in->len) return false;
    *string = split(in, (size_t)len);
    return true;
}

static bool take_roots(struct dsdn_view *in, void (*each)(void *self, const struct cid *root), void *self)
{
    uint64_t cnt, tag;
    if (in->len && *in->bytes == CBOR_NULL) return split(in, 1), true; /* as go-car writes an empty list */
    if (!take_item(in, CBOR_ARRAY, &cnt)) return false;
    while (cnt--) {
        struct dsdn_view link;
        struct cid root;
        if (!take_item(in, CBOR_TAG, &tag) || tag != CBOR_LINK || !take_string(in, CBOR_BYTES, &link)) return false;
        if (!link.len || *split(&link, 1).bytes || cid_parse(link, &root, NULL) || root.bytes.len != link.len) return false;
        if (each) each(self, &root);
    }
    return true;
}

static bool is_text(struct dsdn_view string, const char *text)
{
    return string.len == strlen(text) && !memcmp(string.bytes, text, string.len);
}

/* Returns the version, or 0 if it is not a header. */
static uint64_t parse_header(struct dsdn_view in, void (*each)(void *self, const struct cid *root), void *self)
{
    uint64_t cnt, version = 0;
    bool has_roots = false;
    if (!take_item(&in, CBOR_MAP, &cnt) || cnt > 2) return 0;
    while (cnt--) {
        struct dsdn_view key;
        if (!take_string(&in, CBOR_TEXT, &key)) return 0;
        if (is_text(key, "roots") && take_roots(&in, each, self))
            has_roots = true;
        else if (!is_text(key, "version") || !take_item(&in, CBOR_NUMBER, &version))
            return 0;
    }
    return in.len || (version == 1 && !has_roots) ? 0 : version;
}

void car_each_root(struct dsdn_view header, void (*each)(void *self, const struct cid *root), void *self)
{
    (void)parse_header(header, each, self);
}

/* ---- sections ---- */

/* out NULL: the bytes are skipped. */
static int take_bytes(struct car_reader *r, uint8_t *out, uint64_t len, struct dsdn_error *error)
{
    if (r->wrapped && len > r->end - r->at) return dsdn_fail_at(error, DSDN_E_MALFORMED, NULL, r->start, "a section goes beyond the data of the CARv2");
    while (len) {
        int rc = r->input.len ? DSDN_OK : r->read(r->self, &r->input, error);
        if (rc) return rc;
        if (!r->input.len) return dsdn_fail_at(error, DSDN_E_TRUNCATED, NULL, r->at, "the CAR file ends too early");
        struct dsdn_view piece = split(&r->input, len < r->input.len ? (size_t)len : r->input.len);
        if (out) out = (uint8_t *)memcpy(out, piece.bytes, piece.len) + piece.len;
        r->at += piece.len;
        len -= piece.len;
    }
    return DSDN_OK;
}

static int take_section(struct car_reader *r, struct dsdn_view *section, struct dsdn_error *error)
{
    uint8_t varint[CID_VARINT_MAX] = {0};
    size_t cnt = 0;
    uint64_t len;
    int rc;
    r->start = r->at;
    do rc = take_bytes(r, &varint[cnt], 1, error);
    while (!rc && varint[cnt++] >= 0x80 && cnt < sizeof varint);
    if (rc) return rc;
    if (!cid_varint_get((struct dsdn_view){varint, cnt}, &len) || !len)
        return dsdn_fail_at(error, DSDN_E_MALFORMED, NULL, r->start, "the length of a section of the CAR file is not valid");
    if (len > CAR_SECTION_MAX)
        return dsdn_fail_at(error, DSDN_E_TOO_LARGE, NULL, r->start, "a section of the CAR file has %" PRIu64 " bytes; the limit is %d", len, CAR_SECTION_MAX);
    if (len > r->cap) {
        free(r->section);
        r->cap = (r->section = malloc((size_t)len)) ? (size_t)len : 0;
        if (!r->section) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for a block");
    }
    *section = (struct dsdn_view){r->section, (size_t)len};
    return take_bytes(r, r->section, len, error);
}

static int enter_payload(struct car_reader *r, struct dsdn_error *error)
{
    uint8_t header[V2_HEADER_LEN] = {0};
    int rc = take_bytes(r, header, sizeof header, error);
    uint64_t offset = dsdn_load64(header + V2_OFFSET_AT), size = dsdn_load64(header + V2_SIZE_AT);
    if (rc) return rc;
    if (offset < r->at || size > UINT64_MAX - offset)
        return dsdn_fail_at(error, DSDN_E_MALFORMED, NULL, r->at - sizeof header, "the data of the CARv2 has an impossible offset or size");
    r->wrapped = true;
    r->end = offset + size;
    return take_bytes(r, NULL, offset - r->at, error);
}

int car_read_header(struct car_reader *r, struct dsdn_view *header, struct dsdn_error *error)
{
    int rc = take_section(r, header, error);
    uint64_t version = rc ? 0 : parse_header(*header, NULL, NULL);
    if (version == 2 && !(rc = enter_payload(r, error)) && !(rc = take_section(r, header, error))) version = parse_header(*header, NULL, NULL);
    if (rc || version == 1) return rc;
    if (!version) return dsdn_fail_at(error, DSDN_E_FORMAT, NULL, r->start, "this is not the header of a CAR file");
    return dsdn_fail_at(error, DSDN_E_FORMAT, NULL, r->start, "CAR version %" PRIu64 " is not supported here", version);
}

/* Afterwards r->input is empty only at the end of the file. */
static int fill(struct car_reader *r, struct dsdn_error *error)
{
    return r->input.len ? DSDN_OK : r->read(r->self, &r->input, error);
}

/* Filecoin pads its pieces with zeros.  Anything behind them means that a part of the file was lost. */
static int skip_padding(struct car_reader *r, struct dsdn_error *error)
{
    int rc = DSDN_OK;
    r->start = r->at;
    while (!(r->wrapped && r->at == r->end) && !(rc = fill(r, error)) && r->input.len) {
        if (*r->input.bytes && !r->padding) break;
        if (*split(&r->input, 1).bytes)
            return dsdn_fail_at(error, DSDN_E_MALFORMED, NULL, r->start, "the CAR file has zero padding in front of more data");
        r->at++;
        r->padding++;
    }
    return rc;
}

int car_read_block(struct car_reader *r, struct cid *cid, struct dsdn_view *block, struct dsdn_error *error)
{
    *cid = (struct cid){.hash = 0};
    int rc = skip_padding(r, error);
    if (rc || (r->wrapped ? r->at == r->end : !r->input.len)) return rc;
    if ((rc = take_section(r, block, error))) return rc;
    if ((rc = cid_parse(*block, cid, error))) return dsdn_error_at(error, NULL, r->start), rc;
    (void)split(block, cid->bytes.len);
    return DSDN_OK;
}

void car_reader_free(struct car_reader *r)
{
    free(r->section);
}

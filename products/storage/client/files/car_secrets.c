#include "products/storage/client/files/car_secrets.h"

#include "client/outgoing/upload.h"
#include "products/storage/formats/car/car.h"

#include <stdio.h>

enum { CODEC_DAG_PB = 0x70, CID_V0_START = 0x12 };
enum { NODE_DATA = 1, NODE_LINK = 2, LINK_NAME = 2, UNIXFS_DATA = 2 }; /* fields of Protocol Buffers */
enum { WIRE_VARINT = 0, WIRE_BYTES = 2 };

static bool take_varint(struct dsdn_view *rest, uint64_t *value)
{
    const size_t len = rest->len ? cid_varint_get(*rest, value) : 0;
    if (len) *rest = (struct dsdn_view){rest->bytes + len, rest->len - len};
    return len;
}

/* Takes a message up to its next field of bytes with this number.  False: it has none, or is malformed. */
static bool take_field(struct dsdn_view *rest, uint64_t number, struct dsdn_view *bytes)
{
    for (uint64_t tag, value; take_varint(rest, &tag) && take_varint(rest, &value);) {
        if (tag % 8 == WIRE_VARINT) continue;
        if (tag % 8 != WIRE_BYTES || value > rest->len) break;
        *bytes = (struct dsdn_view){rest->bytes, (size_t)value};
        *rest = (struct dsdn_view){rest->bytes + value, rest->len - (size_t)value};
        if (tag / 8 == number) return true;
    }
    return false;
}

/* Returns the bytes of a file that the node has itself. */
static struct dsdn_view check_node(struct outgoing *o, struct dsdn_view block)
{
    struct dsdn_view link, name, unixfs, data;
    char text[NAME_MAX + 1];
    for (struct dsdn_view rest = block; take_field(&rest, NODE_LINK, &link);) {
        if (!take_field(&link, LINK_NAME, &name) || name.len > NAME_MAX) continue;
        (void)snprintf(text, sizeof text, "%.*s", (int)name.len, (const char *)name.bytes);
        outgoing_upload_name(o, text);
    }
    struct dsdn_view rest = block;
    return take_field(&rest, NODE_DATA, &unixfs) && take_field(&unixfs, UNIXFS_DATA, &data) ? data : block;
}

static int check_block(struct outgoing *o, const struct cid *cid, struct dsdn_view block,
                       struct dsdn_error *error)
{
    char text[CID_TEXT_CAP], name[sizeof "the block " + CID_TEXT_CAP];
    if (*cid->bytes.bytes == CID_V0_START || cid->bytes.bytes[1] == CODEC_DAG_PB)
        block = check_node(o, block);
    cid_text(cid, text);
    (void)snprintf(name, sizeof name, "the block %s", text);
    return outgoing_upload_file(
        o, &(struct outgoing_upload){.name = name, .content = {name, block.bytes, -1, .size = block.len}},
        error);
}

int client_car_check_secrets(const struct dsdn_options *client, const struct car_job *job,
                             struct car_reader *reader, struct dsdn_error *error)
{
    struct dsdn_view block;
    struct outgoing o;
    struct cid cid;
    int rc = outgoing_upload_begin(&o, client, job->allow_secrets, error);
    if (!rc) rc = outgoing_upload_learn(&o, job->path, error);
    while (!rc && !(rc = car_read_block(reader, &cid, &block, error)) && cid.bytes.len)
        rc = check_block(&o, &cid, block, error);
    return outgoing_end(&o, rc, error);
}

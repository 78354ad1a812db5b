/* get.c: GetObject, HeadObject and GetObjectAttributes. */
#include "products/storage/s3/call.h"

#include "net/server/file_headers.h"

#include <inttypes.h>
#include <stdio.h>

/* Parts count from 1 without gaps here, whatever numbers their upload gave them. */
static int select_part(struct call *c, const char *text)
{
    const struct bucket_entry *e = c->entry;
    uint64_t number = 0;
    if (s3_header(c->request, "range")) return CALL_REFUSE(c, S3_INVALID_REQUEST, "A request cannot have both Range and partNumber.");
    if (!parse_number(text, &number) || !number || number > PARTS_MAX)
        return CALL_REFUSE(c, S3_INVALID_ARGUMENT, "partNumber must be an integer from 1 to %d.", PARTS_MAX);
    if (number > (e->parts ? e->extent_cnt : 1)) return CALL_REFUSE(c, S3_INVALID_PART, "The object has no part of this number.");
    if (e->parts) {
        c->extent = &e->extents[number - 1];
        for (const struct bucket_extent *x = e->extents; x < c->extent; x++) c->offset += x->size;
        c->len = c->extent->size;
    }
    c->partial = c->len != 0;
    return DSDN_OK;
}

static bool range_applies(const struct call *c)
{
    const char *condition = s3_header(c->request, "if-range");
    uint64_t seconds;
    if (!condition) return true;
    return s3_date_parse(condition, &seconds) ? seconds == c->entry->time_ms / 1000 : etag_listed(condition, c->entry, false);
}

static int select_range(struct call *c)
{
    const char *part = s3_param(c->request, "partNumber");
    char text[40];
    c->len = c->entry->size;
    if (part) return select_part(c, part);
    if (!range_applies(c)) return DSDN_OK;
    enum dsdn_http_range range = dsdn_http_range(s3_header(c->request, "range"), c->entry->size, &c->offset, &c->len);
    c->partial = range == DSDN_RANGE_PART;
    if (range == DSDN_RANGE_WHOLE && s3_header(c->request, "range")) return call_ignore(c, "range");
    if (range != DSDN_RANGE_BEHIND) return DSDN_OK;
    snprintf(text, sizeof text, "bytes */%" PRIu64, c->entry->size);
    call_header(c, "Content-Range", text);
    return call_refuse(c, S3_INVALID_RANGE);
}

/* A client compares the checksum with the bytes that it gets, so a range has none. */
static void give_checksum(struct call *c)
{
    const char *mode = s3_header(c->request, "x-amz-checksum-mode");
    struct s3_checksum checksum;
    if (!mode || strcmp(mode, "ENABLED") != 0) return;
    unsigned parts = entry_checksum(c->entry, &checksum);
    if (!checksum.algorithm || (!c->extent && c->len != c->entry->size)) return;
    call_header(c, "x-amz-checksum-type", checksum_type(parts));
    if (c->extent) note_read(c->extent, NULL, &checksum);
    call_header_checksum(c, &checksum, c->extent ? 0 : parts);
}

static int answer(struct task *t)
{
    struct call *c = call_of(t);
    unsigned tags = entry_tag_count(c->entry), status = c->partial ? 206 : 200;
    char range[80];
    call_give_headers(c, c->entry, true);
    call_give_encryption(c, c->entry);
    give_checksum(c);
    call_describe_object(c);
    call_header(c, "Accept-Ranges", "bytes");
    if (tags) call_header_number(c, "x-amz-tagging-count", tags);
    if (c->extent) call_header_number(c, "x-amz-mp-parts-count", c->entry->extent_cnt);
    if (c->partial) {
        snprintf(range, sizeof range, "bytes %" PRIu64 "-%" PRIu64 "/%" PRIu64, c->offset, c->offset + c->len - 1, c->entry->size);
        call_header(c, "Content-Range", range);
    }
    return t->request->head ? task_answer_head(t, status, c->len) : task_send(t, status);
}

static int download(struct task *t)
{
    struct call *c = call_of(t);
    if (c->len && call_charge_anonymous(c, c->len)) return TASK_REFUSED;
    return task_download(t, c->bucket, c->entry, c->offset, c->len, answer);
}

static int answer_unmet(struct call *c, unsigned status)
{
    if (status == 412) return call_refuse(c, S3_PRECONDITION_FAILED);
    call_give_headers(c, c->entry, false);
    call_give_version(c);
    return task_answer_head(&c->task, status, c->entry->size);
}

int op_get_object(struct task *t)
{
    struct call *c = call_of(t);
    int rc = call_find_object(c);
    if (!rc) rc = call_await_description(c);
    if (rc) return rc;
    /* A part number that the object lacks is reported even without the customer's key. */
    if ((rc = call_unwrap(c, &c->encryption.key, c->entry))) return s3_param(c->request, "partNumber") && select_range(c) ? TASK_REFUSED : rc;
    unsigned status = call_read_conditions(c, "", c->entry);
    if (status != 200) return answer_unmet(c, status);
    return (rc = select_range(c)) ? rc : task_then(t, t->request->head ? answer : download);
}

/* ---- GetObjectAttributes ---- */

static void write_parts(struct call *c, uint64_t marker, uint64_t max)
{
    const struct bucket_entry *e = c->entry;
    uint64_t from = marker < e->extent_cnt ? marker : e->extent_cnt, to = max < e->extent_cnt - from ? from + max : e->extent_cnt;
    s3_xml_open(&c->out, "ObjectParts");
    s3_xml_number(&c->out, "PartsCount", e->extent_cnt);
    s3_xml_number(&c->out, "PartNumberMarker", marker);
    s3_xml_number(&c->out, "NextPartNumberMarker", to);
    s3_xml_number(&c->out, "MaxParts", max);
    s3_xml_bool(&c->out, "IsTruncated", to < e->extent_cnt);
    for (uint64_t i = from; i < to; i++) {
        struct s3_checksum checksum;
        note_read(&e->extents[i], NULL, &checksum);
        s3_xml_open(&c->out, "Part");
        s3_xml_number(&c->out, "PartNumber", i + 1);
        s3_xml_number(&c->out, "Size", e->extents[i].size);
        if (checksum.algorithm == entry_algorithm(e)) xml_checksum(&c->out, &checksum, 0);
        s3_xml_close(&c->out, "Part");
    }
    s3_xml_close(&c->out, "ObjectParts");
}

int op_get_attributes(struct task *t)
{
    struct call *c = call_of(t);
    const char *wanted = s3_header(c->request, "x-amz-object-attributes");
    char date[S3_DATE_CAP];
    struct s3_checksum checksum;
    uint64_t marker = 0, max = PAGE_MAX;
    if (!wanted) return CALL_REFUSE(c, S3_INVALID_REQUEST, "The header x-amz-object-attributes is required.");
    int rc = call_number(c, "x-amz-max-parts", s3_header(c->request, "x-amz-max-parts"), &max);
    if (!rc) rc = call_number(c, "x-amz-part-number-marker", s3_header(c->request, "x-amz-part-number-marker"), &marker);
    if (rc || (rc = call_find_object(c)) || (rc = call_unwrap(c, &c->encryption.key, c->entry))) return rc;
    unsigned status = call_read_conditions(c, "", c->entry);
    if (status != 200) return answer_unmet(c, status);

    unsigned parts = entry_checksum(c->entry, &checksum);
    bucket_entry_etag(c->entry, c->etag);
    s3_date_http(c->entry->time_ms, date);
    call_header(c, "Last-Modified", date);
    call_give_version(c);
    s3_xml_begin(&c->out, "GetObjectAttributesResponse");
    if (strstr(wanted, "ETag")) s3_xml_string(&c->out, "ETag", c->etag);
    if (strstr(wanted, "Checksum") && checksum.algorithm) {
        s3_xml_open(&c->out, "Checksum");
        xml_checksum(&c->out, &checksum, parts);
        s3_xml_string(&c->out, "ChecksumType", checksum_type(parts));
        s3_xml_close(&c->out, "Checksum");
    }
    if (strstr(wanted, "ObjectParts") && c->entry->parts) write_parts(c, marker, max < PAGE_MAX ? max : PAGE_MAX);
    if (strstr(wanted, "StorageClass")) s3_xml_string(&c->out, "StorageClass", "STANDARD");
    if (strstr(wanted, "ObjectSize")) s3_xml_number(&c->out, "ObjectSize", c->entry->size);
    return call_send_xml(c, "GetObjectAttributesResponse");
}

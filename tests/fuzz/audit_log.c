/* An audit log.  The reader returns every byte exactly once, and what it takes for a first line or a record is written the same way. */
#include "tests/fuzz/fuzz.h"

#include "sinks/audit/line.h"

static void check_record(struct dsdn_view text)
{
    struct dsdn_audit_line line;
    char start[128], prev[65];
    uint8_t *copy = fuzz_copy(text.bytes, text.len); /* so that reading past its end is found */
    if (dsdn_audit_line_parse((struct dsdn_view){copy, text.len}, &line)) {
        int len = snprintf(start, sizeof start, "{\"record\":%llu,\"batch\":%llu,", (unsigned long long)line.record, (unsigned long long)line.batch);
        dsdn_hex_encode(line.prev, 32, prev);
        CHECK(memcmp(copy, start, (size_t)len) == 0 && memcmp(copy + text.len - 66, prev, 64) == 0);
        CHECK(line.body.bytes > copy && line.body.bytes + line.body.len == copy + text.len - 75);
        CHECK(line.type >= DSDN_AUDIT_SLASH && line.type < DSDN_AUDIT_TYPE_END);
    }
    free(copy);
}

static void check_header(const struct dsdn_audit_header *header, const struct dsdn_audit_tip *tip, const uint8_t *data, uint64_t len)
{
    struct dsdn_audit_tip again;
    struct dsdn_text text;
    dsdn_text_init(&text, DSDN_AUDIT_LINE_MAX, 0);
    dsdn_audit_header_write(&text, header, &again);
    CHECK(text.len == len && memcmp(text.bytes, data, text.len) == 0 && dsdn_equal32(again.hash, tip->hash));
    dsdn_text_free(&text);
}

/* Short reads, so that lines span them. */
static ssize_t read_some(void *self, int fd, void *bytes, size_t len, uint64_t offset)
{
    return disk_pread(self, fd, bytes, len < 97 ? len : 97, offset);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct dsdn_audit_reader reader;
    struct dsdn_audit_header header;
    struct dsdn_audit_tip tip;
    struct dsdn_view text;
    struct disk disk;
    if (size > DSDN_AUDIT_LINE_MAX) return 0;
    disk_init(&disk);
    disk.io.pread = read_some;
    disk_put(&disk, "audit.jsonl", data, size);
    int rc = dsdn_audit_reader_open(&reader, &disk.io, "audit.jsonl", &header, &tip, NULL);
    CHECK(!rc || rc == DSDN_E_FORMAT);
    if (!rc) check_header(&header, &tip, data, reader.offset);
    while (!rc) {
        uint64_t at = reader.offset;
        rc = dsdn_audit_reader_next(&reader, &text, NULL);
        CHECK(rc ? rc == DSDN_E_AGAIN && at + text.len == size : data[at + text.len] == '\n');
        CHECK(memcmp(text.bytes, data + at, text.len) == 0 && !memchr(text.bytes, '\n', text.len));
        check_record(text);
    }
    dsdn_audit_reader_close(&reader);
    disk_free(&disk);
    return 0;
}

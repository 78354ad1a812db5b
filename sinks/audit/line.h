/* line.h: the lines of an audit log, and a reader for files of them (docs/formats/audit-log.md).
 *
 *     {"format":"dsdn-audit/1","genesis":"HEX","first_batch":0}
 *     {"record":0,"batch":12,"time":"...","type":"slash",...,"prev":"HEX"}
 *
 * `prev` is the SHA-256 of the line before, without its newline. */
#ifndef DSDN_SINKS_AUDIT_LINE_H
#define DSDN_SINKS_AUDIT_LINE_H

#include "log/io.h"
#include "log/json.h"
#include "log/source.h"

#define DSDN_AUDIT_LINE_MAX ((size_t)4 << 20)

/* The values of AuditRecordPosted.log_type. */
enum dsdn_audit_type {
    DSDN_AUDIT_SLASH = 1,
    DSDN_AUDIT_STAKE,
    DSDN_AUDIT_SELF_DEALING,
    DSDN_AUDIT_USER_DELETE,
    DSDN_AUDIT_DA_SYNC,
    DSDN_AUDIT_GOVERNANCE,
    DSDN_AUDIT_COMMITTEE_ROTATION,
    DSDN_AUDIT_FALLBACK,
    DSDN_AUDIT_COMPUTE_CHALLENGE,
    DSDN_AUDIT_MANIFEST,
    DSDN_AUDIT_TYPE_END
};

const char *dsdn_audit_type_name(enum dsdn_audit_type type);
/* 0: there is no such type. */
enum dsdn_audit_type dsdn_audit_type_find(const char *name, size_t len);

struct dsdn_audit_header {
    uint8_t genesis[32];
    uint64_t first_batch;
};

/* The end of a sequence of lines. */
struct dsdn_audit_tip {
    uint64_t records;
    uint8_t hash[32]; /* of the last line */
};

struct dsdn_audit_line {
    uint64_t record, batch;
    enum dsdn_audit_type type;
    uint8_t prev[32];
    struct dsdn_view text; /* without the newline, which follows it */
    struct dsdn_view body; /* the part of it between the members "record" and "prev", which does not depend on other lines */
};

/* dsdn_audit_header_write appends the first line to t, and sets *tip to its end. */
void dsdn_audit_header_write(struct dsdn_text *t, const struct dsdn_audit_header *header, struct dsdn_audit_tip *tip);

/* dsdn_audit_line_parse reads the members that every record has.  It does not check that the others are JSON. */
bool dsdn_audit_line_parse(struct dsdn_view text, struct dsdn_audit_line *line);

struct dsdn_audit_reader {
    const struct dsdn_io *io;
    const char *path;
    int fd;
    uint64_t offset; /* of the next line */
    struct dsdn_buffer buffer;
    size_t at; /* where that is in the buffer */
};

/* dsdn_audit_reader_open reads the first line.  FORMAT: it is no audit log.  path must outlive the reader, which is closed
 * after a failure too.  The file may be a pipe. */
int dsdn_audit_reader_open(struct dsdn_audit_reader *r, const struct dsdn_io *io, const char *path, struct dsdn_audit_header *header,
                           struct dsdn_audit_tip *tip, struct dsdn_error *error);
void dsdn_audit_reader_close(struct dsdn_audit_reader *r);

/* dsdn_audit_reader_next returns a line without its newline, valid until the next call.  At the end of the file it returns
 * AGAIN, leaves *error alone, and *text is what follows the last newline.  TOO_LARGE: the line exceeds DSDN_AUDIT_LINE_MAX. */
int dsdn_audit_reader_next(struct dsdn_audit_reader *r, struct dsdn_view *text, struct dsdn_error *error);

/* dsdn_audit_reader_seek continues at the line that starts at this offset. */
void dsdn_audit_reader_seek(struct dsdn_audit_reader *r, uint64_t offset);

#endif

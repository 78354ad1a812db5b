#include "sinks/audit/line.h"

#include "log/hash.h"

#include <errno.h>
#include <fcntl.h>

#define FORMAT_NAME "dsdn-audit/1"

enum { READ_BYTES = 64 << 10 };

static const char *const type_names[DSDN_AUDIT_TYPE_END] = {
    "", "slash", "stake", "self_dealing", "user_delete", "da_sync", "governance", "committee_rotation", "fallback", "compute_challenge", "manifest"};

const char *dsdn_audit_type_name(enum dsdn_audit_type type)
{
    return type_names[type];
}

enum dsdn_audit_type dsdn_audit_type_find(const char *name, size_t len)
{
    for (enum dsdn_audit_type type = DSDN_AUDIT_SLASH; type < DSDN_AUDIT_TYPE_END; type++)
        if (strlen(type_names[type]) == len && memcmp(type_names[type], name, len) == 0) return type;
    return 0;
}

void dsdn_audit_header_write(struct dsdn_text *t, const struct dsdn_audit_header *header, struct dsdn_audit_tip *tip)
{
    size_t start = t->len;
    dsdn_text_open(t, '{');
    dsdn_text_member_string(t, "format", FORMAT_NAME);
    dsdn_text_member_hex(t, "genesis", header->genesis, 32);
    dsdn_text_member_u64(t, "first_batch", header->first_batch);
    dsdn_text_close(t, '}');
    *tip = (struct dsdn_audit_tip){.records = 0};
    if (!t->failed) dsdn_sha256(t->bytes + start, t->len - start, tip->hash);
    dsdn_text_line(t);
}

/* ---- parsing: each function removes what it has read from the front of *v ---- */

static void skip(struct dsdn_view *v, size_t len)
{
    v->bytes += len;
    v->len -= len;
}

static bool take(struct dsdn_view *v, const char *literal)
{
    size_t len = strlen(literal);
    if (v->len < len || memcmp(v->bytes, literal, len) != 0) return false;
    skip(v, len);
    return true;
}

static bool take_number(struct dsdn_view *v, uint64_t *number)
{
    size_t len = 0;
    for (*number = 0; len < v->len && v->bytes[len] >= '0' && v->bytes[len] <= '9'; len++)
        if (__builtin_mul_overflow(*number, 10, number) || __builtin_add_overflow(*number, v->bytes[len] - '0', number)) return false;
    if (!len || (len > 1 && v->bytes[0] == '0')) return false;
    skip(v, len);
    return true;
}

static bool take_hash(struct dsdn_view *v, uint8_t hash[32])
{
    char again[65];
    if (v->len < 64 || !dsdn_hex_decode((const char *)v->bytes, 32, hash)) return false;
    dsdn_hex_encode(hash, 32, again);
    return take(v, again); /* lower case only */
}

/* Takes what precedes the next quote. */
static bool take_word(struct dsdn_view *v, struct dsdn_view *word)
{
    const uint8_t *quote = memchr(v->bytes, '"', v->len);
    if (!quote) return false;
    *word = (struct dsdn_view){v->bytes, (size_t)(quote - v->bytes)};
    skip(v, word->len);
    return true;
}

bool dsdn_audit_line_parse(struct dsdn_view text, struct dsdn_audit_line *line)
{
    const size_t end_len = strlen(",\"prev\":\"\"}") + 64;
    if (text.len < end_len) return false;
    struct dsdn_view v = {text.bytes, text.len - end_len}, end = {text.bytes + v.len, end_len}, word;
    if (!take(&end, ",\"prev\":\"") || !take_hash(&end, line->prev) || !take(&end, "\"}")) return false;
    if (!take(&v, "{\"record\":") || !take_number(&v, &line->record) || !take(&v, ",")) return false;
    line->text = text;
    line->body = v;
    if (!take(&v, "\"batch\":") || !take_number(&v, &line->batch) || !take(&v, ",\"time\":\"") || !take_word(&v, &word)) return false;
    if (!take(&v, "\",\"type\":\"") || !take_word(&v, &word)) return false;
    line->type = dsdn_audit_type_find((const char *)word.bytes, word.len);
    return line->type != 0;
}

/* Returns why the text is not a first line, or NULL. */
static const char *parse_header(struct dsdn_view v, struct dsdn_audit_header *header)
{
    if (!v.len) return "its first line is empty";
    if (take(&v, "\xEF\xBB\xBF") || take(&v, "\xFF\xFE") || take(&v, "\xFE\xFF"))
        return "it starts with a byte order mark; use a copy that no editor has converted";
    if (!take(&v, "{\"format\":\"" FORMAT_NAME "\"")) return "its first line does not name the format " FORMAT_NAME;
    if (!take(&v, ",\"genesis\":\"") || !take_hash(&v, header->genesis) || !take(&v, "\",\"first_batch\":") ||
        !take_number(&v, &header->first_batch) || !take(&v, "}"))
        return "its first line is damaged";
    if (take(&v, "\r")) return "its lines end with CR LF; use a copy that no editor has converted";
    return v.len ? "its first line is damaged" : NULL;
}

/* ---- files ---- */

int dsdn_audit_reader_open(struct dsdn_audit_reader *r, const struct dsdn_io *io, const char *path, struct dsdn_audit_header *header,
                           struct dsdn_audit_tip *tip, struct dsdn_error *error)
{
    struct dsdn_view text = {NULL, 0};
    *r = (struct dsdn_audit_reader){.io = io, .path = path, .fd = -1};
    int rc = dsdn_io_open(io, path, O_RDONLY, 0, &r->fd, error);
    if (!rc) rc = dsdn_audit_reader_next(r, &text, error);
    if (rc && rc != DSDN_E_AGAIN && rc != DSDN_E_TOO_LARGE) return rc;
    const char *why = rc == DSDN_E_TOO_LARGE ? "its first line is too long" : parse_header(text, header);
    if (!why && rc) why = "its first line is incomplete";
    if (why) return dsdn_fail_at(error, DSDN_E_FORMAT, path, DSDN_NO_OFFSET, "this is not an audit log: %s", why);
    tip->records = 0;
    dsdn_sha256(text.bytes, text.len, tip->hash);
    return DSDN_OK;
}

void dsdn_audit_reader_close(struct dsdn_audit_reader *r)
{
    if (r->io && r->fd >= 0) r->io->close(r->io->self, r->fd);
    dsdn_buffer_free(&r->buffer);
    *r = (struct dsdn_audit_reader){.io = NULL};
}

/* Drops the lines that were returned and reads more.  AGAIN at the end of the file. */
static int refill(struct dsdn_audit_reader *r, struct dsdn_error *error)
{
    struct dsdn_buffer *b = &r->buffer;
    b->len -= r->at;
    if (r->at) memmove(b->bytes, b->bytes + r->at, b->len);
    r->at = 0;
    int rc = b->cap - b->len < READ_BYTES ? dsdn_buffer_reserve(b, 2 * b->len + READ_BYTES, error) : DSDN_OK;
    if (rc) return rc;
    ssize_t got;
    do got = r->io->pread(r->io->self, r->fd, b->bytes + b->len, READ_BYTES, r->offset + b->len);
    while (got < 0 && errno == EINTR);
    if (got < 0) return dsdn_fail_errno(error, errno, "cannot read %.200s", r->path);
    b->len += (size_t)got;
    return got ? DSDN_OK : DSDN_E_AGAIN;
}

int dsdn_audit_reader_next(struct dsdn_audit_reader *r, struct dsdn_view *text, struct dsdn_error *error)
{
    for (size_t searched = 0;;) {
        size_t have = r->buffer.len - r->at;
        const uint8_t *end = have > searched ? memchr(r->buffer.bytes + r->at + searched, '\n', have - searched) : NULL;
        size_t len = end ? (size_t)(end - r->buffer.bytes) - r->at : have;
        if (len > DSDN_AUDIT_LINE_MAX)
            return dsdn_fail_at(error, DSDN_E_TOO_LARGE, r->path, r->offset, "a line is longer than %zu bytes", DSDN_AUDIT_LINE_MAX);
        if (end) {
            *text = (struct dsdn_view){r->buffer.bytes + r->at, len};
            r->at += len + 1;
            r->offset += len + 1;
            return DSDN_OK;
        }
        searched = have;
        int rc = refill(r, error);
        if (rc == DSDN_E_AGAIN) *text = (struct dsdn_view){r->buffer.bytes, have};
        if (rc) return rc;
    }
}

void dsdn_audit_reader_seek(struct dsdn_audit_reader *r, uint64_t offset)
{
    r->offset = offset;
    r->buffer.len = r->at = 0;
}

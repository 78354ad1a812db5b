#include "net/proxy/message.h"

#include <ctype.h>
#include <stdlib.h>
#include <strings.h>

enum { CHUNK_LINE_MAX = 4096, LENGTH_DIGITS = 18, CHUNK_DIGITS = 16, CONNECTION_MAX = 256 };

/* ---- heads ---- */

size_t message_head_len(struct dsdn_view bytes, size_t *scanned)
{
    size_t len = bytes.len < MESSAGE_HEAD_MAX ? bytes.len : MESSAGE_HEAD_MAX;
    for (const uint8_t *feed;
         *scanned < len && (feed = memchr(bytes.bytes + *scanned, '\n', len - *scanned));) {
        size_t end = *scanned = (size_t)(feed - bytes.bytes) + 1;
        if (end < 3 || (feed[-1] != '\n' && (feed[-1] != '\r' || feed[-2] != '\n'))) continue;
        *scanned = 0;
        return end;
    }
    *scanned = len;
    return 0;
}

static bool is_token(const char *text)
{
    for (const char *c = text; *c; c++)
        if (*c & 0x80 || (!isalnum((unsigned char)*c) && !strchr("-!#$%&'*+.^_`|~", *c))) return false;
    return *text;
}

static bool has_control(const char *text)
{
    for (; *text; text++)
        if (((uint8_t)*text < ' ' && *text != '\t') || *text == 0x7f) return true;
    return false;
}

const char *message_check(const struct dsdn_http_head *head)
{
    if (head->method && (!is_token(head->method) || !*head->target || has_control(head->target) ||
                         strpbrk(head->target, " \t")))
        return "the request line is malformed";
    if (head->field_cnt > MESSAGE_FIELDS_MAX) return "there are more than 128 headers";
    size_t connection_len = 0; /* each other field is looked up in it */
    for (size_t i = 0; i < head->field_cnt; i++) {
        const struct dsdn_pair *f = &head->fields[i];
        if (!is_token(f->name) || has_control(f->value)) return "a header is malformed";
        if (strcasecmp(f->name, "Connection") == 0) connection_len += strlen(f->value);
    }
    return connection_len > CONNECTION_MAX ? "the Connection header exceeds 256 bytes" : NULL;
}

static char *cut_line(char **rest)
{
    char *line = *rest, *end = line + strcspn(line, "\n");
    *rest = *end ? end + 1 : end;
    if (end > line && end[-1] == '\r') end--;
    *end = 0;
    return line;
}

static char *trim(char *text)
{
    text += strspn(text, " \t");
    for (size_t len = strlen(text); len && (text[len - 1] == ' ' || text[len - 1] == '\t');) text[--len] = 0;
    return text;
}

static bool read_version(const char *text, struct message *m)
{
    m->is_old = text && strcmp(text, "HTTP/1.0") == 0;
    return m->is_old || (text && strcmp(text, "HTTP/1.1") == 0);
}

static bool read_first_line(char *line, bool is_request, struct message *m)
{
    const char *first = strsep(&line, " "), *second = strsep(&line, " ");
    if (!second) return false;
    if (is_request) {
        m->head.method = first;
        m->head.target = second;
        return read_version(line, m);
    }
    if (!read_version(first, m) || strspn(second, "0123456789") != 3 || second[3]) return false;
    m->status = (unsigned)strtoul(second, NULL, 10);
    return m->status >= 100;
}

static const char *read_lines(char *text, bool is_request, struct message *m)
{
    if (!read_first_line(cut_line(&text), is_request, m)) return "it is not HTTP/1.1 or HTTP/1.0";
    for (char *line; *(line = cut_line(&text));) {
        const char *name = strsep(&line, ":");
        if (!line) return "a header is malformed";
        m->fields[m->head.field_cnt++] = (struct dsdn_pair){name, trim(line)};
    }
    return message_check(&m->head);
}

struct message *message_parse(struct dsdn_view head, bool is_request, const char **why)
{
    size_t line_cnt = 0;
    for (size_t i = 0; i < head.len; i++) line_cnt += head.bytes[i] == '\n';
    struct message *m = malloc(sizeof *m + line_cnt * sizeof *m->fields + head.len + 1);
    *why = "out of memory";
    if (!m) return NULL;
    *m = (struct message){.head.fields = m->fields};
    char *text = memcpy(m->fields + line_cnt, head.bytes, head.len);
    text[head.len] = 0;
    *why = strlen(text) == head.len ? read_lines(text, is_request, m) : "the head contains a zero byte";
    if (!*why) return m;
    free(m);
    return NULL;
}

const char *message_field(const struct dsdn_http_head *head, const char *name)
{
    for (size_t i = 0; i < head->field_cnt; i++)
        if (strcasecmp(head->fields[i].name, name) == 0) return head->fields[i].value;
    return NULL;
}

static bool list_has(const char *list, const char *token)
{
    size_t wanted = strlen(token);
    for (size_t len; *(list += strspn(list, ", \t")); list += len) {
        len = strcspn(list, ", \t");
        if (len == wanted && strncasecmp(list, token, len) == 0) return true;
    }
    return false;
}

bool message_has_token(const struct dsdn_http_head *head, const char *name, const char *token)
{
    for (size_t i = 0; i < head->field_cnt; i++)
        if (strcasecmp(head->fields[i].name, name) == 0 && list_has(head->fields[i].value, token))
            return true;
    return false;
}

/* ---- bodies ---- */

const char *message_framing(const struct dsdn_http_head *head, struct message_body *body)
{
    const struct dsdn_pair *given = NULL;
    *body = (struct message_body){.phase = head->method ? BODY_ENDED : BODY_UNTIL_CLOSE,
                                  .len = MESSAGE_NO_LENGTH};
    for (size_t i = 0; i < head->field_cnt; i++) {
        const struct dsdn_pair *f = &head->fields[i];
        if (strcasecmp(f->name, "Content-Length") != 0 && strcasecmp(f->name, "Transfer-Encoding") != 0)
            continue;
        if (given) return "the length of the body is given more than once";
        given = f;
    }
    if (!given) return NULL;
    if (strcasecmp(given->name, "Transfer-Encoding") == 0) {
        body->phase = BODY_CHUNK_SIZE;
        return strcasecmp(given->value, "chunked") == 0 ? NULL : "Transfer-Encoding must be chunked";
    }
    size_t digits = strspn(given->value, "0123456789");
    if (!digits || digits > LENGTH_DIGITS || given->value[digits]) return "Content-Length is not a number";
    body->len = body->left = strtoull(given->value, NULL, 10);
    body->phase = body->len ? BODY_COUNTED : BODY_ENDED;
    return NULL;
}

static void skip(struct dsdn_view *in, size_t len)
{
    *in = (struct dsdn_view){in->bytes + len, in->len - len};
}

/* Returns the phase after a line of a chunked body.  CR LF follows the line. */
static enum body_phase after_line(struct message_body *b, const uint8_t *line, size_t len)
{
    size_t digits = 0;
    if (b->phase == BODY_CHUNK_END) return len ? BODY_MALFORMED : BODY_CHUNK_SIZE;
    if (b->phase == BODY_TRAILERS) {
        if (len > b->left) return BODY_MALFORMED;
        b->left -= len;
        return len ? BODY_TRAILERS : BODY_ENDED;
    }
    for (b->left = 0; digits < CHUNK_DIGITS && isxdigit(line[digits]); digits++)
        b->left = b->left << 4 |
                  (unsigned)(isdigit(line[digits]) ? line[digits] - '0' : tolower(line[digits]) - 'a' + 10);
    size_t end = digits;
    while (line[end] == ' ' || line[end] == '\t') end++;
    if (!digits || (end < len && line[end] != ';')) return BODY_MALFORMED;
    if (b->left) return BODY_CHUNK_DATA;
    b->left = MESSAGE_HEAD_MAX;
    return BODY_TRAILERS;
}

/* False: the line is incomplete. */
static bool read_chunk_line(struct message_body *b, struct dsdn_view *in)
{
    const uint8_t *feed = memchr(in->bytes, '\n', in->len < CHUNK_LINE_MAX ? in->len : CHUNK_LINE_MAX);
    if (!feed && in->len < CHUNK_LINE_MAX) return false;
    size_t len = feed ? (size_t)(feed - in->bytes) : 0;
    b->phase = len && in->bytes[len - 1] == '\r' ? after_line(b, in->bytes, len - 1) : BODY_MALFORMED;
    skip(in, len + 1);
    return true;
}

static size_t read_data(struct message_body *b, struct dsdn_view *in, uint8_t *out, size_t cap)
{
    size_t len = in->len < cap ? in->len : cap;
    if (b->phase != BODY_UNTIL_CLOSE) {
        if (len > b->left) len = (size_t)b->left;
        b->left -= len;
        if (!b->left) b->phase = b->phase == BODY_COUNTED ? BODY_ENDED : BODY_CHUNK_END;
    }
    memcpy(out, in->bytes, len);
    skip(in, len);
    return len;
}

size_t message_body_read(struct message_body *b, struct dsdn_view *in, uint8_t *out, size_t cap)
{
    size_t done = 0;
    while (in->len && b->phase != BODY_ENDED && b->phase != BODY_MALFORMED) {
        bool is_data =
            b->phase == BODY_COUNTED || b->phase == BODY_UNTIL_CLOSE || b->phase == BODY_CHUNK_DATA;
        if (is_data ? done == cap : !read_chunk_line(b, in)) break;
        if (is_data) done += read_data(b, in, out + done, cap - done);
    }
    return done;
}

#include "log/typed.h"

#include "log/event.h"

#include <ctype.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

enum { KEPT_MAX = 16 };

int dsdn_typed_read(const struct dsdn_io *io, const char *path, size_t max, uint8_t **text, size_t *len,
                    struct dsdn_error *error)
{
    int rc = dsdn_io_read_file(io, path, max, text, len, error);
    if (rc) return rc;
    rc = dsdn_typed_plain(text, len, error);
    if (!rc) return DSDN_OK;
    explicit_bzero(*text, *len);
    free(*text);
    *text = NULL;
    *len = 0;
    return dsdn_error_at(error, path, DSDN_NO_OFFSET), rc;
}

/* ---- one value ---- */

/* The length of the mark that the text begins or ends with, or 0. */
static size_t mark_len(const char *text, size_t len, bool end, const char *const *marks)
{
    for (; *marks; marks++) {
        size_t n = strlen(*marks);
        if (n <= len && memcmp(end ? text + len - n : text, *marks, n) == 0) return n;
    }
    return 0;
}

void dsdn_typed_value(const char **text, size_t *len)
{
    static const char *const white[] = {" ",      "\t",     "\n",     "\r",     "\u00A0",
                                        "\u200B", "\u202F", "\u3000", "\uFEFF", NULL};
    static const char *const quotes[] = {"\"",     "'",      "\u2018", "\u2019", "\u201A", "\u201C",
                                         "\u201D", "\u201E", "\u00AB", "\u00BB", NULL};
    for (;;) {
        size_t front, back;
        while ((front = mark_len(*text, *len, false, white))) *text += front, *len -= front;
        while ((back = mark_len(*text, *len, true, white))) *len -= back;
        front = mark_len(*text, *len, false, quotes);
        back = mark_len(*text, *len, true, quotes);
        if (!front || !back || front + back > *len) return;
        *text += front;
        *len -= front + back;
    }
}

bool dsdn_typed_protocol(const char *text, uint64_t *protocol)
{
    unsigned part[3];
    int len = 0;
    if (strspn(text, "0123456789.") != strlen(text) ||
        sscanf(text, "%5u.%5u.%5u%n", &part[0], &part[1], &part[2], &len) != 3 || text[len])
        return false;
    *protocol = DSDN_PROTOCOL(part[0], part[1], part[2]);
    return part[0] <= UINT16_MAX && part[1] <= UINT16_MAX && part[2] <= UINT16_MAX;
}

int dsdn_typed_hex(const char *what, const char *text, size_t len, uint8_t *out, size_t bytes, struct dsdn_error *error)
{
    dsdn_typed_value(&text, &len);
    if (len > 2 && *text == '0' && (text[1] | 32) == 'x') text += 2, len -= 2;
    if (len != 2 * bytes)
        return dsdn_fail(error, DSDN_E_USAGE, "%s must be %zu hex digits, not %zu characters", what, 2 * bytes, len);
    for (size_t i = 0; i < len; i++)
        if (!isxdigit((uint8_t)text[i]))
            return dsdn_fail(error, DSDN_E_USAGE, "%s must be %zu hex digits; character %zu is not one", what, len, i + 1);
    (void)dsdn_hex_decode(text, bytes, out); /* checked above */
    return DSDN_OK;
}

/* ---- pipes ---- */

/* At most max bytes and one: then the reader refuses it for its length. */
static int copy(int from, int to, uint64_t max, const char *path, struct dsdn_error *error)
{
    uint8_t piece[4096];
    uint64_t at = 0;
    int rc = DSDN_OK;
    while (!rc && at <= max) {
        ssize_t got = read(from, piece, max - at < sizeof piece ? (size_t)(max - at) + 1 : sizeof piece);
        if (got < 0 && errno == EINTR) continue;
        if (got < 0) rc = dsdn_fail_errno(error, errno, "reading %s", path);
        if (got <= 0) break;
        rc = dsdn_io_write_at(&dsdn_io_system, to, piece, (size_t)got, at, path, error);
        at += (uint64_t)got;
    }
    explicit_bzero(piece, sizeof piece);
    return rc;
}

int dsdn_typed_keep(const char **path, uint64_t max, struct dsdn_error *error)
{
    static char names[KEPT_MAX][32];
    static unsigned cnt;
    struct stat status;
    int from, to;
    if (!*path || stat(*path, &status) != 0 || !S_ISFIFO(status.st_mode)) return DSDN_OK;
    if (cnt == KEPT_MAX) return dsdn_fail(error, DSDN_E_USAGE, "at most %d inputs can be pipes", (int)KEPT_MAX);
    int rc = dsdn_io_open(&dsdn_io_system, *path, O_RDONLY, 0, &from, error);
    if (rc) return rc;
    to = memfd_create("dsdn", MFD_CLOEXEC);
    if (to < 0 || fchmod(to, 0600) != 0)
        rc = dsdn_fail_errno(error, errno, "cannot buffer the input from %s", *path);
    else
        rc = copy(from, to, max, *path, error);
    close(from);
    if (rc) {
        if (to >= 0) close(to);
        return rc;
    }
    snprintf(names[cnt], sizeof names[cnt], "/proc/self/fd/%d", to);
    *path = names[cnt++];
    return DSDN_OK;
}

/* ---- showing ---- */

size_t dsdn_acts(const char *text, size_t len, unsigned *character)
{
    const uint8_t *p = (const uint8_t *)text;
    size_t n = *p < 0x80 ? 1 : *p < 0xE0 ? 2 : 3;
    if (n > len || (*p & 0xC0) == 0x80) return 0; /* the rest of a character */
    unsigned c = n == 1 ? *p : n == 2 ? (*p & 0x1Fu) << 6 | (p[1] & 0x3Fu)
                                      : (*p & 0xFu) << 12 | (p[1] & 0x3Fu) << 6 | (p[2] & 0x3Fu);
    *character = c;
    return *p < 0xF0 && (c < 0x20 || (c >= 0x7F && c < 0xA0) || c == 0x061C || c == 0x200E || c == 0x200F ||
                         (c >= 0x2028 && c <= 0x202E) || (c >= 0x2066 && c <= 0x2069))
               ? n
               : 0;
}

size_t dsdn_shown(char *text, size_t len)
{
    size_t to = 0;
    unsigned character;
    for (size_t at = 0, n; at < len; at += n) {
        while (at < len && text[at] >= ' ' && text[at] <= '~') text[to++] = text[at++]; /* nearly all text */
        if (at == len) break;
        uint8_t first = (uint8_t)text[at];
        n = first < 0xC0 ? 1 : first < 0xE0 ? 2 : first < 0xF0 ? 3 : 4;
        bool whole = n <= len - at && dsdn_utf8_valid((uint8_t *)text + at, n);
        if (!whole) n = 1;
        if (!whole || dsdn_acts(text + at, n, &character)) {
            text[to++] = '?';
        } else {
            memmove(text + to, text + at, n);
            to += n;
        }
    }
    return to;
}

/* ---- times ---- */

/* Reads so many digits; false: they are not there, or say more than `most`. */
static bool digits(const char **p, unsigned cnt, unsigned most, unsigned *number)
{
    for (*number = 0; cnt; cnt--, ++*p) {
        if (**p < '0' || **p > '9') return false;
        *number = *number * 10 + (unsigned)(**p - '0');
    }
    return *number <= most;
}

bool dsdn_typed_time(const char *p, uint64_t *ms)
{
    static const uint8_t days[] = {31, 28, 31, 30, 31, 30, 31, 31, 30, 31, 30, 31};
    unsigned year, month, day, hour = 0, minute = 0, second = 0, milli = 0;
    if (!digits(&p, 4, 9999, &year) || *p++ != '-' || !digits(&p, 2, 12, &month) || *p++ != '-' ||
        !digits(&p, 2, 31, &day))
        return false;
    bool leap = year % 4 == 0 && (year % 100 || year % 400 == 0);
    if (year < 1970 || !month || !day || day > days[month - 1] + (month == 2 && leap ? 1u : 0)) return false;
    if (*p == 'T' || *p == ' ') {
        p++;
        if (!digits(&p, 2, 23, &hour) || *p++ != ':' || !digits(&p, 2, 59, &minute)) return false;
        bool has_seconds = *p == ':';
        if (has_seconds && (p++, !digits(&p, 2, 59, &second))) return false;
        if (has_seconds && *p == '.' && (p++, !digits(&p, 3, 999, &milli))) return false;
    }
    if (*p == 'Z') p++;
    uint64_t before = year - 1; /* whole years since year 1 */
    uint64_t day_cnt = before * 365 + before / 4 - before / 100 + before / 400 - 719162 + day - 1;
    for (unsigned m = 1; m < month; m++) day_cnt += days[m - 1] + (m == 2 && leap ? 1u : 0);
    *ms = ((day_cnt * 24 + hour) * 60 + minute) * 60000 + second * 1000 + milli;
    return !*p;
}

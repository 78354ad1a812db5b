#include "products/compute/client/work/matrix_file.h"

#include "client/local.h"
#include "log/io.h"
#include "log/lines.h"
#include "log/typed.h"
#include "roles/matrix/proof.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#define NPY_MAGIC "\x93NUMPY"
#define SIDE_MAX  DSDN_MATRIX_SIDE_MAX

enum {
    FILE_MAX = 512 << 20, /* the largest matrix as numpy.savetxt writes it */
    NPY_HEADER_MAX = 1024,
    NPY_PRODUCT_HEAD = 128,
    NUMBER_MAX = 40,    /* characters of an entry */
    PRODUCT_DIGITS = 12 /* of an int32, with its sign and a separator */
};

struct reader {
    const char *name;
    struct matrix *m;
    struct dsdn_error *error;
};

#define MALFORMED(r, format, ...) dsdn_fail((r)->error, DSDN_E_MALFORMED, "%.200s: " format, (r)->name, __VA_ARGS__)

static int no_memory(struct dsdn_error *error)
{
    return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for a matrix");
}

static int too_large(const struct reader *r, const char *what)
{
    return dsdn_fail(r->error, DSDN_E_TOO_LARGE, "%.200s has more than %u %s", r->name, SIDE_MAX, what);
}

static const char NOT_WHOLE[] = "is not a whole number; scale and round the matrix first";

/* NULL: the value can be an entry. */
static const char *flaw_of(double value)
{
    if (value != value) return "is not a number";
    if (value < INT8_MIN || value > INT8_MAX) return "is outside the range from -128 to 127";
    return value == (int8_t)value ? NULL : NOT_WHOLE;
}

/* ---- .npy ---- */

struct npy {
    bool big_endian, by_column;
    char type; /* b, i, u or f */
    uint32_t width;
};

/* The header is the text of a Python dictionary.  Returns what follows a key, or "". */
static const char *member(const char *header, const char *key)
{
    const char *at = strstr(header, key);
    return at ? at + strlen(key) + strspn(at + strlen(key), "'\": ") : "";
}

static int read_type(const struct reader *r, const char *text, struct npy *npy)
{
    static const char *const types[] = {"b1", "i1", "i2", "i4", "i8", "u1", "u2", "u4", "u8", "f2", "f4", "f8"};
    for (size_t i = 0; *text && strchr("<>|", *text) && i < sizeof types / sizeof *types; i++) {
        if (strncmp(text + 1, types[i], 2) != 0 || (text[3] != '\'' && text[3] != '"')) continue;
        npy->big_endian = *text == '>';
        npy->type = text[1];
        npy->width = (uint32_t)(text[2] - '0');
        return DSDN_OK;
    }
    return MALFORMED(r, "%s", "the array's type is not an integer or a float of at most 64 bits; convert it with astype(numpy.int8)");
}

static int read_shape(const struct reader *r, const char *text)
{
    unsigned long sides[2] = {0, 0};
    uint32_t cnt = 0;
    if (*text++ != '(') return MALFORMED(r, "%s", "the .npy header has no shape");
    for (char *end; *text >= '0' && *text <= '9'; text = end + strspn(end, "L, "), cnt++) sides[cnt % 2] = strtoul(text, &end, 10);
    if (*text != ')') return MALFORMED(r, "%s", "the shape in the .npy header is not a list of numbers");
    if (cnt != 2) return MALFORMED(r, "a matrix has 2 dimensions, and this array has %u; reshape it", cnt);
    if (!sides[0] || !sides[1]) return MALFORMED(r, "%s", "the matrix has no entries");
    if (sides[0] > SIDE_MAX || sides[1] > SIDE_MAX) return too_large(r, sides[0] > SIDE_MAX ? "rows" : "columns");
    r->m->rows = (uint32_t)sides[0];
    r->m->columns = (uint32_t)sides[1];
    return DSDN_OK;
}

/* Moves *bytes behind the header. */
static int read_header(const struct reader *r, struct dsdn_view *bytes, struct npy *npy)
{
    char header[NPY_HEADER_MAX + 1];
    if (bytes->len < 12) return MALFORMED(r, "%s", "the file ends within its .npy header");
    uint8_t version = bytes->bytes[6];
    if (version < 1 || version > 3) return MALFORMED(r, "version %u of the .npy format is not supported", version);
    size_t begin = version == 1 ? 10 : 12, len = version == 1 ? dsdn_load16(bytes->bytes + 8) : dsdn_load32(bytes->bytes + 8);
    if (len > bytes->len - begin) return MALFORMED(r, "%s", "the file ends within its .npy header");
    if (len > NPY_HEADER_MAX) return MALFORMED(r, "a .npy header of %zu bytes is too long for a matrix", len);
    memcpy(header, bytes->bytes + begin, len);
    header[len] = 0;
    *bytes = (struct dsdn_view){bytes->bytes + begin + len, bytes->len - begin - len};
    const char *order = member(header, "fortran_order");
    npy->by_column = strncmp(order, "True", 4) == 0;
    if (!npy->by_column && strncmp(order, "False", 5) != 0) return MALFORMED(r, "%s", "the .npy header has no fortran_order");
    int rc = read_type(r, member(header, "descr"), npy);
    return rc ? rc : read_shape(r, member(header, "shape"));
}

static double float_of(uint64_t bits, uint32_t width)
{
    double wide;
    float narrow;
    uint32_t single = (uint32_t)bits;
    memcpy(&wide, &bits, sizeof wide);
    if (width == 8) return wide;
    /* The fields of a half go to their places in a single, whose exponent has a bias that is greater by 112. */
    if (width == 2) single = (single & 0x8000) << 16 | (single & 0x7fff) << 13 | ((single & 0x7c00) == 0x7c00 ? 0x7f800000 : 0);
    memcpy(&narrow, &single, sizeof narrow);
    return width == 2 ? narrow * 0x1p112 : narrow;
}

static double value_at(const struct npy *npy, const uint8_t *bytes)
{
    uint64_t bits = 0, sign = 0x80;
    for (uint32_t i = 0; i < npy->width; i++) bits = bits << 8 | bytes[npy->big_endian ? i : npy->width - 1 - i];
    for (uint32_t i = 1; i < npy->width; i++) sign <<= 8;
    if (npy->type == 'f') return float_of(bits, npy->width);
    return npy->type == 'i' ? (double)(int64_t)((bits ^ sign) - sign) : (double)bits;
}

static int parse_npy(const struct reader *r, struct dsdn_view bytes)
{
    struct matrix *m = r->m;
    struct npy npy = {.width = 1};
    int rc = read_header(r, &bytes, &npy);
    if (rc) return rc;
    size_t cnt = (size_t)m->rows * m->columns;
    if (bytes.len != cnt * npy.width)
        return MALFORMED(r, "%u x %u entries need %zu bytes after the header, and the file has %zu", m->rows, m->columns, cnt * npy.width, bytes.len);
    if (!(m->entries = malloc(cnt))) return no_memory(r->error);
    for (size_t row = 0; row < m->rows; row++)
        for (size_t column = 0; column < m->columns; column++) {
            double value = value_at(&npy, bytes.bytes + npy.width * (npy.by_column ? column * m->rows + row : row * m->columns + column));
            if (flaw_of(value)) return MALFORMED(r, "entry [%zu, %zu], %.17g, %s", row, column, value, flaw_of(value));
            m->entries[row * m->columns + column] = (uint8_t)(int8_t)value;
        }
    return DSDN_OK;
}

/* ---- text ---- */

/* The part of a line that is still to be read. */
struct line {
    const uint8_t *at, *end;
    size_t number;
};

static bool is_blank(uint8_t c, uint8_t separator)
{
    return c == ' ' || (c == '\t' && separator != '\t');
}

static bool is_capital(uint8_t c)
{
    return c >= 'A' && c <= 'Z';
}

/* Spreadsheets write errors such as #N/A and #DIV/0!.  Those are entries, so that their rows do not vanish. */
static void cut_comment(struct line *l)
{
    const uint8_t *mark = memchr(l->at, '#', (size_t)(l->end - l->at));
    if (mark && !(l->end - mark > 2 && is_capital(mark[1]) && (is_capital(mark[2]) || mark[2] == '/'))) l->end = mark;
}

/* The first row decides for the file.  A space stands for any run of blanks. */
static uint8_t separator_of(struct line l)
{
    while (l.at < l.end && is_blank(*l.at, ' ')) l.at++;
    if (l.at >= l.end) return ' ';
    size_t len = (size_t)(l.end - l.at);
    const uint8_t *tab = memchr(l.at, '\t', len);
    if (memchr(l.at, ';', len)) return ';';
    if (tab && tab[-1] != ',') return '\t';
    return memchr(l.at, ',', len) ? ',' : ' ';
}

/* Reads an entry and its separator, and returns the entry's length.  `text` gets as much as fits, without padding and quotation marks. */
static size_t next_entry(struct line *l, uint8_t separator, char text[NUMBER_MAX + 1])
{
    size_t len = 0;
    bool quoted = false;
    while (l->at < l->end && is_blank(*l->at, separator)) l->at++;
    const uint8_t *begin = l->at;
    for (; l->at < l->end && (quoted || (separator == ' ' ? !is_blank(*l->at, ' ') : *l->at != separator)); l->at++) quoted ^= *l->at == '"';
    const uint8_t *end = l->at;
    l->at += l->at < l->end;
    while (end > begin && is_blank(end[-1], separator)) end--;
    if (end - begin >= 2 && *begin == '"' && end[-1] == '"') begin++, end--;
    if (end - begin >= 3 && memcmp(begin, "\xe2\x88\x92", 3) == 0) text[len++] = '-', begin += 3; /* the typographic minus */
    for (; begin < end; begin++, len++)
        if (len < NUMBER_MAX) text[len] = (char)(*begin >= ' ' && *begin <= '~' ? *begin : '?');
    text[len < NUMBER_MAX ? len : NUMBER_MAX] = 0;
    return len;
}

/* Whether a digit after the first `whole` ones is not zero.  strtod rounds 1e-999 to a whole number. */
static bool has_fraction(const char *digits, long whole)
{
    for (; *digits != 'e'; digits++)
        if (whole-- <= 0 && *digits != '0') return true;
    return false;
}

/* strtod would follow the locale of a program that uses the library.  Returns NULL, or what is wrong. */
static const char *read_entry(const char *text, uint8_t separator, uint8_t *entry)
{
    char plain[NUMBER_MAX + 32], *end = NULL;
    size_t sign = *text == '-' || *text == '+', whole = strspn(text + sign, "0123456789");
    char mark = text[sign + whole];
    const char *fraction = text + sign + whole + (mark == '.' || mark == ',');
    size_t places = strspn(fraction, "0123456789");
    const char *rest = fraction + places;
    long exponent = (*rest == 'e' || *rest == 'E') && rest[1] ? strtol(rest + 1, &end, 10) : 0;
    if (!(whole + places) || *(end ? end : rest) || exponent < -999 || exponent > 999) return "is not a number";
    if ((mark == ',' || separator == ';') && places == 3 && !*rest && whole && text[sign] != '0')
        return "may have decimals or a thousands separator; save the numbers without either";
    if (*fraction) (void)snprintf(plain, sizeof plain, "%.*s%.*se%ld", (int)(sign + whole), text, (int)places, fraction, exponent - (long)places);
    double value = *fraction ? strtod(plain, NULL) : (double)strtol(text, NULL, 10);
    if (flaw_of(value)) return flaw_of(value);
    *entry = (uint8_t)(int8_t)value;
    return *fraction && has_fraction(plain + sign, (long)whole + exponent) ? NOT_WHOLE : NULL;
}

/* Empty entries at the end of a row do not count. */
static int read_row(const struct reader *r, struct line l, uint8_t separator, uint8_t row[SIDE_MAX], uint32_t *cnt)
{
    while (l.end > l.at && (l.end[-1] == separator || is_blank(l.end[-1], ' '))) l.end--;
    for (*cnt = 0; l.at < l.end; ++*cnt) {
        char text[NUMBER_MAX + 1];
        if (*cnt == SIDE_MAX) return too_large(r, "columns");
        size_t len = next_entry(&l, separator, text);
        const char *flaw = !len ? "is empty" : len > NUMBER_MAX ? "is too long" : read_entry(text, separator, &row[*cnt]);
        if (!flaw) continue;
        bool heading = !r->m->rows && !*cnt && !strpbrk(text, "0123456789");
        return MALFORMED(r, "line %zu, entry %u, \"%s\", %s%s", l.number, *cnt + 1, text, flaw, heading ? "; save only numbers, without headings or row labels" : "");
    }
    return DSDN_OK;
}

static int add_row(const struct reader *r, size_t line, const uint8_t *row, uint32_t cnt)
{
    struct matrix *m = r->m;
    if (!m->rows) m->entries = malloc((size_t)SIDE_MAX * (m->columns = cnt));
    if (!m->entries) return no_memory(r->error);
    if (cnt != m->columns) return MALFORMED(r, "line %zu has a row of length %u, and the rows before it have length %u", line, cnt, m->columns);
    if (m->rows == SIDE_MAX) return too_large(r, "rows");
    memcpy(m->entries + (size_t)m->rows++ * cnt, row, cnt);
    return DSDN_OK;
}

static int read_rows(const struct reader *r, struct dsdn_view text)
{
    uint8_t row[SIDE_MAX], separator = ' ';
    uint32_t cnt;
    struct dsdn_line_reader lines = dsdn_lines_of((const char *)text.bytes, text.len);
    for (struct dsdn_line line; dsdn_lines_next(&lines, &line);) {
        struct line l = {(const uint8_t *)line.at, (const uint8_t *)line.at + line.len, lines.number};
        cut_comment(&l);
        if (!r->m->rows) separator = separator_of(l);
        int rc = read_row(r, l, separator, row, &cnt);
        if (rc || (cnt && (rc = add_row(r, l.number, row, cnt)))) return rc;
    }
    return r->m->rows ? DSDN_OK : MALFORMED(r, "%s", "the matrix has no entries");
}

static int parse_text(const struct reader *r, struct dsdn_view bytes)
{
    struct dsdn_error why = DSDN_ERROR_INIT;
    uint8_t *text = malloc(bytes.len + 1);
    if (!text) return no_memory(r->error);
    if (bytes.len) memcpy(text, bytes.bytes, bytes.len);
    int rc = dsdn_typed_plain(&text, &bytes.len, &why);
    rc = rc ? dsdn_fail(r->error, rc, "%.200s: %s", r->name, why.message) : read_rows(r, (struct dsdn_view){text, bytes.len});
    free(text);
    return rc;
}

/* ---- either ---- */

static bool begins(struct dsdn_view bytes, const char *prefix)
{
    return bytes.len >= strlen(prefix) && memcmp(bytes.bytes, prefix, strlen(prefix)) == 0;
}

int client_matrix_parse(const char *name, struct dsdn_view bytes, struct matrix *m, struct dsdn_error *error)
{
    const struct reader r = {name, m, error};
    *m = (struct matrix){.entries = NULL};
    if (begins(bytes, "PK\3\4")) return MALFORMED(&r, "%s", "this is an archive, such as .npz or .xlsx; save one array with numpy.save, or one sheet as CSV");
    int rc = begins(bytes, NPY_MAGIC) ? parse_npy(&r, bytes) : parse_text(&r, bytes);
    if (!rc) return DSDN_OK;
    free(m->entries);
    m->entries = NULL;
    return rc;
}

int client_matrix_load(const char *path, struct matrix *m, struct dsdn_error *error)
{
    uint8_t *bytes = NULL;
    size_t len;
    *m = (struct matrix){.entries = NULL};
    int rc = client_read_input(NULL, client_input_path(path), FILE_MAX, &bytes, &len, error);
    if (!rc) rc = client_matrix_parse(path, (struct dsdn_view){bytes, len}, m, error);
    free(bytes);
    return rc;
}

int client_matrix_transpose(struct matrix *m, struct dsdn_error *error)
{
    uint8_t *turned = malloc((size_t)m->rows * m->columns);
    if (!turned) return no_memory(error);
    for (size_t row = 0; row < m->rows; row++)
        for (size_t column = 0; column < m->columns; column++) turned[column * m->rows + row] = m->entries[row * m->columns + column];
    free(m->entries);
    *m = (struct matrix){m->columns, m->rows, turned};
    return DSDN_OK;
}

/* ---- products ---- */

static bool has_suffix(const char *path, const char *suffix)
{
    return path && strlen(path) >= strlen(suffix) && strcasecmp(path + strlen(path) - strlen(suffix), suffix) == 0;
}

static void write_npy_head(uint8_t head[NPY_PRODUCT_HEAD], uint32_t rows, uint32_t columns)
{
    memcpy(head, NPY_MAGIC "\1", 8);
    dsdn_store16(head + 8, NPY_PRODUCT_HEAD - 10);
    int len = snprintf((char *)head + 10, NPY_PRODUCT_HEAD - 10, "{'descr': '<i4', 'fortran_order': False, 'shape': (%u, %u), }", rows, columns);
    memset(head + 10 + len, ' ', (size_t)(NPY_PRODUCT_HEAD - 10 - len));
    head[NPY_PRODUCT_HEAD - 1] = '\n';
}

int client_matrix_format(const char *path, uint32_t rows, uint32_t columns, const uint8_t *product, uint8_t **file, size_t *len,
                         struct dsdn_error *error)
{
    size_t cnt = (size_t)rows * columns;
    bool npy = has_suffix(path, ".npy");
    char separator = has_suffix(path, ".csv") ? ',' : ' ';
    *len = npy ? NPY_PRODUCT_HEAD + 4 * cnt : 0;
    if (!(*file = malloc(npy ? *len : cnt * PRODUCT_DIGITS + 1))) return no_memory(error);
    if (npy) {
        write_npy_head(*file, rows, columns);
        memcpy(*file + NPY_PRODUCT_HEAD, product, 4 * cnt);
        return DSDN_OK;
    }
    for (size_t i = 0; i < cnt; i++)
        *len += (size_t)snprintf((char *)*file + *len, PRODUCT_DIGITS + 1, "%d%c", (int32_t)dsdn_load32(product + 4 * i), (i + 1) % columns ? separator : '\n');
    return DSDN_OK;
}

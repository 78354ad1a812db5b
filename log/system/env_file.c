#include "log/system/env_file.h"

#include "log/io.h"

#include <ctype.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

enum { FILE_MAX = 1 << 20, NAMES_MAX = 256, NAME_CAP = 128 };

struct env_file {
    struct env_file *next; /* all are kept: options point into them */
    char *text;
    const char *found;
    struct {
        struct dsdn_line name, value; /* the value is terminated */
    } lines[NAMES_MAX];
    size_t cnt;
};

static struct env_file *kept;

/* ---- one line ---- */

static struct dsdn_line rest_from(struct dsdn_line line, const char *at)
{
    return (struct dsdn_line){at, line.len - (size_t)(at - line.at)};
}

static size_t name_len(struct dsdn_line text)
{
    size_t len = 0;
    while (len < text.len && (isalnum((unsigned char)text.at[len]) || text.at[len] == '_')) len++;
    return len;
}

static bool is_quoted(struct dsdn_line value)
{
    return value.len && (*value.at == '"' || *value.at == '\'');
}

/* Without an equals sign, all of it is the name. */
static bool split(struct dsdn_line line, struct dsdn_line *name, struct dsdn_line *value)
{
    const char *equals = memchr(line.at, '=', line.len);
    *name = dsdn_line_trim((struct dsdn_line){line.at, equals ? (size_t)(equals - line.at) : line.len});
    *value = dsdn_line_trim(rest_from(line, equals ? equals + 1 : line.at + line.len));
    struct dsdn_line rest = *name, first;
    if (dsdn_line_next_word(&rest, &first) && rest.len && dsdn_line_is(first, "export"))
        *name = dsdn_line_trim(rest);
    return equals != NULL;
}

static bool parse_line(struct dsdn_line line, struct dsdn_line *name, struct dsdn_line *value)
{
    if (!split(line, name, value) || !name->len || name_len(*name) < name->len ||
        isdigit((unsigned char)*name->at))
        return false;
    if (!is_quoted(*value)) {
        *value = dsdn_line_content(*value);
        return true;
    }
    const char *end = memchr(value->at + 1, *value->at, value->len - 1);
    if (!end || dsdn_line_content(rest_from(*value, end + 1)).len) return false;
    *value = (struct dsdn_line){value->at + 1, (size_t)(end - value->at) - 1};
    return true;
}

bool env_text_find(const char *text, const char *wanted, struct dsdn_line *found)
{
    struct dsdn_line_reader lines = dsdn_lines_of(text, strlen(text));
    *found = (struct dsdn_line){NULL, 0};
    for (struct dsdn_line line, name, value; dsdn_lines_next(&lines, &line);)
        if (parse_line(line, &name, &value) && dsdn_line_is(name, wanted)) *found = value;
    return found->len > 0;
}

/* ---- the lines of other programs ---- */

/* Any word counts, so that "set NAME=value" and "NAME: value" are reported and not skipped. */
static bool mentions_own_name(struct dsdn_line text, const struct env_names *own)
{
    char name[NAME_CAP];
    while (text.len) {
        size_t len = name_len(text);
        if (len && dsdn_line_copy((struct dsdn_line){text.at, len}, name, sizeof name) &&
            own->has(own->self, name))
            return true;
        text = rest_from(text, text.at + (len ? len : 1));
    }
    return false;
}

/* Skips the further lines of a quoted value, if it is properly closed. */
static void skip_continuation(struct dsdn_line_reader *lines, struct dsdn_line value)
{
    struct dsdn_line_reader ahead = *lines;
    struct dsdn_line line = rest_from(value, value.at + 1);
    do {
        for (size_t i = 0; i < line.len; i += line.at[i] == '\\' ? 2 : 1) {
            if (line.at[i] != *value.at) continue;
            if (!dsdn_line_content(rest_from(line, line.at + i + 1)).len) *lines = ahead;
            return;
        }
    } while (dsdn_lines_next(&ahead, &line));
}

/* own: NULL if every line counts. */
static bool next_own_line(struct dsdn_line_reader *lines, const struct env_names *own, struct dsdn_line *line)
{
    for (struct dsdn_line name, value; dsdn_lines_next(lines, line);) {
        if (!dsdn_line_content(*line).len) continue;
        split(*line, &name, &value);
        if (!own || mentions_own_name(dsdn_line_content(name), own)) return true;
        if (is_quoted(value)) skip_continuation(lines, value);
    }
    return false;
}

/* For a text in an unknown encoding.  Without zero bytes, ASCII names are the same in all usual ones. */
static bool has_own_line(uint8_t *bytes, size_t len, const struct env_names *own)
{
    size_t kept_len = 0;
    struct dsdn_line line;
    for (size_t i = 0; i < len; i++)
        if (bytes[i]) bytes[kept_len++] = bytes[i];
    struct dsdn_line_reader lines = dsdn_lines_of((const char *)bytes, kept_len);
    return next_own_line(&lines, own, &line);
}

/* ---- files ---- */

static int parse(struct env_file *file, const struct env_names *own, struct dsdn_error *error)
{
    struct dsdn_line_reader lines = dsdn_lines_of(file->text, strlen(file->text));
    for (struct dsdn_line line, name, value; next_own_line(&lines, own, &line); file->cnt++) {
        if (file->cnt == NAMES_MAX)
            return dsdn_fail(error, DSDN_E_MALFORMED, "line %u: an environment file may set at most %d names",
                             lines.number, NAMES_MAX);
        if (!parse_line(line, &name, &value))
            return dsdn_fail(error, DSDN_E_MALFORMED, "line %u of an environment file is not NAME=value",
                             lines.number);
        file->text[value.at + value.len - file->text] = 0;
        file->lines[file->cnt].name = name;
        file->lines[file->cnt].value = value;
    }
    return DSDN_OK;
}

static int read_file(struct env_file *file, const char *path, const struct env_names *own,
                     struct dsdn_error *error)
{
    struct dsdn_error why = DSDN_ERROR_INIT;
    uint8_t *bytes;
    size_t len;
    int rc = dsdn_io_read_file(&dsdn_io_system, path, FILE_MAX, &bytes, &len, error);
    if (rc) return rc;
    rc = dsdn_lines_decode(bytes, len, &file->text, &why);
    if (!rc)
        rc = parse(file, own, &why);
    else if (own && !has_own_line(bytes, len, own))
        rc = DSDN_OK;
    free(bytes);
    return rc ? dsdn_fail_at(error, rc, path, DSDN_NO_OFFSET, "%s", why.message) : DSDN_OK;
}

/* A Python virtual environment is often named .env. */
static const char *find_usual(void)
{
    static const char *const usual[] = {".env.mainnet", ".env"};
    struct stat about;
    for (size_t i = 0; i < sizeof usual / sizeof *usual; i++)
        if (stat(usual[i], &about) == 0 && !S_ISDIR(about.st_mode)) return usual[i];
    return NULL;
}

int env_file_load_own(const char *path, const struct env_names *own, struct env_file **out,
                      struct dsdn_error *error)
{
    const char *found = path ? NULL : find_usual();
    *out = NULL;
    if (!path && !found) return DSDN_OK;
    struct env_file *file = calloc(1, sizeof *file);
    if (!file) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for an environment file");
    file->found = found;
    file->next = kept;
    kept = file;
    bool is_shared = !path || strcmp(basename(path), ".env") == 0;
    int rc = read_file(file, path ? path : found, is_shared ? own : NULL, error);
    if (rc) env_file_free(file);
    if (!rc) *out = file;
    return rc;
}

int env_file_load(const char *path, struct env_file **out, struct dsdn_error *error)
{
    return env_file_load_own(path, NULL, out, error);
}

void env_file_free(struct env_file *file)
{
    struct env_file **link = &kept;
    if (!file) return;
    while (*link != file) link = &(*link)->next;
    *link = file->next;
    free(file->text);
    free(file);
}

const char *env_file_found(const struct env_file *file)
{
    return file ? file->found : NULL;
}

const char *env_file_value(const struct env_file *file, const char *name)
{
    for (size_t i = file ? file->cnt : 0; i-- > 0;) /* the last one counts */
        if (dsdn_line_is(file->lines[i].name, name)) return file->lines[i].value.at;
    return NULL;
}

#include "net/env_file.h"

#include "log/typed.h"

#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

enum { FILE_MAX = 1 << 20, NAMES_MAX = 256 };

struct env_file {
    struct env_file *next; /* all are kept: options point into them */
    char *text;
    const char *found;
    struct {
        const char *name, *value;
    } lines[NAMES_MAX];
    size_t cnt;
};

static struct env_file *kept;

static bool blank(char c)
{
    return c == ' ' || c == '\t';
}

static bool name_valid(const char *name)
{
    size_t len = strspn(name, "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz_0123456789");
    return len && !name[len] && (*name < '0' || *name > '9');
}

/* Ends the value where it ends: at the closing quotation mark, else before a comment and the blanks around
 * it. */
static bool value_cut(char **value)
{
    char *v = *value, quote = *v;
    if (quote == '"' || quote == '\'') {
        char *end = strchr(v + 1, quote);
        if (!end) return false;
        *end = 0;
        *value = v + 1;
        for (end++; blank(*end); end++) continue;
        return !*end || *end == '#';
    }
    size_t len = 0;
    while (v[len] && !(v[len] == '#' && (!len || blank(v[len - 1])))) len++;
    while (len && blank(v[len - 1])) len--;
    v[len] = 0;
    return true;
}

/* One line without its end; false when it is neither blank, comment nor NAME=value. */
static bool line_read(struct env_file *file, char *line)
{
    while (blank(*line)) line++;
    if (!*line || *line == '#') return true;
    if (strncmp(line, "export", 6) == 0 && blank(line[6]))
        for (line += 7; blank(*line);) line++;
    char *equals = strchr(line, '=');
    if (!equals || file->cnt == NAMES_MAX) return false;
    char *end = equals, *value = equals + 1;
    while (end > line && blank(end[-1])) end--;
    *end = 0;
    while (blank(*value)) value++;
    if (!name_valid(line) || !value_cut(&value)) return false;
    file->lines[file->cnt].name = line;
    file->lines[file->cnt++].value = value;
    return true;
}

/* A Python virtual environment is often named .env. */
static bool is_folder(const char *path)
{
    struct stat about;
    return stat(path, &about) == 0 && S_ISDIR(about.st_mode);
}

int env_file_load(const char *path, struct env_file **out, struct dsdn_error *error)
{
    uint8_t *text;
    size_t len;
    int rc = path ? dsdn_typed_read(&dsdn_io_system, path, FILE_MAX, &text, &len, error) : DSDN_E_NOT_FOUND;
    static const char *const usual[] = {".env.mainnet", ".env"};
    const char *found = NULL;
    *out = NULL;
    for (size_t i = 0; !path && rc == DSDN_E_NOT_FOUND && i < 2; i++)
        if (!is_folder(usual[i]))
            rc = dsdn_typed_read(&dsdn_io_system, found = usual[i], FILE_MAX, &text, &len, error);
    if (!path && rc == DSDN_E_NOT_FOUND) {
        if (error) *error = (struct dsdn_error)DSDN_ERROR_INIT;
        return DSDN_OK;
    }
    if (rc) return rc;
    struct env_file *file = calloc(1, sizeof *file);
    char *copy = file ? strndup((const char *)text, len) : NULL; /* kept: values are parts of it */
    free(text);
    if (!copy) {
        free(file);
        return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for an environment file");
    }
    unsigned number = 1;
    for (char *line = copy, *end; line; line = end, number++) {
        end = strchr(line, '\n');
        if (end) *end++ = 0;
        if (line_read(file, line)) continue;
        rc = file->cnt == NAMES_MAX
                 ? dsdn_fail(error, DSDN_E_MALFORMED, "line %u: an environment file may set at most %d names", number, NAMES_MAX)
                 : dsdn_fail(error, DSDN_E_MALFORMED, "line %u of an environment file is not NAME=value", number);
        free(file);
        free(copy);
        return dsdn_error_at(error, path ? path : found, DSDN_NO_OFFSET), rc;
    }
    file->text = copy;
    file->found = found;
    file->next = kept;
    kept = file;
    *out = file;
    return DSDN_OK;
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
        if (strcmp(file->lines[i].name, name) == 0) return file->lines[i].value;
    return NULL;
}

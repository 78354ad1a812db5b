#include "client/outgoing/secrets.h"

#include "client/outgoing/dotenv.h"
#include "log/lines.h"
#include "products/storage/patterns/private_files.h"

#include <ctype.h>
#include <fnmatch.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/param.h>
#include <unistd.h>

enum {
    SECRET_MIN = 8, /* shorter values occur by chance */
    WORD_MAX = 19,
    NAME_CAP = 256,
    HEAD_CAP = 128,
    DOTENV_MAX = 1 << 20,
    NAMELESS_MAX = 16 << 10
};

#define VALUE_OF "the value of "

/* ---- names ---- */

bool secrets_name_is(const char *const *patterns, const char *name)
{
    while (*patterns && fnmatch(*patterns, name, 0) != 0) patterns++;
    return *patterns;
}

bool secrets_has_extension(const char *const *extensions, const char *path)
{
    const char *dot = strrchr(basename(path), '.');
    while (dot && *extensions && strcasecmp(*extensions, dot) != 0) extensions++;
    return dot && *extensions;
}

bool secrets_is_working_file(const char *name)
{
    static const char *const extensions[] = {".bak", ".conf", ".db",     ".dump",    ".ini",
                                             ".log", ".old",  ".orig",   ".php",     ".sql",
                                             ".swp", ".save", ".sqlite", ".sqlite3", NULL};
    return secrets_has_extension(extensions, name) || name[strlen(name) - 1] == '~' ||
           strstr(name, ".sql.gz");
}

size_t secrets_private_folder(const char *path)
{
    static const char *const folders[] = {PRIVATE_HISTORY, PRIVATE_LOGINS, NULL};
    if (secrets_has_extension((const char *[]){".pub", NULL}, path)) return 0;
    for (const char *part = path, *slash; (slash = strchr(part, '/')); part = slash + 1)
        for (const char *const *folder = folders; *folder; folder++)
            if (strlen(*folder) == (size_t)(slash - part) && strncmp(part, *folder, strlen(*folder)) == 0)
                return (size_t)(slash + 1 - path);
    return 0;
}

/* ---- well-known files ---- */

#define PEM_KEY "PRIVATE KEY-----"
#define JWK_KEY "\"qi\"" /* a member of a private RSA key, such as an Arweave wallet */

static const struct secret {
    const char *name;
    const char *mark; /* in its content; "": any */
    bool is_certain;
} secrets[] = {{"id_*", PEM_KEY, true},
               {"*.pem", PEM_KEY, true},
               {"*.key", PEM_KEY, true},
               {"*[-_]key", PEM_KEY, false},
               {"*_rsa", PEM_KEY, false},
               {"*_ed25519", PEM_KEY, false},
               {"*.p8", PEM_KEY, false},
               {"*.crt", PEM_KEY, false},
               {"*.cer", PEM_KEY, false},
               {"*.pem[.~]*", PEM_KEY, false},
               {"*.key[.~]*", PEM_KEY, false},
               {"*_ecdsa", PEM_KEY, false},
               {"*.ovpn", PEM_KEY, false},
               {"*.asc", "PGP PRIVATE KEY BLOCK", false},
               {"client_secret*.json", "\"client_secret\"", false},
               {"credentials.json", "\"client_secret\"", false},
               {"secrets.y*ml", ":", false},
               {"secrets.toml", "=", false},
               {"*.jks", "", false},
               {"*.keystore", "", false},
               {"*.json", "\"private_key\": \"-----BEGIN", false},
               {"*.json", "\"private_key\":\"-----BEGIN", false},
               {"*wallet*.json", JWK_KEY, false},
               {"arweave*.json", JWK_KEY, false},
               {"*.jwk", JWK_KEY, false},
               {"*.env", "=", false},
               {"*.p12", "", false},
               {"*.pfx", "", false},
               {"*.ppk", "", false},
               {"*.kdbx", "", false},
               {"*.tfstate*", "", false},
               {"credentials", "aws_secret_access_key", false},
               {"access.keys*", "\"token_key\"", false},
               {"rclone.conf*", "secret", false},
               {"rclone.conf*", "pass", false},
               {"rclone.conf*", "token", false},
               {"wp-config.php*", "DB_PASSWORD", false}};

/* No site has these, because it leaves hidden files out.  A service may need them. */
static const struct secret hidden[] = {{".netrc", "password", false},
                                       {".npmrc", "_auth", false},
                                       {".npmrc", "_password", false},
                                       {".yarnrc.yml", "npmAuth", false},
                                       {".pypirc", "password", false},
                                       {".git-credentials", "@", false},
                                       {".htpasswd", ":", false},
                                       {".pgpass", ":", false},
                                       {".my.cnf", "password", false},
                                       {".s3cfg", "secret_key", false},
                                       {".dev.vars", "=", false},
                                       {".*password", "", false},
                                       {".*[-_]token", "", false},
                                       {".passwd-s3fs", ":", false},
                                       {".boto", "secret_access_key", false},
                                       {"hosts.yml", "oauth_token:", false},
                                       {"*_credentials.json", "\"refresh_token\"", false},
                                       {"config", "    token: ", false},
                                       {".*_history", "", false},
                                       {"config.json", "\"auths\"", false},
                                       {"config", "client-key-data:", false}};

/* PKCS #1 and #8, and SEC 1: a sequence of the file's length that begins with the version 0 or 1. */
static bool is_binary_key(const uint8_t *head, uint64_t size)
{
    const size_t width = head[1] > 0x80 ? head[1] - 0x80U : 0;
    if (head[0] != 0x30 || width > 2) return false;
    const uint8_t *body = head + 2 + width;
    const uint64_t len = width == 2 ? (256U * head[2]) + head[3] : body[-1];
    return 2 + width + len == size && body[0] == 2 && body[1] == 1 && body[2] <= 1;
}

/* A manual or a program that only quotes a key does not begin with it. */
static int begins_with_key(const struct file_content *content, enum credential *found,
                           struct dsdn_error *error)
{
    char head[HEAD_CAP] = "";
    const int rc = file_content_read(content, 0, (uint8_t *)head, MIN(sizeof head - 1, content->size), error);
    if (rc) return rc;
    if (is_binary_key((const uint8_t *)head, content->size)) *found = CREDENTIAL_LIKELY;
    char *line = head;
    while (*line && !isgraph((unsigned char)*line)) line++; /* white space, and a byte order mark */
    line[strcspn(line, "\n")] = 0;
    if (secrets_name_is((const char *[]){"-----BEGIN *PRIVATE KEY*-----*", "dsdn-server-1:*", NULL}, line))
        *found = CREDENTIAL_LIKELY;
    return DSDN_OK;
}

static int look_up(const struct secret *table, size_t cnt, const char *const *names,
                   const struct file_content *content, enum credential *found, struct dsdn_error *error)
{
    *found = CREDENTIAL_NONE;
    for (const struct secret *s = table; s < table + cnt && !*found; s++) {
        const char *const *name = names;
        while (*name && fnmatch(s->name, basename(*name), 0) != 0) name++;
        if (!*name || !content->size) continue;
        bool has_mark = !*s->mark;
        const int rc = file_content_search(content, &s->mark, 1, &has_mark, error);
        if (rc) return rc;
        if (has_mark) *found = s->is_certain ? CREDENTIAL_PRIVATE_KEY : CREDENTIAL_LIKELY;
    }
    return DSDN_OK;
}

int secrets_examine(const char *const *names, const struct file_content *content, enum credential *found,
                    struct dsdn_error *error)
{
    const bool is_page = secrets_has_extension((const char *[]){".html", NULL}, *names);
    const int rc = look_up(secrets, sizeof secrets / sizeof *secrets, names, content, found, error);
    return rc || *found || !content->size || is_page ? rc : begins_with_key(content, found, error);
}

int secrets_examine_hidden(const char *const *names, const struct file_content *content,
                           enum credential *found, struct dsdn_error *error)
{
    const int rc = look_up(hidden, sizeof hidden / sizeof *hidden, names, content, found, error);
    for (; *names && content->size; names++)
        if (secrets_is_dotenv(basename(*names))) *found = CREDENTIAL_LIKELY;
    return rc;
}

/* ---- the values of a .env ---- */

bool secrets_is_template(const char *file_name)
{
    static const char *const templates[] = {"*example*", "*sample*", "*template*", "*.dist", NULL};
    return secrets_name_is(templates, file_name);
}

bool secrets_is_dotenv(const char *file_name)
{
    static const char *const dotenvs[] = {PRIVATE_DOTENV, NULL};
    return secrets_name_is(dotenvs, file_name) && !secrets_is_template(file_name);
}

/* Capital and small letters count as the same. */
static bool is_like(const char *const *patterns, const char *text)
{
    while (*patterns && fnmatch(*patterns, text, FNM_CASEFOLD) != 0) patterns++;
    return *patterns;
}

/* Frameworks and payment services mean these variables for pages. */
static bool is_for_pages(const char *name)
{
    static const char *const patterns[] = {"*PUBLIC_*",     "VITE_*",    "REACT_APP_*",
                                           "VUE_APP_*",     "NG_APP_*",  "GATSBY_*",
                                           "*PUBLISHABLE*", "*SITE_KEY", NULL};
    return is_like(patterns, name);
}

/* It erases the words that only contain such a part. */
static bool sounds_secret(char *name)
{
    static const char *const harmless[] = {"KEYCLOAK", "KEYWORD", "TOKENIZER", "PASSPORT", NULL};
    static const char *const parts[] = {"*KEY*", "*SECRET*", "*TOKEN*", "*PASS*", "*CREDENTIAL*", NULL};
    for (const char *const *word = harmless; *word; word++)
        for (char *at; (at = strcasestr(name, *word));) memset(at, '_', strlen(*word));
    return is_like(parts, name);
}

/* Manuals, and the defaults in a program, have the same text. */
static bool is_placeholder(const char *value)
{
    static const char *const patterns[] = {"PASSWORD",        "POSTGRES",      "CHANGEME",
                                           "CHANGE[-_]ME",    "<*>",           "YOUR[-_]*KEY",
                                           "YOUR[-_]*SECRET", "YOUR[-_]*HERE", NULL};
    const bool is_reference = *value == '$' && !value[1 + strspn(value + 1, "ABCDEFGHIJKLMNOPQRSTUVWXYZ_")];
    return is_reference || is_like(patterns, value);
}

static bool has_password(const char *value)
{
    static const char *const any[] = {"*://*:*@*", NULL};
    static const char *const usual[] = {"*:PASSWORD@*", "*:POSTGRES@*", "*:CHANGEME@*", NULL};
    return is_like(any, value) && !is_like(usual, value);
}

/* Such as TOKEN_ENDPOINT=https://example.com/token.  The address of a webhook has its secret in the path,
 * which then has digits. */
static bool is_plain_address(const char *name, const char *value)
{
    static const char *const names[] = {"*_URL", "*_URI", "*_ENDPOINT", NULL};
    static const char *const urls[] = {"HTTP://*", "HTTPS://*", NULL};
    const char *path = is_like(urls, value) ? strstr(value, "//") + 2 : value;
    if (path != value) path += strcspn(path, "/?#@");
    return is_like(names, name) && (!*path || *path == '/') &&
           !path[strspn(path, "abcdefghijklmnopqrstuvwxyz/-_.")];
}

static bool is_secret(const char *variable)
{
    char name[NAME_CAP];
    const char *value = strchr(variable, '=') + 1;
    (void)snprintf(name, sizeof name, "%.*s", (int)(value - 1 - variable), variable);
    if (strlen(value) < SECRET_MIN || is_for_pages(name) || is_placeholder(value)) return false;
    return has_password(value) || (!is_plain_address(name, value) && sounds_secret(name));
}

/* Such as KEY_FILE=certs/server.key. */
static bool names_file(const char *dotenv, const char *value)
{
    char path[PATH_MAX];
    const int folder_len = *value == '/' ? 0 : (int)(basename(dotenv) - dotenv);
    return snprintf(path, sizeof path, "%.*s%s", folder_len, dotenv, value) < PATH_MAX &&
           access(path, F_OK) == 0;
}

/* A bundler writes a value as a string of JavaScript, so that form is sought too. */
static void add_value(struct secret_values *values, const char *variable, const char *name)
{
    static const char special[] = "\n\r\t\"\\", escapes[] = "nrt\"\\";
    const char *value = strchr(variable, '=') + 1;
    char *quoted = calloc(2, strlen(value) + 1), *end = quoted;
    values->texts.failed |= !quoted;
    if (!quoted) return;
    for (const char *at = value; *at; at++) {
        const char *found = strchr(special, *at);
        if (found) *end++ = '\\';
        *end++ = *(found ? &escapes[found - special] : at);
    }
    const char *const forms[] = {value, strcmp(value, quoted) != 0 ? quoted : NULL, NULL};
    for (const char *const *form = forms; *form; form++) {
        word_list_add(&values->texts, "%s", *form);
        word_list_add(&values->labels, VALUE_OF "%.*s from %s", (int)(value - 1 - variable), variable, name);
    }
    free(quoted);
}

/* Libraries also take `NAME: value` and backquotes, and some end a plain value at any #.  This adds what
 * they would read from a line, so that one which dotenv_parse refuses hides nothing. */
static void read_loosely(const char *line, struct word_list *variables)
{
    line += strspn(line, " \t");
    if (strncmp(line, "export ", strlen("export ")) == 0) line += strlen("export ");
    line += strspn(line, " \t");
    const size_t name_len = strcspn(line, " \t=:#\n");
    const char *value = line + name_len + strspn(line + name_len, " \t");
    if (!name_len || (*value != '=' && *value != ':')) return;
    value += 1 + strspn(value + 1, " \t");
    const char *end = *value && strchr("\"'`", *value) ? strchr(value + 1, *value) : NULL;
    const bool is_literal = end && *value == '\'';
    size_t len = end ? (size_t)(end - ++value) : strcspn(value, "#\r\n");
    while (len && isspace((unsigned char)value[len - 1])) len--;
    if (is_literal || !memmem(value, len, "${", 2))
        word_list_add(variables, "%.*s=%.*s", (int)name_len, line, (int)len, value);
}

static bool is_repeated(const struct word_list *variables, size_t i)
{
    for (size_t earlier = 0; earlier < i; earlier++)
        if (strcmp(variables->items[earlier], variables->items[i]) == 0) return true;
    return false;
}

int secrets_read_dotenv(struct secret_values *values, const char *path, const char *name,
                        struct dsdn_error *error)
{
    struct word_list variables = {0}, doubtful = {0};
    char *text = NULL;
    const int rc = dsdn_lines_read(path, DOTENV_MAX, &text, error);
    if (rc) return rc;
    char *lines = strdup(text);
    if (dotenv_parse(text, &variables, &doubtful, NULL)) /* it stops at the first line that it refuses */
        for (char *rest = lines; rest;) (void)dotenv_parse(strsep(&rest, "\n"), &variables, &doubtful, NULL);
    for (const char *line = text; *line; line += strcspn(line, "\n"), line += *line != 0)
        read_loosely(line, &variables);
    for (size_t i = 0; i < variables.cnt; i++)
        if (is_secret(variables.items[i]) && !is_repeated(&variables, i) &&
            !names_file(path, strchr(variables.items[i], '=') + 1))
            add_value(values, variables.items[i], name);
    if (strlen(text) >= SECRET_MIN && strchr(text, '=')) {
        word_list_add(&values->texts, "%s", text);
        word_list_add(&values->labels, "the text of %s", name);
    }
    const bool failed = !lines || variables.failed || values->texts.failed || values->labels.failed;
    word_list_free(&variables);
    word_list_free(&doubtful);
    free(lines);
    free(text);
    return failed ? dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for secrets") : DSDN_OK;
}

static bool is_word(const char *text)
{
    size_t len = 0;
    while (isalpha((unsigned char)text[len])) len++;
    return !text[len] && len <= WORD_MAX;
}

int secrets_reads_as_dotenv(const struct file_content *content, bool *found, struct dsdn_error *error)
{
    struct word_list variables = {0}, doubtful = {0};
    char text[NAMELESS_MAX + 1] = "";
    *found = false;
    if (content->size > NAMELESS_MAX) return DSDN_OK;
    int rc = file_content_read(content, 0, (uint8_t *)text, (size_t)content->size, error);
    const bool is_dotenv =
        !rc && strlen(text) == content->size && !dotenv_parse(text, &variables, &doubtful, NULL);
    for (size_t i = 0; is_dotenv && i < variables.cnt; i++)
        *found |= is_secret(variables.items[i]) && !is_word(strchr(variables.items[i], '=') + 1);
    if (variables.failed) rc = dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for secrets");
    word_list_free(&variables);
    word_list_free(&doubtful);
    return rc;
}

bool secrets_is_whole_file(const struct secret_values *values, size_t i)
{
    return strncmp(values->labels.items[i], VALUE_OF, strlen(VALUE_OF)) != 0;
}

bool secrets_is_word(const struct secret_values *values, size_t i)
{
    return is_word(values->texts.items[i]);
}

void secret_values_free(struct secret_values *values)
{
    word_list_free(&values->texts);
    word_list_free(&values->labels);
}

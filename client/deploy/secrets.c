#include "client/deploy/secrets.h"

#include "client/deploy/layout.h"
#include "client/deploy/service/service.h"
#include "client/images/context.h"
#include "log/lines.h"
#include "sinks/patterns/private_files.h"

#include <ctype.h>
#include <fnmatch.h>
#include <stdlib.h>
#include <unistd.h>

enum {
    SECRET_MIN = 8, /* shorter values occur by chance */
    WORD_MAX = 19,
    DOTENV_MAX = 1 << 20
};

#define VALUE_OF "the value of "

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
               {"wp-config.php*", "DB_PASSWORD", false}};

int secrets_examine(const char *const *names, const struct file_content *content, enum credential *found,
                    struct dsdn_error *error)
{
    *found = CREDENTIAL_NONE;
    for (const struct secret *s = secrets; s < secrets + sizeof secrets / sizeof *secrets && !*found; s++) {
        const char *const *name = names;
        while (*name && fnmatch(s->name, layout_last_part(*name), 0) != 0) name++;
        if (!*name || !content->size) continue;
        bool has_mark = !*s->mark;
        const int rc = file_content_search(content, &s->mark, 1, &has_mark, error);
        if (rc) return rc;
        if (has_mark) *found = s->is_certain ? CREDENTIAL_PRIVATE_KEY : CREDENTIAL_LIKELY;
    }
    return DSDN_OK;
}

/* ---- the values of a .env ---- */

bool secrets_is_dotenv(const char *file_name)
{
    static const char *const dotenvs[] = {PRIVATE_DOTENV, NULL};
    static const char *const templates[] = {"*example*", "*sample*", "*template*", "*.dist", NULL};
    return context_matches(dotenvs, file_name) && !context_matches(templates, file_name);
}

/* Frameworks put the variables with these prefixes into pages on purpose. */
static bool is_secret(const char *variable)
{
    static const char *const for_pages[] = {"*PUBLIC_*=*", "VITE_*",   "REACT_APP_*", "VUE_APP_*",
                                            "NG_APP_*",    "GATSBY_*", NULL};
    static const char *const private[] = {"*KEY*=*",        "*SECRET*=*", "*TOKEN*=*", "*PASS*=*",
                                          "*CREDENTIAL*=*", "*://*:*@*",  NULL};
    static const char *const placeholders[] = {"password", "postgres", "changeme", NULL};
    const char *value = strchr(variable, '=') + 1;
    return context_matches(private, variable) && !context_matches(for_pages, variable) &&
           strlen(value) >= SECRET_MIN && !layout_is_one_of(value, placeholders);
}

/* Such as KEY_FILE=certs/server.key. */
static bool names_file(const char *dotenv, const char *value)
{
    char path[PATH_MAX];
    const int folder_len = *value == '/' ? 0 : (int)(layout_last_part(dotenv) - dotenv);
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
    for (size_t i = 0; i < variables.cnt; i++)
        if (is_secret(variables.items[i]) && !names_file(path, strchr(variables.items[i], '=') + 1))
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

bool secrets_is_whole_file(const struct secret_values *values, size_t i)
{
    return strncmp(values->labels.items[i], VALUE_OF, strlen(VALUE_OF)) != 0;
}

bool secrets_is_word(const struct secret_values *values, size_t i)
{
    const char *text = values->texts.items[i];
    size_t len = 0;
    while (isalpha((unsigned char)text[len])) len++;
    return !text[len] && len <= WORD_MAX;
}

void secret_values_free(struct secret_values *values)
{
    word_list_free(&values->texts);
    word_list_free(&values->labels);
}

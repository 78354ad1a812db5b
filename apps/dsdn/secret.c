/* secret.c: `secret`. */
#include "apps/dsdn/deploy.h"

#include "products/compute/client/deploy/service/service.h"
#include "log/lines.h"

#include <errno.h>
#include <sodium.h>
#include <stdlib.h>
#include <sys/ioctl.h>
#include <termios.h>
#include <unistd.h>

enum { TEXT_MAX = 1 << 20, TYPED_CAP = 4096 /* a terminal cuts longer lines */ };

/* Options that only this file reads. */
static struct {
    const char *from;
} own;

static void wipe(char *text)
{
    if (text) sodium_memzero(text, strlen(text));
}

/* ---- values ---- */

/* *text is for free().  A .env file is decoded like any text, and a value is taken as it is. */
static int read_text(const char *path, bool decodes, char **text, struct dsdn_error *error)
{
    uint8_t *bytes;
    size_t len;
    int rc = dsdn_io_read_file(&dsdn_io_system, strcmp(path, "-") == 0 ? "/dev/stdin" : path, TEXT_MAX,
                               &bytes, &len, error);
    if (rc) return rc;
    if (decodes)
        rc = dsdn_lines_decode(bytes, len, text, error);
    else if (len && memchr(bytes, 0, len))
        rc = dsdn_fail(error, DSDN_E_USAGE, "a secret cannot have a zero byte; encode it with base64");
    else if (!(*text = strndup(len ? (char *)bytes : "", len)))
        rc = dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for a secret");
    sodium_memzero(bytes, len);
    free(bytes);
    return rc;
}

/* What remains of a pasted value must not reach the shell. */
static int prompt(const char *name, char **text, struct dsdn_error *error)
{
    struct termios usual;
    int pending = 0;
    if (tcgetattr(STDIN_FILENO, &usual) != 0 || !(*text = calloc(1, TYPED_CAP)))
        return dsdn_fail_errno(error, errno, "reading from the terminal");
    struct termios hidden = usual;
    hidden.c_lflag &= ~(tcflag_t)ECHO;
    (void)tcsetattr(STDIN_FILENO, TCSANOW, &hidden);
    (void)fprintf(stderr, spoken("Value of %s: "), name);
    ssize_t len = read(STDIN_FILENO, *text, TYPED_CAP - 1);
    (void)ioctl(STDIN_FILENO, FIONREAD, &pending);
    (void)tcsetattr(STDIN_FILENO, TCSAFLUSH, &usual);
    (void)fputc('\n', stderr);
    if (len <= 0) return dsdn_fail(error, DSDN_E_INTERRUPTED, "no secret was changed");
    return pending
               ? dsdn_fail(
                     error, DSDN_E_USAGE,
                     "the value is too long for a prompt, or has several lines; pass it on standard input")
               : DSDN_OK;
}

static int add_value(const char *name, struct word_list *changes, struct dsdn_error *error)
{
    char *text = NULL;
    int rc = isatty(STDIN_FILENO) ? prompt(name, &text, error) : read_text("-", false, &text, error);
    size_t len = text ? strlen(text) : 0;
    if (len && strchr(text, '\n') == text + len - 1) len -= len > 1 && text[len - 2] == '\r' ? 2 : 1;
    if (!rc && !len)
        rc = dsdn_fail(error, DSDN_E_USAGE, "no value for %.80s was read; write `%.80s=` for an empty one",
                       name, name);
    if (!rc && text) word_list_add(changes, "%s=%.*s", name, (int)len, text);
    wipe(text);
    free(text);
    return rc;
}

static int add_file(const char *path, struct word_list *changes, struct dsdn_error *error)
{
    char *text = NULL;
    struct word_list doubtful = {.items = NULL};
    int rc = read_text(path, true, &text, error);
    if (!rc && (rc = dotenv_parse(text, changes, &doubtful, error)))
        dsdn_error_at(error, path, DSDN_NO_OFFSET);
    if (!rc && doubtful.cnt)
        rc = dsdn_fail(error, DSDN_E_USAGE,
                       "the value of %.80s in %.200s has a $NAME, which is not replaced; write the value out, or "
                       "put it in single quotes to store it as it is",
                       doubtful.items[0], path);
    word_list_free(&doubtful);
    wipe(text);
    free(text);
    return rc;
}

/* No message repeats a word that may be a value. */
static int gather(const struct cli_arguments *arguments, bool sets, struct word_list *changes,
                  struct dsdn_error *error)
{
    int rc = sets && own.from ? add_file(own.from, changes, error) : DSDN_OK;
    for (uint32_t i = 2; i < arguments->cnt && !rc; i++) {
        const char *word = arguments->items[i];
        if (sets == (strchr(word, '=') != NULL))
            word_list_add(changes, "%s", word);
        else if (sets && arguments->cnt == 3)
            rc = add_value(word, changes, error);
        else
            rc = dsdn_fail(error, DSDN_E_USAGE,
                           sets ? "give one NAME and its value on standard input, or write NAME=VALUE"
                                : "`secret delete` takes only names");
    }
    if (!rc && changes->failed) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for secrets");
    if (rc || changes->cnt) return rc;
    return dsdn_fail(error, DSDN_E_USAGE, "name the service and then the secret%s",
                     sets ? ", or a .env file with --from" : "");
}

/* ---- the command ---- */

static int command_secret(void *options, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    const char *action = arguments->items[0];
    bool sets = strcmp(action, "set") == 0, lists = strcmp(action, "list") == 0 && arguments->cnt == 2;
    struct word_list words = {.items = NULL};
    struct session s;
    if ((!sets && !lists && strcmp(action, "delete") != 0) || strchr(arguments->items[1], '='))
        return dsdn_fail(error, DSDN_E_USAGE,
                         "`secret` takes set SERVICE NAME, list SERVICE or delete SERVICE NAME");
    int rc = session_open(&s, options, error);
    const struct deploy_options deploy = options_for_deploy(&s, arguments->items[1]);
    if (!rc)
        rc = lists ? services_list_secrets(s.client, &deploy, &words, error)
                   : gather(arguments, sets, &words, error);
    if (!rc && !lists) rc = services_change_secrets(s.client, &deploy, &words, error);
    answer_list("secrets");
    for (size_t i = 0; i < words.cnt; i++) {
        wipe(strchr(words.items[i], '='));
        if (rc) continue;
        puts(words.items[i]);
        dsdn_text_member_string(answer_item("secrets"), "name", words.items[i]);
    }
    word_list_free(&words);
    return session_close(&s, rc);
}

static const struct cli_option secret_options[] = {
    {"from", 0, CLI_TEXT, "FILE", CLI_OWN(own, from), .words = "FILE",
     .doc = "set all variables of a .env file"},
    {"force", 0, CLI_FLAG, NULL, AT(force), .doc = "only store the change, without restarting the service"},
    {.name = NULL}};

static const struct cli_scope secret_scopes[] = {
    {.options = "--from", .only_with = "set"},
    {.options = "--force --gas-price", .only_with = "set delete"},
    {.options = NULL}};

const struct cli_command secret_command = {
    .name = "secret",
    .least = 2,
    .most = CLI_ARGUMENTS_MAX,
    .usage = "secret set SERVICE NAME | NAME=VALUE... | --from FILE\n"
             "secret list SERVICE\n"
             "secret delete SERVICE NAME...",
    .doc =
        "Manages the secret environment variables of a service, also before it is deployed.  The value of NAME comes from standard input or\n"
        "a prompt.  A running service is restarted, and if it does not come up, nothing changes.  Only you and its nodes can read them.",
    .options = {secret_options, space_option, gas_price_option, NETWORK_OPTIONS},
    .scopes = secret_scopes,
    .own = &own,
    .run = command_secret,
};

/* keys.c: the commands that make keys and show them. */
#include "products/phantom/apps/keyring/keyring.h"

#include "log/json_value.h"
#include "log/key_file.h"
#include "log/lines.h"
#include "log/typed.h"
#include "sinks/unicode/unicode.h"

#include <errno.h>
#include <signal.h>
#include <sodium.h>
#include <stdlib.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <unistd.h>

#define SECRET_TEXT_MAX 4096u
#define DIR_MAX         3000u
#define RESULT_MAX      (256u << 20)

bool keyring_read_role(void *options, const char *name)
{
    struct keyring_options *o = options;
    unsigned role = 0;
    while (role < PHANTOM_ROLE_CNT && strcmp(phantom_role_names[role], name) != 0) role++;
    o->roles |= 1u << role;
    return role < PHANTOM_ROLE_CNT;
}

int keyring_prepare(void *options, const struct cli_command *command, struct cli_arguments *arguments,
                    struct dsdn_error *error)
{
    const struct keyring_options *o = options;
    uint8_t random[32];
    (void)command, (void)arguments;
    if (strlen(o->dir) > DIR_MAX) return dsdn_fail(error, DSDN_E_USAGE, "the name of the wallet's directory is too long");
    prctl(PR_SET_DUMPABLE, 0); /* a core dump would contain secrets */
    dsdn_json_guard_allocations();
    int rc = dsdn_sign_self_test(error);
    if (rc) return rc;
    randombytes_buf(random, sizeof random);
    phantom_curve_blind(random);
    return 0;
}

void keyring_begin(const struct keyring_options *o, struct dsdn_text *text)
{
    dsdn_text_init(text, RESULT_MAX, 0);
    if (o->json) dsdn_text_open(text, '{');
}

static int print_text(struct dsdn_text *text, struct dsdn_error *error)
{
    int rc = dsdn_text_status(text, error);
    if (!rc && text->len && (fwrite(text->bytes, 1, text->len, stdout) != text->len || fflush(stdout) != 0))
        rc = dsdn_fail_errno(error, errno, "cannot write the result");
    if (text->bytes) sodium_memzero(text->bytes, text->len);
    dsdn_text_free(text);
    return rc;
}

int keyring_print(const struct keyring_options *o, struct dsdn_text *text, struct dsdn_error *error)
{
    if (o->json) {
        dsdn_text_close(text, '}');
        dsdn_text_line(text);
    }
    return print_text(text, error);
}

/* Appends a line around a text that may contain anything, such as a path. */
static void put_line(struct dsdn_text *text, const char *before, const char *value, const char *after)
{
    size_t start = text->len;
    dsdn_text_format(text, "%s%s%s", before, value, after);
    if (!text->failed && text->len > start) text->len = start + dsdn_shown(text->bytes + start, text->len - start);
    dsdn_text_format(text, "\n");
}

void keyring_notice(const char *before, const char *value, const char *after)
{
    struct dsdn_text text;
    dsdn_text_init(&text, RESULT_MAX, 0);
    put_line(&text, before, value, after);
    if (!text.failed) fwrite(text.bytes, 1, text.len, stderr);
    dsdn_text_free(&text);
}

int keyring_print_line(const struct keyring_options *o, const char *name, const char *value, struct dsdn_error *error)
{
    struct dsdn_text text;
    keyring_begin(o, &text);
    if (o->json)
        dsdn_text_member_string(&text, name, value);
    else
        put_line(&text, "", value, "");
    return keyring_print(o, &text, error);
}

struct secret_text {
    uint8_t *bytes;
    size_t len;
};

static void secret_free(struct secret_text *secret)
{
    if (secret->bytes) sodium_memzero(secret->bytes, secret->len);
    free(secret->bytes);
}

/* The passphrase is the first line of its file. */
static int read_passphrase(const struct keyring_options *o, struct secret_text *file, struct dsdn_view *passphrase,
                           struct dsdn_error *error)
{
    *passphrase = (struct dsdn_view){0};
    if (!o->passphrase_file) return 0;
    int rc = dsdn_typed_read(&dsdn_io_system, o->passphrase_file, SECRET_TEXT_MAX, &file->bytes, &file->len, error);
    if (rc) return *file = (struct secret_text){0}, rc;
    struct dsdn_line_reader lines = dsdn_lines_of((const char *)file->bytes, file->len);
    struct dsdn_line first;
    if (dsdn_lines_next(&lines, &first)) *passphrase = (struct dsdn_view){file->bytes, first.len};
    return passphrase->len ? 0 : dsdn_fail(error, DSDN_E_USAGE, "the first line of %s is empty", o->passphrase_file);
}

/* Keyboards spell accents in two ways, and white space is easily added, as by `echo WORDS > FILE` on Windows.
 */
static bool unlock_respelled(const struct keyring_options *o, struct phantom_keys *keys, unsigned roles,
                             struct dsdn_line typed)
{
    char trimmed[SECRET_TEXT_MAX], spaced[SECRET_TEXT_MAX + 1];
    if (!typed.len || !dsdn_line_copy(dsdn_line_trim(typed), trimmed, sizeof trimmed) || !*trimmed)
        return false;
    snprintf(spaced, sizeof spaced, "%s ", trimmed);
    char *composed = dsdn_name_form(trimmed, DSDN_NAME_NFC),
         *decomposed = dsdn_name_form(trimmed, DSDN_NAME_NFD);
    char *const spellings[] = {composed, decomposed, spaced};
    bool unlocked = false;
    for (size_t i = 0; i < sizeof spellings / sizeof *spellings; i++) {
        if (!spellings[i]) continue;
        const struct dsdn_view passphrase = {(const uint8_t *)spellings[i], strlen(spellings[i])};
        if (!unlocked && !dsdn_line_is(typed, spellings[i]))
            unlocked = !phantom_keys_unlock(keys, o->dir, roles, passphrase, NULL);
        sodium_memzero(spellings[i], passphrase.len);
    }
    sodium_memzero(trimmed, sizeof trimmed);
    free(composed);
    free(decomposed);
    return unlocked;
}

int keyring_unlock(const struct keyring_options *o, struct phantom_keys *keys, unsigned roles, struct dsdn_error *error)
{
    struct secret_text file = {0};
    struct dsdn_view passphrase;
    int rc = read_passphrase(o, &file, &passphrase, error);
    if (!rc) rc = phantom_keys_unlock(keys, o->dir, roles, passphrase, error);
    if (rc == DSDN_E_USAGE &&
        unlock_respelled(o, keys, roles, (struct dsdn_line){(const char *)passphrase.bytes, passphrase.len}))
        rc = 0;
    secret_free(&file);
    return rc;
}

static int report_keys(const struct keyring_options *o, const char *seed, struct dsdn_error *error)
{
    struct dsdn_text text;
    keyring_begin(o, &text);
    if (o->json) {
        dsdn_text_member_string(&text, "wallet", o->dir);
        if (seed && !o->seed_file) dsdn_text_member_string(&text, "seed", seed);
        return keyring_print(o, &text, error);
    }
    put_line(&text, "Created the keys in ", o->dir, ".");
    if (seed && o->seed_file) put_line(&text, "The seed is in ", o->seed_file, ".");
    if (seed && !o->seed_file) dsdn_text_format(&text, "Write down this seed; it is not shown again:\n\n  %s\n\n", seed);
    if (seed) dsdn_text_format(&text, "It restores all keys, so keep it safe and secret.\n");
    return keyring_print(o, &text, error);
}

static int write_seed(const char *path, const char *seed, struct dsdn_error *error)
{
    char line[PHANTOM_SEED_TEXT_CAP + 1];
    int rc = dsdn_secret_write(path, line, (size_t)snprintf(line, sizeof line, "%s\n", seed), error);
    sodium_memzero(line, sizeof line);
    return rc;
}

static bool output_is_discarded(void)
{
    struct stat output, null;
    return fstat(STDOUT_FILENO, &output) == 0 && stat("/dev/null", &null) == 0 && S_ISCHR(output.st_mode) &&
           output.st_rdev == null.st_rdev;
}

/* This is the only copy of the seed, so keys whose seed cannot be shown are not kept. */
static int show_seed(const struct keyring_options *o, const char *seed, struct dsdn_error *error)
{
    struct dsdn_error cause;
    if (output_is_discarded())
        keyring_notice("Warning: the seed went to /dev/null, so only a copy of ", o->dir,
                       " can restore these keys. --seed-file keeps the seed.");
    (void)signal(SIGPIPE, SIG_IGN);
    int rc = report_keys(o, seed, &cause);
    if (!rc) return 0;
    phantom_keys_remove(o->dir);
    return dsdn_fail(error, rc, "no keys were created, because their seed could not be shown: %s",
                     cause.message);
}

int keyring_create(const struct keyring_options *o, const struct phantom_keys *keys, const char *seed,
                   struct dsdn_error *error)
{
    struct secret_text file = {0};
    struct dsdn_view passphrase;
    bool saves_seed = seed && o->seed_file;
    int rc = read_passphrase(o, &file, &passphrase, error);
    if (!rc && saves_seed) rc = write_seed(o->seed_file, seed, error);
    if (!rc) {
        rc = phantom_keys_create(o->dir, keys, passphrase, error);
        if (rc && saves_seed) unlink(o->seed_file); /* it would pass for the seed of the keys that are there */
    }
    secret_free(&file);
    if (rc) return rc;
    return seed && !saves_seed ? show_seed(o, seed, error) : report_keys(o, seed, error);
}

int keyring_init(void *options, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    struct phantom_keys keys;
    uint8_t seed[32];
    char text[PHANTOM_SEED_TEXT_CAP];
    (void)arguments;
    randombytes_buf(seed, sizeof seed);
    phantom_seed_format(seed, text);
    int rc = phantom_keys_from_seed(&keys, seed, PHANTOM_ALL_ROLES, error);
    if (!rc) rc = keyring_create(options, &keys, text, error);
    sodium_memzero(seed, sizeof seed);
    sodium_memzero(text, sizeof text);
    phantom_keys_wipe(&keys);
    return rc;
}

int keyring_restore(void *options, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    const struct keyring_options *o = options;
    struct secret_text text = {0};
    struct phantom_keys keys;
    uint8_t seed[32];
    (void)arguments;
    if (!o->seed_file && isatty(STDIN_FILENO)) fputs("Type the seed, then Enter and Ctrl-D:\n", stderr);
    const char *path = o->seed_file ? o->seed_file : "/dev/stdin";
    int rc = dsdn_typed_read(&dsdn_io_system, path, SECRET_TEXT_MAX, &text.bytes, &text.len, error);
    if (rc) return rc;
    rc = phantom_seed_parse(seed, (const char *)text.bytes, text.len, error);
    if (!rc) rc = phantom_keys_from_seed(&keys, seed, o->roles ? o->roles : PHANTOM_ALL_ROLES, error);
    if (!rc) rc = keyring_create(o, &keys, NULL, error);
    if (!rc)
        fputs("A seed does not restore shared coins. Add each of their policies again with `dsdn-wallet "
              "address --policy`.\n",
              stderr);
    secret_free(&text);
    sodium_memzero(seed, sizeof seed);
    phantom_keys_wipe(&keys);
    return rc;
}

int keyring_export(void *options, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    const struct keyring_options *o = options;
    struct phantom_keys keys;
    struct dsdn_text text;
    (void)arguments;
    int rc = phantom_keys_open(&keys, o->dir, error);
    if (rc) return rc;
    dsdn_text_init(&text, RESULT_MAX, o->json ? 0 : 2);
    phantom_keys_write_watch(&keys, &text);
    phantom_keys_wipe(&keys);
    return print_text(&text, error);
}

int keyring_key(void *options, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    const struct keyring_options *o = options;
    struct phantom_keys keys;
    uint8_t point[33];
    char text[PHANTOM_KEY_TEXT_CAP];
    (void)arguments;
    int rc = phantom_keys_open(&keys, o->dir, error);
    if (!rc && !phantom_keys_point(&keys, &(struct phantom_path){.chain = PHANTOM_CHAIN_SHARED, .index = o->index}, point))
        rc = dsdn_fail(error, DSDN_E_USAGE, "this index has no key; use the next one");
    phantom_keys_wipe(&keys);
    if (rc) return rc;
    phantom_policy_key_format(point + 1, text);
    return keyring_print_line(o, "key", text, error);
}

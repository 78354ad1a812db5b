/* keys.c: the key that opens one's files: made, taken over, cut into shares, and put together again. */
#include "apps/dsdn/language.h"
#include "apps/dsdn/options.h"

#include "client/key_backup.h"
#include "client/local.h"
#include "log/key_file.h"
#include "log/ssh_agent.h"
#include "log/typed.h"
#include "products/storage/files/shares.h"
#include "views/address.h"

#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

/* Options that only this file reads. */
static struct {
    uint64_t shares, needed;
} own = {.shares = 3, .needed = 2};

enum { PATH_LEN = 4096, SHARES_MAX = 255, TEXT_MAX = 4096 };

static int key_path(const struct options *o, char path[PATH_LEN], struct dsdn_error *error)
{
    bool fits = o->key ? strlen(o->key) < PATH_LEN : options_home(o, "key", path, PATH_LEN);
    if (!fits) return dsdn_fail(error, DSDN_E_USAGE, "the path of the key is too long");
    if (o->key) memcpy(path, o->key, strlen(o->key) + 1);
    return DSDN_OK;
}

static void print_public(const struct dsdn_sign_key *key)
{
    char hex[65];
    dsdn_hex_encode(key->public_key, 32, hex);
    puts(hex);
    dsdn_text_member_string(answer_details(), "public_key", hex);
}

/* A key may be all that opens somebody's files: none is replaced. */
static int keep(const struct options *o, const char *path, const struct dsdn_sign_key *key, struct dsdn_error *error)
{
    int rc = o->key ? DSDN_OK : options_make_home(o, error);
    if (!rc && !o->key) rc = home_retire_unused_key(o, error);
    if (!rc) rc = dsdn_key_file_write(path, key, error);
    if (rc == DSDN_E_EXISTS)
        return dsdn_fail(error, rc, "%s already exists and may be needed to decrypt files; move it away first, or choose another path with --key", path);
    return rc;
}

/* ---- the actions: path is where our key is, files are the arguments behind the action ---- */

typedef int action_fn(const struct options *o, const char *path, const char *const *files, uint32_t cnt,
                      struct dsdn_sign_key *key, struct dsdn_error *error);

static int show(const struct options *o, const char *path, const char *const *files, uint32_t cnt,
                struct dsdn_sign_key *key, struct dsdn_error *error)
{
    (void)o, (void)files, (void)cnt;
    int rc = dsdn_key_file_load(path, key, error);
    return rc == DSDN_E_NOT_FOUND ? dsdn_fail(error, rc, "there is no key in %s; create one with `dsdn keys make`", path) : rc;
}

static int make(const struct options *o, const char *path, const char *const *files, uint32_t cnt,
                struct dsdn_sign_key *key, struct dsdn_error *error)
{
    (void)files, (void)cnt;
    int rc = o->key ? DSDN_OK : options_make_home(o, error);
    if (!rc) rc = dsdn_key_file_make(path, key, error);
    if (!rc) home_advise_backup(o);
    return rc;
}

static int import(const struct options *o, const char *path, const char *const *files, uint32_t cnt,
                  struct dsdn_sign_key *key, struct dsdn_error *error)
{
    (void)cnt;
    int rc = dsdn_key_file_load(client_input_path(files[0]), key, error);
    return rc ? rc : keep(o, path, key, error);
}

static int link_agent(const struct options *o, const char *path, const char *const *words, uint32_t cnt,
                      struct dsdn_sign_key *key, struct dsdn_error *error)
{
    uint8_t public_key[32];
    int rc = cnt > 1 ? dsdn_typed_hex("a public key", words[1], strlen(words[1]), public_key, 32, error) : DSDN_OK;
    char absolute[PATH_MAX];
    const char *socket_path = *words[0] != '/' && realpath(words[0], absolute) ? absolute : words[0];
    if (!rc) rc = dsdn_agent_link(socket_path, cnt > 1 ? public_key : NULL, key, error);
    return rc ? rc : keep(o, path, key, error);
}

static bool share_path(const struct options *o, uint32_t i, char path[PATH_LEN])
{
    int len = snprintf(path, PATH_LEN, "%s-%u", o->output, i + 1);
    return len > 0 && len < PATH_LEN;
}

static int write_share(const struct options *o, uint32_t i, const uint8_t *share, struct dsdn_error *error)
{
    char path[PATH_LEN], text[DSDN_SHARE_TEXT + 1];
    if (!share_path(o, i, path)) return dsdn_fail(error, DSDN_E_USAGE, "the path of --output is too long");
    dsdn_share_write(share, text);
    text[DSDN_SHARE_TEXT] = '\n';
    int rc = dsdn_secret_write(path, text, sizeof text, error);
    explicit_bzero(text, sizeof text);
    return rc;
}

/* Standard output has only the public key, which scripts read. */
static void tell_shares(const struct options *o, uint32_t cnt)
{
    char text[3 * PATH_LEN];
    (void)snprintf(text, sizeof text, spoken("wrote %s-1 to %s-%u; any %u of them restore the key whose public key follows"), o->output,
                   o->output, cnt, (unsigned)own.needed);
    (void)fprintf(stderr, "%.*s\n", (int)dsdn_shown(text, strlen(text)), text);
}

static int share(const struct options *o, const char *path, const char *const *files, uint32_t cnt,
                 struct dsdn_sign_key *key, struct dsdn_error *error)
{
    uint8_t shares[SHARES_MAX * DSDN_SHARE_LEN];
    uint32_t done = 0;
    (void)files, (void)cnt;
    if (!o->output) return dsdn_fail(error, DSDN_E_USAGE, "share needs -o FILE: the shares are written to FILE-1, FILE-2, ...");
    int rc = show(o, path, files, cnt, key, error);
    if (!rc) rc = dsdn_key_require_seed(key, "be split into shares", error);
    if (!rc) rc = dsdn_shares_make(key->secret, (uint32_t)own.needed, (uint32_t)own.shares, shares, error);
    while (!rc && done < own.shares) {
        rc = write_share(o, done, shares + (size_t)done * DSDN_SHARE_LEN, error);
        done += !rc;
    }
    while (rc && done > 0) { /* a set that is not whole would be taken for one */
        char written[PATH_LEN];
        if (share_path(o, --done, written)) (void)unlink(written);
    }
    for (uint32_t i = 0; i < done; i++) {
        char written[PATH_LEN];
        if (share_path(o, i, written)) client_describe_name(answer_item("shares"), "file", written);
    }
    if (!rc) dsdn_text_member_u64(answer_details(), "needed", own.needed);
    if (!rc && !o->quiet) tell_shares(o, done);
    explicit_bzero(shares, sizeof shares);
    return rc;
}

static int read_share(const char *path, uint8_t *share, struct dsdn_error *error)
{
    uint8_t *text;
    size_t len;
    int rc = dsdn_typed_read(&dsdn_io_system, path, TEXT_MAX, &text, &len, error);
    if (rc) return rc;
    rc = dsdn_share_read((const char *)text, len, share, error);
    if (rc) dsdn_error_at(error, path, DSDN_NO_OFFSET);
    explicit_bzero(text, len);
    free(text);
    return rc;
}

static int recover(const struct options *o, const char *path, const char *const *files, uint32_t cnt,
                   struct dsdn_sign_key *key, struct dsdn_error *error)
{
    uint8_t shares[SHARES_MAX * DSDN_SHARE_LEN], seed[32];
    int rc = DSDN_OK;
    for (uint32_t i = 0; i < cnt && !rc; i++) rc = read_share(client_input_path(files[i]), shares + (size_t)i * DSDN_SHARE_LEN, error);
    if (!rc) rc = dsdn_shares_join(shares, cnt, seed, error);
    if (!rc) dsdn_sign_key_from_seed(key, seed);
    explicit_bzero(seed, sizeof seed);
    explicit_bzero(shares, sizeof shares);
    return rc ? rc : keep(o, path, key, error);
}

static const struct {
    const char *name;
    uint32_t least, most; /* files */
    action_fn *run;
    const char *takes;
} actions[] = {{"show", 0, 0, show, "no file"},
               {"make", 0, 0, make, "no file"},
               {"import", 1, 1, import, "one file"},
               {"link", 1, 2, link_agent, "the socket of an SSH agent, and optionally a public key"},
               {"share", 0, 0, share, "no file"},
               {"recover", 1, SHARES_MAX, recover, "the files with the shares"}};

static void note_backup(const struct options *o, const struct dsdn_sign_key *key)
{
    char home[PATH_LEN];
    if (options_home(o, "", home, sizeof home)) (void)client_key_backup_note(home, key->public_key);
}

/* A user who has no key of their own means the one with which the other commands store files. */
static int use_dev_key(struct options *o, char path[PATH_LEN], struct dsdn_error *error)
{
    if (o->key || access(path, F_OK) == 0) return DSDN_OK;
    int rc = dev_choose_home(o, error);
    return rc ? rc : key_path(o, path, error);
}

static int command_keys(void *options, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    const char *name = arguments->cnt ? arguments->items[0] : "show";
    uint32_t files = arguments->cnt ? arguments->cnt - 1 : 0, i = 0;
    char path[PATH_LEN];
    struct dsdn_sign_key key;
    while (i < sizeof actions / sizeof *actions && strcmp(actions[i].name, name) != 0) i++;
    if (i == sizeof actions / sizeof *actions)
        return dsdn_fail(error, DSDN_E_USAGE, "unknown subcommand `keys %.40s`; see `dsdn help keys`", name);
    if (files < actions[i].least || files > actions[i].most)
        return dsdn_fail(error, DSDN_E_USAGE, "keys %s takes %s", name, actions[i].takes);
    int rc = key_path(options, path, error);
    if (!rc && (actions[i].run == show || actions[i].run == share)) rc = use_dev_key(options, path, error);
    if (!rc) rc = actions[i].run(options, path, arguments->items + 1, files, &key, error);
    if (!rc && (actions[i].run == share || actions[i].run == recover)) note_backup(options, &key);
    if (!rc) print_public(&key);
    if (!rc) client_describe_name(answer_details(), "key_file", path);
    dsdn_sign_wipe(&key);
    return rc;
}

static int command_address(void *options, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    char path[PATH_LEN], address[ADDRESS_TEXT_LEN], hex[65];
    struct dsdn_sign_key key;
    int rc = arguments->cnt ? address_parse("the argument", arguments->items[0], key.public_key, error) : key_path(options, path, error);
    if (rc || (!arguments->cnt && (rc = show(options, path, NULL, 0, &key, error)))) return rc;
    dsdn_hex_encode(key.public_key, 32, hex);
    puts(address_text(key.public_key, address));
    if (arguments->cnt) puts(hex);
    dsdn_text_member_string(answer_details(), "address", address);
    dsdn_text_member_string(answer_details(), "public_key", hex);
    dsdn_sign_wipe(&key);
    return DSDN_OK;
}

/* ---- the command line ---- */

static const struct cli_option keys_options[] = {
    {"shares", 0, CLI_NUMBER, "N", CLI_OWN(own, shares), 2, 255,
     .doc = "number of shares to split the key into (3)"},
    {"needed", 0, CLI_NUMBER, "N", CLI_OWN(own, needed), 2, 255,
     .doc = "number of shares that recover it (2); fewer reveal nothing"},
    {"output", 'o', CLI_TEXT, "FILE", AT(output), .words = "FILE",
     .doc = "share: write the shares to FILE-1, FILE-2, ..."},
    {.name = NULL}};

static const struct cli_scope keys_scopes[] = {
    {.options = "--shares --needed --output", .only_with = "share"},
    {.options = NULL}};

const struct cli_command address_command = {
    .name = "address",
    .most = 1,
    .usage = "address [KEY|ADDRESS]",
    .doc = "Prints your address: the public key with a checksum.  With an argument it checks that, and prints both forms.",
    .options = {key_option},
    .run = command_address,
};

const struct cli_command keys_command = {
    .name = "keys",
    .most = 256,
    .usage = "keys\n"
             "keys make\n"
             "keys import FILE\n"
             "keys link SOCKET [KEY]\n"
             "keys share -o FILE [--shares N] [--needed N]\n"
             "keys recover FILE...",
    .doc = "Manages the key that decrypts your files; without it they are lost.  Without arguments it prints the public key.  `make`\n"
           "creates a key and `import` copies one.  `share` splits the key into shares, one file each, and `recover` rebuilds it from\n"
           "enough of them.  `link` writes a key file that refers to a key in an SSH agent or its HSM; such a key only signs.\n"
           "An existing key is never overwritten.",
    .options = {keys_options, key_option},
    .scopes = keys_scopes,
    .own = &own,
    .run = command_keys,
};

/* keyring.h: what dsdn-wallet and dsdn-signer share: making and unlocking keys, and signing draft files. */
#ifndef PHANTOM_APPS_KEYRING_KEYRING_H
#define PHANTOM_APPS_KEYRING_KEYRING_H

#include "apps/cli/cli.h"
#include "products/phantom/wallet/draft.h"

#define KEYRING_USUAL_FEE_MAX (PHANTOM_COIN / 100)

/* The options of both programs start with this. */
struct keyring_options {
    const char *dir, *passphrase_file, *seed_file, *preimage_file;
    unsigned roles; /* 0 unless --role was given */
    uint32_t index;
    uint64_t max_fee;
    bool json, yes, max_fee_given;
};

#define KEYRING_AT(field) offsetof(struct keyring_options, field)

/* Rows of the option table; the arguments are the commands that take them. */
#define KEYRING_OPTIONS(unlocking, seeding, with_roles, signing, asking, with_index) \
    {"passphrase-file", 0, CLI_TEXT, "FILE", KEYRING_AT(passphrase_file), 0, 0, unlocking, NULL, "FILE", \
     "file with the passphrase that encrypts the secret keys\n" \
     "The passphrase is the first line. To decrypt the keys, it is also tried without surrounding white " \
     "space, and in both Unicode forms.", NULL}, \
    {"seed-file", 0, CLI_TEXT, "FILE", KEYRING_AT(seed_file), 0, 0, seeding, NULL, "FILE", \
     "init: write the seed to this new file instead of printing it; restore: read it (standard input)\n" \
     "`restore` ignores case, white space and hyphens.", NULL}, \
    {"role", 'r', CLI_READS, "ROLE", 0, 0, 0, with_roles, NULL, "wallet bond payout", \
     "wallet, bond or payout; may be repeated (sign: wallet; otherwise all three)\n" \
     "Signing and serving use only the secrets of these roles, and `restore` stores only those.", keyring_read_role}, \
    {"preimage-file", 0, CLI_TEXT, "FILE", KEYRING_AT(preimage_file), 0, 0, signing, NULL, "FILE", \
     "add this secret of a preimage() policy to the draft: 64 hexadecimal digits", NULL}, \
    {"yes", 'y', CLI_FLAG, NULL, KEYRING_AT(yes), 0, 0, asking, NULL, NULL, "sign without asking", NULL}, \
    {"index", 0, CLI_SMALL, "N", KEYRING_AT(index), 0, PHANTOM_SHARED_KEYS - 1, with_index, NULL, NULL, \
     "which of the 100 keys to print (0)", NULL}, \
    {"json", 0, CLI_FLAG, NULL, KEYRING_AT(json), 0, 0, CLI_ALL, NULL, NULL, \
     "print the result as JSON\n" \
     "A signer's log is then JSON too. The wallet's amounts are decimal strings in units of 0.00000001 PC.", NULL}

#define KEYRING_EXIT_CODES \
    "Exit status: 0 success, 1 usage error, 2 unavailable, not enough coins or I/O error,\n" \
    "3 invalid signature or wrong network, 4 malformed data, 5 interrupted,\n" \
    "6 the draft is not fully signed."

bool keyring_read_role(void *options, const char *name);
bool keyring_read_max_fee(void *options, const char *text);

/* keyring_prepare is the `prepare` function of both programs. */
int keyring_prepare(void *options, const struct cli_command *command, struct cli_arguments *arguments,
                    struct dsdn_error *error);

/* Commands. */
int keyring_init(void *options, const struct cli_arguments *arguments, struct dsdn_error *error);
int keyring_restore(void *options, const struct cli_arguments *arguments, struct dsdn_error *error);
int keyring_export(void *options, const struct cli_arguments *arguments, struct dsdn_error *error);
int keyring_key(void *options, const struct cli_arguments *arguments, struct dsdn_error *error);
int keyring_show(const struct keyring_options *o, const char *path, struct dsdn_error *error);
int keyring_sign(const struct keyring_options *o, const char *path, struct dsdn_error *error);

/* keyring_create stores keys and reports it. */
int keyring_create(const struct keyring_options *o, const struct phantom_keys *keys, const char *seed,
                   struct dsdn_error *error);
int keyring_unlock(const struct keyring_options *o, struct phantom_keys *keys, unsigned roles, struct dsdn_error *error);

int keyring_load_draft(struct phantom_draft *draft, const char *path, struct dsdn_error *error);
/* keyring_load_for_change refuses a pipe, in which the changed draft would be lost. */
int keyring_load_for_change(struct phantom_draft *draft, const char *path, struct dsdn_error *error);
int keyring_save_draft(const struct phantom_draft *draft, const char *path, struct dsdn_error *error);

/* keyring_review loads a draft that is to be signed, adds the preimage, describes it and asks. */
int keyring_review(const struct keyring_options *o, const struct phantom_keys *keys, const char *path,
                   struct phantom_draft *draft, struct dsdn_error *error);

/* keyring_report_draft prints whether a draft is complete, after its description if `keys` is not NULL. */
int keyring_report_draft(const struct keyring_options *o, const struct phantom_draft *draft,
                         const struct phantom_keys *keys, struct dsdn_error *error);

/* A command's result: keyring_begin opens the object of --json, and keyring_print closes, prints and frees it. */
void keyring_begin(const struct keyring_options *o, struct dsdn_text *text);
int keyring_print(const struct keyring_options *o, struct dsdn_text *text, struct dsdn_error *error);

/* keyring_notice prints a line on standard error, with a question mark for each control character. */
void keyring_notice(const char *before, const char *value, const char *after);

/* keyring_print_line prints a result that is one string. */
int keyring_print_line(const struct keyring_options *o, const char *name, const char *value, struct dsdn_error *error);

#endif

/* drafts.c: reading, showing and signing draft files. */
#include "products/phantom/apps/keyring/keyring.h"

#include "log/typed.h"
#include "products/phantom/wallet/request.h"
#include "sinks/output/output.h"

#include <limits.h>
#include <stdlib.h>
#include <strings.h>
#include <unistd.h>

#define SIGNED_FEE_MAX PHANTOM_COIN /* without --max-fee */

int keyring_load_draft(struct phantom_draft *draft, const char *path, struct dsdn_error *error)
{
    uint8_t *text;
    size_t len;
    int rc = dsdn_typed_read(&dsdn_io_system, path, PHANTOM_DRAFT_MAX, &text, &len, error);
    if (rc) return rc;
    rc = phantom_draft_read(draft, text, len, error);
    if (rc) dsdn_error_at(error, path, DSDN_NO_OFFSET);
    free(text);
    return rc;
}

int keyring_load_for_change(struct phantom_draft *draft, const char *path, struct dsdn_error *error)
{
    char real[PATH_MAX];
    if (access(path, F_OK) == 0 && !realpath(path, real))
        return dsdn_fail(error, DSDN_E_USAGE,
                         "%s is a pipe, and the result is written back to the draft; save it in a file first",
                         path);
    return keyring_load_draft(draft, path, error);
}

int keyring_save_draft(const struct phantom_draft *draft, const char *path, struct dsdn_error *error)
{
    struct dsdn_text text;
    dsdn_text_init(&text, PHANTOM_DRAFT_MAX, 2);
    phantom_draft_write(draft, &text);
    int rc = dsdn_text_status(&text, error);
    if (!rc) rc = dsdn_output_replace(path, text.bytes, text.len, error);
    dsdn_text_free(&text);
    return rc;
}

int keyring_report_draft(const struct keyring_options *o, const struct phantom_draft *draft,
                         const struct phantom_keys *keys, struct dsdn_error *error)
{
    uint8_t payload[PHANTOM_TX_MAX], id[32];
    uint32_t len;
    struct dsdn_error missing;
    struct dsdn_text text;
    bool complete = phantom_draft_finish(draft, payload, &len, &missing) == 0;
    keyring_begin(o, &text);
    if (o->json) {
        phantom_draft_id(draft, id);
        dsdn_text_member_hex(&text, "id", id, 32);
        dsdn_text_member_decimal(&text, "fee", phantom_draft_fee(draft));
        dsdn_text_key(&text, "complete");
        dsdn_text_bool(&text, complete);
        if (!complete) dsdn_text_member_string(&text, "missing", missing.message);
        return keyring_print(o, &text, error);
    }
    if (keys) phantom_draft_show(draft, keys, &text);
    if (complete)
        dsdn_text_format(&text, "The draft is complete; `dsdn-wallet draft finish` submits it.\n");
    else
        dsdn_text_format(&text, "The draft is not complete: %s.\n", missing.message);
    return keyring_print(o, &text, error);
}

int keyring_show(const struct keyring_options *o, const char *path, struct dsdn_error *error)
{
    struct phantom_keys keys;
    struct phantom_draft draft;
    int rc = phantom_keys_open(&keys, o->dir, error);
    if (!rc) rc = keyring_load_draft(&draft, path, error);
    if (!rc) rc = keyring_report_draft(o, &draft, &keys, error);
    phantom_keys_wipe(&keys);
    return rc;
}

bool keyring_read_max_fee(void *options, const char *text)
{
    struct keyring_options *o = options;
    o->max_fee_given = true;
    return phantom_amount_parse(&o->max_fee, text, NULL) == 0;
}

/* Whatever the outputs leave over is the fee, so a draft without its change gives that away. */
static int check_fee(const struct keyring_options *o, const struct phantom_draft *draft,
                     struct dsdn_error *error)
{
    uint64_t fee = phantom_draft_fee(draft), limit = o->max_fee_given ? o->max_fee : SIGNED_FEE_MAX;
    if (fee > limit)
        return dsdn_fail(error, DSDN_E_USAGE,
                         "nothing was signed: the fee is %s PC, which is above --max-fee (%s PC)",
                         phantom_amount(fee).text, phantom_amount(limit).text);
    if (fee > KEYRING_USUAL_FEE_MAX && !o->max_fee_given)
        fprintf(stderr, "Warning: a fee of %s PC is unusually high.\n", phantom_amount(fee).text);
    return 0;
}

static int confirm(const struct keyring_options *o, const struct phantom_draft *draft, const struct phantom_keys *keys,
                   struct dsdn_error *error)
{
    struct dsdn_text text;
    dsdn_text_init(&text, PHANTOM_DRAFT_MAX, 0);
    phantom_draft_show(draft, keys, &text);
    int rc = dsdn_text_status(&text, error);
    if (!rc) fputs(text.bytes, stderr);
    dsdn_text_free(&text);
    if (!rc) rc = check_fee(o, draft, error);
    if (rc || o->yes) return rc;
    if (!isatty(STDIN_FILENO))
        return dsdn_fail(error, DSDN_E_USAGE, "nothing was signed: there is no terminal to ask on; use --yes");
    char answer[16];
    fputs("Sign this? [y/N] ", stderr);
    if (fgets(answer, sizeof answer, stdin) && (strcasecmp(answer, "y\n") == 0 || strcasecmp(answer, "yes\n") == 0)) return 0;
    return dsdn_fail(error, DSDN_E_INTERRUPTED, "nothing was signed");
}

static int add_preimage(struct phantom_draft *draft, const char *path, struct dsdn_error *error)
{
    uint8_t *text, preimage[32];
    size_t len;
    int rc = dsdn_typed_read(&dsdn_io_system, path, 1024, &text, &len, error);
    if (rc) return rc;
    rc = dsdn_typed_hex("the preimage", (const char *)text, len, preimage, 32, error);
    free(text);
    return rc ? rc : phantom_draft_add_preimage(draft, preimage, error);
}

int keyring_review(const struct keyring_options *o, const struct phantom_keys *keys, const char *path,
                   struct phantom_draft *draft, struct dsdn_error *error)
{
    int rc = keyring_load_for_change(draft, path, error);
    if (!rc && o->preimage_file) rc = add_preimage(draft, o->preimage_file, error);
    return rc ? rc : confirm(o, draft, keys, error);
}

int keyring_sign(const struct keyring_options *o, const char *path, struct dsdn_error *error)
{
    struct phantom_keys keys;
    struct phantom_draft draft;
    struct phantom_signer signer = {&keys, &dsdn_io_system, o->dir};
    uint32_t added = 0;
    int rc = phantom_keys_open(&keys, o->dir, error);
    if (!rc) rc = keyring_review(o, &keys, path, &draft, error);
    if (!rc) rc = keyring_unlock(o, &keys, o->roles ? o->roles : 1u << PHANTOM_ROLE_WALLET, error);
    if (!rc) rc = phantom_draft_sign(&draft, &signer, &added, error);
    phantom_keys_wipe(&keys);
    if (!rc && !added && !o->preimage_file) fputs("This signer has nothing to add now.\n", stderr);
    if (!rc) rc = keyring_save_draft(&draft, path, error);
    return rc ? rc : keyring_report_draft(o, &draft, NULL, error);
}

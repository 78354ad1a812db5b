/* sign.c: signing with the wallet's own keys, or through the external signer that --signer or DIR/signer.path
 * names. */
#include "products/phantom/apps/wallet/wallet.h"

#include "log/lines.h"
#include "products/phantom/node/home.h"
#include "products/phantom/signer/client.h"

#include <stdlib.h>
#include <unistd.h>

#define SOCKET_FILE "signer.path"

bool wallet_has_signer(const struct wallet_options *o)
{
    return o->signer || phantom_home_has(o->keyring.dir, SOCKET_FILE);
}

static int find_signer(const struct wallet_options *o, struct phantom_signer_client *client,
                       struct dsdn_error *error)
{
    char path[PATH_MAX], *saved;
    *client = (struct phantom_signer_client){.timeout_ms = 1000 * o->timeout_s};
    if (o->signer) return phantom_wire_absolute(o->signer, client->path, error);
    int rc = dsdn_lines_read(phantom_home_path(o->keyring.dir, SOCKET_FILE, path), PATH_MAX, &saved, error);
    if (rc) return rc;
    saved[strcspn(saved, "\r\n")] = 0;
    rc = phantom_wire_absolute(saved, client->path, error);
    free(saved);
    return rc;
}

static int save_network(const char *dir, const struct phantom_keys *keys, const uint8_t network[32],
                        struct dsdn_error *error)
{
    struct phantom_book book;
    int rc = phantom_book_load(&book, keys, dir, error);
    memcpy(book.network, network, 32);
    if (!rc) rc = phantom_book_save(&book, dir, error);
    phantom_book_free(&book);
    return rc;
}

int wallet_init_with_signer(const struct wallet_options *o, struct dsdn_error *error)
{
    struct phantom_signer_client client;
    struct phantom_keys keys;
    uint8_t network[32];
    int rc = find_signer(o, &client, error);
    if (!rc) rc = phantom_signer_wallet_keys(&client, &keys, network, error);
    phantom_wire_close(&client.wire);
    if (!rc) rc = keyring_create(&o->keyring, &keys, NULL, error);
    if (!rc) rc = phantom_home_write_line(o->keyring.dir, SOCKET_FILE, client.path, error);
    if (!rc) rc = save_network(o->keyring.dir, &keys, network, error);
    phantom_keys_wipe(&keys);
    return rc;
}

int wallet_unlock(struct wallet *w, unsigned roles, struct dsdn_error *error)
{
    const struct keyring_options *k = &w->o->keyring;
    if (!wallet_has_signer(w->o)) return keyring_unlock(k, &w->keys, roles, error);
    if (!k->passphrase_file && !k->roles) return 0;
    return dsdn_fail(
        error, DSDN_E_USAGE,
        "this wallet has an external signer; give --passphrase-file and --role to `dsdn-signer serve` instead");
}

int wallet_check_payee(const struct wallet *w, const struct phantom_address *to, struct dsdn_error *error)
{
    if (!to->silent || !wallet_has_signer(w->o)) return 0;
    return dsdn_fail(
        error, DSDN_E_USAGE,
        "a silent payment cannot go through an external signer, because the wallet could not verify whom it pays; "
        "ask for an ordinary address, or write a draft (--draft FILE) and sign it with `dsdn-signer sign`");
}

/* It shows the signer that the shard belongs to its network. */
static int fetch_shard_genesis(struct wallet *w, uint32_t shard, uint8_t bytes[PHANTOM_SHARD_GENESIS_MAX],
                               size_t *len, struct dsdn_error *error)
{
    char path[48];
    snprintf(path, sizeof path, "/shards/%u/genesis", shard);
    struct phantom_fields f = wallet_fetch(w, path, error);
    *len = strlen(phantom_field_string(&f, w->node.response.root, "payload")) / 2;
    if (*len > PHANTOM_SHARD_GENESIS_MAX)
        phantom_field_fail(&f, "payload", "is too long");
    else
        phantom_field_hex(&f, w->node.response.root, "payload", bytes, *len);
    return f.rc;
}

static int ask_signer(struct wallet *w, struct phantom_draft *draft, struct dsdn_error *error)
{
    struct phantom_signer_client client;
    uint8_t genesis[PHANTOM_SHARD_GENESIS_MAX];
    size_t genesis_len = 0;
    int rc = find_signer(w->o, &client, error);
    for (uint32_t i = 0; !rc && i < draft->output_cnt; i++)
        rc = wallet_check_payee(w, &draft->outputs[i].address, error);
    if (!rc && draft->shard != PHANTOM_HUB)
        rc = fetch_shard_genesis(w, draft->shard, genesis, &genesis_len, error);
    if (!rc && isatty(STDERR_FILENO)) keyring_notice("Waiting for the signer at ", client.path, ".");
    if (!rc) rc = phantom_signer_sign_draft(&client, draft, (struct dsdn_view){genesis, genesis_len}, error);
    phantom_wire_close(&client.wire);
    return rc;
}

int wallet_sign(struct wallet *w, struct phantom_draft *draft, struct dsdn_error *error)
{
    uint8_t payload[PHANTOM_TX_MAX];
    uint32_t added, len;
    struct dsdn_error cause;
    if (!wallet_has_signer(w->o))
        return phantom_draft_sign(
            draft, &(struct phantom_signer){&w->keys, &dsdn_io_system, w->o->keyring.dir}, &added, error);
    int rc = ask_signer(w, draft, &cause);
    if (rc) return dsdn_fail(error, rc, "the transaction was not sent: %s", cause.message);
    rc = phantom_draft_finish(draft, payload, &len, &cause);
    return rc ? dsdn_fail(error, rc,
                          "the transaction was not sent, because the signer did not complete it: %s",
                          cause.message)
              : 0;
}

int wallet_sign_file(struct wallet *w, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    const char *path = arguments->items[1];
    struct phantom_draft draft;
    int rc = wallet_unlock(w, 0, error);
    if (!rc) rc = keyring_review(&w->o->keyring, &w->keys, path, &draft, error);
    if (!rc) rc = ask_signer(w, &draft, error);
    if (!rc) rc = keyring_save_draft(&draft, path, error);
    return rc ? rc : keyring_report_draft(&w->o->keyring, &draft, NULL, error);
}

/* export.c: prices, signs and records the transactions of an export. */
#include "products/storage/client/arweave/export.h"

#include "log/private_dir.h"
#include "products/storage/formats/arweave/manifest.h"

#include <ctype.h>
#include <inttypes.h>
#include <sodium.h>
#include <stdlib.h>
#include <unistd.h>

enum { MARGIN_PERCENT = 5, RECORD_MAX = 1 << 20, RECORD_PATH_CAP = AGENT_PATH_LEN + 80 };

void arweave_export_free(struct arweave_export *x)
{
    for (size_t i = 0; i < x->cnt; i++) {
        free(x->files[i].name);
        dsdn_buffer_free(&x->files[i].tags);
    }
    free(x->files);
    dsdn_buffer_free(&x->tags);
    arweave_wallet_free(&x->wallet);
    if (x->lock >= 0) close(x->lock);
}

/* ---- records ---- */

static const char *record_path(const struct arweave_export *x, const char *fingerprint,
                               char path[RECORD_PATH_CAP])
{
    (void)snprintf(path, RECORD_PATH_CAP, "%s/arweave%s%s", x->server->client->options.home,
                   *fingerprint ? "/" : "", fingerprint);
    return path;
}

static int write_record(const struct arweave_export *x, const struct arweave_file *file,
                        const struct arweave_header *header, struct dsdn_error *error)
{
    char path[RECORD_PATH_CAP];
    json_t *json = arweave_header_to_json(header, arweave_view(""));
    char *text = json_dumps(json, JSON_COMPACT);
    json_decref(json);
    if (!text) return arweave_no_memory(error);
    int rc = dsdn_private_dir_make(record_path(x, "", path), error);
    if (!rc)
        rc = dsdn_io_write_file(&dsdn_io_system, record_path(x, file->fingerprint, path), text, strlen(text),
                                error);
    free(text);
    return rc;
}

static bool parse_record(struct dsdn_view text, struct arweave_header *header)
{
    struct dsdn_json_document document;
    struct arweave_verifier verifier;
    if (!text.len || dsdn_json_load(&document, text.bytes, text.len, NULL)) return false;
    int rc = arweave_header_from_json(header, document.root, NULL);
    dsdn_json_unload(&document);
    arweave_verifier_begin(&verifier, header);
    return !rc && arweave_verifier_end(&verifier);
}

static int read_record(const struct arweave_export *x, const struct arweave_file *file,
                       struct arweave_header *header, struct dsdn_error *error)
{
    char path[RECORD_PATH_CAP];
    uint8_t *text;
    size_t len;
    int rc = dsdn_io_read_file(&dsdn_io_system, record_path(x, file->fingerprint, path), RECORD_MAX, &text,
                               &len, error);
    if (rc) return rc;
    if (!parse_record((struct dsdn_view){text, len}, header))
        rc = dsdn_fail_at(error, DSDN_E_CHECKSUM, path, DSDN_NO_OFFSET,
                          "the record of an earlier export is damaged; remove it to pay for that file again");
    free(text);
    return rc;
}

/* The order of the tags does not count, so that a command which is typed differently pays nothing. */
static int take_fingerprint(const struct arweave_export *x, struct arweave_file *file,
                            struct dsdn_error *error)
{
    struct arweave_tree tree = {.depth = 0};
    struct arweave_tag tag;
    uint8_t parts[3][32] = {{0}}, hash[32];
    int rc = arweave_stage_hash(&x->server->stage, file->data, true, &tree, error);
    if (rc) return rc;
    arweave_tree_finish(&tree, file->root);
    memcpy(parts[0], file->root, sizeof file->root);
    dsdn_sha256(x->wallet.modulus, sizeof x->wallet.modulus, parts[1]);
    for (struct dsdn_view rest = arweave_tags_view(&file->tags), from = rest; arweave_tags_next(&rest, &tag);
         from = rest) {
        dsdn_sha256(from.bytes, from.len - rest.len, hash);
        sodium_add(parts[2], hash, sizeof hash);
    }
    dsdn_sha256(parts, sizeof parts, hash);
    dsdn_hex_encode(hash, sizeof hash, file->fingerprint);
    return DSDN_OK;
}

/* ---- questions to the server ---- */

static struct dsdn_view plain_response(const struct arweave_server *s)
{
    struct dsdn_view text = {s->body.bytes, s->status == ARWEAVE_OK ? s->body.len : 0};
    while (text.len && isspace(text.bytes[text.len - 1])) text.len--;
    return text;
}

static int ask_price(struct arweave_server *s, uint64_t size, arweave_winston *price,
                     struct dsdn_error *error)
{
    int rc = arweave_get(s, error, "price/%" PRIu64, size);
    return rc || arweave_parse_winston(plain_response(s), price)
               ? rc
               : arweave_unexpected(s, "the request for a price", error);
}

static int ask_balance(struct arweave_export *x, struct dsdn_error *error)
{
    int rc = arweave_get(x->server, error, "wallet/%s/balance", x->wallet.address);
    return rc || arweave_parse_winston(plain_response(x->server), &x->balance)
               ? rc
               : arweave_unexpected(x->server, "the request for the balance", error);
}

static int ask_anchor(struct arweave_server *s, struct arweave_field *anchor, struct dsdn_error *error)
{
    int rc = arweave_get(s, error, "tx_anchor");
    if (rc || (s->status == ARWEAVE_OK &&
               arweave_decode(plain_response(s), anchor->bytes, ARWEAVE_ANCHOR_MAX, &anchor->len)))
        return rc;
    return arweave_unexpected(s, "the request for an anchor", error);
}

static int ask_state(struct arweave_server *s, struct arweave_file *file, struct dsdn_error *error)
{
    int rc = arweave_get(s, error, "tx/%s/status", file->id);
    if (rc) return rc;
    if (arweave_member(arweave_json(s), "block_indep_hash").len)
        file->state = ARWEAVE_MINED;
    else if (s->status == ARWEAVE_PENDING ||
             (plain_response(s).len == strlen("Pending") && arweave_body_has(s, "Pending")))
        file->state = ARWEAVE_ACCEPTED;
    else if (s->status == ARWEAVE_UNKNOWN || s->status == ARWEAVE_DROPPED)
        file->state = ARWEAVE_SIGNED;
    else
        rc = arweave_unexpected(s, "the request for a transaction's status", error);
    return rc;
}

/* ---- the quote ---- */

/* A file that is not signed yet has a placeholder, so the manifest has its final size from the start. */
static int stage_manifest(struct arweave_export *x, struct arweave_file *manifest, struct dsdn_error *error)
{
    char placeholder[ARWEAVE_ID_CAP];
    json_t *paths = json_object();
    bool complete = true;
    arweave_id_of(arweave_view(""), placeholder);
    for (const struct arweave_file *file = x->files; file < manifest && complete; file++) {
        const char *id = file->original->state == ARWEAVE_UNSIGNED ? placeholder : file->original->id;
        complete = json_object_set_new(paths, file->name, json_pack("{ss}", "id", id)) == 0;
    }
    char *text = complete ? arweave_manifest_text(paths) : NULL;
    json_decref(paths);
    if (!text) return arweave_no_memory(error);
    manifest->data.len = strlen(text);
    x->server->stage.len = manifest->data.at + manifest->data.len;
    int rc = arweave_stage_write(&x->server->stage, manifest->data.at, arweave_view(text), error);
    free(text);
    if (manifest->data.len > ARWEAVE_MANIFEST_MAX)
        return dsdn_fail(error, DSDN_E_TOO_LARGE,
                         "the manifest would be larger than %d MiB; export the subfolders",
                         ARWEAVE_MANIFEST_MAX >> 20);
    return rc ? rc : take_fingerprint(x, manifest, error);
}

static int quote_file(struct arweave_export *x, struct arweave_file *file, struct dsdn_error *error)
{
    struct arweave_header header = {.size = 0};
    int rc = read_record(x, file, &header, error);
    if (!rc) arweave_id_of(arweave_field_view(&header.signature), file->id);
    if (!rc) rc = ask_state(x->server, file, error);
    if (file->state == ARWEAVE_SIGNED) file->price = header.reward;
    arweave_header_free(&header);
    if (rc == DSDN_E_NOT_FOUND || (file->state == ARWEAVE_SIGNED && x->pay_again)) {
        file->state = ARWEAVE_UNSIGNED;
        rc = ask_price(x->server, file->data.len, &file->price, error);
    }
    x->price += file->price;
    x->unpaid_cnt += file->state < ARWEAVE_ACCEPTED;
    return rc;
}

/* `seen` maps fingerprints to indexes. */
static int find_original(const struct arweave_export *x, struct arweave_file *file, json_t *seen,
                         struct dsdn_error *error)
{
    const json_t *first = json_object_get(seen, file->fingerprint);
    file->original = first ? &x->files[json_integer_value(first)] : file;
    return first || json_object_set_new(seen, file->fingerprint, json_integer(file - x->files)) == 0
               ? DSDN_OK
               : arweave_no_memory(error);
}

int arweave_export_quote(struct arweave_export *x, struct dsdn_error *error)
{
    json_t *seen = json_object();
    int rc = agent_lock_file(x->server->client, "arweave.lock", false, &x->lock, error);
    for (struct arweave_file *file = x->files; file < x->files + x->cnt && !rc; file++) {
        rc = file->name ? take_fingerprint(x, file, error) : stage_manifest(x, file, error);
        if (!rc) rc = find_original(x, file, seen, error);
        if (!rc && file->original == file) rc = quote_file(x, file, error);
    }
    json_decref(seen);
    if (!rc) rc = ask_balance(x, error);
    x->budget = x->price + x->price * MARGIN_PERCENT / 100;
    if (x->budget > x->limit) x->budget = x->limit;
    if (x->budget > x->balance) x->budget = x->balance;
    return rc;
}

/* ---- sending ---- */

/* Price and anchor may be hours old by now, so both are asked for again. */
static int sign_file(struct arweave_export *x, struct arweave_file *file, struct dsdn_error *error)
{
    struct arweave_header header = {.format = ARWEAVE_FORMAT_2, .size = file->data.len, .tags = file->tags};
    int rc = file->name ? DSDN_OK : stage_manifest(x, file, error);
    header.root.len = header.size ? sizeof file->root : 0;
    memcpy(header.root.bytes, file->root, header.root.len);
    if (!rc) rc = ask_price(x->server, header.size, &header.reward, error);
    const arweave_winston total = x->price - file->price + header.reward;
    if (!rc && total > x->budget)
        rc = dsdn_fail(error, DSDN_E_INCOMPLETE,
                       "the price has risen since it was shown; run the command again");
    if (!rc) rc = ask_anchor(x->server, &header.anchor, error);
    if (!rc) rc = arweave_sign(&header, &x->wallet, error);
    if (rc || (rc = write_record(x, file, &header, error))) return rc;
    arweave_id_of(arweave_field_view(&header.signature), file->id);
    x->price = total;
    file->price = header.reward;
    file->state = ARWEAVE_SIGNED;
    return DSDN_OK;
}

/* Only what a record holds is ever sent. */
static int send_file(struct arweave_export *x, struct arweave_file *file, struct dsdn_error *error)
{
    struct arweave_header header = {.size = 0};
    int rc = file->state == ARWEAVE_UNSIGNED ? sign_file(x, file, error) : DSDN_OK;
    if (!rc) rc = read_record(x, file, &header, error);
    if (!rc) rc = arweave_upload(x, file, &header, error);
    arweave_header_free(&header);
    return rc;
}

/* A gateway answers 200 before any node has checked the transaction. */
static int await_acceptance(struct arweave_server *s, struct arweave_file *file, struct dsdn_error *error)
{
    struct arweave_patience patience = {0};
    int rc = DSDN_OK;
    while (!rc && !(rc = ask_state(s, file, error)) && file->state == ARWEAVE_SIGNED) {
        if (!arweave_has_patience(s, &patience))
            return dsdn_fail(
                error, DSDN_E_INCOMPLETE,
                "%.100s took %s, but reports it neither as pending nor as mined; if that lasts for two hours, it has expired, and --pay-again signs a new one",
                s->shown, file->id);
        if (!patience.pause_cnt) agent_info(s->client, "waiting for %s to report %s", s->shown, file->id);
        rc = arweave_pause(s, &patience, 0, error);
    }
    return rc;
}

static int send_files(struct arweave_export *x, struct arweave_file *files, size_t cnt,
                      struct dsdn_error *error)
{
    int rc = DSDN_OK;
    for (size_t i = 0; i < cnt && !rc; i++)
        if (files[i].original == &files[i]) rc = send_file(x, &files[i], error);
    for (size_t i = 0; i < cnt && !rc; i++)
        if (files[i].state == ARWEAVE_SIGNED) rc = await_acceptance(x->server, &files[i], error);
    return rc;
}

/* A manifest is paid for only when all its files are accepted. */
int arweave_export_send(struct arweave_export *x, struct dsdn_error *error)
{
    int rc = send_files(x, x->files, x->cnt - 1, error);
    if (!rc) rc = send_files(x, &x->files[x->cnt - 1], 1, error);
    if (rc && x->files->state != ARWEAVE_UNSIGNED)
        agent_warn(
            x->server->client,
            "warning: the export is not complete; the same command continues it, and pays for nothing twice");
    return rc;
}

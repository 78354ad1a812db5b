/* arweave.c: the command `arweave`. */
#include "apps/dsdn/places.h"

#include "apps/cli/confirm.h"
#include "apps/dsdn/bucket_settings.h"
#include "products/storage/client/arweave/export.h"
#include "products/storage/client/arweave/import.h"
#include "client/key_backup.h"
#include "client/local.h"
#include "log/typed.h"
#include "net/http.h"

#define SCHEME            "ar://"
#define DEFAULT_MAX_PRICE "1"

static struct {
    const char *server, *wallet, *max_price;
    struct cli_list tags;
    bool unverified, raw, allow_private, keep_tags, pay_again;
} own;

/* Returns the open object. */
static struct dsdn_text *describe_file(const char *name, const char *id, uint64_t size,
                                       const struct dsdn_buffer *tags)
{
    struct dsdn_text *t = answer_item("files");
    struct arweave_tag tag;
    client_describe_name(t, "name", name);
    client_describe_name(t, "id", id);
    dsdn_text_member_u64(t, "size", size);
    dsdn_text_key(t, "tags");
    dsdn_text_open(t, '[');
    for (struct dsdn_view rest = arweave_tags_view(tags); arweave_tags_next(&rest, &tag);) {
        dsdn_text_open(t, '{');
        client_describe_bytes(t, "name", tag.name.bytes, tag.name.len);
        client_describe_bytes(t, "value", tag.value.bytes, tag.value.len);
        dsdn_text_close(t, '}');
    }
    dsdn_text_close(t, ']');
    return t;
}

static int open_server(struct arweave_server *server, struct dsdn *client, struct dsdn_error *error)
{
    return arweave_server_open(server, client, own.server, client_waiter(&client->options), error);
}

/* ---- import ---- */

static void describe_import(const char *name, const struct arweave_content *content)
{
    char owner[ARWEAVE_ID_CAP];
    struct dsdn_text *t = describe_file(name, content->id, content->data.len, &content->header.tags);
    arweave_id_of(arweave_field_view(&content->header.owner), owner);
    client_describe_name(t, "owner", content->verified ? owner : NULL);
    client_describe_bool(t, "verified", content->verified);
}

static int import_file(const struct options *o, const struct arweave_import *job, const char *name,
                       struct dsdn_error *error)
{
    struct dsdn_put_options put;
    struct session s;
    uint8_t readers[32 * CLI_LIST_MAX], object[32];
    char hex[65];
    int rc = options_for_put(o, NULL, readers, &put, error);
    if (!rc) rc = refuse_unused("--force", "folders and buckets", error);
    if (rc) return rc;
    put.name = name;
    rc = session_open(&s, o, error);
    if (!rc) rc = open_server(job->server, s.client, error);
    if (rc || (rc = arweave_import_file(job, put, object, error))) return session_close(&s, rc);
    dsdn_hex_encode(object, sizeof object, hex);
    printf("%s %s\n", hex, name);
    client_describe_id(answer_details(), "object", object);
    session_note_file(&s, object);
    client_key_backup_remind(s.client);
    print_deletion_date(&s, s.owner);
    return session_close(&s, DSDN_OK);
}

static int import_to_bucket(const struct options *o, const struct arweave_import *job, const char *text,
                            struct dsdn_error *error)
{
    struct folder_bucket want = {.which = options_bucket_changes(o)};
    struct folder_address address;
    struct visit v;
    int rc = folder_address_parse(text, &address, error);
    if (!rc && !*address.name)
        rc = dsdn_fail(error, DSDN_E_USAGE, "a link can only be read; import to dsdn://BUCKET");
    if (rc || (rc = options_for_bucket(o, address.name, &want.settings, error))) return rc;
    rc = visit_open(&v, o, true, error);
    if (!rc)
        rc = arweave_server_open(job->server, v.session.client, own.server,
                                 (struct dsdn_waiter){v.folders.host.turn, &v}, error);
    if (!rc) rc = folder_resolve(&v.folders, text, FOLDER_NEW, &v.place, error);
    if (!rc) rc = arweave_import_to_bucket(job, &v.folders, &v.place, &want, error);
    return visit_close(&v, rc ? rc : visit_finish(&v, false, error));
}

static int command_import(const struct options *o, const char *source, const char *target,
                          struct dsdn_error *error)
{
    const char *id = strncmp(source, SCHEME, strlen(SCHEME)) == 0 ? source + strlen(SCHEME) : source;
    struct arweave_server server = {.client = NULL};
    const struct arweave_import job = {&server, id, own.unverified, own.raw, describe_import};
    if (!arweave_is_id(id))
        return dsdn_fail(error, DSDN_E_USAGE,
                         "\"%.100s\" is not an Arweave ID, which has 43 letters, digits, '-' or '_'", source);
    if (o->dry_run) return dsdn_fail(error, DSDN_E_USAGE, "--dry-run is only for `arweave export`");
    client_describe_name(answer_details(), "id", id);
    answer_list("files");
    int rc = target && folder_is_address(target) ? import_to_bucket(o, &job, target, error)
                                                 : import_file(o, &job, target ? target : id, error);
    arweave_server_close(&server);
    return rc;
}

/* ---- export ---- */

static void preview_tag_part(char separator, struct dsdn_view bytes)
{
    char text[ARWEAVE_TRANSACTION_TAGS_MAX];
    memcpy(text, bytes.bytes, bytes.len);
    (void)fprintf(stderr, "%c%.*s", separator, (int)dsdn_shown(text, bytes.len), text);
}

static void preview_file(const struct arweave_file *file)
{
    char size[METER_SIZE_CAP];
    struct arweave_tag tag;
    (void)fprintf(stderr, "%10s  ", meter_size(file->data.len, size));
    print_safe(stderr, file->name ? file->name : "(manifest)");
    (void)fputs(file->original->state == ARWEAVE_SIGNED ? " (signed earlier) " : " ", stderr);
    for (struct dsdn_view rest = arweave_tags_view(&file->tags); arweave_tags_next(&rest, &tag);) {
        preview_tag_part(' ', tag.name);
        preview_tag_part('=', tag.value);
    }
    (void)fputc('\n', stderr);
}

static void preview(const struct options *o, const struct arweave_export *x)
{
    char price[ARWEAVE_AMOUNT_CAP], balance[ARWEAVE_AMOUNT_CAP];
    for (size_t i = 0; i < x->cnt && !(o->quiet && o->yes); i++)
        if (x->files[i].original->state < ARWEAVE_ACCEPTED) preview_file(&x->files[i]);
    (void)fprintf(stderr, "Price: %s AR, from the wallet %s, which has %s AR.\n",
                  arweave_format_ar(x->price, price), x->wallet.address,
                  arweave_format_ar(x->balance, balance));
    if (x->budget > x->price)
        (void)fprintf(stderr, "If the price rises meanwhile, at most %s AR is paid.\n",
                      arweave_format_ar(x->budget, price));
    (void)fprintf(stderr,
                  "This publishes %s on Arweave. Anyone can read it there, and it can never be deleted.\n",
                  x->is_private ? "PRIVATE data, unencrypted," : "the data");
}

static int approve(struct session *s, const struct arweave_export *x, struct dsdn_error *error)
{
    char price[ARWEAVE_AMOUNT_CAP], other[ARWEAVE_AMOUNT_CAP];
    session_clear_line(s);
    if (!x->unpaid_cnt) {
        agent_info(s->client, "this was exported before, so there is nothing to pay");
        return DSDN_OK;
    }
    preview(s->options, x);
    arweave_format_ar(x->price, price);
    if (x->price > x->limit)
        return dsdn_fail(
            error, DSDN_E_USAGE,
            "the price of %s AR is above the limit of %s AR; compare it with another server's, and raise --max-price",
            price, arweave_format_ar(x->limit, other));
    if (x->price > x->balance)
        return dsdn_fail(error, DSDN_E_INCOMPLETE, "the wallet %s has only %s AR, and the export costs %s AR",
                         x->wallet.address, arweave_format_ar(x->balance, other), price);
    return s->options->yes || s->options->dry_run ? DSDN_OK
                                                  : cli_confirm(&(struct report){.words = spoken}, error);
}

static const char *id_of(const struct arweave_file *file)
{
    return file->original->state == ARWEAVE_UNSIGNED ? NULL : file->original->id;
}

/* Returns the state of the least advanced transaction. */
static enum arweave_state describe_export(const struct arweave_export *x)
{
    static const char *const states[] = {"unsigned", "signed", "accepted", "mined"};
    enum arweave_state least = ARWEAVE_MINED;
    char amount[ARWEAVE_AMOUNT_CAP];
    for (const struct arweave_file *file = x->files; file < x->files + x->cnt; file++) {
        struct dsdn_text *t = describe_file(file->name, id_of(file), file->data.len, &file->tags);
        dsdn_text_member_string(t, "state", states[file->original->state]);
        if (file->original->state < least) least = file->original->state;
    }
    client_describe_name(answer_details(), "id", id_of(&x->files[x->cnt - 1]));
    dsdn_text_member_string(answer_details(), "state", states[least]);
    dsdn_text_member_string(answer_details(), "wallet", x->wallet.address);
    dsdn_text_member_string(answer_details(), "price_winston", arweave_format_winston(x->price, amount));
    dsdn_text_member_string(answer_details(), "balance_winston", arweave_format_winston(x->balance, amount));
    return least;
}

static int publish(struct session *s, struct arweave_export *x, struct dsdn_error *error)
{
    int rc = arweave_export_quote(x, error);
    if (rc) return rc;
    rc = approve(s, x, error);
    if (!rc && !s->options->dry_run) rc = arweave_export_send(x, error);
    enum arweave_state state = describe_export(x);
    if (rc) return rc;
    if (s->options->dry_run)
        agent_info(s->client, "dry run: nothing was signed or sent");
    else if (state == ARWEAVE_MINED)
        agent_info(s->client, "mined, according to %s", x->server->shown);
    else
        agent_warn(
            s->client,
            "accepted, not yet mined: keep the original until the same command, which pays nothing more, says \"mined\"");
    if (!s->options->dry_run) puts(x->files[x->cnt - 1].original->id);
    return DSDN_OK;
}

static int export_file(const struct options *o, struct arweave_export *x, const char *file,
                       const uint8_t *owner, struct dsdn_error *error)
{
    struct session s;
    int rc = session_open(&s, o, error);
    if (!rc) rc = open_server(x->server, s.client, error);
    if (!rc) rc = arweave_export_add_file(x, file, owner, error);
    return session_close(&s, rc ? rc : publish(&s, x, error));
}

static int export_address(const struct options *o, struct arweave_export *x, const char *text,
                          struct dsdn_error *error)
{
    struct folder_address address;
    struct visit v;
    char object[65];
    int rc = folder_address_parse(text, &address, error);
    if (rc) return rc;
    if (!*address.name && !*address.key && !bucket_is_head(address.id.head)) {
        dsdn_hex_encode(address.id.head, sizeof address.id.head, object);
        return export_file(o, x, object, address.id.owner, error);
    }
    rc = visit_open(&v, o, false, error);
    if (!rc) rc = open_server(x->server, v.session.client, error);
    if (!rc) rc = folder_resolve(&v.folders, text, 0, &v.place, error);
    if (!rc) rc = arweave_export_add_place(x, &v.folders, &v.place, error);
    return visit_close(&v, rc ? rc : publish(&v.session, x, error));
}

static int read_tag(const char *text, struct dsdn_buffer *tags, struct dsdn_error *error)
{
    size_t len = strcspn(text, "=");
    if (!len || !text[len] || !text[len + 1])
        return dsdn_fail(error, DSDN_E_USAGE, "--tag expects NAME=VALUE, not \"%.100s\"", text);
    return arweave_tags_add(
        tags, (struct arweave_tag){{(const uint8_t *)text, len}, arweave_view(text + len + 1)}, error);
}

static int command_export(const struct options *o, const char *source, struct dsdn_error *error)
{
    struct arweave_server server = {.client = NULL};
    struct arweave_export x = {.server = &server,
                               .allow_private = own.allow_private,
                               .allow_secrets = o->allow_secrets,
                               .keep_tags = own.keep_tags,
                               .pay_again = own.pay_again,
                               .lock = -1};
    if (!own.wallet)
        return dsdn_fail(error, DSDN_E_USAGE, "an export needs --wallet FILE, the Arweave key that pays");
    if (!arweave_parse_ar(own.max_price ? own.max_price : DEFAULT_MAX_PRICE, &x.limit))
        return dsdn_fail(error, DSDN_E_USAGE,
                         "--max-price expects an amount of AR with at most 12 decimals, such as 0.25");
    int rc = arweave_wallet_read(&x.wallet, own.wallet, error);
    for (uint32_t i = 0; i < own.tags.cnt && !rc; i++) rc = read_tag(own.tags.items[i], &x.tags, error);
    if (!rc)
        rc = folder_is_address(source) ? export_address(o, &x, source, error)
                                       : export_file(o, &x, source, NULL, error);
    arweave_export_free(&x);
    arweave_server_close(&server);
    return rc;
}

/* ---- the command line ---- */

static int command_arweave(void *options, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    const char *const *words = arguments->items;
    bool imports = strcmp(words[0], "import") == 0;
    if (!imports && (strcmp(words[0], "export") != 0 || arguments->cnt != 2))
        return dsdn_fail(
            error, DSDN_E_USAGE,
            "usage: dsdn arweave import ID [NAME|dsdn://BUCKET[/KEY]], or dsdn arweave export OBJECT|dsdn://BUCKET[/KEY]");
    if (!own.server)
        return dsdn_fail(error, DSDN_E_USAGE,
                         "name an Arweave gateway or node with --server URL; there is no default");
    if (!strstr(own.server, "://"))
        return dsdn_fail(error, DSDN_E_USAGE, "--server must begin with https:// or http://");
    int rc = dsdn_http_check(own.server, error);
    if (rc) return rc;
    return imports ? command_import(options, words[1], arguments->cnt > 2 ? words[2] : NULL, error)
                   : command_export(options, words[1], error);
}

static const struct cli_option arweave_options[] = {
    {"server", 0, CLI_TEXT, "URL", CLI_OWN(own, server), .doc = "Arweave gateway or node (no default)"},
    {"public", 0, CLI_FLAG, NULL, AT(is_public), .doc = "import as public data, which anyone can read"},
    {"force", 0, CLI_FLAG, NULL, AT(force), .doc = "replace existing keys of the bucket"},
    {"raw", 0, CLI_FLAG, NULL, CLI_OWN(own, raw), .doc = "import a manifest itself, not its files"},
    {"unverified", 0, CLI_FLAG, NULL, CLI_OWN(own, unverified), .doc = "also import what cannot be verified"},
    {"wallet", 0, CLI_TEXT, "FILE", CLI_OWN(own, wallet), .words = "FILE",
     .doc = "Arweave key (JWK) that pays for an export"},
    {"max-price", 0, CLI_TEXT, "AR", CLI_OWN(own, max_price),
     .doc = "most that the export may cost (" DEFAULT_MAX_PRICE ")"},
    {"tag", 0, CLI_LIST, "NAME=VALUE", CLI_OWN(own, tags),
     .doc = "add a tag to each transaction; up to 8 times"},
    {"keep-tags", 0, CLI_FLAG, NULL, CLI_OWN(own, keep_tags),
     .doc = "also sign the tags that came with an import"},
    {"allow-private", 0, CLI_FLAG, NULL, CLI_OWN(own, allow_private),
     .doc = "export private data, unencrypted"},
    {"pay-again", 0, CLI_FLAG, NULL, CLI_OWN(own, pay_again),
     .doc = "replace earlier transactions that the server does not know"},
    {.name = NULL}};

static const struct cli_scope arweave_scopes[] = {
    {.options = "--wallet --max-price --tag --keep-tags --allow-private --allow-secrets --pay-again --yes",
     .only_with = "export"},
    {.options = "--gas-price --public --force --raw --unverified --copies --days", .only_with = "import"},
    {.options = NULL}};

const struct cli_command arweave_command = {
    .name = "arweave",
    .least = 2,
    .most = 3,
    .usage = "arweave import [ar://]ID [NAME|dsdn://BUCKET[/KEY]] --server URL\n"
             "arweave export OBJECT|dsdn://BUCKET[/KEY] --server URL --wallet FILE",
    .doc =
        "`import` verifies a file or a folder from Arweave, and stores it.  `export` publishes one there and prints its ID.  That costs\n"
        "AR and cannot be undone, so it shows the price and asks.  Run either again to resume it; an export does not pay twice.",
    .options = {arweave_options, allow_secrets_option, dry_run_option, yes_option, copies_option, days_option, space_option,
                PAYMENT_OPTIONS, NETWORK_OPTIONS},
    .scopes = arweave_scopes,
    .own = &own,
    .run = command_arweave,
};

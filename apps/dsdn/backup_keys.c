#include "apps/dsdn/backup_keys.h"

#include "products/storage/client/backup/enrol.h"
#include "products/storage/client/buckets/bucket_report.h"
#include "products/storage/client/buckets/spaces.h"
#include "client/key_backup.h"
#include "client/money/rent.h"
#include "log/key_file.h"
#include "products/storage/files/renewal.h"
#include "views/tokens.h"

#include <sodium.h>
#include <unistd.h>

/* ---- on the owner's machine ---- */

static struct dsdn_text *describe_server(const struct dsdn *a, const struct enrolled_server *server)
{
    const struct dsdn_rent_view view = client_rent_view(a, server->bucket.owner);
    const struct dsdn_renewal renewal = server->revoked ? (struct dsdn_renewal){0} : dsdn_renewal_of(&view);
    struct dsdn_text *t = answer_item("servers");
    char address[BUCKET_ADDRESS_CAP];
    client_describe_name(t, "name", server->name);
    dsdn_text_member_u64(t, "space", server->space);
    dsdn_text_member_string(t, "address", client_bucket_address(&server->bucket, address));
    client_describe_bool(t, "revoked", server->revoked);
    dsdn_text_member_decimal(t, "limit", renewal.limit);
    dsdn_text_member_decimal(t, "drawn", renewal.drawn);
    return t;
}

static int print_server(const struct dsdn *a, const struct enrolled_server *server, struct dsdn_error *error)
{
    const struct dsdn_rent_view view = client_rent_view(a, server->bucket.owner);
    const struct dsdn_renewal renewal = dsdn_renewal_of(&view);
    char address[BUCKET_ADDRESS_CAP], drawn[CLI_TOKENS_LEN], limit[CLI_TOKENS_LEN];
    struct newest_lock lock;
    int rc = backup_newest_lock(a, &server->bucket, 0, &lock, error);
    if (server->revoked)
        say_line(spoken("%s  space %u  revoked"), server->name, server->space);
    else
        say_line(spoken("%s  space %u  has drawn %s of %s tokens"), server->name, server->space,
                 cli_tokens_text(renewal.drawn, drawn), cli_tokens_text(renewal.limit, limit));
    printf("    %s\n    ", client_bucket_address(&server->bucket, address));
    if (!lock.sealed_ms) say_line("%s", spoken("nothing is locked"));
    backup_tell_lock(&lock, describe_server(a, server));
    return rc;
}

static int list_servers(const struct dsdn *a, struct dsdn_error *error)
{
    struct enrolled_server server;
    uint32_t end = client_spaces_end(a, &a->key), cnt = 0;
    int rc = DSDN_OK;
    answer_list("servers");
    for (uint32_t space = 0; space < end && !rc; space++) {
        if (!client_server_at(a, &a->key, space, &server)) continue;
        rc = print_server(a, &server, error);
        cnt++;
    }
    if (!cnt) agent_info(a, "%s", spoken("this key has enrolled no server"));
    return rc;
}

static int give_ticket(const struct session *s, const struct enrolled_server *server,
                       struct dsdn_error *error)
{
    char ticket[SERVER_TICKET_CAP];
    int rc = DSDN_OK;
    backup_ticket_make(s->client, server, ticket);
    if (s->options->output) {
        rc = dsdn_secret_write(s->options->output, ticket, strlen(ticket), error);
    } else {
        ticket[strcspn(ticket, "\n")] = 0;
        puts(ticket);
        dsdn_text_member_string(answer_details(), "ticket", ticket);
    }
    sodium_memzero(ticket, sizeof ticket);
    if (rc) return rc;
    agent_info(
        s->client, "%s",
        spoken(
            "this key is a secret; on the server, run `dsdn init` and then `dsdn backup --install-key FILE`"));
    client_key_backup_remind(s->client);
    return DSDN_OK;
}

static int enrol(const struct session *s, const char *name, uint64_t limit, struct dsdn_error *error)
{
    const char *output = s->options->output;
    struct enrolled_server server;
    char tokens[CLI_TOKENS_LEN];
    bool is_new;
    if (output && access(output, F_OK) == 0)
        return dsdn_fail(error, DSDN_E_EXISTS, "%.200s exists; give the key a new file", output);
    int rc = backup_enrol(s->client, name, limit, &server, &is_new, error);
    if (rc) return rc;
    (void)describe_server(s->client, &server);
    agent_info(
        s->client,
        spoken(
            "%s may draw %s tokens in 30 days from your account, which also renews its rent, up to as much again"),
        name, cli_tokens_text(limit, tokens));
    if (is_new || output) return give_ticket(s, &server, error);
    agent_info(s->client, "%s", spoken("it keeps its key; -o FILE writes that key again"));
    return DSDN_OK;
}

static int revoke_server(struct dsdn *a, const char *name, struct dsdn_error *error)
{
    struct enrolled_server server;
    int rc = backup_revoke(a, name, &server, error);
    if (!rc) rc = print_server(a, &server, error);
    if (rc) return rc;
    (void)fflush(stdout);
    agent_warn(
        a,
        spoken(
            "your account no longer pays for %s, so its backups end after their locks and prepaid rent; restore what you need before then"),
        name);
    return DSDN_OK;
}

static int enter_server(struct visit *v, const struct enrolled_server *server, struct dsdn_error *error)
{
    if (server->revoked)
        return dsdn_fail(
            error, DSDN_E_INCOMPLETE,
            "the key of %s is revoked; restore with --before and a time at which it was still safe, or if it was never stolen, add --space %u",
            server->name, server->space);
    struct client_space_options how = v->space->options;
    how.number = server->space;
    client_space_close(v->space);
    int rc = client_space_open(v->session.client, &how, &v->space, error);
    if (rc) return rc;
    v->folders.space = v->space->space;
    v->folders.key = &v->space->key;
    return DSDN_OK;
}

int visit_open_backup(struct visit *v, const struct options *o, const char *name, struct dsdn_error *error)
{
    struct enrolled_server server;
    int rc = visit_open_as(v, o, (struct client_space_options){.nodes_only = true}, error);
    struct dsdn *a = v->session.client;
    if (rc || o->space || !client_server_find(a, &a->key, name, UINT64_MAX, &server)) return rc;
    return enter_server(v, &server, error);
}

int visit_resolve_to_read(struct visit *v, const char *address, unsigned flags, struct dsdn_error *error)
{
    const struct dsdn *a = v->session.client;
    struct enrolled_server server;
    int rc = folder_resolve(&v->folders, address, flags, &v->place, error);
    if (rc != DSDN_E_NOT_FOUND || v->place.bucket || !*v->place.name || v->session.options->space ||
        !client_server_find(a, &a->key, v->place.name, UINT64_MAX, &server))
        return rc;
    folder_release(&v->place);
    rc = enter_server(v, &server, error);
    return rc ? rc : folder_resolve(&v->folders, address, flags, &v->place, error);
}

/* ---- on the server ---- */

/* The mark comes before the key, which would otherwise pass for that of an account. */
static int install_key(const struct session *s, const char *name, const struct dsdn_sign_key *key,
                       struct dsdn_error *error)
{
    char path[AGENT_PATH_LEN], hex[65];
    bool has_it = dsdn_equal32(key->public_key, s->client->key.public_key);
    int rc = client_path(s->home, "key", path, error);
    if (!rc && !has_it && !client_key_is_unused(s->home, path, hex))
        return dsdn_fail(
            error, DSDN_E_EXISTS,
            "%.200s has a key that is in use, and was not changed; a server's key needs a new home from `dsdn init`",
            s->home);
    if (!rc) rc = client_server_mark_home(s->home, key->public_key, name, error);
    if (rc || has_it) return rc;
    (void)client_key_backup_note(s->home, key->public_key);
    rc = home_retire_unused_key(s->options, error);
    return rc ? rc : dsdn_key_file_write(path, key, error);
}

static int take_ticket(const struct session *s, const char *path, struct dsdn_error *error)
{
    char name[SERVER_NAME_MAX + 1];
    struct dsdn_sign_key key;
    if (s->options->key)
        return dsdn_fail(error, DSDN_E_USAGE, "--install-key replaces the key of the home; leave out --key");
    int rc = backup_ticket_read(s->client, path, name, &key, error);
    if (!rc) rc = install_key(s, name, &key, error);
    dsdn_sign_wipe(&key);
    if (rc) return rc;
    client_describe_name(answer_details(), "name", name);
    say_line(
        spoken(
            "this home now has the limited key of %s, which needs no backup; you can delete the key's file"),
        name);
    return DSDN_OK;
}

/* ---- the command line ---- */

int backup_keys_count_forms(const struct backup_key_flags *flags)
{
    return !!flags->limit + !!flags->revoke + !!flags->ticket + !!flags->monitor + flags->servers;
}

int command_backup_keys(const struct options *o, const struct backup_key_flags *flags,
                        const struct cli_arguments *arguments, struct dsdn_error *error)
{
    struct session s;
    uint64_t limit = 0;
    if (flags->limit && (arguments->cnt != 2 || strcmp(arguments->items[0], "enrol") != 0 ||
                         !cli_tokens(flags->limit, &limit)))
        return dsdn_fail(error, DSDN_E_USAGE,
                         "usage: dsdn backup enrol NAME --limit TOKENS, with a number above 0");
    if (!flags->limit && arguments->cnt)
        return dsdn_fail(error, DSDN_E_USAGE,
                         "--servers, --revoke, --install-key and --monitor take no paths");
    if (o->dry_run) return dsdn_fail(error, DSDN_E_USAGE, "this form of backup has no dry run");
    if (flags->monitor) return backup_monitor(o, flags, error);
    int rc = session_begin_light(&s, o,
                                 flags->limit    ? AGENT_WRITES
                                 : flags->revoke ? AGENT_UPKEEP
                                                 : AGENT_READS,
                                 error);
    if (!rc && flags->limit) rc = enrol(&s, arguments->items[1], limit, error);
    if (!rc && flags->revoke) rc = revoke_server(s.client, flags->revoke, error);
    if (!rc && flags->ticket) rc = take_ticket(&s, flags->ticket, error);
    if (!rc && flags->servers) rc = list_servers(s.client, error);
    return session_close(&s, rc);
}

/* home.c: where the program remembers its network. */
#include "adapters/clear_text.h"
#include "apps/dsdn/session.h"

#include "adapters/primary.h"
#include "products/compute/client/deploy/template.h"
#include "client/key_backup.h"
#include "log/private_dir.h"
#include "services/host/follower.h"
#include "services/host/offer.h"
#include "log/typed.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

/* Options that only this file reads. */
static struct {
    const char *join, *template_name, *genesis_hash;
} own;

enum { PATH_LEN = 4096, DISCOVERY_POLL_MS = 100 };
#define LOCAL_DA "http://127.0.0.1:26658" /* where a Celestia light node listens by default */

static int too_long(struct dsdn_error *error)
{
    return dsdn_fail(error, DSDN_E_USAGE, "the path of --home is too long");
}

static void tell_line(const char *format, const char *text)
{
    fprintf(stderr, format, text);
    fputc('\n', stderr);
}

static bool is_quotable(const char *text)
{
    return !text || (!strchr(text, '"') && !strchr(text, '\n'));
}

static int write_settings(const struct options *o, const char *path, struct dsdn_error *error)
{
    char text[16384];
    const struct {
        const char *name, *value;
    } lines[] = {
        {"DSDN_DA", o->da}, {"DSDN_COORDINATOR_URL", o->coordinator}, {"DSDN_TOKEN_FILE", o->token_file},
        {"DSDN_FALLBACK", o->fallback}, {"DSDN_CA_FILE", cli_ca_file()}, {"DSDN_PUBLIC_DA", o->public_da},
        {"DSDN_TRUSTED_HEADER", o->trusted_header}};
    size_t len = 0;
    for (size_t i = 0; i < sizeof lines / sizeof *lines; i++) {
        if (!is_quotable(lines[i].value))
            return dsdn_fail(error, DSDN_E_USAGE, "the value for %s must not contain a quotation mark or a line break", lines[i].name);
        if (lines[i].value && len < sizeof text)
            len +=
                (size_t)snprintf(text + len, sizeof text - len, "%s=\"%s\"\n", lines[i].name, lines[i].value);
    }
    if (len >= sizeof text) return dsdn_fail(error, DSDN_E_TOO_LARGE, "the values are too long");
    return dsdn_io_write_file(&dsdn_io_system, path, text, len, error);
}

int options_make_home(const struct options *o, struct dsdn_error *error)
{
    char dir[PATH_LEN];
    if (!options_home(o, "", dir, sizeof dir)) return too_long(error);
    return dsdn_private_dir_make(dir, error);
}

/* ---- the key ---- */

static int make_key(const struct options *o, char hex[65], struct dsdn_error *error)
{
    char home[PATH_LEN];
    return options_home(o, "", home, sizeof home) ? client_make_key(home, hex, error) : too_long(error);
}

void home_advise_backup(const struct options *o)
{
    struct dsdn_options client;
    struct session session;
    if (!session_options(&session, o, &client, NULL)) client_key_backup_advise(&client);
}

/* It is kept, because somebody may have sent tokens to it or shared a file with it. */
int home_retire_unused_key(const struct options *o, struct dsdn_error *error)
{
    char home[PATH_LEN], path[PATH_LEN], retired[PATH_LEN + 32], hex[65];
    if (!options_home(o, "", home, sizeof home) || !options_home(o, "key", path, sizeof path) || !client_key_is_unused(home, path, hex)) return DSDN_OK;
    snprintf(retired, sizeof retired, "%s.%.16s", path, hex);
    if (rename(path, retired) != 0) return dsdn_fail_errno(error, errno, "renaming %s", path);
    tell_line(spoken("the unused key that init made is now %s"), retired);
    return DSDN_OK;
}

/* ---- init ---- */

struct init {
    struct options o; /* completed from the coordinator */
    struct coordinators coordinators;
    struct offer offer;
    struct dsdn_genesis genesis;
    struct dsdn_buffer genesis_text;
    char token_file[2 * PATH_LEN];
    bool local_da;
    struct client_peers peers;
};

/* Later commands run in other directories, also from a timer.  A symbolic link is kept: it may be pointed at a new token. */
static int make_token_path_absolute(struct init *i, struct dsdn_error *error)
{
    char dir[PATH_LEN];
    const char *path = i->o.token_file;
    if (!path || *path == '/') return DSDN_OK;
    if (!getcwd(dir, sizeof dir)) return dsdn_fail_errno(error, errno, "finding the directory of --token-file");
    if (snprintf(i->token_file, sizeof i->token_file, "%s/%s", dir, path) >= (int)sizeof i->token_file)
        return dsdn_fail(error, DSDN_E_USAGE, "the path of --token-file is too long");
    i->o.token_file = i->token_file;
    return DSDN_OK;
}

static int check_urls(struct init *i, bool as_argument, struct dsdn_error *error)
{
    const struct options *o = &i->o;
    struct dsdn_error why = DSDN_ERROR_INIT;
    if (o->da && dsdn_primary_check_url(o->da, &why)) return dsdn_fail(error, why.code, "--da: %s", why.message);
    /* With everything given no coordinator is needed, and its URL is checked when it is used. */
    if (o->genesis && o->da) return DSDN_OK;
    if (as_argument && ticket_is_meant(o->coordinator)) return dsdn_fail(error, DSDN_E_USAGE, "a ticket goes after --join: dsdn init --join TICKET");
    if (as_argument && !strstr(o->coordinator, "://"))
        return dsdn_fail(error, DSDN_E_USAGE,
                         "init takes a coordinator's URL, which starts with http:// or https://; a genesis file goes after --genesis");
    return coordinators_parse(&i->coordinators, o->coordinator, error);
}

/* The log, the cached names and the other settings of a home belong to one network. */
static int check_same_network(const struct init *i, struct dsdn_error *error)
{
    char home[PATH_LEN], path[PATH_LEN], log[PATH_LEN];
    struct dsdn_genesis known;
    if (!options_home(&i->o, "", home, sizeof home) || !options_home(&i->o, "genesis.json", path, sizeof path) ||
        !options_home(&i->o, "follow/log", log, sizeof log))
        return too_long(error);
    if (access(log, F_OK) != 0 || dsdn_genesis_load(&known, &dsdn_io_system, path, NULL)) return DSDN_OK;
    bool same = dsdn_equal32(known.hash, i->genesis.hash);
    dsdn_genesis_free(&known);
    if (same) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_EXISTS,
                     "%.120s has the log of another network, and was not changed; use a new --home, and `dsdn keys import` to "
                     "copy the key",
                     home);
}

static int get_genesis(struct init *i, struct dsdn_error *error)
{
    const struct options *o = &i->o;
    char url[COORDINATOR_URL_CAP + 16];
    if (o->genesis) return offer_genesis(o->genesis, own.genesis_hash, &i->genesis_text, &i->genesis, error);
    int rc = DSDN_E_IO;
    for (uint32_t at = 0; rc == DSDN_E_IO && at < i->coordinators.cnt; at++) {
        snprintf(url, sizeof url, "%s/genesis", i->coordinators.urls[at]);
        rc = offer_genesis(url, own.genesis_hash, &i->genesis_text, &i->genesis, error);
    }
    return rc;
}

/* The settings file and the terminal get this URL from a stranger. */
static bool is_plain_url(const char *url)
{
    for (const char *at = url; *at; at++)
        if (*at <= ' ' || *at > '~' || strchr("\"'\\$`", *at)) return false;
    return offer_is_url(url) && !dsdn_http_check(url, NULL);
}

/* A user who has a token has a node of their own. */
static void choose_da(struct init *i)
{
    struct options *o = &i->o;
    for (uint32_t at = 0; !o->da && !o->token_file && !o->public_da && at < i->coordinators.cnt; at++)
        if (!offer_read(&(struct offer_source){.url = i->coordinators.urls[at]}, &i->offer, NULL) &&
            dsdn_equal32(i->offer.genesis, i->genesis.hash) && is_plain_url(i->offer.public_da))
            o->public_da = i->offer.public_da;
    i->local_da = !o->da && !o->public_da;
    if (i->local_da) o->da = LOCAL_DA;
}

/* Checks the options for trust; with --trusted-state the log is made now, so the file is not needed later. */
static int start_log(const struct options *o, const char *genesis, struct client_peers *peers, struct dsdn_error *error)
{
    char dir[PATH_LEN];
    struct follower follower = {.da = NULL};
    struct follower_options options = {.dir = dir, .genesis = genesis};
    struct dsdn_options client;
    struct session session;
    int rc = session_options(&session, o, &client, error);
    if (!rc) rc = client_path(client.home, "follow", dir, error);
    if (!rc) rc = client_follower_options(&client, &options, error);
    if (rc || !o->trusted_state) return rc;
    rc = client_peers_open(peers, &options, error);
    if (!rc) rc = follower_open(&follower, &options, error);
    follower_close(&follower);
    client_peers_close(peers);
    return rc;
}

/* As for a key that was split into shares, or recovered from them. */
static bool is_backup_noted(const struct options *o, const char *hex)
{
    char home[PATH_LEN];
    uint8_t key[32];
    return options_home(o, "", home, sizeof home) && dsdn_hex_decode(hex, 32, key) && client_key_backup_is_noted(home, key);
}

static void print_key(const struct options *o, const char *hex, const uint8_t genesis[32], bool is_unverified)
{
    char home[PATH_LEN];
    if (!is_backup_noted(o, hex)) home_advise_backup(o);
    puts(hex);
    dsdn_text_member_string(answer_details(), "public_key", hex);
    client_describe_id(answer_details(), "genesis", genesis);
    client_describe_bool(answer_details(), "genesis_unverified", is_unverified);
    if (options_home(o, "", home, sizeof home)) client_describe_name(answer_details(), "home", home);
}

static bool is_genesis_unverified(const struct options *o)
{
    return !own.genesis_hash && (!o->genesis || offer_is_url(o->genesis));
}

static void tell_trust(const struct init *i)
{
    const struct options *o = &i->o;
    char hash[65];
    if (o->genesis && !offer_is_url(o->genesis) && o->da && !i->local_da) return; /* the user brought everything */
    dsdn_hex_encode(i->genesis.hash, 32, hash);
    tell_line(spoken("genesis hash: %s"), hash);
    if (is_genesis_unverified(o))
        tell_line("%s", spoken("this genesis came from the server and is unverified: compare its hash with the published one, or pin it with --genesis-hash"));
    tell_line("%s", spoken("the log is verified against it; a checkpoint needs the signatures of two thirds of its validators, or of its sequencer if it has none"));
    if (o->public_da) tell_line(spoken("Celestia is read from %s, which the coordinator named; no token is sent there (--da chooses another node)"), o->public_da);
    if (i->local_da) tell_line(spoken("Celestia is read from a light node at %s, with the token of DA_AUTH_TOKEN or --token-file (--da chooses another node)"), o->da);
}

/* So that the first command can already fail over.  Later commands ask again, so a failure here is not an error. */
static void discover_peers(struct init *i)
{
    struct coordinators *c = &i->coordinators;
    char dir[PATH_LEN];
    int rc = coordinators_open(c, i->o.coordinator, NULL);
    if (!rc && options_home(&i->o, "", dir, sizeof dir)) coordinators_discover(c, dir, i->genesis.hash);
    while (!rc && c->discovery.path[0] && !c->discovery.due_ms) rc = coordinators_turn(c, DISCOVERY_POLL_MS, 0, NULL);
    coordinators_close(c);
}

static int remember(struct init *i, struct dsdn_error *error)
{
    const struct options *o = &i->o;
    char settings[PATH_LEN], genesis[PATH_LEN], joined[PATH_LEN], hex[65];
    if (!options_home(o, "dsdn.toml", joined, sizeof joined) || !options_home(o, "network", settings, sizeof settings) ||
        !options_home(o, "genesis.json", genesis, sizeof genesis))
        return too_long(error);
    choose_da(i);
    int rc = options_make_home(o, error);
    if (!rc) rc = dsdn_io_write_file(&dsdn_io_system, genesis, i->genesis_text.bytes, i->genesis_text.len, error);
    if (!rc) rc = start_log(o, genesis, &i->peers, error);
    if (!rc) rc = make_key(o, hex, error);
    if (!rc) rc = write_settings(o, settings, error);
    if (rc) return rc;
    (void)unlink(joined); /* of an earlier --join */
    discover_peers(i);
    tell_trust(i);
    if (o->token_file && access(o->token_file, R_OK) != 0)
        tell_line(spoken("warning: the token file %s cannot be read; other commands fail until it can"), o->token_file);
    print_key(o, hex, i->genesis.hash, is_genesis_unverified(o));
    return DSDN_OK;
}

static int pin_genesis(const char *hex, uint8_t pinned[32], struct dsdn_error *error)
{
    uint8_t hash[32];
    int rc = dsdn_typed_hex("--genesis-hash", hex, strlen(hex), hash, 32, error);
    if (!rc && !dsdn_zero32(pinned) && !dsdn_equal32(pinned, hash))
        rc = dsdn_fail(error, DSDN_E_WRONG_GENESIS, "--genesis-hash is not that of the network to join");
    if (!rc) memcpy(pinned, hash, 32);
    return rc;
}

static int check_join(struct init *i, struct dsdn_error *error)
{
    const struct options *o = &i->o;
    struct dsdn_error why = DSDN_ERROR_INIT;
    if (o->genesis && offer_is_url(o->genesis)) return dsdn_fail(error, DSDN_E_USAGE, "with --join, --genesis must be a file");
    if (o->da && dsdn_primary_check_url(o->da, &why)) return dsdn_fail(error, why.code, "--da: %s", why.message);
    int rc = o->coordinator ? coordinators_parse(&i->coordinators, o->coordinator, error) : DSDN_OK;
    if (!rc) rc = dsdn_typed_keep(&i->o.genesis, DSDN_GENESIS_MAX, error);
    return rc ? rc : make_token_path_absolute(i, error);
}

static void tell_network(const struct peering *g)
{
    char hash[65];
    dsdn_hex_encode(g->config.genesis, 32, hash);
    tell_line(spoken("network: %s"), g->config.network_id);
    tell_line(spoken("genesis hash: %s"), hash);
    if (g->is_unverified)
        tell_line("%s", spoken("this genesis came from a peer and is unverified: compare its hash with the published one, or pin it with --genesis-hash"));
}

/* With --force, a newer ticket replaces the trusted header.  Without --join, the home's dsdn.toml names the network. */
static int join(struct init *i, const char *settings, struct dsdn_error *error)
{
    const struct options *o = &i->o;
    struct peering *g = &i->peers.peering;
    struct dsdn_options client;
    struct session session;
    char hex[65];
    int rc = check_join(i, error);
    if (!rc) rc = session_options(&session, o, &client, error);
    client.join = own.join;
    client.genesis_file = o->genesis;
    if (!rc) rc = client_peers_resolve(&i->peers, &client, error);
    if (!rc && own.genesis_hash) rc = pin_genesis(own.genesis_hash, g->config.genesis, error);
    if (!rc) rc = client_peers_find_genesis(&i->peers, &client, error);
    if (!rc && o->genesis) rc = client_peers_find_genesis(&i->peers, &(struct dsdn_options){.genesis_file = NULL}, error); /* the home's is the same */
    if (!rc) rc = start_log(o, g->genesis_file, &i->peers, error);
    if (!rc) rc = make_key(o, hex, error);
    g->is_first |= !rc && own.join;
    if (!rc) rc = peering_save(g, 0, error);
    if (!rc) rc = write_settings(o, settings, error);
    if (!rc) tell_network(g);
    if (!rc) print_key(o, hex, g->config.genesis, g->is_unverified);
    peering_free(g);
    return rc;
}

static int note_created(char *path, const char *text, struct dsdn_error *error)
{
    (void)text, (void)error;
    client_describe_name(answer_item("files"), "path", path);
    return DSDN_OK;
}

static int create_project(const char *name, const char *dir, struct dsdn_error *error)
{
    char shown[256];
    int rc = template_write(name, dir, note_created, error);
    if (rc) return rc;
    dsdn_text_member_string(answer_details(), "template", name);
    client_describe_name(answer_details(), "folder", dir);
    snprintf(shown, sizeof shown, "%s", dir);
    int len = (int)dsdn_shown(shown, strlen(shown));
    if (strcmp(name, "ledger") == 0 || strcmp(name, "ledger-rust") == 0)
        say_line(spoken("Created the project in %.*s.  Its README.md says how to build it."), len, shown);
    else
        say_line(spoken("Created the project in %.*s.  Read its README.md, and run `dsdn deploy .` there."), len, shown);
    return DSDN_OK;
}

static int command_init(void *options, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    static struct init i;
    struct options *o = &i.o;
    char dir[PATH_LEN], settings[PATH_LEN];
    *o = *(const struct options *)options;
    if (own.template_name) return create_project(own.template_name, arguments->cnt ? arguments->items[0] : own.template_name, error);
    if (arguments->cnt) o->coordinator = arguments->items[0];
    if (!options_home(o, "", dir, sizeof dir) || !options_home(o, "network", settings, sizeof settings)) return too_long(error);
    if (!o->coordinator && !own.join && !peering_has_settings(dir))
        return dsdn_fail(error, DSDN_E_USAGE, "init needs the URL of a coordinator: dsdn init https://HOST; or a ticket: dsdn init --join TICKET");
    if (!o->force && access(settings, F_OK) == 0)
        return dsdn_fail(error, DSDN_E_EXISTS, "%s is already set up for a network; --force changes its settings and keeps the key", dir);
    int rc = dsdn_clear_text_check(o->da, o->token_file, error);
    if (rc) return rc;
    if (own.join || !o->coordinator) return join(&i, settings, error);
    rc = check_urls(&i, arguments->cnt > 0, error);
    if (!rc) rc = make_token_path_absolute(&i, error);
    if (!rc) rc = get_genesis(&i, error);
    if (rc) return rc;
    rc = check_same_network(&i, error);
    if (!rc) rc = remember(&i, error);
    dsdn_genesis_free(&i.genesis);
    dsdn_buffer_free(&i.genesis_text);
    return rc;
}

/* ---- the command line ---- */

static const struct cli_option init_options[] = {
    {"genesis", 0, CLI_TEXT, "FILE|URL", AT(genesis), .words = "FILE",
     .doc = "the network's genesis (default: from the coordinator)\n"
            "It may be a file or a URL."},
    {"join", 0, CLI_TEXT, "TICKET|NAME|HOST", CLI_OWN(own, join), .variable = "DSDN_JOIN",
     .doc = "join a peer network: a ticket, a network's name, a peer as HOST[:PORT], or lan\n"
            "A name is that of a network file in DSDN_NETWORKS or /etc/dsdn/networks. The word `lan` joins "
            "the one network that answers on the local network."},
    {"template", 0, CLI_TEXT, "NAME", CLI_OWN(own, template_name), .words = TEMPLATE_NAMES,
     .doc = "create a project instead: web-app, service, ai-inference, classifier, data-pipeline, render, storage-only, ledger or ledger-rust\n"
            "The command then joins no network. The project is ready for `deploy`, and no file is replaced."},
    {"genesis-hash", 0, CLI_TEXT, "HASH", CLI_OWN(own, genesis_hash),
     .doc = "refuse a genesis with a different hash"},
    {"trusted-header", 0, CLI_TEXT, "HEIGHT:HASH", AT(trusted_header),
     .doc = "a trusted Celestia header from the last seven days; it is saved"},
    {"force", 0, CLI_FLAG, NULL, AT(force), .doc = "overwrite existing settings"},
    {.name = NULL}};

static const struct cli_scope init_scopes[] = {
    {.options = "--join --genesis --genesis-hash --da --coordinator --fallback --token-file --trusted-header --trusted-state --force",
     .not_with = "--template"},
    {.options = NULL}};

const struct cli_command init_command = {
    .name = "init",
    .most = 1,
    .usage = "init --join TICKET|NAME|HOST\n"
             "init URL [--genesis-hash HASH] [--da URL]\n"
             "init --genesis FILE|URL --da URL --coordinator URL\n"
             "init --template NAME [FOLDER]",
    .doc = "Joins a network, creates a key and prints its public key.  With --join, peers supply the log and take transactions.\n"
           "Otherwise it joins the network of the coordinator at URL.  Compare the genesis hash that it shows with the one that the\n"
           "network's operators publish.  Without --join and --da, Celestia is read from the public endpoint that the coordinator names,\n"
           "or else from a light node on this machine.\n"
           "With --template it only creates a project, in FOLDER or in a folder with the template's name.",
    .options = {init_options, endpoint_options},
    .scopes = init_scopes,
    .own = &own,
    .run = command_init,
};

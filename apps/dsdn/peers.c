/* peers.c: `dsdn peers`: asks a daemon, or reads its files, and prints the reply. */
#include "apps/dsdn/options.h"

#include "adapters/p2p/frame.h"
#include "client/dev/dev.h"
#include "net/channel/channel.h"
#include "net/clock.h"
#include "services/host/control/check.h"
#include "services/host/control/client.h"
#include "services/host/control/reply.h"
#include "services/host/p2p/peering.h"

#include <time.h>

/* Options that only this file reads. */
static struct {
    const char *role, *node_class;
} own;

static const char *const role_titles[ROLE_CNT] = {"None", "StorageCompute", "Validator", "Coordinator", "Bootstrap"};

static const json_t *member(const json_t *object, const char *key)
{
    return json_object_get(object, key);
}

static long long number(const json_t *object, const char *key)
{
    return json_integer_value(member(object, key));
}

static bool is_true(const json_t *object, const char *key)
{
    return json_is_true(member(object, key));
}

/* Strings may come from peers, so only printable ASCII reaches the terminal. */
struct plain {
    char text[2400];
};

static struct plain plain(const json_t *string)
{
    struct plain p;
    peer_text((struct dsdn_view){(const uint8_t *)json_string_value(string), json_string_length(string)}, p.text, sizeof p.text);
    return p;
}

#define TEXT(object, key) plain(member((object), (key))).text

static const char *role_title(const char *name)
{
    for (unsigned role = 0; role < ROLE_CNT; role++)
        if (strcmp(name, peer_role_name((enum peer_role)role)) == 0) return role_titles[role];
    return "?";
}

static void print_strings(FILE *out, const char *label, const json_t *strings)
{
    for (size_t i = 0; i < json_array_size(strings); i++) fprintf(out, "%s%s", i ? ", " : label, plain(json_array_get(strings, i)).text);
    if (json_array_size(strings)) fputc('\n', out);
}

static void print_list(const json_t *reply)
{
    const json_t *peers = member(reply, "peers");
    int width = 15;
    for (size_t i = 0; i < json_array_size(peers); i++) {
        int len = (int)json_string_length(member(json_array_get(peers, i), "ip"));
        if (len > width) width = len;
    }
    printf("%-*s  %-5s  %-15s  %-10s  %-16s  %-9s  %-5s  %s\n", width, "IP", "PORT", "ROLE", "CLASS", "NODE_ID", "CONNECTED", "SCORE", "LINK");
    for (size_t i = 0; i < json_array_size(peers); i++) {
        const json_t *p = json_array_get(peers, i);
        printf("%-*s  %-5lld  %-15s  %-10s  %-16.16s  %-9s  ", width, TEXT(p, "ip"), number(p, "port"), TEXT(p, "role"), TEXT(p, "class"),
               TEXT(p, "node_id"), is_true(p, "connected") ? "yes" : "no");
        if (member(p, "score"))
            printf("%-5lld  ", number(p, "score"));
        else
            printf("%-5s  ", "-");
        puts(member(p, "multiaddr") ? TEXT(p, "multiaddr") : "-");
    }
}

static void print_census(const json_t *census)
{
    const json_t *roles = member(census, "by_role"), *classes = member(census, "by_class");
    printf("  StorageCompute: %lld (Reguler=%lld, DataCenter=%lld)\n", number(roles, peer_role_name(ROLE_STORAGE)),
           number(classes, peer_class_name(CLASS_REGULAR)), number(classes, peer_class_name(CLASS_DATACENTER)));
    for (unsigned role = ROLE_VALIDATOR; role < ROLE_CNT; role++)
        printf("  %s: %lld\n", role_titles[role], number(roles, peer_role_name((enum peer_role)role)));
    if (number(roles, peer_role_name(ROLE_NONE))) printf("  Other: %lld\n", number(roles, peer_role_name(ROLE_NONE)));
}

static void print_age(const char *label, const json_t *age_ms)
{
    long long s = json_integer_value(age_ms) / 1000;
    if (json_is_integer(age_ms))
        printf("%s: %lld %s ago\n", label, s < 120 ? s : s / 60, s < 120 ? "s" : "min");
    else
        printf("%s: never\n", label);
}

static void print_stats(const json_t *reply)
{
    const json_t *connected = member(reply, "connected");
    printf("Total peers in cache: %lld\nBy role:\n", number(member(reply, "known"), "total"));
    print_census(member(reply, "known"));
    if (!connected) {
        puts("Connected: 0 (no daemon is running)");
        return;
    }
    printf("Connected: %lld\n", number(connected, "total"));
    print_census(connected);
    print_age("Last DNS resolve", member(reply, "dns_age_ms"));
    print_age("Last PEX", member(reply, "pex_age_ms"));
    printf("Blockchain sync: block #%lld (Validator peer: %lld connected)\n", number(reply, "batches"),
           number(member(connected, "by_role"), peer_role_name(ROLE_VALIDATOR)));
    printf("Celestia height: %lld\nTraffic: %lld bytes received, %lld sent\nState: %s\n", number(reply, "height"),
           number(reply, "received_bytes"), number(reply, "sent_bytes"), TEXT(reply, "state"));
    print_strings(stdout, "Signs of a partition: ", member(reply, "signs"));
    print_strings(stdout, "Missing roles: ", member(reply, "missing_roles"));
}

static void print_roles(const json_t *reply)
{
    static const char *const needs[][2] = {
        {"REQUIRED", "Required"}, {"OPTIONAL", "Optional"}, {"PEX_ONLY", "PEX-only"}, {"ACCEPT", "Accepted"}, {"SKIP", "Skipped"}};
    bool regular = strcmp(TEXT(reply, "class"), peer_class_name(CLASS_REGULAR)) == 0;
    bool datacenter = strcmp(TEXT(reply, "class"), peer_class_name(CLASS_DATACENTER)) == 0;
    printf("My role: %s%s\n", role_title(TEXT(reply, "role")), regular ? " (Reguler)" : datacenter ? " (DataCenter)" : "");
    for (size_t i = 0; i < sizeof needs / sizeof *needs; i++) {
        unsigned cnt = 0;
        for (unsigned role = ROLE_STORAGE; role < ROLE_CNT; role++)
            if (strcmp(TEXT(member(reply, "needs"), peer_role_name((enum peer_role)role)), needs[i][0]) == 0) {
                printf("%s%s%s", cnt ? "" : needs[i][1], cnt ? ", " : " peers: ", role_titles[role]);
                cnt++;
            }
        if (cnt) putchar('\n');
    }
    print_strings(stdout, "Missing roles: ", member(reply, "missing_roles"));
}

static void print_added(const json_t *reply)
{
    printf("added %s%s\n", TEXT(reply, "added"), is_true(reply, "running") ? "" : " for the next start");
}

static void print_reset(const json_t *reply)
{
    printf("emptied the address book (entries: %lld)%s\n", number(reply, "removed"),
           is_true(reply, "running") ? ", lifted all bans, and started looking for peers again" : "");
}

static void print_dump(const json_t *reply)
{
    (void)json_dumpf(member(reply, "book"), stdout, JSON_INDENT(2) | JSON_ENSURE_ASCII);
    putchar('\n');
}

static void print_invitation(const json_t *reply)
{
    long long age_min = ((long long)clock_time() - number(reply, "header_time_ms")) / 60000;
    puts(TEXT(reply, "ticket"));
    fflush(stdout);
    fprintf(stderr, "genesis: %s\n", TEXT(reply, "genesis"));
    print_strings(stderr, "peers: ", member(reply, "addresses"));
    if (number(reply, "header_height"))
        fprintf(stderr, "header: height %lld, %lld min old; it can be trusted for 7 days\n", number(reply, "header_height"), age_min > 0 ? age_min : 0);
    else
        fputs("header: none, because this daemon has no trusted one\n", stderr);
    if (member(reply, "checkpoint")) fprintf(stderr, "checkpoint: batch %lld\n", number(reply, "checkpoint"));
}

static void print_why(const json_t *reply)
{
    const json_t *attempts = member(reply, "attempts");
    if (json_array_size(member(reply, "peers"))) print_list(reply);
    for (size_t i = 0; i < json_array_size(attempts); i++) {
        const json_t *a = json_array_get(attempts, i);
        time_t seconds = (time_t)(number(a, "time_ms") / 1000);
        struct tm utc;
        char when[32] = "";
        if (gmtime_r(&seconds, &utc)) (void)strftime(when, sizeof when, "%Y-%m-%dT%H:%M:%SZ", &utc);
        printf("%s %s %s %s (%.16s): %s, %s: %s\n", when, is_true(a, "was_connected") ? "link" : "attempt", is_true(a, "outbound") ? "to" : "from",
               TEXT(a, "address"), *TEXT(a, "node_id") ? TEXT(a, "node_id") : "key unknown", TEXT(a, "reason"),
               is_true(a, "by_peer") ? "the peer says" : "seen here", TEXT(a, "text"));
    }
    if (!json_array_size(attempts))
        puts(is_true(reply, "running") ? "no such attempt or link has ended recently" : "only a running daemon remembers its attempts");
}

static void print_check(const json_t *reply)
{
    const json_t *results = member(reply, "results");
    for (size_t i = 0; i < json_array_size(results); i++) {
        const json_t *r = json_array_get(results, i);
        bool differs = !strstr(TEXT(r, "name"), TEXT(r, "address"));
        printf("%s %s%s%s: ", TEXT(r, "kind"), TEXT(r, "name"), differs ? " at " : "", differs ? TEXT(r, "address") : "");
        if (!is_true(r, "ok"))
            printf("FAILED: %s\n", TEXT(r, "failure"));
        else
            printf("ok, role %s, key %.16s, peers offered: %lld\n", role_title(TEXT(r, "role")), TEXT(r, "node_id"), number(r, "offered"));
    }
    if (!json_array_size(results)) puts("no seed or static peer is configured");
    if (member(reply, "reach")) printf("reach: %s\n", TEXT(reply, "reach_summary"));
}

static void print_record(const json_t *reply)
{
    const json_t *relays = member(reply, "relays");
    printf("key: %s\nclaimed role: %s\n", TEXT(reply, "node_id"), role_title(TEXT(reply, "role")));
    print_strings(stdout, "addresses: ", member(reply, "addresses"));
    for (size_t i = 0; i < json_array_size(relays); i++)
        printf("relay: %s@%s\n", TEXT(json_array_get(relays, i), "node_id"), TEXT(json_array_get(relays, i), "address"));
}

static void print_providers(const json_t *reply)
{
    const json_t *providers = member(reply, "providers"), *p;
    printf("%-10s  %-64s  %-10s  %s\n", "SERVICE", "NODE_ID", "REGISTERED", "ADDRESS");
    for (size_t i = 0; (p = json_array_get(providers, i)); i++)
        printf("%-10s  %-64s  %-10s  %s\n", TEXT(p, "service"), TEXT(p, "node_id"), is_true(p, "registered") ? "yes" : "no", TEXT(p, "address"));
}

static void print_holders(const json_t *reply)
{
    const json_t *holders = member(reply, "holders"), *h;
    printf("%-64s  %-6s  %-16s  %s\n", "NODE_ID", "CHUNKS", "ZONE", "ADDRESS");
    for (size_t i = 0; (h = json_array_get(holders, i)); i++)
        printf("%-64s  %-6lld  %-16s  %s\n", TEXT(h, "node_id"), number(h, "chunks"), TEXT(h, "zone"), TEXT(h, "address"));
}

static const struct action {
    const char *name;
    void (*print)(const json_t *reply);
    bool takes_argument;
} actions[] = {{"list", print_list, false},  {"stats", print_stats, false},       {"roles", print_roles, false},
               {"add", print_added, true},   {"add-seed", print_added, true},     {"reset", print_reset, false},
               {"dump", print_dump, false},  {"invite", print_invitation, false}, {"check", print_check, false},
               {"why", print_why, true},     {"find", print_record, true},        {"services", print_providers, true},
               {"holders", print_holders, true}};

/* The user of the development network has no peers, so its first node answers.  NULL: that network is not the one in use. */
static const char *development_node(const struct options *o)
{
    static char path[DEV_PATH_CAP + 16];
    char dir[DEV_PATH_CAP], home[DEV_PATH_CAP];
    if (!dev_directory(dir)) return NULL;
    (void)snprintf(path, sizeof path, "%s/user", dir);
    if (o->home ? strcmp(o->home, path) != 0 || peering_has_settings(path) : !dev_default_home(home, sizeof home)) return NULL;
    (void)snprintf(path, sizeof path, "%s/node-1", dir);
    fprintf(stderr, "using --data %s\n", path);
    return path;
}

static int ask(const struct options *o, const char *request, struct dsdn_text *reply, struct dsdn_error *error)
{
    char home[4096];
    const char *dir = options_daemon_dir(o);
    if (!dir) dir = development_node(o);
    if (!dir && !options_home(o, "", home, sizeof home)) return dsdn_fail(error, DSDN_E_USAGE, "the path of --home is too long");
    int rc = dir ? control_await(dir, request, reply, error) : DSDN_E_NOT_FOUND;
    if (rc != DSDN_E_NOT_FOUND) return rc;
    reply_from_files(dir ? dir : home, (struct dsdn_view){(const uint8_t *)request, strlen(request)}, reply);
    return DSDN_OK;
}

/* Replaces the reply to `sources` with the results. */
static int check(struct dsdn_text *reply, uint32_t *failed, struct dsdn_error *error)
{
    struct dsdn_json_document sources;
    int rc = control_read_reply(reply, &sources, error);
    if (rc) return rc;
    dsdn_text_clear(reply);
    rc = peers_check(sources.root, reply, failed, error);
    dsdn_json_unload(&sources);
    return rc;
}

static int put_piece(const char *bytes, size_t len, void *t)
{
    dsdn_text_put(t, bytes, len);
    return 0;
}

/* `t` has no members yet. */
static void describe_members(struct dsdn_text *t, const json_t *object)
{
    (void)json_dump_callback(object, put_piece, t, JSON_COMPACT | JSON_ENSURE_ASCII | JSON_EMBED);
    t->comma = json_object_size(object) > 0;
}

static int print_reply(const struct action *action, const struct dsdn_text *reply, struct dsdn_error *error)
{
    struct dsdn_json_document document;
    int rc = control_read_reply(reply, &document, error);
    if (rc) return rc;
    action->print(document.root);
    describe_members(answer_details(), document.root);
    dsdn_json_unload(&document);
    return DSDN_OK;
}

static int command_peers(void *options, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    const struct options *o = options;
    const struct action *action = NULL;
    char request[CHANNEL_REQUEST_MAX];
    struct dsdn_text reply;
    uint32_t failed = 0;
    for (size_t i = 0; i < sizeof actions / sizeof *actions; i++)
        if (strcmp(arguments->items[0], actions[i].name) == 0) action = &actions[i];
    if (!action)
        return dsdn_fail(error, DSDN_E_USAGE, "`peers` needs list, stats, roles, add, add-seed, reset, dump, invite, check, why, find, services or holders, not \"%.40s\"",
                         arguments->items[0]);
    if (arguments->cnt > 1 && !action->takes_argument) return dsdn_fail(error, DSDN_E_USAGE, "`peers %s` takes no argument", action->name);
    bool checks = action->print == print_check;
    if (action->print == print_list)
        (void)snprintf(request, sizeof request, "list %.100s %.100s", own.role ? own.role : "any", own.node_class ? own.node_class : "any");
    else
        (void)snprintf(request, sizeof request, "%s %.1000s", checks ? "sources" : action->name, arguments->cnt > 1 ? arguments->items[1] : "");
    dsdn_text_init(&reply, CHANNEL_REPLY_MAX, 0);
    int rc = ask(o, request, &reply, error);
    if (!rc && checks) rc = check(&reply, &failed, error);
    if (!rc) rc = print_reply(action, &reply, error);
    dsdn_text_free(&reply);
    return !rc && failed ? dsdn_fail(error, DSDN_E_IO, "checks that failed: %u", failed) : rc;
}

/* ---- the command line ---- */

static const struct cli_option peers_options[] = {
    {"role", 0, CLI_TEXT, "ROLE", CLI_OWN(own, role),
     .words = "storage-compute validator coordinator bootstrap none",
     .doc = "list only peers of this role: storage-compute, validator, coordinator, bootstrap or none"},
    {"class", 0, CLI_TEXT, "CLASS", CLI_OWN(own, node_class), .words = "reguler datacenter",
     .doc = "list only nodes of this class: reguler or datacenter"},
    {.name = NULL}};

static const struct cli_scope peers_scopes[] = {
    {.options = "--role --class", .only_with = "list"},
    {.options = NULL}};

const struct cli_command peers_command = {
    .name = "peers",
    .least = 1,
    .most = 2,
    .usage = "peers list [--role ROLE] [--class CLASS]\n"
             "peers stats|roles|invite|check|dump|reset\n"
             "peers add [KEY@]HOST[:PORT]\n"
             "peers add-seed NAME[:PORT]\n"
             "peers why [KEY|IP]\n"
             "peers find KEY\n"
             "peers services [NAME]\n"
             "peers holders HASH",
    .doc = "Shows and changes the peers of a daemon, or of the home.  `invite` prints a ticket for --join.  `check` connects to each seed\n"
           "and static peer, and says how the daemon is reached.  `why` shows why links and attempts ended.  `dump` prints the address book as\n"
           "JSON, and `reset` empties it.  Where no daemon runs, the files peers.dat and peers.toml are used.  `find` looks up the addresses\n"
           "and relays of a key in the DHT, and `services` who offers a service.  `holders` lists the nodes that store a public file.",
    .options = {peers_options, daemon_data_option},
    .scopes = peers_scopes,
    .own = &own,
    .run = command_peers,
};

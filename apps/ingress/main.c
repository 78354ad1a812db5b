/* main.c: dsdn-ingress: its options. */
#include "apps/cli/daemon.h"
#include "roles/dsdn.h"
#include "products/network/gateway/gateway.h"
#include "products/storage/remote/read_payer.h"

static bool read_budget(void *options, const char *text)
{
    return read_budget_parse(text, &((struct gateway_options *)options)->read_budget);
}

#define AT(field) offsetof(struct gateway_options, field)

static const struct cli_option rows[] = {
    {"genesis", 'g', CLI_TEXT, "FILE", AT(host.genesis), 0, 0, CLI_ALL, "DSDN_GENESIS", "FILE", "the network's genesis file", NULL},
    DAEMON_DA_OPTIONS(CLI_ALL),
    DAEMON_PEER_OPTIONS(CLI_ALL, "DSDN_INGRESS"),
    CLI_CA_FILE(CLI_ALL),
    CLI_ENV_FILE(CLI_ALL),
    {"fallback", 0, CLI_TEXT, "LAYERS", AT(host.fallback), 0, 0, CLI_ALL, "DSDN_FALLBACK", NULL,
     "layers to read while Celestia is unavailable: quorum:HOST:PORT,... emergency:URL (default: ask the coordinator)\n"
     "Separate the two layers with a space. What --coordinator reports is saved in the data directory.", NULL},
    {"data", 'd', CLI_TEXT, "DIR", AT(host.data), 0, 0, CLI_ALL, "DSDN_INGRESS_DATA", "DIR",
     "directory for the local copy of the log (./ingress)", NULL},
    {"listen", 'l', CLI_TEXT, "HOST:PORT", AT(listen), 0, 0, CLI_ALL, "DSDN_INGRESS_LISTEN", NULL,
     "address to serve HTTP on (127.0.0.1:45850)", NULL},
    {"coordinator", 0, CLI_TEXT, "URLS", AT(host.coordinator), 0, 0, CLI_ALL, "DSDN_COORDINATOR_URL", NULL,
     "coordinators, separated by commas; without one, POST /claims is refused\n"
     "They are tried in turn. They also serve a checkpoint when Celestia has pruned.", NULL},
    {"zone", 'z', CLI_TEXT, "NAME", AT(zone), 0, 0, CLI_ALL, "DSDN_INGRESS_ZONE", NULL,
     "this gateway's zone; nodes whose zone has the same prefix are preferred", NULL},
    {"rate", 0, CLI_NUMBER, "N", AT(rate), 0, UINT32_MAX, CLI_ALL, "DSDN_INGRESS_RATE", NULL,
     "limit of file, payment and POST requests per minute and client address; sites get 20 times as many; 0: no limit (100)\n"
     "The POST requests are claims and challenges. Requests to sites are counted separately.", NULL},
    {"proxy", 0, CLI_FLAG, NULL, AT(proxy), 0, 0, CLI_ALL, "DSDN_INGRESS_PROXY", NULL,
     "behind a reverse proxy: take the client's address from the end of X-Forwarded-For\n"
     "Do not use it without a proxy, because clients could then choose their address.", NULL},
    {"memory", 0, CLI_NUMBER, "MIB", AT(memory_mib), 8, 1 << 20, CLI_ALL, NULL, NULL, "memory for downloads in progress; sites may use half as much again (512)", NULL},
    {"read-budget", 0, CLI_READ, "TOKENS", 0, 0, 0, CLI_ALL, "DSDN_INGRESS_READ_BUDGET", NULL,
     "the most to pay nodes for reads in a month; beyond it they are slow (250)\n"
     "The month is a calendar month. Beyond the budget, or with 0, reads continue at the nodes' free rate. "
     "The payments come from the account of reads.key in the data directory.", read_budget},
    {"denied", 0, CLI_TEXT, "FILE", AT(denied), 0, 0, CLI_ALL, "DSDN_INGRESS_DENIED", "FILE",
     "deny list: one file hash or site label per line, followed by the word law for status 451\n"
     "The word `law` is optional. The file is reloaded when it changes.", NULL},
    {"site-domain", 0, CLI_TEXT, "DOMAIN", AT(site_domain), 0, 0, CLI_ALL, "DSDN_INGRESS_SITE_DOMAIN", NULL,
     "serve public buckets as sites at LABEL.DOMAIN (localhost)\n"
     "Sites can set cookies for the whole domain, so use one that serves nothing else, and add it to the "
     "Public Suffix List.", NULL},
    {"sites", 0, CLI_TEXT, "FILE", AT(sites), 0, 0, CLI_ALL, "DSDN_INGRESS_SITES", "FILE",
     "more host names of sites: a name and a label per line\n"
     "A site's hash may stand for its label. The file is reloaded when it changes.", NULL},
    {"apps", 0, CLI_FLAG, NULL, AT(apps), 0, 0, CLI_ALL, "DSDN_INGRESS_APPS", NULL,
     "run the handlers of web apps on two threads, and pass requests to services; unpaid\n"
     "Handlers answer the requests under /api/, and all requests for a public service go to its node. A run "
     "of a handler may take 2 seconds, and each client address gets --rate runs a minute.", NULL},
    {"full", 0, CLI_FLAG, NULL, AT(host.full), 0, 0, CLI_ALL, "DSDN_FULL", NULL,
     "verify the log instead of trusting the validators\n"
     "Without this option, a program that has joined a peer network and has no --da fetches only the rows "
     "that it needs, and trusts the validators' signatures on their root. With it, the program keeps the "
     "whole state.", NULL},
    {"explorer", 0, CLI_FLAG, NULL, AT(explorer), 0, 0, CLI_ALL, "DSDN_INGRESS_EXPLORER", NULL,
     "serve search, transactions and histories under /explorer/, from a second copy of the state and an index\n"
     "The first such request starts a second replay of the log, with its own copy of the state and a "
     "temporary index in the data directory.", NULL},
    DAEMON_HTTPS_OPTIONS(CLI_ALL),
    DAEMON_KEEP_LOG(CLI_ALL),
    DAEMON_STATE_DIR(CLI_ALL),
    DAEMON_LOG_OPTIONS(CLI_ALL),
    {.name = NULL}};

static int command_run(void *options, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    (void)arguments;
    return gateway_run(options, error);
}

static const struct cli_summary overview[] = {
    {"Essential options", NULL},
    {"--join TICKET|NAME|HOST", "The network: a ticket, its name, or one of its peers"},
    {"--genesis FILE", "The network's genesis file"},
    {"--da URL", "A Celestia node to read the log from"},
    {"--data DIR", "Directory for the log"},
    {"--listen HOST:PORT", "Address of the HTTP server"},
    {"--site-domain DOMAIN", "Serve public buckets as sites under this domain"},
    {"--tls-cert FILE", "Serve HTTPS with this certificate chain and --tls-key"},
    {NULL, NULL}};

int main(int argc, char **argv)
{
    static const struct cli_command commands[] = {
        {"", 1, 0, 0, "--join TICKET|NAME|HOST [--listen HOST:PORT] [--zone NAME] [options]\n--genesis FILE --da URL [--listen HOST:PORT] [--zone NAME] [options]",
         "Follows a network's log and serves its public files at /object/HASH, and its public buckets as sites.\n"
         "It needs no coordinator. Prints one line of JSON once it is listening.",
         .run = command_run},
        {.name = NULL}};
    static const struct cli cli = {.program = "dsdn-ingress",
                                   .version = DSDN_VERSION,
                                   .catalogue = &dsdn_catalogue,
                                   .usage = "--join TICKET|NAME|HOST [options]\n"
                                            "--genesis FILE --da URL [options]",
                                   .overview = overview,
                                   .about = "An HTTP gateway to a DSDN network: serves its public files to browsers, curl and wget.",
                                   .after = DAEMON_EXIT_CODES,
                                   .commands = commands,
                                   .options = rows};
    static struct gateway_options o = {.host = DAEMON_DEFAULTS("ingress"), .listen = "127.0.0.1:45850", .rate = 100, .memory_mib = 512};
    return cli_main(&cli, argc, argv, &o);
}

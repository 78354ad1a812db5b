/* daemon.h: the options that all daemons share.  The program's options begin with a struct host_options. */
#ifndef DSDN_APPS_CLI_DAEMON_H
#define DSDN_APPS_CLI_DAEMON_H

#include "apps/cli/cli.h"
#include "services/host/control/control.h"
#include "services/host/options.h"

#include <stddef.h>

bool daemon_read_trusted_header(void *options, const char *text);
bool daemon_read_history(void *options, const char *text);
bool daemon_read_relay(void *options, const char *text);
/* daemon_announce prints the line that scripts wait for. */
void daemon_announce(const char *line);

#define HOST_AT(field)     offsetof(struct host_options, field)
#define DAEMON_DEFAULTS(dir) \
    {.data = (dir), .log_format = "text", .poll_ms = 1000, .keep_log_days = KEEP_LOG_UNSET, .control = &control_sockets, \
     .announce = daemon_announce, .first_typed = cli_first_typed}

/* Rows of an option table: how to reach Celestia and whom to trust; and the log output. */
#define DAEMON_DA_OPTIONS(commands) DAEMON_DA_OPTIONS_OF(commands, commands)
#define DAEMON_DA_OPTIONS_OF(commands, polling) \
    {"da", 0, CLI_TEXT, "URL", HOST_AT(da), 0, 0, commands, "DSDN_DA", NULL, "URL of a Celestia node", NULL}, \
        {"token-file", 0, CLI_TEXT, "FILE", HOST_AT(token_file), 0, 0, commands, "DSDN_TOKEN_FILE", "FILE", \
         "file with the Celestia node's token (default: DA_AUTH_TOKEN)\n" \
         "Read permission is enough, unless the program posts to Celestia itself. A node does so when no " \
         "coordinator accepts its transactions. A validator does so to relay transactions, to post reports " \
         "that the sequencer leaves out, and for `takeover` and `dismiss`.", NULL}, \
        {"poll", 0, CLI_NUMBER, "MS", HOST_AT(poll_ms), 10, 600000, polling, NULL, NULL, \
         "interval between requests for a new block (1000)", NULL}, \
        {"trusted-header", 0, CLI_READ, "HEIGHT:HASH", 0, 0, 0, commands, NULL, NULL, \
         "a Celestia header of the last seven days, from a source that you trust\n" \
         "It is needed after a longer downtime.", daemon_read_trusted_header}, \
        {"trusted-state", 0, CLI_TEXT, "ROOT:FILE", HOST_AT(trusted), 0, 0, commands, NULL, NULL, \
         "start from this checkpoint, which must have this state root\n" \
         "The checkpoint is used only if it is ahead of the local log. Take the root from a source that you " \
         "trust.", NULL}, \
        DAEMON_HISTORY_FROM(commands)
#define DAEMON_HISTORY_FROM(commands) \
    {"history-from", 0, CLI_TEXT, "SOURCE", HOST_AT(history_from), 0, 0, commands, "DSDN_HISTORY_FROM", "FILE", \
     "also take missing history from this folder of days, its URL, or a recording\n" \
     "SOURCE may also be a ledger's URL. A recording is a file of `dsdn-replay record` or `dsdn-replay " \
     "export`. Peers and the Celestia node are still asked, and every height is verified. If the program " \
     "has the option --full, this implies it.", NULL}
/* The peer network.  `prefix` begins the names of the variables that differ between the programs on one machine. */
#define DAEMON_PEER_OPTIONS(commands, prefix) \
    {"join", 0, CLI_TEXT, "TICKET|NAME|HOST", HOST_AT(peering.join), 0, 0, commands, "DSDN_JOIN", NULL, \
     "join a peer network: a ticket, a network's name, a peer as HOST[:PORT], or lan; saved if there is no dsdn.toml\n" \
     "A ticket comes from `dsdn peers invite`. A name is that of a network file in DSDN_NETWORKS or " \
     "/etc/dsdn/networks. The word `lan` joins the one network that answers on the local network.\n" \
     "After joining, the program needs no genesis file, and only a coordinator or a validator still needs " \
     "a Celestia node. The first start saves the network and the options for peers in dsdn.toml in the " \
     "data directory.", NULL}, \
        {"peers", 0, CLI_TEXT, "HOST:PORT", HOST_AT(peering.listen), 0, 0, commands, prefix "_PEERS", NULL, \
         "address to listen on for peers; without --join, open a new peer network (*:45831 once joined)", NULL}, \
        {"address", 0, CLI_TEXT, "HOST[:PORT]", HOST_AT(peering.address), 0, 0, commands, prefix "_ADDRESS", NULL, \
         "public address at which others reach --peers (default: the one that peers see)", NULL}, \
        {"mdns", 0, CLI_TEXT, "auto|on|off", HOST_AT(peering.mdns), 0, 0, commands, "DSDN_MDNS", "auto on off", \
         "find peers on the local network, and be found by them (auto: with a private address)\n" \
         "This uses mDNS. The default is `auto`.", NULL}, \
        {"port-mapping", 0, CLI_TEXT, "auto|on|off", HOST_AT(peering.port_mapping), 0, 0, commands, "DSDN_PORT_MAPPING", \
         "auto on off", \
         "ask the home router to forward the peer port (auto: once a public peer is known)\n" \
         "This uses NAT-PMP or UPnP. The default, `auto`, asks on a host with a private address once it has " \
         "a public peer. It does not ask if --address is given, or if the peer port serves HTTP to other " \
         "hosts.", NULL}, \
        {"history", 0, CLI_READ, "DAYS|all", 0, 0, 0, commands, prefix "_HISTORY", "all", \
         "days of Celestia proofs to keep for peers (30; coordinators and validators: all)", daemon_read_history}, \
        {"serve-mbit", 0, CLI_SMALL, "MBIT", HOST_AT(peering.serve_mbit), 1, 1000000, commands, prefix "_SERVE_MBIT", NULL, \
         "bandwidth for sending history to unregistered peers, in Mbit/s (50)", NULL}, \
        {"relay-mbit", 0, CLI_READ, "MBIT|off", 0, 0, 0, commands, prefix "_RELAY_MBIT", "off", \
         "bandwidth for relaying to nodes that cannot be dialled, in Mbit/s (20)", daemon_read_relay}, \
        {"strangers", 0, CLI_SMALL, "KIB", HOST_AT(peering.strangers_kib), 1, 1000000, commands, prefix "_STRANGERS", NULL, \
         "KiB per minute of transactions from peers whose authors have no stake, balance or node (16)", NULL}
#define DAEMON_KEEP_LOG(commands) \
    {"keep-log", 0, CLI_NUMBER, "DAYS", HOST_AT(keep_log_days), 0, 36500, commands, NULL, NULL, \
     "days of log history to keep; 0: all (30 in a new data directory, otherwise all)\n" \
     "Only final history is deleted. The default is 30 if the data directory has the file prune-log, and 0 " \
     "otherwise. A new data directory gets that file, and this option removes it.", NULL}
#define DAEMON_KEEP_ALL_LOG(commands) \
    {"keep-log", 0, CLI_NUMBER, "DAYS", HOST_AT(keep_log_days), 0, 36500, commands, NULL, NULL, \
     "days of log history to keep; 0: all (all)\n" \
     "Only final history is deleted.", NULL}
#define DAEMON_STATE_DIR(commands) \
    {"state-dir", 0, CLI_TEXT, "DIR", HOST_AT(state_dir), 0, 0, commands, "DSDN_STATE_DIR", "DIR", \
     "keep the state in scratch files in this directory, so that it can exceed the memory\n" \
     "The files have no names, and vanish when the program ends. If their disk is full, a coordinator exits " \
     "with status 2, and the other programs apply no batch until there is room.", NULL}
#define DAEMON_HTTPS_OPTIONS(commands) \
    {"tls-cert", 0, CLI_TEXT, "FILE", HOST_AT(tls_cert), 0, 0, commands, "DSDN_TLS_CERT", "FILE", \
     "serve HTTPS instead of HTTP, with this certificate chain (PEM); reloaded when it changes\n" \
     "Renewed files take effect within a second.", NULL}, \
        {"tls-key", 0, CLI_TEXT, "FILE", HOST_AT(tls_key), 0, 0, commands, "DSDN_TLS_KEY", "FILE", \
         "private key of --tls-cert (PEM)\n" \
         "The key must not have a passphrase.", NULL}
#define DAEMON_ADMIN_FROM(commands) \
    {"admin-from", 0, CLI_TEXT, "NETWORKS", HOST_AT(admin_from), 0, 0, commands, "DSDN_ADMIN_FROM", NULL, \
     "who may use the administrative routes besides this host: ADDRESS[/BITS],... or any\n" \
     "These routes change something without needing a signature; a node's are /scrub, /collect and " \
     "/errors/retry. On this host, only root and the daemon's user may use them, and not through a proxy, " \
     "unless the list has 127.0.0.1. An example of a list is 10.0.0.0/8,192.0.2.7.", NULL}
#define DAEMON_FEED(commands) \
    {"feed", 0, CLI_TEXT, "URL", HOST_AT(feed), 0, 0, commands, NULL, NULL, \
     "also publish the event feed at tcp://HOST:PORT or ws://HOST:PORT, without authentication\n" \
     "It is always published at feed.sock in the data directory, for `dsdn watch`.", NULL}
#define DAEMON_LOG_OPTIONS(commands)                                                                                          \
    DAEMON_FEED(commands),                                                                                                    \
        {"log-format", 0, CLI_TEXT, "text|json", HOST_AT(log_format), 0, 0, commands, NULL, "text json",                      \
         "format of the log output on standard error (text)", NULL},                                                          \
        {"verbose", 'v', CLI_FLAG, NULL, HOST_AT(verbose), 0, 0, commands, NULL, NULL, "log every batch", NULL},              \
        {"quiet", 'q', CLI_FLAG, NULL, HOST_AT(quiet), 0, 0, commands, NULL, NULL, "log errors only", NULL}

#define DAEMON_EXIT_CODES \
    "Exit status: 0 success, 1 usage error, 2 unavailable or I/O error, 3 invalid signature or proof,\n" \
    "4 corrupt data, 6 incomplete, or a newer version is required."

#endif
